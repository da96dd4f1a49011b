/** Merges neighbouring segments into one without their deleted documents, in small steps. */
import { FieldWriter } from "./_field_writer.ts";
import { END } from "./bits.ts";
import { COLUMN_MASK } from "./column.ts";
import { compareTerms, type Dictionary } from "./dictionary.ts";
import type { LiveSegment } from "./live_segment.ts";
import type { PagedWriter } from "./paged_file.ts";
import { type Detail, PostingsCursor, PostingsWriter } from "./postings.ts";
import { type FieldFooter, type Segment, writeFooter } from "./segment.ts";
import { StoredWriter } from "./stored.ts";

const FAN_IN = 8;
/** Smaller segments count as this size, so that they are merged without regard to balance. */
const FLOOR_BYTES = 16_384;
const MAX_MERGED_BYTES = 2 ** 30;
const MAX_DELETED_SHARE = 0.3;

function liveBytes({ segment, documents }: LiveSegment): number {
  return Math.max(FLOOR_BYTES, segment.file.sizeBytes * documents / segment.roots);
}

/**
 * Picks the cheapest run of segments of which none is over a third of the sum, so that a document is
 * rewritten a logarithmic number of times; or else a segment with many deletes.
 */
export function pickMerge(
  segments: readonly LiveSegment[],
  busy: ReadonlySet<Segment>,
): LiveSegment[] | undefined {
  let best: LiveSegment[] | undefined;
  let bestBytes = MAX_MERGED_BYTES;
  for (let first = 0; first + FAN_IN <= segments.length; first++) {
    const run = segments.slice(first, first + FAN_IN);
    const sizes = run.map(liveBytes);
    const sum = sizes.reduce((a, b) => a + b);
    if (sum >= bestBytes || 3 * Math.max(...sizes) > sum) continue;
    if (run.some(({ segment }) => busy.has(segment))) continue;
    best = run;
    bestBytes = sum;
  }
  const holed = segments.find(({ segment, deletedRoots }) =>
    deletedRoots > segment.roots * MAX_DELETED_SHARE && segment.file.sizeBytes > FLOOR_BYTES &&
    !busy.has(segment)
  );
  return best ?? (holed && [holed]);
}

/** A segment with the new number of each of its documents; -1 for deleted ones. */
export interface MergeInput {
  readonly segment: Segment;
  readonly numbers: Int32Array;
}

/** An input's place in the terms of a field. */
interface TermSource extends MergeInput {
  readonly dictionary: Dictionary;
  /** The new ordinal of each term, if a column needs them. */
  readonly ordinals: Int32Array | undefined;
  ordinal: number;
  term: string | undefined;
}

function copyPostings(source: TermSource, detail: Detail, postings: PostingsWriter): void {
  const { segment, dictionary, numbers } = source;
  const cursor = new PostingsCursor(segment.file, dictionary.entry(source.ordinal), true);
  for (let doc = cursor.advance(0); doc !== END; doc = cursor.advance(doc + 1)) {
    if (numbers[doc]! < 0) continue;
    postings.documents.push(numbers[doc]!);
    postings.frequencies.push(cursor.frequency());
    if (detail > 0) cursor.readPlaces(postings.places, detail);
  }
}

function* mergeTerms(
  sources: readonly TermSource[],
  field: FieldWriter,
  detail: Detail,
  postings: PostingsWriter,
): Generator<void> {
  for (let work = 0;;) {
    let least: string | undefined;
    for (const { term } of sources) {
      if (term !== undefined && (least === undefined || compareTerms(term, least) < 0)) {
        least = term;
      }
    }
    if (least === undefined) return field.endTerms();
    for (const source of sources) if (source.term === least) copyPostings(source, detail, postings);
    work += 16 + postings.documents.length;
    const ordinal = postings.documents.length > 0 ? field.addTerm(least, postings) : -1;
    for (const source of sources) {
      if (source.term !== least) continue;
      const { dictionary, ordinals } = source;
      if (ordinals !== undefined) ordinals[source.ordinal] = ordinal;
      source.term = ++source.ordinal < dictionary.count
        ? dictionary.term(source.ordinal)
        : undefined;
    }
    if (work < 8_192) continue;
    work = 0;
    yield;
  }
}

function mergeNorms(inputs: readonly MergeInput[], name: string, size: number): Uint8Array {
  const merged = new Uint8Array(size);
  for (const { segment, numbers } of inputs) {
    const norms = segment.norms(name)!;
    for (let doc = 0; doc < norms.length; doc++) {
      if (numbers[doc]! >= 0) merged[numbers[doc]!] = norms[doc]!;
    }
  }
  return merged;
}

function* mergeField(
  file: PagedWriter,
  size: number,
  inputs: readonly MergeInput[],
  name: string,
  postings: PostingsWriter,
): Generator<void, FieldFooter> {
  const shape = inputs[0]!.segment.fields.get(name)!;
  const field = new FieldWriter(file, size, shape, shape.norms && mergeNorms(inputs, name, size));
  const sources = shape.dictionary && inputs.map((input): TermSource => {
    const dictionary = input.segment.dictionary(name)!;
    const ordinals = shape.hasOrdinals ? new Int32Array(dictionary.count) : undefined;
    const term = dictionary.count > 0 ? dictionary.term(0) : undefined;
    return { ...input, dictionary, ordinals, ordinal: 0, term };
  });
  if (sources) yield* mergeTerms(sources, field, shape.detail, postings);
  for (const part of ["lengths", "values", "remainders"] as const) {
    if (inputs.every(({ segment }) => segment.fields.get(name)![part] === undefined)) continue;
    const merged = field.column(part);
    for (const [index, { segment, numbers }] of inputs.entries()) {
      const own = segment.column(name, part);
      // An input without remainders has a zero for each of its values.
      const column = own ?? segment.column(name)!;
      const ordinals = part === "values" ? sources?.[index]?.ordinals : undefined;
      for (let doc = 0; doc < segment.size; doc++) {
        const count = numbers[doc]! < 0 ? 0 : column.seek(doc);
        for (let i = 0; i < count; i++) {
          const value = own === undefined ? 0 : own.values[own.start + i]!;
          merged.add(numbers[doc]!, ordinals === undefined ? value : ordinals[value]!);
        }
        if ((doc & COLUMN_MASK) === COLUMN_MASK) yield;
      }
    }
    merged.finish();
  }
  return field.finish();
}

/** Writes the merged segment, pausing after each fraction of a millisecond. */
export function* mergeSegments(
  segments: readonly LiveSegment[],
  file: PagedWriter,
): Generator<void, MergeInput[]> {
  let size = 0;
  let roots = 0;
  const inputs = segments.map((live): MergeInput => ({
    segment: live.segment,
    numbers: new Int32Array(live.segment.size).map((_, doc) => live.isLive(doc) ? size++ : -1),
  }));
  const records = new StoredWriter(file);
  for (const { segment, numbers } of inputs) {
    for (const [doc, bytes, start, end] of segment.stored.entries()) {
      if (numbers[doc]! < 0) continue;
      records.add(numbers[doc]!, bytes, start, end);
      if (++roots % 64 === 0) yield;
    }
  }
  const stored = records.finish();
  const postings = new PostingsWriter();
  const fields: FieldFooter[] = [];
  for (const name of new Set(inputs.flatMap(({ segment }) => [...segment.fields.keys()]))) {
    const having = inputs.filter(({ segment }) => segment.fields.has(name));
    fields.push(yield* mergeField(file, size, having, name, postings));
  }
  writeFooter(file, { size, roots, stored, fields });
  return inputs;
}
