import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { newClient, startMember, startProgram, startRelay } from "./support.js";

const member = await startMember();
after(() => member.stop());

// A program without a reason to stay exits within this time, except on a busy machine. There the tests prove less.
const EXIT_MS = 700;

test("a process that holds nothing exits by itself, and its release has arrived", async (t) => {
  const program = startProgram(t, member, 'const hold = await locks.lock("exit"); void hold.release();');
  assert.equal(await program.exitCode, 0);
  assert.notEqual(await newClient(t, member).lock("exit", { ifAvailable: true }), null);
});

test("a process stays while it holds, and exits after a loss", async (t) => {
  const program = startProgram(t, member, 'await locks.lock("holding"); console.log("held");');
  assert.equal(await program.nextLine(), "held");
  await sleep(EXIT_MS);
  assert.equal(program.child.exitCode, null);
  await member.forceRelease("holding");
  assert.equal(await program.exitCode, 0);
});

test("a process stays while it waits, also without a connection", async (t) => {
  const relay = await startRelay(member);
  const hold = await newClient(t, member).lock("waiting", { owner: "first" });
  const program = startProgram(
    t,
    relay,
    'void locks.request("waiting", { owner: "second" }, () => console.log("held"));',
  );
  await member.untilQueue("waiting", ["first", "second"]);
  relay.refusing = true;
  relay.cut();
  await sleep(EXIT_MS);
  await hold.release();
  relay.refusing = false;
  assert.equal(await program.nextLine(), "held");
  assert.equal(await program.exitCode, 0);
});

test("a process that gives up a wait leaves the queue before it exits", async (t) => {
  await newClient(t, member).lock("impatient", { owner: "first" });
  const source = `const stop = new AbortController();
    process.on("SIGTERM", () => stop.abort());
    await locks.lock("impatient", { owner: "second", signal: stop.signal }).catch(() => undefined);`;
  const program = startProgram(t, member, source);
  await member.untilQueue("impatient", ["first", "second"]);
  program.child.kill("SIGTERM");
  assert.equal(await program.exitCode, 0);
  assert.deepEqual((await member.get("locks/impatient")).waiters ?? [], []);
});

for (const [name, end] of [
  ["by itself", ""],
  ["with process.exit after close", "await locks.close(); process.exit();"],
]) {
  test(`a process whose work is aborted releases the lock after the default grace, and exits ${name}`, async (t) => {
    const source = `import { setTimeout as sleep } from "node:timers/promises";
      const stop = new AbortController();
      process.on("SIGTERM", () => stop.abort());
      const work = () => sleep(600_000, console.log("held"), { signal: stop.signal });
      await locks.request("aborted", work).catch((error) => console.log(error.name));
      ${end}`;
    const program = startProgram(t, member, source);
    assert.equal(await program.nextLine(), "held");
    const began = performance.now();
    program.child.kill("SIGTERM");
    assert.equal(await program.nextLine(), "AbortError");
    assert.equal(await program.exitCode, 0);
    assert(performance.now() - began >= 5000);
    assert.deepEqual(await newClient(t, member).holders("aborted"), []);
  });
}

test("a process whose session is lost exits without waiting for its grace", async (t) => {
  const source = `import { moveWallClock } from "./test/wallclock.js";
    const work = () => AbortSignal.abort().throwIfAborted();
    await new Lockkeeper({ graceMs: 600_000 }).request("lost in grace", work).catch(() => undefined);
    moveWallClock(15_000);`;
  assert.equal(await startProgram(t, member, source, "--import=./test/wallclock.js").exitCode, 0);
  assert.equal((await newClient(t, member).holders("lost in grace")).length, 1);
});

test("a process exits when no member answers", async (t) => {
  const relay = await startRelay(member);
  relay.keepBack();
  const program = startProgram(
    t,
    relay,
    'await locks.lock("nobody", { timeoutMs: 100 }).catch((error) => console.log(error.name));',
  );
  assert.equal(await program.nextLine(), "UnavailableError");
  assert.equal(await program.exitCode, 0);
});

/** Returns an address that drops attempts to connect, because its listener accepts nothing and has a full queue. */
async function startBlackHole(t) {
  const source = `import { writeSync } from "node:fs";
    import { createServer } from "node:net";
    const server = createServer().listen({ host: "127.0.0.1", port: 0, backlog: 1 }, () => {
      writeSync(1, server.address().port + "\\n");
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    });`;
  const port = Number(await startProgram(t, member, source).nextLine());
  for (let i = 0; i < 2; i++) {
    const filler = connect(port, "127.0.0.1").on("error", () => undefined);
    t.after(() => filler.destroy());
    await once(filler, "connect");
  }
  return `127.0.0.1:${port}`;
}

test("the close of a session after its lock-delay keeps no process whose attempts to connect are dropped", async (t) => {
  const relay = await startRelay(member);
  // With this TTL, an ordinary attempt lasts 5 s.
  const source = `import { once } from "node:events";
    import { setTimeout as sleep } from "node:timers/promises";
    import { moveWallClock } from "./test/wallclock.js";
    const hold = await new Lockkeeper({ ttlMs: 60_000 }).lock("dropped", { lockDelayMs: 1 });
    const outage = once(process, "SIGUSR2");
    console.log("held");
    await outage;
    const lost = once(hold.signal, "abort");
    moveWallClock(60_000);
    await lost;
    await hold.release().catch(() => undefined);
    await sleep(500);
    console.log("ended");`;
  const address = `${relay.address},${await startBlackHole(t)}`;
  const program = startProgram(t, { address }, source, "--import=./test/wallclock.js");
  assert.equal(await program.nextLine(), "held");
  relay.refusing = true;
  program.child.kill("SIGUSR2");
  assert.equal(await program.nextLine(), "ended");
  assert.equal(await Promise.race([program.exitCode, sleep(3500, "still running", { ref: false })]), 0);
});

test("a process exits also if the name's first address refuses the connection", async (t) => {
  const source = `import dns from "node:dns";
    const found = ["127.0.0.2", "127.0.0.1"].map((address) => ({ address, family: 4 }));
    dns.lookup = (name, options, done) => setImmediate(done, null, found);
    await new Lockkeeper({ ttlMs: 600_000 }).request("second address", () => undefined);`;
  const program = startProgram(t, { address: member.address.replace("127.0.0.1", "locks.example.com") }, source);
  assert.equal(await program.exitCode, 0);
});

test("requests of one turn that exceed a message are sent in several", async (t) => {
  const locks = newClient(t, member);
  const names = Array.from({ length: 600 }, (_, i) => `large/${i}`);
  assert.deepEqual(
    await Promise.all(names.map((name) => locks.request(name, { reason: "x".repeat(500) }, (hold) => hold.name))),
    names,
  );
});

test("a holder and a waiter survive a restart of their member", async (t) => {
  const locks = newClient(t, member, { ttlMs: 120_000 });
  const hold = await locks.lock("restart", { owner: "first" });
  const waiting = locks.lock("restart", { owner: "second" });
  await member.untilQueue("restart", ["first", "second"]);
  const [{ token }] = (await member.get("locks/restart")).waiters;
  await member.stop();
  await member.start();
  await hold.release();
  assert.equal((await waiting).token, token);
});
