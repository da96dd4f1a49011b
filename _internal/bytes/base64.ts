/** Base64 as tokens and keys have it. */

/** Encodes bytes, or a text as UTF-8, in the alphabet for URLs and without padding. */
export function toBase64Url(data: string | Uint8Array): string {
  // `TextEncoder` takes several times as long as `Buffer`.
  if (globalThis.Buffer !== undefined) return globalThis.Buffer.from(data).toString("base64url");
  const bytes = typeof data === "string" ? new TextEncoder().encode(data) : data;
  return bytes.toBase64({ alphabet: "base64url", omitPadding: true });
}

/** Decodes either alphabet as `Buffer` does: it skips other characters, and never throws. */
export function decodeBase64Loosely(text: string): Uint8Array<ArrayBuffer> {
  if (globalThis.Buffer !== undefined) {
    return new Uint8Array(globalThis.Buffer.from(text, "base64"));
  }
  const digits = text.replace(/=.*|[^\w+/-]/gs, "").replaceAll("-", "+").replaceAll("_", "/");
  // `Uint8Array.fromBase64()` would add its stand-in for Node.js to a bundle.
  const binary = atob(digits.length % 4 === 1 ? digits.slice(0, -1) : digits);
  return Uint8Array.from(binary, (character) => character.charCodeAt(0));
}

/** The same without a copy, for bytes that are read at once: their buffer may hold other data. */
export function viewBase64Loosely(text: string): Uint8Array {
  return globalThis.Buffer?.from(text, "base64") ?? decodeBase64Loosely(text);
}
