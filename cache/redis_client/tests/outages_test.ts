// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { startRelay } from "../../../_internal/testing/relay.ts";
import { until } from "../../../_internal/testing/until.ts";
import { collectWarnings } from "../../../_internal/testing/warnings.ts";
import { RedisRateLimitStore, SharedRateLimiter, SlidingLog } from "../../../web/mod.ts";
import { ask, tell } from "../../../servers/redis/cluster/_test_cluster.ts";
import { RedisServer } from "../../../servers/redis/mod.ts";
import { RedisClient, RedisCluster, RedisConnectionError, RedisTimeoutError } from "../mod.ts";
import { Proxy, ScriptedServer } from "../servers_test.ts";

/** Starts a cluster in which the shard of the key `a`, but not that of `b`, is behind a relay. */
async function startShards(stack) {
  const cluster = stack.use(await RedisServer.startCluster({ replicas: 0 }));
  const sick = cluster.primaryOf("a");
  const relay = await startRelay(sick.port);
  const mapAddress = (node) => node.port === sick.port ? { ...node, port: relay.port } : node;
  const redis = await RedisCluster.connect(cluster.urls, { mapAddress, splitMultiKey: true });
  stack.use(redis);
  stack.use(relay);

  await redis.dbsize();
  return { cluster, sick, relay, redis };
}

ifAllowed.test("Rate limits work beside a paused shard, also without EVAL or TIME", async () => {
  await using stack = new AsyncDisposableStack();
  const { cluster, relay, redis } = await startShards(stack);
  relay.stall();

  for (const rules of ["+@all", "+@all -eval", "+@all -time", "+@all -eval -time"]) {
    using warnings = collectWarnings();
    await tell(cluster.primaryOf("b"), `acl setuser default ${rules}`);
    const limiter = new SharedRateLimiter(new SlidingLog(9, 36e5), new RedisRateLimitStore(redis), {
      prefix: "rate:",
    });

    let granted = 0;
    for (let i = 0; i < 20; i++) granted += await limiter.allow(`{b}${rules}`);
    assertEquals([granted, warnings.messages.length], [9, Number(rules.includes("time"))], rules);
  }
});

ifAllowed.test("Commands without a key avoid a shard that has timed out", async () => {
  await using stack = new AsyncDisposableStack();
  const { relay, redis } = await startShards(stack);
  relay.stall();

  const write = () => redis.with({ timeoutMs: 5 }).incr("a");
  await assertRejects(write, RedisTimeoutError, "may have run");
  for (let i = 0; i < 30; i++) assertEquals(await redis.publish("news", i), 0);
});

ifAllowed.test("A write to several shards says that a part of it may have run", async () => {
  await using stack = new AsyncDisposableStack();
  const { sick, relay, redis } = await startShards(stack);

  await tell(sick, "config set maxmemory 1");
  const refusal = await assertRejects(() => redis.mset({ a: 1, b: 1 }), Error, "may have run");
  assertEquals([refusal.code, await redis.get("b")], ["OOM", "1"]);

  relay.cut();
  const hasty = redis.with({ timeoutMs: 5 });
  await until(() => hasty.get("a").catch((error) => error.sent === false));
  for (const write of [() => hasty.del("a", "b"), () => hasty.flushall()]) {
    assertEquals((await assertRejects(write, RedisTimeoutError)).sent, true);
  }
});

ifAllowed.test("A write in flight when a cluster client closes counts as sent", async () => {
  await using stack = new AsyncDisposableStack();
  const { sick, relay, redis } = await startShards(stack);
  relay.stall();
  const failure = assertRejects(() => redis.incr("a"), RedisConnectionError);
  await until(async () => await ask(sick, "get a") === "1");

  const closing = redis.close();
  relay.cut();
  await closing;
  assertEquals((await failure).sent, true);
});

ifAllowed.test("`exec()` says that commands ran if only MULTI was refused", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  await redis.command("ACL", "SETUSER", "default", "-@transaction");

  await assertRejects(() => redis.multi().incr("n").exec(), Error, "commands ran");
  assertEquals(await redis.get("n"), "1");
});

ifAllowed.test("The client leaves a demoted Redis 6 that refuses a script's write", async () => {
  const refusal = "-ERR Error running script (call to f_1): @user_script:2: @user_script: 2: " +
    "-READONLY You can't write against a read only replica.\r\n";
  await using server = new ScriptedServer((_, connection) => connection ? ":1\r\n" : refusal);
  await using redis = await RedisClient.connect({ port: server.port, protocol: 2 });

  await assertRejects(() => redis.command("EVAL", "", 0), Error, "READONLY");
  assertEquals(await redis.command("EVAL", "", 0), 1);
});

ifAllowed.test("`subscribe()` works again after its first connection has failed", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using proxy = new Proxy(server.port);
  proxy.rules = (connection) => ({ refuse: connection === 1 });
  await using redis = await RedisClient.connect({ port: proxy.port });

  await assertRejects(() => redis.subscribe("news"), RedisConnectionError);
  await redis.subscribe("news");
  assertEquals(await redis.publish("news", "hello"), 1);
});

ifAllowed.test("Closing rejects a command that waits for the server to load", async () => {
  const probed = Promise.withResolvers();
  await using server = new ScriptedServer(([name]) => {
    if (name === "PING") probed.resolve();
    return "-LOADING Redis is loading the dataset in memory\r\n";
  });
  const redis = await RedisClient.connect({ port: server.port, protocol: 2 });
  const failure = assertRejects(() => redis.incr("n"), RedisConnectionError, "closed");

  await probed.promise;
  await redis.destroy();
  assertEquals((await failure).sent, false);
});
