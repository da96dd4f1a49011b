/**
 * How batches get to the file and the disk. Batches of one tick share one write, and all who wait
 * for durability at one time share one sync, whose callers of meanwhile share the next.
 */
import { microtask, systemClock } from "../_internal/time.ts";
import type { LogWriter } from "./_log.ts";
import { ReadOnlyError } from "./errors.ts";

/** Below this a sync is worth waiting for in this thread, in milliseconds. */
const SHORT_SYNC_MS = 0.5;
const DONE: Promise<void> = Promise.resolve();

interface Group {
  waiters: number;
  readonly promise: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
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
  guard<T>(what: string, step: () => T): T;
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
  /** Those who wait for `drained`, and the failure that has met them. */
  #turn: { failure: unknown } = { failure: undefined };
  #syncing = false;
  #nextGroup: Group | undefined;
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
      const turn = this.#turn = { failure: undefined };
      this.#drained = DONE.then(() => this.#drain(turn));
    }
    return this.#drained;
  }

  #drain(turn: { readonly failure: unknown }): void {
    if (turn.failure !== undefined) throw turn.failure;
    const host = this.#host;
    this.#drained = undefined;
    if (host.poison !== undefined) throw new ReadOnlyError("a write", host.poison);
    host.guard("a write", () => host.drainLog());
    host.recordWritten();
  }

  /** Rejects the promises of batches that were undone; later ones have nothing to do with it. */
  fail(error: unknown): void {
    this.#turn.failure = error;
    this.#drained = undefined;
    const group = this.#nextGroup;
    this.#nextGroup = undefined;
    group?.reject(error);
  }

  /** Resolves once what was written so far is durable; all who wait at one time share one sync. */
  syncSoon(): Promise<void> {
    if (this.#nextGroup === undefined) {
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      this.#nextGroup = { waiters: 0, promise, resolve, reject };
      if (!this.#syncing) {
        this.#syncing = true;
        microtask(() => this.#syncGroup());
      }
    }
    this.#nextGroup.waiters++;
    return this.#nextGroup.promise;
  }

  /** Whether a sync is under way. */
  get syncing(): boolean {
    return this.#syncing;
  }

  /** Syncs in another thread, once for each log. Nobody waits for it: a failure meets the next write. */
  syncAhead(): void {
    if (this.#aheadOf === this.#host.logNumber) return;
    this.#aheadOf = this.#host.logNumber;
    this.syncSoon().catch(() => {});
    this.#nextGroup!.waiters--;
  }

  async #syncGroup(): Promise<void> {
    const host = this.#host;
    for (let group; (group = this.#nextGroup) !== undefined;) {
      this.#nextGroup = undefined;
      try {
        if (host.poison !== undefined) throw new ReadOnlyError("a write", host.poison);
        host.usable();
        host.guard("a write", () => host.drainLog());
        const { sequence, logNumber } = host;
        host.counters.syncs++;
        const { file, sizeBytes } = host.log!;
        const started = systemClock.monotonic();
        try {
          // Handing a sync to another thread and back costs more than a short one takes.
          if (group.waiters === 1 && this.#syncMs < SHORT_SYNC_MS) file.sync();
          else await file.syncLater();
          this.#syncMs += (systemClock.monotonic() - started - this.#syncMs) / 4;
        } catch (error) {
          host.poison ??= error;
          throw new ReadOnlyError("an fsync", error);
        }
        // A log that was left meanwhile needs no mark: it was synced then.
        if (logNumber === host.logNumber) {
          host.durable = Math.max(host.durable, sequence);
          host.recordSynced(sizeBytes);
        }
        group.resolve();
      } catch (error) {
        group.reject(error);
      }
    }
    this.#syncing = false;
  }
}
