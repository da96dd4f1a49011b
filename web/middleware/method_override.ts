import { checkOptions, either, oneOf, type OptionRules } from "../../_internal/options.ts";
import { MAX_PARSED_BYTES } from "../request/parsed_limit.ts";
import { peekBody } from "../request/peek_body.ts";
import { connectionOf } from "../request/connection_of.ts";
import { ownHandler } from "../../_internal/net/request_stand_in.ts";
import { callHandler } from "../request/hand_over.ts";
import { keepMount } from "../routing/mount.ts";
import { asLazyRequest } from "../server/http1_request.ts";
import type { ConnectionInfo, ExecutionContext, Handler } from "../handler.ts";
import { markCopy } from "../../_internal/net/request_copies.ts";

const RULES: OptionRules<MethodOverrideOptions> = {
  field: either("string", oneOf(false)),
  header: "string",
};

/**
 * Options of {@linkcode methodOverride}.
 *
 * @category Middleware
 */
export interface MethodOverrideOptions {
  /**
   * The field of a form that names the method; `false` for none.
   *
   * @default {"_method"}
   */
  field?: string | false;
  /** A header that names the method, such as `x-http-method-override`. @default {none} */
  header?: string;
}

const METHODS: ReadonlySet<string> = new Set(["PUT", "PATCH", "DELETE"]);

/** How much of a form with files is searched for the field: the rest stays a stream. */
const MAX_PEEKED_BYTES = 65_536;
const BOUNDARY = /^multipart\/form-data\s*;.*\bboundary="?(?<boundary>[^";]+)/i;
const SHORT_FIELD =
  /^\r\ncontent-disposition: form-data; name="(?<name>[^"]*)"\r\n\r\n(?<value>\w+)\r\n$/i;

/**
 * Lets HTML forms, which support only `GET` and `POST`, send other methods: a `POST` with a field
 * `_method=DELETE` becomes a `DELETE`. It wraps the whole application, because the method must
 * change before routing. Only `POST` is changed, into `PUT`, `PATCH` or `DELETE`. In a form with
 * files, put the field before them.
 *
 * @example
 * ```ts
 * import { App, methodOverride } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.delete("/posts/:id", (c) => c.text(`Deleted ${c.param("id")}`));
 * const handler = methodOverride(app.fetch);
 *
 * const body = new URLSearchParams({ _method: "DELETE" });
 * const request = new Request("http://localhost/posts/7", { method: "POST", body });
 * const info = { remoteAddr: { transport: "tcp", hostname: "127.0.0.1", port: 0 } } as const;
 * assertEquals(await (await handler(request, info)).text(), "Deleted 7");
 * ```
 *
 * @category Middleware
 */
export function methodOverride(handler: Handler, options: MethodOverrideOptions = {}): Handler {
  if (typeof handler !== "function") {
    throw new TypeError(
      "Cannot use methodOverride() as a middleware: write serve(options, methodOverride(app.fetch))",
    );
  }
  options = checkOptions("methodOverride()", options, RULES, { aliases: { form: "field" } });
  const { field = "_method", header } = options;
  return ownHandler(async (request: Request, second: ConnectionInfo, third?: ExecutionContext) => {
    const info = connectionOf(request, second, third);
    if (request.method !== "POST") return await callHandler(handler, request, info);
    let method = header === undefined ? null : request.headers.get(header);
    let body: BodyInit | null | undefined;
    const type = request.headers.get("content-type") ?? "";
    if (method === null && field !== false && /^application\/x-www-form-urlencoded\b/i.test(type)) {
      // Read as a whole, and passed on: a form without files is small.
      request = keepMount(markCopy(asLazyRequest(request), request), request);
      const bytes = await request.bytes();
      // Only the route knows whether it takes a larger form.
      const text = new TextDecoder().decode(bytes.subarray(0, MAX_PARSED_BYTES));
      method = new URLSearchParams(text).get(field);
      body = bytes;
    }
    const boundary = BOUNDARY.exec(type)?.groups?.boundary;
    if (method === null && field !== false && boundary !== undefined && request.body !== null) {
      const peeked = await peekBody(request.body, MAX_PEEKED_BYTES);
      method = fieldOfParts(peeked.bytes, boundary, field);
      request = withMethod(request, "POST", peeked.body);
    }
    const wanted = method?.toUpperCase();
    if (wanted === undefined || !METHODS.has(wanted)) {
      return await callHandler(handler, request, info);
    }
    return await callHandler(handler, withMethod(request, wanted, body ?? request.body), info);
  });
}

function withMethod(
  request: Request & { cf?: unknown },
  method: string,
  body: BodyInit | null,
): Request {
  const { url, headers, signal, cf } = request;
  const init = { method, headers, signal, cf, body, duplex: "half" } as RequestInit;
  return keepMount(markCopy(new Request(url, init), request), request);
}

/** Finds a field in the start of a multipart body. A file cannot imitate it, as no file holds the boundary. */
function fieldOfParts(bytes: Uint8Array, boundary: string, field: string): string | null {
  for (const part of new TextDecoder().decode(bytes).split(`--${boundary}`)) {
    const groups = SHORT_FIELD.exec(part)?.groups;
    if (groups?.name === field) return groups.value!;
  }
  return null;
}
