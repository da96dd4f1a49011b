/**
 * The write-ahead log, in etcd's format.
 *
 * A directory has segments named `SEQUENCE-INDEX.wal`, both as 16 hexadecimal digits; the first entry
 * in a segment has at least that index. A segment is a row of frames:
 *
 *     length   8 bytes, little-endian: the record's length in the lower 56 bits; with padding, the
 *              highest byte is 0x80 | its length
 *     record   walpb.Record { type = 1, crc = 2, data = 3 }
 *     padding  zeros up to a multiple of 8
 *
 * The CRC-32C runs over the data of all records, from segment to segment. Types: 1 metadata (the ids
 * of member and cluster), 2 entry, 3 hard state, 4 the checksum so far, 5 the position of a snapshot.
 * A segment begins with 4, 1 and 3. An entry replaces those with the same or a higher index.
 *
 * Behind the last record there are zeros, written ahead: a sync then has no new size or blocks to
 * record, which takes less than half the time on ext4. A length of zero ends a segment.
 *
 * A crash can lose any 512-byte sector that was not synchronized, and leaves zeros there. So a record
 * of the last segment that does not check and has a sector full of zeros was never acknowledged, and
 * the log ends before it. Any other damage is an error. An inventory beside the segments has their
 * synced sizes, by which a segment that was deleted or cut short shows.
 */
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import type { Inventory } from "../../_internal/disk/inventory.ts";
import { type Log, logTornTail } from "../../_internal/log.ts";
import type { Disk, DiskFile, Synced } from "../disk.ts";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { writeConfState, writeEntry, writeHardState } from "./raftpb.ts";
import type { ConfState, Entry, HardState } from "../types.ts";
import {
  CHECKSUM,
  ENTRY,
  METADATA,
  type Segment,
  segmentsIn,
  SNAPSHOT,
  type SnapshotMark,
  STATE,
  type WalContents,
  type WalMetadata,
  WalReader,
} from "./wal_reader.ts";

export type { SnapshotMark, WalContents, WalMetadata } from "./wal_reader.ts";

const FIRST_ALLOCATION_BYTES = 64 * 1024;
const MAX_ALLOCATION_BYTES = 4 * 1024 * 1024;
/** Room that is kept for the records that go with entries. */
const SPARE_BYTES = 4096;
/** The size from which on a segment is followed by the next, as in etcd. */
export const SEGMENT_BYTES = 64 * 1024 * 1024;

function segmentName(sequence: number, index: number): string {
  const hex = (value: number) => value.toString(16).padStart(16, "0");
  return `${hex(sequence)}-${hex(index)}.wal`;
}

export class WriteAheadLog {
  /** Whether more than the commit index has been added since the last sync. That one can be learnt again. */
  needsSync = false;
  #inventory: Inventory | undefined;
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #metadata: Uint8Array;
  readonly #segmentBytes: number;
  #segments: Segment[];
  #file: DiskFile;
  #position: number;
  #allocated: number;
  /** The room for entries that are accepted, and have not been written yet. */
  #reserved = 0;
  #isClosed = false;
  /** The names of the segments that are still to be removed, oldest first. */
  readonly #released: string[] = [];
  #isRemoving = false;
  #removalError: Error | undefined;
  #checksum: number;
  #lastIndex: number;
  #state: HardState | undefined;
  readonly #frames = new ProtobufWriter(64 * 1024);
  readonly #record = new ProtobufWriter(64 * 1024);

  private constructor(
    disk: Disk,
    directory: string,
    metadata: Uint8Array,
    segmentBytes: number,
    file: DiskFile,
  ) {
    this.#disk = disk;
    this.#directory = directory;
    this.#metadata = metadata;
    this.#segmentBytes = segmentBytes;
    this.#segments = [];
    this.#file = file;
    this.#position =
      this.#allocated =
      this.#checksum =
      this.#lastIndex =
        0;
  }

  static exists(disk: Disk, directory: string): boolean {
    return segmentsIn(disk, directory).length > 0;
  }

  /** Creates an empty log. What a start that was cut short has left is replaced. */
  static create(
    disk: Disk,
    directory: string,
    { memberId, clusterId }: WalMetadata,
    segmentBytes: number,
    done: (error: Error | undefined, log: WriteAheadLog) => void,
  ): void {
    disk.makeDirectory(directory);
    const out = new ProtobufWriter();
    out.uint64Field(1, memberId);
    out.uint64Field(2, clusterId);
    const name = segmentName(0, 0);
    const temporary = `${directory}/${name}.tmp`;
    const file = disk.create(temporary);
    const log = new WriteAheadLog(disk, directory, out.copy(), segmentBytes, file);
    log.#addHead();
    log.markSnapshot({ index: 0, term: 0 }, undefined);
    log.write();
    log.#publish(file, temporary, { name, sequence: 0, index: 0 }, (error) => done(error, log));
  }

  /**
   * Reads a log, and calls back when it can be continued.
   *
   * What is read need not be on disk. After a sync that failed, Linux keeps the pages and calls them
   * clean: they are read until the machine loses power, and no later sync writes them. So the last
   * segment is written again first.
   */
  static open(
    disk: Disk,
    directory: string,
    segmentBytes: number,
    done: (error: Error | undefined, log: WriteAheadLog) => void,
    report?: Log,
  ): WalContents {
    const reader = new WalReader(disk, directory);
    const { contents, segments } = reader;
    const last = segments.at(-1)!;
    const file = disk.open(`${directory}/${last.name}`);
    const log = new WriteAheadLog(disk, directory, reader.metadata!, segmentBytes, file);
    log.#segments = segments;
    log.#position = reader.position;
    log.#checksum = reader.checksum;
    log.#lastIndex = contents.entries.at(-1)?.index ?? contents.snapshots.at(-1)?.index ?? 0;
    log.#state = contents.hardState;
    // What a lost write has left behind the end must be gone before there is a record again.
    log.#allocated = log.#position;
    const { tornBytes } = reader;
    if (tornBytes > 0) logTornTail(report, `${directory}/${last.name}`, tornBytes);
    file.truncate(log.#position);
    file.write(reader.lastSegment.subarray(0, log.#position), 0);
    file.sync((error) => {
      if (error !== undefined) return done(error, log);
      disk.syncDirectory(directory, (error) => done(error, log));
    });
    return contents;
  }

  /** Keeps an inventory up to date from now on. All that has been written must be synced. */
  recordIn(inventory: Inventory): void {
    this.#inventory = inventory;
    const names = this.#segments.map(({ name }) => name);
    for (const name of names) inventory.synced(name, name === names.at(-1) ? this.#position : 0);
  }

  #add(type: number, data: Uint8Array | undefined): void {
    if (data !== undefined) this.#checksum = crc32c(data, 0, data.length, this.#checksum);
    const out = this.#frames;
    const start = out.length;
    out.reserve(8);
    out.bytes.fill(0, start, start + 8);
    out.length += 8;
    out.uintField(1, type);
    out.uintField(2, this.#checksum);
    if (data !== undefined) out.bytesField(3, data);
    const length = out.length - start - 8;
    const padding = -length & 7;
    out.reserve(padding);
    const buffer = out.bytes;
    buffer.fill(0, out.length, out.length += padding);
    for (let i = 0, rest = length; rest > 0; i++, rest = Math.floor(rest / 256)) {
      buffer[start + i] = rest % 256;
    }
    if (padding > 0) buffer[start + 7] = 0x80 | padding;
  }

  #addHead(): void {
    this.#add(CHECKSUM, undefined);
    this.#add(METADATA, this.#metadata);
    if (this.#state !== undefined) this.#addState(this.#state);
  }

  #addState(state: HardState): void {
    this.#record.length = 0;
    writeHardState(this.#record, state);
    this.#add(STATE, this.#record.view());
    this.#state = state;
  }

  /** Adds entries, and the state if it changed, to what the next {@linkcode write} writes. */
  append(state: HardState | undefined, entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.#record.length = 0;
      writeEntry(this.#record, entry);
      this.#add(ENTRY, this.#record.view());
    }
    this.#lastIndex = entries.at(-1)?.index ?? this.#lastIndex;
    this.needsSync ||= entries.length > 0;
    if (state === undefined) return;
    this.needsSync ||= state.term !== this.#state?.term || state.vote !== this.#state.vote;
    this.#addState(state);
  }

  /** Adds the position of a snapshot whose file is durable. */
  markSnapshot({ index, term }: SnapshotMark, confState: ConfState | undefined): void {
    const out = this.#record;
    out.length = 0;
    out.uintField(1, index);
    out.uintField(2, term);
    if (confState !== undefined) out.messageField(3, () => writeConfState(out, confState));
    this.#add(SNAPSHOT, out.view());
    // etcd ignores a snapshot that the last state does not know to be committed.
    const state = this.#state;
    if (state !== undefined && state.commit < index) this.#addState({ ...state, commit: index });
    this.needsSync = true;
    this.#lastIndex = Math.max(this.#lastIndex, index);
  }

  /** Makes sure that a later write has room for this many more bytes, or throws. */
  reserve(sizeBytes: number): void {
    const end = this.#position + this.#frames.length + this.#reserved + sizeBytes + SPARE_BYTES;
    if (end > this.#allocated) this.#allocate(this.#allocated, end);
    this.#reserved += sizeBytes;
  }

  /** Writes zeros from a position to some way behind `end`. */
  #allocate(from: number, end: number): void {
    const more = Math.min(Math.max(end, FIRST_ALLOCATION_BYTES), MAX_ALLOCATION_BYTES);
    const zeros = Math.min(more, Math.max(this.#segmentBytes - end, 0));
    this.#file.write(new Uint8Array(end - from + zeros), from);
    this.#allocated = end + zeros;
  }

  /** Writes what was added. After an error it can be called again. */
  write(): void {
    const frames = this.#frames.view();
    if (frames.length === 0) return;
    const end = this.#position + frames.length;
    if (end > this.#allocated) this.#allocate(end, end);
    this.#file.write(frames, this.#position);
    this.#position = end;
    this.#frames.length = this.#reserved = 0;
  }

  /** Makes everything written durable. Nothing may be written until it calls back. */
  sync(done: Synced): void {
    this.needsSync = false;
    this.#file.sync((error) => {
      error ??= this.#removalError;
      // The descriptor of a closed log may be another file's by now.
      if (error !== undefined || this.#isClosed) return done(error);
      this.#inventory?.synced(this.#segments.at(-1)!.name, this.#position);
      if (this.#position < this.#segmentBytes || this.#inventory?.vanished(true)) done();
      else this.#cut(done);
    });
  }

  /**
   * Begins the next segment, under its name only once its head is durable. Without room for it the
   * present one goes on.
   */
  #cut(done: Synced): void {
    const sequence = this.#segments.at(-1)!.sequence + 1;
    const index = this.#lastIndex + 1;
    const name = segmentName(sequence, index);
    const temporary = `${this.#directory}/${name}.tmp`;
    const checksum = this.#checksum;
    let file: DiskFile | undefined;
    try {
      this.#addHead();
      file = this.#disk.create(temporary);
      file.write(this.#frames.view(), 0);
    } catch {
      file?.close();
      this.#checksum = checksum;
      this.#frames.length = 0;
      return done();
    }
    this.#file.truncate(this.#position);
    this.#file.close();
    this.#file = file;
    this.#position = this.#allocated = this.#frames.length;
    this.#frames.length = 0;
    this.#publish(file, temporary, { name, sequence, index }, done);
  }

  #publish(file: DiskFile, temporary: string, segment: Segment, done: Synced): void {
    file.sync((error) => {
      if (error !== undefined) return done(error);
      try {
        this.#disk.rename(temporary, `${this.#directory}/${segment.name}`);
        this.#segments.push(segment);
        const sizeBytes = this.#position;
        this.#disk.syncDirectory(this.#directory, (error) => {
          if (error === undefined) this.#inventory?.synced(segment.name, sizeBytes);
          done(error);
        });
      } catch (error) {
        done(error as Error);
      }
    });
  }

  /** Removes the segments that a start from the snapshot at `index` does not need. */
  release(index: number): void {
    while (this.#segments.length > 1 && this.#segments[1]!.index <= index) {
      this.#released.push(this.#segments.shift()!.name);
    }
    if (!this.#isRemoving) this.#removeOldest();
  }

  /** Each removal is synced before the next, or a power cut could leave a gap between segments. */
  #removeOldest(): void {
    const [name] = this.#released;
    if (name === undefined) return;

    this.#inventory?.release(name);
    this.#disk.remove(`${this.#directory}/${name}`);
    this.#released.shift();

    this.#isRemoving = true;
    try {
      this.#disk.syncDirectory(this.#directory, (error) => this.#afterRemoval(error));
    } catch (error) {
      this.#afterRemoval(error as Error);
    }
  }

  /** Nobody waits for the later removals, so the next sync reports their failure. */
  #afterRemoval(error: Error | undefined): void {
    this.#removalError ??= error;
    if (error !== undefined || this.#isClosed || this.#inventory?.vanished(true)) return;

    this.#isRemoving = false;
    try {
      this.#removeOldest();
    } catch (error) {
      this.#removalError = error as Error;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#inventory?.close();
    this.#file.close();
  }
}
