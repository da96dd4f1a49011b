import * as zlib from "node:zlib";
import { runtimeHas } from "../../_internal/runtime_has.ts";
import { zstdDecompress } from "./zstd.ts";

/**
 * Decompresses zstd on any runtime, so that Node.js 20 opens the folders that Deno has written.
 *
 * @throws {Error} If the bytes are damaged, or hold more than `maxOutputLength`.
 */
export function readZstd(
  bytes: Uint8Array,
  options: { maxOutputLength?: number; chunkSize?: number } = {},
): Uint8Array {
  if (runtimeHas.zstd) return zlib.zstdDecompressSync(bytes, options);

  const { maxOutputLength = Infinity } = options;
  const plain = zstdDecompress(bytes, maxOutputLength);
  if (plain !== undefined) return plain;
  throw new RangeError(`Cannot decompress zstd: it holds more than ${maxOutputLength} bytes`);
}
