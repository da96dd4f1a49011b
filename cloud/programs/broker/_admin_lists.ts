/** The `list` command of rabbitmqadmin, in the formats of its version 1. */
import { Unsupported } from "../errors.ts";
import type { Item } from "./_management.ts";

/** The columns that each list has by default. */
const COLUMNS: Readonly<Record<string, readonly string[]>> = {
  bindings: ["source", "destination", "routing_key"],
  exchanges: ["name", "type"],
  permissions: ["vhost", "configure", "read", "user", "write"],
  policies: ["vhost", "name", "apply-to", "definition", "pattern", "priority"],
  queues: ["name", "messages"],
  users: ["name", "hashing_algorithm", "password_hash", "tags"],
  vhosts: ["name", "messages"],
};

/** The original is written in Python, and prints values as that does. */
function formatCell(value: unknown): string {
  if (typeof value === "boolean") return value ? "True" : "False";
  if (Array.isArray(value)) return value.join(", ");
  if (typeof value !== "object" || value === null) return `${value ?? ""}`;

  const pairs = Object.entries(value).map((pair) =>
    pair.map((part) => JSON.stringify(part)).join(": ")
  );
  return pairs.length === 0 ? "" : `{${pairs.join(", ")}}`;
}

function formatTable(columns: readonly string[], rows: readonly string[][]): string[] {
  const widths = columns.map((column, at) =>
    rows.reduce((width, row) => Math.max(width, row[at]!.length), column.length)
  );
  const rule = `+${widths.map((width) => "-".repeat(width + 2)).join("+")}+`;
  const lineOf = (cells: readonly string[]) =>
    // floor-ignore: scripts take the original's frame apart
    `| ${cells.map((cell, at) => cell.padEnd(widths[at]!)).join(" | ")} |`;
  const centered = columns.map((column, at) =>
    column.padStart(Math.floor((widths[at]! + column.length) / 2))
  );
  return [rule, lineOf(centered), rule, ...rows.map(lineOf), rule];
}

/** Returns the lines of a list. */
export function formatItems(
  kind: string,
  items: readonly Item[],
  named: readonly string[],
  { format = "table", isQuiet }: { format: string | undefined; isQuiet: boolean },
): string[] {
  const columns = named.length > 0 ? named : COLUMNS[kind]!;
  const rows = items.map((item) => columns.map((column) => formatCell(item[column])));
  const selected = items.map((item) =>
    named.length > 0 ? Object.fromEntries(named.map((column) => [column, item[column]])) : item
  );

  if (format === "raw_json") return [JSON.stringify(selected)];
  if (format === "pretty_json") return [JSON.stringify(selected, null, 2)];
  if (format === "bash") return [items.map(({ name }) => name).join(" ")];
  if (format !== "table" && format !== "tsv") throw new Unsupported(`rabbitmqadmin -f ${format}`);

  if (items.length === 0) return isQuiet ? [] : ["No items"];
  if (format === "table") return formatTable(columns, rows);
  return [...isQuiet ? [] : [columns], ...rows].map((cells) => cells.join("\t"));
}
