// @ts-nocheck: tests need no type annotations
/** Middleware that was written for Hono, on an `App`. */
import "npm:hono@4.13.19";
import { httpInstrumentationMiddleware } from "npm:@hono/otel@1.4.1";
import { prometheus } from "npm:@hono/prometheus@1.0.3";
import { trpcServer } from "npm:@hono/trpc-server@0.4.2";
import { zValidator } from "npm:@hono/zod-validator@0.9.4";
import {
  BasicTracerProvider,
  InMemorySpanExporter,
  SimpleSpanProcessor,
} from "npm:@opentelemetry/sdk-trace-base@2.12.2";
import { initTRPC } from "npm:@trpc/server@11.25.2";
import { cors } from "npm:hono@4.13.19/cors";
import { HTTPException } from "npm:hono@4.13.19/http-exception";
import { routePath } from "npm:hono@4.13.19/route";
import { secureHeaders } from "npm:hono@4.13.19/secure-headers";
import { pinoLogger } from "npm:hono-pino@0.10.3";
import { pino } from "npm:pino@10.4.0";
import { Registry } from "npm:prom-client@15.1.3";
import { z } from "npm:zod@4.6.7";
import { fetchHeader, onBoth, postJson, reply, send } from "./_test_rig.ts";

function forbid() {
  throw new HTTPException(403);
}

/** Sends a request through `@hono/prometheus`, and returns the labels that it was counted under. */
async function countRequest(app, path) {
  const registry = new Registry();
  await send(app.use(prometheus({ registry }).registerMetrics).get("/admin", forbid), path);
  const { values } = await registry.getSingleMetric("http_requests_total").get();
  return values.map(({ labels }) => ({ route: String(labels.route), status: labels.status }));
}

export const cases = [
  {
    task: "Use `hono/cors`",
    ...onBoth((app) =>
      fetchHeader(app.use(cors()).get("/", reply("a")), "access-control-allow-origin")
    ),
    result: { status: 200, "access-control-allow-origin": "*" },
  },
  {
    task: "Get the headers of `hono/secure-headers` when a handler throws",
    ...onBoth((app) => fetchHeader(app.use(secureHeaders()).get("/", forbid), "x-frame-options")),
    result: { status: 403, "x-frame-options": "SAMEORIGIN" },
    difference: {
      kind: "open",
      reason:
        "The error's response lacks the headers, since `next()` rejects. Use our `secureHeaders()`.",
      result: { status: 403, "x-frame-options": null },
    },
  },
  {
    task: "Record the status in middleware when a handler throws",
    ...onBoth(async (app) => {
      const statuses = [];
      app.use(async (c, next) => {
        try {
          await next();
        } finally {
          statuses.push(c.res.status);
        }
      });
      await send(app.get("/", forbid));
      return statuses;
    }),
    result: [403],
    difference: {
      kind: "open",
      reason:
        "`c.res.status` reads 200, since the error has no response yet. Catch the error of `next()`, or use `logger()`.",
      result: [200],
    },
  },
  {
    task: "Look at `c.error` after `next()`",
    ...onBoth((app) => {
      app.use(async (c, next) => {
        await next();
        if (c.error) c.header("x-failed", "1");
      });
      return send(app.get("/", reply("home")));
    }),
    result: "home",
    difference: {
      kind: "open",
      reason: "Reading `c.error` throws, so the request gets 500. Catch the error of `next()`.",
      result: 500,
    },
  },
  {
    task: "Read the matched route with `hono/route`",
    ...onBoth((app) => send(app.get("/users/:id", (c) => c.text(routePath(c))), "/users/7")),
    result: "/users/:id",
    difference: {
      kind: "open",
      reason: "The request gets 500. Read `c.pattern`.",
      result: 500,
    },
  },
  {
    task: "Log requests with `hono-pino`",
    ...onBoth(async (app) => {
      const logged = [];
      const log = pino({}, { write: (line) => logged.push(JSON.parse(line).res.status) });
      const body = await send(app.use(pinoLogger({ pino: log })).get("/", reply("home")));
      return { body, logged };
    }),
    result: { body: "home", logged: [200] },
    difference: {
      kind: "open",
      reason:
        "Each request gets 500, and the package logs nothing. Call pino from the `log` option of `logger()`.",
      result: { body: 500, logged: [] },
    },
  },
  {
    task: "Trace requests with `@hono/otel`",
    ...onBoth(async (app) => {
      const exporter = new InMemorySpanExporter();
      const tracerProvider = new BasicTracerProvider({
        spanProcessors: [new SimpleSpanProcessor(exporter)],
      });
      app.use(httpInstrumentationMiddleware({ tracerProvider })).get("/users/:id", reply("ada"));
      const body = await send(app, "/users/7");

      await tracerProvider.forceFlush();
      return { body, spans: exporter.getFinishedSpans().map(({ name }) => name) };
    }),
    result: { body: "ada", spans: ["GET /users/:id"] },
    difference: {
      kind: "open",
      reason: "Each request gets 500, and has no span. Use `trace()`.",
      result: { body: 500, spans: [] },
    },
  },
  {
    task: "Serve tRPC with `@hono/trpc-server`",
    ...onBoth((app) => {
      const trpc = initTRPC.create();
      const router = trpc.router({ hello: trpc.procedure.query(() => "hi") });
      return send(app.all("/trpc/*", trpcServer({ router })), "/trpc/hello");
    }),
    result: { result: { data: "hi" } },
    difference: {
      kind: "open",
      reason: "Each request gets 500 unless you set the package's `endpoint` option.",
      result: 500,
    },
  },
  {
    task: "Validate with `@hono/zod-validator`",
    ...onBoth((app) => {
      app.post(
        "/",
        zValidator("json", z.object({ name: z.string() })),
        (c) => c.json(c.req.valid("json")),
      );
      return send(app, "/", postJson({ name: "Ada" }));
    }),
    result: { name: "Ada" },
    difference: {
      kind: "open",
      reason: "Each valid request gets 500. Use `validate()`.",
      result: 500,
    },
  },
  {
    task: "Count a thrown error with `@hono/prometheus`",
    ...onBoth((app) => countRequest(app, "/admin")),
    result: [{ route: "/admin", status: "403" }],
    difference: {
      kind: "open",
      reason: "The error is counted as a 200. Use `httpMetrics()`.",
      result: [{ route: "/admin", status: "200" }],
    },
  },
  {
    task: "Count an unknown path with `@hono/prometheus`",
    ...onBoth((app) => countRequest(app, "/nope")),
    result: [{ route: "/*", status: "404" }],
    difference: {
      kind: "open",
      reason: "The label `route` is `undefined`. Use `httpMetrics()`.",
      result: [{ route: "undefined", status: "404" }],
    },
  },
];
