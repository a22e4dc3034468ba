import type { Addresses } from "./addresses.js";
import { Connection } from "./connection.js";
import type { Identity } from "./credentials.js";
import type { Endpoint } from "./endpoints.js";

/** An Attempt connects to the next address of an endpoint. It passes over addresses that refuse the connection. */
export class Attempt {
  readonly #addresses: Addresses;
  #connection?: Connection;
  #abandoned = false;

  readonly endpoint: Endpoint;

  constructor(endpoint: Endpoint, addresses: Addresses) {
    this.endpoint = endpoint;
    this.#addresses = addresses;
  }

  /** Returns a connection whose HELLO is answered, with its cluster. The lookup and each address have timeoutMs. */
  async connect(identity: Identity, timeoutMs: number): Promise<{ connection: Connection; cluster?: string }> {
    let failure: unknown;
    for (const address of await this.#addresses.inTurn(timeoutMs)) {
      if (this.#abandoned) break;
      this.#addresses.putLast(address);
      const connection = new Connection(this.endpoint, address, identity);
      this.#connection = connection;
      try {
        return { connection, cluster: await connection.hello(timeoutMs) };
      } catch (error) {
        failure = error;
        if (!connection.refused) break;
      }
    }
    throw failure;
  }

  /** Closes the connection, and makes no other. */
  abandon(): void {
    this.#abandoned = true;
    this.#connection?.close();
  }
}
