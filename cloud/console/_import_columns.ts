/** Decides where each field of a CSV file goes, and how it is read and written so that its value stays. */
import { type DatabaseView, quoteName, type Structure } from "./database_view.ts";
import { DECIMAL, FLOAT, INTEGER, SQLITE_TIME } from "./_typed_values.ts";

/** A column of the file, with the narrowest type that holds all its values. */
export interface CsvField {
  readonly name: string;
  readonly type: string;
}

/** How a field gets into a column. */
export interface Conversion {
  /** The type as which the field is read. */
  readonly type: string;
  /** Returns the SQL for a value's text, or `undefined` for the plain literal. */
  readonly write?: (text: string) => string | undefined;
}

/** A column that is filled. */
export interface ImportColumn extends Conversion {
  readonly name: string;
  readonly field: string;
  /** The type that the column has, or gets. */
  readonly declared: string;
}

/** The table that reads the file with the fields' own types, and the one that reads it as text. */
export type Reading = "detected" | "texts";
/** Tells for each aggregate condition whether the file meets it. */
export type Survey = (reading: Reading, conditions: readonly string[]) => Promise<boolean[]>;

interface Pair {
  readonly field: CsvField;
  readonly name: string;
  readonly declared: string;
}

/** What a survey has found out about a pair's values. */
interface Findings {
  readonly isHeld: boolean;
  readonly isSqliteTime: boolean;
  readonly hasZones: boolean;
}

/** The name of the checks that refuse a number which SQLite would change. */
export const HELD_CHECK = "held_by_sqlite";

/**
 * SQLite turns a text that spells a number into an integer or a float, in any column that is not
 * for text or blobs. These types of the engine that reads the file admit only what survives that.
 */
export const SQLITE_TYPES: string = String.raw`
  CREATE FUNCTION is_held(n numeric) RETURNS boolean LANGUAGE sql IMMUTABLE STRICT RETURN CASE
    WHEN abs(n) >= 'Infinity' THEN true
    WHEN n = trunc(n) AND n BETWEEN -9223372036854775808 AND 9223372036854775807 THEN true
    WHEN abs(n) NOT BETWEEN 1e-307 AND 1e308 THEN false
    ELSE n = n::float8::text::numeric END;
  CREATE DOMAIN sqlite_number AS numeric CONSTRAINT ${HELD_CHECK} CHECK (is_held(VALUE));
  CREATE DOMAIN sqlite_text AS text CONSTRAINT ${HELD_CHECK} CHECK (CASE
    WHEN VALUE !~* '^\s*[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?\s*$' THEN true
    ELSE VALUE !~ '^\s*(\+|-?0\d)' AND is_held(VALUE::numeric) END)`;

const DATE = /^date$/i;
const TIMESTAMP = /^(?:timestamp|datetime)[^[]*$/i;

const ZONE = String.raw`\d:\d\d(\.\d+)? ?(Z|UTC|GMT|[+-]\d)`;

const plainName = (name: string): string => name.toLowerCase().replace(/[\s_-]/g, "");

/** Whether a column takes no value. An identity takes one, as in `COPY`. */
function isComputed(column: Structure["columns"][number]): boolean {
  return column.isGenerated && !column.default.endsWith(" as identity");
}

/** Whether SQLite numbers a column by itself. */
function isRowId({ name, type }: Structure["columns"][number], structure: Structure): boolean {
  const { primaryKey, rowKey } = structure;
  return rowKey.length > 0 && primaryKey.join() === name && /^integer$/i.test(type);
}

/** The engine cuts a field's name to 63 bytes, of which the last character may need four. */
function isCutName(field: string, column: string): boolean {
  return new TextEncoder().encode(field).length >= 60 && column.startsWith(field);
}

/** Pairs fields and columns by name. Equal names go before those that differ in case or punctuation. */
function pairByName(fields: readonly CsvField[], { columns }: Structure, notes: string[]): Pair[] {
  const free = columns.filter(({ name }) => !fields.some((field) => field.name === name));
  return fields.flatMap((field) => {
    const column = columns.find(({ name }) => name === field.name) ??
      free.find(({ name }) =>
        plainName(name) === plainName(field.name) || isCutName(field.name, name)
      );
    if (column === undefined || isComputed(column)) {
      notes.push(`The table has no column to take "${field.name}", which is left out.`);
      return [];
    }

    if (free.includes(column)) free.splice(free.indexOf(column), 1);
    return { field, name: column.name, declared: column.type };
  });
}

/** Pairs fields and columns in their order. The file may lack the columns that the table fills. */
function pairByPosition(
  fields: readonly CsvField[],
  structure: Structure,
  notes: string[],
): Pair[] {
  const columns = [
    structure.columns.filter(({ isGenerated }) => !isGenerated),
    structure.columns.filter((column) => !isComputed(column)),
    structure.columns.filter((column) => !column.isGenerated && !isRowId(column, structure)),
  ].find(({ length }) => length === fields.length) ?? structure.columns;
  if (fields.length !== columns.length) {
    throw new Error(`The file has ${fields.length} columns, but the table has ${columns.length}`);
  }

  return columns.flatMap((column, at) => {
    const { name, type } = column;
    if (!isComputed(column)) return { field: fields[at]!, name, declared: type };
    notes.push(`The table computes "${name}", so the file's column ${at + 1} is left out.`);
    return [];
  });
}

/** Reads the file once or twice more, if the types alone do not tell how to keep some values. */
async function examine(
  pairs: readonly Pair[],
  isSqlite: boolean,
  survey: Survey,
): Promise<Findings[]> {
  const numbers = pairs.filter(({ field }) => isSqlite && field.type === "numeric");
  const areHeld = await survey(
    "detected",
    // Versions such as 3.1 and 3.10 must stay apart.
    numbers.map(({ field }) => quoteName(field.name)).map((name) =>
      `bool_and(is_held(${name})) AND count(DISTINCT ${name}) = count(DISTINCT ${name}::text)`
    ),
  );

  const times = pairs.filter(({ field, declared }) =>
    (DATE.test(declared) || TIMESTAMP.test(declared)) && (isSqlite || field.type === "text")
  );
  const answers = await survey("texts", [
    ...times.map(({ field }) => `bool_and(${quoteName(field.name)} ~ '${SQLITE_TIME}')`),
    ...times.map(({ field }) => `bool_and(${quoteName(field.name)} !~ '${ZONE}')`),
  ]);

  return pairs.map((pair) => {
    const at = times.indexOf(pair);
    return {
      isHeld: areHeld[numbers.indexOf(pair)] ?? pair.field.type === "bigint",
      isSqliteTime: at >= 0 && answers[at]!,
      hasZones: at >= 0 ? !answers[times.length + at] : pair.field.type === "timestamptz",
    };
  });
}

/** Numbers and dates are read as people write them. The database parses all other text itself. */
function typeFor(declared: string, { hasZones }: Findings): string {
  if (INTEGER.test(declared)) return "bigint";
  if (DECIMAL.test(declared)) return "numeric";
  if (FLOAT.test(declared)) return "double precision";
  if (DATE.test(declared)) return "date";
  if (TIMESTAMP.test(declared)) return hasZones ? "timestamptz" : "timestamp";
  return "text";
}

/** With a point, SQLite would read a long integer as a float. */
function writeNumber(text: string): string | undefined {
  if (/^-?Infinity$/.test(text)) return text.replace("Infinity", "9e999");
  return /^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/.test(text) ? text.replace(/\.0+$/, "") : undefined;
}

function writeBoolean(text: string): string | undefined {
  if (/^\s*(?:t|true|y|yes|on)\s*$/i.test(text)) return "1";
  return /^\s*(?:f|false|n|no|off)\s*$/i.test(text) ? "0" : writeEmpty(text);
}

function writeEmpty(text: string): string | undefined {
  return text.trim() === "" ? "NULL" : undefined;
}

/** Takes the hexadecimal digits of a download from either database. */
function writeBlob(text: string): string | undefined {
  const digits = /^(?:\\x)?([\da-f]*)$/i.exec(text)?.[1];
  return digits !== undefined && digits.length % 2 === 0 ? `x'${digits}'` : undefined;
}

/** SQLite's functions do not read the zone `+00`. */
function writeInstant(text: string): string | undefined {
  return text.endsWith("+00") ? `'${text.replace(" ", "T").slice(0, -"+00".length)}Z'` : undefined;
}

function forSqlite({ field, declared }: Pair, findings: Findings): Conversion {
  if (findings.isSqliteTime) return { type: "sqlite_text", write: writeEmpty };
  if (/char|clob|text/i.test(declared)) return { type: "text" };
  if (/blob/i.test(declared)) return { type: "text", write: writeBlob };
  if (/^bool/i.test(declared)) return { type: "sqlite_text", write: writeBoolean };
  // A column without a type stores what it is given.
  if (declared === "") {
    return findings.isHeld ? { type: field.type, write: writeNumber } : { type: "text" };
  }

  const type = typeFor(declared, findings);
  if (type === "timestamptz") return { type, write: writeInstant };
  if (type === "double precision") return { type, write: writeNumber };
  if (type === "numeric") return { type: "sqlite_number", write: writeNumber };
  return { type: type === "text" ? "sqlite_text" : type };
}

/** The table that the rows go to, and what is known about the file. */
export interface ImportLayout {
  readonly dialect: DatabaseView["dialect"];
  /** That of the table, if it exists. */
  readonly structure: Structure | undefined;
  readonly fields: readonly CsvField[];
  readonly hasHeader: boolean;
}

/** Returns the columns to fill, and adds what the user should know to `notes`. */
export async function planColumns(
  { dialect, structure, fields, hasHeader }: ImportLayout,
  survey: Survey,
  notes: string[],
): Promise<ImportColumn[]> {
  const pairs = structure === undefined
    ? fields.map((field) => ({ field, name: field.name, declared: field.type }))
    : (hasHeader ? pairByName : pairByPosition)(fields, structure, notes);
  if (pairs.length === 0) throw new Error("The file and the table have no column in common");

  const isSqlite = dialect === "sqlite";
  const all = await examine(pairs, isSqlite, survey);
  return pairs.map((pair, at) => {
    const findings = all[at]!;
    const column = { ...pair, field: pair.field.name };
    if (!isSqlite) {
      return { ...column, type: structure ? typeFor(pair.declared, findings) : pair.declared };
    }
    if (structure === undefined && pair.declared === "numeric" && !findings.isHeld) {
      notes.push(`The column "${pair.name}" is text, since SQLite would change its numbers.`);
      return { ...column, declared: "text", type: "numeric" };
    }
    return { ...column, ...forSqlite(pair, findings) };
  });
}

/** The primary key of a new table. */
export interface ImportKey {
  readonly name: string;
  /** Whether it numbers the rows, and is not a column of the file. */
  readonly isAdded: boolean;
}

/** Takes the file's column `id` as the key if it tells all rows apart, and else adds a column. */
export async function planKey(fields: readonly CsvField[], survey: Survey): Promise<ImportKey> {
  const find = (wanted: string) => fields.find(({ name }) => name.toLowerCase() === wanted);
  const id = find("id");
  if (id?.type === "bigint" || id?.type === "text") {
    const [isKey] = await survey("detected", [`count(DISTINCT ${quoteName(id.name)}) = count(*)`]);
    if (isKey) return { name: id.name, isAdded: false };
  }

  let name = "id";
  while (find(name)) name = `row_${name}`;
  return { name, isAdded: true };
}
