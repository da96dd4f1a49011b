/**
 * The writes since the last manifest, in the record format of `kv/write_ahead_log/log.ts`, with its marks.
 *
 *     batch := its number(fixed64)  1(fixed32)  (kind(1 byte)  size(varint)  contents)*
 *     kind  := 1 a document's record | 2 the record of a delete | 3 JSON of fields that were added
 */
import { ByteWriter, writeFixed32 } from "../../../_internal/bytes/byte_writer.ts";
import type { StorageFile } from "../../../_internal/disk/file_system.ts";
import { LogWriter } from "../../common/disk/log_writer.ts";
import {
  BATCH_HEADER,
  isMark,
  LogWriter as RecordWriter,
  provesLoss,
  readFixed64,
  readLog,
  writeFixed64,
} from "../../../kv/internal.ts";
import { ByteCursor } from "./packing.ts";

export const PUT = 1;
export const DELETE = 2;
export const FIELDS = 3;

export type Replay = (kind: number, bytes: Uint8Array, start: number, end: number) => void;

export interface ReplayEnd {
  /** Whether the log holds nothing but whole marks, so that it can be continued. */
  readonly isEmpty: boolean;
  /** The offset of damage in front of acknowledged writes. A torn end does not count. */
  readonly lossAt: number | undefined;
  /** The bytes behind the last whole record, if they are damaged. */
  readonly droppedBytes: number;
}

/** @param limitBytes Where to stop, if not at the end. */
export function replayLog(file: StorageFile, replay: Replay, limitBytes?: number): ReplayEnd {
  let last = 0;
  const { end, damage, sizeBytes } = readLog(file, (bytes, start, length) => {
    if (isMark(bytes, start, length)) return;
    last = readFixed64(bytes, start);
    for (const cursor = new ByteCursor(bytes, start + BATCH_HEADER); cursor.at < start + length;) {
      const kind = bytes[cursor.at++]!;
      const size = cursor.varint();
      replay(kind, bytes, cursor.at, cursor.at += size);
    }
  }, limitBytes);
  const isLost = damage !== undefined && provesLoss(file, end, true, last);
  return {
    isEmpty: last === 0 && damage === undefined,
    lossAt: isLost ? end : undefined,
    droppedBytes: damage === undefined ? 0 : sizeBytes - end,
  };
}

export class WriteLog {
  readonly #file = new LogWriter(() => {
    const covered = this.#written;
    return () => this.#mark(covered);
  });
  readonly #writer: RecordWriter;
  #batch = new ByteWriter();
  #written = 0;
  #durable = 0;

  /** Continues a log without batches. */
  constructor(file: StorageFile) {
    this.#file.open(file, file.size());
    this.#writer = new RecordWriter(this.#file, this.#file.size());
  }

  get sizeBytes(): number {
    return this.#writer.sizeBytes + this.#batch.length;
  }

  get hasWrites(): boolean {
    return this.#written > 0 || this.#batch.length > 0;
  }

  get pendingBytes(): number {
    return this.#batch.length;
  }

  add(kind: number, bytes: Uint8Array, start: number, end: number): void {
    const batch = this.#batch;
    if (batch.length === 0) batch.length = BATCH_HEADER;
    batch.byte(kind);
    batch.varint(end - start);
    batch.range(bytes, start, end - start);
  }

  /** Hands what was added to the operating system. After a failure the log must be replaced. */
  write(): void {
    const { bytes, length } = this.#batch;
    if (length === 0) return;
    writeFixed64(bytes, 0, ++this.#written);
    writeFixed32(bytes, 8, 1);
    if (bytes.length > 2 ** 22) this.#batch = new ByteWriter();
    else this.#batch.clear();
    this.#writer.append(bytes, length);
    this.#writer.drain();
  }

  /** Returns once what was written is durable. The thread waits meanwhile. */
  syncNow(): void {
    if (this.#durable < this.#written) this.#file.sync();
  }

  /** Removes the records behind a size, or returns false. The log must then be replaced. */
  cutBack(sizeBytes: number): boolean {
    try {
      this.#file.rollBack(sizeBytes);
      return true;
    } catch {
      // The next manifest drops the whole file.
      return false;
    }
  }

  /** Resolves once what was written is durable. Concurrent callers share one fsync. */
  async sync(): Promise<void> {
    if (this.#durable < this.#written) await this.#file.syncLater();
  }

  /** The writes are durable by now, so a mark for which there is no room must not get them refused. */
  #mark(durable: number): void {
    const { sizeBytes } = this.#writer;
    this.#durable = durable;
    try {
      this.#writer.mark(durable);
      this.#writer.drain();
    } catch {
      this.#writer.cutBack(sizeBytes);
    }
  }

  /** Closes the file. Callers that still wait for an fsync may be refused, so a manifest must cover their writes. */
  close(): void {
    this.#file.close();
  }
}
