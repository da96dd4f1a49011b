/** The forms of a `bigint` of any size and of a string that UTF-8 cannot hold, which both binary codecs use. */

/** Returns the bytes of a `bigint` that is not negative, the highest first. */
export function magnitudeBytes(value: bigint): Uint8Array {
  const hex = value.toString(16);
  const even = hex.length % 2 === 0 ? hex : `0${hex}`;
  return Uint8Array.from(even.match(/../g)!, (pair) => parseInt(pair, 16));
}

/** Reads {@linkcode magnitudeBytes}; `undefined` if the runtime has no `bigint` of that size. */
export function magnitudeOf(bytes: Uint8Array): bigint | undefined {
  const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
  try {
    return BigInt(`0x${hex || "0"}`);
  } catch {
    return undefined;
  }
}

/** Reads the JSON of a string with a lone surrogate; `undefined` for any other text. */
export function illFormedString(json: string): string | undefined {
  if (!json.startsWith('"')) return undefined;
  try {
    const text: string = JSON.parse(json);
    return text.isWellFormed() ? undefined : text;
  } catch {
    return undefined;
  }
}
