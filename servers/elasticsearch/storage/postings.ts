/**
 * The documents that have a term, and its places in them.
 *
 *     postings  := [impacts  skip*]  block*        the brackets only with more than 128 documents
 *     skip      := last document minus that before  size of the block  size of its positions  impacts
 *     impacts   := count  (frequency  norm)*       the pairs that no other beats in both; all varints
 *     block     := packed(gaps between 128 documents, minus 1)  packed(frequencies minus 1)
 *     positions := (packed(gaps between positions)  [packed(start offsets)  packed(lengths)])*   for each block
 *
 * `packed` is a byte with a width, and the values in that many bits each.
 */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { ByteCursor, IntList, pack, packedEnd, unpack } from "./packing.ts";
import { type Bits, END, makeBits, setBit } from "./bits.ts";
import type { TermEntry } from "./dictionary.ts";
import type { PagedReader } from "./paged_file.ts";

const BLOCK = 128;

/** The numbers that are kept of each occurrence: none, its position, or also its two offsets. */
export type Detail = 0 | 1 | 3;

/** Collects the best pairs of frequency and norm. */
class Impacts {
  /** The highest frequency for each norm. */
  readonly #best = new Int32Array(256);

  add(frequency: number, norm: number): void {
    if (frequency > this.#best[norm]!) this.#best[norm] = frequency;
  }

  /** Writes the pairs, passes them on, and starts anew. */
  write(out: ByteWriter, whole?: Impacts): void {
    const pairs: number[] = [];
    for (let norm = 0, highest = 0; norm < 256; norm++) {
      if (this.#best[norm]! <= highest) continue;
      highest = this.#best[norm]!;
      pairs.push(highest, norm);
      whole?.add(highest, norm);
    }
    out.varint(pairs.length / 2);
    for (const number of pairs) out.varint(number);
    this.#best.fill(0);
  }
}

/** Takes one term's postings at a time, in its three lists. */
export class PostingsWriter {
  readonly documents: IntList = new IntList();
  readonly frequencies: IntList = new IntList();
  /** For each occurrence its position, then its start and end if the field has offsets. */
  readonly places: IntList = new IntList();
  readonly #values = new IntList(BLOCK);
  readonly #skips = new ByteWriter(16);
  readonly #blocks = new ByteWriter(16);
  readonly #positions = new ByteWriter(16);
  readonly #blockImpacts = new Impacts();
  readonly #termImpacts = new Impacts();

  /** Appends the postings and the positions, empties the lists, and returns the size of the positions. */
  write(out: ByteWriter, detail: Detail, norms: Uint8Array | undefined): number {
    const count = this.documents.length;
    const documents = this.documents.values;
    const frequencies = this.frequencies.values;
    const hasSkips = count > BLOCK;
    const blocks = hasSkips ? this.#blocks : out;
    const positions = this.#positions;
    for (let first = 0, previous = -1, place = 0; first < count; first += BLOCK) {
      const size = Math.min(BLOCK, count - first);
      const blockStart = blocks.length;
      const positionsStart = positions.length;
      const before = previous;
      const values = this.#values.values;
      for (let i = 0; i < size; i++) {
        values[i] = documents[first + i]! - previous - 1;
        previous = documents[first + i]!;
      }
      pack(blocks, values, size);
      let occurrences = size;
      for (let i = 0; i < size; i++) occurrences += values[i] = frequencies[first + i]! - 1;
      pack(blocks, values, size);
      if (detail > 0) this.#writePlaces(first, size, place, occurrences, detail);
      place += occurrences * detail;
      if (!hasSkips) continue;
      this.#skips.varint(previous - before);
      this.#skips.varint(blocks.length - blockStart);
      this.#skips.varint(positions.length - positionsStart);
      for (let i = first; i < first + size; i++) {
        this.#blockImpacts.add(frequencies[i]!, norms === undefined ? 1 : norms[documents[i]!]!);
      }
      this.#blockImpacts.write(this.#skips, this.#termImpacts);
    }
    if (hasSkips) {
      this.#termImpacts.write(out);
      out.append(this.#skips.view());
      out.append(blocks.view());
    }
    const positionsBytes = positions.length;
    out.range(positions.bytes, 0, positionsBytes);
    this.#skips.length = this.#blocks.length = positions.length = 0;
    this.documents.length = this.frequencies.length = this.places.length = 0;
    return positionsBytes;
  }

  #writePlaces(first: number, size: number, start: number, count: number, detail: Detail): void {
    this.#values.reserve(count);
    const values = this.#values.values;
    const places = this.places.values;
    for (let i = first, n = 0; i < first + size; i++) {
      for (let left = this.frequencies.values[i]!, previous = 0; left > 0; left--, n++) {
        const position = places[start + n * detail]!;
        values[n] = position - previous;
        previous = position;
      }
    }
    pack(this.#positions, values, count);
    if (detail === 1) return;
    for (let n = 0; n < count; n++) values[n] = places[start + n * 3 + 1]!;
    pack(this.#positions, values, count);
    for (let n = 0; n < count; n++) values[n] = places[start + n * 3 + 2]! - values[n]!;
    pack(this.#positions, values, count);
  }
}

/** The bytes of a term's postings, with the skips decoded. */
interface PostingList {
  readonly bytes: Uint8Array;
  /** For each block: its last document, and the offsets of it, its positions and its impacts. */
  readonly skips: readonly number[];
}

const ONE_BLOCK: readonly number[] = [END - 1, 0, 0, -1];
const NO_BYTES: Uint8Array = new Uint8Array(0);

function decodeList(bytes: Uint8Array, documents: number): PostingList {
  if (documents <= BLOCK) return { bytes, skips: ONE_BLOCK };
  const cursor = new ByteCursor(bytes);
  const skipImpacts = (): void => {
    for (let left = 2 * cursor.varint(); left > 0; left--) cursor.varint();
  };
  skipImpacts();
  const skips: number[] = [];
  for (let first = 0, last = -1, block = 0, positions = 0; first < documents; first += BLOCK) {
    skips.push(last += cursor.varint(), block, positions);
    block += cursor.varint();
    positions += cursor.varint();
    skips.push(cursor.at);
    skipImpacts();
  }
  for (let i = 1; i < skips.length; i += 4) skips[i]! += cursor.at;
  return { bytes, skips };
}

/** Gives the score of a frequency and a norm. It must rise with the first, and fall with the second. */
export interface ImpactScorer {
  score(frequency: number, norm: number): number;
}

/** Typed arrays are slow to allocate, so cursors cut theirs from a shared one. */
let slab = new Int32Array(0);
let slabUsed = 0;

function allocate(length: number): Int32Array {
  if (slabUsed + length > slab.length) {
    slab = new Int32Array(Math.max(length, 64 * BLOCK));
    slabUsed = 0;
  }
  return slab.subarray(slabUsed, slabUsed += length);
}

/** Walks through a term's documents in ascending order. */
export class PostingsCursor {
  doc = -1;
  /** The number of documents, deleted ones included. */
  readonly cost: number;
  /** The positions in the current document, after {@linkcode PostingsCursor.readPositions}. */
  positions: Int32Array | undefined;
  readonly #file: PagedReader;
  readonly #entry: TermEntry;
  readonly #bytes: Uint8Array;
  readonly #skips: readonly number[];
  readonly #documents: Int32Array;
  readonly #frequencies: Int32Array;
  #positionBytes = NO_BYTES;
  /** Indexes into `#skips`, of the decoded block and of the one whose impacts were asked for last. */
  #block = -4;
  #shallow = 0;
  #size = 0;
  #index = 0;
  #frequenciesKnown = 0;
  /** The block's first `#summed` documents have `#occurrences` occurrences. */
  #summed = 0;
  #occurrences = 0;

  /** @param once Leaves the cache alone, for a scan over many terms. */
  constructor(file: PagedReader, entry: TermEntry, once = false) {
    const { offset, postingsBytes, positionsBytes, documents } = entry;
    let list = file.shelf.get<PostingList>(offset);
    if (list === undefined) {
      list = decodeList(file.read(offset, postingsBytes), documents);
      if (!once) file.shelf.set(offset, list, postingsBytes + 8 * list.skips.length + 400);
    }
    if (once && positionsBytes > 0) {
      this.#positionBytes = file.read(offset + postingsBytes, positionsBytes);
    }
    this.#file = file;
    this.#entry = entry;
    this.#bytes = list.bytes;
    this.#skips = list.skips;
    this.cost = documents;
    this.#documents = allocate(Math.min(BLOCK, documents));
    this.#frequencies = allocate(Math.min(BLOCK, documents));
  }

  /** Moves to the first document from `target` on, which must be behind the current one. */
  advance(target: number): number {
    const documents = this.#documents;
    let index = this.#index;
    if (this.#size === 0 || target > documents[this.#size - 1]!) {
      if (!this.#load(target)) return this.doc = END;
      index = 0;
    }
    while (index + 8 < this.#size && documents[index + 8]! < target) index += 8;
    while (documents[index]! < target) index++;
    this.#index = index;
    return this.doc = documents[index]!;
  }

  #load(target: number): boolean {
    const skips = this.#skips;
    let block = this.#block + 4;
    while (block < skips.length && skips[block]! < target) block += 4;
    if (block >= skips.length) return false;
    const documents = this.#documents;
    const size = Math.min(BLOCK, this.cost - block / 4 * BLOCK);
    unpack(this.#bytes, skips[block + 1]!, 0, size, documents);
    let previous = block === 0 ? -1 : skips[block - 4]!;
    for (let i = 0; i < size; i++) documents[i] = previous += documents[i]! + 1;
    this.#block = block;
    this.#size = size;
    this.#frequenciesKnown = 0;
    this.#summed = this.#occurrences = 0;
    return previous >= target;
  }

  /** Adds all documents to a set, on a cursor that has not moved. The set of a common term is cached. */
  addTo(bits: Bits): void {
    if (this.cost < Math.max(BLOCK, bits.length)) return this.#mark(bits);
    const { shelf } = this.#file;
    // Between two offsets, since the term's own is the key of its list.
    const key = this.#entry.offset + 0.5;
    let own = shelf.get<Bits>(key);
    if (own === undefined) {
      own = makeBits(32 * bits.length);
      this.#mark(own);
      shelf.set(key, own, own.byteLength);
    }
    for (let word = 0; word < own.length; word++) bits[word]! |= own[word]!;
  }

  #mark(bits: Bits): void {
    while (this.#load(0)) {
      for (let i = 0; i < this.#size; i++) setBit(bits, this.#documents[i]!);
    }
  }

  /** The number of occurrences in the current document. */
  frequency(): number {
    if (this.#frequenciesKnown <= this.#index) this.#decodeFrequencies();
    return this.#frequencies[this.#index]! + 1;
  }

  /** Stops at the current document the first time in a block, since a cursor that skips often needs no other. */
  #decodeFrequencies(): void {
    const at = packedEnd(this.#bytes, this.#skips[this.#block + 1]!, this.#size);
    this.#frequenciesKnown = this.#frequenciesKnown > 0 ? this.#size : this.#index + 1;
    unpack(this.#bytes, at, 0, this.#frequenciesKnown, this.#frequencies);
  }

  /** Fills `positions` for the current document, and returns their number. */
  readPositions(): number {
    const count = this.frequency();
    while (this.#summed < this.#index) this.#occurrences += this.#frequencies[this.#summed++]! + 1;
    if (this.#positionBytes === NO_BYTES) {
      const { shelf } = this.#file;
      const { offset, postingsBytes, positionsBytes } = this.#entry;
      const at = offset + postingsBytes;
      this.#positionBytes = shelf.get(at) ??
        shelf.set(at, this.#file.read(at, positionsBytes), positionsBytes + 200);
    }
    if (this.positions === undefined || this.positions.length < count) {
      this.positions = allocate(2 * count + 6);
    }
    const positions = this.positions;
    unpack(this.#positionBytes, this.#skips[this.#block + 2]!, this.#occurrences, count, positions);
    for (let i = 1; i < count; i++) positions[i]! += positions[i - 1]!;
    return count;
  }

  /** Appends the current document's occurrences to a list, as {@linkcode PostingsWriter} takes them. */
  readPlaces(places: IntList, detail: Detail): void {
    const count = this.readPositions();
    const positions = this.positions!;
    places.reserve(count * detail);
    const { values, length } = places;
    places.length += count * detail;
    for (let i = 0; i < count; i++) values[length + i * detail] = positions[i]!;
    if (detail === 1) return;
    if (this.#frequenciesKnown < this.#size) this.#decodeFrequencies();
    let all = this.#size;
    for (let i = 0; i < this.#size; i++) all += this.#frequencies[i]!;
    const bytes = this.#positionBytes;
    const startsAt = packedEnd(bytes, this.#skips[this.#block + 2]!, all);
    const part = allocate(count);
    unpack(bytes, startsAt, this.#occurrences, count, part);
    for (let i = 0; i < count; i++) values[length + i * 3 + 1] = part[i]!;
    unpack(bytes, packedEnd(bytes, startsAt, all), this.#occurrences, count, part);
    for (let i = 0; i < count; i++) {
      values[length + i * 3 + 2] = values[length + i * 3 + 1]! + part[i]!;
    }
  }

  /** Finds the block that would hold `target`, without decoding it, and returns its last document. */
  shallow(target: number): number {
    const skips = this.#skips;
    let block = this.#shallow;
    while (block > 0 && skips[block - 4]! >= target) block -= 4;
    while (block < skips.length && skips[block]! < target) block += 4;
    this.#shallow = block;
    return block < skips.length ? skips[block]! : END;
  }

  /** A bound on the scores in the block that {@linkcode PostingsCursor.shallow} found. */
  blockMax(scorer: ImpactScorer): number {
    if (this.#shallow >= this.#skips.length) return 0;
    return this.#bestImpact(this.#skips[this.#shallow + 3]!, scorer);
  }

  /** A bound on all scores. */
  max(scorer: ImpactScorer): number {
    return this.#bestImpact(this.cost > BLOCK ? 0 : -1, scorer);
  }

  #bestImpact(at: number, scorer: ImpactScorer): number {
    if (at < 0) {
      const width = this.#bytes[packedEnd(this.#bytes, 0, this.cost)]!;
      return scorer.score(2 ** width, 1);
    }
    const cursor = new ByteCursor(this.#bytes, at);
    let best = 0;
    for (let left = cursor.varint(); left > 0; left--) {
      best = Math.max(best, scorer.score(cursor.varint(), cursor.varint()));
    }
    return best;
  }
}
