/** Integers of any size that cost no allocation while they are small. */

/** A `number` (never -0) if it is a safe integer, otherwise a `bigint`. */
export type Exact = number | bigint;

const SAFE = Number.MAX_SAFE_INTEGER;
const BIG_SAFE = BigInt(SAFE);
const POWERS = Array.from({ length: 64 }, (_, exponent) => of(10n ** BigInt(exponent)));

export function of(value: bigint): Exact {
  return value <= BIG_SAFE && value >= -BIG_SAFE ? Number(value) : value;
}

/** Reads decimal digits with an optional sign. */
export function parse(digits: string): Exact {
  return digits.length < 16 ? Number(digits) + 0 : of(BigInt(digits));
}

export function add(a: Exact, b: Exact): Exact {
  if (typeof a === "number" && typeof b === "number") {
    const sum = a + b;
    if (sum <= SAFE && sum >= -SAFE) return sum;
  }
  return of(BigInt(a) + BigInt(b));
}

export function negate(a: Exact): Exact {
  return typeof a === "number" ? 0 - a : -a;
}

export function abs(a: Exact): Exact {
  return a < 0 ? -a : a;
}

export function subtract(a: Exact, b: Exact): Exact {
  return add(a, negate(b));
}

export function multiply(a: Exact, b: Exact): Exact {
  if (typeof a === "number" && typeof b === "number") {
    const product = a * b;
    if (product <= SAFE && product >= -SAFE) return product + 0;
  }
  return of(BigInt(a) * BigInt(b));
}

/** Divides, truncating towards zero. */
export function divide(a: Exact, b: Exact): Exact {
  if (typeof a === "number" && typeof b === "number") return (a - a % b) / b + 0;
  return of(BigInt(a) / BigInt(b));
}

export function remainder(a: Exact, b: Exact): Exact {
  if (typeof a === "number" && typeof b === "number") return a % b + 0;
  return of(BigInt(a) % BigInt(b));
}

/** Divides by a positive number, rounding down. */
export function divideFloor(a: Exact, b: Exact): Exact {
  return remainder(a, b) < 0 ? add(divide(a, b), -1) : divide(a, b);
}

/** Divides, rounding halves away from zero. */
export function divideRounded(a: Exact, b: Exact): Exact {
  const quotient = divide(a, b);
  if (multiply(abs(remainder(a, b)), 2) < abs(b)) return quotient;
  return add(quotient, (a < 0) === (b < 0) ? 1 : -1);
}

export function gcd(a: Exact, b: Exact): Exact {
  while (b !== 0) [a, b] = [b, remainder(a, b)];
  return abs(a);
}

export function powerOfTen(exponent: number): Exact {
  return POWERS[exponent] ?? 10n ** BigInt(exponent);
}

export function compare(a: Exact, b: Exact): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

export function fitsInt32(value: Exact): value is number {
  return value >= -0x80000000 && value <= 0x7fffffff;
}

export function fitsInt64(value: Exact): boolean {
  return typeof value === "number" || BigInt.asIntN(64, value) === value;
}

/** Rounds halves to the even neighbour. */
export function roundEven(value: number): number {
  const rounded = Math.round(value);
  return rounded - value === 0.5 && rounded % 2 !== 0 ? rounded - 1 : rounded;
}

/** The integer nearest to a finite float. */
export function nearest(value: number): Exact {
  return Math.abs(value) <= SAFE ? roundEven(value) + 0 : BigInt(value);
}

export function lcm(a: Exact, b: Exact): Exact {
  return a === 0 ? 0 : abs(multiply(divide(a, gcd(a, b)), b));
}
