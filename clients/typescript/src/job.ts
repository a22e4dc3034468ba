import { hostname } from "node:os";
import type { Client } from "./acquire.js";
import { now } from "./clock.js";
import { LockkeeperError, LostError, memberError } from "./errors.js";
import type { Holder } from "./hold.js";
import { ask } from "./query.js";
import type { Hold, OnceOptions, Work } from "./types.js";
import { type Frame, Kind } from "./wire.js";

const ANY_VERSION = -1;

// A new leader's clock may be behind by this much.
const CLOCK_SKEW_MS = 300_000;

// The time for the steps after the work.
const END_TIMEOUT_MS = 5000;

// Errors of a read that show that there is no record.
const NO_RECORD = new Set<string | undefined>(["no_value", "body_too_large"]);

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
}

/** Reports whether a job can be skipped without its lock: a skip must not count as a hold. It rejects at the deadline. */
export async function hasRunRecently(client: Client, name: string, deadline: number): Promise<boolean> {
  const gap = await ask(client, name, get(name, "not-before"), deadline);
  if (!isTime(gap.data)) return false;
  const written = await ask(client, name, put(name, "last-check", ""), deadline); // only a write returns the leader's time
  return written.kind === Kind.OK && blocks(gap, written.timeMs ?? 0);
}

/** A Run is the turn of one holder at a job. */
export class Run {
  readonly #client: Client;
  readonly #holder: Holder;
  readonly #name: string;
  readonly #grantedAt = now();
  readonly #retryFailed: boolean;
  readonly #record: RunRecord;

  constructor(client: Client, holder: Holder, { gapMs, retryFailed = false }: OnceOptions) {
    const { name, token, sinceMs } = holder;
    this.#client = client;
    this.#holder = holder;
    this.#name = name;
    this.#retryFailed = retryFailed;
    this.#record = { token, host: hostname(), start_ms: sinceMs, not_before_ms: sinceMs + gapMs };
  }

  /** Calls work if the last gap is over, and reports whether it has. The release of the hold then follows the record. */
  async perform(work: Work<unknown>, hold: Hold): Promise<boolean> {
    if (!(await this.#startGap())) return false;
    const holder = this.#holder;
    let result: Result = "not_started";
    try {
      await this.#recordStart();
      holder.check();
      result = "failed";
      await work(hold);
      result = "succeeded";
      return true;
    } finally {
      if (result !== "not_started" && holder.stopped() && holder.loss)
        result = holder.loss.cause === "max_hold" ? "hung" : "lost";
      const recorded = this.#recordEnd(result).catch(() => undefined); // the outcome of the work comes first
      void holder.release(recorded);
      await recorded;
    }
  }

  async #startGap(): Promise<boolean> {
    const holder = this.#holder;
    const path = JSON.stringify(`${this.#name}/not-before`);
    const gap = await holder.ask(get(this.#name, "not-before"));
    if (gap.kind === Kind.ERROR && gap.code !== "no_value") throw memberError(`read ${path}`, gap);
    if (gap.data?.trim() && !isTime(gap.data)) {
      throw new LockkeeperError(
        "not_a_value",
        `${path} is not a time in milliseconds; delete that value, or use another name for the job`,
      );
    }
    if (blocks(gap, holder.sinceMs)) return false;
    const written = await holder.ask(this.#ifHeld(put(this.#name, "not-before", String(this.#record.not_before_ms))));
    if (written.code === "not_holder") throw holder.loss ?? new LostError(this.#name, "unknown");
    if (written.kind === Kind.ERROR) throw memberError(`write ${path}`, written);
    return true;
  }

  async #recordStart(): Promise<void> {
    const last = await this.#holder.ask(get(this.#name, "last-run"));
    if (last.kind === Kind.ERROR && !NO_RECORD.has(last.code)) return; // a write would erase the last success
    this.#record.last_success_ms = numberIn(last, "last_success_ms");
    await this.#holder.ask(this.#ifHeld(put(this.#name, "last-run", JSON.stringify(this.#record))));
  }

  async #recordEnd(result: Result): Promise<void> {
    const record = { ...this.#record, result, end_ms: this.#record.start_ms + Math.round(now() - this.#grantedAt) };
    if (result === "succeeded") record.last_success_ms = record.end_ms;
    const deadline = now() + END_TIMEOUT_MS;
    const send = (request: Frame) => ask(this.#client, this.#name, request, deadline);
    if (result === "not_started" || (result === "failed" && this.#retryFailed)) {
      // A deleted value would start at the same version again, so that a late reset could end a later gap.
      await send(this.#ifHeld(put(this.#name, "not-before", "0")));
    }
    // The hold may be lost, so the version protects the record of a later run.
    const last = await send(get(this.#name, "last-run"));
    if (numberIn(last, "token") === record.token)
      await send(put(this.#name, "last-run", JSON.stringify(record), last.dataVersion ?? 0));
  }

  #ifHeld(request: Frame): Frame {
    return { ...request, lock: this.#name, token: this.#record.token };
  }
}

function get(job: string, key: string): Frame {
  return { kind: Kind.GET_VALUE, name: `${job}/${key}` };
}

function put(job: string, key: string, data: string, dataVersion = ANY_VERSION): Frame {
  return { kind: Kind.PUT_VALUE, name: `${job}/${key}`, data, dataVersion };
}

function isTime(data = ""): boolean {
  return /^\d+$/.test(data.trim());
}

// blocks reports whether a gap lasts. One that was written far in the future comes from a wrong clock.
function blocks({ data = "", timeMs: written = 0 }: Frame, nowMs: number): boolean {
  const notBefore = Number(data);
  return notBefore > nowMs && written - nowMs <= Math.max(notBefore - written, CLOCK_SKEW_MS);
}

// numberIn returns a field of a run's record. Any client may have written the value.
function numberIn({ data = "" }: Frame, field: keyof RunRecord): number | undefined {
  try {
    const value = (JSON.parse(data) as Record<string, unknown>)[field];
    return Number.isSafeInteger(value) && (value as number) > 0 ? (value as number) : undefined;
  } catch {
    return undefined;
  }
}
