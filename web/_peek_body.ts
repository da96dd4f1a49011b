import { concat } from "@std/bytes";
import { systemClock, type Timer } from "../_internal/time.ts";
import { markStreaming } from "./_headers.ts";

const encoder = new TextEncoder();

/** The beginning of a body, and a body that still has all of it. */
export interface PeekedBody {
  /** The bytes read: the whole body if `isComplete`. */
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly isComplete: boolean;
  readonly body: Uint8Array<ArrayBuffer> | ReadableStream<Uint8Array>;
}

/**
 * Reads a body until it ends or at least `minBytes` of it are there. It waits for the first
 * `awaitedChunks`, and then takes only what comes within one turn of the event loop.
 */
export async function peekBody(
  source: string | Uint8Array | ReadableStream<Uint8Array>,
  minBytes: number,
  awaitedChunks = Infinity,
): Promise<PeekedBody> {
  if (!(source instanceof ReadableStream)) {
    const bytes = typeof source === "string"
      ? encoder.encode(source)
      : source as PeekedBody["bytes"];
    return { bytes, isComplete: true, body: bytes };
  }

  const reader = source.getReader();
  const chunks: Uint8Array[] = [];
  const late = Promise.withResolvers<void>();
  let timer: Timer | undefined;
  try {
    for (let size = 0; size < minBytes; size += chunks.at(-1)!.byteLength) {
      if (chunks.length === awaitedChunks) timer = systemClock.after(0, late.resolve);
      const reading = reader.read();
      const result = await Promise.race([reading, late.promise]);
      if (!result) {
        const body = markStreaming(resume(reader, chunks, reading));
        return { bytes: concat(chunks), isComplete: false, body };
      }

      if (result.done) {
        const bytes = concat(chunks);
        return { bytes, isComplete: true, body: bytes };
      }
      chunks.push(result.value);
    }
    return { bytes: concat(chunks), isComplete: false, body: resume(reader, chunks, undefined) };
  } finally {
    timer?.cancel();
  }
}

/** Returns a stream of the chunks that were read, of the read under way, and of the rest. */
export function resume(
  reader: ReadableStreamDefaultReader<Uint8Array>,
  chunks: Uint8Array[],
  pending: Promise<ReadableStreamReadResult<Uint8Array>> | undefined,
): ReadableStream<Uint8Array> {
  return new ReadableStream({
    async pull(controller) {
      const chunk = chunks.shift();
      if (chunk !== undefined) return controller.enqueue(chunk);
      const result = await (pending ?? reader.read());
      pending = undefined;
      if (result.done) controller.close();
      else controller.enqueue(result.value);
    },
    cancel(reason) {
      return reader.cancel(reason);
    },
  }, { highWaterMark: 0 });
}
