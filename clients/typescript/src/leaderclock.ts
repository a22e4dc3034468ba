import { steadyNow } from "./clock.js";

// This limits the effect of drift, and of a correction of the leader's clock.
const LIFETIME_MS = 1000;

/**
 * A LeaderClock estimates the leader's time from a recent response, so that a client with many jobs need not ask for each.
 * The estimate is early by the time that the response took.
 */
export class LeaderClock {
  #leaderMs = 0;
  #received = -Infinity;

  /** Notes the leader's time in a response that has just arrived. */
  set(leaderMs: number): void {
    this.#leaderMs = leaderMs;
    this.#received = steadyNow();
  }

  /** Reports whether the clock had reached a time when a call began. In any doubt, it returns false. */
  hadReached(timeMs: number, waitedMs: number): boolean {
    const age = steadyNow() - this.#received;
    return age < LIFETIME_MS && timeMs <= this.#leaderMs + age - waitedMs;
  }
}
