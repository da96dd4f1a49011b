/** The values of `long` fields, which have 64 bits. */

/** An integer in its one form: a number if it is safe, and otherwise a bigint. They compare exactly. */
export type Long = number | bigint;

/** No `long` is further from zero, with or without a sign. */
const MAX_MAGNITUDE = 2 ** 64;
const DECIMAL = /^\s*([-+]?)(\d*)\.?(\d*)(?:e([-+]?\d+))?\s*$/i;

/** The least and the greatest value of a `long`. */
export function longBounds(unsigned: boolean | undefined): readonly [Long, Long] {
  return unsigned ? UNSIGNED_BOUNDS : SIGNED_BOUNDS;
}

const SIGNED_BOUNDS = [-(2n ** 63n), 2n ** 63n - 1n] as const;
const UNSIGNED_BOUNDS = [0, 2n ** 64n - 1n] as const;

export function toLong(integer: bigint): Long {
  const number = Number(integer);
  return Number.isSafeInteger(number) ? number : integer;
}

/** Tells whether a double stands for several values that a `long` may have. */
export function isRounded(nearest: number): boolean {
  const magnitude = Math.abs(nearest);
  return magnitude > Number.MAX_SAFE_INTEGER && magnitude <= MAX_MAGNITUDE;
}

/** Returns the integers on both sides of a decimal number that {@linkcode isRounded}, or that integer twice. */
export function integersAround(text: string): [floor: Long, ceiling: Long] {
  const [, sign, whole = "", fraction = "", exponent = 0] = DECIMAL.exec(text)!;
  const point = whole.length + Number(exponent);
  const digits = (whole + fraction).padEnd(point, "0");
  const inner = BigInt(digits.slice(0, point));
  const outer = /[1-9]/.test(digits.slice(point)) ? inner + 1n : inner;
  return sign === "-" ? [toLong(-outer), toLong(-inner)] : [toLong(inner), toLong(outer)];
}

/** The distance of a value from the nearest double, which is at most 1,024. */
export function remainderOf(value: Long): number {
  return typeof value === "number" ? 0 : Number(value - BigInt(Number(value)));
}

/** The inverse of `Number()` and {@linkcode remainderOf}. */
export function joinLong(nearest: number, remainder: number): Long {
  return isRounded(nearest) ? BigInt(nearest) + BigInt(remainder) : nearest;
}

export function compareLongs(a: Long, b: Long): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** The closest other number in a direction. */
export function beside(number: Long, direction: 1 | -1): Long {
  if (typeof number === "bigint") return toLong(number + BigInt(direction));
  if (number === 0) return direction * Number.MIN_VALUE;
  if (number === direction * Infinity) return number;
  const float = Float64Array.of(number);
  new BigInt64Array(float.buffer)[0]! += BigInt(direction * Math.sign(number));
  return float[0]!;
}
