import { hostname } from "node:os";
import type { Client } from "./acquire.js";
import { clearTimeout, now, setTimeout } from "./clock.js";
import { LockkeeperError, LostError, memberError, UnavailableError } from "./errors.js";
import type { Holder } from "./hold.js";
import { ask } from "./query.js";
import type { Hold, OnceOptions, Work } from "./types.js";
import { type Frame, Kind } from "./wire.js";

const ANY_VERSION = -1;

// A new leader's clock may be behind by this much.
const CLOCK_SKEW_MS = 300_000;

// A caller waits this long for the steps after the work.
const END_TIMEOUT_MS = 5000;

// For this long after the end of its gap, the leader certainly keeps a job to forget.
const FORGET_MARGIN_MS = 300_000;

// The members take a longer expectation for the value of another program.
const MAX_EXPECT_MS = 9_223_372_036_854;

// Errors of a read that show the value of another program.
const FOREIGN = new Set<string | undefined>(["body_too_large", "not_permitted"]);

type Result = "succeeded" | "failed" | "hung" | "lost" | "not_started";

/** The value NAME/last-run. All clients share its format. */
interface RunRecord {
  token: number;
  host: string;
  start_ms: number;
  not_before_ms: number;
  last_success_ms?: number;
  end_ms?: number;
  result?: Result;
  exit_code?: number; // only of a command
  forget?: true;
}

/** Stores how often a job must succeed, or logs why it cannot. It rejects when the call ends. */
export async function storeExpectation(client: Client, name: string, ms: number, call: JobCall): Promise<void> {
  const send = (request: Frame) => ask(client, name, request, call.deadline, call.signal);
  let answer = await send(get(name, "expect"));
  const stored = numberIn(answer, "expect_ms") ?? Infinity;
  if (stored === ms) return; // the time of the write shows since when the job is expected
  if (isVacant(answer) || stored <= MAX_EXPECT_MS) {
    answer = await send(put(name, "expect", JSON.stringify({ expect_ms: ms })));
    if (answer.kind === Kind.OK) return;
  }
  const problem = answer.message ?? "it has other data; delete it, or use another name for the job";
  client.cluster.warn(`${JSON.stringify(`${name}/expect`)} is not stored: ${problem}`);
}

/** A JobCall is one call of `once`. */
export interface JobCall {
  readonly began: number;
  readonly deadline: number; // of the checks and the acquire together
  readonly signal: AbortSignal | undefined;
  over?: number; // the end of a gap that hasRunRecently has found over
}

/** Reports whether a job can be skipped without its lock: a skip must not count as a hold. It rejects when the call ends. */
export async function hasRunRecently(client: Client, name: string, call: JobCall): Promise<boolean> {
  const send = (request: Frame) => ask(client, name, request, call.deadline, call.signal);
  const [gap, lastCheck] = await Promise.all([send(get(name, "not-before")), send(get(name, "last-check"))]);
  const notBefore = timeIn(gap);
  if (notBefore === undefined) return false;
  if (!client.leaderClock.hadReached(notBefore, now() - call.began)) {
    if (!isVacant(lastCheck)) return false;
    const { kind, timeMs = 0 } = await send(put(name, "last-check", "")); // only a write returns the leader's time
    if (kind !== Kind.OK) return false;
    client.leaderClock.set(timeMs);
    if (blocks(gap, timeMs, now() - call.began)) return true;
  }
  call.over = notBefore;
  return false;
}

/** A Run is the turn of one holder at a job. */
export class Run {
  readonly #client: Client;
  readonly #holder: Holder;
  readonly #name: string;
  readonly #grantedAt = now();
  readonly #waitedMs: number; // from the call until the grant
  readonly #over: number | undefined;
  readonly #signal: AbortSignal | undefined;
  readonly #retryFailed: boolean;
  readonly #record: RunRecord;
  #unusedGap = false; // the gap may be stored, but the work has not begun

  constructor(client: Client, holder: Holder, { gapMs, retryFailed = false, forget }: OnceOptions, call: JobCall) {
    const { name, token, sinceMs } = holder;
    this.#client = client;
    this.#holder = holder;
    this.#name = name;
    this.#waitedMs = this.#grantedAt - call.began;
    this.#over = call.over;
    this.#signal = call.signal;
    this.#retryFailed = retryFailed;
    this.#record = { token, host: hostname(), start_ms: sinceMs, not_before_ms: sinceMs + gapMs };
    if (forget) this.#record.forget = true;
  }

  /** Calls work if the job is due, and reports whether it has. The release of the hold then follows the record. */
  async perform(work: Work<unknown>, hold: Hold): Promise<boolean> {
    const holder = this.#holder;
    let due = false;
    let lastRun: Frame;
    try {
      const read = (key: string) => holder.ask(get(this.#name, key));
      const [gap, last] = await Promise.all([read("not-before"), read("last-run")]);
      lastRun = last;
      due = this.#isDue(gap);
    } finally {
      if (!due) void holder.release(); // no step has begun, so an abort of the call's signal must start no grace
    }
    if (!due) return false;
    let result: Result = "not_started";
    let started = false;
    try {
      // The record comes first, so a run that is cut off with its gap stored raises a notice.
      const recorded = await this.#recordStart(lastRun);
      // The job also runs without a record. But the gap of a job to forget would then stay for ever.
      if (this.#record.forget) this.#checkWrite("last-run", recorded);
      this.#checkBeforeWork();
      result = "failed"; // the gap may exist from now on, and make all machines skip the job
      this.#unusedGap = true;
      const gap = put(this.#name, "not-before", String(this.#record.not_before_ms));
      this.#checkWrite("not-before", await holder.ask(this.#ifHeld(gap)));
      this.#checkBeforeWork();
      this.#unusedGap = false;
      started = true;
      await work(hold);
      holder.workReturned(); // before the release below
      result = "succeeded";
      return true;
    } catch (error) {
      if (started) holder.workRejected(error);
      throw error;
    } finally {
      if (result !== "not_started" && holder.stopped() && holder.loss)
        result = holder.loss.cause === "max_hold" ? "hung" : "lost";
      const recorded = this.#recordEnd(result).catch(() => undefined); // the outcome of the work comes first
      void holder.release(recorded);
      let timer: NodeJS.Timeout | undefined;
      await Promise.race([recorded, new Promise((resolve) => (timer = setTimeout(resolve, END_TIMEOUT_MS)))]);
      clearTimeout(timer);
    }
  }

  #isDue(gap: Frame): boolean {
    const holder = this.#holder;
    const path = JSON.stringify(`${this.#name}/not-before`);
    if (gap.kind === Kind.ERROR && gap.code !== "no_value") throw memberError(`read ${path}`, gap);
    if (!isVacant(gap) && timeIn(gap) === undefined) {
      throw new LockkeeperError(
        "not_a_value",
        `${path} is not a time in milliseconds; delete that value, or use another name for the job`,
      );
    }
    // A late response to the grant makes the call seem older. That must not revive a gap that was over.
    // But the gap must be over at the grant: the leader's clock may have been corrected meanwhile.
    if (blocks(gap, holder.sinceMs, timeIn(gap) === this.#over ? 0 : this.#waitedMs)) return false;
    if (this.#record.forget && this.#waitedMs > FORGET_MARGIN_MS) {
      throw new UnavailableError(
        `job ${JSON.stringify(this.#name)}: the call has waited for ${String(Math.round(this.#waitedMs / 1000))} s, ` +
          "so the cluster may have forgotten a run meanwhile; check whether the job has run",
      );
    }
    return true;
  }

  #checkBeforeWork(): void {
    this.#holder.throwIfStopped();
    this.#signal?.throwIfAborted();
  }

  #checkWrite(key: string, answer: Frame | undefined): void {
    if (answer?.code === "not_holder") throw this.#holder.loss ?? new LostError(this.#name, "unknown");
    if (answer?.kind === Kind.ERROR) throw memberError(`write ${JSON.stringify(`${this.#name}/${key}`)}`, answer);
  }

  /** Replaces the last record, and returns the answer. The value of another program stays. */
  async #recordStart(last: Frame): Promise<Frame | undefined> {
    if (!isVacant(last) && !(numberIn(last, "token") && numberIn(last, "start_ms"))) {
      // After a failed read, a write would erase the last success.
      return last.kind === Kind.ERROR && !FOREIGN.has(last.code) ? last : undefined;
    }
    this.#record.last_success_ms = numberIn(last, "last_success_ms");
    return this.#holder.ask(this.#ifHeld(put(this.#name, "last-run", JSON.stringify(this.#record))));
  }

  async #recordEnd(result: Result): Promise<void> {
    const record = { ...this.#record, result, end_ms: this.#record.start_ms + Math.round(now() - this.#grantedAt) };
    if (result === "succeeded") record.last_success_ms = record.end_ms;
    // A hold can survive an outage of nearly a TTL. Released without a result, its run would seem dead.
    const deadline = now() + Math.max(this.#holder.loss ? 0 : this.#holder.ttlMs, END_TIMEOUT_MS);
    const send = (request: Frame) => ask(this.#client, this.#name, request, deadline);
    if (this.#unusedGap || (result === "failed" && this.#retryFailed)) {
      // A deleted value would start at the same version again, so that a late reset could end a later gap.
      await send(this.#ifHeld(put(this.#name, "not-before", "0")));
    }
    // The hold may be lost, so the version protects the record of a later run.
    const last = await send(get(this.#name, "last-run"));
    if (numberIn(last, "token") !== record.token) return;
    const write = put(this.#name, "last-run", JSON.stringify(record), last.dataVersion ?? 0);
    // Once the job is forgotten, the record of a later run can have the same version.
    const late = record.forget && record.end_ms > record.not_before_ms + FORGET_MARGIN_MS;
    await send(late ? this.#ifHeld(write) : write);
  }

  #ifHeld(request: Frame): Frame {
    return { ...request, lock: this.#name, token: this.#record.token };
  }
}

/** Returns the request that reads one of a job's values. */
export function get(job: string, key: string): Frame {
  return { kind: Kind.GET_VALUE, name: `${job}/${key}` };
}

function put(job: string, key: string, data: string, dataVersion = ANY_VERSION): Frame {
  return { kind: Kind.PUT_VALUE, name: `${job}/${key}`, data, dataVersion };
}

// isVacant reports whether a read has found no value, or only white space.
function isVacant({ kind, code, data = "" }: Frame): boolean {
  return kind === Kind.ERROR ? code === "no_value" : /^[ \t-\r]*$/.test(data);
}

/** Returns the end of a gap, if it is a decimal number of 64 bits. */
export function timeIn({ data = "" }: Frame): number | undefined {
  if (!/^[ \t-\r]*[+-]?0*\d{1,19}[ \t-\r]*$/.test(data)) return undefined;
  const time = BigInt(data);
  return BigInt.asIntN(64, time) === time ? Number(time) : undefined;
}

// blocks reports whether a gap ends after the beginning of a call that has waited this long. A gap that was written far
// in the future, as seen from now, comes from a wrong clock.
function blocks(gap: Frame, nowMs: number, waitedMs: number): boolean {
  const notBefore = timeIn(gap) ?? 0;
  const written = gap.timeMs ?? 0;
  return notBefore > nowMs - waitedMs && written - nowMs <= Math.max(notBefore - written, CLOCK_SKEW_MS);
}

/** Returns a field of a JSON value, if it is a positive integer. */
export function numberIn(answer: Frame, field: keyof RunRecord | "expect_ms"): number | undefined {
  const value = fieldIn(answer, field);
  return Number.isSafeInteger(value) && (value as number) > 0 ? (value as number) : undefined;
}

/** Returns a field of a JSON value. Any client may have written the value. */
export function fieldIn({ data = "" }: Frame, field: keyof RunRecord | "expect_ms"): unknown {
  try {
    return (JSON.parse(data) as Record<string, unknown>)[field];
  } catch {
    return undefined;
  }
}
