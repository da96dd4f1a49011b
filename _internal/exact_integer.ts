/** Integers beyond the safe range of a double, for every reader of JSON. */

/** Longest integer that becomes a `bigint`, in digits. */
export const MAX_BIGINT_DIGITS = 100_000;

const INTEGER = /^[+-]?(?:0[xX][0-9a-fA-F]+|[0-9]+)$/;

/** Whether a number may have lost digits of an integer. */
export function isUnsafe(number: number): boolean {
  return number > Number.MAX_SAFE_INTEGER || number < Number.MIN_SAFE_INTEGER;
}

/**
 * Returns `number`, the nearest double of `source`, or a `bigint` for an integer that the double does
 * not hold or would print with other digits. Returns `undefined` for an integer that is too long.
 */
export function exactValue(source: string, number: number): number | bigint | undefined {
  if (!INTEGER.test(source)) return number;
  if (source.length > MAX_BIGINT_DIGITS) return undefined;

  const magnitude = BigInt(source.replace(/^[+-]/, ""));
  const exact = source.startsWith("-") ? -magnitude : magnitude;
  const isHeld = Number.isFinite(number) && BigInt(number) === exact;
  return isHeld && String(number) === String(exact) ? number : exact;
}
