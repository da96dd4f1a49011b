// @ts-nocheck: tests need no type annotations
/** Every built-in middleware, for generated tests. */
import * as limits from "../rate_limit/mod.ts";
import * as telemetry from "../telemetry/mod.ts";
import * as middleware from "./mod.ts";

const { basicAuth, bearerAuth, jwtAuth, signJwt } = middleware;
const JWT = { key: "k".repeat(32), algorithm: "HS256" };
const TOKEN = await signJwt({ sub: "ada", exp: 2 ** 32 }, JWT);

/** The headers that pass a login, by its scheme. Both bearer logins take the same token. */
export const CREDENTIALS = { basic: `Basic ${btoa("ada:secret")}`, bearer: `Bearer ${TOKEN}` };

/** Each makes a middleware that admits an ordinary request. `isTight` asks for one that soon refuses. */
export const MIDDLEWARE = {
  basicAuth: () => basicAuth({ users: { ada: "secret" } }),
  bearerAuth: () => bearerAuth({ token: TOKEN }),
  bodyLimit: (isTight) => middleware.bodyLimit({ maxBytes: isTight ? 8 : 1e6 }),
  compress: () => middleware.compress(),
  cookies: () => middleware.cookies(),
  cors: () => middleware.cors({ origin: "*" }),
  csrf: () => middleware.csrf(),
  etag: () => middleware.etag(),
  fromHono: () => middleware.fromHono((_c, next) => next()),
  httpMetrics: () => telemetry.httpMetrics(new telemetry.Metrics()),
  ipRules: (isTight) => middleware.ipRules({ deny: [isTight ? "127.0.0.1" : "192.0.2.1"] }),
  jwtAuth: () => jwtAuth(JWT),
  language: () => middleware.language({ supported: ["en"] }),
  logger: () => middleware.logger({ log() {} }),
  rateLimit: (isTight) => limits.rateLimit(new limits.TokenBucket(isTight ? 2 : 1e6, 1)),
  recovery: () => middleware.recovery(),
  requestId: () => middleware.requestId(),
  secureHeaders: () => middleware.secureHeaders(),
  session: () => middleware.session({ store: new middleware.MemorySessionStore() }),
  timeout: () => middleware.timeout({ timeoutMs: 600_000 }),
  timing: () => middleware.timing(),
  trace: () => telemetry.trace(new telemetry.Tracer()),
  Bulkhead: () => new limits.Bulkhead({ maxConcurrent: 1, maxQueued: 0 }).middleware(),
  LoadShedder: () => new limits.LoadShedder().middleware(),
};

export const LOGINS = ["basicAuth", "bearerAuth", "jwtAuth"];

/** The tests build these themselves, since they take other middleware or a handler. */
export const COMBINING = ["every", "except", "some", "methodOverride", "validate"];
const NOT_MIDDLEWARE = [
  ...["formatAccessLog", "redirectToHttps", "remoteKeySet", "signJwt", "verifyJwt"],
  ...["activeSpan", "consoleLog", "processMetrics", "traceRequest", "tracedFetch"],
  ...["readTraceContext", "writeTraceContext", "toHttpError"],
];

/** The exported functions, and the classes with a method `middleware()`, that this file does not know. */
export function unlistedExports() {
  const known = [...Object.keys(MIDDLEWARE), ...COMBINING, ...NOT_MIDDLEWARE];
  return Object.entries({ ...middleware, ...limits, ...telemetry })
    .filter(([name, value]) =>
      typeof value === "function" && (/^[a-z]/.test(name) || value.prototype.middleware)
    )
    .map(([name]) => name)
    .filter((name) => !known.includes(name));
}
