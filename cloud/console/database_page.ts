/** A page for a database: an editor for statements, its tables in the grid, a diagram, imports and sessions. */
import type { Activity } from "../../servers/common/activity.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { systemClock } from "../../_internal/time.ts";
import type { Context } from "../../web/mod.ts";
import type { ConsoleMount, ConsolePage } from "../stack/service.ts";
import { importOrPreview, MAX_UPLOAD_BYTES, type Upload } from "./csv_import.ts";
import { findTable } from "./_table_names.ts";
import { STYLE, templateWith } from "./_database_assets.ts";
import {
  createTable,
  describeDraft,
  firstDraft,
  readDraft,
  withSpareColumns,
} from "./_new_table.ts";
import { describeDiagram } from "./_schema_diagram.ts";
import { changeColumn, describeColumnForm } from "./_column_form.ts";
import { complete } from "./_completion.ts";
import { describeError, isDatabaseError, runAlone, runInSession } from "./_statement_runs.ts";
import { formatDuration } from "./format.ts";
import { SessionError, TabSessions } from "./tab_sessions.ts";
import {
  catalogSource,
  type DatabaseObject,
  type DatabaseView,
  type SqlSession,
  type Structure,
  type TableSource,
  tableSource,
} from "./database_view.ts";
import { exportRows, isExportFormat } from "./export_rows.ts";
import {
  cellsOf,
  describeGrid,
  type GridSource,
  mountGrid,
  type Refusal,
  selectionOf,
  selectionParameters,
} from "./grid.ts";
import { checkSeen, markOf } from "./marks.ts";
import { mountLive } from "./live_view.ts";
import { RowPlaces } from "./row_places.ts";
import { serveModule } from "./assets.ts";

/** The most tables that the diagram draws, and objects of a kind that the page lists. */
const MAX_DRAWN = 200;
const MAX_LISTED = 2_000;
/** The room for the boundaries and headers around a file. */
const FORM_OVERHEAD_BYTES = 4_096;
/** The files that wait in previews, each in its own tab. */
const MAX_KEPT_UPLOADS = 5;
const NOT_OPEN = "The database is not open.";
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
  /** A sentence on the sessions of the editor. */
  readonly hint: string;
  /** For a server: what its clients send. */
  readonly activity?: () => Activity | undefined;
  readonly extraView?: ExtraView | undefined;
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

/** Marks a session's row by its ID, role and database. To cancel, the statement counts too. */
function markOfSession(row: readonly unknown[] | undefined, ends: boolean): string {
  return markOf(row && [...row.slice(0, 3), ends ? "" : row.at(-1)]);
}

/** One request to the page. */
class Visit {
  /** @param places Those of each table that has been shown, by database and name. */
  constructor(
    readonly page: PageDescription,
    readonly view: DatabaseView,
    readonly c: Context,
    readonly places: Map<string, RowPlaces>,
  ) {}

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

    const name = JSON.stringify([this.view.database, object.sql]);
    if (!this.places.has(name)) this.places.set(name, new RowPlaces());
    return await tableSource(
      this.view,
      object,
      (table, rest, route) => this.link([["table", table], ...rest], route),
      this.places.get(name),
    );
  }

  /** Returns the list of the catalog that the URL names, or else the first. */
  #listSource(): GridSource {
    const lists = this.view.catalog!;
    const list = lists.find(({ title }) => title.toLowerCase() === this.c.query("list"));
    const linkTo = (name: string) => this.link([["table", name], ["view", "structure"]]);
    return catalogSource(this.view, list ?? lists[0]!, linkTo);
  }

  /** Returns the source of the grid that the URL shows. */
  async gridSource(): Promise<GridSource> {
    const isCatalog = this.view.catalog !== undefined && this.c.query("view") === "catalog";
    return isCatalog ? this.#listSource() : await this.source();
  }

  async #describeCatalog(): Promise<Data> {
    const source = this.#listSource();
    return {
      lists: this.view.catalog!.map(({ title }) => ({
        title,
        link: this.link([["view", "catalog"], ["list", title.toLowerCase()]]),
        current: title === source.name,
      })),
      grid: await describeGrid(source, this.page.path, this.c.url.searchParams),
    };
  }

  /** Returns the links to the forms of a table's columns, and the form that the URL asks for. */
  #describeColumnForms(table: string, structure: Structure, refusal: Refusal | undefined): Data {
    const linkTo = (column: string, route = "") =>
      this.link([["table", table], ["view", "structure"], ["column", column]], route);
    const chosen = this.c.query("column");
    return {
      addColumn: linkTo(""),
      columnLinks: structure.columns.map(({ name }) => linkTo(name)),
      columnForm: chosen !== undefined && {
        ...describeColumnForm(this.view, structure, chosen, refusal?.sent),
        action: linkTo(chosen, "/column"),
        problem: refusal?.message,
      },
    };
  }

  async #describeTables(data: Data, refusal: Refusal | undefined): Promise<void> {
    const { view, c } = this;
    const all = await view.objects();
    const isCreating = c.url.pathname.endsWith("/create");
    const object = isCreating ? undefined : await this.chosen(all);
    if (isCreating) data["draft"] = describeDraft(view, firstDraft(view), all);
    data["groups"] = Object.entries(GROUPS).flatMap(([kind, title]) => {
      const own = all.filter((object) => object.kind === kind);
      const objects = own.slice(0, MAX_LISTED).map(({ name }) => (
        { name, link: this.link([["table", name]]), current: name === object?.name }
      ));
      const count = own.length > MAX_LISTED ? `${MAX_LISTED} of ${own.length}` : own.length;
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
      const structure = await view.structure(object);
      data["structure"] = describeStructure(structure);
      data["sections"] = object.kind === "function" ? [] : await view.sections(object);
      if (object.kind === "table") {
        Object.assign(data, this.#describeColumnForms(object.name, structure, refusal));
      }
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
    for (const table of tables.slice(0, MAX_DRAWN)) {
      structures.set(table.name, await this.view.structure(table));
    }
    return describeDiagram(structures, (table) => this.link([["table", table]]));
  }

  /** Describes as much of the database as can be read. */
  async describe(wanted: string | undefined, refusal?: Refusal): Promise<Data> {
    const { view, c } = this;
    const titles = [
      "Tables",
      "SQL",
      "Diagram",
      ...view.catalog ? ["Catalog"] : [],
      "Import",
      ...view.reports ? ["Sessions", "Live"] : [],
    ];
    const { extraView } = this.page;
    if (extraView) titles.push(extraView.title);
    const tab = titles.map((title) => title.toLowerCase()).find((id) => id === wanted) ??
      "tables";
    const imported = /^\d+$/.exec(c.query("imported", ""))?.[0];
    const data: Data = {
      command: view.command,
      tab,
      is: { [tab]: true },
      done: imported
        ? `Imported ${imported} ${imported === "1" ? "row" : "rows"}.`
        : c.query("done"),
      tabs: titles.map((title) => (
        {
          title,
          link: this.link([["view", title.toLowerCase()]]),
          current: title.toLowerCase() === tab,
        }
      )),
      links: {
        here: this.page.path + c.url.search,
        sql: this.link([["view", "sql"]]),
        create: this.link([], "/create"),
        session: this.link([], "/session"),
        complete: this.link([], "/complete"),
        upload: this.link([["view", "import"]], "/upload"),
        import: this.link([["view", "import"]], "/import"),
      },
    };
    try {
      const names = await view.databases?.();
      data["databases"] = names?.map((name) => ({ name, current: name === view.database }));
      if (names?.includes(view.database!) === false) {
        return { ...data, problem: `There is no database ${view.database}.` };
      }
      if (tab === extraView?.title.toLowerCase()) data["extra"] = await extraView.describe(c);
      if (tab === "diagram") data["diagram"] = await this.#describeDiagram();
      if (tab === "catalog") Object.assign(data, await this.#describeCatalog());
      if (tab === "tables") await this.#describeTables(data, refusal);
    } catch (error) {
      data["problem"] = describeError(error);
    }
    // A table that cannot be read is probably locked, so the page then shows by whom.
    const isStuck = "problem" in data || (data["grid"] as Data | undefined)?.["isUnread"];
    if (tab === "sessions" || isStuck) {
      data["reports"] = (await view.reports?.())?.map((report) => ({
        ...report,
        ...cellsOf(report),
        actions: report.rows.map((row) => ({
          cancel: this.link(
            [["view", "sessions"], ["seen", markOfSession(row, false)]],
            "/interrupt",
          ),
          end: this.link([["view", "sessions"], ["seen", markOfSession(row, true)]], "/interrupt"),
        })),
      }));
    }
    return data;
  }
}

/** Returns why a form was refused, by the database or by the console. */
function describeRefusal(error: unknown): string {
  return isDatabaseError(error) ? describeError(error) : messageOf(error);
}

/** Creates a table, or shows its form again: with more columns, or with what is wrong. */
async function takeDraft(
  visit: Visit,
  show: (c: Context, more: object) => Promise<Response>,
): Promise<Response> {
  const { view, c } = visit;
  const form = await c.lazyReq.formData();
  const draft = readDraft(form);
  const all = await view.objects();
  if (form.get("do") === "more") {
    return await show(c, { draft: describeDraft(view, withSpareColumns(draft), all) });
  }

  try {
    return c.redirect(visit.link([["table", await createTable(view, draft)]]), 303);
  } catch (error) {
    const problem = describeRefusal(error);
    return await show(c, { draft: { ...describeDraft(view, draft, all), problem } });
  }
}

/** Changes a column, or shows its form again with what is wrong. */
async function takeColumn(
  visit: Visit,
  show: (c: Context, more: object, refusal: Refusal) => Promise<Response>,
): Promise<Response> {
  const { view, c } = visit;
  const sent = await c.lazyReq.formData();
  try {
    const table = c.query("table") ? await visit.chosen() : undefined;
    if (table?.kind !== "table") throw new Error("There is no such table.");
    await changeColumn(view, table, c.query("column", ""), sent);
    return c.redirect(visit.link([["table", table.name], ["view", "structure"]]), 303);
  } catch (error) {
    return await show(c, {}, { sent, message: describeRefusal(error) });
  }
}

/** The page of the database that `current` gives, which is undefined while it is closed. */
export function databasePage(
  description: PageDescription,
  current: (database: string | undefined) => DatabaseView | undefined,
): ConsolePage {
  const mount = (console: ConsoleMount): void => {
    const page = { ...description, path: console.path };
    const { title, path, example, hint } = page;
    console.template(templateWith(page.extraView?.template ?? ""));
    const styles = [console.asset("orm.css", STYLE)];
    const scripts = [serveModule(console, "database")];
    const sessions = new TabSessions<SqlSession>();
    const places = new Map<string, RowPlaces>();
    const visitOf = (c: Context): Visit | undefined => {
      const view = current(c.query("database") || undefined);
      return view && new Visit(page, view, c, places);
    };
    const show = async (c: Context, more: object, refusal?: Refusal): Promise<Response> => {
      const view = "statement" in more ? "sql" : c.query("view");
      const data = await visitOf(c)?.describe(view, refusal) ?? { problem: NOT_OPEN };
      return console.render(c, { title, path, example, hint, ...data, ...more }, {
        styles,
        scripts,
      });
    };
    /** Makes a handler that needs the database. */
    const whileOpen =
      (respond: (visit: Visit) => Promise<Response>) => (c: Context): Promise<Response> => {
        const visit = visitOf(c);
        return visit ? respond(visit) : show(c, {});
      };
    console.get("/", (c) => show(c, {}));
    console.get("/create", (c) => show(c, {}));
    console.post("/create", whileOpen((visit) => takeDraft(visit, show)));
    console.post("/column", whileOpen((visit) => takeColumn(visit, show)));
    mountGrid(
      console,
      (c) => visitOf(c)?.gridSource() ?? Promise.reject(new Error(NOT_OPEN)),
      (c, refusal) => show(c, {}, refusal),
    );
    page.extraView?.mount?.(console, show);
    sessions.mount(
      console,
      (c) => visitOf(c)?.view.openSession() ?? Promise.reject(new Error(NOT_OPEN)),
    );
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
          return c.text(`${describeRefusal(error)}\n`, 400);
        }
        const names = source.columns.map(({ name }) => name);
        return await exportRows(object.name, format, names, source.scan(selection))
          .catch((error) => c.text(`${describeRefusal(error)}\n`, 400));
      }),
    );
    console.post(
      "/",
      whileOpen(async ({ view, c }) => {
        const form = await c.lazyReq.formData();
        const statement = String(form.get("statement") ?? "").replaceAll("\r\n", "\n");
        if (statement.trim() === "") return await show(c, { statement });
        const start = systemClock.monotonic();
        const request = {
          text: statement,
          action: String(form.get("do") ?? "run"),
          signal: c.lazyReq.signal,
        };
        const run = (session: SqlSession) => runInSession(session, view.dialect, request);
        const outcome = form.has("session")
          ? await sessions.use(String(form.get("session")), c.lazyReq.signal, run).catch((
            error,
          ) => (
            { error: error instanceof SessionError ? error.message : describeError(error) }
          ))
          : await runAlone(view, request);
        const took = formatDuration(systemClock.monotonic() - start);
        return outcome instanceof Response
          ? outcome
          : await show(c, { statement, took, ...outcome });
      }),
    );
    console.post(
      "/complete",
      whileOpen(async ({ view, c }) =>
        c.json(await complete(view, await c.lazyReq.text(), c.query("rest", "")))
      ),
    );
    console.post(
      "/interrupt",
      whileOpen(async (visit) => {
        const form = await visit.c.lazyReq.formData();
        const pid = Number(form.get("end") ?? form.get("cancel")) | 0;
        const sessions = (await visit.view.reports?.())?.find(({ hasActions }) => hasActions);
        const mark = markOfSession(sessions?.rows.find(([id]) => id === pid), form.has("end"));
        try {
          checkSeen(visit.c.query("seen"), mark, `Session ${pid}`);
        } catch (error) {
          return await show(visit.c, { problem: messageOf(error) });
        }

        await visit.view.interrupt?.(pid, form.has("end"));
        return visit.c.redirect(visit.link([["view", "sessions"]]), 303);
      }),
    );
    /** The latest uploads by their tokens, until they are imported. */
    const uploads = new Map<string, Upload>();
    const importFile = whileOpen(async (visit) => {
      const { view, c } = visit;
      const form = await c.lazyReq.formData();
      const file = form.get("file");
      const upload = file instanceof File
        ? { token: crypto.randomUUID(), name: file.name, bytes: await file.bytes() }
        : uploads.get(String(form.get("upload")));
      if (upload === undefined) {
        return await show(c, { problem: "The file is imported already, or no longer here." });
      }
      if (file instanceof File) {
        form.set(
          "target",
          file.name.replace(/\.\w+$/, "").toLowerCase().replace(/[^\p{L}\p{N}]+/gu, "_"),
        );
      }

      // It is taken out while it is read, so that a second request cannot import it too.
      uploads.delete(upload.token);
      const target = String(form.get("target"));
      const table = await findTable(view, target);
      const structure = table && await view.structure(table);
      const outcome = await importOrPreview(view, upload, form, {
        name: target,
        sql: table?.sql,
        structure,
      });
      if (typeof outcome !== "number") {
        uploads.set(upload.token, upload);
        if (uploads.size > MAX_KEPT_UPLOADS) uploads.delete(uploads.keys().next().value!);
        const tables = (await view.objects()).filter(({ kind }) => kind === "table");
        return await show(c, {
          upload: { ...outcome, target, tables: tables.map(({ name }) => name) },
        });
      }
      const name = (await findTable(view, target))?.name ?? target;
      return c.redirect(visit.link([["table", name], ["imported", `${outcome}`]]), 303);
    });
    console.post("/upload", importFile, { maxBodyBytes: MAX_UPLOAD_BYTES + FORM_OVERHEAD_BYTES });
    console.post("/import", importFile);
  };
  return { ...description, mount };
}
