import { Addresses } from "./addresses.js";
import { Attempt, type Limits } from "./attempt.js";
import { clearTimeout, jitter, now, setTimeout, sleep } from "./clock.js";
import { findOtherCluster } from "./comparison.js";
import type { Connection } from "./connection.js";
import { Credentials } from "./credentials.js";
import { type Endpoint, parseEndpoints } from "./endpoints.js";
import { LockkeeperError, UnavailableError } from "./errors.js";
import type { ClientOptions, Logger } from "./types.js";

const MIN_PAUSE_MS = 25;
const MAX_PAUSE_MS = 2000;

// If a member has not answered after this time, the next one is dialed as well.
const HEDGE_MS = 250;

// While fewer attempts are in progress, even an address whose attempt continues gets another.
const FEW_ATTEMPTS = 4;

// An outage is logged when it has lasted this long, and then at this interval.
const FIRST_WARNING_MS = 5000;
const WARNING_INTERVAL_MS = 60_000;

const defaultLogger: Logger = { warn: (message) => process.emitWarning(message, "LockkeeperWarning") };

// A connection that has served and lasted this long was healthy, so the pauses start anew.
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
  /** A shorter time for a member to accept the connection, if any. */
  connectMs?(): number | undefined;
  /** Reports that the members keep rejecting the credentials, or belong to different clusters. */
  rejected?(error: LockkeeperError): void;
}

/** A Round tries each endpoint at least once. */
interface Round {
  /** The endpoints that have neither failed nor answered, in the order of their turns. */
  readonly untried: Set<Endpoint>;
  /** The first rejection of the credentials since the last connection. */
  rejection?: LockkeeperError;
}

/** A Cluster connects to the members of one cluster. */
export class Cluster {
  readonly #credentials: Credentials;
  readonly #endpoints: Endpoint[];
  readonly #addresses = new Map<Endpoint, Addresses>();
  readonly #failures = new Map<Endpoint, string>();
  readonly #logger: Logger;
  #preferred = 0; // index of the endpoint to dial first
  #warnAt?: number; // set during an outage
  #limitWarningAt = -Infinity; // the earliest time of the next one
  #id?: string;
  #connectedAt = -Infinity; // of the latest connection
  #firstPauseMs = 0; // before the first attempt of connections

  /** A member has answered at least once. */
  reached = false;

  /** The client is closed, and makes no more connections. */
  closed = false;

  constructor(options: ClientOptions) {
    const setting = options.endpoints === undefined ? "LOCKKEEPER_ENDPOINTS" : "endpoints";
    this.#logger = options.logger ?? defaultLogger;
    this.#credentials = new Credentials(options);
    this.#endpoints = parseEndpoints(
      setting,
      options.endpoints ?? process.env.LOCKKEEPER_ENDPOINTS ?? "127.0.0.1:7070",
      this.#credentials.hasSecret,
    );
  }

  /**
   * Yields a connection, and one to the next member when it has closed or an answer is overdue. In the second case, it stays
   * open until the next member has answered: all members may be as slow. Leaving the loop closes the connection.
   */
  async *connections(dialer: Dialer): AsyncGenerator<Connection, void> {
    const wanted = () => !this.closed && dialer.wanted();
    // Each session begins here. If sessions end right after their start, the next ones must pause, too.
    const brief = now() - this.#connectedAt < STABLE_MS;
    this.#firstPauseMs = brief
      ? Math.min(Math.max(2 * this.#firstPauseMs, MIN_PAUSE_MS), MAX_PAUSE_MS, dialer.timeoutMs())
      : 0;
    if (brief) await sleep(jitter(this.#firstPauseMs));
    let first = this.#preferred;
    let pauseMs = MIN_PAUSE_MS;
    let rejections = 0;
    let current: Connection | undefined;
    while (wanted()) {
      const round: Round = { untried: new Set([...this.#endpoints.slice(first), ...this.#endpoints.slice(0, first)]) };
      let stable = false;
      while (!stable && round.untried.size > 0 && wanted()) {
        const limits = { timeoutMs: dialer.timeoutMs(), connectMs: dialer.connectMs?.() };
        const connection = await this.#replace(current, round, limits, wanted);
        if (!connection) break;
        if (!this.#id && !(await this.#adopt(connection, dialer))) break;
        const { endpoint } = connection;
        const index = this.#endpoints.indexOf(endpoint);
        this.#preferred = index;
        const connectedAt = now();
        this.#connectedAt = connectedAt;
        this.#addressesOf(endpoint).putLast(connection.address);
        // A lookup keeps the process alive, so a short script makes none that it does not need.
        const lookups = setTimeout(() => this.#lookUpOthers(), STABLE_MS).unref();
        try {
          if (connection !== current) {
            if (!wanted()) return;
            yield connection;
            current = connection;
          }
          this.#failures.set(endpoint, (await connection.unresponsive()).message);
        } finally {
          clearTimeout(lookups);
          if (connection !== current) connection.close();
        }
        round.rejection = undefined;
        rejections = 0;
        const next = (index + 1) % this.#endpoints.length;
        if (!connection.served) this.#preferred = next;
        stable = connection.served && now() - connectedAt >= STABLE_MS;
        if (stable) first = next;
      }
      rejections = round.rejection ? rejections + 1 : 0;
      if (round.rejection && rejections >= MAX_REJECTIONS && !current?.open) dialer.rejected?.(round.rejection);
      if (!stable) await sleep(jitter(pauseMs));
      pauseMs = stable ? MIN_PAUSE_MS : Math.min(2 * pauseMs, MAX_PAUSE_MS, dialer.timeoutMs());
    }
  }

  /** Reports whether the client has made a connection after this time. */
  connectedSince(time: number): boolean {
    return this.#connectedAt > time;
  }

  /** Logs a warning. */
  warn(message: string): void {
    try {
      this.#logger.warn(message);
    } catch {
      // The program's logger must not stop the keepalives.
    }
  }

  /** Warns that a member has no room for a wait, unless it has done so recently. Thousands of waits can meet a limit at once. */
  warnOfLimit(message: string): void {
    if (now() < this.#limitWarningAt) return;
    this.#limitWarningAt = now() + WARNING_INTERVAL_MS;
    this.warn(message);
  }

  /** Notes whether calls or holds lack a member at present, and warns if that lasts. */
  noteOutage(outage: boolean): void {
    this.#warnAt = outage ? (this.#warnAt ?? now() + FIRST_WARNING_MS) : undefined;
    if (this.#warnAt === undefined || now() < this.#warnAt) return;
    this.#warnAt = now() + WARNING_INTERVAL_MS;
    this.warn(this.unavailable("the Lockkeeper client keeps trying").message);
  }

  /** Returns an error that has the last failure of each endpoint. subject says what has failed. */
  unavailable(subject: string): UnavailableError {
    const failures = this.#endpoints.map(
      (endpoint) => `${endpoint.name} (${this.#failures.get(endpoint) ?? "no answer"})`,
    );
    return new UnavailableError(`${subject}: no member has answered in time: ${failures.join(", ")}`);
  }

  // replace is like dialFirst, and closes the old connection if it finds a new one. It returns the old one if that answers first.
  async #replace(
    old: Connection | undefined,
    round: Round,
    limits: Limits,
    wanted: () => boolean,
  ): Promise<Connection | undefined> {
    const needed = () => wanted() && !old?.responsive;
    const found = needed() ? await this.#dialFirst(round, limits, needed) : undefined;
    if (old?.responsive) {
      found?.close();
      return old;
    }
    if (found) old?.close(); // attaches over two connections could commit in either order
    return found;
  }

  // dialFirst returns a connection to the member that answers first, or undefined if all untried endpoints fail.
  // An endpoint can stand for several members: a name can have several addresses, and a balancer can pick another member
  // for each connection. So while an attempt is in progress, all endpoints get further turns, for timeoutMs.
  #dialFirst(round: Round, limits: Limits, wanted: () => boolean): Promise<Connection | undefined> {
    const { timeoutMs } = limits;
    const queue = [...round.untried];
    const turns = [...this.#endpoints]; // the one that was dialed last is last
    const attempts = new Set<Attempt>(); // in progress
    let repeatUntil = now() + timeoutMs; // attempts keep the process alive, so they must end
    let hedge: NodeJS.Timeout | undefined;
    return new Promise((resolve) => {
      const finish = (winner?: Connection) => {
        clearTimeout(hedge);
        for (const attempt of attempts) attempt.abandon();
        attempts.clear();
        resolve(winner);
      };
      const dial = async (endpoint: Endpoint) => {
        const attempt = new Attempt(endpoint, this.#addressesOf(endpoint));
        attempts.add(attempt);
        try {
          const connection = await attempt.connect(this.#credentials.read(), limits);
          if (!attempts.has(attempt)) return;
          this.#accept(connection);
          round.untried.delete(endpoint);
          attempts.delete(attempt);
          finish(connection);
        } catch (error) {
          if (!attempts.delete(attempt)) return;
          attempt.abandon();
          this.#failures.set(endpoint, (error as Error).message);
          round.rejection ??= this.#asRejection(endpoint, error);
          round.untried.delete(endpoint);
          if (queue.length > 0) dialNext();
          else if (attempts.size === 0) finish();
        }
      };
      const mayRepeat = (endpoint: Endpoint) => {
        const { count } = this.#addressesOf(endpoint);
        if (count === 0 || now() >= repeatUntil || round.rejection || !wanted()) return false;
        const own = [...attempts].filter((attempt) => attempt.endpoint === endpoint);
        return own.length < count || attempts.size < FEW_ATTEMPTS;
      };
      const dialNext = () => {
        clearTimeout(hedge);
        if (this.closed) return finish();
        hedge = setTimeout(dialNext, HEDGE_MS).unref();
        const awaitsLookup = [...attempts].some(({ endpoint }) => this.#addressesOf(endpoint).count === 0);
        if (awaitsLookup) repeatUntil = now() + timeoutMs;
        const endpoint = queue.shift() ?? turns.find(mayRepeat);
        if (!endpoint) return;
        turns.push(...turns.splice(turns.indexOf(endpoint), 1));
        void dial(endpoint);
      };
      dialNext();
    });
  }

  #addressesOf(endpoint: Endpoint): Addresses {
    const addresses = this.#addresses.get(endpoint) ?? new Addresses(endpoint);
    this.#addresses.set(endpoint, addresses);
    return addresses;
  }

  // lookUpOthers finds the addresses of the unused endpoints, because the name server may be down when they are needed.
  #lookUpOthers(): void {
    for (const endpoint of this.#endpoints) {
      const addresses = this.#addressesOf(endpoint);
      if (addresses.count === 0) addresses.lookUp();
    }
  }

  // accept notes a member's answer to HELLO. It throws if the member belongs to another cluster than the first one.
  #accept({ endpoint, cluster: id, alone }: Connection): void {
    // Each cluster grants the same locks independently. The members of a new cluster may not know its id yet.
    if (!id && !this.#id && alone && (this.#endpoints.length > 1 || this.#addressesOf(endpoint).count > 1))
      throw new Error("the member is starting, and does not know its cluster yet"); // adopt could compare nothing
    if (id && this.#id && id !== this.#id) {
      throw new Error(
        `belongs to cluster ${id}, not ${this.#id}; list the members of one cluster, and restart this program if the cluster was created anew`,
      );
    }
    this.reached = true;
    this.#failures.delete(endpoint);
  }

  // adopt makes the connection's cluster that of the client. If it must not, it closes the connection and returns false.
  async #adopt(connection: Connection, dialer: Dialer): Promise<boolean> {
    const others = this.#endpoints.filter((endpoint) => endpoint !== connection.endpoint);
    const addresses = this.#addressesOf(connection.endpoint).known.filter((address) => address !== connection.address);
    const attempts = others.map((endpoint) => new Attempt(endpoint, this.#addressesOf(endpoint)));
    const compares = connection.alone && others.length + addresses.length > 0;
    const conflict = compares && (await findOtherCluster(connection, attempts, addresses, this.#credentials.read()));
    if (conflict) {
      this.#failures.set(connection.endpoint, conflict.message);
      dialer.rejected?.(conflict);
    } else {
      this.#id ??= connection.cluster; // the next session may have adopted a cluster meanwhile
      if (this.#id === connection.cluster) return true;
    }
    connection.close();
    return false;
  }

  #asRejection(endpoint: Endpoint, error: unknown): LockkeeperError | undefined {
    if (!(error instanceof LockkeeperError) || (error.code !== "unauthenticated" && error.code !== "not_permitted"))
      return undefined;
    const { problem } = this.#credentials;
    error.message = `${endpoint.name}: ${error.message}${problem && ` (${problem})`}`;
    return error;
  }
}
