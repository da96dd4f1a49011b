import { checkOptions, oneOf, type OptionRules } from "../../_internal/options.ts";
import { activeSpan, inClientSpan } from "../../_internal/trace/tracer.ts";
import { checkNested, OuterWrites, watchOuterWrites } from "../../kv/internal.ts";
import {
  DatabaseClosedError,
  DatabaseOptionsError,
  type Operation,
  TransactionConflictError,
  type TransactionOptions,
} from "../../kv/mod.ts";
import {
  type Access,
  copyOperations,
  mutationOf,
  needsTime,
  type PageSource,
  POLICY,
  type ShardedReadOptions,
} from "./_access.ts";
import { Coordinator } from "./_coordinator.ts";
import { Draft } from "./_draft.ts";
import { EncodingRecords, type Encodings, WrittenEncodings } from "./_encodings.ts";
import { textOf } from "./_keys.ts";
import { type Origin, ORIGINS } from "./_layout.ts";
import { pause } from "./_region_calls.ts";
import type { Entry, Mutation } from "./_requests.ts";
import { ShardedTransaction } from "./sharded_transaction.ts";
import type { Regions } from "./store/contract.ts";

const TRANSACTION_RULES: OptionRules<TransactionOptions> = {
  isolation: oneOf("serializable", "snapshot"),
  sync: "boolean",
  retries: "nonNegative",
  signal: "signal",
  readOnly: "boolean",
};
const DEFAULT_RETRIES = 64;

const ATTRIBUTES = { "db.system": "groundwork.sharded" };

function traced<T>(name: string, run: () => Promise<T>): Promise<T> {
  return activeSpan() === undefined ? run() : inClientSpan(`sharded ${name}`, ATTRIBUTES, run);
}

/** Reads, writes and transactions on a whole cluster. */
export class ClusterAccess implements Access {
  readonly coordinator: Coordinator;
  readonly encodings: EncodingRecords;
  readonly #outerWrites = new OuterWrites();
  #isClosed = false;
  #running = 0;
  #onIdle: (() => void) | undefined;

  constructor(regions: Regions, lockTtlMs?: number) {
    this.coordinator = new Coordinator(regions, lockTtlMs);
    this.encodings = new EncodingRecords(this.coordinator);
    watchOuterWrites(this, () => this.#outerWrites.running()?.transaction);
  }

  #usable(): void {
    if (this.#isClosed) throw new DatabaseClosedError("client");
  }

  getMany(
    keys: readonly Uint8Array[],
    options: ShardedReadOptions,
  ): Promise<(Entry | undefined)[]> {
    this.#usable();
    return traced(
      "get",
      async () =>
        keys.length === 1 && !options.maxStalenessMs
          ? [await this.coordinator.get(keys[0]!, options.signal)]
          : await (await this.coordinator.snapshot(options)).getMany(keys),
    );
  }

  pages(options: ShardedReadOptions): Promise<PageSource> {
    this.#usable();
    return this.coordinator.snapshot(options);
  }

  /** Runs a write that `close()` waits for. */
  async #finishing(run: () => Promise<unknown>): Promise<void> {
    this.#usable();
    this.#running++;
    try {
      await traced("commit", run);
    } finally {
      if (--this.#running === 0) this.#onIdle?.();
    }
  }

  write(given: readonly Operation[]): Promise<void> {
    this.#outerWrites.check();
    const operations = copyOperations(given);
    if (operations.some(({ type }) => type === "deleteRange")) {
      return this.#retry({}, (draft) => draft.write(operations));
    }
    return this.#finishing(async () => {
      const nowTs = operations.some(needsTime) ? await this.coordinator.regions.timestamp() : 0;
      const mutations = new Map<string, Mutation>();
      const written = new WrittenEncodings();
      for (const operation of operations as Exclude<Operation, { type: "deleteRange" }>[]) {
        mutations.set(textOf(operation.key), mutationOf(operation, nowTs));
        written.add(operation, ORIGINS.get(operation)?.encodings);
      }

      if (mutations.size === 0) return;
      await this.encodings.admit(
        written,
        (firsts) =>
          firsts.length > 0
            ? this.#writeFirst(operations, firsts)
            : this.coordinator.write([...mutations.values()]),
      );
    });
  }

  update(
    key: Uint8Array,
    change: (old: Uint8Array | undefined) => Uint8Array,
    origin?: Origin,
  ): Promise<void> {
    this.#outerWrites.check();
    return this.#retry({}, (draft) => draft.update(key, change, origin));
  }

  transaction<T>(
    run: (transaction: ShardedTransaction) => T | Promise<T>,
    options: TransactionOptions = {},
  ): Promise<T> {
    if (typeof run !== "function") {
      throw new DatabaseOptionsError("A transaction is a function that reads and writes");
    }
    options = checkOptions("transaction()", options, TRANSACTION_RULES, POLICY);
    const { isolation = "serializable", readOnly = false } = options;
    const outer = this.#outerWrites.running();
    const running = this.#retry(options, async (draft) => {
      const transaction = new ShardedTransaction(draft, isolation, readOnly);
      const attempt = { transaction: draft, outer, isRunning: true, nestedWriters: 0 };
      try {
        const result = await this.#outerWrites.within(attempt, () => run(transaction));
        checkNested(attempt);
        if (outer !== undefined && draft.hasWrites) this.#outerWrites.refuseNested(outer);
        return result;
      } finally {
        attempt.isRunning = false;
      }
    });
    return this.#outerWrites.nest(running, readOnly);
  }

  async #begin({ isolation, readOnly = false, signal }: TransactionOptions): Promise<Draft> {
    const settings = { isSerializable: isolation !== "snapshot", readOnly, signal };
    const snapshot = await this.coordinator.snapshot({ signal });
    return new Draft(this.coordinator, this.encodings, snapshot, settings);
  }

  /** Writes a batch with records of encodings. Unlike `#retry()`, it goes on while `close()` waits for it. */
  async #writeFirst(operations: readonly Operation[], firsts: readonly Encodings[]): Promise<void> {
    for (let attempt = 0;; attempt++) {
      const draft = await this.#begin({});
      try {
        await draft.write(operations);
        return await draft.send(firsts);
      } catch (error) {
        if (!(error instanceof TransactionConflictError) || attempt >= DEFAULT_RETRIES) throw error;
      } finally {
        draft.end();
      }
      await pause(this.coordinator.regions, attempt);
    }
  }

  async #retry<T>(options: TransactionOptions, run: (draft: Draft) => T | Promise<T>): Promise<T> {
    const { retries = DEFAULT_RETRIES, signal } = options;
    for (let attempt = 0;; attempt++) {
      this.#usable();
      signal?.throwIfAborted();
      const draft = await this.#begin(options);
      let result: T;
      try {
        result = await run(draft);
      } catch (error) {
        draft.end();
        throw error;
      }
      try {
        await this.#finishing(() => draft.commit());
        return result;
      } catch (error) {
        draft.end();
        if (!(error instanceof TransactionConflictError) || attempt >= retries) throw error;
      }
      await pause(this.coordinator.regions, attempt, signal);
    }
  }

  /** Refuses new calls, and waits for the writes that are under way. */
  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#running > 0) await new Promise<void>((resolve) => this.#onIdle = resolve);
    await this.coordinator.locks.flush();
  }
}
