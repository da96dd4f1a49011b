import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { isReference } from "../columns/references.ts";
import { fitDecimal } from "../values/encode.ts";
import {
  DECIMAL_FRACTIONS,
  isInteger,
  markFraction,
  showsDigits,
  withAllDigits,
} from "../values/integer_sums.ts";
import {
  hasMilliseconds,
  inFormOf,
  inKind,
  kindOf,
  spelled,
  typed,
  withNow,
  withoutSortKey,
} from "../values/kinds.ts";
import type { Column, ColumnDefinition } from "../column.ts";
import type { Dialect } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import {
  dialectText,
  FIELDS_OF_VALUES,
  forTarget,
  identifier,
  innerValue,
  join,
  onlyFieldOf,
  Sql,
  sql,
  SqlSource,
  valueFor,
} from "../sql.ts";
import { primaryKeyOf, type TableInfo } from "../table.ts";
import { mappingOf } from "../values/mappings.ts";
import { constantFor, inUnitOf } from "../values/units.ts";

/** The column behind a property. */
export function columnOf(info: TableInfo, key: string): Column {
  const column = info.columns.get(key);
  if (column === undefined) {
    throw new DatabaseError("missing_column", `Table ${info.name} has no column ${key}`, {
      table: info.name,
      column: key,
    });
  }
  return column;
}

/** A value for a column. What the column's declaration forbids is refused before it is sent. */
export function cell(column: Column, operand: unknown): Sql {
  const { definition } = column;
  if (definition.generated !== undefined) {
    throw new DatabaseError("bad_query", `Cannot set ${column.key}: the database computes it`);
  }
  const { kind, precision, scale = 0 } = definition;
  const content = typeof operand === "object" ? storedIn(column, operand) : operand;
  const stored = content instanceof Sql ? forTarget(content, column, true) : content;
  const given = Object.is(stored, content)
    ? valueFor(column, content, (one) => fit(one, definition))
    : stored as Sql;
  if (!(content instanceof Sql || content instanceof SqlSource)) return given;

  const result = assigned(column, hasMilliseconds(kind) ? withNow(given, "stored") : given);
  if (precision === undefined || kind !== "numeric") return result;
  const part = (index: 0 | 1) =>
    dialectText((dialect) => dialect.fitting?.(precision, scale)[index] ?? "").chunks;
  return new Sql([...part(0), ...result.chunks, ...part(1)], kind);
}

/** An operand in the unit of a column. */
function storedIn(column: Column, operand: unknown): unknown {
  const content = constantFor(column, operand) ?? inUnitOf(column, operand, "stored");
  if (!isInteger(column)) return content;

  // A query would take the kind of the column, and SQLite would then keep its fraction.
  const field = content instanceof SqlSource
    ? onlyFieldOf(content)
    : FIELDS_OF_VALUES.get(content as Sql);
  const number = field?.kind === "real" || field?.kind === "numeric"
    ? markFraction(new Sql(innerValue(content).chunks, field.kind), [field])
    : content;
  if (!(number instanceof Sql) || number.kind !== "real") return number;

  // As decimals, halves round away from zero. PostgreSQL would round a double to even.
  const isScaled = content !== operand || (mappingOf(column)?.perUnit ?? 1) !== 1;
  const exact = withAllDigits(number);
  if (exact !== number || !(isScaled || DECIMAL_FRACTIONS.has(number))) return exact;

  const spellings = { sqlite: ["", ""], postgres: ["CAST(", " AS numeric)"] };
  return spelled(spellings, [inKind(typed(number), "numeric")], "numeric");
}

/** PostgreSQL converts what is assigned to a column of another type, and SQLite would keep it. */
function assigned(column: Column, given: Sql): Sql {
  const { kind } = column.definition;
  if (given.kind === "text") return fromText(column, given);

  const from = kindOf(given);
  if (from === "real" && showsDigits(kind)) {
    return inKind(withAllDigits(given), kind);
  }
  const isFraction = from === "real" || from === "numeric";
  const isRounded = isFraction && ["integer", "bigint", "numeric"].includes(kind);
  if (isRounded || (kind === "text" && from !== undefined)) return inKind(given, kind);
  return inFormOf(column, withoutSortKey(given));
}

/** SQLite stores any text in any column, where no select could read it: it is converted, or fails. */
function fromText(column: Column, text: Sql): Sql {
  const { kind } = column.definition;
  if (!["integer", "bigint", "real", "boolean"].includes(kind)) return inFormOf(column, text);
  const part = (index: 0 | 1) =>
    dialectText((dialect) => dialect.fromText?.(column.table, column.name, kind)[index] ?? "");
  return sql`${part(0)}${text}${part(1)}`.reads(kind);
}

/** A value that the program computes anew at each run of a prepared statement. */
export function computed(definition: ColumnDefinition, make: () => unknown): Sql {
  const { kind } = definition;
  return new Sql([{ type: "placeholder", name: "", kind, make }], kind);
}

/** A value other than null as its column stores it: converted, rounded, and within its length. */
export function fit(given: unknown, definition: ColumnDefinition): unknown {
  const { codec, kind, values } = definition;
  const content = codec === undefined ? given : codec.write(given);
  if (!Array.isArray(content) || !kind.endsWith("[]")) return fitOne(content, definition);
  // A check of SQLite's cannot look into a list.
  if (values !== undefined && content.flat().some((one) => one !== null && !values.includes(one))) {
    throw new DatabaseError("bad_value", `The elements must be among ${values.join(", ")}`);
  }
  return content.map((one) => fitOne(one, definition));
}

function fitOne(content: unknown, { precision, scale = 0, length }: ColumnDefinition): unknown {
  if (length !== undefined && typeof content === "string" && content.length > length) {
    // Characters beyond the first plane count once.
    if ([...content].length > length) {
      throw new DatabaseError("bad_value", `Cannot store a text of more than ${length} characters`);
    }
  }
  return precision === undefined ? content : fitDecimal(content, precision, scale);
}

/** Whether there is a value for a column, which may be named like a member of `Object.prototype`. */
export function isSet(set: Readonly<Record<string, unknown>>, key: string): boolean {
  return Object.hasOwn(set, key) && set[key] !== undefined;
}

const MADE_ON_UPDATE = new WeakMap<TableInfo, readonly [string, Column][]>();
const REFERRING_KEYS = new WeakMap<TableInfo, readonly Column[]>();

/** The columns of the primary key that refer to another column, and so are never numbered. */
export function referringKeysOf(info: TableInfo): readonly Column[] {
  return getOrInsert(REFERRING_KEYS, info, () => primaryKeyOf(info).filter(isReference));
}

/** Whether a column gets a value where an insert gives none. */
export function hasDefault({ default: preset, makeDefault, generated }: ColumnDefinition): boolean {
  return (preset ?? makeDefault ?? generated) !== undefined;
}

/**
 * Refuses rows without their referring key, for which SQLite or an identity would make up a number.
 *
 * @throws {DatabaseError} With code `not_null`.
 */
export function checkReferringKeys(
  info: TableInfo,
  rows: readonly Readonly<Record<string, unknown>>[],
): void {
  for (const { key, name, definition } of referringKeysOf(info)) {
    const isMissing = (row: Readonly<Record<string, unknown>>) =>
      isSet(row, key) ? row[key] === null : !hasDefault(definition);
    if (!rows.some(isMissing)) continue;
    throw new DatabaseError(
      "not_null",
      `${info.name}.${name} needs a value: it refers to another table, so it is not numbered`,
      { table: info.name, column: name },
    );
  }
}

/** Adds the values of `onUpdateWith()` for the columns that `set` leaves out. */
export function addOnUpdate(info: TableInfo, set: Record<string, unknown>): void {
  const columns = getOrInsert(
    MADE_ON_UPDATE,
    info,
    () => [...info.columns].filter(([, { definition }]) => definition.makeOnUpdate),
  );
  for (const [key, { definition }] of columns) {
    if (!isSet(set, key)) set[key] = computed(definition, definition.makeOnUpdate!);
  }
}

/** The next value of a version column, whose table the statement calls `table`. */
export function nextVersion(table: string, version: Column): Sql {
  const present = identifier(table, version.name);
  return version.definition.notNull ? sql`${present} + 1` : sql`COALESCE(${present}, 0) + 1`;
}

/** A string, or names that dots join. */
const PATH = /'[^']*'|(?:"[^"]*"|\w+)(?:\.(?:"[^"]*"|\w+))*/g;

/** Whether a condition reads a column of the table that the statement calls `table`, also in raw SQL. */
export function readsColumn(
  dialect: Dialect,
  condition: Sql,
  table: string,
  column: Column,
): boolean {
  const name = column.name.toLowerCase();
  const qualified = `.${table.toLowerCase()}.${name}`;
  return condition.prepare(dialect).text.matchAll(PATH).some(([written]) => {
    const path = written.replaceAll('"', "").toLowerCase();
    return path === name || `.${path}`.endsWith(qualified);
  });
}

/** The version among the values of an update, as when a whole row is saved. An expression is none. */
export function savedVersion(
  { options: { version } }: TableInfo,
  set: Readonly<Record<string, unknown>>,
): unknown {
  if (version === undefined || !isSet(set, version.key)) return undefined;

  const given = set[version.key];
  if (given instanceof SqlSource) return undefined;
  if (!(given instanceof Sql)) return given ?? undefined;
  const [chunk, ...rest] = given.chunks;
  const isPlaceholder = typeof chunk === "object" && chunk.type === "placeholder";
  return isPlaceholder && rest.length === 0 ? given : undefined;
}

/** The key of the {@linkcode Edit} of a value that changes only some parts of the stored one. */
export const EDIT: unique symbol = /* @__PURE__ */ Symbol();

/** Returns the value to set, for the rows that an update has read and locked. */
export type Edit = (
  info: TableInfo,
  key: string,
  rows: readonly Record<string, unknown>[],
) => Promise<unknown>;

export function findEdit(content: unknown): Edit | undefined {
  return (content as { [EDIT]?: Edit } | null)?.[EDIT];
}

/** Names a column that an update sets to itself, since its form has changed nothing. */
export const KEPT_COLUMN: unique symbol = /* @__PURE__ */ Symbol();

/** The terms of a SET. `adapt` may replace the value of a column. */
export function assignments(
  info: TableInfo,
  set: Readonly<Record<string, unknown>>,
  adapt?: (column: Column, value: Sql) => Sql,
): Sql {
  const pieces: Sql[] = [];
  for (const key of Object.keys(set)) {
    const content = set[key];
    const column = columnOf(info, key);
    if (content === undefined) continue;
    if (findEdit(content)) {
      throw new DatabaseError("bad_query", `Only a plain update() can set some parts of ${key}`);
    }
    const value = cell(column, content);
    pieces.push(join([identifier(column.name), adapt?.(column, value) ?? value], " = "));
  }
  if (pieces.length > 0) return join(pieces);

  const kept = (set as { [KEPT_COLUMN]?: string })[KEPT_COLUMN];
  if (kept === undefined) throw new DatabaseError("bad_query", "An update sets nothing");
  return assignments(info, { [kept]: columnOf(info, kept) });
}
