/**
 * The records of the write-ahead log, as in Prometheus' `tsdb/docs/format/wal.md`. Each begins with its type.
 *
 * ```
 * series:     for each: number (8 bytes), count, names and values
 * samples:    number, time (8 bytes each) | for each: the differences from those, value
 * tombstones: for each: number (8 bytes), first and last time
 * ```
 */
import {
  CUSTOM_SCHEMA,
  fromSpans,
  isCustom,
  type LabelList,
  type NativeHistogram,
  Samples,
  STALE_HIGH,
  STALE_LOW,
  TimeSeriesError,
  toSpans,
} from "../../series/internal.ts";
import { type FieldReader, FieldWriter } from "./_binary.ts";
import type { Interval } from "./sample_edits.ts";

const SERIES = 1, FLOATS = 2, TOMBSTONES = 3;
const HISTOGRAMS = 7, FLOAT_HISTOGRAMS = 8, CUSTOM_HISTOGRAMS = 9, CUSTOM_FLOAT_HISTOGRAMS = 10;
const HINTS = ["unknown", "reset", "not_reset", "gauge"] as const;

class RecordWriter extends FieldWriter {
  #firstId = 0;
  #firstMs = 0;

  constructor(readonly type: number) {
    super();
  }

  entry(id: number): void {
    if (this.length === 0) this.byte(this.type);
    this.i64(id);
  }

  sample(id: number, timeMs: number): void {
    if (this.length === 0) {
      this.entry(this.#firstId = id);
      this.i64(this.#firstMs = timeMs);
    }
    this.signed(id - this.#firstId);
    this.signed(timeMs - this.#firstMs);
  }
}

/** Collects changes as one record of each type. */
export class RecordBatch {
  /** The latest time that the records speak of. */
  maxMs = -Infinity;
  readonly #series = new RecordWriter(SERIES);
  readonly #floats = new RecordWriter(FLOATS);
  readonly #histograms = new RecordWriter(FLOAT_HISTOGRAMS);
  readonly #customHistograms = new RecordWriter(CUSTOM_FLOAT_HISTOGRAMS);
  readonly #tombstones = new RecordWriter(TOMBSTONES);
  readonly #all = [
    this.#series,
    this.#floats,
    this.#histograms,
    this.#customHistograms,
    this.#tombstones,
  ];

  get sizeBytes(): number {
    return this.#series.length + this.#floats.length + this.#histograms.length +
      this.#customHistograms.length;
  }

  get records(): Uint8Array[] {
    return this.#all.filter(({ length }) => length > 0).map((out) => out.view());
  }

  clear(): void {
    for (const out of this.#all) out.clear();
    this.maxMs = -Infinity;
  }

  series(id: number, labels: LabelList): void {
    this.#series.entry(id);
    this.#series.varint(labels.length / 2);
    for (const text of labels) this.#series.string(text);
  }

  sample(id: number, samples: Samples, index: number): void {
    const timeMs = samples.times[index]!, histogram = samples.histograms?.[index];
    if (timeMs > this.maxMs) this.maxMs = timeMs;
    const out = !histogram
      ? this.#floats
      : isCustom(histogram)
      ? this.#customHistograms
      : this.#histograms;
    out.sample(id, timeMs);
    if (histogram) return writeHistogram(out, histogram);
    out.u32(samples.words[2 * index + 1]!);
    out.u32(samples.words[2 * index]!);
  }

  tombstone(id: number, interval: Interval): void {
    this.#tombstones.entry(id);
    for (const timeMs of interval) this.#tombstones.signed(timeMs);
    this.maxMs = Math.max(this.maxMs, interval[1]);
  }
}

function writeHistogram(out: FieldWriter, histogram: NativeHistogram): void {
  const {
    resetHint,
    schema,
    zeroThreshold,
    zeroCount,
    count,
    sum,
    positive,
    negative,
    customBounds,
  } = histogram;
  out.byte(HINTS.indexOf(resetHint));
  out.signed(schema);
  for (const value of [zeroThreshold, zeroCount, count, sum]) out.float(value);
  for (const spans of [positive.indexes, negative.indexes].map(toSpans)) {
    out.varint(spans.length);
    for (const { offset, length } of spans) {
      out.signed(offset);
      out.varint(length);
    }
  }
  for (
    const values of [positive.counts, negative.counts, ...isCustom(histogram) ? [customBounds] : []]
  ) {
    out.varint(values.length);
    for (const value of values) out.float(value);
  }
}

function readHistogram(input: FieldReader, isWhole: boolean): NativeHistogram | undefined {
  const resetHint = HINTS[input.byte()] ?? "unknown",
    schema = input.signed(),
    zeroThreshold = input.float();
  const total = () => isWhole ? input.varint() : input.float();
  const zeroCount = total(),
    count = total(),
    isStale = input.i32() === STALE_HIGH && input.bytes[input.at + 3] === STALE_LOW;
  input.at -= 4;
  const sum = input.float();
  const [positive, negative] = [0, 1]
    .map(() => fromSpans(input.list(() => ({ offset: input.signed(), length: input.varint() }))))
    .map((indexes) => {
      let last = 0;
      return {
        indexes,
        counts: input.list(() => isWhole ? last += input.signed() : input.float()),
      };
    });
  const customBounds = schema === CUSTOM_SCHEMA ? input.list(() => input.float()) : [];
  if (isStale) return undefined;
  return {
    schema,
    count,
    sum,
    zeroThreshold,
    zeroCount,
    positive: positive!,
    negative: negative!,
    customBounds,
    resetHint,
  };
}

export interface RecordHandler {
  series(id: number, labels: LabelList): void;
  /** The buffer has one sample. */
  sample(id: number, sample: Samples): void;
  tombstone(id: number, interval: Interval): void;
}

const sample = new Samples(1);

/** Exemplars, metadata and Prometheus' notes about its own memory are passed over. */
export function replayRecord(input: FieldReader, handler: RecordHandler): void {
  const type = input.byte();
  if (type > CUSTOM_FLOAT_HISTOGRAMS) {
    throw new TimeSeriesError(
      "unsupported",
      `Cannot read ${input.path}: records of type ${type} are not supported`,
    );
  }
  while (type === SERIES && input.at < input.end) {
    handler.series(input.i64(), input.list(() => [input.string(), input.string()]).flat());
  }
  while (type === TOMBSTONES && input.at < input.end) {
    handler.tombstone(input.i64(), [input.signed(), input.signed()]);
  }
  if ((type !== FLOATS && type < HISTOGRAMS) || input.at === input.end) return;
  for (const firstId = input.i64(), firstMs = input.i64(); input.at < input.end;) {
    const id = firstId + input.signed(), timeMs = firstMs + input.signed();
    sample.clear();
    if (type === FLOATS) sample.pushBits(timeMs, input.i32(), input.i32());
    else {
      const histogram = readHistogram(input, type === HISTOGRAMS || type === CUSTOM_HISTOGRAMS);
      if (histogram) sample.push(timeMs, histogram);
      else sample.pushStale(timeMs);
    }
    handler.sample(id, sample);
  }
}
