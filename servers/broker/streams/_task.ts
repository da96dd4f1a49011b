/**
 * The work on one partition of each source topic. Its state is a range of keys in a `kv` database:
 *
 * ```text
 * "streams1" NUL job NUL partition NUL "s" KEY  -> JSON
 * "streams1" NUL job NUL partition NUL "o"      -> JSON: the changelog's offset that the state has reached
 * "streams1" NUL job NUL partition NUL "t"      -> JSON: when it did, in epoch milliseconds
 * KEY: step NUL parts, separated by NUL; times have 16 digits, and records' keys are JSON
 * ```
 *
 * The changelog is a compacted topic of the same KEYs and values, and is what counts after a crash.
 */
import { systemClock } from "../../../_internal/time.ts";
import type { Transaction } from "../../../kv/transaction.ts";
import type { KafkaMessage, KafkaRecord } from "../client/records.ts";
import { fromJson, toExactJson, toJson } from "./_json.ts";

/** The default of `delete.retention.ms`. */
const TOMBSTONE_MS = 86_400_000;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Writes a time so that texts sort like times. */
export const sortable = (time: number): string => String(Math.max(0, time)).padStart(16, "0");

export class Task {
  /** The records to send, by topic. */
  readonly output: Map<string, KafkaMessage[]> = new Map();
  /** The number of records that came too late. */
  late = 0;
  readonly #transaction: Transaction;
  readonly #partition: number;
  readonly #prefix: string;
  readonly #changes = new Map<string, Uint8Array | null>();

  constructor(transaction: Transaction, job: string, partition: number) {
    this.#transaction = transaction;
    this.#partition = partition;
    this.#prefix = `streams1\0${job}\0${partition}\0`;
  }

  #key(key: string): Uint8Array {
    return encoder.encode(`${this.#prefix}s${key}`);
  }

  get changelogOffset(): number {
    const stored = this.#transaction.getSync(encoder.encode(`${this.#prefix}o`));
    return stored === undefined ? 0 : fromJson(stored);
  }

  set changelogOffset(offset: number) {
    this.#transaction.put(encoder.encode(`${this.#prefix}o`), toJson(offset));
    this.#transaction.put(encoder.encode(`${this.#prefix}t`), toJson(systemClock.now()));
  }

  /** Whether compaction may have removed deletions that the state has not seen. */
  get isStale(): boolean {
    const stored = this.#transaction.getSync(encoder.encode(`${this.#prefix}t`));
    return stored !== undefined && systemClock.now() - fromJson<number>(stored) >= TOMBSTONE_MS;
  }

  get<Value>(key: string): Value | undefined {
    const stored = this.#transaction.getSync(this.#key(key));
    return stored && fromJson(stored);
  }

  #write(key: string, value: Uint8Array | null): void {
    if (value === null) this.#transaction.delete(this.#key(key));
    else this.#transaction.put(this.#key(key), value);
  }

  /** `undefined` deletes. */
  set(key: string, value: unknown): void {
    const bytes = value === undefined ? null : toExactJson(value);
    this.#write(key, bytes);
    this.#changes.set(key, bytes);
  }

  /** Returns the entries from a key on and before another. */
  async range<Value>(from: string, to: string): Promise<[key: string, value: Value][]> {
    const entries: [string, Value][] = [];
    const range = { from: this.#key(from), to: this.#key(to) };
    for await (const [key, value] of this.#transaction.iterator(range)) {
      entries.push([decoder.decode(key).slice(this.#prefix.length + 1), fromJson(value)]);
    }
    return entries;
  }

  send(topic: string, message: KafkaMessage): void {
    if (!this.output.has(topic)) this.output.set(topic, []);
    this.output.get(topic)!.push(message);
  }

  changelog(): KafkaMessage[] {
    return [...this.#changes].map(([key, value]) => ({ key, value, partition: this.#partition }));
  }

  replay({ key, value }: KafkaRecord): void {
    this.#write(decoder.decode(key!), value);
  }

  clear(): void {
    this.#transaction.deleteRange({ prefix: encoder.encode(this.#prefix) });
  }
}
