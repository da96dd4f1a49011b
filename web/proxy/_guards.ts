/** The rate limits and logins of routes, as middleware. */
import { checkOptions, oneOf, type OptionRules } from "../../_internal/options.ts";
import { type Middleware, whole } from "../internal.ts";
import { basicAuth } from "../middleware/internal.ts";
import { RATE_LIMITERS, rateLimit } from "../rate_limit/internal.ts";
import type { Call } from "./_call.ts";
import { checkKey } from "./_settings.ts";
import type { ProxyBasicAuth, ProxyRateLimit } from "./options.ts";

const LIMIT_RULES: OptionRules<ProxyRateLimit> = {
  rate: whole(1),
  windowMs: "positive",
  burst: whole(1),
  algorithm: oneOf(...RATE_LIMITERS.keys()),
  key: "string",
};
const LOGIN_RULES: OptionRules<ProxyBasicAuth> = { users: "object", realm: "string" };

/** Gives routes that inherit a guard the same one, and keeps it across reloads while it is unchanged. */
export class SharedGuards {
  readonly #byOptions = new Map<object, Middleware>();
  readonly #byKey = new Map<string, Middleware>();
  #before: ReadonlyMap<string, Middleware> = new Map();

  successor(): SharedGuards {
    const next = new SharedGuards();
    next.#before = this.#byKey;
    return next;
  }

  get<Options extends object>(
    routeName: string,
    options: Options,
    make: (options: Options) => Middleware,
  ): Middleware {
    let guard = this.#byOptions.get(options);
    if (guard === undefined) {
      const key = `${routeName} ${make.name} ${JSON.stringify(options)}`;
      guard = this.#before.get(key) ?? make(options);
      this.#byOptions.set(options, guard);
      this.#byKey.set(key, guard);
    }
    return guard;
  }
}

/** Needs the `Call` in the context's variable `call`. */
export function limitOf(options: ProxyRateLimit): Middleware {
  options = checkOptions("rateLimit", options, LIMIT_RULES, { required: ["rate"] });
  const { rate, windowMs = 1_000, burst = rate, algorithm = "token-bucket", key = "address" } =
    options;
  checkKey("rateLimit.key", key);
  const limiter = RATE_LIMITERS.get(algorithm)!({ rate, burst, windowMs });
  if (key === "address") return rateLimit(limiter);
  return rateLimit(limiter, {
    key(c) {
      const value = (c.get("call") as Call).key(key);
      // With the prefix, nobody can use up the quota of an address by sending it as a key.
      return value && `key:${value}`;
    },
  });
}

export function loginOf(options: ProxyBasicAuth): Middleware {
  options = checkOptions("basicAuth", options, LOGIN_RULES, { required: ["users"] });
  const entries = Object.entries(options.users);
  if (entries.length === 0) throw new TypeError('Cannot use basicAuth: "users" is empty');
  for (const [user, secret] of entries) {
    const refuse = (reason: string) =>
      new TypeError(`Cannot use basicAuth for ${JSON.stringify(user)}: ${reason}`);
    if (!/^[^:\p{Cc}]+$/u.test(user)) throw refuse("a name has no colon or control character");
    if (typeof secret !== "string" || secret === "") throw refuse("the password is not a text");
  }
  return basicAuth(options);
}
