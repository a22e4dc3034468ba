// "npm run lint" starts ESLint in the repository's root, so that it also checks the examples and the benchmarks.
import js from "@eslint/js";
import { defineConfig, globalIgnores } from "eslint/config";
import globals from "globals";
import typescript from "typescript-eslint";

export default defineConfig(
  globalIgnores(["**/dist/", "**/.venv/"]),
  js.configs.recommended,
  {
    languageOptions: { globals: globals.nodeBuiltin },
    rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error" },
  },
  {
    files: ["**/*.{ts,mts}"],
    extends: [typescript.configs.recommended],
  },
  {
    files: ["clients/typescript/src/*.ts"],
    extends: [typescript.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
    rules: { "@typescript-eslint/explicit-module-boundary-types": "error" },
  },
  {
    // Tests replace these globals with fakes. clock.ts has the real ones.
    files: ["clients/typescript/src/*.ts"],
    ignores: ["**/testing.ts"],
    rules: { "no-restricted-globals": ["error", "setTimeout", "clearTimeout", "setImmediate", "performance"] },
  },
);
