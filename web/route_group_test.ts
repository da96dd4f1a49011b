import { assertEquals, assertThrows } from "@std/assert";
import {
  App,
  bearerAuth,
  client,
  except,
  HttpError,
  type Middleware,
  recovery,
  RoutePatternError,
  timeout,
} from "./mod.ts";

async function ask(app: Pick<App, "request">, path: string, init?: RequestInit): Promise<string> {
  const response = await app.request(path, init);
  return `${response.status} ${await response.text()}`;
}

function fail(): never {
  throw new Error("broken");
}

Deno.test("`route()` shares variables and parameters with the child", async () => {
  const members = new App<{ user: string }, "/orgs/:org">()
    .get("/", (c) => c.json({ org: c.param("org") }))
    .get("/members/:id", (c) => c.json([c.get("user"), c.param("org"), c.param("id"), c.pattern]));
  const login: Middleware = (c, next) => {
    c.set("user", "ada");
    return next();
  };
  const v1 = new App().use(login).route("/orgs/:org", members);
  const app = new App().route("/v1", v1).route("/", new App().get("/", (c) => c.json(1)));
  const api = client<typeof app>("http://localhost", { fetch: (request) => app.request(request) });
  const member = await api.get("/v1/orgs/:org/members/:id", { params: { org: "a", id: 7 } });
  assertEquals(await member.json(), ["ada", "a", "7", "/v1/orgs/:org/members/:id"]);
  const org = await api.get("/v1/orgs/:org", { params: { org: "b" } });
  assertEquals((await org.json()).org, "b");
  assertEquals(await (await api.get("/")).json(), 1);
});

Deno.test("`route()` moves a child's middleware below the new prefix", async () => {
  const admin = new App().use("/admin/*", bearerAuth({ token: "secret" }))
    .get("/admin/users", (c) => c.text("users"))
    .get("/status", (c) => c.text("up"));
  const guarded = new App().use(bearerAuth({ token: "secret" })).get("/me", (c) => c.text("me"));
  const open = new App().get("/news", (c) => c.text("news"));
  const inner = new App().route("/api", admin).route("/api", open).route("/api", guarded);
  const app = new App();
  app.group("/:tenant").route("/v1", inner);
  const headers = { authorization: "Bearer secret" };
  assertEquals(await ask(app, "/t/v1/api/admin/users"), "401 Unauthorized");
  assertEquals(await ask(app, "/t/v1/api/admin/users", { headers }), "200 users");
  assertEquals(await ask(app, "/t/v1/api/admin/missing"), "401 Unauthorized");
  assertEquals(await ask(app, "/t/v1/api/status"), "200 up");
  assertEquals(await ask(app, "/t/v1/api/me"), "401 Unauthorized");
  assertEquals(await ask(app, "/t/v1/api/news"), "200 news");
  assertEquals(await ask(app, "/t/v1/api/news", { method: "PUT" }), "405 Method Not Allowed");
});

Deno.test("`route()` gives an error to the innermost handler, and a rethrown one to the next", async () => {
  const own = new App().use(recovery()).get("/a", fail).get("/b", fail).get("/early", fail)
    .onError((error, c) => c.path.endsWith("a") ? c.text("child", 500) : Promise.reject(error));
  const app = new App().use("/own/early", () => Promise.reject(new HttpError(401)))
    .route("/own", own)
    .route("/plain", new App().get("/a", fail))
    .onError((error, c) => c.text(`parent ${(error as Error).message}`, 500));
  assertEquals(await ask(app, "/own/a"), "500 child");
  assertEquals(await ask(app, "/own/b"), "500 parent broken");
  assertEquals(await ask(app, "/own/early"), "500 parent Unauthorized");
  assertEquals(await ask(app, "/plain/a"), "500 parent broken");
});

Deno.test("`route()` lets the parent's timeout abort the child's signal", async () => {
  const aborted = Promise.withResolvers<string>();
  const child = new App().get("/", async (c) => {
    c.signal.addEventListener("abort", () => aborted.resolve(c.signal.reason.name));
    return c.text(await aborted.promise);
  });
  const app = new App({ logError() {} }).use(timeout({ timeoutMs: 1 })).route("/slow", child);
  await ask(app, "/slow");
  assertEquals(await aborted.promise, "TimeoutError");
});

Deno.test("`route()` refuses conflicts, other children, and later changes of the child", () => {
  const child = new App().get("/a", (c) => c.text("a"));
  const app = new App().route("/x", child);
  assertThrows(() => app.route("/x", child), RoutePatternError);
  assertThrows(() => app.route("/x/", child), TypeError, "prefix");
  assertThrows(() => app.route("/y", child.fetch as never), TypeError, "mount()");
  assertThrows(() => child.get("/b", fail), TypeError, "call route() last");
  assertThrows(() => child.onError(fail), TypeError, "call route() last");
});

Deno.test("one middleware in several parts on one prefix runs once", async () => {
  let runs = 0;
  const count: Middleware = (_c, next) => {
    runs++;
    return next();
  };
  const open = except(["./login"], count);
  const parts = [
    () => new App().use(count),
    () => new App().use("*", count),
    () => new App().use(open),
  ];
  for (const createPart of parts) {
    const app = new App();
    for (const path of ["/a", "/b", "/c"]) {
      app.route("/api", createPart().get(path, (c) => c.text("")));
    }
    for (const path of ["/api/a", "/api/b", "/api/c", "/api/missing"]) {
      runs = 0;
      await ask(app, path);
      assertEquals(runs, 1, path);
    }
  }
});

Deno.test("a route without a pattern takes that of the route before it", async () => {
  const app = new App();
  app.group("/notes")
    .get((c) => c.text("list"))
    .get("/:id", (c) => c.text("read"))
    .put((_c, next) => next(), (c) => c.text(`saved ${c.param("id")}`))
    .delete([(_c, next) => next()], (c) => c.text("deleted"));

  assertEquals(
    app.routes.map(({ method, pattern }) => `${method} ${pattern}`),
    ["GET /notes", "GET /notes/:id", "PUT /notes/:id", "DELETE /notes/:id"],
  );
  assertEquals(await (await app.request("/notes/7", { method: "PUT" })).text(), "saved 7");
});

Deno.test("a route needs its pattern after `use()` and `on()`", () => {
  const respond = () => new Response();
  const start = () => new App().get("/a", respond);
  for (const app of [start().use("/b", (_c, next) => next()), start().on("PUT", "/b", respond)]) {
    assertThrows(() => app.post(respond), TypeError, '("/path", handler)');
  }
});
