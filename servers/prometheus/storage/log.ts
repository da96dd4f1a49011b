/**
 * The write-ahead log, in Prometheus' format: numbered segments, after the folder `checkpoint.N` that
 * replaces those up to `N`. A segment goes only when all its samples are in blocks, so our checkpoints
 * have only series, except after a repair.
 */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import type { FileSystem } from "../../../_internal/disk/file_system.ts";
import type { Inventory } from "../../../_internal/disk/inventory.ts";
import { LogWriter } from "../../common/disk/log_writer.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { type LabelList, Samples, TimeSeriesError } from "../../series/internal.ts";
import { damage, FieldReader } from "./_binary.ts";
import { removeFolder, sizeOf } from "./_files.ts";
import { FormerIds } from "./_former_ids.ts";
import type { HeadSeries } from "./_head_series.ts";
import { frameRecord, readRecords } from "./_log_pages.ts";
import { RecordBatch, type RecordHandler, replayRecord } from "./log_records.ts";

const SEGMENT_BYTES = 128 * 2 ** 20;
const CHECKPOINT = /^checkpoint\.(\d+)$/;

function nameOf(number: number): string {
  return String(number).padStart(8, "0");
}

function numbersIn(names: readonly string[], pattern = /^(\d+)$/): number[] {
  return names.flatMap((name) => pattern.exec(name)?.slice(1) ?? []).map(Number).sort((a, b) =>
    a - b
  );
}

export interface Replay extends RecordHandler {
  /** Is told of damage and lets the replay go on behind it, or throws. */
  damaged(error: TimeSeriesError): void;
  /** Is told that the half-written end of a segment is about to be cut off. */
  torn(path: string, droppedBytes: number): void;
}

/** The start of a record, or the end of a segment. */
export type LogPlace = { segment: number; offset: number };

export class WriteAheadLog {
  readonly batch: RecordBatch = new RecordBatch();
  readonly #out = new ByteWriter();
  /** The latest time in each segment. The checkpoint counts as the segment of its number. */
  #segments = new Map<number, number>();
  #number = -1;
  /** The last segment that a checkpoint has replaced. */
  checkpoint = -1;
  /** All numbers of the series that had several in the replayed segments. */
  readonly aliases: Map<number, LabelList> = new Map();
  readonly formerIds: FormerIds = new FormerIds();
  #lastReplayed = -1;
  /** The places of those who read along. */
  readonly followers: Map<string, LogPlace> = new Map();
  readonly #writer: LogWriter = new LogWriter(() => {
    const path = this.pathOf(this.#number);
    const sizeBytes = this.#writer.size();
    return () => this.#record("synced", path, sizeBytes);
  });

  /** @param owner Records the files of `wal/`. Prometheus' `wbl/`, which is only read, has none. */
  constructor(
    readonly files: FileSystem,
    readonly folder: string,
    readonly owner?: { readonly inventory: Inventory },
  ) {}

  #inventoryName(path: string): string {
    return `wal${path.slice(this.folder.length)}`;
  }

  #record(kind: "written" | "synced" | "shrink", path: string, sizeBytes: number): void {
    this.owner?.inventory[kind](this.#inventoryName(path), sizeBytes);
  }

  get sizeBytes(): number {
    return numbersIn(this.files.list(this.folder)).reduce(
      (sum, number) => sum + sizeOf(this.files, this.pathOf(number)),
      0,
    );
  }

  /** Remembers the number of a series that has left the head. The batch may begin another segment. */
  retire({ labels, id }: HeadSeries): void {
    this.formerIds.add(labels, id, this.#number + (this.batch.sizeBytes > 0 ? 1 : 0));
  }

  pathOf(number: number): string {
    return `${this.folder}/${nameOf(number)}`;
  }

  /** Reads all records, and cuts off a torn end. */
  async replay(replay: Replay): Promise<void> {
    const { files, folder } = this, names = files.list(folder);
    const checkpointPath = (number: number) => `${folder}/checkpoint.${nameOf(number)}`;
    const checkpoint = numbersIn(names, CHECKPOINT).findLast((number) =>
      numbersIn(files.list(checkpointPath(number))).length > 0
    );
    if (checkpoint !== undefined) {
      const path = checkpointPath(this.#number = checkpoint);
      this.checkpoint = checkpoint;
      // A killed process may have left it unsynced, and the segments before it will be removed.
      files.syncDirectory(path);
      for (const part of numbersIn(files.list(path))) {
        await this.#replayFile(`${path}/${nameOf(part)}`, false, replay);
      }
    }
    const numbers = numbersIn(names).filter((number) => number > this.#number);
    for (const number of numbers) {
      // Without a checkpoint, `wal/` begins with segment 0.
      if ((this.#number >= 0 || this.owner) && number !== this.#number + 1) {
        replay.damaged(
          new TimeSeriesError(
            "corrupt",
            `Cannot read ${this.pathOf(this.#number + 1)}: it is missing`,
          ),
        );
      }
      await this.#replayFile(
        this.pathOf(this.#number = number),
        number === numbers.at(-1),
        replay,
      );
    }
    this.#lastReplayed = this.#number;
  }

  async #replayFile(path: string, isLast: boolean, replay: Replay): Promise<void> {
    const file = this.files.open(path), sizeBytes = file.size();
    let maxMs = this.#segments.get(this.#number) ?? -Infinity, intactBytes: number | undefined;
    const handler: RecordHandler = {
      series: replay.series,
      tombstone(id, interval) {
        maxMs = Math.max(maxMs, interval[1]);
        replay.tombstone(id, interval);
      },
      sample(id, sample) {
        if (sample.times[0]! > maxMs) maxMs = sample.times[0]!;
        replay.sample(id, sample);
      },
    };
    try {
      for (const record of readRecords(file, path)) {
        if (record instanceof FieldReader) {
          replayRecord(record, handler);
          await turnIfDue(1 + record.end / 256);
          continue;
        }
        const isTail = isLast && record.isTorn;
        if (
          !isTail ||
          this.owner?.inventory.hasAcknowledged(this.#inventoryName(path), record.intactBytes)
        ) {
          replay.damaged(damage(path, record.offset, "a record is damaged"));
        }
        if (isTail) {
          intactBytes = record.intactBytes;
          break;
        }
      }
    } finally {
      file.close();
    }
    this.#segments.set(this.#number, maxMs);
    if (!isLast) return this.#record("synced", path, sizeBytes);
    // Only the last segment may be torn, so this one must be whole on disk before another follows it.
    const last = this.files.openToAppend(path);
    try {
      if (intactBytes !== undefined) {
        this.#record("shrink", path, intactBytes);
        replay.torn(path, sizeBytes - intactBytes);
        last.truncate!(intactBytes);
      }
      last.sync();
    } finally {
      last.close();
    }
    this.files.syncDirectory(this.folder);
    this.#record("synced", path, intactBytes ?? sizeBytes);
  }

  /** The place of the next record that will be written. */
  get end(): LogPlace {
    if (!this.#writer.isOpen) return { segment: this.#number + 1, offset: 0 };
    return { segment: this.#number, offset: this.#writer.size() };
  }

  /** The files of the checkpoint, and the segments after it. */
  paths(): string[] {
    const folders = [`${this.folder}/checkpoint.${nameOf(this.checkpoint)}`, this.folder];
    return folders.flatMap((it) => numbersIn(this.files.list(it)).map((n) => `${it}/${nameOf(n)}`));
  }

  /** Reads the records that begin in a range of a file, and returns the offset after them. */
  read(path: string, from: number, until: number, handler: RecordHandler): number {
    const file = this.files.open(path);
    try {
      for (const record of readRecords(file, path, from)) {
        if (!(record instanceof FieldReader)) continue;
        if (record.base >= until) return record.base;
        replayRecord(record, handler);
      }
      return Math.max(from, file.size());
    } finally {
      file.close();
    }
  }

  /** Hands the batch to the operating system. After a failure the batch is kept, and this can be called again. */
  write(): void {
    const writer = this.#writer;
    if (writer.failure) throw writer.failure;
    const { records, maxMs } = this.batch;
    if (records.length === 0) return;
    if (writer.size() >= SEGMENT_BYTES) this.endSegment();
    if (!writer.isOpen) this.#startSegment();
    this.#out.clear();
    for (const record of records) frameRecord(this.#out, writer.size(), record);
    writer.append(this.#out.view());
    this.#segments.set(this.#number, Math.max(this.#segments.get(this.#number)!, maxMs));
    this.batch.clear();
    this.#record("written", this.pathOf(this.#number), writer.size());
  }

  #startSegment(): void {
    this.files.makeDirectory(this.folder);
    const file = this.files.create(this.pathOf(this.#number + 1));
    try {
      this.files.syncDirectory(this.folder);
    } catch (error) {
      file.close();
      throw error;
    }
    this.#segments.set(++this.#number, -Infinity);
    this.#writer.open(file, 0);
    this.#record("synced", this.pathOf(this.#number), 0);
  }

  /** The error of a failed fsync, after which nothing more is acknowledged. */
  get failure(): unknown {
    return this.#writer.failure;
  }

  /** Resolves when all that was written is on disk. */
  async sync(): Promise<void> {
    // The other writes of this turn share the fsync.
    await Promise.resolve();
    await this.#writer.syncLater();
  }

  /** Makes the current segment durable. The next write begins another. */
  endSegment(): void {
    if (!this.#writer.isOpen) return;
    this.#writer.sync();
    this.#record("synced", this.pathOf(this.#number), this.#writer.size());
    this.close();
  }

  close(): void {
    this.#writer.close();
  }

  /** Ends the current segment, and returns its number. */
  seal(): number {
    this.write();
    this.endSegment();
    return this.#number;
  }

  /** Makes the first segments obsolete whose samples are all before a time, up to a sealed one. */
  truncate(beforeMs: number, sealed: number, series: Iterable<HeadSeries>): void {
    this.seal();
    let last: number | undefined;
    for (const [number, maxMs] of this.#segments) {
      if (maxMs >= beforeMs || number > sealed) break;
      last = number;
    }
    if (last !== undefined) this.#checkpoint(last, series, false);
  }

  /** Replaces all segments by a checkpoint with the series' samples, which makes a repair last. */
  replaceAll(series: Iterable<HeadSeries>): void {
    this.#checkpoint(this.#number, series, true);
    this.removeObsolete();
  }

  #checkpoint(last: number, all: Iterable<HeadSeries>, hasSamples: boolean): void {
    const { files, folder } = this, name = `checkpoint.${nameOf(last)}`;
    const batch = new RecordBatch(), out = new ByteWriter(), samples = new Samples();
    // Prometheus expects the segment after a checkpoint.
    this.#startSegment();
    let maxMs = -Infinity;
    const frame = () => {
      for (const record of batch.records) frameRecord(out, 0, record);
      maxMs = Math.max(maxMs, batch.maxMs);
      batch.clear();
    };
    // While a replayed segment is left, a sample may have one number and its tombstone another.
    if (last < this.#lastReplayed) {
      for (const [id, labels] of this.aliases) batch.series(id, labels);
    }
    for (const series of all) {
      batch.series(series.id, series.labels);
      samples.clear();
      if (hasSamples) series.read([-Infinity, Infinity], samples);
      for (let i = 0; i < samples.length; i++) batch.sample(series.id, samples, i);
      if (batch.sizeBytes > 1 << 20) frame();
    }
    frame();
    files.makeDirectory(`${folder}/${name}`);
    const path = `${folder}/${name}/${nameOf(0)}`;
    this.#record("shrink", path, out.length);
    replaceContents(path, out.view(), files);
    this.#record("synced", path, out.length);
    const isObsolete = (file: string) =>
      file.startsWith("wal/checkpoint.")
        ? !file.startsWith(`wal/${name}/`)
        : Number(/^wal\/(\d+)$/.exec(file)?.[1]) <= last;
    this.owner?.inventory.forget(this.owner.inventory.names().filter(isObsolete));
    const later = [...this.#segments].filter(([number]) => number > last);
    this.#segments = new Map(hasSamples ? [[last, maxMs], ...later] : later);
    this.checkpoint = last;
    this.formerIds.dropThrough(last);
  }

  /** Removes what the checkpoint has replaced. */
  removeObsolete(): void {
    const { files, folder, checkpoint: last } = this, name = `checkpoint.${nameOf(last)}`;
    for (const other of files.list(folder)) {
      if (other.startsWith("checkpoint.") && other !== name) removeFolder(files, folder, other);
      else if (Number(other) <= last) files.remove(`${folder}/${other}`);
    }
  }
}
