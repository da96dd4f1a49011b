/** A schema as a flat list of the things that a migration can add or drop. */
import { namesIn, normalize } from "../../sql_text/sql_tokens.ts";
import { ownerOf } from "../schema/views.ts";
import { parseTable } from "../../sqlite/sqlite_table.ts";
import type { SchemaDescription, TableDescription } from "../../ddl/schema_description.ts";

const LITERAL = /'(?:[^']|'')*'/g;
/** The check of an enumeration in either database, with `'` in the place of each label. */
const LABEL_CHECK =
  /CHECK \(+(?:"(?:[^"]|"")+"|\w+) (?:IN|=|= ANY) [(\[]*(?:ARRAY\[)?[', ]+[)\]]+$/i;

/** A column, an index, a constraint, a label, or another object of a schema. */
export interface SchemaPart {
  /** An `object` is an index, a view, a trigger or the like. A `clause` is a default or a constraint. */
  readonly type: "column" | "object" | "clause" | "label";
  /** The key of its table; a view's own. */
  readonly table: string;
  /** Tells it from the table's other parts. A rename replaces single words. */
  readonly words: readonly string[];
  /** For people: `the column users.age`. */
  readonly description: string;
  /** The name by which a statement can drop it. */
  readonly name?: string;
  /** The SQL that a statement which restores a clause or a label contains. */
  readonly sql?: string;
  /** The columns that a constraint of PostgreSQL's needs, as `table.column`. */
  readonly needs?: readonly string[];
}

/** The same for the same part in two versions of a schema. */
export function keyOfPart({ type, table, words }: SchemaPart): string {
  return JSON.stringify([type, table, ...words]).toLowerCase();
}

/** The column of an enumeration's check; `undefined` for any other constraint. */
export function labelledColumn(sql: string): string | undefined {
  if (!LABEL_CHECK.test(sql.replaceAll(LITERAL, "'").replaceAll("::text", ""))) return undefined;
  return namesIn(sql.slice(sql.search(/CHECK \(/i))).slice(1).find((word) => word !== "(");
}

/** The parts of an enumeration's check; `undefined` for any other constraint. */
function labelParts(table: string, sql: string): SchemaPart[] | undefined {
  const column = labelledColumn(sql);
  if (column === undefined) return undefined;
  const labels = (sql.match(LITERAL) ?? []).map((label): SchemaPart => ({
    type: "label",
    table,
    words: [column, label],
    description: `the label ${label} of ${table}.${column}`,
    sql: label,
  }));
  const description = `the labels of ${table}.${column}`;
  return [{ type: "clause", table, words: [column, "labels"], description, sql }, ...labels];
}

function columnParts(table: string, { columns }: TableDescription): SchemaPart[] {
  return columns.flatMap(({ name, notNull, default: sql, primaryKey }) => {
    const subject = `${table}.${name}`;
    const parts: SchemaPart[] = [
      { type: "column", table, words: [name], description: `the column ${subject}`, name },
    ];
    if (notNull && primaryKey === 0) {
      const description = `NOT NULL of ${subject}`;
      parts.push({
        type: "clause",
        table,
        words: [name, "not null"],
        description,
        sql: "NOT NULL",
      });
    }
    if (sql !== null) {
      const description = `the default of ${subject}`;
      parts.push({ type: "clause", table, words: [name, normalize(sql)], description, sql });
    }
    return parts;
  });
}

function sqliteConstraints(table: string, description: TableDescription): SchemaPart[] {
  const { columns, constraints } = parseTable(description.sql);
  const clauses = [
    ...columns.flatMap(({ name, clauses }) => clauses.map((clause) => ({ ...clause, name }))),
    ...constraints.map((clause) => ({ ...clause, name: undefined })),
  ];
  return clauses.flatMap(({ kind, meaning, written, name }) => {
    if (kind === "not null" || kind === "null" || kind === "default") return [];
    const owner = kind === "collate" || kind === "generated" ? [name!] : [];
    return labelParts(table, written) ?? {
      type: "clause",
      table,
      words: [kind, ...owner, ...meaning.split(/[ ,()]+/)],
      description: `${written} of ${name === undefined ? table : `${table}.${name}`}`,
      sql: written,
    };
  });
}

function postgresConstraints(table: string, { constraints }: TableDescription): SchemaPart[] {
  return [...constraints].flatMap(([name, { sql, columns, target, targetColumns = [] }]) =>
    labelParts(table, sql) ?? {
      type: "clause",
      table,
      words: namesIn(sql),
      description: `${sql} of ${table}`,
      name,
      sql,
      needs: [
        ...columns.map((column) => `${table}.${column}`),
        ...target === null ? [] : targetColumns.map((column) => `${target}.${column}`),
      ],
    }
  );
}

/** Lists the parts of a schema, by {@linkcode keyOfPart}. */
export function schemaParts(schema: SchemaDescription, dialect: string): Map<string, SchemaPart> {
  const objectPart = (type: string, name: string, table: string): SchemaPart => ({
    type: "object",
    table,
    // A key also has the table if another table has an object of that name.
    words: [type, name.endsWith(` on ${table}`) ? name.slice(0, -` on ${table}`.length) : name],
    description: `the ${type} ${name}`,
    name: type === "view" ? name.split(".").at(-1)! : name.split(" on ")[0]!,
  });
  const constraintParts = dialect === "sqlite" ? sqliteConstraints : postgresConstraints;

  const parts = [
    ...[...schema.tables].flatMap(([key, table]) => [
      ...columnParts(key, table),
      ...[...table.indexes.keys()].map((name) => objectPart("index", name, key)),
      ...constraintParts(key, table),
    ]),
    ...[...schema.others].map(([name, other]) => objectPart(other.type, name, ownerOf(other))),
  ];
  return new Map(parts.map((part) => [keyOfPart(part), part]));
}
