/** Zstandard (RFC 8878) for runtimes that lack it: a decoder without dictionaries, and a writer that only frames. */
import { ByteWriter } from "./byte_writer.ts";

const MAGIC = 0xfd2fb528;
/** With any last four bits. */
const SKIPPABLE = 0x184d2a5;
const BLOCK_BYTES = 2 ** 17;
const [RAW, RLE, COMPRESSED] = [0, 1, 2];
const MAX_HUFFMAN_BITS = 11;

/** For each state of an FSE code: its symbol, and the next state as a base with some further bits. */
interface Fse {
  readonly log: number;
  readonly states: { symbol: number; bits: number; base: number }[];
}

const damaged = (part: string): Error => new Error(`${part} is not valid`);
const highBit = (value: number): number => 31 - Math.clz32(value);
const numbers = (text: string): number[] => text.split(" ").map(Number);

/** Reads up to 31 bits at a position, the lowest first. Those outside the bytes are 0. */
function bitsAt(bytes: Uint8Array, position: number, count: number): number {
  const [at, shift] = [position >> 3, position & 7];
  const low = bytes[at]! | bytes[at + 1]! << 8 | bytes[at + 2]! << 16 | bytes[at + 3]! << 24;
  return (low >>> shift | (shift && bytes[at + 4]! << 32 - shift)) & ~(-1 << count);
}

class Input {
  at = 0;

  constructor(readonly bytes: Uint8Array) {}

  take(count: number = this.bytes.length - this.at): Uint8Array {
    if (this.at + count > this.bytes.length) throw new Error("it is cut off");
    return this.bytes.subarray(this.at, this.at += count);
  }

  integer(byteCount: number): number {
    return this.take(byteCount).reduceRight((value, byte) => value * 256 + byte, 0);
  }
}

/** Bits that are read from the end, below a first 1. */
class Backwards {
  left: number;

  constructor(readonly bytes: Uint8Array) {
    if (!bytes.at(-1)) throw damaged("a stream's end");
    this.left = 8 * (bytes.length - 1) + highBit(bytes.at(-1)!);
  }

  read(count: number): number {
    this.left -= count;
    return bitsAt(this.bytes, this.left, count);
  }
}

/** Spreads symbols over the states by their counts, of which -1 stands for less than 1 (section 4.1.1). */
function buildFse(log: number, counts: number[]): Fse {
  const size = 1 << log;
  const symbols = new Uint8Array(size);
  let free = size;
  for (const [symbol, count] of counts.entries()) if (count < 0) symbols[--free] = symbol;
  let place = 0;
  for (const [symbol, count] of counts.entries()) {
    for (let i = 0; i < count; i++) {
      symbols[place] = symbol;
      do place = place + (size >> 1) + (size >> 3) + 3 & size - 1; while (place >= free);
    }
  }
  const next = counts.map(Math.abs);
  const states = Array.from(symbols, (symbol) => {
    const turn = next[symbol]!++;
    const bits = log - highBit(turn);
    return { symbol, bits, base: (turn << bits) - size };
  });
  return { log, states };
}

function readFse(input: Input, maxLog: number, maxSymbols: number): Fse {
  let position = 8 * input.at;
  const read = (count: number) => bitsAt(input.bytes, (position += count) - count, count);
  const log = read(4) + 5;
  if (log > maxLog) throw damaged("an FSE table");
  const counts: number[] = [];
  for (let left = 1 << log; left > 0;) {
    const width = highBit(left + 1);
    const shortValues = (2 << width) - 2 - left;
    let value = read(width);
    if (value >= shortValues && read(1)) value += (1 << width) - shortValues;
    counts.push(value - 1);
    left -= Math.abs(value - 1);
    for (let zeros = value === 1 ? 3 : 0; zeros === 3;) {
      zeros = read(2);
      counts.push(...Array(zeros).fill(0));
    }
    if (counts.length > maxSymbols) throw damaged("an FSE table");
  }
  input.take(Math.ceil(position / 8) - input.at);
  return buildFse(log, counts);
}

/** Returns, for each value of a code's longest length, its symbol times 16 plus its length (section 4.2.1). */
function readHuffman(input: Input): Uint16Array {
  const header = input.integer(1);
  const weights: number[] = [];
  if (header > 127) {
    const packed = input.take(header - 126 >> 1);
    for (let i = 0; i < header - 127; i++) weights.push(packed[i >> 1]! >> (i & 1 ? 0 : 4) & 15);
  } else {
    const own = new Input(input.take(header));
    const { log, states } = readFse(own, 6, MAX_HUFFMAN_BITS + 2);
    const stream = new Backwards(own.take());
    let pair = [states[stream.read(log)]!, states[stream.read(log)]!];
    while (stream.left >= 0 && weights.length < 256) {
      const { symbol, bits, base } = pair[0]!;
      weights.push(symbol);
      pair = [pair[1]!, states[base + stream.read(bits)]!];
    }
    weights.push(pair[0]!.symbol);
  }
  const total = weights.reduce((sum, weight) => sum + (1 << weight >> 1), 0);
  const maxBits = highBit(total) + 1;
  const rest = (1 << maxBits) - total;
  if (total === 0 || maxBits > MAX_HUFFMAN_BITS || rest & rest - 1 || weights.length > 255) {
    throw damaged("a Huffman table");
  }
  weights.push(highBit(rest) + 1);
  const table = new Uint16Array(1 << maxBits);
  for (let weight = 1, at = 0; weight <= maxBits; weight++) {
    for (const [symbol, own] of weights.entries()) {
      if (own === weight) table.fill(symbol << 4 | maxBits + 1 - weight, at, at += 1 << weight - 1);
    }
  }
  return table;
}

/** Returns a code of sequences: its predefined table, its limit, and each symbol's extra bits and first value. */
function codeOf(log: number, maxLog: number, counts: string, extraBits: number[], first: number) {
  const bases = extraBits.map((bits) => (first += 2 ** bits) - 2 ** bits);
  return { predefined: buildFse(log, numbers(counts)), maxLog, extraBits, bases };
}

/** Those of literal lengths, offsets and match lengths (section 3.1.1.3.2). Most runtimes never need them. */
let codes: ReturnType<typeof codeOf>[] | undefined;
const makeCodes = () => [
  codeOf(
    6,
    9,
    `4 3${" 2".repeat(11)} 1 1 1${" 2".repeat(9)} 3 2 1 1 1 1 1 -1 -1 -1 -1`,
    numbers(`${"0 ".repeat(16)}1 1 1 1 2 2 3 3 4 6 7 8 9 10 11 12 13 14 15 16`),
    0,
  ),
  codeOf(5, 8, `1 1 1 1 1 1 2 2 2${" 1".repeat(15)}${" -1".repeat(5)}`, [...Array(32).keys()], 1),
  codeOf(
    6,
    9,
    `1 4 3${" 2".repeat(6)}${" 1".repeat(37)}${" -1".repeat(7)}`,
    numbers(`${"0 ".repeat(32)}1 1 1 1 2 2 3 3 4 4 5 7 8 9 10 11 12 13 14 15 16`),
    3,
  ),
];

/** The state that the blocks of a frame share. */
class Frame {
  readonly #start: number;
  readonly #tables: (Fse | undefined)[] = [];
  readonly #offsets = [1, 4, 8];
  #huffman: Uint16Array | undefined;

  constructor(readonly out: ByteWriter) {
    this.#start = out.length;
  }

  #literals(input: Input): Uint8Array {
    const type = input.bytes[0]! & 3;
    const format = input.bytes[0]! >> 2 & 3;
    if (type === RAW || type === RLE) {
      const size = format & 1 ? input.integer(format === 1 ? 2 : 3) >> 4 : input.integer(1) >> 3;
      return type === RAW ? input.take(size) : new Uint8Array(size).fill(input.integer(1));
    }
    const width = [10, 10, 14, 18][format]!;
    const header = input.take((4 + 2 * width) / 8);
    const literals = new Uint8Array(bitsAt(header, 4, width));
    const own = new Input(input.take(bitsAt(header, 4 + width, width)));
    const table = this.#huffman = type === COMPRESSED ? readHuffman(own) : this.#huffman;
    if (table === undefined) throw damaged("a Huffman table");
    const maxBits = highBit(table.length);
    const sizes = format === 0 ? [] : [own.integer(2), own.integer(2), own.integer(2)];
    const share = Math.ceil(literals.length / (sizes.length + 1));
    for (const [index, size] of [...sizes, undefined].entries()) {
      const stream = new Backwards(own.take(size));
      const end = Math.min((index + 1) * share, literals.length);
      for (let at = index * share; at < end; at++) {
        const entry = table[bitsAt(stream.bytes, stream.left - maxBits, maxBits)]!;
        literals[at] = entry >> 4;
        stream.left -= entry & 15;
      }
      if (stream.left !== 0) throw damaged("a stream of literals");
    }
    return literals;
  }

  #readTables(input: Input): Fse[] {
    const modes = input.integer(1);
    return (codes ??= makeCodes()).map(({ predefined, maxLog, bases }, index) => {
      const mode = modes >> 6 - 2 * index & 3;
      let table = mode === RAW ? predefined : this.#tables[index];
      if (mode === RLE) {
        table = { log: 0, states: [{ symbol: input.integer(1), bits: 0, base: 0 }] };
      }
      if (mode === COMPRESSED) table = readFse(input, maxLog, bases.length);
      if (!table || table.states[0]!.symbol >= bases.length) throw damaged("an FSE table");
      return this.#tables[index] = table;
    });
  }

  /** Values up to 3 choose among the last offsets (section 3.1.1.5). */
  #offsetOf(value: number, literalCount: number): number {
    const offsets = this.#offsets;
    const recent = value > 3 ? 3 : value - Number(literalCount > 0);
    const offset = value > 3 ? value - 3 : recent === 3 ? offsets[0]! - 1 : offsets[recent]!;
    if (recent > 1) offsets[2] = offsets[1]!;
    if (recent > 0) offsets[1] = offsets[0]!;
    return offsets[0] = offset;
  }

  block(input: Input): void {
    const { out } = this;
    const blockEnd = out.length + BLOCK_BYTES;
    const literals = new Input(this.#literals(input));
    let count = input.integer(1);
    if (count === 255) count = input.integer(2) + 0x7f00;
    else if (count > 127) count = (count - 128 << 8) + input.integer(1);
    if (count === 0) return out.append(literals.take());
    const tables = this.#readTables(input);
    const stream = new Backwards(input.take());
    const states = tables.map(({ log, states }) => states[stream.read(log)]!);
    const valueOf = (index: number) => {
      const { symbol } = states[index]!;
      return codes![index]!.bases[symbol]! + stream.read(codes![index]!.extraBits[symbol]!);
    };
    while (count-- > 0) {
      const offsetValue = valueOf(1);
      const length = valueOf(2);
      const literalCount = valueOf(0);
      const offset = this.#offsetOf(offsetValue, literalCount);
      out.append(literals.take(literalCount));
      if (offset < 1 || offset > out.length - this.#start || out.length + length > blockEnd) {
        throw damaged("a match");
      }
      out.reserve(length);
      const { bytes, length: start } = out;
      for (let at = start; at < start + length; at++) bytes[at] = bytes[at - offset]!;
      out.length += length;
      for (const index of count > 0 ? [0, 2, 1] : []) {
        const { base, bits } = states[index]!;
        states[index] = tables[index]!.states[base + stream.read(bits)]!;
      }
    }
    if (stream.left !== 0) throw damaged("a stream of sequences");
    out.append(literals.take());
  }
}

/** Returns `undefined` once the result passes `maxBytes`. A frame's checksum is not checked: every caller has its own. */
export function zstdDecompress(bytes: Uint8Array, maxBytes: number): Uint8Array | undefined {
  const out = new ByteWriter();
  for (const input = new Input(bytes); input.at < bytes.length;) {
    const magic = input.integer(4);
    if (magic >>> 4 === SKIPPABLE) {
      input.take(input.integer(4));
      continue;
    }
    const flags = input.integer(1);
    const isSingleSegment = flags >> 5 & 1;
    input.take(1 - isSingleSegment);
    if (magic !== MAGIC || input.integer([0, 1, 2, 4][flags & 3]!) !== 0) throw damaged("a frame");
    input.take([isSingleSegment, 2, 4, 8][flags >> 6]);
    const frame = new Frame(out);
    for (let header = 0; !(header & 1);) {
      header = input.integer(3);
      const [type, size] = [header >> 1 & 3, header >> 3];
      if (size > BLOCK_BYTES || type > COMPRESSED) throw damaged("a block");
      if (type === RAW) out.append(input.take(size));
      else if (type === RLE) out.append(new Uint8Array(size).fill(input.integer(1)));
      else frame.block(new Input(input.take(size)));
      if (out.length > maxBytes) return undefined;
    }
    input.take(flags & 4);
  }
  return out.view();
}

/** Makes a frame of blocks that are not compressed, which any decoder reads. */
export function zstdStore(bytes: Uint8Array): Uint8Array {
  const out = new ByteWriter(bytes.length + 64);
  out.fixed32(MAGIC);
  // No flags, and a window of one block.
  out.u16(highBit(BLOCK_BYTES) - 10 << 3);
  for (let at = 0; at === 0 || at < bytes.length; at += BLOCK_BYTES) {
    const block = bytes.subarray(at, at + BLOCK_BYTES);
    const header = block.length << 3 | Number(at + BLOCK_BYTES >= bytes.length);
    out.append(Uint8Array.of(header, header >> 8, header >> 16));
    out.append(block);
  }
  return out.view();
}
