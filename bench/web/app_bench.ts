/**
 * What the application adds to a handler: `App.fetch` against a bare fetch-style handler that
 * finds its route by hand, and against Hono's `app.fetch`, without a server. Each request is a new
 * object, as on a server; what making it costs is in all rows.
 */
import "../_optional_variables.ts";
import { Hono } from "npm:hono@4.13.19";
import { getCookie, setCookie } from "npm:hono@4.13.19/cookie";
import { validator } from "npm:hono@4.13.19/validator";
import { App, type Middleware, validate } from "../../web/mod.ts";
import "../_only.ts";

/** As cheap as a request can be: a server's own is lazy, the platform's costs microseconds. */
class LazyRequest {
  readonly method = "GET";
  readonly url: string;
  readonly raw = undefined;
  constructor(url: string) {
    this.url = url;
  }
}

function request(url: string): Request {
  return new LazyRequest(url) as unknown as Request;
}

const INFO = {
  remoteAddr: { transport: "tcp", hostname: "127.0.0.1", port: 1 },
} as const;

type Fetch = (request: Request) => Response | Promise<Response>;

function bench(group: string, url: string, subjects: Record<string, Fetch>): void {
  for (const [name, fetch] of Object.entries(subjects)) {
    // Deno's timer awaits nothing if nothing is a promise: each subject keeps what it is.
    const isAsync = fetch(request(url)) instanceof Promise;
    for (let round = 0; round < 20_000; round++) fetch(request(url));
    Deno.bench({
      name,
      group: `app: ${group}`,
      baseline: name === "groundwork",
      fn: isAsync ? async () => void await fetch(request(url)) : () => void fetch(request(url)),
    });
  }
}

const NOISE = ["/about", "/users", "/posts/:id", "/posts/:id/comments", "/static/*", "/health"];

function apps(middleware: number): { app: App; hono: Hono } {
  const app = new App();
  const hono = new Hono();
  const pass: Middleware = (_c, next) => next();
  for (let index = 0; index < middleware; index++) {
    app.use(pass);
    hono.use((_c, next) => next());
  }
  for (const path of NOISE) {
    app.get(path, (c) => c.text(path));
    hono.get(path, (c) => c.text(path));
  }
  app.get("/", (c) => c.text("Hello, World!"));
  hono.get("/", (c) => c.text("Hello, World!"));
  app.get("/users/:id", (c) => c.json({ id: c.param("id"), page: c.query("page", "1") }));
  hono.get(
    "/users/:id",
    (c) => c.json({ id: c.req.param("id"), page: c.req.query("page") ?? "1" }),
  );
  return { app, hono };
}

const JSON_TYPE = { headers: { "content-type": "application/json" } };

for (const layers of [0, 3]) {
  const { app, hono } = apps(layers);
  const suffix = layers === 0 ? "" : `, ${layers} middlewares`;
  bench(`text${suffix}`, "http://localhost:8000/", {
    "groundwork": (request) => app.fetch(request, INFO),
    "bare handler": ({ url }) =>
      url.endsWith(":8000/") ? new Response("Hello, World!") : new Response(null, { status: 404 }),
    "hono": (request) => hono.fetch(request),
  });
  bench(`JSON with parameter and query${suffix}`, "http://localhost:8000/users/42?page=3", {
    "groundwork": (request) => app.fetch(request, INFO),
    "bare handler": ({ url }) => {
      const query = url.indexOf("?");
      const id = decodeURIComponent(url.slice(url.indexOf("/users/") + 7, query));
      const page = new URLSearchParams(url.slice(query)).get("page") ?? "1";
      return new Response(JSON.stringify({ id, page }), JSON_TYPE);
    },
    "hono": (request) => hono.fetch(request),
  });
}

/** What many handlers do: read a cookie, check the input, set a cookie, answer with JSON. */
function readItem(item: { name?: unknown }): { name: string } {
  if (typeof item.name !== "string") throw new Error("name must be text");
  return { name: item.name };
}

const items = new App().post(
  "/items",
  validate({ json: readItem }, (c, { json }) => {
    c.setCookie("seen", String(Number(c.cookie("seen") ?? 0) + 1));
    return c.json({ added: json.name });
  }),
);
const honoItems = new Hono().post("/items", validator("json", readItem), (c) => {
  const options = { path: "/", httpOnly: true, sameSite: "Lax" } as const;
  setCookie(c, "seen", String(Number(getCookie(c, "seen") ?? 0) + 1), options);
  return c.json({ added: c.req.valid("json").name });
});

const POST = {
  method: "POST",
  // Bytes, as a server has them: the platform hands a string back without decoding it.
  body: new TextEncoder().encode(JSON.stringify({ name: "Teapot", price: 10 })),
  headers: { "content-type": "application/json", cookie: "theme=dark; seen=7" },
};

for (
  const [name, fetch] of Object.entries({
    "groundwork": (request: Request) => app(request),
    "hono": (request: Request) => honoItems.fetch(request),
  })
) {
  const send = async (): Promise<void> => {
    const response = await fetch(new Request("http://localhost:8000/items", POST));
    if (response.status !== 200) throw new Error(await response.text());
  };
  for (let round = 0; round < 30_000; round++) await send();
  const group = "app: cookies and validated JSON";
  Deno.bench({ name, group, baseline: name === "groundwork", fn: send });
}

function app(request: Request): Response | Promise<Response> {
  return items.fetch(request, INFO);
}
