/** Pieces of SQL, spelled as in PostgreSQL's dumps, which people compare with earlier ones. */
import { KEYWORDS, LATER_KEYWORDS } from "../../../servers/postgres/syntax/internal.ts";
import { quote, quoteText, unquote } from "../../../orm/internal.ts";

export type Quote = (name: string) => string;

/** The settings whose values are lists of names, each of which needs quotes of its own. */
const LIST_SETTINGS = /^(?:search_path|temp_tablespaces|\w+_preload_libraries)$/i;

/** Quotes a name if any version of PostgreSQL needs that. */
export function quoteIfNeeded(name: string): string {
  const isPlain = /^[a-z_][a-z0-9_]*$/.test(name) && !KEYWORDS.has(name) &&
    !LATER_KEYWORDS.has(name);
  return isPlain ? name : quote(name);
}

/** Joins the parts that are present. */
export function joined(separator: string, parts: readonly unknown[]): string {
  return parts.filter(Boolean).join(separator);
}

/** Ends each statement that is present with a semicolon and a line break. */
export function statements(...parts: readonly unknown[]): string {
  return parts.filter(Boolean).map((sql) => `${sql};\n`).join("");
}

/** Returns the items that are present in parentheses, each on a line. */
export function indentedList(items: readonly unknown[], indent = "    "): string {
  return `(${items.filter(Boolean).map((item) => `\n${indent}${item}`).join(",")}\n)`;
}

/** Takes apart `name=value`, as the catalogs hold options and settings. */
export function splitOption(option: string): [name: string, value: string] {
  const at = option.indexOf("=");
  return at < 0 ? [option, ""] : [option.slice(0, at), option.slice(at + 1)];
}

/** Returns `WITH (…)` for storage parameters, or nothing if there are none. */
export function storageOptions(options: readonly string[] | null): string {
  const pairs = (options ?? []).map(splitOption).map(([name, value]) =>
    `${name}=${quoteIfNeeded(value) === value ? value : quoteText(value)}`
  );
  return pairs.length === 0 ? "" : `WITH (${pairs.join(", ")})`;
}

/** Returns `OPTIONS (…)` for an object of a foreign data wrapper, or nothing if there are none. */
export function foreignOptions(options: readonly string[] | null, quoteName: Quote): string {
  const pairs = (options ?? []).map(splitOption).sort(([a], [b]) => a < b ? -1 : 1)
    .map(([name, value]) => `${quoteName(name)} ${quoteText(value)}`);
  return pairs.length === 0 ? "" : `OPTIONS ${indentedList(pairs)}`;
}

/** Returns `SET name TO value` for a setting of a function, a role or a database. */
export function setClause(setting: string, quoteName: Quote): string {
  const [name, value] = splitOption(setting);
  const items = LIST_SETTINGS.test(name) && value.match(/"(?:[^"]|"")*"|[^\s,]+/g)?.map(unquote);
  return `SET ${quoteName(name)} TO ${(items || [value]).map(quoteText).join(", ")}`;
}

export function dollarQuote(text: string): string {
  let tag = text.includes("$") ? "$_$" : "$$";
  while (`${text}${tag}`.indexOf(tag) < text.length) tag = `$_${tag.slice(1)}`;
  return `${tag}${text}${tag}`;
}

/** Makes a name fit for a comment, where a line break would turn its rest into SQL. */
export function oneLine(text: string): string {
  return text.replace(/[\r\n]/g, " ");
}

/** Returns a comment that stands between the parts of a script. */
export function banner(text: string): string {
  return `--\n-- ${oneLine(text)}\n--\n\n`;
}
