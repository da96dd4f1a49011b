/** One request and its response on a bidirectional stream: RFC 9114, section 4.1. */
import { Buffer } from "node:buffer";
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { microtask } from "../../_internal/time.ts";
import { checkOutgoing, checkTrailers, MalformedMessage } from "../http2/message.ts";
import type { Ticker } from "../http2/ticker.ts";
import type { HeaderField } from "../http2/hpack.ts";
import type { Control } from "./_control.ts";
import {
  END,
  FRAME,
  FrameReader,
  isKnownFrame,
  unexpectedFrame,
  writeHeaders,
  writeVarint,
} from "./_frames.ts";
import type { Section } from "./_qpack_decoder.ts";
import { isConnectionLoss, QuicInput, QuicOutput, transportError } from "./_quic.ts";
import { Http3Error } from "./http3_error.ts";
import type { Http3Limits } from "./http3_limits.ts";

/** The connection, as a stream sees it. */
export interface StreamHost {
  readonly isServer: boolean;
  readonly limits: Http3Limits;
  readonly control: Control;
  readonly ticker: Ticker;
  /** Resolves when the connection has ended, and has failed its streams with the reason. */
  readonly ended: Promise<void>;
  countIdleFrame(): void;
  countUsefulFrame(): void;
  /** Both halves of a stream are over. */
  release(stream: MessageStream, sentBytes: number): void;
  /** A message cannot be completed, and must stay open until the connection closes. */
  abandon(stream: MessageStream): void;
  close(error: Http3Error): void;
}

export const NO_FIELDS: readonly HeaderField[] = [];
const NO_BYTES = new Uint8Array(0);
const DONE = Promise.resolve();
/** An empty frame of a reserved type. Only a write shows that the peer has stopped the stream. */
const PROBE = Uint8Array.of(0x21, 0);
/** Shorter pieces of a body are copied behind their frame's head, to be sent in one write. */
const COPY_BYTES = 16_384;
/** Longer ones are written in parts, which show a slow peer's progress. */
const PART_BYTES = 65_536;

const output = new ByteWriter(COPY_BYTES);

/** Small copies come from `Buffer`'s pool, which costs less than an array for each. */
function copyOfOutput(): Uint8Array {
  return Buffer.from(output.view());
}

type Chunk = Uint8Array<ArrayBuffer> | null;

export abstract class MessageStream {
  readonly id: number;
  trailers: readonly HeaderField[] = NO_FIELDS;
  /** The peer's message has been read to its end. */
  isRemoteDone = false;
  /** This end's message is on its way, or the peer has stopped it. */
  isLocalDone = false;
  /** The last bytes of this end's message have been written. */
  isEnding = false;
  /** The rest of the peer's body is not wanted. */
  isDiscarding = false;
  readTimeoutMs = Infinity;
  sendTimeoutMs = Infinity;
  error: Http3Error | undefined;
  protected readonly host: StreamHost;
  /** The length that the peer's head states, or -1. */
  protected expectedBytes = -1;
  protected receivedBytes = 0;
  /** The length that this end's head states, or -1. */
  protected statedBytes = -1;
  protected isHeadSent = false;
  protected lastWriteMs: number;
  protected abortController: AbortController | undefined;

  readonly #reader: FrameReader;
  #isInputOpen = true;
  #hasTrailers = false;
  #isPulling = false;
  #readError: unknown;
  #waiter: PromiseWithResolvers<Chunk> | undefined;
  #waitingSinceMs = 0;

  readonly #output: QuicOutput;
  /** A head that waits to share a write with the body. */
  #head: Uint8Array = NO_BYTES;
  #sentBytes = 0;
  #writes = 0;
  #drained: PromiseWithResolvers<void> | undefined;
  #isReleased = false;

  constructor(host: StreamHost, quic: Deno.QuicBidirectionalStream, id: number) {
    this.host = host;
    this.id = id;
    this.#reader = new FrameReader(new QuicInput(quic.readable));
    this.#output = new QuicOutput(quic.writable);
    this.lastWriteMs = host.ticker.nowMs;
  }

  /** The error for a reader, if the peer's message breaks the rules. */
  protected abstract malformed(reason: string): Error;

  // Receiving.

  /** Starts the next DATA or HEADERS frame, and returns its type or `END`. */
  async #nextFrame(): Promise<number> {
    const reader = this.#reader;
    while (true) {
      const type = await reader.next();
      if (type <= FRAME.headers) return type;
      if (type === FRAME.pushPromise && !this.host.isServer) {
        throw new Http3Error("id_error", "A push was not asked for");
      }
      if (isKnownFrame(type)) throw unexpectedFrame(type, "on a request stream");
      do {
        this.host.countIdleFrame();
        if (reader.leftBytes > 0) await reader.piece();
      } while (reader.leftBytes > 0);
    }
  }

  async #readSection(): Promise<Section> {
    const { control, limits } = this.host;
    if (this.#reader.leftBytes > limits.headerBytes) return undefined;
    const decoded = control.decoder.decode(this.id, await this.#reader.payload());
    const section = decoded instanceof Promise ? await decoded : decoded;
    control.acknowledge();
    return section;
  }

  /** Reads a head: `undefined` if it is too large, `null` if the stream ends instead. */
  protected async readHead(): Promise<Section | null> {
    try {
      const type = await this.#nextFrame();
      if (type === FRAME.headers) return await this.#readSection();
      if (type === FRAME.data) throw unexpectedFrame(type, "before HEADERS");
    } catch (error) {
      if (isConnectionLoss(error)) await this.host.ended;
      throw error;
    }
    this.#endInput();
    return null;
  }

  /** Reads up to the next byte of the body, and tells whether there is one. */
  protected async findData(): Promise<boolean> {
    const reader = this.#reader;
    while (reader.leftBytes === 0) {
      const type = await this.#nextFrame();
      if (type === END) {
        if (this.expectedBytes >= 0 && this.receivedBytes !== this.expectedBytes) {
          throw new MalformedMessage("The body is shorter than its content-length");
        }
        this.#endInput();
        return false;
      }
      if (this.#hasTrailers) throw unexpectedFrame(type, "after the trailers");
      if (type === FRAME.headers && this.isDiscarding) this.skipSection();
      else if (type === FRAME.headers) await this.#readTrailers();
      else if (reader.leftBytes === 0) this.host.countIdleFrame();
      else this.host.countUsefulFrame();
    }
    if (this.expectedBytes >= 0 && this.receivedBytes + reader.leftBytes > this.expectedBytes) {
      throw new MalformedMessage("The body is longer than its content-length");
    }
    return true;
  }

  /** Tells the peer's encoder that a field section will not be decoded. */
  protected skipSection(reason?: unknown): void {
    this.host.control.decoder.cancel(this.id, reason);
    this.host.control.acknowledge();
  }

  async #readTrailers(): Promise<void> {
    const trailers = await this.#readSection();
    if (trailers === undefined) throw new MalformedMessage("The trailers are too large");
    checkTrailers(trailers);
    this.trailers = trailers;
    this.#hasTrailers = true;
  }

  /** Takes the next piece of the peer's body, the caller's own; `null` at the end. */
  read(): Promise<Chunk> {
    if (this.isRemoteDone) return Promise.resolve(null);
    if (!this.#isInputOpen) return Promise.reject(this.#readError ?? this.error);
    if (this.#waiter !== undefined) {
      return Promise.reject(new TypeError("Cannot read a stream while another read() waits"));
    }
    this.#waiter = Promise.withResolvers();
    this.#waitingSinceMs = this.host.ticker.nowMs;
    void this.#pull();
    return this.#waiter.promise;
  }

  /** Reads for the waiter, or to the end of a body that is dropped. */
  async #pull(): Promise<void> {
    if (this.#isPulling) return;
    this.#isPulling = true;
    try {
      do {
        const piece = await this.findData() ? await this.#reader.piece() : null;
        this.receivedBytes += piece?.length ?? 0;
        this.#waiter?.resolve(piece === null ? null : piece.slice());
        this.#waiter = undefined;
        this.#waitingSinceMs = this.host.ticker.nowMs;
      } while (this.isDiscarding && this.#isInputOpen);
    } catch (error) {
      if (isConnectionLoss(error)) await this.host.ended;
      this.failReading(error);
    }
    this.#isPulling = false;
  }

  /** Acts on an error of reading, which concerns the message, the stream or the connection. */
  protected failReading(error: unknown): void {
    if (!this.#isInputOpen) return;
    if (error instanceof MalformedMessage) this.stopInput(this.malformed(error.message));
    else if (error instanceof Http3Error) this.host.close(error);
    else if (this.isDiscarding) this.stopInput(error);
    else this.fail(transportError(error));
  }

  #endInput(): void {
    this.isRemoteDone = true;
    this.#isInputOpen = false;
    this.#releaseIfOver();
  }

  /** Reads no more, and tells the peer so. Readers get the reason. */
  protected stopInput(reason: unknown): void {
    if (!this.#isInputOpen) return;
    this.#isInputOpen = false;
    this.#readError = reason;
    this.#reader.input.stop();
    this.#waiter?.reject(reason);
    this.#waiter = undefined;
    this.skipSection(reason);
    this.#releaseIfOver();
  }

  /**
   * Drops the rest of the peer's body, which is read for as long as bytes arrive. Deno stops a stream with
   * the code 0 instead of H3_NO_ERROR, after which an upload of Chromium never ends.
   */
  discard(): void {
    if (this.isDiscarding) return;
    this.isDiscarding = true;
    this.expectedBytes = -1;
    this.#waitingSinceMs = this.host.ticker.nowMs;
    if (this.#isInputOpen) void this.#pull();
  }

  // Sending.

  /** Sends a head with the next write, or by itself if none follows at once. */
  protected sendHead(pseudo: readonly HeaderField[], fields: readonly HeaderField[]): void {
    this.#startOutput();
    writeHeaders(output, pseudo, fields);
    this.#head = copyOfOutput();
    microtask(() => {
      if (this.#head.length === 0 || this.error !== undefined) return;
      this.#send(this.#head);
      this.#head = NO_BYTES;
    });
  }

  #startOutput(): void {
    output.clear();
    output.append(this.#head);
    this.#head = NO_BYTES;
  }

  /** Sends a piece of the body; with `end`, the last. The bytes must not change until this resolves. */
  write(
    bytes: Uint8Array,
    end = false,
    trailers: readonly HeaderField[] = NO_FIELDS,
  ): Promise<void> {
    if (this.error !== undefined) return Promise.reject(this.error);
    if (this.isEnding || this.isLocalDone) {
      return Promise.reject(new TypeError("Cannot write to a stream after its end"));
    }
    const sentBytes = this.#sentBytes += bytes.length;
    const { statedBytes } = this;
    if (statedBytes >= 0 && (end ? sentBytes !== statedBytes : sentBytes > statedBytes)) {
      const message = `Cannot send ${sentBytes} bytes with a content-length of ${statedBytes}`;
      return Promise.reject(new TypeError(message));
    }
    this.#startOutput();
    if (bytes.length > 0) {
      output.byte(FRAME.data);
      writeVarint(output, bytes.length);
    }
    if (bytes.length <= COPY_BYTES) output.append(bytes);
    if (trailers.length > 0) writeHeaders(output, NO_FIELDS, trailers);
    if (output.length > 0) this.#send(copyOfOutput());
    for (let at = 0; bytes.length > COPY_BYTES && at < bytes.length; at += PART_BYTES) {
      this.#send(bytes.subarray(at, at + PART_BYTES));
    }
    this.isEnding = end;
    if (this.#writes > 0) return (this.#drained ??= Promise.withResolvers()).promise;
    if (end) this.#endOutput();
    return DONE;
  }

  /** Ends this end's message. */
  async end(trailers: readonly HeaderField[] = NO_FIELDS): Promise<void> {
    checkOutgoing(trailers);
    await this.write(NO_BYTES, true, trailers);
  }

  /** Whether written bytes wait for the peer. */
  get hasQueued(): boolean {
    return this.#writes > 0;
  }

  #send(bytes: Uint8Array): void {
    if (this.#writes++ === 0) this.lastWriteMs = this.host.ticker.nowMs;
    this.#output.write(bytes).then(() => this.#written(), (error) => this.#stopped(error));
  }

  #written(): void {
    this.lastWriteMs = this.host.ticker.nowMs;
    if (--this.#writes > 0 || this.error !== undefined) return;
    if (this.isEnding) this.#endOutput();
    this.#drained?.resolve();
    this.#drained = undefined;
  }

  /** A write failed. A server may stop a request's body and still respond; a client that stops a response has left. */
  async #stopped(cause: unknown): Promise<void> {
    if (isConnectionLoss(cause) && !this.isLocalDone) await this.host.ended;
    this.#writes--;
    if (this.isLocalDone) return;
    const error = transportError(cause);
    this.#drained?.reject(error);
    this.#drained = undefined;
    this.#endOutput();
    if (this.host.isServer) this.fail(error);
  }

  #endOutput(): void {
    this.#output.finish();
    this.isLocalDone = true;
    this.#releaseIfOver();
  }

  protected probe(): void {
    this.#send(PROBE);
  }

  // Ending.

  #releaseIfOver(): void {
    if (this.#isInputOpen || !this.isLocalDone || this.#isReleased) return;
    this.#isReleased = true;
    this.host.release(this, this.error === undefined ? this.#sentBytes : 0);
  }

  /** Aborted when the stream fails or the peer cancels it. */
  get signal(): AbortSignal {
    if (this.abortController === undefined) {
      this.abortController = new AbortController();
      if (this.error !== undefined) this.abortController.abort(this.error);
    }
    return this.abortController.signal;
  }

  /** Ends the stream before its time. */
  fail(error: Http3Error): void {
    if (this.error !== undefined) return;
    this.error = error;
    this.#drained?.reject(error);
    this.#drained = undefined;
    this.stopInput(error);
    if (!this.isLocalDone) {
      // Without a head, an end cannot be taken for a message.
      if (!this.isHeadSent && this.#writes === 0) this.#endOutput();
      else this.probe();
    }
    this.abortController?.abort(error);
  }

  /** Ends what has taken too long. */
  tick(nowMs: number): void {
    if (this.error !== undefined) return this.host.abandon(this);
    const waitedMs = nowMs - this.#waitingSinceMs;
    if (this.isDiscarding && waitedMs > this.host.limits.bodyTimeoutMs) {
      this.stopInput(new TypeError("Cannot read a body that was dropped"));
    } else if (this.#waiter !== undefined && waitedMs > this.readTimeoutMs) {
      this.readTimedOut();
    }
    if (this.#writes > 0 && nowMs - this.lastWriteMs > this.sendTimeoutMs) {
      this.fail(new Http3Error("request_cancelled", "The peer takes no more bytes"));
    }
  }

  protected readTimedOut(): void {
    this.fail(new Http3Error("request_cancelled", "The body took too long"));
  }
}

/** The value of `content-length` among fields that are about to be sent, or -1. */
export function statedLength(fields: readonly HeaderField[]): number {
  for (let index = 0; index < fields.length; index++) {
    if (fields[index]![0] === "content-length") return Number(fields[index]![1]);
  }
  return -1;
}
