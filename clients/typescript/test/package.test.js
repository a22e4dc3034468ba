import assert from "node:assert/strict";
import { copyFileSync, cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import * as client from "lockkeeper-client";
import * as bundled from "../dist/bundled.mjs";
import { execute, packageDir, startMember, temporaryDir } from "./support.js";

const member = await startMember();
after(() => member.stop());

const readme = readFileSync(join(packageDir, "README.md"), "utf8");

// A project outside the checkout installs the tarball.
const project = temporaryDir();
const env = { ...process.env, LOCKKEEPER_ENDPOINTS: member.address };
const write = (file, text) => writeFileSync(join(project, file), text);
const tool = (name) => join(project, "node_modules/.bin", name);

/** Runs a program that must succeed in the project, and returns its output. */
async function run(program, ...args) {
  const fail = ({ message, stdout }) => assert.fail(message + stdout);
  return (await execute(program, args, { cwd: project, env }).catch(fail)).stdout;
}

cpSync(join(packageDir, "test/project"), project, { recursive: true });
await run("npm", "pack", "--ignore-scripts", packageDir); // the script would build dist again, which other tests use
const tarball = /lockkeeper-client-\S+\.tgz/.exec(readme)[0];
const npmFlags = ["--include=dev", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"];
await run("npm", "install", ...npmFlags, `./${tarball}`);

/** Compiles a file of the project, without the types that Jest has installed. */
function compile(file, module) {
  const compilerOptions = { strict: true, target: "es2022", module, types: [], skipDefaultLibCheck: true };
  write("tsconfig.json", JSON.stringify({ compilerOptions, files: [file] }));
  return run(join(packageDir, "node_modules/.bin/tsc"));
}

test("the README's program holds a lock", async () => {
  write("example.mjs", /```js\n(.*?)```/s.exec(readme)[1]);
  assert.match(await run(process.execPath, "example.mjs"), /^orders\/42 is ours, with token \d{10,}\n$/);
});

test("require and import return the same classes, and bundlers get all of them", async () => {
  write(
    "both.cjs",
    `const required = require("lockkeeper-client");
    import("lockkeeper-client").then((imported) => {
      console.log(Object.keys(required).filter((name) => imported[name] === required[name]).sort().join());
    });`,
  );
  assert.equal(await run(process.execPath, "both.cjs"), `${Object.keys(bundled).join()}\n`);
  assert.deepEqual({ ...bundled }, { ...client.default });
});

test("Jest loads the package without a configuration", async () => {
  write(
    "loads.test.js",
    `const { HeldError, Lockkeeper } = require("lockkeeper-client");
    test("a lock excludes", async () => {
      const locks = new Lockkeeper();
      await locks.request("jest", () => expect(locks.lock("jest", { timeoutMs: 0 })).rejects.toThrow(HeldError));
    }, 60_000);`,
  );
  await run(tool("jest"), "loads.test.js");
});

const banner = 'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);';
for (const [name, file, ...flags] of [
  ["an ES module", "bundle.mjs", "--format=esm"],
  ["an ES module with the usual banner", "bundle.mjs", "--format=esm", `--banner:js=${banner}`],
  ["an ES module without ws", "bundle.mjs", "--format=esm", "--external:ws", "--minify"],
  ["CommonJS", "bundle.cjs", "--format=cjs"],
]) {
  test(`esbuild bundles the client as ${name}`, async () => {
    write(
      "entry.mjs",
      `import { Lockkeeper } from "lockkeeper-client";
      const same = Lockkeeper === require("lockkeeper-client").Lockkeeper;
      new Lockkeeper().request("bundle", (hold) => console.log(hold.name, same, "require" in globalThis));`,
    );
    const path = join(flags.includes("--external:ws") ? project : temporaryDir(), file);
    await run(tool("esbuild"), "entry.mjs", "--bundle", "--platform=node", `--outfile=${path}`, ...flags);
    assert.equal(await run(process.execPath, path), "bundle true false\n");
  });
}

test("the declarations compile without other types, and await using releases a hold", async () => {
  copyFileSync(join(packageDir, "test/using.mts"), join(project, "using.mts"));
  await compile("using.mts", "nodenext");
  assert.deepEqual((await run(process.execPath, "using.mjs")).trim().split("\n"), [
    "inside the block: held",
    "after the block: free",
    "a block that ends after a loss: closed",
    "a block whose check fails: closed",
  ]);
});

for (const module of ["node16", "commonjs"]) {
  test(`a CommonJS program compiles with --module ${module}`, async () => {
    write(
      "typed.ts",
      `import { type Hold, Lockkeeper } from "lockkeeper-client";
      export const hold: Promise<Hold> = new Lockkeeper().lock("a");`,
    );
    await compile("typed.ts", module);
  });
}

test("the lock files name no registry", () => {
  for (const dir of [
    ".",
    "test/project",
    "../../examples/languages",
    "../../examples/nodecron",
    "../../bench/testdata/node",
  ]) {
    assert.doesNotMatch(readFileSync(join(packageDir, dir, "package-lock.json"), "utf8"), /"resolved": "http/);
  }
});
