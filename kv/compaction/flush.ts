/**
 * Writes a full memtable to tables of level 0. Writes to the next memtable advance the flush in proportion to their size, so
 * it is done before that one is full and no single write waits for all of it. Or a worker encodes the tables, and this
 * thread only stores their bytes.
 */
import { CompactionJob, type CompactionPlan } from "./compaction.ts";
import type { CompactorHost } from "./compactor.ts";
import { FLUSH_THREAD } from "./flush_thread.ts";
import type { Memtable } from "../engine/memtable.ts";
import { newTable, type Table } from "../recovery/version.ts";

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
  /** Whether the worker's result is still wanted. */
  #isAway = false;

  /** `mayBeLowest` is false when older tables exist that the version does not list yet. */
  constructor(host: FlushHost, memtable: Memtable, mayBeLowest = true) {
    this.#host = host;
    this.memtable = memtable;
    this.#mayBeLowest = mayBeLowest;
  }

  /** Writes about this many bytes, and returns the tables once all are written. A failure discards the work so far. */
  step(bytes: number): Table[] | undefined {
    if (this.#isAway) this.discard();
    try {
      const job = this.#job ??= this.#start();
      return job.step(bytes) ? job.added : undefined;
    } catch (error) {
      this.discard();
      throw error;
    }
  }

  /**
   * Has the worker do it all, and passes the tables to `install` once they are durable. A step or
   * `discard()` meanwhile takes the work back, and so does any failure: a step will report it.
   */
  async runInWorker(install: (tables: Table[]) => void): Promise<void> {
    this.#isAway = true;
    try {
      const encoded = await FLUSH_THREAD.encode({ plan: this.#plan(), copy: this.memtable.copy() });
      const sink = this.#host.files.tableSink(this.#created);
      const tables: Table[] = [];
      for (const { bytes, smallest, largest } of encoded) {
        if (!this.#isAway) return;
        const { number, file } = sink.create();
        try {
          file.append(bytes);
          await file.syncLater();
        } finally {
          file.close();
        }
        tables.push(newTable(number, bytes.length, smallest, largest));
      }
      if (!this.#isAway) return;
      this.#isAway = false; // from here on the version may list the tables
      install(tables);
    } catch {
      if (this.#isAway) this.discard();
    }
  }

  /** Removes the tables written so far; the next step starts over. */
  discard(): void {
    this.#isAway = false;
    this.#job?.abort();
    this.#job = undefined;
    for (const number of this.#created.splice(0)) this.#host.removeTable(number);
  }

  #plan(): CompactionPlan {
    const host = this.#host;
    const isLowest = this.#mayBeLowest && host.version.bytes.every((bytes) => bytes === 0);
    return {
      oldest: host.oldestSequence(),
      expired: host.oldestTime(),
      deeper: isLowest ? [] : undefined,
      compression: host.options.compression,
      blockBytes: host.options.blockBytes,
    };
  }

  #start(): CompactionJob {
    const { files } = this.#host;
    const sink = files.tableSink(this.#created);
    return new CompactionJob(this.#plan(), [this.memtable.cursor()], sink, files.path);
  }
}
