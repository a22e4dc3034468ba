import { LockkeeperError, LostError, memberError } from "./errors.js";
import type { Entry } from "./holds.js";
import type { End, Participant, Session } from "./session.js";
import type { Hold } from "./types.js";
import { type Frame, Kind, State } from "./wire.js";

/** Returns the request that undoes an acquire, whether it holds or waits. */
export function releaseRequest({ name, requestId, permits }: Frame, token?: number): Frame {
  return { kind: permits ? Kind.RELEASE_PERMITS : Kind.RELEASE, name, requestId, token };
}

/** A Holder follows a hold from its grant until it is released or lost. Programs get only its field hold. */
export class Holder implements Entry, Participant {
  readonly hold: Hold;

  /** The time of the grant, by the leader's clock. */
  readonly sinceMs: number;

  /** Set once the hold is lost. */
  loss?: LostError;

  readonly #session: Session;
  readonly #acquire: Frame;
  readonly #pending = new Set<(error: unknown) => void>(); // reject the unanswered requests of ask
  #controller?: AbortController; // created on demand, because it is slow and many programs only call check
  #stop?: { reason: unknown }; // why the work must stop, except for a release
  #released?: Promise<void>;
  #releasing = false;
  #finishRelease?: (error?: Error) => void; // set while the release is unanswered
  #lossThrown = false;
  #verifying = false; // the request of attached is unanswered

  /** Registers the hold. It must be called before the next frame is read. */
  constructor(session: Session, acquire: Frame & { name: string }, grant: Frame) {
    this.hold = new PublicHold(this, acquire.name, grant.token ?? 0);
    this.sinceMs = grant.sinceMs ?? 0;
    this.#session = session;
    this.#acquire = acquire;
    session.join(this);
    session.holds.add(this);
  }

  get active(): boolean {
    return !this.loss && !this.#releasing;
  }

  /** Reports whether the work must stop. It reads the clock. */
  stopped(): boolean {
    const end = this.#session.ended();
    if (end) this.sessionEnded(end); // the session may still be notifying its other holders
    return this.#stop !== undefined || this.#releasing;
  }

  check(): void {
    if (!this.stopped()) return;
    this.#lossThrown ||= this.#reason() === this.loss;
    throw this.#reason();
  }

  signal(): AbortSignal {
    const stopped = this.stopped();
    if (!this.#controller) {
      this.#controller = new AbortController();
      if (stopped) this.#controller.abort(this.#reason());
      // After a pause, the program can run before the session's timer. So the signal reads the clock, too.
      Object.defineProperties(this.#controller.signal, {
        aborted: { get: () => this.stopped() },
        throwIfAborted: { value: () => this.check() },
      });
    }
    return this.#controller.signal;
  }

  /** Tells the work to stop. The lock stays held until it is released. */
  interrupt(reason: unknown): void {
    if (this.#stop || this.#releasing) return;
    this.#stop = { reason };
    this.#controller?.abort(reason);
  }

  /** Sends a request of the hold's session, and returns its answer. It rejects when the hold is lost. */
  ask(request: Frame): Promise<Frame> {
    return new Promise((resolve, reject) => {
      this.check();
      this.#pending.add(reject);
      this.#session.call(request, (answer) => {
        this.#pending.delete(reject);
        resolve(answer);
      });
    });
  }

  /** Ends the hold now. The request waits for after, which must not reject. */
  release(after?: Promise<void>): Promise<void> {
    if (this.#released) return this.#released;
    let finish!: (error?: Error) => void;
    this.#released = new Promise((resolve, reject) => (finish = (error) => (error ? reject(error) : resolve())));
    // A caller may ignore the result, for example in a listener of the signal. That must not end the process.
    this.#released.catch(() => undefined);
    this.stopped(); // a loss before this call counts
    this.#releasing = true;
    this.#finishRelease = finish;
    if (this.loss) {
      this.#leave(this.loss);
      return this.#released;
    }
    if (after) void after.then(() => this.#sendRelease());
    else this.#sendRelease();
    this.#controller?.abort(this.#reason()); // the request is written only after this turn of the event loop
    return this.#released;
  }

  /** Like release, but does not repeat a loss that check has thrown: `await using` would wrap both in a SuppressedError. */
  async dispose(): Promise<void> {
    try {
      await this.release();
    } catch (error) {
      if (!this.#lossThrown) throw error;
    }
  }

  sessionEnded({ cause, reported }: End): void {
    // If the release began within the safe time, the work was protected to its end. The lock is freed with the session.
    if (this.#releasing && !reported) this.#leave();
    else this.#lose(cause);
  }

  attached(answer: Frame, isListed: (name: string, token: number) => boolean): void {
    const { name, token } = this.hold;
    if (!this.active || isListed(name, token)) return;
    if ((answer.total ?? 0) <= (answer.names?.length ?? 0)) {
      this.loseAlone();
      return;
    }
    // The answer has room for only some of the session's holds.
    if (this.#verifying) return;
    this.#verifying = true;
    this.#session.call({ kind: this.#acquire.permits ? Kind.SEMAPHORE : Kind.QUEUE, name, token }, (list) => {
      this.#verifying = false;
      if (this.active && provesLoss(list, token)) this.loseAlone();
    });
  }

  loseAlone(cause = "unknown", reason?: string): void {
    this.#session.holds.delete(this);
    this.#session.leave(this);
    this.#lose(cause, reason);
  }

  rejected(): void {
    // The hold survives if a member accepts the credentials within the safe time.
  }

  #sendRelease(): void {
    if (!this.#finishRelease) return; // the hold or its session has ended meanwhile
    const call = this.#session.call(releaseRequest(this.#acquire, this.hold.token), (answer) => {
      const repeated = answer.code === "not_held" && call.attempts > 1;
      if (answer.kind === Kind.OK || repeated) this.#leave();
      else if (answer.code === "not_held" || answer.code === "hold_lost") this.loseAlone(answer.cause, answer.reason);
      else this.#leave(memberError(`release ${JSON.stringify(this.hold.name)}`, answer));
    });
  }

  #reason(): unknown {
    return (this.#stop ??= { reason: new LockkeeperError("released", `${JSON.stringify(this.hold.name)} is released`) })
      .reason;
  }

  #lose(cause: string, reason?: string): void {
    if (this.loss || (this.#releasing && !this.#finishRelease)) return;
    this.loss = new LostError(this.hold.name, cause, reason);
    for (const reject of this.#pending) reject(this.loss);
    if (this.#releasing) this.#leave(this.loss);
    else this.interrupt(this.loss); // last, because it runs the program's listeners
  }

  // leave completes the release.
  #leave(error?: Error): void {
    this.#session.holds.delete(this);
    this.#session.leave(this);
    this.#finishRelease?.(error);
    this.#finishRelease = undefined;
  }
}

// provesLoss reads the answer to a QUEUE or SEMAPHORE with a token. An error proves nothing, and neither does a cut list.
function provesLoss({ kind, contenders = [], total = 0 }: Frame, token: number): boolean {
  if (kind === Kind.ERROR || contenders.some((contender) => contender.token === token)) return false;
  // An old member ignores the token, and lists the queue from its start: the holders, then the waiters.
  return contenders.length === 0 || total <= contenders.length || contenders.at(-1)?.state === State.WAITS;
}

class PublicHold implements Hold {
  readonly #holder: Holder;
  readonly name: string;
  readonly token: number;

  constructor(holder: Holder, name: string, token: number) {
    this.#holder = holder;
    this.name = name;
    this.token = token;
  }

  // These are no methods, so that a callback can take ({ check, token }).
  readonly check = (): void => this.#holder.check();
  readonly release = (): Promise<void> => this.#holder.release();

  get signal(): AbortSignal {
    return this.#holder.signal();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#holder.dispose();
  }
}
