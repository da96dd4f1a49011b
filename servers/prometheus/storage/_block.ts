/**
 * A block: a folder named by a ULID, with `meta.json`, `index`, `tombstones` and `chunks/`.
 *
 * A block exists once it has `meta.json`. While it is being written or removed, it has `meta.json.tmp`
 * in its place, so that what a crash leaves behind can be told from a damaged block.
 */
import type { FileSystem } from "../../../_internal/disk/file_system.ts";
import { readContents } from "../../common/disk/read_contents.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { heapGuard } from "../../../_internal/memory.ts";
import {
  checkHeap,
  checkHeapAfterChunk,
  type Matcher,
  type Samples,
  type Summary,
  TimeSeriesError,
} from "../../series/internal.ts";
import type { FieldReader } from "./_binary.ts";
import { readChunk } from "./chunks.ts";
import { type FileCache, removeFolder, sizeOf } from "./_files.ts";
import { type IndexedSeries, IndexReader } from "./_index_file.ts";
import { PACKED_ENCODING, readPackedChunk, readSummaryChunk } from "./_packed_chunk.ts";
import { findCandidates, labelsTest } from "./_postings.ts";
import { type Interval, keepInterval, removeInterval } from "./sample_edits.ts";
import { decodeTombstones, encodeTombstones, type Tombstones } from "./_tombstones.ts";

export const META = "meta.json", UNFINISHED = `${META}.tmp`;
/** A chunk's place is the number of its file, counted from 0, times this, plus its offset. */
export const SEGMENT_PLACES = 2 ** 32;
/** The indexes that were used last stay in memory, up to this many strings in all. */
const MAX_CACHED_SYMBOLS = Math.min(1_000_000, heapGuard.limitBytes / 1000);

export interface BlockMeta {
  readonly ulid: string;
  readonly minTime: number;
  /** The first time after the block. */
  readonly maxTime: number;
  readonly stats: {
    readonly numSamples?: number;
    readonly numSeries?: number;
    readonly numChunks?: number;
  };
  readonly compaction: {
    readonly level: number;
    /** The blocks of level 1 that its samples come from. */
    readonly sources?: readonly string[];
    /** The blocks that it replaces. */
    readonly parents?: readonly {
      readonly ulid: string;
      readonly minTime: number;
      readonly maxTime: number;
    }[];
    readonly hints?: readonly string[];
  };
  readonly version: 1;
}

export interface BlockSeries extends IndexedSeries {
  readonly id: number;
}

/** The caches that all blocks of a database share. */
export interface BlockCaches {
  readonly files: FileCache;
  readonly indexes: Map<Block, IndexReader>;
}

export function segmentName(number: number): string {
  return String(number + 1).padStart(6, "0");
}

export function overlaps([aMin, aMax]: Interval, [bMin, bMax]: Interval): boolean {
  return aMin <= bMax && bMin <= aMax;
}

/** Removes a block's folder that has no `meta.json`. */
export function removeUnfinished(files: FileSystem, parent: string, name: string): void {
  const path = `${parent}/${name}`;
  // Otherwise a power cut could bring back `meta.json` without the other files.
  files.syncDirectory(path);
  removeFolder(files, path, "chunks");
  for (const file of files.list(path)) if (file !== UNFINISHED) files.remove(`${path}/${file}`);
  files.syncDirectory(path);
  removeFolder(files, parent, name);
}

export class Block {
  readonly path: string;
  readonly meta: BlockMeta;
  readonly interval: Interval;
  readonly #caches: BlockCaches;
  readonly #files: FileSystem;
  #tombstones: Tombstones | undefined;
  #sizeBytes: number | undefined;

  /** Reads `meta.json` alone. */
  constructor(caches: BlockCaches, readonly parent: string, readonly name: string) {
    this.#caches = caches;
    this.#files = caches.files.files;
    this.path = `${parent}/${name}`;
    const text = new TextDecoder().decode(readContents(this.#files, `${this.path}/${META}`));
    try {
      const { version, minTime, maxTime, compaction } = this.meta = JSON.parse(text) as BlockMeta;
      if (version !== 1 || !(minTime < maxTime) || !compaction) {
        throw new Error("it is not of version 1");
      }
    } catch (cause) {
      throw new TimeSeriesError(
        "corrupt",
        `Cannot read ${this.path}/${META}: ${(cause as Error).message}`,
        { cause },
      );
    }
    this.interval = [this.meta.minTime, this.meta.maxTime - 1];
  }

  get index(): IndexReader {
    const { indexes, files } = this.#caches;
    let index = indexes.get(this);
    if (index) return index;
    index = new IndexReader(files, `${this.path}/index`);
    let size = [...indexes.values()].reduce((sum, other) => sum + other.size, index.size);
    for (const [block, other] of indexes) {
      if (size > MAX_CACHED_SYMBOLS && indexes.delete(block)) size -= other.size;
    }
    indexes.set(this, index);
    return index;
  }

  get tombstones(): Tombstones {
    const path = `${this.path}/tombstones`;
    return this.#tombstones ??= this.#files.list(this.path).includes("tombstones")
      ? decodeTombstones(readContents(this.#files, path), path)
      : new Map();
  }

  /** The paths of its files below its folder, with `meta.json` last. */
  get fileNames(): string[] {
    const chunks = this.#files.list(`${this.path}/chunks`).map((name) => `chunks/${name}`);
    return [
      ...chunks,
      ...["index", "tombstones", META].filter((name) => this.#files.list(this.path).includes(name)),
    ];
  }

  get sizeBytes(): number {
    return this.#sizeBytes ??= this.fileNames.reduce(
      (sum, name) => sum + sizeOf(this.#files, `${this.path}/${name}`),
      0,
    );
  }

  /** The matching series with a chunk in an interval, in the order of their labels. */
  select(matchers: readonly Matcher[], interval: Interval): BlockSeries[] {
    const { index } = this, matches = labelsTest(matchers), found: BlockSeries[] = [];
    for (const id of Array.from(findCandidates(index, matchers))) {
      const { labels, chunks: all } = index.series(id);
      let from = 0, to = all.length;
      while (from < to && all[from + 1]! < interval[0]) from += 3;
      while (from < to && all[to - 3]! > interval[1]) to -= 3;
      if (from === to || !matches(labels)) continue;
      checkHeap(8 * (labels.length + to - from));
      found.push({ id, labels, chunks: all.slice(from, to) });
    }
    return found;
  }

  /** Whether all that was selected of a series is deleted. */
  isDeleted({ id, chunks }: BlockSeries): boolean {
    return this.tombstones.get(id)?.some(([minMs, maxMs]) =>
      minMs <= chunks[0]! && maxMs >= chunks.at(-2)!
    ) ?? false;
  }

  /** A chunk, from its encoding on. */
  #chunkAt(place: number): FieldReader {
    const path = `${this.path}/chunks/${segmentName(Math.floor(place / SEGMENT_PLACES))}`;
    return this.#caches.files.record(path, place % SEGMENT_PLACES, true, 1);
  }

  #contentAt = (place: number): FieldReader => {
    const input = this.#chunkAt(place);
    input.byte();
    return input;
  };

  /** Adds the samples of an interval that are not deleted. */
  read({ id, chunks }: BlockSeries, interval: Interval, into: Samples): void {
    const first = into.length;
    for (let i = 0; i < chunks.length; i += 3) {
      if (chunks[i]! > interval[1] || chunks[i + 1]! < interval[0]) continue;
      const input = this.#chunkAt(chunks[i + 2]!), encoding = input.byte();
      if (encoding === PACKED_ENCODING) readPackedChunk(input, this.#contentAt, into);
      else readChunk(encoding, input.bytes, input.at, into);
      checkHeapAfterChunk(into);
    }
    keepInterval(into, interval, first);
    for (const deleted of this.tombstones.get(id) ?? []) removeInterval(into, deleted, first);
  }

  /** All summaries of a series in a downsampled block, deleted or not. */
  summaries({ chunks }: BlockSeries): Summary[] {
    return chunks.flatMap((place, i) =>
      i % 3 === 2 ? readSummaryChunk(this.#contentAt(place)) : []
    );
  }

  /** Marks samples as deleted, durably. Tells `prepare`, and returns, the size of the new tombstones. */
  delete(
    matchers: readonly Matcher[],
    [minMs, maxMs]: Interval,
    prepare?: (sizeBytes: number) => void,
  ): number | undefined {
    const tombstones = new Map(this.tombstones), found = this.select(matchers, [minMs, maxMs]);
    if (found.length === 0) return;
    const deleted: Interval = [
      Math.max(minMs, this.interval[0]),
      Math.min(maxMs, this.interval[1]),
    ];
    for (const { id } of found) {
      tombstones.set(id, joinIntervals([...tombstones.get(id) ?? [], deleted]));
    }
    const bytes = encodeTombstones(tombstones);
    prepare?.(bytes.length);
    replaceContents(`${this.path}/tombstones`, bytes, this.#files);
    this.#tombstones = tombstones;
    return bytes.length;
  }

  /** Gives its files second names in another folder, or copies them if that is on another file system. */
  linkInto(parent: string): void {
    const target = `${parent}/${this.name}`;
    this.#files.makeDirectory(`${target}/chunks`);
    for (const name of this.fileNames) {
      this.#files.link(`${this.path}/${name}`, `${target}/${name}`);
    }
    for (const folder of [`${target}/chunks`, target]) this.#files.syncDirectory(folder);
  }

  remove(): void {
    // An earlier try has got past the rename. The next start clears away what it has left.
    if (!this.#files.list(this.path).includes(META)) return;
    this.#caches.indexes.delete(this);
    this.#caches.files.close(`${this.path}/`);
    this.#files.rename(`${this.path}/${META}`, `${this.path}/${UNFINISHED}`);
    removeUnfinished(this.#files, this.parent, this.name);
  }
}

/** Sorts intervals, and joins those that touch. */
export function joinIntervals(intervals: readonly Interval[]): Interval[] {
  const joined: [number, number][] = [];
  for (const [minMs, maxMs] of intervals.toSorted((a, b) => a[0] - b[0])) {
    const last = joined.at(-1);
    if (last && minMs <= last[1] + 1) last[1] = Math.max(last[1], maxMs);
    else joined.push([minMs, maxMs]);
  }
  return joined;
}
