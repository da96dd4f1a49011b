/**
 * The messages that remote write and remote read share, from Prometheus' `prompb/types.proto`.
 * A tag is eight times the field's number plus its wire type: 0 varint, 1 double, 2 with a length.
 *
 * ```text
 * TimeSeries  1 labels, 2 samples, 3 exemplars, 4 histograms
 * Label       1 name, 2 value
 * Sample      1 value, 2 timestamp
 * Histogram   1, 2 count as integer or float, 3 sum, 4 schema, 5 zero threshold, 6, 7 zero count,
 *             8 to 10 negative spans, deltas and counts, 11 to 13 the positive ones, 14 reset hint,
 *             15 timestamp, 16 custom bounds
 * BucketSpan  1 offset, 2 length
 * ```
 */
import type { ProtobufReader } from "../../../_internal/bytes/protobuf_reader.ts";
import type { ProtobufWriter } from "../../../_internal/bytes/protobuf_writer.ts";
import { compareText } from "../../../_internal/go_text.ts";
import { badData, enter, readInt64, readMessage } from "../../series/http/internal.ts";
import {
  fromSpans,
  type HistogramBuckets,
  type LabelList,
  MAX_BUCKETS,
  type NativeHistogram,
  type Samples,
  type Span,
  STALE_HIGH,
  STALE_LOW,
  toSpans,
} from "../../series/internal.ts";

export const LABEL_TAG = 10, SAMPLE_TAG = 18, HISTOGRAM_TAG = 34;
/** No series with more labels is decoded, whatever the database would take. */
export const MAX_LABELS = 4_096;
const RESET_HINTS = ["unknown", "reset", "not_reset", "gauge"] as const;
const HALF = 2 ** 32;

/** Reads a field of repeated numbers, packed or not. */
export function readRepeated(
  input: ProtobufReader,
  tag: number,
  into: number[],
  read: (input: ProtobufReader) => number,
): void {
  if ((tag & 7) !== 2) into.push(read(input));
  else {
    const outer = enter(input);
    while (input.pos < input.end && into.length <= MAX_BUCKETS) into.push(read(input));
    input.end = outer;
  }
  if (into.length > MAX_BUCKETS) throw badData(`a field has more than ${MAX_BUCKETS} numbers`);
}

export function writeInt64(out: ProtobufWriter, field: number, value: number): void {
  out.tag(8 * field);
  out.varint64(value >>> 0, Math.floor(value / HALF) >>> 0);
}

function readDelta(input: ProtobufReader): number {
  input.varint64();
  const size = input.hi * (HALF / 2) + (input.lo >>> 1);
  return input.lo & 1 ? -size - 1 : size;
}

function readDouble(input: ProtobufReader): number {
  return input.double();
}

export type Pairs = [name: string, value: string][];

export function readLabel(input: ProtobufReader, into: Pairs): void {
  const pair: Pairs[number] = ["", ""];
  readMessage(input, (tag) => (tag === 10 || tag === 18) && (pair[tag >> 4] = input.string()));
  if (into.push(pair) > MAX_LABELS) throw badData(`a series has more than ${MAX_LABELS} labels`);
}

/** Sorts labels, as not every sender does, and leaves out the empty ones. Duplicates stay. */
export function sortLabels(pairs: Pairs): LabelList {
  return pairs.filter(([, value]) => value !== "").sort(([a], [b]) => compareText(a, b)).flat();
}

export function writeLabels(out: ProtobufWriter, labels: LabelList): void {
  for (let i = 0; i < labels.length; i += 2) {
    out.tag(LABEL_TAG);
    const start = out.begin();
    out.tag(10);
    out.string(labels[i]!);
    out.tag(18);
    out.string(labels[i + 1]!);
    out.finish(start);
  }
}

export function readSample(input: ProtobufReader, into: Samples): void {
  const outer = enter(input);
  let timeMs = 0, low = 0, high = 0;
  while (input.pos < input.end) {
    const tag = input.tag();
    if (tag === 9) {
      low = input.sfixed32();
      high = input.sfixed32();
    } else if (tag === 16) timeMs = readInt64(input);
    else input.skip(tag);
  }
  input.end = outer;
  into.pushBits(timeMs, high, low);
}

class Side {
  readonly #spans: Span[] = [];
  readonly #deltas: number[] = [];
  readonly #counts: number[] = [];

  /** Reads the first, second or third of the side's fields. */
  read(input: ProtobufReader, tag: number, place: number): void {
    if (place === 1) return readRepeated(input, tag, this.#deltas, readDelta);
    if (place === 2) return readRepeated(input, tag, this.#counts, readDouble);
    const span = { offset: 0, length: 0 };
    readMessage(input, (inner) => {
      if (inner === 8) span.offset = input.sint32();
      else if (inner === 16) span.length = input.uint32();
    });
    if (span.offset < 0 && this.#spans.length > 0) {
      throw badData("histogram has a span whose offset is negative");
    }
    if (this.#spans.push(span) > MAX_BUCKETS) throw badData("histogram has too many spans");
  }

  finish(): HistogramBuckets {
    let count = 0;
    const counts = this.#deltas.map((delta) => count += delta).concat(this.#counts);
    if (this.#spans.reduce((sum, { length }) => sum + length, 0) !== counts.length) {
      throw badData("histogram spans specify different number of buckets than provided");
    }
    return { indexes: fromSpans(this.#spans), counts };
  }
}

export function readHistogram(input: ProtobufReader, into: Samples): void {
  const negative = new Side(), positive = new Side(), customBounds: number[] = [];
  let count = 0, sum = 0, schema = 0, zeroThreshold = 0, zeroCount = 0, hint = 0, timeMs = 0;
  let isStale = false;
  readMessage(input, (tag) => {
    const field = tag >>> 3;
    if (tag === 8 || tag === 17) count = tag === 8 ? readInt64(input) : input.double();
    else if (tag === 25) {
      const low = input.fixed32();
      isStale = input.fixed32() === STALE_HIGH && low === STALE_LOW;
      input.pos -= 8;
      sum = input.double();
    } else if (tag === 32) schema = input.sint32();
    else if (tag === 41) zeroThreshold = input.double();
    else if (tag === 48 || tag === 57) zeroCount = tag === 48 ? readInt64(input) : input.double();
    else if (field >= 8 && field <= 10) negative.read(input, tag, field - 8);
    else if (field >= 11 && field <= 13) positive.read(input, tag, field - 11);
    else if (tag === 112) hint = input.uint32();
    else if (tag === 120) timeMs = readInt64(input);
    else if (field === 16) readRepeated(input, tag, customBounds, readDouble);
  });
  if (isStale) return into.pushStale(timeMs);
  into.push(timeMs, {
    schema,
    count,
    sum,
    zeroThreshold,
    zeroCount,
    positive: positive.finish(),
    negative: negative.finish(),
    customBounds,
    resetHint: RESET_HINTS[hint] ?? "unknown",
  });
}

function writeDoubles(out: ProtobufWriter, field: number, values: readonly number[]): void {
  if (values.length === 0) return;
  out.messageField(field, () => {
    out.reserve(8 * values.length);
    for (const value of values) out.double(value);
  });
}

/** Writes the form with floats, which holds every histogram. */
function writeHistogram(out: ProtobufWriter, timeMs: number, histogram: NativeHistogram): void {
  const { count, sum, zeroThreshold, zeroCount, negative, positive } = histogram;
  for (const [tag, value] of [[17, count], [25, sum], [41, zeroThreshold], [57, zeroCount]]) {
    out.tag(tag!);
    out.double(value!);
  }
  out.tag(32);
  out.sint32(histogram.schema);
  for (const [field, side] of [[8, negative], [11, positive]] as const) {
    for (const { offset, length } of toSpans(side.indexes)) {
      out.messageField(field, () => {
        out.tag(8);
        out.sint32(offset);
        out.uintField(2, length);
      });
    }
    writeDoubles(out, field + 2, side.counts);
  }
  out.uintField(14, RESET_HINTS.indexOf(histogram.resetHint));
  writeInt64(out, 15, timeMs);
  writeDoubles(out, 16, histogram.customBounds);
}

/** Writes the samples of a `TimeSeries`. */
export function writeSamples(out: ProtobufWriter, samples: Samples): void {
  const { times, words, histograms } = samples;
  for (let i = 0; i < samples.length; i++) {
    const histogram = histograms?.[i];
    out.tag(histogram ? HISTOGRAM_TAG : SAMPLE_TAG);
    const start = out.begin();
    if (histogram) writeHistogram(out, times[i]!, histogram);
    else {
      out.tag(9);
      out.fixed32(words[2 * i]!);
      out.fixed32(words[2 * i + 1]!);
      writeInt64(out, 2, times[i]!);
    }
    out.finish(start);
  }
}
