/** The body of an HTTP/1 response, taken from a connection's input as it is asked for. */
import { concat } from "@std/bytes";
import { DEFAULT_HTTP1_LIMITS } from "../server/http1_limits.ts";
import type { Input } from "../server/http1_input.ts";
import { ChunkDecoder } from "../server/http1_parser.ts";
import type { ResponseHead } from "./_head.ts";
import type { BodySource, Field } from "./message.ts";

/** The connection as a body sees it. */
export interface BodyWire {
  readonly input: Input;
  /** Waits for more input; false at its end. */
  fillBody(): Promise<boolean>;
  /** The response is complete: the connection is no longer the body's. */
  finish(): void;
  /** Closes the connection, and returns the first reason that it had for that. */
  fail(code: "invalid_response" | "connection_lost" | "closed", why: unknown): unknown;
}

function viewBytes(input: Input, count: number): Uint8Array {
  const { buffer, start } = input;
  input.start += count;
  return new Uint8Array(buffer.buffer, buffer.byteOffset + start, count);
}

/** Copies the next bytes out of an input. */
export function takeBytes(input: Input, count: number): Uint8Array {
  // Unlike `slice()`, this keeps a few bytes on V8's heap, without a call to the allocator.
  const bytes = new Uint8Array(count);
  bytes.set(viewBytes(input, count));
  return bytes;
}

export class ResponseBody implements BodySource {
  trailers: readonly Field[] = [];
  readonly #wire: BodyWire;
  readonly #chunks: ChunkDecoder | undefined;
  /** `Infinity` where the end of the connection or the last chunk tells. */
  #left: number;
  /** The last piece lies in the connection's buffer, which no other response may use yet. */
  #isEndLent = false;

  constructor(wire: BodyWire, { chunked, contentLength }: ResponseHead) {
    this.#wire = wire;
    this.#chunks = chunked ? new ChunkDecoder(DEFAULT_HTTP1_LIMITS) : undefined;
    this.#left = contentLength < 0 ? Infinity : contentLength;
  }

  async read(mayLend = false): Promise<Uint8Array | null> {
    const wire = this.#wire;
    if (this.#isEndLent) wire.finish();
    this.#isEndLent = false;
    while (this.#left > 0) {
      const bytes = this.#chunks === undefined
        ? this.#takePlain(mayLend)
        : this.#takeChunks(this.#chunks);
      if (bytes.length === 0 && this.#left > 0 && !await wire.fillBody()) {
        if (this.#chunks !== undefined || this.#left < Infinity) {
          throw wire.fail("connection_lost", "the connection ended in the middle of the body");
        }
        this.#left = 0;
      }
      this.#isEndLent = this.#left === 0 && mayLend && bytes.length > 0;
      if (this.#left === 0 && !this.#isEndLent) wire.finish();
      if (bytes.length > 0) return bytes;
    }
    return null;
  }

  cancel(): void {
    if (this.#left > 0 || this.#isEndLent) this.#wire.fail("closed", "the response was cancelled");
  }

  #takePlain(mayLend: boolean): Uint8Array {
    const { input } = this.#wire;
    const count = Math.min(this.#left, input.end - input.start);
    this.#left -= count;
    return mayLend ? viewBytes(input, count) : takeBytes(input, count);
  }

  #takeChunks(chunks: ChunkDecoder): Uint8Array {
    const { input } = this.#wire;
    const pieces: Uint8Array[] = [];
    try {
      for (let before = -1; before !== input.start && !chunks.done;) {
        before = input.start;
        input.start = chunks.next(input.buffer, input.start, input.end);
        pieces.push(input.buffer.subarray(chunks.dataStart, chunks.dataEnd));
      }
    } catch (error) {
      throw this.#wire.fail("invalid_response", error);
    }
    if (chunks.done) {
      this.#left = 0;
      this.trailers = chunks.trailers.map(([name, value]) => [name.toLowerCase(), value]);
    }
    return concat(pieces);
  }
}
