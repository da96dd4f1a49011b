/**
 * Writes blocks. Each file of `chunks/` has up to 512 MiB:
 *
 * ```
 * magic, version, padding (8 bytes) | for each chunk: length (varint), encoding, content, checksum
 * ```
 */
import { ulid as newUlid } from "@std/ulid";
import type { FileSystem, StorageFile } from "../../../_internal/disk/file_system.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { systemClock } from "../../../_internal/time.ts";
import type { LabelList } from "../../series/internal.ts";
import { FieldWriter } from "./_binary.ts";
import {
  type BlockMeta,
  META,
  removeUnfinished,
  SEGMENT_PLACES,
  segmentName,
  UNFINISHED,
} from "./_block.ts";
import type { Chunk } from "./chunks.ts";
import { type IndexedSeries, writeIndex } from "./_index_file.ts";
import type { Interval } from "./sample_edits.ts";
import { encodeTombstones } from "./_tombstones.ts";

const MAGIC = 0x85bd_40dd;
const VERSION = 1;
const BUFFER_BYTES = 1 << 16;
/** A file is ended before the chunk after this size, which leaves room for that one. */
const SEGMENT_BYTES = 500 * 2 ** 20;

export interface BlockContent {
  /** The series in the order of their labels. One without chunks is left out. */
  series(
    nextPlace: () => number,
  ): Iterable<{ labels: LabelList; samples: number; chunks: Iterable<Chunk> }>;
  /** The time that the block covers; by default that of its chunks. */
  readonly interval?: Interval;
  readonly compaction: BlockMeta["compaction"];
  /** Stops the work, which then leaves nothing behind. */
  readonly signal?: AbortSignal | undefined;
}

/** What the index and the metadata say about a block's chunks. */
interface WrittenChunks {
  readonly series: IndexedSeries[];
  readonly stats: BlockMeta["stats"];
  readonly interval: Interval;
}

class ChunkFiles implements Disposable {
  readonly #out = new FieldWriter(BUFFER_BYTES);
  readonly #open: StorageFile[] = [];
  /** The size of the last file, without the buffer. */
  #writtenBytes = 0;

  constructor(readonly files: FileSystem, readonly folder: string) {}

  /** The place of the next chunk, which combines the number of a file with an offset in it. */
  nextPlace(): number {
    if (this.#open.length === 0 || this.#writtenBytes >= SEGMENT_BYTES) this.#startFile();

    const offset = this.#writtenBytes + this.#out.length;
    return (this.#open.length - 1) * SEGMENT_PLACES + offset;
  }

  /** Appends a chunk, and returns its place. */
  add({ encoding, bytes }: Chunk): number {
    const place = this.nextPlace();
    const out = this.#out;
    out.varint(bytes.length);

    const checkedFrom = out.length;
    out.byte(encoding);
    out.append(bytes);
    out.checksum(checkedFrom);

    if (out.length >= BUFFER_BYTES) this.#flush();
    return place;
  }

  #startFile(): void {
    this.#flush();
    this.#open.push(this.files.create(`${this.folder}/${segmentName(this.#open.length)}`));
    this.#writtenBytes = 0;

    this.#out.u32(MAGIC);
    this.#out.u32(VERSION << 24); // one byte, and three of padding
  }

  #flush(): void {
    this.#open.at(-1)?.append(this.#out.view());
    this.#writtenBytes += this.#out.length;
    this.#out.clear();
  }

  async finish(): Promise<void> {
    this.#flush();
    for (const file of this.#open) await file.syncLater();
    this.files.syncDirectory(this.folder);
  }

  [Symbol.dispose](): void {
    for (const file of this.#open) file.close();
  }
}

async function writeChunks(chunkFiles: ChunkFiles, content: BlockContent): Promise<WrittenChunks> {
  const indexed: IndexedSeries[] = [];
  const stats = { numSamples: 0, numSeries: 0, numChunks: 0 };
  let minMs = Infinity;
  let maxMs = -Infinity;

  for (const series of content.series(() => chunkFiles.nextPlace())) {
    const chunks: number[] = [];
    for (const chunk of series.chunks) {
      const place = chunkFiles.add(chunk);
      chunks.push(chunk.minMs, chunk.maxMs, place);
      stats.numChunks++;
      minMs = Math.min(minMs, chunk.minMs);
      maxMs = Math.max(maxMs, chunk.maxMs);
    }

    if (chunks.length > 0) {
      indexed.push({ labels: series.labels, chunks });
      stats.numSeries++;
      stats.numSamples += series.samples;
    }

    await turnIfDue(1 + series.samples / 64);
    content.signal?.throwIfAborted();
  }
  return { series: indexed, stats, interval: [minMs, maxMs] };
}

/** Fills a block's folder, and returns whether there was any sample. */
async function writeFiles(
  files: FileSystem,
  path: string,
  ulid: string,
  content: BlockContent,
): Promise<boolean> {
  files.create(`${path}/${UNFINISHED}`).close();
  files.syncDirectory(path);

  files.makeDirectory(`${path}/chunks`);
  using chunkFiles = new ChunkFiles(files, `${path}/chunks`);
  const { series, stats, interval } = await writeChunks(chunkFiles, content);
  if (series.length === 0) return false;
  await chunkFiles.finish();

  const index = files.create(`${path}/index`);
  try {
    await writeIndex(index, series);
    await index.syncLater();
  } finally {
    index.close();
  }
  replaceContents(`${path}/tombstones`, encodeTombstones(new Map()), files);

  const [minTime, lastTime] = content.interval ?? interval;
  const compaction = { sources: [ulid], ...content.compaction };
  const meta: BlockMeta = { ulid, minTime, maxTime: lastTime + 1, stats, compaction, version: 1 };
  // The temporary file is what marks the block as unfinished.
  replaceContents(`${path}/${META}`, JSON.stringify(meta, null, "\t"), files, {
    keepsTemporary: true,
  });
  return true;
}

/** Writes a block durably, and returns its name. Without any sample it writes nothing. */
export async function writeBlock(
  files: FileSystem,
  parent: string,
  content: BlockContent,
): Promise<string | undefined> {
  const ulid = newUlid(Math.floor(systemClock.now()));
  const path = `${parent}/${ulid}`;
  files.makeDirectory(path);

  let isWritten = false;
  try {
    isWritten = await writeFiles(files, path, ulid, content);
  } finally {
    if (!isWritten && !files.list(path).includes(META)) removeUnfinished(files, parent, ulid);
  }
  return isWritten ? ulid : undefined;
}
