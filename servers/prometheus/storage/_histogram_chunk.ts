/**
 * Chunks of native histograms, as in Prometheus' `tsdb/docs/format/chunks.md`.
 *
 * ```
 * count (2 bytes) | flags (1 byte) | zero threshold | schema | positive spans | negative spans |
 * custom bounds | for each sample: time, count, zero count, sum, each bucket of the spans
 * ```
 *
 * Whole counts are written as deltas of deltas, and each bucket as its difference from the one before.
 * Other counts are written as XORs. A counter's chunk has no reset after its first sample.
 */
import {
  CUSTOM_SCHEMA,
  differInBounds,
  fromSpans,
  type HistogramBuckets,
  isCustom,
  isReset,
  type NativeHistogram,
  type Samples,
  type Span,
  STALE_HIGH,
  STALE_LOW,
  toSpans,
} from "../../series/internal.ts";
import { BitReader, type BitWriter, HISTOGRAM_WIDTHS as WIDTHS, XorState } from "./_bits.ts";

export const HISTOGRAM_ENCODING = 2, FLOAT_HISTOGRAM_ENCODING = 3;
const GAUGE_FLAGS = 0b1100_0000;
const MAX_SHORT_BOUND = 33_554_430;

const scratch = new Float64Array(1), halves = new Int32Array(scratch.buffer);

function writeFloat(out: BitWriter, value: number, state = new XorState()): void {
  scratch[0] = value;
  out.long(state.high = halves[1]!, state.low = halves[0]!, 64);
}

function valueOf({ high, low }: XorState): number {
  halves[0] = low;
  halves[1] = high;
  return scratch[0]!;
}

function readFloat(input: BitReader): number {
  const state = new XorState();
  input.float(state);
  return valueOf(state);
}

/** Whether a histogram can follow another in one chunk. */
export function continuesChunk(previous: NativeHistogram, next: NativeHistogram): boolean {
  const isGauge = next.resetHint === "gauge";
  return previous.schema === next.schema && previous.zeroThreshold === next.zeroThreshold &&
    !differInBounds(previous, next) && isGauge === (previous.resetHint === "gauge") &&
    (isGauge ||
      (next.resetHint !== "reset" && !isReset(previous, { ...next, resetHint: "unknown" })));
}

/** One field of all samples. With a state it is a float, and otherwise a delta of deltas. */
class Field {
  value = 0;
  #delta = 0;
  #isFirst = true;

  constructor(readonly state: XorState | undefined, readonly isSigned = true) {}

  write(out: BitWriter, value: number): void {
    if (this.#isFirst) {
      if (this.state) writeFloat(out, value, this.state);
      else out.integer(value, WIDTHS, this.isSigned);
    } else if (this.state) {
      scratch[0] = value;
      out.xor(this.state, halves[1]!, halves[0]!);
    } else {
      out.integer(value - this.value - this.#delta, WIDTHS);
      this.#delta = value - this.value;
    }
    this.value = value;
    this.#isFirst = false;
  }

  read(input: BitReader): number {
    if (this.state) {
      if (this.#isFirst) input.float(this.state);
      else input.xor(this.state);
      this.value = valueOf(this.state);
    } else if (this.#isFirst) this.value = input.integer(WIDTHS, this.isSigned);
    else this.value += this.#delta += input.integer(WIDTHS);
    this.#isFirst = false;
    return this.value;
  }
}

function fieldsOf(isWhole: boolean, sides: readonly (readonly number[])[]) {
  const counter = (isSigned: boolean) => new Field(isWhole ? undefined : new XorState(), isSigned);
  return {
    time: new Field(undefined),
    count: counter(false),
    zeroCount: counter(false),
    sum: new Field(new XorState()),
    buckets: sides.map((indexes) => indexes.map(() => counter(true))),
  };
}

function writeLayout(out: BitWriter, histogram: NativeHistogram, sides: readonly number[][]): void {
  const { zeroThreshold, schema, customBounds } = histogram,
    code = Math.round(Math.log2(zeroThreshold)) + 244;
  const isPower = code >= 1 && code <= 254 && 2 ** (code - 244) === zeroThreshold;
  out.short(zeroThreshold === 0 ? 0 : isPower ? code : 255, 8);
  if (zeroThreshold !== 0 && !isPower) writeFloat(out, zeroThreshold);
  out.integer(schema, WIDTHS);
  for (const spans of sides.map(toSpans)) {
    out.integer(spans.length, WIDTHS, false);
    for (const { offset, length } of spans) {
      out.integer(length, WIDTHS, false);
      out.integer(offset, WIDTHS);
    }
  }
  if (isCustom(histogram)) out.integer(customBounds.length, WIDTHS, false);
  for (const bound of customBounds) {
    const thousandths = Math.round(bound * 1000);
    const isShort = bound >= 0 && thousandths <= MAX_SHORT_BOUND && thousandths / 1000 === bound;
    out.integer(isShort ? thousandths + 1 : 0, WIDTHS, false);
    if (!isShort) writeFloat(out, bound);
  }
}

/** Writes histograms of which each continues the chunk of the one before. Returns the encoding. */
export function writeHistogramChunk(
  out: BitWriter,
  times: ArrayLike<number>,
  histograms: readonly NativeHistogram[],
): number {
  const first = histograms[0]!, names = ["positive", "negative"] as const;
  const sides = names.map((name) =>
    [...new Set(histograms.flatMap((one) => one[name].indexes))].sort((a, b) => a - b)
  );
  const isCount = (count: number) => Number.isInteger(count) && count >= 0 && count < 2 ** 50;
  const isWhole = histograms.every(({ count, zeroCount, positive, negative }) =>
    isCount(count) && isCount(zeroCount) && positive.counts.every(isCount) &&
    negative.counts.every(isCount)
  );
  const fields = fieldsOf(isWhole, sides),
    fieldBytes = 10 * (4 + sides[0]!.length + sides[1]!.length);
  out.moveTo(out.length);
  out.reserve(2 * fieldBytes + 10 * first.customBounds.length);
  out.short(histograms.length, 16);
  out.short(first.resetHint === "gauge" ? GAUGE_FLAGS : 0, 8);
  writeLayout(out, first, sides);
  histograms.forEach((histogram, i) => {
    out.reserve(fieldBytes);
    fields.time.write(out, times[i]!);
    for (const name of ["count", "zeroCount", "sum"] as const) {
      fields[name].write(out, histogram[name]);
    }
    names.forEach((name, side) => {
      const { indexes, counts } = histogram[name];
      let at = 0, previous = 0;
      sides[side]!.forEach((index, j) => {
        const count = indexes[at] === index ? counts[at++]! : 0;
        fields.buckets[side]![j]!.write(out, isWhole ? count - previous : count);
        previous = count;
      });
    });
  });
  return isWhole ? HISTOGRAM_ENCODING : FLOAT_HISTOGRAM_ENCODING;
}

export function readHistogramChunk(
  bytes: Uint8Array,
  start: number,
  encoding: number,
  into: Samples,
): void {
  const input = new BitReader(bytes, start),
    length = input.short(16),
    isWhole = encoding === HISTOGRAM_ENCODING;
  const isGauge = (input.short(8) & GAUGE_FLAGS) === GAUGE_FLAGS, code = input.short(8);
  const zeroThreshold = code === 0 ? 0 : code === 255 ? readFloat(input) : 2 ** (code - 244);
  const schema = input.integer(WIDTHS), unsigned = () => input.integer(WIDTHS, false);
  const list = <Item>(read: () => Item) =>
    Array.from({ length: Math.min(unsigned(), 8 * bytes.length) }, read);
  const readSide = () =>
    fromSpans(list((): Span => ({ length: unsigned(), offset: input.integer(WIDTHS) })));
  const sides = [readSide(), readSide()], fields = fieldsOf(isWhole, sides);
  const customBounds = schema !== CUSTOM_SCHEMA ? [] : list(() => {
    const code = unsigned();
    return code === 0 ? readFloat(input) : (code - 1) / 1000;
  });
  const readBuckets = (side: number): HistogramBuckets => {
    let count = 0;
    const counts = fields.buckets[side]!.map((field) =>
      count = (isWhole ? count : 0) + field.read(input)
    );
    return { indexes: sides[side]!, counts };
  };
  for (let i = 0; i < length; i++) {
    const timeMs = fields.time.read(input), count = fields.count.read(input);
    const zeroCount = fields.zeroCount.read(input), sum = fields.sum.read(input);
    if (fields.sum.state!.high === STALE_HIGH && fields.sum.state!.low === STALE_LOW) {
      into.pushStale(timeMs);
      continue;
    }
    const positive = readBuckets(0), negative = readBuckets(1);
    const resetHint = isGauge ? "gauge" : i === 0 ? "unknown" : "not_reset";
    into.push(timeMs, {
      schema,
      count,
      sum,
      zeroThreshold,
      zeroCount,
      positive,
      negative,
      customBounds,
      resetHint,
    });
  }
}
