/** General-purpose and ordered-set aggregates (PostgreSQL 15, section 9.21). */
import { SqlError } from "../sql_error.ts";
import { mapElements } from "../types/array_literal.ts";
import { concatBytes } from "../types/binary.ts";
import { Decimal } from "../types/decimal.ts";
import { checkLength } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import { formatFloat } from "../types/float.ts";
import type { Numeric } from "../types/numeric.ts";
import type { SqlArray, Value } from "../types/type.ts";
import { collecting, folding } from "./accumulators.ts";
import { orderOf } from "./comparison.ts";
import { addFloats, toFloat4 } from "./float.ts";
import { addIntervals, divideInterval, multiplyInterval, subtractIntervals } from "./interval.ts";
import { type Library, NULLABLE } from "./library.ts";
import { addNumerics, divideNumerics } from "./numeric.ts";
import type { Accumulator, Implementation } from "./registry.ts";

class Count implements Accumulator {
  #count = 0;

  add(): void {
    this.#count++;
  }

  result(): number {
    return this.#count;
  }
}

/** Adds small values of one scale in a float, which is emptied before it could lose a digit. */
class NumericSum implements Accumulator {
  #total: Numeric | undefined;
  #units = 0;
  #scale = 0;
  #count = 0;

  constructor(readonly average: boolean) {}

  add(value: Numeric): void {
    if (this.#count++ === 0 && typeof value !== "number") this.#scale = value.scale;
    if (
      typeof value !== "number" && value.scale === this.#scale && typeof value.units === "number"
    ) {
      const units = this.#units + value.units;
      if (Math.abs(units) <= Number.MAX_SAFE_INTEGER) {
        this.#units = units;
        return;
      }
    }
    this.#carry(value);
  }

  #carry(value: Numeric): void {
    this.#total = addNumerics(this.#sum(), value);
    this.#units = 0;
    if (typeof value !== "number") this.#scale = value.scale;
  }

  #sum(): Numeric {
    const recent = new Decimal(this.#units, this.#scale);
    return this.#total === undefined ? recent : addNumerics(this.#total, recent);
  }

  result(): Value {
    if (this.#count === 0) return null;
    return this.average ? divideNumerics(this.#sum(), new Decimal(this.#count)) : this.#sum();
  }
}

class IntegerSum implements Accumulator {
  #total: exact.Exact | null = null;

  add(value: number): void {
    this.#total = exact.add(this.#total ?? 0, value);
  }

  result(): Value {
    return this.#total;
  }
}

class StringAggregate implements Accumulator {
  #text: string | null = null;

  add(value: string | null, delimiter: string | null): void {
    if (value === null) return;
    this.#text = this.#text === null ? value : this.#text + (delimiter ?? "") + value;
    checkLength(this.#text.length);
  }

  result(): Value {
    return this.#text;
  }
}

function defineSums(library: Library): void {
  for (const type of ["int2", "int4"]) {
    library.aggregate(`sum(${type}) -> int8`, () => () => new IntegerSum());
  }
  library.aggregate("sum(int8) -> numeric", () => folding(exact.add, (sum) => new Decimal(sum)));
  library.aggregate("sum(numeric) -> numeric", () => () => new NumericSum(false));
  library.aggregate("sum(float4) -> float4", () => folding((a, b) => toFloat4(a + b)));
  library.aggregate("sum(float8) -> float8", () => folding(addFloats));
  library.aggregate("sum(interval) -> interval", () => folding(addIntervals));
  for (const type of ["int2", "int4", "int8"]) {
    library.aggregate(
      `avg(${type}) -> numeric`,
      () => folding(exact.add, (sum, count) => new Decimal(sum).divide(new Decimal(count))),
    );
  }
  for (const type of ["float4", "float8"]) {
    library.aggregate(
      `avg(${type}) -> float8`,
      () => folding(addFloats, (sum, count) => (sum + 0) / count),
    );
  }
  library.since(16).aggregate(
    "any_value(anyelement) -> anyelement",
    () => folding((first) => first),
  );
  for (const type of ["bytea", "record"]) defineExtremes(library.since(18), type);
  library.aggregate("avg(numeric) -> numeric", () => () => new NumericSum(true));
  library.aggregate("avg(interval) -> interval", () => folding(addIntervals, divideInterval));
}

/** Defines `min` and `max` of a type. */
export function defineExtremes(library: Library, type: string): void {
  for (const [name, sign] of [["min", -1], ["max", 1]] as const) {
    library.aggregate(`${name}(${type}) -> ${type}`, ({ result }) => {
      const compare = orderOf(result.withoutClass ?? result);
      // Of equal values, `bpchar` keeps the first and the other types the last.
      const tie = type === "bpchar" ? 1 : 0;
      return folding((best, value) => (compare(best, value) * sign || tie) > 0 ? best : value);
    });
  }
}

type Percentile = (sorted: readonly Value[], fraction: number) => Value;

function continuous(between: Implementation): Percentile {
  return (sorted, fraction) => {
    const place = fraction * (sorted.length - 1);
    return place % 1 === 0
      ? sorted[place]!
      : between(sorted[Math.floor(place)], sorted[Math.ceil(place)], place % 1);
  };
}

function definePercentile(library: Library, name: string, type: string, pick: Percentile): void {
  const one = (sorted: readonly Value[], fraction: number | null) => {
    if (fraction === null) return null;
    if (fraction >= 0 && fraction <= 1) return pick(sorted, fraction);
    throw new SqlError("22003", `percentile value ${formatFloat(fraction)} is not between 0 and 1`);
  };
  const many = (sorted: readonly Value[], fractions: SqlArray | null) =>
    fractions && mapElements(fractions, (fraction) => one(sorted, fraction as number));
  const array = type === "anyelement" ? "anyarray" : `${type}[]`;
  library.aggregate(
    `${name}(float8, ${type}) -> ${type}`,
    () => collecting((value) => value, one),
    { directArgs: 1 },
  );
  library.aggregate(
    `${name}(float8[], ${type}) -> ${array}`,
    () => collecting((value) => value, many),
    { directArgs: 1 },
  );
}

function mode(sorted: readonly Value[], compare: Implementation<number>): Value {
  let best = 0;
  let length = 1;
  for (let at = 1; at < sorted.length; at++) {
    if (compare(sorted[at], sorted[at - length]) === 0) best = at - length++;
  }
  return sorted[best]!;
}

export function defineAggregates(library: Library): void {
  for (const call of ["count()", "count(any)", "regr_count(float8, float8)"]) {
    library.aggregate(`${call} -> int8`, () => () => new Count());
  }
  defineSums(library);
  const ordered =
    "int2 int4 int8 float4 float8 numeric oid text bpchar date time timetz timestamp timestamptz interval pg_lsn xid8 tid inet anyarray anyenum";
  for (const type of ordered.split(" ")) defineExtremes(library, type);
  library.scalar("booland_statefunc(bool, bool) -> bool", (a, b) => a && b);
  library.scalar("boolor_statefunc(bool, bool) -> bool", (a, b) => a || b);
  library.aggregate("bool_and|every(bool) -> bool", () => folding((a, b) => a && b));
  library.aggregate("bool_or(bool) -> bool", () => folding((a, b) => a || b));
  library.aggregate("string_agg(text, text) -> text", () => () => new StringAggregate(), NULLABLE);
  library.aggregate("string_agg(bytea, bytea) -> bytea", () =>
    collecting<Uint8Array[]>(
      (value, delimiter) => value === null ? undefined : [delimiter ?? new Uint8Array(), value],
      (pairs) => concatBytes(pairs.flat().slice(1)),
    ), NULLABLE);
  library.aggregate(
    "mode(anyelement) -> anyelement",
    ({ result }) => collecting((value) => value, (sorted) => mode(sorted, orderOf(result))),
    { directArgs: 0 },
  );
  definePercentile(
    library,
    "percentile_disc",
    "anyelement",
    (sorted, fraction) => sorted[Math.max(Math.ceil(fraction * sorted.length) - 1, 0)]!,
  );
  definePercentile(
    library,
    "percentile_cont",
    "float8",
    continuous((low, high, part) => low + part * (high - low)),
  );
  definePercentile(
    library,
    "percentile_cont",
    "interval",
    continuous((low, high, part) =>
      addIntervals(low, multiplyInterval(subtractIntervals(high, low), part))
    ),
  );
}
