/** Prints a result in psql's formats: aligned, unaligned and CSV, each also expanded. */
import { unicodeWidth } from "@std/cli";
import { formatCsvRecord } from "../../../servers/common/postgres_csv.ts";
import type { Column, Row } from "./connection.ts";

/** The OIDs of the types that are aligned to the right: integers, floats, numeric, money, oid, xid, cid. */
const NUMERIC_TYPES = [20, 21, 23, 26, 28, 29, 700, 701, 790, 1700, 5069];
const TAB_WIDTH = 8;

/** The settings of `\pset`. */
export interface PrintOptions {
  format: "aligned" | "unaligned" | "csv";
  isExpanded: boolean;
  isTuplesOnly: boolean;
  hasFooter: boolean;
  fieldSeparator: string;
  csvSeparator: string;
  recordSeparator: string;
  nullText: string;
  title: string | undefined;
}

export const DEFAULT_PRINT_OPTIONS: Readonly<PrintOptions> = {
  format: "aligned",
  isExpanded: false,
  isTuplesOnly: false,
  hasFooter: true,
  fieldSeparator: "|",
  csvSeparator: ",",
  recordSeparator: "\n",
  nullText: "",
  title: undefined,
};

export interface Table {
  readonly columns: readonly Column[];
  readonly rows: readonly Row[];
  readonly title?: string | undefined;
  /** The lines to print in place of the number of rows. */
  readonly footers?: readonly string[] | undefined;
}

/** A table whose parts are as the options want them. */
interface Layout {
  readonly names: readonly string[];
  readonly isNumeric: readonly boolean[];
  readonly rows: readonly string[][];
  readonly title: string | undefined;
  readonly footers: readonly string[];
}

function widthOf(text: string): number {
  return /^[ -~]*$/.test(text) ? text.length : unicodeWidth(text);
}

function pad(text: string, width: number): string {
  return " ".repeat(Math.max(width - widthOf(text), 0));
}

function widest(texts: readonly string[]): number {
  return texts.reduce((most, text) => Math.max(most, widthOf(text)), 0);
}

/** Returns the lines of a cell, with control characters made visible. */
function linesOf(cell: string): string[] {
  if (!/\p{Cc}/u.test(cell)) return [cell];
  return cell.split("\n").map((line) => {
    const visible = line.replace(/[^\P{Cc}\t]/gu, (control) => {
      const hex = control.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0");
      return control === "\r" ? "\\r" : control < "\x80" ? `\\x${hex}` : `\\u00${hex}`;
    });
    return visible.split("\t")
      .reduce((done, next) => done + " ".repeat(TAB_WIDTH - widthOf(done) % TAB_WIDTH) + next);
  });
}

/** Returns the lines of a row. A plus sign says that a cell goes on in the next. */
function drawRow(
  cells: readonly string[][],
  draw: (text: string | undefined, column: number, mark: string) => string,
): string[] {
  const height = Math.max(...cells.map((lines) => lines.length));
  return Array.from(
    { length: height },
    (_, at) =>
      cells.map((lines, column) => draw(lines[at], column, at < lines.length - 1 ? "+" : " ")).join(
        "|",
      ),
  );
}

function aligned({ names, isNumeric, rows, title, footers }: Layout, hasHeader: boolean): string[] {
  const header = names.map(linesOf);
  const body = rows.map((row) => row.map(linesOf));
  const widths = header.map((lines, column) =>
    body.reduce((most, row) => Math.max(most, widest(row[column]!)), widest(lines))
  );
  const rule = widths.map((width) => "-".repeat(width + 2)).join("+") || "--";

  const titleLines = title === undefined
    ? []
    : [" ".repeat(pad(title, rule.length).length / 2) + title];
  const headerLines = drawRow(header, (text = "", column, mark) => {
    const space = pad(text, widths[column]!);
    const left = Math.floor(space.length / 2);
    return ` ${space.slice(0, left)}${text}${space.slice(left)}${mark}`;
  });
  const bodyLines = body.flatMap((row) =>
    drawRow(row, (text, column, mark) => {
      const isEnd = column === row.length - 1 && mark === " ";
      if (text === undefined && isEnd) return " ";
      const space = pad(text ?? "", widths[column]!);
      if (isNumeric[column]) return ` ${space}${text ?? ""}${isEnd ? "" : mark}`;
      return ` ${text ?? ""}${isEnd ? "" : space + mark}`;
    })
  );
  return [...hasHeader ? [...titleLines, ...headerLines, rule] : [], ...bodyLines, ...footers, ""];
}

function alignedExpanded({ names, rows, title, footers }: Layout, hasHeader: boolean): string[] {
  if (rows.length === 0 || names.length === 0) return [...footers, ""];
  const header = names.map(linesOf);
  const body = rows.map((row) => row.map(linesOf));
  const nameWidth = widest(header.flat());
  const label = (record: number) => hasHeader ? `-[ RECORD ${record} ]` : "";
  const valueWidth = Math.max(widest(body.flat(2)), label(rows.length).length - nameWidth - 3);
  const rule = `${"-".repeat(nameWidth + 1)}+${"-".repeat(valueWidth + 1)}`;

  const records = body.flatMap((row, at) => [
    ...hasHeader || at > 0 ? [label(at + 1) + rule.slice(label(at + 1).length)] : [],
    ...row.flatMap((value, column) =>
      drawRow([header[column]!, value], (text, side, mark) => {
        if (side === 0) return `${text ?? ""}${pad(text ?? "", nameWidth)}${mark}`;
        if (text === undefined) return "";
        return mark === " " ? ` ${text}` : ` ${text}${pad(text, valueWidth)}${mark}`;
      })
    ),
  ]);
  return [
    ...title === undefined ? [] : [title],
    ...records,
    ...footers.length > 0 ? ["", ...footers] : [],
    "",
  ];
}

function unaligned({ names, rows, title, footers }: Layout, options: PrintOptions): string {
  const { fieldSeparator, recordSeparator, isExpanded, isTuplesOnly } = options;
  const titles = title === undefined ? [] : [title];
  const records = isExpanded
    ? [
      ...titles,
      ...rows.filter((row) => row.length > 0).map((row) =>
        row.map((cell, at) => names[at] + fieldSeparator + cell).join(recordSeparator)
      ),
      ...footers.length > 0 ? [footers.join(recordSeparator)] : [],
    ]
    : [
      ...titles,
      ...(isTuplesOnly ? rows : [names, ...rows]).filter((row, at) =>
        row.length > 0 || at === 0 && !isTuplesOnly
      )
        .map((row) => row.join(fieldSeparator)),
      ...footers,
    ];
  if (records.length === 0) return "";
  return records.join(recordSeparator.repeat(isExpanded ? 2 : 1)) +
    (recordSeparator === "\0" ? "\0" : "\n");
}

function csv(
  { names, rows }: Layout,
  { csvSeparator, isExpanded, isTuplesOnly }: PrintOptions,
): string[] {
  const records = isExpanded
    ? rows.flatMap((row) => row.map((cell, at) => [names[at]!, cell]))
    : [...isTuplesOnly ? [] : [names], ...names.length > 0 ? rows : []];
  // Unlike COPY, psql writes an empty string as it writes NULL.
  return records.map((record) => formatCsvRecord(record.map((text) => text || null), csvSeparator));
}

export function formatTable(table: Table, options: PrintOptions): string {
  const { format, isExpanded, isTuplesOnly, hasFooter, nullText } = options;
  const count = table.rows.length;
  const isCounted = hasFooter &&
    (!isExpanded || format === "aligned" && (count === 0 || table.columns.length === 0));
  const footers = table.footers ??
    (isCounted ? [`(${count} ${count === 1 ? "row" : "rows"})`] : []);
  const layout: Layout = {
    names: table.columns.map(({ name }) => name),
    isNumeric: table.columns.map(({ typeId }) => NUMERIC_TYPES.includes(typeId)),
    rows: table.rows.map((row) => row.map((cell) => cell ?? nullText)),
    title: isTuplesOnly ? undefined : table.title ?? options.title,
    footers: isTuplesOnly ? [] : footers,
  };

  if (format === "unaligned") return unaligned(layout, options);
  const draw = isExpanded ? alignedExpanded : aligned;
  const lines = format === "csv" ? csv(layout, options) : draw(layout, !isTuplesOnly);
  return lines.map((line) => `${line}\n`).join("");
}
