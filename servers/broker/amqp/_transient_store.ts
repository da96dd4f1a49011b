import { microtask } from "../../../_internal/time.ts";
import type { LogStore } from "../log/mod.ts";
import { detached, type Message, weightOf } from "./message.ts";
import {
  type DiskAlarm,
  firstBatch,
  MessageReader,
  type MessageStore,
  TRIM_BYTES,
} from "./_message_store.ts";
import { OffsetSet } from "./_offset_set.ts";

/** The heap that transient queues may still fill. */
export interface HeapBudget {
  freeBytes: number;
}

/**
 * The messages of a queue that ends with its broker. They are on the heap while the budget lasts.
 * From then on they spill into a log, until that has no live message left and is deleted.
 */
export class TransientStore implements MessageStore {
  readonly #logs: LogStore;
  readonly #name: string;
  readonly #budget: HeapBudget;
  readonly #alarm: DiskAlarm;
  readonly #onHeap = new Map<number, Message>();
  readonly #spilled = new OffsetSet();
  readonly #reader = new MessageReader();
  /** The messages that follow the log's end. They are on the heap too, unless they are removed. */
  readonly #unwritten: { id: number; message: Message }[] = [];
  /** The id of the log's offset 0, while there is a log. */
  #base: number | undefined;
  #nextId = 0;

  constructor(logs: LogStore, name: string, budget: HeapBudget, alarm: DiskAlarm) {
    this.#logs = logs;
    this.#name = name;
    this.#budget = budget;
    this.#alarm = alarm;
  }

  add(message: Message, done: (id: number) => void): void {
    const id = this.#nextId++;
    this.#onHeap.set(id, detached(message));
    this.#budget.freeBytes -= weightOf(message);
    if (this.#budget.freeBytes < 0) this.#base ??= id;
    if (this.#base !== undefined && this.#unwritten.push({ id, message }) === 1) {
      microtask(() => this.#spill());
    }
    done(id);
  }

  get(id: number): Message {
    return this.#onHeap.get(id) ?? this.#reader.get(this.#logs.log(this.#name), id - this.#base!);
  }

  remove(id: number): void {
    if (!this.#leaveHeap(id)) this.#spilled.delete(id);
  }

  #leaveHeap(id: number): boolean {
    const message = this.#onHeap.get(id);
    if (message !== undefined) this.#budget.freeBytes += weightOf(message);
    return this.#onHeap.delete(id);
  }

  #spill(): void {
    if (this.#base === undefined) return;
    try {
      const hasWork = this.#unwritten.some(({ id }) => this.#onHeap.has(id));
      if (this.#spilled.size === 0 && !hasWork) return this.#deleteLog();
      const log = this.#logs.log(this.#name);
      while (this.#unwritten.length > 0) {
        const records = firstBatch(this.#unwritten);
        log.append(records);
        for (const { id } of this.#unwritten.splice(0, records.length)) {
          if (this.#leaveHeap(id)) this.#spilled.add(id);
        }
      }
      this.#alarm.set(this, false);
    } catch {
      // Whatever the disk's trouble is, the messages stay on the heap, so publishers must wait.
      this.#alarm.set(this, true);
    }
  }

  #deleteLog(): void {
    this.#unwritten.length = 0;
    this.#reader.clear();
    this.#logs.delete(this.#name);
    this.#base = undefined;
    this.#alarm.set(this, false);
  }

  returned(): void {}

  flush(): Promise<void> {
    return Promise.resolve();
  }

  sweep(): void {
    this.#reader.clear();
    this.#spill();
    if (this.#spilled.size === 0) return;
    const log = this.#logs.log(this.#name);
    const offset = Math.min(this.#spilled.first() - this.#base!, log.durableOffset);
    const deadShare = (offset - log.startOffset) / (log.endOffset - log.startOffset);
    if (this.#alarm.isOn || log.sizeBytes * deadShare > TRIM_BYTES) {
      log.dropBefore(offset).catch(() => {});
    }
  }

  close(): void {
    for (const id of this.#onHeap.keys()) this.#leaveHeap(id);
    try {
      if (this.#base !== undefined) this.#deleteLog();
    } catch {
      // The next start deletes it.
      this.#base = undefined;
      this.#alarm.set(this, false);
    }
  }
}
