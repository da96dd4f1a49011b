// The formats of EXPLAIN.
import type { PlanNode } from "../executor/description.ts";
import { escapeText } from "../functions/xml/nodes.ts";
import { quoteIdentifier } from "../syntax/quote.ts";

/** Times are in milliseconds, and the volume in kilobytes. */
export interface Report {
  Plan: PlanNode;
  Settings: Record<string, string> | undefined;
  "Planning Time": number | undefined;
  /** The time of triggers counts toward that of their statement. */
  Triggers: [] | undefined;
  Serialization: { Time: number | undefined; "Output Volume": number; Format: string } | undefined;
  "Execution Time": number | undefined;
}

const AGGREGATES: Record<string, string> = { Sorted: "GroupAggregate", Hashed: "HashAggregate" };
const DETAILS = [
  "Output",
  "Sort Key",
  "Group Key",
  "Index Cond",
  "Hash Cond",
  "Merge Cond",
  "Key",
  "Join Filter",
  "Filter",
  "Sort Method",
  "One-Time Filter",
  "Subplans Removed",
] as const;

function title(node: PlanNode): string {
  const { "Node Type": type, "Join Type": join = "Inner", Strategy = "", Operation } = node;
  const name = join === "Inner"
    ? Operation ?? AGGREGATES[Strategy] ?? type
    : `${type.replace(" Join", "")} ${join} Join`;
  const { "Parent Relationship": relationship, "Index Name": index } = node;
  const source = node["Relation Name"] ?? node["CTE Name"] ?? node["Function Name"];
  const names = [...new Set([source, node.Alias])].flatMap((name) =>
    name ? quoteIdentifier(name) : []
  );
  const schema = node.Schema === undefined ? "" : `${quoteIdentifier(node.Schema)}.`;
  return [
    relationship?.endsWith("Plan") && `${relationship}:`,
    name,
    node["Scan Direction"] === "Backward" && "Backward",
    index && `using ${index.split(", ").map(quoteIdentifier).join(", ")}`,
    names.length > 0 && `on ${schema}${names.join(" ")}`,
  ].filter(Boolean).join(" ");
}

function figures(node: PlanNode, version: number): string {
  const range = (from: number | undefined, to: number, digits: number) =>
    `${from!.toFixed(digits)}..${to.toFixed(digits)}`;
  const { "Total Cost": cost, "Actual Total Time": ms, "Actual Loops": loops } = node;
  const estimate = cost === undefined
    ? ""
    : `  (cost=${range(node["Startup Cost"], cost, 2)} rows=${node["Plan Rows"]} width=${
      node["Plan Width"]
    })`;
  if (!loops) return estimate + (loops === 0 ? " (never executed)" : "");

  const time = ms === undefined ? "" : ` time=${range(node["Actual Startup Time"], ms, 3)}`;
  const rows = node["Actual Rows"]!.toFixed(version >= 18 ? 2 : 0);
  return `${estimate} (actual${time} rows=${rows} loops=${loops})`;
}

function planLines(node: PlanNode, version: number): string[] {
  return [
    title(node) + figures(node, version),
    ...DETAILS.flatMap((key) => key in node ? `  ${key}: ${[node[key]].flat().join(", ")}` : []),
    ...(["Peak Memory Usage", "Disk Usage"] as const).flatMap((key) =>
      key in node ? `  ${key}: ${node[key]}kB` : []
    ),
    ...(node.Plans ?? []).flatMap((child) =>
      planLines(child, version).map((line, i) => (i === 0 ? "  ->  " : "      ") + line)
    ),
  ];
}

function textLines(report: Report, version: number): string[] {
  const settings = Object.entries(report.Settings ?? {}).map(([name, value]) =>
    `${name} = '${value}'`
  );
  const timeLine = (key: "Planning Time" | "Execution Time") =>
    report[key] === undefined ? [] : `${key}: ${report[key].toFixed(3)} ms`;
  const { Time, "Output Volume": volume, Format } = report.Serialization ?? {};
  const time = Time === undefined ? "" : `time=${Time.toFixed(3)} ms  `;
  return planLines(report.Plan, version).concat(
    settings[0] ? `Settings: ${settings.join(", ")}` : [],
    timeLine("Planning Time"),
    Format ? `Serialization: ${time}output=${volume}kB  format=${Format}` : [],
    timeLine("Execution Time"),
  );
}

function entriesOf(value: object): [string, unknown][] {
  return Object.entries(value).filter(([, member]) => member !== undefined);
}

const indented = (line: string) => `  ${line}`;

function yaml(value: object): string[] {
  if (Array.isArray(value)) {
    return value.flatMap((item) =>
      (typeof item === "object" ? yaml(item) : [JSON.stringify(item)]).map((line, i) =>
        i === 0 ? `- ${line}` : indented(line)
      )
    );
  }
  return entriesOf(value).flatMap(([key, member]) =>
    member instanceof Object
      ? [`${key}: `, ...yaml(member).map(indented)]
      : `${key}: ${JSON.stringify(member)}`
  );
}

function xml(key: string, value: unknown): string[] {
  const tag = key.replaceAll(" ", "-");
  if (!(value instanceof Object)) return [`<${tag}>${escapeText(String(value))}</${tag}>`];
  const children = Array.isArray(value)
    ? value.flatMap((item) => xml(key === "Plans" ? "Plan" : "Item", item))
    : entriesOf(value).flatMap(([name, member]) => xml(name, member));
  return [`<${tag}>`, ...children.map(indented), `</${tag}>`];
}

function xmlDocument(lines: string[]): string {
  const start = '<explain xmlns="http://www.postgresql.org/2009/explain">';
  return [start, ...lines.map(indented), "</explain>"].join("\n");
}

/** The rows of the result. */
export function formatReport(format: string, report: Report, version: number): string[] {
  if (format === "text") return textLines(report, version);
  if (format === "json") return [JSON.stringify([report], null, 2)];
  if (format === "yaml") return [yaml([report]).join("\n")];
  return [xmlDocument(xml("Query", report))];
}

/** The rows for a statement without a plan. An empty statement has no `kind`. */
export function formatUtility(format: string, kind: string | undefined): string[] {
  const labels = kind === undefined ? [] : [kind === "notify" ? "Notify" : "Utility Statement"];
  if (format === "json") return [kind ? JSON.stringify(labels, null, 2) : "[\n]"];
  if (format === "yaml") return [yaml(labels).join("\n")];
  if (format === "xml") {
    return [xmlDocument(labels.map((label) => `<${label.replace(" ", "-")} />`))];
  }
  if (kind === undefined) return [];
  return [kind === "notify" ? "NOTIFY" : "Utility statements have no plan structure"];
}
