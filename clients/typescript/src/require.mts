// In a bundle that is an ES module, esbuild's CommonJS modules (this client and ws) look for a global require to load
// the modules of Node.js. This module defines one, until bundled.mts removes it.

// A named import would collide with the banner that many builds add: import { createRequire } from "node:module".
import * as nodeModules from "node:module";

const missing = !("require" in globalThis);
if (missing)
  Reflect.set(globalThis, "require", (id: string): unknown => nodeModules.createRequire(import.meta.url)(id));

export function removeRequire(): void {
  if (missing) Reflect.deleteProperty(globalThis, "require");
}
