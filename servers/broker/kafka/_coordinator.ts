import type { WritableLog } from "../log/log.ts";
import type { Replication } from "../log/replication.ts";
import { COORDINATOR_LOG, latestEntries } from "./_entries.ts";
import { Groups } from "./_groups.ts";
import { refusal } from "./protocol/kafka_error.ts";
import { type TransactionContext, Transactions } from "./_transactions.ts";

export interface Coordinated {
  readonly log: WritableLog;
  readonly groups: Groups;
  readonly transactions: Transactions;
}

/** Builds the groups and transactions from their log whenever this broker has become its leader. */
export class Coordinator {
  readonly #replication: Replication;
  readonly #context: Omit<TransactionContext, "log">;
  #current: Coordinated | undefined;

  constructor(replication: Replication, context: Omit<TransactionContext, "log">) {
    this.#replication = replication;
    this.#context = context;
  }

  /** Returns the state, if this broker is the coordinator. */
  find(): Coordinated | undefined {
    if (this.#context.signal.aborted) return undefined;
    const log = this.#replication.writable(COORDINATOR_LOG);
    if (log === undefined || log.signal.aborted) return this.#current = undefined;
    if (log === this.#current?.log) return this.#current;
    const latest = latestEntries(log);
    const ended = new AbortController();
    for (const signal of [log.signal, this.#context.signal]) {
      signal.addEventListener("abort", () => ended.abort(), { signal: ended.signal });
    }
    const context = { ...this.#context, log, signal: ended.signal };
    const groups = new Groups(context, [...latest.values()]);
    const transactions = new Transactions(context, groups, [...latest.values()]);
    return this.#current = { log, groups, transactions };
  }

  require(): Coordinated {
    const state = this.find();
    if (state === undefined) throw refusal("not_coordinator");
    return state;
  }

  /** Runs a request, and returns once all that its outcome may rest on is durable. */
  async durably<Result>(run: (state: Coordinated) => Result | Promise<Result>): Promise<Result> {
    const state = this.require();
    try {
      return await run(state);
    } finally {
      await state.log.flush();
    }
  }
}
