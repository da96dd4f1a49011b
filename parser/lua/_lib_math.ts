/** The functions of `math`. */
import { checkInteger, checkNumber } from "./_arguments.ts";
import { raise } from "./_errors.ts";
import { type LuaFunction, power } from "./_operators.ts";

/** A source of random numbers. */
export interface RandomSource {
  /** Starts the sequence of a seed. */
  seed(value: number): void;
  /** The next number, from 0 up to and without 1. */
  next(): number;
}

/** The generator of `drand48`, which Redis' scripts use: the same numbers for the same seed. */
export class Drand48 implements RandomSource {
  #state = 0x1234_abcd_330en;

  seed(value: number): void {
    this.#state = (BigInt.asUintN(32, BigInt(Math.trunc(value) || 0)) << 16n) | 0x330en;
  }

  next(): number {
    this.#state = BigInt.asUintN(48, this.#state * 0x5deece66dn + 0xbn);
    // 31 bits, scaled as Redis does it.
    const most = 2 ** 31 - 1;
    return Number(this.#state >> 17n) % most / most;
  }
}

/** The functions of one number that JavaScript's `Math` has under the same name. */
const SHARED_FUNCTIONS = [
  "abs",
  "acos",
  "asin",
  "atan",
  "ceil",
  "cos",
  "cosh",
  "exp",
  "floor",
  "sin",
  "sinh",
  "sqrt",
  "tan",
  "tanh",
] as const;

/** The functions by name. */
export function mathLibrary(random: RandomSource): Record<string, unknown> {
  const one = (name: string, calculate: (x: number) => number): LuaFunction => (x) =>
    calculate(checkNumber(x, 1, name));
  const two = (name: string, calculate: (x: number, y: number) => number): LuaFunction => (x, y) =>
    calculate(checkNumber(x, 1, name), checkNumber(y, 2, name));
  const extreme =
    (name: string, better: (x: number, y: number) => boolean): LuaFunction => (...args) => {
      let best = checkNumber(args[0], 1, name);
      for (let i = 1; i < args.length; i++) {
        const value = checkNumber(args[i], i + 1, name);
        if (better(value, best)) best = value;
      }
      return best;
    };
  const library: Record<string, unknown> = {
    pi: Math.PI,
    huge: Infinity,
    log: one("log", Math.log),
    log10: one("log10", Math.log10),
    atan2: two("atan2", Math.atan2),
    pow: two("pow", power),
    fmod: two("fmod", (x, y) => x % y),
    deg: one("deg", (x) => x / (Math.PI / 180)),
    rad: one("rad", (x) => x * (Math.PI / 180)),
    ldexp: two(
      "ldexp",
      (x, y) => y > 1000 ? x * 2 ** 1000 * 2 ** (y - 1000) : x * 2 ** Math.trunc(y),
    ),
    frexp: (x: unknown) => splitNumber(checkNumber(x, 1, "frexp")),
    modf: (x: unknown) => {
      const value = checkNumber(x, 1, "modf");
      const whole = Math.trunc(value);
      return [whole, Number.isFinite(value) ? value - whole : value === value ? 0 : value];
    },
    max: extreme("max", (x, y) => x > y),
    min: extreme("min", (x, y) => x < y),
    random: (...args: unknown[]) => {
      const value = random.next();
      if (args.length === 0) return value;
      const first = checkInteger(args[0], 1, "random");
      if (args.length === 1) {
        if (first < 1) raise("bad argument #1 to 'random' (interval is empty)");
        return Math.floor(value * first) + 1;
      }
      if (args.length > 2) raise("wrong number of arguments");
      const last = checkInteger(args[1], 2, "random");
      if (first > last) raise("bad argument #2 to 'random' (interval is empty)");
      return Math.floor(value * (last - first + 1)) + first;
    },
    randomseed: (seed: unknown) => {
      random.seed(checkNumber(seed, 1, "randomseed"));
      return [];
    },
  };
  for (const name of SHARED_FUNCTIONS) library[name] = one(name, Math[name as "abs"]);
  library.mod = library.fmod;
  return library;
}

/** A number as a fraction from 0.5 up to 1 and a power of two. */
function splitNumber(value: number): [number, number] {
  if (value === 0 || !Number.isFinite(value)) return [value, 0];
  // Tiny numbers are scaled first, since their logarithm is not exact.
  const scale = Math.abs(value) < 2 ** -1000 ? 2 ** 100 : 1;
  let exponent = Math.floor(Math.log2(Math.abs(value * scale))) + 1;
  let fraction = value * scale / 2 ** (exponent - 1) / 2;
  if (Math.abs(fraction) >= 1) {
    fraction /= 2;
    exponent++;
  } else if (Math.abs(fraction) < 0.5) {
    fraction *= 2;
    exponent--;
  }
  return [fraction, exponent - Math.log2(scale)];
}
