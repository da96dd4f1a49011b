/**
 * Inflate (RFC 1950, RFC 1951) into a buffer of known size. Git says how long an object is, so
 * output never grows beyond what was announced, and the end of the stream inside a pack is exact.
 * For the small objects that packs are full of this is several times cheaper than a call into
 * zlib; long ones go to zlib.
 *
 * @module
 */
import { corrupt, type GitError } from "../errors.ts";
import { zlib } from "../system/builtins.ts";

export const LENGTH_BASE: Uint16Array = new Uint16Array([
  3,
  4,
  5,
  6,
  7,
  8,
  9,
  10,
  11,
  13,
  15,
  17,
  19,
  23,
  27,
  31,
  35,
  43,
  51,
  59,
  67,
  83,
  99,
  115,
  131,
  163,
  195,
  227,
  258,
  0,
  0,
]);
export const LENGTH_EXTRA: Uint8Array = new Uint8Array([
  0,
  0,
  0,
  0,
  0,
  0,
  0,
  0,
  1,
  1,
  1,
  1,
  2,
  2,
  2,
  2,
  3,
  3,
  3,
  3,
  4,
  4,
  4,
  4,
  5,
  5,
  5,
  5,
  0,
  0,
  0,
]);
export const DISTANCE_BASE: Uint16Array = new Uint16Array([
  1,
  2,
  3,
  4,
  5,
  7,
  9,
  13,
  17,
  25,
  33,
  49,
  65,
  97,
  129,
  193,
  257,
  385,
  513,
  769,
  1025,
  1537,
  2049,
  3073,
  4097,
  6145,
  8193,
  12289,
  16385,
  24577,
  0,
  0,
]);
export const DISTANCE_EXTRA: Uint8Array = new Uint8Array([
  0,
  0,
  0,
  0,
  1,
  1,
  2,
  2,
  3,
  3,
  4,
  4,
  5,
  5,
  6,
  6,
  7,
  7,
  8,
  8,
  9,
  9,
  10,
  10,
  11,
  11,
  12,
  12,
  13,
  13,
  0,
  0,
]);
const ORDER: Uint8Array = new Uint8Array([
  16,
  17,
  18,
  0,
  8,
  7,
  9,
  6,
  10,
  5,
  11,
  4,
  12,
  3,
  13,
  2,
  14,
  1,
  15,
]);

const MAX_CODE_BITS = 15;

/** Each byte with its bits in the opposite order. */
const MIRRORED = new Uint8Array(256);
for (let byte = 1; byte < 256; byte++) MIRRORED[byte] = MIRRORED[byte >> 1]! >> 1 | byte << 7;

/** The entries of the code that is being built. Most symbols have none. */
const entries = new Uint16Array(288);

/**
 * How code lengths cover the strings of bits. RFC 1951, section 3.2.7, allows one gap: a `trivial`
 * code has no symbol, or a single one of one bit.
 */
type Coverage = "complete" | "trivial" | "invalid";

/**
 * A canonical Huffman code (RFC 1951, section 3.2.2). An entry is `symbol << 4 | length`. Short
 * codes are in a table; longer ones that share a slot of the table form a list.
 */
export class Huffman {
  /** Entries by the next bits of the input; 0 where a code is longer, or there is none. */
  readonly fast: Uint16Array;
  /** The bits that index the table. Small objects have short codes, and fill only a part of it. */
  mask = 0;
  readonly #bits: number;
  /** The first entry of each slot's list, and by symbol the entry that follows. 0 ends a list. */
  readonly #heads: Uint16Array;
  readonly #tails: Uint16Array;
  /** The long codes by symbol, in the order in which their bits arrive. */
  readonly #patterns: Uint16Array;
  /** By length, where the next code lies among the strings of 15 bits. */
  readonly #places = new Int32Array(MAX_CODE_BITS + 1);

  constructor(size: number, bits: number) {
    this.fast = new Uint16Array(1 << bits);
    this.#bits = bits;
    this.#heads = new Uint16Array(1 << bits);
    this.#tails = new Uint16Array(size);
    this.#patterns = new Uint16Array(size);
  }

  /** Takes the code lengths of `count` symbols. */
  build(lengths: Uint8Array, from: number, count: number): Coverage {
    // A code of n bits begins 2 ** (15 - n) strings of 15 bits, and shorter codes come first.
    const all = 1 << MAX_CODE_BITS;
    const places = this.#places.fill(0);
    let used = 0;
    for (let symbol = 0; symbol < count; symbol++) {
      const length = lengths[from + symbol]!;
      if (length === 0) continue;
      places[length]! += all >> length;
      entries[used++] = symbol << 4 | length;
    }
    const coveredByOneBit = places[1]!;
    let covered = 0;
    let longest = 1;
    for (let length = 1; length <= MAX_CODE_BITS; length++) {
      const share = places[length]!;
      places[length] = covered;
      covered += share;
      if (share > 0) longest = length;
    }
    if (covered > all) return "invalid";

    // A complete code that fits the table overwrites every slot.
    this.mask = (1 << Math.min(longest, this.#bits)) - 1;
    if (covered < all || longest > this.#bits) {
      this.fast.fill(0);
      this.#heads.fill(0);
    }
    this.#enterCodes(used);
    if (covered === all) return "complete";
    return covered === coveredByOneBit ? "trivial" : "invalid";
  }

  #enterCodes(used: number): void {
    const { fast, mask } = this;
    const places = this.#places;
    const bits = this.#bits;

    for (let at = 0; at < used; at++) {
      const entry = entries[at]!;
      const length = entry & 15;
      const place = places[length]!;
      places[length] = place + (1 << MAX_CODE_BITS - length);
      const pattern = MIRRORED[place >> 7]! | MIRRORED[place << 1 & 0xff]! << 8;
      if (length <= bits) {
        for (let slot = pattern; slot <= mask; slot += 1 << length) fast[slot] = entry;
      } else {
        this.#patterns[entry >> 4] = pattern;
        this.#tails[entry >> 4] = this.#heads[pattern & mask]!;
        this.#heads[pattern & mask] = entry;
      }
    }
  }

  /** Returns the entry of a code that is too long for the table, or 0. Needs 15 bits of input. */
  long(upcoming: number): number {
    let entry = this.#heads[upcoming & this.mask]!;
    while (entry !== 0 && (upcoming & (1 << (entry & 15)) - 1) !== this.#patterns[entry >> 4]) {
      entry = this.#tails[entry >> 4]!;
    }
    return entry;
  }
}

export const fixedLiterals: Huffman = new Huffman(288, 9);
export const fixedDistances: Huffman = new Huffman(32, 7);
{
  const lengths = new Uint8Array(288);
  lengths.fill(8, 0, 144);
  lengths.fill(9, 144, 256);
  lengths.fill(7, 256, 280);
  lengths.fill(8, 280, 288);
  fixedLiterals.build(lengths, 0, 288);
  fixedDistances.build(new Uint8Array(30).fill(5), 0, 30);
}

/** The messages that both inflaters share. */
export const DAMAGE = {
  blockType: "a block has the reserved type 3",
  checksum: "the Adler-32 checksum does not match",
  codes: "a block does not describe usable Huffman codes",
  header: "the data does not begin as a zlib stream",
  reach: "the distance of a match leads before the output",
} as const;

/** A source of fields and codes of up to 7 bits. */
interface BitSource {
  bits(count: number): number;
  symbol(code: Huffman): number;
}

/** Reads bytes in memory at an offset in bits from an origin. */
class BitCursor implements BitSource {
  offset: number;
  readonly #data: Uint8Array;
  readonly #origin: number;

  constructor(data: Uint8Array, origin: number, offset: number) {
    this.#data = data;
    this.#origin = origin;
    this.offset = offset;
  }

  bits(count: number): number {
    const value = this.#peek() & ((1 << count) - 1);
    this.offset += count;
    return value;
  }

  symbol(code: Huffman): number {
    const entry = code.fast[this.#peek() & code.mask]!;
    this.offset += entry & 15;
    return entry >> 4;
  }

  #peek(): number {
    const at = this.#origin + (this.offset >> 3);
    return (this.#data[at]! | this.#data[at + 1]! << 8) >> (this.offset & 7);
  }
}

/** Each symbol of the code length alphabet is a run: its least size, and the bits that add to it. */
const RUN_LEAST = Uint8Array.of(...Array(16).fill(1), 3, 3, 11);
const RUN_BITS = Uint8Array.of(...Array(16).fill(0), 2, 3, 7);
const COPY_PREVIOUS = 16;
/** The value of a run that copies a length where there is none. */
const NO_LENGTH = 0xff;
const END_OF_BLOCK = 256;
const MAX_LITERAL_CODES = 286;
const MAX_DISTANCE_CODES = 30;

/** The two codes that a dynamic block begins with (RFC 1951, section 3.2.7). */
export class DynamicCodes {
  readonly literals: Huffman;
  readonly distances: Huffman;
  readonly #runCode = new Huffman(ORDER.length, 7);
  /** Has room for the largest counts that a header can state, and a run beyond them. */
  readonly #lengths = new Uint8Array(512);

  constructor(tableBits: number) {
    this.literals = new Huffman(288, tableBits);
    this.distances = new Huffman(32, tableBits - 2);
  }

  /** Reads a description whatever it says, and then returns whether its codes are usable. */
  read(input: BitSource): boolean {
    const lengths = this.#lengths;
    const literalCount = 257 + input.bits(5);
    const distanceCount = 1 + input.bits(5);
    const total = literalCount + distanceCount;

    const isWhole = this.#expandRuns(input, total) === total && lengths[0] !== NO_LENGTH;
    return isWhole &&
      this.distances.build(lengths, literalCount, distanceCount) !== "invalid" &&
      distanceCount <= MAX_DISTANCE_CODES &&
      this.literals.build(lengths, 0, literalCount) !== "invalid" &&
      literalCount <= MAX_LITERAL_CODES && lengths[END_OF_BLOCK] !== 0;
  }

  /** Expands runs until there are at least `wanted` lengths, and returns their number. */
  #expandRuns(input: BitSource, wanted: number): number {
    const lengths = this.#lengths;
    const code = this.#runCode;
    const stated = 4 + input.bits(4);
    for (let rank = 0; rank < ORDER.length; rank++) {
      lengths[ORDER[rank]!] = rank < stated ? input.bits(3) : 0;
    }
    if (code.build(lengths, 0, ORDER.length) !== "complete") return 0;

    // Most symbols have no code, so runs of zeros are only stepped over.
    lengths.fill(0);
    let count = 0;
    let value = NO_LENGTH;
    while (count < wanted) {
      const run = input.symbol(code);
      const end = count + RUN_LEAST[run]! + (run < COPY_PREVIOUS ? 0 : input.bits(RUN_BITS[run]!));
      if (run !== COPY_PREVIOUS) value = run < COPY_PREVIOUS ? run : 0;
      if (value === 0) count = end;
      while (count < end) lengths[count++] = value;
    }
    return count;
  }
}

const dynamicCodes = new DynamicCodes(9);

/** Thrown (as a `GitError`) when the input ended before the stream did. */
export const TRUNCATED = "deflate stream is truncated";

export function bad(what: string): GitError {
  return corrupt(`inflate: ${what}`);
}

/**
 * The decoder takes bits two bytes at a time and may look this far behind the end of its input;
 * what it finds there is never used.
 */
const MARGIN = 8;
const SCRATCH = 1 << 16;
let scratch: Uint8Array | undefined;

/** Above this size (bytes) a call into zlib is cheaper than decoding here. */
const LONG = 2048;
const reused = new Uint8Array(LONG);

/**
 * Inflates the zlib stream at `data[start..end)` into `out`.
 *
 * With `partial` it stops once `out` is full and checks nothing after that. Otherwise the stream
 * must produce exactly `out.length` bytes, and its checksum must agree.
 *
 * Returns the position after the stream. Throws `GitError` ("corrupt").
 */
export function inflateInto(
  data: Uint8Array,
  start: number,
  end: number,
  out: Uint8Array,
  partial = false,
): number {
  if (!partial && out.length > LONG && longFailures < MAX_LONG_FAILURES) {
    return inflateLong(data, start, end, out);
  }
  const length = end - start;
  if (end + MARGIN <= data.length || length > SCRATCH) {
    return decode(data, start, end, out, partial);
  }
  scratch ??= new Uint8Array(SCRATCH + MARGIN);
  scratch.set(data.subarray(start, end));
  return decode(scratch, 0, length, out, partial) + start;
}

// One function with all state in local variables: spread over several, or kept in an object, it
// takes about three times as long.
function decode(
  data: Uint8Array,
  start: number,
  end: number,
  out: Uint8Array,
  partial: boolean,
): number {
  const size = out.length;
  if (end - start < 2) throw corrupt(TRUNCATED);
  const method = data[start]!, flags = data[start + 1]!;
  if ((method & 15) !== 8 || ((method << 8) | flags) % 31 !== 0 || (flags & 32)) {
    throw bad(DAMAGE.header);
  }
  let position = start + 2;
  let upcoming = 0, bitCount = 0;
  let at = 0;
  let problem = "";
  let last = 0;
  stream:
  while (last === 0) {
    if (position - (bitCount >> 3) >= end) throw corrupt(TRUNCATED);
    if (bitCount < 16) {
      upcoming |= (data[position]! | (data[position + 1]! << 8)) << bitCount;
      position += 2;
      bitCount += 16;
    }
    last = upcoming & 1;
    const type = (upcoming >>> 1) & 3;
    upcoming >>>= 3;
    bitCount -= 3;
    if (type === 0) {
      position -= bitCount >> 3;
      upcoming = bitCount = 0;
      if (position + 4 > end) throw corrupt(TRUNCATED);
      let length = data[position]! | (data[position + 1]! << 8);
      if (length !== (~(data[position + 2]! | (data[position + 3]! << 8)) & 0xffff)) {
        throw bad("stored block length");
      }
      position += 4;
      if (at + length > size) {
        if (!partial) throw bad("more data than announced");
        length = size - at;
      }
      if (position + length > end) throw corrupt(TRUNCATED);
      out.set(data.subarray(position, position + length), at);
      at += length;
      position += length;
      if (partial && at === size) return position;
      continue;
    }
    let literals = fixedLiterals, distances = fixedDistances;
    if (type === 3) {
      problem = DAMAGE.blockType;
      break;
    }
    if (type === 2) {
      ({ literals, distances } = dynamicCodes);
      const cursor = new BitCursor(data, position, -bitCount);
      const isUsable = dynamicCodes.read(cursor);
      position += (cursor.offset + 7) >> 3;
      bitCount = -cursor.offset & 7;
      upcoming = data[position - 1]! >> (8 - bitCount);
      if (!isUsable) {
        problem = DAMAGE.codes;
        break;
      }
    }
    const literalTable = literals.fast, literalMask = literals.mask;
    const distanceTable = distances.fast, distanceMask = distances.mask;
    for (;;) {
      if (bitCount < 16) {
        upcoming |= (data[position]! | (data[position + 1]! << 8)) << bitCount;
        position += 2;
        bitCount += 16;
      }
      let entry = literalTable[upcoming & literalMask]!;
      if (entry === 0) {
        entry = literals.long(upcoming);
        if (entry === 0) {
          problem = "invalid code";
          break stream;
        }
      }
      upcoming >>>= entry & 15;
      bitCount -= entry & 15;
      const symbol = entry >> 4;
      if (symbol < 256) {
        if (at >= size) {
          if (partial) return position;
          problem = "more data than announced";
          break stream;
        }
        out[at++] = symbol;
        continue;
      }
      if (symbol === 256) {
        if (partial && at === size) return position;
        break;
      }
      if (bitCount < 16) {
        upcoming |= (data[position]! | (data[position + 1]! << 8)) << bitCount;
        position += 2;
        bitCount += 16;
      }
      const extra = LENGTH_EXTRA[symbol - 257]!;
      let length = LENGTH_BASE[symbol - 257]! + (upcoming & ((1 << extra) - 1));
      upcoming >>>= extra;
      bitCount -= extra;
      if (bitCount < 16) {
        upcoming |= (data[position]! | (data[position + 1]! << 8)) << bitCount;
        position += 2;
        bitCount += 16;
      }
      entry = distanceTable[upcoming & distanceMask]!;
      if (entry === 0) {
        entry = distances.long(upcoming);
        if (entry === 0) {
          problem = "invalid code";
          break stream;
        }
      }
      upcoming >>>= entry & 15;
      bitCount -= entry & 15;
      if (bitCount < 16) {
        upcoming |= (data[position]! | (data[position + 1]! << 8)) << bitCount;
        position += 2;
        bitCount += 16;
      }
      const code = entry >> 4;
      const more = DISTANCE_EXTRA[code]!;
      const distance = DISTANCE_BASE[code]! + (upcoming & ((1 << more) - 1));
      upcoming >>>= more;
      bitCount -= more;
      if (symbol > 285 || code > 29 || distance > at) {
        problem = symbol > 285 ? "invalid length" : code > 29 ? "invalid distance" : DAMAGE.reach;
        break stream;
      }
      if (at + length > size) {
        if (!partial) {
          problem = "more data than announced";
          break stream;
        }
        length = size - at;
      }
      if (distance >= length && length > 48) {
        out.copyWithin(at, at - distance, at - distance + length);
        at += length;
      } else {
        const stop = at + length;
        for (let from = at - distance; at < stop;) out[at++] = out[from++]!;
      }
      if (partial && at === size) return position;
    }
  }
  position -= bitCount >> 3;
  // Anything decoded from bytes past the end is meaningless.
  if (position > end) throw corrupt(TRUNCATED);
  if (problem !== "") throw bad(problem);
  if (at !== size) {
    if (partial) throw corrupt(TRUNCATED);
    throw bad("less data than announced");
  }
  if (position + 4 > end) throw corrupt(TRUNCATED);
  let a = 1, b = 0;
  for (let i = 0; i < size;) {
    const stop = Math.min(size, i + 3800);
    for (; i < stop; i++) {
      a += out[i]!;
      b += a;
    }
    a %= 65521;
    b %= 65521;
  }
  if (
    data[position] !== b >> 8 || data[position + 1] !== (b & 255) ||
    data[position + 2] !== a >> 8 ||
    data[position + 3] !== (a & 255)
  ) throw bad(DAMAGE.checksum);
  return position + 4;
}

/** Where {@linkcode inflate} stopped. */
export const inflated = { end: 0 };

/**
 * Inflates the zlib stream at `data[start..end)` that makes exactly `size` bytes; where it stopped is
 * in {@linkcode inflated}. A `transient` result is valid until the next call. Throws `GitError` ("corrupt").
 */
export function inflate(
  data: Uint8Array,
  start: number,
  end: number,
  size: number,
  transient = false,
): Uint8Array {
  if (size <= LONG || longFailures >= MAX_LONG_FAILURES) {
    const out = transient && size <= LONG ? reused.subarray(0, size) : new Uint8Array(size);
    inflated.end = inflateInto(data, start, end, out);
    return out;
  }
  const buffer = callZlib(data, start, end, size);
  // Short ones come out of a pool, of which they would keep the whole.
  return buffer.buffer.byteLength > size + 64
    ? new Uint8Array(buffer)
    : new Uint8Array(buffer.buffer, buffer.byteOffset, size);
}

/**
 * A failed call of zlib holds its buffers (up to 1 MiB) until the event loop turns, which a walk over
 * many damaged objects does not let it do: after this many the decoder above does all the work.
 */
const MAX_LONG_FAILURES = 32;
let longFailures = 0;

interface InflateInfo {
  buffer: Uint8Array;
  engine: { bytesWritten: number };
}

function callZlib(data: Uint8Array, start: number, end: number, size: number): Uint8Array {
  let result: InflateInfo;
  try {
    result = zlib().inflateSync(data.subarray(start, end), {
      info: true,
      maxOutputLength: size + 1,
      chunkSize: Math.min(size + 1, 1 << 20),
    }) as unknown as InflateInfo;
  } catch (error) {
    longFailures++;
    const code = (error as { code?: string }).code;
    if (code === "Z_BUF_ERROR") throw corrupt(TRUNCATED);
    if (code === "ERR_BUFFER_TOO_LARGE") throw bad("more data than announced");
    throw bad(error instanceof Error ? error.message : "damaged stream");
  }
  if (result.buffer.length !== size) {
    throw bad(`${result.buffer.length < size ? "less" : "more"} data than announced`);
  }
  inflated.end = start + result.engine.bytesWritten;
  return result.buffer;
}

function inflateLong(data: Uint8Array, start: number, end: number, out: Uint8Array): number {
  out.set(callZlib(data, start, end, out.length));
  return inflated.end;
}
