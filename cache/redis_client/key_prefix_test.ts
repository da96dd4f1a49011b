import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { withKeyPrefix } from "./_key_prefix.ts";
import { RedisClient } from "./client.ts";
import { RedisCluster } from "./cluster.ts";

ifAllowed.test("`withKeyPrefix()` finds the keys of every command whose keys have fixed places", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect({ port: server.port, protocol: 2 });
  type Row = [string, number, string[], number, number, number, ...unknown[][]];
  const unsent = /subscribe|^(?:auth|hello|select|reset|quit|monitor|p?sync|asking|spublish)$/;
  for (const row of await redis.command("COMMAND") as unknown as Row[]) {
    const [name, , flags, first, last, step] = row;
    if (flags.includes("movablekeys") || unsent.test(name) || row.at(-1)?.toString()) continue;
    const words = [name, "1", "2", "3", "4", "5", "6"];
    const end = last < 0 ? words.length + last : last;
    const isKey = (at: number) =>
      first > 0 && at >= first && at <= end && (at - first) % step === 0;
    assertEquals(
      withKeyPrefix(words, "p:"),
      words.map((word, at) => isKey(at) ? `p:${word}` : word),
    );
  }
});

Deno.test("`withKeyPrefix()` finds keys by their count and after keywords", () => {
  for (
    const line of [
      "EVAL script 2 p:a p:b c",
      "ZUNIONSTORE p:d 2 p:a p:b WEIGHTS 1 2",
      "BLMPOP 0 1 p:a LEFT",
      "XREADGROUP GROUP streams c STREAMS p:a p:b > >",
      "SORT p:a BY p:w* LIMIT 0 1 GET # GET p:x* STORE p:d",
      "GEORADIUS p:a 1 2 3 km STORE p:d",
      "XGROUP CREATE p:a g $",
    ]
  ) {
    assertEquals(withKeyPrefix(line.replaceAll("p:", "").split(" "), "p:").join(" "), line);
  }
});

ifAllowed.test("`keyPrefix` applies once in transactions, sessions, blocking and cached reads", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using plain = await RedisClient.connect({ port: server.port });
  await using redis = await RedisClient.connect({ port: server.port, keyPrefix: "app:" });
  await redis.set(new TextEncoder().encode("a"), "1");
  await redis.transaction(
    ["a"],
    async (session) => session.multi().rpush("list", (await session.get("a"))!, "2"),
  );
  assertEquals(await redis.command("BLPOP", "list", 1), ["app:list", "1"]);
  assertEquals((await plain.keys("*")).sort(), ["app:a", "app:list"]);
  await using cached = await redis.cached();
  assertEquals(await cached.get("a"), "1");
  await plain.set("app:a", "2");
  await until("the key is invalidated", async () => await cached.get("a") === "2");
});

ifAllowed.test("`keyPrefix` decides the slot of a key in a cluster, and not that of a shard channel", async () => {
  await using cluster = await RedisServer.startCluster({ nodes: 3 });
  await using plain = await RedisCluster.connect(cluster.urls);
  // Without redirections, a command that goes to the wrong node fails.
  const options = { keyPrefix: "app:", splitMultiKey: true, maxRedirections: 0 };
  await using redis = await RedisCluster.connect(cluster.urls, options);
  const keys = [..."abcdef"];
  for (const key of keys) await redis.set(new TextEncoder().encode(key), key);
  assertEquals(await redis.mget(...keys), keys);
  assertEquals((await plain.keys("*")).sort(), keys.map((key) => `app:${key}`));
  for (const key of keys) {
    await redis.transaction(
      [key],
      async (session) => session.multi().rpush(`{app:${key}}`, (await session.get(key))!),
    );
    assertEquals(await redis.command("BLPOP", `{app:${key}}`, 1), [`app:{app:${key}}`, key]);
    assertEquals(await redis.command("SPUBLISH", key, "message"), 0);
  }
  await using tagged = await RedisCluster.connect(cluster.urls, { ...options, keyPrefix: "{app}" });
  assertEquals(await tagged.multi().incr("a").incr("b").exec(), [1, 1]);
  assertEquals(await plain.mget("{app}a", "{app}b"), ["1", "1"]);
});
