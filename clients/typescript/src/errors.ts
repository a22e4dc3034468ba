/** An error of the service or the client. Invalid arguments cause a TypeError or RangeError instead. */
export class LockkeeperError extends Error {
  override name = "LockkeeperError";

  /**
   * The member's error code, such as "limit_differs", or "bad_request" for an invalid name. It is "closed" after
   * `Lockkeeper.close`, and "other_cluster" if the endpoints belong to different clusters.
   */
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

/** The call does not wait and others have the lock or the permits, or its `timeoutMs` has passed. */
export class HeldError extends LockkeeperError {
  override name = "HeldError";

  /** The owner of the hold that blocks the call, if it is known. */
  readonly holder: string | undefined;

  constructor(code: string, message: string, holder?: string) {
    super(code, message);
    this.holder = holder;
  }
}

/**
 * A hold is lost for good. Another client may have the lock, so stop the work. A call that still waits for other locks
 * also gets this error if an operator takes one of its locks.
 */
export class LostError extends LockkeeperError {
  override name = "LostError";

  /** "expired", "forced", "deleted", "closed", "max_hold" or "unknown". */
  override readonly cause: string;

  /** The reason of a forced release; otherwise empty. */
  readonly reason: string;

  constructor(name: string, cause: string, reason = "") {
    super("hold_lost", `${JSON.stringify(name)} is lost: ${cause}${reason && ` (${reason})`}`);
    this.cause = cause;
    this.reason = reason;
  }
}

/** No member has answered in time. The client gives back whatever the call may still acquire. */
export class UnavailableError extends LockkeeperError {
  override name = "UnavailableError";

  constructor(message: string) {
    super("unavailable", message);
  }
}

/** The members reject the client's secret or certificate, or require one. */
export class UnauthenticatedError extends LockkeeperError {
  override name = "UnauthenticatedError";

  constructor(message: string) {
    super("unauthenticated", message);
  }
}

/** @internal Returns the error of a call that meets a closed client. */
export function closedError(): LockkeeperError {
  return new LockkeeperError("closed", "the client is closed");
}

/** @internal Returns the error for a member's answer. subject says what has failed. */
export function memberError(
  subject: string,
  answer: { code?: string; message?: string; fix?: string; contenders?: { owner?: string }[] },
): LockkeeperError {
  const { code = "internal", message = code, fix } = answer;
  const text = `${subject}: ${message}${fix && !message.includes(fix) ? `; ${fix}` : ""}`;
  if (code === "lock_held" || code === "no_permits") return new HeldError(code, text, answer.contenders?.[0]?.owner);
  return code === "unauthenticated" ? new UnauthenticatedError(text) : new LockkeeperError(code, text);
}

/**
 * @internal Throws error. If it is the client's own, it gets the current stack, which has the async functions that await
 * the result. Most errors are created in a timer or a socket's listener, whose stack does not show the program's call.
 */
export function throwToCaller(error: unknown): never {
  if (error instanceof LockkeeperError) Error.captureStackTrace(error, throwToCaller);
  throw error;
}
