/** The reading half of an HTTP/1 connection: a buffer, and one read at a time that fills it. */
import type { Buffer } from "node:buffer";
import type { ByteStream } from "../../_internal/net/byte_stream.ts";

/** A Node buffer, with the exact and fast one-byte decoding that its types leave out. */
export type ByteBuffer = Buffer & { latin1Slice(start: number, end: number): string };

const FIRST_BUFFER_BYTES = 4_096;

export class Input {
  buffer: ByteBuffer = globalThis.Buffer.allocUnsafeSlow(FIRST_BUFFER_BYTES) as ByteBuffer;
  /** The unconsumed input lies from `start` to `end`. */
  start = 0;
  end = 0;
  /** All bytes that ever came: making room moves `end`, so that tells nothing. */
  bytesRead = 0;
  /** The client sends no more. It may still read. */
  ended = false;
  /** Why nothing can be read any more. */
  error: unknown;
  readonly #stream: ByteStream;
  readonly #onInput: () => void;
  #reading = false;
  #waiting: PromiseWithResolvers<boolean> | undefined;

  /** `onInput` is called after each read for which nobody waits in {@linkcode fill}. */
  constructor(stream: ByteStream, onInput: () => void) {
    this.#stream = stream;
    this.#onInput = onInput;
  }

  /** Whether a read is under way. */
  get isReading(): boolean {
    return this.#reading;
  }

  /** Whether somebody waits in {@linkcode fill}. */
  get isAwaited(): boolean {
    return this.#waiting !== undefined;
  }

  get isEmpty(): boolean {
    return this.start === this.end;
  }

  /** Starts a read unless one is under way, the input has ended or there is no room. */
  read(): void {
    if (this.#reading || this.ended || this.end === this.buffer.length) return;
    this.#reading = true;
    const room = this.end === 0
      ? this.buffer
      : new Uint8Array(this.buffer.buffer, this.end, this.buffer.length - this.end);
    this.#stream.read(room).then(this.#onRead, this.#onError);
  }

  readonly #onRead = (count: number | null): void => {
    this.#reading = false;
    if (count === null) {
      this.ended = true;
    } else {
      this.end += count;
      this.bytesRead += count;
    }
    const waiting = this.#waiting;
    if (waiting === undefined) return this.#onInput();
    this.#waiting = undefined;
    waiting.resolve(count !== null);
  };

  readonly #onError = (error: unknown): void => {
    this.#reading = false;
    this.stop(error);
    this.#onInput();
  };

  /** Ends the waiting for input, and all waiting that begins later. */
  stop(error: unknown): void {
    this.ended = true;
    this.error ??= error;
    this.interrupt(this.error);
  }

  /** Fails who waits for input; more can be read. */
  interrupt(error: unknown): boolean {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.reject(error);
    return waiting !== undefined;
  }

  /** Waits for more input; false at its end. */
  fill(): Promise<boolean> {
    if (this.error !== undefined) return Promise.reject(this.error);
    if (this.ended) return Promise.resolve(false);
    this.makeRoom();
    this.read();
    this.#waiting ??= Promise.withResolvers();
    return this.#waiting.promise;
  }

  /**
   * Makes room behind what was not taken: by moving that to the front, or with a larger buffer. Not
   * while a read is under way, which has its room already.
   */
  makeRoom(): void {
    if (this.#reading) return;
    const length = this.end - this.start;
    if (length === 0) {
      this.start = this.end = 0;
      return;
    }
    if (this.end < this.buffer.length) return;
    let target = this.buffer;
    if (length > this.buffer.length / 2) {
      target = globalThis.Buffer.allocUnsafeSlow(this.buffer.length * 2) as ByteBuffer;
    }
    this.buffer.copy(target, 0, this.start, this.end);
    this.buffer = target;
    this.start = 0;
    this.end = length;
  }

  /** Gives an empty input a buffer of another size: a large one for bodies, a small one to idle. */
  resize(bytes: number | undefined): void {
    const size = bytes ?? FIRST_BUFFER_BYTES;
    if (this.#reading || !this.isEmpty || this.buffer.length === size) return;
    this.buffer = globalThis.Buffer.allocUnsafeSlow(size) as ByteBuffer;
    this.start = this.end = 0;
  }
}
