/** Imports a CSV file into a table. An SQL engine in memory reads it, as it reads any file as a table. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "@std/path";
import {
  type CsvField,
  HELD_CHECK,
  type ImportColumn,
  type ImportKey,
  planColumns,
  planKey,
  SQLITE_TYPES,
  type Survey,
} from "./_import_columns.ts";
import { type DatabaseView, quoteName, type Rows, type Structure } from "./database_view.ts";
import { distinctNames } from "./export_rows.ts";
import { newTableSql } from "./_table_names.ts";
import { cellOf, tableTemplate } from "./grid.ts";

/** SQLite's page needs the engine only for this, so it is not loaded with this file. */
const ENGINE = new URL("../../servers/postgres/mod.ts", import.meta.url);
const PREVIEW_ROWS = 10;
/** The number of lines that the form offers for the header. */
const HEADER_LINES = 50;
const DUPLICATE_COLUMN = "42701";
const INVALID_TEXT = "22P02";
const BATCH_ROWS = 500;
const REFUSED_FOR_SQLITE = new RegExp(`^value for domain .*"${HELD_CHECK}"`);
const ADDED_KEYS = {
  postgres: "bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY",
  sqlite: "integer PRIMARY KEY",
};
const NUMBER_WITH_UNIT = /^[-+]?(?:\p{Sc}\s?-?\d[\d.,'\s]*|\d[\d.,'\s]*[\p{Sc}%])$/u;
export const MAX_UPLOAD_BYTES: number = 64 * 2 ** 20;

/** The options of a foreign table that the user may choose: each with its label, and its values with theirs. */
const OPTIONS: Readonly<Record<string, [string, Readonly<Record<string, string>>]>> = {
  delimiter: ["Delimiter", { ",": "Comma", ";": "Semicolon", "\t": "Tab", "|": "Bar" }],
  header: ["Header", {
    false: "None",
    ...Object.fromEntries(
      Array.from({ length: HEADER_LINES }, (_, at) => [`line ${at + 1}`, `Line ${at + 1}`]),
    ),
  }],
  decimal: ["Decimal mark", { ".": "Point: 1,234.5", ",": "Comma: 1.234,5" }],
  dateorder: ["Dates", { dmy: "Day first", mdy: "Month first" }],
  encoding: ["Encoding", {
    "windows-1252": "Western",
    "windows-1250": "Central European",
    "windows-1251": "Cyrillic",
    "shift_jis": "Japanese",
    "gb18030": "Chinese",
  }],
};

export const IMPORT: string =
  `<form class="panel form" method="post" action="{{.links.upload}}" enctype="multipart/form-data"><h2>Import a CSV file</h2>
<div class="row"><input class="field" id="file" type="file" name="file" data-max-bytes="${MAX_UPLOAD_BYTES}" aria-label="CSV file" required><button class="button" id="upload">Preview</button></div></form>
{{- with .upload}}<form class="panel form" id="import" method="post" action="{{$.links.import}}"><h2>{{.name}}</h2>
<input type="hidden" name="upload" value="{{.token}}"><input type="hidden" name="seen" value="{{.seen}}"><div class="row fields">
<label>Into the table, new or existing<input class="field code" name="target" value="{{.target}}" list="targets" required></label>
<datalist id="targets">{{range .tables}}<option value="{{.}}"></option>{{end}}</datalist>
{{- range .options}}<label>{{.label}}<select class="field" name="{{.name}}"><option value="">Detect</option>{{range .values}}<option value="{{.value}}" {{if .isChosen}}selected{{end}}>{{.text}}</option>{{end}}</select></label>{{end}}</div>
{{- range .notes}}<p class="small note">{{.}}</p>{{end}}
{{- if .problem}}<p class="banner" id="error" role="alert">{{.problem}}</p>{{end}}
<div class="row"><button class="button" name="do" value="preview">Preview</button><button class="button primary" name="do" value="import">Import</button></div>
{{- if .columns}}${tableTemplate("preview", "")}{{end}}</form>{{end}}`;

/** An uploaded file. */
export interface Upload {
  readonly token: string;
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** Where the rows go: an existing table has a name in SQL and a structure. */
export interface Target {
  /** As the user has typed it. */
  readonly name: string;
  readonly sql: string | undefined;
  readonly structure: Structure | undefined;
}

/** A target whose name in SQL is known, even if it is new. */
type NamedTarget = Target & { readonly sql: string };

interface CsvTable extends AsyncDisposable {
  readonly columns: readonly ImportColumn[];
  /** The key, if the table is new. */
  readonly key: ImportKey | undefined;
  readonly notes: readonly string[];
  fetch(count: number): Promise<Rows>;
}

async function openCsv(
  dialect: DatabaseView["dialect"],
  upload: Upload,
  form: FormData,
  { structure }: Target,
): Promise<CsvTable> {
  // No encoding of the form has NUL bytes, so the engine's advice to choose one would mislead.
  if (upload.bytes.includes(0)) {
    throw new Error("The file is a workbook, or text in UTF-16. Save it as CSV in UTF-8");
  }

  await using parts = new AsyncDisposableStack();
  const folder = mkdtempSync(join(tmpdir(), "groundwork-"));
  parts.defer(() => rmSync(folder, { recursive: true }));
  const filename = join(folder, "upload.csv");
  writeFileSync(filename, upload.bytes);
  const notes: string[] = [];
  const { Engine }: typeof import("../../servers/postgres/mod.ts") = await import(ENGINE.href);
  const engine = parts.use(await Engine.open(undefined, { readableFolders: [folder] }));
  const session = parts.use(engine.session({
    onNotice: ({ message, fields }) => notes.push(inWords(`${message}. ${fields.hint ?? ""}`)),
  }));
  const options: Record<string, string> = { filename };
  for (const name of Object.keys(OPTIONS)) options[name] = String(form.get(name) ?? "");
  const chosenLine = /^line (?<line>[1-9]\d*)$/.exec(options["header"]!)?.groups?.["line"];
  if (chosenLine) Object.assign(options, { header: "", skip: String(Number(chosenLine) - 1) });

  const create = (table: string, fields: readonly CsvField[]): Promise<unknown> => {
    const columns = fields.map(({ name, type }) => `${quoteName(name)} ${type}`);
    const list = Object.entries(options).filter(([, value]) => value)
      .map(([name, value]) => `${name} '${value.replaceAll("'", "''")}'`);
    return session.query(
      `CREATE FOREIGN TABLE ${table} (${columns}) SERVER files OPTIONS (${list})`,
    );
  };
  const detect = async (table: string): Promise<CsvField[]> => {
    await create(table, []);
    const { rows } = await session.query<CsvField>(
      `SELECT attname AS name, replace(typname::text, 'int8', 'bigint') AS type
       FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
       WHERE attrelid = '${table}'::regclass AND attnum > 0 ORDER BY attnum`,
    );
    return rows;
  };
  /** Reads the header as a row, and the lines below it by position. */
  const detectWithEqualNames = async (): Promise<CsvField[]> => {
    const foundLine = /^Taking line (?<line>\d+)/.exec(notes[0] ?? "")?.groups?.["line"];
    const line = Number(chosenLine ?? foundLine ?? 1);
    Object.assign(options, { header: "false", skip: String(line - 1) });
    await detect("head");
    const head = await session.query<(string | null)[]>("TABLE head LIMIT 1", undefined, {
      raw: true,
    });
    const names = distinctNames(head.rows[0]!.map((name, at) => name?.trim() || `column${at + 1}`));

    options["skip"] = String(line);
    notes.splice(foundLine ? 1 : 0, Infinity, "Equal names in the header have been numbered.");
    const fields = (await detect("unnamed")).map(({ type }, at) => ({ name: names[at]!, type }));
    await create("detected", fields);
    return fields;
  };
  /** Detection does not say where a number is ambiguous, but a scan of the file does. */
  const scanWithoutDecimalMark = async (): Promise<void> => {
    options["decimal"] = ",";
    const fields = await detect("with_mark");
    options["decimal"] = "";
    await create("without_mark", fields);
    await session.query("SELECT count(without_mark::text) FROM without_mark");
  };
  const survey: Survey = async (reading, conditions) => {
    if (conditions.length === 0) return [];
    const list = conditions.map((condition) => `(${condition}) IS NOT FALSE`);
    const { rows } = await session.query<{ answers: boolean[] }>(
      `SELECT ARRAY[${list}] AS answers FROM ${reading}`,
    );
    return rows[0]!.answers;
  };

  await session.query(`SET TimeZone = 'UTC'; ${dialect === "sqlite" ? SQLITE_TYPES : ""}`);
  const fields = await detect("detected").catch(async (error) => {
    if (error.code === DUPLICATE_COLUMN) return await detectWithEqualNames();
    if (error.code !== INVALID_TEXT) throw error;
    const located = await scanWithoutDecimalMark().catch((error) => error);
    throw located?.code === INVALID_TEXT ? located : error;
  });
  await create("texts", fields.map(({ name }) => ({ name, type: "text" })));

  const hasHeader = form.get("header") !== "false";
  if (hasHeader && !chosenLine && fields.some(({ name }) => /^column\d+$/.test(name))) {
    notes.push(
      'Some columns have no name. If the names are on another line, choose it as "Header".',
    );
  }
  const columns = await planColumns({ dialect, structure, fields, hasHeader }, survey, notes);
  const key = structure ? undefined : await planKey(fields, survey);
  const types = new Map(columns.map(({ field, type }) => [field, type]));
  await create("file", fields.map(({ name }) => ({ name, type: types.get(name) ?? "text" })));
  const list = columns.map(({ field }) => `${quoteName(field)}::text`);
  await session.query("BEGIN");
  await session.query(`DECLARE rows NO SCROLL CURSOR FOR SELECT ${list} FROM file`);
  const kept = parts.move();
  return {
    columns,
    key,
    notes,
    fetch: async (count) =>
      (await session.query<unknown[]>(`FETCH ${count} FROM rows`, undefined, { raw: true })).rows,
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** Rewrites the engine's advice on options as advice on this form. */
function inWords(text: string): string {
  return text.replace("Add the option skip '0'", 'Choose "Header: Line 1"').replace(
    REFUSED_FOR_SQLITE,
    "SQLite would round a number or drop its first characters",
  )
    .replace(/(?:\bfile )?"[^"]*upload\.csv"/g, "the file")
    .replace(
      /(?:Add the option|add an option such as) (\w+)(?: '[^']*'(?: or \w+ '[^']*')?)?/,
      (all, name) => Object.hasOwn(OPTIONS, name) ? `Choose "${OPTIONS[name]![0]}"` : all,
    )
    .replace(/^\w/, (first) => first.toUpperCase());
}

function literalOf(view: DatabaseView, { write }: ImportColumn, text: unknown): string {
  if (text === null) return "NULL";
  return write?.(String(text)) ?? view.literal(String(text));
}

/** Moves the sequence of each serial that was filled past the table's values. SQLite needs no such step. */
function* advancesOf(view: DatabaseView, csv: CsvTable, target: NamedTarget): Generator<string> {
  for (const column of target.structure?.columns ?? []) {
    const isFilled = csv.columns.some(({ name, type }) =>
      name === column.name && type === "bigint"
    );
    const literal = /^nextval\(('.*')::regclass\)$/s.exec(column.default)?.[1];
    if (!isFilled || !(literal || column.default.endsWith(" as identity"))) continue;

    const sequence = literal ??
      `pg_get_serial_sequence(${view.literal(target.sql)}, ${view.literal(column.name)})`;
    yield `SELECT setval(seqrelid, top)
      FROM pg_sequence, (SELECT max(${quoteName(column.name)}) AS top FROM ${target.sql}) AS filled
      WHERE seqrelid = ${sequence}::regclass AND seqincrement > 0
        AND top BETWEEN coalesce(pg_sequence_last_value(seqrelid), seqstart) AND seqmax`;
  }
}

async function* statementsOf(
  view: DatabaseView,
  csv: CsvTable,
  target: NamedTarget,
  total: { rows: number },
): AsyncGenerator<string> {
  const names = csv.columns.map(({ name }) => quoteName(name));
  if (csv.key !== undefined) {
    const key = quoteName(csv.key.name);
    const columns = names.map((name, at) =>
      `${name} ${csv.columns[at]!.declared}${name === key ? " NOT NULL PRIMARY KEY" : ""}`
    );
    if (csv.key.isAdded) columns.unshift(`${key} ${ADDED_KEYS[view.dialect]}`);
    yield `CREATE TABLE ${target.sql} (${columns.join(", ")})`;
  }
  for (let rows; (rows = await csv.fetch(BATCH_ROWS)).length > 0; total.rows += rows.length) {
    const values = rows.map((row) =>
      `(${row.map((text, at) => literalOf(view, csv.columns[at]!, text))})`
    );
    const overriding = view.dialect === "postgres" ? "OVERRIDING SYSTEM VALUE" : "";
    yield `INSERT INTO ${target.sql} (${names}) ${overriding} VALUES ${values}`;
  }

  if (view.dialect === "postgres") yield* advancesOf(view, csv, target);
}

/** Returns the SQL for a value as its column would store it. */
function storedValueOf(view: DatabaseView, column: ImportColumn, text: unknown): string {
  const literal = literalOf(view, column, text);
  if (view.dialect === "postgres") {
    // A cast would cut a long text, which the import refuses.
    return /^(?:character|bit)\b/.test(column.declared)
      ? literal
      : `CAST(${literal} AS ${column.declared})`;
  }

  // Such a column turns a text into a number if it spells one, as this comparison does.
  const number = `CAST(${literal} AS numeric)`;
  return column.type === "sqlite_text"
    ? `iif(${literal} = ${number}, ${number}, ${literal})`
    : literal;
}

/** Returns the first rows as the database would store them, with what the user should know. */
async function describePreview(
  view: DatabaseView,
  { columns, key, notes, fetch }: CsvTable,
  { name, sql }: NamedTarget,
): Promise<{ columns: string[]; rows: object[]; notes: string[] }> {
  const texts = await fetch(PREVIEW_ROWS);
  const values = texts.map((row) =>
    `(${row.map((text, at) => storedValueOf(view, columns[at]!, text))})`
  );
  const rows = texts.length === 0
    ? []
    : (await view.read({ name, sql, kind: "table" }, `VALUES ${values}`)).rows;

  const withUnits = columns.filter(({ declared }, at) => {
    const filled = texts.map((row) => String(row[at] ?? "").trim()).filter(Boolean);
    return key && declared === "text" && filled.length > 0 &&
      filled.every((text) => NUMBER_WITH_UNIT.test(text));
  });
  const unitNotes = withUnits.map(({ name }) =>
    `The column "${name}" is text, since its numbers have a unit. Remove it to sort and add them.`
  );

  const heads = columns.map(({ name, declared }) =>
    `${name} (${declared || "any"}${name === key?.name ? ", primary key" : ""})`
  );
  return {
    columns: key?.isAdded ? [`${key.name} (added as the primary key)`, ...heads] : heads,
    rows: rows.map((row, at) => (key?.isAdded ? [at + 1, ...row] : row).map(cellOf)),
    notes: [...notes, ...unitNotes],
  };
}

/** Imports the file, whole or not at all, and returns the number of rows; or returns the data of the preview. */
export async function importOrPreview(
  view: DatabaseView,
  upload: Upload,
  form: FormData,
  target: Target,
): Promise<number | object> {
  const options = Object.entries(OPTIONS).map(([name, [label, values]]) => ({
    name,
    label,
    values: Object.entries(values).map(([value, text]) => (
      { value, text, isChosen: form.get(name) === value }
    )),
  }));
  const seen = target.sql ?? "";
  const frame = { token: upload.token, name: upload.name, options, seen };
  // Rows are added to an existing table only after a preview has said that it exists.
  const isAsShown = target.sql === undefined || (form.get("seen") ?? seen) === seen;
  const exists = `The table ${target.name} exists. Import adds the rows to those that it has.`;
  try {
    const sql = target.sql ?? newTableSql(view, target.name);
    await using csv = await openCsv(view.dialect, upload, form, target);
    if (form.get("do") === "import" && isAsShown) {
      const total = { rows: 0 };
      await view.write(statementsOf(view, csv, { ...target, sql }, total));
      return total.rows;
    }
    const preview = await describePreview(view, csv, { ...target, sql });
    const notes = target.sql === undefined ? preview.notes : [exists, ...preview.notes];
    const problem = form.get("do") === "import" && "Nothing was imported yet: the table exists.";
    return { ...frame, ...preview, notes, ...problem && { problem } };
  } catch (error) {
    const { message, fields } = error as Error & { fields?: { hint?: string; where?: string } };
    const { hint, where } = fields ?? {};
    const place = /line \d+(?:, column .*)?/.exec(where ?? "")?.[0];
    return {
      ...frame,
      notes: target.sql === undefined ? [] : [exists],
      problem: inWords(`${message}${place ? ` in ${place}` : ""}. ${hint ?? ""}`),
    };
  }
}
