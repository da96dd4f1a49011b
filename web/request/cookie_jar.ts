/** Reads and writes the cookies of a context, signed or not. */
import type { Signer } from "../_signer.ts";
import type { Context, ContextHost } from "../context.ts";
import {
  checkCookieOptions,
  cookieName,
  type CookieOptions,
  formatCookie,
  hasPrefix,
} from "../cookies.ts";

/** The keys that `cookies()` has given a request, in place of its application's. */
export const cookieSigners: WeakMap<Context, Signer> = new WeakMap();

/** Returns one of a request's cookies. A signed one is `undefined` if its signature is invalid. */
export function readCookie(
  cookies: Map<string, string>,
  name: string,
  options: CookieOptions,
  context: Context,
  host: ContextHost,
): string | undefined {
  const { prefix, signed } = checkCookieOptions(options);
  const fullName = cookieName(name, prefix);
  const value = cookies.get(fullName);
  if (value === undefined || !signed) return value;

  const signer = cookieSigners.get(context);
  return signer ? signer.verify(fullName, value) : host.verifyCookie?.(fullName, value);
}

/** Returns the value of a `Set-Cookie` header, with the defaults that suit the request. */
export function writeCookie(
  name: string,
  value: string,
  options: CookieOptions,
  context: Context,
  host: ContextHost,
): string {
  options = checkCookieOptions(options);
  const fullName = cookieName(name, options.prefix);
  const isSecure = context.info.secure ?? context.lazyReq.url.startsWith("https:");
  const { secure = isSecure || hasPrefix(fullName) } = options;

  const text = options.signed
    ? cookieSigners.get(context)?.sign(fullName, value) ?? host.signCookie?.(fullName, value)
    : value;
  if (options.signed && text === undefined) {
    throw new TypeError("Cannot sign cookies: cookies() has no keys");
  }
  return formatCookie(name, text!, { ...options, secure });
}
