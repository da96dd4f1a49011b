/**
 * The broker's own logs, which are compacted. A key is a JSON array of the format's version (1), the
 * entry's kind and its names; a value is JSON, or null once the entry is deleted.
 *
 * ```text
 * kafka#metadata:    "cluster" -> its id          "topic", name -> Topic (topics.ts)
 *                    "configs", "", the brokers' Configs -> null, which the first release passes over
 * kafka#coordinator: "group", id -> StoredGroup (_group.ts)
 *                    "member", group, id -> StoredMember (_consumer_group.ts), which the first release passes over
 *                    "offset", group, topic, partition -> Committed (_groups.ts)
 *                    "transaction", id -> Transaction (_transactions.ts)
 *                    "producers" -> the first producer id that was never given out
 * ```
 *
 * They form one group of replicas, so one broker is the controller and every coordinator, and a
 * transaction's outcome and its offsets are one append.
 */
import type { LogReader, WritableLog } from "../log/log.ts";
import { BrokerLogError } from "../log/log_error.ts";
import type { LogRecord } from "../log/record_batch.ts";

export const METADATA_LOG = "kafka#metadata";
export const COORDINATOR_LOG = "kafka#coordinator";
const VERSION = 1;

export type Entry = readonly [key: readonly (string | number | object)[], value: unknown];

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const encode = (value: unknown) => encoder.encode(JSON.stringify(value));

/** Appends entries, which survive together or not at all. */
export function appendEntries(log: WritableLog, entries: readonly Entry[]): void {
  if (entries.length === 0) return;
  log.append(entries.map(([key, value]) => ({
    key: encode([VERSION, ...key]),
    value: value === null ? null : encode(value),
  })));
}

/** Returns the last entry of each key that is not deleted, by the JSON of the key. */
export function latestEntries(log: LogReader): Map<string, Entry> {
  const latest = new Map<string, Entry>();
  for (const entry of readEntries(log, 0)) {
    if (entry[1] === null) latest.delete(JSON.stringify(entry[0]));
    else latest.set(JSON.stringify(entry[0]), entry);
  }
  return latest;
}

export function entryOf(record: LogRecord, logName: string): Entry {
  const [version, ...key] = JSON.parse(decoder.decode(record.key!));
  if (version !== VERSION) {
    throw new BrokerLogError("unsupported", `Cannot read ${logName}: it is from a newer version`);
  }
  return [key, record.value && JSON.parse(decoder.decode(record.value))];
}

export function* readEntries(log: LogReader, offset: number): Generator<Entry> {
  for (const record of log.records(offset)) yield entryOf(record, log.name);
}
