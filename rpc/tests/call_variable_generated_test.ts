// @ts-nocheck: tests need no type annotations
// Sends a call through random applications, after attaching a user and starting a trace at their edge.
import { assertEquals } from "@std/assert";
import { gzipSync } from "node:zlib";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import {
  CREDENTIALS,
  LOGINS,
  MIDDLEWARE,
  unlistedExports,
} from "../../web/middleware/_test_catalog.ts";
import * as web from "../../web/mod.ts";
import { CallVariable, HttpRpcClient, RpcClient, RpcHandler, RpcServer } from "../mod.ts";

const WAYS = ["in process", "compressed", "fetch", "WebSocket"];
/** A request has one `Authorization` header. */
const NAMES = Object.keys(MIDDLEWARE).filter((name) => name !== LOGINS[0]);

const user = new CallVariable();
const Who = { am: () => [user.get(), web.activeSpan()?.traceId] };

function drawMiddleware(random, log) {
  const name = random.pick(NAMES);
  const made = MIDDLEWARE[name](false);
  const form = random.pick(["plain", "plain", "every", "some", "except", "own copy"]);
  log.push(`${name} (${form})`);
  if (form === "except") return web.except("/elsewhere", made);
  if (form !== "own copy") return form === "plain" ? made : web[form](made);
  return (c, next) => {
    if (c.method === "POST") c.req = new Request(c.req);
    return made(c, next);
  };
}

/** Returns an application and the path of its RPC route. `first` runs before all else. */
function drawApp(random, server, log, depth, first = []) {
  const kind = random.pick(["App", "App", "App behind a proxy"]);
  log.push(kind);
  const app = new web.App(kind === "App" ? {} : { trustedProxies: ["127.0.0.1"] });
  for (const given of first) app.use(given);
  for (let count = random.below(4); count > 0; count--) app.use(drawMiddleware(random, log));

  if (depth === 0) {
    app.all(
      "/rpc",
      (c) => c.method === "POST" ? server.post(c.req, c.info) : server.fetch(c.req, c.info),
    );
    return { app, path: "/rpc" };
  }

  const way = random.pick(["mount", "route", "mount a function", "mount methodOverride"]);
  log.push(way);
  const inner = drawApp(random, server, log, depth - 1);
  if (way === "mount" || way === "route") app[way]("/in", inner.app);
  else if (way === "mount methodOverride") app.mount("/in", web.methodOverride(inner.app.fetch));
  else app.mount("/in", (request, info) => inner.app.fetch(request, info));
  return { app, path: `/in${inner.path}` };
}

async function compressed(request) {
  const headers = new Headers(request.headers);
  headers.set("content-encoding", "gzip");
  return new Request(request.url, {
    method: "POST",
    headers,
    body: gzipSync(await request.bytes()),
  });
}

async function call(random, app, path, log) {
  const headers = { authorization: CREDENTIALS.bearer, "x-forwarded-for": "192.0.2.7" };
  const way = random.pick(WAYS);
  log.push(way);
  if (way === "in process" || way === "compressed") {
    const fetch = async (request) =>
      app.request(way === "compressed" ? await compressed(request) : request);
    return await new HttpRpcClient(`http://localhost${path}`, { headers, fetch }).call("Who.am");
  }

  await using listener = web.serve({ port: 0 }, app);
  const url = listener.url + path;
  if (way === "fetch") return await new HttpRpcClient(url, { headers }).call("Who.am");
  await using client = await RpcClient.connect(url.replace("http", "ws"), { headers });
  // A connection outlives the trace of the request that opened it.
  return (await client.call("Who.am")).slice(0, 1);
}

Deno.test("the catalog of middleware has all that `web` exports", () => {
  assertEquals(unlistedExports(), []);
});

ifAllowed.test("a request's user and trace survive every built-in middleware and `mount()` (seeded)", async () => {
  await using server = new RpcServer({ services: { Who } });
  const reached = new Set();
  for (const seed of drawSeeds(100)) {
    const random = new Random(seed);
    const log = [`seed ${seed}`];
    let traceId;
    const attach = (c, next) => {
      user.set(c.req, `user ${seed}`);
      traceId = web.activeSpan().traceId;
      return next();
    };

    const edge = [web.trace(new web.Tracer()), attach];
    const { app, path } = drawApp(random, server, log, random.below(3), edge);
    const seen = await call(random, app, path, log).catch((error) => [error.message]);
    assertEquals(seen, [`user ${seed}`, traceId].slice(0, seen.length), log.join(", "));
    for (const entry of log.slice(1)) reached.add(entry.split(" (")[0]);
  }
  if (IS_SHORT_FORM) assertEquals([...NAMES, ...WAYS].filter((name) => !reached.has(name)), []);
});

ifAllowed.test("behind `trace()`, every span of a traced call has an exported parent", async () => {
  const spans = [];
  const tracer = new web.Tracer({ exporter: { export: (span) => spans.push(span) } });
  const handler = new RpcHandler({ services: { Job: { run: () => tracer.run("step", () => 1) } } });
  const app = new web.App().use(web.trace(tracer)).post("/", (c) => handler.fetch(c.req));
  await using listener = web.serve({ port: 0 }, app);

  await tracer.run("caller", () => new HttpRpcClient(listener.url).call("Job.run"));
  const ids = spans.map(({ spanId }) => spanId);
  const orphans = spans.filter(({ parentSpanId }) => !ids.includes(parentSpanId));
  assertEquals(orphans.map(({ name }) => name), ["caller"]);
});
