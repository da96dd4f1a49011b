/** Formats the server's errors and notices as libpq does. */
import { unicodeWidth } from "@std/cli";
import type { ServerFields } from "../../../orm/postgres/mod.ts";

/** The width to which a line of a query is cut, and how much of it stays right of the error. */
const SHOWN_WIDTH = 60;
const RIGHT_MARGIN = 10;

/** Returns the line of a query in which a position lies, and under it a caret. */
function pointAt(sql: string, position: number): string[] {
  const characters = [...sql.replaceAll("\t", " ")];
  if (position > characters.length + 1) return [];
  const lines = characters.slice(0, position - 1).join("").split(/\r\n?|\n/);
  const before = [...lines.at(-1)!];
  const after = [...characters.slice(position - 1).join("").split(/[\r\n]/, 1)[0]!];

  const excess = before.length + after.length - SHOWN_WIDTH;
  const kept = Math.max(SHOWN_WIDTH - before.length, RIGHT_MARGIN);
  const right = excess > 0 ? after.slice(0, kept) : after;
  const left = before.slice(-(SHOWN_WIDTH - right.length) || before.length);
  const head = `LINE ${lines.length}: ${left.length < before.length ? "..." : ""}${left.join("")}`;
  const tail = `${right.join("")}${right.length < after.length ? "..." : ""}`;
  return [head + tail, `${" ".repeat(unicodeWidth(head))}^`];
}

/** @param verbosity The value of psql's `VERBOSITY`. */
export function formatMessage(fields: ServerFields, sql?: string, verbosity = "default"): string {
  const { severity, sqlState, message, position, internalPosition, internalQuery } = fields;
  if (verbosity === "sqlstate") return `${severity}:  ${sqlState}`;
  const first = `${severity}:  ${verbosity === "verbose" ? `${sqlState}: ` : ""}${message}`;
  const at = position ?? internalPosition;
  if (verbosity === "terse") return at ? `${first} at character ${at}` : first;

  const query = position ? sql : internalQuery;
  const details = {
    DETAIL: fields.detail,
    HINT: fields.hint,
    QUERY: internalQuery,
    CONTEXT: /^(?:ERROR|FATAL)$/.test(severity) ? fields.where : undefined,
  };
  return [
    first,
    ...at && query ? pointAt(query, at) : [],
    ...Object.entries(details).filter(([, text]) => text).map(([label, text]) =>
      `${label}:  ${text}`
    ),
  ].join("\n");
}
