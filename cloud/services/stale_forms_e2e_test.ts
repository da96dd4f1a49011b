/** A form of the console changes nothing that its page has not shown. */
import { assertEquals, assertMatch } from "@std/assert";
import { unescape } from "@std/html";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { AmqpClient } from "../../servers/broker/_test_internal.ts";
import { KafkaClient } from "../../servers/broker/client/mod.ts";
import type { Service } from "../stack/service.ts";
import { Stack } from "../stack/stack.ts";
import { brokerService } from "./broker/service.ts";
import { webConsole } from "./console/service.ts";
import { redisService } from "./redis/service.ts";

const REFUSED = /Nothing was done/;

async function startWith(service: Service, cleanup: AsyncDisposableStack): Promise<string> {
  const services = [service, webConsole({ port: 0 })];
  await cleanup.use(new Stack(services, { dataDir: cleanup.use(temporaryFolder()).path })).start();
  return services[1]!.endpoints[0]!.url;
}

/** Returns a page. On a stalled machine, the console may give up on Redis before it has read the key. */
async function load(url: string | URL, init?: RequestInit): Promise<string> {
  for (;;) {
    const html = await (await fetch(url, init)).text();
    if (!html.includes("did not reply in time")) return html;
  }
}

/** Loads a page, and returns a function that presses the first button with this value. */
async function formOf(url: string, button: string): Promise<(typed?: object) => Promise<string>> {
  const html = await load(url);
  const form = html.match(/<form[^]*?<\/form>/g)!.find((one) => one.includes(`value="${button}"`))!;
  const hidden = [...form.matchAll(/type="hidden" name="(\w+)" value="([^"]*)"/g)];
  const fields = Object.fromEntries(hidden.map(([, name, value]) => [name, unescape(value!)]));
  const target = new URL(unescape(/action="([^"]*)"/.exec(form)![1]!), url);
  return async (typed) => {
    const body = new URLSearchParams({ ...fields, action: button, do: button, ...typed });
    return await load(target, { method: "POST", body });
  };
}

ifAllowed.test("Redis' forms refuse a key or an element that has changed", async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const service = redisService({ port: 0 });
  const url = `${await startWith(service, cleanup)}redis?hex=6b`;
  const client = cleanup.use(await RedisClient.connect(service.endpoints[0]!.url));
  const run = (line: string) => client.command(...line.split(" ") as [string]);
  const many = Array.from({ length: 700 }, (_, index) => `f${index} 1`).join(" ");

  const changes = [
    ["HSET k a 1", "HSET k a 2"],
    [`HSET k ${many}`, "HSET k new 1"],
    ["RPUSH k a", "LSET k 0 b"],
    ["SADD k a", "SADD k b"],
    ["ZADD k 1 a", "ZADD k 2 a"],
    ["XADD k * a 1", "XADD k * a 1"],
    ["SETRANGE k 70000 a", "APPEND k b"],
  ] as const;
  for (const [fill, change] of changes) {
    await t.step(`Delete after ${change}`, async () => {
      await run("DEL k");
      await run(fill);
      const stale = await formOf(url, "delete");
      await run(change);
      assertMatch(await stale(), REFUSED);
      assertEquals(await run("EXISTS k"), 1);
      assertMatch(await (await formOf(url, "delete"))(), /The key is deleted/);
    });
  }

  await t.step("Set", async () => {
    await run("DEL k");
    await run("HSET k a 1 b 1");
    const set = await formOf(url, "add");
    await run("HSET k a 2 c 2");
    for (const first of ["a", "c"]) assertMatch(await set({ first, second: "9" }), REFUSED);
    for (const first of ["b", "d"]) assertMatch(await set({ first, second: "9" }), /Saved/);
    assertEquals(await run("HMGET k a b c d"), ["2", "9", "2", "9"]);
  });

  await t.step("Remove", async () => {
    await run("DEL k");
    await run("ZADD k 1 a");
    const stale = await formOf(url, "remove");
    await run("ZADD k 0.1 a");
    assertMatch(await stale(), REFUSED);
    assertEquals(await run("ZCARD k"), 1);
    await (await formOf(`${url}&find=a`, "remove"))();
    assertEquals(await run("ZCARD k"), 0);
  });
});

ifAllowed.test("the broker's Purge and Delete refuse if messages have arrived", async () => {
  await using cleanup = new AsyncDisposableStack();
  const service = brokerService({ port: 0, topics: { t: 1 } });
  const url = `${await startWith(service, cleanup)}broker`;
  const amqp = cleanup.use(await AmqpClient.connect(service.endpoints[0]!.url));
  const kafka = cleanup.use(await KafkaClient.connect(service.endpoints[1]!.url));
  const count = async () => (await amqp.call(1, "queue.declare", { queue: "q" })).messageCount;
  await count();

  const stale = [
    await formOf(`${url}?queue=q`, "purge"),
    await formOf(`${url}?queue=q`, "delete"),
    await formOf(`${url}?topic=t`, "delete"),
  ];
  amqp.publish(1, { routingKey: "q" }, new Uint8Array(1));
  await kafka.producer().send("t", { value: "a" });
  assertEquals(await count(), 1);
  for (const press of stale) assertMatch(await press(), REFUSED);

  assertMatch(await (await formOf(`${url}?queue=q`, "purge"))(), /Purged 1 from q/);
  assertMatch(await (await formOf(`${url}?topic=t`, "delete"))(), /Deleted the topic t/);
});
