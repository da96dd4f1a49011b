import { Deque } from "@std/data-structures/deque";
import { stopIterator } from "../../_internal/sync/stop_iterator.ts";
import { type AsyncContext, bindContext, captureContext } from "../../_internal/async_context.ts";
import type { ByteReader } from "../codecs/byte_reader.ts";
import { Frame, type FrameChannel } from "./channel.ts";
import { describeError, type ErrorData, restoreError } from "../calls/errors.ts";
import { exposeCodecError } from "../calls/expose.ts";
import { type CodecMessage, readValue, type RpcCodec, writeInput } from "../codec.ts";
import { inCall, type RpcContext } from "../context.ts";
import { readMessagePack, writeMessagePack } from "../message_pack.ts";
import { RpcError } from "../rpc_error.ts";
import { DIRECT } from "../codecs/direct.ts";
import { fixedItems } from "./call_frame.ts";

/** Bytes that may be on their way to a consumer that has not taken them. */
const WINDOW_BYTES = 262_144;
/** What an item costs besides its bytes, so that small ones are limited too. */
const ITEM_BYTES = 64;

/** Where the streams of a connection write, and how. */
export interface StreamHost {
  readonly channel: FrameChannel;
  readonly codec: RpcCodec;
  /** The longest message that the other end takes. */
  readonly maxMessageBytes: number;
}

/** The call of a server whose result is a stream. */
export interface SendingCall extends RpcContext {
  /** The async context of the method, if that was entered. */
  readonly asyncContext?: AsyncContext | undefined;
  /** Describes an error of the stream as the client may see it. */
  describeFailure(error: unknown): ErrorData;
}

/** Is told how a stream ended. */
export type StreamEnd = (failed: boolean, error: unknown) => void;

/** Sends an error as it is. */
export function sendError(channel: FrameChannel, type: number, id: number, error: unknown): void {
  sendErrorData(channel, type, id, describeError(error));
}

/** Writes the content of an error, in MessagePack whatever the codec. */
export function sendErrorData(
  channel: FrameChannel,
  type: number,
  id: number,
  data: ErrorData,
  stream = 0,
): void {
  const start = channel.begin(type, id);
  if (type === Frame.END) channel.writer.varint(stream);
  writeMessagePack(channel.writer, data);
  channel.end(start);
}

/** Reads the content of an error. */
export function readError(reader: ByteReader): Error {
  return restoreError(readMessagePack(reader));
}

/** Sends what an iterable yields, as fast as the consumer takes it. */
export class StreamSender {
  readonly #host: StreamHost;
  readonly #id: number;
  readonly #stream: number;
  readonly #message: CodecMessage;
  readonly #context: SendingCall | undefined;
  readonly #asyncContext: AsyncContext;
  #creditBytes = WINDOW_BYTES;
  /** The result of the latest `next()`. */
  #pending: unknown;
  #stopped = false;
  #wake: (() => void) | undefined;
  #iterator: AsyncIterator<unknown> | Iterator<unknown> | undefined;

  /** `stream` tells the streams of a call apart: 0 is the result, 1 the first argument. `context` is that of the source. */
  constructor(
    host: StreamHost,
    id: number,
    stream: number,
    message: CodecMessage,
    context?: SendingCall,
  ) {
    this.#context = context;
    this.#asyncContext = context?.asyncContext ?? captureContext();
    this.#host = host;
    this.#id = id;
    this.#stream = stream;
    this.#message = message;
  }

  /** Sends all items; resolves when that is done or not wanted any more, with the error if the source failed. */
  async send(
    source: AsyncIterable<unknown> | Iterable<unknown>,
    positions?: { pull<Result>(next: () => Result): Result; sent(item: unknown): void },
  ): Promise<{ error: unknown } | undefined> {
    const { channel } = this.#host;
    try {
      const iterator = this.#inSource(() =>
        Symbol.asyncIterator in source ? source[Symbol.asyncIterator]() : source[Symbol.iterator]()
      );
      this.#iterator = iterator;
      const pull = () => iterator.next();
      while (!this.#stopped) {
        if (this.#creditBytes <= 0) {
          await new Promise<void>((resolve) => this.#wake = resolve);
          continue;
        }
        // A generator's body runs in here.
        const pending = this.#inSource(() => positions ? positions.pull(pull) : pull());
        this.#pending = pending;
        const next = await pending;
        if (this.#stopped) return;
        if (next.done) {
          const start = channel.begin(Frame.END, this.#id);
          channel.writer.varint(this.#stream);
          channel.end(start);
          this.#stopped = true;
          return;
        }
        this.#creditBytes -= this.#item(next.value) + ITEM_BYTES;
        positions?.sent(next.value);
      }
    } catch (error) {
      if (this.#stopped || channel.closed) return;
      this.stop();
      const data = this.#context?.describeFailure(error) ?? describeError(error);
      sendErrorData(channel, Frame.END, this.#id, data, this.#stream);
      return { error };
    }
  }

  /** Runs the source's code as a part of its own call, whoever has woken or stopped the stream. */
  #inSource<Result>(step: () => Result): Result {
    return this.#asyncContext.run(() => inCall(this.#context, step));
  }

  #item(value: unknown): number {
    const { channel, codec } = this.#host;
    // Any other codec may need the private fields of an instance.
    if (DIRECT in codec) value = fixedItems.get(value as object) ?? value;
    const start = channel.begin(Frame.ITEM, this.#id);
    let contentAt: number;
    try {
      channel.writer.varint(this.#stream);
      contentAt = channel.writer.length;
      writeInput(codec, channel.writer, value, this.#message);
      const size = channel.writer.length - start;
      if (size > this.#host.maxMessageBytes) {
        throw new RpcError(
          "too_large",
          `An item of a stream has ${size} bytes, more than may be sent`,
        );
      }
    } catch (error) {
      channel.abort(start);
      throw exposeCodecError(error);
    }
    // Both ends count the same bytes, or the window would close little by little.
    const size = channel.writer.length - contentAt;
    channel.end(start);
    return size;
  }

  /** The consumer took so many bytes. */
  credit(sizeBytes: number): void {
    this.#creditBytes = Math.min(WINDOW_BYTES, this.#creditBytes + sizeBytes);
    this.#wakeUp();
  }

  /** Nobody wants more: the source is told so. */
  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#wakeUp();
    const iterator = this.#iterator;
    if (iterator !== undefined) this.#inSource(() => stopIterator(iterator, this.#pending));
  }

  #wakeUp(): void {
    this.#wake?.();
    this.#wake = undefined;
  }
}

interface Item {
  value: unknown;
  size: number;
}

/** The items of a stream from the other end, once through. Leaving the loop tells the source to stop. */
export class StreamReceiver implements AsyncIterableIterator<unknown> {
  readonly #host: StreamHost;
  readonly #id: number;
  readonly #stream: number;
  readonly #message: CodecMessage;
  readonly #onEnd: StreamEnd[];
  readonly #items = new Deque<Item>();
  #heldBytes = 0;
  #takenBytes = 0;
  #ended = false;
  #error: unknown;
  #failed = false;
  readonly #waiting: PromiseWithResolvers<IteratorResult<unknown>>[] = [];

  constructor(
    host: StreamHost,
    id: number,
    stream: number,
    message: CodecMessage,
    onEnd: () => void,
  ) {
    this.#host = host;
    this.#id = id;
    this.#stream = stream;
    this.#message = message;
    this.#onEnd = [onEnd];
  }

  /** Calls back when no more items will arrive; at once if that is so already. */
  whenEnded(callback: StreamEnd): void {
    if (this.#ended) callback(this.#failed, this.#error);
    else this.#onEnd.push(bindContext(callback));
  }

  /** Takes the content of an item. */
  push(reader: ByteReader): void {
    const size = reader.end - reader.pos + ITEM_BYTES;
    if (this.#ended) return;
    // A sender may pass its window by one item.
    if (this.#heldBytes > WINDOW_BYTES + ITEM_BYTES) {
      throw new RpcError("protocol", "A stream sends more than its window");
    }

    let value: unknown;
    try {
      value = readValue(this.#host.codec, reader, this.#message);
    } catch (error) {
      // A class that this server lacks fails the call, and not the others on its connection.
      if (this.#message.kind !== "request") throw error;
      return this.end(true, exposeCodecError(error));
    }

    const waiting = this.#waiting.shift();
    if (waiting === undefined) {
      this.#items.pushBack({ value, size });
      this.#heldBytes += size;
    } else {
      this.#took(size);
      waiting.resolve({ done: false, value });
    }
  }

  /** No more items come; `error` if the source failed. */
  end(failed: boolean, error?: unknown): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#failed = failed;
    this.#error = error;
    for (const callback of this.#onEnd) callback(failed, error);
    for (const waiting of this.#waiting.splice(0)) {
      this.#last().then(waiting.resolve, waiting.reject);
    }
  }

  #last(): Promise<IteratorResult<unknown>> {
    if (!this.#failed) return Promise.resolve({ done: true, value: undefined });
    // The error is thrown once; afterwards the stream has ended.
    this.#failed = false;
    return Promise.reject(this.#error);
  }

  #took(size: number): void {
    this.#takenBytes += size;
    if (this.#takenBytes < WINDOW_BYTES / 2 || this.#ended) return;
    const { channel } = this.#host;
    const start = channel.begin(Frame.CREDIT, this.#id);
    channel.writer.varint(this.#stream);
    channel.writer.varint(this.#takenBytes);
    channel.end(start);
    this.#takenBytes = 0;
  }

  next(): Promise<IteratorResult<unknown>> {
    if (this.#items.length > 0) {
      const { value, size } = this.#items.popFront()!;
      this.#heldBytes -= size;
      this.#took(size);
      return Promise.resolve({ done: false, value });
    }
    if (this.#ended) return this.#last();
    const waiting = Promise.withResolvers<IteratorResult<unknown>>();
    this.#waiting.push(waiting);
    return waiting.promise;
  }

  return(value?: unknown): Promise<IteratorResult<unknown>> {
    this.#items.clear();
    if (!this.#ended) {
      const { channel } = this.#host;
      if (!channel.closed) {
        const start = channel.begin(Frame.STOP, this.#id);
        channel.writer.varint(this.#stream);
        channel.end(start);
      }
      this.end(false);
    }
    this.#failed = false;
    return Promise.resolve({ done: true, value });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
