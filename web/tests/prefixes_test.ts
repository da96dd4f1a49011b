// @ts-nocheck: tests need no type annotations
/** An application behaves below each kind of prefix as it does at the root. */
import { assertEquals } from "@std/assert";
import { dirname, join } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import {
  COMBINING,
  CREDENTIALS,
  MIDDLEWARE,
  unlistedExports,
} from "../middleware/_test_catalog.ts";
import * as web from "../mod.ts";

const { App, except, every, some, staticFiles } = web;
const newApp = () => new App({ trailingSlash: "redirect", logError() {} });
const defined = (define, app = newApp()) => {
  define(app);
  return app;
};

/** Each has the path of its prefix, and puts what `define` registers below it. */
const PLACES = {
  "route()": ["/admin", (define) => newApp().route("/admin", defined(define))],
  "group()": ["/admin", (define) => defined((app) => app.group("/admin", define))],
  "mount()": ["/admin", (define) => newApp().mount("/admin", defined(define))],
  "route() with a parameter": ["/t/red", (define) => newApp().route("/t/:team", defined(define))],
  "group() with a parameter": [
    "/t/red",
    (define) => defined((app) => app.group("/t/:team", define)),
  ],
  "mount() with a parameter": ["/t/red", (define) => newApp().mount("/t/:team", defined(define))],
  "all of them nested": ["/m/n/r/s/g/h", (define) => {
    const grouped = defined((app) => app.group("/g").group("/h", define));
    const routed = newApp().route("/r", newApp().route("/s", grouped));
    return newApp().mount("/m", newApp().mount("/n", routed.fetch));
  }],
};

const PAGE = { accept: "text/html" };
const REQUESTS = [
  ["/page"],
  ["/page", { headers: { "accept-encoding": "gzip", "accept-language": "en" } }],
  ["/page", { headers: { authorization: CREDENTIALS.basic, origin: "https://a.test" } }],
  ["/page", { headers: { authorization: CREDENTIALS.bearer, "if-none-match": "*" } }],
  ["/page", { method: "HEAD" }],
  ["/page", { method: "PUT" }],
  ["/open"],
  ["/fails"],
  ["/missing"],
  ["/missing/page", { headers: PAGE }],
  ["/app.js"],
  ["/assets/app.js"],
  ["/docs"],
  ["/docs/"],
  ["/form", { method: "POST", body: new URLSearchParams({ name: "Ada Lovelace" }) }],
  ["/form", { method: "POST", headers: { origin: "https://a.test" } }],
  ["/form", {
    method: "OPTIONS",
    headers: { origin: "https://a.test", "access-control-request-method": "POST" },
  }],
];

/** Only the presence of these is compared. */
const VARYING = ["x-request-id", "server-timing", "traceresponse", "ratelimit", "retry-after"];

async function observe(app, prefix, requests = REQUESTS) {
  const seen = [];
  for (const [path, init] of requests) {
    const response = await app.request(prefix + path, init);
    const headers = Object.fromEntries(response.headers);
    for (const name of VARYING) headers[name] &&= "present";
    if (headers.location) {
      const { pathname, search } = new URL(headers.location, `http://localhost${prefix}${path}`);
      headers.location = pathname.startsWith(prefix)
        ? pathname.slice(prefix.length) + search
        : "outside";
    }
    seen.push({ path, status: response.status, headers, body: await response.text() });
  }
  return seen;
}

async function assertSameEverywhere(define) {
  const expected = await observe(defined(define), "");
  for (const [name, [prefix, build]] of Object.entries(PLACES)) {
    assertEquals(await observe(build(define), prefix), expected, name);
  }
}

function addRoutes(app) {
  app.get("/page", (c) => c.text("Hello ".repeat(500)));
  app.get("/open", (c) => c.text("Open"));
  app.get("/fails", () => Promise.reject(new Error("Disk full")));
  app.post("/form", async (c) => c.json(await c.req.parseBody()));
}

const login = MIDDLEWARE.basicAuth;
const COMBINED = {
  every: () => every(MIDDLEWARE.cors(), except("./open", login())),
  some: () => some(except("./open", MIDDLEWARE.bearerAuth()), login()),
  except: () => except(["./open", "./missing/*"], login()),
  validate: () => web.validate({ query: (query) => query }, (c, { query }) => c.json(query)),
};

Deno.test("the test of prefixes knows every exported middleware", () => {
  const unknown = COMBINING.filter((name) => !(name in COMBINED));
  // That one wraps a whole application, and has its own test below.
  assertEquals([...unknown, ...unlistedExports()], ["methodOverride"]);
});

for (const [name, make] of Object.entries({ ...MIDDLEWARE, ...COMBINED })) {
  Deno.test(`\`${name}\` works below a prefix as at the root`, async () => {
    // A limiter that soon refuses also refills, which would make the result depend on time.
    const tight = name === "rateLimit"
      ? () => web.rateLimit(new web.TokenBucket(1e-9, 2))
      : () => make(true);
    await assertSameEverywhere((app) => addRoutes(app.use(make(false))));
    await assertSameEverywhere((app) => addRoutes(app.use("/page", tight()).use("/form", tight())));
  });
}

Deno.test("`methodOverride()` and `redirectToHttps()` keep the prefix of their mount", async () => {
  const inner = newApp().delete("/post", (c) => c.text("Deleted"));
  const app = newApp()
    .mount("/m", web.methodOverride(inner.fetch))
    .mount("/secure", web.redirectToHttps());
  const init = { method: "POST", body: new URLSearchParams({ _method: "DELETE" }) };

  assertEquals(await (await app.request("/m/post", init)).text(), "Deleted");
  assertEquals((await app.request("/m/post/", init)).headers.get("location"), "/m/post");
  const { headers } = await app.request("/secure/cart?a=1");
  assertEquals(headers.get("location"), "https://localhost/secure/cart?a=1");
});

Deno.test("a pattern of `except()` without `./` stands for the whole path", async () => {
  const app = newApp();
  addRoutes(app.group("/admin").use(except(["/admin/open", "/page"], login())));
  const seen = await observe(app, "/admin", [["/open"], ["/page"]]);
  assertEquals(seen.map(({ status }) => status), [200, 401]);
});

/** Makes a folder in which each file holds its own path. */
function folderWith(...paths) {
  const folder = temporaryFolder();
  for (const path of paths) {
    Deno.mkdirSync(dirname(join(folder.path, path)), { recursive: true });
    Deno.writeTextFileSync(join(folder.path, path), path);
    // The ETag of a new file is weak at first.
    Deno.utimeSync(join(folder.path, path), 1e9, 1e9);
  }
  return folder;
}

ifAllowed.test("`staticFiles()` works below a prefix as at the root", async () => {
  using folder = folderWith("index.html", "app.js", "docs/index.html", "admin/app.js");
  const root = folder.path;
  const definitions = [
    (app) => app.use(staticFiles({ root, prefix: "./" })),
    (app) => app.use(staticFiles({ root, prefix: "./", fallback: "index.html" })),
    (app) => app.use(staticFiles({ root, prefix: "./assets" })),
    (app) => app.use("/*", staticFiles({ root })),
    (app) => app.use("/app.js", staticFiles({ root, prefix: "./" })),
    (app) => app.use(every(MIDDLEWARE.cors(), staticFiles({ root, prefix: "./" }))),
    (app) => app.use(except("./docs/*", staticFiles({ root, prefix: "./" }))),
    (app) => app.get("/assets/*", staticFiles({ root })),
    (app) => app.get("/app.js", staticFiles({ root, prefix: "./" })),
  ];
  for (const define of definitions) await assertSameEverywhere((app) => addRoutes(define(app)));
  await assertSameEverywhere(definitions[0]);
});

async function texts(app, ...paths) {
  const seen = await observe(app, "", paths.map((path) => [path, { headers: PAGE }]));
  return seen.map(({ status, body, headers }) =>
    status === 200 ? body : headers.location ?? status
  );
}

ifAllowed.test("a folder that is laid out by whole paths serves nothing outside the prefix", async () => {
  using folder = folderWith("secret.txt", "app.js", "public/app.js", "red/a.txt");
  using _warnings = collectWarnings();
  const root = folder.path;
  const below = (prefix, ...use) => defined((app) => app.group(prefix).use(...use));

  const paths = ["/public/app.js", "/public/secret.txt"];
  assertEquals(await texts(below("/public", staticFiles({ root })), ...paths), [
    "public/app.js",
    404,
  ]);
  assertEquals(await texts(below("/public", "/*", staticFiles({ root })), ...paths), [
    "app.js",
    "secret.txt",
  ]);
  const tenants = below("/:team", staticFiles({ root }));
  assertEquals(await texts(tenants, "/red/a.txt", "/blue/red/a.txt"), ["red/a.txt", 404]);
  assertEquals(await texts(below("/x", staticFiles({ root, prefix: "" })), "/x/app.js"), [404]);
  const spelled = below("/x", staticFiles({ root, prefix: "/x/files" }));
  assertEquals(await texts(spelled, "/x/files/app.js", "/x/x/files/app.js"), ["app.js", 404]);
});

ifAllowed.test("`staticFiles()` warns once of a file that only a relative prefix would serve", async () => {
  using folder = folderWith("app.js", "index.html", ".env");
  async function warningsFor(options, ...paths) {
    using warnings = collectWarnings();
    const files = staticFiles({ root: folder.path, ...options });
    await texts(defined((app) => addRoutes(app.group("/admin").use(files))), ...paths);
    return warnings.messages.map((message) => message.includes('prefix: "./"'));
  }

  assertEquals(await warningsFor({}, "/admin/app.js", "/admin/app.js"), [true]);
  assertEquals(await warningsFor({}, "/admin/"), [true]);
  assertEquals(await warningsFor({}, "/admin/missing.js", "/admin/.env", "/admin/page"), []);
  for (const prefix of ["", "./"]) assertEquals(await warningsFor({ prefix }, "/admin/app.js"), []);
});

Deno.test("the redirect of a trailing slash stays below its prefix, and has its CORS headers", async () => {
  const origin = "https://a.test";
  const cors = () => web.cors({ origin: (asked) => asked === origin });
  const uses = [
    (app) => app.use(cors()),
    (app) => app.use("/page", cors()).use("/open", web.cors()),
    (app) => app.use(every(cors(), web.requestId())),
    (app) => app.use(except("./open", cors())),
  ];
  for (const use of uses) {
    for (const [name, [prefix, build]] of Object.entries(PLACES)) {
      const app = build((app) => addRoutes(use(app)));
      const [{ status, headers }] = await observe(app, prefix, [["/page/?a=1", {
        headers: { origin },
      }]]);
      const seen = [status, headers.location, headers["access-control-allow-origin"]];
      assertEquals(seen, [308, "/page?a=1", origin], name);
    }
  }
});

Deno.test("no other middleware of a group runs for the redirect of a trailing slash", async () => {
  const redirectOf = (...middleware) => {
    const app = newApp();
    addRoutes(app.group("/admin").use((_, next) => next(), ...middleware));
    return observe(app, "/admin", [["/page/"]]);
  };
  for (const [name, make] of Object.entries(MIDDLEWARE)) {
    if (name !== "cors") assertEquals(await redirectOf(make(true)), await redirectOf(), name);
  }
});

ifAllowed.test("the prefix itself goes to its route or the fallback, and else to the index", async () => {
  using folder = folderWith("index.html", "docs/index.html");
  const root = folder.path;
  const below = (options, path) =>
    newApp().route(
      "/admin",
      new App().use(staticFiles({ root, prefix: "./", ...options })).get(path, (c) =>
        c.text("route")),
    );

  assertEquals(await texts(below({}, "/docs"), "/admin", "/admin/"), ["/admin/", "index.html"]);
  assertEquals(await texts(below({}, "/"), "/admin"), ["route"]);
  assertEquals(await texts(below({ fallback: "index.html" }, "/api"), "/admin"), ["index.html"]);
});

Deno.test("a parameter that spans segments tells an encoded slash from its escape", async () => {
  const app = newApp()
    .get("/wild/*name", (c) => c.text(c.param("name")))
    .get("/page/:name{.+}", (c) => c.text(c.param("name")));
  const names = ["TCP/IP", "TCP%2FIP", "TCP%252FIP"];

  assertEquals(await texts(app, ...names.map((name) => `/page/${name}`)), [
    "TCP/IP",
    "TCP/IP",
    "TCP%2FIP",
  ]);
  assertEquals(await texts(app, ...names.map((name) => `/wild/${name}`)), [
    "TCP/IP",
    "TCP/IP",
    "TCP%2FIP",
  ]);
});
