import { refuseUnexpanded } from "../_internal/net/literal_secret.ts";
import { toBase64Url, viewBase64Loosely } from "../_internal/bytes/base64.ts";
import { isSameDigest, nodeCrypto } from "../_internal/bytes/same_digest.ts";
import { hashPrefix, sha256 } from "../_internal/bytes/sha256.ts";
import { getOrInsert } from "../_internal/get_or_insert.ts";

const BLOCK_BYTES = 64;
const INNER_PAD = 0x36;
const OUTER_PAD = 0x5c;
/** Beyond this, the faster hashing of `node:crypto` makes up for the cost of calling it. */
const MAX_SHORT_LENGTH = 512;

/** Signs texts, and knows texts that were signed with one of several keys. */
export class Signer {
  readonly #keys: readonly string[];
  /** The hashed inner and outer pad of each key. */
  readonly #pads = new Map<string, Int32Array[]>();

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
    return `${text}.${toBase64Url(this.#mac(this.#keys[0]!, purpose, text))}`;
  }

  /** The text that was signed; `undefined` if the signature is invalid. */
  verify(purpose: string, signed: string): string | undefined {
    const dot = signed.lastIndexOf(".");
    if (dot < 0) return undefined;
    const text = signed.slice(0, dot);
    const given = viewBase64Loosely(signed.slice(dot + 1));
    let isValid = false;
    for (const key of this.#keys) {
      isValid = isSameDigest(given, this.#mac(key, purpose, text)) || isValid;
    }
    return isValid ? text : undefined;
  }

  /** HMAC-SHA-256 (RFC 2104). That of Web Crypto is asynchronous, and `c.cookie()` is not. */
  #mac(key: string, purpose: string, text: string): Uint8Array {
    const message = `${purpose.length}:${purpose}${text}`;
    const native = message.length > MAX_SHORT_LENGTH ? nodeCrypto() : undefined;
    if (native !== undefined) return native.createHmac("sha256", key).update(message).digest();

    const [inner, outer] = getOrInsert(this.#pads, key, () => hashPads(key));
    return sha256(sha256(encode(message), inner), outer);
  }
}

/** `TextEncoder` takes several times as long as `Buffer`. */
function encode(text: string): Uint8Array {
  return globalThis.Buffer?.from(text) ?? new TextEncoder().encode(text);
}

function hashPads(key: string): Int32Array[] {
  // The buffer of a small `Buffer` is shared, and so no place for a key.
  const bytes = new TextEncoder().encode(key);
  const block = new Uint8Array(BLOCK_BYTES);
  block.set(bytes.length > BLOCK_BYTES ? sha256(bytes) : bytes);
  return [INNER_PAD, OUTER_PAD].map((pad) => hashPrefix(block.map((byte) => byte ^ pad)));
}
