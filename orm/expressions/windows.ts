/** Windows and their functions. */
import { checkOptions } from "../../_internal/options.ts";
import { BAD_QUERY } from "../base/options.ts";
import { DatabaseError } from "../errors.ts";
import { join, raw, Sql, sql, valueFor } from "../sql.ts";
import { oneOf, typed } from "../values/kinds.ts";
import { comparable, type Operand, text } from "./operands.ts";
import { Order, orderList } from "./order.ts";
import type { NullableBy } from "./nulls.ts";
import { tidy } from "../values/mappings.ts";
import { markPlain, refuseMapped, scaledMapping, withValuesOf } from "../values/units.ts";
import { withClause } from "./aggregates.ts";

/**
 * Where a window's frame begins or ends.
 *
 * @category Expressions
 */
export type FrameBound =
  | "unbounded preceding"
  | "current row"
  | "unbounded following"
  | { readonly preceding: number }
  | { readonly following: number };

/**
 * The rows of its partition that a window function sees.
 *
 * @category Expressions
 */
export interface WindowFrame {
  /** What the bounds count: rows, values, or groups of equal values. */
  unit: "rows" | "range" | "groups";
  /** The first row. */
  start: FrameBound;
  /** The last row; the current one where it is left out. */
  end?: FrameBound;
  /** The rows to exclude from the frame. */
  exclude?: "current row" | "group" | "ties";
}

/**
 * A window.
 *
 * @category Expressions
 */
export interface WindowOptions {
  /**
   * The expressions that divide the rows into partitions.
   *
   * @default {all rows form one partition}
   */
  partitionBy?: readonly Sql[];
  /** The order within a partition. @default {no particular order} */
  orderBy?: readonly (Sql | Order)[];
  /**
   * The rows that the function sees.
   *
   * @default {up to the current row and its ties; without `orderBy`, the whole partition}
   */
  frame?: WindowFrame;
}

/**
 * A frame without the current row, which may therefore be empty.
 *
 * @internal
 */
type SparseFrame = { start: { following: number } } | { end: { preceding: number } } | {
  exclude: "current row" | "group";
};

/**
 * The value of one row of a frame, which is NULL if the frame is empty.
 *
 * @internal
 */
type FrameValue<T, E> = NullableBy<T, E> & { readonly readsFrame?: true };

const WINDOW_RULES = { partitionBy: "array", orderBy: "array", frame: "object" } as const;
const UNITS = ["rows", "range", "groups"];
const BOUNDS = ["unbounded preceding", "current row", "unbounded following"];
const EXCLUSIONS = ["current row", "group", "ties"];

function word(allowed: readonly string[], given: string): string {
  if (!allowed.includes(given)) {
    throw new DatabaseError("bad_query", `A frame takes ${allowed.join(", ")}`);
  }
  return given.toUpperCase();
}

function bound(given: FrameBound): string {
  if (typeof given === "string") return word(BOUNDS, given);
  const [direction, distance] = Object.entries(given)[0] ?? [];
  if (!Number.isSafeInteger(distance) || distance! < 0) {
    throw new DatabaseError("bad_query", "A frame's distance must be a whole number from 0");
  }
  return `${distance} ${direction === "preceding" ? "PRECEDING" : "FOLLOWING"}`;
}

function frameText({ unit, start, end = "current row", exclude }: WindowFrame): string {
  const tail = exclude === undefined ? "" : ` EXCLUDE ${word(EXCLUSIONS, exclude)}`;
  return `${word(UNITS, unit)} BETWEEN ${bound(start)} AND ${bound(end)}${tail}`;
}

/** A frame whose distances between values are in the stored unit of what the window is sorted by. */
function storedFrame(frame: WindowFrame, order: Sql | Order | undefined): WindowFrame {
  const key = order instanceof Order ? order.expression : order;
  if (frame.unit !== "range" || key === undefined) return frame;

  const stored = (given: FrameBound): FrameBound => {
    if (typeof given !== "object") return given;
    const perUnit = scaledMapping("measure", key)?.perUnit ?? 1;
    if (perUnit === 1) return given;

    const distance = tidy(Object.values(given)[0]! * perUnit);
    if (!Number.isInteger(distance)) {
      refuseMapped("measure", key, "the frame's distance is not a whole number of stored units");
    }
    return "preceding" in given ? { preceding: distance } : { following: distance };
  };
  return { ...frame, start: stored(frame.start), end: stored(frame.end ?? "current row") };
}

/** SQLite would measure a distance between the keys of decimals, not between their values. */
function rangeCheck({ frame, orderBy: [order] = [] }: WindowOptions): Sql[] {
  const { kind } = (order instanceof Order ? order.expression : order) ?? {};
  const hasDistance = frame?.unit === "range" &&
    [frame.start, frame.end].some((bound) => typeof bound === "object");
  if (!hasDistance || kind !== "numeric") return [];

  return [
    new Sql([text(({ name }) => {
      if (name !== "sqlite") return "";
      throw new DatabaseError(
        "bad_query",
        'Cannot use a range with a distance over decimals on SQLite: order by cast(…, "real")',
      );
    })]),
  ];
}

/**
 * Computes an aggregate or a window function over a window.
 *
 * @example
 * ```ts
 * import {
 *   cumeDist,
 *   denseRank,
 *   firstValue,
 *   integer,
 *   lag,
 *   lastValue,
 *   lead,
 *   memory,
 *   nthValue,
 *   ntile,
 *   over,
 *   percentRank,
 *   rank,
 *   rowNumber,
 *   Sql,
 *   table,
 * } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const scores = table("scores", { points: integer().notNull() });
 * await using db = memory();
 * await db.createTables(scores);
 * await db.insert(scores).values([10, 10, 20, 30].map((points) => ({ points }))).run();
 *
 * const { points } = scores;
 * const column = async <T>(expression: Sql<T>) => {
 *   const rows = await db.select({ cell: over(expression, { orderBy: [points] }) }).from(scores)
 *     .find();
 *   return rows.map(({ cell }) => cell);
 * };
 * assertEquals(await column(rowNumber()), [1, 2, 3, 4]);
 * assertEquals(await column(rank()), [1, 1, 3, 4]);
 * assertEquals(await column(denseRank()), [1, 1, 2, 3]);
 * assertEquals(await column(percentRank()), [0, 0, 2 / 3, 1]);
 * assertEquals(await column(cumeDist()), [0.5, 0.5, 0.75, 1]);
 * assertEquals(await column(ntile(2)), [1, 1, 2, 2]);
 * assertEquals(await column(lag(points)), [null, 10, 10, 20]);
 * assertEquals(await column(lead(points)), [10, 20, 30, null]);
 * assertEquals(await column(firstValue(points)), [10, 10, 10, 10]);
 * assertEquals(await column(lastValue(points)), [10, 10, 20, 30]);
 * assertEquals(await column(nthValue(points, 3)), [null, null, 20, 20]);
 * ```
 *
 * @category Expressions
 */
export function over<T, E = unknown>(
  expression: Sql<T> & E,
  window: WindowOptions & { frame: SparseFrame },
): NullableBy<T, "readsFrame" extends keyof E ? null : E>;
/** Computes an aggregate or a window function over a window whose frame has the current row. */
export function over<T, E = unknown>(
  expression: Sql<T> & E,
  window?: WindowOptions,
): NullableBy<T, E>;
export function over<T>(expression: Sql<T>, window: WindowOptions = {}): Sql<T> {
  window = checkOptions("over()", window, WINDOW_RULES, BAD_QUERY);
  const parts: Sql[] = [];
  if (window.partitionBy?.length) {
    parts.push(sql`PARTITION BY ${join(window.partitionBy.map((one) => comparable(one)))}`);
  }
  if (window.orderBy?.length) parts.push(sql`ORDER BY ${orderList(window.orderBy)}`);
  if (window.frame) {
    parts.push(
      raw(frameText(storedFrame(window.frame, window.orderBy?.[0]))),
      ...rangeCheck(window),
    );
  }
  return withClause(expression, [" OVER (", ...join(parts, " ").chunks, ")"]);
}

/**
 * The row's number within its window, from 1.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function rowNumber(): Sql<number> {
  return markPlain(new Sql(["row_number()"], "integer"));
}

/**
 * The row's rank within its window, from 1, with gaps after ties.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function rank(): Sql<number> {
  return markPlain(new Sql(["rank()"], "integer"));
}

/**
 * The row's rank within its window, from 1, without gaps.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function denseRank(): Sql<number> {
  return markPlain(new Sql(["dense_rank()"], "integer"));
}

/**
 * The row's rank as a fraction from 0 to 1.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function percentRank(): Sql<number> {
  return markPlain(new Sql(["percent_rank()"], "real"));
}

/**
 * The fraction of the rows that come before the row or with it.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function cumeDist(): Sql<number> {
  return markPlain(new Sql(["cume_dist()"], "real"));
}

/**
 * The number of the row's bucket, from 1 to `buckets`.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function ntile(buckets: number): Sql<number> {
  return markPlain(new Sql([`ntile(${whole(buckets, 1)})`], "integer"));
}

/**
 * The value `offset` rows before the current one; `otherwise`, or null, if there is no such row.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function lag<T>(
  expression: Sql<T>,
  offset = 1,
  otherwise?: NoInfer<Operand<T>>,
): NullableBy<T | null, null> {
  return shifted("lag", expression, offset, otherwise);
}

/**
 * The value `offset` rows after the current one; `otherwise`, or null, if there is no such row.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function lead<T>(
  expression: Sql<T>,
  offset = 1,
  otherwise?: NoInfer<Operand<T>>,
): NullableBy<T | null, null> {
  return shifted("lead", expression, offset, otherwise);
}

/**
 * The value of the frame's first row.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function firstValue<T, E = unknown>(expression: Sql<T> & E): FrameValue<T, E> {
  return withValuesOf(expression, ["first_value(", ...typed(expression, true).chunks, ")"]);
}

/**
 * The value of the frame's last row.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function lastValue<T, E = unknown>(expression: Sql<T> & E): FrameValue<T, E> {
  return withValuesOf(expression, ["last_value(", ...typed(expression, true).chunks, ")"]);
}

/**
 * The value of the frame's row with this number, from 1; null where there is none.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function nthValue<T>(expression: Sql<T>, number: number): NullableBy<T | null, null> {
  const tail = `, ${whole(number, 1)})`;
  return withValuesOf(expression, ["nth_value(", ...typed(expression, true).chunks, tail]);
}

function shifted<T>(
  name: string,
  expression: Sql<T>,
  offset: number,
  otherwise: unknown,
): Sql<T | null> {
  const distance = raw(String(whole(offset, 0)));
  const given = otherwise === undefined
    ? [expression]
    : [expression, valueFor(expression, otherwise)];
  return oneOf(
    given,
    ([first, ...rest]) => sql`${raw(name)}(${join([typed(first!, true), distance, ...rest])})`,
  );
}

function whole(number: number, least: number): number {
  if (!Number.isSafeInteger(number) || number < least) {
    throw new DatabaseError("bad_query", `A window function takes a whole number from ${least}`);
  }
  return number;
}
