import { digestOf } from "../../_internal/net/secret.ts";
import { unawaited } from "../failures/callbacks.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { UNKNOWN_ADDRESS, unknownAddressError } from "../request/connection_of.ts";
import { quote } from "../request/headers.ts";
import { parseIp } from "../../_internal/net/parse_ip.ts";
import type { Context, Middleware } from "../context.ts";
import { HttpError } from "../http_error.ts";
import { StoreDeadline } from "./_store_deadline.ts";
import type { RateLimiter } from "./rate_limiter.ts";
import { withEffects } from "../middleware/effects.ts";

const RULES: OptionRules<RateLimitOptions> = {
  key: "function",
  cost: "function",
  name: "string",
  allowOnError: "function",
  timeoutMs: "positive",
};
const POLICY = { guards: ["key"] };

/**
 * Options of {@linkcode rateLimit}.
 *
 * @category Rate limits
 */
export interface RateLimitOptions {
  /**
   * Returns the key whose quota a request uses. Without it, or where it returns nothing, that is
   * the client's address (for IPv6 its /64 network). Behind a proxy, set `trustedProxies`. If the
   * address is unknown, the response is a 500, but requests without a `Host` header, as a test makes
   * them, share one quota.
   *
   * @default {the client's address}
   */
  key?: (context: Context) => string | null | undefined | Promise<string | null | undefined>;
  /** Returns the units that a request takes, from 1 to the limit; 1 by default. */
  cost?: (context: Context) => number;
  /** The policy's name in the response, where several limits apply; `"default"` by default. */
  name?: string;
  /**
   * Called if a shared limiter fails. `true` lets the request pass; otherwise it is a 500.
   *
   * @default {a failure is a 500}
   */
  allowOnError?: (error: unknown, context: Context) => boolean;
  /**
   * How long a request waits for a shared limiter before `allowOnError` is called with a
   * `TimeoutError`; 500 by default. Unless that returns `true`, the request goes on waiting.
   */
  timeoutMs?: number;
}

/** Longer keys are hashed, so that a client cannot choose how much memory it takes. */
const MAX_KEY_LENGTH = 128;

/**
 * Refuses requests beyond a limit with 429 `Rate limit exceeded` and `Retry-After`. Every response
 * gets `RateLimit` and `RateLimit-Policy` (draft-ietf-httpapi-ratelimit-headers). Seconds are rounded up.
 *
 * @example
 * ```ts
 * import { App, FixedWindow, rateLimit } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App().use(rateLimit(new FixedWindow(1, 60_000))).get("/", (c) => c.text("Hello"));
 * assertEquals((await app.request("/")).headers.get("ratelimit"), '"default";r=0;t=60');
 * assertEquals((await app.request("/")).status, 429);
 * ```
 *
 * @throws {TypeError} If there is no limiter, or an option is unknown.
 *
 * @category Rate limits
 */
export function rateLimit(limiter: RateLimiter, options: RateLimitOptions = {}): Middleware {
  options = checkOptions("rateLimit()", options, RULES, POLICY);
  if (typeof limiter?.take !== "function") {
    throw new TypeError("Cannot use rateLimit() without a limiter, such as new TokenBucket(10, 5)");
  }
  const name = quote(options.name ?? "default");
  const window = toSeconds(limiter.windowMs);
  const { allowOnError, timeoutMs = 500 } = options;
  const store = new StoreDeadline(timeoutMs);

  return withEffects<Middleware>({ statuses: [429] }, async (c, next) => {
    const key = bounded(await options.key?.(c) || addressKey(c));
    const cost = unawaited(options.cost?.(c));
    const taking = allowOnError === undefined || typeof key !== "string"
      ? limiter.take(key, cost)
      : store.decide(
        key,
        () => limiter.take(key, cost),
        (error) => unawaited(allowOnError(error, c)) === true,
      );
    const decision = await Promise.resolve(taking).catch((error) => {
      // A wrong key or cost may be the client's doing, and must not open the limit.
      const isMisuse = error instanceof RangeError || typeof key !== "string";
      if (isMisuse || unawaited(allowOnError?.(error, c)) !== true) throw error;
    });
    if (!decision) return await next();
    const { allowed, limit, remaining, resetInMs, retryAfterMs } = decision;
    const seconds = toSeconds(allowed ? resetInMs : retryAfterMs);
    // The field has whole seconds only, so the quota is scaled to state the same rate.
    const quota = Math.round(limit * window * 1_000 / limiter.windowMs);
    c.header("ratelimit-policy", `${name};q=${quota};w=${window}`, "append");
    c.header("ratelimit", `${name};r=${remaining};t=${seconds}`, "append");
    if (allowed) return await next();
    throw new HttpError(429, "Rate limit exceeded", { headers: { "retry-after": `${seconds}` } });
  });
}

function toSeconds(ms: number): number {
  return Math.ceil(ms / 1_000);
}

function bounded(key: string): string {
  return key.length > MAX_KEY_LENGTH ? digestOf(key).toHex() : key;
}

function addressKey(c: Context): string {
  const address = c.info.remoteAddr;
  if (!("hostname" in address)) return address.transport;
  const { hostname } = address;
  // Real clients must not share one quota. A request that a test has made has no `Host` header.
  if (hostname === UNKNOWN_ADDRESS && c.lazyReq.headers.has("host")) {
    throw unknownAddressError("rateLimit() without a key");
  }

  const network = hostname.includes(":") ? (parseIp(hostname) ?? 0n) >> 64n : 0n;
  // IPv4 clients of a dual-stack socket all lie in the network zero.
  return network === 0n ? hostname.replace(/^::ffff:/i, "") : `${network.toString(16)}/64`;
}
