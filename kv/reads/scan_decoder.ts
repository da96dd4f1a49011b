/** Decodes the entries of a namespace where they lie, without copying them first. */
import { type Codec, type RangeDecoder, rangeDecoderOf } from "../codec.ts";
import type { Scan } from "./scan.ts";

/** Decodes the entry at which a scan stands. */
export class ScanDecoder<K, V> {
  readonly scan: Scan;
  readonly prefixLength: number;
  readonly decodeKey: RangeDecoder<K>;
  readonly decodeValue: RangeDecoder<V>;

  constructor(scan: Scan, prefixLength: number, key: Codec<K>, value: Codec<V>) {
    this.scan = scan;
    this.prefixLength = prefixLength;
    this.decodeKey = decoderOf(key, scan);
    this.decodeValue = decoderOf(value, scan);
  }

  key(): K {
    const { key, keyLength } = this.scan;
    return this.decodeKey(key, Math.min(this.prefixLength, keyLength), keyLength);
  }

  value(): V {
    const { value, valueStart, valueLength } = this.scan;
    return this.decodeValue(value, valueStart, valueStart + valueLength);
  }
}

/** A codec that might keep or change its bytes gets a copy, since they belong to the block cache. */
function decoderOf<T>(codec: Codec<T>, { slab }: Scan): RangeDecoder<T> {
  return rangeDecoderOf(codec) ??
    ((bytes, start, end) => codec.decode(slab.copy(bytes, start, end - start)));
}
