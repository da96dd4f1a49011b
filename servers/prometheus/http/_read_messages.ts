/**
 * The messages of remote read (https://prometheus.io/docs/prometheus/latest/querying/remote_read_api/).
 *
 * ```text
 * ReadRequest          1 queries, 2 accepted response types
 * Query                1 start, 2 end, 3 matchers, 4 hints (of which 2 is the function)
 * LabelMatcher         1 type, 2 name, 3 value
 * ReadResponse         1 results, each with 1 timeseries; the whole in Snappy
 * ChunkedReadResponse  1 series, 2 the query's index; each after its length and a big-endian CRC-32C
 * ChunkedSeries        1 labels, 2 chunks
 * Chunk                1 first time, 2 last time, 3 encoding, 4 data
 * ```
 */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import type { ProtobufReader } from "../../../_internal/bytes/protobuf_reader.ts";
import { ProtobufWriter } from "../../../_internal/bytes/protobuf_writer.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import {
  badData,
  clampTime,
  compress,
  readerOf,
  readFields,
  readInt64,
  readMessage,
} from "../../series/http/internal.ts";
import {
  type LabelList,
  Matcher,
  type Samples,
  type SelectedSeries,
} from "../../series/internal.ts";
import { readChunk, toChunks } from "../storage/chunks.ts";
import { keepInterval, mergeRuns } from "../storage/sample_edits.ts";
import {
  HISTOGRAM_TAG,
  LABEL_TAG,
  type Pairs,
  readHistogram,
  readLabel,
  readRepeated,
  readSample,
  SAMPLE_TAG,
  sortLabels,
  writeInt64,
  writeLabels,
} from "./protobuf.ts";

export const CHUNKED_TYPE = "application/x-streamed-protobuf; proto=prometheus.ChunkedReadResponse";
export const SAMPLES = 0, STREAMED_CHUNKS = 1;
const OPERATORS = ["=", "!=", "=~", "!~"] as const;
const FRAME_BYTES = 2 ** 20;
/** The most queries and matchers of one request. */
const MAX_PARTS = 10_000;

export interface ReadQuery {
  readonly minMs: number;
  readonly maxMs: number;
  readonly matchers: readonly Matcher[];
  /** Asks for labels without samples. */
  readonly isLabelsOnly?: boolean;
}

export function encodeReadRequest(query: ReadQuery, types = [STREAMED_CHUNKS, SAMPLES]) {
  const out = new ProtobufWriter();
  out.messageField(1, () => {
    writeInt64(out, 1, clampTime(query.minMs));
    writeInt64(out, 2, clampTime(query.maxMs));
    for (const { operator, name, value } of query.matchers) {
      out.messageField(3, () => {
        out.uintField(1, OPERATORS.indexOf(operator));
        out.tag(18);
        out.string(name);
        out.tag(26);
        out.string(value);
      });
    }
  });
  for (const type of types) out.uintField(2, type);
  return compress(out.view());
}

function readMatcher(input: ProtobufReader): Matcher {
  let type = 0, name = "", value = "";
  readMessage(input, (tag) => {
    if (tag === 8) type = input.uint32();
    else if (tag === 18) name = input.string();
    else if (tag === 26) value = input.string();
  });
  if (type >= OPERATORS.length) throw badData("invalid matcher type");
  try {
    return new Matcher(name, OPERATORS[type]!, value);
  } catch (error) {
    throw badData(messageOf(error));
  }
}

export function decodeReadRequest(bytes: Uint8Array): { queries: ReadQuery[]; types: number[] } {
  const input = readerOf(bytes), queries: ReadQuery[] = [], types: number[] = [];
  let parts = 0;
  const count = () => {
    if (++parts > MAX_PARTS) throw badData(`more than ${MAX_PARTS} queries and matchers`);
  };
  readFields(input, (tag) => {
    if (tag >>> 3 === 2) readRepeated(input, tag, types, () => input.uint32());
    if (tag !== 10) return;
    const query = { minMs: 0, maxMs: 0, matchers: [] as Matcher[], isLabelsOnly: false };
    count();
    readMessage(input, (inner) => {
      if (inner === 8) query.minMs = clampTime(readInt64(input));
      else if (inner === 16) query.maxMs = clampTime(readInt64(input));
      else if (inner === 26) {
        count();
        query.matchers.push(readMatcher(input));
      } else if (inner === 34) {
        readMessage(input, (hint) => {
          if (hint === 18) query.isLabelsOnly = input.string() === "series";
        });
      }
    });
    queries.push(query);
  });
  return { queries, types };
}

/** The frames of one series. A long one has several, each with the labels. */
export function encodeFrames(labels: LabelList, samples: Samples, queryIndex: number): Uint8Array {
  const frames = new ByteWriter(), out = new ProtobufWriter(), chunks = toChunks(samples);
  let next = chunks.next();
  do {
    out.clear();
    out.messageField(1, () => {
      writeLabels(out, labels);
      for (const limit = out.length + FRAME_BYTES; !next.done && out.length < limit;) {
        const { minMs, maxMs, encoding, bytes } = next.value;
        out.messageField(2, () => {
          writeInt64(out, 1, minMs);
          writeInt64(out, 2, maxMs);
          out.uintField(3, encoding);
          out.bytesField(4, bytes);
        });
        next = chunks.next();
      }
    });
    out.uintField(2, queryIndex);
    frames.varint(out.length);
    frames.u32(crc32c(out.view()));
    frames.append(out.view());
  } while (!next.done);
  return frames.view();
}

/** Merges the samples after the first `middle` into those, after checking that they are in order. */
function mergeChecked(samples: Samples, middle: number): void {
  for (let i = middle + 1; i < samples.length; i++) {
    if (!(samples.times[i - 1]! < samples.times[i]!)) throw badData("samples are out of order");
  }
  mergeRuns(samples, middle);
}

function readChunks(input: ProtobufReader, into: Samples): void {
  readFields(input, (tag) => {
    if (tag !== 18) return;
    let encoding = 0, bytes: Uint8Array = new Uint8Array();
    readMessage(input, (inner) => {
      if (inner === 24) encoding = input.uint32();
      else if (inner === 34) bytes = input.bytes();
    });
    const { length } = into;
    readChunk(encoding, bytes, 0, into);
    mergeChecked(into, length);
  });
}

function readPoints(input: ProtobufReader, into: Samples): void {
  readFields(input, (tag) => tag === SAMPLE_TAG && readSample(input, into));
  mergeChecked(into, 0);
  const { length } = into;
  input.pos = 0;
  readFields(input, (tag) => tag === HISTOGRAM_TAG && readHistogram(input, into));
  mergeChecked(into, length);
}

/** The series of a response, in its order. Samples are decoded when they are read. */
export function decodeReadResponse(
  bytes: Uint8Array,
  isChunked: boolean,
  { minMs, maxMs }: ReadQuery,
): SelectedSeries[] {
  const input = readerOf(bytes), found: SelectedSeries[] = [];
  const readSeries = (tag: number) => {
    if (tag !== 10) return;
    const message = input.bytes(), fields = readerOf(message), pairs: Pairs = [];
    readFields(fields, (inner) => inner === LABEL_TAG && readLabel(fields, pairs));
    if (pairs.length === 0) throw badData("a series has no labels");
    found.push({
      labels: sortLabels(pairs),
      read(into) {
        (isChunked ? readChunks : readPoints)(readerOf(message), into);
        keepInterval(into, [minMs, maxMs]);
      },
    });
  };
  if (!isChunked) readFields(input, (tag) => tag === 10 && readMessage(input, readSeries));
  while (input.pos < bytes.length) {
    const length = input.length(), start = input.pos + 4;
    if (start + length > bytes.length) input.truncated();
    const checksum = new DataView(bytes.buffer, bytes.byteOffset).getUint32(input.pos);
    if (checksum !== crc32c(bytes, start, length) >>> 0) throw badData("a frame is damaged");
    [input.pos, input.end] = [start, start + length];
    readFields(input, readSeries);
    input.end = bytes.length;
  }
  return found;
}
