// @ts-nocheck: tests need no type annotations
// Needs Deno: it starts each runtime itself.
import process from "node:process";
import { gunzipSync } from "node:zlib";
// Fixes the version of the peer that the other two need.
import "npm:@opentelemetry/api@1.9.1";
import { OTLPTraceExporter } from "npm:@opentelemetry/exporter-trace-otlp-http@0.223.3";
import {
  BasicTracerProvider,
  InMemorySpanExporter,
  SimpleSpanProcessor,
} from "npm:@opentelemetry/sdk-trace-base@2.12.2";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import {
  REDIRECT_STATUSES,
  RETRYABLE_STATUSES,
  VARIABLES,
} from "../../web/telemetry/otlp_rules.ts";
import { casesOf, compare, drawFaults, faultTaker, testWith, WORDS } from "./_test_comparison.ts";
import { hangUp, startSites } from "./_test_nginx.ts";

const NAMES = ["load", "save"];
const LOST = 0;
const PASSING = [LOST, ...RETRYABLE_STATUSES];
const STATUSES = [...REDIRECT_STATUSES, 400, 401, 403, 404, 408, 413, 500];

/** The ways to name the collector: options, variables without their prefix, and the path meant. */
const ADDRESSES = {
  "url of traces": (base) => ({ options: { url: `${base}/v1/traces` }, path: "v1/traces" }),
  "tracesUrl": (base) => ({ options: { tracesUrl: `${base}/spans` }, path: "spans" }),
  "base variable": (base) => ({ variables: { [VARIABLES.url]: base }, path: "v1/traces" }),
  "base variable with a slash": (base) => ({
    variables: { [VARIABLES.url]: `${base}/otlp/` },
    path: "otlp/v1/traces",
  }),
  "variable of traces": (base) => ({
    variables: { [VARIABLES.url]: `${base}/other`, [`TRACES_${VARIABLES.url}`]: `${base}/spans/` },
    path: "spans/",
  }),
};

/** The variables that go with an address from a variable. */
const EXTRAS = [
  {},
  { [VARIABLES.headers]: "authorization=Basic%20YTpi, x-team = a=b" },
  {
    [VARIABLES.headers]: "x-team=all,authorization=k",
    [`TRACES_${VARIABLES.headers}`]: "x-team=t",
  },
  { [VARIABLES.compression]: "gzip" },
  { [VARIABLES.compression]: "gzip", [`TRACES_${VARIABLES.compression}`]: "none" },
  { [VARIABLES.protocol]: "http/protobuf", [VARIABLES.headers]: "" },
];

async function runOpenTelemetry({ options, variables, names }) {
  const memory = new InMemorySpanExporter();
  const provider = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(memory)] });
  for (const name of names) provider.getTracer("test").startSpan(name).end();
  await provider.forceFlush();

  Object.assign(process.env, variables);
  const url = options.url ?? options.tracesUrl;
  // On Deno, it takes a minute to notice that a connection which it has kept is gone.
  const exporter = new OTLPTraceExporter({ url, timeoutMillis: 120_000, keepAlive: false });
  for (const name of Object.keys(variables)) delete process.env[name];

  const spans = memory.getFinishedSpans();
  const { code, error } = await new Promise((resolve) => exporter.export(spans, resolve));
  await exporter.shutdown();
  return { isFinished: code === 0, message: `${error} ${error?.data}` };
}

async function run(sites, { address, extras = {}, faults = [] }, driver) {
  const take = faultTaker(faults);
  const data = [];
  const site = sites.add(({ url, headers }, body) => {
    if (url !== `${base}/${path}`) return new Response(null, { status: 404 });
    const fault = take("export");
    if (fault?.status === LOST) return hangUp();
    if (fault !== undefined) {
      const fields = {
        location: url,
        ...(fault.retryAfter && { "retry-after": fault.retryAfter }),
      };
      return Response.json({ message: WORDS }, { status: fault.status, headers: fields });
    }

    const isCompressed = headers.get("content-encoding") === "gzip";
    const document = JSON.parse(new TextDecoder().decode(isCompressed ? gunzipSync(body) : body));
    const names = document.resourceSpans[0].scopeSpans[0].spans.map(({ name }) => name);
    data.push([names, isCompressed, headers.get("authorization"), headers.get("x-team")]);
    return Response.json({});
  });

  const base = `http://${sites.addresses[0]}/${site}`;
  const { options = {}, variables: named, path } = ADDRESSES[address](base);
  const variables = Object.fromEntries(
    Object.entries(named ? { ...named, ...extras } : {})
      .map(([name, value]) => [`OTEL_EXPORTER_OTLP_${name}`, value]),
  );
  const input = { options, variables, names: NAMES };
  const outcome = await (driver ? driver.call("otlp", input) : runOpenTelemetry(input));
  return { ...outcome, data, isDoubled: data.length > 1 };
}

function drawCase(random) {
  const faults = drawFaults(random, () => ({
    step: "export",
    status: random.pick(random.chance(0.75) ? PASSING : STATUSES),
    retryAfter: random.pick([undefined, "0", "1"]),
  }));
  return {
    address: random.pick(Object.keys(ADDRESSES)),
    extras: random.pick(EXTRAS),
    faults,
    isRetriable: faults.every(({ status }) => PASSING.includes(status)),
  };
}

testWith(["nginx"], "`OtlpExporter` delivers wherever OpenTelemetry's does (seeded)", async () => {
  await using sites = await startSites();
  await compare(casesOf(drawSeeds(12), drawCase), (scene, driver) => run(sites, scene, driver));
});

testWith(["nginx"], "`OtlpExporter` takes each of OpenTelemetry's forms of address", async () => {
  const scenes = Object.keys(ADDRESSES).map((address) => ({ address, mustFinish: true }));
  await using sites = await startSites();
  await compare(scenes.entries(), (scene, driver) => run(sites, scene, driver));
});
