/**
 * Rounding that may mean either unit. In `set({ price: round(multiply(price, rate)) })` it may ask
 * for whole euros, or only for whole cents, which the column needs. A column of integers gets the
 * second, with a warning.
 *
 * @module
 */
import type { ValueKind } from "../dialect.ts";
import { Sql, type SqlChunk } from "../sql.ts";
import { warnOfStoredValues } from "./units.ts";

interface Rounding {
  /** The number of chunks that round to the program's unit. */
  readonly length: number;
  /** The same, rounded to the stored unit. */
  readonly stored: Sql;
}

/** By their first chunks, which are found again in any expression around them. */
const ROUNDINGS = new WeakMap<object, Rounding>();

/** Notes the other meaning of a rounding. Both give stored values. */
export function noteRounding({ chunks }: Sql, stored: Sql): void {
  ROUNDINGS.set(chunks[0] as object, { length: chunks.length, stored });
}

/** An expression as a column of this kind gets it. */
export function roundedFor(kind: ValueKind, expression: Sql): Sql {
  if (kind !== "integer" && kind !== "bigint") return expression;

  let chunks: SqlChunk[] | undefined;
  for (let at = 0; at < expression.chunks.length; at++) {
    const rounding = ROUNDINGS.get((chunks ?? expression.chunks)[at] as object);
    if (rounding === undefined) continue;

    const { length, stored } = rounding;
    warnOfStoredValues("round() for a column of integers rounds", stored);
    chunks ??= [...expression.chunks];
    // A template around it counts its chunks, so their number must stay.
    chunks.fill("", at, at + length).splice(at, stored.chunks.length, ...stored.chunks);
  }
  return chunks ? new Sql(chunks, expression.kind, expression.codec) : expression;
}
