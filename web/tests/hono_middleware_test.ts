// Needs Deno: it imports Hono from npm.
import { assertEquals } from "@std/assert";
import { Hono } from "npm:hono@4.13.19";
import { cors } from "npm:hono@4.13.19/cors";
import { etag } from "npm:hono@4.13.19/etag";
import { logger } from "npm:hono@5.0.6/logger";
import { App } from "../app.ts";
import { requestId } from "../middleware/mod.ts";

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
  app.use(cors(CORS), etag()).get("/", page).get("/fail", fail).onError(sorry);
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
  const app = new App().use(logger((line) => lines.push(line))).get("/", page);
  assertEquals([(await app.request("/")).status, lines.length], [200, 2]);
});

Deno.test("variables keep their types beside Hono's middleware", async () => {
  const id = requestId({ generate: () => "id" });
  const apps = [
    new App().use(cors(), id).get("/", (c) => c.text(c.get("requestId"))),
    new App().use("/*", id, cors()).get("/", (c) => c.text(c.get("requestId"))),
    new App().get("/", cors(), id, (c) => c.text(c.get("requestId"))),
  ];
  for (const app of apps) assertEquals(await (await app.request("/")).text(), "id");
});
