import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { RedisServer } from "../../../servers/redis/mod.ts";
import { redisService } from "./service.ts";
import { Stack } from "../../stack/stack.ts";
import { find, MARKUP, User } from "../../console/_test_user.ts";
import { webConsole } from "../console/service.ts";
import { Chromium, findChromium } from "../../../_internal/testing/browser.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";

const executable = findChromium();
const reason = executable === undefined ? " (ignored: there is no Chromium in PATH)" : "";

ifAllowed.test(`the Redis page works in a browser${reason}`, {
  ignore: executable === undefined,
}, async (t) => {
  const dataDir = await Deno.makeTempDir();
  const redis = redisService({ port: 0, json: true });
  const stack = new Stack([redis, webConsole({ port: 0 })], { dataDir });
  await stack.start();
  const { url } = stack.services[1]!.endpoints[0]!;
  await using browser = await Chromium.launch(executable!);
  const page = await browser.open(`${url}redis`, 1280, 800);
  const text = (id: string) => page.evaluate(`document.getElementById("${id}").textContent`);
  const user = new User(page);
  const run = async (line: string): Promise<string> => {
    await user.fills({ "#command": line });
    await user.clicks(".redis-commands .primary");
    await page.waitFor(`log.lastElementChild.ariaBusy === "false"`);
    return await page.evaluate("log.lastElementChild.lastChild.textContent");
  };

  await t.step("the command box keeps its session", async () => {
    assertEquals(await run(`SET "${MARKUP}" 1 EX 1000`), "OK");
    await user.sees("#tree a", /^<b id=markup>string17 min\d+ B$/);
    assertEquals([await run("MULTI"), await run(`DEL "${MARKUP}"`)], ["OK", "QUEUED"]);
    await page.navigate(`${url}redis`);
    await user.sees("#prompt", /^db0\(TX\)>$/);
    assertEquals([await run("DISCARD"), await run(`GET "${MARKUP}"`)], ["OK", '"1"']);
    assertEquals([await run("SELECT 2"), await text("prompt")], ["OK", "db2>"]);

    const blocked = run("BLPOP nothing 0");
    await page.waitFor(`!${find("#cancel")}.hidden`);
    // The command may not have reached the server by the first click.
    await page.waitFor(`(${find("#cancel")}.click(), log.textContent.includes("UNBLOCKED"))`);
    assertStringIncludes(await blocked, "UNBLOCKED");
    assertStringIncludes(await run("SUBSCRIBE news"), "use redis-cli");
    assertStringIncludes(await run("QUIT"), "The session has ended");
    assertEquals([await run("DBSIZE"), await text("prompt")], ["(integer) 1", "db0>"]);
  });

  await t.step("a replica is listed with its lag", async () => {
    const port = /\d+$/.exec(redis.endpoints[0]!.url)![0];
    const parameters = { replicaof: `127.0.0.1 ${port}` };
    await using replica = await RedisServer.start({ port: 0, parameters });
    const row = new RegExp(`127.0.0.1:${replica.port}Replica\\d+ B\\d+ s`);
    await page.waitFor(`fetch("/redis").then((response) => response.text())
      .then((html) => ${row}.test(html.replace(/<[^>]*>/g, "")))`);
  });

  await t.step("the figures follow what happens elsewhere", async () => {
    assertEquals(await text("redis-keys"), "1");
    const port = Number(/\d+$/.exec(redis.endpoints[0]!.url)![0]);
    using client = await Deno.connect({ hostname: "127.0.0.1", port });
    const lines = Array.from({ length: 300 }, (_, i) => `SET key:${i} v\r\nGET absent\r\n`).join(
      "",
    );
    await client.write(new TextEncoder().encode(lines));
    await client.read(new Uint8Array(65_536));
    await page.waitFor(`document.getElementById("redis-keys").textContent === "301"`);
    await page.waitFor(`parseFloat(document.getElementById("redis-hits").textContent) < 5`);
    await page.waitFor(
      `Number(document.getElementById("redis-ops").textContent.replace(",", "")) > 100`,
    );
  });

  await t.step(
    "the tree opens by prefix, edits a key, and deletes after showing the count",
    async () => {
      await run("MSET a*:1 x a*:b:2 y a*:b:3 z ab:1 kept");
      await user.sees("#tree", /a\*:3 keys\d+ B×ab:1 key[^]*key:300 keys≈ /);
      await user.clicks("#tree [title='a*:']");
      await user.sees("#tree ul", /^b:2 keys.*1stringno limit/);
      await user.clicks("#tree ul a");
      await user.sees("#key-title", /^a\*:1$/);
      await user.fills({ "#value": MARKUP });
      await user.clicks("[value=save]");
      await user.sees("#details .done", /Saved/);
      assertEquals(await run("GET a*:1"), `"${MARKUP}"`);
      await user.findsItTidy();

      await user.clicks("#tree [title='a*:'] + button");
      await user.sees("dialog .danger", /^Delete 3 keys$/);
      await user.clicks("dialog .danger");
      await user.sees("dialog p", /^Deleted 3 keys/);
      await user.clicks("dialog button");
      await user.sees("#tree-count", /^302 keys$/);
      await user.fills({ "#match": "key:2?" });
      await user.clicks("#delete-matching");
      await user.sees("dialog p", /^10 keys, such as/);
      assertEquals(await text("tree-count"), "302 keys");
      await user.clicks("dialog .danger");
      await user.sees("dialog p", /^Deleted 10 keys/);
      await user.clicks("dialog button");
      assertEquals(await run("EXISTS ab:1 key:2 key:20 key:200"), "(integer) 3");
    },
  );

  await t.step("a pattern narrows the list, pages follow, and a key shows its value", async () => {
    await page.navigate(`${url}redis?view=list`);
    await page.evaluate(`window.old = true;
      document.getElementById("match").value = "key:1*";
      document.getElementById("match").form.submit()`);
    await page.waitFor(`!window.old && document.readyState === "complete"`);
    const first = await page.evaluate(
      `[...document.querySelectorAll(".redis-key")].map((cell) => cell.textContent)`,
    );
    assertEquals(first.every((name: string) => name.startsWith("key:1")), true);
    await page.evaluate(`window.old = true; document.getElementById("next").click()`);
    await page.waitFor(`!window.old && document.readyState === "complete"`);
    const second = await page.evaluate(
      `[...document.querySelectorAll(".redis-key")].map((cell) => cell.textContent)`,
    );
    assertEquals(new Set([...first, ...second]).size, 111);
    await page.evaluate(`window.old = true; document.querySelector(".redis-key a").click()`);
    await page.waitFor(`!window.old && document.readyState === "complete"`);
    assertEquals(await page.evaluate(`document.getElementById("value").value`), "v");
    assertStringIncludes(await page.evaluate("location.search"), "match=key");
    assertEquals(page.problems, []);
  });

  await t.step("large values have pages and a search, and a stream has its groups", async () => {
    await page.navigate(`${url}redis`);
    await run("CONFIG SET hash-max-listpack-entries 128");
    await run(
      `EVAL "for i = 1, 150 do redis.call('hset', 'hash', 'f' .. i, i); ` +
        `redis.call('sadd', 'set', 'f' .. i); redis.call('zadd', 'zset', i, 'f' .. i); ` +
        `redis.call('rpush', 'list', i); redis.call('xadd', 'stream', i .. '-0', 'n', i) end" 0`,
    );
    await run(`XGROUP CREATE stream "${MARKUP}" 0`);
    await run(`XREADGROUP GROUP "${MARKUP}" ada COUNT 2 STREAMS stream >`);
    const names = `[...elements.tBodies[0].rows].map((row) => row.cells[0].textContent)`;
    const replaces = async (selector: string) => {
      await page.waitFor(find(selector));
      await page.evaluate(`window.confirm = () => true;
        details.firstElementChild.id = "old";
        ${find(selector)}.click()`);
      await page.waitFor(`!${find("#old")}`);
    };

    for (const key of ["hash", "set", "zset", "list", "stream"]) {
      await replaces(`#tree [title=${key}]`);
      const seen: string[] = await page.evaluate(names);
      assert(seen.length < 150, key);
      while (await page.evaluate(`${find("#next-elements")} !== null`)) {
        await replaces("#next-elements");
        seen.push(...await page.evaluate(names));
      }
      assertEquals([seen.length, new Set(seen).size], [150, 150], key);
      if (key === "list" || key === "stream") continue;

      await user.fills({ "[name=find]": "f14" });
      await replaces("#find button");
      await replaces("[value=remove]");
      assertEquals((await page.evaluate(names)).length, 10, key);
    }
    await user.sees("#groups", /^<b id=markup>ada: 22-02148$/);
    await user.findsItTidy();
  });

  await t.step("keys are added and renamed, but never over another", async () => {
    const add = async (type: string, fields: Record<string, string>) => {
      await page.navigate(`${url}redis?db=0&new=${type}`);
      await user.fills(fields);
      await user.clicks("[value=create]");
    };
    await user.clicks("#add-key");
    await page.waitFor(`document.activeElement.form?.id === "new-key"`);
    await user.types(`new:${MARKUP}`);
    await user.clicks("#new-key [href$=zset]");
    await user.sees("#new-key", /Score/);
    await user.fills({ "[name=first]": "ada", "[name=second]": "high", "[name=seconds]": "0" });
    await user.clicks("[value=create]");
    await user.sees("#details .banner", /TTL must be/);
    await user.fills({ "[name=seconds]": "864000" });
    await user.clicks("[value=create]");
    await user.sees("#details .banner", /not a valid float/);
    await user.findsItTidy();
    await user.fills({ "[name=second]": "7" });
    await user.clicks("[value=create]");
    await user.sees("#tree [aria-current]", /^<b id=markup>zset10 d/);

    await user.fills({ "[name=name]": "ab:1" });
    await user.clicks("[value=rename]");
    await user.sees("#details .banner", /ab:1 already exists/);
    await user.fills({ "[name=name]": "scores:é" });
    await user.clicks("[value=rename]");
    await user.sees("#tree [aria-current]", /^ézset10 d/);
    assertEquals(await run("ZSCORE scores:é ada"), '"7"');

    await add("string", { "[name=name]": "ab:1", "[name=first]": "other" });
    await user.sees("#details .banner", /ab:1 already exists/);
    assertEquals(await run("GET ab:1"), '"kept"');
    for (const type of ["string", "hash", "set", "list", "stream", "JSON"]) {
      await add(type, { "[name=name]": `new:${type}`, "[name=first]": "1" });
      await user.sees("#tree [aria-current] .badge", new RegExp(`^${type}$`));
    }
  });

  await t.step("a JSON key is edited, and keeps its digits and its TTL", async () => {
    await run(`JSON.SET new:JSON $ '[9007199254740993,10.0,"\\u0085é","old"]'`);
    await run("EXPIRE new:JSON 864000");
    await user.sees("#ttl", /10 d/);

    // The user types while the refresh after a command is under way.
    await page.evaluate(`{
      const send = fetch;
      const typed = new Promise((resolve) => details.addEventListener("input", resolve));
      window.fetch = (url, options) =>
        url === location.href ? typed.then(() => send(url, options)) : send(url, options);
    }`);
    await run("PING");
    await page.evaluate(`value.value = value.value.replace('"old"', "${MARKUP}");
      value.dispatchEvent(new Event("input", { bubbles: true }))`);
    await page.evaluate("fetch(location.href).then((response) => response.text())");
    await user.clicks("[value=save-json]");
    await user.sees("#details [role=alert]", /line 5/);
    await page.evaluate(`value.value = value.value.replace(/<.*>/, '"$&"')`);
    await user.clicks("[value=save-json]");
    await user.sees("#details", /Saved[^]*TTL10 d/);
    assertEquals(
      await page.evaluate("value.value"),
      `[\n  9007199254740993,\n  10.0,\n  "\u0085é",\n  "${MARKUP}"\n]`,
    );

    await run(
      `EVAL "redis.call('JSON.SET', 'new:JSON', '$', cjson.encode(string.rep('a', 2e6)))" 0`,
    );
    await user.sees("pre#value", /too large/);
  });

  await t.step("the slow log is listed and cleared", async () => {
    await run("CONFIG SET slowlog-log-slower-than 0");
    await run(`ECHO "${MARKUP}"`);
    await run("CONFIG SET slowlog-log-slower-than -1");
    await user.follows("[href*='view=slow']");
    await user.sees("#slow", /ECHO <b id=markup>/);
    await user.follows("[data-confirm]");
    await user.sees(".empty", /No slow commands/);
  });

  await t.step("messages of a pattern appear, and the subscription holds up no stop", async () => {
    await user.follows("[href*='view=pubsub']");
    await user.fills({
      "[name=pattern]": "news.*",
      "[name=channel]": "news.1",
      "[name=message]": MARKUP,
    });
    await user.clicks("#subscribe button");
    await user.sees("#subscribed", /Listening to news/);
    await user.clicks("#publish button");
    await user.sees("#published", /^Sent to 1 subscriber/);
    await user.sees("#messages", /news.1<b id=markup>$/);
    await user.findsItTidy();
  });

  await stack[Symbol.asyncDispose]();
  await Deno.remove(dataDir, { recursive: true });
});
