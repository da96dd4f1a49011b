/**
 * A Bloom filter over the tokens of a chunk, which answers for any substring, in any case.
 *
 *     filter := bits  number of probes(1 byte)          (empty: every text may be there)
 *
 * A word is a run of ASCII letters, digits and non-ASCII bytes. Searches are for substrings, so whole
 * words would not do. The tokens are the parts of words that a part of the word has too:
 *
 * - every four bytes in a row, unless all are hex digits, whose combinations most chunks exhaust;
 * - for IDs, the minimizers (Roberts et al., 2004): of the five runs of eight bytes in every twelve
 *   bytes, the one with the lowest hash.
 */
import { Buffer, isAscii } from "node:buffer";

const BITS_PER_TOKEN = 10;
const LONG_TOKEN_BYTES = 8, WINDOW = 5;
/** A chunk with more tokens is random data, for which no filter of a useful size exists. */
const MAX_TOKENS = 250_000;
/** The Kelvin sign and the long s equal ASCII letters when case is ignored. */
const FOLD_TO_ASCII = ["\u212a", "\u017f"];
const NO_FILTER = new Uint8Array(0);

/** The lower case of each byte of a word, and 0 for other bytes. */
const FOLDED = Uint8Array.from({ length: 256 }, (_, byte) => {
  const char = String.fromCharCode(byte);
  return byte >= 128 ? byte : /[a-z\d]/i.test(char) ? char.toLowerCase().charCodeAt(0) : 0;
});
const IS_HEX = FOLDED.map((byte) => Number(/[a-f\d]/.test(String.fromCharCode(byte))));

function mix(value: number): number {
  value = Math.imul(value ^ value >>> 16, 0x85eb_ca6b);
  value = Math.imul(value ^ value >>> 13, 0xc2b2_ae35);
  return value ^ value >>> 16;
}

/** A set of hashes with open addressing. It takes no more than `MAX_TOKENS`. */
class TokenSet {
  slots = new Int32Array(64);
  size = 0;

  add(hash: number): void {
    const { slots } = this, mask = slots.length - 1;
    for (let at = hash & mask; slots[at] !== hash; at = at + 1 & mask) {
      if (slots[at] !== 0) continue;
      if (this.size === MAX_TOKENS) return;
      slots[at] = hash;
      if (4 * ++this.size > mask) this.#grow();
      return;
    }
  }

  #grow(): void {
    const old = this.slots;
    this.slots = new Int32Array(4 * old.length);
    this.size = 0;
    for (const hash of old) if (hash !== 0) this.add(hash);
  }
}

const recent = new Int32Array(WINDOW);

function addMinimizers(bytes: Uint8Array, start: number, end: number, tokens: TokenSet): void {
  let high = 0, low = 0, previous = 0;
  for (let i = start, count = 0; i < end; i++) {
    high = high << 8 | low >>> 24;
    low = low << 8 | FOLDED[bytes[i]!]!;
    if (i - start < LONG_TOKEN_BYTES - 1) continue;
    recent[count++ % WINDOW] = mix(Math.imul(high, 0x9e37_79b1) ^ low);
    if (count < WINDOW) continue;
    const least = Math.min(recent[0]!, recent[1]!, recent[2]!, recent[3]!, recent[4]!);
    // The lowest of five hashes is not uniform, so it is mixed again.
    if (least !== previous) tokens.add(mix(previous = least));
  }
}

function addTokens(bytes: Uint8Array, tokens: TokenSet): void {
  for (let i = 0; i < bytes.length; i++) {
    const start = i;
    for (let gram = 0, hex = 0, byte; i < bytes.length && (byte = FOLDED[bytes[i]!]!) !== 0; i++) {
      gram = gram << 8 | byte;
      hex = (hex << 1 | IS_HEX[byte]!) & 15;
      if (hex !== 15 && i - start >= 3) tokens.add(mix(gram));
    }
    if (i - start >= LONG_TOKEN_BYTES + WINDOW - 1) addMinimizers(bytes, start, i, tokens);
  }
}

function tokensOf(texts: readonly Uint8Array[]): TokenSet {
  const tokens = new TokenSet();
  for (const bytes of texts) addTokens(bytes, tokens);
  return tokens;
}

function bitOf(hash: number, probe: number, bits: number): number {
  return (hash + Math.imul(probe, hash >>> 17 | hash << 15) >>> 1) % bits;
}

/** Builds the filter of some texts in UTF-8. */
export function buildFilter(texts: readonly Buffer[], maxBytes: number): Uint8Array {
  if (texts.some((text) => !isAscii(text) && FOLD_TO_ASCII.some((char) => text.includes(char)))) {
    return NO_FILTER;
  }
  const { slots, size } = tokensOf(texts);
  const sizeBytes = Math.ceil(Math.min(maxBytes, 1 + size * BITS_PER_TOKEN / 8));
  const bits = 8 * sizeBytes;
  if (size === MAX_TOKENS || bits < size) return NO_FILTER;
  const probes = Math.max(1, Math.min(7, Math.round(Math.LN2 * bits / size)));
  const filter = new Uint8Array(sizeBytes + 1);
  for (let i = 0; i < slots.length; i++) {
    for (let probe = 0; slots[i] !== 0 && probe < probes; probe++) {
      const bit = bitOf(slots[i]!, probe, bits);
      filter[bit >>> 3]! |= 1 << (bit & 7);
    }
  }
  filter[sizeBytes] = probes;
  return filter;
}

/** The hashes that a filter has if its chunk contains a text. */
export function hashesOf(text: string, ignoreCase: boolean): Int32Array {
  if (ignoreCase) text = text.replace(/[^\0-\x7f]/g, " ");
  return tokensOf([Buffer.from(text)]).slots.filter((hash) => hash !== 0);
}

export function mayContain(filter: Uint8Array, hashes: Int32Array): boolean {
  const bits = 8 * (filter.length - 1), probes = filter.at(-1) ?? 0;
  for (const hash of hashes) {
    for (let probe = 0; probe < probes; probe++) {
      const bit = bitOf(hash, probe, bits);
      if ((filter[bit >>> 3]! & 1 << (bit & 7)) === 0) return false;
    }
  }
  return true;
}
