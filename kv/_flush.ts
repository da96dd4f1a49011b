/**
 * Writes a full memtable to tables of level 0. Writes to the next memtable advance the flush in proportion to their size, so
 * it is done before that one is full and no single write waits for all of it.
 */
import { CompactionJob } from "./_compaction.ts";
import type { CompactorHost } from "./_compactor.ts";
import type { Memtable } from "./_memtable.ts";
import type { Table } from "./_version.ts";

/** The database whose memtable is written. */
export type FlushHost = Pick<
  CompactorHost,
  "files" | "options" | "version" | "removeTable" | "oldestSequence" | "oldestTime"
>;

/** The flush of one memtable, which no longer changes. */
export class Flush {
  readonly memtable: Memtable;
  readonly #host: FlushHost;
  readonly #mayBeLowest: boolean;
  #job: CompactionJob | undefined;
  #created: number[] = [];

  /** `mayBeLowest` is false when older tables exist that the version does not list yet. */
  constructor(host: FlushHost, memtable: Memtable, mayBeLowest = true) {
    this.#host = host;
    this.memtable = memtable;
    this.#mayBeLowest = mayBeLowest;
  }

  /** Writes about this many bytes, and returns the tables once all are written. A failure discards the work so far. */
  step(bytes: number): Table[] | undefined {
    try {
      const job = this.#job ??= this.#start();
      return job.step(bytes) ? job.added : undefined;
    } catch (error) {
      this.discard();
      throw error;
    }
  }

  /** Removes the tables written so far; the next step starts over. */
  discard(): void {
    this.#job?.abort();
    this.#job = undefined;
    for (const number of this.#created.splice(0)) this.#host.removeTable(number);
  }

  #start(): CompactionJob {
    const host = this.#host;
    const isLowest = this.#mayBeLowest && host.version.bytes.every((bytes) => bytes === 0);
    const plan = {
      oldest: host.oldestSequence(),
      expired: host.oldestTime(),
      deeper: isLowest ? [] : undefined,
      compression: host.options.compression,
      blockBytes: host.options.blockBytes,
    };
    const sink = host.files.tableSink(this.#created);
    return new CompactionJob(plan, [this.memtable.cursor()], sink, host.files.path);
  }
}
