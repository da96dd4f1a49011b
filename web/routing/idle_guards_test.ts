// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App, bearerAuth, cors, every, except, serve, staticFiles } from "../mod.ts";

const auth = bearerAuth({ token: "secret" });
const custom = (c, next) => auth(c, next);
const ok = (c) => c.text("in");
const child = () => new App().get("/", ok).get("/x", ok);

async function firstRequest(define) {
  const app = new App();
  define(app);
  return await app.request("/");
}

Deno.test("an application refuses a guard that can never run", async () => {
  const cases = [
    [(app) => app.get("/x", ok).use(every(auth)), "before GET /x"],
    [(app) => app.get("/a/x", ok).group("/a").use(auth), "before GET /a/x"],
    [(app) => app.route("/a", child().use(auth)), "before GET /a"],
    [(app) => app.route("/a", child().use(auth)).get("/*", ok), "before GET /a"],
    [(app) => app.use("/admn/*", auth, custom).get("/admin/x", ok), "Correct its pattern"],
    [(app) => app.group("/a").use("/a/*", auth).get("/x", ok), "Correct its pattern"],
    [(app) => app.get("/a/x", ok, auth), "list the handler last"],
    [(app) => app.get("/a/x", cors(), [ok], custom).get("/*", ok), "list the handler last"],
    [(app) => app.get("/a/*", staticFiles({ root: "." }), auth), "list the handler last"],
  ];
  for (const [define, advice] of cases) {
    await assertRejects(() => firstRequest(define), TypeError, advice, String(define));
  }
});

Deno.test("middleware covers its path, and a group's covers its prefix", async () => {
  const pass = (_c, next) => next();
  const serveAll = (c, _next) => c.text("in");
  const part = () => new App().use(auth).get("/people", ok);
  const cases = [
    [(app) => app.use("/a", auth).route("/a", child()), 401],
    [(app) => app.use("/a", auth).mount("/a", child()), 401],
    [(app) => app.use("/", auth).get("/a/x", ok), 401],
    [(app) => app.use("/:id", custom).get("/:team/x", ok), 401],
    [(app) => app.get("/a/x", ok).use("/a/*", custom), 401],
    [(app) => app.use("/*", pass).get("/a/x", ok).use("/a/*", auth).get("/a/y", ok), 401],
    [(app) => app.get("/a/x", ok).all("/a/*", auth), 401],
    [(app) => app.get("/a/x", ok).route("/a", new App().use("/x", auth)), 401],
    [(app) => app.route("/a", part()).route("/a", child()), 401],
    [(app) => app.route("/a", part()).route("/a/x", child()), 401],
    [(app) => app.route("/", part()).get("/a/x", ok), 401],
    [(app) => app.route("/a", part()).mount("/a/x", ok), 401],
    [(app) => app.group("/a", (group) => group.use(auth)).get("/a/x", ok), 401],
    [(app) => app.group("/a").use(auth) && app.group("/a").get("/x", ok), 401],
    [(app) => app.group("/a").use(auth) && app.group("/a/x").get("/", ok), 401],
    [(app) => app.group().use(custom).use("/a", serveAll), 401],
    [(app) => app.get("/*", ok).group().use(custom).use("/a", serveAll), 401],
    [(app) => app.get("/", ok).use("/a", auth).all("/a/*", serveAll), 401],
    [(app) => app.get("/", ok).use("/a", auth, staticFiles({ root: "." })), 401],
    [(app) => app.get("/a/x", ok).use("/a", except("/a/x", auth)).get("/a/y", ok), 200],
    [(app) => app.get("/a/x", ok).use(auth).get("/a/y", ok), 200],
    [(app) => app.get("/a/x", ok).use("/*", (c) => c.text("Gone", 410)), 200],
    [(app) => app.get("/a/x", ok).get("/*", custom), 200],
    [(app) => app.use("/a/x/y", custom).use("/a/xy", custom).get("/a/x", ok), 200],
    [(app) => app.get("/", ok).use("/a", cors()).use(serveAll), 200],
  ];
  for (const [define, status] of cases) {
    const app = new App();
    define(app);
    assertEquals((await app.request("/a/x")).status, status, String(define));
  }
});

Deno.test("middleware runs once, in the order of registration, also if it follows a request", async () => {
  const mark = (name) => (c, next) => {
    c.header("x-order", name, "append");
    return next();
  };
  const first = mark("first");
  const app = new App().use("/a", first).use("/a/*", first)
    .route("/a", new App().use(mark("part")).get("/x", mark("listed"), ok));
  const readOrder = async () => (await app.request("/a/x")).headers.get("x-order");

  assertEquals(await readOrder(), "first, part, listed");
  app.use("/a", mark("late"));
  assertEquals(await readOrder(), "first, part, late, listed");
});

Deno.test("a group's guard without a leading slash covers both readings", async () => {
  for (const method of ["use", "get"]) {
    const app = new App();
    app.group("/admin")[method]("x", auth).get("/x", ok).get("x", ok);
    for (const path of ["/admin/x", "/adminx"]) assertEquals((await app.request(path)).status, 401);
  }
});

Deno.test("`use()` refuses a middleware for an application that `route()` has joined", () => {
  for (const joined of [child(), new App()]) {
    const group = joined.group("/inner");
    new App().route("/admin", joined);
    assertThrows(() => joined.use(auth), TypeError, "call route() last");
    assertThrows(() => group.use("/*", custom), TypeError, "call route() last");
  }
});

const leaky = () => new App().use("/admn", auth).get("/admin/users", ok);

Deno.test("an application with such a guard refuses every request, not only the first", async () => {
  const app = leaky();
  for (let count = 0; count < 2; count++) {
    await assertRejects(() => app.request("/admin/users"), TypeError, "runs for no route");
  }
});

Deno.test("`serve()` refuses such an application before it listens, also a mounted one", () => {
  const mounting = () => new App().mount("/a", leaky());
  for (const handler of [leaky(), leaky().fetch, mounting(), new App().route("/b", mounting())]) {
    assertThrows(() => serve({ port: 0 }, handler), TypeError, "runs for no route");
  }
});

Deno.test("a group without a prefix guards its own routes only", async () => {
  for (const prefix of [undefined, "", "/"]) {
    const app = new App().get("/before", ok);
    app.group(prefix).use(auth).get("/", ok).get("/orders", ok);
    app.group("/api").group(prefix).use(auth).get("/keys", ok);
    app.get("/after", ok).get("/api/open", ok);

    const statuses = [];
    for (const path of ["/", "/orders", "/api/keys", "/before", "/after", "/api/open", "/none"]) {
      statuses.push((await app.request(path)).status);
    }
    assertEquals(statuses, [401, 401, 401, 200, 200, 200, 404]);
  }
});

ifAllowed.test("`staticFiles()` for one path does not serve its root below that path", async () => {
  using folder = temporaryFolder();
  for (const name of ["README.md", "LICENSE"]) {
    Deno.writeTextFileSync(`${folder.path}/${name}`, name);
  }

  const app = new App().use("/README.md", staticFiles({ root: folder.path }));
  assertEquals((await app.request("/README.md", { method: "HEAD" })).status, 200);
  assertEquals((await app.request("/README.md/LICENSE", { method: "HEAD" })).status, 404);
});
