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
    assertEquals(await db.download("t"), "id,Name,Amount,Town,No,Country\r\n1,Ada,5,Ulm,1,DE\r\n");
  });

  ifAllowed.test(`an import into ${dialect} numbers equal names`, async () => {
    await using db = await consoleOf(dialect);
    assertEquals(await db.import("t", "Title\nn,zip,n\n1,01234,a\n2,5,b\n"), 2);
    assertEquals(await db.download("t"), "id,n,zip,n_2\r\n1,1,01234,a\r\n2,2,5,b\r\n");
  });
}

ifAllowed.test("a cell of PostgreSQL takes infinity, and a type that is named like a number", async () => {
  await using db = await consoleOf("postgres");
  await db.run("CREATE TYPE realm AS ENUM ('north')", "CREATE TABLE t (size real, place realm)");
  const source = await sourceOf(db, "t");
  await source.write(undefined, new Map([["size", "Infinity"], ["place", "north"]]));
  assertEquals(await db.download("t"), "size,place\r\nInfinity,north\r\n");
});

ifAllowed.test("an import names the place of a number that needs a decimal mark", async () => {
  await using db = await consoleOf("postgres");
  const { problem } = await db.import("t", "price;count\n-12,5;25\n1.234,56;1.000\n");
  assertMatch(problem, /^"1.000" can be .* in line 3, column "?count"?\. Choose "Decimal mark"/);
});

ifAllowed.test("an import into PostgreSQL takes a schema, and refuses a name that would be cut", async () => {
  await using db = await consoleOf("postgres");
  await db.run("CREATE SCHEMA sales");
  assertEquals(await db.import("sales.people", "name\nAda\n"), 1);
  assertEquals(await db.rows("SELECT name FROM sales.people"), [["Ada"]]);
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

for (const dialect of DIALECTS) {
  ifAllowed.test(`an import into ${dialect} gives a new table a key`, async () => {
    await using db = await consoleOf(dialect);
    const cases = [
      { name: "plain", text: "n\na\na\n", key: "id" },
      { name: "own", text: "ID,n\n7,a\n3,a\n", key: "ID" },
      { name: "repeated", text: "id,n\n7,a\n7,a\n", key: "row_id" },
    ];
    for (const { name, text, key } of cases) {
      assertEquals(await db.import(name, text), 2);
      assertEquals((await db.view.structure({ name, sql: name, kind: "table" })).primaryKey, [key]);
    }

    assertEquals(await db.import("plain", "b\n", { header: "false" }), 1);
    assertEquals(await db.download("plain"), "id,n\r\n1,a\r\n2,a\r\n3,b\r\n");
  });

  ifAllowed.test(`a preview for ${dialect} shows what will be stored`, async () => {
    await using db = await consoleOf(dialect);
    await db.run("CREATE TABLE t (price numeric(10, 2), ok boolean, day date)");
    const text = "price,ok,day\n1.555,yes,14/03/2024\n1.50,no,01/04/2024\n";
    const { rows } = await db.import("t", text, { do: "preview" });
    await db.import("t", text);
    const stored = (await db.rows("SELECT * FROM t")).map((row) => row.map(String));
    assertEquals(rows.map((row) => row.map((cell) => cell.text)), stored);
    assertEquals(stored[0][0], dialect === "postgres" ? "1.56" : "1.555");
    assertEquals(stored[1][2], "2024-04-01");

    const { notes } = await db.import("u", "a;b;c\n1.234,50 €;12,5%;x\n", { do: "preview" });
    assertEquals(notes.map((note) => /"(\w)" is text.* a unit/.exec(note)?.[1]), ["a", "b"]);
  });

  ifAllowed.test(`a cell of ${dialect} refuses what is not a number or a date`, async () => {
    await using db = await consoleOf(dialect);
    await db.run("CREATE TABLE t (price numeric, count bigint, size real, day date, cost money)");
    const source = await sourceOf(db, "t");
    const write = (values) => source.write(undefined, new Map(Object.entries(values)));
    const refused = [
      { price: "12,5" },
      { price: "" },
      { count: "1.5" },
      { count: "89490200001234567891" },
      { size: "12,5" },
      { day: "05.03.2024" },
      { day: "2024-02-30" },
      ...dialect === "postgres" ? [{ cost: "12,5" }] : [],
    ];
    for (const values of refused) await assertRejects(() => write(values), Error);
    const advice = '"2000,5" is not a number in the form 1234.5.';
    await assertRejects(() => write({ count: "2000,5" }), Error, advice);
    await assertRejects(() => write({ count: "1.5" }), Error, '"1.5" is not a whole number.');
    const filters = [{ column: "price", operator: ">", value: "2000,5" }];
    await assertRejects(() => source.read({ filters, offset: 0, limit: 1 }), Error, advice);

    await write({ price: "12.5", count: "-3", size: "1e3", day: "2024-03-05" });
    assertEquals(
      await db.download("t"),
      "price,count,size,day,cost\r\n12.5,-3,1000,2024-03-05,\r\n",
    );
  });

  ifAllowed.test(`a filter of ${dialect} ignores the case of any letter, and JSON sorts`, async () => {
    await using db = await consoleOf(dialect);
    await db.run(
      "CREATE TABLE t (name text, extra json)",
      `INSERT INTO t VALUES ('Köln', '[3]'), ('Øystein', '[1]'), ('a*[%]?', '[2]')`,
    );
    const source = await sourceOf(db, "t");
    const read = async (query) =>
      (await source.read({ filters: [], offset: 0, limit: 9, ...query })).map(({ cells }) =>
        cells[0]
      );
    const cases = [
      { operator: "contains", value: "KÖLN", found: ["Köln"] },
      { operator: "starts with", value: "øystein", found: ["Øystein"] },
      { operator: "starts with", value: "stein", found: [] },
      ...[..."*[%]?"].map((value) => ({ operator: "contains", value, found: ["a*[%]?"] })),
    ];
    for (const { found, ...filter } of cases) {
      assertEquals(await read({ filters: [{ column: "name", ...filter }] }), found, filter.value);
    }
    assertEquals(await read({ sort: "extra" }), ["Øystein", "a*[%]?", "Köln"]);
  });
}
