/**
 * The chunks of packed blocks and of summaries, which Prometheus does not read. Both are columns of floats.
 *
 * ```
 * packed (128):    count | the place of a chunk with the same times, or 0 and the times | values
 * summaries (129): count | a column for each field of a summary
 * column:          compression (0 none, 1 zstd, 2 deflate) | length | content
 * content:         decimals | divisor | order | a signed varint for each value | exceptions
 * exceptions:      count | for each, its distance from the last and its 8 bytes
 * ```
 *
 * A value is an integer times the divisor, divided by ten to the power of the decimals. The integers
 * are differenced `order` times. Any value that does not come out the same to the bit is an exception.
 */
import { Buffer } from "node:buffer";
import * as zlib from "node:zlib";
import { readZstd } from "../../common/read_zstd.ts";
import { FieldReader, FieldWriter } from "./_binary.ts";
import type { Samples, Summary } from "../../series/internal.ts";
import { type Chunk, toChunks } from "./chunks.ts";

export const PACKED_ENCODING = 128, SUMMARY_ENCODING = 129;
const PACKED_SAMPLES = 8192;
const MAX_DECIMALS = 15;
/** Two differences of such integers still fit a safe signed varint. */
const MAX_INTEGER = 2 ** 49;
const MAX_SHARED_TIMES = 4096;
const FIELDS = [
  "endMs",
  "count",
  "sum",
  "min",
  "max",
  "firstMs",
  "first",
  "lastMs",
  "last",
  "lost",
] as const;

function integerOf(value: number, scale: number): number | undefined {
  const integer = Math.round(value * scale) + 0;
  return Math.abs(integer) < MAX_INTEGER && Object.is(integer / scale, value) ? integer : undefined;
}

/** The number of decimals that costs least, and the share of values that it leaves as exceptions. */
function chooseDecimals(values: Float64Array): { decimals: number; exceptions: number } {
  const stride = Math.ceil(values.length / 256), sample = values.filter((_, i) => i % stride === 0);
  let best = { decimals: 0, exceptions: 1, bits: Infinity };
  for (let decimals = 0; decimals <= MAX_DECIMALS && best.exceptions > 0; decimals++) {
    const exceptions = sample.filter((value) =>
      integerOf(value, 10 ** decimals) === undefined
    ).length / sample.length;
    const bits = 72 * exceptions + Math.log2(10) * decimals * (1 - exceptions);
    if (bits < best.bits) best = { decimals, exceptions, bits };
  }
  return best;
}

function differences(integers: Float64Array): Float64Array {
  return integers.map((value, i) => i === 0 ? value : value - integers[i - 1]!);
}

function contentOf(values: Float64Array): Uint8Array {
  const { decimals } = chooseDecimals(values), scale = 10 ** decimals, exceptions: number[] = [];
  let last = 0, divisor = 0;
  const integers = values.map((value, i) => {
    const integer = integerOf(value, scale);
    if (integer === undefined) exceptions.push(i);
    for (let rest = Math.abs(last = integer ?? last); divisor !== 1 && rest > 0;) {
      [divisor, rest] = [rest, divisor % rest];
    }
    return last;
  }).map((integer) => integer / (divisor ||= 1));
  const orders = [integers, differences(integers), differences(differences(integers))];
  const costs = orders.map((list) =>
    list.reduce((bits, value) => bits + Math.log2(1 + Math.abs(value)), 0)
  );
  const order = costs.indexOf(Math.min(...costs)), out = new FieldWriter(2 * values.length + 32);
  for (const field of [decimals, divisor, order]) out.varint(field);
  for (const value of orders[order]!) out.signed(value);
  out.varint(exceptions.length);
  const bytes = new Uint8Array(values.buffer, values.byteOffset);
  exceptions.forEach((index, i) => {
    out.varint(index - (exceptions[i - 1] ?? 0));
    out.range(bytes, 8 * index, 8);
  });
  return out.view();
}

function writeColumn(out: FieldWriter, content: Uint8Array): void {
  // Node.js has zstd from 22.15 on.
  const method = typeof zlib.zstdCompressSync === "function" ? 1 : 2;
  const compressed = content.length < 32
    ? content
    : method === 1
    ? zlib.zstdCompressSync(content)
    : zlib.deflateRawSync(content);
  out.byte(compressed.length < content.length ? method : 0);
  out.prefixed(compressed.length < content.length ? compressed : content);
}

function readColumn(outer: FieldReader, into: Float64Array): void {
  const method = outer.byte(), stored = outer.bytes.subarray(outer.skip(outer.varint()), outer.at);
  const options = { maxOutputLength: 20 * into.length + 64 };
  const content = method === 0
    ? stored
    : (method === 1 ? readZstd : zlib.inflateRawSync)(stored, options);
  const input = new FieldReader(content, 0, content.length, outer.path);
  const scale = 10 ** input.varint(), divisor = input.varint(), order = input.varint();
  for (let i = 0, delta = 0, integer = 0; i < into.length; i++) {
    delta = (order === 2 ? delta : 0) + input.signed();
    integer = (order > 0 ? integer : 0) + delta;
    into[i] = integer * divisor / scale;
  }
  const bytes = new Uint8Array(into.buffer, into.byteOffset);
  for (let count = input.varint(), index = 0; count > 0; count--) {
    index += input.varint();
    bytes.set(content.subarray(input.skip(8), input.at), 8 * index);
  }
}

/** Packs the series of one block. Those that were scraped together share their times. */
export class Packer {
  readonly #places = new Map<string, number>();

  /** `nextPlace()` is where the next chunk will be. Floats that are not decimals stay in XOR chunks. */
  *chunks(samples: Samples, nextPlace: () => number): Generator<Chunk> {
    if (samples.histograms) return yield* toChunks(samples);
    for (let from = 0; from < samples.length; from += PACKED_SAMPLES) {
      const to = Math.min(from + PACKED_SAMPLES, samples.length),
        values = samples.values.subarray(from, to);
      if (chooseDecimals(values).exceptions > 0.5) {
        yield* toChunks(samples, from, to);
        continue;
      }
      const times = contentOf(samples.times.subarray(from, to)),
        key = Buffer.from(times).toString("latin1");
      const shared = this.#places.get(key), out = new FieldWriter();
      out.varint(to - from);
      out.varint(shared ?? 0);
      if (shared === undefined) {
        if (this.#places.size >= MAX_SHARED_TIMES) this.#places.clear();
        this.#places.set(key, nextPlace());
        writeColumn(out, times);
      }
      writeColumn(out, contentOf(values));
      yield {
        minMs: samples.times[from]!,
        maxMs: samples.times[to - 1]!,
        encoding: PACKED_ENCODING,
        bytes: out.view(),
      };
    }
  }
}

/** `chunkAt()` gives the content of another chunk of the block, and makes `input` invalid. */
export function readPackedChunk(
  input: FieldReader,
  chunkAt: (place: number) => FieldReader,
  into: Samples,
): void {
  const count = input.varint(), shared = input.varint(), { length } = into;
  into.reserve(count);
  const times = into.times.subarray(length, length + count);
  if (shared === 0) readColumn(input, times);
  readColumn(input, into.values.subarray(length, length + count));
  if (shared !== 0) {
    const other = chunkAt(shared);
    if (other.varint() !== count || other.varint() !== 0) {
      other.fail("a chunk lacks the times of another");
    }
    readColumn(other, times);
  }
  into.length += count;
}

export function toSummaryChunk(summaries: readonly Summary[]): Chunk {
  const out = new FieldWriter();
  out.varint(summaries.length);
  for (const field of FIELDS) {
    writeColumn(
      out,
      contentOf(Float64Array.from(summaries, (one) => one[field])),
    );
  }
  return {
    minMs: summaries[0]!.firstMs,
    maxMs: summaries.at(-1)!.lastMs,
    encoding: SUMMARY_ENCODING,
    bytes: out.view(),
  };
}

export function readSummaryChunk(input: FieldReader): Summary[] {
  const length = input.varint();
  const [endMs, count, sum, min, max, firstMs, first, lastMs, last, lost] = FIELDS.map(() => {
    const column = new Float64Array(length);
    readColumn(input, column);
    return column;
  });
  return Array.from({ length }, (_, i) => ({
    endMs: endMs![i]!,
    count: count![i]!,
    sum: sum![i]!,
    min: min![i]!,
    max: max![i]!,
    firstMs: firstMs![i]!,
    first: first![i]!,
    lastMs: lastMs![i]!,
    last: last![i]!,
    lost: lost![i]!,
  }));
}
