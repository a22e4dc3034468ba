import { clearTimeout, setTimeout } from "./clock.js";
import type { Cluster } from "./cluster.js";
import { HeldError, type LockkeeperError, LostError, memberError } from "./errors.js";
import { Holder, type HoldLimits } from "./hold.js";
import type { LeaderClock } from "./leaderclock.js";
import type { Place } from "./overflow.js";
import { nameOf, sendRelease } from "./request.js";
import type { Call, Participant, Session } from "./session.js";
import { onAbort } from "./signal.js";
import { type Frame, Kind, type Request, State } from "./wire.js";

// After these errors, an attempt to acquire has changed nothing.
const NOT_BEGUN_CODES = new Set(["lock_held", "no_permits", "not_permitted", "too_many_waiters"]);

// The field of too_many_waits, if the limit is the stream's own.
const STREAM_LIMIT = "max-stream-waiting";

/** The parts of a client that a waiter needs. */
export interface Client {
  readonly cluster: Cluster;
  readonly requestTimeoutMs: number;
  readonly leaderClock: LeaderClock;
  /** Returns a session that has not ended. It throws if the client is closed. */
  session(): Session;
}

/** The limits of one call. Each is absent if the call has none. */
export interface Limits extends HoldLimits {
  /** 0: the request does not wait. */
  readonly timeoutMs: number | undefined;
}

/** Sends a request, and waits for its hold. If the wait ends early, the client leaves the queue in the background. */
export function acquire(client: Client, request: Request, { timeoutMs, signal, maxHoldMs }: Limits): Promise<Holder> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const { cluster, requestTimeoutMs } = client;
    let timer: NodeJS.Timeout | undefined;
    const stopWaiting = () => {
      clearTimeout(timer);
      stopListening?.();
    };
    const wait: Wait = {
      cluster,
      signal,
      maxHoldMs,
      isTry: timeoutMs === 0,
      accepted: false,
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
          waiter = new Waiter(client.session(), { ...request }, wait);
        } catch (error) {
          wait.failed(error);
        }
      },
    };
    let waiter = new Waiter(client.session(), request, wait);
    const stopListening = signal && onAbort(signal, () => waiter.giveUp(signal.reason));

    const unavailable = () => cluster.unavailable(JSON.stringify(nameOf(request)));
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

/** A Wait is one call of the program. It has a waiter in each session, which calls one of its functions, once. */
interface Wait extends HoldLimits {
  readonly cluster: Cluster;
  /** The call does not wait for other holders. */
  readonly isTry: boolean;
  /** A member has let the call wait. From then on, a member's limit does not end it. */
  accepted: boolean;
  granted(holder: Holder): void;
  failed(error: unknown): void;
  /** The session has ended, and with it the place in the queue. */
  displaced(): void;
}

/** A Waiter is one request in one session, until it is granted or has left the queue. */
class Waiter implements Participant {
  readonly #session: Session;
  readonly #request: Request;
  #wait?: Wait; // undefined once its outcome is reported
  #call: Call;
  #repeated = false; // an earlier call has sent the request, too
  #queued = false; // a member has made the request wait
  #blocker?: string;
  #inLockDelay = false; // the blocker's session has expired
  #token = 0; // of its place in the queue

  /** Gives the request an id, and sends it. */
  constructor(session: Session, request: Request, wait: Wait) {
    request.requestId = session.newRequestId();
    this.#session = session;
    this.#request = request;
    this.#wait = wait;
    session.join(this);
    const departures = wait.isTry && session.departures.before(request);
    this.#call = departures
      ? session.callAfter(departures, request, (answer) => this.#handle(answer))
      : this.#send(request);
  }

  /** Returns the error for a time-out, or undefined unless the session has a connection and a member has made the request wait. */
  heldError(timeoutMs: number): HeldError | undefined {
    if (!this.#session.responsive || !this.#queued) return undefined;
    const cause = this.#inLockDelay ? "it is in its lock-delay" : this.#blocker && `${this.#blocker} holds it`;
    const message = `${JSON.stringify(nameOf(this.#request))} was not granted within ${timeoutMs} ms${cause ? `; ${cause}` : ""}`;
    return new HeldError(this.#request.permits ? "no_permits" : "lock_held", message, this.#blocker);
  }

  giveUp(error: unknown): void {
    const wait = this.#takeWait();
    if (!wait) return;
    wait.failed(error);
    this.#session.departures.begin(this, this.#request);
    if (this.#call.request.kind === Kind.AWAIT) {
      this.#session.withdraw(this.#call); // the release ends it
      this.#release();
    } else if (this.#call.attempts > 0 || this.#repeated) {
      this.#session.withdraw(this.#call, () => this.#release());
    } else {
      this.#session.withdraw(this.#call);
      this.#session.leave(this);
    }
  }

  sessionEnded(): void {
    this.#session.leave(this);
    this.#takeWait()?.displaced();
  }

  rejected(error: LockkeeperError): void {
    this.giveUp(error);
  }

  #takeWait(): Wait | undefined {
    const wait = this.#wait;
    this.#wait = undefined;
    return wait;
  }

  #send(request: Frame, delayMs?: number): Call {
    return this.#session.call(request, (answer) => this.#handle(answer), delayMs);
  }

  #handle(answer: Frame): void {
    const wait = this.#wait;
    if (!wait) return; // a push for a withdrawn call
    const { kind, requestId, transient, waitMs } = this.#request;
    if ((answer.code === "no_ticket" || answer.code === "not_held") && (transient || waitMs)) {
      this.#queued = false; // the member has withdrawn the waiter
      this.#repeat(this.#request);
    } else if (answer.code === "too_many_waits" && (wait.accepted || answer.field === STREAM_LIMIT)) {
      this.#queued = true;
      this.#waitLater(answer);
      wait.cluster.warnOfLimit(
        `${JSON.stringify(nameOf(this.#request))}: the member has no room for the wait (too_many_waits); the client keeps trying`,
      );
    } else if (answer.kind === Kind.ERROR) {
      this.#fail(answer);
    } else if (answer.kind === Kind.WAITING) {
      wait.accepted = true;
      this.#queued = true;
      this.#blocker = answer.contenders?.[0]?.owner;
      this.#inLockDelay = answer.contenders?.[0]?.state === State.RESTS;
    } else if (answer.state === State.HELD || kind === Kind.ACQUIRE_ALL) {
      if (this.#call.request.kind === Kind.AWAIT) this.#session.overflows.granted(this.#request);
      const holder = new Holder(this.#session, this.#request, answer, wait);
      this.#session.leave(this);
      this.#takeWait()?.granted(holder);
    } else {
      // With a ticket, the place in the queue outlives the connection, if the next one follows soon.
      const ticket = answer.ticket ?? this.#call.request.ticket;
      this.#queued = true;
      this.#token = answer.token ?? 0;
      const place = this.#prepare({ kind: Kind.AWAIT, ticket, waitMs: -1, transient: 1, requestId });
      this.#session.overflows.submit(this.#request, place);
    }
  }

  // prepare makes an AWAIT the current call, without sending it.
  #prepare(request: Frame): Place {
    const call = this.#session.blockedCall(request, (answer) => this.#handle(answer));
    this.#call = call;
    return {
      token: this.#token,
      send: () => this.#session.unblock(call),
      isPending: () => this.#session.isPending(call),
    };
  }

  #waitLater(answer: Frame): void {
    const { request } = this.#call;
    if (request.kind !== Kind.AWAIT) return this.#repeat(request, this.#session.retryDelayMs(answer));
    this.#session.overflows.rejected(this.#request, this.#prepare(request), answer.field === STREAM_LIMIT);
  }

  #repeat(request: Frame, delayMs?: number): void {
    this.#repeated = true;
    this.#call = this.#send(request, delayMs);
  }

  #fail(answer: Frame): void {
    this.#takeWait()?.failed(this.#errorOf(answer));
    const onlyAttempt = this.#call.request === this.#request && this.#call.attempts === 1 && !this.#repeated;
    // After other errors, the request may have a place in the queue. An earlier attempt may hold some of several locks.
    if (onlyAttempt && NOT_BEGUN_CODES.has(answer.code ?? "")) this.#session.leave(this);
    else this.#release();
  }

  #errorOf(answer: Frame): LockkeeperError {
    const name = nameOf(this.#request);
    const lostOne = answer.code === "request_ended"; // another client has taken a lock from an earlier attempt
    if (lostOne && !this.#request.waitMs) return new HeldError("lock_held", `one of ${JSON.stringify(name)} is held`);
    if (lostOne || answer.code === "hold_lost") return new LostError(name, answer.cause ?? "unknown", answer.reason);
    return memberError(JSON.stringify(name), answer);
  }

  #release(): void {
    this.#session.departures.begin(this, this.#request);
    sendRelease(this.#session, this.#request, 0, () => this.#session.leave(this));
  }
}
