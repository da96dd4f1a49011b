/** The documents that are not yet a segment. */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { detach } from "../../../_internal/detach.ts";
import type { Long } from "../_longs.ts";
import { IntList } from "./packing.ts";
import type { Cache } from "./cache.ts";
import { FieldBuffer, type FieldLayout } from "./field_buffer.ts";
import { LiveSegment } from "./live_segment.ts";
import { MemoryFile, PagedReader, PagedWriter } from "./paged_file.ts";
import { PostingsWriter } from "./postings.ts";
import { ID, NESTED, Segment, SEQUENCE, VERSION, writeFooter } from "./segment.ts";
import { type DocumentRecord, readForCaller, StoredWriter, writeRecord } from "./stored.ts";

/** A document or one of its nested objects, as the values of each field. */
export interface Row {
  /** The nested field, or "" for the document. */
  readonly path: string;
  readonly values: Map<string, { layout: FieldLayout; values: (string | Long)[] }>;
}

function ownLayout(name: string, kind: FieldLayout["kind"]): FieldLayout {
  return { name, kind, detail: 0, hasNorms: false, analyzer: undefined, positionGap: 0 };
}

/** A third of the heap that a term takes. It decides only where nearly every word is new. */
const TERM_BYTES = 24;

const IDS = ownLayout(ID, "keys");
const PATHS = ownLayout(NESTED, "keys");
const SEQUENCES = ownLayout(SEQUENCE, "numbers");
const VERSIONS = ownLayout(VERSION, "numbers");

export class SegmentBuffer {
  /** The records of the documents, one after the other. */
  readonly records: ByteWriter = new ByteWriter();
  /** For each record its document's number and its end. */
  readonly #entries = new IntList();
  /** For each live id the index of its entry. */
  readonly #ids = new Map<string, number>();
  readonly #fields = new Map<string, FieldBuffer>();
  readonly #deleted: number[] = [];
  #indexedBytes = 0;
  #terms = 0;
  #size = 0;

  get isEmpty(): boolean {
    return this.#size === 0;
  }

  get documents(): number {
    return this.#ids.size;
  }

  /** A measure of the memory that it takes: the largest of the documents, their tokens and their terms. */
  get sizeBytes(): number {
    return Math.max(this.records.length, this.#indexedBytes / 2, this.#terms * TERM_BYTES);
  }

  /** Adds a document, in place of one with its id. The document's own row is the last. */
  add(record: DocumentRecord, rows: readonly Row[]): void {
    const first = this.#size;
    const doc = (this.#size += rows.length) - 1;
    for (let i = 0; i < rows.length - 1; i++) this.#add(PATHS, first + i, [rows[i]!.path]);
    this.#add(IDS, doc, [record.id]);
    this.#add(SEQUENCES, doc, [record.sequence]);
    this.#add(VERSIONS, doc, [record.version]);
    const fieldCount = this.#fields.size;
    try {
      rows.forEach((row, i) => {
        for (const { layout, values } of row.values.values()) this.#add(layout, first + i, values);
      });
    } catch (error) {
      this.#deleted.push(doc);
      // The schema does not take the new fields of a refused document, so the next may give them other types.
      for (const name of [...this.#fields.keys()].slice(fieldCount)) this.#fields.delete(name);
      throw error;
    }
    this.delete(record.id);
    this.#ids.set(detach(record.id), this.#entries.length);
    writeRecord(this.records, record);
    this.#entries.push(doc);
    this.#entries.push(this.records.length);
  }

  #add(layout: FieldLayout, doc: number, values: (string | Long)[]): void {
    let field = this.#fields.get(layout.name);
    if (field === undefined) this.#fields.set(layout.name, field = new FieldBuffer(layout));
    const before = field.terms;
    try {
      // Short values are mostly terms of their own, which cost the heap more than their bytes.
      this.#indexedBytes += field.add(doc, values) + 32;
    } finally {
      // The terms of a refused document stay in the buffer too.
      this.#terms += field.terms - before;
    }
  }

  get(id: string, withText: boolean): DocumentRecord | undefined {
    const entry = this.#ids.get(id);
    if (entry === undefined) return undefined;
    const { values } = this.#entries;
    const start = entry === 0 ? 0 : values[entry - 1]!;
    return readForCaller(this.records.bytes, start, values[entry + 1]!, withText);
  }

  delete(id: string): void {
    const entry = this.#ids.get(id);
    if (entry === undefined) return;
    this.#deleted.push(this.#entries.values[entry]!);
    this.#ids.delete(id);
  }

  /** Writes the segment into memory. */
  seal(name: string, cache: Cache): LiveSegment {
    const memory = new MemoryFile();
    const file = new PagedWriter(memory);
    const records = new StoredWriter(file);
    const entries = this.#entries.view();
    for (let i = 0, start = 0; i < entries.length; i += 2) {
      records.add(entries[i]!, this.records.bytes, start, start = entries[i + 1]!);
    }
    const stored = records.finish();
    const postings = new PostingsWriter();
    const size = this.#size;
    const fields = [...this.#fields.values()].map((field) => field.write(file, size, postings));
    writeFooter(file, { size, roots: this.#ids.size + this.#deleted.length, stored, fields });
    const live = new LiveSegment(new Segment(new PagedReader(name, memory, cache)));
    for (const doc of this.#deleted) live.delete(doc);
    return live;
  }
}
