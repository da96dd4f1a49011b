// @ts-nocheck: tests need no type annotations
/** Which requests a middleware runs for, and what it sees of the handler. */
import express from "npm:express@5.3.0";
import { Hono } from "npm:hono@4.13.19";
import { bearerAuth as honoBearerAuth } from "npm:hono@4.13.19/bearer-auth";
import { except as honoExcept } from "npm:hono@4.13.19/combine";
import { cors as honoCors } from "npm:hono@4.13.19/cors";
import { logger as honoLogger } from "npm:hono@4.13.19/logger";
import { App, bearerAuth, cors, except, logger } from "../../../web/mod.ts";
import { fetchHeader, onBoth, overHttp, reply, send, sendEach } from "./_test_rig.ts";

const token = "secret";
const FROM_SHOP = { headers: { origin: "https://shop.example" } };
const ALLOW_ORIGIN = "access-control-allow-origin";

const HONO = {
  App: Hono,
  login: () => honoBearerAuth({ token }),
  cors: honoCors,
  except: honoExcept,
};
const OURS = { App, login: () => bearerAuth({ token }), cors, except };

/** The peer and both programs of a case that differs only in the library of its parts. */
function withEachLibrary(program) {
  return { peer: "Hono", theirs: () => program(HONO), ours: () => program(OURS) };
}

function logAfterHealthCheck(app, makeLogger) {
  const lines = [];
  app.get("/api/health", reply("fine"));
  app.use("/api/*", makeLogger((line) => lines.push(line)));
  app.get("/api/teas", reply("teas"));
  return send(app, "/api/health").then((body) => ({ body, lines: lines.length }));
}

export const cases = [
  {
    task: "Run middleware around a handler, in order",
    ...onBoth(async (app) => {
      const steps = [];
      const record = (name) => async (_c, next) => {
        steps.push(`${name} in`);
        await next();
        steps.push(`${name} out`);
      };
      await send(app.use(record("outer")).get("/", record("inner"), reply("home")));
      return steps;
    }),
    result: ["outer in", "inner in", "inner out", "outer out"],
  },
  {
    task: "Set a header after `next()`",
    ...onBoth((app) => {
      app.use(async (c, next) => {
        await next();
        c.header("x-version", "2");
      });
      return fetchHeader(app.get("/", reply("home")), "x-version");
    }),
    result: { status: 200, "x-version": "2" },
  },
  {
    task: "Replace the response after `next()`",
    ...onBoth((app) => {
      app.use(async (c, next) => {
        await next();
        c.res = new Response((await c.res.text()).toUpperCase());
      });
      return send(app.get("/", reply("home")));
    }),
    result: "HOME",
  },
  {
    task: "Pass a value from middleware to the handler",
    ...onBoth((app) => {
      app.use(async (c, next) => {
        c.set("tenant", "red");
        await next();
      });
      return send(app.get("/", (c) => c.json({ get: c.get("tenant"), var: c.var.tenant })));
    }),
    result: { get: "red", var: "red" },
  },
  {
    task: "Guard all paths below a prefix",
    ...withEachLibrary(({ App, login }) => {
      const app = new App().use("/admin/*", login()).get("/admin/users", reply("users"));
      return sendEach(app.get("/", reply("home")), ["/", "/admin/users"]);
    }),
    result: { "/": "home", "/admin/users": 401 },
  },
  {
    task: "Guard a prefix without a wildcard",
    peer: "Express",
    theirs() {
      const app = express().use("/admin", (_req, res) => res.sendStatus(401));
      return send(
        overHttp(app.get("/admin/users", (_req, res) => res.send("users"))),
        "/admin/users",
      );
    },
    ours: () =>
      send(
        new App().use("/admin", bearerAuth({ token })).get("/admin/users", reply("users")),
        "/admin/users",
      ),
    result: 401,
  },
  {
    task: "Leave a route open with `except()`",
    ...withEachLibrary(({ App, login, except }) => {
      const app = new App().use("/api/*", except("/api/login", login()));
      app.get("/api/login", reply("form")).get("/api/me", reply("ada"));
      return sendEach(app, ["/api/login", "/api/me"]);
    }),
    result: { "/api/login": "form", "/api/me": 401 },
  },
  {
    task: "Leave a login route open by registering it before the guard",
    ...withEachLibrary(({ App, login }) => {
      const app = new App().post("/api/login", reply("welcome"));
      app.use("/api/*", login()).post("/api/orders", reply("ordered"));
      return sendEach(app, ["/api/login", "/api/orders"], { method: "POST" });
    }),
    result: { "/api/login": "welcome", "/api/orders": 401 },
    difference: {
      kind: "protective",
      reason:
        "Middleware with a path also covers earlier routes, so a private route that was registered too early is not served without a login. Open the route with `except()`.",
      result: { "/api/login": 401, "/api/orders": 401 },
    },
  },
  {
    task: "Keep a health check out of the log by registering it first",
    peer: "Hono",
    theirs: () => logAfterHealthCheck(new Hono(), honoLogger),
    ours: () => logAfterHealthCheck(new App(), (log) => logger({ log })),
    result: { body: "fine", lines: 0 },
    difference: {
      kind: "harmless",
      reason:
        "Middleware with a path also covers earlier routes, so the check is logged. Leave it out with `except()`.",
      result: { body: "fine", lines: 1 },
    },
  },
  {
    task: "Redirect old links in middleware",
    ...onBoth((app) => {
      app.use("/blog/*", (c) => c.redirect(c.req.path.replace("/blog", "/news"), 301));
      return fetchHeader(app.get("/news/:slug", reply("news")), "location", "/blog/tea");
    }),
    result: { status: 301, location: "/news/tea" },
  },
  {
    task: "Redirect only the old links that have a new address",
    ...onBoth((app) => {
      const moved = new Map([["/blog/tea", "/news/tea"]]);
      app.use(
        "/blog/*",
        (c, next) => moved.has(c.req.path) ? c.redirect(moved.get(c.req.path), 301) : next(),
      );
      return fetchHeader(app.get("/news/:slug", reply("news")), "location", "/blog/tea");
    }),
    result: { status: 301, location: "/news/tea" },
  },
  {
    task: "Guard private routes with a misspelt pattern",
    ...withEachLibrary(({ App, login }) => {
      const app = new App().use("/admn/*", login()).get("/admin/users", reply("all users"));
      return send(app, "/admin/users");
    }),
    result: "all users",
    difference: {
      kind: "protective",
      reason:
        "The `App` refuses to start with a login that runs for no route. Hono starts, and serves the private routes to anyone. Correct the pattern.",
      error: /runs for no route/,
    },
  },
  {
    task: "Keep a guard whose routes are switched off",
    ...withEachLibrary(({ App, login }) =>
      send(new App().use("/beta/*", login()).get("/", reply("home")))
    ),
    result: "home",
    difference: {
      kind: "protective",
      reason:
        "The `App` refuses to start, since this login cannot be told from the misspelt one above, which leaks private routes. Register the login together with its routes.",
      error: /runs for no route/,
    },
  },
  {
    task: "Keep `cors()` for an API that a test does not mount",
    ...withEachLibrary(({ App, cors }) =>
      send(new App().use("/api/*", cors()).get("/", reply("home")))
    ),
    result: "home",
  },
  {
    task: "Limit one path, but not the paths below it",
    ...onBoth((app) => {
      app.use("/login", (c, next) => c.req.header("x-ticket") ? next() : c.text("Slow down", 429));
      app.get("/login", reply("form")).get("/login/help", reply("help"));
      return sendEach(app, ["/login", "/login/help"]);
    }),
    result: { "/login": 429, "/login/help": "help" },
    difference: {
      kind: "protective",
      reason:
        "Middleware also covers the paths below its own, so that a login for `/admin` does not leave `/admin/users` open. List the middleware in its one route.",
      result: { "/login": 429, "/login/help": 429 },
    },
  },
  {
    task: "Add middleware for paths that later middleware serves",
    ...withEachLibrary(({ App, cors }) => {
      const app = new App().use("/feeds/*", cors());
      app.use((c, next) => c.req.path === "/feeds/all" ? c.text("feed") : next());
      return fetchHeader(app.get("/", reply("home")), ALLOW_ORIGIN, "/feeds/all", FROM_SHOP);
    }),
    result: { status: 200, [ALLOW_ORIGIN]: "*" },
  },
  {
    task: "Guard a part, and add a second part below its prefix",
    ...withEachLibrary(({ App, login }) => {
      const app = new App().route("/staff", new App().use(login()).get("/people", reply("people")));
      app.route("/staff/pay", new App().get("/", reply("salaries")));
      return sendEach(app, ["/staff/people", "/staff/pay"]);
    }),
    result: { "/staff/people": 401, "/staff/pay": 401 },
  },
  {
    task: "Answer unknown paths in a last middleware",
    peer: "Express",
    theirs() {
      const app = express().get("/", (_req, res) => res.send("home"));
      return sendEach(overHttp(app.use((_req, res) => res.status(410).send("Gone"))), [
        "/",
        "/old",
      ]);
    },
    ours: () =>
      sendEach(new App().get("/", reply("home")).use((c) => c.text("Gone", 410)), ["/", "/old"]),
    result: { "/": "home", "/old": 410 },
  },
];
