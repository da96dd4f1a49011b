/** A stream's callbacks run in the async context of its reader, such as the server. */
import { bindContext } from "../../_internal/async_context.ts";
import { isWorkerd } from "../../_internal/runtime.ts";
import { isStreaming, markStreaming } from "./headers.ts";

/** These hosts send their own streams with a length, which a wrapper would lose. */
const KEEPS_STREAMS = /* @__PURE__ */ (() => "Bun" in globalThis || isWorkerd())();

const boundStreams = new WeakSet<ReadableStream>();

/** Marks a stream that keeps its own context, or that runs none of a program's code. */
export function markBound<Stream extends ReadableStream>(stream: Stream): Stream {
  boundStreams.add(stream);
  return stream;
}

/** Whether a stream is of the kind that the platform makes for files, blobs and `fetch()`. */
export function isByteStream(stream: ReadableStream<Uint8Array>): boolean {
  try {
    stream.getReader({ mode: "byob" }).releaseLock();
    return true;
  } catch {
    return false;
  }
}

/** Returns a stream with the same content, whose source is pulled and cancelled in this context. */
export function bindStream(source: ReadableStream<Uint8Array>): ReadableStream<Uint8Array> {
  if (KEEPS_STREAMS || boundStreams.has(source) || source.locked) return source;

  let reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  const bound = new ReadableStream<Uint8Array>({
    pull: bindContext(async (controller) => {
      const { done, value } = await (reader ??= source.getReader()).read();
      if (done) controller.close();
      else controller.enqueue(value);
    }),
    cancel: bindContext((reason) => (reader ?? source).cancel(reason)),
  }, { highWaterMark: 0 });

  return markBound(isStreaming(source) ? markStreaming(bound) : bound);
}

/** As {@linkcode bindStream}, but leaves byte streams, which servers have faster ways to send. */
export function bindUnlessNative(source: ReadableStream<Uint8Array>): ReadableStream<Uint8Array> {
  if (KEEPS_STREAMS || boundStreams.has(source)) return source;
  return isByteStream(source) ? source : bindStream(source);
}

/** Returns a stream with the same content, and calls `onEnd` when it ends, fails or is cancelled. */
export function watchStream(
  source: ReadableStream<Uint8Array>,
  onEnd: () => void,
): ReadableStream<Uint8Array> {
  const reader = source.getReader();
  reader.closed.then(onEnd, onEnd);
  const watched = new ReadableStream<Uint8Array>({
    async pull(controller) {
      const { done, value } = await reader.read();
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel: (reason) => reader.cancel(reason),
  }, { highWaterMark: 0 });
  return isStreaming(source) ? markStreaming(watched) : watched;
}
