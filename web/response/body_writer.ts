import { stopIterator } from "../../_internal/sync/stop_iterator.ts";
import { bindContext, boundAbortController } from "../../_internal/async_context.ts";
import { abortable } from "../../_internal/sync/abortable.ts";
import { callerClock } from "../../_internal/time.ts";
import { bindStream, markBound } from "../request/bound_stream.ts";

/** How many bytes wait for a slow reader before {@linkcode BodyWriter.write} does not resolve. */
export const MAX_BUFFERED_BYTES = 64 * 1024;

const encoder = new TextEncoder();

/**
 * The sources of a streamed body.
 *
 * @category Streams and events
 */
export type StreamSource =
  | ReadableStream<Uint8Array>
  | AsyncIterable<string | Uint8Array>
  | ((writer: BodyWriter) => void | Promise<void>);

/** Anything but bytes is left for the reader to refuse. */
function copyOf(chunk: Uint8Array): Uint8Array {
  return chunk instanceof Uint8Array ? new Uint8Array(chunk) : chunk;
}

/** Internals of a {@linkcode BodyWriter} that its stream drives. */
interface Pipe {
  controller: ReadableStreamDefaultController<Uint8Array>;
  /** Resolves the writers that wait for the reader. */
  wake: () => void;
  drained: Promise<void> | undefined;
}

/**
 * The writing end of a streamed response; see {@linkcode Context.stream}. `write()` resolves when
 * there is room for more, so a slow client slows its producer down: at most 64 KiB and the current
 * chunk wait in memory.
 *
 * @example
 * ```ts
 * import { App, BodyWriter } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App().get("/", (c) =>
 *   c.stream(async (writer: BodyWriter) => {
 *     for (const line of ["one\n", "two\n"]) await writer.write(line);
 *   }));
 * assertEquals(await (await app.request("/")).text(), "one\ntwo\n");
 * ```
 *
 * @category Streams and events
 */
export class BodyWriter {
  readonly #abort: AbortController;
  readonly #pipe: Pipe;
  #chunks = 0;
  #writtenAtMs = 0;

  /** Made by {@linkcode Context.stream}. */
  constructor(abort: AbortController, pipe: Pipe) {
    this.#abort = abort;
    this.#pipe = pipe;
  }

  /** Aborted when the client is gone, or the response is not wanted. */
  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /**
   * Sends a chunk; text goes as UTF-8. Resolves when the next one may be written. The bytes are
   * copied, so their buffer can be filled again.
   *
   * @throws The reason of {@linkcode signal} if the client is gone. A producer need not catch it.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/", (c) => c.stream((writer) => writer.write("Hello")));
   *
   * const response = await app.request("/");
   * assertEquals(await response.text(), "Hello");
   * ```
   */
  async write(chunk: string | Uint8Array): Promise<void> {
    this.#abort.signal.throwIfAborted();
    const bytes = typeof chunk === "string" ? encoder.encode(chunk) : copyOf(chunk);
    if (bytes.byteLength === 0) return;
    this.#chunks++;
    this.#writtenAtMs = callerClock.monotonic();
    const { controller } = this.#pipe;
    controller.enqueue(bytes);
    if (controller.desiredSize! > -MAX_BUFFERED_BYTES) return;
    this.#pipe.drained ??= new Promise((resolve) => this.#pipe.wake = resolve);
    await this.#pipe.drained;
    this.#abort.signal.throwIfAborted();
  }

  /** How many chunks were written. */
  get chunks(): number {
    return this.#chunks;
  }

  /**
   * The monotonic time of the last chunk, in milliseconds.
   *
   * @internal
   */
  get writtenAtMs(): number {
    return this.#writtenAtMs;
  }

  /** Whether bytes wait for the reader. */
  get isBusy(): boolean {
    return this.#pipe.controller.desiredSize! < 0;
  }
}

/**
 * Hands each value of an iterable to `use`, and stops waiting for the next one when the signal
 * aborts. The iterator is returned in every case; a generator that is stuck in an `await` of its
 * own sees that when the `await` ends.
 */
export async function forEachUntilAborted<T>(
  source: AsyncIterable<T>,
  signal: AbortSignal,
  use: (value: T) => Promise<void>,
  owner: BodyOwner,
): Promise<void> {
  const iterator = source[Symbol.asyncIterator]();
  let pending: Promise<IteratorResult<T>> | undefined;
  try {
    while (true) {
      signal.throwIfAborted();
      pending = Promise.resolve(iterator.next());
      const next = await abortable(pending, signal);
      if (next.done) return;
      await use(next.value);
    }
  } catch (error) {
    owner.waitUntil(stopIterator(iterator, pending));
    throw error;
  }
}

/** The request that a streamed body belongs to. */
export interface BodyOwner {
  /** Aborts when the client is gone. */
  readonly clientSignal: AbortSignal;
  /** Ends the stream, as if its producer had returned. */
  readonly closing?: AbortSignal | undefined;
  onError(error: unknown): void;
  /** Makes a shutdown wait for the producer, which may outlast its connection. */
  waitUntil(work: Promise<unknown>): void;
}

/**
 * Makes a body that a producer fills. The producer starts when the body is first read, and a
 * failure breaks the stream, so that the client cannot take the answer for complete.
 */
export function bodyFrom(
  produce: (writer: BodyWriter) => void | Promise<void>,
  { clientSignal, closing, onError, waitUntil }: BodyOwner,
): ReadableStream<Uint8Array> {
  const abort = boundAbortController();
  const pipe: Pipe = { controller: undefined!, wake: () => {}, drained: undefined };
  const stop = (reason: unknown) => {
    abort.abort(reason);
    pipe.wake();
  };
  const onClientAbort = () => stop(clientSignal.reason);
  let isClosed = false;
  const onClosing = () => {
    // A stream that its reader has cancelled cannot be closed.
    if (isClosed) return;
    isClosed = true;
    pipe.controller.close();
    stop(closing!.reason);
  };
  const run = bindContext(async () => {
    try {
      if (closing?.aborted) onClosing();
      else if (clientSignal.aborted) onClientAbort();
      else await produce(new BodyWriter(abort, pipe));
      if (isClosed) return;
      if (!abort.signal.aborted) pipe.controller.close();
      else pipe.controller.error(abort.signal.reason);
    } catch (error) {
      if (!abort.signal.aborted || error !== abort.signal.reason) onError(error);
      if (!isClosed) pipe.controller.error(error);
    } finally {
      clientSignal.removeEventListener("abort", onClientAbort);
      closing?.removeEventListener("abort", onClosing);
    }
  });

  let isStarted = false;
  const body = new ReadableStream<Uint8Array>({
    start(controller) {
      pipe.controller = controller;
    },
    pull() {
      const { wake } = pipe;
      pipe.drained = undefined;
      wake();
      if (isStarted) return;
      isStarted = true;
      clientSignal.addEventListener("abort", onClientAbort, { once: true });
      closing?.addEventListener("abort", onClosing, { once: true });
      waitUntil(run());
    },
    cancel(reason) {
      isClosed = true;
      stop(reason ?? new DOMException("The client closed the connection", "AbortError"));
    },
  }, { highWaterMark: 0, size: (chunk) => chunk.byteLength });
  return markBound(body);
}

/** Makes a body from anything that can be streamed. */
export function bodyFromSource(
  source: StreamSource,
  owner: BodyOwner,
): ReadableStream<Uint8Array> {
  if (source instanceof ReadableStream) return bindStream(source);
  if (typeof source === "function") return bodyFrom(source, owner);
  return bodyFrom(
    (writer) => forEachUntilAborted(source, writer.signal, (chunk) => writer.write(chunk), owner),
    owner,
  );
}
