// @ts-nocheck: OpenTelemetry's types need those of Node.js.
// Needs Deno: it imports packages from npm.
// Holds our spans against OpenTelemetry's SDK, and against its conventions for HTTP.
import { assert, assertEquals } from "@std/assert";
import { METHODS, STATUS_CODES } from "node:http";
import { INVALID_SPAN_CONTEXT, SpanStatusCode, trace as otel } from "npm:@opentelemetry/api@1.9.1";
import { BasicTracerProvider } from "npm:@opentelemetry/sdk-trace-base@2.12.2";
import * as conventions from "npm:@opentelemetry/semantic-conventions@1.45.0";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import { inClientSpan } from "../../_internal/trace/active_trace.ts";
import { toOtelSpan } from "../../_internal/trace/lent_span.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { App } from "../app.ts";
import { encodeSpans } from "./_otlp_json.ts";
import { trace, Tracer, traceRequest } from "./mod.ts";

const CASES = 300;

const KEYS = ["a", "b", "error.type", ""];
const VALUES = ["x", "", 0, 1.5, true, false, undefined, null, { a: 1 }, ["x", "y"]];
const TIMES = [undefined, undefined, 1_700_000_000_000, new Date(0), [1_700_000_000, 0]];
const LINK = { context: { ...INVALID_SPAN_CONTEXT, traceId: "a".repeat(32) } };
const ERRORS = ["text", new TypeError("wrong"), { code: "E_FULL" }, { message: "only" }, {}];

const attributesOf = (random) => ({ [random.pick(KEYS)]: random.pick(VALUES), c: random.below(3) });

/** The arguments of each method of the API's `Span`. */
const CALLS = {
  spanContext: () => [],
  isRecording: () => [],
  setAttribute: (random) => [random.pick(KEYS), random.pick(VALUES)],
  setAttributes: (random) => [attributesOf(random)],
  addEvent: (
    random,
  ) => ["event", random.pick([attributesOf(random), ...TIMES]), random.pick(TIMES)],
  addLink: () => [LINK],
  addLinks: () => [[LINK]],
  setStatus: (random) => [{
    code: SpanStatusCode[random.pick(["UNSET", "OK", "ERROR"])],
    message: random.pick([undefined, "first", "second"]),
  }],
  updateName: (random) => [random.pick(["new", "newer"])],
  recordException: (random) => [random.pick(ERRORS), random.pick(TIMES)],
  end: (random) => [random.pick(TIMES)],
};

function tracerInto(spans) {
  return new Tracer({ exporter: { export: (span) => spans.push(span) } });
}

/** Ours has an array as JSON, of which it warns. */
function asOurs(attributes = {}) {
  const given = Object.entries(attributes).filter(([, value]) =>
    value !== undefined && value !== null
  );
  return Object.fromEntries(
    given.map(([name, value]) => [name, Array.isArray(value) ? JSON.stringify(value) : value]),
  );
}

ifAllowed.test("our span has each method of OpenTelemetry's, and records what its SDK does (seeded)", () => {
  const methods = Object.getOwnPropertyNames(
    Object.getPrototypeOf(otel.wrapSpanContext(INVALID_SPAN_CONTEXT)),
  );
  assertEquals(methods.filter((name) => !Object.hasOwn(CALLS, name)), ["constructor"]);

  using warnings = collectWarnings();
  const sdk = new BasicTracerProvider().getTracer("test");
  for (const seed of drawSeeds(CASES)) {
    const random = new Random(seed);
    const exported = [];
    const [ours, theirs] = [
      toOtelSpan(tracerInto(exported).startSpan("old")),
      sdk.startSpan("old"),
    ];
    const names = [...Array.from({ length: 8 }, () => random.pick(Object.keys(CALLS))), "end"];
    for (const name of names) {
      const values = CALLS[name](random);
      const [result, expected] = [ours[name](...values), theirs[name](...values)];
      assertEquals(result === ours, expected === theirs, `seed ${seed}: ${name}`);
      assertEquals(ours.isRecording(), theirs.isRecording(), `seed ${seed}: after ${name}`);
    }

    const [span, ...others] = exported;
    const { status } = JSON.parse(encodeSpans({}, [span])).resourceSpans[0].scopeSpans[0].spans[0];
    assertEquals({
      others,
      name: span.name,
      attributes: span.attributes,
      events: span.events.map(({ name, attributes }) => [name, attributes]),
      status: [status.code ?? SpanStatusCode.UNSET, status.message ?? ""],
    }, {
      others: [],
      name: theirs.name,
      attributes: asOurs(theirs.attributes),
      events: theirs.events.map(({ name, attributes }) => [name, asOurs(attributes)]),
      status: [theirs.status.code, theirs.status.message ?? ""],
    }, `seed ${seed}: ${names}`);
  }

  if (!IS_SHORT_FORM) return;
  for (const lacking of ["links", "the array"]) {
    assert(warnings.messages.some((message) => message.includes(lacking)), lacking);
  }
});

ifAllowed.test("our span takes each form of a time as OpenTelemetry's SDK does", () => {
  const sdk = new BasicTracerProvider().getTracer("test");
  const laterMs = Date.now() + 3_600_000;
  for (const time of [laterMs, new Date(laterMs), [Math.floor(laterMs / 1e3), 250e6]]) {
    const exported = [];
    const theirs = sdk.startSpan("job");
    for (const span of [toOtelSpan(tracerInto(exported).startSpan("job")), theirs]) {
      span.addEvent("event", time).end(time);
    }

    const [{ startMs, durationMs, events }] = exported;
    assertEquals(
      [events[0].timeMs, startMs + durationMs].map(Math.round),
      [theirs.events[0].time, theirs.endTime].map(([s, ns]) => Math.round(s * 1e3 + ns / 1e6)),
    );
  }
});

Deno.test("our trace state ignores a member that W3C Trace Context forbids", () => {
  const parent = { traceId: "a".repeat(32), spanId: "b".repeat(16), flags: 1, traceState: "a=1" };
  const state = toOtelSpan(parent).spanContext().traceState;
  assertEquals(state.set("B", "1").set("b", "1,c=2").set("t@s", "2").serialize(), "t@s=2,a=1");
});

const KNOWN_METHODS = Object.entries(conventions)
  .filter(([name]) => name.startsWith("HTTP_REQUEST_METHOD_VALUE_"))
  .map(([, method]) => method)
  // The conventions have it too, but their package lists it as experimental.
  .concat("QUERY");
/** A `Request` cannot have the others. */
const SENT_METHODS = METHODS.filter((method) => !/^(?:CONNECT|TRAC[EK])$/.test(method));
const STATUSES = Object.keys(STATUS_CODES).map(Number).filter((status) => status >= 200);

function expectedOf(method, outcome, leastError) {
  const isKnown = KNOWN_METHODS.includes(method);
  const errorType = outcome instanceof Error
    ? outcome.name
    : outcome >= leastError && String(outcome);
  return {
    name: isKnown ? method : "HTTP",
    hasFailed: Boolean(errorType),
    attributes: {
      [conventions.ATTR_HTTP_REQUEST_METHOD]: isKnown ? method : "_OTHER",
      ...!isKnown && { [conventions.ATTR_HTTP_REQUEST_METHOD_ORIGINAL]: method },
      ...errorType && { [conventions.ATTR_ERROR_TYPE]: errorType },
    },
  };
}

function summaryOf({ name, error, attributes }) {
  return { name, hasFailed: error !== undefined, attributes };
}

Deno.test("the spans of requests follow OpenTelemetry's conventions for HTTP (seeded)", async () => {
  for (const seed of drawSeeds(CASES)) {
    const random = new Random(seed);
    const method = random.pick(random.below(2) ? SENT_METHODS : ["GET", "POST"]);
    const outcome = random.below(6) ? random.pick(STATUSES) : new RangeError("broken");
    const respond = () =>
      outcome instanceof Error ? Promise.reject(outcome) : new Response(null, { status: outcome });
    const [url, address, port] = random.pick([
      ["http://shop.example", "shop.example", 80],
      ["https://shop.example", "shop.example", 443],
      ["http://[::1]:8080", "::1", 8080],
    ]);
    const spans = [];
    const tracer = tracerInto(spans);

    const app = new App({ logError() {} }).use(trace(tracer));
    const isMounted = random.below(2) === 0 && !(outcome instanceof Error);
    if (isMounted) app.mount("/shop", new App().all("/:id", respond));
    else app.all("/shop/:id", respond);
    const { status } = await app.request(`${url}/shop/7`, { method });
    const server = expectedOf(method, outcome, 500);
    server.name += " /shop/:id";
    Object.assign(server.attributes, {
      [conventions.ATTR_HTTP_ROUTE]: "/shop/:id",
      [conventions.ATTR_HTTP_RESPONSE_STATUS_CODE]: status,
      [conventions.ATTR_URL_PATH]: "/shop/7",
      [conventions.ATTR_URL_SCHEME]: url.split(":")[0],
    });
    assertEquals(summaryOf(spans[0]), server, `seed ${seed}`);

    const request = new Request(`${url}/shop/7`, { method });
    await tracer.run("job", () => traceRequest(request, async () => await respond())).catch(
      () => {},
    );
    const client = expectedOf(method, outcome, 400);
    Object.assign(client.attributes, {
      [conventions.ATTR_SERVER_ADDRESS]: address,
      [conventions.ATTR_SERVER_PORT]: port,
      [conventions.ATTR_URL_FULL]: request.url,
      ...typeof outcome === "number" && { [conventions.ATTR_HTTP_RESPONSE_STATUS_CODE]: outcome },
    });
    assertEquals(summaryOf(spans[1]), client, `seed ${seed}`);
  }
});

Deno.test("the span of a failed query has the error's code as `error.type`", async () => {
  const spans = [];
  const error = Object.assign(new Error("taken"), { code: "unique_violation" });
  const query = () => inClientSpan("INSERT", {}, () => Promise.reject(error));
  await tracerInto(spans).run("job", query).catch(() => {});
  assertEquals(spans.map(({ attributes }) => attributes), [{ "error.type": error.code }, {}]);
});
