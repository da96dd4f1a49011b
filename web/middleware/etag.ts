import { builtIn } from "../../_internal/built_in.ts";
import { toBase64Url } from "../../_internal/bytes/base64.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import {
  dropBody,
  isEventStream,
  isFiniteStream,
  isStreaming,
  trimBlanks,
  withBody,
} from "../request/headers.ts";
import { peekBody } from "../request/peek_body.ts";
import type { Middleware } from "../context.ts";
import { type Effects, withEffects } from "./effects.ts";
import { bodyOf } from "../server/http1_response.ts";
import { requestField } from "../request/request_field.ts";
import { fieldsOf, TextResponse } from "../response/text_response.ts";

/** The most bytes of UTF-8 for one code unit of a string. */
const MAX_BYTES_PER_UNIT = 3;

const EFFECTS: Effects = {
  statuses: [304],
  appliesTo: (method) => method === "GET" || method === "HEAD",
};
const RULES: OptionRules<EtagOptions> = {
  weak: "boolean",
  maxBytes: "nonNegative",
  waitMs: "nonNegative",
};
const POLICY = {
  advice: {
    retainedHeaders: "Leave it out: a 304 keeps all headers but those that describe the body.",
    generateDigest: "Set the ETag header in the handler: it is used as it is.",
  },
};

/**
 * Options of {@linkcode etag}.
 *
 * @category Middleware
 */
export interface EtagOptions {
  /**
   * Whether tags are weak: two responses with the same tag are equivalent, but need not be
   * identical.
   *
   * @default {false}
   */
  weak?: boolean;
  /**
   * The largest body that is hashed, in bytes. The body is buffered in memory for hashing.
   *
   * @default {1048576}
   */
  maxBytes?: number;
  /**
   * How long a stream without a `Content-Length` is held back to see whether it ends, in milliseconds.
   * With `Infinity`, an endless stream is held back until it exceeds `maxBytes`.
   *
   * @default {100 to 250, and more under load}
   */
  waitMs?: number;
}

/**
 * Adds an `ETag`, a hash of the body, to 200 responses to `GET` and `HEAD`. Responds with 304 if
 * the client already has that version (`If-None-Match`, RFC 9110 section 13.1.2, compared weakly).
 * A tag that a handler set is used as it is. Bodies over `maxBytes` pass untagged, and so do
 * event streams and the bodies of `c.stream()`. Any other stream without a `Content-Length` is
 * tagged if it ends within `waitMs`.
 *
 * @example Usage
 * ```ts
 * import { App, etag } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.use(etag());
 * app.get("/", (c) => c.text("hello"));
 *
 * const tag = (await app.request("/")).headers.get("etag")!;
 * const response = await app.request("/", { headers: { "if-none-match": tag } });
 * assertEquals(response.status, 304);
 * assertEquals(response.headers.get("etag"), tag);
 * ```
 *
 * @category Middleware
 */
export function etag(options: EtagOptions = {}): Middleware {
  options = checkOptions("etag()", options, RULES, POLICY);
  const maxBytes = options.maxBytes ?? 1024 * 1024;
  const nodeCrypto = builtIn("node:crypto");
  return withEffects<Middleware>(EFFECTS, async (c, next) => {
    let response = await next();
    if ((c.method !== "GET" && c.method !== "HEAD") || response.status !== 200) return response;
    let tag = fieldsOf(response).get("etag");
    if (tag === null) {
      const source = bodyOf(response);
      if (source === null || isStreaming(source) || isEventStream(fieldsOf(response))) {
        return response;
      }
      const length = fieldsOf(response).get("content-length");
      if (length !== null && Number(length) > maxBytes) return response;

      let whole = source;
      if (whole instanceof ReadableStream) {
        const mayBeEndless = length === null && !isFiniteStream(whole);
        const patience = { mayBeEndless, graceMs: options.waitMs };
        const { bytes, isComplete, body } = await peekBody(whole, maxBytes + 1, patience);
        response = withBody(response, body);
        if (!isComplete) return response;
        whole = bytes;
      }
      if (exceeds(whole, maxBytes)) return response;

      const digest = nodeCrypto?.hash?.("sha256", whole, "base64url") ??
        toBase64Url(new Uint8Array(await crypto.subtle.digest("SHA-256", bytesOf(whole))));
      const hash = digest.slice(0, 27);
      tag = `${options.weak ? "W/" : ""}"${hash}"`;
      fieldsOf(response).set("etag", tag);
    }
    const candidates = requestField(c.lazyReq, "if-none-match");
    if (candidates === null || !matchesWeakly(candidates, tag)) return response;

    if (TextResponse.unread(response) === undefined) dropBody(response.body);
    const notModified = TextResponse.withBody(response, null, 304) ??
      new Response(null, { status: 304, headers: response.headers });
    // These describe the body that is not sent; a cache would take them for new values.
    for (const name of ["content-type", "content-length", "content-encoding", "content-range"]) {
      fieldsOf(notModified).delete(name);
    }
    return notModified;
  });
}

function bytesOf(body: string | Uint8Array): Uint8Array<ArrayBuffer> {
  return typeof body === "string"
    ? new TextEncoder().encode(body)
    : body as Uint8Array<ArrayBuffer>;
}

/** Encodes a text only where its length leaves a doubt. */
function exceeds(body: string | Uint8Array, maxBytes: number): boolean {
  if (body.length * MAX_BYTES_PER_UNIT <= maxBytes) return false;
  return body.length > maxBytes || bytesOf(body).length > maxBytes;
}

/** Whether one tag of a list is the tag, strong or weak (RFC 9110 section 8.8.3.2). */
export function matchesWeakly(list: string, tag: string): boolean {
  if (trimBlanks(list) === "*") return true;
  const opaque = tag.replace(/^W\//, "");
  for (const [candidate] of list.matchAll(/"[^"]*"/g)) {
    if (candidate === opaque) return true;
  }
  return false;
}
