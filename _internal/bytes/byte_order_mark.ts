/** The UTF-16 that a byte order mark names; the mark of UTF-32 begins like one of them. */
export function wideEncoding(bytes: Uint8Array): "utf-16le" | "utf-16be" | undefined {
  const [a, b, c, d] = bytes;
  if (a === 0xff && b === 0xfe) {
    return c === 0 && d === 0 && bytes.length >= 4 ? undefined : "utf-16le";
  }
  return a === 0xfe && b === 0xff ? "utf-16be" : undefined;
}

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark. Unlike `decodeText()`, it does not guess the
 * encoding of other bytes, which makes it small enough for a client's certificates and passwords.
 *
 * @throws {TypeError} If the bytes are in neither encoding.
 */
export function decodeUnicode(bytes: Uint8Array, name = "the text"): string {
  try {
    return new TextDecoder(wideEncoding(bytes), { fatal: true }).decode(bytes);
  } catch (cause) {
    throw new TypeError(`Cannot read ${name}: it is not UTF-8 text`, { cause });
  }
}
