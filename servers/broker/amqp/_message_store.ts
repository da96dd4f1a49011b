/**
 * Where a queue keeps its messages. A queue's log has records whose key is the format's version, 1,
 * and a kind:
 *
 * ```text
 * 0 message:   a message (message.ts); the record's offset is its id
 * 1 removed:   runs of ids, each as first u64 and count u32
 * 2 returned:  likewise; each of these has had one more failed delivery
 * ```
 *
 * Version 2 has two kinds:
 *
 * ```text
 * 0 transient: a message that the next start does not recover
 * 1 kept:      runs of the ids that were live when the log was copied; these are recovered
 * ```
 */
import { partitionPoint } from "../../../_internal/partition_point.ts";
import { BrokerLogError, type LogReader, type LogRecord, type NewRecord } from "../log/mod.ts";
import { batchesOf } from "../log/record_batch.ts";
import { FieldReader, FieldWriter } from "./fields.ts";
import { isTransient, type Message, readMessage, writeMessage } from "./message.ts";

export const MESSAGE_KEY: Uint8Array = Uint8Array.of(1, 0);
export const TRANSIENT_KEY: Uint8Array = Uint8Array.of(2, 0);
export const KEPT_KEY: Uint8Array = Uint8Array.of(2, 1);
export const REMOVED_KEY: Uint8Array = Uint8Array.of(1, 1);
export const RETURNED_KEY: Uint8Array = Uint8Array.of(1, 2);

/** Reading one message reads its whole batch, so batches end at about this size. */
export const BATCH_BYTES = 65_536;
/** A log is cut once this much of its start is dead, since that costs syncs. */
export const TRIM_BYTES = 4 * 2 ** 20;
/** The places in a log that are read in turns: those of a few priorities, and redeliveries. */
const MAX_WINDOWS = 8;

export interface MessageStore {
  /** Stores a message, then gives `done` its id, or nothing on failure. Ids rise, as do the calls. */
  add(message: Message, done: (id: number | undefined) => void): void;
  get(id: number): Message;
  remove(id: number): void;
  /** Notes a failed delivery. */
  returned(id: number): void;
  /** Resolves when all changes so far are durable. */
  flush(): Promise<void>;
  /** Frees caches, and tries again what a full disk has refused. */
  sweep(): void;
  close(): void;
}

/** The broker's note of the stores that wait for room on the disk. */
export interface DiskAlarm {
  readonly isOn: boolean;
  set(store: object, isWaiting: boolean): void;
}

export function isFull(error: unknown): boolean {
  return error instanceof BrokerLogError && error.code === "disk_full";
}

/** Returns the records of one batch: those of the first messages, up to {@linkcode BATCH_BYTES}. */
export function firstBatch(
  entries: readonly { message: Message }[],
  marksTransient = false,
): NewRecord[] {
  const writer = new FieldWriter(4_096);
  const ends: number[] = [];
  for (let i = 0; i < entries.length && writer.length < BATCH_BYTES; i++) {
    writeMessage(writer, entries[i]!.message);
    ends.push(writer.length);
  }
  return ends.map((end, i) => ({
    key: marksTransient && isTransient(entries[i]!.message) ? TRANSIENT_KEY : MESSAGE_KEY,
    value: writer.bytes.subarray(i === 0 ? 0 : ends[i - 1], end),
  }));
}

/** Reads messages by offset, and keeps the neighbours of the last few. */
export class MessageReader {
  #windows: LogRecord[][] = [];

  get(log: LogReader, offset: number): Message {
    let place = this.#windows.findLastIndex((records) =>
      records[0]!.offset <= offset && offset <= records.at(-1)!.offset
    );
    if (place < 0) {
      // A reader that moves on has no use for the window that it leaves.
      this.#windows = this.#windows.filter((records) => records.at(-1)!.offset !== offset - 1);
      if (this.#windows.length === MAX_WINDOWS) this.#windows.shift();
      place = this.#windows.push(readWindow(log, offset)) - 1;
    }
    const records = this.#windows[place]!;
    let record = records[offset - records[0]!.offset];
    // Damage can leave a gap in the offsets.
    if (record?.offset !== offset) {
      record = records[partitionPoint(0, records.length, (at) => records[at]!.offset < offset)]!;
    }
    return readMessage(new FieldReader(record.value!));
  }

  clear(): void {
    this.#windows.length = 0;
  }
}

function readWindow(log: LogReader, offset: number): LogRecord[] {
  const batches = [...batchesOf(log.read(offset, BATCH_BYTES, log.endOffset))];
  if (batches.length > 0 && batches.every((batch) => batch.isIntact)) {
    return batches.flatMap((batch) => batch.records());
  }
  throw new BrokerLogError("damaged", `Cannot read ${log.name}: it is damaged at offset ${offset}`);
}
