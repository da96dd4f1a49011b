/**
 * Zstandard (RFC 8878) for runtimes that lack it: a decoder without dictionaries, and a writer that
 * only frames. Section numbers are the RFC's.
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";

const MAGIC = 0xfd2fb528;
/** The magic number of a skippable frame, without its last four bits, which may be any. */
const SKIPPABLE_MAGIC = 0x184d2a5;
const MAX_BLOCK_BYTES = 2 ** 17;
const MIN_WINDOW_LOG = 10;
const CHECKSUM_BYTES = 4;

// The types of a block and of a literals section, and the modes of a sequence's table.
const RAW = 0;
const RLE = 1;
const COMPRESSED = 2;
/** For a sequence's table, this takes the place of `RAW`. */
const PREDEFINED = 0;

const MIN_FSE_LOG = 5;
const MAX_HUFFMAN_BITS = 11;
const MAX_WEIGHTS = 255;
const MAX_WEIGHTS_LOG = 6;

/** A state of an FSE table: its symbol, and the next state as a base plus some further bits. */
interface FseState {
  readonly symbol: number;
  readonly bits: number;
  readonly base: number;
}

interface FseTable {
  /** The table has `2 ** log` states. */
  readonly log: number;
  readonly states: readonly FseState[];
}

function damaged(part: string): Error {
  return new Error(`${part} is not valid`);
}

function highBit(value: number): number {
  return 31 - Math.clz32(value);
}

/** Reads up to 31 bits at a position, the lowest first. Those outside the bytes are 0. */
function bitsAt(bytes: Uint8Array, position: number, count: number): number {
  const at = position >> 3;
  const shift = position & 7;
  const word = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
  const overflow = shift === 0 ? 0 : bytes[at + 4]! << (32 - shift);
  const mask = ~(-1 << count);
  return ((word >>> shift) | overflow) & mask;
}

/** Bytes that are read from the start. */
class Input {
  at = 0;

  constructor(readonly bytes: Uint8Array) {}

  /** Takes some bytes, by default all that are left. */
  take(count: number = this.bytes.length - this.at): Uint8Array {
    const start = this.at;
    if (start + count > this.bytes.length) throw new Error("it is cut off");
    this.at += count;
    return this.bytes.subarray(start, this.at);
  }

  /** Takes an unsigned little-endian integer. */
  integer(byteCount: number): number {
    return this.take(byteCount).reduceRight((value, byte) => value * 256 + byte, 0);
  }
}

/** Bits that are read from the end. The highest 1 of the last byte marks where they begin. */
class BackwardBits {
  /** Negative once more bits were read than there are. */
  bitsLeft: number;

  constructor(readonly bytes: Uint8Array) {
    const lastByte = bytes.at(-1);
    if (!lastByte) throw damaged("a stream's end");
    this.bitsLeft = 8 * (bytes.length - 1) + highBit(lastByte);
  }

  peek(count: number): number {
    return bitsAt(this.bytes, this.bitsLeft - count, count);
  }

  read(count: number): number {
    const value = this.peek(count);
    this.bitsLeft -= count;
    return value;
  }
}

function firstState(table: FseTable, stream: BackwardBits): FseState {
  return table.states[stream.read(table.log)]!;
}

function nextState(table: FseTable, state: FseState, stream: BackwardBits): FseState {
  return table.states[state.base + stream.read(state.bits)]!;
}

/** Builds a table from each symbol's count, of which -1 stands for less than 1 (section 4.1.1). */
function buildFseTable(log: number, counts: readonly number[]): FseTable {
  const size = 1 << log;
  const symbols = new Uint8Array(size);

  // The rarest symbols get one state each, from the end.
  let freeStates = size;
  for (const [symbol, count] of counts.entries()) {
    if (count < 0) symbols[--freeStates] = symbol;
  }

  // The others are scattered over the rest. The step is odd, so it reaches every state.
  const step = (size >> 1) + (size >> 3) + 3;
  let position = 0;
  for (const [symbol, count] of counts.entries()) {
    for (let i = 0; i < count; i++) {
      symbols[position] = symbol;
      do {
        position = (position + step) % size;
      } while (position >= freeStates);
    }
  }

  // The states of a symbol are numbered from its count on, and divide the table between them.
  const nextNumbers = counts.map(Math.abs);
  const states = Array.from(symbols, (symbol) => {
    const number = nextNumbers[symbol]!++;
    const bits = log - highBit(number);
    return { symbol, bits, base: (number << bits) - size };
  });
  return { log, states };
}

/** Reads the description of a table (section 4.1.1). */
function readFseTable(input: Input, maxLog: number, maxSymbols: number): FseTable {
  let position = 8 * input.at;
  const read = (count: number): number => {
    const value = bitsAt(input.bytes, position, count);
    position += count;
    return value;
  };

  const log = read(4) + MIN_FSE_LOG;
  if (log > maxLog) throw damaged("an FSE table");

  const counts: number[] = [];
  let statesLeft = 1 << log;
  while (statesLeft > 0) {
    // A value is at most `statesLeft + 1`. The smallest ones take one bit less than the others.
    const width = highBit(statesLeft + 1);
    const shortValues = (2 << width) - 2 - statesLeft;
    let value = read(width);
    if (value >= shortValues && read(1) === 1) value += (1 << width) - shortValues;

    const count = value - 1;
    counts.push(count);
    statesLeft -= Math.abs(count);

    // After a 0 comes the number of further zeros, in pairs of bits that go on while they are 3.
    if (count === 0) {
      let zeros: number;
      do {
        zeros = read(2);
        for (let i = 0; i < zeros; i++) counts.push(0);
      } while (zeros === 3);
    }
    if (counts.length > maxSymbols) throw damaged("an FSE table");
  }

  input.take(Math.ceil(position / 8) - input.at);
  return buildFseTable(log, counts);
}

/** Reads weights of four bits each, the high half of a byte first (section 4.2.1.1). */
function readPlainWeights(input: Input, count: number): number[] {
  const packed = input.take(Math.ceil(count / 2));
  return Array.from({ length: count }, (_, i) => {
    const byte = packed[i >> 1]!;
    return i % 2 === 0 ? byte >> 4 : byte & 0xf;
  });
}

/** Reads weights from two FSE states that take turns until the stream ends (section 4.2.1.2). */
function readCompressedWeights(input: Input): number[] {
  const table = readFseTable(input, MAX_WEIGHTS_LOG, MAX_HUFFMAN_BITS + 2);
  const stream = new BackwardBits(input.take());
  let current = firstState(table, stream);
  let waiting = firstState(table, stream);

  const weights: number[] = [];
  while (stream.bitsLeft >= 0 && weights.length <= MAX_WEIGHTS) {
    weights.push(current.symbol);
    [current, waiting] = [waiting, nextState(table, current, stream)];
  }
  weights.push(current.symbol);
  return weights;
}

/**
 * Reads a Huffman tree (section 4.2.1) as a table. Its index is the next bits of a stream, as many
 * as the longest code has. An entry is the symbol times 16, plus the length of its code.
 */
function readHuffmanTable(input: Input): Uint16Array {
  const header = input.integer(1);
  const weights = header > 127
    ? readPlainWeights(input, header - 127)
    : readCompressedWeights(new Input(input.take(header)));

  // The last symbol's weight is not stored: it fills the table up to a power of two.
  const entriesOf = (weight: number) => weight === 0 ? 0 : 1 << (weight - 1);
  const total = weights.reduce((sum, weight) => sum + entriesOf(weight), 0);
  const maxBits = highBit(total) + 1;
  const rest = (1 << maxBits) - total;
  const isPowerOfTwo = (rest & (rest - 1)) === 0;
  if (total === 0 || maxBits > MAX_HUFFMAN_BITS || !isPowerOfTwo || weights.length > MAX_WEIGHTS) {
    throw damaged("a Huffman table");
  }
  weights.push(highBit(rest) + 1);

  const table = new Uint16Array(1 << maxBits);
  let start = 0;
  for (let weight = 1; weight <= maxBits; weight++) {
    const codeBits = maxBits + 1 - weight;
    for (const [symbol, symbolWeight] of weights.entries()) {
      if (symbolWeight !== weight) continue;
      const end = start + entriesOf(weight);
      table.fill((symbol << 4) | codeBits, start, end);
      start = end;
    }
  }
  return table;
}

/** Fills `literals` from one Huffman-coded stream, which must hold just as many (section 4.2.2). */
function decodeLiterals(table: Uint16Array, bytes: Uint8Array, literals: Uint8Array): void {
  const stream = new BackwardBits(bytes);
  const maxBits = highBit(table.length);
  for (let at = 0; at < literals.length; at++) {
    const entry = table[stream.peek(maxBits)]!;
    literals[at] = entry >> 4;
    stream.bitsLeft -= entry & 0xf;
  }
  if (stream.bitsLeft !== 0) throw damaged("a stream of literals");
}

/** The code of one of a sequence's three numbers (sections 3.1.1.3.2.1.1 and 3.1.1.3.2.2). */
interface CodeDefinition {
  readonly maxLog: number;
  readonly predefinedLog: number;
  readonly predefinedCounts: readonly number[];
  /** The value of symbol 0. Each further symbol begins where the one before ends. */
  readonly firstValue: number;
  /** For each symbol, the number of bits that are added to its first value. */
  readonly extraBits: readonly number[];
}

// deno-fmt-ignore
const LITERAL_LENGTH_CODE: CodeDefinition = {
  maxLog: 9,
  predefinedLog: 6,
  predefinedCounts: [
    4, 3, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 1, 1, 1,
    2, 2, 2, 2, 2, 2, 2, 2, 2, 3, 2, 1, 1, 1, 1, 1,
    -1, -1, -1, -1,
  ],
  firstValue: 0,
  extraBits: [
    0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
    1, 1, 1, 1, 2, 2, 3, 3, 4, 6, 7, 8, 9, 10, 11, 12,
    13, 14, 15, 16,
  ],
};

// deno-fmt-ignore
const OFFSET_CODE: CodeDefinition = {
  maxLog: 8,
  predefinedLog: 5,
  predefinedCounts: [
    1, 1, 1, 1, 1, 1, 2, 2, 2, 1, 1, 1, 1, 1, 1, 1,
    1, 1, 1, 1, 1, 1, 1, 1, -1, -1, -1, -1, -1,
  ],
  firstValue: 1,
  extraBits: [
    0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15,
    16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31,
  ],
};

// deno-fmt-ignore
const MATCH_LENGTH_CODE: CodeDefinition = {
  maxLog: 9,
  predefinedLog: 6,
  predefinedCounts: [
    1, 4, 3, 2, 2, 2, 2, 2, 2, 1, 1, 1, 1, 1, 1, 1,
    1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1,
    1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, -1, -1,
    -1, -1, -1, -1, -1,
  ],
  firstValue: 3,
  extraBits: [
    0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
    0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
    1, 1, 1, 1, 2, 2, 3, 3, 4, 4, 5, 7, 8, 9, 10, 11,
    12, 13, 14, 15, 16,
  ],
};

/** A code with the tables that follow from its definition. */
interface Code extends CodeDefinition {
  readonly predefined: FseTable;
  /** The first value of each symbol. */
  readonly bases: readonly number[];
}

/** Built on first use, since most runtimes never need them. */
const codes = new Map<CodeDefinition, Code>();

function buildCode(definition: CodeDefinition): Code {
  const bases: number[] = [];
  let base = definition.firstValue;
  for (const bits of definition.extraBits) {
    bases.push(base);
    base += 2 ** bits;
  }

  const predefined = buildFseTable(definition.predefinedLog, definition.predefinedCounts);
  return { ...definition, predefined, bases };
}

/** Decodes one of the three numbers of each sequence in a frame. */
class SequenceField {
  readonly #code: Code;
  #table: FseTable | undefined;
  #state: FseState | undefined;

  constructor(definition: CodeDefinition) {
    this.#code = getOrInsert(codes, definition, () => buildCode(definition));
  }

  /** Chooses the table for a block. The fourth mode keeps that of the block before. */
  readTable(input: Input, mode: number): void {
    const { predefined, maxLog, bases } = this.#code;
    if (mode === PREDEFINED) {
      this.#table = predefined;
    } else if (mode === RLE) {
      this.#table = { log: 0, states: [{ symbol: input.integer(1), bits: 0, base: 0 }] };
    } else if (mode === COMPRESSED) {
      this.#table = readFseTable(input, maxLog, bases.length);
    }

    if (this.#table === undefined || this.#table.states[0]!.symbol >= bases.length) {
      throw damaged("an FSE table");
    }
  }

  start(stream: BackwardBits): void {
    this.#state = firstState(this.#table!, stream);
  }

  readValue(stream: BackwardBits): number {
    const { symbol } = this.#state!;
    return this.#code.bases[symbol]! + stream.read(this.#code.extraBits[symbol]!);
  }

  advance(stream: BackwardBits): void {
    this.#state = nextState(this.#table!, this.#state!, stream);
  }
}

/** Reads a number of one to three bytes (section 3.1.1.3.2.1). */
function readSequenceCount(input: Input): number {
  const first = input.integer(1);
  if (first < 128) return first;
  if (first < 255) return ((first - 128) << 8) + input.integer(1);
  return input.integer(2) + 0x7f00;
}

/** Decodes the compressed blocks of a frame, which share tables and recent offsets. */
class BlockDecoder {
  readonly #out: ByteWriter;
  readonly #frameStart: number;
  readonly #literalLengths = new SequenceField(LITERAL_LENGTH_CODE);
  readonly #offsets = new SequenceField(OFFSET_CODE);
  readonly #matchLengths = new SequenceField(MATCH_LENGTH_CODE);
  readonly #recentOffsets: [number, number, number] = [1, 4, 8];
  #huffmanTable: Uint16Array | undefined;

  constructor(out: ByteWriter) {
    this.#out = out;
    this.#frameStart = out.length;
  }

  decode(block: Input): void {
    const maxEnd = this.#out.length + MAX_BLOCK_BYTES;
    const literals = new Input(this.#readLiterals(block));

    const count = readSequenceCount(block);
    if (count > 0) {
      const modes = block.integer(1);
      this.#literalLengths.readTable(block, modes >> 6);
      this.#offsets.readTable(block, (modes >> 4) & 3);
      this.#matchLengths.readTable(block, (modes >> 2) & 3);
      this.#runSequences(new BackwardBits(block.take()), count, literals, maxEnd);
    }

    this.#out.append(literals.take());
  }

  /** Reads a literals section (section 3.1.1.3.1). Its header starts with two fields of two bits. */
  #readLiterals(block: Input): Uint8Array {
    const type = block.bytes[0]! & 3;
    const sizeFormat = (block.bytes[0]! >> 2) & 3;
    if (type !== RAW && type !== RLE) return this.#readHuffmanLiterals(block, type, sizeFormat);

    // In a header of one byte, the size takes over the format's second bit.
    const headerBytes = [1, 2, 1, 3][sizeFormat]!;
    const size = block.integer(headerBytes) >> (headerBytes === 1 ? 3 : 4);
    return type === RAW ? block.take(size) : new Uint8Array(size).fill(block.integer(1));
  }

  #readHuffmanLiterals(block: Input, type: number, sizeFormat: number): Uint8Array {
    const sizeBits = [10, 10, 14, 18][sizeFormat]!;
    const header = block.take((4 + 2 * sizeBits) / 8);
    const literals = new Uint8Array(bitsAt(header, 4, sizeBits));
    const section = new Input(block.take(bitsAt(header, 4 + sizeBits, sizeBits)));

    // The fourth type keeps the table of the block before.
    if (type === COMPRESSED) this.#huffmanTable = readHuffmanTable(section);
    const table = this.#huffmanTable;
    if (table === undefined) throw damaged("a Huffman table");

    // There is one stream or four. The last has no stored size, and takes the rest.
    const streamSizes = sizeFormat === 0
      ? [undefined]
      : [section.integer(2), section.integer(2), section.integer(2), undefined];
    const share = Math.ceil(literals.length / streamSizes.length);
    for (const [i, size] of streamSizes.entries()) {
      decodeLiterals(table, section.take(size), literals.subarray(i * share, (i + 1) * share));
    }
    return literals;
  }

  /** The format has one order of the fields for each step (section 3.1.1.3.2.1.2). */
  #runSequences(stream: BackwardBits, count: number, literals: Input, maxEnd: number): void {
    this.#literalLengths.start(stream);
    this.#offsets.start(stream);
    this.#matchLengths.start(stream);

    for (let left = count; left > 0; left--) {
      const offsetValue = this.#offsets.readValue(stream);
      const matchLength = this.#matchLengths.readValue(stream);
      const literalLength = this.#literalLengths.readValue(stream);

      this.#out.append(literals.take(literalLength));
      this.#copyMatch(this.#resolveOffset(offsetValue, literalLength), matchLength, maxEnd);

      if (left > 1) {
        this.#literalLengths.advance(stream);
        this.#matchLengths.advance(stream);
        this.#offsets.advance(stream);
      }
    }
    if (stream.bitsLeft !== 0) throw damaged("a stream of sequences");
  }

  /** Values up to 3 choose among the recent offsets, shifted by one without literals (section 3.1.1.5). */
  #resolveOffset(value: number, literalLength: number): number {
    const recent = this.#recentOffsets;
    const rank = literalLength > 0 ? value - 1 : value;

    let offset: number;
    if (value > 3) offset = value - 3;
    else if (rank === 3) offset = recent[0] - 1;
    else offset = recent[rank]!;

    // The offset moves to the front.
    if (rank > 1) recent[2] = recent[1];
    if (rank > 0) recent[1] = recent[0];
    recent[0] = offset;
    return offset;
  }

  #copyMatch(offset: number, length: number, maxEnd: number): void {
    const out = this.#out;
    const start = out.length;
    const end = start + length;
    if (offset < 1 || offset > start - this.#frameStart || end > maxEnd) throw damaged("a match");

    // Byte by byte, since a match may overlap its own output.
    out.reserve(length);
    const { bytes } = out;
    for (let at = start; at < end; at++) bytes[at] = bytes[at - offset]!;
    out.length = end;
  }
}

/** Passes over the header that follows a frame's magic number (section 3.1.1.1). */
function readFrameHeader(input: Input, magic: number): { hasChecksum: boolean } {
  const descriptor = input.integer(1);
  const contentSizeFlag = descriptor >> 6;
  const isSingleSegment = (descriptor & 0x20) !== 0;
  const hasChecksum = (descriptor & 0x04) !== 0;
  const dictionaryIdBytes = [0, 1, 2, 4][descriptor & 3]!;

  // The window's size and the content's do not matter, since all output stays in memory.
  if (!isSingleSegment) input.take(1);
  if (magic !== MAGIC || input.integer(dictionaryIdBytes) !== 0) throw damaged("a frame");
  input.take([isSingleSegment ? 1 : 0, 2, 4, 8][contentSizeFlag]);
  return { hasChecksum };
}

/** Decodes the blocks of a frame (section 3.1.1.2). Returns false once `out` passes `maxBytes`. */
function readBlocks(input: Input, out: ByteWriter, maxBytes: number): boolean {
  const decoder = new BlockDecoder(out);
  while (true) {
    const header = input.integer(3);
    const isLast = (header & 1) === 1;
    const type = (header >> 1) & 3;
    const size = header >> 3;
    if (size > MAX_BLOCK_BYTES || type > COMPRESSED) throw damaged("a block");

    if (type === RAW) out.append(input.take(size));
    else if (type === RLE) out.append(new Uint8Array(size).fill(input.integer(1)));
    else decoder.decode(new Input(input.take(size)));

    if (out.length > maxBytes) return false;
    if (isLast) return true;
  }
}

/**
 * Decompresses a series of frames, or returns `undefined` once the result passes `maxBytes`. A
 * frame's checksum is not checked: every caller has its own.
 */
export function zstdDecompress(bytes: Uint8Array, maxBytes: number): Uint8Array | undefined {
  const input = new Input(bytes);
  const out = new ByteWriter();
  while (input.at < bytes.length) {
    const magic = input.integer(4);
    if (magic >>> 4 === SKIPPABLE_MAGIC) {
      input.take(input.integer(4));
      continue;
    }

    const { hasChecksum } = readFrameHeader(input, magic);
    if (!readBlocks(input, out, maxBytes)) return undefined;
    if (hasChecksum) input.take(CHECKSUM_BYTES);
  }
  return out.view();
}

/** Makes a frame of blocks that are not compressed, which any decoder reads. */
export function zstdStore(bytes: Uint8Array): Uint8Array {
  const out = new ByteWriter(bytes.length + 64);
  out.fixed32(MAGIC);

  // No flags, and a window of one block.
  const windowDescriptor = (highBit(MAX_BLOCK_BYTES) - MIN_WINDOW_LOG) << 3;
  out.append(Uint8Array.of(0, windowDescriptor));

  // Even an empty frame has a block.
  for (let at = 0; at === 0 || at < bytes.length; at += MAX_BLOCK_BYTES) {
    const block = bytes.subarray(at, at + MAX_BLOCK_BYTES);
    const isLast = at + MAX_BLOCK_BYTES >= bytes.length;
    const header = (block.length << 3) | (RAW << 1) | Number(isLast);
    out.append(Uint8Array.of(header, header >> 8, header >> 16));
    out.append(block);
  }
  return out.view();
}
