/** Edits in the console lose no row and no typed text, and its messages say what happened. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { webConsole } from "../services/console/service.ts";
import { sqlService } from "../services/postgres/service.ts";
import { redisService } from "../services/redis/service.ts";
import { ormService } from "../services/sqlite/service.ts";
import type { Service } from "../stack/service.ts";
import { Stack } from "../stack/stack.ts";
import { find, User } from "./_test_user.ts";

const executable = findChromium();
const OPTIONS = { ignore: executable === undefined };
const NUMBERS = Array.from({ length: 60 }, (_, at) => at + 1);
const EDITS_ON_A_PAGE = 2;

async function openConsole(cleanup: AsyncDisposableStack, ...others: Service[]) {
  const services = [...others, webConsole({ port: 0 })];
  await cleanup.use(new Stack(services, { dataDir: cleanup.use(temporaryFolder()).path })).start();
  const { url } = services.at(-1)!.endpoints[0]!;
  const page = await cleanup.use(await Chromium.launch(executable!)).open(url, 1360, 850);
  return { url, page, user: new User(page) };
}

/** Types into a cell. Rows and columns count from 1. */
async function editCell(
  user: User,
  row: number,
  column: number,
  text: string,
  stored = text,
): Promise<void> {
  const cell = `#rows tbody tr:nth-child(${row}) td:nth-child(${column + 1})`;
  await user.page.evaluate(
    `${find(cell)}.dispatchEvent(new MouseEvent("dblclick", { bubbles: true }))`,
  );
  await user.page.waitFor(find(".cell-editor textarea"));
  await user.types(text);
  await user.presses("Enter");
  await user.sees(cell, new RegExp(`^${stored}$`));
  await user.page.waitFor(`!${find(".cell-editor")}`);
}

/** Edits the first rows of each page, and returns the first cells of all rows in rising order. */
async function editAllPages(user: User, column: number): Promise<number[]> {
  const seen: number[] = [];
  while (true) {
    const numbers = "[...rows.tBodies[0].rows].map((row) => Number(row.cells[1].textContent))";
    seen.push(...await user.page.evaluate(numbers));
    if (await user.page.evaluate(`!${find("#next")}`)) return seen.sort((a, b) => a - b);

    for (let row = 1; row <= EDITS_ON_A_PAGE; row++) {
      await editCell(user, row, column, `edit${crypto.randomUUID()}`);
    }
    await user.follows("#next");
  }
}

ifAllowed.test("editing tables in the console (needs Chromium)", OPTIONS, async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const { url, page, user } = await openConsole(cleanup, sqlService({ port: 0 }), ormService());

  for (const path of ["sql", "orm"]) {
    for (const [table, key] of [["keyed", "PRIMARY KEY"], ["loose", ""]]) {
      await t.step(`/${path} shows each row of ${table} once, despite edits`, async () => {
        const statements = [
          `CREATE TABLE ${table} (n integer ${key}, kind integer, note text, state text)`,
          `INSERT INTO ${table} VALUES ${NUMBERS.map((n) => `(${n}, ${n % 3}, '', 'open')`)}`,
        ];
        for (const statement of statements) {
          const body = new URLSearchParams({ statement });
          await (await fetch(url + path, { method: "POST", body })).text();
        }

        const cases = [
          { query: "sort=kind", column: 3 },
          { query: "", column: 3 },
          // These edits take their rows out of the list.
          { query: "sort=kind&desc&where=state&is=%3D&value=open", column: 4 },
        ];
        for (const { query, column } of cases) {
          await page.navigate(`${url}${path}?table=${table}&size=25&${query}`);
          assertEquals(await editAllPages(user, column), NUMBERS, query);
        }
      });
    }

    await t.step(`/${path} saves a row's form after an edit of its cell`, async () => {
      await page.navigate(`${url}${path}?table=loose&sort=n`);
      await user.follows("#rows td a");
      await user.fills({ "[name=text3]": "typed" });
      await editCell(user, 1, 3, "edited");
      await user.follows("[value=save]");
      assertEquals(await page.evaluate(`${find("#grid-problem")}?.textContent ?? ""`), "");
      await user.sees("#rows tbody tr", /^Open11editedtyped$/);
    });
  }

  await t.step("a rounded cell says what was stored, until the next edit", async () => {
    const statement = "CREATE TABLE prices AS SELECT 1 AS n, 1::numeric(10, 2) AS m";
    const body = new URLSearchParams({ statement });
    await (await fetch(`${url}sql`, { method: "POST", body })).text();
    await page.navigate(`${url}sql?table=prices`);
    await editCell(user, 1, 2, "1.234", "1.23");
    await user.sees("#grid-status", /^Saved m as 1\.23\.$/);
    await editCell(user, 1, 1, "2");
    await user.sees("#grid-status", /^Saved n\.$/);
    await user.presses("Enter");
    await user.sees("#grid-status", /^$/);
  });

  await t.step("a preview outlasts that of another tab", async () => {
    await page.navigate(`${url}sql?view=import`);
    await user.chooses("#file", "towns.csv", "town\nKöln\n");
    await user.follows("#upload");

    const body = new FormData();
    body.set("file", new File(["a\n1\n"], "other.csv"));
    await (await fetch(`${url}sql/upload?view=import`, { method: "POST", body })).text();
    await user.follows("button[value=import]");
    assertEquals(await page.evaluate(`${find("#rows tbody")}?.textContent`), "Open1Köln");
  });
});

ifAllowed.test("editing keys in the console (needs Chromium)", OPTIONS, async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const redis = redisService({ port: 0 });
  const { url, page, user } = await openConsole(cleanup, redis);
  const client = cleanup.use(await RedisClient.connect(redis.endpoints[0]!.url));
  const run = (line: string) => client.command(...line.split(" ") as [string]);
  const show = async (line: string): Promise<void> => {
    await run("DEL k");
    await run(line);
    await page.navigate(`${url}redis?hex=6b`);
  };
  /** Presses a button, and returns the banners of the result. */
  const send = async (action: string, fields: Record<string, string> = {}): Promise<string[]> => {
    await user.fills(fields);
    await page.evaluate(`details.lastElementChild.id = "old"`);
    await user.clicks(`[value=${action}]`);
    await page.waitFor(`!${find("#old")}`);
    return await page.evaluate(
      `[...details.querySelectorAll(".banner")].map((node) => node.textContent)`,
    );
  };

  await t.step("Expire needs seconds, and keeps unsaved text", async () => {
    await show("SET k old EX 1000");
    assertEquals(await send("expire"), ["Enter the seconds until the key expires."]);
    const fields = { "#value": "draft", "[name=seconds]": "7200" };
    assertEquals(await send("expire", fields), ["The key expires in 7200 s."]);
    await user.sees("#ttl", /^(2 h|120 min)$/);
    assertEquals(await send("persist"), ["The key no longer expires."]);
    assertEquals(await send("save"), ["Saved."]);
    assertEquals([await client.get("k"), await run("TTL k")], ["draft", -1]);
  });

  await t.step("an empty form adds nothing, and the last element goes with its key", async () => {
    await show("HSET k a 1");
    assertStringIncludes((await send("add")).join(), "Nothing was added");
    assertEquals(await send("remove"), ["Removed. It was the last element, so the key is gone."]);
  });

  await t.step("an element of a list is replaced, unless it has changed", async () => {
    await show("RPUSH k a b");
    const fields = { "[name=place]": "1", "[name=replacement]": "c" };
    await run("LSET k 1 other");
    assertStringIncludes((await send("replace", fields)).join(), "Nothing was done");
    assertEquals(await send("replace"), ["Saved."]);
    await user.sees("#elements tbody", /0a[^]*1c/);
    assertEquals(await send("replace", { ...fields, "[name=place]": "9" }), [
      "The list has no place 9. Nothing was done.",
    ]);
  });

  await t.step("the page follows CONFIG SET requirepass", async () => {
    await show("SET k v");
    await run("CONFIG SET requirepass sésame");
    await page.navigate(`${url}redis`);
    await user.sees("#tree a", /^kstring/);
    await user.sees(".page-head", /redis-cli -p \d+ --askpass/);
  });
});
