// @ts-nocheck: tests need no type annotations
/** Connections that break: nothing is lost or repeated without a word. */
import { assert, assertEquals, assertInstanceOf, assertRejects } from "@std/assert";
import { backoffMs } from "../../_internal/backoff.ts";
import { runsTimersInFlood } from "../../_internal/testing/flood.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomFractions } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { until } from "../../_internal/testing/until.ts";
import {
  RedisClient,
  type RedisClientOptions,
  RedisConnectionError,
  type RedisError,
  RedisProtocolError,
  RedisReplyError,
  type RedisState,
  type RedisSubscription,
  RedisTimeoutError,
} from "./mod.ts";
import { Proxy, ScriptedServer, startOwn } from "./servers_test.ts";

const delay = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
const HELLO = "-ERR unknown command\r\n";
const QUICK: RedisClientOptions = { reconnect: { baseMs: 1, maxMs: 5 } };

/** What became of each of a number of increments of a counter. */
async function outcomes(
  issued: Promise<number>[],
): Promise<{ done: number[]; unknown: number; unsent: number }> {
  const done: number[] = [];
  let unknown = 0;
  let unsent = 0;
  for (const result of await Promise.allSettled(issued)) {
    if (result.status === "fulfilled") done.push(result.value);
    else {
      assertInstanceOf(result.reason, RedisConnectionError);
      if (result.reason.sent) {
        assertEquals(result.reason.code, "ERR_REDIS_IN_FLIGHT");
        unknown++;
      } else unsent++;
    }
  }
  return { done, unknown, unsent };
}

ifAllowed.test("`RedisClient` tells what happened however a reply is cut: at every byte", async () => {
  await using server = await startOwn();
  await using control = await RedisClient.connect({ port: server.port });
  // Of the greeting, 1 reply to a write, 1 to a read, 1 to a write.
  for (let cut = 1; cut < 240; cut += IS_SOAK ? 1 : 3) {
    await control.flushall();
    await control.set("value", "some text");
    await using proxy = new Proxy(server.port);
    let greeted = false;
    proxy.rules = (connection) => connection === 0 ? { cutReplyAfter: cut } : {};
    let redis: RedisClient;
    try {
      redis = await RedisClient.connect({ port: proxy.port, ...QUICK });
      greeted = true;
    } catch (error) {
      assertInstanceOf(error, RedisConnectionError, `cut ${cut}`);
      assertEquals(error.code, "ERR_REDIS_CONNECT");
      continue;
    }
    assert(greeted);
    const first = redis.incr("n");
    const read = redis.get("value");
    const second = redis.incr("n");
    const written = outcomes([first, second]);
    // A read is repeated, so it never fails.
    assertEquals(await read, "some text", `cut ${cut}`);
    const { done, unknown, unsent } = await written;
    const count = Number(await control.get("n") ?? 0);
    assertEquals(done.length + unknown, 2, `cut ${cut}`);
    assertEquals(unsent, 0);
    // What was confirmed has run, once; what failed ran at most once.
    assert(count >= done.length && count <= done.length + unknown, `cut ${cut}: ${count}`);
    assertEquals(done, done.map((_, i) => i + 1), `cut ${cut}`);
    assertEquals(await redis.ping(), "PONG");
    await redis.close();
  }
});

async function writeThroughCuts(seed) {
  await using server = await startOwn();
  await using control = await RedisClient.connect({ port: server.port });
  const random = randomFractions(seed);
  await using proxy = new Proxy(server.port);
  await using redis = await RedisClient.connect({
    port: proxy.port,
    reconnect: { baseMs: 1, maxMs: 2 },
    maxOfflineCommands: 1e6,
    maxReadRetries: 1e6,
  });
  // A greeting is about 150 bytes, so some connections never get beyond it.
  proxy.rules = () => {
    const kind = random();
    if (kind < 0.2) return { refuse: true };
    if (kind < 0.5) return { cutReplyAfter: Math.floor(random() * 3_000) };
    if (kind < 0.8) return { cutRequestAfter: Math.floor(random() * 5_000) };
    return {
      cutReplyAfter: 200 + Math.floor(random() * 20_000),
      pieceBytes: 1 + Math.floor(random() * 50),
    };
  };
  proxy.cut();
  const total = IS_SOAK ? 10_000 : 3_000;
  const written: Promise<number>[] = [];
  const reads: Promise<string | null>[] = [];
  for (let i = 0; i < total; i++) {
    const write = redis.incr("n");
    write.catch(() => {});
    written.push(write);
    reads.push(redis.get("n"));
    if (i % 100 === 0) await delay(1);
  }
  const { done, unknown } = await outcomes(written);
  // Before the count: a write of unknown outcome may still be on its way.
  const values = await Promise.all(reads);
  const count = Number(await control.get("n"));
  assert(
    count >= done.length && count <= done.length + unknown,
    `seed ${seed}: ${count} of ${done.length} to ${done.length + unknown}`,
  );
  for (let i = 1; i < done.length; i++) assert(done[i]! > done[i - 1]!, `seed ${seed}: order`);
  for (const value of values) assert(Number(value) <= count, `seed ${seed}`);
  proxy.rules = () => ({});
  assertEquals(done.length + unknown, total, `seed ${seed}`);
  assert(proxy.connections > 3, `${proxy.connections} connections`);
}

ifAllowed.test("`RedisClient` neither loses nor repeats a write through a storm of cuts (seeded)", async () => {
  for (const seed of drawSeeds(1)) await writeThroughCuts(seed);
});

ifAllowed.test("`RedisClient` sends what waited when the connection comes back", async () => {
  await using server = await startOwn();
  await using proxy = new Proxy(server.port);
  const states: [RedisState, string | undefined][] = [];
  await using redis = await RedisClient.connect({
    port: proxy.port,
    ...QUICK,
    maxOfflineCommands: 5,
    onState: (state, error) => states.push([state, error?.name]),
  });
  let refuse = true;
  proxy.rules = () => ({ refuse });
  proxy.cut();
  await until(() => redis.state === "reconnecting");
  const waiting = Promise.all(["a", "b", "c", "d"].map((value) => redis.rpush("l", value)));
  const transaction = redis.multi().rpush("l", "e").rpush("l", "f").exec();
  const over = await assertRejects(() => redis.rpush("l", "never"), RedisConnectionError);
  assertEquals([over.code, over.sent], ["ERR_REDIS_QUEUE_FULL", false]);
  await delay(20);
  refuse = false;
  assertEquals(await waiting, [1, 2, 3, 4]);
  assertEquals(await transaction, [5, 6]);
  assertEquals(await redis.lrange("l", 0, -1), ["a", "b", "c", "d", "e", "f"]);
  assertEquals(states[0], ["ready", undefined]);
  assertEquals(states[1], ["reconnecting", "RedisConnectionError"]);
  assertEquals(states.at(-1), ["ready", undefined]);
});

ifAllowed.test("`RedisClient` gives up waiting for a connection: by time, by abort, by attempts", async () => {
  await using server = await startOwn();
  await using proxy = new Proxy(server.port);
  await using redis = await RedisClient.connect({
    port: proxy.port,
    reconnect: { baseMs: 1, maxMs: 2 },
    commandTimeoutMs: 500,
    maxOfflineCommands: 2,
  });
  proxy.rules = () => ({ refuse: true });
  proxy.cut();
  await until(() => redis.state === "reconnecting");
  const controller = new AbortController();
  const aborted = redis.with({ signal: controller.signal }).set("a", 1);
  const late = redis.set("b", 1);
  controller.abort(new Error("mine"));
  await assertRejects(() => aborted, Error, "mine");
  // The aborted one makes room.
  const third = redis.set("c", 1);
  for (const command of [late, third]) {
    const error = await assertRejects(() => command, RedisTimeoutError, "there is no connection");
    assertEquals([error.timeoutMs, error.sent], [500, false]);
  }
  await redis.destroy();
  proxy.rules = () => ({});
  await using brief = await RedisClient.connect({
    port: proxy.port,
    reconnect: { baseMs: 1, maxMs: 2, maxAttempts: 3 },
  });
  proxy.rules = () => ({ refuse: true });
  const before = proxy.connections;
  proxy.cut();
  await until(() => brief.state === "reconnecting");
  const failed = await assertRejects(
    () => brief.set("a", 1),
    RedisConnectionError,
    "gave up after 3 attempts",
  );
  assertEquals(failed.code, "ERR_REDIS_CLOSED");
  assertEquals(proxy.connections - before, 3);
  assertEquals(brief.state, "closed");
  proxy.rules = () => ({});
  await using single = await RedisClient.connect({ port: proxy.port, reconnect: false });
  proxy.cut();
  await until(() => single.state === "closed");
  const closed = await assertRejects(() => single.get("a"), RedisConnectionError, "ended");
  assertEquals(closed.code, "ERR_REDIS_CLOSED");
});

ifAllowed.test("`RedisClient` repeats a read only a few times to a server that hangs up on it", async () => {
  let greetings = 0;
  await using server = new ScriptedServer((words) => {
    if (words[0] !== "HELLO") return undefined;
    greetings++;
    return HELLO;
  });
  await using redis = await RedisClient.connect({
    port: server.port,
    reconnect: { baseMs: 20, maxMs: 40 },
  });
  await assertRejects(() => redis.get("a"), RedisConnectionError, "was sent and not answered");
  assert(greetings > 1 && greetings <= 5, `${greetings} greetings`);
  await redis.destroy();
});

ifAllowed.test("`RedisClient` finds a half-open connection out, and leaves it", async () => {
  await using server = await startOwn();
  await using proxy = new Proxy(server.port);
  await using redis = await RedisClient.connect({ port: proxy.port, keepAliveMs: 30, ...QUICK });
  await delay(100);
  // Pings keep an idle connection that is alive.
  assertEquals([redis.state, proxy.connections], ["ready", 1]);
  const rules = { blackhole: true };
  proxy.rules = () => rules;
  proxy.cut();
  const stuck = RedisClient.connect({ port: proxy.port, connectTimeoutMs: 50 });
  await assertRejects(() => stuck, RedisTimeoutError);
  rules.blackhole = false;
  await until(() => redis.state === "ready");
  await redis.ping();
  rules.blackhole = true;
  const write = redis.set("a", 1);
  const read = redis.get("a");
  read.catch(() => {});
  const error = await assertRejects(() => write, RedisConnectionError, "silent for");
  assertEquals([error.code, error.sent], ["ERR_REDIS_IN_FLIGHT", true]);
  rules.blackhole = false;
  assertEquals(await read, null);
});

/** Publishes until a subscription has got it: what is published before it is back is lost. */
async function hear(
  subscription: RedisSubscription,
  text: string,
  publish: () => Promise<number>,
): Promise<void> {
  let next = subscription.next();
  for (let i = 0; i < 500; i++) {
    await publish();
    const got = await Promise.race([next, delay(10)]);
    if (got?.value?.message === text) return;
    if (got !== undefined) next = subscription.next();
  }
  throw new Error(`${text} did not arrive`);
}

ifAllowed.test("`RedisSubscription` goes on after a reconnection, and counts the gap", async () => {
  await using server = await startOwn();
  for (const protocol of [2, 3] as const) {
    await using proxy = new Proxy(server.port);
    await using control = await RedisClient.connect({ port: server.port });
    await using redis = await RedisClient.connect({
      port: proxy.port,
      protocol,
      keepAliveMs: 300,
      ...QUICK,
    });
    await using news = await redis.subscribe(["a", "b"]);
    await using all = await redis.psubscribe("*");
    await using shard = await redis.ssubscribe("s");
    for (let round = 1; round <= 3; round++) {
      proxy.cut();
      const text = String(round);
      await hear(news, text, () => control.publish("a", text));
      await hear(all, text, () => control.publish("z", text));
      await hear(shard, text, () => control.spublish("s", text));
      await hear(news, `b${text}`, () => control.publish("b", `b${text}`));
      assertEquals(news.interruptions, round);
    }
    // The keep-alive of a connection that subscribes.
    await delay(700);
    assertEquals(news.interruptions, 3);
  }
});

ifAllowed.test("`RedisClient.session()` does not outlive its connection", async () => {
  await using server = await startOwn();
  await using proxy = new Proxy(server.port);
  await using redis = await RedisClient.connect({ port: proxy.port, ...QUICK });
  await using session = await redis.session();
  await session.watch("a");
  proxy.cut();
  await until(async () => {
    try {
      await session.get("a");
      return false;
    } catch (error) {
      return error instanceof RedisConnectionError;
    }
  });
  await assertRejects(() => session.multi().set("a", 1).exec(), RedisConnectionError);
  await session.close();
  await using next = await redis.session();
  assertEquals(await next.get("a"), null);
});

ifAllowed.test("`RedisClient` repeats a blocking read, and no other blocking command", async () => {
  await using server = await startOwn();
  await using proxy = new Proxy(server.port);
  await using redis = await RedisClient.connect({ port: proxy.port, ...QUICK });
  await using control = await RedisClient.connect({ port: server.port });
  const read = redis.xread({ x: "$" }, { block: 0 });
  const taken = redis.blpop(["l"], 0);
  taken.catch(() => {});
  await until(async () =>
    String(await control.command("CLIENT", "LIST")).split("flags=b").length === 3
  );
  const blocked = async () =>
    String(await control.command("CLIENT", "LIST")).match(/^id=\d+(?=.* flags=b)/gm) ?? [];
  const before = await blocked();
  proxy.cut();
  const error = await assertRejects(() => taken, RedisConnectionError);
  assertEquals(error.code, "ERR_REDIS_IN_FLIGHT");
  // The server may not have noticed yet that the old connections are gone.
  await until(async () => (await blocked()).some((id) => !before.includes(id)));
  await control.xadd("x", { a: 1 }, { id: "1-1" });
  assertEquals((await read)[0]!.entries[0]!.id, "1-1");
});

const HOSTILE: [string, string, RegExp][] = [
  ["bytes that are not a reply", "HTTP/1.1 400 Bad Request\r\n", /invalid reply/],
  ["a huge length", "$999999999999\r\n", /more than/],
  ["a length that is none", "$x\r\n", /integer/],
  ["endless nesting", "*1\r\n".repeat(1_000), /levels/],
  ["more elements than allowed", "*99999999\r\n", /elements/],
  ["an endless line", "+" + "x".repeat(100_000), /line/],
  ["a reply that nobody asked for", "+OK\r\n+surplus\r\n", /nobody asked/],
  ["a push inside a reply", "*1\r\n>1\r\n+a\r\n", /push/],
];

for (const [what, bytes, message] of HOSTILE) {
  ifAllowed.test(`\`RedisClient\` leaves a server that sends ${what}`, async () => {
    const errors: Error[] = [];
    let hostile = true;
    await using server = new ScriptedServer((words) =>
      words[0] === "HELLO" ? HELLO : hostile ? bytes : "+fine\r\n"
    );
    await using redis = await RedisClient.connect({
      port: server.port,
      ...QUICK,
      onState: (_, error) => error && errors.push(error),
    });
    const write = redis.setGet("a", 1);
    write.catch(() => {});
    await until(() => errors.length > 0);
    hostile = false;
    assertInstanceOf(errors[0], RedisProtocolError);
    assert(message.test(errors[0].message), errors[0].message);
    const [result] = await Promise.allSettled([write]);
    if (result.status === "rejected") {
      assertInstanceOf(result.reason, RedisConnectionError);
      assertEquals(result.reason.code, "ERR_REDIS_IN_FLIGHT");
    } else assertEquals(result.value, "OK");
    assertEquals(await redis.ping(), "fine");
  });
}

ifAllowed.test("`RedisClient` takes replies of another kind, and pushes without end, as typed errors or not at all", async () => {
  const answers: Record<string, string> = {
    GET: ":1\r\n",
    HGETALL: "*1\r\n+a\r\n",
    INCR: "$1\r\nx\r\n",
    SMEMBERS: "+x\r\n",
    ZRANGE: "*2\r\n+a\r\n*0\r\n",
    SCAN: "*1\r\n+0\r\n",
    XRANGE: "*1\r\n*1\r\n:1\r\n",
    GEOPOS: "*1\r\n*1\r\n+x\r\n",
    MULTI: "+OK\r\n",
    EXEC: "*0\r\n",
    ECHO: ">2\r\n+invalidate\r\n*1\r\n+a\r\n".repeat(20_000) + "+done\r\n",
  };
  await using server = new ScriptedServer((words) =>
    words[0] === "HELLO" ? HELLO : answers[words[0]!] ?? "+QUEUED\r\n"
  );
  await using redis = await RedisClient.connect({ port: server.port });
  for (
    const wrong of [
      () => redis.get("a"),
      () => redis.hgetall("a"),
      () => redis.incr("a"),
      () => redis.smembers("a"),
      () => redis.zrangeWithScores("a", 0, -1),
      () => Array.fromAsync(redis.scan()),
      () => redis.xrange("a", "-", "+"),
      () => redis.geopos("a", "b"),
      () => redis.multi().incr("a").exec(),
    ]
  ) {
    await assertRejects<RedisError>(wrong, RedisProtocolError, "The server replied with");
  }
  assertEquals(await redis.echo("x"), "done");
});

ifAllowed.test("`RedisClient` keeps trying when the server refuses it for a while", async () => {
  let refusing = false;
  await using server = new ScriptedServer((words) => {
    if (words[0] === "HELLO") return refusing ? "-NOAUTH needed\r\n" : HELLO;
    if (words[0] === "DROP") {
      refusing = true;
      return undefined;
    }
    return "+fine\r\n";
  });
  const errors: Error[] = [];
  await using redis = await RedisClient.connect({
    port: server.port,
    ...QUICK,
    onState: (_, error) => error && errors.push(error),
  });
  await assertRejects(() => redis.command("DROP"), RedisConnectionError);
  const read = redis.ping();
  await until(() =>
    errors.some((error) => error instanceof RedisReplyError && error.code === "NOAUTH")
  );
  refusing = false;
  assertEquals(await read, "fine");
});

ifAllowed.test("`RedisClient` waits longer with each connection that fails", async () => {
  for (let attempt = 1; attempt < 40; attempt++) {
    const whole = Math.min(1_000, 10 * 2 ** (attempt - 1));
    const waitMs = backoffMs(attempt - 1, { baseMs: 10, maxMs: 1_000, jitter: 0.5 });
    assert(waitMs >= whole / 2 && waitMs <= whole, `${waitMs} at ${attempt}`);
  }
  await using server = await startOwn();
  await using proxy = new Proxy(server.port);
  await using redis = await RedisClient.connect({ port: proxy.port, reconnect: { baseMs: 100 } });
  proxy.rules = () => ({ refuse: true });
  const before = proxy.connections;
  proxy.cut();
  await delay(600);
  // At once, and after 50 to 100, 100 to 200, 200 to 400 ms and so on.
  const tries = proxy.connections - before;
  assert(tries >= 1 && tries <= 5, `${tries} attempts`);
  await redis.destroy();
});

const READ_ONLY = "-READONLY You can't write against a read only replica.\r\n";

/** A server whose first connections lead to a replica. It records the commands of each connection. */
function demoted(replicaConnections: number): { server: ScriptedServer; seen: string[] } {
  const seen: string[] = [];
  const server = new ScriptedServer(([name, key], connection) => {
    if (name === "HELLO") return HELLO;
    if (name === "CLIENT") return ":1\r\n";
    seen.push(`${connection} ${name} ${key}`);
    if (name === "GET") return "$3\r\nold\r\n";
    if (connection < replicaConnections) return READ_ONLY;
    return name === "BLPOP" ? "*-1\r\n" : ":1\r\n";
  });
  return { server, seen };
}

ifAllowed.test("`RedisClient` reconnects after READONLY, and sends no command twice", async () => {
  const { server, seen } = demoted(1);
  await using _ = server;
  await using redis = await RedisClient.connect({ port: server.port });
  const first = assertRejects(() => redis.incr("a"), RedisReplyError, "READONLY");
  const read = redis.get("b");
  const second = assertRejects(() => redis.incr("c"), RedisReplyError, "READONLY");
  await first;
  assertEquals(await redis.incr("d"), 1);
  assertEquals(await read, "old");
  await second;
  assertEquals(seen, ["0 INCR a", "0 GET b", "0 INCR c", "1 INCR d"]);
});

ifAllowed.test("`RedisClient` replaces its dedicated connections after READONLY", async () => {
  const { server, seen } = demoted(2);
  await using _ = server;
  await using redis = await RedisClient.connect({ port: server.port });
  await assertRejects(() => redis.blpop(["a"], 1), RedisReplyError, "READONLY");
  assertEquals(await redis.blpop(["b"], 1), null);
  assertEquals(seen, ["1 BLPOP a", "2 BLPOP b"]);
});

ifAllowed.test("`RedisClient` stays usable on a server that remains a replica", async () => {
  for (const reconnect of [false, { maxAttempts: 1 }] as const) {
    const { server, seen } = demoted(Infinity);
    await using _ = server;
    await using redis = await RedisClient.connect({ port: server.port, reconnect });
    for (let i = 0; i < 5; i++) {
      await assertRejects(() => redis.incr("a"), RedisReplyError, "READONLY");
    }
    assertEquals(await redis.get("b"), "old");
    assertEquals(seen.length, 6);
    assertEquals(seen.at(-1) === "0 GET b", reconnect === false);
  }
});

ifAllowed.test("a server that never pauses does not hold up timers (Deno)", async () => {
  await using server = await startOwn();
  const push = new TextEncoder().encode(">2\r\n+news\r\n+hello\r\n");
  const connect = () => RedisClient.connect(server.url);
  assert(await runsTimersInFlood(connect, (client) => client.ping(), push));
});
