/** Data as sequences of chunks, which are produced only as fast as they are read. */
import { Buffer } from "node:buffer";
import type { Transform } from "node:stream";
import { pipeline } from "node:stream/promises";
import zlib from "node:zlib";
import { messageOf } from "../../../_internal/message_of.ts";
import { Collector, type Input, type Output } from "../_io.ts";
import { encode } from "../_text.ts";
import { Failure } from "../errors.ts";

export const BATCH_BYTES = 65_536;
/** zlib's own choice of a level. */
export const DEFAULT_LEVEL = -1;

export type Chunks = AsyncIterable<Uint8Array>;
export type Compression = "none" | "gzip" | "lz4" | "zstd";

/** Joins small pieces, so that each write has some size. */
export async function* batched(pieces: AsyncIterable<string | Uint8Array>): Chunks {
  const held: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const piece of pieces) {
    const bytes = typeof piece === "string" ? encode(piece) : piece;
    held.push(bytes);
    sizeBytes += bytes.length;
    if (sizeBytes < BATCH_BYTES) continue;
    yield Buffer.concat(held.splice(0));
    sizeBytes = 0;
  }
  if (sizeBytes > 0) yield Buffer.concat(held);
}

export async function writeTo(output: Output, chunks: Chunks): Promise<void> {
  for await (const chunk of chunks) await output.write(chunk);
}

/** When it ends, for whatever reason, nothing reads `chunks` any more. */
export async function* through(chunks: Chunks, transform: Transform): Chunks {
  // An error also destroys the transform, and so reaches its reader.
  const feeding = pipeline(chunks, transform).catch(() => {});
  try {
    yield* transform;
  } finally {
    await feeding;
  }
}

/** The custom format has zlib's framing, and files have gzip's. Level 0 leaves the data alone. */
export function compress(chunks: Chunks, framing: "zlib" | "gzip", level: number): Chunks {
  if (level === 0) return chunks;
  const create = framing === "zlib" ? zlib.createDeflate : zlib.createGzip;
  return through(chunks, create({ level, chunkSize: BATCH_BYTES }));
}

/** @throws {Failure} If the runtime lacks the method. */
export function refuseUnknownCompression(method: Compression): void {
  if (method !== "lz4" && (method !== "zstd" || "createZstdDecompress" in zlib)) return;
  throw new Failure(`error: cannot read data in ${method}: make the dump with --compress=gzip`);
}

export async function* decompress(chunks: Chunks, method: Compression): Chunks {
  if (method === "none") return yield* chunks;
  const create = method === "zstd" ? zlib.createZstdDecompress : zlib.createUnzip;
  try {
    yield* through(chunks, create({ chunkSize: BATCH_BYTES }));
  } catch (error) {
    if (!/^(?:Z|ZSTD)_/.test((error as { code?: string }).code ?? "")) throw error;
    throw damaged(`its data cannot be unpacked (${messageOf(error)})`);
  }
}

export function damaged(reason: string): Failure {
  return new Failure(`error: the archive is damaged: ${reason}`);
}

/** Reads an input by counts of bytes. */
export class ByteReader {
  readonly #input: Input;
  #held: Uint8Array = new Uint8Array();

  constructor(input: Input) {
    this.#input = input;
  }

  /** Returns the next bytes and leaves them to be read. They are fewer at the end. */
  async peek(count: number): Promise<Uint8Array> {
    if (this.#held.length < count) {
      const all = new Collector();
      all.add(this.#held);
      for (let size = this.#held.length, chunk; size < count; size += chunk.length) {
        chunk = await this.#input.read();
        if (chunk === undefined) break;
        all.add(chunk);
      }
      this.#held = all.bytes();
    }
    return this.#held.subarray(0, count);
  }

  /** @throws {Failure} If there are fewer. */
  async take(count: number): Promise<Uint8Array> {
    if (this.#held.length < count) await this.peek(count);
    if (this.#held.length < count) throw damaged("it ends too early");
    const bytes = this.#held.subarray(0, count);
    this.#held = this.#held.subarray(count);
    return bytes;
  }

  async *rest(): Chunks {
    yield await this.take(this.#held.length);
    for (let chunk; (chunk = await this.#input.read());) yield chunk;
  }
}
