import { ADDRCONFIG, lookup } from "node:dns";
import { isIP } from "node:net";
import { now, sleep } from "./clock.js";
import type { Endpoint } from "./endpoints.js";

// When a lookup has taken this long, attempts use the last addresses.
const LOOKUP_PATIENCE_MS = 100;

// The result of a lookup is current for this long.
const LOOKUP_INTERVAL_MS = 1000;

/**
 * Addresses hands out the addresses of an endpoint's host in turn. Each may be another member. A lookup cannot be
 * cancelled, and occupies a thread of the pool of Node.js. So at most one is in progress.
 */
export class Addresses {
  readonly #name?: string; // undefined if the host needs no lookup
  #known: string[] = []; // in the order of their turns
  #lookup?: { readonly began: number; readonly done: Promise<void> }; // in progress
  #foundAt = -Infinity;
  #failure?: Error; // of the last lookup

  constructor({ host, socketPath }: Endpoint) {
    if (socketPath || isIP(host)) this.#known = [host];
    else this.#name = host;
  }

  /** The number of known addresses. It is 0 until a lookup has succeeded. */
  get count(): number {
    return this.#known.length;
  }

  /** The addresses from the last successful lookup. */
  get known(): readonly string[] {
    return this.#known;
  }

  /** Begins a lookup, unless one is in progress or has just succeeded. */
  lookUp(): void {
    if (!this.#name || this.#lookup || now() < this.#foundAt + LOOKUP_INTERVAL_MS) return;
    const done = this.#resolve(this.#name).finally(() => (this.#lookup = undefined));
    this.#lookup = { began: now(), done };
  }

  /** Returns the addresses, beginning with the next one. It rejects if none is known after timeoutMs; the lookup continues. */
  async inTurn(timeoutMs: number): Promise<string[]> {
    this.lookUp();
    if (this.#lookup) {
      const { began, done } = this.#lookup;
      const waitMs = this.count > 0 ? began + LOOKUP_PATIENCE_MS - now() : timeoutMs;
      if (waitMs > 0) await Promise.race([done, sleep(waitMs)]);
    }
    if (this.count === 0) throw this.#failure ?? new Error(`the lookup of ${this.#name} has no answer yet`);
    return this.#known;
  }

  /** Gives all other addresses their turn before this one. */
  putLast(address: string): void {
    this.#known = this.#known.toSorted((a, b) => Number(a === address) - Number(b === address));
  }

  async #resolve(name: string): Promise<void> {
    try {
      const found = await addressesOf(name);
      // A name server may shuffle its answers. The known addresses keep their turns.
      const added = [...found].filter((address) => !this.#known.includes(address));
      this.#known = [...added, ...this.#known.filter((address) => found.has(address))];
      this.#foundAt = now();
    } catch (error) {
      this.#failure = error as Error;
    }
  }
}

function addressesOf(name: string): Promise<Set<string>> {
  const hints = process.platform === "win32" ? 0 : ADDRCONFIG; // as in net.connect
  return new Promise((resolve, reject) =>
    lookup(name, { all: true, hints }, (error, found) =>
      error ? reject(error) : resolve(new Set(found.map(({ address }) => address))),
    ),
  );
}
