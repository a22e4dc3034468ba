import { randomUUID } from "node:crypto";
import type { Cluster } from "./cluster.js";
import { HeldError, type LockkeeperError, LostError, memberError } from "./errors.js";
import { Holder, releaseRequest } from "./hold.js";
import type { Call, Participant, Session } from "./session.js";
import { type Frame, Kind, State } from "./wire.js";

// After these errors, an attempt to acquire has changed nothing.
const NOT_BEGUN_CODES = new Set(["not_permitted", "too_many_waiters"]);

/** The parts of a client that a waiter needs. */
export interface Client {
  readonly cluster: Cluster;
  readonly requestTimeoutMs: number;
  /** Returns a session that has not ended. It throws if the client is closed. */
  session(): Session;
}

/** The request for a hold: an ACQUIRE that does not wait, an ENQUEUE, one of their _PERMITS forms, or a CAMPAIGN. */
export type Request = Frame & { name: string };

/** Sends a request, and waits for its hold. If the wait ends early, the client leaves the queue in the background. */
export function acquire(
  client: Client,
  request: Request,
  timeoutMs: number | undefined,
  signal: AbortSignal | undefined,
): Promise<Holder> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    let timer: NodeJS.Timeout | undefined;
    const abort = () => waiter.giveUp(signal?.reason);
    const stopWaiting = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    };
    const enqueue = () =>
      new Waiter(client.session(), request, {
        granted(holder) {
          stopWaiting();
          resolve(holder);
        },
        failed(error) {
          stopWaiting();
          reject(error); // eslint-disable-line @typescript-eslint/prefer-promise-reject-errors -- a signal's reason can be any value
        },
        displaced() {
          try {
            waiter = enqueue();
          } catch (error) {
            this.failed(error);
          }
        },
      });
    let waiter = enqueue();
    signal?.addEventListener("abort", abort);

    const { cluster, requestTimeoutMs } = client;
    const unavailable = () => cluster.unavailable(JSON.stringify(request.name));
    const limit = (ms: number, expire: () => void) => {
      if (ms < Infinity) timer = setTimeout(expire, ms);
    };
    if (timeoutMs === 0) {
      limit(requestTimeoutMs, () => waiter.giveUp(unavailable()));
    } else if (timeoutMs !== undefined) {
      limit(timeoutMs, () => waiter.giveUp(waiter.heldError(timeoutMs) ?? unavailable()));
    } else if (!cluster.reached) {
      // With a wrong address, the call would wait for ever without a word.
      limit(requestTimeoutMs, () => {
        if (!cluster.reached) waiter.giveUp(unavailable());
      });
    }
  });
}

/** A waiter calls one of these functions, once. */
interface Outcome {
  granted(holder: Holder): void;
  failed(error: unknown): void;
  /** The session has ended, and with it the place in the queue. */
  displaced(): void;
}

/** A Waiter is one request in one session, until it is granted or has left the queue. */
class Waiter implements Participant {
  readonly #session: Session;
  readonly #request: Request;
  #outcome?: Outcome; // undefined once it is reported
  #call: Call;
  #blocker?: string;

  constructor(session: Session, request: Request, outcome: Outcome) {
    this.#session = session;
    this.#request = { ...request, requestId: randomUUID() };
    this.#outcome = outcome;
    session.join(this);
    this.#call = this.#send(this.#request);
  }

  /** Returns the error for a time-out, or undefined unless the session has a connection and a member has made the request wait. */
  heldError(timeoutMs: number): HeldError | undefined {
    if (!this.#session.connected || this.#call.request.kind !== Kind.AWAIT) return undefined;
    const message = `${JSON.stringify(this.#request.name)} was not granted within ${timeoutMs} ms${this.#blocker ? `; ${this.#blocker} holds it` : ""}`;
    return new HeldError(this.#request.permits ? "no_permits" : "lock_held", message, this.#blocker);
  }

  giveUp(error: unknown): void {
    const outcome = this.#takeOutcome();
    if (!outcome) return;
    outcome.failed(error);
    if (this.#call.request.kind === Kind.AWAIT) {
      this.#session.withdraw(this.#call); // the release ends it
      this.#release();
    } else if (this.#call.attempts > 0) {
      this.#session.withdraw(this.#call, () => this.#release());
    } else {
      this.#session.withdraw(this.#call);
      this.#session.leave(this);
    }
  }

  sessionEnded(): void {
    this.#session.leave(this);
    this.#takeOutcome()?.displaced();
  }

  attached(): void {
    // The repeated request reports the state.
  }

  rejected(error: LockkeeperError): void {
    this.giveUp(error);
  }

  #takeOutcome(): Outcome | undefined {
    const outcome = this.#outcome;
    this.#outcome = undefined;
    return outcome;
  }

  #send(request: Frame): Call {
    return this.#session.call(request, (answer) => this.#handle(answer));
  }

  #handle(answer: Frame): void {
    const { kind, requestId } = this.#request;
    if (
      (answer.code === "no_ticket" || answer.code === "not_held") &&
      kind !== Kind.ACQUIRE &&
      kind !== Kind.ACQUIRE_PERMITS
    ) {
      this.#call = this.#send(this.#request); // the member has withdrawn the waiter
    } else if (answer.kind === Kind.ERROR) {
      this.#fail(answer);
    } else if (answer.kind === Kind.WAITING) {
      this.#blocker = answer.contenders?.[0]?.owner;
    } else if (answer.state === State.HELD) {
      const holder = new Holder(this.#session, this.#request, answer);
      this.#session.leave(this);
      this.#takeOutcome()?.granted(holder);
    } else {
      // With a ticket, the place in the queue outlives the connection, if the next one follows soon.
      const ticket = answer.ticket ?? this.#call.request.ticket;
      this.#call = this.#send({ kind: Kind.AWAIT, ticket, waitMs: -1, transient: 1, requestId });
    }
  }

  #fail(answer: Frame): void {
    const { name } = this.#request;
    const error =
      answer.code === "hold_lost"
        ? new LostError(name, answer.cause ?? "unknown", answer.reason)
        : memberError(JSON.stringify(name), answer);
    this.#takeOutcome()?.failed(error);
    const onlyAttempt = this.#call.request === this.#request && this.#call.attempts === 1;
    // After other errors than a refusal, the request may have a place in the queue.
    if (error instanceof HeldError || (onlyAttempt && NOT_BEGUN_CODES.has(error.code))) this.#session.leave(this);
    else this.#release();
  }

  #release(): void {
    this.#session.call(releaseRequest(this.#request), () => this.#session.leave(this));
  }
}
