/** The features of an `App`. */
import { compilerFor } from "../routing/compiled_matcher.ts";
import { isEventStream, isStreaming } from "../request/headers.ts";
import { outerContextOf } from "../routing/mount.ts";
import { peekBody } from "../request/peek_body.ts";
import { markReplacement } from "../request/request_origin.ts";
import { entered } from "../routing/route_table.ts";
import { asLazyRequest, withUrl } from "../server/http1_request.ts";
import { renderHono } from "../response/hono_element.ts";
import { serveFile } from "../static/serve_file.ts";
import { WebSocketAcceptor } from "../websocket/accept.ts";
import { finishUpgrade } from "../websocket/deno_upgrade.ts";
import { cookieJar } from "./cookies.ts";
import { closerDeadline } from "./deadline.ts";
import type { Features } from "./features.ts";
import { FORMS } from "./forms.ts";
import { STREAMING } from "./streaming.ts";
import { bodyOf } from "../server/http1_response.ts";
import { GUARD_WATCH } from "./idle_guards.ts";

/** All but those that depend on an application's options. */
export const ALL_FEATURES: Features = {
  ...FORMS,
  ...STREAMING,
  cookies: cookieJar(),
  closerDeadline,
  compilerFor,
  keepBody: asLazyRequest,
  withUrl,
  renderHono,
  markReplacement,
  guards: GUARD_WATCH,
  finishUpgrade: (c, response) =>
    outerContextOf(c)?.features.finishUpgrade ? response : finishUpgrade(c.lazyReq, response),

  async file(path, options, { request, chosen }) {
    const response = await serveFile(request, path, options);
    for (const name of ["content-type", "cache-control"]) {
      const value = response.ok ? chosen(name) : undefined;
      if (value !== undefined) response.headers.set(name, value);
    }
    return response;
  },

  webSocketRoute(pattern, handler, options) {
    if (typeof handler !== "function") {
      throw new TypeError(`Cannot add the WebSocket route "${pattern}": it has no handler`);
    }
    const acceptor = new WebSocketAcceptor(options);
    return (c) => {
      const around = entered.get(c) ?? [];
      const report = (error: unknown) => {
        // The request has left the joined applications by now.
        entered.set(c, around);
        void c.errorResponse(error);
      };
      return acceptor.accept(c.lazyReq, c.info, (socket) => handler(socket, c), report);
    };
  },

  headOf(response) {
    const { body, headers } = response;
    const isSettled = isStreaming(body!) || isEventStream(headers) ||
      headers.has("content-length") ||
      headers.has("content-encoding");
    return isSettled ? undefined : measuredHead(response);
  },
};

/** Longest body that is made for `HEAD` only to tell its length. */
const MAX_HEAD_BYTES = 1024 * 1024;

/** The same headers without the body, and the body's length if it ends soon. */
async function measuredHead(response: Response): Promise<Response> {
  const peeked = await peekBody(bodyOf(response)!, MAX_HEAD_BYTES, { mayBeEndless: true });
  const head = new Response(null, response);
  if (peeked.isComplete) head.headers.set("content-length", String(peeked.bytes.byteLength));
  else if (peeked.body instanceof ReadableStream) peeked.body.cancel().catch(() => {});
  return head;
}
