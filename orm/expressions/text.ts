/** Patterns and letter case. */
import { checkOptions } from "../../_internal/options.ts";
import { refuseExtra } from "./condition_checks.ts";
import { BAD_QUERY } from "../base/options.ts";
import { Column } from "../column.ts";
import { type Derived, expressionOf, Sql, sql, type SqlChunk, value } from "../sql.ts";
import { asOperand, BINDING } from "../values/precedence.ts";
import { dialectCondition, text } from "./operands.ts";
import type { NullableBy } from "./nulls.ts";

/**
 * Whether text matches a pattern with `%` and `_`; a backslash escapes them
 * ({@linkcode escapeLike}). Case matters, on every database.
 *
 * @example
 * ```ts
 * import {
 *   eq,
 *   escapeLike,
 *   ilike,
 *   like,
 *   lower,
 *   memory,
 *   Sql,
 *   table,
 *   text,
 *   upper,
 * } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const offers = table("offers", { title: text().notNull() });
 * await using db = memory();
 * await db.createTables(offers);
 * await db.insert(offers).values([{ title: "Tea, 50% off" }, { title: "500 teas" }]).run();
 *
 * const { title } = offers;
 * const matches = (condition: Sql) => db.select().from(offers).where(condition).count();
 * assertEquals(await matches(like(title, `%${escapeLike("50%")}%`)), 1);
 * assertEquals(await matches(ilike(title, "%TEA%")), 2);
 * assertEquals(await matches(like(lower(title), "tea%")), 1);
 * assertEquals(await matches(eq(upper(title), "500 TEAS")), 1);
 * ```
 *
 * @category Expressions
 */
export function like<L extends Sql<string | null>, R extends string | Sql>(
  left: L,
  pattern: R,
): NullableBy<boolean, L | R> {
  refuseExtra("like", arguments, 2);
  return likeness(left, pattern, false);
}

/**
 * Case-insensitive {@linkcode like}. It covers the same letters as {@linkcode lower}.
 *
 * @see {@linkcode like} for an example.
 *
 * @category Expressions
 */
export function ilike<L extends Sql<string | null>, R extends string | Sql>(
  left: L,
  pattern: R,
  options?: CaseOptions,
): NullableBy<boolean, L | R> {
  refuseExtra("ilike", arguments, 3);
  if (!isUnicode("ilike()", options)) return likeness(left, pattern, true);
  if (typeof pattern === "string" && !SIGMA.test(pattern)) {
    return likeness(left, pattern, "unicode");
  }
  return likenessWithSigmas(left, value(pattern, "text"));
}

/** The one capital with two small letters, which lower case does not bring together. */
const SIGMA = /[Σσς]/;

/**
 * Replaces each sigma by a character of ASCII. PostgreSQL gets the sigmas as escapes of a regular
 * expression, since it refuses a statement with a letter that the database's encoding lacks.
 */
function replaceSigmas(side: Sql, by: string): Sql {
  const sqlite = [
    "replace(replace(replace(CAST(",
    ` AS text), 'Σ', '${by}'), 'σ', '${by}'), 'ς', '${by}')`,
  ];
  const postgres = [
    "regexp_replace(CAST(",
    ` AS text) COLLATE "default", E'[\\\\u03a3\\\\u03c3\\\\u03c2]', '${by}', 'g')`,
  ];
  const part = (index: 0 | 1) =>
    text(({ name }) => (name === "sqlite" ? sqlite : postgres)[index]!);
  return new Sql([part(0), ...expressionOf(side).chunks, part(1)], "text");
}

/** Matches all sigmas with each other. An index can serve the first of the two conditions. */
function likenessWithSigmas(left: Sql, pattern: Sql): Sql<boolean> {
  // A text in lower case has no S of its own.
  const folded = (side: Sql) => replaceSigmas(inUnicode("lower", side), "S");
  const loose = likeness(left, replaceSigmas(pattern, "_"), "unicode");
  const exact = likeness(folded(left), folded(pattern), false);
  return new Sql(["(", ...loose.chunks, " AND ", ...exact.chunks, ")"], "boolean");
}

/** The texts of a match that ignores the case of all letters. A trigram index can serve ILIKE. */
const UNICODE_MATCH = {
  sqlite: ["text_like(unicode_lower(", "), unicode_lower(", "))"],
  postgres: ["(", ')::text COLLATE "default" ILIKE ', ""],
} as const;

function likeness(
  left: Sql,
  pattern: string | Sql,
  ignoresCase: boolean | "unicode",
): Sql<boolean> {
  const isNative = ignoresCase !== true && left instanceof Column && isPlainPattern(pattern);
  const part = (index: 0 | 1 | 2) =>
    text((dialect, chunks = written, at = 2 * index) => {
      const column = isNative && dialect.fastLike && findColumn(chunks, at - 2 * index, written);
      if (column) {
        const name = new Sql([column]).prepare(dialect).text;
        return dialect.fastLike!(name, ignoresCase === "unicode")[index];
      }
      if (ignoresCase !== "unicode") return dialect.like(ignoresCase)[index];
      return UNICODE_MATCH[dialect.name === "sqlite" ? "sqlite" : "postgres"][index];
    });
  const [first, second] = [left, value(pattern, "text")].map((side) =>
    asOperand(side, BINDING.order)
  );
  const written: SqlChunk[] = [part(0), ...first!.chunks, part(1), ...second!.chunks, part(2)];
  return dialectCondition(written);
}

/** Well within SQLite's limit of 50,000 bytes. */
const MAX_PLAIN_PATTERN_LENGTH = 4_000;

/** Whether SQLite's own matcher reads a pattern as ours does. It ends at NUL, and mixes up U+FFFD to U+FFFF. */
function isPlainPattern(pattern: string | Sql): boolean {
  return typeof pattern === "string" && pattern.length <= MAX_PLAIN_PATTERN_LENGTH &&
    !/[\0\p{Cs}\ufffd-\uffff]|\\$/u.test(pattern);
}

/** Returns the column of a match as the statement names it, unless an expression has taken its place. */
function findColumn(
  chunks: readonly SqlChunk[],
  start: number,
  written: readonly SqlChunk[],
): SqlChunk | undefined {
  const column = chunks[start + 1];
  const isIntact = written.length === 5 &&
    [0, 2, 4].every((at) => chunks[start + at] === written[at]);
  return isIntact && typeof column === "object" && column.type === "identifier"
    ? column
    : undefined;
}

/**
 * Escapes `%`, `_` and the backslash, so that a text matches literally within a pattern.
 *
 * @see {@linkcode like} for an example.
 *
 * @category Expressions
 */
export function escapeLike(content: string): string {
  return content.replaceAll(/[\\%_]/g, "\\$&");
}

/**
 * Options of {@linkcode lower}, {@linkcode upper} and {@linkcode ilike}.
 *
 * @category Expressions
 */
export interface CaseOptions {
  /**
   * Covers all letters. PostgreSQL takes them from the database's locale, which must not be `C`.
   * With `false`, the database's own function runs: SQLite's covers only A to Z, as does
   * PostgreSQL's under the collation `C`. A check or a generated column on SQLite needs `false`.
   *
   * @default {true}
   */
  unicode?: boolean;
}

function isUnicode(caller: string, options: CaseOptions | undefined): boolean {
  // `columns.map(lower)` passes an index.
  if (typeof options === "number" || options === undefined) return true;
  return checkOptions(caller, options, { unicode: "boolean" }, BAD_QUERY).unicode !== false;
}

/** Whether an expression is a column that names a collation which knows all letters. */
function followsLocale(expression: Sql): boolean {
  const collation = expression instanceof Column ? expression.definition.collation : undefined;
  return collation !== undefined && collation !== "C" && collation !== "POSIX";
}

/**
 * Converts the case of all letters. A column that names no collation may have "C" in PostgreSQL, and
 * indexes on this very expression, so its result sorts by bytes.
 */
function inUnicode(name: "lower" | "upper", expression: Sql): Sql<string> {
  const [before, after] = followsLocale(expression)
    ? [`${name}(`, ")"]
    : [`(${name}((`, ')::text COLLATE "default") COLLATE "C")'];
  return new Sql([
    text((dialect) => dialect.name === "sqlite" ? `unicode_${name}(` : before),
    ...expressionOf(expression).chunks,
    text((dialect) => dialect.name === "sqlite" ? ")" : after),
  ], "text");
}

/**
 * Converts text to lower case, in all of Unicode.
 *
 * @see {@linkcode like} for an example.
 *
 * @category Expressions
 */
export function lower<E extends Sql<string | null>>(
  expression: Sql<string> | E,
  options?: CaseOptions,
): Derived<string, E>;
/** Converts text to lower case. */
export function lower(expression: Sql<string> | Sql<string | null>): Sql<string>;
export function lower(expression: Sql, options?: CaseOptions): Sql<string> {
  if (isUnicode("lower()", options)) return inUnicode("lower", expression);
  return sql<string>`lower(${expression})`.reads("text");
}

/**
 * Converts text to upper case. It covers the same letters as {@linkcode lower}.
 *
 * @see {@linkcode like} for an example.
 *
 * @category Expressions
 */
export function upper<E extends Sql<string | null>>(
  expression: Sql<string> | E,
  options?: CaseOptions,
): Derived<string, E>;
/** Converts text to upper case. */
export function upper(expression: Sql<string> | Sql<string | null>): Sql<string>;
export function upper(expression: Sql, options?: CaseOptions): Sql<string> {
  if (isUnicode("upper()", options)) return inUnicode("upper", expression);
  return sql<string>`upper(${expression})`.reads("text");
}
