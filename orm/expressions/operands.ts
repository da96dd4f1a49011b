/** Brings the sides of a comparison into the form in which the database compares them. */
import { isNothing } from "./condition_checks.ts";
import { isFractionFor, isInteger } from "../values/integer_sums.ts";
import type { Dialect } from "../dialect.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { DatabaseError } from "../errors.ts";
import {
  type DialectText,
  expressionOf,
  onlyFieldOf,
  raw,
  Sql,
  sql,
  type SqlChunk,
  SqlSource,
  value,
  valueFor,
} from "../sql.ts";
import { EQUALITY_KEY, isKeyed, type Key, keyed } from "../values/keys.ts";
import {
  comparedWith,
  hasMilliseconds,
  onSqlite,
  typed,
  withNow,
  withoutSortKey,
} from "../values/kinds.ts";
import { boundOperand, type Rounding } from "../values/rounded_bounds.ts";
import { isNumberKind } from "../values/mappings.ts";
import { asOperand, BINDING } from "../values/precedence.ts";
import { exactWrite, inUnitOf, unrounded } from "../values/units.ts";

/**
 * A value, an expression, or a query of one column.
 *
 * @category Expressions
 */
export type Operand<T> = T | Sql<T> | Sql<NonNullable<T>> | Sql<T | null> | SqlSource;

/** A piece of SQL that each dialect spells in its own way. */
export function text(render: (dialect: Dialect) => string): DialectText {
  return { type: "dialect", render };
}

/**
 * An expression in the form in which the database compares it as the kind demands.
 *
 * @internal
 */
export function comparable(
  expression: Sql,
  kind: ValueKind | undefined = expressionOf(expression).kind,
): Sql {
  return keyed(expression, kind, EQUALITY_KEY);
}

/** The integer for a string of digits, such as an ID from a URL, that meets plain integers. */
export function fromDigits(left: Sql, given: unknown): unknown {
  if (typeof given !== "string" || left.codec !== undefined || !isInteger(left)) return given;
  if (!/^-?\d{1,19}$/.test(given)) return given;
  return Number.isSafeInteger(Number(given)) ? Number(given) : BigInt(given);
}

/**
 * The right side of a comparison, in the form in which it compares with `left`. `round` says in
 * which direction a bound may move to a value that `left` can have.
 */
export function operand(left: Sql, given: unknown, key: Key = EQUALITY_KEY, round?: Rounding): Sql {
  if (given === null) {
    throw new DatabaseError("bad_query", "Nothing compares to NULL: use isNull() or isNotNull()");
  }
  if (typeof given !== "object") {
    return storedOperand(left, unrounded(left, given) ?? fromDigits(left, given), key);
  }

  const bound = boundOperand(left, given, round);
  if (bound !== undefined) return bound;

  const right = inUnitOf(left, given, "compared");
  if (!meetsDecimal(left, right)) return storedOperand(left, right, key);
  return right instanceof SqlSource
    ? eachRow(
      right,
      ({ name }) => name === "sqlite" ? "CAST(without_key(v) AS NUMERIC)" : undefined,
    )
    : onSqlite("CAST(", withoutSortKey(right as Sql), " AS NUMERIC)");
}

/**
 * Whether another number is compared with a decimal, as a mapping lets it be. SQLite keeps a decimal
 * as text, which it takes for a number only beside a column, and only if it has no sort key.
 */
function meetsDecimal(left: Sql, right: unknown): boolean {
  if (left.kind === "numeric" || !isNumberKind(left.kind)) return false;
  const field = right instanceof SqlSource ? onlyFieldOf(right) : right;
  return field instanceof Sql && field.kind === "numeric" &&
    (field.codec ?? left.codec) !== undefined &&
    !("definition" in left && "definition" in field);
}

/** Like {@linkcode operand}, for a right side that is in the unit of `left` already. */
function storedOperand(left: Sql, right: unknown, key: Key): Sql {
  if (isFractionFor(left, right)) return value(right);

  const { kind } = left;
  const write = right instanceof Sql ? exactWrite(left) : undefined;
  if (!isKeyed(kind)) {
    const given = valueFor(left, right, write);
    if (right instanceof SqlSource && given.kind !== kind) {
      const row = comparedWith(left, raw("v").reads(given.kind!));
      return eachRow(
        right,
        (dialect) => dialect.name === "sqlite" ? row.prepare(dialect).text : undefined,
      );
    }
    if (!(right instanceof Sql)) return given;
    return comparedWith(left, hasMilliseconds(kind) ? withNow(given, "compared") : enclosed(given));
  }
  if (!(right instanceof SqlSource)) return keyed(valueFor(left, right, write), kind, key);
  return eachRow(right, (dialect) => key(dialect, kind)?.join("v"));
}

/** A query of one column, with each row in the form that compares. `form` calls the column `v`. */
function eachRow(query: SqlSource, form: (dialect: Dialect) => string | undefined): Sql {
  return new Sql([
    text((dialect) => {
      const field = form(dialect);
      if (field === undefined) return "(";
      return `(SELECT ${field} FROM (SELECT NULL AS v WHERE 1 = 0 UNION ALL SELECT * FROM (`;
    }),
    ...query.toSql().chunks,
    text((dialect) => form(dialect) === undefined ? ")" : ")))"),
  ]);
}

/** Puts a condition that is an operand into parentheses: `a = b IS NULL` would bind otherwise. */
export function enclosed(expression: Sql): Sql {
  const { kind, chunks } = expressionOf(expression);
  const isCondition = kind === "boolean" &&
    chunks.some((chunk) => typeof chunk === "string" ? OPERATOR.test(chunk) : isNothing(chunk));
  return isCondition || DIALECT_CONDITIONS.has(expression)
    ? sql`(${expression})`.reads("boolean")
    : expression;
}

const OPERATOR = /[<=>]|\b(?:AND|OR|NOT|IN|IS)\b/;
/** The conditions whose operator the dialect writes. */
const DIALECT_CONDITIONS = new WeakSet<Sql>();

/** A condition whose operator the dialect writes. */
export function dialectCondition(chunks: readonly SqlChunk[]): Sql<boolean> {
  const condition = new Sql<boolean>(chunks, "boolean");
  DIALECT_CONDITIONS.add(condition);
  return condition;
}

/** The left side of a comparison. */
export function leftSide(left: Sql, key: Key, right?: unknown): Sql {
  const meetsMilliseconds = right instanceof Sql && hasMilliseconds(right.kind);
  const given = typed(enclosed(left));
  return keyed(meetsMilliseconds ? withNow(given, "compared") : given, left.kind, key);
}

/** The expression before IS, IN or BETWEEN. */
export function asTested(expression: Sql): Sql {
  return asOperand(expression, BINDING.equality);
}
