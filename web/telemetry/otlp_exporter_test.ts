import { assertEquals, assertMatch, assertObjectMatch, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Metrics, OtlpExporter, type OtlpExporterOptions, serve, Tracer } from "../mod.ts";

/** A collector that responds with these statuses first, and with 200 after them. */
function startCollector(...statuses: number[]) {
  const bodies = new Map<string, string>();
  const server = serve({ port: 0 }, async (request) => {
    bodies.set(new URL(request.url).pathname, await request.text());
    return new Response("{}", { status: statuses.shift() ?? 200, headers: { "retry-after": "0" } });
  });
  return {
    options: { url: server.url, serviceName: "shop", intervalMs: 600_000, timeoutMs: 600_000 },
    received: (path: string) => JSON.parse(bodies.get(path)!),
    [Symbol.asyncDispose]: () => server.close(),
  };
}

ifAllowed.test("`OtlpExporter.close()` sends spans and metrics in OTLP's JSON", async () => {
  await using collector = startCollector();
  const metrics = new Metrics();
  metrics.gauge("depth", { help: "Depth." }).set(Infinity);
  const sizes = metrics.exponentialHistogram("size", { help: "Size.", maxBuckets: 4 });
  for (const size of [1, 8]) sizes.observe(size);
  const exporter = new OtlpExporter({ ...collector.options, metrics });
  await new Tracer({ exporter }).run("job", (span) => span.fail("no"), { attributes: { n: 1 } });
  await exporter.close();

  const [{ resource, scopeSpans: [{ spans }] }] = collector.received("/v1/traces").resourceSpans;
  assertEquals(resource.attributes, [{ key: "service.name", value: { stringValue: "shop" } }]);
  assertObjectMatch(spans[0], {
    name: "job",
    kind: 1,
    attributes: [{ key: "n", value: { intValue: "1" } }],
    status: { code: 2, message: "no" },
  });
  assertMatch(spans[0].startTimeUnixNano, /^\d{19}$/);
  const [depth, size] =
    collector.received("/v1/metrics").resourceMetrics[0].scopeMetrics[0].metrics;
  assertEquals(depth.gauge.dataPoints[0].asDouble, "Infinity");
  assertObjectMatch(size.exponentialHistogram.dataPoints[0], {
    count: "2",
    scale: 0,
    positive: { offset: -1, bucketCounts: ["1", "0", "0", "1"] },
  });
});

ifAllowed.test("`OtlpExporter` retries 503 but not 400, and bounds its queue", async () => {
  await using collector = startCollector(503, 200, 400);
  const warnings: string[] = [];
  await using exporter = new OtlpExporter({
    ...collector.options,
    maxQueuedSpans: 2,
    log: ({ error }) => warnings.push(String(error)),
  });
  const tracer = new Tracer({ exporter });
  for (let i = 0; i < 5; i++) tracer.startSpan("job").end();
  await exporter.flush();
  assertEquals(exporter.stats(), { queuedSpans: 0, exportedSpans: 2, droppedSpans: 3 });
  tracer.startSpan("job").end();
  await exporter.flush();
  assertEquals(exporter.stats().droppedSpans, 4);
  assertEquals(warnings, ["Error: The collector responded with status 400"]);
});

ifAllowed.test("`OtlpExporter` counts only the spans that the collector accepted", async () => {
  const partialSuccess = { rejectedSpans: "2", errorMessage: "too old" };
  const redirect = (status: number) => new Response(null, { status, headers: { location: "/to" } });
  const cases: [Response, exported: number, logged: string[]][] = [
    [Response.json({ partialSuccess }), 1, ["too old"]],
    [redirect(302), 0, ["Error: The collector responded with status 302"]],
    [redirect(307), 3, []],
    [Response.json({ message: "bad id" }, { status: 400 }), 0, [
      "Error: The collector responded with status 400: bad id",
    ]],
  ];
  for (const [response, exportedSpans, expected] of cases) {
    const urls: string[] = [];
    const logged: string[] = [];
    await using server = serve(
      { port: 0 },
      ({ url }) => urls.push(url) === 1 ? response : Response.json({}),
    );
    await using exporter = new OtlpExporter({
      url: `${server.url}/otlp?token=a`,
      serviceName: "shop",
      timeoutMs: 600_000,
      log: ({ error, reason }) => logged.push(String(error ?? reason)),
    });
    const tracer = new Tracer({ exporter });
    for (let i = 0; i < 3; i++) tracer.startSpan("job").end();
    await exporter.flush();
    const droppedSpans = 3 - exportedSpans;
    assertEquals(exporter.stats(), { queuedSpans: 0, exportedSpans, droppedSpans });
    assertEquals([urls[0], logged], [`${server.url}/otlp/v1/traces?token=a`, expected]);
  }
});

/** Sets variables of `OTEL_EXPORTER_OTLP_` while an exporter is made. */
function withVariables(variables: Record<string, string>, options: OtlpExporterOptions) {
  const prefix = "OTEL_EXPORTER_OTLP_";
  for (const [name, value] of Object.entries(variables)) Deno.env.set(prefix + name, value);
  try {
    return new OtlpExporter({ intervalMs: 600_000, timeoutMs: 600_000, ...options });
  } finally {
    for (const name of Object.keys(variables)) Deno.env.delete(prefix + name);
  }
}

ifAllowed.test("`OtlpExporter` reads the variables only if its options have no address", async () => {
  const seen: unknown[] = [];
  await using server = serve({ port: 0 }, ({ url, headers }) => {
    seen.push([new URL(url).pathname, headers.get("x-key"), headers.get("content-encoding")]);
    return Response.json({});
  });
  const metrics = new Metrics();
  metrics.gauge("depth", { help: "Depth." }).set(1);
  const variables = {
    ENDPOINT: `${server.url}/base`,
    METRICS_ENDPOINT: `${server.url}/numbers`,
    HEADERS: "x-key=a%20b",
    COMPRESSION: "gzip",
  };
  const cases: [Partial<OtlpExporterOptions>, unknown[]][] = [
    [{}, [["/base/v1/traces", "a b", "gzip"], ["/numbers", "a b", "gzip"]]],
    [
      { headers: { "x-key": "own" }, compression: "none" },
      [["/base/v1/traces", "own", null], ["/numbers", "own", null]],
    ],
    [{ url: server.url }, [["/v1/metrics", null, null], ["/v1/traces", null, null]]],
    [
      { url: server.url, metricsUrl: `${server.url}/own` },
      [["/own", null, null], ["/v1/traces", null, null]],
    ],
  ];

  for (const [options, expected] of cases) {
    const exporter = withVariables(variables, { serviceName: "shop", metrics, ...options });
    new Tracer({ exporter }).startSpan("job").end();
    await exporter.close();
    assertEquals(seen.splice(0).sort(), expected);
  }
});

ifAllowed.test("`OtlpExporter` refuses a missing address, and gRPC", () => {
  const url = "http://collector.test";
  const options = { serviceName: "shop" };
  assertThrows(() => withVariables({}, options), TypeError, '"url" is required');
  assertThrows(
    () => withVariables({}, { ...options, tracesUrl: url, metrics: new Metrics() }),
    TypeError,
    '"url" is required',
  );
  assertThrows(
    () => withVariables({ ENDPOINT: url, PROTOCOL: "grpc" }, options),
    TypeError,
    "grpc",
  );
});

ifAllowed.test("`OtlpExporter.close()` lets a batch under way pause as long as it is asked to", async () => {
  const arrived = Promise.withResolvers<void>();
  const closing = Promise.withResolvers<void>();
  const statuses = [429];
  await using server = serve({ port: 0 }, async () => {
    arrived.resolve();
    await closing.promise;
    return Response.json({}, { status: statuses.shift() ?? 200, headers: { "retry-after": "3" } });
  });
  const times = { intervalMs: 600_000, timeoutMs: 600_000 };
  const exporter = new OtlpExporter({ url: server.url, serviceName: "shop", ...times });
  new Tracer({ exporter }).startSpan("job").end();

  const flushed = exporter.flush();
  await arrived.promise;
  const closed = exporter.close();
  closing.resolve();
  await Promise.all([flushed, closed]);
  assertEquals(exporter.stats(), { queuedSpans: 0, exportedSpans: 1, droppedSpans: 0 });
});

ifAllowed.test("`OtlpExporter` warns of a protocol and of headers that it does not use", async () => {
  const cases: [Record<string, string>, Partial<OtlpExporterOptions>, string[]][] = [
    [{ ENDPOINT: "http://unused.invalid", PROTOCOL: "http/protobuf" }, {}, ["PROTOCOL"]],
    [{ ENDPOINT: "http://unused.invalid", PROTOCOL: "http/json" }, {}, []],
    [{ HEADERS: "x-key=secret" }, { url: "http://unused.invalid" }, ["HEADERS"]],
  ];
  for (const [variables, options, ignored] of cases) {
    const named: string[] = [];
    const log = (entry: object) => void named.push(...JSON.stringify(entry).match(/OTEL_\w+/)!);
    await withVariables(variables, { serviceName: "shop", log, ...options }).close();
    assertEquals(named, ignored.map((name) => `OTEL_EXPORTER_OTLP_${name}`));
  }
});

ifAllowed.test("`OtlpExporter` sends nothing with `OTEL_SDK_DISABLED`", async () => {
  let requests = 0;
  await using server = serve({ port: 0 }, () => Response.json({ requests: ++requests }));
  const metrics = new Metrics();
  metrics.gauge("depth", { help: "Depth." }).set(1);

  Deno.env.set("OTEL_SDK_DISABLED", "TRUE");
  try {
    for (const options of [{ url: server.url }, {}]) {
      await using exporter = new OtlpExporter({ serviceName: "shop", metrics, ...options });
      await new Tracer({ exporter }).run("import", () => {});
    }
  } finally {
    Deno.env.delete("OTEL_SDK_DISABLED");
  }
  assertEquals(requests, 0);
});
