import { performance } from "node:perf_hooks";
import * as timers from "node:timers";
import { runInNewContext } from "node:vm";

// The client keeps the real timers and clocks when a test installs fake ones: members count real time.
export const { clearTimeout, setImmediate, setTimeout } = timers;
const wallClock = runInNewContext("Date.now") as () => number; // the global Date may be a fake already

/** Timers do not count suspended time, so the clock is read at least this often. */
export const CLOCK_INTERVAL_MS = 250;

// Date.now counts whole milliseconds. Without a threshold, frequent readings would add up its rounding errors.
const MIN_SUSPENSION_MS = 5;

let lastMonotonic = performance.now();
let lastWall = wallClock();
let suspendedMs = 0;

/**
 * Returns milliseconds since the start of the process, including the time that its machine was suspended.
 * performance.now stands still during that time, but the wall clock continues. So setting the wall clock forward ends
 * holds early, which is safe, and setting it back has no effect.
 */
export function now(): number {
  const monotonic = performance.now();
  const wall = wallClock();
  const missed = wall - lastWall - (monotonic - lastMonotonic);
  if (missed > MIN_SUSPENSION_MS) suspendedMs += missed;
  lastMonotonic = monotonic;
  lastWall = wall;
  return monotonic + suspendedMs;
}

/** Like now, but never jumps forward with the wall clock. It measures a grace or a lock-delay, which must not end early. */
export function steadyNow(): number {
  return performance.now();
}

/** Returns a random time between half and all of ms, so that clients do not retry together. */
export function jitter(ms: number): number {
  return (ms * (1 + Math.random())) / 2;
}

/** Waits for ms, without keeping the process alive. */
export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms).unref());
}

/** Calls ring once now() has reached time, and returns a function that prevents that. It does not keep the process alive. */
export function setAlarm(time: number, ring: () => void): () => void {
  const start = (): NodeJS.Timeout => setTimeout(check, Math.max(Math.min(time - now(), CLOCK_INTERVAL_MS), 1)).unref();
  const check = () => {
    if (now() >= time) ring();
    else timer = start();
  };
  let timer = start();
  return () => clearTimeout(timer);
}
