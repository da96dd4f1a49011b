/** The rate limits and logins of routes, as middleware. */
import { bcryptSteps } from "../../_internal/bcrypt.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { warnOfLiteralSecret } from "../../_internal/net/literal_secret.ts";
import { digestOf, isSameDigest } from "../../_internal/net/secret.ts";
import { checkOptions, oneOf, type OptionRules } from "../../_internal/options.ts";
import { HttpError, type Middleware, whole } from "../internal.ts";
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

const BCRYPT = /^\$2[aby]\$(?:0[4-9]|1[0-6])\$[./A-Za-z\d]{53}$/;
/** Taken for a password, such a hash would let in anyone who has seen it. */
const ANY_HASH = /^(?:\$(?:\d[a-z]?|apr1|y|argon2\w+)\$|\{S?SHA\})/;
/** Each takes a tenth of a second of CPU time or so. */
const MAX_HASHES_AT_ONCE = 16;
/** The work of one step of bcrypt, in the units of `turnIfDue()`. */
const STEP_UNITS = 64;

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
  const { users, ...rest } = checkOptions("basicAuth", options, LOGIN_RULES, {
    required: ["users"],
  });
  const passwords = new Passwords(users);
  return basicAuth({ ...rest, verify: (user, password) => passwords.verify(user, password) });
}

class Passwords {
  readonly #hashes = new Map<string, string>();
  /** The digests of plain passwords, and of those that have matched their hash. */
  readonly #known = new Map<string, Uint8Array>();
  #hashing = 0;

  constructor(users: ProxyBasicAuth["users"]) {
    const entries = Object.entries(users);
    if (entries.length === 0) throw new TypeError('Cannot use basicAuth: "users" is empty');
    for (const [user, secret] of entries) {
      const refuse = (reason: string) =>
        new TypeError(`Cannot use basicAuth for ${JSON.stringify(user)}: ${reason}`);
      if (!/^[^:\p{Cc}]+$/u.test(user)) throw refuse("a name has no colon or control character");
      if (typeof secret !== "string" || secret === "") throw refuse("the password is not a text");
      if (BCRYPT.test(secret)) this.#hashes.set(user, secret);
      else if (ANY_HASH.test(secret)) throw refuse("a hash must be bcrypt with a cost up to 16");
      else {
        warnOfLiteralSecret(`The password of ${JSON.stringify(user)} in basicAuth`, secret);
        this.#known.set(user, digestOf(secret));
      }
    }
  }

  /** @throws {HttpError} 503 while too many passwords are being hashed. */
  async verify(user: string, password: string): Promise<boolean> {
    const given = digestOf(password);
    const known = this.#known.get(user);
    if (isSameDigest(known ?? given, given) && known !== undefined) return true;
    const own = this.#hashes.get(user);
    // An unknown name takes as long as a wrong password.
    const hash = own ?? this.#hashes.values().next().value;
    if (hash === undefined) return false;
    const isRight = isSameDigest(digestOf(await this.#hash(password, hash)), digestOf(hash));
    if (!isRight || own === undefined) return false;
    this.#known.set(user, given);
    return true;
  }

  async #hash(password: string, salt: string): Promise<string> {
    if (this.#hashing >= MAX_HASHES_AT_ONCE) {
      throw new HttpError(503, undefined, { headers: { "retry-after": "1" } });
    }
    this.#hashing++;
    try {
      for (const steps = bcryptSteps(password, salt);; await turnIfDue(STEP_UNITS)) {
        const { done, value } = steps.next();
        if (done) return value!;
      }
    } finally {
      this.#hashing--;
    }
  }
}
