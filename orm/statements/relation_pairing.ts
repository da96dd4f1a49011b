/**
 * Lets the database pair the keys of a relation, where JavaScript might pair them otherwise.
 *
 * The parents' keys are joined as a numbered list of values. So each row comes with the number of
 * its parent, by the rules of a join: collations, padding, scales and conversions included.
 *
 * @module
 */
import type { Executor } from "../execution/executor.ts";
import { leftSide, operand } from "../expressions/operands.ts";
import { EQUALITY_KEY } from "../values/keys.ts";
import { isNumberKind } from "../values/mappings.ts";
import { INTEGER_BITS } from "../values/portable_values.ts";
import { isDated } from "../values/times.ts";
import type { Column } from "../column.ts";
import type { Dialect } from "../dialect.ts";
import { and } from "../expressions.ts";
import { identifier, join, raw, Sql, sql, value } from "../sql.ts";
import { makeTable, sourceSql, TABLE, type TableBase } from "../table.ts";
import { familyOf, type Key, unmapped } from "./relation_keys.ts";

/** One side of a relation. */
export interface Side {
  readonly table: TableBase;
  readonly columns: readonly Column[];
  /** The table of each column, if some are not in `table`. */
  readonly tables?: readonly TableBase[];
}

/** A list of keys to join. */
export interface KeyList {
  readonly table: TableBase;
  readonly on: Sql;
  /** The index of a key in the list. */
  readonly index: Sql;
}

/** A letter, since a collation may ignore any other sign between the parts of a key. */
const SEPARATOR = "x";
const LIST = "\u0001parents";
/** The declared types of text that compares by its bytes. */
const EXACT_TEXT =
  /^(?:(?:text|varchar|character varying|uuid)(?:\s*\(\d+\))?(?:\s+COLLATE\s+"?(?:C|BINARY)"?)?)?$/i;
/** PostgreSQL's types of strings, with the default collation. */
const STRING_TYPE = /^(?:text|citext|varchar|char|bpchar|character(?: varying)?)(?:\s*\(\d+\))?$/i;
/** PostgreSQL's categories whose types compare with each other: strings, numbers and dates. */
const COMPARABLE_CATEGORIES = ["S", "N", "D"];
const DEFAULT_COLLATION = '"default"';

/** Whether the models let JavaScript compare the values of two columns. */
export function isPlainPair(first: Column, second: Column): boolean {
  const family = familyOf(first);
  if (family === undefined || family !== familyOf(second)) return false;
  return family !== "text" ||
    [first, second].every(({ definition }) =>
      definition?.values !== undefined ||
      (definition?.collation === undefined && EXACT_TEXT.test(definition?.databaseType ?? ""))
    );
}

/** Whether a text may be that of PostgreSQL's `char(n)`, whose padding a join ignores. */
export function isPadded(part: unknown): boolean {
  return typeof part === "string" && part.endsWith(" ");
}

/** Whether a key is too large for a related column, whose type PostgreSQL would give its parameter. */
export function isOutOfRange(keys: readonly Key[], { columns }: Side): boolean {
  return columns.some(({ definition }, at) => {
    const bits = INTEGER_BITS.get(definition?.databaseType?.toLowerCase() ?? "");
    return bits !== undefined && keys.some((key) => Math.abs(Number(key[at])) >= 2 ** (bits - 1));
  });
}

/** Removes all that SQLite's collations ignore: case, and spaces at the end. */
function foldForSqlite(text: string): string {
  return text.toLowerCase().trimEnd();
}

/** Removes all that ICU's collations ignore in ASCII: case, punctuation and leading zeros. */
function foldForPostgres(text: string): string {
  return text.toLowerCase().replace(/(?<!\d)0+|[^a-z\d]+/g, "");
}

let loosest: Intl.Collator | undefined;

/** Beyond ASCII, ICU says which texts are equal when it ignores all that it can. */
function mayCollideInUnicode(keys: readonly Key[]): boolean {
  const options = { sensitivity: "base", ignorePunctuation: true, numeric: true } as const;
  const { compare } = loosest ??= new Intl.Collator("en", options);
  const texts = keys.map((key) => key.join(SEPARATOR)).sort(compare);
  return texts.some((text, at) => at > 0 && compare(texts[at - 1]!, text) === 0);
}

/**
 * Whether some collation would make two of these distinct keys equal. A row that has one spelling
 * then gives no sign that it also belongs to the other.
 */
export function mayCollide(keys: readonly Key[], { name }: Dialect): boolean {
  if (keys.length < 2) return false;

  const isSqlite = name === "sqlite";
  const folded = new Set<string>();
  for (const key of keys) {
    let text = "";
    for (const part of key) {
      if (typeof part !== "string") text += `${part}\0`;
      else if (isSqlite) text += `${foldForSqlite(part)}\0`;
      else if (/[^\p{ASCII}]/u.test(part)) return mayCollideInUnicode(keys);
      else text += `${foldForPostgres(part)}\0`;
    }
    folded.add(text);
  }
  return folded.size < keys.length;
}

/** NULL, with the type and the collation of a column. */
function nullOf(table: TableBase, column: Sql): Sql {
  return sql`(SELECT ${column} FROM ${sourceSql(table[TABLE])} WHERE 1 = 0)`;
}

/** For each column of a key, an expression with the type of that side. */
export function typesOf({ table, tables, columns }: Side): Sql[] {
  return columns.map((column, at) => nullOf(tables?.[at] ?? table, column));
}

/** Whether the models show that PostgreSQL compares two columns, so that it need not be asked. */
function canJoin(first: Column, second: Column): boolean {
  const kinds = [first.kind, second.kind];
  if (kinds.every(isNumberKind) || kinds.every(isDated)) return true;
  if (first.kind !== second.kind) return false;
  if (!first.kind?.startsWith("text")) return true;

  if (first.definition?.collation !== second.definition?.collation) return false;

  const types = [first, second].map(({ definition }) => definition?.databaseType);
  if (types.every((type) => type === undefined)) return first.kind !== "text";
  return types[0] === types[1] || types.every((type) => STRING_TYPE.test(type ?? "text"));
}

/**
 * The types in which PostgreSQL is given the parents' keys: their own, as in a join. Where it would
 * refuse that join, as of an enum and a text or of two collations, they are those of the other side.
 */
export async function joinedTypes(session: Executor, parent: Side, related: Side): Promise<Sql[]> {
  const [own, other] = [typesOf(parent), typesOf(related)];
  const isCertain = parent.columns.every((column, at) => canJoin(column, related.columns[at]!));
  if (session.dialect.name === "sqlite" || isCertain) return own;

  const facts = (type: Sql) =>
    sql`CAST(pg_typeof(${type}) AS text), pg_collation_for(CAST(${type} AS text)),
      (SELECT CAST(typcategory AS text) FROM pg_catalog.pg_type WHERE oid = pg_typeof(${type}))`;
  const query = sql`SELECT ${join(own.flatMap((type, at) => [facts(type), facts(other[at]!)]))}`;
  const { rows: [row] } = await session.execute(query.compile(session.dialect), false, true);

  return own.map((ownType, at) => {
    const [type, collation, category, otherType, otherCollation, otherCategory] = row!.slice(
      at * 6,
    );
    const hasOperator = type === otherType ||
      (category === otherCategory && COMPARABLE_CATEGORIES.includes(category as string));
    const hasCollation = collation === otherCollation ||
      [collation, otherCollation].includes(DEFAULT_COLLATION);
    return hasOperator && hasCollation ? ownType : other[at]!;
  });
}

/** A part of a parent's key as a parameter, in the form in which the related column compares. */
function parameterOf(part: unknown, own: Sql, related: Sql, dialect: Dialect): Sql {
  const family = familyOf(own);
  const cell = family === undefined || family === "text" ? part : dialect.encode(own.kind!, part);
  if (dialect.name !== "sqlite") {
    return value(cell instanceof Uint8Array ? `\\x${cell.toHex()}` : String(cell), "text");
  }
  return operand(unmapped(related), new Sql(value(cell, "dynamic").chunks, own.kind));
}

/** The list of these keys. Its first row gives PostgreSQL the `types` of the parameters. */
export function keyList(
  keys: readonly Key[],
  parent: Side,
  related: Side,
  types: readonly Sql[],
  dialect: Dialect,
): KeyList {
  const rows = keys.map((key, index) => {
    const parts = key.map((part, at) =>
      parameterOf(part, parent.columns[at]!, related.columns[at]!, dialect)
    );
    return sql`(${raw(String(index))}, ${join(parts)})`;
  });
  if (dialect.name !== "sqlite") rows.unshift(sql`(-1, ${join(types)})`);

  // Plain SQL in a condition may name a column without its table, so the list's names are unusual.
  const nameAt = (at: number) => `${LIST}${at}`;
  const names = Array.from(
    { length: types.length + 1 },
    (_, at) => sql`${raw(`column${at + 1}`)} AS ${identifier(nameAt(at))}`,
  );
  const source = sql`SELECT ${join(names)} FROM (VALUES ${join(rows)}) AS ${identifier("list")}`;
  const matches = related.columns.map((column, at) => {
    const key = identifier(LIST, nameAt(at + 1));
    // SQLite reads a text as a number beside a column of numbers, or a cast, but not a parameter.
    const { kind } = parent.columns[at]!;
    const needsAffinity = dialect.name === "sqlite" && column.kind === "text" &&
      isNumberKind(kind) && kind !== "numeric";
    const right = needsAffinity ? sql`CAST(${key} AS NUMERIC)` : key;
    return sql`${leftSide(column, EQUALITY_KEY)} = ${right}`;
  });
  return {
    table: makeTable({ name: LIST, alias: LIST, columns: new Map(), options: {}, source }),
    on: and(...matches),
    index: identifier(LIST, nameAt(0)).reads("integer"),
  };
}
