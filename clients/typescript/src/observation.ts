import type { Client } from "./acquire.js";
import { jitter, now, setAlarm } from "./clock.js";
import { type LockkeeperError, memberError, throwToCaller } from "./errors.js";
import { describeLeader } from "./query.js";
import type { Call, Participant, Session } from "./session.js";
import { onAbort } from "./signal.js";
import type { Leadership } from "./types.js";
import { type Frame, Kind, Known } from "./wire.js";

// The longest pause before a subscription is repeated.
const RETRY_MS = 1500;

// These errors do not end a subscription that a member has accepted before.
const TEMPORARY_CODES = new Set(["too_many_streams", "too_slow", "internal"]);

/** Yields the state of an election, and then its changes. */
export async function* observe(
  client: Client,
  name: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Leadership, void, undefined> {
  signal?.throwIfAborted();
  const observation = new Observation(client, name);
  const stopListening = signal && onAbort(signal, () => observation.end());
  try {
    let last: Leadership | undefined;
    for (;;) {
      signal?.throwIfAborted();
      const current = observation.current();
      if (current && !(last && isSame(current, last))) {
        last = current;
        yield current;
      } else {
        await observation.changed();
      }
    }
  } finally {
    stopListening?.();
    observation.end();
  }
}

function isSame(a: Leadership, b: Leadership): boolean {
  return a.state === b.state && a.leader?.token === b.leader?.token && a.leader?.value === b.leader?.value;
}

/** An Observation keeps the latest state of an election, from one session and member to the next. */
class Observation implements Participant {
  readonly onlyReads = true;
  readonly #client: Client;
  readonly #name: string;
  #session: Session;
  #call: Call;
  #latest?: Leadership; // undefined before the first report
  #revision = 0; // the highest of all reports
  #validMs?: number; // how long a report counts; set once a member has accepted the subscription
  #validUntil: number; // before the first report: how long the reader waits for it
  #ended = false;
  #failure?: unknown;
  #warned = false;
  #wake?: () => void;

  constructor(client: Client, name: string) {
    this.#client = client;
    this.#name = name;
    this.#validUntil = now() + client.requestTimeoutMs;
    this.#session = client.session();
    this.#call = this.#subscribe();
  }

  /** Returns the state, or undefined while the first report may still come. It reads the clock, and throws after a failure. */
  current(): Leadership | undefined {
    if (this.#failure) throwToCaller(this.#failure);
    if (now() < this.#validUntil) return this.#latest;
    // With a wrong address, the state would be unknown for ever.
    if (!this.#client.cluster.reached) throw this.#client.cluster.unavailable(JSON.stringify(this.#name));
    this.#forget();
    return this.#latest;
  }

  /** Resolves when the result of current may have changed, or the observation has ended. */
  changed(): Promise<void> {
    return new Promise((resolve) => {
      const cancelAlarm = setAlarm(this.#validUntil, resolve);
      this.#wake = () => {
        cancelAlarm();
        resolve();
      };
    });
  }

  end(failure?: unknown): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#failure = failure;
    if (!this.#session.ended()) this.#session.withdraw(this.#call);
    this.#session.leave(this);
    this.#wake?.();
  }

  sessionEnded(): void {
    this.#session.leave(this);
    if (this.#ended) return;
    this.detached();
    try {
      this.#session = this.#client.session();
      this.#call = this.#subscribe();
    } catch (error) {
      this.end(error);
    }
  }

  detached(): void {
    if (this.#latest) this.#forget();
  }

  rejected(error: LockkeeperError): void {
    this.end(error);
  }

  #subscribe(delayMs?: number): Call {
    this.#session.join(this);
    return this.#session.call({ kind: Kind.OBSERVE, name: this.#name }, (frame) => this.#handle(frame), delayMs);
  }

  #handle(frame: Frame): void {
    if (frame.kind === Kind.OK) this.#validMs = frame.ttlMs ?? 0;
    else if (frame.kind === Kind.LEADERSHIP) this.#handleReport(frame);
    else this.#handleError(memberError(JSON.stringify(this.#name), frame));
  }

  #handleReport({ known, contenders: [leader] = [], revision = 0 }: Frame): void {
    if (revision < this.#revision) return this.#forget(); // this member lags behind an earlier one
    this.#revision = revision;
    if (known === Known.LEADS && leader) this.#latest = { state: "known", leader: describeLeader(leader) };
    else this.#latest = { state: known === Known.NOBODY_DOES ? "none" : "unknown" };
    this.#validUntil = now() + (this.#validMs ?? 0);
    this.#wake?.();
  }

  #handleError(error: LockkeeperError): void {
    if (this.#validMs === undefined || !TEMPORARY_CODES.has(error.code)) return this.end(error);
    this.#forget();
    this.#call = this.#subscribe(jitter(RETRY_MS));
    if (this.#warned) return;
    this.#warned = true;
    this.#client.cluster.warn(`${error.message} (${error.code}); the client keeps trying`);
  }

  #forget(): void {
    this.#latest = { state: "unknown" };
    this.#validUntil = Infinity;
    this.#wake?.();
  }
}
