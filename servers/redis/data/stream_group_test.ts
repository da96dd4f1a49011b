import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { RedisClient } from "../../../cache/redis_client/mod.ts";
import { RedisServer } from "../mod.ts";

ifAllowed.test("the entries of a deleted consumer cannot be claimed", async () => {
  await using server = await RedisServer.start({ port: 0, version: 8 });
  await using redis = await RedisClient.connect(server.url);
  const send = (line: string) => redis.command(...line.split(" ") as [string]);
  await send("XGROUP CREATE s g 0 MKSTREAM");
  await send("XADD s 1-1 a b");
  await send("XREADGROUP GROUP g first CLAIM 0 STREAMS s >");

  assertEquals(await send("XGROUP DELCONSUMER s g first"), 1);
  assertEquals(await send("XREADGROUP GROUP g second CLAIM 0 STREAMS s >"), null);
});
