import { assertEquals } from "@std/assert";
import { until } from "../redis/replication/_test_nodes.ts";
import { RedisServer } from "../redis/server.ts";
import { withKeyPrefix } from "./_key_prefix.ts";
import { RedisClient } from "./client.ts";

Deno.test("`withKeyPrefix()` finds the keys of every command whose keys have fixed places", async () => {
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

Deno.test("`keyPrefix` applies once in transactions, sessions, blocking and cached reads", async () => {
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
