/** CRC-32 as in gzip (RFC 1952, section 8), also where there is no `node:zlib`. */
import { builtIn } from "../built_in.ts";

const REFLECTED_POLYNOMIAL = 0xedb88320;

function bitByBit(text: string): number {
  let crc = ~0;
  for (const byte of new TextEncoder().encode(text)) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? crc >>> 1 ^ REFLECTED_POLYNOMIAL : crc >>> 1;
  }
  return ~crc >>> 0;
}

/** Returns the host's fastest function for the CRC-32 of a text's UTF-8. */
export function textCrc32(): (text: string) => number {
  const native = builtIn("node:zlib")?.crc32;
  return native === undefined ? bitByBit : (text) => native(text);
}
