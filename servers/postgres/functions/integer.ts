/** Integer arithmetic, which fails where it would overflow. */
import { divisionByZero, invalidParameter, outOfRange, raise } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import { folding } from "./accumulators.ts";
import type { Library } from "./library.ts";
import type { Implementation } from "./registry.ts";

export function checkInt2(value: exact.Exact): number {
  return value >= -0x8000 && value <= 0x7fff ? Number(value) | 0 : raise(outOfRange("smallint"));
}

export function checkInt4(value: exact.Exact): number {
  return typeof value === "number" && (value | 0) === value
    ? value | 0
    : raise(outOfRange("integer"));
}

export function checkInt8(value: exact.Exact): exact.Exact {
  return exact.fitsInt64(value) ? value : raise(outOfRange("bigint"));
}

/** The integer types from narrow to wide. */
export const INTEGERS = [
  { type: "int2", sqlName: "smallint", check: checkInt2 },
  { type: "int4", sqlName: "integer", check: checkInt4 },
  { type: "int8", sqlName: "bigint", check: checkInt8 },
] as const;

function nonzero<T>(divisor: T): T {
  return divisor === 0 ? raise(divisionByZero()) : divisor;
}

/** The operator, the suffix of its function's name, and its code for each width. */
const ARITHMETIC: [string, string, ...Implementation[]][] = [
  [
    "+",
    "pl",
    (a, b) => checkInt2(a + b),
    (a, b) => checkInt4(a + b),
    (a, b) => checkInt8(exact.add(a, b)),
  ],
  [
    "-",
    "mi",
    (a, b) => checkInt2(a - b),
    (a, b) => checkInt4(a - b),
    (a, b) => checkInt8(exact.subtract(a, b)),
  ],
  [
    "*",
    "mul",
    (a, b) => checkInt2(a * b),
    (a, b) => checkInt4(a * b),
    (a, b) => checkInt8(exact.multiply(a, b)),
  ],
  [
    "/",
    "div",
    (a, b) => checkInt2(Math.trunc(a / nonzero(b))),
    (a, b) => checkInt4(Math.trunc(a / nonzero(b))),
    (a, b) => checkInt8(exact.divide(a, nonzero(b))),
  ],
];

/** The operator, its name, and code that suits both numbers and bigints. */
export const BITWISE: [string, string, Implementation<exact.Exact>][] = [
  ["&", "and", (a, b) => a & b],
  ["|", "or", (a, b) => a | b],
  ["#", "xor", (a, b) => a ^ b],
];

export function zeroStep(): never {
  throw invalidParameter("step size cannot equal zero");
}

function* series(
  start: exact.Exact,
  stop: exact.Exact,
  step: exact.Exact = 1,
): Iterable<exact.Exact> {
  if (step === 0) zeroStep();
  for (
    let value = start;
    step > 0 ? value <= stop : value >= stop;
    value = exact.add(value, step)
  ) yield value;
}

function defineBitwise(library: Library, type: string): void {
  const wide = type === "int8";
  const spare = type === "int2" ? 16 : 0;
  for (const [symbol, name, combine] of BITWISE) {
    const code: Implementation = wide
      ? (a, b) => exact.of(BigInt(combine(BigInt(a), BigInt(b))))
      : combine;
    library.scalar(`${type} ${symbol} ${type} as ${type}${name} -> ${type}`, code);
    library.aggregate(`bit_${name}(${type}) -> ${type}`, () => folding(code));
  }
  library.scalar(`~ ${type} -> ${type}`, (a) => exact.subtract(-1, a));
  library.scalar(
    `${type} << int4 -> ${type}`,
    (a, b) =>
      wide ? exact.of(BigInt.asIntN(64, BigInt(a) << BigInt(b & 63))) : a << b << spare >> spare,
  );
  library.scalar(
    `${type} >> int4 -> ${type}`,
    (a, b) => wide ? exact.of(BigInt(a) >> BigInt(b & 63)) : a >> b,
  );
}

export function defineIntegerFunctions(library: Library): void {
  INTEGERS.forEach(({ type, check }, width) => {
    INTEGERS.forEach(({ type: other }, otherWidth) => {
      const wider = Math.max(width, otherWidth);
      for (const [symbol, suffix, ...code] of ARITHMETIC) {
        const name = other === type ? ` as ${type}${suffix}` : "";
        library.scalar(
          `${type} ${symbol} ${other}${name} -> ${INTEGERS[wider]!.type}`,
          code[wider]!,
        );
      }
      if (otherWidth < width) library.cast(`${other} -> ${type}`, "implicit");
      if (otherWidth > width) library.cast(`${other} -> ${type}`, "assignment", check);
    });
    library.scalar(`${type} % ${type} as mod -> ${type}`, (a, b) => exact.remainder(a, nonzero(b)));
    library.scalar(`- ${type} as ${type}um -> ${type}`, (a) => check(exact.negate(a)));
    library.scalar(`+ ${type} -> ${type}`, (a) => a);
    library.scalar(`@ ${type} as abs -> ${type}`, (a) => check(exact.abs(a)));
    library.scalar(`${type}larger(${type}, ${type}) -> ${type}`, (a, b) => a > b ? a : b);
    library.scalar(`${type}smaller(${type}, ${type}) -> ${type}`, (a, b) => a < b ? a : b);
    defineBitwise(library, type);
    if (type === "int2") return;
    library.scalar(`${type}inc(${type}) -> ${type}`, (a) => check(exact.add(a, 1)));
    library.scalar(`gcd(${type}, ${type}) -> ${type}`, (a, b) => check(exact.gcd(a, b)));
    library.scalar(`lcm(${type}, ${type}) -> ${type}`, (a, b) => check(exact.lcm(a, b)));
    library.scalar(
      `to_hex(${type}) -> text`,
      (a) => BigInt.asUintN(width * 32, BigInt(a)).toString(16),
    );
    library.set(`generate_series(${type}, ${type} [, ${type}]) -> ${type}`, () => series);
  });
  library.cast("int2 int4 -> oid", "implicit", (value) => value >>> 0);
  library.cast(
    "int8 -> oid",
    "implicit",
    (value) => value >= 0 && value < 2 ** 32 ? value : raise(outOfRange("OID")),
  );
  library.cast("oid -> int4", "assignment", (value) => value | 0);
  library.cast("oid -> int8", "assignment");
  library.cast("xid8 -> xid", "explicit", (value) => exact.remainder(value, 2 ** 32));
  library.cast("int4 -> bool", "explicit", (value) => value !== 0);
  library.cast("bool -> int4", "explicit", Number);
}
