/**
 * Messages on a stream: a byte that says whether one is compressed, its length in 32 bits, itself.
 * A prefix, or a message, may lie across any number of DATA frames.
 */
import { concat } from "@std/bytes";
import type { HeaderField, Http2Stream } from "../../web/http2/mod.ts";
import { compress, type Compression, decompress } from "./_compression.ts";
import { GrpcError, status } from "./status.ts";

export const PREFIX_BYTES = 5;
const NOTHING = new Uint8Array(0);

/** The first value of a header field. */
export function fieldOf(fields: readonly HeaderField[], name: string): string | undefined {
  for (let index = 0; index < fields.length; index++) {
    if (fields[index]![0] === name) return fields[index]![1];
  }
  return undefined;
}

/** Refuses a message that is received if it is larger than the limit. */
export function checkReceivedSize(sizeBytes: number, maxBytes: number): void {
  if (sizeBytes <= maxBytes) return;
  throw new GrpcError(
    status.RESOURCE_EXHAUSTED,
    `Received message larger than max (${sizeBytes} vs. ${maxBytes})`,
  );
}

/**
 * Puts the prefix before a message.
 *
 * @throws {GrpcError} If the message is larger than `maxBytes`.
 */
export function frameMessage(
  message: Uint8Array,
  encoding: Compression,
  maxBytes = Infinity,
): Uint8Array<ArrayBuffer> {
  if (message.length > maxBytes) {
    throw new GrpcError(
      status.RESOURCE_EXHAUSTED,
      `Attempted to send message larger than max (${message.length} vs. ${maxBytes})`,
    );
  }
  const compressed = encoding === "identity" ? undefined : compress(message, encoding);
  const body = compressed ?? message;
  const { length } = body;
  const framed = new Uint8Array(PREFIX_BYTES + length);
  if (compressed !== undefined) framed[0] = 1;
  framed[1] = length >>> 24;
  framed[2] = length >>> 16;
  framed[3] = length >>> 8;
  framed[4] = length;
  framed.set(body, PREFIX_BYTES);
  return framed;
}

export class MessageReader {
  readonly #stream: Pick<Http2Stream, "read" | "readNow">;
  readonly #maxBytes: number;
  /** How compressed messages are; set once the peer's fields have come. */
  encoding = "identity";
  #chunk: Uint8Array = NOTHING;
  #at = 0;

  constructor(stream: Pick<Http2Stream, "read" | "readNow">, maxBytes: number) {
    this.#stream = stream;
    this.#maxBytes = maxBytes;
  }

  /**
   * The next message, `null` at the end.
   *
   * @throws {GrpcError} If it is too large, or broken.
   * @throws {Http2Error} If the stream fails.
   */
  async next(): Promise<Uint8Array | null> {
    if (this.#chunk.length === this.#at) {
      const chunk = this.#stream.readNow() ?? await this.#stream.read();
      if (chunk === null) return null;
      this.#chunk = chunk;
      this.#at = 0;
    }
    if (this.#chunk.length - this.#at < PREFIX_BYTES) await this.#join(PREFIX_BYTES);
    const chunk = this.#chunk;
    const at = this.#at;
    const length = chunk[at + 1]! * 2 ** 24 + (chunk[at + 2]! << 16) + (chunk[at + 3]! << 8) +
      chunk[at + 4]!;
    const flag = chunk[at]!;
    if (flag > 1) {
      throw new GrpcError(status.INTERNAL, `A message begins with an invalid flag: ${flag}`);
    }
    checkReceivedSize(length, this.#maxBytes);
    this.#at += PREFIX_BYTES;
    if (this.#chunk.length - this.#at < length) await this.#join(length);
    const message = this.#chunk.subarray(this.#at, this.#at + length);
    this.#at += length;
    return flag === 0 ? message : await decompress(message, this.encoding, this.#maxBytes);
  }

  /** Whether the peer has ended its half and nothing is left. Only what is there counts. */
  get isEnded(): boolean {
    if (this.#chunk.length > this.#at) return false;
    const chunk = this.#stream.readNow();
    if (chunk === null) return true;
    if (chunk !== undefined) {
      this.#chunk = chunk;
      this.#at = 0;
    }
    return false;
  }

  /** Reads until so many bytes lie in one piece. */
  async #join(count: number): Promise<void> {
    const rest = this.#chunk.subarray(this.#at);
    const pieces = [rest];
    let bytes = rest.length;
    while (bytes < count) {
      const piece = this.#stream.readNow() ?? await this.#stream.read();
      if (piece === null) throw new GrpcError(status.INTERNAL, "The stream ended within a message");
      pieces.push(piece);
      bytes += piece.length;
    }
    this.#chunk = concat(pieces);
    this.#at = 0;
  }
}
