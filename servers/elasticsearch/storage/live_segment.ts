/** A segment with the deletes of one moment. */
import { type Bits, END, hasBit, makeBits, nextBit, previousBit, setBit } from "./bits.ts";
import { PostingsCursor } from "./postings.ts";
import { ID, type Segment } from "./segment.ts";

/** The number of documents with a term in a field, and of the terms in them. */
export interface FieldStatistics {
  documents: number;
  length: number;
}

const MAX_REMEMBERED_TERMS = 4_096;

export class LiveSegment {
  readonly segment: Segment;
  deleted: Bits | undefined;
  /** The number of deleted documents, without their nested objects. */
  deletedRoots: number;
  /** Set once a snapshot or a merge has seen it. Further deletes then go to a copy. */
  isFrozen = false;
  #hidden: Bits | undefined;
  readonly #fields = new Map<string, FieldStatistics>();
  readonly #frequencies = new Map<number, number>();

  constructor(segment: Segment, deleted?: Bits, deletedRoots = 0) {
    this.segment = segment;
    this.deleted = deleted;
    this.deletedRoots = deletedRoots;
  }

  get documents(): number {
    return this.segment.roots - this.deletedRoots;
  }

  /** The numbers that a search passes over: deleted documents and nested objects. */
  get hidden(): Bits | undefined {
    const { segment, deleted } = this;
    if (segment.roots === segment.size) return deleted;
    return this.#hidden ??= segment.level("").map((word, i) => ~word | (deleted?.[i] ?? 0));
  }

  isLive(doc: number): boolean {
    return this.deleted === undefined || !hasBit(this.deleted, doc);
  }

  /** The number of the live document with an id, or -1. */
  find(id: string): number {
    const dictionary = this.segment.dictionary(ID)!;
    const ordinal = dictionary.find(id);
    if (ordinal < 0) return -1;
    const cursor = new PostingsCursor(this.segment.file, dictionary.entry(ordinal), true);
    for (let doc = cursor.advance(0); doc !== END; doc = cursor.advance(doc + 1)) {
      if (this.isLive(doc)) return doc;
    }
    return -1;
  }

  /** Deletes a document with its nested objects. Returns this, or the copy that takes its place. */
  delete(doc: number): LiveSegment {
    const { segment } = this;
    if (this.isFrozen) {
      return new LiveSegment(segment, this.deleted?.slice(), this.deletedRoots).delete(doc);
    }
    const first = segment.roots === segment.size ? doc : previousBit(segment.level(""), doc) + 1;
    this.deleted ??= makeBits(segment.size);
    for (let each = first; each <= doc; each++) setBit(this.deleted, each);
    this.deletedRoots++;
    return this;
  }

  /** The number of live documents with a term. */
  frequency(field: string, ordinal: number): number {
    const entry = this.segment.dictionary(field)!.entry(ordinal);
    const { deleted } = this;
    if (deleted === undefined) return entry.documents;
    let count = this.#frequencies.get(entry.offset);
    if (count !== undefined) return count;
    count = entry.documents;
    const cursor = new PostingsCursor(this.segment.file, entry);
    for (let doc = cursor.advance(0); doc !== END;) {
      if (hasBit(deleted, doc)) count--;
      // A short list is read through, since the next deleted document may be far away.
      doc = cursor.advance(entry.documents < 128 ? doc + 1 : nextBit(deleted, doc + 1));
    }
    if (this.#frequencies.size === MAX_REMEMBERED_TERMS) this.#frequencies.clear();
    this.#frequencies.set(entry.offset, count);
    return count;
  }

  /** The statistics of a field's live documents. */
  statistics(field: string): FieldStatistics | undefined {
    const { deleted, segment } = this;
    const footer = segment.fields.get(field);
    if (deleted === undefined || footer?.lengths === undefined) return footer;
    let statistics = this.#fields.get(field);
    if (statistics !== undefined) return statistics;
    statistics = { documents: footer.documents, length: footer.length };
    const lengths = segment.column(field, "lengths")!;
    for (let doc = nextBit(deleted, 0); doc !== END; doc = nextBit(deleted, doc + 1)) {
      const length = lengths.first(doc, 0);
      if (length > 0) statistics.documents--;
      statistics.length -= length;
    }
    this.#fields.set(field, statistics);
    return statistics;
  }
}
