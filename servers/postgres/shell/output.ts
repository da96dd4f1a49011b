/** Results and plans as the shell prints them. */
import { formatCsvRecord } from "../../common/postgres_csv.ts";
import { drawBox, drawTree, printable } from "../../../orm/internal.ts";
import type { PlanNode } from "../commands/explain.ts";
import type { SqlError } from "../sql_error.ts";
import { checkLength } from "../types/errors.ts";
import * as t from "../types/mod.ts";

/** Rows with their values in text form. */
export interface TextResult {
  readonly columns: readonly { name: string; typeOid: number }[];
  readonly rows: readonly (readonly (string | null)[])[];
}

const NUMBERS = [t.int2, t.int4, t.int8, t.oid, t.float4, t.float8, t.numeric].map(({ oid }) =>
  oid
);

export function countRows(count: number): string {
  return `${count} ${count === 1 ? "row" : "rows"}`;
}

/** Numbers keep all their digits. */
function jsonValue(text: string | null, oid: number): string {
  if (text === null) return "null";
  if (oid === t.bool.oid) return String(text === "t");
  if (oid === t.json.oid || oid === t.jsonb.oid) return text.replace(/[\r\n]/g, " ");
  return NUMBERS.includes(oid) && /\d$/.test(text) ? text : JSON.stringify(text);
}

export const FORMATS: Record<"table" | "json" | "csv", (result: TextResult) => string> = {
  table({ columns, rows }) {
    // One long value makes every line as long.
    const lineLength = columns.reduce(
      (sum, _, at) => sum + rows.reduce((most, row) => Math.max(most, row[at]?.length ?? 0), 0),
      0,
    );
    checkLength(lineLength * rows.length);
    const box = drawBox(
      columns.map(({ name }) => name),
      rows.map((row) => row.map((text) => text ?? "NULL")),
    );
    return `${box}\n${countRows(rows.length)} returned`;
  },
  json({ columns, rows }) {
    const objects = rows.map((row) =>
      `{${
        columns.map(({ name, typeOid }, at) =>
          `${JSON.stringify(name)}:${jsonValue(row[at]!, typeOid)}`
        )
      }}`
    );
    return `[${objects}]`;
  },
  csv: ({ columns, rows }) =>
    [columns.map(({ name }) => name), ...rows].map((row) => formatCsvRecord(row)).join("\n"),
};

const indent = (lines: string[]) => lines.map((line) => `  ${line}`);

function planLines(node: PlanNode): string[] {
  const kind = node["Node Type"].replace("Seq", "Table").replaceAll(" ", "");
  const subject = [
    node["Relation Name"],
    node["Index Name"] && `using ${node["Index Name"]}`,
    node["Hash Cond"] ?? node["Merge Cond"] ?? node.Key ??
      (node["Sort Key"] ?? node["Group Key"])?.join(", "),
  ].filter(Boolean).join(" ");
  const lines = [
    subject ? `${kind}: ${subject}` : kind,
    ...indent((node.Plans ?? []).flatMap(planLines)),
  ];
  const filter = [node["Index Cond"], node["Join Filter"], node.Filter].filter(Boolean).join(
    " AND ",
  );
  return filter === ""
    ? lines
    : [`Filter: ${filter.replace(/^\(([^()]*)\)$/, "$1")}`, ...indent(lines)];
}

function rowsScanned(node: PlanNode): number {
  return (node.Plans ?? []).reduce(
    (sum, child) => sum + rowsScanned(child),
    node["Rows Scanned"] ?? 0,
  );
}

export function formatPlan(root: PlanNode): string {
  const tree = drawTree(["Query Plan:", ...indent(planLines(root)).map(printable)]);
  return `${tree}\n   Estimated cost: ${countRows(rowsScanned(root))} scanned`;
}

export function formatError({ code, message, fields: { detail, hint, where } }: SqlError): string {
  return [
    `Error (${code}): ${message}`,
    detail && `Detail: ${detail}`,
    hint && `Hint: ${hint}`,
    where && `Context: ${where}`,
  ]
    .flatMap((line) => line ? printable(line) : []).join("\n");
}
