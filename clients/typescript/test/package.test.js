import assert from "node:assert/strict";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { execute, packageDir, startMember, temporaryDir } from "./support.js";

const member = await startMember();
after(() => member.stop());

// An empty project outside the checkout installs the tarball.
const project = temporaryDir();
const run = async (program, ...args) =>
  (await execute(program, args, { cwd: project, env: { ...process.env, LOCKKEEPER_ENDPOINTS: member.address } }))
    .stdout;
const readme = readFileSync(join(packageDir, "README.md"), "utf8");
writeFileSync(join(project, "package.json"), "{}");
await run("npm", "pack", "--ignore-scripts", packageDir); // the script would build dist again, which other tests use
await run(
  "npm",
  "install",
  "--prefer-offline",
  "--no-audit",
  "--no-fund",
  `./${/lockkeeper-client-\S+\.tgz/.exec(readme)[0]}`,
);

test("the README's program holds a lock", async () => {
  writeFileSync(join(project, "example.mjs"), /```js\n(.*?)```/s.exec(readme)[1]);
  assert.match(await run(process.execPath, "example.mjs"), /^orders\/42 is ours, with token \d{10,}\n$/);
});

test("the declarations compile without other types, and await using releases a hold", async () => {
  copyFileSync(join(packageDir, "test/using.mts"), join(project, "using.mts"));
  await run(
    join(packageDir, "node_modules/.bin/tsc"),
    "--strict",
    "--target",
    "es2022",
    "--module",
    "nodenext",
    "using.mts",
  ).catch(({ stdout }) => assert.fail(stdout));
  assert.deepEqual((await run(process.execPath, "using.mjs")).trim().split("\n"), [
    "inside the block: held",
    "after the block: free",
    "a block that ends after a loss: closed",
    "a block whose check fails: closed",
  ]);
});

test("the lock files name no registry", () => {
  for (const dir of [".", "../../examples/languages", "../../examples/nodecron", "../../bench/testdata/node"]) {
    assert.doesNotMatch(readFileSync(join(packageDir, dir, "package-lock.json"), "utf8"), /"resolved": "http/);
  }
});
