import { Deque } from "@std/data-structures";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { microtask, systemClock, type Timer } from "../../../_internal/time.ts";
import { BrokerLogError, type NewRecord, type WritableLog } from "../log/mod.ts";
import { FieldReader, FieldWriter } from "./fields.ts";
import type { Message } from "./message.ts";
import {
  type DiskAlarm,
  firstBatch,
  isFull,
  KEPT_KEY,
  MESSAGE_KEY,
  MessageReader,
  type MessageStore,
  REMOVED_KEY,
  RETURNED_KEY,
  TRANSIENT_KEY,
  TRIM_BYTES,
} from "./_message_store.ts";
import { OffsetSet } from "./_offset_set.ts";

/** Acknowledgements wait this long for a sync to share. A crash meanwhile means a redelivery. */
const NOTE_DELAY_MS = 20;
const MAX_RUNS_PER_RECORD = 4_096;

interface Entry {
  readonly message: Message;
  readonly done: (id: number | undefined) => void;
}

/** Ids as runs of neighbours, which wait to be written. */
class Runs {
  readonly #key: Uint8Array;
  /** The first id and the count of each run. */
  readonly #numbers: number[] = [];

  constructor(key: Uint8Array) {
    this.#key = key;
  }

  add(id: number): void {
    const numbers = this.#numbers;
    const last = numbers.length - 1;
    if (last > 0 && numbers[last - 1]! + numbers[last]! === id) numbers[last]!++;
    else numbers.push(id, 1);
  }

  /** Forgets only what `append` has taken without throwing. */
  write(append: (records: NewRecord[]) => void): void {
    while (this.#numbers.length > 0) {
      const start = Math.max(0, this.#numbers.length - 2 * MAX_RUNS_PER_RECORD);
      const writer = new FieldWriter();
      for (let i = start; i < this.#numbers.length; i += 2) {
        writer.longlong(this.#numbers[i]!);
        writer.u32(this.#numbers[i + 1]!);
      }
      append([{ key: this.#key, value: writer.view() }]);
      this.#numbers.length = start;
    }
  }
}

/** Calls `visit` for each id of a record's runs, from `least` on. */
function visitRuns(value: Uint8Array, least: number, visit: (id: number) => void): void {
  for (const runs = new FieldReader(value); !runs.isAtEnd;) {
    const first = runs.longlong();
    const end = first + runs.long();
    for (let id = Math.max(first, least); id < end; id++) visit(id);
  }
}

/** The messages of a durable queue: in its log, with one bit of memory for each. */
export class DurableStore implements MessageStore {
  /** The ids of the messages that have not been removed. */
  readonly live: OffsetSet = new OffsetSet();
  readonly #log: WritableLog;
  readonly #alarm: DiskAlarm;
  readonly #losesTransient: boolean;
  readonly #reader = new MessageReader();
  readonly #removed = new Runs(REMOVED_KEY);
  readonly #returned = new Runs(RETURNED_KEY);
  readonly #unwritten: Entry[] = [];
  readonly #unsynced = new Deque<{ offset: number; entries: Entry[] }>();
  readonly #stopListening: () => void;
  /** An estimate of the bytes from the log's start offset on. */
  #untrimmedBytes: number;
  #hasWrittenTransient = false;
  #isTrimming = false;
  #isClosed = false;
  #timer: Timer | undefined;

  /** @param losesTransient Whether a restart loses the messages with the delivery mode 1. */
  constructor(log: WritableLog, alarm: DiskAlarm, losesTransient = false) {
    this.#losesTransient = losesTransient;
    this.#log = log;
    this.#alarm = alarm;
    this.#untrimmedBytes = log.sizeBytes;
    this.#stopListening = log.onDurable(() => this.#confirm());
  }

  /** Finds the live messages, and returns the failed deliveries of those that have had any. */
  async recover(): Promise<Map<number, number>> {
    const log = this.#log;
    const returns = new Map<number, number>();
    await log.flush();
    for (const { offset, key, value } of log.records(log.startOffset)) {
      const turn = turnIfDue();
      if (turn) await turn;

      if (key?.[0] === TRANSIENT_KEY[0]) {
        if (key![1] === KEPT_KEY[1]) visitRuns(value!, log.startOffset, (id) => this.live.add(id));
        continue;
      }
      if (key?.[0] !== MESSAGE_KEY[0]) {
        throw new BrokerLogError("unsupported", `Cannot read ${log.name}: its format is newer`);
      }
      if (key![1] === MESSAGE_KEY[1]) this.live.add(offset);
      else {
        visitRuns(value!, log.startOffset, (id) => {
          if (key![1] === REMOVED_KEY[1]) {
            this.live.delete(id);
            returns.delete(id);
          } else if (this.live.has(id)) returns.set(id, (returns.get(id) ?? 0) + 1);
        });
      }
    }
    return returns;
  }

  /** Returns the records that a copy of the log needs at its end to keep the transient messages. */
  recordsForCopy(): NewRecord[] {
    if (!this.#hasWrittenTransient) return [];
    const kept = new Runs(KEPT_KEY);
    for (const id of this.live) kept.add(id);

    const records: NewRecord[] = [];
    kept.write((some) => records.push(...some));
    return records;
  }

  add(message: Message, done: (id: number | undefined) => void): void {
    if (this.#unwritten.push({ message, done }) === 1) microtask(() => this.#write());
  }

  get(id: number): Message {
    return this.#reader.get(this.#log, id);
  }

  remove(id: number): void {
    this.live.delete(id);
    this.#note(this.#removed, id);
  }

  returned(id: number): void {
    this.#note(this.#returned, id);
  }

  #note(runs: Runs, id: number): void {
    if (this.#isClosed) return;
    runs.add(id);
    this.#timer ??= systemClock.after(NOTE_DELAY_MS, () => this.#write());
  }

  readonly #append = (records: NewRecord[]): number => {
    const offset = this.#log.append(records);
    for (const { value } of records) this.#untrimmedBytes += value!.length + 12;
    return offset;
  };

  /** Returns the error of a write that has failed. On a full disk everything waits for the sweep. */
  #write(): unknown {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#isClosed) return;
    this.#trim();
    try {
      this.#returned.write(this.#append);
      this.#removed.write(this.#append);
      while (this.#unwritten.length > 0) {
        const records = firstBatch(this.#unwritten, this.#losesTransient);
        const offset = this.#append(records);
        this.#hasWrittenTransient ||= records.some(({ key }) => key === TRANSIENT_KEY);
        this.#unsynced.pushBack({ offset, entries: this.#unwritten.splice(0, records.length) });
      }
      this.#alarm.set(this, false);
    } catch (error) {
      this.#alarm.set(this, isFull(error));
      if (!isFull(error)) { for (const { done } of this.#unwritten.splice(0)) done(undefined); }
      return error;
    }
  }

  #confirm(): void {
    while ((this.#unsynced.peekFront()?.offset ?? Infinity) < this.#log.durableOffset) {
      const { offset, entries } = this.#unsynced.popFront()!;
      for (let i = 0; i < entries.length; i++) this.live.add(offset + i);
      for (let i = 0; i < entries.length; i++) entries[i]!.done(offset + i);
    }
  }

  #trim(): void {
    const { startOffset, endOffset, durableOffset } = this.#log;
    const unconfirmed = this.#unsynced.peekFront()?.offset ?? Infinity;
    const offset = Math.min(this.live.first(), unconfirmed, durableOffset);
    if (this.#isTrimming || offset <= startOffset) return;
    const deadBytes = this.#untrimmedBytes * (offset - startOffset) / (endOffset - startOffset);
    if (deadBytes < TRIM_BYTES && !this.#alarm.isOn) return;
    this.#isTrimming = true;
    // After a failure the records stay, and the next write tries again.
    this.#log.dropBefore(offset).then(() => this.#untrimmedBytes -= deadBytes, () => {})
      .finally(() => this.#isTrimming = false);
  }

  flush(): Promise<void> {
    const error = this.#write();
    return error === undefined ? this.#log.flush() : Promise.reject(error);
  }

  sweep(): void {
    this.#reader.clear();
    this.#write();
  }

  close(): void {
    this.#write();
    this.#isClosed = true;
    this.#stopListening();
    this.#alarm.set(this, false);
    const entries = [...this.#unsynced].flatMap(({ entries }) => entries);
    this.#unsynced.clear();
    for (const { done } of [...entries, ...this.#unwritten.splice(0)]) done(undefined);
  }
}
