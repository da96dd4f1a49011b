/** The order of an enumeration, which is that of its declaration although it is stored as text. */
import type { ColumnDefinition } from "../column.ts";
import type { Dialect } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import { dialectText, FIELDS_OF_VALUES, onlyFieldOf, Sql, SqlSource } from "../sql.ts";

/** The values of an enumeration, and its type if PostgreSQL has one for it. */
export interface Enumeration {
  readonly values: readonly string[];
  readonly databaseType?: string | undefined;
}

/** The enumerations of expressions that pass on the values of a column. */
const ENUMERATIONS = new WeakMap<Sql | ColumnDefinition, Enumeration>();

/** A column is known by its definition, which its aliases share. */
function identityOf(expression: Sql): Sql | ColumnDefinition {
  return (expression as { definition?: ColumnDefinition }).definition ?? expression;
}

/** The enumeration whose values an operand has, if any. */
export function enumerationOf(operand: unknown): Enumeration | undefined {
  const field = operand instanceof SqlSource ? onlyFieldOf(operand) : operand;
  if (!(field instanceof Sql) || (field.kind ?? "text") !== "text") return undefined;

  const source = identityOf(FIELDS_OF_VALUES.get(field) ?? field);
  return "values" in source ? source as Enumeration : ENUMERATIONS.get(source);
}

/** Notes that a result has the values of the first enumeration among its operands. */
export function markEnumeration<T extends Sql>(result: T, operands: readonly Sql[]): T {
  const enumeration = operands.map(enumerationOf).find(Boolean);
  if (enumeration !== undefined) ENUMERATIONS.set(identityOf(result), enumeration);
  return result;
}

/**
 * The enumeration by whose order some operands are compared, if any.
 *
 * @throws {DatabaseError} With code `bad_query` if they have two orders.
 */
export function sharedEnumeration(operands: readonly unknown[]): Enumeration | undefined {
  const [first, ...others] = operands.flatMap((operand) => enumerationOf(operand) ?? []);
  if (others.every(({ values }) => values.join("\0") === first!.values.join("\0"))) return first;
  throw new DatabaseError(
    "bad_query",
    'Cannot compare the order of two different enumerations: write .reads("text") after both',
  );
}

/** `CASE expression WHEN … END`, unless the database has a type that keeps the order itself. */
function translated(
  expression: Sql,
  { values, databaseType }: Enumeration,
  branch: (literal: string, position: number) => string,
): Sql {
  const isNative = (dialect: Dialect) => dialect.hasEnums && databaseType !== undefined;
  const head = dialectText((dialect) => isNative(dialect) ? "" : "CASE ");
  const tail = dialectText((dialect) => {
    const branches = values.map((text, at) => branch(dialect.literal(text), at));
    return isNative(dialect) ? "" : ` ${branches.join(" ")} END`;
  });
  return new Sql([...head.chunks, ...expression.chunks, ...tail.chunks]);
}

/**
 * An expression in the form that sorts as its enumeration is declared; as it is without one.
 *
 * @throws {DatabaseError} With code `bad_value` for a constant that is not among the values.
 */
export function ranked(expression: Sql, enumeration: Enumeration | undefined): Sql {
  if (enumeration === undefined) return expression;

  const checked = checkedAmong(expression, enumeration.values);
  return translated(checked, enumeration, (text, at) => `WHEN ${text} THEN ${at}`);
}

/** Refuses a constant that is not among the values, and makes a placeholder do so. */
function checkedAmong(expression: Sql, values: readonly string[]): Sql {
  const [only, more] = expression.chunks;
  if (typeof only !== "object" || more !== undefined) return expression;

  const check = (content: unknown) => {
    if (values.includes(content as string)) return content;
    throw new DatabaseError("bad_value", `The value must be one of ${values.join(", ")}`);
  };
  if (only.type === "parameter") check(only.value);
  if (only.type !== "placeholder") return expression;

  const write = (content: unknown) => check(only.write ? only.write(content) : content);
  return new Sql([{ ...only, write }], expression.kind);
}

/** The value for a result of {@linkcode ranked}. */
export function unranked(rank: Sql, enumeration: Enumeration): Sql {
  return translated(rank, enumeration, (text, at) => `WHEN ${at} THEN ${text}`);
}
