import { unawaited } from "../failures/callbacks.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import type { Context, MiddlewareWith } from "../context.ts";
import { requestField } from "../request/request_field.ts";

const RULES: OptionRules<RequestIdOptions> = {
  header: "string",
  acceptIncoming: "boolean",
  generate: "function",
};
const POLICY = {
  aliases: { headerName: "header", generator: "generate" },
  advice: { limitLength: "The limit is 128; acceptIncoming: false takes no client's id." },
};

/**
 * Options of {@linkcode requestId}.
 *
 * @category Middleware
 */
export interface RequestIdOptions {
  /**
   * The header that carries the id, both ways; empty for none.
   *
   * @default {"x-request-id"}
   */
  header?: string;
  /**
   * Whether an id that the client sends is kept, if it is 1 to 128 characters out of letters,
   * digits and `-._`.
   *
   * @default {true}
   */
  acceptIncoming?: boolean;
  /**
   * Makes an id.
   *
   * @default {crypto.randomUUID}
   */
  generate?: (context: Context) => string;
}

const ID = /^[A-Za-z0-9._-]{1,128}$/;

/**
 * Gives each request an id: as the variable `requestId`, and in the response's header.
 *
 * @example Usage
 * ```ts
 * import { App, requestId } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App<{ requestId: string }>();
 * app.use(requestId());
 * app.get("/", (c) => c.text(c.get("requestId")));
 *
 * const response = await app.request("/", { headers: { "x-request-id": "abc-1" } });
 * assertEquals(response.headers.get("x-request-id"), "abc-1");
 * assertEquals(await response.text(), "abc-1");
 * ```
 *
 * @category Middleware
 */
export function requestId(options: RequestIdOptions = {}): MiddlewareWith<{ requestId: string }> {
  options = checkOptions("requestId()", options, RULES, POLICY);
  const header = options.header ?? "x-request-id";
  const lowerCaseHeader = header.toLowerCase();
  const generate = options.generate ?? (() => crypto.randomUUID());
  return (c, next) => {
    const incoming = options.acceptIncoming === false || header === ""
      ? null
      : requestField(c.lazyReq, lowerCaseHeader);
    const id = incoming !== null && ID.test(incoming) ? incoming : unawaited(generate(c));
    c.set("requestId", id);
    if (header !== "") c.header(header, id);
    return next();
  };
}
