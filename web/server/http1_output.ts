/** The writing half of an HTTP/1 connection: responses gather in a buffer, one write at a time. */
import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import type { ByteBuffer } from "./http1_input.ts";

/** How many bytes gather before they have to be written. */
const OUTPUT_BYTES = 16_384;
const MAX_IDLE_BUFFERS = 256;
/** Up to this many characters a loop beats `Buffer`. */
const LOOP_CHARS = 512;
/** The same for `encodeInto()`, which costs less than `Buffer` but only fits ASCII. */
const ASCII_LOOP_CHARS = 64;

const encoder = new TextEncoder();

/** The connection, as its output sees it. */
export interface OutputHost {
  /** Buffers that are free. */
  readonly outputs: ByteBuffer[];
  /** The time by which a client has to take a byte that is written now. */
  writeDeadline(): number;
  /** Called when the client can no longer receive. */
  outputFailed(error: unknown): void;
}

export class Output {
  /** How many bytes have gathered. */
  length = 0;
  /** When the write that is under way has taken too long. */
  deadlineMs = Infinity;
  /** Why nothing can be written any more. */
  error: unknown;
  readonly #stream: ByteStream;
  readonly #host: OutputHost;
  #buffer: ByteBuffer | undefined;
  /** The start of the current response; -1 once a byte of it is on its way. */
  #mark = -1;
  /** The buffer that is being written, and what is left of it. */
  #written: ByteBuffer | undefined;
  #left: Uint8Array | undefined;
  #idle: PromiseWithResolvers<void> | undefined;

  constructor(stream: ByteStream, host: OutputHost) {
    this.#stream = stream;
    this.#host = host;
  }

  get room(): number {
    return OUTPUT_BYTES - this.length;
  }

  /** Remembers where a response begins. */
  mark(): void {
    this.#mark = this.length;
  }

  /** Keeps what was put since the mark. */
  unmark(): void {
    this.#mark = -1;
  }

  /** Takes back what was put since the mark; false where some of it is on its way. */
  rewind(): boolean {
    if (this.#mark < 0) return false;
    this.length = this.#mark;
    return true;
  }

  /** Puts Latin-1 text, for which there is room. */
  putText(text: string): void {
    const buffer = this.#buffer ??= this.#takeBuffer();
    let at = this.length;
    if (text.length > ASCII_LOOP_CHARS) {
      const room = at === 0 ? buffer : new Uint8Array(buffer.buffer, buffer.byteOffset + at);
      const { read, written } = encoder.encodeInto(text, room);
      if (read === text.length && written === read) this.length = at + written;
      else this.length = at + buffer.write(text, at, "latin1");
      return;
    }
    for (let index = 0; index < text.length; index++) buffer[at++] = text.charCodeAt(index);
    this.length = at;
  }

  /** Puts bytes, for which there is room. */
  putBytes(bytes: Uint8Array): void {
    const buffer = this.#buffer ??= this.#takeBuffer();
    buffer.set(bytes, this.length);
    this.length += bytes.length;
  }

  /** Puts a body of `length` bytes in UTF-8, for which there is room. */
  putBody(body: string | Uint8Array, length: number): void {
    if (typeof body !== "string") this.putBytes(body);
    else if (length === body.length) this.putText(body);
    else this.length += (this.#buffer ??= this.#takeBuffer()).write(body, this.length, "utf8");
  }

  #takeBuffer(): ByteBuffer {
    return this.#host.outputs.pop() ??
      globalThis.Buffer.allocUnsafeSlow(OUTPUT_BYTES) as ByteBuffer;
  }

  /** Starts to write what has gathered, and does not wait. What is put meanwhile follows. */
  send(): void {
    this.#mark = -1;
    if (this.length === 0 || this.#left !== undefined || this.error !== undefined) return;
    const buffer = this.#buffer!;
    this.#written = buffer;
    this.#buffer = undefined;
    this.#write(new Uint8Array(buffer.buffer, buffer.byteOffset, this.length));
    this.length = 0;
  }

  #write(bytes: Uint8Array): void {
    this.#left = bytes;
    this.deadlineMs = this.#host.writeDeadline();
    this.#stream.write(bytes).then(this.#onWritten, this.#onError);
  }

  readonly #onWritten = (count: number | void): void => {
    const left = this.#left!;
    if (typeof count === "number" && count < left.length) return this.#write(left.subarray(count));
    this.#left = undefined;
    this.deadlineMs = Infinity;
    const written = this.#written;
    this.#written = undefined;
    if (written !== undefined && this.#host.outputs.length < MAX_IDLE_BUFFERS) {
      this.#host.outputs.push(written);
    }
    // A response that is being made can still be taken back while it is alone.
    if (this.length > 0 && this.#mark !== 0) return this.send();
    this.#idle?.resolve();
    this.#idle = undefined;
  };

  readonly #onError = (error: unknown): void => {
    this.stop(error);
    this.#host.outputFailed(error);
  };

  /** Fails who waits for a write, and all writes to come. */
  stop(error: unknown): void {
    this.error ??= error;
    this.deadlineMs = Infinity;
    this.length = 0;
    this.#idle?.reject(this.error);
    this.#idle = undefined;
  }

  /** Writes all that has gathered. */
  async flush(): Promise<void> {
    while (this.length > 0 || this.#left !== undefined) {
      this.send();
      if (this.error !== undefined) break;
      this.#idle ??= Promise.withResolvers();
      await this.#idle.promise;
    }
    if (this.error !== undefined) throw this.error;
  }

  /** Takes text of any length: waits only where there is no room for it. */
  async writeText(text: string): Promise<void> {
    if (text.length > this.room) await this.flush();
    if (text.length > OUTPUT_BYTES) await this.writeBytes(globalThis.Buffer.from(text, "latin1"));
    else this.putText(text);
  }

  /** Takes bytes: a few are put to the rest, many are written without copying. */
  async writeBytes(bytes: Uint8Array): Promise<void> {
    if (bytes.length <= this.room) return this.putBytes(bytes);
    await this.flush();
    this.#write(bytes);
    await this.flush();
  }
}

/** How many bytes a text has in UTF-8; a loop finds out while it is ASCII and short. */
export function utf8Length(text: string): number {
  const { length } = text;
  if (length > LOOP_CHARS) return globalThis.Buffer.byteLength(text);
  for (let index = 0; index < length; index++) {
    if (text.charCodeAt(index) > 0x7f) return globalThis.Buffer.byteLength(text);
  }
  return length;
}
