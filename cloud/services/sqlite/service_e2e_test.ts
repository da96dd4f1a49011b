import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { sql, sqlite } from "../../../orm/mod.ts";
import { ormService } from "./service.ts";
import { Stack } from "../../stack/stack.ts";
import { webConsole } from "../console/service.ts";

ifAllowed.test("The database service keeps its data, and has a page with tables, rows and statements", async () => {
  const dataDir = await Deno.makeTempDir();
  try {
    for (const round of [1, 2]) {
      const orm = ormService();
      await using stack = new Stack([orm, webConsole({ port: 0 })], { dataDir });
      await stack.start();
      assertEquals(orm.state, "running");
      assertEquals(orm.endpoints[0]!.url, `sqlite:${dataDir}/orm/stack.db`);
      const { url } = stack.services[1]!.endpoints[0]!;
      const page = async (query = "") => await (await fetch(`${url}orm${query}`)).text();
      const post = async (statement: string, what = "run") => {
        const body = new URLSearchParams({ statement, do: what });
        return await (await fetch(`${url}orm`, { method: "POST", body })).text();
      };
      if (round === 1) {
        assertStringIncludes(await page(), "Nina Simone");
        assertStringIncludes(await page("?table=albums"), "Computerwelt");
        assertStringIncludes(await page("?table=nowhere"), "There is no table nowhere");
        const made = await post('CREATE TABLE "<b>\'x" (a)');
        assertStringIncludes(made, "Done: 0 rows changed.");
        assert(!made.includes("<b>'x"));
        const filled = await post(
          `INSERT INTO "<b>'x" SELECT value FROM (WITH RECURSIVE c (value) AS
            (SELECT 1 UNION ALL SELECT value + 1 FROM c WHERE value < 60) SELECT value FROM c)`,
        );
        assertStringIncludes(filled, "Done: 60 rows changed.");
      } else {
        const last = await page(`?table=${encodeURIComponent("<b>'x")}&page=3`);
        assertStringIncludes(last, "rows 51 to 60");
        assertStringIncludes(last, "page=2");
        const many = await post('SELECT a, NULL AS n FROM "<b>\'x", artists');
        assertStringIncludes(many, "The first 200 rows; there are more.");
        assertStringIncludes(many, "NULL");
        const plan = await post("SELECT * FROM albums WHERE artist_id = 1", "explain");
        assertStringIncludes(plan, "SEARCH albums USING INDEX albums_artist_id_index");
        assertStringIncludes(await post("SELEC 1"), "(syntax)");
        assertStringIncludes(await post("SELECT 1; DROP TABLE artists"), "one statement at a time");
        assertStringIncludes(await post("DROP TABLE albums"), "Done");
      }
    }
    await using db = sqlite(`${dataDir}/orm/stack.db`);
    assertEquals(await db.query(sql`SELECT count(*) AS n FROM artists`), [{ n: 4 }]);
  } finally {
    await Deno.remove(dataDir, { recursive: true });
  }
});

ifAllowed.test("The database's page shows structure, and writes rows as CSV and JSON", async () => {
  const dataDir = await Deno.makeTempDir();
  const stack = new Stack([ormService(), webConsole({ port: 0 })], { dataDir });
  await stack.start();
  const url = `${stack.services[1]!.endpoints[0]!.url}orm`;
  const get = async (query: string) => await (await fetch(url + query)).text();
  const post = async (statement: string, what: string): Promise<Response> => {
    const body = new URLSearchParams({ statement, do: what });
    return await fetch(url, { method: "POST", body });
  };
  const structure = await get("?table=albums&view=structure");
  assertStringIncludes(structure, "→ artists.id");
  assertStringIncludes(structure, "CREATE INDEX &#34;albums_artist_id_index&#34;");

  const statement = `CREATE TABLE odd (a, "b,c" TEXT PRIMARY KEY) WITHOUT ROWID`;
  await (await post(statement, "run")).body?.cancel();
  const values = `INSERT INTO odd SELECT value, value || '"x' || char(10) FROM
    (WITH RECURSIVE c (value) AS (SELECT 1 UNION ALL SELECT value + 1 FROM c WHERE value < 1200)
    SELECT value FROM c)`;
  await (await post(values, "run")).body?.cancel();
  const csv = await get("/export?table=odd&format=csv");
  assertStringIncludes(csv, 'a,"b,c"\r\n1,"1""x\n"\r\n');
  assertEquals(csv.split("\r\n").length, 1_202);
  const json = JSON.parse(await get("/export?table=odd&format=json"));
  assertEquals([json.length, new Set(json.map(({ a }: { a: number }) => a)).size], [1_200, 1_200]);
  assertEquals(JSON.parse(await get("/export?table=artists&format=json"))[0], {
    id: 1,
    name: "Nina Simone",
  });
  assertStringIncludes(await get("/export?table=none&format=csv"), "There is no such table");

  assertEquals(
    await get("/export?table=artists&format=csv&where=id&is=%3C&value=3&sort=id&desc="),
    "id,name\r\n2,Kraftwerk\r\n1,Nina Simone\r\n",
  );

  await (await post("CREATE TABLE pairs (a, b, UNIQUE (a, b))", "run")).body?.cancel();
  assertStringIncludes(await get("?table=pairs&view=structure"), "<td>unique (a, b)<");
  for (const text of ["BEGIN", "PRAGMA foreign_keys = OFF", "CREATE TEMP TABLE t (a)"]) {
    assertStringIncludes(await (await post(text, "run")).text(), "Nothing was run", text);
  }
  assertStringIncludes(await (await post("PRAGMA table_info(pairs)", "run")).text(), "2 rows.");

  const answer = await post("SELECT name, NULL AS n FROM artists WHERE id = 2", "csv");
  assertEquals(answer.headers.get("content-disposition"), 'attachment; filename="answer.csv"');
  assertEquals(await answer.text(), "name,n\r\nKraftwerk,\r\n");
  const typed = await post("SELECT 1 id, 2.5 id, '3' id_2, x'ff' b, 9007199254740993 big", "json");
  assertEquals(await typed.json(), [{
    id: 1,
    id_3: 2.5,
    id_2: "3",
    b: "ff",
    big: "9007199254740993",
  }]);
  const long = await post("SELECT zeroblob(2000000)", "csv");
  assertStringIncludes(await long.text(), "too long for a download");
  assertStringIncludes(await (await post("DELETE FROM artists", "csv")).text(), 'id="error"');
  assertEquals(
    await get("/export?table=artists&format=csv").then((text) => text.length > 20),
    true,
  );
  await stack.stop();
  await Deno.remove(dataDir, { recursive: true });
});
