/** The lines that a store has, as readers see them, and the changes to its segments. */
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { type Log, logEntry } from "../../../_internal/log.ts";
import type { Clock } from "../../../_internal/time.ts";
import { type LabelList, labelsKey } from "../../series/internal.ts";
import { LogsError } from "../errors.ts";
import type { LogStoreLimits } from "../options.ts";
import { chunkSize, type Codec, encodeChunk, type EncodedChunk, splitIntoChunks } from "./chunk.ts";
import { comparePositions, Stream } from "./entry.ts";
import { Head } from "./_head.ts";
import { ScanMemory } from "./_scan_memory.ts";
import { type Chunk, Segment, type SegmentFiles } from "./segment.ts";

export interface Settings {
  readonly limits: LogStoreLimits;
  readonly codec: Codec;
  /** The size at which the oldest lines are deleted. */
  readonly retentionBytes: number;
  /** The size at which new lines are refused. */
  readonly capacityBytes: number;
  readonly repair: boolean;
  readonly discoverLabels: boolean;
  readonly clock: Clock;
  readonly log: Log;
  retentionMsOf(source: string): number;
}

/** The time for which a few expired chunks may stay in a segment, to save rewriting it often. */
const EXPIRY_GRACE_MS = 3_600_000;
const MAX_NANOS = 999_999;
/** The work of encoding a chunk, for `turnIfDue()`. */
export const CHUNK_WORK = 64;

export class Contents {
  readonly streams: Map<string, Stream> = new Map();
  readonly segments: Set<Segment> = new Set();
  /** The head that takes new lines. */
  head: Head = new Head();
  /** The head that is being written to the segment with this number. */
  frozen: { readonly head: Head; readonly number: number } | undefined;
  /** The sequence number of the last durable line. */
  sequence = 0;
  segmentBytes = 0;
  isClosed = false;
  readonly counts = { linesEvicted: 0, chunksRead: 0, damagedChunks: 0 };
  /** The segments without a usable index. Any result may lack their lines. */
  readonly unreadable: string[] = [];
  readonly scanMemory: ScanMemory = new ScanMemory();
  readonly #damaged = new WeakSet<object>();

  constructor(readonly files: SegmentFiles, readonly settings: Settings) {}

  get heads(): Head[] {
    return this.frozen ? [this.frozen.head, this.head] : [this.head];
  }

  checkOpen(): void {
    if (this.isClosed) throw new LogsError("closed", "The log store is closed");
  }

  report(level: "warn" | "error", message: string, details: object): void {
    this.settings.log(logEntry(level, message, details, this.settings.clock));
  }

  /** Counts and logs damage, once for each thing that has it. */
  reportDamage(damaged: object, reason: string): void {
    if (this.#damaged.has(damaged)) return;
    this.#damaged.add(damaged);
    this.counts.damagedChunks++;
    this.report("error", "the log store is damaged", { reason });
  }

  streamOf(labels: LabelList): Stream {
    let stream = this.streams.get(labelsKey(labels));
    if (!stream) this.streams.set((stream = new Stream(labels)).key, stream);
    return stream;
  }

  /** The time before which a stream's lines have expired. */
  expiryOf({ source }: Stream): number {
    return this.settings.clock.now() - this.settings.retentionMsOf(source);
  }

  add(segment: Segment): void {
    this.segments.add(segment);
    for (const { stream, maxMs } of segment.chunks) stream.reach(maxMs, MAX_NANOS);
    this.segmentBytes += segment.sizeBytes;
  }

  #retire(segment: Segment): void {
    if (this.segments.delete(segment)) this.segmentBytes -= segment.sizeBytes;
    segment.isGone = true;
  }

  #remove(segment: Segment): void {
    this.files.remove(segment.number);
    this.#retire(segment);
  }

  /** Forgets the streams that have no lines left. */
  sweepStreams(): void {
    const live = new Set(this.heads.flatMap((head) => [...head.streams.keys()]));
    for (const { chunks } of this.segments) for (const { stream } of chunks) live.add(stream);
    for (const [key, stream] of this.streams) if (!live.has(stream)) this.streams.delete(key);
  }

  /** Drops the segment whose newest line is the oldest, if there is one. */
  evict(reason: string): boolean {
    if (this.segments.size === 0) return false;
    const oldest = [...this.segments].reduce((a, b) => b.maxMs < a.maxMs ? b : a);
    this.#remove(oldest);
    this.counts.linesEvicted += oldest.lines;
    const details = { reason, lines: oldest.lines, until: new Date(oldest.maxMs).toISOString() };
    this.report("warn", "dropped the oldest lines", details);
    return true;
  }

  /** Runs a write. A full disk deletes nothing, since another program may have filled it. */
  async withRoom<Result>(write: () => Promise<Result>): Promise<Result> {
    try {
      return await write();
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      throw new LogsError("full", "Cannot store lines: the disk is full", { cause: error });
    }
  }

  /** Writes the frozen head to its segment. */
  async flushFrozen(): Promise<void> {
    const { head, number } = this.frozen!, chunks: EncodedChunk[] = [];
    for (const { entries } of head.streams.values()) {
      for (const part of splitIntoChunks(entries.toSorted(comparePositions))) {
        chunks.push(encodeChunk(part, this.settings.codec));
        await turnIfDue(CHUNK_WORK);
      }
    }
    const [segment, bytes] = Segment.build(this.files, number, chunks);
    await this.withRoom(() =>
      this.files.write(number, bytes, () => {
        this.add(segment);
        this.frozen = undefined;
        head.discard();
      })
    );
  }

  /** Replaces some chunks of a segment, or leaves them out. */
  async rewrite(
    old: Segment,
    changes: ReadonlyMap<Chunk, EncodedChunk | undefined>,
  ): Promise<void> {
    if (old.isGone || changes.size === 0) return;
    const chunks = old.chunks.flatMap((it) =>
      changes.has(it) ? changes.get(it) ?? [] : old.copy(it)
    );
    if (chunks.length === 0) return this.#remove(old);
    const [segment, bytes] = Segment.build(this.files, old.number, chunks);
    let wasEvicted = false;
    const adopt = () => {
      wasEvicted = old.isGone;
      this.#retire(old);
      this.add(segment);
    };
    await this.withRoom(async () => old.isGone || await this.files.write(old.number, bytes, adopt));
    if (wasEvicted) this.#remove(segment);
  }

  /** Frees the space of chunks that have expired. Queries leave out expired lines before that. */
  async expire(): Promise<void> {
    const expiries = new Map([...this.streams.values()].map((it) => [it, this.expiryOf(it)]));
    const latestMs = [...expiries.values()].reduce((a, b) => Math.max(a, b), -Infinity);
    const overdueMs = (chunk: Chunk) => expiries.get(chunk.stream)! - chunk.maxMs;
    const partly: [Segment, Chunk[]][] = [];
    for (const segment of [...this.segments].filter(({ minMs }) => minMs < latestMs)) {
      const expired = segment.chunks.filter((chunk) => overdueMs(chunk) > 0);
      const bytes = expired.reduce((sum, chunk) => sum + chunkSize(chunk), 0);
      if (expired.length === segment.chunks.length) this.#remove(segment);
      else if (
        2 * bytes > segment.sizeBytes || expired.some((it) => overdueMs(it) > EXPIRY_GRACE_MS)
      ) {
        partly.push([segment, expired]);
      }
    }
    // Rewriting needs space, so it comes after the removals.
    for (const [segment, expired] of partly) {
      if (this.isClosed) return;
      await this.rewrite(segment, new Map(expired.map((chunk) => [chunk, undefined])));
    }
  }
}
