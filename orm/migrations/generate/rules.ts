/** Lists a table's rules in one form for both databases: indexes, constraints, defaults and NOT NULL. */
import { flattenCondition, withoutCasts } from "../text/printed_text.ts";
import { labelledColumn } from "../merge/schema_parts.ts";
import { indexMeaning as sqliteIndexMeaning } from "../schema/sqlite_schema.ts";
import {
  columnsKey,
  constraintMeaning,
  indexMeaning,
  isDeclarable,
  isNamed,
} from "./postgres_diff.ts";
import { textCrc32 } from "../../../_internal/bytes/crc32.ts";
import type { SchemaDescription, TableDescription } from "../../ddl/schema_description.ts";
import { namesIn, tokensOf, unquote } from "../../sql_text/sql_tokens.ts";
import {
  type Clause,
  type ParsedTable,
  parseTable,
  writeColumn,
  writeTable,
} from "../../sqlite/sqlite_table.ts";

/** An index, a constraint, a default or a NOT NULL. */
export interface Rule {
  readonly kind:
    | "index"
    | "check"
    | "unique"
    | "primary key"
    | "foreign key"
    | "default"
    | "not null";
  /** Its name in the records of migrations and in losses, unique within its table. */
  readonly key: string;
  /** The name that a person gave it. */
  readonly name?: string | undefined;
  /** The same for rules that mean the same. */
  readonly meaning: string;
  /** Set if a model's rule of the same subject replaces it: a column has only one default. */
  readonly subject?: string | undefined;
  /** The columns that it uses. */
  readonly columns: readonly string[];
  /** The table that a foreign key refers to. */
  readonly parent?: string | null | undefined;
  /**
   * Set for what introspected models leave out: an index with a method, an expression, an order or
   * included columns, a unique constraint with options, and a key to a table outside the schema.
   */
  readonly isSpecial?: boolean;
  /** Returns a table that has this rule too. */
  addTo(table: TableDescription): TableDescription;
}

/** Tells who made a rule of the table with a key. */
export type Origins = (table: string, rule: Rule) => "models" | "hand" | "unknown";

const digest = (text: string) => textCrc32()(text).toString(16);

/** The record of a named rule's definition, which shows whether it was replaced under its name. */
export function definitionKey({ key, meaning }: Rule): string {
  return `${key} = ${digest(withoutCasts(flattenCondition(meaning)))}`;
}

/** The columns of a table that some SQL names. */
function columnsIn({ columns }: TableDescription, sql: string): string[] {
  const names = namesIn(sql.toLowerCase());
  return columns.map(({ name }) => name).filter((name) => names.includes(name.toLowerCase()));
}

function constraintKey(kind: Rule["kind"], columns: readonly string[], meaning: string): string {
  return `${kind} (${columns.join(", ")})${kind === "check" ? ` ${digest(meaning)}` : ""}`;
}

function indexRules(table: TableDescription, isSqlite: boolean): Rule[] {
  return Array.from(table.indexes, ([name, sql]) => {
    const read = isSqlite ? sqliteIndexMeaning(sql) : indexMeaning(sql);
    const unique = "unique" in read ? read.unique : read.isPlain && read.columns;
    return {
      kind: "index",
      key: `index ${name}`,
      name,
      meaning: unique ? `unique ${unique}` : read.meaning,
      columns: columnsIn(table, sql.slice(sql.indexOf("("))),
      isSpecial: !read.isPlain,
      addTo: (target) => ({ ...target, indexes: new Map(target.indexes).set(name, sql) }),
    };
  });
}

function columnRules(table: TableDescription): Rule[] {
  return table.columns.flatMap(({ name, notNull, default: preset, generated, primaryKey }) => {
    const ruleOf = (kind: "default" | "not null", detail: string, change: object): Rule => ({
      kind,
      key: `${kind} (${name})${detail}`,
      meaning: `${kind} ${name}`,
      columns: [name],
      addTo: (target) => ({
        ...target,
        columns: target.columns.map((column) =>
          column.name === name && !column.generated && !column.identity
            ? { ...column, ...change }
            : column
        ),
      }),
    });
    return [
      ...notNull && primaryKey === 0 ? [ruleOf("not null", "", { notNull })] : [],
      ...preset !== null && !generated
        ? [ruleOf("default", ` ${digest(withoutCasts(preset))}`, { default: preset })]
        : [],
    ];
  });
}

/** The subject of a constraint of which a model has at most one. */
function subjectOf(
  kind: Rule["kind"],
  columns: readonly string[],
  sql: string,
): string | undefined {
  if (kind === "primary key") return kind;
  if (kind === "foreign key") return `${kind} (${columns.join(", ")})`;
  const column = labelledColumn(sql);
  return column && `labels (${column})`;
}

function postgresConstraints(table: TableDescription, { tables }: SchemaDescription): Rule[] {
  const declarable = [...table.constraints].filter(([, constraint]) => isDeclarable(constraint));
  return declarable.map(([name, constraint]) => {
    const { columns, sql, target: parent } = constraint;
    const kind = constraint.type as Rule["kind"];
    const meaning = constraintMeaning(constraint);
    const subject = subjectOf(kind, columns, sql);
    const unnamed = subject ??
      constraintKey(kind, columns, withoutCasts(flattenCondition(meaning)));
    return {
      kind,
      key: isNamed(name) ? `${kind} ${name}` : unnamed,
      name: isNamed(name) ? name : undefined,
      meaning: kind === "unique" ? `unique ${columnsKey(columns)}` : meaning,
      subject,
      columns,
      parent,
      isSpecial: kind === "foreign key"
        ? parent === null || !tables.has(parent)
        : kind === "unique" && meaning !== sql,
      addTo(target) {
        // A name that PostgreSQL chose is not written, so any other of its form will do.
        let free = name;
        while (target.constraints.has(free)) free += "0";
        const isKey = (column: string) => kind === "primary key" && columns.includes(column);
        return {
          ...target,
          columns: target.columns.map((one) => isKey(one.name) ? { ...one, notNull: true } : one),
          constraints: new Map(target.constraints).set(free, constraint),
        };
      },
    };
  });
}

/** Adds a clause to a table of SQLite's, or to one of its columns. */
function withClause(table: TableDescription, clause: Clause, column?: string): TableDescription {
  const { columns, constraints, tail, version }: ParsedTable = parseTable(table.sql);
  const lines = [
    ...columns.map((one) =>
      one.name.toLowerCase() === column?.toLowerCase()
        ? { ...one, clauses: [...one.clauses, clause] }
        : one
    ).map(writeColumn),
    ...[...constraints, ...column === undefined ? [clause] : []].map(({ written }) => written),
  ];
  return { ...table, sql: `CREATE TABLE "table" ${writeTable(lines, tail, version)}` };
}

function sqliteClause(table: TableDescription, clause: Clause, column?: string): Rule[] {
  const { meaning, written } = clause;
  const kind = clause.kind === "references" ? "foreign key" : clause.kind;
  if (kind === "collate" || kind === "generated" || kind === "null") return [];
  if (kind === "default" || kind === "not null") {
    return columnRules(table).filter((rule) => rule.meaning === `${kind} ${column}`).map((
      rule,
    ) => ({
      ...rule,
      meaning: rule.meaning.toLowerCase(),
      addTo: (target) => withClause(rule.addTo(target), clause, column),
    }));
  }

  const [first, second] = tokensOf(written);
  const name = first!.toUpperCase() === "CONSTRAINT" ? unquote(second!) : undefined;
  const [own, rest] = kind === "foreign key" ? meaning.split(" to ") : [meaning];
  const columns = kind === "check"
    ? columnsIn(table, written)
    : table.columns.map((one) => one.name).filter((one) =>
      own!.split(",").includes(one.toLowerCase())
    );
  const subject = subjectOf(kind, columns.map((one) => one.toLowerCase()), written);
  return [{
    kind,
    key: name === undefined ? subject ?? constraintKey(kind, columns, meaning) : `${kind} ${name}`,
    name,
    meaning: `${kind} ${meaning}`,
    subject,
    columns,
    parent: rest?.slice(0, rest.lastIndexOf("(")),
    addTo: (target) => withClause(target, clause, column),
  }];
}

function sqliteClauses(table: TableDescription): Rule[] {
  const { columns, constraints } = parseTable(table.sql);
  return [
    ...columns.flatMap(({ name, clauses }) =>
      clauses.flatMap((one) => sqliteClause(table, one, name))
    ),
    ...constraints.flatMap((clause) => sqliteClause(table, clause)),
  ];
}

/** The rules of a schema's table, in an order that renames do not change. */
export function rulesOf(schema: SchemaDescription, key: string): Rule[] {
  const table = schema.tables.get(key);
  if (table === undefined) return [];
  return schema.types === undefined
    ? [...sqliteClauses(table), ...indexRules(table, true)]
    : [...columnRules(table), ...postgresConstraints(table, schema), ...indexRules(table, false)];
}
