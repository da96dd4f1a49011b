/**
 * Lets `secureHeaders()` and `csrf()` work together on plain HTTP. Browsers send no `Sec-Fetch-Site`
 * there, and under `no-referrer` a form's `Origin` is `null`, so nothing would tell the site's own forms
 * from a stranger's. With `same-origin` they name their origin, and other sites still get no referrer.
 */
import type { Context } from "../context.ts";
import { requestField } from "../request/request_field.ts";
import { outerContextOf } from "../routing/mount.ts";

/** The hosts that browsers treat as they do HTTPS. */
const LOOPBACK = /^(?:(?:.*\.)?localhost\.?|127\.[\d.]+|\[::1\])$/;

const withDefaultPolicy = new WeakSet<Context>();
const withOriginCheck = new WeakSet<Context>();

function isPlainHttp(c: Context): boolean {
  // floor-ignore: only asks whether the browser sends the field
  return requestField(c.lazyReq, "sec-fetch-site") === null && c.url.protocol === "http:" &&
    !LOOPBACK.test(c.url.hostname);
}

/** Returns the context in a set, among this one and those of the applications that mount it. */
function findIn(contexts: WeakSet<Context>, c: Context | undefined): Context | undefined {
  return c === undefined || contexts.has(c) ? c : findIn(contexts, outerContextOf(c));
}

/** Notes that `secureHeaders()` has set its default policy. */
export function noteDefaultPolicy(c: Context): void {
  if (!isPlainHttp(c)) return;
  if (findIn(withOriginCheck, c)) c.header("referrer-policy", "same-origin");
  else withDefaultPolicy.add(c);
}

/** Notes that `csrf()` runs for a request. */
export function noteOriginCheck(c: Context): void {
  if (!isPlainHttp(c)) return;
  withOriginCheck.add(c);
  findIn(withDefaultPolicy, c)?.header("referrer-policy", "same-origin");
}
