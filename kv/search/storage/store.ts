/** The documents of an index: its segments, the buffer in front of them, and their durable copy. */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import { stringifyExact } from "../_exact_json.ts";
import { SearchError } from "../errors.ts";
import type { SearchLimits } from "../options.ts";
import { Cache } from "./cache.ts";
import { encodeBits, type Folder, FORMAT, type SegmentEntry } from "./folder.ts";
import type { LiveSegment } from "./live_segment.ts";
import { Merger } from "./merger.ts";
import { MemoryFile } from "./paged_file.ts";
import { SEQUENCE, VERSION } from "./segment.ts";
import { type Row, SegmentBuffer } from "./segment_buffer.ts";
import { type DocumentRecord, writeRecord } from "./stored.ts";
import { DELETE, FIELDS, PUT, WriteLog } from "./write_log.ts";

const BATCH_BYTES = 2 ** 20;
const FULL = "Cannot write to the index: the disk is full";

export interface StoreOptions {
  readonly folder: Folder | undefined;
  readonly limits: SearchLimits;
  /** Returns the schema for the manifest. */
  schema(): unknown;
  /** Reports a failure that no caller waits for. */
  report(error: unknown): void;
}

/** Turns a full disk into the engine's own error. */
export function storageError(error: unknown): unknown {
  if (!isDiskFull(error)) return error;
  return new SearchError("full", FULL, { cause: error });
}

function entryOf({ segment, documents, deleted }: LiveSegment): SegmentEntry {
  return { name: segment.file.name, documents, ...deleted && { deleted: encodeBits(deleted) } };
}

export class Store {
  readonly options: StoreOptions;
  readonly cache: Cache;
  readonly merger: Merger = new Merger(this);
  /** Oldest first. Merges keep this order, so documents stay in the order of their `sequence`. */
  segments: LiveSegment[] = [];
  buffer: SegmentBuffer = new SegmentBuffer();
  /** Absent in memory, and while the log is replayed. */
  log: WriteLog | undefined;
  nextFile = 1;
  nextSequence = 0;
  /** Counts the changes to the segments and the buffer. */
  changes = 0;
  /** Set when the files lag behind what is in memory, in a way that only a new manifest mends. */
  needsCheckpoint = false;

  constructor(options: StoreOptions) {
    this.options = options;
    this.cache = new Cache(options.limits.cacheBytes);
  }

  newName(extension: "seg" | "log"): string {
    return `${String(this.nextFile++).padStart(6, "0")}.${extension}`;
  }

  /** Finds the current record of an id. */
  get(id: string, withText: boolean): DocumentRecord | undefined {
    const buffered = this.buffer.get(id, withText);
    if (buffered !== undefined) return buffered;
    for (let i = this.segments.length - 1; i >= 0; i--) {
      const doc = this.segments[i]!.find(id);
      if (doc < 0) continue;
      const { segment } = this.segments[i]!;
      if (withText) return segment.stored.get(doc, true);
      const sequence = segment.column(SEQUENCE)!.first(doc, 0);
      return { id, sequence, version: segment.column(VERSION)!.first(doc, 0), text: "" };
    }
    return undefined;
  }

  /** @param mayExist False saves the look-up of an earlier document with the id. */
  put(record: DocumentRecord, rows: readonly Row[], mayExist: boolean): void {
    const { records } = this.buffer;
    const start = records.length;
    this.buffer.add(record, rows);
    if (mayExist) this.#deleteSealed(record.id);
    this.log?.add(PUT, records.bytes, start, records.length);
    this.#applied(record);
  }

  delete(record: DocumentRecord): void {
    this.buffer.delete(record.id);
    this.#deleteSealed(record.id);
    const out = new ByteWriter(32);
    writeRecord(out, record);
    this.log?.add(DELETE, out.bytes, 0, out.length);
    this.#applied(record);
  }

  logFields(fields: unknown): void {
    const bytes = new TextEncoder().encode(stringifyExact(fields));
    this.log?.add(FIELDS, bytes, 0, bytes.length);
  }

  #applied({ sequence }: DocumentRecord): void {
    this.nextSequence = sequence + 1;
    this.changes++;
  }

  #deleteSealed(id: string): void {
    for (let i = this.segments.length - 1; i >= 0; i--) {
      const doc = this.segments[i]!.find(id);
      if (doc >= 0) return void (this.segments[i] = this.segments[i]!.delete(doc));
    }
  }

  /** Segments in memory lie outside the heap, where nothing else would stop their growth. */
  requireMemory(): void {
    const { folder, limits: { maxMemoryBytes } } = this.options;
    if (folder !== undefined) return;
    let sizeBytes = this.buffer.sizeBytes;
    for (const { segment } of this.segments) sizeBytes += segment.file.sizeBytes;
    if (sizeBytes < maxMemoryBytes) return;
    throw new SearchError(
      "full",
      `Cannot index the document: the index in memory has reached ${maxMemoryBytes} bytes; keep it in a folder, or raise "maxMemoryBytes"`,
    );
  }

  /** Makes room for the next write, or throws without having taken it. */
  prepare(): void {
    const { bufferBytes } = this.options.limits;
    const isFull = Math.max(this.buffer.sizeBytes, this.log?.sizeBytes ?? 0) >= bufferBytes;
    if (isFull || this.needsCheckpoint) {
      this.checkpoint();
      this.merger.start();
    } else if ((this.log?.pendingBytes ?? 0) >= BATCH_BYTES) this.#guard(() => this.log!.write());
  }

  /** Resolves once all writes so far survive the end of the process, and with `sync` a power cut. */
  async commit(sync: boolean): Promise<void> {
    if (this.needsCheckpoint) return this.checkpoint();
    this.#guard(() => this.log?.write());
    try {
      if (sync) await this.log?.sync();
    } catch (error) {
      this.needsCheckpoint = true;
      throw storageError(error);
    }
  }

  #guard(write: () => void): void {
    try {
      write();
    } catch (error) {
      this.needsCheckpoint = true;
      throw storageError(error);
    }
  }

  /** Turns the buffer into a segment in memory, and drops segments that have no documents left. */
  seal(): void {
    if (!this.buffer.isEmpty) {
      this.segments.push(this.buffer.seal(this.newName("seg"), this.cache));
      this.buffer = new SegmentBuffer();
    }
    this.segments = this.segments.filter(({ segment, documents }) => {
      if (documents === 0) segment.release();
      return documents > 0;
    });
  }

  /** Writes all segments and a new manifest, which starts an empty log. */
  checkpoint(): void {
    this.seal();
    const { folder } = this.options;
    if (folder === undefined) return;
    this.#guard(() => {
      for (const { segment: { file } } of this.segments) {
        if (!(file.source instanceof MemoryFile)) continue;
        folder.write(file.name, file.source.contents.view());
        file.source = folder.open(file.name);
      }
      const log = this.newName("log");
      folder.write(log, new Uint8Array(0));
      folder.commit({
        format: FORMAT,
        nextFile: this.nextFile,
        nextSequence: this.nextSequence,
        log,
        schema: this.options.schema(),
        segments: this.segments.map(entryOf),
      }, this.merger.outputs);
      const next = new WriteLog(folder.openToAppend(log));
      this.log?.close();
      this.log = next;
    });
    this.needsCheckpoint = false;
  }

  /** On a full disk the log stays as it is, and holds all that was acknowledged. */
  checkpointUnlessFull(): void {
    try {
      this.checkpoint();
    } catch (error) {
      if (!(error instanceof SearchError && error.code === "full")) throw error;
    }
  }

  /** Leaves the folder with an empty log, so that the next start has nothing to replay. */
  async finish(): Promise<void> {
    if (this.options.folder === undefined) return;
    // A writer that waits for this fsync must learn its outcome before the log is closed.
    await this.log?.sync().catch(() => this.needsCheckpoint = true);
    if (this.needsCheckpoint || this.log!.hasWrites) this.checkpointUnlessFull();
  }

  /** For writes that {@linkcode Store.finish} overtook. */
  requireDurable(): void {
    if (this.needsCheckpoint) throw new SearchError("full", FULL);
  }

  /** Lets go of all files, without writing. */
  release(): void {
    this.log?.close();
    for (const { segment } of this.segments) segment.release();
    this.segments = [];
    this.options.folder?.close();
  }
}
