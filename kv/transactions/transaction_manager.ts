/** Runs transactions: validates them against recent commits, and retries those that conflict. */
import {
  checkOptions,
  checkValue,
  oneOf,
  type OptionPolicy,
  type OptionRules,
} from "../../_internal/options.ts";
import type { Clock } from "../../_internal/time.ts";
import { POLICY } from "../_arguments.ts";
import { textOf } from "../_bytes.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { type Attempt, checkNested, type OuterWrites } from "./outer_writes.ts";
import { notePendingUses } from "../engine/owners.ts";
import { awaitRejections, throwIfUnhandled, watchOuterWrites } from "./failed_writes.ts";
import { Turns } from "./_turns.ts";
import { TransactionConflictError } from "../errors.ts";
import type { Database } from "../database.ts";
import {
  end,
  hasWrites,
  Transaction,
  type TransactionOptions,
  type TransactionUse,
} from "../transaction.ts";
import { bytesOf, holding, type TextRange } from "../reads/range.ts";

const MAX_RECORDS = 65_536;
const MAX_RECORD_BYTES = 16 * 2 ** 20;
const RECORD_OVERHEAD = 64;

interface CommitRecord {
  readonly sequence: number;
  /** The key, or the first key of a run. */
  readonly text: string;
  /** The last key of a run that was ingested; undefined for a key alone. */
  readonly last: string | undefined;
}

/** Keys that were committed lately. */
class CommitRecords {
  #records: CommitRecord[] = [];
  #head = 0;
  #sizeBytes = 0;
  /** The newest commit of each key. */
  #newest = new Map<string, number>();
  #runs = 0;
  /** Commits up to this one may be missing. */
  #floor = 0;

  #add(record: CommitRecord): void {
    this.#records.push(record);
    this.#sizeBytes += record.text.length + RECORD_OVERHEAD;
    if (record.last === undefined) this.#newest.set(record.text, record.sequence);
    else this.#runs++;
  }

  add(...[operations, sequence, ingested]: Parameters<CommitRecorder>): void {
    for (const { key } of operations) this.#add({ sequence, text: textOf(key), last: undefined });
    if (ingested) {
      this.#add({ sequence, text: textOf(ingested.first), last: textOf(ingested.last) });
    }
    this.#bound();
  }

  /** As {@linkcode CommitRecords.add}, where the keys are texts already. */
  addTexts(texts: Iterable<string>, sequence: number): void {
    for (const text of texts) this.#add({ sequence, text, last: undefined });
    this.#bound();
  }

  #bound(): void {
    while (
      this.#records.length - this.#head > MAX_RECORDS || this.#sizeBytes > MAX_RECORD_BYTES
    ) {
      this.#floor = this.#records[this.#head]!.sequence;
      this.#dropHead();
    }
    this.#trim();
  }

  #dropHead(): void {
    const { sequence, text, last } = this.#records[this.#head++]!;
    this.#sizeBytes -= text.length + RECORD_OVERHEAD;
    if (last !== undefined) this.#runs--;
    else if (this.#newest.get(text) === sequence) this.#newest.delete(text);
  }

  #trim(): void {
    if (this.#head < 1024 || this.#head < this.#records.length / 2) return;
    this.#records = this.#records.slice(this.#head);
    this.#head = 0;
  }

  /** Forgets the commits up to `sequence`, which all transactions see. */
  forget(sequence: number): void {
    while (
      this.#head < this.#records.length && this.#records[this.#head]!.sequence <= sequence
    ) this.#dropHead();
    this.#trim();
  }

  clear(): void {
    if (this.#records.length === 0) return;
    this.#records = [];
    this.#head = 0;
    this.#sizeBytes = 0;
    this.#newest.clear();
    this.#runs = 0;
    this.#floor = 0;
  }

  /** Throws `TransactionConflictError` where a commit behind `sequence` is in the way. */
  check(sequence: number, use: TransactionUse): void {
    if (sequence < this.#floor) throw new TransactionConflictError(undefined, undefined);
    const newest = this.#newest;
    const { writes, reads, ranges } = use;
    for (const write of writes.writes.values()) {
      if ((newest.get(write.text) ?? 0) > sequence) {
        throw new TransactionConflictError(write.key, "written");
      }
    }
    if (reads) {
      for (const text of reads) {
        if ((newest.get(text) ?? 0) > sequence) {
          throw new TransactionConflictError(bytesOf(text), "read");
        }
      }
    }
    if (writes.ranges.length === 0 && ranges.length === 0 && this.#runs === 0) return;
    for (let at = this.#records.length - 1; at >= this.#head; at--) {
      const record = this.#records[at]!;
      if (record.sequence <= sequence) return;
      if (record.last !== undefined) {
        this.#checkRun(record.text, record.last, use);
      } else if (holding(writes.ranges, record.text)) {
        throw new TransactionConflictError(bytesOf(record.text), "written");
      } else if (holding(ranges, record.text)) {
        throw new TransactionConflictError(bytesOf(record.text), "read");
      }
    }
  }

  /** Any use of the run's range is in the way: which keys it holds isn't known. */
  #checkRun(first: string, last: string, use: TransactionUse): void {
    const within = (text: string) => text >= first && text <= last;
    const touches = ({ from, to }: TextRange) => from <= last && (to === undefined || to > first);
    for (const write of use.writes.writes.values()) {
      if (within(write.text)) throw new TransactionConflictError(write.key, "written");
    }
    for (const text of use.reads ?? []) {
      if (within(text)) throw new TransactionConflictError(bytesOf(text), "read");
    }
    const written = use.writes.ranges.some(touches);
    if (written || use.ranges.some(touches)) {
      throw new TransactionConflictError(bytesOf(first), written ? "written" : "read");
    }
  }
}

const TRANSACTION_RULES: OptionRules<TransactionOptions> = {
  isolation: oneOf("snapshot", "serializable"),
  sync: "boolean",
  retries: "any", // checked by itself, since its error is a `RangeError`
  signal: "signal",
  readOnly: "boolean",
};
const RETRIES_POLICY: OptionPolicy = { error: (message) => new RangeError(message) };
const DEFAULT_RETRIES = 16;
/** A transaction that has lost so often runs while the others' commits wait. */
const ALONE_FROM = 3;

/**
 * Takes down what a batch has written, before its call returns: its operations and the sequence
 * number of the first, or the keys between which a sorted run was ingested.
 */
export type CommitRecorder = (
  operations: readonly { readonly key: Uint8Array }[],
  sequence: number,
  ingested: { readonly first: Uint8Array; readonly last: Uint8Array } | undefined,
) => void;

/** Runs the transactions of one database. */
export class TransactionManager {
  #db: Database;
  #setRecorder: (recorder: CommitRecorder | undefined) => void;
  /** Transactions that may commit, the oldest first. */
  #open = new Set<Transaction>();
  #records = new CommitRecords();
  readonly #turns = new Turns();
  readonly #clock: Clock;
  readonly #outerWrites: OuterWrites;
  /** The commit that is being written. */
  #own: { readonly sequence: number; readonly texts: Iterable<string> } | undefined;
  #record: CommitRecorder = (operations, sequence, ingested) => {
    if (this.#own?.sequence === sequence) this.#records.addTexts(this.#own.texts, sequence);
    else this.#records.add(operations, sequence, ingested);
  };

  /** For the database `db`, which hands its commits to the recorder that was set last. */
  constructor(
    db: Database,
    clock: Clock,
    outerWrites: OuterWrites,
    setRecorder: (recorder: CommitRecorder | undefined) => void,
  ) {
    this.#clock = clock;
    this.#db = db;
    this.#outerWrites = outerWrites;
    this.#setRecorder = setRecorder;
    watchOuterWrites(db, () => outerWrites.running()?.transaction);
  }

  /** Runs a function as a transaction; see `Database.transaction()`. */
  async run<T>(
    options: TransactionOptions,
    run: (transaction: Transaction) => T | Promise<T>,
  ): Promise<T> {
    options = checkOptions("transaction()", options, TRANSACTION_RULES, POLICY);
    const retries = options.retries == null
      ? DEFAULT_RETRIES
      : checkValue("transaction()", "retries", options.retries, "nonNegative", RETRIES_POLICY);
    const turn: { end: (() => void) | undefined } = { end: undefined };
    const outer = this.#outerWrites.running();
    try {
      for (let conflicts = 0;; conflicts++) {
        if (conflicts === ALONE_FROM) turn.end ??= await this.#turns.take(options.signal);
        try {
          return await this.#try(options, run, turn, outer);
        } catch (error) {
          if (!(error instanceof TransactionConflictError && conflicts < retries)) throw error;
        }
      }
    } finally {
      turn.end?.();
    }
  }

  async #try<T>(
    options: TransactionOptions,
    run: (transaction: Transaction) => T | Promise<T>,
    turn: { end: (() => void) | undefined },
    outer: Attempt | undefined,
  ): Promise<T> {
    const { signal } = options;
    signal?.throwIfAborted();
    const transaction = this.#begin(options);
    const attempt: Attempt = { transaction, outer, isRunning: true, nestedWriters: 0 };
    let result: T;
    try {
      const start = () => this.#outerWrites.within(attempt, () => run(transaction));
      const running = turn.end ? this.#turns.within(start) : start();
      result = isPromise(running) ? await running : running;
      attempt.isRunning = false;
      checkNested(attempt);
      const reported = awaitRejections(transaction);
      if (reported) await reported;
      throwIfUnhandled(transaction);
      if (outer !== undefined && hasWrites(transaction)) this.#outerWrites.refuseNested(outer);

      if (this.#turns.isTaken && !turn.end && hasWrites(transaction)) {
        turn.end = await this.#turns.take(signal);
      }
      signal?.throwIfAborted();
    } catch (error) {
      attempt.isRunning = false;
      end(transaction);
      this.#leave(transaction);
      throw error;
    }
    const written = this.#commit(transaction, options.sync ?? false) ?? turnIfDue();
    if (written) await written;
    return result;
  }

  #begin(options: TransactionOptions): Transaction {
    const transaction = new Transaction(this.#db, options, this.#clock);
    if (!transaction.readOnly) {
      if (this.#open.size === 0) this.#setRecorder(this.#record);
      this.#open.add(transaction);
    }
    return transaction;
  }

  /** Checks and writes in one step; the promise is for the writing. */
  #commit(transaction: Transaction, sync: boolean): Promise<void> | undefined {
    const { sequence } = transaction;
    const use = end(transaction);
    const { writes } = use;
    try {
      if (writes.isEmpty) return undefined;
      if (this.#db.sequence !== sequence) this.#records.check(sequence, use);
      notePendingUses(transaction);
      this.#open.delete(transaction);
      if (this.#open.size === 0) this.#setRecorder(undefined);
      // The keys are at hand as texts, unless the database is to look up those of a range.
      if (writes.ranges.length === 0) {
        this.#own = { sequence: this.#db.sequence + 1, texts: writes.writes.keys() };
      }
      // It shows the batch before it returns: nothing comes between the check and the write.
      return this.#db.write(writes.operations(), { sync });
    } finally {
      this.#own = undefined;
      this.#leave(transaction);
    }
  }

  #leave(transaction: Transaction): void {
    this.#open.delete(transaction);
    for (const oldest of this.#open) return this.#records.forget(oldest.sequence);
    // No transaction is open: nothing has to be remembered.
    this.#setRecorder(undefined);
    this.#records.clear();
  }
}

function isPromise<T>(value: T | Promise<T>): value is Promise<T> {
  return typeof (value as { then?: unknown } | null | undefined)?.then === "function";
}
