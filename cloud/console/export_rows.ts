/** Rows as a file to download: CSV, JSON or a workbook. */
import { stringify } from "@std/csv";
import { contentDisposition } from "../../web/mod.ts";
import { fileTextOf, TypedText } from "./cells.ts";
import { writeWorkbook } from "./_workbook.ts";

export type ExportFormat = "csv" | "spreadsheet" | "json";

const FILES: Readonly<Record<ExportFormat, { extension: string; type: string }>> = {
  csv: { extension: "csv", type: "text/csv; charset=utf-8" },
  spreadsheet: {
    extension: "xlsx",
    type: "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
  },
  json: { extension: "json", type: "application/json" },
};
const LINE_END = "\r\n";
/**
 * Texts that `stringify()` leaves bare, and that a reader would take for NULL, trim, split into
 * rows, or take for the end of `COPY`'s data.
 */
const UNSAFE_WITHOUT_QUOTES = /^$|^\s|\s$|\r|^\\\.$/;

export function isExportFormat(text: string): text is ExportFormat {
  return Object.hasOwn(FILES, text);
}

/** A field as in RFC 4180. As in PostgreSQL's COPY, NULL is nothing and the empty text is `""`. */
function fieldOf(cell: unknown): string {
  if (cell === null || cell === undefined) return "";
  const text = fileTextOf(cell);
  const field = stringify([[text]]).slice(0, -LINE_END.length);
  return field === text && UNSAFE_WITHOUT_QUOTES.test(text) ? `"${text}"` : field;
}

/** In a file of one column, a reader that detects the delimiter would take these for one. */
function inQuotesIfNeeded(field: string): string {
  return /[;|\t]/.test(field) && !field.startsWith('"') ? `"${field}"` : field;
}

function toJson(cell: unknown): string {
  if (cell instanceof TypedText) {
    return cell.type === "time" ? JSON.stringify(cell.text) : cell.text;
  }
  if (typeof cell === "bigint") return Number.isSafeInteger(Number(cell)) ? `${cell}` : `"${cell}"`;
  if (typeof cell === "number" && !Number.isFinite(cell)) return `"${cell}"`;
  return JSON.stringify(cell instanceof Uint8Array ? cell.toHex() : cell ?? null);
}

/** Numbers repeated names (`id`, `id_2`), since a reader of JSON keeps only one member of each name. */
export function distinctNames(columns: readonly string[]): string[] {
  const taken = new Set(columns);
  return columns.map((column, index) => {
    if (columns.indexOf(column) === index) return column;
    let number = 2;
    while (taken.has(`${column}_${number}`)) number++;
    taken.add(`${column}_${number}`);
    return `${column}_${number}`;
  });
}

async function* format(
  form: "csv" | "json",
  columns: readonly string[],
  pages: AsyncIterable<readonly (readonly unknown[])[]>,
): AsyncGenerator<string> {
  if (form === "csv") {
    const toField = columns.length > 1
      ? fieldOf
      : (cell: unknown) => inQuotesIfNeeded(fieldOf(cell));
    yield `${columns.map(toField).join(",")}${LINE_END}`;
    for await (const rows of pages) {
      yield rows.map((row) => `${row.map(toField).join(",")}${LINE_END}`).join("");
    }
    return;
  }
  const names = distinctNames(columns).map((name) => JSON.stringify(name));
  let separator = "[\n";
  for await (const rows of pages) {
    for (const row of rows) {
      yield `${separator}{${
        names.map((name, index) => `${name}:${toJson(row[index])}`).join(",")
      }}`;
      separator = ",\n";
    }
  }
  yield separator === "[\n" ? "[]\n" : "\n]\n";
}

/** Returns a response that a browser saves as a file. Rejects if the rows do not fit a workbook. */
export async function exportRows(
  name: string,
  form: ExportFormat,
  columns: readonly string[],
  pages: AsyncIterable<readonly (readonly unknown[])[]>,
): Promise<Response> {
  const { extension, type } = FILES[form];
  const file = `${
    name.replaceAll('"', "").replace(/[\p{Cc}/\\:*?<>|]+/gu, "_") || "rows"
  }.${extension}`;
  const body = form === "spreadsheet"
    ? await writeWorkbook(columns, pages)
    : ReadableStream.from(format(form, columns, pages)).pipeThrough(new TextEncoderStream());
  return new Response(body, {
    headers: {
      "content-type": type,
      "content-disposition": contentDisposition("attachment", file),
      "cache-control": "no-store",
    },
  });
}
