/**
 * Everyday requests beside Hono, each from a new `Request` to the last byte of the response. The
 * rows over a socket include the cost of the client's `fetch()`, which draws their ratios towards 1.
 */
import "../_optional_variables.ts";
import { join } from "@std/path";
import * as web from "../../web/mod.ts";
import { addRow, orders, peer } from "../_rows.ts";

const { App, staticFiles, validate } = web;
const hono = (path = "") => peer(`hono@4.13.19${path}`);
const { Hono } = await hono();
const { validator } = await hono("/validator");
const { serveStatic } = await hono("/deno");

type Fetch = (request: Request) => Response | Promise<Response>;
// deno-lint-ignore no-explicit-any
type Untyped = any;

/** Two applications that do the same. */
interface Pair {
  ours: Untyped;
  theirs: Untyped;
}

/** Makes both applications with the same calls. */
function both(build: (app: Untyped, isOurs: boolean) => void): Pair {
  const pair = { ours: new App(), theirs: new Hono() };
  build(pair.ours, true);
  build(pair.theirs, false);
  return pair;
}

/** Returns work that asks for each path in turn, and gives the status and the size of the body. */
function asking(fetch: Fetch, origin: string, paths: string[], init?: RequestInit) {
  let turn = 0;
  return async () => {
    const response = await fetch(new Request(origin + paths[turn++ % paths.length], init));
    const { byteLength } = await response.arrayBuffer();
    if (!response.ok) throw new Error(`${paths[0]} responds with ${response.status}`);
    return byteLength;
  };
}

function addDirect(group: string, { ours, theirs }: Pair, paths: string[], init?: RequestInit) {
  return addRow(`web: ${group}`, {
    groundwork: asking(ours.fetch, "http://localhost", paths, init),
    hono: asking(theirs.fetch, "http://localhost", paths, init),
  });
}

const LOCAL = { port: 0, hostname: "127.0.0.1", onListen() {} };

function underDeno(app: Untyped): string {
  const server = Deno.serve(LOCAL, app.fetch);
  server.unref();
  return `http://127.0.0.1:${server.addr.port}`;
}

/** Adds a row through `app.fetch()`, and one under each server. */
async function addServed(group: string, pair: Pair, paths: string[], init?: RequestInit) {
  await addDirect(group, pair, paths, init);

  const theirs = underDeno(pair.theirs);
  const origins = {
    "Deno.serve()": underDeno(pair.ours),
    "serve()": web.serve(LOCAL, pair.ours).url,
  };
  for (const [server, origin] of Object.entries(origins)) {
    await addRow(`web: ${group}, ${server}`, {
      groundwork: asking(fetch, origin, paths, init),
      hono: asking(fetch, theirs, paths, init),
    });
  }
}

/** A body as a server gets it: bytes, with their type and length. */
async function posting(body: BodyInit, type?: string): Promise<RequestInit> {
  const message = new Response(body);
  const bytes = await message.bytes();
  const headers = {
    "content-type": type ?? message.headers.get("content-type")!,
    "content-length": String(bytes.length),
  };
  return { method: "POST", body: bytes, headers };
}

const small = both((app) => {
  app.get("/", (c: Untyped) => c.text("Hello"));
  app.get("/users/:id", (c: Untyped) => {
    c.header("cache-control", "no-store");
    return c.json({ id: c.req.param("id"), page: c.req.query("page") });
  });
});
await addServed("a small route", small, ["/"]);
await addServed("a small route with a header", small, ["/users/7?page=2"]);

const ENDINGS = ["", "/:id", "/:id/comments", "/:id/comments/:comment"];
for (const count of [200, 1_000]) {
  const patterns = Array.from(
    { length: count },
    (_, index) => `/api/things${index >> 2}${ENDINGS[index % 4]}`,
  );
  const paths = patterns.map((_, index) => patterns[index * 37 % count]!.replace(/:\w+/g, "4711"));

  for (const guards of [0, 1, 20]) {
    const pair = both((app) => {
      const pass = async (_c: unknown, next: () => Promise<void>) => void await next();
      for (let index = 0; index < guards; index++) {
        app.use(index === 0 ? "*" : `/api/things${index}/*`, pass);
      }
      for (const pattern of patterns) {
        app.get(pattern, (c: Untyped) => c.json({ id: c.req.param("id") ?? "none" }));
      }
    });
    const add = count === 200 && guards === 1 ? addServed : addDirect;
    await add(`${count} routes, ${guards} middleware`, pair, paths);
  }
}

const bodies = both((app, isOurs) => {
  const count = (c: Untyped, value: object) => c.json({ count: Object.keys(value).length });
  const asIs = (value: object) => value;
  const checked = (kind: "form" | "json") =>
    isOurs
      ? [validate({ [kind]: asIs }, (c, input: Untyped) => count(c, input[kind]))]
      : [validator(kind, asIs), (c: Untyped) => count(c, c.req.valid(kind))];

  app.post("/parseBody", async (c: Untyped) => count(c, await c.req.parseBody()));
  app.post("/formData", async (c: Untyped) => count(c, [...await c.req.formData()]));
  app.post("/validate", ...checked("form"));
  app.post("/json", async (c: Untyped) => c.json(await c.req.json()));
  app.post("/validateJson", ...checked("json"));
});

function formOf(count: number): Promise<RequestInit> {
  const fields = Array.from({ length: count }, (_, index) => [`field${index}`, `Zoë & ${index}`]);
  return posting(new URLSearchParams(fields));
}

function uploadOf(sizeBytes: number): Promise<RequestInit> {
  const form = new FormData();
  const content = Uint8Array.from({ length: sizeBytes }, (_, index) => index * 2_654_435 >> 7);
  form.set("title", "Holiday");
  form.set("photo", new File([content], "photo.jpg", { type: "image/jpeg" }));
  return posting(form);
}

await addServed("a form of 8 fields", bodies, ["/parseBody"], await formOf(8));
await addDirect("a form of 200 fields", bodies, ["/parseBody"], await formOf(200));
await addDirect("a form, formData()", bodies, ["/formData"], await formOf(8));
await addDirect("a form, validate()", bodies, ["/validate"], await formOf(8));
await addServed("an upload of 4 KB", bodies, ["/parseBody"], await uploadOf(4_000));
await addServed("an upload of 500 KB", bodies, ["/parseBody"], await uploadOf(500_000));
for (const count of [1, 200]) {
  const json = await posting(JSON.stringify(orders(count)), "application/json");
  await addDirect(`JSON of ${count} orders`, bodies, ["/json"], json);
  await addDirect(`JSON of ${count} orders, validate()`, bodies, ["/validateJson"], json);
}

const root = Deno.makeTempDirSync();
addEventListener("unload", () => Deno.removeSync(root, { recursive: true }));
Deno.mkdirSync(join(root, "assets"));
const files = both((app, isOurs) => app.use((isOurs ? staticFiles : serveStatic)({ root })));
for (const kilobytes of [2, 100, 2_000]) {
  const path = `/assets/${kilobytes}.bin`;
  Deno.writeFileSync(join(root, path), new Uint8Array(kilobytes * 1_000));
  await addServed(`a file of ${kilobytes} KB`, files, [path]);
}

const SESSION_KEY = crypto.randomUUID();
const { getSignedCookie, setSignedCookie } = await hono("/cookie");
const sessions = both((app, isOurs) => {
  if (isOurs) {
    app.use(web.session({ keys: [SESSION_KEY] }));
    app.get("/", (c: Untyped) => c.json({ user: c.get("session").get("user") }));
    app.get("/visit", (c: Untyped) => {
      const session = c.get("session");
      session.set("user", "ada");
      session.set("visits", (session.get("visits") ?? 0) + 1);
      return c.text("Welcome");
    });
    return;
  }

  const read = async (c: Untyped) => JSON.parse(await getSignedCookie(c, SESSION_KEY, "s") || "{}");
  app.get("/", async (c: Untyped) => c.json({ user: (await read(c)).user }));
  app.get("/visit", async (c: Untyped) => {
    const values = JSON.stringify({ user: "ada", visits: ((await read(c)).visits ?? 0) + 1 });
    await setSignedCookie(c, "s", values, SESSION_KEY, { httpOnly: true, sameSite: "Lax" });
    return c.text("Welcome");
  });
});

async function askingWithSession(app: Untyped, path: string) {
  const [cookie] = (await app.request("/visit")).headers.get("set-cookie").split(";");
  return asking(app.fetch, "http://localhost", [path], { headers: { cookie } });
}

for (const [use, path] of [["is read", "/"], ["changes", "/visit"]] as const) {
  await addRow(`web: a signed session that ${use}`, {
    groundwork: await askingWithSession(sessions.ours, path),
    hono: await askingWithSession(sessions.theirs, path),
  });
}

const FROM_A_PAGE = {
  headers: { "origin": "https://shop.example", "accept-encoding": "gzip", "cookie": "a=1; b=2" },
};
const MIDDLEWARE = [
  ["cors", "/cors", { origin: "https://shop.example" }],
  ["etag", "/etag"],
  ["requestId", "/request-id"],
  ["secureHeaders", "/secure-headers"],
  ["compress", "/compress"],
] as const;
for (const [name, path, options] of MIDDLEWARE) {
  const theirs = (await hono(path))[name];
  for (const count of name === "etag" || name === "compress" ? [5, 200] : [5]) {
    const list = orders(count);
    const pair = both((app, isOurs) => {
      app.use((isOurs ? web[name] : theirs)(options));
      app.get("/", (c: Untyped) => c.json(list));
    });
    // Compressed sizes differ, so the work returns the coding.
    const work = (app: Untyped) => async () => {
      const response = await app.fetch(new Request("http://localhost/", FROM_A_PAGE));
      await response.arrayBuffer();
      return [response.status, response.headers.get("content-encoding")];
    };
    const contestants = { groundwork: work(pair.ours), hono: work(pair.theirs) };
    await addRow(`web: ${name}(), ${count} orders`, contestants);
  }
}
