import { type Entry, sizeOf, type Stream } from "./entry.ts";

/** The recent lines of one stream, in their order of arrival. */
export interface HeadStream {
  readonly stream: Stream;
  entries: Entry[];
  minMs: number;
  maxMs: number;
}

/** The lines that are only in the write-ahead log and in memory. */
export class Head {
  readonly streams: Map<Stream, HeadStream> = new Map();
  /** The number of streams of each source. */
  readonly sources: Map<string, number> = new Map();
  lines = 0;
  memoryBytes = 0;
  /** The size of its logs, without the one that is being written. */
  closedWalBytes = 0;
  /** The time at which its first line arrived. */
  startedMs = Infinity;
  /** Set when its lines are in a segment. A scan that meets it plans again. */
  isGone = false;

  add(stream: Stream, entries: readonly Entry[], nowMs: number): void {
    let own = this.streams.get(stream);
    if (!own) {
      this.streams.set(stream, own = { stream, entries: [], minMs: Infinity, maxMs: -Infinity });
      this.sources.set(stream.source, (this.sources.get(stream.source) ?? 0) + 1);
    }
    for (const entry of entries) {
      entry.stream = stream;
      stream.reach(entry.timeMs, entry.nanos);
      own.entries.push(entry);
      own.minMs = Math.min(own.minMs, entry.timeMs);
      own.maxMs = Math.max(own.maxMs, entry.timeMs);
      this.memoryBytes += sizeOf(entry);
    }
    this.lines += entries.length;
    this.startedMs = Math.min(this.startedMs, nowMs);
  }

  /** Lets go of the lines, which the plans of slow readers would otherwise keep alive. */
  discard(): void {
    this.isGone = true;
    for (const own of this.streams.values()) own.entries = [];
  }
}
