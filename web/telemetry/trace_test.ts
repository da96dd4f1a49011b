import { assert, assertEquals, assertNotEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  activeSpan,
  App,
  client,
  type FinishedSpan,
  type LogEntry,
  logger,
  readTraceContext,
  requestId,
  serve,
  trace,
  tracedFetch,
  Tracer,
  type TracerOptions,
} from "../mod.ts";

const TRACE = "4bf92f3577b34da6a3ce929d0e0e4736";
const PARENT = "00f067aa0ba902b7";
const traceparent = `00-${TRACE}-${PARENT}-01`;

function recording(options: TracerOptions = {}) {
  const spans: FinishedSpan[] = [];
  const tracer = new Tracer({ ...options, exporter: { export: (span) => spans.push(span) } });
  return { spans, tracer };
}

Deno.test("`readTraceContext()` ignores invalid fields and reads later versions", () => {
  const read = (traceparent: string, tracestate = "") =>
    readTraceContext(new Headers({ traceparent, tracestate }));
  const invalid = [
    traceparent.toUpperCase(),
    `${traceparent}-more`,
    `${traceparent}, ${traceparent}`,
    `ff-${TRACE}-${PARENT}-01`,
    `00-${"0".repeat(32)}-${PARENT}-01`,
    `00-${TRACE}-${"0".repeat(16)}-01`,
  ];
  for (const field of invalid) assertEquals(read(field), undefined, field);
  assertEquals(read(`01-${TRACE}-${PARENT}-ff-more`)?.flags, 3);
  assertEquals(read(traceparent, "a=1 ,,\tb@c= 2")?.traceState, "a=1,b@c= 2");
  assertEquals(read(traceparent, "a=1,B=2")?.traceState, "");
});

ifAllowed.test("A trace goes through middleware, `tracedFetch()` and `client()`", async () => {
  const { spans, tracer } = recording();
  const back = new App().use(trace(tracer))
    .get("/state", (c) => c.json(c.req.headers.get("tracestate")));
  await using server = serve({ port: 0 }, back);
  const front = new App().use(trace(tracer))
    .get("/fetch", () => tracedFetch(`${server.url}/state?secret=1`))
    .get("/client", () => client<typeof back>(server.url).get("/state"));
  for (const path of ["/fetch", "/client"]) {
    const response = await front.request(path, { headers: { traceparent, tracestate: "a=1" } });
    assertEquals(await response.json(), "a=1");
    const chain = spans.splice(0).reverse();
    assertEquals(chain.map(({ kind, traceId, parentSpanId }) => [kind, traceId, parentSpanId]), [
      ["server", TRACE, PARENT],
      ["client", TRACE, chain[0]!.spanId],
      ["server", TRACE, chain[1]!.spanId],
    ]);
    assertEquals(chain[1]!.attributes["url.full"], `${server.url}/state`);
  }
  assertEquals(activeSpan(), undefined);
});

Deno.test("`trace()` records a failure, and logs carry the ids", async () => {
  const { spans, tracer } = recording();
  const entries: LogEntry[] = [];
  const log = (entry: LogEntry) => entries.push(entry);
  const app = new App({ log }).use(logger({ log }), requestId(), trace(tracer));
  app.get("/", () => Promise.reject(new Error("boom")));
  await app.request("/", { headers: { traceparent, "x-request-id": "r1" } });
  await app.request("/missing");
  assertEquals(spans.map(({ name, error }) => [name, error]), [["GET /", "boom"], [
    "GET",
    undefined,
  ]]);
  assertEquals(
    entries.slice(0, 2).map(({ requestId, traceId, spanId }) => [requestId, traceId, spanId]),
    Array(2).fill(["r1", TRACE, spans[0]!.spanId]),
  );
});

Deno.test("`Tracer` samples a share of new traces and follows a parent", async () => {
  const { spans, tracer } = recording({ sample: 0.25 });
  for (let i = 0; i < 4_000; i++) tracer.startSpan("job").end();
  assert(Math.abs(spans.length - 1_000) < 250, `${spans.length} spans`);
  const never = recording({ sample: () => false });
  await new App().use(trace(never.tracer)).request("/", { headers: { traceparent } });
  const edge = new App().use(trace(never.tracer, { acceptIncoming: false }))
    .get("/", (c) => c.text(activeSpan()!.traceId));
  assertNotEquals(await (await edge.request("/", { headers: { traceparent } })).text(), TRACE);
  assertEquals(never.spans.length, 1);
  assertThrows(() => new Tracer({ sample: NaN }), RangeError);
});

Deno.test("`Span` is bounded and exported once", async () => {
  const { spans, tracer } = recording();
  await assertRejects(() =>
    tracer.run("job", (span) => {
      for (let i = 0; i < 200; i++) {
        span.addEvent("step");
        span.setAttributes({ [`a${i}`]: "x".repeat(5_000) });
      }
      span.end();
      throw new Error("late");
    })
  );
  assertEquals(spans.map(({ events }) => events.length), [128]);
  assertEquals(Object.values(spans[0]!.attributes).join("").length, 128 * 4_096);
});
