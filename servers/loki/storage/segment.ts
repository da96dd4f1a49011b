/**
 * A segment: the chunks that one flush wrote. It never changes, but can be replaced by a smaller one.
 *
 *     segment := size of the index(fixed32)  index  chunk*  index  size of the index(fixed32)
 *     index   := deflate(JSON of [labels, row*]*)  CRC-32(fixed32)
 *     row     := [codec, lines, text bytes, first time, last time, lowest and highest sequence
 *                 number, sizes of the three parts]
 *
 * The index is there twice, so that damage in one place costs one chunk at most.
 */
import { Buffer } from "node:buffer";
import { deflateRawSync, inflateRawSync } from "node:zlib";
import type { LabelList } from "../../series/internal.ts";
import { LogsError } from "../errors.ts";
import {
  type ChooseRows,
  type ChunkInfo,
  chunkSize,
  CODECS,
  decodeChunk,
  type EncodedChunk,
} from "./chunk.ts";
import type { Entry, Stream } from "./entry.ts";
import { verified, withChecksum } from "./_framing.ts";
import type { Needle } from "./needle.ts";

/** The place where segments are kept: a folder, or memory. */
export interface SegmentFiles {
  /** The name of a segment in messages. */
  nameOf(number: number): string;
  /** Creates or replaces a segment, atomically and durably. `adopt` is called as the bytes change. */
  write(number: number, bytes: Uint8Array, adopt: () => void): Promise<void>;
  /** Returns fewer bytes if the file ends early. */
  read(number: number, offset: number, length: number): Uint8Array;
  remove(number: number): void;
}

export interface Chunk extends ChunkInfo {
  readonly offset: number;
}

type Row = [number, number, number, number, number, number, number, number, number, number];

function rowOf(it: ChunkInfo): Row {
  const { lines, textBytes, minMs, maxMs, minSequence, maxSequence } = it;
  const sizes = [it.filterSize, it.positionsSize, it.textSize] as const;
  return [
    CODECS.indexOf(it.codec),
    lines,
    textBytes,
    minMs,
    maxMs,
    minSequence,
    maxSequence,
    ...sizes,
  ];
}

function chunkOf(stream: Stream, row: Row, offset: number): Chunk {
  return {
    stream,
    codec: CODECS[row[0]]!,
    lines: row[1],
    textBytes: row[2],
    minMs: row[3],
    maxMs: row[4],
    minSequence: row[5],
    maxSequence: row[6],
    filterSize: row[7],
    positionsSize: row[8],
    textSize: row[9],
    offset,
  };
}

export class Segment {
  readonly chunks: Chunk[] = [];
  readonly minMs: number = Infinity;
  readonly maxMs: number = -Infinity;
  readonly maxSequence: number = 0;
  readonly lines: number = 0;
  /** Set when the file is removed or replaced. A scan that meets it plans again. */
  isGone = false;

  private constructor(
    readonly files: SegmentFiles,
    readonly number: number,
    readonly sizeBytes: number,
    indexSize: number,
    rows: readonly (readonly [Stream, Row])[],
  ) {
    let offset = 4 + indexSize;
    for (const [stream, row] of rows) {
      const chunk = chunkOf(stream, row, offset);
      this.chunks.push(chunk);
      offset += chunkSize(chunk);
      this.minMs = Math.min(this.minMs, chunk.minMs);
      this.maxMs = Math.max(this.maxMs, chunk.maxMs);
      this.maxSequence = Math.max(this.maxSequence, chunk.maxSequence);
      this.lines += chunk.lines;
    }
  }

  /** Lays out a segment. The caller writes its bytes. */
  static build(
    files: SegmentFiles,
    number: number,
    chunks: readonly EncodedChunk[],
  ): [Segment, Uint8Array] {
    const rows = chunks.map(({ info }) => [info.stream, rowOf(info)] as const);
    const groups: [LabelList, ...Row[]][] = [];
    for (const [{ labels }, row] of rows) {
      if (groups.at(-1)?.[0] === labels) groups.at(-1)!.push(row);
      else groups.push([labels, row]);
    }
    const index = withChecksum(deflateRawSync(JSON.stringify(groups))), size = Buffer.alloc(4);
    size.writeUInt32LE(index.length);
    const bytes = Buffer.concat([size, index, ...chunks.map(({ bytes }) => bytes), index, size]);
    return [new Segment(files, number, bytes.length, index.length, rows), bytes];
  }

  /** Reads the index. Returns `undefined` if both copies are damaged. */
  static open(
    files: SegmentFiles,
    number: number,
    sizeBytes: number,
    streamOf: (labels: LabelList) => Stream,
  ): Segment | undefined {
    for (const isFirst of sizeBytes < 8 ? [] : [true, false]) {
      const size = Buffer.from(files.read(number, isFirst ? 0 : sizeBytes - 4, 4)).readUInt32LE();
      if (size <= 4 || size > sizeBytes - 4) continue;
      const index = verified(files.read(number, isFirst ? 4 : sizeBytes - 4 - size, size));
      if (!index) continue;
      const groups: [LabelList, ...Row[]][] = JSON.parse(inflateRawSync(index).toString());
      const rows = groups.flatMap(([labels, ...rows]) => {
        const stream = streamOf(labels);
        return rows.map((row) => [stream, row] as const);
      });
      return new Segment(files, number, sizeBytes, size, rows);
    }
  }

  /** Tells whether the chunk's filter lets all needles pass. A damaged one does. */
  mayContain(chunk: Chunk, needles: readonly Needle[]): boolean {
    const filter = verified(this.files.read(this.number, chunk.offset, chunk.filterSize));
    return !filter || needles.every((needle) => needle.passes(filter));
  }

  /** @throws {LogsError} With the code `corrupt`. */
  readEntries(
    chunk: Chunk,
    needsText: boolean,
    needles: readonly Needle[] = [],
    choose?: ChooseRows,
  ): Entry[] {
    const { positionsSize, textSize } = chunk, start = chunk.offset + chunk.filterSize;
    const part = (offset: number, size: number) => {
      const read = this.files.read(this.number, offset, size);
      const bytes = read.length === size && verified(read);
      if (bytes) return bytes;
      const period = [chunk.minMs, chunk.maxMs].map((ms) => new Date(ms).toISOString());
      throw new LogsError(
        "corrupt",
        `${chunk.lines} lines of ${chunk.stream.source} from ${period.join(" to ")} are missing: ` +
          `${this.files.nameOf(this.number)} is damaged at offset ${offset}`,
      );
    };
    const text = needsText ? part(start + positionsSize, textSize) : undefined;
    return decodeChunk(chunk, part(start, positionsSize), text, needles, choose);
  }

  /** The chunk as it is, to be written to another segment. */
  copy(chunk: Chunk): EncodedChunk {
    const size = chunkSize(chunk);
    return {
      info: chunk,
      bytes: Buffer.concat([this.files.read(this.number, chunk.offset, size)], size),
    };
  }
}

/** The segments of a store without a folder. */
export class MemorySegments implements SegmentFiles {
  readonly #files = new Map<number, Uint8Array>();

  nameOf(number: number): string {
    return `segment ${number}`;
  }

  write(number: number, bytes: Uint8Array, adopt: () => void): Promise<void> {
    this.#files.set(number, bytes);
    return Promise.resolve(adopt());
  }

  read(number: number, offset: number, length: number): Uint8Array {
    return this.#files.get(number)!.subarray(offset, offset + length);
  }

  remove(number: number): void {
    this.#files.delete(number);
  }
}
