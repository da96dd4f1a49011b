/** Passwords and tokens: reading them from a request, and comparing them in constant time. */
import { decodeBase64Loosely } from "../bytes/base64.ts";
import { sha256 } from "../bytes/sha256.ts";
import { decodeUtf8Loosely } from "../bytes/utf8.ts";
import { isSameDigest, nodeCrypto } from "../bytes/same_digest.ts";

export { isSameDigest };

/** The value of `WWW-Authenticate` that makes a browser or git ask for the password. */
export const BASIC_CHALLENGE = 'Basic realm="groundwork", charset="UTF-8"';

/** The SHA-256 of a secret: of one length for all, so that comparing reveals nothing of the length. */
export function digestOf(secret: string | Uint8Array): Uint8Array {
  return nodeCrypto()?.createHash("sha256").update(secret).digest() ??
    sha256(typeof secret === "string" ? new TextEncoder().encode(secret) : secret);
}

/** Compares two secrets in a time that reveals neither where they differ nor whether their lengths do. */
export function isSameSecret(a: string | Uint8Array, b: string | Uint8Array): boolean {
  return isSameDigest(digestOf(a), digestOf(b));
}

/** The contents of an `Authorization` field. */
export interface Credentials {
  /** The scheme in lower case: `basic`, `bearer`, `apikey`. */
  readonly scheme: string;
  /** The user of Basic authentication; empty for other schemes. */
  readonly username: string;
  /** The password of Basic authentication, or all that follows another scheme. */
  readonly secret: string;
}

/** Reads an `Authorization` field (RFC 7617, RFC 6750). Returns nothing for one that is malformed. */
export function readAuthorization(field: string | null | undefined): Credentials | undefined {
  const [, word, value] = /^(\w+) +(\S.*)$/.exec(field ?? "") ?? [];
  if (word === undefined || value === undefined) return undefined;
  const scheme = word.toLowerCase();
  if (scheme !== "basic") return { scheme, username: "", secret: value };
  const bytes = decodeBase64Loosely(value);
  const pair = decodeUtf8Loosely(bytes, 0, bytes.length);
  const colon = pair.indexOf(":");
  if (colon < 0) return undefined;
  return { scheme, username: pair.slice(0, colon), secret: pair.slice(colon + 1) };
}

/** The secrets of a server, any one of which lets a client in. Only their digests are kept. */
export class Secrets {
  readonly #digests: readonly Uint8Array[];

  /** Takes the options that hold secrets, set or not. */
  constructor(...secrets: readonly (string | undefined)[]) {
    this.#digests = secrets.filter((secret) => secret !== undefined).map(digestOf);
  }

  /** Whether there is any secret. */
  get isRequired(): boolean {
    return this.#digests.length > 0;
  }

  /** Tells whether a text is one of the secrets. */
  has(text: string): boolean {
    const given = digestOf(text);
    return this.#digests.some((digest) => isSameDigest(digest, given));
  }

  /**
   * Checks an `Authorization` field: `Basic` with any user name, or `Bearer` with the secret itself.
   * Without secrets, every client is let in.
   *
   * @returns The user name, empty if there is none; `undefined` if the secret is missing or wrong.
   */
  authenticate(field: string | null | undefined): string | undefined {
    if (!this.isRequired) return "";
    const given = readAuthorization(field);
    if (given?.scheme !== "basic" && given?.scheme !== "bearer") return undefined;
    return this.has(given.secret) ? given.username : undefined;
  }
}

/** Returns a plain 401 response for a request that has none of the secrets. */
export function passwordRefusal(secrets: Secrets, { headers }: Request): Response | undefined {
  if (secrets.authenticate(headers.get("authorization")) !== undefined) return undefined;
  const init = { status: 401, headers: { "www-authenticate": BASIC_CHALLENGE } };
  return new Response("The password is missing or wrong\n", init);
}
