import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { RespStatus } from "../../../servers/redis/mod.ts";
import { RedisClient } from "../../../cache/redis_client/mod.ts";
import { formatReply } from "./page.ts";
import { redisService } from "./service.ts";
import { kvService } from "../kv/service.ts";
import { Stack, type StackOptions } from "../../stack/stack.ts";
import { webConsole } from "../console/service.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";

ifAllowed.test("The Redis service runs in the stack, keeps its data, and has a page with a command box", async () => {
  const dataDir = await Deno.makeTempDir();
  try {
    for (const round of [1, 2]) {
      const redis = redisService({ port: 0 });
      await using stack = new Stack([redis, webConsole({ port: 0 })], { dataDir });
      await stack.start();
      assertEquals(redis.state, "running");
      assertEquals(redis.endpoints[0]!.command!.startsWith("redis-cli -p "), true);
      const { url } = stack.services[1]!.endpoints[0]!;
      if (round === 1) {
        const body = new URLSearchParams({ command: 'SET "<b>key" "hällo"' });
        const answer = await fetch(`${url}redis`, { method: "POST", body });
        assertMatch(await answer.text(), /aria-label="Reply">OK</);
      }
      const text = await (await fetch(`${url}redis`)).text();
      assertStringIncludes(text, "&lt;b&gt;key");
      const body = new URLSearchParams({ command: "SUBSCRIBE a" });
      const refused = await (await fetch(`${url}redis`, { method: "POST", body })).text();
      assertStringIncludes(refused, "This command waits");
    }
  } finally {
    await Deno.remove(dataDir, { recursive: true });
  }
});

/** Runs a stack with Redis and the console; `redis` sends a command from the page, and gives the page. */
async function withConsole(
  use: (page: {
    url: string;
    command: (line: string) => Promise<string>;
    get: (path: string) => Promise<string>;
  }) => Promise<void>,
): Promise<void> {
  const dataDir = await Deno.makeTempDir();
  try {
    const stack = new Stack([redisService({ port: 0 }), webConsole({ port: 0 })], { dataDir });
    await stack.start();
    await using _ = stack;
    const { url } = stack.services[1]!.endpoints[0]!;
    await use({
      url,
      command: async (line) => {
        const body = new URLSearchParams({ command: line });
        return await (await fetch(`${url}redis`, { method: "POST", body })).text();
      },
      get: async (path) => await (await fetch(`${url}${path}`)).text(),
    });
  } finally {
    await Deno.remove(dataDir, { recursive: true });
  }
}

ifAllowed.test("The Redis page walks through the keys by SCAN, by a pattern too, and shows values", async () => {
  await withConsole(async ({ command, get }) => {
    const pairs = Array.from({ length: 230 }, (_, i) => `key:${i} ${i}`).join(" ");
    await command(`MSET ${pairs} other 1`);
    await command("HSET a-hash field value");
    const seen = new Set<string>();
    let path = "redis";
    let pages = 0;
    for (;;) {
      const page = await get(path);
      pages++;
      for (const [, name] of page.matchAll(/redis-key"><a href="[^"]*">([^<]*)</g)) seen.add(name!);
      const next = /id="next" href="\/([^"]*)"/.exec(page);
      if (next === null) break;
      path = next[1]!.replaceAll("&amp;", "&");
    }
    assertEquals([seen.size, pages], [232, 5]);
    const matching = await get("redis?match=o*r");
    assertEquals([...matching.matchAll(/redis-key"><a/g)].length, 1);
    assertStringIncludes(await get("redis?match=zzz"), "Nothing matches this pattern");
    const href = /href="\/(redis\?match=a\*[^"]*)">a-hash</.exec(await get("redis?match=a*"))![1]!;
    const chosen = await get(href.replaceAll("&amp;", "&"));
    assertStringIncludes(chosen, '<td class="code redis-cell">field</td>');
  });
});

ifAllowed.test("The Redis page shows a key's type, size and time left, and changes and deletes it", async () => {
  await withConsole(async ({ url, command, get }) => {
    const hex = (text: string) => new TextEncoder().encode(text).toHex();
    const change = async (key: string, fields: Record<string, string>): Promise<string> => {
      const body = new URLSearchParams({ hex: hex(key), back: "/redis?match=*", ...fields });
      return await (await fetch(`${url}redis/key`, { method: "POST", body })).text();
    };
    const page = (key: string) => get(`redis?hex=${hex(key)}`);

    await command('SET "grüße" "a\nb" EX 1000');
    assertStringIncludes(await page("grüße"), '<dd id="ttl">17 min</dd>');
    assertStringIncludes(await page("grüße"), "\na\nb</textarea>");
    const saved = await change("grüße", { action: "save", value: "ä\r\nc" });
    assertStringIncludes(saved, "Saved.");
    assertStringIncludes(await command('GET "grüße"'), "ä\\nc");
    assertStringIncludes(await page("grüße"), '<dd id="ttl">17 min</dd>', "the time stays");
    await change("grüße", { action: "persist" });
    assertStringIncludes(await page("grüße"), '<dd id="ttl">no limit</dd>');
    assertStringIncludes(
      await change("grüße", { action: "expire", seconds: "x" }),
      "positive whole number",
    );
    assertStringIncludes(await change("grüße", { action: "delete" }), "The key is deleted.");
    assertStringIncludes(await page("grüße"), "There is no such key any more.");

    const add = (key: string, first: string, second = "") =>
      change(key, { action: "add", first, second });
    const remove = (key: string, element: string) =>
      change(key, { action: "remove", element: hex(element) });
    await command("HSET h a 1");
    await command("RPUSH l x y x");
    await command("SADD s m");
    await command("ZADD z 1 m");
    await command("XADD st 1-1 f v");
    await add("h", "b", "2");
    await remove("h", "a");
    assertStringIncludes(await command("HGETALL h"), "1) &#34;b&#34;\n2) &#34;2&#34;<");
    await add("l", "z");
    await remove("l", "2");
    assertStringIncludes(await command("LRANGE l 0 -1"), "x&#34;\n2) &#34;y&#34;\n3) &#34;z&#34;<");
    await add("s", "n");
    await remove("s", "m");
    assertStringIncludes(await command("SMEMBERS s"), ">1) &#34;n&#34;<");
    await add("z", "n", "2.5");
    await remove("z", "m");
    assertStringIncludes(await command("ZRANGE z 0 -1 WITHSCORES"), "n&#34;\n2) &#34;2.5&#34;<");
    assertStringIncludes(await add("z", "n", "much"), "not a valid float");
    await add("st", "g", "w");
    assertStringIncludes(await page("st"), "g: w</td>");
    await remove("st", "1-1");
    assertStringIncludes(await command("XLEN st"), "(integer) 1");

    await command('SET binary "\\xff\\x00"');
    const binary = await page("binary");
    assertStringIncludes(binary, '<pre class="value');
    assert(!binary.includes('value="save"'), "a form would not give it back as it was");
  });
});

ifAllowed.test("The Redis page shows functions that are loaded, and slow scripts", async () => {
  await withConsole(async ({ command, get }) => {
    await command("CONFIG SET slowlog-log-slower-than 0");
    const code = "#!lua name=lib\\nredis.register_function('one', function() return 1 end)";
    await command(`FUNCTION LOAD "${code}"`);
    await command("EVAL \"return '<b>'\" 0");
    await command("CONFIG SET slowlog-log-slower-than 1000000");
    const page = await get("redis");
    assertStringIncludes(page, '<dt class="muted small">lib</dt><dd class="code">one</dd>');
    assert(!page.includes("EVAL return"));
    assertStringIncludes(await get("redis?view=slow"), "EVAL return &#39;&lt;b&gt;&#39; 0</td>");
  });
});

ifAllowed.test("The Redis page's figures leave out what the console reads itself", async () => {
  await withConsole(async ({ command, get }) => {
    await command("SET a 1");
    await command("GET a");
    await command("GET none");
    for (let i = 0; i < 5; i++) await get("redis?hex=61");
    const stats = JSON.parse(await get("redis/stats")) as { id: string; value: string }[];
    const value = (id: string) => stats.find((tile) => tile.id === id)!.value;
    assertEquals([value("redis-hits"), value("redis-clients")], ["50.0 %", "0"]);
    assert(Number(value("redis-ops")) <= 3, value("redis-ops"));
  });
});

ifAllowed.test("The Redis page bounds a reply, shows texts as they are, and gives figures to poll", async () => {
  await withConsole(async ({ url, command, get }) => {
    await command("SETRANGE big 2000000 x");
    assertStringIncludes(await command("GET big"), "longer than a mebibyte");
    assertStringIncludes(await command("INFO server"), "# Server\ngroundwork_version:");
    await command("GET nothing");
    const stats = JSON.parse(await get("redis/stats")) as { id: string; value: string }[];
    assertEquals(stats.map(({ id }) => id), [
      "redis-keys",
      "redis-memory",
      "redis-ops",
      "redis-hits",
      "redis-clients",
    ]);
    const value = (id: string) => stats.find((tile) => tile.id === id)!.value;
    assertEquals([value("redis-keys"), value("redis-hits")], ["1", "50.0 %"]);
    assert((await fetch(`${url}redis/stats`).then((r) => r.json())).length === 5);
  });
});

ifAllowed.test("The Redis service has its share of the memory, and keeps what CONFIG REWRITE wrote", async () => {
  const dataDir = await Deno.makeTempDir();
  const withRedis = async (
    options: StackOptions,
    use: (client: RedisClient) => Promise<void>,
  ): Promise<void> => {
    const redis = redisService({ port: 0 });
    const stack = new Stack([redis, kvService()], { dataDir, ...options });
    await stack.start();
    const client = await RedisClient.connect(redis.endpoints[0]!.url);
    await use(client);
    await client.close();
    await stack.stop();
  };
  const get = async (client: RedisClient, name: string) => (await client.configGet(name)).get(name);
  await withRedis({ memoryBytes: 400_000_000 }, async (client) => {
    assertEquals(await get(client, "maxmemory"), "300000000");
    await client.configSet({ maxmemory: 5_000_000, "maxmemory-policy": "allkeys-lru" });
    await client.command("CONFIG", "REWRITE");
  });
  await withRedis({}, async (client) => {
    assertEquals(await get(client, "maxmemory"), "5000000");
    assertEquals(await get(client, "maxmemory-policy"), "allkeys-lru");
  });
  await withRedis({ memoryBytes: 800_000_000 }, async (client) => {
    assertEquals(await get(client, "maxmemory"), "600000000", "what the stack is told now counts");
  });
  await Deno.remove(dataDir, { recursive: true });
});

ifAllowed.test("The Redis service says so when a client has ended its server", async () => {
  const dataDir = await Deno.makeTempDir();
  const redis = redisService({ port: 0 });
  const stack = new Stack([redis], { dataDir });
  await stack.start();
  const port = Number(/\d+$/.exec(redis.endpoints[0]!.url)![0]);
  using client = await Deno.connect({ hostname: "127.0.0.1", port });
  await client.write(new TextEncoder().encode("SHUTDOWN NOSAVE\r\n"));
  assertEquals(await client.read(new Uint8Array(10)), null);
  for (let wait = 0; wait < 100 && redis.state === "running"; wait++) {
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  assertEquals([redis.state, redis.endpoints], ["failed", []]);
  await stack[Symbol.asyncDispose]();
  await Deno.remove(dataDir, { recursive: true });
});

ifAllowed.test("`formatReply()` shows replies as redis-cli does", () => {
  assertEquals(formatReply(3), "(integer) 3");
  assertEquals(formatReply(null), "(nil)");
  assertEquals(formatReply(["a", [1, "b"]]), '1) "a"\n2) 1) (integer) 1\n   2) "b"');
  assertEquals(formatReply(new Map([["a", 1]])), '1) "a"\n2) (integer) 1');
  assertEquals(formatReply([]), "(empty array)");
  assertEquals(formatReply([new RespStatus("OK"), "OK"]), '1) OK\n2) "OK"');
  assertEquals(formatReply(Array(201).fill(1)).split("\n").at(-1), "… 1 more");
  assert(formatReply(Array(200).fill("x".repeat(10_000))).length < 120_000);
});

ifAllowed.test("The Redis page runs a long command whole", async () => {
  await withConsole(async ({ command }) => {
    assertStringIncludes(await command(`APPEND long ${"x".repeat(20_000)}`), "(integer) 20000");
  });
});

ifAllowed.test("The Redis page refuses commands whose effect would end with its connection", async () => {
  await withConsole(async ({ command }) => {
    for (const line of ["MULTI", "watch top", "AUTH a b", "HELLO 3", '"client" SETNAME a']) {
      assertStringIncludes(await command(line), "a connection of its own", line);
    }

    await command("SET top 1");
    assertStringIncludes(await command("DEL other\r\nGET top"), "one command at a time");
    assertStringIncludes(await command("EXISTS top"), "(integer) 1");
    assertStringIncludes(await command("XREAD STREAMS block 0"), "(nil)");
    assertStringIncludes(await command("XREAD BLOCK 0 STREAMS s 0"), "This command waits");
  });
});

ifAllowed.test("The Redis page shows arrays, JSON and hashes whose fields expire", async () => {
  using folder = temporaryFolder();
  const services = [redisService({ port: 0, version: "8.8" }), webConsole({ port: 0 })];
  await using stack = new Stack(services, { dataDir: folder.path });
  await stack.start();
  const [address, url] = services.map(({ endpoints }) => endpoints[0]!.url);
  await using client = await RedisClient.connect(address!);
  await client.command("ARSET", "a", "4000000000", "far");
  await client.command("JSON.SET", "b", "$", '{"n":12}');
  await client.command("HSETEX", "c", "EX", "1000", "FIELDS", "1", "field", "value");

  const page = async (hex: string) => await (await fetch(`${url}redis?hex=${hex}`)).text();
  assertMatch(await page("61"), />4000000000<.*>far</);
  assertStringIncludes(await page("62"), "&#34;n&#34;: 12");
  assertMatch(await page("63"), />field<.*>value</);
});
