// @ts-nocheck: tests need no type annotations
/** Statuses, headers, bodies, streams and errors. */
import express from "npm:express@5.3.0";
import { Hono } from "npm:hono@4.13.19";
import { HTTPException } from "npm:hono@4.13.19/http-exception";
import { streamSSE, streamText } from "npm:hono@4.13.19/streaming";
import { App, HttpError } from "../../../web/mod.ts";
import { fetchHeader, fetchText, onBoth, overHttp, send } from "./_test_rig.ts";

const fail = (error) => () => {
  throw error;
};
const apologize = (_error, c) => c.text("Sorry", 500);

async function writeLines(writer) {
  for (const line of ["a\n", "b\n"]) await writer.write(line);
}

export const cases = [
  {
    task: "Set the status before the body",
    ...onBoth((app) =>
      fetchText(app.get("/", (c) => {
        c.status(201);
        return c.text("Created");
      }))
    ),
    result: { status: 201, text: "Created" },
  },
  {
    task: "Respond without a body",
    ...onBoth((app) => fetchText(app.get("/", (c) => c.body(null, 204)))),
    result: { status: 204, text: "" },
  },
  {
    task: "Append to a header",
    ...onBoth((app) => {
      app.get("/", (c) => {
        c.header("vary", "Accept");
        c.header("vary", "Cookie", { append: true });
        return c.text("home");
      });
      return fetchHeader(app, "vary");
    }),
    result: { status: 200, vary: "Accept, Cookie" },
  },
  {
    task: "Return a standard `Response`",
    ...onBoth((app) => send(app.get("/", () => Response.json({ id: 1 })))),
    result: { id: 1 },
  },
  {
    task: "Send JSON with a date and an undefined property",
    ...onBoth((app) => send(app.get("/", (c) => c.json({ at: new Date(0), note: undefined })))),
    result: { at: "1970-01-01T00:00:00.000Z" },
  },
  {
    task: "Send an instance of a class as JSON",
    ...onBoth((app) => {
      class Tea {
        name = "Assam";
      }
      return send(app.get("/", (c) => c.json(new Tea())));
    }),
    result: { name: "Assam" },
  },
  {
    task: "Send an object with a `Set` as JSON",
    ...onBoth((app) => send(app.get("/", (c) => c.json({ id: 1, tags: new Set(["a"]) })))),
    result: { id: 1, tags: {} },
    difference: {
      kind: "protective",
      reason:
        "The response is a 500, since JSON would lose all items of a `Set` or a `Map`. Convert it to an array or an object.",
      result: 500,
    },
  },
  {
    task: "Redirect to a path that is not ASCII",
    ...onBoth((app) => fetchHeader(app.get("/", (c) => c.redirect("/茶")), "location")),
    result: { status: 302, location: "/%E8%8C%B6" },
  },
  {
    task: "Name a download",
    peer: "Express",
    theirs() {
      const app = express().get("/", (_req, res) => res.attachment("all orders.csv").send("id"));
      return fetchHeader(overHttp(app), "content-disposition");
    },
    ours() {
      const app = new App().get("/", (c) => {
        c.attachment("all orders.csv");
        return c.text("id");
      });
      return fetchHeader(app, "content-disposition");
    },
    result: { status: 200, "content-disposition": 'attachment; filename="all orders.csv"' },
  },
  {
    task: "Choose a format by the `Accept` header",
    peer: "Express",
    theirs() {
      const app = express().get("/", (req, res) => res.send(req.accepts(["html", "json"])));
      return send(overHttp(app), "/", { headers: { accept: "application/json" } });
    },
    result: "json",
    difference: {
      kind: "missing",
      reason: "The context does not negotiate content. Pass `c.req` to `accepts()` of `@std/http`.",
    },
  },
  {
    task: "Stream text",
    peer: "Hono",
    theirs: () => send(new Hono().get("/", (c) => streamText(c, writeLines))),
    ours: () => send(new App().get("/", (c) => c.stream(writeLines))),
    result: "a\nb\n",
  },
  {
    task: "Send server-sent events",
    peer: "Hono",
    theirs: () =>
      send(
        new Hono().get("/", (c) =>
          streamSSE(c, (stream) => stream.writeSSE({ event: "step", data: "a\nb" }))),
      ),
    ours: () =>
      send(
        new App().get("/", (c) => c.sse((stream) => stream.send({ event: "step", data: "a\nb" }))),
      ),
    result: "event: step\ndata: a\ndata: b\n\n",
  },
  {
    task: "Throw an error with a status",
    peer: "Hono",
    theirs: () => fetchText(new Hono().get("/", fail(new HTTPException(403, { message: "No" })))),
    ours: () => fetchText(new App().get("/", fail(new HttpError(403, "No")))),
    result: { status: 403, text: "No" },
  },
  {
    task: "Handle all errors in one place",
    ...onBoth((app) =>
      fetchText(app.onError(apologize).get("/", () => Promise.reject(new Error("boom"))))
    ),
    result: { status: 500, text: "Sorry" },
  },
  {
    task: "Handle the errors of one part",
    peer: "Hono",
    theirs: () =>
      fetchText(
        new Hono().route("/a", new Hono().onError(apologize).get("/", fail(new Error("boom")))),
        "/a",
      ),
    ours: () =>
      fetchText(
        new App().route("/a", new App().onError(apologize).get("/", fail(new Error("boom")))),
        "/a",
      ),
    result: { status: 500, text: "Sorry" },
  },
  {
    task: "Send a custom 404 from a handler",
    ...onBoth((app) =>
      fetchText(app.notFound((c) => c.text("Nothing here", 404)).get("/", (c) => c.notFound()))
    ),
    result: { status: 404, text: "Nothing here" },
  },
];
