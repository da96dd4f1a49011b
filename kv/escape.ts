/**
 * Bytes as text that a person can read and that is safe to show: what is printable UTF-8 as it is,
 * everything else as `\xNN`, and a backslash as `\\`.
 *
 * @module
 */
import { codecs } from "./codec.ts";
import { EncodingError } from "./errors.ts";

export { escapeBytes } from "../_internal/bytes/escape_bytes.ts";

/**
 * The bytes that a text stands for. Throws `EncodingError` for a backslash before anything else.
 *
 * @internal
 */
export function unescapeBytes(text: string): Uint8Array<ArrayBuffer> {
  const plain = codecs.utf8.encode(text);
  const bytes = new Uint8Array(plain.length);
  let length = 0;
  for (let i = 0; i < plain.length; i++) {
    if (plain[i] !== 0x5c) {
      bytes[length++] = plain[i]!;
      continue;
    }
    const next = plain[++i];
    if (next === 0x5c) {
      bytes[length++] = 0x5c;
      continue;
    }
    const digits = String.fromCharCode(...plain.subarray(i + 1, i + 3));
    if (next !== 0x78 || !/^[0-9a-fA-F]{2}$/.test(digits)) {
      throw new EncodingError("escape", "behind a backslash stands another, or x and two digits");
    }
    bytes[length++] = parseInt(digits, 16);
    i += 2;
  }
  return bytes.slice(0, length);
}
