/**
 * The values of one field in documents that are not yet a segment. Tokens are only appended to a list;
 * they are sorted by term once, when the segment is written.
 */
import { detach } from "../../../_internal/detach.ts";
import { collectGarbage, heapGuard, heapUsedBytes } from "../../../_internal/memory.ts";
import { compareLongs, type Long, remainderOf } from "../_longs.ts";
import type { Analyzer, TokenSink } from "../analysis/analyzer.ts";
import { cachedId } from "../analysis/recent_words.ts";
import { SearchError } from "../errors.ts";
import { FieldWriter } from "./_field_writer.ts";
import { IntList } from "./packing.ts";
import { sortTerms } from "./dictionary.ts";
import { encodeNorm } from "./norms.ts";
import type { PagedWriter } from "./paged_file.ts";
import type { Detail, PostingsWriter } from "./postings.ts";
import type { ColumnPart, FieldFooter } from "./segment.ts";

/** Lucene's limit. */
const MAX_TERM_BYTES = 32_766;
const MAX_POSITION = 2 ** 30;
/** The heap is measured after this many new terms, in all buffers together. */
const TERMS_PER_CHECK = 16_384;
/** The heap that a term needs later, when its table doubles or is sorted. */
const TERM_RESERVE_BYTES = 64;

let uncheckedTerms = 0;
let buffers = 0;

/** Throws `full` unless the heap has room for some more bytes. */
export function requireHeap(bytes: number): void {
  if (heapGuard.excessBytes(bytes) === 0) return;
  // The guard may still count the terms of the last buffer, or pages that have not been swept.
  collectGarbage();
  if (heapUsedBytes() + bytes <= heapGuard.limitBytes) return;
  throw new SearchError(
    "full",
    "Cannot index the document: the heap has no room for it at the moment. Try again shortly; if that fails too, split the document or raise --max-old-space-size",
  );
}

/** The way in which a field is indexed. */
export interface FieldLayout {
  readonly name: string;
  /** `words` are analyzed, `terms` also get a column, and `flags` are terms and numbers at once. */
  readonly kind: "words" | "terms" | "keys" | "numbers" | "flags";
  /** Whether a document's numbers keep their order, as those of a vector must. */
  readonly isOrdered?: boolean;
  readonly detail: Detail;
  readonly hasNorms: boolean;
  readonly analyzer: Analyzer | undefined;
  readonly positionGap: number;
}

/** Analyzes several values as one text, in which they are joined by one character. */
export function analyzeValues(
  { analyzer, positionGap }: FieldLayout,
  values: readonly string[],
  sink: TokenSink,
): void {
  if (values.length === 1) return void analyzer!.analyze(values[0]!, sink);
  let base = 0;
  let offset = 0;
  const shifted: TokenSink = (term, position, start, end, length) =>
    sink(term, base + position, offset + start, offset + end, length);
  for (const value of values) {
    const used = analyzer!.analyze(value, shifted);
    base += used + positionGap;
    offset += value.length + 1;
  }
}

export class FieldBuffer {
  readonly #layout: FieldLayout;
  readonly #termIds = new Map<string, number>();
  /** For each token its term's id, and as many numbers as the layout's `detail` says. */
  readonly #tokens = new IntList();
  /** For each document its number, the end of its tokens, and the number of their positions. */
  readonly #documents = new IntList();
  readonly #numberDocs = new IntList();
  readonly #numbers: Long[] = [];
  readonly #number = ++buffers;
  #lastPosition = -1;
  #positions = 0;

  constructor(layout: FieldLayout) {
    this.#layout = layout;
  }

  /** The number of different terms. */
  get terms(): number {
    return this.#termIds.size;
  }

  readonly #idOf = (term: string): number => this.#termIds.get(term) ?? this.#newTerm(term);

  readonly #sink: TokenSink = (term, position, start, end) => {
    const tokens = this.#tokens;
    const id = cachedId(term, this.#number, this.#idOf);
    if (position !== this.#lastPosition) {
      if (position > MAX_POSITION) throw this.#refusal("has too many positions");
      this.#positions++;
      this.#lastPosition = position;
    }
    tokens.reserve(4);
    const { values } = tokens;
    const { detail } = this.#layout;
    const at = tokens.length;
    values[at] = id;
    values[at + 1] = position;
    if (detail === 3) {
      values[at + 2] = start;
      values[at + 3] = end;
    }
    tokens.length = at + 1 + detail;
  };

  #refusal(reason: string): SearchError {
    return new SearchError("invalid_document", `The field "${this.#layout.name}" ${reason}`);
  }

  #newTerm(term: string): number {
    if (
      term.length * 3 > MAX_TERM_BYTES && new TextEncoder().encode(term).length > MAX_TERM_BYTES
    ) {
      throw this.#refusal(`has a term of more than ${MAX_TERM_BYTES} bytes`);
    }
    const id = this.#termIds.size;
    if (++uncheckedTerms === TERMS_PER_CHECK) {
      uncheckedTerms = 0;
      requireHeap((id + TERMS_PER_CHECK) * TERM_RESERVE_BYTES);
    }
    this.#termIds.set(detach(term), id);
    return id;
  }

  /** Adds all of a document's values, and returns the bytes that they take. If it throws, the document must be deleted. */
  add(doc: number, values: (string | Long)[]): number {
    const { kind } = this.#layout;
    if (kind === "numbers" || kind === "flags") {
      if (values.length > 1 && !this.#layout.isOrdered) (values as Long[]).sort(compareLongs);
      for (const value of values) {
        this.#numberDocs.push(doc);
        this.#numbers.push(value as Long);
      }
      if (kind === "numbers") return 12 * values.length;
    }
    const before = this.#tokens.length;
    this.#lastPosition = -1;
    this.#positions = 0;
    try {
      if (kind === "words") analyzeValues(this.#layout, values as string[], this.#sink);
      else {
        for (const value of values.length > 1 ? new Set(values) : values) {
          this.#sink(String(value), 0, 0, 0, 1);
        }
      }
    } catch (error) {
      this.#tokens.length = before;
      throw error;
    }
    this.#documents.push(doc);
    this.#documents.push(this.#tokens.length);
    this.#documents.push(this.#positions);
    return 4 * (this.#tokens.length - before) + 12;
  }

  write(file: PagedWriter, size: number, postings: PostingsWriter): FieldFooter {
    const { name, kind, detail, hasNorms } = this.#layout;
    const documents = this.#documents.view();
    const norms = hasNorms ? new Uint8Array(size) : undefined;
    for (let i = 0; norms && i < documents.length; i += 3) {
      norms[documents[i]!] = encodeNorm(documents[i + 2]!);
    }
    const hasOrdinals = kind === "terms";
    const field = new FieldWriter(file, size, { name, detail, hasOrdinals }, norms);
    if (kind !== "numbers") {
      const ordinals = this.#writeTerms(field, postings);
      if (kind !== "keys") this.#writeLengths(field);
      if (hasOrdinals) this.#writeOrdinals(field, ordinals);
    }
    if (this.#numbers.length > 0) this.#writeNumbers(field, "values", Number);
    if (this.#numbers.some((value) => typeof value === "bigint")) {
      this.#writeNumbers(field, "remainders", remainderOf);
    }
    return field.finish();
  }

  #writeNumbers(field: FieldWriter, part: ColumnPart, partOf: (value: Long) => number): void {
    const column = field.column(part);
    this.#numbers.forEach((value, i) => column.add(this.#numberDocs.values[i]!, partOf(value)));
    column.finish();
  }

  /** Sorts the tokens by term, by counting. Each gets its document in place of its term. */
  #invert(ends: Int32Array): Int32Array {
    const stride = 1 + this.#layout.detail;
    const tokens = this.#tokens.view();
    const documents = this.#documents.view();
    for (let at = 0; at < tokens.length; at += stride) ends[tokens[at]! + 1]! += stride;
    for (let id = 1; id < ends.length; id++) ends[id]! += ends[id - 1]!;
    const sorted = new Int32Array(tokens.length);
    for (let i = 0, at = 0; i < documents.length; i += 3) {
      const doc = documents[i]!;
      for (const end = documents[i + 1]!; at < end; at += stride) {
        const to = (ends[tokens[at]!]! += stride) - stride;
        sorted[to] = doc;
        for (let part = 1; part < stride; part++) sorted[to + part] = tokens[at + part]!;
      }
    }
    return sorted;
  }

  /** Returns the ordinal of each term's id. */
  #writeTerms(field: FieldWriter, postings: PostingsWriter): Int32Array {
    const stride = 1 + this.#layout.detail;
    const ends = new Int32Array(this.#termIds.size + 1);
    const sorted = this.#invert(ends);
    const ordinals = new Int32Array(this.#termIds.size);
    for (const term of sortTerms([...this.#termIds.keys()])) {
      const id = this.#termIds.get(term)!;
      const start = id === 0 ? 0 : ends[id - 1]!;
      if (start === ends[id]) continue;
      collect(sorted, start, ends[id]!, stride, postings);
      ordinals[id] = field.addTerm(term, postings);
    }
    field.endTerms();
    return ordinals;
  }

  #writeLengths(field: FieldWriter): void {
    const documents = this.#documents.view();
    const column = field.column("lengths");
    for (let i = 0, start = 0; i < documents.length; i += 3) {
      column.add(documents[i]!, (documents[i + 1]! - start) / (1 + this.#layout.detail));
      start = documents[i + 1]!;
    }
    column.finish();
  }

  #writeOrdinals(field: FieldWriter, ordinals: Int32Array): void {
    const documents = this.#documents.view();
    const all = this.#tokens.view().map((id) => ordinals[id]!);
    const column = field.column("values");
    for (let i = 0, at = 0; i < documents.length; i += 3) {
      const end = documents[i + 1]!;
      if (end - at > 1) all.subarray(at, end).sort();
      while (at < end) column.add(documents[i]!, all[at++]!);
    }
    column.finish();
  }
}

/** Turns one term's sorted tokens into its postings. */
function collect(
  sorted: Int32Array,
  start: number,
  end: number,
  stride: number,
  { documents, frequencies, places }: PostingsWriter,
): void {
  places.reserve(end - start);
  const { values } = places;
  let length = 0;
  for (let at = start; at < end;) {
    const doc = sorted[at]!;
    let frequency = 0;
    for (; at < end && sorted[at] === doc; at += stride, frequency++) {
      for (let part = 1; part < stride; part++) values[length++] = sorted[at + part]!;
    }
    documents.push(doc);
    frequencies.push(frequency);
  }
  places.length = length;
}
