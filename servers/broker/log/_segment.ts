/**
 * A run of a log's batches, in a file that is named after its first offset.
 *
 * ```text
 * OFFSET.log:   "GWBLOG" | version u16 (1) | record batches
 * OFFSET.index: a small file (_files.ts) of little-endian f64: the size of OFFSET.log, its end offset,
 *               its greatest timestamp; then for a batch every 4 KiB: its offset, its position, and
 *               the greatest timestamp before it
 * ```
 *
 * In the file, a batch's leader epoch, which its checksum leaves out, holds how many bytes of the file
 * had been synced when it was written. Recovery thereby tells a torn tail, which a power cut may leave
 * with holes, from damage to bytes that were once durable. A segment gets its index when it is full;
 * a missing one is rebuilt.
 */
import { equals } from "@std/bytes";
import { writeU32 } from "../../../_internal/bytes/big_endian.ts";
import type { StorageFile } from "../../../_internal/disk/file_system.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { copyToLost } from "../../../_internal/disk/lost_folder.ts";
import { partitionPoint } from "../../../_internal/partition_point.ts";
import type { Files } from "./_files.ts";
import { BrokerLogError } from "./log_error.ts";
import {
  BATCH_HEADER_BYTES,
  batchSizeAt,
  int32At,
  int64At,
  LEADER_EPOCH,
  nextOffsetAt,
  RecordBatch,
} from "./record_batch.ts";

export const SEGMENT_HEADER: Uint8Array = Uint8Array.of(0x47, 0x57, 0x42, 0x4c, 0x4f, 0x47, 0, 1);
const INDEX_INTERVAL_BYTES = 4096;
const SCAN_BYTES = 2 ** 20;
const OFFSET_BYTES = 8;
const SUMMARY = 3;
const ENTRY = 3;

export class Segment {
  readonly baseOffset: number;
  readonly path: string;
  endOffset: number;
  sizeBytes: number = SEGMENT_HEADER.length;
  syncedBytes = 0;
  maxTimestamp = -1;
  readonly #files: Files;
  readonly #indexPath: string;
  /** That of a sealed segment is in memory only while its file is open. */
  #index: number[] | undefined = [];
  #isSealed = false;

  constructor(files: Files, folder: string, baseOffset: number) {
    const stem = `${folder}/${String(baseOffset).padStart(20, "0")}`;
    this.#files = files;
    this.baseOffset = this.endOffset = baseOffset;
    this.path = `${stem}.log`;
    this.#indexPath = `${stem}.index`;
  }

  get isEmpty(): boolean {
    return this.sizeBytes === SEGMENT_HEADER.length;
  }

  writer(): StorageFile {
    return this.#files.get(this.path, "append");
  }

  #reader(): StorageFile {
    return this.#files.get(this.path, "read", () => {
      if (this.#isSealed) this.#index = undefined;
    });
  }

  #read(position: number, length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    if (this.#reader().read(bytes, position) < length) throw this.damage(position);
    return bytes;
  }

  damage(position: number): BrokerLogError {
    const message = `Cannot read ${this.path}: it is damaged at byte ${position}`;
    return new BrokerLogError("damaged", message);
  }

  /** Creates the file, which is durable before it has its name. */
  create(): void {
    replaceContents(this.path, SEGMENT_HEADER, this.#files.disk, { syncsFolder: false });
    this.syncedBytes = this.sizeBytes;
  }

  #note(batch: Uint8Array): void {
    const index = this.#index!;
    if (index.length === 0 || this.sizeBytes - index[index.length - 2]! >= INDEX_INTERVAL_BYTES) {
      index.push(int64At(batch, 0), this.sizeBytes, this.maxTimestamp);
    }
    this.sizeBytes += batch.length;
    this.endOffset = nextOffsetAt(batch, 0);
    this.maxTimestamp = Math.max(this.maxTimestamp, int64At(batch, 35));
  }

  /** Appends a batch that has its offset. After a failure the file may end in a part of it. */
  append(batch: Uint8Array): void {
    writeU32(batch, 12, this.syncedBytes);
    this.writer().append(batch);
    this.#note(batch);
  }

  /** Reads the whole file, and returns its size, which is more than `sizeBytes` after a bad batch. */
  #scan(isGapless = false): number {
    const fileBytes = this.#reader().size();
    if (this.#read(0, SEGMENT_HEADER.length).some((byte, i) => byte !== SEGMENT_HEADER[i])) {
      const message = `Cannot read ${this.path}: it is damaged, or from a newer version`;
      throw new BrokerLogError("damaged", message);
    }
    this.#index = [];
    this.sizeBytes = SEGMENT_HEADER.length;
    this.endOffset = this.baseOffset;
    this.maxTimestamp = -1;
    let chunk: Uint8Array = new Uint8Array(0);
    const has = (length: number): boolean => {
      const left = fileBytes - this.sizeBytes;
      if (length < BATCH_HEADER_BYTES || length > left) return false;
      if (length > chunk.length) {
        chunk = this.#read(this.sizeBytes, Math.min(left, Math.max(length, SCAN_BYTES)));
      }
      return true;
    };
    let gapAt: number | undefined;
    while (has(BATCH_HEADER_BYTES) && has(batchSizeAt(chunk, 0))) {
      const batch = new RecordBatch(chunk.subarray(0, batchSizeAt(chunk, 0)));
      if (!batch.isIntact) break;
      if (batch.baseOffset > Number.MAX_SAFE_INTEGER) throw this.damage(this.sizeBytes);
      if (batch.baseOffset < this.endOffset) {
        // A torn write can lower an offset, but only damage raises one past the next batch.
        if (gapAt === undefined) break;
        this.sizeBytes = gapAt;
        throw this.damage(gapAt);
      }
      // No batch follows the last, so only this shows that its offset was raised.
      if (isGapless && batch.baseOffset > this.endOffset) throw this.damage(this.sizeBytes);
      gapAt = batch.baseOffset > this.endOffset ? this.sizeBytes : undefined;
      this.#note(batch.bytes);
      chunk = chunk.subarray(batch.bytes.length);
    }
    return fileBytes;
  }

  /** Opens the last segment, and returns the size of the torn tail that it cut. An acknowledged one is damage. */
  recover(isAcknowledged: (position: number) => boolean = () => false, isGapless = false): number {
    const tornBytes = this.#scan(isGapless) - this.sizeBytes;
    if (tornBytes > 0) {
      if (isAcknowledged(this.sizeBytes)) throw this.damage(this.sizeBytes);
      const tail = this.#read(this.sizeBytes, tornBytes);
      for (let at = 1; at + BATCH_HEADER_BYTES <= tail.length; at++) {
        if (tail[at + 16] !== 2) continue;
        const synced = int32At(tail, at + 12);
        if (synced <= this.sizeBytes || synced > this.sizeBytes + at) continue;
        const batch = new RecordBatch(tail.subarray(at, at + batchSizeAt(tail, at)));
        if (batch.baseOffset > this.endOffset && batch.isIntact) throw this.damage(this.sizeBytes);
      }
      this.writer().truncate!(this.sizeBytes);
    }
    this.writer().sync();
    this.syncedBytes = this.sizeBytes;
    return tornBytes;
  }

  /** Whether the file has the size that its index, if it has one, says. */
  fitsIndex(): boolean {
    const stored = this.#files.readSmall(this.#indexPath);
    const fits = stored !== undefined &&
      new Float64Array(stored.buffer)[0] === this.#reader().size();
    this.#files.close(this.path);
    return fits;
  }

  /** Cuts the file at its first damage, after copying it to the folder `lost` in `root`. Returns the bytes cut. */
  salvage(root: string, isGapless = false): number {
    const fileBytes = this.#reader().size();
    try {
      this.#scan(isGapless);
    } catch (error) {
      if (!(error instanceof BrokerLogError)) throw error;
    }
    this.#files.remove(this.#indexPath);
    const cutBytes = Math.max(0, fileBytes - this.sizeBytes);
    if (cutBytes > 0) {
      copyToLost(this.#files.disk, root, this.path);
      this.writer().truncate!(this.sizeBytes);
      this.writer().sync();
    }
    this.#files.close(this.path);
    return cutBytes;
  }

  /** Opens a segment that is not the last. */
  load(): void {
    this.#isSealed = true;
    this.#loadIndex();
    this.#files.close(this.path);
  }

  #loadIndex(): number[] {
    const stored = this.#files.readSmall(this.#indexPath);
    const numbers = stored && new Float64Array(stored.buffer);
    const fileBytes = this.#reader().size();
    // A power cut during compaction can leave a file that is longer than its index says, never shorter.
    if (numbers !== undefined && fileBytes < numbers[0]!) throw this.damage(fileBytes);
    if (numbers?.[0] === fileBytes) {
      this.sizeBytes = fileBytes;
      this.endOffset = numbers[1]!;
      this.maxTimestamp = numbers[2]!;
      return this.#index = Array.from(numbers.subarray(SUMMARY));
    }
    if (this.#scan() > this.sizeBytes) throw this.damage(this.sizeBytes);
    this.#writeIndex();
    return this.#index!;
  }

  #writeIndex(): void {
    const numbers = [this.sizeBytes, this.endOffset, this.maxTimestamp].concat(this.#index!);
    try {
      this.#files.writeSmall(this.#indexPath, new Uint8Array(Float64Array.from(numbers).buffer));
    } catch {
      // A full disk must not keep a segment from being read, and the index can be rebuilt.
    }
  }

  /** Writes the index of a segment that is synced and takes no more batches. */
  seal(): void {
    this.#writeIndex();
    this.#isSealed = true;
    this.#files.close(this.path);
    this.#index = undefined;
  }

  /** Returns the place in the index of the last entry whose column is below a bound, or the first. */
  #search(column: number, bound: number): [offset: number, position: number] {
    const index = this.#index ?? this.#loadIndex();
    const entry =
      partitionPoint(1, index.length / ENTRY, (at) => index[at * ENTRY + column]! < bound) - 1;
    return [index[entry * ENTRY]!, index[entry * ENTRY + 1]!];
  }

  /** Returns an offset before which no record is as late as a timestamp. */
  offsetNear(timestamp: number): number {
    return this.#search(2, timestamp)[0];
  }

  /** Like `LogReader.read()`, for an offset below `endOffset`. */
  read(offset: number, maxBytes: number, end: number): Uint8Array {
    let [least, position] = this.#search(0, offset + 1);
    const wanted = INDEX_INTERVAL_BYTES + BATCH_HEADER_BYTES + maxBytes;
    let bytes = this.#read(position, Math.min(wanted, this.sizeBytes - position));
    // A batch's checksum leaves out its offset and its size, so they must fit its neighbours.
    const sizeAt = (at: number): number => {
      const size = batchSizeAt(bytes, at);
      const fits = size >= BATCH_HEADER_BYTES && position + at + size <= this.sizeBytes;
      if (fits && bytes[at + 16] === 2 && int64At(bytes, at) >= least) {
        least = nextOffsetAt(bytes, at);
        const following = at + size + OFFSET_BYTES <= bytes.length
          ? int64At(bytes, at + size)
          : this.endOffset;
        if (least <= following) return size;
      }
      throw this.damage(position + at);
    };
    let start = 0;
    let size = sizeAt(start);
    while (least <= offset) size = sizeAt(start += size);
    if (start + size + OFFSET_BYTES > bytes.length && position + bytes.length < this.sizeBytes) {
      position += start;
      bytes = this.#read(position, Math.min(size + OFFSET_BYTES, this.sizeBytes - position));
      start = 0;
    }
    const limit = bytes.length - (position + bytes.length < this.sizeBytes ? OFFSET_BYTES : 0);
    let stop = start;
    least = int64At(bytes, start);
    while (stop + BATCH_HEADER_BYTES <= bytes.length && int64At(bytes, stop) < end) {
      const next = stop + sizeAt(stop);
      if (next > limit || stop > start && next - start > maxBytes) break;
      // Recovery has not read a sealed segment, and kafkajs and librdkafka verify no checksum.
      if (this.#isSealed && !new RecordBatch(bytes.subarray(stop, next)).isIntact) {
        throw this.damage(position + stop);
      }
      writeU32(bytes, stop + 12, LEADER_EPOCH);
      stop = next;
    }
    return bytes.subarray(start, stop);
  }

  /** Whether a later segment was merged into this one. Offsets alone could be damaged. */
  hasAbsorbed(later: Segment): boolean {
    const { endOffset } = later;
    if (later.isEmpty || this.endOffset < endOffset) return false;
    return equals(this.read(endOffset - 1, 1, endOffset), later.read(endOffset - 1, 1, endOffset));
  }

  /** Puts a synced file of batches in the segment's place. */
  replace(path: string, folder: string): void {
    const { disk } = this.#files;
    this.#files.remove(this.#indexPath);
    disk.syncDirectory(folder);
    this.#files.close(this.path);
    disk.rename(path, this.path);
    this.load();
  }

  remove(): void {
    this.#files.remove(this.#indexPath);
    this.#files.remove(this.path);
  }
}
