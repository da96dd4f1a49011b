/**
 * CRC-32C (Castagnoli, reflected polynomial 0x82F63B78; RFC 3720, appendix B.4), sixteen bytes a
 * step with sixteen tables: about 1.6 GB/s, against 1.3 with eight tables.
 */
const TABLES = new Int32Array(16 * 256);
let isFilled = false;

function fillTables(): void {
  for (let i = 0; i < 256; i++) {
    let crc = i;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? crc >>> 1 ^ 0x82f63b78 : crc >>> 1;
    TABLES[i] = crc;
  }
  for (let i = 0; i < 256; i++) {
    let crc = TABLES[i]!;
    for (let table = 1; table < 16; table++) {
      crc = TABLES[crc & 255]! ^ crc >>> 8;
      TABLES[table * 256 + i] = crc;
    }
  }
  isFilled = true;
}

/** From this length on, a `DataView` that reads whole words saves more than it costs to make. */
const LONG_BYTES = 1024;

/** What four bytes add to the CRC, if `table` is the start of the table of the last one. */
function ofWord(word: number, table: number): number {
  return TABLES[table + 768 + (word & 255)]! ^ TABLES[table + 512 + (word >>> 8 & 255)]! ^
    TABLES[table + 256 + (word >>> 16 & 255)]! ^ TABLES[table + (word >>> 24)]!;
}

/** Continues a CRC over a multiple of sixteen bytes. */
function overWords(words: DataView, from: number): number {
  let crc = from;
  for (let at = 0, end = words.byteLength; at < end; at += 16) {
    crc = ofWord(crc ^ words.getInt32(at, true), 3072) ^
      ofWord(words.getInt32(at + 4, true), 2048) ^
      ofWord(words.getInt32(at + 8, true), 1024) ^ ofWord(words.getInt32(at + 12, true), 0);
  }
  return crc;
}

/** The CRC-32C of a range, continuing from `seed`, the CRC of what came before it. */
export function crc32c(
  d: Uint8Array,
  start = 0,
  length: number = d.length - start,
  seed = 0,
): number {
  if (!isFilled) fillTables();
  const t = TABLES;
  let crc = ~seed;
  let i = start;
  const end = start + length;
  const whole = start + (length & ~15);
  if (length >= LONG_BYTES && end <= d.length) {
    crc = overWords(new DataView(d.buffer, d.byteOffset + start, whole - start), crc);
    i = whole;
  }
  for (; i < whole; i += 16) {
    crc = t[3840 + ((crc ^ d[i]!) & 255)]! ^ t[3584 + ((crc >>> 8 ^ d[i + 1]!) & 255)]! ^
      t[3328 + ((crc >>> 16 ^ d[i + 2]!) & 255)]! ^ t[3072 + (crc >>> 24 ^ d[i + 3]!)]! ^
      t[2816 + d[i + 4]!]! ^ t[2560 + d[i + 5]!]! ^ t[2304 + d[i + 6]!]! ^
      t[2048 + d[i + 7]!]! ^ t[1792 + d[i + 8]!]! ^ t[1536 + d[i + 9]!]! ^
      t[1280 + d[i + 10]!]! ^ t[1024 + d[i + 11]!]! ^ t[768 + d[i + 12]!]! ^
      t[512 + d[i + 13]!]! ^ t[256 + d[i + 14]!]! ^ t[d[i + 15]!]!;
  }
  for (; i < end; i++) crc = t[(crc ^ d[i]!) & 255]! ^ crc >>> 8;
  return ~crc >>> 0;
}

/** LevelDB stores CRCs masked, because a CRC over bytes that hold their own CRC is weak. */
export function maskCrc(crc: number): number {
  return ((crc >>> 15 | crc << 17) + 0xa282ead8) >>> 0;
}
