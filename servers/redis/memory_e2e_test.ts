import { assert, assertEquals, assertMatch } from "@std/assert";
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";

const HEAP_MIB = IS_SOAK ? 128 : 48;
/** Filling a heap takes seconds for each type. */
const TYPES = IS_SOAK ? ["string", "hash", "set", "zset", "list", "stream"] : ["hash", "stream"];

/** Runs `body` beside a server, with `redis` and `fill(count, send)`, which returns the first error. */
function withServer(heapMib: number, options: object, body: string, takenMib = 0): Promise<string> {
  return runWithHeap(
    heapMib,
    `import { RedisServer } from "${import.meta.resolve("./mod.ts")}";
    import { RedisClient } from "${import.meta.resolve("../../cache/redis_client/mod.ts")}";
    import { collectGarbage, heapUsedBytes } from "${
      import.meta.resolve("../../_internal/memory.ts")
    }";
    const options = { port: 0, log() {}, ...${JSON.stringify(options)} };
    const server = await RedisServer.start(options).catch((error) => {
      console.log(error.code, error.message);
      Deno.exit();
    });
    const redis = await RedisClient.connect(server.url, { commandTimeoutMs: 0 });
    async function fill(count, send) {
      for (let i = 0; i < count; i += 500) {
        const results = await Promise.allSettled(Array.from({ length: 500 }, (_, j) => send(i + j)));
        const failed = results.find(({ status }) => status === "rejected");
        if (failed) return failed.reason.code;
      }
      return "none";
    }
    const zadd = (i) => redis.command("ZADD", "rate:" + i, 1, "a" + i, 2, "b", 3, "c".repeat(300));
    ${body}
    await redis.close();
    await server.close();`,
    takenMib,
  );
}

ifAllowed.test("`RedisServer` evicts before the heap ends, although `maxmemory` is not reached", async () => {
  const count = IS_SOAK ? 40_000 : 18_000;
  const output = await withServer(
    64,
    { parameters: { "maxmemory": "1gb", "maxmemory-policy": "allkeys-lru" } },
    `const error = await fill(${count}, zadd);
    const { evictedKeys, keys } = server.stats();
    console.log(error, evictedKeys > 0, keys > 5_000, await redis.exists("rate:${count - 1}"));`,
    20,
  );
  assertEquals(output, "none true true 1");
});

ifAllowed.test(`endless writes of ${TYPES.length} types are refused or evicted in a heap of ${HEAP_MIB} MB (soak)`, async () => {
  const output = await withServer(
    HEAP_MIB,
    {},
    `const items = (i, before = []) =>
      Array.from({ length: 12 }, (_, j) => [...before, (i + ":" + j).padEnd(250)]).flat();
    const writes = {
      string: (key, i) => ["APPEND", key, items(i).join("")],
      hash: (key, i) => ["HSET", key, ...items(i)],
      set: (key, i) => ["SADD", key, ...items(i)],
      zset: (key, i) => ["ZADD", key, ...items(i, [i])],
      list: (key, i) => ["RPUSH", key, ...items(i)],
      stream: (key, i) => ["XADD", key, "*", ...items(i)],
    };
    for (const type of ${JSON.stringify(TYPES)}) {
      const write = writes[type];
      // Every other write makes a key, and the rest let fifty keys grow.
      const send = (i) => redis.command(...write(i % 2 || type === "string" ? i : "big" + i % 100, i));
      await redis.command("CONFIG", "SET", "maxmemory-policy", "noeviction");
      const refusal = await fill(Infinity, send);
      await redis.command("CONFIG", "SET", "maxmemory-policy", "allkeys-random");
      const before = server.stats().evictedKeys;
      const error = await fill(1_000, (i) => send(1_000_000 + i));
      console.log(type, refusal, error, server.stats().evictedKeys > before);
      await redis.flushall();
      collectGarbage();
    }`,
  );
  assertEquals(
    output.split("\n"),
    TYPES.map((type) => `${type} OOM none true`),
  );
});

ifAllowed.test("`RedisServer` holds a small hash, set or sorted set in twice the bytes of Redis", async () => {
  const output = await withServer(
    128,
    {},
    `const COUNT = 10_000;
    const writes = [
      (i) => redis.command("HSET", "user:" + i, "id", i, "name", "Ada", "city", "London", "plan", "pro", "seen", i),
      (i) => redis.command("SADD", "ids:" + i, i, i + 1, i + 2),
      (i) => redis.command("ZADD", "rate:" + i, 1, "a" + i, 2, "b", 3, "c"),
    ];
    const used = () => (collectGarbage(), heapUsedBytes());
    for (const write of writes) {
      await fill(COUNT, write);
      const full = used();
      await redis.flushall();
      console.log(Math.round((full - used()) / COUNT));
    }`,
  );
  // Redis 7.0 takes 136, 104 and 104 bytes. The keyspace's table, which is not on the heap, adds up to 25.
  const [hash, set, zset] = output.split("\n").map((bytes) => Number(bytes) + 25);
  assert(hash! <= 2 * 136 && set! <= 2 * 104 && zset! <= 2 * 104, output);
});

ifAllowed.test("`RedisServer` answers OOM on a full heap, saves, and says when a file does not fit (soak)", async () => {
  using folder = temporaryFolder();
  const output = await withServer(
    96,
    { dir: folder.path },
    `console.log(await fill(Infinity, (i) => redis.set("key:" + i, String(i).padEnd(2_000))));
    console.log((await redis.get("key:7")).trim());`,
  );
  assertEquals(output, "OOM\n7");
  assertMatch(await withServer(48, { dir: folder.path }, ""), /^ERR_LOAD .*does not fit/);
  const reopened = await withServer(
    96,
    { dir: folder.path },
    `console.log((await redis.get("key:7")).trim());
    await redis.flushall();
    while (!await redis.set("after", 1).catch(() => false));
    console.log(await redis.dbsize());`,
  );
  assertEquals(reopened, "7\n1");
});

ifAllowed.test("`RedisServer` lets neither copies nor `allow-oom` scripts reach the end of the heap (soak)", async () => {
  const script = `#!lua flags=allow-oom
    redis.call('set', KEYS[1], string.rep('x', 2000) .. KEYS[1])`;
  const output = await withServer(
    64,
    {},
    `await fill(100_000, (i) => redis.sadd("big", "member".repeat(20) + i));
    console.log(await fill(500, (i) => redis.command("SUNIONSTORE", "copy:" + i, "big")));
    console.log(await fill(Infinity, (i) => redis.command("EVAL", ${
      JSON.stringify(script)
    }, 1, i)));`,
  );
  assertEquals(output, "OOM\nOOM");
});

ifAllowed.test("`RedisServer` keeps only the piece of a string that a script stores", async () => {
  const script = "redis.call('set', KEYS[1], cjson.decode(ARGV[1]).id) " +
    "redis.call('hset', 'pieces', string.sub(ARGV[1], 1, 40), 1)";
  // Whole, the documents would not fit into what is left of the heap.
  const count = IS_SOAK ? 2_000 : 700;
  const output = await withServer(
    64,
    {},
    `for (let i = 0; i < ${count}; i++) {
      const document = JSON.stringify({ id: crypto.randomUUID(), body: "x".repeat(50_000) });
      await redis.command("EVAL", ${JSON.stringify(script)}, 1, "id:" + i, document);
    }
    console.log(await redis.dbsize());`,
    24,
  );
  assertEquals(output, String(count + 1));
});

ifAllowed.test("`RedisServer` outlives `DUMP` and `GET` of values that its heap cannot hold twice (soak)", async () => {
  // The server's code takes 12 MiB and the list 29, of the 45 from which writes are refused.
  const output = await withServer(
    64,
    {},
    `for (let i = 0; i < 600; i++) await redis.command("RPUSH", "list", String(i).padEnd(50_000));
    using conn = await Deno.connect({ hostname: "127.0.0.1", port: server.port });
    await conn.write(new TextEncoder().encode("DUMP list\\r\\nQUIT\\r\\n"));
    const buffer = new Uint8Array(2 ** 20);
    let total = 0;
    for (let count = 0; count !== null; count = await conn.read(buffer)) total += count;
    const script = "return #redis.call('DUMP', 'list')";
    const refusal = await redis.command("EVAL", script, 0).catch((error) => error.code);
    await redis.command("DEL", "list");
    await redis.command("SETRANGE", "bits", 80_000_000, "x");
    console.log(Math.floor(total / 50_000), refusal, await redis.get("bits").catch((error) => error.code));`,
  );
  assertEquals(output, "600 OOM OOM");
});
