/** The bodies of `c.stream()` and `c.sse()`, which outlive their handler. */
import { markReported } from "../failures/logged_errors.ts";
import type { ConnectionInfo } from "../handler.ts";
import { HostConnection } from "../request/connection_of.ts";
import { markStreaming } from "../request/headers.ts";
import { RunningHandlers } from "../request/running_handlers.ts";
import { decodeLastEventId, sseBody, type SseOptions } from "../sse.ts";
import { bodyFromSource, type BodyOwner, type StreamSource } from "./body_writer.ts";

/** The request that a body is streamed for. */
export interface Exchange {
  readonly request: Request;
  readonly info: ConnectionInfo;
  /** Aborts when the client is gone, whatever the deadline. */
  readonly signal: AbortSignal;
  report(error: unknown): void;
}

/** Makes a body that takes from its source as the client reads. */
export function streamedBody(source: StreamSource, exchange: Exchange): ReadableStream<Uint8Array> {
  return markStreaming(bodyFromSource(source, ownerOf(exchange)));
}

/** Makes a response of server-sent events. */
export function eventResponse(
  source: Parameters<typeof sseBody>[0],
  options: SseOptions,
  exchange: Exchange,
  contentType = "text/event-stream; charset=utf-8",
): Response {
  const field = exchange.request.headers.get("last-event-id");
  const lastEventId = field === null ? undefined : decodeLastEventId(field);
  const body = sseBody(source, lastEventId, options, ownerOf(exchange, exchange.info.closing));

  const headers = {
    "content-type": contentType,
    "cache-control": "no-cache, no-transform",
    // Tells nginx and its like not to collect the events before it passes them on.
    "x-accel-buffering": "no",
  };
  return new Response(markStreaming(body), { headers });
}

function ownerOf(exchange: Exchange, closing?: AbortSignal): BodyOwner {
  return {
    clientSignal: exchange.signal,
    closing,
    onError(error) {
      exchange.report(error);
      // The stream fails with it, and the server would tell it once more.
      markReported(error);
    },
    waitUntil: (work) =>
      void RunningHandlers.of(HostConnection.closingOf(exchange.info))?.add(work),
  };
}
