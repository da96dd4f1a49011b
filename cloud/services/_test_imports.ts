// @ts-nocheck: tests need no type annotations
import { Engine } from "../../servers/postgres/mod.ts";
import { sqlite } from "../../orm/mod.ts";
import { importOrPreview } from "../console/csv_import.ts";
import { tableSource } from "../console/database_view.ts";
import { exportRows } from "../console/export_rows.ts";
import { EngineView } from "./postgres/page.ts";
import { viewOf } from "./sqlite/page.ts";

export const DIALECTS = ["postgres", "sqlite"];

/** An empty database, with the console's download and import. */
export async function consoleOf(dialect) {
  const db = dialect === "postgres" ? await Engine.open() : sqlite(":memory:");
  const view = dialect === "postgres"
    ? new EngineView(db, "postgres", "")
    : viewOf({ db, path: ":memory:" });
  const tableOf = (name) => ({ name, sql: name, kind: "table" });

  return {
    view,
    run: (...statements) => view.write(statements),
    rows: async (query) => (await view.read(tableOf(""), query)).rows,
    async download(name) {
      const source = await tableSource(view, tableOf(name), () => "");
      const names = source.columns.map((column) => column.name);
      return await (await exportRows(name, "csv", names, source.scan({ filters: [] }))).text();
    },
    /** Returns the number of rows, or else the page's data. */
    async import(name, text, choices = {}) {
      const exists = (await view.objects()).some((object) => object.name === name);
      const structure = exists ? await view.structure(tableOf(name)) : undefined;
      const form = new FormData();
      for (const pair of Object.entries({ do: "import", ...choices })) form.set(...pair);
      const upload = { token: "", name: "a.csv", bytes: new TextEncoder().encode(text) };
      return await importOrPreview(view, upload, form, { name, sql: structure && name, structure });
    },
    [Symbol.asyncDispose]: () => db.close(),
  };
}
