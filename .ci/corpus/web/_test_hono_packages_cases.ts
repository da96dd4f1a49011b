// @ts-nocheck: tests need no type annotations
/** Middleware that was written for Hono, on an `App`. */
import { Hono } from "npm:hono@4.13.19";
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
import { App, fromHono } from "../../../web/mod.ts";
import { fetchHeader, postForm, postJson, reply, send } from "./_test_rig.ts";

/** The peer and both programs of a case, which passes Hono's functions through `adapt`. */
function withAdapter(program) {
  return {
    peer: "Hono",
    theirs: () => program(new Hono(), (given) => given),
    ours: () => program(new App(), fromHono),
  };
}

function forbid() {
  throw new HTTPException(403);
}

/** Sends a request through `@hono/prometheus`, and returns the labels that it was counted under. */
async function countRequest(app, adapt, path) {
  const registry = new Registry();
  await send(app.use(adapt(prometheus({ registry }).registerMetrics)).get("/admin", forbid), path);
  const { values } = await registry.getSingleMetric("http_requests_total").get();
  return values.map(({ labels }) => ({ route: String(labels.route), status: labels.status }));
}

export const cases = [
  {
    task: "Use `hono/cors`",
    ...withAdapter((app, adapt) =>
      fetchHeader(app.use(adapt(cors())).get("/", reply("a")), "access-control-allow-origin")
    ),
    result: { status: 200, "access-control-allow-origin": "*" },
  },
  {
    task: "Get the headers of `hono/secure-headers` when a handler throws",
    ...withAdapter((app, adapt) =>
      fetchHeader(app.use(adapt(secureHeaders())).get("/", forbid), "x-frame-options")
    ),
    result: { status: 403, "x-frame-options": "SAMEORIGIN" },
  },
  {
    task: "Record the status in middleware when a handler throws",
    ...withAdapter(async (app, adapt) => {
      const statuses = [];
      app.use(adapt(async (c, next) => {
        try {
          await next();
        } finally {
          statuses.push(c.res.status);
        }
      }));
      await send(app.get("/", forbid));
      return statuses;
    }),
    result: [403],
  },
  {
    task: "Look at `c.error` after `next()`",
    ...withAdapter((app, adapt) => {
      app.use(adapt(async (c, next) => {
        await next();
        if (c.error) c.header("x-failed", "1");
      }));
      return send(app.get("/", reply("home")));
    }),
    result: "home",
  },
  {
    task: "Read the matched route with `hono/route`",
    ...withAdapter((app, adapt) =>
      send(app.get("/users/:id", adapt((c) => c.text(routePath(c)))), "/users/7")
    ),
    result: "/users/:id",
  },
  {
    task: "Log requests with `hono-pino`",
    ...withAdapter(async (app, adapt) => {
      const logged = [];
      const log = pino({}, { write: (line) => logged.push(JSON.parse(line).res.status) });
      const body = await send(app.use(adapt(pinoLogger({ pino: log }))).get("/", reply("home")));
      return { body, logged };
    }),
    result: { body: "home", logged: [200] },
  },
  {
    task: "Trace requests with `@hono/otel`",
    ...withAdapter(async (app, adapt) => {
      const exporter = new InMemorySpanExporter();
      const tracerProvider = new BasicTracerProvider({
        spanProcessors: [new SimpleSpanProcessor(exporter)],
      });
      app.use(adapt(httpInstrumentationMiddleware({ tracerProvider }))).get(
        "/users/:id",
        reply("ada"),
      );
      const body = await send(app, "/users/7");

      await tracerProvider.forceFlush();
      return { body, spans: exporter.getFinishedSpans().map(({ name }) => name) };
    }),
    result: { body: "ada", spans: ["GET /users/:id"] },
  },
  {
    task: "Serve tRPC with `@hono/trpc-server`",
    ...withAdapter((app, adapt) => {
      const trpc = initTRPC.create();
      const router = trpc.router({ hello: trpc.procedure.query(() => "hi") });
      return send(app.all("/trpc/*", adapt(trpcServer({ router }))), "/trpc/hello");
    }),
    result: { result: { data: "hi" } },
  },
  {
    task: "Validate with `@hono/zod-validator`",
    ...withAdapter((app, adapt) => {
      app.post(
        "/",
        adapt(zValidator("json", z.object({ name: z.string() }))),
        (c) => c.json(c.req.valid("json")),
      );
      return send(app, "/", postJson({ name: "Ada" }));
    }),
    result: { name: "Ada" },
  },
  {
    task: "Count a thrown error with `@hono/prometheus`",
    ...withAdapter((app, adapt) => countRequest(app, adapt, "/admin")),
    result: [{ route: "/admin", status: "403" }],
  },
  {
    task: "Count an unknown path with `@hono/prometheus`",
    ...withAdapter((app, adapt) => countRequest(app, adapt, "/nope")),
    result: [{ route: "/*", status: "404" }],
  },
  {
    task: "Log a thrown error with `hono-pino`",
    ...withAdapter(async (app, adapt) => {
      const logged = [];
      const log = pino({}, { write: (line) => logged.push(JSON.parse(line)) });
      await send(app.use(adapt(pinoLogger({ pino: log }))).get("/", forbid));
      return logged.map(({ level, res }) => ({ level, status: res.status }));
    }),
    result: [{ level: 50, status: 403 }],
  },
  {
    task: "Trace a thrown error with `@hono/otel`",
    ...withAdapter(async (app, adapt) => {
      const exporter = new InMemorySpanExporter();
      const tracerProvider = new BasicTracerProvider({
        spanProcessors: [new SimpleSpanProcessor(exporter)],
      });
      app.use(adapt(httpInstrumentationMiddleware({ tracerProvider }))).get("/users/:id", forbid);
      await send(app, "/users/7");

      await tracerProvider.forceFlush();
      const [{ name, attributes }] = exporter.getFinishedSpans();
      return { name, status: attributes["http.response.status_code"] };
    }),
    result: { name: "GET /users/:id", status: 403 },
  },
  {
    task: "Fail in a mutation of `@hono/trpc-server`",
    ...withAdapter((app, adapt) => {
      const trpc = initTRPC.create();
      const router = trpc.router({
        save: trpc.procedure.mutation(() => "saved"),
        fail: trpc.procedure.mutation(forbid),
      });
      app.use("/api/rpc/*", adapt(trpcServer({ router })));
      return Promise.all(
        ["save", "fail"].map((name) => send(app, `/api/rpc/${name}`, postJson({}))),
      );
    }),
    result: [{ result: { data: "saved" } }, 500],
  },
  {
    task: "Refuse a form with `@hono/zod-validator`, or throw behind it",
    ...withAdapter((app, adapt) => {
      app.post("/", adapt(zValidator("form", z.object({ name: z.string() }))), forbid);
      return Promise.all(["age=7", "name=Ada"].map((form) => send(app, "/", postForm(form))));
    }),
    result: [400, 403],
  },
];
