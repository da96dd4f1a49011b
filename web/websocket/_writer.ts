/** Writes frames in the order in which they were given, many in one write. */
import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import { BufferPool, Output } from "../http2/output.ts";
import { utf8Length } from "../server/http1_output.ts";
import type { MessageDeflate } from "./_deflate.ts";
import { applyMask, COMPRESSED, FIN, MASKED, Opcode } from "./protocol.ts";
import type { WebSocketMessage } from "./types.ts";

const MAX_HEADER_BYTES = 14;
/** Up to this many ASCII characters a loop beats the encoder. */
const LOOP_CHARS = 128;
/** A broadcast takes a buffer for each of thousands of sockets, so they start small. */
const BUFFERS: BufferPool = /* @__PURE__ */ new BufferPool(256);
const encoder = new TextEncoder();
const keys = new Int32Array(1_024);
let keysLeft = 0;

function randomKey(): number {
  if (keysLeft === 0) keysLeft = crypto.getRandomValues(keys).length;
  return keys[--keysLeft]!;
}

/** The bytes of a message. */
export function sizeOf(message: WebSocketMessage): number {
  if (typeof message === "string") return utf8Length(message);
  if (message instanceof Uint8Array) return message.length;
  throw new TypeError("A WebSocket message must be a string or a Uint8Array");
}

/** A text message for many sockets, with the frame that a server sends for it. */
export interface SharedText {
  readonly text: string;
  readonly frame: Uint8Array;
}

export function shareText(text: string): SharedText {
  const length = utf8Length(text);
  const bytes = new Uint8Array(MAX_HEADER_BYTES + length);
  const at = putHeader(bytes, 0, FIN | Opcode.Text, length, undefined);
  encoder.encodeInto(text, bytes.subarray(at));
  return { text, frame: bytes.subarray(0, at + length) };
}

export class FrameWriter {
  readonly #output: Output;
  readonly #masks: boolean;
  readonly #deflate: MessageDeflate | undefined;
  readonly #onError: (error: unknown) => void;
  /** Frames that are being compressed, or wait behind one that is. */
  #queued: Promise<void> = Promise.resolve();
  #queuedBytes = 0;

  constructor(
    stream: ByteStream,
    masks: boolean,
    deflate: MessageDeflate | undefined,
    onError: (error: unknown) => void,
  ) {
    this.#output = new Output(stream, () => {}, onError, BUFFERS);
    this.#masks = masks;
    this.#deflate = deflate;
    this.#onError = onError;
  }

  get unsentBytes(): number {
    return this.#output.unsentBytes + this.#queuedBytes;
  }

  /** Takes a copy of the payload. */
  write(opcode: Opcode, payload: WebSocketMessage): void {
    const length = sizeOf(payload);
    const compresses = opcode < Opcode.Close &&
      length >= (this.#deflate?.thresholdBytes ?? Infinity);
    if (!compresses && this.#queuedBytes === 0) return this.#put(FIN | opcode, payload, length);
    const copy = typeof payload === "string" ? encoder.encode(payload) : new Uint8Array(payload);
    this.#queuedBytes += MAX_HEADER_BYTES + length;
    this.#queued = this.#queued.then(async () => {
      const bytes = compresses ? await this.#deflate!.compress(copy) : copy;
      this.#queuedBytes -= MAX_HEADER_BYTES + length;
      this.#put(FIN | (compresses ? COMPRESSED : 0) | opcode, bytes, bytes.length);
    }).catch(this.#onError);
  }

  /** Writes the shared frame itself if this connection needs no other, and is idle. */
  writeShared({ text, frame }: SharedText): void {
    const isPlain = !this.#masks && this.#queuedBytes === 0 &&
      frame.length < (this.#deflate?.thresholdBytes ?? Infinity);
    if (!isPlain || !this.#output.writeShared(frame)) this.write(Opcode.Text, text);
  }

  /** Resolves when all is written, or cannot be. */
  async flushed(): Promise<void> {
    await this.#queued;
    await this.#output.emptied();
  }

  /** The connection is closed: nobody waits for a write any longer. */
  stop(): void {
    this.#output.stop();
  }

  #put(first: number, payload: WebSocketMessage, length: number): void {
    const sink = this.#output.open();
    sink.reserve(MAX_HEADER_BYTES + length);
    const { bytes } = sink;
    const key = this.#masks ? randomKey() : undefined;
    const at = putHeader(bytes, sink.length, first, length, key);
    if (typeof payload !== "string") bytes.set(payload, at);
    else if (length > LOOP_CHARS || length !== payload.length) {
      encoder.encodeInto(payload, bytes.subarray(at));
    } else {for (let index = 0; index < length; index++) {
        bytes[at + index] = payload.charCodeAt(index);
      }}
    sink.length = at + length;
    if (key !== undefined) applyMask(bytes, at, sink.length, key);
  }
}

/** Returns the offset of the payload. */
function putHeader(
  bytes: Uint8Array,
  at: number,
  first: number,
  length: number,
  key: number | undefined,
): number {
  const lengthBytes = length < 126 ? 0 : length < 65_536 ? 2 : 8;
  bytes[at++] = first;
  bytes[at++] = (key === undefined ? 0 : MASKED) |
    (lengthBytes === 8 ? 127 : Math.min(length, 126));
  for (let place = lengthBytes - 1; place >= 0; place--) bytes[at++] = length / 256 ** place;
  if (key !== undefined) {
    for (let shift = 0; shift < 32; shift += 8) {
      bytes[at++] = key >>> shift;
    }
  }
  return at;
}
