// Needs Deno: it imports Hono from npm.
import { assertEquals, assertThrows } from "@std/assert";
import { Hono } from "npm:hono@4.13.19";
import { cors } from "npm:hono@4.13.19/cors";
import { etag } from "npm:hono@4.13.19/etag";
import { logger } from "npm:hono@5.0.6/logger";
import { App, HttpError } from "../app.ts";
import { fromHono, requestId } from "../middleware/mod.ts";

const ORIGIN = "https://shop.example";
const CORS = { origin: [ORIGIN], credentials: true, exposeHeaders: ["x-total"], maxAge: 60 };

const page = () => new Response("page", { headers: { "cache-control": "max-age=9" } });
const fail = (): Response => {
  throw new Error("on purpose");
};
const sorry = () => new Response("sorry", { status: 500 });

async function describe(response: Response): Promise<unknown[]> {
  return [response.status, [...response.headers], await response.text()];
}

Deno.test("Hono's `cors()` and `etag()` respond in App as in Hono", async () => {
  const app = new App();
  const hono = new Hono().use(cors(CORS), etag()).get("/", page).get("/fail", fail).onError(
    sorry,
  );
  app.use(fromHono(cors(CORS)), fromHono(etag())).get("/", page).get("/fail", fail).onError(sorry);
  const tag = (await hono.request("/")).headers.get("etag")!;

  const requests: RequestInit[] = [
    { headers: { origin: ORIGIN } },
    { headers: { origin: "https://other.example" } },
    { headers: { origin: ORIGIN, "if-none-match": tag } },
    { method: "OPTIONS", headers: { origin: ORIGIN, "access-control-request-headers": "x-a" } },
  ];
  for (const init of requests) {
    assertEquals(
      await describe(await app.request("/", init)),
      await describe(await hono.request("/", init)),
    );
  }
  const { status, headers } = await app.request("/fail", requests[0]);
  assertEquals([status, headers.get("access-control-allow-origin")], [500, ORIGIN]);
});

Deno.test("Hono's `logger()` runs on a host without bindings", async () => {
  const lines: string[] = [];
  const app = new App().use(fromHono(logger((line) => lines.push(line)))).get("/", page);
  assertEquals([(await app.request("/")).status, lines.length], [200, 2]);
});

Deno.test("variables keep their types beside Hono's middleware", async () => {
  const id = requestId({ generate: () => "id" });
  const apps = [
    new App().use(fromHono(cors()), id).get("/", (c) => c.text(c.get("requestId"))),
    new App().use("/*", id, fromHono(cors())).get("/", (c) => c.text(c.get("requestId"))),
    new App().get("/", fromHono(cors()), id, (c) => c.text(c.get("requestId"))),
  ];
  for (const app of apps) assertEquals(await (await app.request("/")).text(), "id");
});

Deno.test("middleware outside of `fromHono()` sees `next()` reject, and the error is handled once", async () => {
  const steps: string[] = [];
  const app = new App().use(async (_c, next) => {
    await next().catch((error) => {
      steps.push("rollback");
      throw error;
    });
  });
  for (const name of ["outer", "inner"]) {
    app.use(fromHono(async (c, next) => {
      await next();
      steps.push(`${name} ${c.res.status} ${c.error.message} ${c.env.UNSET}`);
      c.res.headers.append("x-seen", name);
    }));
  }
  app.get("/", fail).onError(() => {
    steps.push("onError");
    return sorry();
  });

  const response = await app.request("/");
  assertEquals(response.headers.get("x-seen"), "inner, outer");
  assertEquals(await response.text(), "sorry");
  assertEquals(steps, [
    "onError",
    "inner 500 on purpose undefined",
    "outer 500 on purpose undefined",
    "rollback",
  ]);
});

Deno.test("the status of a response that will not be sent is not readable", async () => {
  const forbid = () => Promise.reject(new HttpError(403));
  const definitions = [
    (app: App) => app.get("/", forbid),
    (app: App) => app.use((_c, next) => next().then(forbid)).get("/", page),
  ];
  for (const define of definitions) {
    const app = new App().use((c, next) =>
      next().finally(() => assertThrows(() => c.res.status, TypeError, "no response yet"))
    );
    define(app);
    assertEquals((await app.request("/")).status, 403);
  }
});
