/** A page for a database: an editor for statements, its tables in the grid, a diagram, imports and sessions. */
import type { Activity } from "../../_internal/activity.ts";
import { systemClock } from "../../_internal/time.ts";
import { DatabaseError, PostgresError } from "../../orm/postgres/mod.ts";
import type { Context } from "../../web/mod.ts";
import type { ConsoleMount, ConsolePage } from "../stack/service.ts";
import { importOrPreview, MAX_UPLOAD_BYTES, type Upload } from "./_csv_import.ts";
import { STYLE, TEMPLATE } from "./_database_assets.ts";
import { describeDiagram } from "./_schema_diagram.ts";
import { checkSessionUse } from "./_session_statements.ts";
import {
  type DatabaseObject,
  type DatabaseView,
  type Grid,
  quoteName,
  type RunLimits,
  type StatementResult,
  type Structure,
  type TableSource,
  tableSource,
  TIMEOUT_MS,
} from "./database_view.ts";
import { type ExportFormat, exportRows, isExportFormat } from "./export_rows.ts";
import {
  cellOf,
  describeGrid,
  mountGrid,
  type Refusal,
  selectionOf,
  selectionParameters,
  textOf,
} from "./grid.ts";
import { mountLive } from "./live_view.ts";
import { serveModule } from "./assets.ts";

/** The most objects of a kind that the page lists or draws. */
const MAX_OBJECTS = 200;
const MAX_SUGGESTIONS = 50;
const MAX_RESULTS = 20;
const MAX_NOTICES = 200;
const MAX_NOTICE_CHARACTERS = 2_000;
const MAX_STATEMENT_CHARACTERS = 100_000;
const ON_PAGE: RunLimits = { maxRows: 200, maxCellLength: 300, readOnly: false };
const IN_FILE: RunLimits = { maxRows: 100_000, maxCellLength: 1_048_576, readOnly: true };
const GROUPS = { table: "Tables", view: "Views", function: "Functions" };

type Data = Record<string, unknown>;

/** A further tab of the page, at `?view=` and its title in lower case. */
export interface ExtraView {
  readonly title: string;
  /** Its markup, in which the dot is the result of `describe()`. */
  readonly template: string;
  describe(c: Context): Promise<object>;
  /** Registers its routes. `show` answers with the page, and with a banner that says how a change went. */
  mount?(
    console: ConsoleMount,
    show: (c: Context, banner: { problem?: string; done?: string }) => Promise<Response>,
  ): void;
}

interface PageDescription extends Omit<ConsolePage, "mount"> {
  readonly example: string;
  /** What the editor takes; the time limit follows it. */
  readonly hint: string;
  /** For a server: what its clients send. */
  readonly activity?: () => Activity | undefined;
  readonly extraView?: ExtraView | undefined;
}

function cellsOf({ columns, rows }: Grid): Grid {
  return { columns, rows: rows.map((row) => row.map(cellOf)) };
}

/** The text of a database's error; any other is thrown. */
function describeError(error: unknown): string {
  // By name, since importing the class would load the whole SQL engine for SQLite's page too.
  if (!(error instanceof DatabaseError || (error as Error)?.name === "SqlError")) throw error;
  const { message, sqlState, code } = error as DatabaseError;
  const { detail, hint } = error instanceof PostgresError ? error.fields : {};
  return [
    `${message} (${sqlState ?? code})`,
    detail && `DETAIL: ${detail}`,
    hint && `HINT: ${hint}`,
  ]
    .filter(Boolean).join("\n");
}

/** Finds an error's place. PostgreSQL counts characters, and SQLite only quotes a word. */
function offsetOf(statement: string, error: Error & { position?: number }): number | undefined {
  if (error.position) return [...statement].slice(0, error.position - 1).join("").length;
  const [, word, name] = /near "(.+)": syntax|no such \w+: (?:main\.)?(\S+)/.exec(error.message) ??
    [];
  const text = word ?? name;
  return text && statement.split(text).length === 2 ? statement.indexOf(text) : undefined;
}

function describeStructure({ columns, primaryKey, uniqueKeys, references, sql }: Structure): Data {
  const rows = columns.map(({ name, type, isNullable, default: value }) => {
    const describeKey = (kind: string, key: readonly string[]) =>
      !key.includes(name) ? [] : key.length === 1 ? [kind] : [`${kind} (${key.join(", ")})`];
    const keys = [
      ...describeKey("primary", primaryKey),
      ...uniqueKeys.flatMap((key) => describeKey("unique", key)),
      ...references.filter(({ columns }) => columns.includes(name))
        .map(({ table, columns, targets }) => `→ ${table}.${targets[columns.indexOf(name)]}`),
    ];
    return [name, type, isNullable ? "yes" : "no", value, keys.join(", ")];
  });
  return { sql, ...cellsOf({ columns: ["Column", "Type", "NULL", "Default", "Key"], rows }) };
}

function describeResult(result: StatementResult | undefined): Data {
  const count = (number: number) => number === 1 ? "1 row" : `${number} rows`;
  if (result?.command === "ROLLBACK") return { message: "Rolled back." };
  if (result?.command === "COMMIT") return { message: "Committed." };
  if (!result?.columns.length) return { message: `Done: ${count(result?.changes ?? 0)} changed.` };

  const rows = count(result.rows.length);
  return {
    message: result.isCut ? `The first ${rows}; there are more.` : `${rows}.`,
    answer: cellsOf(result),
  };
}

/** Describes the last result, and before it those that have rows, or changed or restored some. */
function describeResults(results: readonly StatementResult[]): Data {
  const notable = results.slice(0, -1).filter(({ columns, changes, command }) =>
    columns.length > 0 || changes > 0 || command === "ROLLBACK"
  );
  const earlier = notable.slice(-MAX_RESULTS).map(describeResult);
  if (notable.length > MAX_RESULTS) {
    earlier.unshift({
      message: `Earlier results that are not shown: ${notable.length - MAX_RESULTS}.`,
    });
  }
  return { earlier, ...describeResult(results.at(-1)) };
}

function download(results: readonly StatementResult[], format: ExportFormat): Data | Response {
  const [result, ...others] = results.filter(({ columns }) => columns.length > 0);
  if (result === undefined || others.length > 0) {
    return { error: "A download takes exactly one statement that returns rows." };
  }
  return result.isCut
    ? { error: `There are more than ${IN_FILE.maxRows} rows: use the command line.` }
    : exportRows("answer", format, result.columns, ReadableStream.from([result.rows]));
}

async function act(view: DatabaseView, text: string, action: string): Promise<object | Response> {
  if (text.length > MAX_STATEMENT_CHARACTERS) {
    return { error: `The text is longer than ${MAX_STATEMENT_CHARACTERS} characters.` };
  }
  if (action === "explain") {
    return await view.explain(text, ON_PAGE).catch((error) => ({ error: describeError(error) }));
  }
  const { refusal, warning } = checkSessionUse(text, view.dialect);
  if (refusal !== undefined) return { error: refusal };

  const notices: string[] = [];
  const onNotice = (notice: string): void => {
    if (notices.length < MAX_NOTICES) notices.push(textOf(notice, MAX_NOTICE_CHARACTERS));
    else notices[MAX_NOTICES] = "Further notices are not shown.";
  };
  try {
    if (isExportFormat(action)) return download(await view.run(text, IN_FILE), action);
    const results = await view.run(text, ON_PAGE, onNotice);
    return { ...describeResults(results), warning, notices: notices.join("\n") };
  } catch (error) {
    return {
      error: describeError(error),
      errorAt: offsetOf(text, error as Error),
      notices: notices.join("\n"),
    };
  }
}

/** Suggests the names that go on from the word before the caret. */
async function complete(view: DatabaseView, text: string): Promise<object> {
  const typed = /[\p{L}\p{N}_]*$/u.exec(text.slice(-64))![0];
  const before = text.slice(0, text.length - typed.length);
  const wantsTable = /\b(?:from|join|into|update|table) $/i.test(
    before.slice(-20).replace(/\s+/g, " "),
  );
  if (typed === "" && !wantsTable) return { from: 0, suggestions: [] };
  const plain = (name: string): string => /^[a-z_][a-z\d_]*$/.test(name) ? name : quoteName(name);
  const columns = wantsTable ? [] : await view.columnNames();
  const suggestions = [
    ...columns.map((name) => ({ name, kind: "column", insert: plain(name) })),
    ...(await view.objects()).map(({ name, sql, kind }) => (
      { name, kind, insert: sql.replace(/^"([a-z_][a-z\d_]*)"$|\(.*/, (_, bare) => bare ?? "(") }
    )),
  ].filter(({ name }) =>
    name !== typed && name.replaceAll('"', "").toLowerCase().startsWith(typed.toLowerCase())
  );
  return { from: before.length, suggestions: suggestions.slice(0, MAX_SUGGESTIONS) };
}

/** One request to the page. */
class Visit {
  constructor(readonly page: PageDescription, readonly view: DatabaseView, readonly c: Context) {}

  /** Makes an address that stays in the chosen database. */
  link(parameters: string[][], route = ""): string {
    const database = this.view.database === undefined ? [] : [["database", this.view.database]];
    return `${this.page.path}${route}?${new URLSearchParams([...parameters, ...database])}`;
  }

  /** Finds the object that the URL names, or else the first. */
  async chosen(all?: DatabaseObject[]): Promise<DatabaseObject | undefined> {
    const wanted = this.c.query("table");
    return (all ?? await this.view.objects()).find(({ name }) => !wanted || name === wanted);
  }

  async source(object?: DatabaseObject): Promise<TableSource> {
    object ??= await this.chosen();
    if (object === undefined || object.kind === "function") {
      throw new Error("There is no such table.");
    }
    return await tableSource(
      this.view,
      object,
      (table, rest) => this.link([["table", table], ...rest]),
    );
  }

  async #describeTables(data: Data, refusal: Refusal | undefined): Promise<void> {
    const { view, c } = this;
    const all = await view.objects();
    const object = await this.chosen(all);
    data["groups"] = Object.entries(GROUPS).flatMap(([kind, title]) => {
      const own = all.filter((object) => object.kind === kind);
      const objects = own.slice(0, MAX_OBJECTS).map(({ name }) => (
        { name, link: this.link([["table", name]]), current: name === object?.name }
      ));
      const count = own.length > MAX_OBJECTS ? `${MAX_OBJECTS} of ${own.length}` : own.length;
      return own.length > 0 ? { title, count, objects } : [];
    });
    if (object === undefined) {
      if (c.query("table")) data["problem"] = `There is no table ${c.query("table")}.`;
      return;
    }
    data["table"] = object.name;
    if (object.kind !== "function") {
      const table = ["table", object.name];
      Object.assign(data["links"]!, {
        rows: this.link([table]),
        export: this.link([table, ...selectionParameters(c.url.searchParams)], "/export"),
      });
    }
    if (object.kind === "function" || c.query("view") === "structure") {
      data["structure"] = describeStructure(await view.structure(object));
      return;
    }
    const search = new URLSearchParams(c.url.searchParams);
    search.set("table", object.name);
    search.delete("imported");
    data["grid"] = await describeGrid(await this.source(object), this.page.path, search, refusal);
  }

  async #describeDiagram(): Promise<object> {
    const tables = (await this.view.objects()).filter(({ kind }) => kind === "table");
    const structures = new Map<string, Structure>();
    for (const table of tables.slice(0, MAX_OBJECTS)) {
      structures.set(table.name, await this.view.structure(table));
    }
    return describeDiagram(structures, (table) => this.link([["table", table]]));
  }

  /** Describes as much of the database as can be read. */
  async describe(refusal?: Refusal): Promise<Data> {
    const { view, c } = this;
    const titles = ["Tables", "Diagram", "Import", ...view.reports ? ["Sessions", "Live"] : []];
    const { extraView } = this.page;
    if (extraView) titles.push(extraView.title);
    const tab = titles.map((title) => title.toLowerCase()).find((id) => id === c.query("view")) ??
      "tables";
    const imported = /^\d+$/.exec(c.query("imported", ""))?.[0];
    const data: Data = {
      command: view.command,
      is: { [tab]: true },
      done: imported && `Imported ${imported} ${imported === "1" ? "row" : "rows"}.`,
      tabs: titles.map((title) => (
        {
          title,
          link: this.link([["view", title.toLowerCase()]]),
          current: title.toLowerCase() === tab,
        }
      )),
      links: {
        here: this.page.path + c.url.search,
        complete: this.link([], "/complete"),
        upload: this.link([["view", "import"]], "/upload"),
        import: this.link([["view", "import"]], "/import"),
        interrupt: this.link([], "/interrupt"),
      },
    };
    try {
      const names = await view.databases?.();
      data["databases"] = names?.map((name) => ({
        name,
        link: `${this.page.path}?${new URLSearchParams({ database: name, view: tab })}`,
        current: name === view.database,
      }));
      if (names?.includes(view.database!) === false) {
        return { ...data, problem: `There is no database ${view.database}.` };
      }
      if (tab === extraView?.title.toLowerCase()) data["extra"] = await extraView.describe(c);
      if (tab === "diagram") data["diagram"] = await this.#describeDiagram();
      if (tab === "tables") await this.#describeTables(data, refusal);
    } catch (error) {
      data["problem"] = describeError(error);
    }
    // A table that cannot be read is probably locked, so the page then shows by whom.
    const isStuck = "problem" in data || (data["grid"] as Data | undefined)?.["isUnread"];
    if (tab === "sessions" || isStuck) {
      data["reports"] = (await view.reports?.())?.map((one) => ({ ...one, ...cellsOf(one) }));
    }
    return data;
  }
}

/** The page of the database that `current` gives, which is undefined while it is closed. */
export function databasePage(
  page: PageDescription,
  current: (database: string | undefined) => DatabaseView | undefined,
): ConsolePage {
  const mount = (console: ConsoleMount): void => {
    console.template(`${TEMPLATE}{{with .extra}}${page.extraView?.template ?? ""}{{end}}`);
    const options = {
      scripts: [serveModule(console, "database")],
      styles: [console.asset("orm.css", STYLE)],
    };
    const fixed = { ...page, activity: undefined, seconds: TIMEOUT_MS / 1_000 };
    const visitOf = (c: Context): Visit | undefined => {
      const view = current(c.query("database") || undefined);
      return view && new Visit(page, view, c);
    };
    const show = async (c: Context, more: object, refusal?: Refusal): Promise<Response> => {
      const data = await visitOf(c)?.describe(refusal) ?? { problem: "The database is not open." };
      return console.render(c, { ...fixed, ...data, ...more }, options);
    };
    /** Makes a handler that needs the database. */
    const whileOpen =
      (respond: (visit: Visit) => Promise<Response>) => (c: Context): Promise<Response> => {
        const visit = visitOf(c);
        return visit ? respond(visit) : show(c, {});
      };
    console.get("/", (c) => show(c, {}));
    mountGrid(
      console,
      page.path,
      (c) => visitOf(c)!.source(),
      (c, refusal) => show(c, {}, refusal),
    );
    page.extraView?.mount?.(console, show);
    if (page.activity) mountLive(console, page.activity);
    console.get(
      "/export",
      whileOpen(async (visit) => {
        const { view, c } = visit;
        const format = c.query("format", "");
        const object = (await view.databases?.())?.includes(view.database!) !== false &&
          await visit.chosen();
        if (!object || object.kind === "function" || !isExportFormat(format)) {
          return c.text("There is no such table, or it cannot be written so.\n", 404);
        }

        const source = await visit.source(object);
        const selection = selectionOf(source, c.url.searchParams);
        // A filter that the database refuses must not leave an empty file.
        try {
          await source.read({ ...selection, offset: 0, limit: 0 });
        } catch (error) {
          return c.text(`${describeError(error)}\n`, 400);
        }
        const names = source.columns.map(({ name }) => name);
        return exportRows(object.name, format, names, source.scan(selection));
      }),
    );
    console.post(
      "/",
      whileOpen(async ({ view, c }) => {
        const form = await c.req.formData();
        const statement = String(form.get("statement") ?? "").replaceAll("\r\n", "\n");
        if (statement.trim() === "") return await show(c, { statement });
        const start = systemClock.monotonic();
        const outcome = await act(view, statement, String(form.get("do")));
        const took = `${Math.round(systemClock.monotonic() - start)} ms`;
        return outcome instanceof Response
          ? outcome
          : await show(c, { statement, took, ...outcome });
      }),
    );
    console.post(
      "/complete",
      whileOpen(async ({ view, c }) => c.json(await complete(view, await c.req.text()))),
    );
    console.post(
      "/interrupt",
      whileOpen(async (visit) => {
        const form = await visit.c.req.formData();
        await visit.view.interrupt?.(
          Number(form.get("end") ?? form.get("cancel")) | 0,
          form.has("end"),
        );
        return visit.c.redirect(visit.link([["view", "sessions"]]), 303);
      }),
    );
    /** Only the latest upload is kept, until it is imported. */
    let upload: Upload | undefined;
    const importFile = whileOpen(async (visit) => {
      const { view, c } = visit;
      const form = await c.req.formData();
      const file = form.get("file");
      if (file instanceof File) {
        upload = { token: crypto.randomUUID(), name: file.name, bytes: await file.bytes() };
        form.set(
          "target",
          file.name.replace(/\.\w+$/, "").toLowerCase().replace(/[^\p{L}\p{N}]+/gu, "_"),
        );
      } else if (upload === undefined || form.get("upload") !== upload.token) {
        return await show(c, { problem: "The file is no longer here. Choose it again." });
      }
      const target = String(form.get("target"));
      const findTables = async () => (await view.objects()).filter(({ kind }) => kind === "table");
      const isTarget = ({ name, sql }: DatabaseObject) =>
        name === target || sql === quoteName(target);
      const tables = await findTables();
      const table = tables.find(isTarget);
      const structure = table && await view.structure(table);
      const outcome = await importOrPreview(view, upload, form, {
        sql: table?.sql ?? quoteName(target),
        structure,
      });
      if (typeof outcome !== "number") {
        return await show(c, {
          upload: { ...outcome, target, tables: tables.map(({ name }) => name) },
        });
      }
      upload = undefined;
      const name = (await findTables()).find(isTarget)?.name ?? target;
      return c.redirect(visit.link([["table", name], ["imported", `${outcome}`]]), 303);
    });
    console.post("/upload", importFile, { maxBodyBytes: MAX_UPLOAD_BYTES });
    console.post("/import", importFile);
  };
  return { ...page, mount };
}
