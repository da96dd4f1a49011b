/** The compressions of record batches. */
import * as zlib from "node:zlib";
import { concat } from "@std/bytes";
import { readVarint } from "../../../_internal/bytes/read_varint.ts";
import { zstdDecompress, zstdStore } from "../../common/zstd.ts";
import { runtimeHas } from "../../../_internal/runtime_has.ts";
import { snappyBound, snappyCompress, snappyDecompress } from "../../../kv/snappy.ts";
import { lz4Compress, lz4Decompress } from "./_lz4.ts";
import { BrokerLogError } from "./log_error.ts";

/** How the records of a batch are compressed. */
export type Compression = "none" | "gzip" | "snappy" | "lz4" | "zstd";

/** In the order of their numbers. */
export const COMPRESSIONS: readonly Compression[] = ["none", "gzip", "snappy", "lz4", "zstd"];

/** Java's clients frame Snappy's blocks: 16 bytes that start so, then each with its length. */
const XERIAL = [0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0];

function unsnappy(bytes: Uint8Array, maxBytes: number): Uint8Array | undefined {
  const isFramed = XERIAL.every((byte, i) => bytes[i] === byte);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const blocks: Uint8Array[] = [];
  for (let at = isFramed ? 16 : 0; at < bytes.length;) {
    const length = isFramed ? view.getUint32((at += 4) - 4) : bytes.length;
    if (at + length > bytes.length) throw new Error("a block is cut off");
    if ((maxBytes -= readVarint(bytes, at, at + length)) < 0) return undefined;
    const block = snappyDecompress(bytes, at, length);
    if (block === undefined) throw new Error("a block is not valid");
    if (block.length > 0) blocks.push(block);
    at += length;
  }
  return blocks.length === 1 ? blocks[0] : concat(blocks);
}

export function compress(compression: Exclude<Compression, "none">, bytes: Uint8Array): Uint8Array {
  if (compression === "gzip") return zlib.gzipSync(bytes);
  if (compression === "lz4") return lz4Compress(bytes);
  if (compression === "snappy") {
    const output = new Uint8Array(snappyBound(bytes.length));
    return output.subarray(0, snappyCompress(bytes, 0, bytes.length, output));
  }
  return runtimeHas.zstd ? zlib.zstdCompressSync(bytes) : zstdStore(bytes);
}

/** Stops with `too_large` as soon as the result would pass `maxBytes`. */
export function decompress(
  compression: Compression,
  bytes: Uint8Array,
  maxBytes: number,
): Uint8Array {
  if (compression === "none") return bytes;
  try {
    const inflate = compression === "gzip" ? zlib.gunzipSync : zlib.zstdDecompressSync;
    const result = compression === "snappy"
      ? unsnappy(bytes, maxBytes)
      : compression === "lz4"
      ? lz4Decompress(bytes, maxBytes)
      : compression === "zstd" && !runtimeHas.zstd
      ? zstdDecompress(bytes, maxBytes)
      : inflate(bytes, { maxOutputLength: Math.min(maxBytes, 2 ** 30) });
    // The slices of a `Buffer` would be views, where those of its callers' arrays are copies.
    if (result) return new Uint8Array(result.buffer, result.byteOffset, result.length);
  } catch (cause) {
    if ((cause as { code?: string }).code !== "ERR_BUFFER_TOO_LARGE") {
      const message = `Cannot decompress ${compression}: ${(cause as Error).message}`;
      throw new BrokerLogError("corrupt_batch", message, { cause });
    }
  }
  const message = `Cannot decompress ${compression}: it holds more than ${maxBytes} bytes`;
  throw new BrokerLogError("too_large", message);
}
