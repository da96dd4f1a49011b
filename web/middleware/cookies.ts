import { checkOptions } from "../../_internal/options.ts";
import { Signer } from "../_signer.ts";
import type { Middleware } from "../context.ts";
import { cookieSigners } from "../request/cookie_jar.ts";

/**
 * Options of {@linkcode cookies}.
 *
 * @category Middleware
 */
export interface CookiesOptions {
  /**
   * Keys for signed cookies, of at least 16 characters. The first signs, and all of them verify.
   *
   * @default {the application's `cookieKeys`}
   */
  keys?: readonly string[];
}

/**
 * Gives the routes behind it their own keys for signed cookies, in place of the application's
 * `cookieKeys`. Cookies work without it.
 *
 * @example
 * ```ts
 * import { App, cookies } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App().use(cookies({ keys: ["a key of sixteen or more characters"] }));
 * app.get("/", (c) => c.text(c.cookie("user", { signed: true }) ?? "nobody"));
 * const response = await app.request("/", { headers: { cookie: "user=ada.forged" } });
 * assertEquals(await response.text(), "nobody");
 * ```
 *
 * @category Middleware
 */
export function cookies(options: CookiesOptions = {}): Middleware {
  const { keys } = checkOptions("cookies()", options, { keys: "array" }, { guards: ["keys"] });
  const signer = keys && new Signer("cookies()", keys);
  return (c, next) => {
    if (signer === undefined) cookieSigners.delete(c);
    else cookieSigners.set(c, signer);
    return next();
  };
}
