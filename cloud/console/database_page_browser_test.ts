import { assertEquals, assertLess } from "@std/assert";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { webConsole } from "../services/console/service.ts";
import { fileHost } from "../services/files/service.ts";
import { sqlService } from "../services/postgres/service.ts";
import { redisService } from "../services/redis/service.ts";
import { ormService } from "../services/sqlite/service.ts";
import { Stack } from "../stack/stack.ts";
import { find, MARKUP, User } from "./_test_user.ts";

const executable = findChromium();
const SCHEMA = [
  `CREATE TABLE shops (id integer PRIMARY KEY, name text NOT NULL, note text)`,
  `CREATE TABLE sales (shop integer REFERENCES shops, price numeric, day date)`,
  `CREATE VIEW names AS SELECT name FROM shops`,
  `INSERT INTO shops WITH RECURSIVE c (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < 160)
   SELECT n, '<b id=markup>' || n, NULL FROM c`,
];
/** Player 3 goes only with his coach, the coaches form a circle, and player 4 stays. */
const CASCADES = [
  `CREATE TABLE players (id integer PRIMARY KEY, team integer REFERENCES "Teams" ON DELETE CASCADE,
   coach integer REFERENCES players ON DELETE CASCADE)`,
  `CREATE TABLE goals (player integer REFERENCES players ON DELETE SET NULL)`,
  `CREATE TABLE fines (player integer REFERENCES players (id))`,
  `INSERT INTO "Teams" (id) VALUES (1), (2)`,
  `INSERT INTO players VALUES (1, 1, 2), (2, 1, 1), (3, 2, 1), (4, 2, NULL)`,
  `INSERT INTO goals VALUES (3), (4)`,
  `INSERT INTO fines VALUES (2), (4)`,
];
const ENDLESS =
  "WITH RECURSIVE c (n) AS (SELECT 1 UNION ALL SELECT n FROM c) SELECT count(*) FROM c";
const CSV =
  "\ufeffSales in March\r\nShop;Price;Day\r\n7;1.234,5;01.03.2024\r\n8;2,5;02.03.2024\r\n";

ifAllowed.test("a day's work in the console (needs Chromium)", {
  ignore: executable === undefined,
  // Its many steps share one deadline. Each wait in them has its own.
  timeout: 20 * 60_000,
}, async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const port = 0;
  const [sql, redis] = [sqlService({ port }), redisService({ port })];
  const services = [sql, redis, ormService(), fileHost({ port }), webConsole({ port })];
  await cleanup.use(new Stack(services, { dataDir: cleanup.use(temporaryFolder()).path })).start();
  const { url } = services.at(-1)!.endpoints[0]!;
  const page = await cleanup.use(await Chromium.launch(executable!)).open(url, 1360, 850);
  const user = new User(page);
  const press = (selector: string) =>
    page.evaluate(
      `${find(selector)}.dispatchEvent(new MouseEvent("mousedown", { bubbles: true }))`,
    );
  const run = async (statement: string, action = "run") => {
    await user.fills({ "#statement": statement });
    await user.clicks(`[value=${action}]`);
    await page.waitFor(find("#results[aria-busy=false]"));
  };

  for (const path of ["sql", "orm"]) {
    await t.step(
      `/${path} creates a table, hides columns, and says what a deletion reaches`,
      async () => {
        await page.navigate(url + path);
        await user.follows("#create-table");
        await user.follows("[value=more]", { "[name=table]": "Teams", "[name=name1]": "id" });
        await user.follows("[value=create]");
        await user.sees("#error", /"?id"?/);
        await user.findsItTidy();
        await user.follows("[value=create]", {
          "[name=name1]": "",
          "[name=name6]": MARKUP,
          "[name=default6]": "'red'",
        });
        await user.sees("#rows-title", /Teams/);
        for (const statement of CASCADES) {
          const body = new URLSearchParams({ statement });
          await (await fetch(url + path, { method: "POST", body })).body?.cancel();
        }

        await user.follows("#tables [title*=Teams]");
        await user.clicks("#choose-columns");
        await user.clicks("#columns [value=id]");
        await user.follows("#columns button");
        await user.sees("#rows tbody tr", /^Openred$/);
        await user.follows("#rows td a");
        await user.sees("#referrals", /players \(team\) 2 rows/);

        await page.evaluate(`window.confirm = (text) => (window.asked = text, false);
        ${find("[value=delete]")}.click()`);
        await page.waitFor("window.asked");
        assertEquals((await page.evaluate("window.asked")).split("\n\n").slice(1), [
          "This also deletes 3 rows of players.",
          "This will fail because of references in 1 row of fines.",
          "This sets the reference to NULL in 1 row of goals.",
        ]);
        await user.follows("#referrals a");
        await user.sees("#extent", /^rows 1 to 2$/);
      },
    );

    await t.step(`/${path} sorts, filters, edits, imports and follows keys`, async () => {
      for (const statement of SCHEMA) {
        const body = new URLSearchParams({ statement });
        await (await fetch(url + path, { method: "POST", body })).body?.cancel();
      }
      await page.navigate(`${url}${path}?table=shops`);
      await user.sees("#extent", /^rows 1 to 100 of 160$/);
      // Cells are in the session's zone, so the page must not name the reader's.
      assertEquals(await page.evaluate(`${find("#zone")}.checkVisibility()`), false);
      const rowsInView = `[...rows.tBodies[0].rows].filter((row) =>
        row.getBoundingClientRect().bottom <= pager.getBoundingClientRect().top).length`;
      assertEquals(await page.evaluate(`${rowsInView} >= 18`), true);
      await user.follows("#rows th a");
      await user.follows("#rows th a");
      await user.follows("#next");
      await user.sees("#rows tbody tr", /^Open60</);
      await user.follows("#filter button", {
        "[name=where]": "name",
        "[name=is]": "contains",
        "[name=value]": ">42",
      });
      await user.follows("#rows td a");
      await user.findsItTidy();
      await user.follows("[value=save]", { "[name=text2]": "it's \\ new" });
      await user.sees("#rows tbody", /^Open42<b id=markup>42it's \\ new$/);
      await user.follows("#add");
      await user.follows("[value=save]", { "[name=text0]": "42", "[name=text1]": "twin" });
      await user.sees("#grid-problem", /unique/i);
      await user.sees("[name=text1]", /twin/);
      await user.follows("#rows td a");
      await user.follows("[value=delete]");
      await user.sees(".empty", /No rows/);

      await user.follows("[href*='view=import']");
      await page.evaluate(`{
        const files = new DataTransfer();
        files.items.add(new File([${JSON.stringify(CSV)}], "Sales.csv"));
        file.files = files.files;
      }`);
      await user.follows("#upload");
      await user.sees("#error", /more than one way.*Choose "Dates"/);
      await user.follows("[value=preview]", { "[name=dateorder]": "dmy" });
      await user.sees("#preview tbody tr", /^71234.52024-03-01$/);
      await user.findsItTidy();
      await user.follows("button[value=import]");
      await user.sees(".done", /Imported 2 rows/);
      await user.follows("#rows td:nth-child(2) a");
      await user.sees("#rows tbody", /^Open7<b id=markup>7NULL$/);
      await user.follows("#tables [href*=sales]");
      // The table has no primary key, so each change gives the row another ID.
      await press("#rows tbody td:nth-child(2)");
      await user.presses("Enter");
      await user.types("markup>133");
      await user.sees("#cell-choices", /^133<b id=markup>133$/);
      await user.presses("Tab");
      await user.sees("#grid-status", /Saved shop/);
      await user.presses("9", "Enter");
      await user.sees("#rows tbody tr", /^Open13392024-03-01$/);
      await user.presses(" ", "ArrowDown", " ");
      await user.sees("#delete-rows", /^Delete 2 rows$/);
      await user.follows("#delete-rows");
      await user.sees(".empty", /No rows/);
      await user.follows("#tables [href*=shops]");
      await user.follows("[href*=structure]");
      await user.sees(
        ".scrolls",
        /Referenced byTABLE "sales".* FOREIGN KEY \(shop\) REFERENCES shops/,
      );
      await user.follows("#tables [href*=names]");
      await user.sees("#extent", /of 159$/);

      await user.follows("[href*='view=sql']");
      await page.send("Input.insertText", { text: "SELECT wrong FROM sho" });
      await user.sees("#suggestions .code", /^shops$/);
      await page.press("Tab");
      await user.clicks("[value=run]");
      await user.sees(".mistake mark", /^wrong$/);
      await run("SELECT 41; SELECT name FROM shops WHERE id = 1");
      await user.sees("#results", /41[^]*<b id=markup>1/);
      await user.fills({ "#statement": ENDLESS });
      await user.clicks("[value=run]");
      await user.sees("#took", /Running for 0.[3-9]|Running for [1-9]/);
      await user.clicks("#cancel");
      await user.sees("#error", /cancel|given up/i);
      await user.follows("[href*='view=diagram']");
      await user.sees("#diagram", /sales \(shop\) refers to shops/);
      await user.findsItTidy();
    });

    await t.step(`/${path} adds, renames and drops a column`, async () => {
      await page.navigate(`${url}${path}?table=goals&view=structure`);
      await user.follows("#add-column");
      await user.follows("[value=save]", { "[name=name]": "player", "[name=default]": "'a'" });
      await user.sees("#error", /already exists|duplicate column/);
      await user.findsItTidy();
      await user.follows("[value=save]", { "[name=name]": "kind" });
      await user.follows("#structure [href*=kind]");
      await user.follows("[value=save]", { "[name=name]": `"${MARKUP}` });
      await user.sees("#structure tbody", /Edit"<b id=markup>textyes'a'/i);
      await user.follows("#structure [href*=markup]");
      await user.follows("[value=drop]");
      await user.sees("#structure tbody tr:last-child", /^Editplayer/);
    });
  }

  await t.step("PostgreSQL changes a column completely or not at all", async () => {
    await using client = await PostgresConnection.connect(sql.endpoints[0]!.loginUrl!);
    await client.script(`CREATE TABLE codes (code text DEFAULT E'a\\nb');
      INSERT INTO codes VALUES ('123')`);
    await page.navigate(`${url}sql?table=codes&view=structure&column=code`);
    await user.clicks("[name=required]");
    await user.follows("[value=save]");
    await user.follows("#structure a");
    await user.follows("[value=save]", { "[name=type]": "varchar(2)", "[name=default]": "7" });
    await user.sees("#error", /too long/);
    await user.sees("#structure tbody", /^Editcodetextno'a\nb'::text$/);
    await user.follows("[value=save]", { "[name=type]": "int", "[name=using]": "code::int" });
    await user.sees("#structure tbody", /^Editcodeintegerno7$/);
    assertEquals((await client.query("TABLE codes")).rows, [{ code: 123 }]);
  });

  await t.step("a long value is edited in its cell and in its row's form", async () => {
    await using client = await PostgresConnection.connect(sql.endpoints[0]!.loginUrl!);
    await client.script(`CREATE TABLE books (body text, scan text);
      INSERT INTO books VALUES (repeat('word ', 21000), repeat('scan ', 1000001))`);
    await page.navigate(`${url}sql?table=books`);
    await press("#rows tbody td:nth-child(2)");
    await user.presses("Enter");
    await page.waitFor(find(".cell-editor.large"));
    await user.types("Start ");
    await user.presses("Tab");
    await user.sees("#grid-status", /Saved body/);
    await user.presses("Enter");
    await user.sees("#grid-status", /over 5,000,000 characters/);

    await user.follows("#rows td a");
    await user.follows(".whole");
    await page.evaluate(`${find("[name=text0]")}.value += "end"`);
    await user.follows("[value=save]");
    assertEquals((await client.query("SELECT body, length(scan) FROM books")).rows, [
      { body: `Start ${"word ".repeat(21_000)}end`, length: 5_000_005 },
    ]);
    await client.script("DROP TABLE books");
  });

  await t.step("PostgreSQL lists functions, roles and policies", async () => {
    await using client = await PostgresConnection.connect(sql.endpoints[0]!.loginUrl!);
    await client.script(`CREATE ROLE staff; CREATE ROLE "${MARKUP}" LOGIN IN ROLE staff;
      CREATE FUNCTION "${MARKUP}"(int) RETURNS bool STABLE SECURITY DEFINER LANGUAGE sql AS 'SELECT $1 > 41';
      CREATE POLICY "${MARKUP}" ON fines FOR SELECT TO staff USING (player > 2);
      ALTER TABLE goals ENABLE ROW LEVEL SECURITY`);
    await user.follows("[href*='view=catalog']");
    await user.sees(
      "#rows tbody",
      /^Open"<b id=markup>"\(integer\)booleansqlstabledefinerpostgres$/,
    );
    await user.follows(".follow");
    await user.sees("#definition", /\$1 > 41/);

    await page.navigate(`${url}sql?view=catalog&list=roles`);
    await user.follows("#filter button", { "[name=where]": "Member of", "[name=value]": "staff" });
    await user.sees("#rows tbody", /^Open<b id=markup>truefalsestaff(false){4}NULLNULL$/);
    await user.follows("#lists [href*=policies]");
    await user.sees(
      "#rows tbody tr",
      /fines<b id=markup>disabledSELECTstaffpermissive\(player > 2\)/,
    );
    await user.sees("#rows tbody tr + tr", /^OpengoalsNULLenabled/);
    assertEquals(await page.evaluate(find("#add, [data-row]")), null);
  });

  await t.step("on a phone, the rows start in the upper half of the screen", async () => {
    await page.resize(420, 700);
    await page.navigate(`${url}sql?table=shops`);
    assertLess(await page.evaluate("rows.tBodies[0].getBoundingClientRect().top"), 350);
    for (const id of ["filter", "tables"]) {
      await user.clicks(`#show-${id}`);
      assertEquals(await page.evaluate(`${id}.checkVisibility()`), true);
    }
    await user.findsItTidy();
  });

  await t.step("PostgreSQL's cells have pickers, and keep a value that is refused", async () => {
    await using client = await PostgresConnection.connect(sql.endpoints[0]!.loginUrl!);
    await client.script(`CREATE TYPE mood AS ENUM ('calm', '${MARKUP}');
      CREATE TABLE pets (id int PRIMARY KEY, mood mood, is_tame bool, story text);
      INSERT INTO pets VALUES (1, 'calm', true, repeat('long ', 100)), (2, NULL, true, '');
      INSERT INTO pets VALUES (3, 'calm', false, '')`);
    await page.navigate(`${url}sql?table=pets&where=is_tame&is=%3D&value=true`);
    await user.follows("#filter button", {
      "select[name=is]": "<",
      "#filter input:not([type])": "9",
    });
    await user.sees("#extent", /^rows 1 to 2$/);
    assertEquals(await page.evaluate("document.querySelectorAll('.chip').length"), 2);

    await press("#rows tbody td:nth-child(2)");
    await user.presses("2", "Enter");
    await user.sees(".cell-editor .problem", /duplicate key[^]*already exists/);
    await user.presses("Escape", "ArrowRight", "Enter");
    await user.sees("#cell-choices", /^calm<b id=markup>NULL$/);
    await user.presses("ArrowDown", "Tab");
    await user.sees("#grid-status", /Saved mood/);
    await user.presses("f", "Tab");
    await user.sees("#grid-status", /Saved is_tame/);
    await user.presses("Enter");
    await page.waitFor(`${find(".cell-editor textarea")}?.value.length === 500`);
    await user.presses("ArrowRight");
    await user.types("end");
    await user.presses("Enter");
    await user.sees("#grid-status", /Saved story/);
    const { rows } = await client.query(
      "SELECT mood::text, is_tame, length(story) FROM pets WHERE id = 1",
    );
    assertEquals(rows, [{ mood: MARKUP, is_tame: false, length: 503 }]);
  });

  await t.step(
    "a tab keeps its session, and one that is closed loses its transaction",
    async () => {
      await using client = await PostgresConnection.connect(sql.endpoints[0]!.loginUrl!);
      await page.navigate(`${url}sql?view=sql`);
      await run(
        "CREATE SCHEMA audit; SET search_path = audit, public; CREATE TABLE log (n int UNIQUE)",
      );
      await run("BEGIN; INSERT INTO log VALUES (1)");
      await user.sees("#session", /Open transaction/);
      await user.follows("[href*='view=tables']");
      await user.sees("#session", /Open transaction/);
      await user.follows("[href*='view=sql']");
      await run("DELETE FROM log", "explain");
      await user.sees("#steps .took", /ms$/);
      await user.findsItTidy();
      await page.evaluate("URL.createObjectURL = (file) => (window.file = file, '#')");
      await page.evaluate("HTMLAnchorElement.prototype.click = () => {}");
      await run("SELECT n, '=1' AS text FROM log", "csv");
      assertEquals(await page.evaluate("file.text()"), "n,text\r\n1,=1\r\n");
      await run(
        `DO $$ BEGIN RAISE NOTICE '${MARKUP}'; END $$; INSERT INTO log VALUES (1); SELECT 1`,
      );
      await user.sees("#results", /NOTICE: <b id=markup>[^]*DETAIL: Key \(n\)[^]*statement 2 of 3/);
      await user.sees("#session", /Failed transaction/);
      await user.clicks("[value=ROLLBACK]");
      await user.sees("#message", /Rolled back/);

      await user.fills({ "#statement": "SELECT n FROM log", "#save-query input": MARKUP });
      await user.clicks("#save-query button");
      await page.navigate(`${url}sql?view=sql`);
      await user.fills({ "#statement": "" });
      await user.clicks("#saved .item");
      await user.sees(".source .token-keyword", /^SELECT$/);
      await user.types(" JOIN pets p ON p.is");
      await user.sees("#suggestions", /^is_tameboolean$/);

      await run("SELECT pg_terminate_backend(pg_backend_pid())");
      await user.sees("#error", /terminat/);
      const other = await page.browser.open(`${url}sql?view=sql`, 1360, 850);
      await new User(other).types("BEGIN; LOCK pets; DELETE FROM pets; SELECT pg_sleep(600)");
      await new User(other).clicks("[value=run]");
      const sleepers = "SELECT FROM pg_stat_activity WHERE query LIKE 'SELECT pg_sleep%'";
      await until(async () => (await client.query(sleepers)).rowCount > 0);
      await page.browser.send("Target.closeTarget", { targetId: other.targetId });
      assertEquals((await client.query("TABLE pets")).rowCount, 3);
      await page.send("Page.bringToFront");
    },
  );

  await t.step(
    "PostgreSQL shows functions and what clients send, and cancels a statement",
    async () => {
      await using client = await PostgresConnection.connect(sql.endpoints[0]!.loginUrl!);
      await client.script(
        "CREATE FUNCTION twice(n int) RETURNS int LANGUAGE sql AS 'SELECT 2 * n'",
      );
      await page.navigate(`${url}sql?table=twice(integer)`);
      await user.sees("#definition", /2 \* n/);
      await user.follows("[href*='view=live']");
      await page.waitFor("traffic.dataset.isWatching");
      await client.query("SELECT twice($1)", [21]);
      await client.query("SELECT $1 FROM missing", [1]).catch(() => {});
      await user.sees("#traffic tbody", /FROM missing.*42P01[^]*twice\(\$1\)\s+-- \$1 = "21"/);
      await user.findsItTidy();
      const sleeping = client.query("SELECT pg_sleep(600)").catch(({ message }) => message);
      await user.follows("[href*='view=sessions']");
      await user.sees("#Sessions", /pg_sleep/);
      await user.findsItTidy();
      await user.follows(`[name=cancel][value="${client.processId}"]`);
      assertEquals(await sleeping, "canceling statement due to user request");
    },
  );

  await t.step("PostgreSQL returns to a snapshot", async () => {
    await page.navigate(`${url}sql?view=snapshots`);
    await user.follows("[value=save]", { "#snapshots .field": "before" });
    await user.follows("[href*='view=sql']");
    await run("DELETE FROM pets WHERE id > 1");
    await user.follows("[href*='view=snapshots']");
    await user.sees("#changes tbody", /pets002$/);
    await user.follows("[value=restore]");
    await user.sees(".done", /before/);

    await user.follows("[href*='view=sql']");
    await run("DELETE FROM pets");
    await user.sees("#error", /^Nothing was run: this tab's session has ended/);
    await run("TABLE pets");
    await user.sees("#message", /^3 rows/);
  });

  await t.step("Redis shows what clients send, without passwords", async () => {
    await using client = await RedisClient.connect(redis.endpoints[0]!.url);
    await page.navigate(`${url}redis?view=live`);
    await page.waitFor("traffic.dataset.isWatching");
    await client.set("a", "b c");
    await client.incr("a").catch(() => {});
    await client.command("ACL", "SETUSER", "ada", ">sesame").catch(() => {});
    await user.sees(
      "#traffic tbody",
      /ACL \(redacted\).*INCR aERR value is not an integer.*SET a "b c"/,
    );
  });

  await t.step("Redis completes commands and keys", async () => {
    await using client = await RedisClient.connect(redis.endpoints[0]!.url);
    await client.set("user:1", "Ada");
    await page.navigate(`${url}redis`);
    await page.evaluate("command.focus()");
    for (const [text, first] of [["strl", /^STRLEN$/], [" us", /^user:1$/]] as const) {
      await page.send("Input.insertText", { text });
      await user.sees("#suggestions .code", first);
      await page.press("Tab");
    }
    assertEquals(await page.evaluate("command.value"), "STRLEN user:1");
  });

  await t.step("Files makes and deletes a folder", async () => {
    await page.navigate(`${url}files/`);
    await user.follows("#folder + button", { "#folder": "<b id=markup>" });
    await user.sees("td.file", /markup/);
    await user.follows("#folder + button", { "#folder": "../outside" });
    await user.sees(".banner:not([hidden])", /name/);
    await user.follows(".banner a");
    await user.follows("[name=delete]");
    await user.sees(".empty", /empty/);
    await page.navigate(`${url}files/gone/`);
    await user.sees(".banner:not([hidden])", /no such file or folder/);
  });
  assertEquals(page.problems.filter((text) => !/status of 40[04]/.test(text)), []);
});
