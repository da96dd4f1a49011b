/** Code that was written for Hono means the same here, or fails with a message that says what to write. */
import {
  assert,
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  App,
  basicAuth,
  bearerAuth,
  client,
  compress,
  type Context,
  cors,
  csrf,
  every,
  except,
  HttpError,
  jwtAuth,
  logger,
  methodOverride,
  type Middleware,
  type Next,
  requestId,
  type RouteHandler,
  secureHeaders,
  serve,
  signJwt,
  some,
  timeout,
  timing,
  validate,
  verifyJwt,
} from "../mod.ts";

/** For code that the types refuse, and `deno run` does not. */
// deno-lint-ignore no-explicit-any
const untyped = (value: unknown): any => value;

const ok: RouteHandler = (c) => c.text("ok");

/** An application that answers any failure with its message. */
function telling(): App {
  return new App().onError((error, c) => c.text((error as Error).message, 500));
}

async function textOf(app: App, path: string, init?: RequestInit): Promise<string> {
  return await (await app.request(path, init)).text();
}

async function statusOf(app: App, path: string, init?: RequestInit): Promise<number> {
  const response = await app.request(path, init);
  await response.body?.cancel();
  return response.status;
}

ifAllowed.test("`c.req` has Hono's shortcuts, on our server too, and stays a `Request`", async () => {
  const app = new App().get("/u/:id/*", ({ req }) =>
    Response.json([
      [req.param("id"), req.param(), req.path, req.routePath],
      [req.query("q"), req.query(), req.queries("q"), req.queries("none") ?? null, req.queries()],
      [req.header("X-A"), req.header("none") === undefined, req.header()["x-a"]],
      [req.raw === req, req instanceof Request, new Request(req).headers.get("x-a")],
    ]));
  const expected = [
    ["a b", { id: "a b" }, "/u/a b/%2F%25", "/u/:id/*"],
    ["1", { q: "1" }, ["1", "2"], null, { q: ["1", "2"] }],
    ["a", true, "a"],
    [true, true, "a"],
  ];
  const path = "/u/a%20b/%2F%25?q=1&q=2";
  const headers = { "x-a": "a" };

  assertEquals(await (await app.request(path, { headers })).json(), expected);
  await using server = serve({ port: 0 }, app);
  assertEquals(await (await fetch(server.url + path, { headers })).json(), expected);
  assert(!("param" in new Request("http://localhost/")));
});

Deno.test("`c.req.parseBody()` reads a form, also after `formData()`", async () => {
  const app = new App().post("/", async (c) => {
    if (c.query("form") !== undefined) await c.req.formData();
    return c.json([await c.req.parseBody(), await c.req.parseBody({ all: true, dot: true })]);
  });
  const body = new URLSearchParams("a=1&a=2&b[]=3&c.d=4&__proto__.e=5");
  const [plain, rich] = await (await app.request("/?form", { method: "POST", body })).json();

  assertEquals(plain, { a: "2", "b[]": ["3"], "c.d": "4", "__proto__.e": "5" });
  assertEquals(rich, { a: ["1", "2"], "b[]": ["3"], c: { d: "4" } });
  assertEquals(await textOf(app, "/", { method: "POST", body: "text" }), "[{},{}]");
});

Deno.test("`Context` takes a status, options and headers as Hono's does", async () => {
  const app = new App().get("/status", (c) => {
    c.status(201);
    c.set("name", "Ada");
    c.header("x-last", "1");
    c.header("X-Last", "2");
    c.header("x-both", "1");
    c.header("x-both", "2", { append: true });
    c.header("x-gone", "1");
    c.header("x-gone", undefined);
    return c.json(c.var);
  }).get(
    "/init",
    (c) => c.text("", { status: 202, headers: { "x-a": "a" } }, { "x-b": ["1", "2"] }),
  )
    .get("/url", (c) => c.redirect(new URL("https://a.example/b")))
    .get("/res", untyped((c: Context) => void (c.res = c.newResponse("set", 203))));

  const first = await app.request("/status");
  assertEquals([first.status, await first.json()], [201, { name: "Ada" }]);
  assertEquals(["x-last", "x-both", "x-gone"].map((name) => first.headers.get(name)), [
    "2",
    "1, 2",
    null,
  ]);
  const { status, headers } = await app.request("/init");
  assertEquals([status, headers.get("x-a"), headers.get("x-b")], [202, "a", "1, 2"]);
  assertEquals((await app.request("/url")).headers.get("location"), "https://a.example/b");
  assertEquals(await statusOf(app, "/res"), 203);
});

Deno.test("`Context` says what to write for the members that it lacks", async () => {
  const habits: [RouteHandler, string][] = [
    [(c) => untyped(c).env.DB, "Deno.env.get()"],
    [(c) => untyped(c).executionCtx.waitUntil(), "write c.waitUntil()"],
    [(c) => c.json(c.error), "try { await next(); }"],
    [(c) => c.html(untyped(Promise.resolve(""))), "c.html(await"],
  ];
  for (const [handler, advice] of habits) {
    assertStringIncludes(await textOf(telling().get("/", handler), "/"), advice);
  }
});

Deno.test("`HttpError` takes the arguments of `HTTPException`, which may be thrown too", async () => {
  const res = new Response("own", { headers: { "x-a": "a" } });
  const foreign = Object.assign(new Error(), {
    getResponse: () => new Response("its", { status: 418 }),
  });
  const errors = [new HttpError(503, { message: "Later" }), new HttpError(401, { res }), foreign];
  const seen = [];
  for (const error of errors) {
    const app = new App({ logError() {} }).get("/", () => Promise.reject(error));
    const response = await app.request("/");
    seen.push([response.status, await response.text(), response.headers.get("x-a")]);
  }
  assertEquals(seen, [[503, "Later", null], [401, "own", "a"], [418, "its", null]]);
});

Deno.test("A route that ends with a middleware guards the routes after it", async () => {
  const child = new App();
  untyped(child).post("/api/*", bearerAuth({ token: "secret" }));
  untyped(child).get("/alone", (c: Context, _next: unknown) => c.text("alone"));
  child.post("/api/notes", ok).get("/api/notes", ok);

  for (const app of [child, new App().route("/", child)]) {
    const headers = { authorization: "Bearer secret" };
    assertEquals(await statusOf(app, "/api/notes", { method: "POST" }), 401);
    assertEquals(await statusOf(app, "/api/notes", { method: "POST", headers }), 200);
    assertEquals(await statusOf(app, "/api/other", { method: "POST", headers }), 404);
    assertEquals(await statusOf(app, "/api/notes"), 200);
    assertEquals(await textOf(app, "/alone"), "alone");
  }
});

Deno.test("A route that ends with a middleware runs once, and later middleware too", async () => {
  const count: Middleware = (c, next) => {
    c.header("x-runs", "1", "append");
    return next();
  };
  const direct: App = untyped(new App()).get("*", count);
  const joined = new App().route("/", untyped(new App()).get("*", count));
  const below = new App().route(
    "/a",
    untyped(new App()).use((_c: Context, next: Next) => next()).get("*", count),
  );
  for (const app of [direct, joined]) app.use((c) => c.text("late"));

  for (const [app, text] of [[direct, "late"], [joined, "late"], [below, "Not Found"]] as const) {
    const response = await app.request("/a/b");
    assertEquals([response.headers.get("x-runs"), await response.text()], ["1", text]);
  }
});

Deno.test("`App.on()` takes middleware, several patterns and lower case", async () => {
  const app = new App().on("put", ["a", "/b"], bearerAuth({ token: "secret" }), ok);
  const headers = { authorization: "Bearer secret" };
  assertEquals(await statusOf(app, "/a", { method: "PUT" }), 401);
  assertEquals(await textOf(app, "/b", { method: "PUT", headers }), "ok");
});

Deno.test("A middleware sees the parameters of its own pattern", async () => {
  const app = new App().use("/teams/:team/*", async (c, next) => {
    const before = c.req.param("team");
    await next();
    c.header("x-team", `${before} ${c.param("team")}`);
  }).get("/teams/:id/members", (c) => c.json(c.req.param()));
  const response = await app.request("/teams/red/members");
  assertEquals([response.headers.get("x-team"), await response.json()], ["red red", { id: "red" }]);
});

Deno.test("`App.route()` applies a child without routes to what follows below its prefix", async () => {
  const app = new App().route("/api", new App().use("*", bearerAuth({ token: "secret" })))
    .route("/api", new App().get("/notes", ok)).get("/open", ok);
  assertEquals([await statusOf(app, "/api/notes"), await statusOf(app, "/open")], [401, 200]);
});

Deno.test("`App.route()` keeps the parent's late errors from the child's handler", async () => {
  const late: Middleware = async (_c, next) => {
    await next();
    throw new Error("parent's");
  };
  const child = new App().get("/", ok).onError((_error, c) => c.text("child's"));
  assertEquals(await textOf(telling().use(late).route("/a", child), "/a"), "parent's");
});

Deno.test("`App.mount()` takes the prefix `/`", async () => {
  const app = new App().get("/own", ok).mount("/", (request) => new Response(request.url));
  assertEquals([await textOf(app, "/own"), await textOf(app, "/a")], ["ok", "http://localhost/a"]);
});

ifAllowed.test("`client()` fills in Hono's patterns", async () => {
  const app = new App()
    .get("/a/*/:user-id", (c) => c.json(c.params))
    .get("/f/:name{.+\\.png}", (c) => c.json(c.params))
    .get("/assets*", (c) => c.json(c.params));
  await using server = serve({ port: 0 }, app);
  const api = client<typeof app>(server.url);

  const user = await api.get("/a/*/:user-id", { params: { "user-id": 7 } });
  assertEquals(await user.json(), { "user-id": "7" });
  const file = await api.get("/f/:name{.+\\.png}", { params: { name: "a/b.png" } });
  assertEquals(await file.json(), { name: "a/b.png" });
  const asset = await api.get("/assets*", { params: { "*": "-v2/a" } });
  assertEquals(await asset.json(), { "*": "-v2/a" });
});

Deno.test("`cors()` takes a function that returns the origin", async () => {
  const answers: Record<string, string> = { a: "a", b: "a", c: "*" };
  const app = new App().use(cors({ origin: (origin) => answers[origin], credentials: true }));
  const seen = [];
  for (const origin of ["a", "b", "c", "d"]) {
    const { headers } = await app.request("/", { headers: { origin } });
    seen.push(["origin", "credentials"].map((name) => headers.get(`access-control-allow-${name}`)));
  }
  assertEquals(seen, [["a", "true"], [null, null], ["*", null], [null, null]]);
});

Deno.test("`some()`, `every()` and `except()` take conditions", async () => {
  const isAsked = (c: Context) => c.query("in") !== undefined;
  const guard = bearerAuth({ token: "secret" });
  const app = new App().get("/some", some(isAsked, guard), ok).get("/every", every(isAsked), ok)
    .get("/except", except(["/other", isAsked], guard), ok);
  for (const [path, refusal] of Object.entries({ "/some": 401, "/every": 403, "/except": 401 })) {
    assertEquals([await statusOf(app, `${path}?in`), await statusOf(app, path)], [200, refusal]);
  }
});

Deno.test("Middleware takes Hono's short forms, and sets its variables", async () => {
  const lines: string[] = [];
  const options = { algorithm: "HS256", key: "a secret of 16 bytes" } as const;
  const app = new App().use(logger((line) => lines.push(line)))
    .get("/slow", timeout(1), () => new Promise<Response>(() => {}))
    .get(
      "/id",
      requestId({ header: "", generate: (c) => c.path }),
      (c) => c.json(c.get("requestId")),
    )
    .get("/jwt", jwtAuth(options), (c) => c.json(untyped(c.get("jwtPayload")).sub));
  const token = await signJwt({ sub: "ada", exp: Date.now() / 1_000 + 600 }, options);

  assertEquals(await statusOf(app, "/slow"), 504);
  assertMatch(lines[0]!, /GET \/slow - 504/);
  assertEquals(await textOf(app, "/id"), '"/id"');
  assertEquals(
    await textOf(app, "/jwt", { headers: { authorization: `Bearer ${token}` } }),
    '"ada"',
  );
});

Deno.test("`methodOverride()` reads a form with files, and passes all of it on", async () => {
  const app = new App().all("/", async (c) => {
    const file = (await c.req.formData()).get("file") as File;
    return c.json([c.method, file.size]);
  });
  const outer = new App().mount("/", methodOverride(app.fetch));
  const lookalike = '\r\nContent-Disposition: form-data; name="_method"\r\n\r\nDELETE\r\n';
  for (const method of ["PUT", "POST"]) {
    const body = new FormData();
    if (method === "PUT") body.set("_method", method);
    body.set("file", new File([lookalike.padEnd(200_000)], "a.txt"));
    assertEquals(await textOf(outer, "/", { method: "POST", body }), `["${method}",200000]`);
  }
});

Deno.test("Hono's options and methods are refused with what to write", () => {
  const app = untyped(new App());
  const habits: [() => unknown, string][] = [
    [() => new App(untyped({ strict: false })), 'trailingSlash: "ignore"'],
    [() => app.get(["/a", "/b"], ok), '("/path", handler)'],
    [() => app.mount("/b", ok, { replaceRequest: false }), 'app.all("/b/*"'],
    [() => app.get("/*.png", ok), ":file{.+\\.png}"],
    [() => basicAuth(untyped({ username: "a", password: "b" })), "users: { [name]: password }"],
    [() => bearerAuth(untyped({ verifyToken: ok })), '"verify"'],
    [() => compress(untyped({ encoding: "gzip" })), 'encodings: ["gzip"]'],
    [() => cors(untyped({ allowMethods: ["GET"] })), '"methods"'],
    [() => csrf(untyped({ origin: "https://a.example" })), "trustedOrigins: ["],
    [() => jwtAuth(untyped({ secret: "s" })), '"key"'],
    [() => methodOverride(untyped({ app })), "methodOverride(app.fetch)"],
    [() => secureHeaders({ xFrameOptions: "DENY" }), '"x-frame-options"'],
    [() => untyped(timeout)(1, new HttpError(408)), "timeout({ timeoutMs, status })"],
    [() => untyped(timing)({ enabled: false }), "except(condition, timing())"],
    [() => untyped(validate)("json", ok), "validate({ json: schema }"],
  ];
  for (const [habit, advice] of habits) assertThrows(habit, Error, advice);
});

Deno.test("a token is not signed or verified with a bare secret", async () => {
  const advice = '{ algorithm: "HS256", key }';
  await assertRejects(() => signJwt({}, untyped("secret")), TypeError, advice);
  await assertRejects(() => verifyJwt("a.b.c", untyped("secret")), TypeError, advice);
});

Deno.test("`c.req.json()` gives plain numbers on request", async () => {
  const app = new App().post("/", async (c) => c.json(await c.req.json({ bigint: false })));
  const body = JSON.stringify({ wei: 2e18 });
  assertEquals(await textOf(app, "/", { method: "POST", body }), body);
  assertEquals(await statusOf(app, "/", { method: "POST", body: "{" }), 400);
});

Deno.test("`c.req.query()` refuses a parameter in Latin-1 only when it is read", async () => {
  const app = new App().get("/:name", (c) => {
    const name = c.param("name");
    return c.json([c.req.query()[name], c.req.queries()[name]]);
  });
  assertEquals(await textOf(app, "/q?q=tea&utm=caf%E9"), '["tea",["tea"]]');
  assertEquals(await statusOf(app, "/utm?q=tea&utm=caf%E9"), 400);
});
