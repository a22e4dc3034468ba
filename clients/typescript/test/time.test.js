import { moveWallClock } from "./wallclock.js"; // before the client loads
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { LostError } from "lockkeeper-client";
import { now } from "../dist/clock.js";
import { Kind } from "../dist/wire.js";
import {
  aborted,
  block,
  eventually,
  newClient,
  startFrameRelay,
  startMember,
  startRelay,
  temporaryDir,
} from "./support.js";

const member = await startMember();
after(() => member.stop());

const HOUR_MS = 3_600_000;
const expired = { name: "LostError", cause: "expired" };

test("frequent readings do not make the clock fast", () => {
  const [started, startedReally] = [now(), performance.now()];
  let descheduledMs = 0; // the clock may count these times twice
  for (let last = performance.now(); last < startedReally + 300;) {
    now();
    const step = performance.now() - last;
    if (step > 1) descheduledMs += step;
    last += step;
  }
  assert(now() - started - (performance.now() - startedReally) < descheduledMs + 30);
});

test("after a blocked event loop, the first check fails, and the next lock works", async (t) => {
  const locks = newClient(t, member, { ttlMs: 2000 });
  const blocked = locks.request("blocked", (hold) => {
    block(2000);
    assert.throws(hold.check, expired);
  });
  await assert.rejects(blocked, expired);
  await locks.request("blocked", (hold) => hold.check());
});

test("a hold outlives a short block of the event loop, and its first TTL", async (t) => {
  await newClient(t, member, { ttlMs: 6000 }).request("short", async (hold) => {
    block(2100); // longer than the time between two keepalives
    await sleep(4500);
    hold.check();
  });
});

const checks = {
  check: (hold) => assert.throws(hold.check, expired),
  "aborted of an earlier signal": (_, signal) => assert(signal.aborted && signal.reason instanceof LostError),
  throwIfAborted: (_, signal) => assert.throws(() => signal.throwIfAborted(), expired),
  "a function that takes the signal": (_, signal) => assert.rejects(sleep(0, null, { signal }), { name: "AbortError" }),
  release: (hold) => assert.rejects(hold.release(), expired),
};
for (const [name, check] of Object.entries(checks)) {
  test(`after a suspension, ${name} reports the loss before any timer runs`, async (t) => {
    const hold = await newClient(t, member).lock(`suspended/${name}`);
    const { signal } = hold;
    moveWallClock(HOUR_MS);
    await check(hold, signal);
  });
}

test("after a suspension, the signals abort by themselves, and a listener sees no other hold as held", async (t) => {
  const locks = newClient(t, member, { ttlMs: HOUR_MS });
  const holds = [await locks.lock("listener/1"), await locks.lock("listener/2")];
  const seen = [];
  holds.forEach((hold, i) => hold.signal.addEventListener("abort", () => seen.push(holds[1 - i].signal.aborted)));
  const noticed = aborted(holds[0].signal);
  moveWallClock(HOUR_MS);
  await noticed;
  assert.deepEqual(seen, [true, true]);
});

test("the safe time is the granted TTL, less the drift", async (t) => {
  const hold = await newClient(t, member, { ttlMs: 2 * HOUR_MS }).lock("granted"); // a member grants at most an hour
  moveWallClock(0.9991 * HOUR_MS);
  assert.throws(hold.check, expired);
});

test("a repeated OPEN counts from its first attempt", async (t) => {
  let opens = 0;
  const relay = await startFrameRelay(member, ({ kind, id }) => {
    const isFirstOpen = kind === Kind.OPEN && ++opens === 1;
    if (isFirstOpen) moveWallClock(HOUR_MS / 4);
    if (isFirstOpen || kind === Kind.TOUCH || kind === Kind.ATTACH)
      return { kind: Kind.ERROR, id, code: "too_many_requests" };
  });
  const hold = await newClient(t, relay, { ttlMs: HOUR_MS }).lock("reopened");
  moveWallClock((3 * HOUR_MS) / 4);
  assert.throws(hold.check, expired);
});

test("an answer after the safe time renews nothing", async (t) => {
  let late = false;
  const relay = await startFrameRelay(member, ({ kind, id }) => {
    if (!late || (kind !== Kind.TOUCH && kind !== Kind.ATTACH)) return;
    late = false;
    moveWallClock(HOUR_MS / 2);
    return { kind: Kind.OK, id };
  });
  const hold = await newClient(t, relay, { ttlMs: HOUR_MS }).lock("late");
  late = true;
  moveWallClock(HOUR_MS / 2);
  await aborted(hold.signal);
});

test("at the safe time, the client closes the session's stream", async (t) => {
  const relay = await startRelay(member);
  const hold = await newClient(t, relay, { ttlMs: HOUR_MS }).lock("stream");
  moveWallClock(HOUR_MS);
  assert.throws(hold.check, expired);
  await eventually(() => assert(relay.isIdle()));
});

test("once writes nothing without its lock when the job may be forgotten", async (t) => {
  const locks = newClient(t, member, { ttlMs: HOUR_MS });
  for (const [tookMs, result] of [
    [100_000, "hung"],
    [400_000, undefined],
  ]) {
    const name = `forget/${tookMs}`;
    const work = async () => {
      moveWallClock(tookMs);
      await member.untilQueue(name, []);
    };
    await assert.rejects(locks.once(name, { gapMs: 1, forget: true, maxHoldMs: 90_000 }, work), LostError);
    const record = await fetch(`http://${member.address}/v1/data/${name}/last-run`);
    assert.equal((await record.json()).result, result);
  }
});

test("a suspension counts for maxHoldMs, and the lock is freed although the work hangs", async (t) => {
  const locks = newClient(t, member, { ttlMs: HOUR_MS });
  const [checked, forgotten] = [
    await locks.lock("limit/1", { maxHoldMs: 100_000 }),
    await locks.lock("limit/2", { maxHoldMs: 100_000 }),
  ];
  moveWallClock(101_000); // the wall clock has whole milliseconds
  assert.throws(checked.check, { cause: "max_hold" });
  await member.untilQueue("limit/2", []);
  await assert.rejects(forgotten.release(), { cause: "max_hold" });
});

test("after the loss of one of several locks, maxHoldMs still frees the others", async (t) => {
  const hold = await newClient(t, member, { ttlMs: HOUR_MS }).lockAll(["rest/1", "rest/2"], {
    owner: "me",
    maxHoldMs: 100_000,
  });
  await member.forceRelease("rest/1");
  await aborted(hold.signal);
  await member.untilQueue("rest/2", ["me"]);
  moveWallClock(100_000);
  await member.untilQueue("rest/2", []);
  await assert.rejects(hold.release(), { message: /^"rest\/1" is lost: forced/ });
});

test("an idle session ends, and the next call opens another", async (t) => {
  const locks = newClient(t, member, { ttlMs: 2000 });
  // On a slow machine, so short a session can expire during the call.
  const sessionOfCall = () =>
    eventually(() => locks.request("idle", async () => (await member.get("locks/idle")).holder.session));
  const first = await sessionOfCall();
  await eventually(async () => assert.equal((await member.get(`sessions/${first}`)).code, "session_lost"));
  assert.notEqual(await sessionOfCall(), first);
});

test("an outage is logged once a minute, with its reason, while a call waits", async (t) => {
  const relay = await startRelay(member);
  const warnings = [];
  const logger = {
    warn(message) {
      warnings.push(message);
      throw new Error("the logger is broken");
    },
  };
  const locks = newClient(t, relay, { ttlMs: HOUR_MS, logger });
  await locks.request("outage", () => undefined);
  relay.refusing = true;
  relay.cut();
  const waiting = locks.lock("outage");
  for (const count of [1, 2]) {
    await eventually(() => {
      if (warnings.length < count) moveWallClock(1000);
      assert.equal(warnings.length, count);
    });
  }
  assert.match(warnings[0], new RegExp(`no member has answered in time: http://${relay.address} \\(.+\\)`));
  relay.refusing = false;
  (await waiting).check();
});

test("fake timers and a fake date neither stop the client nor end its holds", async (t) => {
  t.mock.timers.enable();
  const locks = newClient(t, { address: `unix:${temporaryDir()}/none.sock,${member.address}` });
  await locks.request("fake", async (hold) => {
    t.mock.timers.tick(HOUR_MS);
    t.mock.method(Date, "now", () => 2 ** 42);
    hold.check();
    await assert.rejects(locks.lock("fake", { timeoutMs: 50 }), { code: /lock_held|unavailable/ });
  });
  t.mock.reset();
});

test("setting the wall clock back neither ends a hold nor hides a suspension", async (t) => {
  const hold = await newClient(t, member).lock("back");
  moveWallClock(-2 * HOUR_MS);
  hold.check();
  moveWallClock(HOUR_MS);
  assert.throws(hold.check, expired);
});

test("a lost session is closed only when the program has released its holds, and its waiter queues again", async (t) => {
  const locks = newClient(t, member, { ttlMs: HOUR_MS });
  const hold = await locks.lock("again", { owner: "holder" });
  const waiting = locks.lock("again", { owner: "waiter" });
  await member.untilQueue("again", ["holder", "waiter"]);
  moveWallClock(HOUR_MS);
  await member.untilQueue("again", ["holder", "waiter", "waiter"]);
  await assert.rejects(hold.release(), expired);
  assert((await waiting).token > hold.token);
  await member.untilQueue("again", ["waiter"]);
});

test("the longest lock-delay counts if a listener releases all holds, and the wall clock does not shorten it", async (t) => {
  const locks = newClient(t, member, { ttlMs: HOUR_MS });
  const holds = [await locks.lock("delay/none"), await locks.lock("delay/long", { lockDelayMs: 1000 })];
  holds[0].signal.addEventListener("abort", () => holds.toReversed().forEach((hold) => void hold.release()));
  const began = performance.now();
  moveWallClock(HOUR_MS);
  assert.throws(holds[0].check, expired);
  moveWallClock(HOUR_MS);
  await locks.request("delay/none", () => assert(performance.now() - began >= 1000));
});

test("the client reports a loss after the TTL, and closes the session after the grace and the lock-delay", async (t) => {
  for (const lockDelayMs of [0, 500]) {
    const locks = newClient(t, member, { ttlMs: HOUR_MS / 2, graceMs: 1000 });
    const hold = await locks.lock("lost/grace", { lockDelayMs });
    const began = performance.now();
    moveWallClock(0.9991 * (HOUR_MS / 2));
    await assert.rejects(hold.release(), expired);
    await locks.request("lost/grace", () => assert(performance.now() - began >= 1000 + lockDelayMs));
  }
});

test("if the member grants less than the TTL and the grace, the safe time leaves room for the grace", async (t) => {
  const hold = await newClient(t, member, { ttlMs: HOUR_MS, graceMs: HOUR_MS / 4 }).lock("granted/grace");
  moveWallClock(0.7 * HOUR_MS);
  hold.check();
  moveWallClock(0.05 * HOUR_MS);
  assert.throws(hold.check, expired);
});

test("close waits for the grace and frees the lock, also if the session is lost meanwhile", async (t) => {
  const locks = newClient(t, member, { ttlMs: HOUR_MS / 2, graceMs: 1000 });
  await locks.lock("lost/closing");
  const began = performance.now();
  const closed = locks.close();
  moveWallClock(HOUR_MS / 2);
  await closed;
  assert(performance.now() - began >= 1000);
  assert.deepEqual(await newClient(t, member).holders("lost/closing"), []);
});

test("a job to forget fails if it has waited for so long that its last run may be forgotten", async (t) => {
  const locks = newClient(t, member, { ttlMs: HOUR_MS, requestTimeoutMs: HOUR_MS });
  const callAndWait = (ms) => {
    const call = locks.once(`forget/${ms}`, { gapMs: 1, forget: true }, () => undefined);
    moveWallClock(ms);
    return call;
  };
  assert.equal(await callAndWait(200_000), true);
  await assert.rejects(callAndWait(301_000), { name: "UnavailableError", message: /may have forgotten a run/ });
});

test("a grant that arrives after the safe time is not used", async (t) => {
  const relay = await startRelay(member);
  const locks = newClient(t, relay, { ttlMs: HOUR_MS });
  await locks.request("stale/open", () => undefined);
  relay.keepBack();
  const waiting = locks.lock("stale", { owner: "me" });
  await relay.untilKept(Buffer.from("/stale").toString("base64url")); // a part of the grant's ticket
  const { token } = (await member.get("locks/stale")).holder;
  moveWallClock(HOUR_MS);
  relay.deliver();
  assert((await waiting).token > token);
});

test("a release that began in time succeeds, even if its session expires before the answer", async (t) => {
  const relay = await startRelay(member);
  const hold = await newClient(t, relay, { ttlMs: HOUR_MS }).lock("unanswered");
  relay.refusing = true;
  relay.cut();
  const released = hold.release();
  moveWallClock(HOUR_MS);
  await released;
  relay.refusing = false;
  await member.untilQueue("unanswered", []);
});
