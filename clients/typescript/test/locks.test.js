import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { after, test } from "node:test";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { HeldError, LostError } from "lockkeeper-client";
import { Kind } from "../dist/wire.js";
import { aborted, eventually, newClient, startFrameRelay, startMember, startRelay } from "./support.js";

// The limits are small, so that the tests exceed them.
const member = await startMember("--max-stream-in-flight", "16", "--max-stream-waiting", "32", "--page-limit", "4");
after(() => member.stop());

// The client ignores such a frame, so a relay can leave a request unanswered with it.
const UNKNOWN_KIND = 999;

test("request returns the result of its work, and releases the lock also after an error", async (t) => {
  const locks = newClient(t, member);
  const first = await locks.request("räume/1", (hold) => hold);
  assert(first.token > 2 ** 32);
  assert.throws(first.check, { code: "released" });
  assert.equal(first.signal.reason.code, "released");
  await assert.rejects(
    locks.request("räume/1", () => Promise.reject(new Error("mine"))),
    { message: "mine" },
  );
  assert((await locks.request("räume/1", { ifAvailable: true }, (hold) => hold.token)) > first.token);
});

test("tasks of one client exclude each other, and get growing tokens", async (t) => {
  const locks = newClient(t, member);
  const tokens = [];
  let inside = 0;
  const work = async ({ token }) => {
    assert.equal(++inside, 1);
    tokens.push(token);
    await nextTurn();
    inside--;
  };
  await Promise.all(Array.from({ length: 40 }, () => locks.request("tasks", work)));
  assert.deepEqual(
    tokens,
    [...new Set(tokens)].sort((a, b) => a - b),
  );
});

test("requestPermits holds its permits during its work, and returns the result", async (t) => {
  const locks = newClient(t, member);
  const result = await locks.requestPermits("gpus/block", { limit: 3, permits: 2 }, async ({ token }) => {
    assert.equal(await locks.requestPermits("gpus/block", { permits: 2, ifAvailable: true }, (hold) => hold), null);
    await assert.rejects(locks.requestPermits("gpus/block", { permits: 2, timeoutMs: 0 }, assert.fail), HeldError);
    assert((await locks.requestPermits("gpus/block", (hold) => hold.token)) > token);
    return "trained";
  });
  assert.equal(result, "trained");
  assert(await locks.requestPermits("gpus/block", { limit: 3, permits: 3, ifAvailable: true }, Boolean));
});

test("a burst above the member's limit of requests succeeds", async (t) => {
  const locks = newClient(t, member);
  const names = Array.from({ length: 300 }, (_, i) => `burst/${i}`);
  assert.deepEqual(await Promise.all(names.map((name) => locks.request(name, (hold) => hold.name))), names);
});

test("a call that does not wait, or not long enough, names the holder and leaves no waiter", async (t) => {
  const locks = newClient(t, member);
  await locks.lock("busy", { owner: "first" });
  assert.equal(await locks.request("busy", { ifAvailable: true }, (hold) => hold), null);
  assert.equal(await locks.lock("busy", { ifAvailable: true }), null);
  await assert.rejects(locks.lock("busy", { timeoutMs: 0 }), {
    name: "HeldError",
    code: "lock_held",
    holder: "first",
    message: /first/,
  });
  // On a slow machine, the time can pass before the member has named the holder.
  await eventually(() =>
    assert.rejects(locks.lock("busy", { timeoutMs: 200 }), {
      name: "HeldError",
      holder: "first",
      message: /within 200 ms; first holds it/,
    }),
  );
  await member.untilQueue("busy", ["first"]);
});

test("ifAvailable gets a lock that the client has just given up", async (t) => {
  const locks = newClient(t, member);
  const tryLock = () => locks.request("given up", { ifAvailable: true }, (hold) => hold?.name);
  for (let round = 0; round < 20; round++) {
    const stop = new AbortController();
    const abandoned = assert.rejects(locks.lock("given up", { signal: stop.signal }), { name: "AbortError" });
    stop.abort();
    assert.equal(await tryLock(), "given up");
    await abandoned;
    void (await locks.lock("given up")).release();
    assert.equal(await tryLock(), "given up");
  }
});

test("a hold has the mode of its lock", async (t) => {
  const locks = newClient(t, member);
  const modeOf = (hold) => hold.mode;
  for (const mode of [undefined, "exclusive", "shared", "write"]) {
    assert.equal(await locks.request("mode", { mode }, modeOf), mode ?? "exclusive");
    assert.equal(await locks.requestAll(["mode"], { mode }, modeOf), mode ?? "exclusive");
  }
  assert.equal(await locks.lead("mode", modeOf), "exclusive");
  assert.equal(modeOf(await locks.semaphore("modeless", { limit: 1 })), undefined);
});

test("a wait that no member has answered does not report the lock as held", async (t) => {
  const relay = await startRelay(member);
  const locks = newClient(t, relay, { ttlMs: 600_000 });
  await locks.request("unheard/open", () => undefined);
  relay.keepBack();
  await assert.rejects(locks.lock("unheard", { timeoutMs: 100 }), { name: "UnavailableError" });
  relay.deliver();
});

test("operators see the client's version and host", async (t) => {
  const { version } = JSON.parse(readFileSync(new URL("../package.json", import.meta.url)));
  await newClient(t, member).lock("seen", { owner: "me" });
  const { client, labels } = JSON.parse(await member.command("inspect", "seen", "--json")).holder_session;
  assert.deepEqual([client, labels?.host], [`lockkeeper-typescript/${version}`, hostname()]);
});

test("readers share a lock, and a writer waits for them", async (t) => {
  const locks = newClient(t, member);
  const readers = [
    await locks.lock("prices", { mode: "shared", owner: "a" }),
    await locks.lock("prices", { mode: "shared", owner: "b" }),
  ];
  const writer = locks.lock("prices", { owner: "c" });
  await member.untilQueue("prices", ["a", "b", "c"]);
  await Promise.all(readers.map((hold) => hold.release()));
  assert((await writer).token > readers[1].token);
});

test("a semaphore grants permits up to its limit", async (t) => {
  const locks = newClient(t, member);
  const first = await locks.semaphore("gpus", { limit: 3, permits: 2 });
  await assert.rejects(
    locks.semaphore("gpus", { permits: 2, timeoutMs: 0 }),
    (error) => error instanceof HeldError && error.code === "no_permits",
  );
  await assert.rejects(locks.semaphore("gpus", { limit: 4 }), { name: "LockkeeperError", code: "limit_differs" });
  const waiting = locks.semaphore("gpus", { permits: 3 });
  await eventually(async () => assert.equal((await member.get("semaphores/gpus")).waiters.length, 1));
  await first.release();
  const second = await waiting;
  assert.equal((await member.get("semaphores/gpus")).holders[0].token, second.token);
  await second.release();
  assert.equal((await member.get("semaphores/gpus")).in_use, 0);
});

test("a signal ends the wait with its reason, but not the hold", async (t) => {
  const locks = newClient(t, member);
  const [early, late, reason] = [new AbortController(), new AbortController(), new Error("enough")];
  const hold = await locks.lock("signal", { owner: "first", signal: late.signal });
  assert.equal(getEventListeners(late.signal, "abort").length, 0);
  late.abort(reason);
  hold.check();
  await assert.rejects(locks.lock("signal", { signal: late.signal }), reason);
  const waiting = locks.request("signal", { owner: "second", signal: early.signal }, assert.fail);
  await member.untilQueue("signal", ["first", "second"]);
  early.abort(reason);
  await assert.rejects(waiting, reason);
  await member.untilQueue("signal", ["first"]);
});

test("many waits on one signal need one listener, and all end with it", async (t) => {
  const locks = newClient(t, member);
  const controller = new AbortController();
  const { signal } = controller;
  await locks.lock("crowd");
  const waits = Array.from({ length: 11 }, () =>
    assert.rejects(locks.lock("crowd", { signal }), { name: "AbortError" }),
  );
  await locks.request("crowd/free", { signal }, () => undefined);
  assert.equal(getEventListeners(signal, "abort").length, 1);
  controller.abort();
  await Promise.all(waits);
  assert.equal(getEventListeners(signal, "abort").length, 0);
});

test("a loss reaches listeners also if abort first reads the signal, as in Deno", async (t) => {
  const { abort } = AbortController.prototype;
  t.mock.method(AbortController.prototype, "abort", function (reason) {
    if (!this.signal.aborted) abort.call(this, reason);
  });
  const hold = await newClient(t, member).lock("deno");
  await Promise.all([aborted(hold.signal), member.forceRelease("deno")]);
});

test("the stack of an error has the function that made the call", async (t) => {
  const locks = newClient(t, member);
  const lose = (hold) => Promise.all([aborted(hold.signal), member.forceRelease(hold.name)]).then(() => hold);
  await locks.lock("stack");
  for (const call of [
    () => locks.lock("stack", { timeoutMs: 0 }),
    () => locks.request("stack", { timeoutMs: 50 }, assert.fail),
    () => locks.lockAll(["/stack"]),
    () => locks.holders("/stack"),
    () => locks.request("stack/request", lose),
    async () => (await lose(await locks.lock("stack/check"))).check(),
    async () => await (await lose(await locks.lock("stack/release"))).release(),
  ]) {
    const myFunction = async () => void (await call());
    await assert.rejects(myFunction, { stack: /myFunction/ }, `${call}`);
  }
});

test("requestAll runs its work under all locks, or under none", async (t) => {
  const locks = newClient(t, member);
  await locks.requestAll(["all/b", "all/a", "all/b"], { mode: "shared", owner: "first" }, async ({ tokens }) => {
    assert.deepEqual(Object.keys(tokens), ["all/a", "all/b"]);
    assert.equal((await locks.holders("all/b"))[0].token, tokens["all/b"]);
    await locks.request("all/a", { mode: "shared", timeoutMs: 0 }, () => undefined);
    assert.equal(await locks.requestAll(["all/b", "all/c"], { ifAvailable: true }, (hold) => hold), null);
    assert.deepEqual(await locks.holders("all/c"), []);
  });
  assert.deepEqual([await locks.holders("all/a"), await locks.holders("all/b")], [[], []]);
});

test("if the release of several locks reports a loss, each is released on its own", async (t) => {
  const relay = await startFrameRelay(
    member,
    ({ kind, id }) => kind === Kind.RELEASE_ALL && { kind: Kind.ERROR, id, code: "not_held" },
  );
  const locks = newClient(t, relay, { ttlMs: 600_000 });
  await assert.rejects(
    locks.requestAll(["each/a", "each/b"], () => undefined),
    LostError,
  );
  assert.deepEqual([await locks.holders("each/a"), await locks.holders("each/b")], [[], []]);
});

for (const ifAvailable of [true, false]) {
  test(`a repeated lockAll that fails releases the locks of its first attempt, ifAvailable ${ifAvailable}`, async (t) => {
    const [a, b] = [`refused/${ifAvailable}/a`, `refused/${ifAvailable}/b`];
    const relay = await startRelay(member);
    const locks = newClient(t, relay, { ttlMs: 600_000, requestTimeoutMs: Infinity });
    await locks.request("refused/open", () => undefined);
    relay.keepBack();
    const tried = locks.lockAll([a, b], { ifAvailable, owner: "me" });
    await member.untilQueue(a, ["me"]);
    await member.forceRelease(a);
    await newClient(t, member, { ttlMs: 600_000 }).lock(a, { owner: "rival" });
    relay.cut();
    relay.deliver();
    if (ifAvailable) assert.equal(await tried, null);
    else await assert.rejects(tried, LostError);
    await member.untilQueue(b, []);
    await member.untilQueue(a, ["rival"]);
  });
}

test("lockAll queues again if the member has withdrawn its waiters", async (t) => {
  let requests = 0;
  const relay = await startFrameRelay(
    member,
    ({ kind, id }) => kind === Kind.ACQUIRE_ALL && requests++ === 0 && { kind: Kind.ERROR, id, code: "not_held" },
  );
  const names = Array.from({ length: 6 }, (_, i) => `withdrawn/${i}`); // more than a page
  assert.deepEqual(await newClient(t, relay).requestAll(names, ({ tokens }) => Object.keys(tokens)), names);
});

test("holders has the reason and the time of a hold", async (t) => {
  const locks = newClient(t, member);
  const { token } = await locks.lock("described", { owner: "me", reason: "migration" });
  const since = new Date((await member.get("locks/described")).holder.since);
  assert.deepEqual(await locks.holders("described"), [{ token, owner: "me", reason: "migration", since }]);
});

test("leaving the loop of observe unsubscribes, and a slow reader skips to the latest state", async (t) => {
  const requests = [];
  const locks = newClient(t, await startFrameRelay(member, (request) => void requests.push(request)), {
    ttlMs: 600_000,
  });
  const slow = locks.observe("observed");
  assert.deepEqual((await slow.next()).value, { state: "none" });
  await locks.lead("observed", { value: "skipped" }, () => undefined);
  await locks.lead("observed", { value: "latest" }, async () => {
    for await (const { leader } of locks.observe("observed")) if (leader?.value === "latest") break;
    const { id } = requests.findLast(({ kind }) => kind === Kind.OBSERVE);
    await eventually(() => assert(requests.some(({ kind, target }) => kind === Kind.UNSUBSCRIBE && target === id)));
    assert.equal((await slow.next()).value.leader.value, "latest");
  });
  await locks.close();
  await assert.rejects(slow.next(), { code: "closed" });
});

test("a member that answers only HELLO does not block calls with short timeouts", async (t) => {
  const stalled = await startFrameRelay(member, ({ kind, id }) => kind !== Kind.HELLO && { kind: UNKNOWN_KIND, id });
  const locks = newClient(t, { address: [stalled.address, member.address] }, { ttlMs: 600_000 });
  await eventually(async () => {
    await sleep(600); // without calls, the client gives up the session that it was opening
    await locks.request("stalled", { timeoutMs: 1000 }, () => undefined);
  });
});

for (const contended of [false, true]) {
  test(`an abort while the grant of a ${contended ? "held" : "free"} lock is on its way releases the lock`, async (t) => {
    const relay = await startRelay(member);
    const [locks, name, controller] = [
      newClient(t, relay, { ttlMs: 600_000 }),
      `grant/${contended}`,
      new AbortController(),
    ];
    const other = await locks.lock(`${name}/other`);
    const rival = contended ? await newClient(t, member).lock(name, { owner: "rival" }) : relay.keepBack();
    const waiting = locks.request(name, { owner: "late", signal: controller.signal }, assert.fail);
    if (contended) {
      await member.untilQueue(name, ["rival", "late"]);
      await locks.request(`${name}/sync`, () => undefined); // the answer to ENQUEUE has arrived
      relay.keepBack();
      await rival.release();
    }
    await member.untilQueue(name, ["late"]);
    controller.abort();
    await assert.rejects(waiting, { name: "AbortError" });
    relay.deliver();
    await member.untilQueue(name, []);
    other.check();
  });
}

test("a hold that is lost together with its grant never reaches the work", async (t) => {
  const relay = await startRelay(member);
  const locks = newClient(t, relay, { ttlMs: 600_000 });
  await locks.request("together/open", () => undefined);
  relay.keepBack();
  const requested = locks.request("together", { owner: "me" }, assert.fail);
  await member.untilQueue("together", ["me"]);
  await member.forceRelease("together", "at once");
  await relay.untilKept("at once");
  relay.deliver();
  await assert.rejects(requested, { name: "LostError", cause: "forced", reason: "at once" });
});

test("request waits for its work, and then reports a loss, unless the work has its own error", async (t) => {
  const locks = newClient(t, member);
  const outcome = (finish) =>
    locks.request("forced", async (hold) => {
      await member.forceRelease("forced", "deploy");
      await aborted(hold.signal);
      return finish(hold);
    });
  const lost = {
    name: "LostError",
    code: "hold_lost",
    cause: "forced",
    reason: "deploy",
    message: '"forced" is lost: forced (deploy)',
  };
  await assert.rejects(
    outcome(() => "done"),
    lost,
  );
  await assert.rejects(
    outcome(({ signal }) => sleep(1, null, { signal })),
    lost,
  );
  await assert.rejects(
    outcome(() => Promise.reject(new Error("mine"))),
    { message: "mine" },
  );
});

test("a release reports a loss whose push has not arrived", async (t) => {
  const relay = await startRelay(member);
  const locks = newClient(t, relay);
  const holds = [await locks.lock("unnoticed"), await locks.lockAll(["unnoticed/a", "unnoticed/b"])];
  relay.refusing = true;
  relay.cut();
  await member.forceRelease("unnoticed");
  await member.forceRelease("unnoticed/b");
  const released = holds.map((hold) => assert.rejects(hold.release(), LostError));
  relay.refusing = false;
  await Promise.all(released);
  await assert.rejects(holds[0].release(), LostError);
  assert.deepEqual(await locks.holders("unnoticed/a"), []);
});

test("after a break, exactly the missing holds are lost, also if the member lists only some", async (t) => {
  const relay = await startRelay(member);
  const locks = newClient(t, relay);
  const holds = await Promise.all(
    Array.from({ length: 10 }, (_, i) =>
      i < 7 ? locks.lock(`many/${i}`) : locks.semaphore(`many/${i}`, { limit: 1 }),
    ),
  );
  relay.refusing = true;
  relay.cut();
  await member.forceRelease("many/2");
  const forced = await fetch(
    `http://${member.address}/v1/semaphores/many/8/release?force=true&token=${holds[8].token}`,
    { method: "POST" },
  );
  assert.equal(forced.status, 200);
  relay.refusing = false;
  await Promise.all([aborted(holds[2].signal), aborted(holds[8].signal)]);
  await locks.request("many/sync", () => undefined);
  const results = await Promise.allSettled(holds.map((hold) => hold.release()));
  assert.deepEqual(
    results.flatMap(({ reason }) => reason?.message ?? []),
    ['"many/2" is lost: unknown', '"many/8" is lost: unknown'],
  );
});

test("lead campaigns again after a loss, when the work has ended", async (t) => {
  const tokens = [];
  const result = await newClient(t, member).lead("scheduler", { value: "app1:8080" }, async (term) => {
    assert.equal((await member.get("elections/scheduler")).leader.value, "app1:8080");
    if (tokens.push(term.token) === 2) return "finished";
    await member.forceRelease("scheduler");
    await aborted(term.signal);
    await member.untilQueue("scheduler", []);
    throw new Error("the resource has rejected the token");
  });
  assert.equal(result, "finished");
  assert(tokens[1] > tokens[0]);
  await member.untilQueue("scheduler", []);
});

test("the signal of lead ends a campaign at once, and a term after its work", async (t) => {
  const locks = newClient(t, member);
  const [leader, candidate, reason] = [
    new AbortController(),
    new AbortController(),
    new LostError("another lock", "forced"),
  ];
  const leading = locks.lead("stop", { owner: "leader", signal: leader.signal }, async (term) => {
    const waiting = locks.lead("stop", { owner: "candidate", signal: candidate.signal }, assert.fail);
    await member.untilQueue("stop", ["leader", "candidate"]);
    candidate.abort(reason);
    await assert.rejects(waiting, reason);
    leader.abort(reason);
    assert.equal(term.signal.reason, reason);
    await member.untilQueue("stop", ["leader"]);
  });
  await assert.rejects(leading, (error) => error === reason);
  await member.untilQueue("stop", []);
});

test("once runs a job one time in each gap, even if it fails", async (t) => {
  const clients = [newClient(t, member), newClient(t, member), newClient(t, member)];
  let runs = 0;
  const ran = await Promise.all(clients.map((locks) => locks.once("nightly", { gapMs: 3_600_000 }, () => runs++)));
  assert.deepEqual([ran.filter(Boolean).length, runs], [1, 1]);
  assert.equal(await clients[0].once("nightly", { gapMs: 1 }, assert.fail), false);

  await assert.rejects(
    clients[0].once("failing", { gapMs: 3_600_000 }, () => Promise.reject(new Error("mine"))),
    { message: "mine" },
  );
  assert.equal(await clients[1].once("failing", { gapMs: 3_600_000 }, assert.fail), false);

  assert.equal(await clients[0].once("often", { gapMs: 50 }, () => sleep(1000)), true);
  assert.equal(await clients[1].once("often", { gapMs: 50 }, () => undefined), true);
});

test("once gives up the record of a run after a TTL, and releases the lock", { timeout: 60_000 }, async (t) => {
  let ran = false;
  const relay = await startFrameRelay(
    member,
    ({ kind, id }) => ran && kind === Kind.GET_VALUE && { kind: Kind.WAITING, id },
  );
  const locks = newClient(t, relay, { ttlMs: 9000, requestTimeoutMs: Infinity });
  assert.equal(await locks.once("unrecorded", { gapMs: 1 }, () => (ran = true)), true);
  assert.deepEqual(await locks.holders("unrecorded"), []);
});

test("once does not overwrite a value that is no time", async (t) => {
  await fetch(`http://${member.address}/v1/data/foreign/not-before`, { method: "PUT", body: "tomorrow" });
  await assert.rejects(newClient(t, member).once("foreign", { gapMs: 1 }, assert.fail), {
    message: /"foreign\/not-before" is not a time/,
  });
});

test("without a grace, close ends holds and waits, and frees the locks at once", async (t) => {
  const locks = newClient(t, member, { ttlMs: 600_000 });
  const hold = await locks.lock("closing", { owner: "a" });
  const waiting = assert.rejects(locks.lock("closing", { owner: "b" }), { code: "closed" });
  await member.untilQueue("closing", ["a", "b"]);
  await locks[Symbol.asyncDispose]();
  assert.notEqual(await newClient(t, member).lock("closing", { ifAvailable: true }), null);
  assert.throws(hold.check, { name: "LostError", cause: "closed" });
  await waiting;
  await assert.rejects(locks.lock("closing"), { code: "closed" });
});

test("a request that the member cannot accept fails alone", async (t) => {
  const locks = newClient(t, member);
  const hold = await locks.lock("bystander");
  await assert.rejects(locks.lock("/orders"), {
    code: "bad_request",
    message: /starts with a slash; use another name/,
  });
  await assert.rejects(locks.lock("orders", { reason: "x".repeat(1_000_000) }), { code: "body_too_large" });
  await hold.release();
});

test("a release is repeated after an internal error of the member", async (t) => {
  let releases = 0;
  const relay = await startFrameRelay(
    member,
    ({ kind, id }) => kind === Kind.RELEASE && releases++ === 0 && { kind: Kind.ERROR, id, code: "internal" },
  );
  await newClient(t, relay, { ttlMs: 600_000 }).request("internal", () => undefined);
  assert.equal(releases, 2);
  await member.untilQueue("internal", []);
});

test("a rejected release reports its error, and is repeated in the background", async (t) => {
  let permitted = false;
  const relay = await startFrameRelay(
    member,
    ({ kind, id }) => kind === Kind.RELEASE && !permitted && { kind: Kind.ERROR, id, code: "not_permitted" },
  );
  const hold = await newClient(t, relay, { ttlMs: 600_000 }).lock("rejected");
  await assert.rejects(hold.release(), { code: "not_permitted" });
  permitted = true;
  await member.untilQueue("rejected", []);
});

test("waits at a limit share one warning", async (t) => {
  const warnings = [];
  const locks = newClient(t, member, { logger: { warn: (message) => warnings.push(message) } });
  const hold = await locks.lock("crowded");
  await Promise.allSettled(Array.from({ length: 40 }, () => locks.lock("crowded", { timeoutMs: 3000 })));
  await hold.release();
  assert.equal(warnings.filter((message) => message.includes("too_many_waits")).length, 1);
});

test("a restarted member marks a grant whose time it does not know", async (t) => {
  const own = await startMember();
  const locks = newClient(t, own);
  t.after(() => own.stop());
  for (const name of ["waited", "waited", "first"]) {
    await fetch(`http://${own.address}/v1/locks/${name}/enqueue?ttl=30m`, { method: "POST" });
  }
  await own.forceRelease("waited");
  await own.stop("SIGTERM"); // after SIGKILL, it may apply the grant again
  await own.start();
  assert.equal((await locks.holders("waited"))[0].sinceUnknown, true);
  assert.equal((await locks.holders("first"))[0].sinceUnknown, undefined);
});
