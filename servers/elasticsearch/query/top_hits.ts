/**
 * The best documents in an order. Within a segment every criterion is a number, lower first, and terms
 * are their ordinals; between segments the real values are compared.
 */
import { Buffer } from "node:buffer";
import { BinaryHeap } from "@std/data-structures";
import { checkOptions, either, oneOf } from "../../../_internal/options.ts";
import { JsonNumber } from "../_exact_json.ts";
import { compareLongs, isRounded, type Long, toLong } from "../_longs.ts";
import type { MappedField } from "../_mapping.ts";
import { CHARACTER_BYTES, requireRoom } from "../_room.ts";
import { fromIndexed, isNumeric } from "../_values.ts";
import type { Sort } from "../request.ts";
import type { FieldValue } from "../schema.ts";
import { hasBit, previousBit } from "../storage/bits.ts";
import { type Column, COLUMN_SHIFT } from "../storage/column.ts";
import { compareTerms, type Dictionary } from "../storage/dictionary.ts";
import { LongColumn } from "../storage/long_column.ts";
import { type Segment, SEQUENCE } from "../storage/segment.ts";
import { INVALID_QUERY, invalidQuery } from "./check.ts";
import { compile } from "./compile.ts";
import type { ComputedField, QueryContext } from "./context.ts";
import type { Scorer } from "./scorer.ts";
import { exactOf, termOf } from "./value_plans.ts";

/** A value as it is indexed, or null for none. */
type Indexed = string | Long | null;

interface Criterion {
  readonly name: string;
  /** Absent for the score, the sequence, and a field that the index lacks. */
  readonly field: MappedField | undefined;
  readonly hasTerms: boolean;
  readonly sign: 1 | -1;
  readonly mode: NonNullable<Sort["mode"]>;
  /** The key of a document without a value. */
  readonly missingKey: number;
  readonly missingValue: Indexed;
  /** For a field of nested objects: the level of the hits, and the objects that count. */
  readonly nested?: { readonly path: string; objects(index: number): Scorer | undefined };
}

export interface Ranked {
  /** The index of the segment. */
  readonly index: number;
  readonly doc: number;
  readonly score: number;
  readonly values: Indexed[];
}

const SORT_RULES = {
  field: "string",
  descending: "boolean",
  missing: either(oneOf("first", "last"), "object"),
  mode: oneOf("min", "max", "sum", "avg", "median"),
  nested: "object",
} as const;
const SCORE = "_score";
const BY_SCORE: Criterion = {
  name: SCORE,
  field: undefined,
  hasTerms: false,
  sign: -1,
  mode: "min",
  missingKey: Infinity,
  missingValue: null,
};

/** Finds a field for sorting or facets. */
export function columnField(context: QueryContext, name: string): MappedField | undefined {
  const field = context.computed?.get(name) ?? context.field(name);
  if (field?.type === "vector" || field?.encode && field.type !== "keyword" && !field.isHidden) {
    throw invalidQuery(`"${name}" of type ${field.type} cannot be sorted or counted`);
  }
  if (field?.type !== "text" || field.definition.column) return field;
  const variant = field.variants.find(({ type }) => type === "keyword");
  const advice = variant ? `use "${variant.name}"` : 'use a keyword field, or set its "column"';
  throw invalidQuery(`the text field "${name}" cannot be sorted or counted; ${advice}`);
}

export function columnOf(segment: Segment, field: MappedField): Column | undefined {
  return isNumeric(field.type) ? segment.column(field.name) : segment.ordinals(field.name);
}

function indexed({ field, name }: Pick<Criterion, "field" | "name">, value: unknown): Indexed {
  if (value === null) return null;
  if (field === undefined) {
    if (typeof value === "number" || value instanceof JsonNumber) return Number(value);
    // No document has a field that the index lacks, so any value is on the same side of them.
    if (name !== SCORE && name !== SEQUENCE) return 0;
    throw invalidQuery(`the cursor's value for "${name}" is not a number`);
  }
  if (!isNumeric(field.type)) return termOf(field, value);
  // A cursor's dates are epoch milliseconds in any format, and its averages are not rounded.
  const isNumber = typeof value === "number" || value instanceof JsonNumber;
  return isNumber && field.type !== "long" ? Number(value) : exactOf(field, value);
}

function criterionOf(context: QueryContext, given: Sort, path: string): Criterion {
  const sort = checkOptions("a sort", given ?? null, SORT_RULES, {
    ...INVALID_QUERY,
    required: ["field"],
  });
  const { field: name, descending = name === SCORE, missing = "last" } = sort;
  const { mode = descending ? "max" : "min" } = sort;
  const isOwn = name === SCORE || name === "_doc";
  const field = isOwn ? undefined : columnField(context, name);
  if (!isOwn && !field && !sort.missing && context.view.mapping.flat.entries.length > 0) {
    throw invalidQuery(`the index has no field "${name}" to sort by`);
  }
  const isIncluded = !sort.nested && field?.levels.includes(path);
  const home = isIncluded ? path : field?.nestedPath ?? path;
  if (home !== path && (!sort.nested || !home.startsWith(path))) {
    throw invalidQuery(
      `"${name}" is at another level of nested objects, which a sort must name with "nested"`,
    );
  }
  const { filter } = checkOptions(
    "a nested sort",
    sort.nested ?? {},
    { filter: "object" },
    INVALID_QUERY,
  );
  const plan = home !== path && compile(context, filter, home);
  const hasTerms = field !== undefined && !isNumeric(field.type);
  if (hasTerms && mode !== "min" && mode !== "max") throw invalidQuery(`"${name}" has no ${mode}`);
  return {
    name: name === "_doc" ? SEQUENCE : field?.name ?? name,
    field,
    ...plan && { nested: { path, objects: (index) => plan(context.view.segments[index]!, index) } },
    hasTerms,
    sign: descending ? -1 : 1,
    mode,
    missingKey: missing === "first" ? -Infinity : Infinity,
    missingValue: typeof missing === "object" && field
      ? indexed({ field, name }, missing.value)
      : null,
  };
}

function pick(
  column: Pick<Column, "values" | "start">,
  count: number,
  mode: Criterion["mode"],
): number {
  const { values, start } = column;
  if (count === 1 || mode === "min") return values[start]!;
  if (mode === "max") return values[start + count - 1]!;
  if (mode === "median") {
    return (values[start + (count - 1 >>> 1)]! + values[start + (count >>> 1)]!) / 2;
  }
  const sum = values.subarray(start, start + count).reduce((a, b) => a + b);
  return mode === "sum" ? sum : sum / count;
}

/** As {@linkcode pick}. An average beyond 2^53 loses its fraction. */
function pickLong(values: readonly Long[], mode: Criterion["mode"]): Long {
  const { length } = values;
  if (length === 1 || mode === "min") return values[0]!;
  if (mode === "max") return values.at(-1)!;
  const taken = mode === "median" ? values.slice(length - 1 >>> 1, (length >>> 1) + 1) : values;
  const sum = taken.reduce((sum: bigint, value) => sum + BigInt(value), 0n);
  const divisor = mode === "sum" ? 1 : taken.length;
  const quotient = Number(sum) / divisor;
  return isRounded(quotient) ? toLong(sum / BigInt(divisor)) : quotient;
}

function signed(sign: 1 | -1, value: Long): Long {
  return typeof value === "number" ? sign * value + 0 : sign < 0 ? -value : value;
}

/** A criterion in one segment. */
class Keys {
  readonly #criterion: Criterion;
  readonly #column: Column | undefined;
  readonly #dictionary: Dictionary | undefined;
  readonly #longs: LongColumn | undefined;
  readonly #missing: Long;
  readonly #segment: Segment;
  readonly #objects: Scorer | undefined;

  constructor(criterion: Criterion, segment: Segment, index: number) {
    this.#segment = segment;
    this.#objects = criterion.nested?.objects(index);
    const { name, field, hasTerms } = this.#criterion = criterion;
    this.#column = field ? columnOf(segment, field) : segment.column(name);
    this.#dictionary = hasTerms ? segment.dictionary(name) : undefined;
    this.#longs = LongColumn.of(segment, name);
    this.#missing = this.keyOf(criterion.missingValue);
  }

  of(doc: number, score: () => number): Long {
    const { name, sign, mode } = this.#criterion;
    if (name === SCORE) return sign * score();
    if (this.#criterion.nested) return this.#ofObjects(doc);
    const count = this.#column?.seek(doc) ?? 0;
    if (count === 0) return this.#missing;
    if (this.#longs === undefined) return sign * pick(this.#column!, count, mode);
    return signed(sign, pickLong(this.#longs.valuesOf(doc), mode));
  }

  /** Documents must come in ascending order. */
  #ofObjects(doc: number): Long {
    const { sign, mode, nested, field } = this.#criterion;
    const [objects, column] = [this.#objects, this.#column];
    if (objects === undefined || column === undefined) return this.#missing;
    const level = this.#segment.level(field!.nestedPath);
    const first = previousBit(this.#segment.level(nested!.path), doc) + 1;
    const values: Long[] = [];
    if (objects.doc < first) objects.advance(first);
    for (; objects.doc < doc; objects.advance(objects.doc + 1)) {
      const count = hasBit(level, objects.doc) ? column.seek(objects.doc) : 0;
      const own = count > 0 && this.#longs?.valuesOf(objects.doc) ||
        column.values.subarray(column.start, column.start + count);
      for (const value of own) values.push(value);
    }
    if (values.length === 0) return this.#missing;
    values.sort(compareLongs);
    if (this.#longs) return signed(sign, pickLong(values, mode));
    return sign *
      pick({ values: Float64Array.from(values, Number), start: 0 }, values.length, mode);
  }

  /** A term that the segment lacks falls between two ordinals, on its side of the value for missing ones. */
  keyOf(value: Indexed): Long {
    const { sign, missingKey, missingValue } = this.#criterion;
    if (typeof value !== "string") return value === null ? missingKey : signed(sign, value);
    const dictionary = this.#dictionary;
    const ordinal = dictionary?.seek(value) ?? 0;
    if (dictionary && ordinal < dictionary.count && dictionary.term(ordinal) === value) {
      return sign * ordinal;
    }
    const side = missingValue === null ? 0 : Math.sign(compareTerms(value, missingValue as string));
    return sign * (ordinal - 0.5 + side / 4);
  }

  valueOf(key: Long): Indexed {
    const { sign, hasTerms, missingValue } = this.#criterion;
    if (key === this.#missing) return missingValue;
    if (!hasTerms) return signed(sign, key);
    const term = this.#dictionary!.term(signed(sign, key) as number);
    requireRoom(CHARACTER_BYTES * term.length);
    return term;
  }
}

/** The longest computed text that can be sorted by. */
const MAX_KEY_BYTES = 1_024;

/** A computed criterion. Its texts have no ordinals, so the key of one is its bytes as an integer. */
class ComputedKeys {
  readonly #criterion: Criterion;
  readonly #compute: ReturnType<ComputedField["compute"]>;

  constructor(criterion: Criterion, compute: ReturnType<ComputedField["compute"]>) {
    this.#criterion = criterion;
    this.#compute = compute;
  }

  of(doc: number, score: () => number): Long {
    const { mode, hasTerms, missingValue } = this.#criterion;
    const all = this.#compute(doc, score);
    if (all.length === 0) return this.keyOf(missingValue);
    if (hasTerms || all.length === 1) return this.keyOf(all.at(mode === "max" ? -1 : 0)!);
    return this.keyOf(
      pick({ values: Float64Array.from(all as number[]), start: 0 }, all.length, mode),
    );
  }

  keyOf(value: Indexed): Long {
    const { sign, missingKey } = this.#criterion;
    if (typeof value !== "string") return value === null ? missingKey : signed(sign, value);
    const bytes = Buffer.from(value);
    if (bytes.length > MAX_KEY_BYTES) {
      throw invalidQuery(`a computed text to sort by has more than ${MAX_KEY_BYTES} bytes`);
    }
    return signed(
      sign,
      BigInt(`0x1${bytes.toString("hex")}`) << BigInt(8 * (MAX_KEY_BYTES - bytes.length)),
    );
  }

  valueOf(key: Long): Indexed {
    const { sign, missingKey } = this.#criterion;
    if (typeof key === "number") return key === missingKey ? null : signed(sign, key);
    return Buffer.from(signed(sign, key).toString(16).slice(1), "hex").toString().split(
      "\0",
      1,
    )[0]!;
  }
}

function compareKeys(a: readonly Long[], b: readonly Long[], count: number): number {
  for (let i = 0; i < count; i++) {
    if (a[i]! < b[i]!) return -1;
    if (a[i]! > b[i]!) return 1;
  }
  return 0;
}

function reversed(criterion: Criterion): Criterion {
  return { ...criterion, sign: criterion.sign < 0 ? 1 : -1, missingKey: -criterion.missingKey };
}

/** Reads the values of the document with a sequence, which may be deleted but not yet merged away. */
function valuesOf(
  { view }: QueryContext,
  criteria: readonly Criterion[],
  sequence: number,
): Indexed[] {
  for (const [index, { segment }] of view.segments.entries()) {
    const sequences = segment.column(SEQUENCE)!;
    for (let doc = 0; doc < segment.size; doc++) {
      if (!sequences.overlaps(doc >>> COLUMN_SHIFT, sequence, sequence)) {
        doc |= 2 ** COLUMN_SHIFT - 1;
      } else if (sequences.first(doc, NaN) === sequence) {
        const all = criteria.map((criterion) => new Keys(criterion, segment, index));
        return all.map((keys) => keys.valueOf(keys.of(doc, () => 0)));
      }
    }
  }
  throw invalidQuery("the document that it goes on from is gone; use a point in time");
}

export class TopHits {
  /** The best so far, in order. Complete after {@linkcode TopHits.leave}. */
  best: Ranked[] = [];
  /** Whether the best score comes first, and decides alone. */
  readonly isByScore: boolean;
  /** Whether the order is that of writing. */
  readonly isBySequence: boolean;
  /** Whether no hits are wanted. */
  readonly isEmpty: boolean;
  readonly #context: QueryContext;
  readonly #criteria: readonly Criterion[];
  /** The start and the number of the criteria of the index's order, which cursors do not show. */
  readonly #ties: [start: number, count: number];
  readonly #size: number;
  readonly #after: Indexed[] | undefined;
  readonly #afterSequence: number;
  #index = 0;
  #keys: (Keys | ComputedKeys)[] = [];
  #sequences: Column | undefined;
  #afterKeys: Long[] | undefined;
  /** The keys that a document must beat. */
  #worst: readonly Long[] | undefined;
  /** The keys, the document and the score of this segment's best; the worst is on top. */
  readonly #heap: BinaryHeap<Long[]>;

  constructor(
    context: QueryContext,
    size: number,
    sort: readonly Sort[] = [],
    after?: readonly unknown[],
    path = "",
  ) {
    const asked = sort.length > 0 ? sort.map((one) => criterionOf(context, one, path)) : [BY_SCORE];
    const place = asked.findIndex(({ name }) => name === SEQUENCE);
    const ties = path === "" ? context.indexOrder.map((one) => criterionOf(context, one, "")) : [];
    const isReversed = asked[place]?.sign === -1;
    this.#ties = [place < 0 ? asked.length : place, ties.length];
    const criteria = asked.toSpliced(this.#ties[0], 0, ...isReversed ? ties.map(reversed) : ties);
    const { length } = this.#criteria = criteria;
    this.#context = context;
    this.#size = size;
    this.isEmpty = size === 0;
    this.isByScore = length === 1 && criteria[0]!.name === SCORE && criteria[0]!.sign < 0;
    this.isBySequence = criteria[0]!.name === SEQUENCE && criteria[0]!.sign > 0;
    this.#heap = new BinaryHeap((a, b) => compareKeys(b, a, length + 1));
    const sequence = after?.[asked.length] ?? Infinity;
    const extra = (after ?? asked).length - asked.length;
    if (extra < 0 || extra > 1 || typeof sequence !== "number") {
      throw invalidQuery('"after" is not the cursor of a hit in this order');
    }
    this.#after = after && asked.map((criterion, i) => indexed(criterion, after[i]));
    this.#afterSequence = sequence;
    if (this.#after === undefined || ties.length === 0) return;
    const last = place >= 0 && extra === 0 ? this.#after[place] as number : sequence;
    // Such a cursor lies before or behind all ties.
    const isOutside = last < 0 || last >= Number.MAX_SAFE_INTEGER;
    if (isOutside) {
      this.#after.length = this.#ties[0];
      this.#afterSequence = last;
    } else this.#after.splice(this.#ties[0], 0, ...valuesOf(context, ties, last));
  }

  /** Whether it has as many documents as it needs, so that others must beat one of them. */
  get isFull(): boolean {
    return this.#worst !== undefined || this.isEmpty;
  }

  /** With `isByScore`: the score that a document must beat, or -1. */
  get floor(): number {
    return this.#worst === undefined ? -1 : -(this.#worst[0] as number);
  }

  /** With `isBySequence`: the sequence from which on documents count. */
  get firstSequence(): number {
    return this.#after?.[0] as number ?? 0;
  }

  enter(segment: Segment, index: number): void {
    const keys = this.#keys = this.#criteria.map((criterion) => {
      const compute = this.#context.computed?.get(criterion.name)?.compute(this.#context, segment);
      return compute ? new ComputedKeys(criterion, compute) : new Keys(criterion, segment, index);
    });
    const keysOf = (values: Indexed[] | undefined): Long[] | undefined =>
      values?.map((value, i) => keys[i]!.keyOf(value));
    this.#index = index;
    this.#afterKeys = keysOf(this.#after);
    this.#sequences = this.#after && segment.column(SEQUENCE);
    this.#worst = keysOf(this.best[this.#size - 1]?.values);
  }

  /** Offers documents in ascending order. Returns whether it was taken. */
  offer(doc: number, score: () => number): boolean {
    const worst = this.#worst;
    const first = this.#keys[0]!.of(doc, score);
    if (worst !== undefined && first > worst[0]! || this.isEmpty) return false;
    const keys = [first];
    const { length } = this.#keys;
    for (let i = 1; i < length; i++) keys.push(this.#keys[i]!.of(doc, score));
    if (worst !== undefined && compareKeys(keys, worst, length) >= 0) return false;
    const after = this.#afterKeys;
    const order = after === undefined ? 1 : compareKeys(keys, after, after.length);
    if (order < 0 || order === 0 && this.#sequences!.first(doc, 0) <= this.#afterSequence) {
      return false;
    }
    keys.push(doc, this.isByScore ? -first : score());
    const heap = this.#heap;
    heap.push(keys);
    if (heap.length > this.#size) heap.pop();
    if (heap.length === this.#size) this.#worst = heap.peek();
    return true;
  }

  leave(): void {
    const { length } = this.#keys;
    if (this.#heap.length === 0) return;
    const found = this.#heap.toArray().sort((a, b) => compareKeys(a, b, length + 1));
    this.#heap.clear();
    for (const keys of found) {
      const values = this.#keys.map((own, i) => own.valueOf(keys[i]!));
      const [doc, score] = keys.slice(length) as [number, number];
      this.best.push({ index: this.#index, doc, score, values });
    }
    // The sort is stable, so ties stay in the order of writing.
    this.best = this.best.sort((a, b) => this.#compare(a.values, b.values)).slice(0, this.#size);
  }

  #compare(a: readonly Indexed[], b: readonly Indexed[]): number {
    for (let i = 0; i < a.length; i++) {
      const [x, y] = [a[i]!, b[i]!];
      if (x === y) continue;
      const { sign, missingKey } = this.#criteria[i]!;
      if (x === null || y === null) return Math.sign(missingKey) * (x === null ? 1 : -1);
      return sign *
        (typeof x === "string" ? compareTerms(x, y as string) : compareLongs(x, y as Long));
    }
    return 0;
  }

  /** The values of a hit as results show them. */
  shown({ values }: Ranked): (FieldValue | null)[] {
    return values.map((value, i) => {
      const { field } = this.#criteria[i]!;
      return value !== null && field ? fromIndexed(field, value) : value as number | null;
    }).toSpliced(...this.#ties);
  }
}
