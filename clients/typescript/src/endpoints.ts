import { isIPv4, isIPv6 } from "node:net";

/** The address of a member. */
export interface Endpoint {
  /** For messages: "http://host:port", "https://host:port" or "unix:PATH". */
  readonly name: string;
  /** The stream's URL. */
  readonly url: string;
  /** The host name or IP address in url, without brackets. */
  readonly host: string;
  readonly socketPath?: string;
  /** The connection is encrypted, or stays on this machine. */
  readonly mayGetSecret: boolean;
}

/**
 * Parses endpoints, each of which may be a list with commas. setting names their source in errors. With a secret, an
 * unencrypted endpoint on another machine is valid only if it is also listed with https://.
 */
export function parseEndpoints(setting: string, given: string | readonly string[], withSecret: boolean): Endpoint[] {
  const texts = [given]
    .flat()
    .flatMap((list) => list.split(","))
    .map((text) => text.trim())
    .filter(Boolean);
  const endpoints = new Map(
    texts.map((text) => parseEndpoint(setting, text)).map((endpoint) => [endpoint.name, endpoint]),
  );
  if (endpoints.size === 0)
    throw new TypeError(`${setting} is empty; write at least one member, such as 127.0.0.1:7070`);
  for (const { name, mayGetSecret } of endpoints.values()) {
    const encrypted = name.replace("http:", "https:");
    if (withSecret && !mayGetSecret && !endpoints.has(encrypted)) {
      throw new TypeError(
        `${setting}: ${name} would get the secret unencrypted; write ${encrypted}, or leave out the secret file`,
      );
    }
  }
  return [...endpoints.values()];
}

function parseEndpoint(setting: string, text: string): Endpoint {
  const invalid = (problem: string) => new TypeError(`${setting}: ${JSON.stringify(text)} ${problem}`);
  if (text.startsWith("unix:")) {
    if (text === "unix:") throw invalid("has no path; write unix:PATH");
    const socketPath = text.slice("unix:".length);
    return { name: text, url: "ws://localhost/v1/stream", host: "localhost", socketPath, mayGetSecret: true };
  }
  if (text.includes("@"))
    throw new TypeError(`${setting}: an endpoint contains a user or a password; remove it, and name a secret file`);
  const [, givenScheme = "http", address = ""] = /^(?:(.*?):\/\/)?(.*?)\/*$/s.exec(text) ?? [];
  const scheme = givenScheme.toLowerCase();
  if (scheme !== "http" && scheme !== "https")
    throw invalid("has an unknown scheme; write http://host:port or https://host:port");
  if (isIPv6(address)) throw invalid("is an IPv6 address without brackets; write it as in [::1]:7070");
  if (/[/?#\\]/.test(address)) throw invalid("contains more than a host and a port; write host:port");
  const name = `${scheme}://${address.replace(/^:(?=\d)/, "127.0.0.1:")}`;
  const url = URL.canParse(name) ? new URL(name) : undefined;
  if (!url || url.port === "0")
    throw invalid("is not the address of a member; write host:port, with a port from 1 to 65535");
  const host = url.hostname.replace(/^\[(.*)\]$/, "$1");
  const loopback = host === "localhost" || host === "::1" || (isIPv4(host) && host.startsWith("127."));
  const mayGetSecret = scheme === "https" || loopback;
  return { name, url: `${url.origin.replace("http", "ws")}/v1/stream`, host, mayGetSecret };
}
