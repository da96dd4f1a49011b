/** The hash slots of keys in a cluster. Source: the Redis cluster specification, "Key distribution model". */

/** How many slots there are. */
export const SLOTS = 16_384;

let builtTable: Uint16Array | undefined;

/** CRC-16/XMODEM: polynomial 0x1021, starting from 0, not reflected. It is built on first use. */
function crcTable(): Uint16Array {
  return builtTable ??= Uint16Array.from({ length: 256 }, (_, byte) => {
    let crc = byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1;
    return crc & 0xffff;
  });
}

const encoder = new TextEncoder();

/** The CRC16 of bytes. */
export function crc16(bytes: Uint8Array): number {
  const table = crcTable();
  let crc = 0;
  for (let i = 0; i < bytes.length; i++) {
    crc = ((crc << 8) & 0xffff) ^ table[(crc >> 8) ^ bytes[i]!]!;
  }
  return crc;
}

/** The slot of a key: of what is between its first braces, if anything is. */
export function keySlot(key: string | number | bigint | Uint8Array): number {
  if (typeof key !== "object") return textSlot(String(key), 127);
  let bytes = key;
  const open = bytes.indexOf(123);
  if (open >= 0) {
    const close = bytes.indexOf(125, open + 1);
    if (close > open + 1) bytes = bytes.subarray(open + 1, close);
  }
  return crc16(bytes) % SLOTS;
}

/** The slot of a key that has one character for each byte, as the server's keys do. */
export function slotOfByteString(key: string): number {
  return textSlot(key, 255);
}

/** Characters up to `maxByte` are bytes; a key with others is encoded as UTF-8. */
function textSlot(key: string, maxByte: number): number {
  let from = 0;
  let to = key.length;
  const open = key.indexOf("{");
  if (open >= 0) {
    const close = key.indexOf("}", open + 1);
    if (close > open + 1) {
      from = open + 1;
      to = close;
    }
  }
  const table = crcTable();
  let crc = 0;
  for (let i = from; i < to; i++) {
    const code = key.charCodeAt(i);
    if (code > maxByte) return crc16(encoder.encode(key.slice(from, to))) % SLOTS;
    crc = ((crc << 8) & 0xffff) ^ table[(crc >> 8) ^ code]!;
  }
  return crc % SLOTS;
}
