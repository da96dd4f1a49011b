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
  stream: (source, exchange) =>
    markStreaming(ownedBody(exchange, (owner) => bodyFromSource(source, owner))),
  sse(source, options, exchange) {
    const field = exchange.request.headers.get("last-event-id");
    const lastEventId = field === null ? undefined : decodeLastEventId(field);
    const body = ownedBody(
      exchange,
      (owner) =>
        sseBody(source, lastEventId, options, { ...owner, closing: exchange.info.closing }),
    );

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

/** Makes a body whose producer the server's shutdown knows of. */
function ownedBody(
  exchange: Exchange,
  make: (owner: BodyOwner) => ReadableStream<Uint8Array>,
): ReadableStream<Uint8Array> {
  const running = RunningHandlers.open(exchange.info.closing);
  const owner: BodyOwner = {
    clientSignal: exchange.signal(),
    onError(error) {
      exchange.report(error);
      // The stream fails with it, and the server would tell it once more.
      markReported(error);
    },
    waitUntil: (work) => running?.add(work),
  };
  return running === undefined ? make(owner) : running.enter(() => make(owner));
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
