import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import type { FinishedSpan } from "../../_internal/trace/span.ts";
import { activeSpan, outsideTrace, Tracer } from "../../_internal/trace/tracer.ts";
import { Group, PeerPool } from "../mod.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { RedisClient } from "../redis_client/mod.ts";

function recorder(): { spans: FinishedSpan[]; tracer: Tracer } {
  const spans: FinishedSpan[] = [];
  return { spans, tracer: new Tracer({ exporter: { export: (span) => spans.push(span) } }) };
}

ifAllowed.test("`RedisClient` makes a span for each request of a trace, without its arguments", async () => {
  const { spans, tracer } = recorder();
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  await redis.set("before", 1);
  await tracer.run("request", async () => {
    await redis.set("token", "secret");
    await redis.multi().incr("a").exec();
    await redis.command("BLPOP", "none", 0.01);
    await assertRejects(() => redis.incr("token"));
  });
  await redis.set("after", 1);
  const root = spans.pop()!;
  assertEquals(spans.map(({ name }) => name), ["SET", "MULTI", "BLPOP", "INCR"]);
  for (const span of spans) assertEquals([span.kind, span.parentSpanId], ["client", root.spanId]);
  assertEquals(spans[0]!.attributes, {
    "db.system.name": "redis",
    "db.operation.name": "SET",
    "db.namespace": "0",
    "server.address": "127.0.0.1",
    "server.port": server.port,
  });
});

ifAllowed.test("`RedisServer` does not stay in the trace that started it", async () => {
  const { tracer } = recorder();
  const heard: unknown[] = [];
  const log = () => heard.push(activeSpan());
  await using server = await tracer.run("start", () => RedisServer.start({ port: 0, log }));
  await using redis = await RedisClient.connect(server.url);
  await redis.command("EVAL", "redis.log(redis.LOG_WARNING, 'hello')", 0);
  assertEquals(heard, [undefined]);
});

Deno.test("`PeerPool` carries a trace to the loader of the key's owner", async () => {
  const { spans, tracer } = recorder();
  const peers = ["http://a.test", "http://b.test"];
  const load = () => Promise.resolve(new TextEncoder().encode(activeSpan()?.traceId));
  const owner = new PeerPool({ self: peers[1]!, peers, tracer });
  const fetch = (request: Request) => outsideTrace(() => owner.fetch(request));
  const asker = new PeerPool({ self: peers[0]!, peers, fetch });
  const group = new Group({ name: "ids", maxBytes: 1_000, load });
  asker.register(group);
  owner.register(new Group({ name: "ids", maxBytes: 1_000, load }));
  let key = 0;
  while (asker.pick(String(key)) === undefined) key++;
  const value = await tracer.run("request", () => group.get(String(key)));
  assertEquals(spans.map(({ kind }) => kind), ["server", "client", "internal"]);
  assertEquals(spans[0]!.parentSpanId, spans[1]!.spanId);
  assertEquals(new TextDecoder().decode(value), spans[2]!.traceId);
});
