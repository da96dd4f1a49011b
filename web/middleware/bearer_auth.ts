import { refuseLiteralSecret } from "../../_internal/net/literal_secret.ts";
import { digestOf, isSameDigest } from "../../_internal/net/secret.ts";
import { checkOptions, either, type OptionRules } from "../../_internal/options.ts";
import { quote } from "../request/headers.ts";
import type { Context, Middleware, MiddlewareWith } from "../context.ts";
import { HttpError } from "../http_error.ts";
import { withEffects } from "./effects.ts";
import { requestField } from "../request/request_field.ts";

const RULES: OptionRules<BearerAuthOptions> = {
  token: either("string", "array"),
  verify: "function",
  realm: "string",
};
const OWN_HEADER = "It reads Authorization: Bearer only; check c.req.header(name) in a middleware.";
const OWN_RESPONSE = "Make the response in app.onError(), which gets an HttpError.";
const POLICY = {
  guards: ["token", "verify"],
  aliases: { verifyToken: "verify" },
  advice: {
    prefix: OWN_HEADER,
    headerName: OWN_HEADER,
    hashFunction: "Leave it out: tokens are compared in constant time.",
    noAuthenticationHeader: OWN_RESPONSE,
    noAuthenticationHeaderMessage: OWN_RESPONSE,
    invalidAuthenticationHeader: OWN_RESPONSE,
    invalidAuthenticationHeaderMessage: OWN_RESPONSE,
    invalidToken: OWN_RESPONSE,
    invalidTokenMessage: OWN_RESPONSE,
  },
};

/**
 * Options of {@linkcode bearerAuth}: either `token` or `verify` is required.
 *
 * @category Cookies and logins
 */
export interface BearerAuthOptions {
  /** The token, or a list of valid ones. @default {required without `verify`} */
  token?: string | readonly string[];
  /**
   * Checks the token, and returns `true` to admit the request. Compare secrets in constant time.
   *
   * @default {a comparison with `token`}
   */
  verify?: (token: string, context: Context) => boolean | Promise<boolean>;
  /**
   * The name of the protected area.
   *
   * @default {"Restricted"}
   */
  realm?: string;
}

/** Longest header that is looked at, in characters. */
const MAX_CREDENTIALS_LENGTH = 8192;

/**
 * Asks for a bearer token (RFC 6750); it is then the variable `token`. A missing token gets 401, a
 * wrong one 401 with `invalid_token`, and a malformed header 400 with `invalid_request`. The time
 * of the check does not depend on the tokens: each side is hashed, and every token is compared.
 *
 * @example Usage
 * ```ts
 * import { App, bearerAuth } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.use(bearerAuth({ token: ["secret-1", "secret-2"] }));
 * app.get("/", (c) => c.text("in"));
 *
 * const response = await app.request("/", { headers: { authorization: "Bearer guess" } });
 * assertEquals(response.headers.get("www-authenticate"), `Bearer realm="Restricted", error="invalid_token"`);
 * const headers = { authorization: "Bearer secret-2" };
 * assertEquals((await app.request("/", { headers })).status, 200);
 * ```
 *
 * @throws {TypeError} If there is neither `token` nor `verify`, a token is empty or looks like a
 * hash or a variable, or the realm is not ASCII.
 *
 * @category Cookies and logins
 */
export function bearerAuth(options: BearerAuthOptions): MiddlewareWith<{ token: string }> {
  options = checkOptions("bearerAuth()", options, RULES, POLICY);
  const verify = options.verify ?? verifierOf(options.token);
  // A challenge has at least one parameter: RFC 6750, section 3.
  const realm = `realm=${quote(options.realm ?? "Restricted")}`;
  const refuse = (status: 400 | 401, error?: string): HttpError => {
    const challenge = `Bearer ${realm}${error === undefined ? "" : `, error="${error}"`}`;
    return new HttpError(status, status === 401 ? "Unauthorized" : "Bad Request", {
      headers: { "www-authenticate": challenge },
    });
  };
  const guard: Middleware = async (c, next) => {
    const header = requestField(c.lazyReq, "authorization");
    if (header === null) throw refuse(401);
    if (!/^Bearer(?: |$)/i.test(header)) throw refuse(401);
    const token = header.length > MAX_CREDENTIALS_LENGTH
      ? undefined
      : /^Bearer +([A-Za-z0-9\-._~+/]+=*)$/i.exec(header)?.[1];
    if (token === undefined) throw refuse(400, "invalid_request");
    if (await verify(token, c) !== true) throw refuse(401, "invalid_token");
    c.set("token", token);
    return await next();
  };
  return withEffects({ scheme: "bearer", statuses: [400, 401] }, guard);
}

function verifierOf(token: string | readonly string[] | undefined): (token: string) => boolean {
  const tokens = typeof token === "string" ? [token] : token ?? [];
  if (tokens.length === 0 || tokens.some((entry) => typeof entry !== "string" || entry === "")) {
    throw new TypeError("Cannot authenticate: there is no token, or an empty one");
  }
  for (const entry of tokens) refuseLiteralSecret("a token of bearerAuth()", entry);

  const digests = tokens.map(digestOf);
  return (candidate) => {
    const given = digestOf(candidate);
    let isValid = false;
    for (const known of digests) isValid = isSameDigest(known, given) || isValid;
    return isValid;
  };
}
