import { callerClock } from "../time.ts";
import {
  type Append,
  type Appended,
  type ChannelLog,
  HOLD_MS,
  type Page,
  PAGE_BYTES,
  sequenceOf,
} from "./channel_log.ts";
import type { ChannelEntry } from "./types.ts";

/** The size of all logs at which the least recently written are dropped, down to three quarters. */
export const MAX_BYTES = 67_108_864;
/** The cost of an entry and of a log, beside their texts. */
const ENTRY_BYTES = 128;
const LOG_BYTES = 512;
/** How often an append looks for logs that have expired. */
const SWEEP_MS = 60_000;

interface Log {
  /** The first is the place from which the others are read, and has no payload. */
  readonly entries: ChannelEntry[];
  /** The length of their payloads. */
  textBytes: number;
  expiresMs: number;
}

function sizeOf({ entries, textBytes }: Log): number {
  return LOG_BYTES + ENTRY_BYTES * entries.length + textBytes;
}

/** Drops the oldest entries, and the payload of the next. */
function dropFirst(log: Log, count: number): void {
  const { entries } = log;
  for (const { payload } of entries.slice(0, count + 1)) log.textBytes -= payload.length;
  entries.splice(0, count + 1, { id: entries[count]!.id, payload: "" });
}

/** The logs of one process. A log with subscribers never loses its last id, so they see no gap. */
export class MemoryLog implements ChannelLog {
  isWatched: (channel: string) => boolean = () => false;
  /** The least recently written comes first. */
  readonly #logs = new Map<string, Log>();
  #bytes = 0;
  /** The size at which the next sweep is due. */
  #sweepBytes = MAX_BYTES;
  #sweptMs = -Infinity;

  append(channel: string, { texts, token, keep, keepBytes, ttlMs }: Append): Promise<Appended> {
    const nowMs = callerClock.monotonic();
    if (this.#bytes > this.#sweepBytes || nowMs > this.#sweptMs + SWEEP_MS) this.#sweep(nowMs);

    const log = this.#find(channel) ?? { entries: [], textBytes: 0, expiresMs: 0 };
    this.#remove(channel);
    const { entries } = log;
    const oldCount = entries.length;
    let sequence = sequenceOf(entries.at(-1)?.id ?? "0");
    for (const payload of texts) {
      entries.push({ id: `${++sequence}-${token}`, payload });
      log.textBytes += payload.length;
    }

    let dropped = 0;
    let bytes = log.textBytes - entries[0]!.payload.length;
    while (dropped < oldCount - 1 && (entries.length - dropped > keep || bytes > keepBytes)) {
      bytes -= entries[++dropped]!.payload.length;
    }
    dropFirst(log, dropped);

    log.expiresMs = Math.max(log.expiresMs, nowMs + ttlMs);
    this.#logs.set(channel, log);
    this.#bytes += sizeOf(log);
    return Promise.resolve({ sequence, hasLostEarlier: false });
  }

  read(channel: string, fromSequence: number): Promise<Page> {
    const entries = this.#find(channel)?.entries;
    if (entries === undefined) return Promise.resolve({ entries: [], hasMore: false });

    const offset = fromSequence - sequenceOf(entries[0]!.id);
    const start = Math.max(0, Math.min(offset, entries.length - 1));
    let end = start + 1;
    for (let bytes = 0; end < entries.length && bytes < PAGE_BYTES; end++) {
      bytes += entries[end]!.payload.length;
    }
    return Promise.resolve({ entries: entries.slice(start, end), hasMore: end < entries.length });
  }

  close(): Promise<void> {
    this.#logs.clear();
    return Promise.resolve();
  }

  #find(channel: string): Log | undefined {
    const log = this.#logs.get(channel);
    if (log !== undefined) this.#expire(channel, log, callerClock.monotonic());
    return this.#logs.get(channel);
  }

  #expire(channel: string, log: Log, nowMs: number): void {
    if (this.isWatched(channel)) log.expiresMs = Math.max(log.expiresMs, nowMs + HOLD_MS);
    else if (log.expiresMs <= nowMs) this.#remove(channel);
  }

  #remove(channel: string): void {
    const log = this.#logs.get(channel);
    if (log !== undefined) this.#bytes -= sizeOf(log);
    this.#logs.delete(channel);
  }

  #evict(channel: string, log: Log): void {
    if (!this.isWatched(channel)) return this.#remove(channel);

    this.#bytes -= sizeOf(log);
    dropFirst(log, log.entries.length - 1);
    this.#bytes += sizeOf(log);
  }

  #sweep(nowMs: number): void {
    const targetBytes = this.#bytes > MAX_BYTES ? MAX_BYTES * 3 / 4 : Infinity;
    for (const [channel, log] of this.#logs) {
      if (this.#bytes > targetBytes) this.#evict(channel, log);
      else this.#expire(channel, log, nowMs);
    }
    // The last ids of watched logs may fill the limit alone.
    this.#sweepBytes = Math.max(MAX_BYTES, this.#bytes * 4 / 3);
    this.#sweptMs = nowMs;
  }
}
