import assert from "node:assert/strict";
import { copyFileSync, cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import * as client from "lockkeeper-client";
import * as bundled from "../dist/bundled.mjs";
import { binary, execute, packageDir, startMember, temporaryDir } from "./support.js";

const member = await startMember();
after(() => member.stop());

const readme = readFileSync(join(packageDir, "README.md"), "utf8");

// A project outside the checkout installs the tarball.
const project = temporaryDir();
const env = { ...process.env, LOCKKEEPER_ENDPOINTS: member.address, LOCKKEEPER_BINARY: binary };
delete env.NODE_TEST_CONTEXT; // with it, a nested "node --test" runs nothing
const write = (file, text) => writeFileSync(join(project, file), text);
const tool = (name) => join(project, "node_modules/.bin", name);

/** Runs a program that must succeed in the project, and returns its standard output. */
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

const manual = readFileSync(join(packageDir, "../../docs/programs/testing.md"), "utf8");
const blocks = Object.fromEntries([...manual.matchAll(/```js\n\/\/ (\S+)\n(.*?)```/gs)].map(([, ...block]) => block));
write("orders.js", blocks["orders.js"]);

for (const [timers, head] of [
  ["real", ""],
  ["fake", "jest.useFakeTimers();"],
]) {
  test(`the manual's tests pass in Jest with ${timers} timers, without a configuration or an open handle`, async () => {
    write("orders.test.js", head + blocks["orders.test.js"]);
    const flags = ["--json", "--detectOpenHandles", "--testTimeout=60000"];
    const { numPassedTests, openHandles } = JSON.parse(await run(tool("jest"), "orders.test.js", ...flags));
    assert.deepEqual({ numPassedTests, openHandles }, { numPassedTests: 2, openHandles: [] });
  });
}

test("in Jest, a fake date that is installed before the client loads ends no hold", async () => {
  write(
    "early.test.js",
    `jest.useFakeTimers();
    const { Lockkeeper } = require("lockkeeper-client");
    test("early", async () => {
      const locks = new Lockkeeper({ ttlMs: 300_000 });
      await locks.request("early", () => jest.advanceTimersByTime(3_600_000));
      await locks.close();
    }, 60_000);`,
  );
  await run(tool("jest"), "early.test.js");
});

test("in Jest, a client passes over an endpoint that resets connections", async () => {
  write(
    "reset.test.js",
    `const { once } = require("node:events");
    const { createServer } = require("node:net");
    const { Lockkeeper } = require("lockkeeper-client");
    test("reset", async () => {
      const server = createServer((socket) => socket.resetAndDestroy()).listen(0, "127.0.0.1").unref();
      await once(server, "listening");
      const endpoints = ["127.0.0.1:" + server.address().port, process.env.LOCKKEEPER_ENDPOINTS];
      const locks = new Lockkeeper({ endpoints });
      await Promise.all([once(server, "connection"), locks.request("reset", () => {})]);
      await locks.close();
    }, 60_000);`,
  );
  await run(tool("jest"), "reset.test.js");
});

for (const [pool, timers, head] of [
  ["forks", "real", ""],
  ["threads", "fake", 'import { vi } from "vitest"; vi.useFakeTimers();'],
]) {
  test(`the manual's tests pass in Vitest with ${pool} and ${timers} timers`, async () => {
    const tests = blocks["orders.test.js"].replace(/^const .* = require.*\n/gm, "");
    write("vitest.test.mjs", blocks["orders.test.mjs"] + head + tests);
    const flags = ["--reporter=json", `--pool=${pool}`, "--testTimeout=60000", "--hookTimeout=60000"];
    assert.equal(JSON.parse(await run(tool("vitest"), "run", "vitest.test.mjs", ...flags)).numPassedTests, 2);
  });
}

for (const [timers, head] of [
  ["real", ""],
  ["fake", 'import { mock } from "node:test"; mock.timers.enable();'],
]) {
  test(`the manual's test passes in node:test with ${timers} timers`, async () => {
    write("node.test.mjs", head + blocks["node.test.mjs"]);
    assert.match(await run(process.execPath, "--test", "--test-reporter=tap", "node.test.mjs"), /^# pass 1$/m);
  });
}

write("empty.cjs", "");
const banner = 'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);';
for (const [name, file, ...flags] of [
  ["an ES module", "bundle.mjs", "--format=esm"],
  ["an ES module with the usual banner", "bundle.mjs", "--format=esm", `--banner:js=${banner}`],
  ["an ES module without ws", "bundle.mjs", "--format=esm", "--external:ws", "--minify"],
  ["CommonJS", "bundle.cjs", "--format=cjs"],
  [
    "CommonJS with an empty bufferutil, as Next.js does",
    "bundle.cjs",
    "--format=cjs",
    "--alias:bufferutil=./empty.cjs",
  ],
]) {
  test(`esbuild bundles the client as ${name}`, async () => {
    write(
      "entry.mjs",
      `import { Lockkeeper } from "lockkeeper-client";
      const same = Lockkeeper === require("lockkeeper-client").Lockkeeper;
      new Lockkeeper().request("bundle", (hold) => console.log(hold.name, same, "require" in globalThis, "WS_NO_BUFFER_UTIL" in process.env));`,
    );
    const path = join(flags.includes("--external:ws") ? project : temporaryDir(), file);
    await run(tool("esbuild"), "entry.mjs", "--bundle", "--platform=node", `--outfile=${path}`, ...flags);
    assert.equal(await run(process.execPath, path), "bundle true false false\n");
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
      import { startMember } from "lockkeeper-client/testing";
      export const client: Promise<Lockkeeper> = startMember().then((member) => member.client());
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
    "../../test/bench/testdata/node",
    "../../test/e2e/fencesql/testdata",
  ]) {
    assert.doesNotMatch(readFileSync(join(packageDir, dir, "package-lock.json"), "utf8"), /"resolved": "http/);
  }
});
