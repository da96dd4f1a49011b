import type { StatementSync } from "node:sqlite";
import { nodeSqlite } from "../../sqlite/node_sqlite.ts";
import { findNarrowedUniques } from "../generate/narrowed_uniques.ts";
import { apply, nameViewColumns } from "../apply/sqlite_apply.ts";
import { defaultInFormat } from "../../ddl/time_defaults.ts";
import { BOOKKEEPING_TABLES } from "../../adoption/unmanaged_tables.ts";
import { conversionSql, fittingSql, isWiderKind } from "../../sqlite/convert_kind.ts";
import { withoutQualifiers, withSingleQuotes } from "./quoted_strings.ts";
import { sqliteTrialScript } from "../trial/sqlite_trial_script.ts";
import { withKinds } from "../../sqlite/sqlite_kinds.ts";
import { isLimited, isWiderSize, writeLabel } from "../../sqlite/sqlite_sizes.ts";
import { normalize, quote, tokensOf, unquote, writeTokens } from "../../sql_text/sql_tokens.ts";
import { portable } from "../../sqlite/sqlite_portable.ts";
import {
  affinityOf,
  changesSize,
  type Clause,
  columnNamed,
  isAmong,
  isSameColumn,
  isWider,
  mergeTables,
  type ParsedColumn,
  type ParsedTable,
  parseTable,
  sharedClauses,
  writeColumn,
} from "../../sqlite/sqlite_table.ts";
import { translate } from "../../sqlite/sqlite_errors.ts";
import { addFunctions } from "../../sqlite/sqlite_functions.ts";
import { prepareArrays } from "../../sqlite/sqlite_rows.ts";
import type { Dialect, DriverValue } from "../../dialect.ts";
import type { ValueKind } from "../../values/value_kind.ts";
import type { SchemaDialect } from "./schema_dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";
import {
  invert,
  isMisnamed,
  read,
  REBUILD,
  refuseWithoutValue,
  renameStatements,
} from "../schema_diff.ts";
import type {
  OtherDescription,
  Renames,
  SchemaDescription,
  SchemaDiff,
  TableDescription,
} from "../../ddl/schema_description.ts";

/** Describes a SQLite database. SQLite's own tables and those of other tools are left out. */
async function introspect(connection: DriverConnection): Promise<SchemaDescription> {
  const tables = new Map<string, TableDescription>();
  const others = new Map<string, OtherDescription>();
  const master = await read(
    connection,
    "SELECT type, name, tbl_name, sql FROM sqlite_master WHERE sql IS NOT NULL ORDER BY rowid",
  );
  // Tables that belong to others (an index of full text keeps its data so), and those others.
  const kinds = new Map(
    await read(connection, "SELECT name, type FROM pragma_table_list WHERE schema = 'main'") as [
      string,
      string,
    ][],
  );
  const hidden = (name: string) =>
    /^sqlite_/i.test(name) || BOOKKEEPING_TABLES.includes(name) || kinds.get(name) === "shadow";
  for (const [type, name, , sql] of master as string[][]) {
    if (type !== "table" || hidden(name!)) continue;
    if (kinds.get(name!) === "virtual") {
      others.set(name!, { type: "virtual table", table: name!, sql: sql! });
      continue;
    }
    const columns = await read(
      connection,
      'SELECT name, type, "notnull", dflt_value, pk, hidden FROM pragma_table_xinfo(?) ORDER BY cid',
      name!,
    );
    const references = await read(
      connection,
      'SELECT "from", "table", "to", on_delete, on_update FROM pragma_foreign_key_list(?) ORDER BY id DESC, seq',
      name!,
    );
    const names = columns.map(([column]) => column as string);
    tables.set(name!, {
      name: name!,
      sql: withoutQualifiers(withSingleQuotes(sql!, names), name!),
      columns: columns.map((row) => ({
        name: row[0] as string,
        type: row[1] as string,
        notNull: row[2] === 1,
        default: row[3] as string | null,
        primaryKey: row[4] as number,
        generated: row[5] !== 0,
      })),
      references: references.map((row) => ({
        column: row[0] as string,
        table: row[1] as string,
        target: row[2] as string | null,
        onDelete: row[3] === "NO ACTION" ? null : row[3] as string,
        onUpdate: row[4] === "NO ACTION" ? null : row[4] as string,
      })),
      indexes: new Map(
        (master as string[][]).filter((row) => row[0] === "index" && row[2] === name)
          .map((row) => [row[1]!, withSingleQuotes(row[3]!, names)]),
      ),
      constraints: new Map(),
    });
  }
  for (const [type, name, table, sql] of master as string[][]) {
    if ((type === "view" || type === "trigger") && !hidden(name!) && !hidden(table!)) {
      others.set(name!, { type: type!, table: table!, sql: sql! });
    }
  }
  return { tables, others };
}

/**
 * Finds the statements that turn one schema into another. Where ALTER TABLE cannot, they build the
 * table anew (SQLite's "Making Other Kinds Of Table Schema Changes").
 */
export async function diffSqlite(
  dialect: Dialect,
  described: SchemaDescription,
  to: SchemaDescription,
  renames: Renames,
): Promise<SchemaDiff> {
  const from = withKinds(described, renames);
  const renaming = renameStatements(dialect, from, to, renames);
  const middle = renaming.length === 0 ? from : await describeAfter(from, renaming);
  const oldNames = invert(renames.tables ?? {});
  const statements: string[] = [];
  const losses: string[] = [];
  for (const target of to.tables.values()) {
    let source = middle.tables.get(target.name);
    if (source === undefined) {
      statements.push(target.sql, ...target.indexes.values());
      continue;
    }

    // SQLite cannot rename an index. It goes first, since a new table may need its name.
    const misnamed = findMisnamed(source, target);
    statements.unshift(...misnamed.map((name) => `DROP INDEX ${quote(name)}`));
    const indexes = [...source.indexes].filter(([name]) => !misnamed.includes(name));
    source = { ...source, indexes: new Map(indexes) };
    const change = diffTable(dialect, source, target, oldNames[target.name] ?? target.name, losses);
    statements.push(...change);
  }
  for (const { name } of middle.tables.values()) {
    if (to.tables.has(name)) continue;
    losses.push(`table ${name}`);
    statements.push(`DROP TABLE ${quote(name)}`);
  }
  return { statements: [...renaming, ...statements], losses };
}

function statementsOf({ tables, others }: SchemaDescription): string[] {
  return [
    ...[...tables.values()].flatMap(({ sql, indexes }) => [sql, ...indexes.values()]),
    ...[...others.values()].map(({ sql }) => sql),
  ];
}

/** Describes a schema after some statements, by running them on a copy without rows. */
function describeAfter(
  schema: SchemaDescription,
  statements: readonly string[],
): Promise<SchemaDescription> {
  return scratch(async (connection) => {
    for (const text of statementsOf(schema)) await connection.script(text);
    await nameViewColumns(connection, statements.join(";\n"));
    for (const text of statements) await connection.script(text);
    return await introspect(connection);
  });
}

/** A database in memory, not by way of the driver: that one needs this module. */
async function scratch<T>(run: (scratch: DriverConnection) => Promise<T>): Promise<T> {
  const { DatabaseSync } = nodeSqlite();
  const database = new DatabaseSync(":memory:", { enableForeignKeyConstraints: false });
  const openReadOnly = (path: string) => new DatabaseSync(path, { readOnly: true });
  const attempt = <R>(text: string, act: () => R): R => {
    try {
      return act();
    } catch (error) {
      throw translate(error, text);
    }
  };
  try {
    addFunctions(database);
    return await run({
      execute: ({ text, parameters }) =>
        attempt(text, () => {
          const statement = prepareArrays(database, text, false);
          const bound = parameters as Parameters<StatementSync["all"]>;
          const rows = statement.all(...bound) as unknown as DriverValue[][];
          return { columns: statement.columns().map(({ name }) => name), rows, changes: 0 };
        }),
      script: (text) => attempt(text, () => database.exec(sqliteTrialScript(text, openReadOnly))),
      stream: () => {
        throw new DatabaseError("bad_query", "A scratch schema has no rows to read");
      },
      release: () => {},
    });
  } finally {
    database.close();
  }
}

const has = (table: ParsedTable, name: string) => columnNamed(table, name) !== undefined;

const primaryKeyOf = (table: ParsedTable) =>
  sharedClauses(table).find(({ kind }) => kind === "primary key")?.meaning ?? "";

/** Whether two tables say the same of the columns that both have; `indexed` as in `mergeTables()`. */
function isSameTable(
  source: ParsedTable,
  target: ParsedTable,
  indexed: readonly Clause[],
): boolean {
  const keys = primaryKeyOf(target).split(",");
  const isSame = source.columns.every((column) => {
    const wanted = target.columns.find(({ name }) =>
      name.toLowerCase() === column.name.toLowerCase()
    );
    return wanted !== undefined &&
      isSameColumn(column, wanted, keys.includes(column.name.toLowerCase()));
  });
  const added = target.columns.filter(({ name }) => !has(source, name))
    .flatMap(({ clauses }) => clauses);
  const there = sharedClauses(source);
  const wanted = sharedClauses(target);
  return isSame && there.every((clause) => isAmong(clause, wanted)) &&
    wanted.every((clause) => isAmong(clause, [...there, ...indexed, ...added]));
}

/** Whether ALTER TABLE can add the column. */
function isAddable({ clauses }: ParsedColumn): boolean {
  const isNotNull = clauses.some(({ kind }) => kind === "not null");
  const preset = clauses.find(({ kind }) => kind === "default");
  const isConstant = preset === undefined || !/^DEFAULT \(/i.test(preset.written);
  return isConstant && (!isNotNull || (preset !== undefined && preset.meaning !== "null")) &&
    clauses.every(({ kind, meaning }) =>
      kind !== "primary key" && kind !== "unique" && kind !== "generated" &&
      (kind !== "references" || preset === undefined || meaning === "null")
    );
}

/** The kinds that a column of each affinity can read, where its own kind is not recorded. */
const WIDEST = {
  integer: "bigint",
  real: "real",
  text: "text",
  blob: "dynamic",
  numeric: "dynamic",
} as const;

/** The kinds between which a column's values are converted; `undefined` if they are copied. */
function changeOfKind(
  source: ParsedColumn,
  target: ParsedColumn,
): [from: ValueKind, to: ValueKind] | undefined {
  if (source.kind !== undefined && target.kind !== undefined) return [source.kind, target.kind];
  const affinity = affinityOf(target.type);
  if (affinityOf(source.type) === affinity) return undefined;
  return [source.kind ?? "dynamic", target.kind ?? WIDEST[affinity]];
}

/** Describes a change of kind or size that may round or cut values. */
function lossOfValues(source: ParsedColumn, target: ParsedColumn): string | undefined {
  const [from, to] = changeOfKind(source, target) ?? [];
  if (from === undefined || to === undefined || from === "dynamic") return undefined;
  if (!isWiderKind(from, to)) return `${from} to ${to}`;
  if (!isLimited(target.size)) return undefined;

  // If the old size is not recorded, the values are kept whole or the migration fails.
  const oldSize = from === to ? source.size : {};
  if (oldSize === undefined || isWiderSize(oldSize, target.size)) return undefined;
  const before = writeLabel({ kind: from, size: isLimited(oldSize) ? oldSize : undefined });
  return `${before} to ${writeLabel({ kind: to, size: target.size })}`;
}

/** The expression that gives a column's values their new kind and size. */
function convertedSql(
  table: string,
  source: ParsedColumn,
  target: ParsedColumn,
  mayCut: boolean,
): string {
  const { name, kind, size } = target;
  const kinds = changeOfKind(source, target);
  if (kinds === undefined) return quote(name);

  const value = conversionSql(table, name, ...kinds);
  const needsFitting = kind !== undefined && isLimited(size) &&
    (source.kind !== kind || changesSize(source, target));
  return needsFitting ? fittingSql(table, name, value, { kind, size }, mayCut) : value;
}

function diffTable(
  dialect: Dialect,
  source: TableDescription,
  target: TableDescription,
  oldName: string,
  losses: string[],
): string[] {
  const name = quote(target.name);
  const old = parseTable(source.sql);
  const wanted = parseTable(target.sql);
  losses.push(...findNarrowedUniques(
    target.name,
    { table: old, indexes: listIndexMeanings(source) },
    { table: wanted, indexes: listIndexMeanings(target) },
  ));

  const indexes = diffIndexes(source, target, sharedClauses(wanted));
  const added = wanted.columns.filter((column) => !has(old, column.name));
  if (isSameTable(old, wanted, indexes.uniques) && added.every(isAddable)) {
    const statements = added.map((column) =>
      `ALTER TABLE ${name} ADD COLUMN ${writeColumn(column)}`
    );
    return [...statements, ...indexes.statements];
  }
  const copied: string[] = [];
  const read: string[] = [];
  const gone: string[] = [];
  for (const column of source.columns) {
    const to = target.columns.find((one) => one.name.toLowerCase() === column.name.toLowerCase());
    if (to === undefined) {
      if (column.generated) continue;
      losses.push(`column ${target.name}.${column.name}`);
      gone.push(column.name);
      continue;
    }
    if (to.generated) {
      if (!column.generated) losses.push(`column ${target.name}.${column.name}`);
      continue;
    }
    copied.push(quote(to.name));
    // A column that refuses NULL from now on gets its default where there was NULL.
    const filled = to.notNull && !column.notNull && to.default !== null;
    const before = columnNamed(old, column.name)!;
    const after = columnNamed(wanted, to.name)!;
    const loss = isWider(column.type, to.type)
      ? lossOfValues(before, after)
      : `${column.type} to ${to.type}`;
    if (loss !== undefined) losses.push(`type of ${target.name}.${column.name}: ${loss}`);

    const value = convertedSql(target.name, before, after, loss !== undefined);
    const preset = defaultInFormat(dialect, after.kind, to.default ?? "") ?? to.default;
    read.push(filled ? `coalesce(${value}, ${preset})` : value);
  }
  for (const column of target.columns) {
    if (has(old, column.name)) continue;
    refuseWithoutValue(target.name, column, gone);

    const { kind } = columnNamed(wanted, column.name)!;
    const preset = defaultInFormat(dialect, kind, column.default ?? "");
    if (copied.length === 0 || preset === undefined || preset === column.default) continue;
    copied.push(quote(column.name));
    read.push(preset);
  }
  if (copied.length > 0 && hasOwnRowid(old, wanted)) {
    // An index of full text, for one, points at rows by this number.
    copied.unshift("rowid");
    read.unshift("rowid");
  }
  const temporary = `_new_${target.name}`;
  const columns = copied.join(", ");
  const mark = `${REBUILD}${JSON.stringify([oldName, target.name])}`;
  const fill = `INSERT INTO ${quote(temporary)} (${columns}) SELECT ${
    read.join(", ")
  } FROM ${name}`;
  if (copied.length === 0) losses.push(`all rows of ${target.name}`);
  return [
    ...indexes.dropped,
    `${copied.length === 0 ? "" : `${mark}\n`}CREATE TABLE ${quote(temporary)} ${
      mergeTables(old, wanted, indexes.uniques)
    }`,
    ...(copied.length === 0 ? [] : [fill]),
    `DROP TABLE ${name}`,
    // Otherwise the views that read the table, which is away now, would stop the renaming.
    "PRAGMA legacy_alter_table = ON",
    `ALTER TABLE ${quote(temporary)} RENAME TO ${name}`,
    "PRAGMA legacy_alter_table = OFF",
    ...indexes.all,
  ];
}

/** Whether rows have a number that is not one of their columns, before and after. */
function hasOwnRowid(source: ParsedTable, target: ParsedTable): boolean {
  return [source, target].every((table) => {
    const keys = primaryKeyOf(table).split(",");
    const key = table.columns.find(({ name }) => name.toLowerCase() === keys[0]);
    const isAlias = keys.length === 1 && key !== undefined && /^INTEGER$/i.test(key.type);
    return !isAlias && !/WITHOUT/i.test(source.tail) && !has(table, "rowid");
  });
}

/** The meaning of an index, whatever its name. */
export function indexMeaning(sql: string): { meaning: string; columns: string; isPlain: boolean } {
  const tokens = tokensOf(sql);
  const start = tokens.indexOf("(");
  const unique = tokens[1]?.toUpperCase() === "UNIQUE";
  const rest = normalize(portable(writeTokens(tokens.slice(start)))).replaceAll(" asc", "");
  const columns = /^\( ([^()]*) \)$/.exec(rest)?.[1]?.replaceAll(" , ", ",") ?? "";
  const isPlain = /^\( [^()]* \)(?: where .*)?$/.test(rest) &&
    !/ (?:desc|collate) /.test(rest.split(")")[0]!);
  return {
    meaning: `${unique ? "unique " : ""}${rest}`,
    columns: unique ? columns : "",
    isPlain,
  };
}

function findMisnamed(source: TableDescription, target: TableDescription): string[] {
  const wanted = [...target.indexes].filter(([name]) => !source.indexes.has(name));
  return [...source.indexes].filter(([name, sql]) =>
    !target.indexes.has(name) &&
    wanted.some(([other, otherSql]) =>
      isMisnamed(name, other) && indexMeaning(sql).meaning === indexMeaning(otherSql).meaning
    )
  ).map(([name]) => name);
}

function listIndexMeanings({ indexes }: TableDescription): string[] {
  return Array.from(indexes.values(), (sql) => indexMeaning(sql).meaning);
}

/**
 * The indexes that go and come: those stay that say the same under another name; see also
 * `listsAllIndexes`. `uniques` is what unique indexes see to, `all` what a table that was built anew
 * needs.
 */
function diffIndexes(
  source: TableDescription,
  target: TableDescription,
  wanted: readonly Clause[],
): { statements: string[]; dropped: string[]; all: string[]; uniques: Clause[] } {
  const there = [...source.indexes].map(([name, sql]) => ({ name, sql, ...indexMeaning(sql) }));
  const uniques: Clause[] = [];
  const kept: typeof there = [];
  const added: string[] = [];
  const free = new Set(there);
  for (const [name, sql] of target.indexes) {
    const { meaning } = indexMeaning(sql);
    const same = [...free].filter((one) => one.meaning === meaning);
    const found = same.find((one) => one.name === name) ?? same[0];
    if (found === undefined) added.push(sql);
    else {
      free.delete(found);
      kept.push(found);
    }
  }
  const names = new Set(source.columns.map((one) => one.name.toLowerCase()));
  for (const { name } of target.columns) names.delete(name.toLowerCase());
  const dropped: string[] = [];
  for (const one of free) {
    const clause: Clause = { kind: "unique", meaning: one.columns, written: "" };
    const isUnique = one.columns !== "" && isAmong(clause, wanted);
    const usesGone = tokensOf(one.sql).some((token) => names.has(unquote(token).toLowerCase()));
    const isLeftAlone = !one.isPlain && !target.listsAllIndexes;
    if ((isUnique || isLeftAlone) && !usesGone && !target.indexes.has(one.name)) kept.push(one);
    else dropped.push(`DROP INDEX ${quote(one.name)}`);
  }
  for (const { columns } of kept) {
    if (columns !== "") uniques.push({ kind: "unique", meaning: columns, written: "" });
  }
  return {
    statements: [...dropped, ...added],
    dropped,
    all: [...kept.map(({ sql }) => sql), ...added],
    uniques,
  };
}

/** The schema that migrations make; `undefined` if they rely on something that they do not make. */
async function replay(texts: readonly string[]): Promise<SchemaDescription | undefined> {
  try {
    return await scratch(async (connection) => {
      for (const text of texts) await apply(connection, text);
      return await introspect(connection);
    });
  } catch (error) {
    if (error instanceof DatabaseError) return undefined;
    throw error;
  }
}

/** The part of SQLite's dialect that reads and changes schemas. */
export const SQLITE_SCHEMA: SchemaDialect = {
  introspect,
  statements: statementsOf,
  scratch: (_connection, run) => scratch(run),
  apply: (connection, text, history) =>
    apply(connection, text, history && ((start) => replay([...history, start]))),
};
