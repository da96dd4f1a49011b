/** Suggests the names that go on from the word before the caret in the SQL editor. */
import { type ColumnName, type DatabaseView, quoteName } from "./database_view.ts";

const MAX_SUGGESTIONS = 50;
const NAME = String.raw`(?:"[^"]+"|[\p{L}_][\p{L}\p{N}_$]*)`;
/** The alias is only looked at, since it may be the `JOIN` of the next table. */
const TABLE_USE = new RegExp(
  String.raw`(?:\b(?:from|join|into|update)\s|,)\s*(?:${NAME}\.)?(?<table>${NAME})` +
    String.raw`(?=\s+(?:as\s+)?(?<alias>${NAME})|)`,
  "giu",
);
const QUALIFIER = new RegExp(String.raw`(?<name>${NAME})\.$`, "u");
const BEFORE_TABLE = /\b(?:from|join|into|update|table|truncate)\s+$/i;

interface Suggestion {
  readonly name: string;
  readonly kind: string;
  readonly insert: string;
}

/** Returns a name as it is compared: without quotes, and in lower case. */
function fold(name: string): string {
  return name.replaceAll('"', "").toLowerCase();
}

/** Maps the tables that a text uses, and their aliases, to the tables. */
function tablesIn(text: string): Map<string, string> {
  const tables = new Map<string, string>();
  for (const { groups } of text.matchAll(TABLE_USE)) {
    const table = fold(groups!["table"]!);
    if (!tables.has(table)) tables.set(table, table);
    if (groups!["alias"]) tables.set(fold(groups!["alias"]), table);
  }
  return tables;
}

/** Returns the columns of the table that qualifies the word, or else of the statement's tables, or all. */
function columnsInReach(all: ColumnName[], statement: string, qualifier?: string): ColumnName[] {
  const tables = tablesIn(statement);
  const wanted = qualifier ? [tables.get(qualifier) ?? qualifier] : [...tables.values()];
  const near = all.filter(({ table }) => wanted.includes(fold(table)));
  return near.length > 0 || qualifier ? near : all;
}

/** `text` ends at the caret, and `rest` follows it. */
export async function complete(view: DatabaseView, text: string, rest: string): Promise<object> {
  const typed = /[\p{L}\p{N}_]*$/u.exec(text.slice(-64))![0];
  const from = text.length - typed.length;
  const before = text.slice(Math.max(0, from - 4_000), from).split(";").at(-1)!;
  const lead = before.slice(-100);
  const qualifier = fold(QUALIFIER.exec(lead)?.groups?.["name"] ?? "");
  const wantsTable = BEFORE_TABLE.test(lead);
  if (typed === "" && !wantsTable && !qualifier) return { from: 0, suggestions: [] };

  const plain = (name: string): string => /^[a-z_][a-z\d_]*$/.test(name) ? name : quoteName(name);
  const statement = `${before} ${rest.split(";")[0]}`;
  const columns = wantsTable ? [] : columnsInReach(await view.columnNames(), statement, qualifier);
  const found = new Map<string, Suggestion>();
  for (const { name, type } of columns) {
    found.set(name, { name, kind: type || "column", insert: plain(name) });
  }
  for (const { name, sql, kind } of await view.objects()) {
    // After the name of a schema come its objects.
    if (qualifier && !fold(name).startsWith(`${qualifier}.`)) continue;
    const local = (full: string) => qualifier ? full.slice(full.indexOf(".") + 1) : full;
    const insert = local(sql).replace(/^"([a-z_][a-z\d_]*)"$|\(.*/, (_, bare) => bare ?? "(");
    found.set(`${kind} ${name}`, { name: local(name), kind, insert });
  }

  const suggestions = [...found.values()]
    .filter(({ name }) => name !== typed && fold(name).startsWith(typed.toLowerCase()));
  return { from, suggestions: suggestions.slice(0, MAX_SUGGESTIONS) };
}
