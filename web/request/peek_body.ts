import { concat } from "@std/bytes";
import { systemClock, type Timer } from "../../_internal/time.ts";
import { markStreaming } from "./headers.ts";
import { settlesSoon } from "../server/turn.ts";

/** The grace period is at least 100 ms, and about 220 ms on Deno, whose timers are coarser. */
const GRACE_TICKS = 100;
const GRACE_TICK_MS = 1;

const encoder = new TextEncoder();

/** The beginning of a body, and a body that still has all of it. */
export interface PeekedBody {
  /** The bytes read: the whole body if `isComplete`. */
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly isComplete: boolean;
  readonly body: Uint8Array<ArrayBuffer> | ReadableStream<Uint8Array>;
}

/** How long {@linkcode peekBody} waits for a stream. */
export interface PeekOptions {
  /** Whether the stream may be slow or endless. If so, it is waited for only for a grace period. */
  readonly mayBeEndless?: boolean;
  /** The grace period in milliseconds, in place of the usual one. */
  readonly graceMs?: number | undefined;
  /** Beyond this size nothing is waited for, and only a body that is all in memory is read on. */
  readonly awaitedBytes?: number;
}

/** Reads a body until it ends or at least `minBytes` of it are there, or the options stop it. */
export async function peekBody(
  source: string | Uint8Array | ReadableStream<Uint8Array>,
  minBytes: number,
  { mayBeEndless = false, graceMs, awaitedBytes = Infinity }: PeekOptions = {},
): Promise<PeekedBody> {
  if (!(source instanceof ReadableStream)) {
    const bytes = typeof source === "string"
      ? encoder.encode(source)
      : source as PeekedBody["bytes"];
    return { bytes, isComplete: true, body: bytes };
  }

  const reader = source.getReader();
  const chunks: Uint8Array[] = [];
  const beginning = (pending?: Promise<ReadableStreamReadResult<Uint8Array>>) => {
    return { bytes: concat(chunks), isComplete: false, body: resume(reader, chunks, pending) };
  };

  const late = Promise.withResolvers<void>();
  let timer: Timer | undefined;
  let dependsOnIo = readsResource(source);
  try {
    for (let size = 0; size < minBytes; size += chunks.at(-1)!.byteLength) {
      // Whether a file's next chunk is there already is chance, and must not decide the headers.
      if (dependsOnIo && size >= awaitedBytes) break;

      const reading = reader.read();
      if (mayBeEndless && !await settlesSoon(reading)) {
        if (size >= awaitedBytes) return beginning(reading);
        dependsOnIo = true;
        timer ??= graceMs === undefined
          ? afterGracePeriod(late.resolve)
          : systemClock.after(graceMs, late.resolve);
      }

      const result = await Promise.race([reading, late.promise]);
      if (!result) {
        const peeked = beginning(reading);
        markStreaming(peeked.body);
        return peeked;
      }

      if (result.done) {
        const bytes = concat(chunks);
        return { bytes, isComplete: true, body: bytes };
      }
      chunks.push(result.value);
    }
    return beginning();
  } finally {
    timer?.cancel();
  }
}

/** Whether it is Deno's stream of a file or a socket, whose reads end at once only now and then. */
function readsResource(stream: ReadableStream): boolean {
  const slot = Object.getOwnPropertySymbols(stream)
    .find((symbol) => symbol.description === "[[resourceBacking]]");
  return slot !== undefined && Boolean(Reflect.get(stream, slot));
}

/**
 * Nothing but time tells a file's stream from an endless one. The period is counted in ticks, which
 * a busy process gets as late as its reads: a single timer would expire during one stall.
 */
function afterGracePeriod(run: () => void): Timer {
  let ticks = 0;
  return systemClock.every(GRACE_TICK_MS, () => {
    if (++ticks === GRACE_TICKS) run();
  });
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
