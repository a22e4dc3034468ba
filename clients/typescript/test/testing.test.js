// package.test.js runs the tests of docs/programs/testing.md.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { startMember } from "lockkeeper-client/testing";
import { aborted, binary, eventually, packageDir, temporaryDir } from "./support.js";

const scripts = temporaryDir();
const data = (process.env.TMPDIR = temporaryDir());
process.env.LOCKKEEPER_BINARY = binary;

function script(name, text) {
  writeFileSync(join(scripts, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  return join(scripts, name);
}

test("a member gets its flags but no variables, and stop closes its clients and leaves nothing", async (t) => {
  process.env.LOCKKEEPER_NAME = "from-the-variable";
  t.after(() => delete process.env.LOCKKEEPER_NAME);
  const member = await startMember({ flags: ["--log-format", "json"] });
  const hold = await member.client({ ttlMs: 300_000 }).lock("leaked");
  const [host, port] = member.zookeeper.split(":");
  assert.equal(`${await once(connect(Number(port), host).end("ruok"), "data")}`, "imok");
  await assert.rejects(member.forceRelease("free"), /free/);
  assert.equal(readdirSync(data).length, 1);

  await member.stop();
  await member.stop();
  assert.equal(hold.signal.reason.cause, "closed");
  assert.match(member.log(), /"member":"member1"/);
  assert.deepEqual(readdirSync(data), []);
});

test("the clients of a member have no grace, unless a test sets one", async (t) => {
  const member = await startMember();
  t.after(() => member.stop());
  const isFreeAfterAbort = async (name, locks) => {
    await assert.rejects(locks.request(name, () => AbortSignal.abort().throwIfAborted()));
    return locks.request(name, { ifAvailable: true }, Boolean);
  };
  assert.equal(await isFreeAfterAbort("default", member.client()), true);
  const patient = member.client({ graceMs: 600_000 });
  assert.equal(await isFreeAfterAbort("given", patient), false);
  await member.forceRelease("given");
  await patient.request("given", () => undefined); // the client has learned of the loss, so stop waits for no grace
});

test("a member's client takes a prefix, and forceRelease the full name", async (t) => {
  const member = await startMember();
  t.after(() => member.stop());
  assert.throws(() => member.client({ prefix: undefined }), /prefix must be a name/);
  const hold = await member.client({ prefix: "test" }).lock("orders/42");
  await member.forceRelease("test/orders/42");
  await aborted(hold.signal);
  assert.match(hold.signal.reason.message, /"test\/orders\/42"/);
});

test("a member that cannot start is an error with the fix", async () => {
  for (const [options, message] of [
    [{ binary: join(scripts, "missing") }, /cannot run .*ENOENT.*set LOCKKEEPER_BINARY/],
    [{ flags: ["--max-tll", "1m"] }, /unknown flag: --max-tll/],
    [{ flags: ["--http-listen", "off"] }, /has not reported an HTTP address/],
    [["--max-ttl", "1m"], /\{ flags: \[/],
  ]) {
    await assert.rejects(startMember(options), message);
  }
  assert.deepEqual(readdirSync(data), []);
});

test("a long log does not block the member", async () => {
  const noisy = script("noisy", `head -c 1000000 /dev/zero >&2; exec '${binary}' "$@"`);
  const member = await startMember({ binary: noisy });
  await member.stop();
  assert(member.log().length > 1_000_000);
});

for (const [name, end] of [
  ["ends without stop", (child) => child.stdin.end()],
  ["is killed", (child) => child.kill("SIGKILL")],
  ["is killed with its group", (child) => process.kill(-child.pid, "SIGKILL")],
]) {
  test(`the member ends and leaves no directory if the test process ${name}`, async (t) => {
    const source = `import { startMember } from "lockkeeper-client/testing";
      console.log((await startMember()).endpoint);
      process.stdin.resume();`;
    const options = { cwd: packageDir, detached: true, stdio: ["pipe", "pipe", "inherit"] };
    const child = spawn(process.execPath, ["--input-type=module", "--eval", source], options);
    t.after(() => child.kill("SIGKILL"));
    const endpoint = `${await once(child.stdout, "data")}`.trim();
    assert.equal((await fetch(`${endpoint}/v1/status`)).status, 200);
    assert.equal(readdirSync(data).length, 1);

    end(child);
    await once(child, "exit");
    await eventually(() => assert.deepEqual(readdirSync(data), [])); // the member's last act
  });
}
