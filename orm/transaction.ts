import { checkOptions, checkValue } from "../_internal/options.ts";
import {
  abortedError,
  acquireWithin,
  type DeadlineOptions,
  streamWithDeadline,
  untilAborted,
  withDeadline,
} from "./base/deadline.ts";
import { refuseWithin, runEnclosed } from "./base/enclosing.ts";
import { Calls } from "./execution/calls.ts";
import { type Executor, GUARDS, type Hook } from "./execution/executor.ts";
import { Lane } from "./execution/lane.ts";
import { type KnownTables, ReadSet, type Savepoint, type Step } from "./execution/lost_updates.ts";
import { TRANSACTION_RULES } from "./_options.ts";
import { BAD_QUERY, GUARDS_TRANSACTION } from "./base/options.ts";
import type { Dialect, DriverValue } from "./dialect.ts";
import type {
  Actor,
  DriverConnection,
  DriverQueryOptions,
  DriverResult,
  StreamQueryOptions,
} from "./driver.ts";
import { DatabaseError } from "./errors.ts";
import { type DatabaseOptions, Session, type TransactionOptions } from "./session.ts";
import type { CompiledQuery } from "./sql.ts";

/**
 * A transaction, or a savepoint within one. It ends with the function that it was made for.
 *
 * @example
 * ```ts
 * import { integer, memory, table, Transaction } from "@groundwork/std/orm";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * const users = table("users", { id: integer().primaryKey() });
 * await using db = memory();
 * await db.createTables(users);
 *
 * await assertRejects(() =>
 *   db.transaction(async (tx: Transaction) => {
 *     await tx.insert(users).values({ id: 1 }).run();
 *     throw new Error("Roll back");
 *   })
 * );
 * assertEquals(await db.select().from(users).count(), 0);
 * ```
 *
 * @category Database
 */
export class Transaction extends Session {
  readonly #connection: DriverConnection;
  readonly #depth: number;
  readonly #lane: Lane;
  readonly #signal: AbortSignal | undefined;
  readonly #afterCommit: (() => unknown)[];
  readonly #calls = new Calls();
  #reads: ReadSet | undefined;
  /** The savepoint that this handle stands for, as the guard knows it. */
  #scope: Savepoint | undefined;
  #ended = false;

  /** Programs call {@linkcode Session.transaction}. */
  constructor(
    connection: DriverConnection,
    inherited: { hooks: Map<string, Hook[]>; options: DatabaseOptions; actor?: Actor | undefined },
    dialect: Dialect,
    depth = 0,
    signal?: AbortSignal,
    afterCommit: (() => unknown)[] = [],
  ) {
    super(dialect, inherited.options, inherited.hooks, inherited.actor);
    this.#connection = connection;
    this.#depth = depth;
    this.#signal = signal;
    this.#afterCommit = afterCommit;
    this.#lane = new Lane(inherited.options.waitTimeoutMs);
  }

  /**
   * Makes a write fail that would erase another transaction's; for the session that opened it.
   *
   * @internal
   */
  guardUpdates(known: KnownTables): void {
    this.#guardWith(new ReadSet(this.dialect, known));
  }

  #guardWith(reads: ReadSet, scope?: Savepoint): void {
    this.#scope = scope;
    this.#reads = reads;
    GUARDS.set(this, {
      noteRead: (read) => reads.noteRead(read, scope),
      noteSql: (text) => reads.noteSql(text, scope),
      hasRead: (info) => reads.hasRead(info),
      write: (write, run, deadline) => {
        const check = reads.checkOf(write, scope);
        return check && this.#sendChecked(check, run, deadline);
      },
    });
  }

  /** Runs a check and then sends a statement, ahead of everything that is called later. */
  #sendChecked<T>(
    check: Step,
    send: (executor: Executor) => T | Promise<T>,
    deadline: DeadlineOptions = {},
  ): Promise<T> {
    this.check();
    return withDeadline(deadline, async (signal) => {
      await this.#lane.acquire(signal, true);
      try {
        this.check();
        // This handle's own statements would wait for the lane.
        const inner = this.#within(this.#depth, signal);
        await check(inner, this.#within(this.#depth, this.#signal));
        // Without `await`, the next check shares this statement's round trip.
        return send(inner);
      } finally {
        this.#lane.release();
      }
    }, this.#signal);
  }

  #within(depth: number, signal: AbortSignal | undefined): Transaction {
    return new Transaction(this.#connection, this.inherited(), this.dialect, depth, signal);
  }

  /** Refuses what comes after the end, and what a savepoint's function sends past its handle. */
  protected override check(): void {
    if (this.#signal?.aborted) throw abortedError("The transaction", this.#signal.reason);
    if (this.#ended) throw new DatabaseError("closed", "The transaction has ended");
    if (this.#lane.held) refuseWithin(this);
  }

  /**
   * Makes the commit wait for a call. Returns the promise for the caller.
   *
   * @internal
   */
  override watch<T>(call: Promise<T>): Promise<T> {
    return this.#ended ? call : this.#calls.add(call, false);
  }

  /** Sends one statement, after the savepoint or the check that is running now. */
  protected override send(
    query: CompiledQuery,
    wide: boolean,
    _replica?: boolean,
    deadline?: DeadlineOptions,
  ): DriverResult | Promise<DriverResult> {
    const send = (signal: AbortSignal | undefined) =>
      this.#lane.held
        ? this.#sendLater(query, { wide, signal })
        : this.#connection.execute(query, { wide, signal });
    return deadline ? withDeadline(deadline, send, this.#signal) : send(this.#signal);
  }

  async #sendLater(query: CompiledQuery, options: DriverQueryOptions): Promise<DriverResult> {
    await this.#lane.acquire(options.signal, true);
    try {
      this.check();
      // Without `await`, the statements that have waited can share a round trip.
      return this.#connection.execute(query, options);
    } finally {
      this.#lane.release();
    }
  }

  /** Reads rows in batches, until the transaction ends. */
  override async *stream(
    query: CompiledQuery,
    wide: boolean,
    options: Omit<StreamQueryOptions, "wide"> & DeadlineOptions,
  ): AsyncIterableIterator<DriverValue[][]> {
    this.checkStream(query);
    if (this.#lane.isSending) {
      await withDeadline(options, (signal) => this.#lane.acquire(signal, true), this.#signal);
      this.#lane.release();
      this.check();
    }
    this.#reads?.noteSql(query.text, this.#scope);
    const batches = streamWithDeadline(
      options,
      (signal) => this.#connection.stream(query, { wide, ...options, ...signal && { signal } }),
      this.#signal,
    );
    for await (const batch of this.tracedBatches(query, batches)) {
      yield batch;
      if (this.#ended) throw new DatabaseError("closed", "The transaction has ended");
    }
  }

  /**
   * Adds a function to call once the outermost transaction has committed. It is never called after a
   * rollback, also of this savepoint or of an attempt that is retried, nor after `unknown_outcome`.
   *
   * The functions run in order, after the connection is released, and `transaction()` waits for
   * them. They may use the database. An error goes to `console.error()`, and neither fails the
   * transaction nor stops the other functions. A crash loses them: for work that must happen, queue
   * a job of `orm/jobs`.
   *
   * @throws {DatabaseError} With code `closed` if the transaction has ended.
   *
   * @example
   * ```ts
   * import { open } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = open("sqlite::memory:");
   * const steps: string[] = [];
   * await db.transaction(async (tx) => {
   *   tx.afterCommit(() => steps.push("committed"));
   *   await tx.ping();
   *   steps.push("queried");
   * });
   * assertEquals(steps, ["queried", "committed"]);
   * ```
   */
  afterCommit(run: () => unknown): void {
    this.check();
    this.#afterCommit.push(checkValue("afterCommit()", "run", run, "function", BAD_QUERY));
  }

  /**
   * Runs a function within a savepoint.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * await db.transaction(async (tx) => {
   *   await tx.transaction(async (inner) => {
   *     await inner.delete(users).all().run();
   *     throw new Error("Undo");
   *   }).catch(() => {});
   *   assertEquals(await tx.select().from(users).count(), 2);
   * });
   * ```
   */
  override transaction<T>(
    run: (transaction: Transaction) => Promise<T>,
    options: TransactionOptions = {},
  ): Promise<T> {
    const call = this.#nest(run, options);
    return this.#ended ? call : this.#calls.add(call, true);
  }

  async #nest<T>(
    run: (transaction: Transaction) => Promise<T>,
    options: TransactionOptions,
  ): Promise<T> {
    this.check();
    options = checkOptions("transaction()", options, TRANSACTION_RULES, GUARDS_TRANSACTION);
    return await withDeadline(
      options,
      (signal) => this.#savepoint(run, { ...options, signal }),
      this.#signal,
    );
  }

  async #savepoint<T>(
    run: (transaction: Transaction) => Promise<T>,
    options: TransactionOptions,
  ): Promise<T> {
    const { signal } = options;
    await acquireWithin(options, (either) => this.#lane.acquire(either));
    const depth = this.#depth + 1;
    const name = this.dialect.identifier(`savepoint_${depth}`);
    const scope = { outer: this.#scope, isRolledBack: false };
    try {
      if (this.#ended) throw new DatabaseError("closed", "The transaction has ended");
      await this.#connection.script(`SAVEPOINT ${name}`, signal);
      const inner = this.#within(depth, signal);
      if (this.#reads !== undefined) inner.#guardWith(this.#reads, scope);
      const release = `RELEASE SAVEPOINT ${name}`;
      const rollback = `ROLLBACK TO SAVEPOINT ${name}; ${release}`;
      const result = await inner.runWithin(this, run, release, rollback);
      for (const callback of inner.#afterCommit) this.#afterCommit.push(callback);
      return result;
    } catch (error) {
      scope.isRolledBack = true;
      throw error;
    } finally {
      this.#lane.release();
    }
  }

  /** Waits for what the function left running inside a savepoint: it must not outlive the transaction. */
  #end(): Promise<void> | undefined {
    if (this.#lane.held) return this.#endLater();
    this.#ended = true;
  }

  async #endLater(): Promise<void> {
    await this.#lane.acquireToClose();
    this.#ended = true;
    this.#lane.release();
  }

  async #commit(statement: string): Promise<void> {
    if (this.#signal?.aborted) throw abortedError("The transaction", this.#signal.reason);
    try {
      await this.#connection.script(statement, this.#signal, this.#depth === 0);
    } catch (error) {
      const isLost = error instanceof DatabaseError && error.code === "connection";
      if (!isLost || this.#depth > 0 || ("sent" in error && !error.sent)) throw error;
      throw new DatabaseError(
        "unknown_outcome",
        "The connection was lost during the commit: it may have happened",
        { cause: error, sqlState: error.sqlState },
      );
    }
  }

  /**
   * Runs the function and ends the transaction; for the session that opened it.
   *
   * @internal
   */
  async runWithin<T>(
    outer: Session,
    run: (transaction: Transaction) => Promise<T>,
    commit: string,
    rollback: string,
  ): Promise<T> {
    let result: T;
    try {
      result = await runEnclosed(outer, () => untilAborted(run(this), this.#signal), this.#calls);
      if (this.#calls.needFinish) await untilAborted(this.#calls.finish(), this.#signal);
      const ending = this.#end();
      if (ending !== undefined) await ending;
      await this.#commit(commit);
    } catch (error) {
      await this.#end();
      try {
        // An aborted transaction is rolled back when its session is released. An aborted savepoint
        // must be undone here, ahead of the next statement of the transaction that goes on.
        const signal = #signal in outer ? outer.#signal : this.#signal;
        const undone = this.#connection.script(rollback, signal, this.#depth === 0);
        await untilAborted(undone, this.#signal);
      } catch {
        // The database has rolled back by itself; the first error says why.
      }
      throw error;
    } finally {
      this.#calls.close();
      if (this.#depth === 0) this.#reads?.clear();
    }
    return result;
  }
}
