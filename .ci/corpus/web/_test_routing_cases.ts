// @ts-nocheck: tests need no type annotations
/** Paths, methods, groups and parts. */
import express from "npm:express@5.3.0";
import { Hono } from "npm:hono@4.13.19";
import { trimTrailingSlash } from "npm:hono@4.13.19/trailing-slash";
import { App } from "../../../web/mod.ts";
import { fetchHeader, onBoth, overHttp, reply, send, sendEach } from "./_test_rig.ts";

const echoParams = (c) => c.json(c.req.param());
const expressParams = (pattern) =>
  overHttp(express().get(pattern, (req, res) => res.json(req.params)));

export const cases = [
  {
    task: "Route by method",
    ...onBoth((app) =>
      send(app.get("/", reply("read")).put("/", reply("saved")), "/", { method: "PUT" })
    ),
    result: "saved",
  },
  {
    task: "Route a custom method",
    ...onBoth((app) =>
      send(app.on("PURGE", "/cache", reply("purged")), "/cache", { method: "PURGE" })
    ),
    result: "purged",
  },
  {
    task: "Give one handler several paths",
    ...onBoth((app) => send(app.on("GET", ["/hello", "/de/hello"], reply("hi")), "/de/hello")),
    result: "hi",
  },
  {
    task: "Chain the methods of one path",
    ...onBoth((app) =>
      send(app.get("/notes", reply("list")).post(reply("added")), "/notes", { method: "POST" })
    ),
    result: "added",
  },
  {
    task: "Read path parameters",
    ...onBoth((app) =>
      send(app.get("/posts/:id/tags/:tag", echoParams), "/posts/7/tags/caf%C3%A9")
    ),
    result: { id: "7", tag: "café" },
  },
  {
    task: "Make a path parameter optional",
    ...onBoth((app) => sendEach(app.get("/teas/:kind?", echoParams), ["/teas", "/teas/green"])),
    result: { "/teas": {}, "/teas/green": { kind: "green" } },
  },
  {
    task: "Constrain a parameter with a regular expression",
    ...onBoth((app) => sendEach(app.get("/:year{[0-9]{4}}", echoParams), ["/2027", "/soon"])),
    result: { "/2027": { year: "2027" }, "/soon": 404 },
  },
  {
    task: "Take slashes into a parameter",
    ...onBoth((app) => send(app.get("/img/:file{.+\\.png}", echoParams), "/img/a/b.png")),
    result: { file: "a/b.png" },
  },
  {
    task: "Put a wildcard in the middle of a path",
    ...onBoth((app) => send(app.get("/shops/*/cart", reply("cart")), "/shops/tea/cart")),
    result: "cart",
  },
  {
    task: "Add a fallback route last",
    ...onBoth((app) => sendEach(app.get("/a", reply("a")).get("*", reply("rest")), ["/a", "/b/c"])),
    result: { "/a": "a", "/b/c": "rest" },
  },
  {
    task: "Register a parameter before a fixed path",
    ...onBoth((app) =>
      send(app.get("/users/:id", reply("user")).get("/users/me", reply("me")), "/users/me")
    ),
    result: "user",
    difference: {
      kind: "harmless",
      reason:
        "The most specific route wins, whatever the order. On Hono, the later route never runs.",
      result: "me",
    },
  },
  {
    task: "Pass a request on to a second handler of the same route",
    ...onBoth((app) => {
      app.get("/report", (c, next) => c.req.query("draft") ? c.text("draft") : next());
      return send(app.get("/report", reply("final")), "/report");
    }),
    result: "final",
  },
  {
    task: "Use a colon as text in a path",
    ...onBoth((app) =>
      sendEach(app.get("/jobs:purge", reply("purged")), ["/jobs:purge", "/jobs:list"])
    ),
    result: { "/jobs:purge": "purged", "/jobs:list": 404 },
  },
  {
    task: "Begin a parameter inside a segment, as in `/api/v:version`",
    peer: "Express",
    theirs: () => send(expressParams("/api/v:version/users"), "/api/v2/users"),
    ours: () => send(new App().get("/api/v:version/users", echoParams), "/api/v2/users"),
    result: { version: "2" },
  },
  {
    task: "Put two parameters in one segment",
    peer: "Express",
    theirs: () => send(expressParams("/trains/:from-:to"), "/trains/BER-HAM"),
    ours: () => send(new App().get("/trains/:from-:to", echoParams), "/trains/BER-HAM"),
    result: { from: "BER", to: "HAM" },
  },
  {
    task: "Follow a parameter with a file extension",
    peer: "Express",
    theirs: () => send(expressParams("/reports/:id.json"), "/reports/7.json"),
    ours: () => send(new App().get("/reports/:id.json", echoParams), "/reports/7.json"),
    result: { id: "7" },
  },
  {
    task: "Name a wildcard",
    peer: "Express",
    theirs: async () => (await send(expressParams("/files/*path"), "/files/a/b")).path.join("/"),
    ours: async () => (await send(new App().get("/files/*path", echoParams), "/files/a/b")).path,
    result: "a/b",
  },
  {
    task: "Split an application into parts",
    peer: "Hono",
    theirs: () =>
      send(new Hono().route("/teams/:team", new Hono().get("/:id", echoParams)), "/teams/red/7"),
    ours: () =>
      send(new App().route("/teams/:team", new App().get("/:id", echoParams)), "/teams/red/7"),
    result: { team: "red", id: "7" },
  },
  {
    task: "Put routes below a base path",
    peer: "Hono",
    theirs: () => send(new Hono().basePath("/api").get("/teas", reply("teas")), "/api/teas"),
    ours() {
      const app = new App();
      app.group("/api").get("/teas", reply("teas"));
      return send(app, "/api/teas");
    },
    result: "teas",
  },
  {
    task: "Add routes to a router after mounting it",
    peer: "Express",
    theirs() {
      const part = express.Router();
      const app = express().use("/teas", part);
      part.get("/green", (_req, res) => res.send("green"));
      return send(overHttp(app), "/teas/green");
    },
    ours() {
      const app = new App();
      const part = app.group("/teas");
      part.get("/green", reply("green"));
      return send(app, "/teas/green");
    },
    result: "green",
  },
  {
    task: "Mount another fetch handler",
    ...onBoth((app) =>
      send(app.mount("/old", (request) => new Response(new URL(request.url).pathname)), "/old/a")
    ),
    result: "/a",
  },
  {
    task: "Answer HEAD with a GET route",
    ...onBoth((app) =>
      fetchHeader(app.get("/", (c) => c.text("a", 200, { "x-total": "1" })), "x-total", "/", {
        method: "HEAD",
      })
    ),
    result: { status: 200, "x-total": "1" },
  },
  {
    task: "Request a path with a method that it lacks",
    ...onBoth((app) => send(app.get("/", reply("home")), "/", { method: "DELETE" })),
    result: 404,
    difference: {
      kind: "harmless",
      reason: "Both refuse the request. Here the status is 405, with an `Allow` header.",
      result: 405,
    },
  },
  {
    task: "Redirect a trailing slash",
    peer: "Hono",
    theirs: () => send(new Hono().use(trimTrailingSlash()).get("/about", reply("a")), "/about/"),
    ours: () => send(new App({ trailingSlash: "redirect" }).get("/about", reply("a")), "/about/"),
    result: 301,
    difference: {
      kind: "harmless",
      reason: '`trailingSlash: "redirect"` responds with 308, which keeps the method.',
      result: 308,
    },
  },
  {
    task: "Ignore a trailing slash",
    peer: "Hono",
    theirs: () => send(new Hono({ strict: false }).get("/about", reply("about")), "/about/"),
    ours: () => send(new App({ trailingSlash: "ignore" }).get("/about", reply("about")), "/about/"),
    result: "about",
  },
  {
    task: "Route by host name",
    peer: "Hono",
    theirs() {
      const app = new Hono({ getPath: ({ url }) => url.replace("http:/", "") });
      return send(app.get("/shop.example/cart", reply("cart")), "http://shop.example/cart");
    },
    result: "cart",
    difference: {
      kind: "missing",
      reason:
        "Routes match only the path. Make an `App` for each host, and choose one in a fetch handler.",
    },
  },
];
