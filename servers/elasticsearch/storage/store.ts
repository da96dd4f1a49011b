/**
 * The documents of an index: its segments, the buffer in front of them, and their durable copy.
 *
 * A write changes the memory first, and is settled once the log has it. If the log fails, it is cut back
 * to the settled writes and the memory is read from the files again, so a refused write leaves no trace.
 */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import type { Inventory } from "../../../_internal/disk/inventory.ts";
import { invariant } from "../../../_internal/invariant.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { systemClock } from "../../../_internal/time.ts";
import { stringifyExact } from "../_exact_json.ts";
import { SearchError } from "../errors.ts";
import type { SearchLimits } from "../options.ts";
import { Cache } from "./cache.ts";
import { encodeBits, type Folder, FORMAT, type SegmentEntry, VECTOR_FORMAT } from "./folder.ts";
import type { LiveSegment } from "./live_segment.ts";
import { Merger } from "./merger.ts";
import { MemoryFile } from "./paged_file.ts";
import { SEQUENCE, VERSION } from "./segment.ts";
import { type Row, SegmentBuffer } from "./segment_buffer.ts";
import { type DocumentRecord, writeRecord } from "./stored.ts";
import { DELETE, FIELDS, PUT, WriteLog } from "./write_log.ts";
import { WriteRun } from "./write_run.ts";

const BATCH_BYTES = 2 ** 20;
/** The time between two looks whether the log still has its name. */
const LOG_CHECK_MS = 200;
const FULL = "Cannot write to the index: the disk is full";

/** The end of the writes that may be acknowledged. */
export interface Settled {
  readonly sequence: number;
  readonly logBytes: number;
}

export interface StoreOptions {
  readonly folder: Folder | undefined;
  readonly limits: SearchLimits;
  /** Whether a write is settled only after an fsync. */
  readonly sync: boolean;
  /** Fills the emptied store from the files, without the writes from `sequence` and `logBytes` on. */
  reload(settled: Settled): void;
  /** Returns the schema for the manifest. */
  schema(): unknown;
  hasVectors?(): boolean;
  /** Reports a failure that no caller waits for. */
  report(error: unknown): void;
}

/** Turns a full disk into the engine's own error. */
export function storageError(error: unknown): unknown {
  if (!isDiskFull(error)) return error;
  return new SearchError("full", FULL, { cause: error });
}

/** Turns any failure of the disk into the engine's own error. */
export function writeError(error: unknown): SearchError {
  const known = storageError(error);
  if (known instanceof SearchError) return known;
  const reason = messageOf(error);
  return new SearchError("unavailable", `Cannot write to the index: ${reason}`, { cause: error });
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
  inventory: Inventory | undefined;
  /** Counts the times that writes were taken back. */
  undos = 0;
  #logName = "";
  #settled: Settled = { sequence: 0, logBytes: 0 };
  #checkLogAtMs = 0;
  /** Set if the files could not be read again after a failed write. The memory is then incomplete. */
  #breakdown: SearchError | undefined;
  readonly #runs = new Set<WriteRun>();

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

  /**
   * @param mayExist False saves the look-up of an earlier document with the id.
   * @param fields The fields that the document adds to the schema.
   */
  put(
    record: DocumentRecord,
    rows: readonly Row[],
    mayExist: boolean,
    fields: readonly unknown[] = [],
  ): void {
    const { records } = this.buffer;
    const start = records.length;
    this.buffer.add(record, rows);
    if (mayExist) this.#deleteSealed(record.id);
    if (fields.length > 0) this.#logFields(fields);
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

  #logFields(fields: unknown): void {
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

  requireWhole(): void {
    if (this.#breakdown) throw this.#breakdown;
  }

  /** Continues in a log that has no writes. */
  startLog(name: string): void {
    const next = new WriteLog(this.options.folder!.openToAppend(name));
    this.log?.close();
    this.inventory?.release(this.#logName);
    this.log = next;
    this.#logName = name;
    this.#settled = { sequence: this.nextSequence, logBytes: next.sizeBytes };
  }

  /** Starts the writes of one call. */
  begin(): WriteRun {
    this.options.folder?.requirePresent();
    return new WriteRun(this.#runs);
  }

  /** The sequence below which no write will be taken back. */
  get settledSequence(): number {
    return this.log === undefined ? this.nextSequence : this.#settled.sequence;
  }

  /** Makes room for the next write, or throws without having taken it. */
  prepare(): void {
    const { bufferBytes } = this.options.limits;
    const isFull = Math.max(this.buffer.sizeBytes, this.log?.sizeBytes ?? 0) >= bufferBytes;
    if (isFull || this.needsCheckpoint || this.#isLogDeleted()) {
      this.checkpoint();
      this.merger.start();
    } else if ((this.log?.pendingBytes ?? 0) >= BATCH_BYTES) {
      try {
        this.#writeLog();
      } catch (error) {
        throw this.#undo(error);
      }
    }
  }

  /** Scripts that clean up delete `*.log`. All its writes are in memory, so a checkpoint mends that. */
  #isLogDeleted(): boolean {
    if (this.log === undefined) return false;
    const nowMs = systemClock.monotonic();
    if (nowMs < this.#checkLogAtMs) return false;
    this.#checkLogAtMs = nowMs + LOG_CHECK_MS;
    return !this.options.folder!.has(this.#logName);
  }

  #writeLog(): Settled {
    const folder = this.options.folder!;
    if (folder.hasVanished) folder.requirePresent();
    this.log!.write();
    return { sequence: this.nextSequence, logBytes: this.log!.sizeBytes };
  }

  #advance(settled: Settled): void {
    if (settled.sequence <= this.#settled.sequence) return;
    this.#settled = settled;
    if (this.options.sync) this.inventory?.synced(this.#logName, settled.logBytes);
    else this.inventory?.written(this.#logName, settled.logBytes);
  }

  /** Resolves once all writes so far are settled or taken back; their runs say which. */
  async commit(): Promise<void> {
    const { log } = this;
    if (this.settledSequence === this.nextSequence) return;
    try {
      const written = this.#writeLog();
      if (this.options.sync) await log!.sync();
      if (log === this.log) this.#advance(written);
    } catch (error) {
      if (log === this.log) this.#undo(error);
    }
  }

  /** As {@linkcode Store.commit}, but the thread waits, and it throws if it takes writes back. */
  settle(): void {
    if (this.settledSequence === this.nextSequence) return;
    try {
      const written = this.#writeLog();
      if (this.options.sync) this.log!.syncNow();
      this.#advance(written);
    } catch (error) {
      throw this.#undo(error);
    }
  }

  /** Takes back the writes that are not settled, after a failure of the log. */
  #undo(cause: unknown): SearchError {
    let error = writeError(cause);
    const { nextFile, nextSequence } = this;
    const settled = this.#settled;
    this.needsCheckpoint = true;
    if (settled.sequence === nextSequence) return error;

    // Until the next manifest, a crash would bring the writes back.
    if (!this.log!.cutBack(settled.logBytes)) {
      error = new SearchError(error.code, error.message, { cause, isOutcomeUnknown: true });
    }
    this.#drop();
    try {
      this.options.folder!.requirePresent();
      this.options.reload(settled);
    } catch (failure) {
      this.#breakdown = writeError(failure);
    }
    // Running merges have names, and callers have sequences, that must not be given out again.
    this.nextFile = nextFile;
    this.nextSequence = nextSequence;
    this.changes++;
    this.undos++;
    for (const run of this.#runs) {
      run.failure ??= error;
      run.undoneFrom = Math.min(run.undoneFrom, settled.sequence);
    }
    return error;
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
    const { folder } = this.options;
    this.requireWhole();
    folder?.requirePresent();
    // A failure below may leave either manifest in force, so both must stand for the same writes.
    this.settle();
    this.seal();
    if (folder === undefined) return;
    this.needsCheckpoint = true;
    try {
      this.#writeManifest(folder);
    } catch (error) {
      throw storageError(error);
    }
    this.needsCheckpoint = false;
  }

  #writeManifest(folder: Folder): void {
    invariant(this.buffer.isEmpty, "a new manifest has every document of the log that it replaces");

    for (const { segment: { file } } of this.segments) {
      if (!(file.source instanceof MemoryFile)) continue;
      folder.write(file.name, file.source.contents.view());
      file.source = folder.open(file.name);
      file.folder = folder.path;
    }
    const log = this.newName("log");
    folder.write(log, new Uint8Array(0));
    folder.commit({
      format: this.options.hasVectors?.() ? VECTOR_FORMAT : FORMAT,
      nextFile: this.nextFile,
      nextSequence: this.nextSequence,
      log,
      schema: this.options.schema(),
      segments: this.segments.map(entryOf),
    }, this.merger.outputs);
    this.startLog(log);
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
    const { folder } = this.options;
    if (folder === undefined) return;
    const isGone = folder.problem() !== undefined;
    await this.commit();
    if (isGone || this.#breakdown) return;
    // This makes writes with `sync: false` durable, also where the checkpoint finds no room.
    await this.log?.sync().catch(() => this.needsCheckpoint = true);
    if (this.needsCheckpoint || this.log!.hasWrites || !folder.has(this.#logName)) {
      this.checkpointUnlessFull();
    }
  }

  #drop(): void {
    this.log?.close();
    this.log = undefined;
    for (const { segment } of this.segments) segment.release();
    this.segments = [];
    this.buffer = new SegmentBuffer();
  }

  /** Lets go of all files, without writing. */
  release(): void {
    this.#drop();
    this.inventory?.close();
    this.options.folder?.close();
  }
}
