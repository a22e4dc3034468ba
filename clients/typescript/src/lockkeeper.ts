/// <reference lib="esnext.disposable" preserve="true" />
import { hostname } from "node:os";
import { acquire, type Client } from "./acquire.js";
import { checkNames, checkOptions, optionsAndWork } from "./arguments.js";
import { now } from "./clock.js";
import { Cluster } from "./cluster.js";
import { closedError, HeldError, LostError, throwToCaller } from "./errors.js";
import { defaultGraceMs } from "./grace.js";
import { handOut, handOutAll, run } from "./handle.js";
import type { Holder } from "./hold.js";
import { hasRunRecently, Run, storeExpectation } from "./job.js";
import { readLastRun } from "./lastrun.js";
import { LeaderClock } from "./leaderclock.js";
import { observe } from "./observation.js";
import { fullName, prefixOf } from "./prefix.js";
import { readHolders, readLeader } from "./query.js";
import { Session } from "./session.js";
import { onAbort } from "./signal.js";
import type {
  ClientOptions,
  Hold,
  HolderInfo,
  LastRun,
  Leader,
  Leadership,
  LeadOptions,
  LockOptions,
  MultiHold,
  ObserveOptions,
  OnceOptions,
  SemaphoreOptions,
  WaitOptions,
  Work,
} from "./types.js";
import { Kind, type Request } from "./wire.js";

const DEFAULT_TTL_MS = 15_000;
const DEFAULT_REQUEST_TIMEOUT_MS = 15_000;

/** Options with which a call never yields null. */
type Waits = { ifAvailable?: false | undefined };

/**
 * A client of a Lockkeeper cluster. A program needs one: all its calls share a connection and a session, which open on
 * first use. The client keeps the process alive only while it holds, waits, observes or releases. After a TTL without
 * calls and holds, it closes the connection and the session, and the next call opens new ones.
 */
export class Lockkeeper implements AsyncDisposable {
  readonly #client: Client;
  readonly #owner = `${hostname()}:${process.pid}`;
  readonly #prefix: string;
  #session?: Session;
  #closed?: Promise<void>;

  /** Throws a TypeError or RangeError for an invalid option, variable or file. */
  constructor(options: ClientOptions = {}) {
    checkOptions("Lockkeeper", options);
    this.#prefix = prefixOf(options);
    const { ttlMs = DEFAULT_TTL_MS, requestTimeoutMs = DEFAULT_REQUEST_TIMEOUT_MS } = options;
    const { graceMs = defaultGraceMs(ttlMs) } = options;
    const cluster = new Cluster(options);
    const session = (): Session => {
      this.#session?.ended(); // if it ends now, its waiters open the next session
      if (this.#closed) throw closedError();
      if (!this.#session || this.#session.ended()) this.#session = new Session(cluster, { ttlMs, graceMs });
      return this.#session;
    };
    this.#client = { cluster, requestTimeoutMs, leaderClock: new LeaderClock(), session };
  }

  /**
   * Runs work under a lock, like the Web Locks API, and returns its result. The lock is released when the work has
   * ended. If the lock was lost meanwhile, request then rejects with a `LostError`, unless the work has thrown.
   * If the work was aborted, request does not wait for the release, which follows after the client's `graceMs`.
   */
  request<T>(name: string, work: Work<T>): Promise<T>;
  request<T>(name: string, options: LockOptions & Waits, work: Work<T>): Promise<T>;
  request<T>(name: string, options: LockOptions, work: Work<T, Hold | null>): Promise<T>;
  async request<T>(name: string, second: LockOptions | Work<T>, third?: Work<T>): Promise<T> {
    const [options, work] = optionsAndWork<LockOptions, Work<T>>(second, third);
    return run(await this.#lock(name, options), handOut, work);
  }

  /**
   * Acquires a lock. Release the hold, also a lost one, or declare it with `await using`. The release frees the lock
   * at once, unless `options.signal` has aborted after a `check` of the hold. Locks are not reentrant.
   */
  lock(name: string, options?: LockOptions & Waits): Promise<Hold>;
  lock(name: string, options: LockOptions): Promise<Hold | null>;
  async lock(name: string, options: LockOptions = {}): Promise<Hold | null> {
    const holder = await this.#lock(name, options);
    return holder && handOut(holder);
  }

  /** Runs work under several locks. It takes them like `lockAll`, and otherwise works like `request`. */
  requestAll<T>(names: readonly string[], work: Work<T, MultiHold>): Promise<T>;
  requestAll<T>(names: readonly string[], options: LockOptions & Waits, work: Work<T, MultiHold>): Promise<T>;
  requestAll<T>(names: readonly string[], options: LockOptions, work: Work<T, MultiHold | null>): Promise<T>;
  async requestAll<T>(
    names: readonly string[],
    second: LockOptions | Work<T, MultiHold>,
    third?: Work<T, MultiHold>,
  ): Promise<T> {
    const [options, work] = optionsAndWork<LockOptions, Work<T, MultiHold>>(second, third);
    return run(await this.#lockAll(names, options), (holder) => handOutAll(holder, this.#prefix), work);
  }

  /**
   * Acquires several locks, all or none. One request joins all queues at once, so the order of the names cannot cause
   * a deadlock. In all other respects it works like `lock`.
   */
  lockAll(names: readonly string[], options?: LockOptions & Waits): Promise<MultiHold>;
  lockAll(names: readonly string[], options: LockOptions): Promise<MultiHold | null>;
  async lockAll(names: readonly string[], options: LockOptions = {}): Promise<MultiHold | null> {
    const holder = await this.#lockAll(names, options);
    return holder && handOutAll(holder, this.#prefix);
  }

  /** Runs work under permits of a semaphore. It takes them like `semaphore`, and otherwise works like `request`. */
  requestPermits<T>(name: string, work: Work<T>): Promise<T>;
  requestPermits<T>(name: string, options: SemaphoreOptions & Waits, work: Work<T>): Promise<T>;
  requestPermits<T>(name: string, options: SemaphoreOptions, work: Work<T, Hold | null>): Promise<T>;
  async requestPermits<T>(name: string, second: SemaphoreOptions | Work<T>, third?: Work<T>): Promise<T> {
    const [options, work] = optionsAndWork<SemaphoreOptions, Work<T>>(second, third);
    return run(await this.#permits(name, options), handOut, work);
  }

  /** Acquires permits of a semaphore, as one hold. In all other respects it works like `lock`. */
  semaphore(name: string, options?: SemaphoreOptions & Waits): Promise<Hold>;
  semaphore(name: string, options: SemaphoreOptions): Promise<Hold | null>;
  async semaphore(name: string, options: SemaphoreOptions = {}): Promise<Hold | null> {
    const holder = await this.#permits(name, options);
    return holder && handOut(holder);
  }

  /**
   * Campaigns in an election, and runs work while this client leads. After a loss, it waits for the work to end, ignores
   * its outcome, and campaigns again. Otherwise it resigns and returns the work's outcome. Once `options.signal` has
   * aborted, it rejects with the signal's reason, unless the work throws another error, and resigns after the grace.
   */
  lead<T>(name: string, work: Work<T>): Promise<T>;
  lead<T>(name: string, options: LeadOptions, work: Work<T>): Promise<T>;
  async lead<T>(name: string, second: LeadOptions | Work<T>, third?: Work<T>): Promise<T> {
    const [options, work] = optionsAndWork<LeadOptions, Work<T>>(second, third);
    checkOptions("lead", options);
    name = fullName(this.#prefix, name);
    const { signal } = options;
    for (;;) {
      const request = { kind: Kind.CAMPAIGN, name, waitMs: -1, value: options.value, deadlock: "report" };
      let holder: Holder | undefined;
      let stopListening: (() => void) | undefined;
      try {
        const term = (await this.#acquire(request, options)) as Holder;
        holder = term;
        stopListening = signal && onAbort(signal, () => term.interrupt(signal.reason));
        if (signal?.aborted) term.interrupt(signal.reason);
        const result = await run(term, handOut, work);
        signal?.throwIfAborted();
        return result;
      } catch (error) {
        if (holder ? !holder.loss : !(error instanceof LostError)) throw error;
        signal?.throwIfAborted(); // its reason can be the loss of another hold
      } finally {
        stopListening?.();
      }
    }
  }

  /** Returns the holders of a lock in the order of its queue: none if it is free, and several if it is shared. */
  async holders(name: string): Promise<HolderInfo[]> {
    return readHolders(this.#client, fullName(this.#prefix, name));
  }

  /** Returns the leader of an election, or undefined if it has none. */
  async leader(name: string): Promise<Leader | undefined> {
    return readLeader(this.#client, fullName(this.#prefix, name));
  }

  /**
   * Follows an election: it yields the current state, and then each change of the state, the leader or its value. A slow
   * reader skips to the latest state. The subscription lasts until the loop is left or `options.signal` aborts.
   */
  observe(name: string, options: ObserveOptions = {}): AsyncGenerator<Leadership, void, undefined> {
    checkOptions("observe", options);
    return observe(this.#client, fullName(this.#prefix, name), options.signal);
  }

  /**
   * Runs a scheduled job on one of the machines that call once for it, and reports whether this call has run it. It
   * skips the job if it runs elsewhere, or if the last run's `gapMs` was not over when the call began. So a call that
   * waits out an outage repeats no run. The cluster keeps a record of the last run. Errors are those of `request`.
   */
  async once(name: string, options: OnceOptions, work: Work<unknown>): Promise<boolean> {
    optionsAndWork(options, work);
    checkOptions("once", typeof options === "function" ? {} : options);
    name = fullName(this.#prefix, name);
    const began = now();
    const call = { began, deadline: began + this.#client.requestTimeoutMs, signal: options.signal };
    if (options.expectMs) await storeExpectation(this.#client, name, options.expectMs, call);
    // A write without the lock could follow the deletion of a job to forget, and would stay for ever.
    if (!options.forget && (await hasRunRecently(this.#client, name, call))) return false;
    const client = { ...this.#client, requestTimeoutMs: Math.max(call.deadline - now(), 1) };
    const holder = await this.#acquire({ kind: Kind.ACQUIRE, name }, { ...options, ifAvailable: true }, client);
    if (!holder) return false;
    return run(holder, handOut, (hold) => new Run(this.#client, holder, options, call).perform(work, hold));
  }

  /**
   * Returns the last run of a job, by any client, or undefined if the job has never run. After `once` has skipped a job,
   * its `result` shows whether the work is done.
   */
  async lastRun(name: string): Promise<LastRun | undefined> {
    return readLastRun(this.#client, fullName(this.#prefix, name));
  }

  /**
   * Ends all waits and holds at once; the holds count as lost. It frees their locks after the grace, and resolves then.
   * It rejects with an `UnavailableError` if locks may stay held until their TTL has passed. It does not wait for the
   * locks of a session that has expired before. A client that holds nothing needs no close.
   */
  close(): Promise<void> {
    if (this.#closed) return this.#closed;
    // The promise exists first, because the listeners of the holds run at once, and may call close too.
    let follow!: (result: Promise<void>) => void;
    this.#closed = new Promise((resolve) => (follow = resolve));
    follow(this.#close());
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    try {
      await this.#session?.close(this.#client.requestTimeoutMs);
    } finally {
      this.#client.cluster.closed = true;
    }
  }

  #lock(name: string, options: LockOptions): Promise<Holder | null> {
    checkOptions("lock", options);
    const request = {
      kind: waits(options) ? Kind.ENQUEUE : Kind.ACQUIRE,
      name: fullName(this.#prefix, name),
      mode: wireMode(options),
      deadlock: "report", // with "refuse", a task that waits for another task of this process would count as a deadlock
      transient: Number(waits(options)),
    };
    return this.#acquire(request, options);
  }

  #lockAll(names: readonly string[], options: LockOptions): Promise<Holder | null> {
    checkOptions("lock", options);
    checkNames(names);
    const request = {
      kind: Kind.ACQUIRE_ALL,
      name: "",
      names: [...new Set(names)].map((name) => fullName(this.#prefix, name)).sort(),
      mode: wireMode(options),
      deadlock: "report",
      waitMs: waits(options) ? -1 : 0,
    };
    return this.#acquire(request, options);
  }

  #permits(name: string, options: SemaphoreOptions): Promise<Holder | null> {
    checkOptions("semaphore", options);
    const request = {
      kind: waits(options) ? Kind.ENQUEUE_PERMITS : Kind.ACQUIRE_PERMITS,
      name: fullName(this.#prefix, name),
      permits: options.permits ?? 1,
      permitLimit: options.limit,
      transient: Number(waits(options)),
    };
    return this.#acquire(request, options);
  }

  // acquire yields null only with ifAvailable.
  #acquire(request: Request, options: LockOptions, client = this.#client): Promise<Holder | null> {
    const { ifAvailable, timeoutMs, signal, maxHoldMs } = options;
    request.owner = options.owner ?? this.#owner;
    request.reason = options.reason;
    request.compat = options.compat;
    request.lockDelayMs = options.lockDelayMs;
    return acquire(client, request, { timeoutMs: ifAvailable ? 0 : timeoutMs, signal, maxHoldMs }).catch(
      (error: unknown) => {
        if (ifAvailable && error instanceof HeldError) return null;
        if (error === signal?.reason) throw error;
        return throwToCaller(error);
      },
    );
  }
}

function wireMode({ mode = "exclusive" }: LockOptions): string {
  return { exclusive: "", shared: "read", write: "write" }[mode];
}

function waits({ ifAvailable, timeoutMs }: WaitOptions): boolean {
  return !ifAvailable && timeoutMs !== 0;
}
