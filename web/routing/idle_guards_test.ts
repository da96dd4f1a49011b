// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { App, bearerAuth, cors, every, except, serve, staticFiles } from "../mod.ts";

const newAuth = () => bearerAuth({ token: "secret" });
const auth = newAuth();
const custom = (c, next) => auth(c, next);
const ok = (c) => c.text("in");
const child = () => new App().get("/", ok).get("/x", ok);

async function firstRequest(define) {
  const app = new App();
  define(app);
  return await app.request("/");
}

Deno.test("an application refuses a guard that misses its routes", async () => {
  const cases = [
    [(app) => app.use("/admin", auth).route("/admin", child()), 'Write "/admin/*"'],
    [(app) => app.use("/admin", auth).mount("/admin", child()), 'Write "/admin/*"'],
    [(app) => app.use("/a/*", cors()).use("/a", auth).get("/a/x", ok), 'Write "/a/*"'],
    [(app) => app.use("/t/:id", custom).get("/t/:team/x", ok), 'Write "/t/:id/*"'],
    [(app) => app.use("/", auth).get("/x", ok), 'Write "/*"'],
    [(app) => app.all("/a/*", (...all) => auth(...all)).get("/a/x", ok), "with use()"],
    [(app) => app.all("/a/*", (c, next = ok) => auth(c, next)).get("/a/x", ok), "with use()"],
    [(app) => app.get("/a/x", ok).use("/a/*", custom), "before GET /a/x"],
    [(app) => app.get("/a/x", ok).use("/a/*", auth).get("/b", auth, ok), "before GET /a/x"],
    [(app) => app.get("/x", ok).use(every(auth)), "before GET /x"],
    [(app) => app.get("/a/x", ok).group("/a").use(auth), "before GET /a/x"],
    [(app) => app.route("/a", child().use(auth)), "before GET /"],
    [(app) => app.use("/admn/*", auth).get("/admin/x", ok), "none matches"],
    [(app) => app.get("/a/x", ok).use("/a/*", auth).get("/*", ok), "before GET /a/x"],
    [(app) => app.get("/a/x", ok, auth), "list the handler last"],
    [(app) => app.get("/a/x", cors(), [ok], custom).get("/*", ok), "list the handler last"],
    [(app) => app.get("/a/*", staticFiles({ root: "." }), auth), "list the handler last"],
    [(app) => app.get("/a/x", ok).use("/a/*", auth).get("/a/y", ok), "before GET /a/x"],
    [(app) => app.get("/a/x", ok).use("/a/*", custom).get("/a/*", ok), "except()"],
    [(app) => app.get("/a/x", ok).all("/a/*", auth).get("/a/y", ok), "before GET /a/x"],
    [(app) => app.use("/admn/*", auth).get("/admin/x", ok).get("/*", ok), "spelling"],
    [(app) => app.use("/user/*", custom).get("/users/:id", ok).get("/:page", ok), "spelling"],
    [(app) => app.group("/a").use("/a/*", custom).get("/x", ok), "Leave the prefix"],
    [(app) => app.group("/v/a").use("/a/*", ok).get("/x", ok), "Leave the prefix"],
    [(app) => app.route("/a", new App().use("/a/*", custom).get("/x", ok)), "Leave the prefix"],
    [(app) => app.use("/private/*", custom).get("/admin/x", ok), "Correct its pattern"],
    [(app) => app.use("/admin/*", custom).get("/api/admin/x", ok), "Correct its pattern"],
    [(app) => app.use("/api-v1/*", custom).get("/api-v2/x", ok), "with all()"],
    [(app) => app.route("/a", new App().use("/b/*", custom).get("/x", ok)), "with all()"],
    ...["admn", "admiin", "admim", "amdin", "Admin"].map((typo) => [
      (app) => app.use(`/${typo}/*`, custom).get("/admin/x", ok),
      "GET /admin/x. Correct its spelling",
    ]),
  ];
  for (const [define, advice] of cases) {
    await assertRejects(() => firstRequest(define), TypeError, advice, String(define));
  }
});

Deno.test("middleware that is in its place is accepted", async () => {
  const cases = [
    (app) => app.use("/admin/*", auth).route("/admin", child()),
    (app) => app.use("/a", cors()).use("/a/*", cors()).route("/a", child()),
    (app) => app.use("/metrics", auth).get("/metrics", ok).get("/*", ok),
    (app) => app.use("/a", newAuth()).use("/a/*", newAuth()).get("/a/x", ok),
    (app) => app.use("/a", newAuth()).use("/a/:id", newAuth()).get("/a", ok).get("/a/:id", ok),
    (app) => app.use("/a/*", auth).get("/*", ok),
    (app) => app.use("/a/*", except("/a/login", auth)).get("/a/login", ok).get("/a/*", ok),
    (app) => app.group("/a").get("/login", ok).use(auth).get("/x", ok),
    (app) => app.get("/:page", ok).use("/a/*", auth).get("/a/x", ok),
    (app) => app.get("/a/x", newAuth(), ok).use("/a/*", auth).get("/a/y", ok),
    (app) => app.get("/a", (...all) => auth(...all), custom).get("/a", ok),
    (app) => app.all("/assets/*", custom).get("/admin/x", ok),
    (app) => app.use("/assets/*", custom).get("/assets/*", custom).get("/admin/x", ok),
    (app) => app.use("/old/*", custom).mount("/old", ok).get("/x", ok),
    (app) => app.use("/old/*", custom).use("/old/a", ok).get("/x", ok),
    (app) => app.use("/uploads/*", custom).post("/upload", ok).get("/*", ok),
    (app) => app.use("/files/*", custom).get("/tiles/:id", ok).get("/*", ok),
    (app) => app.use("/app/*", custom).get("/api/x", ok).get("/*", ok),
    (app) => app.use("/api-v1/*", custom).get("/api-v2/x", ok).get("/*", ok),
    (app) => app.use("/user/*", (c) => c.redirect("/users")).get("/users", ok),
    (app) => app.use("/user/*", custom, staticFiles({ root: "." })).get("/users", ok),
    (app) => app.all("/user/*", custom).get("/users", ok),
    (app) => app.group("/a").use("/a/*", custom).get("/a/x", ok).get("/x", ok),
    (app) => app.get("/login", ok).use(auth).get("/x", ok),
    (app) => app.post("/users", auth).post("/users", ok).get("/users/:id", ok),
    (app) => app.get("/x", ok).use(ok),
    (app) => app.get("/x", ok).all("/*", (...all) => ok(...all)),
    (app) => app.route("/a", new App().use(auth)).get("/a/x", ok),
    (app) => app.group("/admin").use("x", auth).get("/x", ok),
  ];
  for (const define of cases) await firstRequest(define);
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

const leaky = () => new App().use("/admin", auth).get("/admin/users", ok);

Deno.test("an application with such a guard refuses every request, not only the first", async () => {
  const app = leaky();
  for (let count = 0; count < 2; count++) {
    await assertRejects(() => app.request("/admin/users"), TypeError, 'Write "/admin/*"');
  }
});

Deno.test("`serve()` refuses such an application before it listens, also a mounted one", () => {
  const mounting = () => new App().mount("/a", leaky());
  for (const handler of [leaky(), leaky().fetch, mounting(), new App().route("/b", mounting())]) {
    assertThrows(() => serve({ port: 0 }, handler), TypeError, 'Write "/admin/*"');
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
