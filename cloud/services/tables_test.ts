// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { tableSource } from "../console/database_view.ts";
import { consoleOf, DIALECTS } from "./_test_imports.ts";

const ROWS = 250;
const PAGE = 25;

function sourceOf(db, name, kind = "table") {
  return tableSource(db.view, { name, sql: name, kind }, () => "");
}

for (const dialect of DIALECTS) {
  ifAllowed.test(`the pages of ${dialect} have each row once, whatever the order`, async () => {
    await using db = await consoleOf(dialect);
    await db.run(
      "CREATE TABLE keyed (id int PRIMARY KEY, kind int, extra json)",
      `INSERT INTO keyed WITH RECURSIVE c (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < ${ROWS})
       SELECT n, n % 3, '{}' FROM c`,
      "CREATE TABLE loose AS SELECT * FROM keyed",
      "CREATE VIEW sorted AS SELECT * FROM keyed ORDER BY kind",
    );
    const cases = [["keyed", "table", "kind"], ["loose", "table", "kind"], ["loose", "table"]];
    // SQLite's views are read from its file.
    if (dialect === "postgres") cases.push(["sorted", "view", "kind"], ["sorted", "view"]);

    for (const [name, kind, sort] of cases) {
      const source = await sourceOf(db, name, kind);
      const ids = new Set();
      for (let offset = 0; offset < ROWS; offset += PAGE) {
        const rows = await source.read({ filters: [], sort, offset, limit: PAGE });
        for (const { cells } of rows) ids.add(cells[0]);
      }
      assertEquals(ids.size, ROWS, `${name} by ${sort}`);
    }
  });

  ifAllowed.test(`an import into ${dialect} takes the header from the chosen line`, async () => {
    await using db = await consoleOf(dialect);
    const text = "Sales 2024;;;;As of 01.03.2024\nName;Amount;Town;No;Country\nAda;5;Ulm;1;DE\n";
    assertMatch(
      (await db.import("t", text, { do: "preview" })).notes.join(),
      /choose it as "Header"/,
    );
    assertEquals(await db.import("t", text, { header: "line 2" }), 1);
    assertEquals(await db.download("t"), "Name,Amount,Town,No,Country\r\nAda,5,Ulm,1,DE\r\n");
  });

  ifAllowed.test(`an import into ${dialect} numbers equal names`, async () => {
    await using db = await consoleOf(dialect);
    assertEquals(await db.import("t", "Title\nn,zip,n\n1,01234,a\n2,5,b\n"), 2);
    assertEquals(await db.download("t"), "n,zip,n_2\r\n1,01234,a\r\n2,5,b\r\n");
  });
}

ifAllowed.test("an import into PostgreSQL takes a schema, and refuses a name that would be cut", async () => {
  await using db = await consoleOf("postgres");
  await db.run("CREATE SCHEMA sales");
  assertEquals(await db.import("sales.people", "name\nAda\n"), 1);
  assertEquals(await db.rows("TABLE sales.people"), [["Ada"]]);
  assertMatch((await db.import("n".repeat(70), "name\nAda\n")).problem, /at most 63 bytes/);
});

ifAllowed.test("PostgreSQL's cells and filters refuse a date that has two readings", async () => {
  await using db = await consoleOf("postgres");
  await db.run("CREATE TABLE t (day date, at timestamptz, note text)");
  const source = await sourceOf(db, "t");
  for (const column of ["day", "at"]) {
    for (const value of ["05.03.2024", "5/3/24", "05-03-2024 10:00", "5. 3. 2024"]) {
      const filters = [{ column, operator: "=", value }];
      await assertRejects(
        async () => await source.write(undefined, new Map([[column, value]])),
        Error,
        "YYYY-MM-DD",
      );
      await assertRejects(() => source.read({ filters, offset: 0, limit: 1 }), Error, "YYYY-MM-DD");
    }
  }

  const values = { day: "5 March 2024", at: "2024-03-05 10:00:00-03", note: "05.03.2024" };
  await source.write(undefined, new Map(Object.entries(values)));
  assertEquals(
    await db.download("t"),
    "day,at,note\r\n2024-03-05,2024-03-05 13:00:00+00,05.03.2024\r\n",
  );
});
