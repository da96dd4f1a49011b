/** Lists of byte strings, each after its size as a varint, and checksums. */
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { readVarint, varintEnd } from "../../../_internal/bytes/read_varint.ts";

export function joinFields(fields: readonly Uint8Array[]): Uint8Array {
  const out = new ByteWriter(fields.reduce((sum, { length }) => sum + length + 8, 0));
  for (const field of fields) out.prefixed(field);
  return out.view();
}

export function splitFields(bytes: Uint8Array): Uint8Array[] {
  const fields: Uint8Array[] = [];
  for (let at = 0; at < bytes.length;) {
    const size = readVarint(bytes, at, bytes.length);
    fields.push(bytes.subarray(varintEnd, at = varintEnd + size));
  }
  return fields;
}

/** Appends the CRC-32 as fixed32. */
export function withChecksum(bytes: Uint8Array): Uint8Array {
  const part = Buffer.concat([bytes], bytes.length + 4);
  part.writeUInt32LE(crc32(bytes), bytes.length);
  return part;
}

/** The bytes before the checksum, or `undefined` if they are damaged. */
export function verified(part: Uint8Array): Uint8Array | undefined {
  if (part.length < 4) return undefined;
  const bytes = part.subarray(0, -4), view = new DataView(part.buffer, part.byteOffset);
  return view.getUint32(bytes.length, true) === crc32(bytes) ? bytes : undefined;
}
