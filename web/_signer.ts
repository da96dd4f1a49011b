import { refuseUnexpanded } from "../_internal/net/literal_secret.ts";
import { concat } from "@std/bytes";
import { builtIn } from "../_internal/built_in.ts";
import { decodeBase64Loosely, toBase64Url } from "../_internal/bytes/base64.ts";
import { digestOf, isSameDigest } from "../_internal/net/secret.ts";

const BLOCK_BYTES = 64;
const INNER_PAD = 0x36;
const OUTER_PAD = 0x5c;

/** Signs texts, and knows texts that were signed with one of several keys. */
export class Signer {
  readonly #keys: readonly string[];

  /**
   * The first key signs; all of them verify, so keys can be changed while old cookies live.
   *
   * @throws {TypeError} If there is no key, or one is shorter than 16 characters or names a variable.
   */
  constructor(owner: string, keys: readonly string[]) {
    if (!Array.isArray(keys) || keys.length === 0) {
      throw new TypeError(`Cannot use ${owner}: there is no key`);
    }
    for (const key of keys) {
      refuseUnexpanded(`a key of ${owner}`, key);
      if (typeof key === "string" && key.length >= 16) continue;
      throw new TypeError(`Cannot use ${owner}: a key is missing or has less than 16 characters`);
    }
    this.#keys = keys;
  }

  /** The text with its signature; `purpose` keeps it from being used for something else. */
  sign(purpose: string, text: string): string {
    return `${text}.${toBase64Url(mac(this.#keys[0]!, purpose, text))}`;
  }

  /** The text that was signed; `undefined` if the signature is invalid. */
  verify(purpose: string, signed: string): string | undefined {
    const dot = signed.lastIndexOf(".");
    if (dot < 0) return undefined;
    const text = signed.slice(0, dot);
    const given = decodeBase64Loosely(signed.slice(dot + 1));
    let isValid = false;
    for (const key of this.#keys) {
      isValid = isSameDigest(given, mac(key, purpose, text)) || isValid;
    }
    return isValid ? text : undefined;
  }
}

let nodeCrypto: typeof import("node:crypto") | undefined;

function mac(key: string, purpose: string, text: string): Uint8Array {
  const message = `${purpose.length}:${purpose}${text}`;
  nodeCrypto ??= builtIn("node:crypto");
  return nodeCrypto?.createHmac("sha256", key).update(message).digest() ?? hmac(key, message);
}

/** HMAC-SHA-256 (RFC 2104). That of Web Crypto is asynchronous, and `c.cookie()` is not. */
function hmac(key: string, message: string): Uint8Array {
  const encoder = new TextEncoder();
  const bytes = encoder.encode(key);
  const block = new Uint8Array(BLOCK_BYTES);
  block.set(bytes.length > BLOCK_BYTES ? digestOf(bytes) : bytes);

  const inner = digestOf(concat([block.map((byte) => byte ^ INNER_PAD), encoder.encode(message)]));
  return digestOf(concat([block.map((byte) => byte ^ OUTER_PAD), inner]));
}
