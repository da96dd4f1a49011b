import { checkOptions } from "../../_internal/options.ts";
import { Signer } from "../_signer.ts";
import type { Context, ContextHost, Middleware } from "../context.ts";
import {
  checkCookieOptions,
  cookieName,
  formatCookie,
  hasPrefix,
  identityOf,
  parseCookies,
} from "../cookies.ts";
import { fieldsOf } from "../response/text_response.ts";
import { adding, type CookieJar } from "./features.ts";
import { requestField } from "../request/request_field.ts";

/** Makes a jar, which signs with the signer if there is one. */
export function cookieJar(signer?: Signer): CookieJar {
  const sign = (name: string, value: string, host: ContextHost): string => {
    const signed = signer?.sign(name, value) ?? host.signCookie?.(name, value);
    if (signed === undefined) throw new TypeError("Cannot sign cookies: cookies() has no keys");
    return signed;
  };
  return {
    parse: (request) => parseCookies(requestField(request, "cookie") ?? ""),
    read(cookies, name, options, host) {
      const { prefix, signed } = checkCookieOptions(options);
      const fullName = cookieName(name, prefix);
      const value = cookies.get(fullName);
      if (value === undefined || !signed) return value;
      return signer ? signer.verify(fullName, value) : host.verifyCookie?.(fullName, value);
    },
    format(name, value, options, { info, lazyReq }, host) {
      options = checkCookieOptions(options);
      const { prefix, signed } = options;
      const isSecure = info.secure ?? lazyReq.url.startsWith("https:");
      const { secure = isSecure || hasPrefix(cookieName(name, prefix)) } = options;
      const text = signed ? sign(cookieName(name, prefix), value, host) : value;
      return formatCookie(name, text, { ...options, secure });
    },
    staysBeside(cookie) {
      const identity = identityOf(cookie);
      return ({ name, value }) => name !== "set-cookie" || identityOf(value) !== identity;
    },
    headersOf(response) {
      const values = response === undefined ? [] : fieldsOf(response).getSetCookie();
      return values.map((value) => ({ name: "set-cookie", value, mode: "append" }));
    },
  };
}

/** Returns the context, whose methods for cookies now work in a `CoreApp` too. */
export function withCookies(c: Context): Context {
  if (c.features.cookies === undefined) c.features = { ...c.features, cookies: cookieJar() };
  return c;
}

/**
 * Options of {@linkcode cookies}.
 *
 * @category Middleware
 */
export interface CookiesOptions {
  /**
   * Keys for signed cookies, of at least 16 characters. The first signs, and all of them verify.
   *
   * @default {none: cookies cannot be signed}
   */
  keys?: readonly string[];
}

/**
 * Adds `c.cookie()`, `c.setCookie()` and `c.deleteCookie()` to a `CoreApp`. An `App` needs no such middleware.
 *
 * @example
 * ```ts
 * import { CoreApp } from "@groundwork/std/web/core";
 * import { cookies } from "@groundwork/std/web/middleware";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new CoreApp().use(cookies());
 * app.get("/", (c) => c.text(c.cookie("theme") ?? "light"));
 * const response = await app.request("/", { headers: { cookie: "theme=dark" } });
 * assertEquals(await response.text(), "dark");
 * ```
 *
 * @category Middleware
 */
export function cookies(options: CookiesOptions = {}): Middleware {
  const { keys } = checkOptions("cookies()", options, { keys: "array" }, { guards: ["keys"] });
  return adding({ cookies: cookieJar(keys && new Signer("cookies()", keys)) });
}
