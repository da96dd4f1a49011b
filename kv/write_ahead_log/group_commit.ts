/**
 * How batches get to the file and the disk. Batches of one tick share one write, and all who wait
 * for durability at one time share one sync, whose callers of meanwhile share the next.
 */
import { microtask, systemClock } from "../../_internal/time.ts";
import type { LogWriter } from "./log.ts";
import { ReadOnlyError } from "../errors.ts";

/** Below this a sync is worth waiting for in this thread, in milliseconds. */
const SHORT_SYNC_MS = 0.5;
const DONE: Promise<void> = Promise.resolve();

interface Group {
  waiters: number;
  readonly promise: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

interface Turn {
  isSettled: boolean;
  failure: unknown;
}

/** The destination of batches. */
export interface CommitHost {
  readonly log: LogWriter | undefined;
  readonly logNumber: number;
  /** The newest sequence number that was written. */
  readonly sequence: number;
  /** The newest one that is known to be durable. */
  durable: number;
  /** Why nothing may be written any more. */
  poison: unknown;
  readonly counters: { syncs: number };
  /** Throws when it is closed. */
  usable(): void;
  /** Runs a step that undoes itself when it fails. */
  guard<T>(what: string, step: () => T, storesWrite: boolean): T;
  /** Hands what was written to the operating system. */
  drainLog(): void;
  /** Tells the inventory what the operating system has of the log. */
  recordWritten(): void;
  /** Tells the inventory how much of the log is durable. */
  recordSynced(sizeBytes: number): void;
}

/** The way of batches to the disk. */
export class GroupCommit {
  readonly #host: CommitHost;
  #drained: Promise<void> | undefined;
  /** What has become of the batches that wait for `drained`. */
  #turn: Turn | undefined;
  #syncing = false;
  /** Those who wait for the next sync, and whose batches can still be undone. */
  #nextGroup: Group | undefined;
  /** The others who wait for it: the operating system has their batches. */
  #settledGroups: Group[] = [];
  /** How long a sync took lately. */
  #syncMs = 0;
  /** The log for which `syncAhead()` was called last. */
  #aheadOf = 0;

  constructor(host: CommitHost) {
    this.#host = host;
  }

  /** Resolves once what was written so far is with the operating system. */
  drainSoon(): Promise<void> {
    if (this.#host.log!.chunkLength === 0) return DONE;
    if (this.#drained === undefined) {
      const turn = this.#turn = { isSettled: false, failure: undefined };
      this.#drained = DONE.then(() => this.#drain(turn));
    }
    return this.#drained;
  }

  #drain(turn: Turn): void {
    if (turn.failure !== undefined) throw turn.failure;
    if (!turn.isSettled) this.#drainLog();
    if (this.#host.poison === undefined) this.#host.recordWritten();
  }

  #drainLog(): void {
    const host = this.#host;
    if (host.poison !== undefined) throw new ReadOnlyError("a write", host.poison, true);
    host.guard("a write", () => host.drainLog(), true);
  }

  /** Notes that the operating system has all batches so far. A later failure does not undo them. */
  settle(): void {
    if (this.#turn !== undefined) this.#turn.isSettled = true;
    this.#turn = this.#drained = undefined;
    if (this.#nextGroup !== undefined) this.#settledGroups.push(this.#nextGroup);
    this.#nextGroup = undefined;
  }

  /** Rejects the promises of batches that were undone; later ones have nothing to do with it. */
  fail(error: unknown): void {
    if (this.#turn !== undefined) this.#turn.failure = error;
    this.#turn = this.#drained = undefined;
    const group = this.#nextGroup;
    this.#nextGroup = undefined;
    group?.reject(error);
  }

  /** Resolves once what was written so far is durable; all who wait at one time share one sync. */
  syncSoon(waiters = 1): Promise<void> {
    if (this.#nextGroup === undefined) {
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      this.#nextGroup = { waiters: 0, promise, resolve, reject };
      if (!this.#syncing) {
        this.#syncing = true;
        microtask(() => this.#syncGroups());
      }
    }

    const group = this.#nextGroup;
    group.waiters += waiters;
    if (this.#host.log!.chunkLength === 0) this.settle();
    return group.promise;
  }

  /** Whether a sync is under way. */
  get syncing(): boolean {
    return this.#syncing;
  }

  /** Syncs in another thread, once for each log. Nobody waits for it: a failure meets the next write. */
  syncAhead(): void {
    if (this.#aheadOf === this.#host.logNumber) return;
    this.#aheadOf = this.#host.logNumber;
    this.syncSoon(0).catch(() => {});
  }

  async #syncGroups(): Promise<void> {
    const host = this.#host;
    for (let groups; (groups = this.#takeGroups()).length > 0;) {
      try {
        if (host.poison !== undefined) throw new ReadOnlyError("a write", host.poison, true);
        host.usable();
        const { sequence, logNumber } = host;
        host.counters.syncs++;
        const { file, sizeBytes } = host.log!;
        const started = systemClock.monotonic();
        try {
          // Handing a sync to another thread and back costs more than a short one takes.
          const isAlone = groups.length === 1 && groups[0]!.waiters === 1;
          if (isAlone && this.#syncMs < SHORT_SYNC_MS) file.sync();
          else await file.syncLater();
          this.#syncMs += (systemClock.monotonic() - started - this.#syncMs) / 4;
        } catch (error) {
          host.poison ??= error;
          throw new ReadOnlyError("an fsync", error, true);
        }

        // A log that was left meanwhile needs no mark: it was synced then.
        if (logNumber === host.logNumber) {
          host.durable = Math.max(host.durable, sequence);
          host.recordSynced(sizeBytes);
        }
        for (const group of groups) group.resolve();
      } catch (error) {
        for (const group of groups) group.reject(error);
      }
    }
    this.#syncing = false;
  }

  /** Drains the log, and returns the groups that the next sync serves. */
  #takeGroups(): Group[] {
    const group = this.#nextGroup;
    if (group === undefined && this.#settledGroups.length === 0) return [];

    this.#nextGroup = undefined;
    try {
      this.#host.usable();
      this.#drainLog();
      if (group !== undefined) this.#settledGroups.push(group);
    } catch (error) {
      group?.reject(error);
    }
    return this.#settledGroups.splice(0);
  }
}
