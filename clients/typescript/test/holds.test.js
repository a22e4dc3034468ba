import assert from "node:assert/strict";
import { test } from "node:test";
import { Holds } from "../dist/holds.js";

test("keepalives confirm each active hold once in a round", () => {
  const holds = new Holds();
  const entries = Array.from({ length: 10_000 }, (_, token) => ({
    locks: [{ name: "a", token }],
    active: token % 5 > 0,
  }));
  for (const entry of entries) holds.add(entry);
  const confirmed = (nowMs) => holds.toConfirm("12345678", nowMs, 15_000, 1 << 20).map(({ token }) => token);

  const [first, second] = [confirmed(0), confirmed(1000)];
  assert.equal(first.length, 4096); // a member closes the stream after more
  const active = entries.filter(({ active }) => active).map(({ locks }) => locks[0].token);
  assert.deepEqual(
    [...first, ...second].sort((a, b) => a - b),
    active,
  );
  assert.deepEqual(confirmed(5000), []);
  assert.deepEqual(confirmed(10_000), first);
});
