import { checkValue, either, oneOf } from "../../_internal/options.ts";
import type { Middleware } from "../context.ts";
import { noteDefaultPolicy } from "./_referrer_policy.ts";

const VALUE = either("string", "number", oneOf(false));

/**
 * The headers that {@linkcode secureHeaders} sets by default, by their names in lower case.
 * There is no Content-Security-Policy among them: no policy fits every application.
 *
 * - `cross-origin-opener-policy: same-origin`
 * - `cross-origin-resource-policy: same-origin`
 * - `origin-agent-cluster: ?1`
 * - `referrer-policy: no-referrer`
 * - `strict-transport-security: max-age=15552000; includeSubDomains`
 * - `x-content-type-options: nosniff`
 * - `x-dns-prefetch-control: off`
 * - `x-download-options: noopen`
 * - `x-frame-options: SAMEORIGIN`
 * - `x-permitted-cross-domain-policies: none`
 * - `x-xss-protection: 0`
 *
 * @category Middleware
 */
export const DEFAULT_SECURE_HEADERS: Readonly<Record<string, string>> = Object.freeze({
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "origin-agent-cluster": "?1",
  "referrer-policy": "no-referrer",
  "strict-transport-security": "max-age=15552000; includeSubDomains",
  "x-content-type-options": "nosniff",
  "x-dns-prefetch-control": "off",
  "x-download-options": "noopen",
  "x-frame-options": "SAMEORIGIN",
  "x-permitted-cross-domain-policies": "none",
  "x-xss-protection": "0",
});

/**
 * Sets security headers on every response, including errors. It keeps any header that a handler has
 * set. On plain HTTP under a host name, a request that also passes {@linkcode csrf} gets
 * `referrer-policy: same-origin` by default, without which the site's own forms would be refused.
 *
 * @param headers Replacements for the default values, more headers, or `false` to leave one out.
 *
 * @example Usage
 * ```ts
 * import { App, secureHeaders } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.use(secureHeaders({
 *   "content-security-policy": "default-src 'self'",
 *   "strict-transport-security": false,
 * }));
 * const { headers } = await app.request("/");
 * assertEquals(headers.get("x-content-type-options"), "nosniff");
 * assertEquals(headers.get("content-security-policy"), "default-src 'self'");
 * assertEquals(headers.has("strict-transport-security"), false);
 * ```
 *
 * @throws {TypeError} If a name or a value is not allowed in a header, or a name is in camel case.
 *
 * @category Middleware
 */
export function secureHeaders(headers: Readonly<Record<string, string | false>> = {}): Middleware {
  checkValue("secureHeaders()", "headers", headers, "object");
  const merged: Record<string, string | false> = { ...DEFAULT_SECURE_HEADERS };
  let hasDefaultPolicy = true;
  for (const [name, value] of Object.entries(headers)) {
    if (value === undefined) continue;
    if (name.toLowerCase() === "referrer-policy") hasDefaultPolicy = false;
    checkName(name);
    merged[name.toLowerCase()] = checkValue("secureHeaders()", name, value, VALUE);
  }
  const entries: [string, string][] = [];
  for (const [name, value] of Object.entries(merged)) {
    if (value !== false) entries.push([name, value]);
  }
  new Headers(entries);
  return (c, next) => {
    for (const [name, value] of entries) c.header(name, value, "default");
    if (hasDefaultPolicy) noteDefaultPolicy(c);
    return next();
  };
}

/** Hono's options, such as `xFrameOptions`, would be sent as headers that no browser knows. */
function checkName(name: string): void {
  if (!/^[a-z]+(?:[A-Z][a-z]*)+$/.test(name)) return;
  const header = name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  const advice = name === "removePoweredBy"
    ? "leave it out, since no X-Powered-By is sent"
    : `write "${header}" with the header's text, or false`;
  throw new TypeError(`Cannot use secureHeaders() with "${name}": ${advice}`);
}
