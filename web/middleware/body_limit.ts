import { whole } from "../_options.ts";
import { checkOptions, checkValue, type OptionRules } from "../../_internal/options.ts";
import type { Middleware } from "../context.ts";
import { HttpError } from "../http_error.ts";
import { bodyFailures } from "../request/kept_body.ts";
import { raiseParsedLimit } from "../request/parsed_limit.ts";
import { withEffects } from "./effects.ts";
import { cancellableBody } from "../request/cancellable_body.ts";

const RULES: OptionRules<BodyLimitOptions> = { maxBytes: whole(0) };
const POLICY = {
  aliases: { maxSize: "maxBytes" },
  advice: {
    onError: "Make the response in app.onError(), which gets an HttpError with status 413.",
  },
};

/**
 * Options of {@linkcode bodyLimit}.
 *
 * @category Middleware
 */
export interface BodyLimitOptions {
  /** The largest body, in bytes. */
  maxBytes: number;
}

/**
 * Refuses larger request bodies with 413: immediately if `Content-Length` exceeds the limit, and
 * otherwise while the body is read. In that case, `c.req.json()` and similar methods reject.
 *
 * Without it, `json()`, `text()` and the text fields of a form take 4 MiB. A larger `maxBytes` raises
 * that limit too.
 *
 * @example Usage
 * ```ts
 * import { App, bodyLimit } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.post("/", bodyLimit({ maxBytes: 4 }), async (c) => c.text(await c.req.text()));
 *
 * assertEquals((await app.request("/", { method: "POST", body: "1234" })).status, 200);
 * assertEquals((await app.request("/", { method: "POST", body: "12345" })).status, 413);
 * ```
 *
 * @throws {RangeError} If the limit is not a whole number of bytes.
 *
 * @category Middleware
 */
export function bodyLimit(options: BodyLimitOptions): Middleware {
  options = checkOptions("bodyLimit()", options, RULES, POLICY);
  const maxBytes = checkValue("bodyLimit()", "maxBytes", options.maxBytes, RULES.maxBytes);
  return withEffects<Middleware>({ statuses: [413] }, (c, next) => {
    const req = c.lazyReq;
    const length = req.headers.get("content-length");
    if (length !== null && Number(length) > maxBytes) throw new HttpError(413);
    if (req.body === null) return next();

    const refuse = (): Error => {
      const error = new HttpError(413);
      bodyFailures.set(limited, error);
      return error;
    };
    const limited = new Request(req.url, {
      method: req.method,
      headers: req.headers,
      body: cancellableBody(req.body, req.headers.get("content-type"))
        .pipeThrough(limitStream(maxBytes, refuse)),
      signal: req.signal,
      cf: Reflect.get(req, "cf"),
      // Node.js takes a stream only with this.
      duplex: "half",
    } as RequestInit);
    raiseParsedLimit(limited, maxBytes);
    c.req = limited;
    return next();
  });
}

function limitStream(
  maxBytes: number,
  refuse: () => Error,
): TransformStream<Uint8Array, Uint8Array> {
  let bytes = 0;
  return new TransformStream({
    transform(chunk, controller) {
      bytes += chunk.byteLength;
      if (bytes > maxBytes) controller.error(refuse());
      else controller.enqueue(chunk);
    },
  });
}
