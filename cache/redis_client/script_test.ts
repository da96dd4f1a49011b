import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { systemClock } from "../../_internal/time.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { defineScript, RedisClient, RedisCluster, RedisUsageError } from "./mod.ts";
import { ScriptedServer, startOwn } from "./servers_test.ts";

const add = defineScript("return redis.call('INCRBY', KEYS[1], ARGV[1])", { decode: Number });

ifAllowed.test("`defineScript()`: the text is sent once, also after the server has forgotten it", async () => {
  await using server = await startOwn();
  await using redis = await RedisClient.connect({ port: server.port });
  assertEquals(add.sha1, await redis.scriptLoad(add.source));
  await redis.command("SCRIPT", "FLUSH");
  const evals = async (): Promise<number> => {
    const stats = await redis.info("commandstats");
    return Number(/cmdstat_eval:calls=(\d+)/.exec(stats)?.[1] ?? 0);
  };
  assertEquals(await redis.eval(add, ["n"], [2]), 2);
  assertEquals(await evals(), 1);
  assertEquals(await Promise.all([1, 1, 1].map((by) => redis.eval(add, ["n"], [by]))), [3, 4, 5]);
  assertEquals(await evals(), 1);
  await redis.command("SCRIPT", "FLUSH");
  // A transaction takes the whole text: it cannot go back.
  assertEquals(await redis.multi().eval(add, ["n"], [1]).get("n").exec(), [6, "6"]);
});

ifAllowed.test("`defineScript()` with `readOnly` refuses to write", async () => {
  await using server = await startOwn();
  await using redis = await RedisClient.connect({ port: server.port });
  const read = defineScript("return redis.call(ARGV[1], KEYS[1])", { readOnly: true });
  assertEquals(await redis.eval(read, ["none"], ["GET"]), null);
  await assertRejects(
    () => redis.eval(read, ["n"], ["INCR"]),
    Error,
    "Write commands are not allowed",
  );
});

ifAllowed.test("commands wait, in order, while the server reads its data", async () => {
  let refusals = 3;
  const log: string[] = [];
  await using server = new ScriptedServer((words) => {
    if (words[0] === "HELLO") return "-ERR unknown command\r\n";
    if (refusals > 0) {
      refusals--;
      return "-LOADING Redis is loading the dataset in memory\r\n";
    }
    log.push(words.join(" "));
    return "+OK\r\n";
  });
  await using redis = await RedisClient.connect({ port: server.port, db: 2 });
  assertEquals(log, ["SELECT 2"]);
  refusals = 4;
  const first = Promise.all([redis.set("a", 1), redis.set("a", 2)]);
  await new Promise((resolve) => setTimeout(resolve, 5));
  await Promise.all([first, redis.set("a", 3)]);
  assertEquals(log.filter((line) => line.startsWith("SET")), ["SET a 1", "SET a 2", "SET a 3"]);
});

ifAllowed.test("`WAIT` holds nobody up", async () => {
  const waiting = Promise.withResolvers<void>();
  await using server = new ScriptedServer((words) => {
    if (words[0] === "HELLO") return "-ERR unknown command\r\n";
    // A real server does not answer before the replicas have.
    if (words[0] === "WAIT") waiting.resolve();
    return words[0] === "WAIT" ? "" : "+OK\r\n";
  });
  await using redis = await RedisClient.connect({ port: server.port });
  const aborted = new AbortController();
  const wait = redis.with({ signal: aborted.signal }).waitReplicas(1, 0);
  wait.catch(() => {});
  await waiting.promise;
  assertEquals(await redis.set("a", 1), true);
  aborted.abort(new Error("enough"));
  await assertRejects(() => wait, Error, "enough");
});

ifAllowed.test("an argument that cannot be sent is named, and the connection stays", async () => {
  await using server = await startOwn();
  await using redis = await RedisClient.connect({ port: server.port });
  const wrong: [unknown, string][] = [
    [undefined, "Cannot encode SET: argument 2 is undefined"],
    [null, "argument 2 is null"],
    [true, "argument 2 is a boolean"],
    [{}, "argument 2 is a object"],
    [["a"], "argument 2 is an array: spread it"],
  ];
  for (const [value, message] of wrong) {
    await assertRejects(() => redis.set("k", value as string), RedisUsageError, message);
  }
  await assertRejects(
    () => redis.mget(["a", "b"] as unknown as string),
    RedisUsageError,
    "spread it",
  );
  assertEquals(await redis.get("k"), null);
});

ifAllowed.test("`RedisCluster` runs a command on all nodes where Redis says so, and joins the replies", async () => {
  const log: string[] = [];
  const nodes = [0, 1, 2].map((node) =>
    new ScriptedServer((words): string => {
      const line = words.join(" ");
      if (words[0] === "HELLO") return "-ERR unknown command\r\n";
      if (words[0] === "CLUSTER") {
        const ranges = nodes.map(({ port }, i) =>
          `*3\r\n:${i * 5462}\r\n:${
            Math.min(16_383, i * 5462 + 5461)
          }\r\n*2\r\n$9\r\n127.0.0.1\r\n:${port}\r\n`
        );
        return `*3\r\n${ranges.join("")}`;
      }
      log.push(`${node} ${line}`);
      if (words[0] === "DBSIZE") return `:${node + 1}\r\n`;
      if (words[0] === "KEYS") return `*1\r\n$1\r\n${node}\r\n`;
      if (line.startsWith("SCRIPT EXISTS")) return `*2\r\n:1\r\n:${node % 2}\r\n`;
      return "+OK\r\n";
    })
  );
  await using redis = await RedisCluster.connect([`redis://127.0.0.1:${nodes[0]!.port}`]);
  const all = async (...words: [string, ...string[]]): Promise<unknown> => {
    log.length = 0;
    const reply = await redis.command(...words);
    assertEquals(log.sort(), [0, 1, 2].map((node) => `${node} ${words.join(" ")}`));
    return reply;
  };
  assertEquals(await all("FLUSHALL"), "OK");
  assertEquals(await all("config", "set", "maxmemory", "1"), "OK");
  assertEquals(await all("SCRIPT", "LOAD", "return 1"), "OK");
  assertEquals(await all("DBSIZE"), 6);
  assertEquals(await all("KEYS", "*"), ["0", "1", "2"]);
  assertEquals(await all("SCRIPT", "EXISTS", "a", "b"), [1, 0]);
  assertEquals(await redis.dbsize(), 6);
  log.length = 0;
  await redis.command("CONFIG", "GET", "maxmemory");
  assertEquals(log.length, 1);
  await assertRejects(() => redis.command("SCAN", "0"), RedisUsageError, "use scan()");
  assert(log.length === 1);
  for (const node of nodes) await node[Symbol.asyncDispose]();
});

ifAllowed.test("a command behind a large reply does not time out while that arrives", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const [size, drops] = [2_000_000, 30];
  // The clock passes the limit three times over, a tenth with each drop.
  const { monotonic } = systemClock;
  let nowMs = 1;
  systemClock.monotonic = () => nowMs;
  const serving = (async () => {
    using conn = await listener.accept();
    const writer = conn.writable.getWriter();
    const send = (text: string) => writer.write(new TextEncoder().encode(text));
    const buffer = new Uint8Array(4096);
    for (;;) {
      const requests = new TextDecoder().decode(buffer.subarray(0, (await conn.read(buffer))!));
      if (requests.includes("large")) break;
      await send("-ERR unknown command\r\n".repeat(requests.split("*").length - 1));
    }
    await send(`$${size + drops}\r\n${"x".repeat(size)}`);
    for (let i = 0; i < drops; i++, nowMs += 2) {
      await new Promise((resolve) => setTimeout(resolve, 5));
      await send("x");
    }
    await send("\r\n+behind\r\n");
    await conn.read(buffer);
  })();
  try {
    await using redis = await RedisClient.connect({
      port: listener.addr.port,
      commandTimeoutMs: 20,
    });
    const [large, behind] = await Promise.all([redis.get("large"), redis.echo("behind")]);
    assertEquals([large!.length, behind], [size + drops, "behind"]);
  } finally {
    systemClock.monotonic = monotonic;
    await serving;
  }
});

ifAllowed.test("options by the names of other libraries are refused, not ignored", async () => {
  await assertRejects(
    () => RedisServer.start({ port: 0, appendOnly: true } as never),
    Error,
    'unknown option "appendOnly"',
  );
  await using server = await startOwn();
  const { port } = server;
  await assertRejects(
    () => RedisClient.connect({ port, host: "127.0.0.1" } as never),
    TypeError,
    'unknown option "host"',
  );
  await using redis = await RedisClient.connect({ port });
  assertThrows(() => redis.set("lock", 1, { NX: true } as never), TypeError, 'unknown option "NX"');
  assertThrows(() => redis.set("lock", 1, "NX" as never), TypeError, "must be an object");
  assertEquals(await redis.exists("lock"), 0);
});
