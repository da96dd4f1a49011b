/** Uses each part that takes another way where there are only Web APIs. */
import { App } from "../app.ts";
import {
  basicAuth,
  bodyLimit,
  compress,
  cookies,
  etag,
  jwtAuth,
  logger,
  session,
  signJwt,
  timeout,
} from "../middleware/mod.ts";
import { rateLimit, TokenBucket } from "../rate_limit/mod.ts";
import { trace, Tracer } from "../telemetry/mod.ts";

/** Longer than a block of SHA-256. */
const KEY = "a long key ".repeat(7);
const JWT = { algorithm: "HS256", key: KEY } as const;

function withRoutes(app: App): App {
  app.use(logger({ write() {} }), trace(new Tracer()), timeout(60_000));
  app.use(rateLimit(new TokenBucket(1_000, 1_000), { key: () => "everyone" }));
  app.get("/page", compress(), etag(), (c) => c.text("page ".repeat(300)));
  app.get("/login", basicAuth({ users: { ada: "secret" } }), (c) => c.text("in"));
  app.get("/token", async (c) => c.text(await signJwt({ sub: "ä", exp: 2 ** 33 }, JWT)));
  app.get("/me", jwtAuth(JWT), (c) => c.json(c.get("jwt")));
  app.get("/events", (c) => c.sse((stream) => stream.send({ data: 1 })));
  app.get("/cookie", (c) => {
    c.setCookie("user", "ada", { signed: true });
    return c.text(c.cookie("user", { signed: true }) ?? "none");
  });
  for (const [name, options] of Object.entries({ stored: {}, signed: { keys: [KEY] } })) {
    app.get(`/${name}`, session<{ visits: number }>(options), (c) => {
      const visits = (c.get("session").get("visits") ?? 0) + 1;
      c.get("session").set("visits", visits);
      return c.json(visits);
    });
  }
  app.post(
    "/form",
    bodyLimit({ maxBytes: 9_999 }),
    async (c) => c.json([...await c.req.formData()]),
  );
  app.post("/copy", async (c) => c.json(Array.from(await new Request(c.req).bytes())));
  app.get("/host", (c) => {
    c.executionCtx.waitUntil(Promise.resolve());
    return c.text(c.env.NAME);
  });
  return app;
}

const app = new App({ cookieKeys: [KEY] });

export default withRoutes(app)
  .mount("/inner", withRoutes(new App().use(cookies({ keys: [KEY] })))) as App;
