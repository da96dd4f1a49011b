// @ts-nocheck: OpenTelemetry's types need those of Node.js.
// Needs Deno: it imports packages from npm, and tests OTEL_DENO.
import { assertEquals, assertNotEquals } from "@std/assert";
import {
  context,
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  trace as otel,
} from "npm:@opentelemetry/api@1.9.1";
import { AsyncLocalStorageContextManager } from "npm:@opentelemetry/context-async-hooks@2.12.2";
import { BasicTracerProvider } from "npm:@opentelemetry/sdk-trace-base@2.12.2";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { inClientSpan, outsideTrace, startClientSpan } from "../../_internal/trace/active_trace.ts";
import { App } from "../app.ts";
import { serve } from "../server/mod.ts";
import { activeSpan, trace, Tracer } from "./mod.ts";

function startSdk() {
  const spans = [];
  const processor = { onStart() {}, onEnd: (span) => spans.push(span) };
  context.setGlobalContextManager(new AsyncLocalStorageContextManager());
  otel.setGlobalTracerProvider(new BasicTracerProvider({ spanProcessors: [processor] }));
  return {
    spans,
    run: (name, work) =>
      otel.getTracer("test").startActiveSpan(
        name,
        (span) => Promise.try(work, span).finally(() => span.end()),
      ),
    [Symbol.dispose]() {
      otel.disable();
      context.disable();
    },
  };
}

const query = () => inClientSpan("SELECT", { rows: 1 }, () => Promise.resolve());

ifAllowed.test("OpenTelemetry's spans and ours nest in one trace", async () => {
  using sdk = startSdk();
  const spans = [];
  const app = new App().use(trace(new Tracer({ exporter: { export: (it) => spans.push(it) } })));
  app.get("/", async (c) => {
    otel.getActiveSpan()?.setAttribute("user", "ada").updateName("home");
    await sdk.run("theirs", query);
    return c.text("done");
  });
  const traceparent = `00-${"a".repeat(32)}-${"b".repeat(16)}-01`;
  await app.request("/", { headers: { traceparent, tracestate: "vendor=1" } });

  const [[select, server], [theirs]] = [spans, sdk.spans];
  assertEquals(theirs.spanContext().traceId, "a".repeat(32));
  assertEquals(theirs.parentSpanContext.spanId, server.spanId);
  assertEquals(theirs.spanContext().traceState.set("next", "2").serialize(), "next=2,vendor=1");
  assertEquals([select.parentSpanId, select.traceState], [theirs.spanContext().spanId, "vendor=1"]);
  assertEquals([server.name, server.attributes.user], ["home", "ada"]);
});

ifAllowed.test("a client inside a span of OpenTelemetry records there", async () => {
  using sdk = startSdk();
  await query();
  await sdk.run("job", async () => {
    activeSpan()?.setAttributes({ step: 1 });
    await query();
    await outsideTrace(query);
    await inClientSpan("INSERT", {}, () => Promise.reject(new Error("full"))).catch(() => {});
  });

  assertEquals(sdk.spans.map(({ name }) => name), ["SELECT", "INSERT", "job"]);
  const [select, insert, job] = sdk.spans;
  assertEquals(select.parentSpanContext.spanId, job.spanContext().spanId);
  assertEquals([select.kind, select.attributes, job.attributes], [SpanKind.CLIENT, { rows: 1 }, {
    step: 1,
  }]);
  assertEquals(insert.status, { code: SpanStatusCode.ERROR, message: "full" });
  assertEquals(insert.events.map(({ name }) => name), ["exception"]);
});

ifAllowed.test("`startClientSpan()` continues a span of OpenTelemetry, with or without a provider", async () => {
  using sdk = startSdk();
  assertEquals(startClientSpan("Shop/outside", {}), undefined);
  await sdk.run("job", (job) => {
    startClientSpan("Shop/buy", { items: 1 }).end();

    otel.disable();
    const passedOn = startClientSpan("Shop/pay", {});
    const { traceId, spanId } = job.spanContext();
    assertEquals([passedOn.traceId, passedOn.spanId], [traceId, spanId]);
  });

  assertEquals(sdk.spans.map(({ name }) => name), ["Shop/buy", "job"]);
  const [buy, job] = sdk.spans;
  assertEquals(buy.parentSpanContext.spanId, job.spanContext().spanId);
  assertEquals([buy.kind, buy.attributes], [SpanKind.CLIENT, { items: 1 }]);
});

ifAllowed.test("`trace()` continues the host's span, but not the one in which its server started", async () => {
  using sdk = startSdk();
  const app = new App().use(trace(new Tracer())).get("/", (c) => c.text(activeSpan().traceId));
  await sdk.run("host", async (span) => {
    const { traceId } = span.spanContext();
    assertEquals(await (await app.request("/")).text(), traceId);

    await using server = serve({ port: 0 }, app);
    assertNotEquals(await (await fetch(server.url)).text(), traceId);
  });
  assertEquals(sdk.spans.map(({ name }) => name), ["GET /", "GET /", "host"]);
});

ifAllowed.test("`OTEL_DENO` gets requests with their routes and queries (e2e)", async () => {
  const spans = [];
  await using collector = serve({ port: 0 }, async (request) => {
    for (const { scopeSpans } of (await request.json()).resourceSpans ?? []) {
      spans.push(...scopeSpans.flatMap((scope) => scope.spans));
    }
    return Response.json({});
  });
  const { stdout } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", ...STD_FLAGS, import.meta.resolve("../testdata/open_telemetry_program.ts")],
    env: {
      OTEL_DENO: "true",
      OTEL_EXPORTER_OTLP_ENDPOINT: collector.url,
      OTEL_EXPORTER_OTLP_PROTOCOL: "http/json",
    },
    stderr: "inherit",
  }).output();

  const lineOf = (span) => {
    const parent = spans.find(({ spanId }) => spanId === span.parentSpanId);
    return parent === undefined ? span.name : `${lineOf(parent)} > ${span.name}`;
  };
  assertEquals(spans.filter(({ name }) => name === "SELECT").map(lineOf), [
    "GET > GET /ours/:id > SELECT",
    "GET > GET /deno/:id > SELECT",
    "GET > GET /traced/:id > GET /traced/:id > SELECT",
  ]);
  const job = new TextDecoder().decode(stdout).trim();
  assertEquals(spans.filter(({ traceId }) => traceId === job).map(lineOf).sort(), [
    "GET",
    "GET",
    "GET > GET",
    "GET > GET",
  ]);
});

ifAllowed.test("work in OpenTelemetry's root context begins a new trace", async () => {
  using _sdk = startSdk();
  const tracer = new Tracer({ exporter: { export() {} } });
  await tracer.run("request", async ({ traceId }) => {
    const detached = await context.with(ROOT_CONTEXT, () => tracer.run("job", (span) => span));
    assertNotEquals(detached.traceId, traceId);
    assertEquals(activeSpan().traceId, traceId);
  });
});
