/** A worker's way to its database: each statement has a deadline, and runs at `read committed`. */
import { withDeadline } from "../base/deadline.ts";
import type { Database } from "../database.ts";
import type { DriverConnection, DriverResult } from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import { LeasedConnection } from "../postgres/pool_driver.ts";
import type { Phrases, Runner, Statements, Steps, Values } from "./_statements.ts";

/** A loaded server needs this long, however short the lease is. */
const MIN_TIMEOUT_MS = 1_000;
/** The part of a lease's time for which a renewal waits for the pool. */
const POOL_WAIT_SHARE = 1 / 30;
const PING = { text: "SELECT 1", parameters: [] };

function hasTimedOut(error: unknown): boolean {
  return error instanceof DatabaseError && ["aborted", "unknown_outcome"].includes(error.code);
}

export class Site {
  readonly db: Database;
  readonly statements: Statements;
  readonly phrases: Phrases;
  readonly isSqlite: boolean;
  readonly leaseMs: number;
  readonly timeoutMs: number;
  /** The most connections of the database's pool, if it has one. */
  poolSize: number | undefined;
  #openAnother: (() => Promise<DriverConnection>) | undefined;
  /** The search for silent connections, while it runs. It never rejects. */
  probing: Promise<unknown> | undefined;

  constructor(db: Database, statements: Statements, leaseMs: number) {
    this.db = db;
    this.statements = statements;
    this.phrases = statements.phrases;
    this.isSqlite = db.dialect.name === "sqlite";
    this.leaseMs = leaseMs;
    this.timeoutMs = Math.max(MIN_TIMEOUT_MS, leaseMs / 2);
  }

  /** Only a connection of the pool can open one outside it, so this must precede the first job. */
  async prepare(): Promise<void> {
    const pooled = await this.db.reserve();
    this.#openAnother = pooled.openAnother?.bind(pooled);
    if (pooled instanceof LeasedConnection) this.poolSize = pooled.poolSize;
    pooled.release();
  }

  /** Runs one statement. */
  async run(source: string, values?: Values): Promise<DriverResult> {
    const { db, statements, timeoutMs } = this;
    if (!this.isSqlite) return await this.#transact((tx) => statements.run(tx, source, values));

    const runner: Runner = {
      execute: (query, wide) => db.execute(query, wide, false, { timeoutMs }),
    };
    return await statements.run(runner, source, values);
  }

  /** Runs steps as one transaction. */
  async runSteps<T>(steps: Steps<T>): Promise<T> {
    const { db, statements, timeoutMs } = this;
    if (!this.isSqlite) return await this.#transact((tx) => statements.runSteps(tx, steps));

    const connection = await withDeadline({ timeoutMs }, (signal) => db.reserve(signal));
    try {
      return await statements.runAtOnce(connection, steps);
    } finally {
      connection.release();
    }
  }

  /** Like `runSteps()`, but does not wait for the pool, of which handlers may hold every connection. */
  async runUrgently<T>(steps: Steps<T>): Promise<T> {
    const { db, statements, timeoutMs } = this;
    const openAnother = this.#openAnother;
    if (openAnother === undefined) return await this.runSteps(steps);

    return await withDeadline({ timeoutMs }, async (signal) => {
      // If the server takes no further connection, the pool is still worth the wait.
      const connection = await this.#reserveSoon() ??
        await openAnother().catch(() => db.reserve(signal));
      const runner: Runner = {
        execute: (query, wide) => connection.execute(query, { wide, signal }),
      };
      try {
        await connection.script(db.dialect.begin({ isolation: "read committed" }), signal);
        const result = await this.#limitIdling(runner, () => statements.runSteps(runner, steps));
        await connection.script("COMMIT", signal);
        return result;
      } finally {
        connection.release();
      }
    }).catch((error) => this.#rethrow(error));
  }

  #transact<T>(run: (runner: Runner) => Promise<T>): Promise<T> {
    const options = { isolation: "read committed", retries: 0, timeoutMs: this.timeoutMs } as const;
    return this.db.transaction((tx) => this.#limitIdling(tx, () => run(tx)), options)
      .catch((error) => this.#rethrow(error));
  }

  /** Without this limit, a worker that freezes or is cut off would keep its locks. */
  async #limitIdling<T>(runner: Runner, run: () => Promise<T>): Promise<T> {
    const values = { idleMs: String(Math.ceil(this.timeoutMs)) };
    const limited = this.statements.run(runner, `SELECT ${this.phrases.limitIdling}`, values);
    return (await Promise.all([limited, run()]))[1];
  }

  async #reserveSoon(): Promise<DriverConnection | undefined> {
    const timeoutMs = Math.ceil(this.leaseMs * POOL_WAIT_SHARE);
    try {
      return await withDeadline({ timeoutMs }, (signal) => this.db.reserve(signal));
    } catch (error) {
      if (error instanceof DatabaseError && error.code !== "closed") return undefined;
      throw error;
    }
  }

  /**
   * After a failover, all connections of the pool are silent, and each would cost a deadline in turn.
   * So the first timeout pings them together. The pool closes those that do not answer.
   */
  #rethrow(error: unknown): never {
    if (!hasTimedOut(error) || this.probing !== undefined) throw error;

    const ping = async (signal: AbortSignal | undefined) => {
      const connection = await this.db.reserve(signal);
      try {
        await connection.execute(PING, { wide: false, signal });
      } finally {
        connection.release();
      }
    };
    const pings = Array.from(
      { length: this.poolSize ?? 0 },
      () => withDeadline({ timeoutMs: MIN_TIMEOUT_MS }, ping),
    );
    this.probing = Promise.allSettled(pings).then(() => this.probing = undefined);
    throw error;
  }
}
