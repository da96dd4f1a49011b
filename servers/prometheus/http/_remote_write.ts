/**
 * Receives remote write 1.0 and 2.0 (https://prometheus.io/docs/specs/prw/remote_write_spec_2_0/).
 *
 * ```text
 * 1.0  WriteRequest    1 timeseries, 3 metadata
 *      MetricMetadata  1 type, 2 metric, 4 help, 5 unit
 * 2.0  Request         4 symbols, 5 timeseries
 *      TimeSeries      1 labels as numbers of symbols, 2 samples, 3 histograms, 4 exemplars, 5 metadata
 *      Metadata        1 type, 3 help, 4 unit
 * ```
 */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import type { ProtobufReader } from "../../../_internal/bytes/protobuf_reader.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { Failure, tooLarge } from "../../../web/api/internal.ts";
import {
  badData,
  type Call,
  enter,
  readerOf,
  readFields,
  readMessage,
  TEXT_TYPE,
} from "../../series/http/internal.ts";
import { getLabel, METRIC_NAME } from "../../series/internal.ts";
import type { SeriesRef } from "../storage/store.ts";
import type { Context } from "./_context.ts";
import {
  HISTOGRAM_TAG,
  LABEL_TAG,
  MAX_LABELS,
  type Pairs,
  readHistogram,
  readLabel,
  readRepeated,
  readSample,
  SAMPLE_TAG,
  sortLabels,
} from "./protobuf.ts";
import { MAX_MALFORMED, Writing } from "./_writing.ts";

const VERSION_1 = "prometheus.WriteRequest", VERSION_2 = "io.prometheus.write.v2.Request";
const TYPES = "unknown counter gauge histogram gaugehistogram summary info stateset".split(" ");
const BATCH_SAMPLES = 1024;
/** Labels of version 2.0, once written out, may be this many times as long as the largest body. */
const MAX_EXPANSION = 8;

/** Reads the fields of one version's request. */
abstract class Receiver {
  protected readonly view: DataView;

  constructor(
    protected readonly input: ProtobufReader,
    protected readonly context: Context,
    protected readonly writing: Writing,
  ) {
    this.view = new DataView(input.buf.buffer, input.buf.byteOffset, input.buf.length);
  }

  /** Reads a nested message, to which the input is narrowed. */
  protected abstract message(tag: number): void;

  async receive(): Promise<void> {
    const { input, writing } = this, { end } = input;
    for (let malformed = 0; input.pos < end;) {
      const start = input.pos, tag = input.tag();
      if ((tag & 7) === 2) {
        enter(input);
        const next = input.end;
        try {
          this.message(tag);
        } catch (error) {
          writing.refuseMalformed(error);
          if (++malformed === MAX_MALFORMED) return writing.giveUp();
        }
        input.pos = next;
        input.end = end;
      } else input.skip(tag);
      const turn = turnIfDue(1 + (input.pos - start >> 8));
      if (turn) await turn;
    }
  }

  /** Appends the samples among the fields that are left. Returns whether any was taken. */
  protected samples(ref: SeriesRef, histogramTag: number): boolean {
    const { input, writing } = this, { samples } = writing;
    let isTaken = false;
    while (input.pos < input.end) {
      const tag = input.tag();
      if (tag === SAMPLE_TAG) {
        readSample(input, samples);
        if (samples.length === BATCH_SAMPLES) isTaken = writing.append(ref) || isTaken;
      } else if (tag === histogramTag) {
        isTaken = writing.append(ref) || isTaken;
        readHistogram(input, samples);
        // A stale histogram is stored as a float, but the sender counts it as a histogram.
        samples.histograms ??= [];
        isTaken = writing.append(ref) || isTaken;
      } else input.skip(tag);
    }
    return writing.append(ref) || isTaken;
  }
}

class Version1 extends Receiver {
  protected message(tag: number): void {
    if (tag === 10) this.#series();
    else if (tag === 26) this.#metadata();
  }

  #series(): void {
    const { input, view } = this, { seriesCache } = this.context, start = input.pos;
    // The key reaches from the first field to the last label, in whatever order the fields are.
    let keyEnd = start, isPlain = true;
    while (input.pos < input.end) {
      const before = input.pos, tag = input.tag();
      input.skip(tag);
      if (tag !== LABEL_TAG) continue;
      isPlain &&= before === keyEnd;
      keyEnd = input.pos;
    }
    const known = isPlain ? seriesCache.get(view, start, keyEnd) : undefined;
    const ref = known ?? this.#decode(start);
    input.pos = isPlain ? keyEnd : start;
    if (this.samples(ref, HISTOGRAM_TAG) && isPlain && !known) {
      seriesCache.add(view, start, keyEnd, ref);
    }
  }

  #decode(start: number): SeriesRef {
    const { input } = this, pairs: Pairs = [];
    input.pos = start;
    readFields(input, (tag) => tag === LABEL_TAG && readLabel(input, pairs));
    return { labels: sortLabels(pairs) };
  }

  #metadata(): void {
    const { input } = this;
    let metric = "", type = "unknown", help = "", unit = "";
    readFields(input, (tag) => {
      if (tag === 8) type = TYPES[input.uint32()] ?? type;
      else if (tag === 18) metric = input.lenientString();
      else if (tag === 34) help = input.lenientString();
      else if (tag === 42) unit = input.lenientString();
    });
    if (metric !== "") this.context.metadata.set(metric, { type, help, unit });
  }
}

function readUint32(input: ProtobufReader): number {
  return input.uint32();
}

class Version2 extends Receiver {
  readonly #symbols = readerOf(this.input.buf);
  /** The position of each symbol's length, in four bytes each. */
  readonly #places = new ByteWriter();
  readonly #key = new ByteWriter();
  /** The metadata that this request has set, by the numbers of its symbols. */
  readonly #described = new Map<string, string>();
  #expandedBytes = 0;

  override receive(): Promise<void> {
    const symbols = this.#symbols;
    readFields(symbols, (tag) => tag === 34 && this.#places.fixed32(symbols.pos));
    return super.receive();
  }

  /** Returns the reader, at the length of a symbol. */
  #symbol(index: number): ProtobufReader {
    if (4 * index >= this.#places.length) {
      throw badData(`symbol ${index} is outside of the table of ${this.#places.length / 4}`);
    }
    this.#symbols.pos = this.#places.dataView.getUint32(4 * index, true);
    return this.#symbols;
  }

  /** Returns the end of the symbol at the reader's position, and counts its bytes. */
  #charge(symbols: ProtobufReader): number {
    const { pos } = symbols, end = symbols.length() + symbols.pos;
    const { maxBodyBytes } = this.context.limits;
    symbols.pos = pos;
    this.#expandedBytes += end - pos;
    if (
      this.#expandedBytes > MAX_EXPANSION * maxBodyBytes ||
      this.#key.length + end - pos > maxBodyBytes
    ) throw tooLarge(maxBodyBytes);
    return end;
  }

  protected message(tag: number): void {
    if (tag !== 42) return;
    const { input } = this, { seriesCache } = this.context, start = input.pos, key = this.#key;
    const indexes: number[] = [];
    let metadataAt = 0;
    readFields(input, (inner) => {
      if (inner >>> 3 === 1) readRepeated(input, inner, indexes, readUint32);
      else if (inner === 42) metadataAt = input.pos;
    });
    if (indexes.length % 2 !== 0 || indexes.length > 2 * MAX_LABELS) {
      throw badData(`a series has ${indexes.length} references to labels' names and values`);
    }
    // No key of version 1.0 begins with a zero.
    key.clear();
    key.byte(0);
    for (const index of indexes) {
      const symbols = this.#symbol(index);
      key.range(input.buf, symbols.pos, this.#charge(symbols) - symbols.pos);
    }
    const known = seriesCache.get(key.dataView, 0, key.length);
    const ref = known ?? this.#decode(indexes);
    input.pos = start;
    if (!this.samples(ref, 26)) return;
    if (!known) seriesCache.add(key.dataView, 0, key.length, ref);
    if (metadataAt > 0) this.#metadata(getLabel(ref.labels, METRIC_NAME), metadataAt);
  }

  #decode(indexes: readonly number[]): SeriesRef {
    const pairs: Pairs = [];
    for (let i = 0; i < indexes.length; i += 2) {
      pairs.push([this.#symbol(indexes[i]!).string(), this.#symbol(indexes[i + 1]!).string()]);
    }
    return { labels: sortLabels(pairs) };
  }

  #metadata(name: string, at: number): void {
    const { input } = this, numbers = [0, 0, 0, 0, 0];
    input.pos = at;
    readMessage(input, (tag) => tag % 8 === 0 && tag <= 32 && (numbers[tag / 8] = input.uint32()));
    const [, kind = 0, , help = 0, unit = 0] = numbers, signature = `${kind} ${help} ${unit}`;
    if (kind + help + unit === 0 || this.#described.get(name) === signature) return;
    this.#described.set(name, signature);
    const text = (index: number) => {
      this.#charge(this.#symbol(index));
      return this.#symbols.lenientString();
    };
    const type = TYPES[kind] ?? "unknown", isFamily = /histogram|summary/.test(type);
    const metric = isFamily ? name.replace(/_(?:bucket|count|sum)$/, "") : name;
    this.context.metadata.set(metric, { type, help: text(help), unit: text(unit) });
  }
}

export async function remoteWrite(call: Call, context: Context): Promise<Response> {
  const version = /;\s*proto="?([^\s;"]*)/.exec(call.header("content-type"))?.[1] ?? VERSION_1;
  if (version !== VERSION_1 && version !== VERSION_2) {
    throw new Failure(415, "bad_data", `the message must be ${VERSION_1} or ${VERSION_2}`);
  }
  const writing = new Writing(call, context), input = readerOf(await call.snappyBody());
  try {
    await new (version === VERSION_1 ? Version1 : Version2)(input, context, writing).receive();
  } catch (error) {
    writing.refuseMalformed(error);
  }
  const failure = await writing.finish();
  const headers = {
    "x-prometheus-remote-write-samples-written": String(writing.floats),
    "x-prometheus-remote-write-histograms-written": String(writing.histograms),
    "x-prometheus-remote-write-exemplars-written": "0",
  };
  if (!failure) return new Response(null, { status: 204, headers });
  return new Response(`${failure.message}\n`, {
    status: failure.status,
    headers: { ...headers, ...failure.headers, "content-type": TEXT_TYPE },
  });
}
