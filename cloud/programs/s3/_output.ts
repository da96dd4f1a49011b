/** The ways in which `aws` and `mc` print values. */
import { isRecord } from "../../../_internal/records.ts";
import type { Process } from "../_process.ts";
import { Unsupported } from "../errors.ts";
import type { McCall } from "./syntax.ts";

const UNITS = ["B", "KiB", "MiB", "GiB", "TiB"];

/** A call of `mc` that is running. */
export interface McContext extends McCall {
  readonly process: Process;
}

/** Prints a result of `mc`: its text, or with `--json` its members. */
export function report(
  { process, options }: McContext,
  text: string,
  members: object = {},
): Promise<void> {
  const line = options.has("json") ? JSON.stringify({ status: "success", ...members }) : text;
  return process.stdout.write(`${line}\n`);
}

/** Returns a size in the largest unit of which it has at least one. */
export function scaleSize(sizeBytes: number): [amount: number, unit: string] {
  const power = Math.max(0, UNITS.findLastIndex((_, power) => sizeBytes >= 1024 ** power));
  return [sizeBytes / 1024 ** power, UNITS[power]!];
}

/** Turns a time in ISO 8601 into `YYYY-MM-DD HH:MM:SS`. */
export function shortTime(time: string): string {
  return time.replace("T", " ").replace(/(?:\.\d+)?Z$/, "");
}

function isScalar(value: unknown): boolean {
  return typeof value !== "object" || value === null;
}

function cellOf(value: unknown): string {
  if (typeof value === "boolean") return value ? "True" : "False";
  return value === null ? "None" : String(value ?? "");
}

/** Returns a row for each structure, with its scalars by name, and below it the rows of its other members. */
function rowsOf(value: unknown, label: string[] = []): string[][] {
  if (isScalar(value)) return [[cellOf(value)]];
  const items: unknown[] = Array.isArray(value) ? value : [value];

  if (!items.every(isRecord)) {
    const cells = items.filter(isScalar).map(cellOf);
    const rows = label.length > 0 ? cells.map((cell) => [...label, cell]) : [cells];
    const nested = items.filter((item) => !isScalar(item)).flatMap((item) => rowsOf(item, label));
    return cells.length > 0 ? [...rows, ...nested] : nested;
  }

  const names = [...new Set(items.flatMap(Object.keys))].sort();
  const columns = names.filter((name) => items.every((item) => isScalar(item[name])));
  return items.flatMap((item) => [
    ...columns.length > 0 ? [[...label, ...columns.map((name) => cellOf(item[name]))]] : [],
    ...names.filter((name) => !isScalar(item[name]))
      .flatMap((name) => rowsOf(item[name], [name.toUpperCase()])),
  ]);
}

/** Returns the function for a value of `aws --output`. A table has the rows of `text`, between bars. */
export function awsFormat(name: string): (value: unknown) => string {
  switch (name) {
    case "json":
      return (value) => `${JSON.stringify(value, undefined, 4)}\n`;
    case "text":
      return (value) => rowsOf(value).map((row) => `${row.join("\t")}\n`).join("");
    case "table":
      return (value) => rowsOf(value).map((row) => `|  ${row.join("  |  ")}  |\n`).join("");
    default:
      throw new Unsupported(`aws --output ${name}`);
  }
}
