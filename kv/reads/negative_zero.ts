/** The codecs `number` and `tuple` keep -0 apart from 0, as a value needs. As keys, they are one. */

const NUMBER_BYTES = 8;

/** Whether a number is -0, or a tuple holds it. The codec has checked the tuple's depth. */
export function hasNegativeZero(key: unknown): boolean {
  return Array.isArray(key) ? key.some(hasNegativeZero) : Object.is(key, -0);
}

/** Returns a number or a tuple with 0 for each -0. */
export function withPlainZero(key: unknown): unknown {
  if (Array.isArray(key)) return key.map(withPlainZero);
  return key === 0 ? 0 : key;
}

/** Returns the bytes of a key up to the end of its first -0, given those of its twin with 0. */
export function throughNegativeZero(signed: Uint8Array, plain: Uint8Array): Uint8Array {
  return signed.subarray(0, signed.findIndex((byte, at) => byte !== plain[at]) + NUMBER_BYTES);
}
