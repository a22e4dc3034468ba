import type { Frame } from "./wire.js";

// A keepalive asks the member to confirm at most this many holds, of at most this size together.
const MAX_CONFIRMED_HOLDS = 4096;
const MAX_CONFIRMED_BYTES = 256 * 1024;

// The bytes of an encoded hold besides its name.
const HOLD_OVERHEAD = 32;

/** An Entry is a hold that the service has, as far as the client knows. */
export interface Entry {
  readonly hold: { readonly name: string; readonly token: number };
  /** False once the hold is lost or its release has begun. The answer to a release has its outcome. */
  readonly active: boolean;
  /** The hold has ended, while its session continues. */
  loseAlone(cause?: string, reason?: string): void;
}

type HoldID = NonNullable<Frame["holds"]>[number];

/** Holds has the holds of a session. Keepalives confirm them in turn, in case the report of a loss goes missing. */
export class Holds {
  readonly #entries = new Map<string, Entry>();
  #unconfirmed: Entry[] = []; // those that have not had their turn in this round
  #nextRoundAt = -Infinity;

  add(entry: Entry): void {
    this.#entries.set(holdKey(entry.hold), entry);
  }

  delete(entry: Entry): void {
    this.#entries.delete(holdKey(entry.hold));
  }

  get(id: HoldID): Entry | undefined {
    return this.#entries.get(holdKey(id));
  }

  /** Returns the holds for the next keepalive. A round through all holds begins at most twice a TTL. */
  toConfirm(session: string, nowMs: number, ttlMs: number, maxFrame: number): HoldID[] {
    if (this.#unconfirmed.length === 0 && nowMs >= this.#nextRoundAt) {
      this.#unconfirmed = [...this.#entries.values()];
      this.#nextRoundAt = nowMs + ttlMs / 2;
    }
    const holds: HoldID[] = [];
    let room = Math.min(MAX_CONFIRMED_BYTES, maxFrame / 4);
    while (room > 0 && holds.length < MAX_CONFIRMED_HOLDS) {
      const entry = this.#unconfirmed.pop();
      if (!entry) break;
      if (!entry.active) continue;
      const { name, token } = entry.hold;
      holds.push({ session, name, token });
      room -= Buffer.byteLength(name) + HOLD_OVERHEAD;
    }
    return holds;
  }

  /** Ends the holds that a keepalive has found missing. */
  loseUnreported(ended: HoldID[]): void {
    const names: string[] = [];
    for (const id of ended) {
      const entry = this.get(id);
      if (!entry?.active) continue;
      names.push(entry.hold.name);
      entry.loseAlone();
    }
    if (names.length === 0) return;
    const subject = JSON.stringify(names[0]) + (names.length > 1 ? ` and ${names.length - 1} more` : "");
    process.emitWarning(`${subject}: a keepalive has found a loss that the member did not report`, "LockkeeperWarning");
  }
}

/** Identifies a hold within its session. */
export function holdKey({ name = "", token = 0 }: HoldID): string {
  return `${token} ${name}`;
}
