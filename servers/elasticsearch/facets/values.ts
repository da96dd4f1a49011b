/** Reads one field's values for sets of documents, by column. */
import { partitionPoint } from "../../../_internal/partition_point.ts";
import { JsonNumber } from "../_exact_json.ts";
import { compareLongs, joinLong, type Long, remainderOf } from "../_longs.ts";
import type { MappedField } from "../_mapping.ts";
import { CHARACTER_BYTES, requireRoom } from "../_room.ts";
import { fromIndexed, isNumeric } from "../_values.ts";
import type { FieldFacet } from "../facet.ts";
import { invalidQuery } from "../query/check.ts";
import type { ComputedField, QueryContext } from "../query/context.ts";
import { columnField, columnOf } from "../query/top_hits.ts";
import { exactOf, termOf } from "../query/value_plans.ts";
import type { FieldValue, QueryValue } from "../schema.ts";
import { IntList } from "../storage/packing.ts";
import { compareTerms } from "../storage/dictionary.ts";
import { LongColumn } from "../storage/long_column.ts";
import type { Segment } from "../storage/segment.ts";

/** For each segment, some of its documents in ascending order. */
export type Documents = readonly Int32Array[];
/** A value as it is indexed. */
export type Key = string | Long;
/** Maps a value to that of its bucket. It must not fall as values rise. */
export type Rounding = (value: number) => number;

export function countDocuments(documents: Documents): number {
  return documents.reduce((sum, { length }) => sum + length, 0);
}

export function compareKeys(a: Key, b: Key): number {
  return typeof a === "string" ? compareTerms(a, b as string) : compareLongs(a, b as Long);
}

/** Different numbers in ascending order, and how often each occurs. */
interface Tally {
  readonly values: Float64Array;
  readonly counts: Int32Array;
}

/** Reorders the numbers. Integers that lie close together are counted, and the rest is sorted. */
function tally(numbers: Float64Array): Tally {
  let min = Infinity;
  let max = -Infinity;
  let areIntegers = true;
  for (let i = 0; i < numbers.length; i++) {
    const value = numbers[i]!;
    if (value < min) min = value;
    if (value > max) max = value;
    if (Math.floor(value) !== value) areIntegers = false;
  }
  let size = 0;
  if (numbers.length > 0 && areIntegers && max - min < 8 * numbers.length) {
    const counts = new Int32Array(max - min + 1);
    for (let i = 0; i < numbers.length; i++) counts[numbers[i]! - min]!++;
    for (let i = 0; i < counts.length; i++) {
      if (counts[i] === 0) continue;
      numbers[size] = min + i;
      counts[size++] = counts[i]!;
    }
    return { values: numbers.subarray(0, size), counts };
  }
  const counts = new Int32Array(numbers.length);
  for (const value of numbers.sort()) {
    if (size === 0 || numbers[size - 1] !== value) numbers[size++] = value;
    counts[size - 1]!++;
  }
  return { values: numbers.subarray(0, size), counts };
}

/** A guess at the heap that a computed text's list of documents takes. */
const GROUP_BYTES = 128;
/** Leaves room for the remainders on both sides of a double. */
const RANK_STEP = 4_096;

function rankOf(sorted: Float64Array, value: number): number {
  return partitionPoint(0, sorted.length - 1, (at) => sorted[at]! < value);
}

/** In a segment a term is its ordinal. This is the one of a `missing` value that the segment lacks. */
function placeOf(segment: Segment, field: string, term: string): number {
  const dictionary = segment.dictionary(field);
  if (dictionary === undefined) return -0.5;
  const ordinal = dictionary.seek(term);
  return ordinal < dictionary.count && dictionary.term(ordinal) === term ? ordinal : ordinal - 0.5;
}

export class FieldValues {
  /** Absent if the index lacks the field. */
  readonly field: MappedField | undefined;
  readonly hasTerms: boolean;
  readonly #context: QueryContext;
  readonly #name: string;
  readonly #computed: ComputedField | undefined;
  readonly #missing: Key | undefined;

  constructor(context: QueryContext, { field: name, missing }: FieldFacet) {
    const field = this.field = columnField(context, name);
    this.hasTerms = field ? !isNumeric(field.type) : typeof missing === "string";
    this.#context = context;
    this.#name = field?.name ?? name;
    this.#computed = context.computed?.get(name);
    this.#missing = missing === undefined ? undefined : this.keyOf(missing);
  }

  requireNumbers(purpose: string): void {
    if (this.hasTerms) {
      throw invalidQuery(`${purpose} needs numbers or dates, which "${this.#name}" does not hold`);
    }
  }

  keyOf(value: QueryValue): Key {
    const { field } = this;
    if (field === undefined) return this.hasTerms ? String(value) : Number(value);
    if (this.hasTerms) return termOf(field, value);
    const isNumber = typeof value === "number" || value instanceof JsonNumber;
    if (field.type === "date" && isNumber) return Number(value);
    return exactOf(field, value, { nowMs: this.#context.nowMs });
  }

  shown(key: Key): FieldValue {
    return this.field ? fromIndexed(this.field, key) : key as FieldValue;
  }

  /** The number that stands for a key in a segment. */
  numberIn(index: number, key: Key): number {
    return typeof key !== "string"
      ? Number(key)
      : placeOf(this.#context.view.segments[index]!.segment, this.#name, key);
  }

  /**
   * Lists the values of some documents of a segment.
   *
   * @param round Makes each document count once for each rounded value.
   * @param owners Receives the document of each value.
   */
  read(index: number, docs: Int32Array, round?: Rounding, owners?: IntList): Float64Array {
    this.#context.poll(1 + (docs.length >>> 4));
    if (this.#computed) return this.#readComputed(index, docs, round, owners);
    const { segment } = this.#context.view.segments[index]!;
    const column = docs.length > 0 && this.field ? columnOf(segment, this.field) : undefined;
    const missing = this.#missing === undefined ? undefined : this.numberIn(index, this.#missing);
    let values = new Float64Array(docs.length);
    let size = 0;
    for (let i = 0; i < docs.length; i++) {
      const count = column === undefined ? 0 : column.seek(docs[i]!);
      const taken = count === 0 && missing !== undefined ? 1 : count;
      if (size + taken > values.length) {
        const grown = new Float64Array(2 * (size + taken));
        grown.set(values);
        values = grown;
      }
      for (let k = 0; k < taken; k++) {
        let value = count === 0 ? missing! : column!.values[column!.start + k]!;
        if (round !== undefined) {
          value = round(value);
          if (k > 0 && values[size - 1] === value) continue;
        }
        values[size++] = value;
        owners?.push(docs[i]!);
      }
    }
    return values.subarray(0, size);
  }

  /** Lists each document's computed values. */
  *#compute(index: number, docs: Int32Array): Iterable<[doc: number, values: Key[]]> {
    const compute = this.#computed!.compute(
      this.#context,
      this.#context.view.segments[index]!.segment,
    );
    for (const doc of docs) {
      const values = compute(doc, () => this.#context.scores[index]?.[doc] ?? 0);
      yield [doc, values.length === 0 && this.#missing !== undefined ? [this.#missing] : values];
    }
  }

  #readComputed(index: number, docs: Int32Array, round?: Rounding, owners?: IntList): Float64Array {
    const numbers: number[] = [];
    for (const [doc, values] of this.#compute(index, docs)) {
      const own = values.map((value) => this.hasTerms ? 0 : Number(value));
      for (const value of round ? new Set(own.map(round)) : own) {
        numbers.push(value);
        owners?.push(doc);
      }
    }
    return Float64Array.from(numbers);
  }

  /** Returns the documents of each computed text, which has no ordinal to stand for it. */
  #groupComputed(index: number, docs: Int32Array): Map<Key, number[]> {
    const groups = new Map<Key, number[]>();
    for (const [doc, values] of this.#compute(index, docs)) {
      for (const value of new Set(values)) {
        if (groups.get(value)?.push(doc)) continue;
        requireRoom(GROUP_BYTES + CHARACTER_BYTES * `${value}`.length);
        groups.set(value, [doc]);
      }
    }
    return groups;
  }

  /**
   * Calls `visit` for each different value in ascending order, with the number of documents that have it.
   *
   * @param others Documents whose values are visited too, but not counted.
   */
  count(
    documents: Documents,
    visit: (key: Key, count: number) => void,
    { round, others = [] }: { round?: Rounding; others?: Documents } = {},
  ): void {
    const sources = [documents, others].flatMap((sets, isOther) =>
      sets.flatMap((docs, index) => {
        const own = this.#tally(index, docs, round);
        if (own.values.length === 0) return [];
        return [{
          ...own,
          weight: 1 - isOther,
          at: 0,
          key: own.keyOf(own.values[0]!) as Key | undefined,
        }];
      })
    );
    for (;;) {
      let least: Key | undefined;
      for (const { key } of sources) {
        if (key !== undefined && (least === undefined || compareKeys(key, least) < 0)) least = key;
      }
      if (least === undefined) return;
      let count = 0;
      for (const source of sources) {
        if (source.key !== least) continue;
        count += source.weight * source.counts[source.at]!;
        const next = source.values[++source.at];
        source.key = next === undefined ? undefined : source.keyOf(next);
      }
      this.#context.poll();
      visit(least, count);
    }
  }

  #tally(index: number, docs: Int32Array, round?: Rounding): Tally & { keyOf(value: number): Key } {
    if (this.#computed && this.hasTerms) {
      const groups = this.#groupComputed(index, docs);
      const keys = [...groups.keys()].sort(compareKeys);
      const counts = Int32Array.from(keys, (key) => groups.get(key)!.length);
      return { values: Float64Array.from(keys.keys()), counts, keyOf: (at) => keys[at]! };
    }
    const ordinals = this.hasTerms && this.#missing === undefined &&
      this.#tallyOrdinals(index, docs);
    if (ordinals) return { ...ordinals, keyOf: (value) => this.#keyAt(index, value) };
    const longs = round ? undefined : this.#longs(index, docs);
    if (longs === undefined) {
      const numbers = this.read(index, docs, round ?? (this.hasTerms ? undefined : same));
      return { ...tally(numbers), keyOf: (value) => this.#keyAt(index, value) };
    }
    // Each value becomes a safe integer in the same order: the rank of its double, and its remainder.
    const all = this.read(index, docs);
    const codes = new Float64Array(all.length);
    const nearest = tally(all).values;
    let size = 0;
    for (const [, value] of longs) {
      codes[size++] = rankOf(nearest, Number(value)) * RANK_STEP + remainderOf(value);
    }
    const keyOf = (code: number): Key => {
      const rank = Math.abs(Math.round(code / RANK_STEP));
      return joinLong(nearest[rank]!, code - rank * RANK_STEP);
    };
    return { ...tally(codes.subarray(0, size)), keyOf };
  }

  /** Counts terms straight from their column, unless the field has many more of them than there are documents. */
  #tallyOrdinals(index: number, docs: Int32Array): Tally | undefined {
    const { segment } = this.#context.view.segments[index]!;
    const terms = segment.dictionary(this.#name)?.count ?? Infinity;
    if (terms > 8 * docs.length) return undefined;
    this.#context.poll(1 + (docs.length >>> 4));
    const counts = new Int32Array(terms);
    columnOf(segment, this.field!)!.count(docs, counts);
    const values = Float64Array.from(counts.keys()).filter((ordinal) => counts[ordinal]! > 0);
    return { values, counts: counts.filter((count) => count > 0) };
  }

  /** Lists each document's different values, unless doubles hold them all. */
  #longs(index: number, docs: Int32Array): Iterable<[doc: number, value: Long]> | undefined {
    const { segment } = this.#context.view.segments[index]!;
    const exact = LongColumn.of(segment, this.#name);
    const missing = this.#missing === undefined ? [] : [this.#missing as Long];
    if (exact === undefined && typeof missing[0] !== "bigint") return undefined;
    const column = segment.column(this.#name);
    return (function* () {
      for (const doc of docs) {
        const count = column?.seek(doc) ?? 0;
        const values = count === 0
          ? missing
          : exact?.valuesOf(doc) ?? column!.values.subarray(column!.start, column!.start + count);
        for (let i = 0; i < values.length; i++) {
          if (i === 0 || values[i] !== values[i - 1]) yield [doc, values[i]!];
        }
      }
    })();
  }

  #keyAt(index: number, value: number): Key {
    if (!this.hasTerms) return value;
    if (!Number.isInteger(value)) return this.#missing!;
    return this.#context.view.segments[index]!.segment.dictionary(this.#name)!.term(value);
  }

  /** Returns the documents that have each of some values. */
  partition(documents: Documents, keys: readonly Key[], round?: Rounding): Documents[] {
    const bySegment = documents.map((docs, index) => {
      if (this.#computed && this.hasTerms) {
        const groups = this.#groupComputed(index, docs);
        return keys.map((key) => new Int32Array(groups.get(key) ?? []));
      }
      const lists = new Map<Key, number[]>();
      const longs = round ? undefined : this.#longs(index, docs);
      const wanted = keys.map((key) => {
        const number = docs.length === 0 ? NaN : this.numberIn(index, key);
        const list: number[] = [];
        if (!this.hasTerms || Number.isInteger(number) || key === this.#missing) {
          lists.set(typeof key === "bigint" ? key : number, list);
        }
        return list;
      });
      if (longs === undefined) {
        const owners = new IntList(docs.length);
        this.read(index, docs, round ?? same, owners).forEach((value, i) =>
          lists.get(value)?.push(owners.values[i]!)
        );
      }
      for (const [doc, value] of longs ?? []) lists.get(value)?.push(doc);
      return wanted.map((list) => list.length === 0 ? NO_DOCS : new Int32Array(list));
    });
    return keys.map((_, i) => bySegment.map((lists) => lists[i]!));
  }
}

export const NO_DOCS: Int32Array = new Int32Array(0);

function same(value: number): number {
  return value;
}
