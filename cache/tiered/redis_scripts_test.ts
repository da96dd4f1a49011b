// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { createHash } from "node:crypto";
import { LruCache, redisStore, TieredCache } from "../mod.ts";
import { FILL, TAKE } from "./redis_leases.ts";
import { IDENTIFY } from "./redis_runs.ts";
import { createScriptRunner } from "./redis_scripts.ts";

Deno.test("Each script has the hash of its text", () => {
  for (const { source, sha1 } of [TAKE, FILL, IDENTIFY]) {
    assertEquals(sha1, createHash("sha1").update(source).digest("hex"));
  }
});

Deno.test("A script's text is sent at first, and where its hash does not work", async () => {
  const cases = [
    { reply: undefined, expected: "EVAL EVALSHA EVALSHA" },
    {
      reply: "NOSCRIPT No matching script",
      code: "NOSCRIPT",
      expected: "EVAL EVALSHA EVAL EVALSHA EVAL",
    },
    { reply: "NOSCRIPT No matching script", expected: "EVAL EVALSHA EVAL EVAL" },
    { reply: "NOPERM this user has no permissions", expected: "EVAL EVALSHA EVAL EVAL" },
  ];
  for (const { reply, code, expected } of cases) {
    const error = Object.assign(new Error(reply), { code });
    const sent = [];
    const run = createScriptRunner((name) => {
      sent.push(name);
      return reply && name === "EVALSHA" ? Promise.reject(error) : Promise.resolve(1);
    });
    for (let call = 0; call < 3; call++) assertEquals(await run(TAKE), 1);
    assertEquals(sent.join(" "), expected);
  }
});

Deno.test("A script that may have run is not sent again", async () => {
  const run = createScriptRunner((name) =>
    name === "EVAL" ? Promise.resolve(1) : Promise.reject(new Error("The connection is lost"))
  );
  await run(TAKE);
  await assertRejects(() => run(TAKE), Error, "lost");
});

Deno.test("A read from Redis takes three commands, and sends no script's text", async () => {
  const replies = { GET: "1", PTTL: -1, EVAL: ["run", 0, "1"], EVALSHA: ["run", 0, "1"] };
  const sent = [];
  const command = (name) => {
    sent.push(name);
    return Promise.resolve(replies[name]);
  };
  const local = new LruCache({ maxEntries: 9, ttlMs: 600_000 });
  const cache = new TieredCache(local, redisStore({ command }));

  await cache.get("first");
  sent.length = 0;
  await cache.get("second");
  assertEquals(sent, ["GET", "PTTL", "EVALSHA"]);
});
