import assert from "node:assert/strict";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { LostError } from "lockkeeper-client";
import { now } from "../dist/clock.js";
import { aborted, block, newClient, startMember, startRelay } from "./support.js";

const member = await startMember();
after(() => member.stop());

const HOUR_MS = 3_600_000;
const expired = { name: "LostError", cause: "expired" };

// In a suspension, the wall clock moves on, and the monotonic clock and the timers stand still.
const realNow = Date.now;
let wallOffsetMs = 0;
Date.now = () => realNow() + wallOffsetMs;
const moveWallClock = (ms) => (wallOffsetMs += ms);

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
