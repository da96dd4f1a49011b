import { DisconnectWatch, isOfDenoServe } from "../request/disconnect.ts";
import { markStreaming } from "../request/headers.ts";
import { RunningHandlers } from "../request/running_handlers.ts";
import { markReported } from "../failures/logged_errors.ts";
import { bodyFromSource, type BodyOwner } from "../response/body_writer.ts";
import { contentDisposition } from "../response/content_disposition.ts";
import type { Middleware } from "../context.ts";
import { decodeLastEventId, sseBody } from "../sse.ts";
import { adding, type Exchange, type Features } from "./features.ts";

export const STREAMING: Features = {
  stream: (source, exchange) => markStreaming(bodyFromSource(source, ownerOf(exchange))),
  sse(source, options, exchange) {
    const field = exchange.request.headers.get("last-event-id");
    const lastEventId = field === null ? undefined : decodeLastEventId(field);
    const body = sseBody(source, lastEventId, options, ownerOf(exchange, exchange.info.closing));

    const headers = {
      "content-type": exchange.chosen("content-type") ?? "text/event-stream; charset=utf-8",
      "cache-control": "no-cache, no-transform",
      // Tells nginx and its like not to collect the events before it passes them on.
      "x-accel-buffering": "no",
    };

    return new Response(markStreaming(body), { headers });
  },
  contentDisposition,
  watchDisconnect: (info) => isOfDenoServe(info) ? new DisconnectWatch() : undefined,
};

function ownerOf(exchange: Exchange, closing?: AbortSignal): BodyOwner {
  return {
    clientSignal: exchange.signal(),
    closing,
    onError(error) {
      exchange.report(error);
      // The stream fails with it, and the server would tell it once more.
      markReported(error);
    },
    waitUntil: (work) => void RunningHandlers.of(exchange.info.closing)?.add(work),
  };
}

/**
 * Adds `c.stream()`, `c.sse()` and `c.attachment()` to a `CoreApp`. An `App` needs no such middleware.
 *
 * @example
 * ```ts
 * import { CoreApp } from "@groundwork/std/web/core";
 * import { streaming } from "@groundwork/std/web/middleware";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new CoreApp().use(streaming());
 * app.get("/", (c) => c.sse((stream) => stream.send({ data: "hello" })));
 * assertEquals(await (await app.request("/")).text(), "data: hello\n\n");
 * ```
 *
 * @category Middleware
 */
export function streaming(): Middleware {
  return adding(STREAMING);
}
