import { checkOptions, oneOf, type OptionRules } from "../../_internal/options.ts";
import { activeSpan, inClientSpan } from "../../_internal/trace/tracer.ts";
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
  hasTtl,
  mutationOf,
  type PageSource,
  POLICY,
  type ShardedReadOptions,
} from "./_access.ts";
import { Coordinator } from "./_coordinator.ts";
import { Draft } from "./_draft.ts";
import { textOf } from "./_keys.ts";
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
  #isClosed = false;
  #running = 0;
  #onIdle: (() => void) | undefined;

  constructor(regions: Regions, lockTtlMs?: number) {
    this.coordinator = new Coordinator(regions, lockTtlMs);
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
    const operations = copyOperations(given);
    if (operations.some(({ type }) => type === "deleteRange")) {
      return this.#retry({}, (draft) => draft.write(operations));
    }
    return this.#finishing(async () => {
      const nowTs = operations.some(hasTtl) ? await this.coordinator.regions.timestamp() : 0;
      const mutations = new Map<string, Mutation>();
      for (const operation of operations as Exclude<Operation, { type: "deleteRange" }>[]) {
        mutations.set(textOf(operation.key), mutationOf(operation, nowTs));
      }
      if (mutations.size > 0) await this.coordinator.write([...mutations.values()]);
    });
  }

  update(key: Uint8Array, change: (old: Uint8Array | undefined) => Uint8Array): Promise<void> {
    return this.#retry({}, (draft) => draft.update(key, change));
  }

  async transaction<T>(
    run: (transaction: ShardedTransaction) => T | Promise<T>,
    options: TransactionOptions = {},
  ): Promise<T> {
    if (typeof run !== "function") {
      throw new DatabaseOptionsError("A transaction is a function that reads and writes");
    }
    options = checkOptions("transaction()", options, TRANSACTION_RULES, POLICY);
    const { isolation = "serializable", readOnly = false } = options;
    return await this.#retry(
      options,
      (draft) => run(new ShardedTransaction(draft, isolation, readOnly)),
    );
  }

  async #retry<T>(options: TransactionOptions, run: (draft: Draft) => T | Promise<T>): Promise<T> {
    const { isolation, readOnly = false, retries = DEFAULT_RETRIES, signal } = options;
    const settings = { isSerializable: isolation !== "snapshot", readOnly, signal };
    for (let attempt = 0;; attempt++) {
      this.#usable();
      signal?.throwIfAborted();
      const draft = new Draft(
        this.coordinator,
        await this.coordinator.snapshot({ signal }),
        settings,
      );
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
