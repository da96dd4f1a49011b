/**
 * Decides when compaction runs. In this thread a job advances in two ways: each write carries it
 * on in proportion to its size, so that compaction keeps up however fast writes come; and while
 * the event loop is idle it goes on by itself. In a worker it runs beside the writers, who wait
 * when it falls behind.
 */
import { type Clock, systemClock } from "../../_internal/time.ts";
import { turn } from "../../_internal/event_loop.ts";
import {
  CompactionJob,
  type CompactionPlan,
  extentsBelow,
  LEVEL_0_TABLES,
  pick,
  type Picked,
} from "./compaction.ts";
import { CompactionWorker, WorkerUnavailable } from "./client.ts";
import { DeadTables } from "./_dead_tables.ts";
import type { DatabaseFiles } from "../engine/files.ts";
import type { Compression } from "../tables/table_builder.ts";
import type { Edit, Table, Version } from "../recovery/version.ts";
import { CorruptionError } from "../errors.ts";

// The two thresholds, 8 and 12, are those at which LevelDB slows down and stops writes.
/** Tables of level 0 from which writers do three times the work of compaction, or wait. */
const SLOW_TABLES = 8;
/** Tables of level 0 from which a write finishes the job, or waits until it is finished. */
const STOP_TABLES = 12;
/** Less than this is compacted here: handing it over costs as much. */
const REMOTE_BYTES = 2 ** 20;
const SLICE_BYTES = 65536;
const REST_MS = 1000;
const IDLE_SLICE_BYTES = 4 * SLICE_BYTES;
/** How often writes look for tables that have expired since the last flush. */
const EXPIRY_CHECK_MS = 10_000;
/** Closing compacts dead tables up to about this size, since a short run may do so nowhere else. */
const CLOSING_BYTES = 8 * 2 ** 20;

/** The work done by compaction since the database was opened. */
export interface CompactionCounters {
  jobs: number;
  moves: number;
  readBytes: number;
  writtenBytes: number;
}

/** The database whose tables are merged. */
export interface CompactorHost {
  readonly files: DatabaseFiles;
  readonly options: {
    readonly compression: Compression;
    readonly blockBytes: number;
    readonly worker: boolean;
    readonly clock: Clock;
  };
  readonly ttl: boolean;
  readonly version: Version;
  readonly closed: boolean;
  readonly isUnderLoad: boolean;
  /** Why nothing may be written any more. */
  poison: unknown;
  /** Throws when nothing may be written. */
  writable(what: string): void;
  /** Runs a step that undoes itself when it fails. */
  guard<T>(what: string, step: () => T): T;
  /** Makes an edit durable, then shows it to readers. */
  apply(edit: Edit): void;
  removeTable(number: number): void;
  /** The newest sequence number that every snapshot sees. */
  oldestSequence(): number;
  /** Where lifetimes are, the time at which no snapshot is left to see what had ended. */
  oldestTime(): number | undefined;
}

function inputBytesOf({ inputs }: Picked): number {
  return inputs.reduce((sum, table) => sum + table.sizeBytes, 0);
}

/** Compaction of one database. */
export class Compactor {
  readonly #host: CompactorHost;
  readonly #deadTables: DeadTables;
  #expiryCheckMs = 0;
  /** The latest compaction that was picked for a dead table. */
  #reclaiming: Picked | undefined;
  #pointers: (Uint8Array | undefined)[] = [];
  #seek: Table | undefined;
  #picked: Picked | undefined;
  #job: CompactionJob | undefined;
  /** The bytes that writes still have to merge. */
  #debt = 0;
  #writes = 0;
  /** Settles after the next piece of the job that runs here. */
  #slice: Promise<void> | undefined;
  #worker: CompactionWorker | undefined;
  /** Settles when the worker's job is applied. */
  #remote: Promise<void> | undefined;
  #remoteFailed = false;
  /** After a failure, as on a full disk, it waits until then before it tries again. */
  #restUntil = 0;
  /** The tables that the job has begun. */
  #created: number[] = [];
  stopped = false;
  counters: CompactionCounters = { jobs: 0, moves: 0, readBytes: 0, writtenBytes: 0 };

  constructor(host: CompactorHost) {
    this.#host = host;
    this.#deadTables = new DeadTables(host);
  }

  /** Whether a job is under way, here or in the worker. */
  get busy(): boolean {
    return this.#job !== undefined || this.#remote !== undefined;
  }

  get level0(): number {
    return this.#host.version.levels[0]!.length;
  }

  /** Whether writers wait for the worker, or for the rest of their share. */
  get stalled(): boolean {
    return this.#isInDebt || this.#remote !== undefined && this.level0 >= SLOW_TABLES;
  }

  get #isInDebt(): boolean {
    return this.#slice !== undefined && this.#debt >= SLICE_BYTES;
  }

  /** Resolves as `done`, once compaction has caught up. */
  async relief(done: Promise<void>): Promise<void> {
    const write = this.#writes;
    await done;
    // A later write takes over the debt.
    while (this.#isInDebt && this.#writes === write) await this.#slice;
    if (this.level0 >= STOP_TABLES) {
      while (this.#remote !== undefined && this.level0 >= STOP_TABLES) await this.#remote;
    } else await turn();
  }

  /** A table that look-ups pass through in vain. */
  suggest(table: Table): void {
    this.#seek = table;
    this.wake();
  }

  /** Starts what is due. */
  wake(): void {
    if (this.stopped || this.#host.poison !== undefined) return;
    if (systemClock.monotonic() < this.#restUntil) return; // the next flush or read wakes it again
    if (!this.busy) {
      try {
        this.#begin();
      } catch {
        return; // the database is read-only now and says why to the next writer
      }
    }
    if (this.#job !== undefined && this.#slice === undefined) {
      this.#slice = turn().then(() => {
        this.#slice = undefined;
        this.#idle();
      });
    }
  }

  #idle(): void {
    if (this.stopped || this.#job === undefined || this.#host.poison !== undefined) return;
    try {
      this.#run(IDLE_SLICE_BYTES);
    } catch {
      return;
    }
    this.wake();
  }

  #wakeForExpiry(): void {
    const nowMs = this.#host.options.clock.now();
    if (Math.abs(nowMs - this.#expiryCheckMs) < EXPIRY_CHECK_MS) return;
    this.#expiryCheckMs = nowMs;
    this.wake();
  }

  /**
   * A write of this many bytes does its share. A large one leaves most of it to the slices between turns
   * of the event loop, or to the next write if that comes first.
   */
  pace(bytes: number): void {
    this.#writes++;
    if (this.#host.ttl) this.#wakeForExpiry();
    if (this.#job === undefined) {
      this.#debt = 0;
      return;
    }
    const { level0 } = this;
    if (level0 < LEVEL_0_TABLES && this.#picked!.level === 0) return;
    // Dead entries are only read, which costs far less than merging them.
    const isHurried = level0 >= SLOW_TABLES || this.#picked === this.#reclaiming;
    const share = bytes * (isHurried ? 12 : 2);
    const maxDebt = Math.max(SLICE_BYTES, share - SLICE_BYTES);
    this.#debt += share;
    while (this.#job !== undefined && (this.#debt >= maxDebt || this.level0 >= STOP_TABLES)) {
      try {
        this.#run(SLICE_BYTES);
      } catch (error) {
        if (this.#host.poison !== undefined) throw error;
        return; // the write may well succeed: it needs less room
      }
    }
  }

  /** What a job with its result in this level has to know. */
  #plan(level: number): CompactionPlan {
    const host = this.#host;
    return {
      oldest: host.oldestSequence(),
      expired: host.oldestTime(),
      deeper: extentsBelow(host.version, level),
      compression: host.options.compression,
      blockBytes: host.options.blockBytes,
    };
  }

  /** Picks what is due next and starts it; tables that only change their level do so here. */
  #begin(): void {
    const host = this.#host;
    while (!this.stopped) {
      const picked = pick(host.version, this.#pointers, this.#seek) ?? this.#pickDead();
      this.#seek = undefined;
      if (picked === undefined) return;
      this.start(picked);
      if (!picked.move) return;
    }
  }

  #pickDead(): Picked | undefined {
    this.#reclaiming = this.#deadTables.pick();
    return this.#reclaiming;
  }

  /** Starts a compaction; nothing else may be running. */
  start(picked: Picked): void {
    const host = this.#host;
    if (picked !== this.#reclaiming) this.#pointers[picked.level] = picked.inputs[0]!.largest;
    if (picked.move) {
      const table = picked.inputs[0]!;
      const { level } = picked;
      const edit = {
        removed: [{ level, number: table.number }],
        added: [{ level: level + 1, table }],
      };
      host.guard("a compaction", () => host.apply(edit));
      this.counters.moves++;
      return;
    }
    this.counters.jobs++;
    this.counters.readBytes += inputBytesOf(picked);
    host.guard("a compaction", () => host.files.assertPresent());
    const worker = this.#workerFor(picked);
    if (worker?.hasStarted) this.#remote = this.#runRemote(worker, picked);
    else this.#startHere(picked);
  }

  /** Returns the worker if this job is worth one, and starts it if need be. */
  #workerFor(picked: Picked): CompactionWorker | undefined {
    const host = this.#host;
    const wantsWorker = host.options.worker || host.isUnderLoad;
    if (!wantsWorker || this.#remoteFailed || inputBytesOf(picked) < REMOTE_BYTES) return undefined;
    try {
      return this.#worker ??= new CompactionWorker(host.files.path, () => this.#handOver());
    } catch {
      this.#remoteFailed = true;
      return undefined;
    }
  }

  /** Gives a worker that has just started the job that was begun here meanwhile. */
  #handOver(): void {
    const picked = this.#picked;
    const isRunning = picked !== undefined && !this.stopped && this.#host.poison === undefined;
    const worker = isRunning ? this.#workerFor(picked) : undefined;
    if (worker === undefined) return this.#releaseWorker();

    this.#drop();
    for (const number of this.#created.splice(0)) this.#host.removeTable(number);
    this.#remote = this.#runRemote(worker, picked!);
  }

  /** An idle worker that nobody asked for gives its memory back. */
  #releaseWorker(): void {
    if (this.#host.options.worker || this.#remote !== undefined) return;
    this.#worker?.stop();
    this.#worker = undefined;
  }

  /** Starts a compaction in this thread. */
  #startHere(picked: Picked): void {
    const host = this.#host;
    host.guard("a compaction", () => {
      const cursors = [];
      try {
        for (const table of picked.inputs) cursors.push(host.files.reader(table).cursor(false));
      } catch (error) {
        for (const cursor of cursors) cursor.close();
        throw error;
      }
      this.#created = [];
      const sink = host.files.tableSink(this.#created);
      this.#job = new CompactionJob(this.#plan(picked.target), cursors, sink, host.files.path);
      this.#picked = picked;
    });
  }

  /** After a failure: removes what the job has begun, and leaves the disk alone for a while. */
  #rest(tables: readonly number[]): void {
    for (const number of tables) this.#host.removeTable(number);
    this.#restUntil = systemClock.monotonic() + REST_MS;
  }

  async #runRemote(worker: CompactionWorker, picked: Picked): Promise<void> {
    const host = this.#host;
    let numbers: number[] = [];
    try {
      // Each table of the result but the last of a run holds a quarter of the usual at the least.
      const most = Math.ceil(inputBytesOf(picked) / 2 ** 19) + picked.inputs.length + 8;
      numbers = Array.from({ length: most }, () => host.files.next++);
      const inputs = picked.inputs.map(({ number }) => {
        const { name, file } = host.files.openTable(number);
        file.close();
        return { number, name };
      });
      const added = await worker.run(this.#plan(picked.target), inputs, numbers);
      if (!host.closed) this.#install(picked, added);
    } catch (error) {
      await undefined; // after a failure at once, the caller has yet to set `#remote`
      if (error instanceof WorkerUnavailable && !this.stopped) {
        this.#remoteFailed = true;
        this.#remote = undefined;
        this.#startHere(picked);
      } else if (!host.closed) {
        if (error instanceof CorruptionError) host.poison ??= error;
        this.#rest(numbers);
      }
    } finally {
      this.#remote = undefined;
    }
    this.wake();
    this.#releaseWorker();
  }

  #install(picked: Picked, added: Table[]): void {
    const host = this.#host;
    const { level, target, upper, inputs } = picked;
    const removed = inputs.map(({ number }, i) => ({
      level: i < upper ? level : level + 1,
      number,
    }));
    const placed = added.map((table) => ({ level: target, table }));
    try {
      host.guard("a compaction", () => host.apply({ removed, added: placed }));
    } catch (error) {
      this.#rest(added.map(({ number }) => number));
      throw error;
    }
    this.counters.writtenBytes += added.reduce((sum, table) => sum + table.sizeBytes, 0);
  }

  /** Carries the job on; when it is done, shows its result and begins the next. */
  #run(bytes: number): void {
    const job = this.#job;
    if (job === undefined) return;
    const { mergedBytes } = job;
    let done = false;
    try {
      done = this.#host.guard("a compaction", () => job.step(bytes));
    } catch (error) {
      this.#drop();
      this.#rest(this.#created);
      throw error;
    }
    this.#debt = Math.max(0, this.#debt - (job.mergedBytes - mergedBytes));
    if (!done) return;
    const picked = this.#picked!;
    this.#job = undefined;
    this.#picked = undefined;
    this.#install(picked, job.added);
    this.#begin();
  }

  #drop(): void {
    this.#job?.abort();
    this.#job = undefined;
    this.#picked = undefined;
  }

  /** Runs until nothing is due. */
  async settle(): Promise<void> {
    this.wake();
    while (this.busy) {
      if (this.#remote !== undefined) await this.#remote;
      else {
        this.#run(IDLE_SLICE_BYTES);
        await turn();
      }
      this.#host.writable("a compaction");
    }
  }

  /** Waits for the worker and starts nothing any more. */
  async pause(): Promise<void> {
    this.stopped = true;
    await this.#slice;
    if (this.#remote !== undefined) await this.#remote;
    this.#worker?.stop();
    this.#worker = undefined;
  }

  /** Compacts a few dead tables at once, in place of the job that `pause()` has left. */
  reclaimBeforeClose(): void {
    try {
      for (let doneBytes = 0; doneBytes < CLOSING_BYTES;) {
        const picked = this.#pickDead();
        if (picked === undefined) return;

        this.#drop();
        this.#startHere(picked);
        this.#run(Infinity);
        doneBytes += inputBytesOf(picked);
      }
    } catch {
      // All data is durable, as on a full disk, and the next run tries again.
    }
  }

  /** Drops the job; its tables are removed by the next open. */
  stop(): void {
    this.stopped = true;
    this.#worker?.stop();
    this.#worker = undefined;
    this.#drop();
  }
}
