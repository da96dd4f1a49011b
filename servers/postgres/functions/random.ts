/** Random numbers from ranges and distributions, and random choices from arrays (PostgreSQL 16 and 17). */
import { Decimal } from "../types/decimal.ts";
import { invalidParameter } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import type { CallContext, SqlArray } from "../types/mod.ts";
import type { Numeric } from "../types/numeric.ts";
import { rearranged } from "./array_order.ts";
import { random } from "./float.ts";
import { type Library, VOLATILE } from "./library.ts";

const WORD = 2 ** 32;

function between(context: CallContext, min: exact.Exact, max: exact.Exact): exact.Exact {
  if (min > max) throw invalidParameter("lower bound must be less than or equal to upper bound");
  const count = BigInt(max) - BigInt(min) + 1n;
  let bits = 0n;
  // With 64 bits to spare, the remainder has no bias that could be measured.
  for (let needed = count << 64n; needed > 0n; needed >>= 32n) {
    bits = bits << 32n | BigInt(Math.floor(random(context) * WORD));
  }
  return exact.of(BigInt(min) + bits % count);
}

function numericBetween(context: CallContext, ...bounds: Numeric[]): Decimal {
  const [min, max] = bounds.map((bound, i) => {
    if (typeof bound !== "number") return bound;
    throw invalidParameter(
      `${i === 0 ? "lower" : "upper"} bound cannot be ${Number.isNaN(bound) ? "NaN" : "infinity"}`,
    );
  });
  const scale = Math.max(min!.scale, max!.scale);
  return new Decimal(between(context, min!.round(scale).units, max!.round(scale).units), scale);
}

function sample(context: CallContext, array: SqlArray, count = array.lengths[0] ?? 0): SqlArray {
  const size = array.lengths[0] ?? 0;
  if (count < 0 || count > size) {
    throw invalidParameter(`sample size must be between 0 and ${size}`);
  }
  return rearranged(array, (items) => {
    for (let i = 0; i < count; i++) {
      const chosen = i + Math.floor(random(context) * (size - i));
      [items[i], items[chosen]] = [items[chosen]!, items[i]!];
    }
    return items.slice(0, count);
  });
}

export function defineRandomFunctions(core: Library): void {
  const [since16, since17] = [core.since(16), core.since(17)];
  since16.contextual(
    "random_normal(mean float8 = 0, stddev float8 = 1) -> float8",
    (context, mean, deviation) =>
      mean +
      deviation * Math.sqrt(-2 * Math.log(1 - random(context))) *
        Math.cos(2 * Math.PI * random(context)),
    VOLATILE,
  );
  since16.contextual("array_shuffle(anyarray) -> anyarray", sample, VOLATILE);
  since16.contextual("array_sample(anyarray, int4) -> anyarray", sample, VOLATILE);
  for (const type of ["int4", "int8", "numeric"]) {
    since17.contextual(
      `random(min ${type}, max ${type}) -> ${type}`,
      type === "numeric" ? numericBetween : between,
      VOLATILE,
    );
  }
}
