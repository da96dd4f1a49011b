/** Redis' packed collections, each stored as one string: listpacks, ziplists, zipmaps and intsets. */
import { isInt64 } from "../data/numbers.ts";
import { allocate, viewOf, writeLatin1 } from "../data/values.ts";

/** Listpack of strings and integers, for stream nodes. */
export function listpack(items: readonly (string | number)[]): string {
  const parts: string[] = [];
  let size = 6;
  for (const item of items) {
    let body: string;
    const text = String(item);
    if (/^(?:0|[1-9][0-9]{0,2})$/.test(text) && Number(text) <= 127) {
      body = String.fromCharCode(Number(text));
    } else if (typeof item === "number" || (text.length <= 20 && isInt64(text))) {
      const buffer = allocate(9);
      const value = BigInt(text);
      if (value >= -32_768n && value <= 32_767n) {
        buffer[0] = 0xf1;
        buffer.writeInt16LE(Number(value), 1);
        body = buffer.latin1Slice(0, 3);
      } else if (value >= -2147483648n && value <= 2147483647n) {
        buffer[0] = 0xf3;
        buffer.writeInt32LE(Number(value), 1);
        body = buffer.latin1Slice(0, 5);
      } else {
        buffer[0] = 0xf4;
        buffer.writeBigInt64LE(value, 1);
        body = buffer.latin1Slice(0, 9);
      }
    } else if (text.length < 64) body = String.fromCharCode(0x80 | text.length) + text;
    else if (text.length < 4096) {
      body = String.fromCharCode(0xe0 | text.length >> 8, text.length & 0xff) + text;
    } else {
      const n = text.length;
      body = String.fromCharCode(0xf0, n & 0xff, n >> 8 & 0xff, n >> 16 & 0xff, n >>> 24) + text;
    }
    parts.push(body, backLength(body.length));
    size += body.length + parts.at(-1)!.length;
  }
  const header = allocate(6);
  header.writeUInt32LE(size + 1, 0);
  header.writeUInt16LE(items.length < 65_535 ? items.length : 65_535, 4);
  return header.latin1Slice(0, 6) + parts.join("") + "\xff";
}

/** The bytes of the length behind an item. The limits are those of the files that Redis writes. */
function backLengthBytes(size: number): number {
  return size <= 127 ? 1 : size < 16_383 ? 2 : size < 2_097_151 ? 3 : size < 268_435_455 ? 4 : 5;
}

/**
 * An item's length for those who read from right to left: digits of seven bits, where the eighth
 * says that another digit lies to the left (the listpack specification, "element-tot-len").
 */
function backLength(size: number): string {
  let digits = "";
  for (let left = backLengthBytes(size) - 1; left >= 0; left--, size >>>= 7) {
    digits = String.fromCharCode(size & 0x7f | (left > 0 ? 0x80 : 0)) + digits;
  }
  return digits;
}

/** Reads the items of a ziplist. */
export function ziplistItems(text: string, fail: (message: string) => never): string[] {
  const bytes = Uint8Array.from(text, (char) => char.charCodeAt(0));
  const buffer = viewOf(bytes);
  const items: string[] = [];
  if (buffer.length < 11) fail("ziplist too short");
  const end = buffer.length - 1;
  if (buffer[end] !== 0xff) fail("ziplist without end");
  let at = 10;
  while (at < end) {
    at += buffer[at]! < 254 ? 1 : 5;
    const code = buffer[at++];
    if (code === undefined) fail("damaged ziplist");
    let length = -1;
    if (code >> 6 === 0) length = code;
    else if (code >> 6 === 1) length = (code & 63) << 8 | buffer[at++]!;
    else if (code === 0x80) {
      if (at + 4 > end) fail("damaged ziplist");
      length = buffer.readUInt32BE(at);
      at += 4;
    }
    if (length >= 0) {
      if (at + length > end) fail("damaged ziplist");
      items.push(buffer.latin1Slice(at, at + length));
      at += length;
      continue;
    }
    const width = { 0xc0: 2, 0xd0: 4, 0xe0: 8, 0xf0: 3, 0xfe: 1 }[code];
    if (width !== undefined) {
      if (at + width > end) fail("damaged ziplist");
      items.push(
        width === 8 ? String(buffer.readBigInt64LE(at)) : String(buffer.readIntLE(at, width)),
      );
      at += width;
    } else if (code >= 0xf1 && code <= 0xfd) items.push(String((code & 15) - 1));
    else fail("damaged ziplist");
  }
  return items;
}

/** Reads the items of a listpack. */
export function listpackItems(text: string, fail: (message: string) => never): string[] {
  const bytes = allocate(text.length);
  writeLatin1(bytes, text);
  const items: string[] = [];
  const end = bytes.length - 1;
  if (end < 6 || bytes[end] !== 0xff || bytes.readUInt32LE(0) !== bytes.length) {
    fail("damaged listpack");
  }
  let at = 6;
  while (at < end) {
    const start = at;
    const code = bytes[at]!;
    let length = -1;
    let width = 0;
    if (code < 0x80) {
      items.push(String(code));
      at++;
    } else if (code < 0xc0) {
      length = code & 63;
      at++;
    } else if (code < 0xe0) {
      const value = (code & 31) << 8 | bytes[at + 1]!;
      items.push(String(value >= 4096 ? value - 8192 : value));
      at += 2;
    } else if (code < 0xf0) {
      length = (code & 15) << 8 | bytes[at + 1]!;
      at += 2;
    } else if (code === 0xf0) {
      if (at + 5 > end) fail("damaged listpack");
      length = bytes.readUInt32LE(at + 1);
      at += 5;
    } else {
      width = { 0xf1: 2, 0xf2: 3, 0xf3: 4, 0xf4: 8 }[code] ?? 0;
      if (width === 0 || at + 1 + width > end) fail("damaged listpack");
      items.push(
        width === 8 ? String(bytes.readBigInt64LE(at + 1)) : String(bytes.readIntLE(at + 1, width)),
      );
      at += 1 + width;
    }
    if (length >= 0) {
      if (at + length > end) fail("damaged listpack");
      items.push(bytes.latin1Slice(at, at + length));
      at += length;
    }
    at += backLengthBytes(at - start);
  }
  if (at !== end) fail("damaged listpack");
  return items;
}

/** Reads the fields and values of a zipmap. */
export function zipmapItems(text: string, fail: (message: string) => never): string[] {
  const items: string[] = [];
  let at = 1;
  const length = (): number => {
    const first = text.charCodeAt(at++);
    if (Number.isNaN(first)) fail("damaged zipmap");
    if (first < 254) return first;
    if (at + 4 > text.length) fail("damaged zipmap");
    let value = 0;
    for (let i = 3; i >= 0; i--) value = value * 256 + text.charCodeAt(at + i);
    at += 4;
    return value;
  };
  while (at < text.length && text.charCodeAt(at) !== 0xff) {
    const keyLength = length();
    items.push(text.slice(at, at + keyLength));
    at += keyLength;
    const valueLength = length();
    const free = text.charCodeAt(at++);
    if (at + valueLength > text.length) fail("damaged zipmap");
    items.push(text.slice(at, at + valueLength));
    at += valueLength + free;
  }
  if (at >= text.length) fail("zipmap without end");
  return items;
}

/** Reads the members of an intset. */
export function intsetItems(text: string, fail: (message: string) => never): string[] {
  const buffer = allocate(text.length);
  writeLatin1(buffer, text);
  if (buffer.length < 8) fail("damaged intset");
  const width = buffer.readUInt32LE(0);
  const count = buffer.readUInt32LE(4);
  if ((width !== 2 && width !== 4 && width !== 8) || buffer.length !== 8 + width * count) {
    fail("damaged intset");
  }
  const items: string[] = [];
  for (let i = 0; i < count; i++) {
    const at = 8 + i * width;
    items.push(
      width === 8
        ? String(buffer.readBigInt64LE(at))
        : String(width === 4 ? buffer.readInt32LE(at) : buffer.readInt16LE(at)),
    );
  }
  return items;
}
