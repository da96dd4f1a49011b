/** Choices among values, casts and the clock. */
import { isFractionFor, markFraction, showsDigits, withAllDigits } from "../values/integer_sums.ts";
import type { Dialect } from "../dialect.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { DatabaseError } from "../errors.ts";
import { join, Sql, sql, value, valueFor } from "../sql.ts";
import { conversionOf, kindOf, NOW, oneOf, typed, withoutSortKey } from "../values/kinds.ts";
import { type Operand, text } from "./operands.ts";
import type { Coalesced, Given, LiteralOperand, NullableBy } from "./nulls.ts";
import { isNumberKind, mappingOf, scaledCodec } from "../values/mappings.ts";
import {
  CHOICES,
  constantIn,
  markPlain,
  refuseMapped,
  rescaled,
  scaledMapping,
  unrounded,
} from "../values/units.ts";

/** A plain value takes the kind of the first operand, unless that would lose its fraction. */
export function alternativeTo(first: Sql, other: unknown): Sql {
  return isFractionFor(first, other) || unrounded(first, other)
    ? value(other)
    : valueFor(first, other);
}

/**
 * The first of the values that is not NULL. Its type has `null` if all of them may be NULL.
 *
 * @see {@linkcode add} for an example.
 *
 * @category Expressions
 */
export function coalesce<T, E = unknown, R extends LiteralOperand<T> = NonNullable<T>>(
  expression: (Sql<T | null> | Sql<T>) & E,
  fallback: NoInfer<Sql<NonNullable<T>>> | R,
): Coalesced<T, [E, R]>;
/** The first of three or more values that is not NULL. */
export function coalesce<T, E = unknown, R extends LiteralOperand<T> = NonNullable<T>>(
  expression: (Sql<T | null> | Sql<T>) & E,
  ...others: [...NoInfer<Operand<T>>[], NoInfer<Sql<NonNullable<T>>> | R]
): Coalesced<T, [E, R]>;
/** The first of a list of values that is not NULL. */
export function coalesce<T, E = unknown>(
  expression: (Sql<T | null> | Sql<T>) & E,
  ...others: NoInfer<Operand<T>>[]
): Coalesced<T, [E]>;
export function coalesce(expression: Sql, ...others: unknown[]): Sql {
  const rest = others.map((other) => alternativeTo(expression, other));
  const result = oneOf([expression, ...rest], (results) => sql`coalesce(${join(results)})`);
  return result.kind === undefined ? result.reads("text") : result;
}

/**
 * `CASE WHEN … THEN … ELSE … END`.
 *
 * @see {@linkcode add} for an example.
 *
 * @category Expressions
 */
export function caseWhen<
  T,
  B extends readonly (readonly [Sql, Sql])[] = readonly (readonly [Sql, Sql])[],
  O extends Sql<T> = Sql<T>,
>(
  branches: readonly (readonly [condition: Sql, result: Sql<T>])[] & B,
  otherwise: NoInfer<Sql<T>> | O,
): NullableBy<T, Given<B[number][1] | O>>;
/** `CASE WHEN … THEN … END`, which is NULL where no condition is met. */
export function caseWhen<T>(
  branches: readonly (readonly [condition: Sql, result: Sql<T>])[],
  otherwise?: NoInfer<Sql<T | null>>,
): NullableBy<T | null, null>;
export function caseWhen<T>(
  branches: readonly (readonly [Sql, Sql<T>])[],
  otherwise?: Sql<T | null>,
): Sql<T | null> {
  if (branches.length === 0) throw new DatabaseError("bad_query", "caseWhen() needs a branch");
  const given: unknown[] = branches.map(([, result]) => result);
  if (otherwise !== undefined) given.push(otherwise);

  const write = (results: Sql[]) => {
    const whens = branches.map(([when], at) => sql`WHEN ${when} THEN ${results[at]}`);
    const rest = otherwise === undefined ? sql`` : sql` ELSE ${results.at(-1)}`;
    return sql`CASE ${join(whens, " ")}${rest} END`;
  };
  const results = given.map((result) => value(result));
  const choice = oneOf<T>(results, write);

  // Among plain values alone, the unit is that of the column that the choice meets.
  CHOICES.set(choice, (target) => {
    const converted = results.map((result) => isNull(result) ? result : constantIn(target, result));
    return converted.includes(undefined) ? undefined : oneOf(converted as Sql[], write);
  });
  return choice;
}

function isNull({ chunks: [only, more] }: Sql): boolean {
  return typeof only === "object" && only.type === "parameter" && only.value === null && !more;
}

/**
 * Converts a value in the database: `CAST(… AS …)`, with PostgreSQL's result on SQLite too.
 * Days and times of day are those of UTC. A value that the kind does not have fails with `bad_value`.
 * As with `sql`, the caller states `T`: include `null` if the value may be NULL.
 *
 * @see {@linkcode add} for an example.
 *
 * @category Expressions
 */
export function cast<T = unknown>(
  expression: Sql | string | number | bigint,
  kind: ValueKind,
): Sql<T> {
  const source = value<unknown>(expression);
  if (mappingOf(source) !== undefined) return castMapped(source, kind) as Sql<T>;

  const given = withoutSortKey(typed(showsDigits(kind) ? withAllDigits(source) : source));
  const part = (index: 0 | 1) => text((dialect) => castSpelling(dialect, given, kind)[index]);
  return markPlain(
    new Sql<T>([part(0), ...given.chunks, part(1)], kind),
    isNumberKind(source.kind ?? kind) ? [source] : [],
  );
}

/** A cast of the program's numbers. */
function castMapped(source: Sql, kind: ValueKind): Sql {
  const stored = markFraction(new Sql(source.chunks, source.kind), [source]);
  const { perUnit } = scaledMapping("cast", source)!;
  if (perUnit === 1) return markPlain(cast(stored, kind));
  if (kind === "real") return new Sql(cast(stored, kind).chunks, kind, scaledCodec(perUnit, kind));
  if (!isNumberKind(kind)) refuseMapped("cast", source, `its mapping gives no ${kind}`);

  const decimal = rescaled(cast(stored, "numeric"), 1 / perUnit, true);
  return markPlain(kind === "numeric" ? decimal : cast(decimal, kind));
}

function castSpelling(dialect: Dialect, given: Sql, to: ValueKind): readonly [string, string] {
  const type: string | undefined = dialect.castName(to);
  if (type === undefined) throw new DatabaseError("bad_query", "There is no such kind of value");
  if (dialect.name === "sqlite") return conversionOf(given, to) ?? ["CAST(", ` AS ${type})`];

  // PostgreSQL has these casts for integers of 32 bits only.
  const kinds = [kindOf(given), to];
  if (kinds.includes("boolean") && (kinds.includes("integer") || kinds.includes("bigint"))) {
    return to === "boolean" ? ["(", " <> 0)"] : ["CAST(CAST(", ` AS integer) AS ${type})`];
  }
  return ["CAST(", ` AS ${type})`];
}

/**
 * The present moment by the database's clock: for a default, or to compare with.
 *
 * @see {@linkcode timestamp} for an example.
 *
 * @category Expressions
 */
export function now<T extends Date | string | null = Date>(): Sql<T> {
  return new Sql<T>([NOW], "timestamp");
}
