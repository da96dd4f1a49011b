/**
 * Responses of `fetch()`, sent on. Its body is decoded, while `Content-Encoding` and
 * `Content-Length` still describe what came over the wire: whoever sends the response on, or copies
 * it, would state a length and a coding that its body does not have.
 */
import { takeBody } from "../../_internal/net/take_body.ts";
import { isWorkerd } from "../../_internal/runtime.ts";

/** Deno's internal state of a response. No public member exposes `bodyDecoded`. */
interface Inner {
  bodyDecoded?: unknown;
}

/** The codings that `fetch()` decodes on Node.js. */
const DECODED_CODINGS = /^(?:(?:gzip|x-gzip|deflate|br)(?:\s*,\s*|$))+$/i;

/** Looked up once: a missing global is slow to find, and every response is checked. */
const IS_WORKERD = /* @__PURE__ */ isWorkerd();

let innerSymbol: symbol | undefined;

/** Whether the response came from `fetch()` with a body that was decoded on the way. */
export function isDecoded(response: Response): boolean {
  if (response.type === "default" || !response.body) return false;
  const coding = response.headers.get("content-encoding");
  if (!coding) return false;
  innerSymbol ??= Object.getOwnPropertySymbols(response)
    .find((symbol) => symbol.description === "response");
  const inner = innerSymbol === undefined
    ? undefined
    : (response as unknown as Record<symbol, Inner | undefined>)[innerSymbol];
  const decoded = inner?.bodyDecoded;
  // Without the platform's word: what it asks for by itself, it decodes.
  return typeof decoded === "boolean" ? decoded : DECODED_CODINGS.test(coding);
}

/** The fields that no longer fit a body that was decoded. */
export function isOfCodedBody(name: string): boolean {
  const lower = name.toLowerCase();
  return lower === "content-encoding" || lower === "content-length";
}

/** Whether a response has headers that cannot be changed, or came from `fetch()`. */
export function isForeign(response: Response): boolean {
  if (response.type !== "default") return true;
  // The type reveals neither `Response.redirect()` nor workerd's `fetch()`.
  const { status } = response;
  if ((status < 300 || status > 308) && !IS_WORKERD) return false;
  try {
    response.headers.delete("x-absent-field");
    return false;
  } catch {
    return true;
  }
}

/** A response of `fetch()` as one of our own: its headers can be changed, and fit its body. */
export function ownResponse(response: Response): Response {
  const copy = new Response(takeBody(response), response);
  if (isDecoded(response)) {
    copy.headers.delete("content-encoding");
    copy.headers.delete("content-length");
  }
  return copy;
}
