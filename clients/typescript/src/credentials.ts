import { X509Certificate } from "node:crypto";
import { existsSync, readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { createSecureContext } from "node:tls";
import { TextDecoder } from "node:util";
import type { ClientOptions } from "./types.js";

const variables = {
  caFile: "LOCKKEEPER_CA_FILE",
  certFile: "LOCKKEEPER_CERT_FILE",
  keyFile: "LOCKKEEPER_KEY_FILE",
  secretFile: "LOCKKEEPER_SECRET_FILE",
} as const;

/** The contents of the files with which a client and the members identify each other. */
export interface Identity {
  readonly tls: { ca?: string; cert?: string; key?: string; allowPartialTrustChain: boolean };
  readonly secret?: string;
}

/** Credentials follows changes of the client's files. Its constructor throws a TypeError if one is unusable. */
export class Credentials {
  readonly #ca?: SettingFile;
  readonly #cert?: SettingFile;
  readonly #key?: SettingFile;
  readonly #secret?: SettingFile;
  #identity: Identity;

  /** Why the files are unusable at present; empty if they are fine. */
  problem = "";

  constructor(options: ClientOptions) {
    [this.#ca, this.#cert, this.#key, this.#secret] = Object.entries(variables).map(([option, variable]) => {
      const given = options[option as keyof typeof variables];
      const path = given ?? process.env[variable];
      return path ? new SettingFile(given === undefined ? variable : option, path) : undefined;
    });
    if (!this.#cert !== !this.#key) {
      throw new TypeError(
        `certFile (${variables.certFile}) and keyFile (${variables.keyFile}) belong together; name both files or none`,
      );
    }
    this.#identity = this.#load();
  }

  get hasSecret(): boolean {
    return this.#secret !== undefined;
  }

  /** Reads the files again. While one is missing or damaged, for example half written, it returns their previous contents. */
  read(): Identity {
    try {
      this.#identity = this.#load();
      this.problem = "";
    } catch (error) {
      this.problem = (error as Error).message;
    }
    return this.#identity;
  }

  #load(): Identity {
    const ca = this.#ca?.read(checkCertificate);
    const cert = this.#cert?.read(checkCertificate);
    const key = this.#key?.read((text) => {
      try {
        createSecureContext({ cert, key: text });
      } catch {
        throw new Error("is not the key of the certificate; name its PEM file, without a passphrase");
      }
    });
    // As in Go, a CA in the file need not be a root. Node.js before 20.18 and 22.9 ignores the option.
    const allowPartialTrustChain = ca !== undefined;
    return { tls: { ca, cert, key, allowPartialTrustChain }, secret: this.#secret?.read(checkSecret) };
  }
}

class SettingFile {
  readonly #setting: string;
  readonly #path: string;
  #text?: string;

  constructor(setting: string, path: string) {
    // Other errors quote the path, and would put a secret into the log.
    if (/^lk_|^eyJ|-----BEGIN/.test(path) && !existsSync(path))
      throw new TypeError(`${setting} must be the name of an existing file, not the file's content`);
    this.#setting = setting;
    this.#path = resolve(path); // the program may change its directory
  }

  /** Returns the file's text. check throws an error that says what is wrong with it, without quoting it. */
  read(check: (text: string) => void): string {
    try {
      // A pipe can be read only once.
      if (this.#text === undefined || statSync(this.#path).isFile()) this.#text = decodeText(readFileSync(this.#path));
      check(this.#text);
      return this.#text;
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      throw new TypeError(
        `${this.#setting}: ${this.#path} ${code ? `cannot be read (${code}); name a readable file` : message}`,
        { cause: error },
      );
    }
  }
}

// decodeText removes what editors add: a byte-order mark and line breaks. PowerShell saves UTF-16.
function decodeText(bytes: Buffer): string {
  const encoding = { fffe: "utf-16le", feff: "utf-16be" }[bytes.toString("hex", 0, 2)];
  // "stream" leaves out an incomplete last character, such as a line break of one byte after UTF-16.
  return new TextDecoder(encoding).decode(bytes, { stream: true }).trim();
}

function checkCertificate(text: string): void {
  try {
    new X509Certificate(text);
  } catch {
    throw new Error("contains no certificate; name a PEM file with BEGIN CERTIFICATE");
  }
}

function checkSecret(text: string): void {
  if (text === "") throw new Error("is empty; write the secret of an account to it");
  if (/[\r\n]/.test(text)) throw new Error("has several lines; leave only the secret in it");
  if (/[^!-~]|["']/.test(text))
    throw new Error(
      "has a character that no secret contains; leave only the secret in it, without spaces and quotation marks",
    );
}
