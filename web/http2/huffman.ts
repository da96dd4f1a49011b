/**
 * The Huffman code of HPACK (RFC 7541, appendix B). The code is canonical, so the lengths say
 * all of it: symbols in the order of length, then value, get consecutive codes.
 */
import { latin1 } from "./latin1.ts";

/** The length of each symbol's code in bits, as a digit in base 36; the 257th is EOS. */
const LENGTHS = "dnsssssssoussussssssssusssssssss6aacd68baa8b8666555666666678f6ca" +
  "d67777777777777777777777878djde6f56565666577666567655677777fbeds" +
  "kmkkmmmnmnnnnnonoomnonnnnlmnmnnomlkmmnnlnmmolmnnllmlnmnnkmmmnmmn" +
  "qqkjmnmpqqqrrqopjlqrrqrollqqsrrrkoklmllnmmppooqnqrqqrrrrrsrrrrrqu";
const EOS = 256;
/** Padding is shorter than a byte. */
const MAX_PADDING_BITS = 7;

const bitLengths = Uint8Array.from(LENGTHS, (digit) => parseInt(digit, 36));

// Both are built on first use: most programs that import this never speak HTTP/2.
let assignedCodes: Uint32Array | undefined;
let decodingTables: DecodingTables | undefined;

function assignCodes(): Uint32Array {
  const symbols = [...bitLengths.keys()]
    .sort((a, b) => bitLengths[a]! - bitLengths[b]! || a - b);
  const assigned = new Uint32Array(bitLengths.length);
  let code = 0;
  let length = bitLengths[symbols[0]!]!;
  for (const symbol of symbols) {
    code *= 2 ** (bitLengths[symbol]! - length);
    length = bitLengths[symbol]!;
    assigned[symbol] = code++;
  }
  return assigned;
}

/** How many bytes a text of Latin-1 characters takes; `NaN` if it has others. */
export function huffmanLength(text: string): number {
  let bits = 0;
  for (let index = 0; index < text.length; index++) {
    const unit = text.charCodeAt(index);
    if (unit > 0xff) return NaN;
    bits += bitLengths[unit]!;
  }
  return (bits + 7) >> 3;
}

/** Writes a text's code, padded with ones; returns the offset behind it. */
export function encodeHuffman(text: string, target: Uint8Array, offset: number): number {
  const codes = assignedCodes ??= assignCodes();

  // Up to seven bits wait while a code of up to thirty comes: more than a bit operation holds.
  let waiting = 0;
  let waitingBits = 0;
  for (let index = 0; index < text.length; index++) {
    const symbol = text.charCodeAt(index);
    let bits = bitLengths[symbol]!;
    const code = codes[symbol]!;
    if (bits > 24) {
      bits -= 8;
      waiting = (waiting << 8) | (code >>> bits);
      target[offset++] = waiting >>> waitingBits;
      waiting &= (1 << waitingBits) - 1;
    }
    waiting = (waiting << bits) | (code & ((1 << bits) - 1));
    waitingBits += bits;
    while (waitingBits >= 8) {
      waitingBits -= 8;
      target[offset++] = waiting >>> waitingBits;
    }
    waiting &= (1 << waitingBits) - 1;
  }
  if (waitingBits > 0) {
    target[offset++] = (waiting << (8 - waitingBits)) | (0xff >>> waitingBits);
  }
  return offset;
}

// Decoding walks the tree of codes four bits a step. No code is shorter than five bits, so a step
// ends one symbol at most. An entry: the next node, the symbol << 8, and these flags.
const EMITS = 1 << 16;
const FAILS = 1 << 17;

interface DecodingTables {
  /** The entry for each node and nibble. */
  readonly steps: Int32Array;
  /** 1 for each node at which a string may end. */
  readonly endings: Uint8Array;
}

function buildDecodingTables(): DecodingTables {
  const codes = assignedCodes ??= assignCodes();

  // children[node * 2 + bit]: an inner node, or ~symbol.
  const children: number[] = [0, 0];
  for (let symbol = 0; symbol <= EOS; symbol++) {
    let node = 0;
    for (let bit = bitLengths[symbol]! - 1; bit >= 0; bit--) {
      const slot = node * 2 + ((codes[symbol]! >>> bit) & 1);
      if (bit === 0) children[slot] = ~symbol;
      else if (children[slot] === 0) node = children[slot] = children.push(0, 0) / 2 - 1;
      else node = children[slot]!;
    }
  }
  const nodes = children.length / 2;
  const table = new Int32Array(nodes * 16);
  for (let start = 0; start < nodes; start++) {
    for (let nibble = 0; nibble < 16; nibble++) {
      let node = start;
      let entry = 0;
      for (let bit = 3; bit >= 0; bit--) {
        node = children[node * 2 + ((nibble >>> bit) & 1)]!;
        if (node >= 0) continue;
        entry = ~node === EOS ? FAILS : EMITS | (~node << 8);
        if (entry === FAILS) break;
        node = 0;
      }
      table[start * 16 + nibble] = entry === FAILS ? FAILS : entry | node;
    }
  }
  const mayEnd = new Uint8Array(nodes);
  for (let bits = 0, node = 0; bits <= MAX_PADDING_BITS; bits++, node = children[node * 2 + 1]!) {
    mayEnd[node] = 1;
  }
  return { steps: table, endings: mayEnd };
}

let decoded = new Uint8Array(4_096);

/**
 * Decodes a string.
 *
 * @returns Its characters, one a byte; `undefined` if it has the EOS symbol or wrong padding.
 */
export function decodeHuffman(bytes: Uint8Array, start: number, end: number): string | undefined {
  const { steps, endings } = decodingTables ??= buildDecodingTables();
  const mostBytes = Math.ceil((end - start) * 8 / 5);
  if (decoded.length < mostBytes) decoded = new Uint8Array(mostBytes);
  const target = decoded;
  let length = 0;
  let node = 0;
  for (let index = start; index < end; index++) {
    const byte = bytes[index]!;
    let entry = steps[node * 16 + (byte >>> 4)]!;
    if (entry >= EMITS) {
      if (entry >= FAILS) return undefined;
      target[length++] = (entry >>> 8) & 0xff;
    }
    entry = steps[(entry & 0xff) * 16 + (byte & 15)]!;
    if (entry >= EMITS) {
      if (entry >= FAILS) return undefined;
      target[length++] = (entry >>> 8) & 0xff;
    }
    node = entry & 0xff;
  }
  return endings[node] === 1 ? latin1(target, 0, length) : undefined;
}
