/**
 * An immutable part of an index. Its documents are numbered from 0 in the order of writing, and the
 * nested objects of each come right before it, as documents of their own.
 *
 *     segment := stored documents  field*  footer  size of the footer(fixed32)  "gws" version(1 byte)
 *     field   := [Snappy(a norm for each document)]  [postings and dictionary  column of lengths]  [column of values]
 *                [column of remainders]
 *     footer  := JSON of {@linkcode Footer}
 *
 * A `long` beyond 2^53 has the nearest double as its value, and its distance from that as its remainder.
 * A field has remainders, one for each value, only in a segment with such a number.
 *
 * The fields `_id`, `_sequence`, `_version` and `_nested` (the path of a nested object) are the engine's own.
 */
import { decodeUtf8Loosely } from "../../../_internal/bytes/utf8.ts";
import { readFixed32 } from "../../../kv/internal.ts";
import { snappyBound, snappyCompress, snappyDecompress } from "../../../kv/snappy.ts";
import { type Bits, END, makeBits, setBit } from "./bits.ts";
import { Column } from "./column.ts";
import { Dictionary } from "./dictionary.ts";
import { type Extent, MemoryFile, type PagedReader, type PagedWriter } from "./paged_file.ts";
import { type Detail, PostingsCursor } from "./postings.ts";
import { StoredReader } from "./stored.ts";
import { uninvert } from "./uninvert.ts";

const MAGIC = 0x0173_7767;

export const ID = "_id";
export const SEQUENCE = "_sequence";
export const VERSION = "_version";
export const NESTED = "_nested";

export type ColumnPart = "values" | "remainders" | "lengths";

/** The parts of one field in a segment. */
export interface FieldFooter {
  name: string;
  sizeBytes: number;
  detail: Detail;
  /** The number of different terms, of documents with a term, and of terms in all documents. */
  terms: number;
  documents: number;
  length: number;
  norms?: Extent;
  dictionary?: Extent;
  /** The number of terms of each document that has a value. */
  lengths?: Extent;
  values?: Extent;
  remainders?: Extent;
  /** Whether the values are ordinals of the dictionary. */
  hasOrdinals: boolean;
}

export interface Footer {
  /** The number of documents and nested objects. */
  size: number;
  /** The number of documents. */
  roots: number;
  stored: Extent;
  fields: FieldFooter[];
}

export function writeNorms(file: PagedWriter, norms: Uint8Array): Extent {
  const { out, offset } = file;
  out.reserve(snappyBound(norms.length));
  out.length += snappyCompress(norms, 0, norms.length, out.bytes, out.length);
  return file.since(offset);
}

export function writeFooter(file: PagedWriter, footer: Footer): void {
  const bytes = new TextEncoder().encode(JSON.stringify(footer));
  file.out.append(bytes);
  file.out.fixed32(bytes.length);
  file.out.fixed32(MAGIC);
  file.finish();
}

export class Segment {
  readonly file: PagedReader;
  readonly size: number;
  readonly roots: number;
  readonly storedBytes: number;
  readonly stored: StoredReader;
  readonly fields: ReadonlyMap<string, FieldFooter>;
  readonly #dictionaries = new Map<string, Dictionary>();
  readonly #levels = new Map<string, Bits>();
  readonly #madeColumns = new Map<string, [PagedReader, Extent]>();
  #users = 1;

  /** Reads the footer, and nothing else. */
  constructor(file: PagedReader) {
    const tail = file.peek(file.length - 8, 8);
    if (readFixed32(tail, 4) !== MAGIC) throw file.damaged("its footer is missing");
    const size = readFixed32(tail, 0);
    const bytes = file.peek(file.length - 8 - size, size);
    const footer: Footer = JSON.parse(decodeUtf8Loosely(bytes, 0, size));
    this.file = file;
    this.size = footer.size;
    this.roots = footer.roots;
    this.storedBytes = footer.stored[0];
    this.stored = new StoredReader(file, footer.stored);
    this.fields = new Map(footer.fields.map((field) => [field.name, field]));
    for (const { name, dictionary, terms } of footer.fields) {
      if (dictionary) this.#dictionaries.set(name, new Dictionary(file, dictionary, terms));
    }
  }

  get isOnDisk(): boolean {
    return !(this.file.source instanceof MemoryFile);
  }

  dictionary(field: string): Dictionary | undefined {
    return this.#dictionaries.get(field);
  }

  postings(field: string, term: string): PostingsCursor | undefined {
    const dictionary = this.#dictionaries.get(field);
    const ordinal = dictionary?.find(term) ?? -1;
    return ordinal < 0 ? undefined : new PostingsCursor(this.file, dictionary!.entry(ordinal));
  }

  /** Adds the documents of a term to a set, and returns their number. */
  mark(dictionary: Dictionary, ordinal: number, bits: Bits): number {
    const entry = { ...dictionary.entry(ordinal), positionsBytes: 0 };
    const cursor = new PostingsCursor(this.file, entry, true);
    for (let doc = cursor.advance(0); doc !== END; doc = cursor.advance(doc + 1)) setBit(bits, doc);
    return cursor.cost;
  }

  column(field: string, part: ColumnPart = "values"): Column | undefined {
    const extent = this.fields.get(field)?.[part];
    return extent && new Column(this.file, extent, this.size);
  }

  /** The ordinals of each document's terms. For a field without a column, one is made from the postings. */
  ordinals(field: string): Column | undefined {
    const dictionary = this.dictionary(field);
    if (dictionary === undefined || this.fields.get(field)!.hasOrdinals) return this.column(field);
    let made = this.#madeColumns.get(field);
    if (made === undefined) {
      this.#madeColumns.set(field, made = uninvert(this.file, dictionary, this.size));
    }
    return new Column(...made, this.size);
  }

  norms(field: string): Uint8Array | undefined {
    const extent = this.fields.get(field)?.norms;
    if (extent === undefined) return undefined;
    const [offset, length] = extent;
    const cached = this.file.shelf.get<Uint8Array>(offset);
    if (cached !== undefined) return cached;
    const norms = snappyDecompress(this.file.peek(offset, length), 0, length);
    if (norms === undefined) throw this.file.damaged(`the norms of "${field}" cannot be read`);
    return this.file.shelf.set(offset, norms, norms.length);
  }

  /** The objects of a nested field, or with "" the documents. */
  level(path: string): Bits {
    let bits = this.#levels.get(path);
    if (bits !== undefined) return bits;
    bits = makeBits(this.size);
    const paths = this.dictionary(NESTED);
    for (let ordinal = 0; ordinal < (paths?.count ?? 0); ordinal++) {
      if (path === "" || paths!.term(ordinal) === path) this.mark(paths!, ordinal, bits);
    }
    if (path === "") {
      bits = bits.map((word) => ~word);
      if (this.size % 32 !== 0) bits[bits.length - 1]! &= (1 << this.size) - 1;
    }
    this.#levels.set(path, bits);
    return bits;
  }

  retain(): void {
    this.#users++;
  }

  release(): void {
    if (--this.#users > 0) return;
    this.file.close();
    for (const [file] of this.#madeColumns.values()) file.close();
  }
}
