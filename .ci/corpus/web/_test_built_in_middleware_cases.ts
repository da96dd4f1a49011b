// @ts-nocheck: tests need no type annotations
/** The built-in middleware, other than logins. */
import { Hono } from "npm:hono@4.13.19";
import { bodyLimit as honoBodyLimit } from "npm:hono@4.13.19/body-limit";
import { compress as honoCompress } from "npm:hono@4.13.19/compress";
import { cors as honoCors } from "npm:hono@4.13.19/cors";
import { csrf as honoCsrf } from "npm:hono@4.13.19/csrf";
import { etag as honoEtag } from "npm:hono@4.13.19/etag";
import { languageDetector } from "npm:hono@4.13.19/language";
import { methodOverride as honoMethodOverride } from "npm:hono@4.13.19/method-override";
import { prettyJSON } from "npm:hono@4.13.19/pretty-json";
import { requestId as honoRequestId } from "npm:hono@4.13.19/request-id";
import { secureHeaders as honoSecureHeaders } from "npm:hono@4.13.19/secure-headers";
import { timeout as honoTimeout } from "npm:hono@4.13.19/timeout";
import { MemoryStore, rateLimiter } from "npm:hono-rate-limiter@0.5.4";
import {
  App,
  bodyLimit,
  compress,
  cors,
  csrf,
  etag,
  language,
  methodOverride,
  rateLimit,
  requestId,
  secureHeaders,
  SlidingLog,
  timeout,
} from "../../../web/mod.ts";
import { fetchHeader, postForm, readResponse, reply, send } from "./_test_rig.ts";

const SHOP = "https://shop.example";
const FROM_SHOP = { headers: { origin: SHOP } };
const QUOTA = { limit: 2, windowMs: 3_600_000 };
const ALLOW_ORIGIN = "access-control-allow-origin";

/** The peer and both programs of a case that differs only in how its middleware is made. */
function withMiddleware({ hono, here }, program) {
  return {
    peer: "Hono",
    theirs: () => program(new Hono().use(hono())),
    ours: () => program(new App().use(here())),
  };
}

function payFromShop(app) {
  const headers = { origin: SHOP, "content-type": "application/json" };
  return send(app.post("/", reply("paid")), "/", { method: "POST", headers, body: "{}" });
}

async function fetchThrice(app) {
  app.get("/", reply("a"));
  const outcomes = [];
  for (let count = 0; count < 3; count++) {
    outcomes.push(await readResponse(await app.fetch(new Request("http://localhost/"))));
  }
  return outcomes;
}

export const cases = [
  {
    task: "Allow all origins",
    ...withMiddleware(
      { hono: honoCors, here: cors },
      (app) => fetchHeader(app.get("/", reply("a")), ALLOW_ORIGIN, "/", FROM_SHOP),
    ),
    result: { status: 200, [ALLOW_ORIGIN]: "*" },
  },
  {
    task: "Answer a preflight with credentials",
    ...withMiddleware({
      hono: () => honoCors({ origin: [SHOP], credentials: true }),
      here: () => cors({ origin: [SHOP], credentials: true }),
    }, (app) => {
      const headers = { origin: SHOP, "access-control-request-method": "PUT" };
      return fetchHeader(app.put("/", reply("a")), ALLOW_ORIGIN, "/", {
        method: "OPTIONS",
        headers,
      });
    }),
    result: { status: 204, [ALLOW_ORIGIN]: SHOP },
  },
  {
    task: "Choose the allowed origins with a function",
    ...withMiddleware({
      hono: () => honoCors({ origin: (origin) => origin.endsWith(".example") ? origin : null }),
      here: () => cors({ origin: (origin) => origin.endsWith(".example") }),
    }, (app) => fetchHeader(app.get("/", reply("a")), ALLOW_ORIGIN, "/", FROM_SHOP)),
    result: { status: 200, [ALLOW_ORIGIN]: SHOP },
  },
  {
    task: "Refuse a form from another site",
    ...withMiddleware({ hono: honoCsrf, here: csrf }, async (app) => {
      app.post("/", reply("paid"));
      const postFrom = (origin) => send(app, "/", { ...postForm("a=1"), headers: { origin } });
      return { same: await postFrom("http://localhost"), other: await postFrom(SHOP) };
    }),
    result: { same: "paid", other: 403 },
  },
  {
    task: "Take JSON from an origin that `cors()` allows, behind `csrf()`",
    peer: "Hono",
    theirs: () => payFromShop(new Hono().use(honoCors({ origin: SHOP }), honoCsrf())),
    ours: () => payFromShop(new App().use(cors({ origin: SHOP }), csrf())),
    result: "paid",
    difference: {
      kind: "protective",
      reason:
        "The request gets 403, so that a site which `cors()` lets read cannot also change data with a visitor's cookies. Name the origin in `trustedOrigins` of `csrf()` too.",
      result: 403,
    },
  },
  {
    task: "Add security headers",
    ...withMiddleware(
      { hono: honoSecureHeaders, here: secureHeaders },
      (app) => fetchHeader(app.get("/", reply("a")), "x-content-type-options"),
    ),
    result: { status: 200, "x-content-type-options": "nosniff" },
  },
  {
    task: "Answer a conditional request by its ETag",
    ...withMiddleware({ hono: honoEtag, here: etag }, async (app) => {
      const first = await fetchHeader(app.get("/", reply("a")), "etag");
      return await send(app, "/", { headers: { "if-none-match": first.etag } });
    }),
    result: 304,
  },
  {
    task: "Compress a response",
    ...withMiddleware({ hono: honoCompress, here: compress }, async (app) => {
      app.get("/", reply("tea ".repeat(1_000)));
      const { body } = await app.request("/", { headers: { "accept-encoding": "gzip" } });
      const text = await new Response(body.pipeThrough(new DecompressionStream("gzip"))).text();
      return { length: text.length };
    }),
    result: { length: 4_000 },
  },
  {
    task: "Limit the size of a body",
    ...withMiddleware({
      hono: () => honoBodyLimit({ maxSize: 5 }),
      here: () => bodyLimit({ maxBytes: 5 }),
    }, async (app) => {
      app.post("/", async (c) => c.text(await c.req.text()));
      const post = (body) => send(app, "/", { method: "POST", body });
      return { short: await post("tea"), long: await post("tea and cake") };
    }),
    result: { short: "tea", long: 413 },
  },
  {
    task: "End a request that takes too long",
    ...withMiddleware(
      { hono: () => honoTimeout(1), here: () => timeout({ timeoutMs: 1 }) },
      (app) => send(app.get("/", () => new Promise(() => {}))),
    ),
    result: 504,
    difference: {
      kind: "harmless",
      reason:
        "Both end the request. `timeout()` responds with 503, since 504 is a gateway's status.",
      result: 503,
    },
  },
  {
    task: "Give each request an id",
    ...withMiddleware({ hono: honoRequestId, here: requestId }, async (app) => {
      const response = await app.get("/", (c) => c.text(c.get("requestId"))).request("/");
      return { isInHeader: await response.text() === response.headers.get("x-request-id") };
    }),
    result: { isInHeader: true },
  },
  {
    task: "Detect the language",
    ...withMiddleware({
      hono: () => languageDetector({ supportedLanguages: ["en", "de"], fallbackLanguage: "en" }),
      here: () => language({ supported: ["en", "de"] }),
    }, (app) => {
      app.get("/", (c) => c.text(c.get("language")));
      return send(app, "/", { headers: { "accept-language": "fr, de-CH;q=0.8" } });
    }),
    result: "de",
  },
  {
    task: "Send DELETE from a form",
    peer: "Hono",
    theirs() {
      const app = new Hono();
      app.use(honoMethodOverride({ app })).delete("/", reply("deleted"));
      return send(app, "/", postForm("_method=DELETE"));
    },
    async ours() {
      const handler = methodOverride(new App().delete("/", reply("deleted")).fetch);
      return await readResponse(
        await handler(new Request("http://localhost/", postForm("_method=DELETE"))),
      );
    },
    result: "deleted",
  },
  {
    task: "Test a rate limit through `app.fetch()`",
    peer: "Hono",
    async theirs() {
      const store = new MemoryStore();
      const keyGenerator = (c) => c.env?.remoteAddr?.hostname ?? "unknown";
      try {
        return await fetchThrice(new Hono().use(rateLimiter({ ...QUOTA, keyGenerator, store })));
      } finally {
        store.shutdown();
      }
    },
    ours: () => fetchThrice(new App().use(rateLimit(new SlidingLog(QUOTA)))),
    result: ["a", "a", 429],
  },
  {
    task: "Indent JSON on request",
    peer: "Hono",
    async theirs() {
      const app = new Hono().use(prettyJSON()).get("/", (c) => c.json({ id: 1 }));
      return await (await app.request("/?pretty")).text();
    },
    result: '{\n  "id": 1\n}',
    difference: {
      kind: "missing",
      reason: "There is no `prettyJSON()`. Pass `JSON.stringify(value, null, 2)` to `c.body()`.",
    },
  },
];
