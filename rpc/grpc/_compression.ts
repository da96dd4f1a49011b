/** How messages are compressed: `grpc-encoding`. */
import { promisify } from "node:util";
import * as zlib from "node:zlib";
import { GrpcError, status } from "./status.ts";

/** How messages may be compressed, `identity` being not at all. */
export type Compression = "identity" | "gzip" | "deflate" | "zstd";

interface Codec {
  compress(bytes: Uint8Array): Uint8Array;
  decompress(bytes: Uint8Array, options: { maxOutputLength: number }): Uint8Array;
  /** As `decompress`, off the event loop: for what may take long. */
  decompressLater(bytes: Uint8Array, options: { maxOutputLength: number }): Promise<Uint8Array>;
}

const CODECS: Record<string, Codec> = {
  gzip: {
    compress: (bytes) => zlib.gzipSync(bytes),
    decompress: (bytes, options) => zlib.gunzipSync(bytes, options),
    decompressLater: promisify(zlib.gunzip) as Codec["decompressLater"],
  },
  deflate: {
    compress: (bytes) => zlib.deflateSync(bytes),
    decompress: (bytes, options) => zlib.inflateSync(bytes, options),
    decompressLater: promisify(zlib.inflate) as Codec["decompressLater"],
  },
};
// Older runtimes have no zstd.
if (typeof zlib.zstdDecompress === "function") {
  CODECS.zstd = {
    compress: (bytes) => zlib.zstdCompressSync(bytes),
    decompress: (bytes, options) => zlib.zstdDecompressSync(bytes, options),
    decompressLater: promisify(zlib.zstdDecompress) as Codec["decompressLater"],
  };
}

/** The encodings that this end reads, as a value of `grpc-accept-encoding`. */
export const ACCEPTED: string = ["identity", ...Object.keys(CODECS)].join(",");
/** Smaller messages don't gain from it. */
const LEAST_BYTES = 512;
/** Larger ones are decompressed off the event loop. */
const MOST_SYNC_BYTES = 16_384;

/** Whether a `grpc-encoding` can be read. */
export function isKnown(encoding: string): boolean {
  return encoding === "identity" || Object.hasOwn(CODECS, encoding);
}

/** Compresses a message; `undefined` where that would not make it smaller. */
export function compress(bytes: Uint8Array, encoding: Compression): Uint8Array | undefined {
  if (encoding === "identity" || bytes.length < LEAST_BYTES) return undefined;
  const codec = CODECS[encoding];
  if (codec === undefined) {
    throw new GrpcError(
      status.INTERNAL,
      `Cannot compress with ${encoding}: it needs Deno or Node.js 22.15`,
    );
  }
  const compressed = codec.compress(bytes);
  return compressed.length < bytes.length ? compressed : undefined;
}

/**
 * Decompresses a message.
 *
 * @throws {GrpcError} `RESOURCE_EXHAUSTED` if it grows beyond the limit, `INTERNAL` if it is broken
 * or compressed in a way that the peer did not name.
 */
export async function decompress(
  bytes: Uint8Array,
  encoding: string,
  maxBytes: number,
): Promise<Uint8Array> {
  const codec = Object.hasOwn(CODECS, encoding) ? CODECS[encoding] : undefined;
  if (codec === undefined) {
    throw new GrpcError(status.INTERNAL, "A message is compressed, but grpc-encoding names no way");
  }
  // One byte more tells a message of just the limit from one beyond it.
  const options = { maxOutputLength: Math.min(maxBytes + 1, 2 ** 31 - 1) };
  let decompressed: Uint8Array;
  try {
    decompressed = bytes.length <= MOST_SYNC_BYTES && maxBytes <= MOST_INLINE_LIMIT
      ? codec.decompress(bytes, options)
      : await codec.decompressLater(bytes, options);
  } catch (error) {
    if ((error as { code?: string }).code === "ERR_BUFFER_TOO_LARGE") tooLarge(maxBytes);
    throw new GrpcError(status.INTERNAL, `Cannot decompress a message: it is not ${encoding} data`);
  }
  if (decompressed.length > maxBytes) tooLarge(maxBytes);
  return decompressed;
}

/** Up to this limit even a bomb is over quickly. */
const MOST_INLINE_LIMIT = 16 * 1_048_576;

function tooLarge(maxBytes: number): never {
  throw new GrpcError(
    status.RESOURCE_EXHAUSTED,
    `Received message larger than max (${maxBytes} bytes) after decompression`,
  );
}
