/**
 * Writes blocks. Each file of `chunks/` has up to 512 MiB:
 *
 * ```
 * magic, version, padding (8 bytes) | for each chunk: length (varint), encoding, content, checksum
 * ```
 */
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

const MAGIC = 0x85bd_40dd, VERSION = 1;
/** A file is ended before the chunk after this size, which leaves room for that one. */
const SEGMENT_BYTES = 500 * 2 ** 20;
const BASE_32 = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";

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

function newUlid(): string {
  const time = [...Math.floor(systemClock.now()).toString(32).padStart(10, "0")].map((digit) =>
    parseInt(digit, 32)
  );
  return [...time, ...crypto.getRandomValues(new Uint8Array(16))].map((digit) =>
    BASE_32[digit % 32]
  ).join("");
}

class ChunkFiles implements Disposable {
  readonly #out = new FieldWriter(1 << 16);
  readonly #open: StorageFile[] = [];
  #writtenBytes = SEGMENT_BYTES;

  constructor(readonly files: FileSystem, readonly folder: string) {}

  nextPlace(): number {
    if (this.#writtenBytes >= SEGMENT_BYTES) {
      this.#flush();
      this.#open.push(this.files.create(`${this.folder}/${segmentName(this.#open.length)}`));
      this.#writtenBytes = 0;
      this.#out.u32(MAGIC);
      this.#out.u32(VERSION << 24);
    }
    return (this.#open.length - 1) * SEGMENT_PLACES + this.#writtenBytes + this.#out.length;
  }

  add({ encoding, bytes }: Chunk): number {
    const place = this.nextPlace(), out = this.#out;
    out.varint(bytes.length);
    out.byte(encoding);
    out.append(bytes);
    out.checksum(out.length - bytes.length - 1);
    if (out.length >= 1 << 16) this.#flush();
    return place;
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
  const all: IndexedSeries[] = [], stats = { numSamples: 0, numSeries: 0, numChunks: 0 };
  let minMs = Infinity, maxMs = -Infinity;
  for (const series of content.series(() => chunkFiles.nextPlace())) {
    const chunks: number[] = [];
    for (const chunk of series.chunks) chunks.push(chunk.minMs, chunk.maxMs, chunkFiles.add(chunk));
    if (chunks.length > 0) {
      stats.numSeries = all.push({ labels: series.labels, chunks });
      stats.numChunks += chunks.length / 3;
      stats.numSamples += series.samples;
      [minMs, maxMs] = [Math.min(minMs, chunks[0]!), Math.max(maxMs, chunks.at(-2)!)];
    }
    await turnIfDue(1 + series.samples / 64);
    content.signal?.throwIfAborted();
  }
  if (all.length === 0) return false;
  await chunkFiles.finish();
  const index = files.create(`${path}/index`);
  try {
    await writeIndex(index, all);
    await index.syncLater();
  } finally {
    index.close();
  }
  replaceContents(`${path}/tombstones`, encodeTombstones(new Map()), files);
  const [minTime, lastTime] = content.interval ?? [minMs, maxMs];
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
  const ulid = newUlid(), path = `${parent}/${ulid}`;
  let isWritten = false;
  files.makeDirectory(path);
  try {
    isWritten = await writeFiles(files, path, ulid, content);
  } finally {
    if (!isWritten && !files.list(path).includes(META)) removeUnfinished(files, parent, ulid);
  }
  return isWritten ? ulid : undefined;
}
