// Date.now counts whole milliseconds. Without a threshold, frequent readings would add up its rounding errors.
const MIN_SUSPENSION_MS = 5;

let lastMonotonic = performance.now();
let lastWall = Date.now();
let suspendedMs = 0;

/**
 * Returns milliseconds since the start of the process, including the time that its machine was suspended.
 * performance.now stands still during that time, but the wall clock continues. So setting the wall clock forward ends
 * holds early, which is safe, and setting it back has no effect.
 */
export function now(): number {
  const monotonic = performance.now();
  const wall = Date.now();
  const missed = wall - lastWall - (monotonic - lastMonotonic);
  if (missed > MIN_SUSPENSION_MS) suspendedMs += missed;
  lastMonotonic = monotonic;
  lastWall = wall;
  return monotonic + suspendedMs;
}

/** Returns a random time between half and all of ms, so that clients do not retry together. */
export function jitter(ms: number): number {
  return (ms * (1 + Math.random())) / 2;
}
