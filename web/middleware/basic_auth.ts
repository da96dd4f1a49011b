import { decodeBase64 } from "@std/encoding";
import { refuseLiteralSecret } from "../../_internal/net/literal_secret.ts";
import { digestOf, isSameDigest } from "../../_internal/net/secret.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { quote } from "../request/headers.ts";
import type { Context, Middleware, MiddlewareWith } from "../context.ts";
import { HttpError } from "../http_error.ts";
import { HashedPasswords } from "./_hashed_passwords.ts";
import { withEffects } from "./effects.ts";
import { requestField } from "../request/request_field.ts";

const RULES: OptionRules<BasicAuthOptions> = {
  users: "object",
  verify: "function",
  realm: "string",
};
const USERS = "Write users: { [name]: password }.";
const POLICY = {
  guards: ["users", "verify"],
  aliases: { verifyUser: "verify" },
  advice: {
    username: USERS,
    password: USERS,
    hashFunction: "Leave it out: passwords are compared in constant time.",
    invalidUserMessage: "Make the response in app.onError(), which gets an HttpError.",
    onAuthSuccess: 'Read c.get("username") in the next middleware or the handler.',
  },
};

/**
 * Options of {@linkcode basicAuth}: either `users` or `verify` is required.
 *
 * @category Cookies and logins
 */
export interface BasicAuthOptions {
  /**
   * Passwords by user name. Each may be a hash by bcrypt or by `hashPassword()` instead.
   *
   * @default {required without `verify`}
   */
  users?: Readonly<Record<string, string>>;
  /**
   * Checks the credentials, and returns `true` to admit the request. Compare secrets in constant
   * time.
   *
   * @default {a comparison with `users`}
   */
  verify?: (username: string, password: string, context: Context) => boolean | Promise<boolean>;
  /**
   * The name of the protected area, which the browser shows.
   *
   * @default {"Restricted"}
   */
  realm?: string;
}

/** Longest header that is looked at, in characters. */
const MAX_CREDENTIALS_LENGTH = 4096;

/**
 * Asks for a user name and a password (RFC 7617); the name is then the variable `username`. The
 * time of a refusal depends neither on the user nor on the password, if all hashes have one cost.
 * While 16 passwords are being hashed, a request that needs another hash gets 503.
 *
 * @example Usage
 * ```ts
 * import { App, basicAuth } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App<{ username: string }>();
 * app.use(basicAuth({ users: { ada: "lovelace" } }));
 * app.get("/", (c) => c.text(`Hello ${c.get("username")}`));
 *
 * assertEquals((await app.request("/")).status, 401);
 * const headers = { authorization: `Basic ${btoa("ada:lovelace")}` };
 * assertEquals(await (await app.request("/", { headers })).text(), "Hello ada");
 * ```
 *
 * @throws {TypeError} If there is neither `users` nor `verify`, a password is empty or missing (as
 * from an environment variable that is not set), is a variable that was not expanded or a hash of
 * another kind, a user name has a colon in it, or the realm is not
 * ASCII.
 *
 * @category Cookies and logins
 */
export function basicAuth(options: BasicAuthOptions): MiddlewareWith<{ username: string }> {
  options = checkOptions("basicAuth()", options, RULES, POLICY);
  const verify = options.verify ?? verifierOf(options.users);
  const challenge = `Basic realm=${quote(options.realm ?? "Restricted")}, charset="UTF-8"`;
  const guard: Middleware = async (c, next) => {
    const credentials = parseBasic(requestField(c.lazyReq, "authorization"));
    if (credentials === undefined || await verify(...credentials, c) !== true) {
      throw new HttpError(401, "Unauthorized", { headers: { "www-authenticate": challenge } });
    }
    c.set("username", credentials[0]);
    return await next();
  };
  return withEffects({ scheme: "basic", statuses: [401] }, guard);
}

function verifierOf(
  users: Readonly<Record<string, string>> | undefined,
): (username: string, password: string) => boolean | Promise<boolean> {
  if (users === undefined) throw new TypeError("Cannot authenticate: there are no users");
  const hashed = new HashedPasswords();
  const known = Object.entries(users).flatMap(([username, password]) => {
    if (typeof password !== "string" || password === "") {
      throw new TypeError(`Cannot authenticate "${username}": the password is empty or missing`);
    }
    if (username.includes(":")) {
      throw new TypeError(`Cannot use the name "${username}": it has a colon in it`);
    }
    if (hashed.add(username, password)) return [];

    refuseLiteralSecret(`the password of ${JSON.stringify(username)} in basicAuth`, password);
    return { username: digestOf(username), password: digestOf(password) };
  });
  return (username, password) => {
    const name = digestOf(username);
    const secret = digestOf(password);
    let isValid = false;
    for (const user of known) {
      const isUser = isSameDigest(user.username, name);
      const isPassword = isSameDigest(user.password, secret);
      isValid = (isUser && isPassword) || isValid;
    }
    return isValid || hashed.verify(username, password);
  };
}

function parseBasic(header: string | null): [username: string, password: string] | undefined {
  if (header === null || header.length > MAX_CREDENTIALS_LENGTH) return undefined;
  const encoded = /^Basic +([A-Za-z0-9+/]+={0,2})$/i.exec(header)?.[1];
  if (encoded === undefined) return undefined;
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(decodeBase64(encoded));
    const colon = text.indexOf(":");
    return colon < 0 ? undefined : [text.slice(0, colon), text.slice(colon + 1)];
  } catch {
    return undefined;
  }
}
