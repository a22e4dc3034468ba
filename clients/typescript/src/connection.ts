import type { IncomingMessage } from "node:http";
import { connect, isIP, type LookupFunction, type Socket } from "node:net";
import WebSocket from "ws";
import { clearTimeout, now, setImmediate, setTimeout } from "./clock.js";
import type { Identity } from "./credentials.js";
import type { Endpoint } from "./endpoints.js";
import { memberError, UnauthenticatedError } from "./errors.js";
import { decode, type Frame, Kind, Writer } from "./wire.js";

// Operators see this with the client's sessions. The version is that of package.json, which a bundle does not contain.
const CLIENT = "lockkeeper-typescript/0.13.0";

// The smallest limit that a member can have. It applies until HELLO is answered.
const MIN_FRAME_BYTES = 64 * 1024;

// Of the body of an HTTP error, only this many characters are read.
const MAX_PROBLEM_LENGTH = 4096;

/** Receives the answer to a request, and the pushes with its id. It is not called after the connection has closed. */
export type Listener = (frame: Frame) => void;

/** A Connection is one stream to a member. It does not keep the process alive. */
export class Connection {
  readonly #socket: WebSocket;
  readonly #listeners = new Map<number, Listener>();
  readonly #inFlight = new Map<number, number>(); // send times of the requests that are neither answered nor waiting, oldest first
  readonly #subscriptions = new Set<number>(); // requests whose pushes follow their OK
  readonly #outbox = new Writer();
  #lastId = 0;
  #maxFrame = MIN_FRAME_BYTES;
  #maxInFlight = 1;
  #overdue = false;
  #onUnresponsive?: () => void;
  #resolveClosed!: (reason: Error) => void;

  readonly endpoint: Endpoint;

  /** One of the addresses of the endpoint's host. */
  readonly address: string;

  /** The address has refused the connection, or there is no route to it. */
  refused = false;

  /** The id of the member's cluster. The members of a new cluster may not know it yet. */
  cluster?: string;

  /** The member has reported no other member. */
  alone = false;

  /** False once the connection has closed. */
  open = true;

  /** The member has carried out a request after HELLO, which one without a quorum cannot. */
  served = false;

  /** Resolves with the reason when the connection has closed. */
  readonly closed = new Promise<Error>((resolve) => (this.#resolveClosed = resolve));

  /** Receives the pushes about sessions and holds. */
  onPush?: Listener;

  /** connectMs, if given, limits the handshake of TCP, during which Node.js cannot exit. */
  constructor(endpoint: Endpoint, address: string, { tls, secret }: Identity, connectMs?: number) {
    this.endpoint = endpoint;
    this.address = address;
    this.#socket = new WebSocket(endpoint.url, "lockkeeper.v1", {
      ...tls,
      ...route(endpoint, address),
      headers: secret && endpoint.mayGetSecret ? { authorization: `Bearer ${secret}` } : {},
      perMessageDeflate: false,
      finishRequest: (request) => request.on("socket", (socket) => this.#detach(socket, connectMs)).end(),
    });
    this.#socket.on("open", () => this.#flush());
    this.#socket.on("message", (message: Buffer) => this.#receive(message));
    this.#socket.on("unexpected-response", (_request, response) => this.#readProblem(endpoint, response));
    this.#socket.on("error", (error: NodeJS.ErrnoException) => {
      this.refused = error.syscall === "connect";
      this.close(explain(endpoint, error));
    });
    this.#socket.on("close", (status, reason) =>
      this.close(new Error(`the connection closed with status ${status} ${reason.toString()}`.trim())),
    );
  }

  /** Sends HELLO, and notes the answer. It rejects if the member cannot be used. */
  async hello(timeoutMs: number): Promise<void> {
    const answer = await this.ask({ kind: Kind.HELLO, client: CLIENT }, timeoutMs);
    if (answer?.kind === Kind.ERROR) this.close(memberError("the member rejects the client", answer));
    if (!answer || !this.open) throw await this.closed;
    this.#maxFrame = answer.maxFrame ?? MIN_FRAME_BYTES;
    this.#maxInFlight = answer.maxInFlight ?? Infinity;
    this.served = false;
    this.cluster = answer.cluster;
    this.alone = (answer.endpoints?.length ?? 0) <= 1;
  }

  /** The connection is open, and no answer to sendUrgent is overdue. */
  get responsive(): boolean {
    return this.open && !this.#overdue;
  }

  /** Resolves with the reason when responsive is false. Only one caller may wait at a time. */
  async unresponsive(): Promise<Error> {
    if (this.responsive) await new Promise<void>((resolve) => (this.#onUnresponsive = resolve));
    return this.open ? new Error("no answer") : this.closed;
  }

  /** Reports whether the member accepts another request, and still a keepalive. */
  get hasRoom(): boolean {
    return this.#inFlight.size < Math.max(this.#maxInFlight - 1, 1);
  }

  /** The size of the largest request that the member accepts, in bytes. */
  get maxFrame(): number {
    return this.#maxFrame;
  }

  /** The send time of the oldest request that the member has not reacted to. */
  get oldestSentAt(): number {
    return this.#inFlight.values().next().value ?? Infinity;
  }

  /** Sends a request, and returns its id. The requests of one turn of the event loop share a message. */
  send(request: Frame, listener: Listener): number {
    const id = (request.id = ++this.#lastId);
    const size = this.#write(request);
    this.#listeners.set(id, listener);
    this.#inFlight.set(id, now());
    if (request.kind === Kind.OBSERVE) this.#subscriptions.add(id);
    if (size > this.#maxFrame) {
      // The member would close the stream, and the next one as well.
      const message = `the request has ${size} bytes, but the member accepts ${this.#maxFrame}; shorten its name and texts`;
      setImmediate(() => this.#dispatch({ kind: Kind.ERROR, id, code: "body_too_large", message }));
    }
    return id;
  }

  /** Like send, but writes at once, and calls onOverdue if the answer takes longer than timeoutMs. */
  sendUrgent(request: Frame, timeoutMs: number, listener: Listener, onOverdue: () => void): void {
    const id = this.send(request, (answer) => {
      clearTimeout(timer);
      this.#overdue = false;
      listener(answer);
    });
    this.#flush();
    const expire = () => {
      if (!this.#listeners.has(id)) return;
      this.#overdue = true;
      onOverdue();
      this.#onUnresponsive?.();
    };
    // After a blocked event loop, timers run before sockets are read. The answer may be there already.
    const timer = setTimeout(() => setImmediate(expire), timeoutMs).unref();
  }

  /** Like sendUrgent, but returns the answer, or undefined if the connection closes first. The timeout closes it. */
  ask(request: Frame, timeoutMs: number): Promise<Frame | undefined> {
    return new Promise((resolve) => {
      this.sendUrgent(request, timeoutMs, resolve, () => this.close(new Error("no answer")));
      void this.closed.then(() => resolve(undefined));
    });
  }

  /** Asks the member to end a waiting request. That request still gets an answer. */
  cancel(id: number): void {
    this.#write({ kind: Kind.CANCEL, target: id });
  }

  /** Ends a subscription. Its listener is not called again. */
  unsubscribe(id: number): void {
    this.#listeners.delete(id);
    this.#subscriptions.delete(id);
    // UNSUBSCRIBE could overtake an unanswered request. The subscription's next push then calls this method again.
    if (!this.#inFlight.has(id)) this.send({ kind: Kind.UNSUBSCRIBE, target: id }, () => undefined);
  }

  /** Drops the connection without waiting for the member. */
  close(reason = new Error("the client closed the connection")): void {
    if (!this.open) return;
    this.open = false;
    this.#listeners.clear();
    this.#socket.terminate();
    this.#resolveClosed(reason);
    this.#onUnresponsive?.();
  }

  // detach lets the process exit while the socket is open.
  #detach(socket: Socket, connectMs?: number): void {
    socket.unref();
    if (connectMs === undefined) return;
    const expire = () => socket.connecting && this.close(new Error("no answer"));
    setTimeout(() => setImmediate(expire), connectMs).unref(); // see sendUrgent
  }

  // write queues a frame, unless it is too large for the member. It returns the frame's size in bytes.
  #write(frame: Frame): number {
    const queued = this.#outbox.length;
    const size = this.#outbox.add(frame, this.#maxFrame);
    if (this.#outbox.length > this.#maxFrame) this.#flush(queued);
    if (queued === 0) setImmediate(() => this.#flush());
    return size;
  }

  #flush(length = this.#outbox.length): void {
    if (length > 0 && this.#socket.readyState === WebSocket.OPEN) this.#socket.send(this.#outbox.take(length));
  }

  #receive(message: Buffer): void {
    let frames: Frame[];
    try {
      frames = decode(message);
    } catch (error) {
      this.close(new Error(`invalid message from the member: ${(error as Error).message}`));
      return;
    }
    for (const frame of frames) this.#dispatch(frame);
  }

  // Listeners are called synchronously. Code after an await would register a hold only after the next frame, which can
  // report the hold's loss.
  #dispatch(frame: Frame): void {
    if (!this.open) return;
    const { kind, id = 0 } = frame;
    if (kind === Kind.OK || kind === Kind.ERROR || kind === Kind.WAITING) {
      const listener = this.#listeners.get(id);
      if (kind === Kind.OK) this.served = true;
      if (kind === Kind.ERROR) this.#subscriptions.delete(id);
      if (kind !== Kind.WAITING && !this.#subscriptions.has(id)) this.#listeners.delete(id);
      this.#inFlight.delete(id);
      listener?.(frame);
    } else if (kind === Kind.LEADERSHIP) {
      const listener = this.#listeners.get(id);
      if (listener) listener(frame);
      else this.unsubscribe(id);
    } else if (kind === Kind.GOING) {
      this.close(new Error("the member is stopping, or no longer accepts the credentials"));
    } else {
      this.onPush?.(frame);
    }
  }

  #readProblem(endpoint: Endpoint, response: IncomingMessage): void {
    let body = "";
    const finish = () => this.close(explainResponse(endpoint, response.statusCode ?? 0, body));
    response.setEncoding("utf8").on("end", finish).on("error", finish);
    response.on("data", (text: string) => {
      body += text;
      if (body.length > MAX_PROBLEM_LENGTH) finish();
    });
  }
}

// route returns the socket options that connect to this address alone. The certificate must still match the host.
function route({ host, socketPath }: Endpoint, address: string): object {
  if (socketPath) return { createConnection: () => connect(socketPath) };
  if (isIP(host)) return {};
  const family = isIP(address);
  const lookup: LookupFunction = (_host, { all }, done) =>
    setImmediate(() => done(null, all ? [{ address, family }] : address, family));
  return { lookup, autoSelectFamily: false, servername: host.replace(/\.$/, "") }; // TLS allows no final dot
}

function explainResponse(endpoint: Endpoint, status: number, body: string): Error {
  if (body.includes("HTTP request to an HTTPS server"))
    return new Error(`the member speaks HTTPS; write ${endpoint.name.replace("http:", "https:")}`);
  if (status === 426)
    return new Error("a proxy has dropped the WebSocket's headers; let it pass on Upgrade and Connection");
  try {
    const { code, detail, fix } = JSON.parse(body) as Record<string, string | undefined>;
    if (typeof code === "string") return memberError("the member rejects the client", { code, message: detail, fix });
  } catch {
    // Another server has answered.
  }
  if (status > 501) return new Error(`HTTP status ${status}; check that the proxy reaches a member's --http-listen`);
  return new Error(
    `HTTP status ${status}; if a proxy is in between, let it pass WebSockets; otherwise check that this is the address of a member's --http-listen`,
  );
}

function explain(endpoint: Endpoint, error: NodeJS.ErrnoException): Error {
  const { code = "", message } = error;
  if (/alert.*(certificate|unknown ca)/.test(message)) {
    return new UnauthenticatedError(
      `the member rejects the client's certificate, or requires one (${code}); check certFile and keyFile`,
    );
  }
  if (message.includes("wrong version number"))
    return new Error(`the member does not speak HTTPS; write ${endpoint.name.replace("https:", "http:")}`);
  if (/SELF_SIGNED|UNABLE_TO_(VERIFY|GET_ISSUER)/.test(code))
    return new Error(`${message}; name the members' authority in caFile or LOCKKEEPER_CA_FILE`);
  if (code === "ECONNREFUSED")
    return new Error("connection refused; check the port, or start a member with 'lockkeeper serve'");
  return error;
}
