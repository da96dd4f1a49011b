/** Choices among values, casts and the clock. */
import { isFractionFor, isInteger, showsDigits, withAllDigits } from "../values/integer_sums.ts";
import type { Dialect, ValueKind } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import { join, Sql, sql, value, valueFor } from "../sql.ts";
import { conversionOf, kindOf, NOW, oneOf, typed, withoutSortKey } from "../values/kinds.ts";
import { type Operand, text } from "./operands.ts";
import type { Coalesced, Given, LiteralOperand, NullableBy } from "./nulls.ts";
import {
  codecAs,
  decimalCodec,
  hasNamedUnit,
  mappingOf,
  scaledCodec,
  type Unit,
} from "../values/mappings.ts";
import {
  CHOICES,
  constantIn,
  DECLARED_KINDS,
  markPlain,
  rescaled,
  USE_JAVASCRIPT,
} from "../values/units.ts";
import { warnOfStoredValues } from "../values/unit_warnings.ts";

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
  // A plain value takes the kind of the first operand, unless that would lose its fraction.
  const rest = others.map((other) =>
    isFractionFor(expression, other) ? value(other) : valueFor(expression, other)
  );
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
): Sql<T | null>;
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
  const mapping = mappingOf(source);
  const isNamed = hasNamedUnit(source);
  if (mapping?.shape === "curved") {
    return (isNamed ? castCurved(source, kind) : castStored(source, kind)) as Sql<T>;
  }
  const keepsUnit = isNamed && mapping?.shape === "scaled" &&
    (kind === "integer" || kind === "real");
  if (mapping !== undefined && (keepsUnit || mapping.perUnit !== 1)) {
    return (isNamed ? castScaled(source, mapping, kind) : castStored(source, kind)) as Sql<T>;
  }

  const given = withoutSortKey(typed(showsDigits(kind) ? withAllDigits(source) : source));
  const part = (index: 0 | 1) => text((dialect) => castSpelling(dialect, given, kind)[index]);
  return markPlain(new Sql<T>([part(0), ...given.chunks, part(1)], kind), [source]);
}

/** A cast of the stored values: the unit has no name, or the kind cannot carry the mapping. */
function castStored(source: Sql, kind: ValueKind): Sql {
  const isConvertible = !hasNamedUnit(source) && ["integer", "real", "numeric"].includes(kind);
  warnOfStoredValues(`A cast to ${kind} gives`, source, isConvertible ? undefined : USE_JAVASCRIPT);
  // A fraction in plain SQL is cast by the database's own rule, as it is beside a plain column.
  const from = kind === "integer" ? DECLARED_KINDS.get(source.chunks) : undefined;
  return cast(new Sql(source.chunks, from ?? source.kind), kind);
}

/** The database cannot compute such a mapping, so the stored values must survive the cast. */
function castCurved(source: Sql, kind: ValueKind): Sql {
  if (kind !== "real" && kind !== source.kind && !(kind === "integer" && isInteger(source))) {
    return castStored(source, kind);
  }
  const { chunks } = cast(new Sql(source.chunks, source.kind), kind);
  return new Sql(chunks, kind, codecAs(source, kind));
}

/** A cast to `integer` or `real` keeps the stored unit, so that a column can take the result. */
function castScaled(source: Sql, unit: Unit, kind: ValueKind): Sql {
  const stored = new Sql(source.chunks, source.kind);
  if (kind === "integer" || kind === "real") {
    return new Sql(cast(stored, kind).chunks, kind, scaledCodec(unit, kind));
  }
  if (kind !== "numeric") return castStored(source, kind);

  const { chunks } = rescaled(cast(stored, kind), 1 / unit.perUnit, true);
  return new Sql(chunks, kind, decimalCodec(unit));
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
