/** What the page of a database needs from it, and a table of it as the source of a grid. */
import { unescapeBytes } from "../../kv/internal.ts";
import { describeCascade } from "./_cascade.ts";
import { quoteName } from "./_quote_name.ts";
import { checkCell, checkOperand } from "./_typed_values.ts";
import {
  type Choice,
  type Filter,
  filterParameters,
  type GridQuery,
  type GridRow,
  type GridSource,
  type Selection,
  textOf,
} from "./grid.ts";
import { RowPlaces } from "./row_places.ts";
import type { TabSession } from "./tab_sessions.ts";

export { quoteName };

export const TIMEOUT_MS = 5_000;
/** Rows that are read at a time for a file. */
export const EXPORT_ROWS = 500;
/** The rows that the picker of a foreign key offers, and the columns that describe each. */
const MAX_CHOICES = 30;
const LABEL_COLUMNS = 2;
/** The types of PostgreSQL that have no order, and are sorted by their text. */
const UNORDERED_TYPE = /^(?:json|jsonpath|xml|point|line|lseg|box|path|polygon|circle)(?:\[\])?$/;

export type Rows = readonly (readonly unknown[])[];

export interface Grid {
  readonly columns: readonly string[];
  readonly rows: Rows;
}

export interface RunLimits {
  readonly maxRows: number;
  readonly maxCellLength: number;
  readonly readOnly: boolean;
}

/** The result of one statement. */
export interface StatementResult extends Grid {
  readonly changes: number;
  readonly isCut: boolean;
  /** PostgreSQL's name for the statement, such as `ROLLBACK`. */
  readonly command?: string;
}

/** A table, view or function. */
export interface DatabaseObject {
  readonly name: string;
  /** Its name in a statement. */
  readonly sql: string;
  readonly kind: "table" | "view" | "function";
}

export interface Structure {
  readonly columns: readonly (Record<"name" | "type" | "default", string> & {
    readonly isNullable: boolean;
    readonly isGenerated: boolean;
    /** The values of a boolean or an enum. */
    readonly choices?: readonly string[] | undefined;
  })[];
  readonly primaryKey: readonly string[];
  /** The columns of each `UNIQUE` constraint. */
  readonly uniqueKeys: readonly (readonly string[])[];
  /** The hidden columns that identify a row of a table without a primary key. */
  readonly rowKey: readonly string[];
  readonly references: readonly { columns: string[]; table: string; targets: string[] }[];
  /** The statements that define it. */
  readonly sql: string;
}

/** A foreign key, as the table that it refers to sees it. */
export interface Referrer {
  /** The table that has it. */
  readonly table: DatabaseObject;
  readonly columns: readonly string[];
  readonly targets: readonly string[];
  readonly onDelete: "cascade" | "set null" | "set default" | "refuse";
}

/** A part of what psql's `\d` prints below the columns, such as "Indexes". */
export interface Section {
  readonly title: string;
  readonly lines: readonly string[];
}

export type ColumnName = Readonly<Record<"table" | "name" | "type", string>>;

/** A statement of a script, with the lines that follow `COPY … FROM stdin`. */
export interface Statement {
  readonly text: string;
  readonly data?: string;
}

/** The session of a tab. Its statements have no time limit. */
export interface SqlSession extends TabSession {
  /** Returns the signal that `cancel()` aborts from now on, so that a script stops between statements too. */
  beginRun(): AbortSignal;
  run(
    statement: Statement,
    limits: RunLimits,
    onNotice?: (notice: string) => void,
  ): Promise<StatementResult>;
  /** Returns the template's `plan` or `steps`. */
  explain(statement: string, limits: RunLimits): Promise<object>;
}

/** A panel about the server. With actions, a row has a session's ID, role and database first, and its statement last. */
export interface Report extends Grid {
  readonly title: string;
  readonly hasActions: boolean;
}

/** A read-only list from the system catalogs. Its first two columns identify a row. */
export interface CatalogList {
  readonly title: string;
  /** Expressions by the names of their columns. */
  readonly columns: Readonly<Record<string, string>>;
  /** The part of the query that follows `FROM`. */
  readonly from: string;
  /** The column that names a table or a function. */
  readonly objectColumn?: string;
}

/** An open database as its page uses it. */
export interface DatabaseView {
  readonly dialect: "postgres" | "sqlite";
  /** The command line that opens it. */
  readonly command: string;
  /** Its name, and all databases of its server, if that has several. */
  readonly database?: string;
  readonly catalog?: readonly CatalogList[];
  databases?(): Promise<string[]>;
  objects(): Promise<DatabaseObject[]>;
  /** The names of all columns, for completion. */
  columnNames(): Promise<ColumnName[]>;
  structure(object: DatabaseObject): Promise<Structure>;
  referrers(object: DatabaseObject): Promise<Referrer[]>;
  sections(object: DatabaseObject): Promise<Section[]>;
  openSession(): Promise<SqlSession>;
  /** Writes a text or bytes as a literal. */
  literal(value: string | Uint8Array): string;
  /** Runs a query of the page's own about an object. */
  read(object: DatabaseObject, query: string): Promise<Grid>;
  /** Runs statements of the page's own as one transaction, and returns the result of the last. */
  write(
    statements: Iterable<string> | AsyncIterable<string>,
  ): Promise<{ changes: number; rows: Rows }>;
  /** Reads all rows of a query of the page's own about an object. */
  scan(object: DatabaseObject, query: string): AsyncIterable<Rows>;
  /** Runs what the user typed in a new session, and returns each statement's result. */
  run(
    text: string,
    limits: RunLimits,
    onNotice?: (notice: string) => void,
  ): Promise<StatementResult[]>;
  /** The template's `plan` or `steps`. */
  explain(statement: string, limits: RunLimits): Promise<object>;
  reports?(): Promise<Report[]>;
  /** Cancels a session's statement, or ends the session. */
  interrupt?(pid: number, ends: boolean): Promise<void>;
}

const OPERATORS = [
  "=",
  "<>",
  "<",
  "<=",
  ">",
  ">=",
  "contains",
  "starts with",
  "is null",
  "is not null",
];

function isComparison(operator: string): boolean {
  return !/^\w/.test(operator);
}

/** Returns a pattern of `GLOB` for a text in any case. SQLite's `LIKE` and `lower()` know only ASCII. */
function toCaselessGlob(text: string): string {
  return text.replace(/[\p{L}*?[]/gu, (character) => {
    const upper = character.toUpperCase();
    const forms = [character, character.toLowerCase(), upper, upper.toLowerCase()];
    return `[${[...new Set(forms)].filter((form) => [...form].length === 1).join("")}]`;
  });
}

function conditionOf(view: DatabaseView, { column, operator, value }: Filter): string {
  const name = quoteName(column);
  if (operator.endsWith("null")) return `${name} ${operator}`;
  if (isComparison(operator)) return `${name} ${operator} ${view.literal(value)}`;
  if (view.dialect === "sqlite") {
    const glob = `${operator === "contains" ? "*" : ""}${toCaselessGlob(value)}*`;
    return `CAST(${name} AS text) GLOB ${view.literal(glob)}`;
  }

  const pattern = `${operator === "contains" ? "%" : ""}${value.replace(/[!%_]/g, "!$&")}%`;
  return `lower(CAST(${name} AS text)) LIKE lower(${view.literal(pattern)}) ESCAPE '!'`;
}

function whereOf(view: DatabaseView, filters: readonly Filter[]): string {
  if (filters.length === 0) return "";
  return `WHERE ${filters.map((filter) => conditionOf(view, filter)).join(" AND ")}`;
}

/** Returns a list as a grid's source. `linkTo` makes the address of a table or a function. */
export function catalogSource(
  view: DatabaseView,
  { title, columns, from, objectColumn }: CatalogList,
  linkTo: (object: string) => string,
): GridSource {
  const outputs = Object.entries(columns).map(([name, value]) => `${value} AS ${quoteName(name)}`);
  const sql = `(SELECT ${outputs} FROM ${from}) AS list`;
  const select = async (list: string, filters: readonly Filter[], rest = ""): Promise<Rows> => {
    const query = `SELECT ${list} FROM ${sql} ${whereOf(view, filters)} ${rest}`;
    return (await view.read({ name: title, sql, kind: "view" }, query)).rows;
  };

  return {
    name: title,
    columns: Object.keys(columns).map((name, at) => ({
      name,
      operators: OPERATORS,
      isSortable: true,
      ...name === objectColumn && { linkOf: (cells) => linkTo(String(cells[at])) },
    })),
    async read({ filters, sort, isDescending, limit, offset }) {
      const first = sort === undefined ? "" : `${quoteName(sort)}${isDescending ? " DESC" : ""},`;
      const rows = await select(
        "*",
        filters,
        `ORDER BY ${first} 1, 2 LIMIT ${limit} OFFSET ${offset}`,
      );
      return rows.map((cells) => ({ cells }));
    },
    count: async (filters) => Number((await select("count(*)", filters))[0]),
  };
}

/** A part of a row's ID. Its first letter keeps its type, which SQLite needs to find the row again. */
function toIdPart(value: unknown): string {
  if (value instanceof Uint8Array) return `x${value.toHex()}`;
  return `${typeof value === "number" || typeof value === "bigint" ? "n" : "s"}${value}`;
}

/** Returns the parts of a row's ID without their types. */
function readIdParts(id: string): string[] {
  return (JSON.parse(id) as string[]).map((part) => part.slice(1));
}

function fromIdPart(view: DatabaseView, part: string): string {
  const text = part.slice(1);
  if (/^n-?[\d.]+(?:e[+-]?\d+)?$/.test(part)) return text;
  return view.literal(part.startsWith("x") ? Uint8Array.fromHex(text) : text);
}

/** Finds the rows that a foreign key can refer to, by the start of their key or a part of their first texts. */
async function searchTargets(
  view: DatabaseView,
  { table, columns, targets }: Structure["references"][number],
  value: string,
): Promise<Choice[]> {
  const object = (await view.objects()).find(({ name }) => name === table);
  if (object === undefined) return [];
  const others = (await view.structure(object)).columns.filter(({ name }) =>
    !targets.includes(name)
  );
  const texts = others.filter(({ type }) => /char|text/i.test(type));
  const labels = (texts.length > 0 ? texts : others).slice(0, LABEL_COLUMNS).map(({ name }) =>
    name
  );

  const matches = [
    ...targets.map((column) => conditionOf(view, { column, operator: "starts with", value })),
    ...labels.map((column) => conditionOf(view, { column, operator: "contains", value })),
  ];
  const key = targets.map(quoteName);
  const { rows } = await view.read(
    object,
    `SELECT ${[...key, ...labels.map(quoteName)]} FROM ${object.sql}
      WHERE ${key.map((name) => `${name} IS NOT NULL`).join(" AND ")}
      ${value && `AND (${matches.join(" OR ")})`} ORDER BY ${key} LIMIT ${MAX_CHOICES}`,
  );
  return rows.map((row) => ({
    values: Object.fromEntries(columns.map((name, at) => [name, textOf(row[at])])),
    label: row.slice(key.length).map((cell) => textOf(cell, 60)).filter(Boolean).join(" · "),
  }));
}

/** A table or view as a grid's source. */
export interface TableSource extends GridSource {
  /** Reads all rows that the grid's pages show, in their order. */
  scan(selection: Selection): AsyncIterable<Rows>;
}

/**
 * Returns a table or view as a grid's source.
 *
 * @param linkTo Makes the address of a table with some parameters.
 * @param places The table's earlier edits, which must outlast the request.
 */
export async function tableSource(
  view: DatabaseView,
  object: DatabaseObject,
  linkTo: (table: string, parameters: [string, string][], route?: string) => string,
  places: RowPlaces = new RowPlaces(),
): Promise<TableSource> {
  const { columns, primaryKey, rowKey, references } = await view.structure(object);
  const names = columns.map(({ name }) => name);
  const key = (rowKey.length > 0 ? rowKey : primaryKey).map(quoteName);
  const table = object.sql;
  const hasMovingRows = rowKey.includes("ctid");
  const asText = (name: string): string => `CAST(${table}.${quoteName(name)} AS text)`;
  // Pages overlap unless the order is total. A view has no key, and some types have no order.
  const tieBreakers = (): string[] => {
    if (hasMovingRows) return places.terms(view, table);
    return key.length > 0 ? key.map((name) => `${table}.${name}`) : names.map(asText);
  };
  const typeOf = (name: string): string => columns[names.indexOf(name)]!.type;
  const where = (filters: readonly Filter[]): string => {
    for (const { column, operator, value } of filters) {
      if (isComparison(operator)) checkOperand(view.dialect, typeOf(column), value);
    }
    return whereOf(view, filters);
  };
  const whereAndOrder = ({ filters, sort, isDescending }: Selection): string => {
    const terms = (sort === undefined ? primaryKey : [sort])
      .map((name) =>
        UNORDERED_TYPE.test(typeOf(name)) ? asText(name) : `${table}.${quoteName(name)}`
      );
    const hasTies = sort !== undefined || hasMovingRows;
    const order = [...new Set(hasTies ? [...terms, ...tieBreakers()] : terms)]
      .map((term) => `${term}${isDescending ? " DESC" : ""}`).join(", ");
    return `${where(filters)} ${order && `ORDER BY ${order}`}`;
  };
  const hasIds = (ids: readonly string[]): string => {
    const keys = ids.map((id) =>
      (JSON.parse(id) as string[]).map((part) => fromIdPart(view, part))
    );
    if (key.length === 1) return `${key} IN (${keys.map(([value]) => value)})`;
    const equal = (values: string[]) =>
      key.map((name, at) => `${name} = ${values[at]}`).join(" AND ");
    return keys.map(equal).join(" OR ");
  };
  const whereIds = (ids: readonly string[]): string => `WHERE ${hasIds(ids)}`;
  const list = [...key, ...names.map(quoteName)].join(", ");
  const rowOf = (row: readonly unknown[]): GridRow => ({
    id: key.length > 0 ? JSON.stringify(row.slice(0, key.length).map(toIdPart)) : undefined,
    cells: row.slice(key.length),
  });
  const select = async (rest: string): Promise<GridRow[]> =>
    (await view.read(object, `SELECT ${list} FROM ${table} ${rest}`)).rows.map(rowOf);
  const read = async (query: GridQuery): Promise<GridRow[]> => {
    const page = `LIMIT ${query.limit} OFFSET ${query.offset}`;
    const isInOwnOrder = view.dialect === "postgres" && key.length === 0 && !query.sort;
    if (!isInOwnOrder) return await select(`${whereAndOrder(query)} ${page}`);

    // OFFSET 0 hides the limit from the view's own sort, which would order ties anew for each page.
    const all = `SELECT ${list} FROM ${table} ${where(query.filters)} OFFSET 0`;
    return (await view.read(object, `SELECT ${list} FROM (${all}) AS whole ${page}`)).rows.map(
      rowOf,
    );
  };
  const change = async (statement: string): Promise<GridRow | undefined> => {
    const { changes, rows } = await view.write([statement]);
    if (changes + rows.length === 0) throw new Error("No row was changed; it may be gone.");
    return rows.map(rowOf)[0];
  };
  const deleteAll = (ids: readonly string[]) => change(`DELETE FROM ${table} ${whereIds(ids)}`);
  const valueOf = (name: string, text: string | null): string => {
    if (text === null) return "NULL";
    checkCell(view.dialect, typeOf(name), text);
    return view.literal(/^blob$/i.test(typeOf(name)) ? unescapeBytes(text) : text);
  };
  return {
    name: object.name,
    columns: columns.map(({ name, type, isNullable, isGenerated, choices }) => {
      const reference = references.find(({ columns }) => columns.includes(name));
      const linkOf = (cells: readonly unknown[]): string =>
        linkTo(
          reference!.table,
          filterParameters(reference!.targets.map((column, at) => ({
            column,
            operator: "=",
            value: textOf(cells[names.indexOf(reference!.columns[at]!)]),
          }))),
        );
      const limits = {
        ...isGenerated && { editable: "never" as const },
        ...reference && { linkOf, search: (text: string) => searchTargets(view, reference, text) },
      };
      return { name, type, isNullable, choices, operators: OPERATORS, isSortable: true, ...limits };
    }),
    read,
    scan: (selection) => view.scan(object, `SELECT * FROM ${table} ${whereAndOrder(selection)}`),
    async count(filters) {
      return Number(
        (await view.read(object, `SELECT count(*) FROM ${table} ${where(filters)}`))
          .rows[0],
      );
    },
    async referrals({ cells }) {
      return (await view.referrers(object)).flatMap(({ table: { name }, columns, targets }) => {
        const values = targets.map((target) => cells[names.indexOf(target)] ?? null);
        if (values.includes(null)) return [];

        const filters = filterParameters(
          columns.map((column, at) => ({ column, operator: "=", value: textOf(values[at]) })),
        );
        const [link, countLink] = [linkTo(name, filters), linkTo(name, filters, "/count")];
        return { name: `${name} (${columns.join(", ")})`, link, countLink };
      });
    },
    ...key.length > 0 && {
      consequences: (ids: readonly string[]) => describeCascade(view, object, hasIds(ids)),
      // The database gives a hidden key to another row once its own row is gone.
      ...rowKey.length > 0 && { identifying: primaryKey.length > 0 ? primaryKey : names },
      getAll: (ids: readonly string[]) => select(whereIds(ids)),
      get: async (id: string) => (await select(whereIds([id])))[0],
      delete: (id: string) => deleteAll([id]),
      deleteAll,
      async write(id: string | undefined, values: ReadonlyMap<string, string | null>) {
        const targets = [...values.keys()].map(quoteName);
        const texts = [...values].map(([name, text]) => valueOf(name, text));
        const sets = targets.map((name, at) => `${name} = ${texts[at]}`);
        if (id === undefined) {
          const rest = values.size > 0 ? `(${targets}) VALUES (${texts})` : "DEFAULT VALUES";
          return await change(`INSERT INTO ${table} ${rest}`);
        }

        const row = await change(`UPDATE ${table} SET ${sets} ${whereIds([id])} RETURNING ${list}`);
        if (hasMovingRows && row) places.move(readIdParts(id), readIdParts(row.id!));
        return row;
      },
    },
  };
}
