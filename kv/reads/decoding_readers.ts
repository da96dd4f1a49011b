/** Reads for namespaces whose encoding keeps none of the bytes, which can therefore be pooled. */
import type { ReadOptions } from "../iterator.ts";

/** Reads a value that is decoded at once. */
export interface DecodingReader {
  getPooled(key: Uint8Array, options: ReadOptions | undefined): Uint8Array | undefined;
}

/** The reader of each database. */
export const decodingReaders: WeakMap<object, DecodingReader> = new WeakMap();
