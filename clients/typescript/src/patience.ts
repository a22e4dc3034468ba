const MIN_TIMEOUT_MS = 500;
const MAX_TIMEOUT_MS = 5000; // before it doubles

// Members close silent streams, however long the TTL is.
const MAX_KEEPALIVE_INTERVAL_MS = 10_000;

// In one TTL, unless that interval requires more.
const MAX_KEEPALIVES = 10;

// One at the first member, two at the second, and one at the third.
const TIMEOUTS_PER_RENEWAL = 4;

/** Patience has the times after which a client renews its session, and looks for another member. All clients have them. */
export class Patience {
  #doubled = false; // all members may be slow

  ttlMs: number;

  constructor(ttlMs: number) {
    this.ttlMs = ttlMs;
  }

  /** The time within which a healthy member answers. */
  get timelyMs(): number {
    return Math.min(Math.max(this.ttlMs / 6, MIN_TIMEOUT_MS), MAX_TIMEOUT_MS);
  }

  /** The time after which an answer is overdue. */
  get timeoutMs(): number {
    return this.#doubled ? 2 * this.timelyMs : this.timelyMs;
  }

  /** The time between two keepalives: a third of the TTL, or less if the timeouts need more than the rest. */
  get intervalMs(): number {
    const spareMs = Math.max(this.ttlMs - TIMEOUTS_PER_RENEWAL * this.timelyMs, this.ttlMs / MAX_KEEPALIVES);
    return Math.min(spareMs, this.ttlMs / 3, MAX_KEEPALIVE_INTERVAL_MS);
  }

  timedOut(): void {
    this.#doubled = true;
  }

  /** Records the time from the sending of a keepalive to its answer. */
  answered(latencyMs: number): void {
    if (latencyMs < this.timelyMs) this.#doubled = false;
  }
}
