/** Finds the properties behind a violated rule. A database names at most the rule and its columns. */
import type { Column } from "../column.ts";
import { DatabaseError } from "../errors.ts";
import type { Sql } from "../sql.ts";
import { primaryKeyOf, type TableInfo } from "../table.ts";

const VIOLATIONS: readonly string[] = ["unique", "check", "not_null", "foreign_key"];

/** A string literal, a function's name, or, in the groups, the name of a column. */
const TOKEN = /'(?:[^']|'')*'|[\p{L}\w$]+\(|"(?<quoted>(?:[^"]|"")*)"|(?<bare>[\p{L}\w$]+)/gu;

function namesInText(text: string): string[] {
  return Array.from(text.matchAll(TOKEN))
    .flatMap(({ groups }) => groups!["quoted"]?.replaceAll('""', '"') ?? groups!["bare"] ?? []);
}

function namesIn({ chunks }: Sql): string[] {
  return chunks.flatMap((chunk) => {
    if (typeof chunk === "string") return namesInText(chunk);
    return chunk.type === "identifier" ? chunk.names.slice(-1) : [];
  });
}

/** Returns the names of the columns, perhaps among other words. */
function columnNames(error: DatabaseError & { detail?: string }, info: TableInfo): string[] {
  const { code, constraint = "", column, message, detail = "" } = error;
  const { checks = {}, indexes = [] } = info.options;
  if (code === "check" && Object.hasOwn(checks, constraint)) return namesIn(checks[constraint]!);

  const index = indexes.find(({ name }) => name === constraint);
  if (index !== undefined) {
    return index.columns.flatMap((key) => namesIn("chunks" in key ? key : key.expression));
  }

  // SQLite lists a key as `table.column, …`, and PostgreSQL as `Key (column, …)=(…)`.
  const listed = /^UNIQUE constraint failed: (?<key>.*)/s.exec(message)?.groups?.["key"];
  if (listed !== undefined) return listed.split(", ").map((name) => name.split(".").at(-1)!);
  const key = /^Key \((?<key>.*?)\)=\(/s.exec(detail)?.groups?.["key"];
  if (key !== undefined) return namesInText(key);
  if (column !== undefined) return [column];

  // A rule without a name of its own: SQLite gives its text, and PostgreSQL names it after its columns.
  if (message.startsWith("CHECK constraint failed")) return namesInText(constraint);
  const stem = constraint.replace(/_(?:key|fkey|check)\d*$/, "");
  const rules = [
    ...Array.from(info.columns.values(), (one) => [one]),
    ...info.options.uniques ?? [],
    ...info.options.foreignKeys?.map(({ columns }) => columns) ?? [],
  ];
  return rules.map((columns) => columns.map(({ name }) => name))
    .find((names) => [info.name, ...names].join("_") === stem) ?? [];
}

/** A soft-deleted row holds its unique values, though no query shows it. */
function mentionDeletedRows(error: DatabaseError, info: TableInfo, properties: string[]): void {
  const { softDelete, indexes = [] } = info.options;
  if (softDelete === undefined) return;

  const isViolated = ({ columns }: { columns: readonly object[] }) =>
    columns.length === properties.length &&
    columns.every((column) => properties.includes((column as Column).key));
  const partial = indexes.filter(({ unique, where }) => unique && where !== undefined);
  const { constraint, message } = error;
  if (partial.some((index) => isViolated(index) || (index.name && index.name === constraint))) {
    return;
  }

  error.message += ". A soft-deleted row may hold the value: look with withDeleted()";
  if (!isViolated({ columns: primaryKeyOf(info) })) {
    error.message += ". To free such values, replace the constraint by an index with " +
      `{ unique: true, where: isNull(t.${softDelete.key}) }`;
  }
  if (error.stack) error.stack = error.stack.replace(message, () => error.message);
}

/** Adds `properties` to the error of a statement that has violated a rule of its table. */
export function withProperties(error: unknown, info: TableInfo): unknown {
  if (!(error instanceof DatabaseError) || !VIOLATIONS.includes(error.code)) return error;
  if (error.table !== undefined && error.table !== info.name) return error;

  const columns: Column[] = [...info.columns.values()];
  const names = new Set(columnNames(error, info));
  // The value of a generated column comes from others.
  for (const { name, definition: { generated } } of columns) {
    if (generated && names.delete(name)) namesIn(generated).forEach((other) => names.add(other));
  }

  const properties = columns.filter(({ name }) => names.has(name)).map(({ key }) => key);
  if (error.code === "unique") mentionDeletedRows(error, info, properties);
  return Object.assign(error, { properties });
}
