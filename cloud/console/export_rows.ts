/** Rows as CSV and JSON, one piece after another. */
import { stringify } from "@std/csv";

/** `spreadsheet` is CSV with a byte order mark, in which no text is taken for a formula. */
export type ExportFormat = "csv" | "spreadsheet" | "json";

const TYPES: Readonly<Record<ExportFormat, string>> = {
  csv: "text/csv; charset=utf-8",
  spreadsheet: "text/csv; charset=utf-8",
  json: "application/json",
};
const FORMULA = /^[=+\-@\t\r]/;
const LINE_END = "\r\n";
/** Texts that `stringify()` leaves bare, and that a reader would take for NULL, trim, or split into rows. */
const UNSAFE_WITHOUT_QUOTES = /^$|^\s|\s$|\r/;

export function isExportFormat(text: string): text is ExportFormat {
  return Object.hasOwn(TYPES, text);
}

/** A cell whose text is JSON already, and is written as it is so that no digit is lost. */
class JsonText {
  constructor(readonly text: string) {}

  toString(): string {
    return this.text;
  }
}

/** Marks the text of a JSON value. */
export function jsonCell(text: string): unknown {
  return new JsonText(text);
}

/** Marks the text of a number. JSON has no `NaN` or `Infinity`, so those stay texts. */
export function numberCell(text: string): unknown {
  return /^-?\d/.test(text) ? new JsonText(text) : text;
}

/** A field as in RFC 4180. As in PostgreSQL's COPY, NULL is nothing and the empty text is `""`. */
function fieldOf(cell: unknown): string {
  if (cell === null || cell === undefined) return "";
  const text = cell instanceof Uint8Array ? cell.toHex() : String(cell);
  const field = stringify([[text]]).slice(0, -LINE_END.length);
  return field === text && UNSAFE_WITHOUT_QUOTES.test(text) ? `"${text}"` : field;
}

/** In a file of one column, a reader that detects the delimiter would take these for one. */
function inQuotesIfNeeded(field: string): string {
  return /[;|\t]/.test(field) && !field.startsWith('"') ? `"${field}"` : field;
}

function toSpreadsheet(cell: unknown): string {
  return fieldOf(typeof cell === "string" && FORMULA.test(cell) ? `'${cell}` : cell);
}

function toJson(cell: unknown): string {
  if (cell instanceof JsonText) return cell.text;
  if (typeof cell === "bigint") return Number.isSafeInteger(Number(cell)) ? `${cell}` : `"${cell}"`;
  if (typeof cell === "number" && !Number.isFinite(cell)) return `"${cell}"`;
  return JSON.stringify(cell instanceof Uint8Array ? cell.toHex() : cell ?? null);
}

/** Numbers repeated names (`id`, `id_2`), since a reader of JSON keeps only one member of each name. */
function distinctNames(columns: readonly string[]): string[] {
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
  form: ExportFormat,
  columns: readonly string[],
  pages: AsyncIterable<readonly (readonly unknown[])[]>,
): AsyncGenerator<string> {
  if (form !== "json") {
    const write = form === "csv" ? fieldOf : toSpreadsheet;
    const toField = columns.length > 1 ? write : (cell: unknown) => inQuotesIfNeeded(write(cell));
    // Without the mark, Excel reads the file in the system's code page.
    yield `${form === "csv" ? "" : "\ufeff"}${columns.map(toField).join(",")}${LINE_END}`;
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

/** A response that a browser saves as a file. */
export function exportRows(
  name: string,
  form: ExportFormat,
  columns: readonly string[],
  pages: AsyncIterable<readonly (readonly unknown[])[]>,
): Response {
  const file = `${name.replace(/[^\w.-]+/g, "_") || "rows"}.${form === "json" ? form : "csv"}`;
  const body = ReadableStream.from(format(form, columns, pages)).pipeThrough(
    new TextEncoderStream(),
  );
  return new Response(body, {
    headers: {
      "content-type": TYPES[form],
      "content-disposition": `attachment; filename="${file}"`,
      "cache-control": "no-store",
    },
  });
}
