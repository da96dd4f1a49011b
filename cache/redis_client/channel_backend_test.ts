import { assert, assertEquals, assertRejects } from "@std/assert";
import { checkChannelContract, keep, record } from "../../_internal/testing/channel_contract.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { RedisChannelBackend } from "./channel_backend.ts";
import { RedisClient } from "./client.ts";

const PATIENT = { connectTimeoutMs: 120_000, commandTimeoutMs: 120_000 };

ifAllowed.test("`RedisChannelBackend` keeps the contract of backends", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using first = await RedisClient.connect({
    ...PATIENT,
    port: server.port,
    keyPrefix: "app:",
  });
  await using second = await RedisClient.connect({
    ...PATIENT,
    port: server.port,
    keyPrefix: "app:",
  });
  await using a = await RedisChannelBackend.connect(first);
  await using b = await RedisChannelBackend.connect(second);

  await checkChannelContract({
    backends: [a, b],
    count: async (channel) => Number(await first.command("XLEN", `channels:${channel}`)),
    connections: () => Promise.resolve(server.stats().connections),
  });
});

ifAllowed.test("`RedisChannelBackend` catches up after its subscription was cut", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect({ ...PATIENT, port: server.port });
  await using backend = await RedisChannelBackend.connect(redis, { prefix: "p:", ttlMs: 900_000 });
  const recorder = record(backend, "c");
  await recorder.upTo("<ready>");

  await redis.command("CLIENT", "KILL", "TYPE", "pubsub");
  await backend.publish("c", "meanwhile", keep(10));
  assertEquals(await recorder.upTo("meanwhile"), ["<ready>", "meanwhile"]);
  const ttlMs = Number(await redis.command("PTTL", "p:c"));
  assert(ttlMs > 0 && ttlMs <= 900_000);
});

ifAllowed.test("`RedisChannelBackend` closes with its client", async () => {
  await using server = await RedisServer.start({ port: 0 });
  const redis = await RedisClient.connect({ ...PATIENT, port: server.port });
  await using backend = await RedisChannelBackend.connect(redis);
  const recorder = record(backend, "c");
  await recorder.upTo("<ready>");

  await redis.close();
  assertEquals(await recorder.upTo("<closed>"), ["<ready>", "<closed>"]);
});

for (const kind of ["subscribe", "psubscribe", "ssubscribe"] as const) {
  ifAllowed.test(`a signal ends \`RedisClient.${kind}()\`, also before it is confirmed`, async () => {
    await using server = await RedisServer.start({ port: 0 });
    await using redis = await RedisClient.connect({ ...PATIENT, port: server.port });
    const publish = () => redis.command(kind === "ssubscribe" ? "SPUBLISH" : "PUBLISH", "c", "x");

    const early = new AbortController();
    const subscribing = redis[kind]("c", { signal: early.signal });
    early.abort(new Error("too early"));
    await assertRejects(() => subscribing, Error, "too early");
    await assertRejects(() => redis[kind]("c", { signal: early.signal }), Error, "too early");

    const stop = new AbortController();
    const subscription = await redis[kind]("c", { signal: stop.signal });
    assertEquals(await publish(), 1);
    assertEquals((await subscription.next()).value?.message, "x");
    const next = subscription.next();
    stop.abort();
    assertEquals(await next, { done: true, value: undefined });
    await until("the server has no subscriber", async () => await publish() === 0);
  });
}
