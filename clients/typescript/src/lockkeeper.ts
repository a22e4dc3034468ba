/// <reference lib="esnext.disposable" preserve="true" />
import { hostname } from "node:os";
import { acquire, type Client, type Request } from "./acquire.js";
import { checkName, checkOptions, optionsAndWork } from "./arguments.js";
import { now } from "./clock.js";
import { Cluster } from "./cluster.js";
import { HeldError, LockkeeperError, LostError } from "./errors.js";
import type { Holder } from "./hold.js";
import { hasRunRecently, Run } from "./job.js";
import { Session } from "./session.js";
import type {
  ClientOptions,
  Hold,
  HoldOptions,
  LeadOptions,
  LockOptions,
  OnceOptions,
  SemaphoreOptions,
  WaitOptions,
  Work,
} from "./types.js";
import { Kind } from "./wire.js";

const DEFAULT_TTL_MS = 15_000;
const DEFAULT_REQUEST_TIMEOUT_MS = 15_000;

/** Options with which a call never yields null. */
type Waits = { ifAvailable?: false | undefined };

/**
 * A client of a Lockkeeper cluster. A program needs one: all its calls share a connection and a session, which open on
 * first use. The client keeps the process alive only while it holds, waits or releases.
 */
export class Lockkeeper implements AsyncDisposable {
  readonly #client: Client;
  readonly #owner = `${hostname()}:${process.pid}`;
  #session?: Session;
  #closed?: Promise<void>;
  #closing = false;

  /** Throws a TypeError or RangeError for an invalid option, variable or file. */
  constructor(options: ClientOptions = {}) {
    checkOptions("Lockkeeper", options);
    const { ttlMs = DEFAULT_TTL_MS, requestTimeoutMs = DEFAULT_REQUEST_TIMEOUT_MS } = options;
    const cluster = new Cluster(options);
    const session = (): Session => {
      this.#session?.ended(); // if it ends now, its waiters open the next session
      if (this.#closing) throw new LockkeeperError("closed", "the client is closed");
      if (!this.#session || this.#session.ended()) this.#session = new Session(cluster, ttlMs);
      return this.#session;
    };
    this.#client = { cluster, requestTimeoutMs, session };
  }

  /**
   * Runs work under a lock, like the Web Locks API, and returns its result. The lock is released when the work has
   * ended. If the lock was lost meanwhile, request then rejects with a `LostError`, unless the work has thrown.
   */
  request<T>(name: string, work: Work<T>): Promise<T>;
  request<T>(name: string, options: LockOptions & Waits, work: Work<T>): Promise<T>;
  request<T>(name: string, options: LockOptions, work: Work<T, Hold | null>): Promise<T>;
  async request<T>(name: string, second: LockOptions | Work<T>, third?: Work<T>): Promise<T> {
    const [options, work] = optionsAndWork<LockOptions, Work<T>>(second, third);
    const holder = await this.#lock(name, options);
    return holder ? run(holder, work) : (work as Work<T, Hold | null>)(null);
  }

  /** Acquires a lock. Release the hold, also a lost one, or declare it with `await using`. Locks are not reentrant. */
  lock(name: string, options?: LockOptions & Waits): Promise<Hold>;
  lock(name: string, options: LockOptions): Promise<Hold | null>;
  async lock(name: string, options: LockOptions = {}): Promise<Hold | null> {
    const holder = await this.#lock(name, options);
    return holder && handOut(holder);
  }

  /** Acquires permits of a semaphore, as one hold. In all other respects it works like `lock`. */
  semaphore(name: string, options?: SemaphoreOptions & Waits): Promise<Hold>;
  semaphore(name: string, options: SemaphoreOptions): Promise<Hold | null>;
  async semaphore(name: string, options: SemaphoreOptions = {}): Promise<Hold | null> {
    checkOptions("semaphore", options);
    const kind = waits(options) ? Kind.ENQUEUE_PERMITS : Kind.ACQUIRE_PERMITS;
    const holder = await this.#acquire(
      { kind, name, permits: options.permits ?? 1, permitLimit: options.limit },
      options,
    );
    return holder && handOut(holder);
  }

  /**
   * Campaigns in an election, and runs work while this client leads. After a loss, it waits for the work to end, ignores
   * its outcome, and campaigns again. Otherwise it resigns and returns the work's outcome. Once `options.signal` has
   * aborted, it rejects with the signal's reason, unless the work throws another error.
   */
  lead<T>(name: string, work: Work<T>): Promise<T>;
  lead<T>(name: string, options: LeadOptions, work: Work<T>): Promise<T>;
  async lead<T>(name: string, second: LeadOptions | Work<T>, third?: Work<T>): Promise<T> {
    const [options, work] = optionsAndWork<LeadOptions, Work<T>>(second, third);
    checkOptions("lead", options);
    const { signal } = options;
    for (;;) {
      let holder: Holder | undefined;
      const interrupt = () => holder?.interrupt(signal?.reason);
      try {
        const request = this.#describe(
          { kind: Kind.CAMPAIGN, name, waitMs: -1, value: options.value, deadlock: "report" },
          options,
        );
        holder = await acquire(this.#client, request, undefined, signal);
        signal?.addEventListener("abort", interrupt);
        if (signal?.aborted) interrupt();
        const result = await run(holder, work);
        signal?.throwIfAborted();
        return result;
      } catch (error) {
        if (holder ? !holder.loss : !(error instanceof LostError)) throw error;
        signal?.throwIfAborted(); // its reason can be the loss of another hold
      } finally {
        signal?.removeEventListener("abort", interrupt);
      }
    }
  }

  /**
   * Runs a scheduled job on one of the machines that call once for it, and reports whether this call has run it. It
   * skips the job if it runs elsewhere, or has started less than `gapMs` ago. The cluster keeps a record of the last
   * run. Errors are those of `request`.
   */
  async once(name: string, options: OnceOptions, work: Work<unknown>): Promise<boolean> {
    optionsAndWork(options, work);
    checkOptions("once", typeof options === "function" ? {} : options);
    checkName(name);
    const deadline = now() + this.#client.requestTimeoutMs; // of the check and the acquire together
    if (await hasRunRecently(this.#client, name, deadline)) return false;
    const client = { ...this.#client, requestTimeoutMs: Math.max(deadline - now(), 1) };
    const holder = await this.#acquire({ kind: Kind.ACQUIRE, name }, { ...options, ifAvailable: true }, client);
    if (!holder) return false;
    return run(holder, () => new Run(this.#client, holder, options).perform(work));
  }

  /**
   * Ends all waits, and releases all locks at once. Their holds count as lost, so stop the work first. It rejects with
   * an `UnavailableError` if locks may stay held until their TTL has passed. It does not wait for the locks of a session
   * that has expired before. A client that holds nothing needs no close.
   */
  close(): Promise<void> {
    this.#closing = true;
    return (this.#closed ??= (async () => {
      try {
        await this.#session?.close(this.#client.requestTimeoutMs);
      } finally {
        this.#client.cluster.closed = true;
      }
    })());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #lock(name: string, options: LockOptions): Promise<Holder | null> {
    checkOptions("lock", options);
    // With "refuse", a task that waits for another task of this process would count as a deadlock.
    const request = {
      kind: waits(options) ? Kind.ENQUEUE : Kind.ACQUIRE,
      name,
      mode: options.mode === "shared" ? "read" : "",
      deadlock: "report",
    };
    return this.#acquire(request, options);
  }

  #acquire(request: Request, options: WaitOptions, client = this.#client): Promise<Holder | null> {
    const { ifAvailable, timeoutMs, signal } = options;
    if (waits(options)) request.transient = 1;
    const acquired = acquire(client, this.#describe(request, options), ifAvailable ? 0 : timeoutMs, signal);
    if (!ifAvailable) return acquired;
    return acquired.catch((error: unknown) => {
      if (error instanceof HeldError) return null;
      throw error;
    });
  }

  #describe(request: Request, { owner = this.#owner, reason, compat }: HoldOptions): Request {
    checkName(request.name);
    return Object.assign(request, { owner, reason, compat });
  }
}

function waits({ ifAvailable, timeoutMs }: WaitOptions): boolean {
  return !ifAvailable && timeoutMs !== 0;
}

// handOut throws if the hold was lost right after its grant. The program's listeners would never learn of that loss.
function handOut(holder: Holder): Hold {
  if (holder.stopped()) void holder.release();
  holder.check();
  return holder.hold;
}

// run calls work under a hold, and releases the hold.
async function run<T>(holder: Holder, work: Work<T>): Promise<T> {
  let result: T;
  try {
    result = await work(handOut(holder));
  } catch (error) {
    // Node.js wraps the reason of an aborted signal.
    const wrapped =
      holder.stopped() &&
      error instanceof Error &&
      error.name === "AbortError" &&
      error.cause === holder.hold.signal.reason;
    await holder.release().catch(() => undefined); // the error of the work comes first
    throw wrapped ? error.cause : error;
  }
  await holder.release();
  return result;
}
