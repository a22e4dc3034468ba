import { jitter, setTimeout } from "./clock.js";
import type { Request } from "./wire.js";

const RETRY_AFTER_MS = 1000;

// The calls in the first retry after a grant. Each further retry has twice as many. Thousands at once would delay the
// next grant in a busy client, and so cause the next retry.
const MIN_RETRY = 64;

/** A Place is an AWAIT that is not sent yet. */
export interface Place {
  /** Grows along the member's queue. */
  readonly token: number;
  /** Returns false if the wait has ended. */
  send(): boolean;
  /** Returns false once the AWAIT has its answer. */
  isPending(): boolean;
}

interface Overflow {
  /** Sorted by their token. */
  readonly places: Place[];
  readonly retry: NodeJS.Timeout;
  /** The calls of the last retry; 0 after a grant. */
  retried: number;
  /** The limit is the stream's own, which fails no new wait. */
  streamFull: boolean;
  /** Has left places; see needsSlot. */
  sent?: Place;
}

type Queue = Pick<Request, "name" | "permits">;

/**
 * Overflows has the AWAITs for which the member has no room. Their waiters keep their places, but do not learn of a
 * grant. So the first one of a queue must get the next free slot, or the lock would be idle until a retry. Each grant and
 * each release sends that call, but a queue that has a slot leaves the free one to a queue that has none. After a second
 * without a grant, more are sent: other calls may have made room, or a wait may have ended out of turn.
 */
export class Overflows {
  readonly #queues = new Map<string, Overflow>();
  readonly #starved = new Set<Overflow>(); // those that need a slot, oldest first

  /** Sends a new AWAIT, unless it would overtake others. */
  submit(queue: Queue, place: Place): void {
    const overflow = this.#find(queue);
    if (overflow?.streamFull && (overflow.places[0]?.token ?? Infinity) < place.token) insert(overflow, place);
    else place.send();
  }

  /** Keeps an AWAIT that has met a limit. */
  rejected(queue: Queue, place: Place, streamFull: boolean): void {
    const overflow = this.#find(queue) ?? this.#create(queue);
    overflow.streamFull = streamFull;
    insert(overflow, place);
    if (needsSlot(overflow)) this.#starved.add(overflow);
  }

  /** Passes on the slot of an AWAIT that has succeeded. */
  granted(queue: Queue): void {
    const overflow = this.#find(queue);
    if (overflow) {
      overflow.retry.refresh();
      overflow.retried = 0;
      if (needsSlot(overflow) && this.#sendFirst(overflow)) return;
    }
    for (const starved of this.#starved) {
      if (this.#sendFirst(starved)) return;
    }
    if (overflow) this.#sendFirst(overflow);
  }

  /** Sends the first AWAIT. After a release, its waiter may hold, and then needs no slot. */
  released(queue: Queue): void {
    const overflow = this.#find(queue);
    if (overflow && (this.#queues.size === 1 || needsSlot(overflow))) this.#sendFirst(overflow);
  }

  // sendFirst returns whether there was a call to send.
  #sendFirst(overflow: Overflow): boolean {
    this.#starved.delete(overflow);
    while (overflow.places.length > 0) {
      if (needsSlot(overflow)) overflow.sent = overflow.places[0];
      if (overflow.places.shift()?.send()) return true;
    }
    return false;
  }

  #find(queue: Queue): Overflow | undefined {
    return this.#queues.size > 0 ? this.#queues.get(keyOf(queue)) : undefined;
  }

  #create(queue: Queue): Overflow {
    const retry = setTimeout(() => this.#retry(queue, overflow), jitter(RETRY_AFTER_MS)).unref();
    const overflow: Overflow = { places: [], retry, retried: 0, streamFull: false };
    this.#queues.set(keyOf(queue), overflow);
    return overflow;
  }

  #retry(queue: Queue, overflow: Overflow): void {
    if (overflow.places.length === 0) {
      this.#queues.delete(keyOf(queue));
      return;
    }
    overflow.retry.refresh();
    overflow.retried = Math.min(Math.max(MIN_RETRY, 2 * overflow.retried), overflow.places.length);
    for (let i = 0; i < overflow.retried; i++) this.#sendFirst(overflow);
  }
}

// needsSlot returns whether a queue has calls, and knows of no older AWAIT in flight. It follows only one AWAIT, so it
// may ask for a slot too many, but never for one too few.
function needsSlot({ places: [first], sent }: Overflow): boolean {
  return first !== undefined && !(sent && sent.token < first.token && sent.isPending());
}

// A lock and a semaphore may have the same name.
function keyOf({ name, permits }: Queue): string {
  return `${permits ? "semaphore" : "lock"} ${name}`;
}

function insert({ places }: Overflow, place: Place): void {
  let [low, high] = [0, places.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((places[middle]?.token ?? Infinity) < place.token) low = middle + 1;
    else high = middle;
  }
  places.splice(low, 0, place);
}
