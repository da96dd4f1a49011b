/**
 * The data grid: pages of rows that can be sorted, filtered, opened, edited, added and deleted. Its whole
 * state is in the URL: `sort`, `desc`, `page`, `size`, `row`, `whole` for the row's long field,
 * `hide` for each hidden column, and `where`, `is` and `value` for each filter. A page may have an
 * `offset` of its own, and the link to the next page has the mark of its `first` row.
 */
import { createHash } from "node:crypto";
import { isJson } from "../../_internal/is_json.ts";
import { escapeBytes } from "../../_internal/bytes/escape_bytes.ts";
import type { Context } from "../../web/mod.ts";
import type { ConsoleMount } from "../stack/service.ts";
import { formatNumber } from "./format.ts";
import { markOf } from "./marks.ts";

export { GRID, tableTemplate } from "./_grid_markup.ts";

/** A column of a grid. */
export interface Column {
  readonly name: string;
  readonly type?: string;
  /** The comparisons that a filter may use. */
  readonly operators?: readonly string[];
  readonly isSortable?: boolean;
  readonly isNullable?: boolean;
  /** When its field can be typed into; by default always. */
  readonly editable?: "never" | "when new";
  /** The address of what a row's cell refers to. */
  linkOf?(cells: readonly unknown[]): string;
  /** All values that it can have, if they are few. */
  readonly choices?: readonly string[] | undefined;
  /** For a foreign key: finds rows that it can refer to. */
  search?(text: string): Promise<Choice[]>;
}

/** A row that a foreign key can refer to. */
export interface Choice {
  /** The values for the key's columns, by their names. */
  readonly values: Readonly<Record<string, string>>;
  readonly label: string;
}

/** A row. Only one with an ID can be opened by it and changed. */
export interface GridRow {
  readonly id?: string | undefined;
  readonly cells: readonly unknown[];
  /** Whether saving its text would not give the same value back. */
  readonly isFixed?: boolean;
}

/** A condition on a column. */
export type Filter = Readonly<Record<"column" | "operator" | "value", string>>;

/** Rows and their order. Columns and operators have been checked against the source's. */
export interface Selection {
  readonly filters: readonly Filter[];
  readonly sort: string | undefined;
  readonly isDescending: boolean;
}

/** The rows that a page wants. */
export interface GridQuery extends Selection {
  readonly offset: number;
  readonly limit: number;
}

/** The rows of a table that refer to a row, with the addresses of their grid and of their count. */
export type Referral = Readonly<Record<"name" | "link" | "countLink", string>>;

/** A table or a key space. Its errors are shown to the user. */
export interface GridSource {
  readonly name: string;
  readonly columns: readonly Column[];
  /** The columns that tell one row from another, if its ID may pass to another row. */
  readonly identifying?: readonly string[];
  read(query: GridQuery): Promise<GridRow[]>;
  count(filters: readonly Filter[]): Promise<number>;
  get?(id: string): Promise<GridRow | undefined>;
  /** Returns those of some rows that exist. Without it, they are read one after another. */
  getAll?(ids: readonly string[]): Promise<GridRow[]>;
  /** Sets the given fields of a row, or adds a row if there is no ID. Returns the row if its ID may change. */
  write?(
    id: string | undefined,
    values: ReadonlyMap<string, string | null>,
  ): Promise<GridRow | void>;
  delete?(id: string): Promise<unknown>;
  /** Deletes all of some rows or none. Without it, they are deleted one after another. */
  deleteAll?(ids: readonly string[]): Promise<unknown>;
  /** Says in sentences what deleting some rows would do to others. */
  consequences?(ids: readonly string[]): Promise<string[]>;
  referrals?(row: GridRow): Promise<Referral[]>;
}

const PAGE_SIZES = [25, 100, 500];
const DEFAULT_PAGE_SIZE = 100;
const MAX_CELL_CHARACTERS = 300;
/** A row's form shows this much of each value, and a longer one only on request. */
const MAX_FIELD_CHARACTERS = 100_000;
const MAX_EDITED_CHARACTERS = 5_000_000;
const MAX_FORM_BYTES = 4 * 2 ** 20;
/** A form takes up to nine bytes for a character. */
const MAX_EDIT_BYTES = MAX_FORM_BYTES + 9 * MAX_EDITED_CHARACTERS;
const TOO_LONG = `Values of over ${
  formatNumber(MAX_EDITED_CHARACTERS)
} characters cannot be edited here.`;
const GONE = "This row is gone, or has changed. Load the page again.";
const MAX_QUOTED_CHARACTERS = 100;
const FILTER_NAMES = ["where", "is", "value"];

/** Returns a value as text. Bytes that are not text become escapes. */
export function textOf(value: unknown, maxLength: number = Infinity): string {
  if (value instanceof Uint8Array) {
    return textOf(escapeBytes(value.subarray(0, maxLength + 4)), maxLength);
  }
  const text = String(value ?? "");
  return text.length > maxLength ? `${text.slice(0, maxLength)}…` : text;
}

/** Returns bytes as a string if they are text that a form can carry, and else as they are. */
export function valueOfBytes(bytes: Uint8Array): string | Uint8Array {
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
  return /[^\P{Cc}\t\r\n]|\ufffd/u.test(text) ? bytes : text;
}

/** Returns a value as a cell of a table. */
export function cellOf(value: unknown): { text: string; isNull: boolean } {
  return { text: textOf(value, MAX_CELL_CHARACTERS), isNull: value === null };
}

/** Returns rows for `tableTemplate()`. */
export function cellsOf(
  { columns, rows }: { columns: readonly string[]; rows: readonly (readonly unknown[])[] },
): object {
  return { columns, rows: rows.map((row) => row.map(cellOf)) };
}

function describeCells({ columns }: GridSource, { cells }: GridRow, hidden: string[]): object[] {
  return cells.flatMap((value, at) => {
    if (hidden.includes(columns[at]?.name ?? "")) return [];
    const cell = cellOf(value);
    return {
      ...cell,
      // Markup cannot carry these characters, so the editor asks for the value.
      isPartial: cell.text.length > MAX_CELL_CHARACTERS || /[\r\0]/.test(cell.text),
      link: value === null ? undefined : columns[at]?.linkOf?.(cells),
    };
  });
}

/** A link with a page's number always has its size, but for those that were made when all had 25 rows. */
function pageSizeOf(search: URLSearchParams): number {
  const size = Number(search.get("size"));
  if (PAGE_SIZES.includes(size)) return size;
  return search.has("page") ? PAGE_SIZES[0]! : DEFAULT_PAGE_SIZE;
}

/** Marks a field's value as a form gives it back, so that only the fields that the user changed are written. */
function digestOf(text: string, isNull: boolean): string {
  const returned = text.replace(/\r\n?/g, "\n").replaceAll("\0", "\ufffd");
  return `${isNull} ${createHash("sha256").update(returned).digest("base64url")}`;
}

/** Returns the marks of a row's cells, with points between them. */
function marksOf({ cells }: GridRow): string {
  return cells.map(markOf).join(".");
}

/** Returns how a page names a row that it changes: the marks of what it shows, `=`, and the ID. */
function referenceOf(row: GridRow): string {
  return `${marksOf(row)}=${row.id}`;
}

/** A row as a request names it. */
interface Reference {
  readonly id: string;
  /** The marks of its cells as the page has shown them, or nothing. */
  readonly seen: string;
}

function readReference(text: unknown): Reference {
  const { seen, id } = /^(?<seen>[^=]*)=(?<id>.*)$/s.exec(String(text))?.groups ?? {};
  if (seen === undefined || id === undefined) throw new Error("This row cannot be changed.");
  return { seen, id };
}

function filtersOf({ columns }: GridSource, search: URLSearchParams): Filter[] {
  const [names, operators, values] = FILTER_NAMES.map((name) => search.getAll(name));
  return names!.map((column, at) => ({
    column,
    operator: operators![at]!,
    value: values![at] ?? "",
  }))
    .filter(({ column, operator }) =>
      columns.find(({ name }) => name === column)?.operators?.includes(operator)
    );
}

/** Reads the filters and the order in a URL. */
export function selectionOf(source: GridSource, search: URLSearchParams): Selection {
  const sorted = source.columns.find(({ name, isSortable }) =>
    isSortable && name === search.get("sort")
  );
  return {
    filters: filtersOf(source, search),
    sort: sorted?.name,
    isDescending: search.has("desc"),
  };
}

/** Returns the parameters of a URL that {@linkcode selectionOf} reads. */
export function selectionParameters(search: URLSearchParams): [string, string][] {
  return [...search].filter(([name]) => [...FILTER_NAMES, "sort", "desc"].includes(name));
}

/** Returns the parameters with which a grid starts filtered. */
export function filterParameters(filters: readonly Filter[]): [string, string][] {
  return filters.flatMap(({ column, operator, value }): [string, string][] => [
    ["where", column],
    ["is", operator],
    ["value", value],
  ]);
}

/**
 * Describes a row's form.
 *
 * @param whole The column whose value is shown although it is long, and the address that asks for that.
 * @param sent What the user typed, after a refusal.
 */
function describeRow(
  source: GridSource,
  row: GridRow | undefined,
  whole: { column: string | null; linkTo(column: string): string },
  sent?: FormData,
): object {
  const fields = source.columns.map((column, at) => {
    const value = row ? row.cells[at] : "";
    const isTooLong = textOf(value, MAX_EDITED_CHARACTERS).length > MAX_EDITED_CHARACTERS;
    const maxLength = column.name === whole.column && !isTooLong ? Infinity : MAX_FIELD_CHARACTERS;
    const text = textOf(value, maxLength);
    const isWritable = source.write !== undefined && column.editable !== "never" &&
      (row === undefined || (row.id !== undefined && !row.isFixed && !column.editable));
    const isEditable = isWritable && text.length <= maxLength;

    const typed = String(sent?.get(`text${at}`) ?? text);
    const placeholder = row === undefined && column.isNullable !== undefined ? "Default" : "";
    const options = column.choices && [...new Set([text, ...column.choices])]
      .map((value) => ({ value, text: value || placeholder, isChosen: value === typed }));
    return {
      name: column.name,
      type: column.type,
      isNullable: column.isNullable,
      isEditable,
      options,
      wholeLink: isWritable && !isEditable && !isTooLong && whole.linkTo(column.name),
      note: isWritable && isTooLong && TOO_LONG,
      isReference: column.search !== undefined && !/[\r\n]/.test(typed),
      text: typed,
      isNull: sent && isEditable ? sent.has(`null${at}`) : value === null,
      was: sent?.get(`was${at}`) ?? digestOf(text, value === null),
      placeholder,
      isJson: /^\s*[[{]/.test(text) && isJson(text),
    };
  });
  const name = `${source.columns[0]?.name} ${textOf(row?.cells[0], 60)}`;
  return {
    fields,
    // After a refusal the fields keep their old texts, but the message has told of the new ones.
    seen: row && marksOf(row),
    title: row ? name : `Add to ${source.name}`,
    canSave: fields.some(({ isEditable }) => isEditable),
    question: row?.id !== undefined && source.delete && `Delete ${name} from ${source.name}?`,
  };
}

/** A change that the source refused. */
export interface Refusal {
  readonly sent: FormData;
  readonly message: string;
}

/** Returns the offset of the page that a URL asks for. */
function offsetOf(search: URLSearchParams, size: number): number {
  const read = (name: string) => /^\d{1,9}$/.exec(search.get(name) ?? "")?.[0];
  return Number(read("offset") ?? Math.max(0, Number(read("page") ?? 1) - 1) * size);
}

/** Returns the parameters of the page that starts at an offset. */
function pageParameters(offset: number, size: number): [string, string][] {
  const page = Math.ceil(offset / size) + 1;
  const parameters: [string, string][] = [["page", `${page}`], ["size", `${size}`]];
  return offset % size === 0 ? parameters : [...parameters, ["offset", `${offset}`]];
}

/**
 * Reads a page, and starts it earlier if its expected first row has moved up. That happens when edits
 * take rows of the page before out of the filters, or further down in the order.
 */
async function readPage(
  source: GridSource,
  query: GridQuery,
  first: string | null,
): Promise<{ rows: GridRow[]; offset: number }> {
  const { offset, limit } = query;
  const isFirst = (row: GridRow | undefined) => row !== undefined && markOf(row.id) === first;
  const rows = await source.read(query);
  if (first === null || isFirst(rows[0])) return { rows, offset };

  const start = Math.max(0, offset - limit);
  const before = await source.read({ ...query, offset: start, limit: offset - start });
  const at = before.findIndex(isFirst);
  if (at < 0) return { rows, offset };
  return { rows: [...before.slice(at), ...rows].slice(0, limit), offset: start + at };
}

/** Reads the page that a URL asks for, and returns the data of {@linkcode GRID}. */
export async function describeGrid(
  source: GridSource,
  path: string,
  asked: URLSearchParams,
  refusal?: Refusal,
): Promise<object> {
  const search = new URLSearchParams(asked);
  search.delete("first");
  const without = (...names: string[]): [string, string][] =>
    [...search].filter(([name]) => !names.includes(name === "offset" ? "page" : name));
  const link = (dropped: string[], added: [string, string][] = [], route = ""): string =>
    `${path}${route}?${new URLSearchParams([...without("row", "whole", ...dropped), ...added])}`;
  const { filters, sort, isDescending } = selectionOf(source, search);
  const size = pageSizeOf(search);
  const wanted = search.get("row");
  let problem = refusal?.message;
  const report = (error: Error): undefined => void (problem = error.message);
  // One row more than is shown tells whether there is another page. Counting takes longer, and comes later.
  const query = { filters, sort, isDescending, offset: offsetOf(search, size), limit: size + 1 };
  const read = await readPage(source, query, asked.get("first")).catch(report);
  const { rows: found, offset } = read ?? { rows: [], offset: query.offset };
  if (offset !== query.offset) search.set("offset", `${offset}`);
  const pageLink = (start: number, first?: string): string =>
    link(["page", "size"], [
      ...pageParameters(start, size),
      ...first === undefined ? [] : [["first", markOf(first)] as [string, string]],
    ]);
  const rows = found.slice(0, size);
  const keyOf = ({ id }: GridRow, at: number): string => id === undefined ? `#${at}` : `=${id}`;
  const opened = wanted?.startsWith("=")
    ? await source.get?.(wanted.slice(1)).catch(report)
    : rows.find((row, at) => keyOf(row, at) === wanted);
  if (wanted && wanted !== "new" && opened === undefined) problem ??= GONE;
  const referrals = opened && await source.referrals?.(opened).catch(report);
  const hidden = search.getAll("hide").filter((name) =>
    source.columns.some((column) => column.name === name)
  );
  const whole = {
    column: search.get("whole"),
    linkTo: (column: string) => `${link([], [["row", wanted!], ["whole", column]])}#row`,
  };
  const filterable = source.columns.filter(({ operators }) => operators);
  return {
    name: source.name,
    path,
    page: Math.ceil(offset / size) + 1,
    sizes: PAGE_SIZES.map((option) => ({ size: option, isChosen: option === size })),
    canDelete: source.delete !== undefined,
    deleteLink: link([], [], "/rows"),
    cellLink: link([], [], "/cell"),
    choicesLink: link([], [], "/choices"),
    consequencesLink: link([], [], "/consequences"),
    hideable: source.columns.map(({ name }) => ({ name, isHidden: hidden.includes(name) })),
    hiddenCount: hidden.length,
    keptByColumns: without("hide"),
    keptByPager: without("row", "whole", "page", "size"),
    problem,
    isUnread: read === undefined,
    kept: without("row", "whole", "page"),
    filterable: filterable.map(({ name }) => name),
    operators: [...new Set(filterable.flatMap(({ operators }) => operators!))],
    chips: filters.map((filter) => ({
      text: Object.values(filter).join(" "),
      link: link(
        ["page", ...FILTER_NAMES],
        filterParameters(filters.filter((other) => other !== filter)),
      ),
    })),
    columns: source.columns.filter(({ name }) => !hidden.includes(name)).map((column) => ({
      name: column.name,
      type: column.type,
      json: JSON.stringify({
        name: column.name,
        isEditable: column.editable === undefined,
        isNullable: column.isNullable,
        isReference: column.search !== undefined,
        choices: column.choices,
      }),
      order: column.name !== sort ? "none" : isDescending ? "descending" : "ascending",
      link: column.isSortable && link(["page", "sort", "desc"], [
        ["sort", column.name],
        ...column.name === sort && !isDescending ? [["desc", ""] as [string, string]] : [],
      ]),
    })),
    rows: rows.map((row, at) => ({
      link: `${link([], [["row", keyOf(row, at)]])}#row`,
      isOpen: keyOf(row, at) === wanted,
      key: referenceOf(row),
      isEditable: source.write !== undefined && row.id !== undefined && !row.isFixed,
      canDelete: source.delete !== undefined && row.id !== undefined,
      cells: describeCells(source, row, hidden),
    })),
    range: rows.length > 0
      ? `rows ${formatNumber(offset + 1)} to ${formatNumber(offset + rows.length)}`
      : "",
    count: link([], [], "/count"),
    previous: offset > 0 && pageLink(Math.max(0, offset - size)),
    next: found.length > size && pageLink(offset + size, found[size]!.id),
    add: source.write && `${link([], [["row", "new"]])}#row`,
    opened: (opened ?? (wanted === "new" && source.write)) && {
      ...describeRow(source, opened, whole, refusal?.sent),
      isWide: whole.column !== null,
      referrals,
      action: `${path}/row?${search}`,
      close: link([]),
    },
  };
}

async function findRow(source: GridSource, id: string): Promise<GridRow> {
  const row = await source.get?.(id);
  if (row === undefined) throw new Error(GONE);
  return row;
}

/** Says why some columns of a row must not be written, if they are no longer as the page has shown them. */
function conflictOf(
  { columns, identifying = [] }: GridSource,
  row: GridRow,
  seen: string,
  written: Iterable<string>,
): string | undefined {
  if (seen === "") return undefined;
  const marks = seen.split(".");
  const names = [...written, ...identifying];
  const changes = columns.flatMap(({ name }, at) => {
    const value = row.cells[at];
    if (!names.includes(name) || marks[at] === markOf(value)) return [];
    return `${name} is ${value === null ? "NULL" : `"${textOf(value, MAX_QUOTED_CHARACTERS)}"`}`;
  });
  if (changes.length === 0) return undefined;
  return `Nothing was saved: the row has changed, and ${changes.join(", ")} now. ` +
    "Save again to write over it.";
}

/** Deletes all of some rows, or none if one is no longer as the page has shown it. */
async function deleteRows(source: GridSource, chosen: readonly Reference[]): Promise<void> {
  if (!source.delete) throw new Error("These rows cannot be deleted.");
  if (chosen.length === 0) return;

  const ids = chosen.map(({ id }) => id);
  const rows = await source.getAll?.(ids) ?? await Array.fromAsync(ids, (id) => source.get?.(id));
  const marks = new Map(rows.map((row) => [row?.id, row && marksOf(row)]));
  const stale = chosen.filter(({ id, seen }) => !marks.has(id) || (seen && seen !== marks.get(id)));
  if (stale.length > 0) {
    const subject = stale.length === 1 ? "1 row has" : `${stale.length} rows have`;
    throw new Error(`Nothing was deleted: ${subject} changed or gone since the page was loaded.`);
  }

  if (source.deleteAll) await source.deleteAll(ids);
  else for (const id of ids) await source.delete(id);
}

async function change(source: GridSource, key: string, form: FormData): Promise<void> {
  const id = key.startsWith("=") ? key.slice(1) : undefined;
  if (!source.write || (id === undefined && key !== "new")) {
    throw new Error("This cannot be changed.");
  }
  const seen = String(form.get("seen") ?? "");
  if (form.get("do") === "delete" && id !== undefined) {
    return await deleteRows(source, [{ id, seen }]);
  }

  const row = id === undefined ? undefined : await findRow(source, id);
  const values = new Map<string, string | null>();
  source.columns.forEach(({ name }, at) => {
    const was = form.get(`was${at}`);
    const text = String(form.get(`text${at}`)).replaceAll("\r\n", "\n");
    // Typing into a field that was NULL is enough.
    const isNull = form.has(`null${at}`) && (text === "" || was !== digestOf("", true));
    if (was === null || was === digestOf(text, isNull)) return;
    // A form does not tell which line breaks the value had.
    const lineBreak = textOf(row?.cells[at]).includes("\r\n") ? "\r\n" : "\n";
    values.set(name, isNull ? null : text.replaceAll("\n", lineBreak));
  });
  if (row !== undefined && values.size === 0) return;

  const conflict = row && conflictOf(source, row, seen, values.keys());
  if (conflict) throw new Error(conflict);
  await source.write(id, values);
}

/** Returns the whole text of the cell that `row` and `column` name. */
async function readCell(source: GridSource, c: Context): Promise<object> {
  const row = await findRow(source, readReference(c.query("row")).id);
  const value = row.cells[source.columns.findIndex(({ name }) => name === c.query("column"))];
  const text = textOf(value, MAX_EDITED_CHARACTERS);
  if (text.length > MAX_EDITED_CHARACTERS) throw new Error(TOO_LONG);
  return { text };
}

/** Sets the cells that a JSON object names, and describes the row as it then is. */
async function writeCells(source: GridSource, c: Context): Promise<object> {
  const { id, seen } = readReference(c.query("row"));
  const values = new Map<string, string | null>(Object.entries(await c.lazyReq.json()));
  const isAllowed = ([name, value]: [string, unknown]): boolean =>
    (typeof value === "string" || value === null) &&
    source.columns.some((column) => column.name === name && column.editable === undefined);
  if (!source.write || values.size === 0 || ![...values].every(isAllowed)) {
    throw new Error("This cannot be changed.");
  }

  let row = await findRow(source, id);
  const conflict = conflictOf(source, row, seen, values.keys());
  if (conflict === undefined) row = await source.write(id, values) ?? await findRow(source, id);
  return {
    key: referenceOf(row),
    cells: describeCells(source, row, c.url.searchParams.getAll("hide")),
    conflict,
  };
}

/** Returns an error's message, with the detail that PostgreSQL gives. */
function reasonOf(error: unknown): string {
  const { message, detail } = error as Error & { detail?: string };
  return detail ? `${message}\n${detail}` : message;
}

/** Registers the grid's routes. `show` answers with the page after a refusal. */
export function mountGrid(
  console: ConsoleMount,
  sourceOf: (c: Context) => Promise<GridSource>,
  show: (c: Context, refusal: Refusal) => Promise<Response>,
): void {
  console.get("/count", async (c) => {
    const count = await sourceOf(c)
      .then((source) => source.count(filtersOf(source, c.url.searchParams))).catch(() => null);
    return c.json(count, 200, { "cache-control": "no-store" });
  });

  const asJson = (work: (source: GridSource, c: Context) => Promise<object>) => (c: Context) =>
    sourceOf(c).then((source) => work(source, c)).catch((error) => ({ problem: reasonOf(error) }))
      .then((body) => c.json(body, 200, { "cache-control": "no-store" }));
  console.get("/cell", asJson(readCell));
  console.post("/cell", asJson(writeCells), { maxBodyBytes: MAX_EDIT_BYTES });
  const consequences = asJson(async (source, c) => {
    const ids = (await c.lazyReq.json() as unknown[]).map((row) => readReference(row).id);
    return { sentences: ids.length > 0 && await source.consequences?.(ids) || [] };
  });
  console.post("/consequences", consequences, { maxBodyBytes: MAX_FORM_BYTES });
  console.get(
    "/choices",
    asJson(async ({ columns }, c) => {
      const column = columns.find(({ name }) => name === c.query("column"));
      return { choices: await column?.search?.(c.query("text", "")) ?? [] };
    }),
  );

  const asForm =
    (work: (source: GridSource, sent: FormData, c: Context) => Promise<void>) =>
    async (c: Context) => {
      const sent = await c.lazyReq.formData();
      try {
        await work(await sourceOf(c), sent, c);
      } catch (error) {
        return await show(c, { sent, message: reasonOf(error) });
      }
      const search = new URLSearchParams(c.url.searchParams);
      search.delete("row");
      search.delete("whole");
      return c.redirect(`${console.path}?${search}`, 303);
    };
  const saveRow = asForm((source, sent, c) => change(source, c.query("row", ""), sent));
  const deleteChosen = asForm((source, sent) =>
    deleteRows(source, sent.getAll("row").map(readReference))
  );
  console.post("/row", saveRow, { maxBodyBytes: MAX_EDIT_BYTES });
  console.post("/rows", deleteChosen, { maxBodyBytes: MAX_FORM_BYTES });
}
