/** The steps of Signature Version 4 that a client and a server share (IAM User Guide, "Create a signed request"). */
import { Buffer } from "node:buffer";
import { createHash, createHmac } from "node:crypto";

export const ALGORITHM = "AWS4-HMAC-SHA256";
export const UNSIGNED_PAYLOAD = "UNSIGNED-PAYLOAD";

const MAX_CACHED_KEYS = 64;
const signingKeys = new Map<string, Buffer>();

/** Percent-encodes all but the unreserved characters of RFC 3986. */
export function encode(text: string): string {
  return encodeURIComponent(text.toWellFormed())
    .replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);
}

/** As {@linkcode encode}, but leaves the slashes. */
export function encodePath(path: string): string {
  return /^[\w/.~-]*$/.test(path) ? path : encode(path).replaceAll("%2F", "/");
}

/** Formats a time as `20130524T000000Z`. */
export function timestampOf(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(/[-:]|\.\d+/g, "");
}

/** Derives the key for a scope, `DATE/REGION/SERVICE/aws4_request`. That costs more than signing. */
function signingKey(secretKey: string, scope: string): Buffer {
  const name = `${scope}\n${secretKey}`;
  let key = signingKeys.get(name);
  if (key !== undefined) return key;

  key = Buffer.from(`AWS4${secretKey}`);
  for (const part of scope.split("/")) key = createHmac("sha256", key).update(part).digest();
  if (signingKeys.size >= MAX_CACHED_KEYS) signingKeys.clear();
  signingKeys.set(name, key);
  return key;
}

/** Returns the signature of a text, in hexadecimal. */
export function sign(secretKey: string, scope: string, text: string): string {
  return createHmac("sha256", signingKey(secretKey, scope)).update(text).digest("hex");
}

/** The parts of a request that its signature covers. */
export interface SignedParts {
  readonly method: string;
  /** Percent-encoded. */
  readonly path: string;
  readonly query: readonly (readonly [name: string, value: string])[];
  /** Sorted by their names, which are in lower case. Values have a character for each byte. */
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly payloadHash: string;
}

function compare(left: string, right: string): number {
  return left < right ? -1 : Number(left > right);
}

export function canonicalRequest(parts: SignedParts): string {
  const query = parts.query.map(([name, value]) => [encode(name), encode(value)] as const)
    .sort((left, right) => compare(left[0], right[0]) || compare(left[1], right[1]))
    .map(([name, value]) => `${name}=${value}`).join("&");

  let lines = "";
  for (const [name, value] of parts.headers) lines += `${name}:${value.replace(/[ \t]+/g, " ")}\n`;
  const names = parts.headers.map(([name]) => name).join(";");
  return `${parts.method}\n${parts.path}\n${query}\n${lines}\n${names}\n${parts.payloadHash}`;
}

export function stringToSign(
  timestamp: string,
  scope: string,
  canonical: string,
  encoding: "latin1" | "utf8" = "latin1",
): string {
  const hash = createHash("sha256").update(Buffer.from(canonical, encoding)).digest("hex");
  return `${ALGORITHM}\n${timestamp}\n${scope}\n${hash}`;
}
