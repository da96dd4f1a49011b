import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import type { FinishedSpan } from "../../_internal/trace/span.ts";
import { activeSpan, Tracer } from "../../_internal/trace/tracer.ts";
import { Items } from "../grpc/_test_service.ts";
import { grpcClient, GrpcServer } from "../grpc/mod.ts";
import { BalancedClient, registryResolver, RpcClient, RpcRegistry, RpcServer } from "../mod.ts";

function recording() {
  const spans: FinishedSpan[] = [];
  const tracer = new Tracer({ exporter: { export: (span) => spans.push(span) } });
  /** Each span as its kind, name and error, with the kind of its parent. */
  const summary = () =>
    spans.map(({ kind, name, error, parentSpanId }) => {
      const parent = spans.find(({ spanId }) => spanId === parentSpanId);
      return [kind, name, error, parent?.kind].filter(Boolean).join(" | ");
    }).sort();
  return { tracer, summary };
}

const traceId = () => activeSpan()?.traceId ?? "none";

const Trace = {
  async id() {
    await Promise.resolve();
    return traceId();
  },
  *ids() {
    yield traceId();
    yield traceId();
  },
  fail() {
    throw Object.assign(new Error("a bug"), { expose: true });
  },
};

Deno.test("`RpcServer` continues the trace of each call, not that of the connection", async () => {
  const { tracer } = recording();
  await using server = new RpcServer({ services: { Trace } });
  await using client = await tracer.run("connect", () => RpcClient.connect(server));
  const remote = client.service<typeof Trace>("Trace");
  await tracer.run("work", async ({ traceId }) => {
    assertEquals(await remote.id(), traceId);
    assertEquals(await Array.fromAsync(remote.ids()), [traceId, traceId]);
  });
  assertEquals(await remote.id(), "none");
});

ifAllowed.test("`BalancedClient` and `RpcServer` record a span for each call", async () => {
  const { tracer, summary } = recording();
  await using server = await RpcServer.start({ services: { Trace }, tracer });
  await using client = await BalancedClient.connect([server.url]);
  await tracer.run("work", async () => {
    await client.call("Trace.id");
    await assertRejects(() => client.call("Trace.fail"), Error, "a bug");
  });
  assertEquals(summary(), [
    "client | Trace/fail | a bug | internal",
    "client | Trace/id | internal",
    "internal | work",
    "server | Trace/fail | a bug | client",
    "server | Trace/id | client",
  ]);
});

ifAllowed.test("`grpcClient()` and `GrpcServer` continue a trace", async () => {
  const { tracer, summary } = recording();
  const handlers = { get: () => ({ text: traceId() }) };
  await using traced = await new GrpcServer({ tracer }).add(Items, handlers).start({ port: 0 });
  await using plain = await new GrpcServer().add(Items, handlers).start({ port: 0 });
  await using first = grpcClient(Items, traced.url);
  await using second = grpcClient(Items, plain.url);
  await tracer.run("work", async ({ traceId }) => {
    assertEquals([(await first.get({ text: "" })).text, (await second.get({ text: "" })).text], [
      traceId,
      traceId,
    ]);
  });
  assertEquals((await second.get({ text: "" })).text, "none");
  const name = "test.Items/Get";
  assertEquals(summary(), [
    `client | ${name} | internal`,
    `client | ${name} | internal`,
    "internal | work",
    `server | ${name} | client`,
  ]);
});

ifAllowed.test("`registryResolver()` and `RpcRegistry` continue a trace", async () => {
  const { tracer, summary } = recording();
  await using registry = await RpcRegistry.start({ port: 0, tracer });
  const resolver = registryResolver(registry.url, "Trace");
  await tracer.run("work", () => resolver.resolve(new AbortController().signal));
  assertEquals(summary(), ["client | GET | internal", "internal | work", "server | GET | client"]);
});
