/** Writes the parts of one field of a segment, for new documents and for merges alike. */
import { ColumnWriter } from "./column.ts";
import { DictionaryWriter } from "./dictionary.ts";
import type { PagedWriter } from "./paged_file.ts";
import type { Detail, PostingsWriter } from "./postings.ts";
import { type ColumnPart, type FieldFooter, writeNorms } from "./segment.ts";

export class FieldWriter {
  readonly #file: PagedWriter;
  readonly #size: number;
  readonly #start: number;
  readonly #footer: FieldFooter;
  readonly #norms: Uint8Array | undefined;
  readonly #dictionary: DictionaryWriter;

  constructor(
    file: PagedWriter,
    size: number,
    { name, detail, hasOrdinals }: { name: string; detail: Detail; hasOrdinals: boolean },
    norms: Uint8Array | undefined,
  ) {
    this.#file = file;
    this.#size = size;
    this.#start = file.offset;
    this.#norms = norms;
    this.#footer = { name, sizeBytes: 0, detail, terms: 0, documents: 0, length: 0, hasOrdinals };
    if (norms !== undefined) this.#footer.norms = writeNorms(file, norms);
    this.#dictionary = new DictionaryWriter(file);
  }

  /** Writes the next term with the postings that were collected for it, and returns its ordinal. */
  addTerm(term: string, postings: PostingsWriter): number {
    const { out, offset } = this.#file;
    const documents = postings.documents.length;
    const positionsBytes = postings.write(out, this.#footer.detail, this.#norms);
    const sizeBytes = this.#file.since(offset)[1];
    this.#dictionary.add(term, documents, sizeBytes - positionsBytes, positionsBytes);
    return this.#footer.terms++;
  }

  endTerms(): void {
    this.#footer.dictionary = this.#dictionary.finish();
  }

  /** Starts a column, which must be finished before the next part starts. */
  column(part: ColumnPart): { add(doc: number, value: number): void; finish(): void } {
    const column = new ColumnWriter(this.#file, this.#size);
    const footer = this.#footer;
    return {
      add(doc: number, value: number): void {
        column.add(doc, value);
        if (part !== "lengths" || value === 0) return;
        footer.documents++;
        footer.length += value;
      },
      finish: () => void (footer[part] = column.finish()),
    };
  }

  finish(): FieldFooter {
    this.#footer.sizeBytes = this.#file.offset - this.#start;
    return this.#footer;
  }
}
