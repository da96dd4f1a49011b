/** The hash that Prometheus gives a series: XXH64 (https://xxhash.com) of each text behind its length. */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import type { LabelList } from "../labels.ts";

const P1 = 0x9e37_79b1_85eb_ca87n, P2 = 0xc2b2_ae3d_27d4_eb4fn, P3 = 0x1656_67b1_9e37_79f9n;
const P4 = 0x85eb_ca77_c2b2_ae63n, P5 = 0x27d4_eb2f_1656_67c5n;
const encoder = new TextEncoder();

function wrap(value: bigint): bigint {
  return BigInt.asUintN(64, value);
}

function rotate(value: bigint, bits: bigint): bigint {
  return wrap(value << bits | wrap(value) >> (64n - bits));
}

function round(lane: bigint, input: bigint): bigint {
  return wrap(rotate(lane + input * P2, 31n) * P1);
}

function xxh64(view: DataView, length: number): bigint {
  let hash = P5, at = 0;
  if (length >= 32) {
    let lanes = [P1 + P2, P2, 0n, -P1];
    for (; at + 32 <= length; at += 32) {
      lanes = lanes.map((lane, i) => round(lane, view.getBigUint64(at + 8 * i, true)));
    }
    hash = [1n, 7n, 12n, 18n].reduce((sum, bits, i) => sum + rotate(lanes[i]!, bits), 0n);
    for (const lane of lanes) hash = wrap((hash ^ round(0n, lane)) * P1 + P4);
  }
  hash += BigInt(length);
  for (; at + 8 <= length; at += 8) {
    hash = rotate(hash ^ round(0n, view.getBigUint64(at, true)), 27n) * P1 + P4;
  }
  for (; at + 4 <= length; at += 4) {
    hash = rotate(hash ^ BigInt(view.getUint32(at, true)) * P1, 23n) * P2 + P3;
  }
  for (; at < length; at++) hash = rotate(hash ^ BigInt(view.getUint8(at)) * P5, 11n) * P1;
  hash = wrap(hash);
  hash = wrap((hash ^ hash >> 33n) * P2);
  hash = wrap((hash ^ hash >> 29n) * P3);
  return hash ^ hash >> 32n;
}

/** The hash as a fraction from 0 to 1. */
export function labelsHash(labels: LabelList): number {
  const out = new ByteWriter();
  for (const bytes of labels.map((text) => encoder.encode(text))) {
    if (bytes.length < 255) out.byte(bytes.length);
    else out.fixed32(bytes.length << 8 | 255);
    out.append(bytes);
  }
  return Number(xxh64(out.dataView, out.length)) / 2 ** 64;
}
