import assert from "node:assert/strict";
import { test } from "node:test";
import { Patience } from "../dist/patience.js";

for (const [ttlMs, intervalMs, timeoutMs] of [
  [2000, 200, 500],
  [2500, 500, 500],
  [3000, 1000, 500],
  [15_000, 5000, 2500],
  [3600_000, 10_000, 5000],
]) {
  test(`with a TTL of ${ttlMs} ms, the timeout doubles once until an answer is timely`, () => {
    const patience = new Patience(ttlMs);
    assert.deepEqual([patience.intervalMs, patience.timeoutMs], [intervalMs, timeoutMs]);
    for (let i = 0; i < 2; i++) {
      patience.timedOut();
      patience.answered(timeoutMs + 1);
      assert.equal(patience.timeoutMs, 2 * timeoutMs);
    }
    patience.answered(timeoutMs - 1);
    assert.equal(patience.timeoutMs, timeoutMs);
  });
}
