/**
 * A chunk: lines of one stream in the order of time, about a megabyte before compression.
 *
 *     chunk := part(token filter)  part(packed(positions))  part(text)
 *     part  := bytes  CRC-32(fixed32)
 *     text  := field(packed(…)) for the dictionary, the choices and the variables of the lines, and
 *              then of their metadata, if any line has some
 *     packed(bytes) := size(varint)  the compressed bytes, or the bytes if that is no longer
 *
 * The segment's index has the codec and the sizes of the parts. A query reads only the parts that
 * it needs. See `_token_filter.ts`, `_positions.ts` and `_text_column.ts` for their contents.
 */
import { Buffer } from "node:buffer";
import * as zlib from "node:zlib";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { readVarint, varintEnd } from "../../../_internal/bytes/read_varint.ts";
import { readZstd } from "../../common/read_zstd.ts";
import { runtimeHas } from "../../../_internal/runtime_has.ts";
import { LogsError } from "../errors.ts";
import type { Entry, Stream } from "./entry.ts";
import { joinFields, splitFields, withChecksum } from "./_framing.ts";
import type { Needle } from "./needle.ts";
import { encodePositions, Positions } from "./_positions.ts";
import { encodeTexts, TextReader } from "./_text_column.ts";
import { buildFilter } from "./_token_filter.ts";

export const CODECS = ["zstd", "deflate"] as const;
export type Codec = typeof CODECS[number];

/** The text at which a chunk is cut. */
const CHUNK_BYTES = 1 << 20;
const MAX_CHUNK_LINES = 32_768;
/** Fewer lines than this, or lines closer in time, are not worth a chunk of their own. */
const MIN_BROKEN_BYTES = 16_384, MIN_BREAK_MS = 60_000;
/** The share of the compressed text that the filter may add. */
const FILTER_SHARE = 0.08;
const MIN_FILTER_BYTES = 256;
/** Lower levels are a fifth worse than gzip on free text. Numbers gain little from any but the lowest. */
const DICTIONARY_LEVEL = 7;
const MIN_PACKED_BYTES = 48;

/** The facts about a chunk that stay in memory. */
export interface ChunkInfo {
  readonly stream: Stream;
  readonly codec: Codec;
  readonly lines: number;
  /** The size of the text before compression. */
  readonly textBytes: number;
  readonly minMs: number;
  readonly maxMs: number;
  readonly minSequence: number;
  readonly maxSequence: number;
  readonly filterSize: number;
  readonly positionsSize: number;
  readonly textSize: number;
}

export interface EncodedChunk {
  readonly info: ChunkInfo;
  readonly bytes: Uint8Array;
}

export function chunkSize({ filterSize, positionsSize, textSize }: ChunkInfo): number {
  return filterSize + positionsSize + textSize;
}

/** @throws {LogsError} If the runtime cannot write the codec. */
export function requireCodec(codec: Codec): void {
  if (codec !== "zstd" || runtimeHas.zstd) return;
  throw new LogsError("unsupported", "This runtime has no zstd: it needs Deno or Node.js 22.15");
}

export function defaultCodec(): Codec {
  return runtimeHas.zstd ? "zstd" : "deflate";
}

function compress(codec: Codec, bytes: Uint8Array, isDictionary: boolean): Uint8Array {
  if (codec === "deflate") return zlib.deflateRawSync(bytes);
  // A higher level sets up tables of megabytes, which takes longer than a small input does.
  const level = isDictionary && bytes.length > 8_192 ? DICTIONARY_LEVEL : 1;
  return zlib.zstdCompressSync(bytes, {
    params: { [zlib.constants.ZSTD_c_compressionLevel]: level },
  });
}

function pack(codec: Codec, bytes: Uint8Array, isDictionary = false): Uint8Array {
  const compressed = bytes.length < MIN_PACKED_BYTES ? bytes : compress(codec, bytes, isDictionary),
    out = new ByteWriter(8);
  out.varint(bytes.length);
  out.append(compressed.length < bytes.length ? compressed : bytes);
  return out.view();
}

function unpack(codec: Codec, packed: Uint8Array): Uint8Array {
  const size = readVarint(packed, 0, packed.length), bytes = packed.subarray(varintEnd);
  if (bytes.length === size) return bytes;
  const options = { chunkSize: size + 64 };
  return codec === "deflate" ? zlib.inflateRawSync(bytes, options) : readZstd(bytes, options);
}

/** Returns the numbers of some lines, in ascending order. */
export type ChooseRows = (positions: Positions) => number[];

/**
 * Decodes the verified parts of a chunk. Without `text` the lines are empty. Lines that lack
 * one of the needles are left out. In place of needles, `choose` can name the lines.
 */
export function decodeChunk(
  { codec, lines: count, textBytes, stream }: ChunkInfo,
  positions: Uint8Array,
  text: Uint8Array | undefined,
  needles: readonly Needle[] = [],
  choose?: ChooseRows,
): Entry[] {
  const decoded = choose && new Positions(unpack(codec, positions));
  let rows = choose?.(decoded!);
  const fields = text ? splitFields(text) : [], field = (i: number) => unpack(codec, fields[i]!);
  const reader = text && new TextReader(field(0), field(1), count);
  const finders = needles.flatMap(({ inTemplates }) => inTemplates ?? []);
  if (finders.length > 0) rows = reader?.rowsWhere(finders);
  if (rows?.length === 0) return [];
  let lines: string[] | undefined = reader?.read(field(2), textBytes, rows);
  for (const needle of needles) {
    if (!lines || needle.isAllInTemplates) continue;
    const all: string[] = lines, allRows: number[] | undefined = rows;
    [lines, rows] = [[], []];
    for (let i = 0; i < all.length; i++) {
      if (needle.find(all[i]!, 0) < 0) continue;
      lines.push(all[i]!);
      rows.push(allRows ? allRows[i]! : i);
    }
    if (rows.length === 0) return [];
  }
  const metadata = fields.length > 3
    ? new TextReader(field(3), field(4), count).read(field(5), textBytes, rows)
    : undefined;
  const entries = (decoded ?? new Positions(unpack(codec, positions))).entries(rows);
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i]!;
    entry.stream = stream;
    if (lines) entry.line = lines[i]!;
    if (metadata) entry.metadata = metadata[i]!;
  }
  return entries;
}

/** Encodes sorted lines of one stream. */
export function encodeChunk(entries: readonly Entry[], codec: Codec): EncodedChunk {
  const columns = [entries.map(({ line }) => line)];
  if (entries.some(({ metadata }) => metadata !== "")) {
    columns.push(entries.map(({ metadata }) => metadata));
  }
  const plain = columns.map((texts) => Buffer.from(texts.join("\n")));
  const fields = columns.flatMap((texts, i) => encodeTexts(texts, plain[i]!));
  const text = withChecksum(joinFields(fields.map((field, i) => pack(codec, field, i % 3 === 0))));
  const positions = withChecksum(pack(codec, encodePositions(entries)));
  const filter = withChecksum(
    buildFilter(plain, Math.max(MIN_FILTER_BYTES, FILTER_SHARE * text.length)),
  );
  let minSequence = Infinity, maxSequence = 0;
  for (const { sequence } of entries) {
    minSequence = Math.min(minSequence, sequence);
    maxSequence = Math.max(maxSequence, sequence);
  }
  const info = {
    stream: entries[0]!.stream,
    codec,
    lines: entries.length,
    textBytes: plain.reduce((sum, { length }) => sum + length, 0),
    minMs: entries[0]!.timeMs,
    maxMs: entries.at(-1)!.timeMs,
    minSequence,
    maxSequence,
    filterSize: filter.length,
    positionsSize: positions.length,
    textSize: text.length,
  };
  return { info, bytes: Buffer.concat([filter, positions, text]) };
}

function weigh({ line, metadata }: Entry): number {
  return Math.max(line.length + metadata.length, CHUNK_BYTES / MAX_CHUNK_LINES);
}

function totalWeight(entries: readonly Entry[]): number {
  return entries.reduce((sum, entry) => sum + weigh(entry), 0);
}

/**
 * The places at which sorted lines are far apart in time: around their bulk, and at a gap that is
 * most of it. Otherwise one late line would stretch its chunk over days, and a scan would have to
 * keep all such chunks open at once.
 */
function breaksOf(entries: readonly Entry[]): number[] {
  const timeAt = (share: number) => entries[Math.floor(share * entries.length)]!.timeMs;
  const marginMs = 2 * (timeAt(0.75) - timeAt(0.25)) + MIN_BREAK_MS;
  const [lowMs, highMs] = [timeAt(0.25) - marginMs, timeAt(0.75) + marginMs];
  const start = entries.findIndex(({ timeMs }) => timeMs >= lowMs);
  const end = entries.findLastIndex(({ timeMs }) => timeMs <= highMs) + 1;
  const gapMs = (entries[end - 1]!.timeMs - entries[start]!.timeMs) / 2 + MIN_BREAK_MS;
  const gap = entries.findIndex(({ timeMs }, i) =>
    i > start && i < end && timeMs - entries[i - 1]!.timeMs > gapMs
  );
  return gap < 0 ? [start, end] : [start, gap, end];
}

/** Cuts sorted lines into chunks, of equal size between the breaks so that no small one is left over. */
export function* splitIntoChunks(all: readonly Entry[]): Generator<Entry[]> {
  const bounds = [0, ...totalWeight(all) < MIN_BROKEN_BYTES ? [] : breaksOf(all), all.length];
  for (let i = 1; i < bounds.length; i++) {
    const entries = all.slice(bounds[i - 1], bounds[i]), total = totalWeight(entries);
    const share = total / Math.ceil(total / CHUNK_BYTES);
    for (let start = 0, end = 0; start < entries.length; start = end) {
      for (let size = 0; size < share && end < entries.length;) size += weigh(entries[end++]!);
      yield entries.slice(start, end);
    }
  }
}
