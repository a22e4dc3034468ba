import { setTimeout as sleep } from "node:timers/promises";
import { jitter, now } from "./clock.js";
import { Connection } from "./connection.js";
import { Credentials } from "./credentials.js";
import { type Endpoint, parseEndpoints } from "./endpoints.js";
import { LockkeeperError, UnavailableError } from "./errors.js";
import type { ClientOptions } from "./types.js";

const MIN_PAUSE_MS = 25;
const MAX_PAUSE_MS = 2000;

// A connection that has lasted this long was healthy, so the pauses start anew.
const STABLE_MS = 1000;

// Rejected credentials are reported after this many rounds. A member may not know a new account yet, and a file may be
// replaced shortly after its account has changed.
const MAX_REJECTIONS = 4;

/** A Dialer is the user of Cluster.connections. */
export interface Dialer {
  /** False ends the attempts. */
  wanted(): boolean;
  /** The time that a member has for an answer. */
  timeoutMs(): number;
  /** Reports that the members keep rejecting the credentials. */
  rejected?(error: LockkeeperError): void;
}

/** A Cluster connects to the members of one cluster. */
export class Cluster {
  readonly #credentials: Credentials;
  readonly #endpoints: Endpoint[];
  readonly #failures = new Map<Endpoint, string>();
  #preferred = 0; // index of the endpoint that answered last
  #id?: string;
  #connectedAt = -Infinity; // of the latest connection
  #firstPauseMs = 0; // before the first attempt of connections

  /** A member has answered at least once. */
  reached = false;

  /** The client is closed, and makes no more connections. */
  closed = false;

  constructor(options: ClientOptions) {
    const setting = options.endpoints === undefined ? "LOCKKEEPER_ENDPOINTS" : "endpoints";
    this.#credentials = new Credentials(options);
    this.#endpoints = parseEndpoints(
      setting,
      options.endpoints ?? (process.env.LOCKKEEPER_ENDPOINTS || "127.0.0.1:7070"),
      this.#credentials.hasSecret,
    );
  }

  /** Yields a connection, and after it has closed one to the next member. It closes the connection that the caller leaves. */
  async *connections(dialer: Dialer): AsyncGenerator<Connection, void> {
    const wanted = () => !this.closed && dialer.wanted();
    // Each session begins here. If sessions end right after their start, the next ones must pause, too.
    const brief = now() - this.#connectedAt < STABLE_MS;
    this.#firstPauseMs = brief
      ? Math.min(Math.max(2 * this.#firstPauseMs, MIN_PAUSE_MS), MAX_PAUSE_MS, dialer.timeoutMs())
      : 0;
    if (brief) await sleep(jitter(this.#firstPauseMs), undefined, { ref: false });
    let first = this.#preferred;
    let pauseMs = MIN_PAUSE_MS;
    let rejections = 0;
    while (wanted()) {
      let rejection: LockkeeperError | undefined;
      let stable = false;
      for (const endpoint of [...this.#endpoints.slice(first), ...this.#endpoints.slice(0, first)]) {
        if (!wanted()) return;
        const connection = await this.#dial(endpoint, dialer.timeoutMs());
        if (connection instanceof Error) {
          rejection ??= this.#asRejection(endpoint, connection);
          continue;
        }
        const index = (this.#preferred = this.#endpoints.indexOf(endpoint));
        const connectedAt = now();
        this.#connectedAt = connectedAt;
        try {
          if (!wanted()) return;
          yield connection;
          this.#failures.set(endpoint, (await connection.closed).message);
        } finally {
          connection.close();
        }
        rejection = undefined;
        rejections = 0;
        stable = now() - connectedAt >= STABLE_MS;
        if (stable) {
          first = (index + 1) % this.#endpoints.length;
          break;
        }
      }
      rejections = rejection ? rejections + 1 : 0;
      if (rejection && rejections >= MAX_REJECTIONS) dialer.rejected?.(rejection);
      if (!stable) await sleep(jitter(pauseMs), undefined, { ref: false });
      pauseMs = stable ? MIN_PAUSE_MS : Math.min(2 * pauseMs, MAX_PAUSE_MS, dialer.timeoutMs());
    }
  }

  /** Returns an error that has the last failure of each endpoint. subject says what has failed. */
  unavailable(subject: string): UnavailableError {
    const failures = this.#endpoints.map(
      (endpoint) => `${endpoint.name} (${this.#failures.get(endpoint) ?? "no answer"})`,
    );
    return new UnavailableError(`${subject}: no member has answered in time: ${failures.join(", ")}`);
  }

  async #dial(endpoint: Endpoint, timeoutMs: number): Promise<Connection | Error> {
    let connection: Connection | undefined;
    try {
      connection = new Connection(endpoint, this.#credentials.read());
      const id = await connection.hello(timeoutMs);
      // Each cluster grants the same locks independently. The members of a new cluster may not know its id yet.
      this.#id ??= id;
      if (id && id !== this.#id) {
        throw new Error(
          `belongs to cluster ${id}, not ${this.#id}; list the members of one cluster, and restart this program if the cluster was created anew`,
        );
      }
      this.reached = true;
      this.#failures.delete(endpoint);
      return connection;
    } catch (error) {
      connection?.close();
      this.#failures.set(endpoint, (error as Error).message);
      return error as Error;
    }
  }

  #asRejection(endpoint: Endpoint, error: Error): LockkeeperError | undefined {
    if (!(error instanceof LockkeeperError) || (error.code !== "unauthenticated" && error.code !== "not_permitted"))
      return undefined;
    const { problem } = this.#credentials;
    error.message = `${endpoint.name}: ${error.message}${problem && ` (${problem})`}`;
    return error;
  }
}
