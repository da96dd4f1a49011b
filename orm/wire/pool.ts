import { checkOptions } from "../../_internal/options.ts";
import {
  acquireWithin,
  checkDeadline,
  type DeadlineOptions,
  startDeadline,
  streamWithDeadline,
  withDeadline,
} from "../base/deadline.ts";
import { BAD_QUERY } from "../base/options.ts";
import { checkQuery, CURSOR_RULES, QUERY_RULES } from "./options.ts";
import { connect } from "./_connect.ts";
import type {
  BatchQuery,
  CursorOptions,
  PostgresConnection,
  QueryOptions,
  QueryResult,
} from "./connection.ts";
import { PostgresListener } from "./listener.ts";
import { PoolLease } from "./pool_lease.ts";
import type { Queryable } from "./queryable.ts";
import { type ChangeStream, subscribe, type SubscribeOptions } from "./subscribe.ts";
import {
  checkTransactionOptions,
  type PostgresTransaction,
  runTransaction,
  type TransactionOptions,
} from "./transaction.ts";
import { TypeRegistry } from "./types.ts";
import {
  closedError,
  ConnectionPool,
  type Lease,
  type PoolOptions,
  poolOptionsOf,
  type PoolStatistics,
} from "./connection_pool.ts";

export type { PoolOptions, PoolStatistics };

/**
 * Connections to one database, shared. Callers are served first come, first served.
 *
 * - A session is reset before the next caller gets it, so `BEGIN`, `SET` and advisory locks
 *   are refused without `begin()` or `acquire()`. If a trigger or a view changes the session, use `reset: "always"`.
 * - A URL that asks for GSSAPI, OAuth, revocation lists or a service file is refused.
 *
 * @example
 * ```ts
 * import { PostgresPool } from "@groundwork/std/orm/postgres";
 * import { startPostgres } from "@groundwork/std/testing";
 *
 * await using server = await startPostgres();
 * await using pool = new PostgresPool(server.url);
 * await pool.query("CREATE TABLE accounts (id int, cents int)");
 * await pool.begin(async (transaction) => {
 *   await transaction.query("UPDATE accounts SET cents = cents - $1 WHERE id = $2", [500, 1]);
 *   await transaction.query("UPDATE accounts SET cents = cents + $1 WHERE id = $2", [500, 2]);
 * });
 * ```
 *
 * @category Drivers
 */
export class PostgresPool implements Queryable, AsyncDisposable {
  /** The types, shared by all connections. */
  readonly types: TypeRegistry;
  readonly #pool: ConnectionPool<PostgresConnection>;
  #listener: PostgresListener | undefined;
  #closing: Promise<unknown> | undefined;

  /** Makes a pool; it connects when it is first used. */
  constructor(target: string | URL | PoolOptions, options: PoolOptions = {}) {
    const merged = poolOptionsOf(target, options);
    this.types = merged.types ?? new TypeRegistry();
    this.#pool = new ConnectionPool(
      { ...merged, types: this.types },
      (server) => connect(server),
    );
  }

  /** How it is used at the moment. */
  get statistics(): PoolStatistics {
    return this.#pool.statistics;
  }

  /**
   * Runs one statement on any connection; see {@linkcode PostgresConnection.query}.
   *
   * @example
   * ```ts
   * import { PostgresPool } from "@groundwork/std/orm/postgres";
   * import { startPostgres } from "@groundwork/std/testing";
   * import { assertEquals } from "@std/assert";
   *
   * await using server = await startPostgres();
   * await using pool = new PostgresPool(server.url);
   * const { rows } = await pool.query("SELECT $1::int + 1 AS n", [1]);
   * assertEquals(rows, [{ n: 2 }]);
   * ```
   */
  query<Row = Record<string, unknown>>(
    text: string,
    parameters?: readonly unknown[],
    options?: QueryOptions,
  ): Promise<QueryResult<Row>> {
    return this.#refusal(text) ??
      this.#timed(options, (how) => this.#pool.query<Row>(text, parameters, how));
  }

  /** @internal */
  check(text: string): void {
    this.#pool.check(text);
  }

  /** Turns a failed check into a rejection, which spares each query an `async` function. */
  #refusal(text: string): Promise<never> | undefined {
    try {
      checkQuery(text);
      this.check(text);
    } catch (error) {
      return Promise.reject(error);
    }
    return undefined;
  }

  /** Replaces a timeout with a signal, so that it covers the wait for a connection too. */
  #timed<T>(
    options: QueryOptions | undefined,
    run: (options?: QueryOptions) => Promise<T>,
  ): Promise<T> {
    const timeoutMs = options?.timeoutMs ?? this.#pool.connectionOptions.queryTimeoutMs;
    if (!timeoutMs) return run(options);

    return withDeadline({ signal: options?.signal, timeoutMs }, (signal) => {
      const checked = checkOptions("a query", options, QUERY_RULES, BAD_QUERY);
      return run({ ...checked, signal, timeoutMs: 0 });
    });
  }

  /** Runs several statements without parameters; see {@linkcode PostgresConnection.script}. */
  script(text: string, options: QueryOptions = {}): Promise<QueryResult[]> {
    return this.#refusal(text) ?? this.#timed(options, async (how) => {
      // A script may leave settings or temporary tables behind.
      await using lease = await this.acquire(how?.signal);
      return await lease.connection.asLast(lease.script(text, how));
    });
  }

  /** Runs several statements in one round trip; see {@linkcode PostgresConnection.batch}. */
  async batch(queries: readonly BatchQuery[], options: QueryOptions = {}): Promise<QueryResult[]> {
    // Repeated texts say nothing new, and would make a long batch costly to read.
    const texts = queries.map(({ text }) => text).filter((text, at, all) => text !== all[at - 1]);
    const script = texts.join("\n;");
    this.check(script);

    return await this.#timed(
      options,
      (how) =>
        this.#pool.share(script, (connection) => connection.batch(queries, how), how?.signal),
    );
  }

  /** Reads rows a batch at a time, on a connection of its own until the iteration ends. */
  async *cursor<Row = Record<string, unknown>>(
    text: string,
    parameters: readonly unknown[] = [],
    options: CursorOptions = {},
  ): AsyncGenerator<Row[], void, void> {
    options = checkOptions("cursor()", options, CURSOR_RULES, BAD_QUERY);
    checkQuery(text);
    this.check(text);
    yield* streamWithDeadline(
      { ...options, loneStatement: text },
      (signal) => this.#cursor<Row>(text, parameters, { ...options, signal, timeoutMs: 0 }),
    );
  }

  async *#cursor<Row>(
    text: string,
    parameters: readonly unknown[],
    options: CursorOptions,
  ): AsyncGenerator<Row[], void, void> {
    await using lease = await this.acquire(options.signal);
    yield* lease.cursor<Row>(text, parameters, options);
  }

  /** Copies into a table; see {@linkcode PostgresConnection.copyIn}. */
  async copyIn(
    text: string,
    source: AsyncIterable<Uint8Array | string> | Iterable<Uint8Array | string>,
    options?: DeadlineOptions,
  ): Promise<number> {
    return await withDeadline(checkDeadline("copyIn()", options) ?? {}, async (signal) => {
      await using lease = await this.acquire(signal);
      const { writable, rowCount } = lease.connection.copyIn(text, { signal });
      const piped = ReadableStream.from(source).pipeTo(writable);
      // A source that has stalled does not notice that the copy was aborted.
      await Promise.race([piped, rowCount.catch(() => signal?.aborted ? undefined : piped)]);
      return await rowCount;
    });
  }

  /** Copies out of a table; see {@linkcode PostgresConnection.copyOut}. */
  async copyOut(
    text: string,
    options?: DeadlineOptions,
  ): Promise<ReadableStream<Uint8Array<ArrayBuffer>>> {
    const { signal, stop } = startDeadline(checkDeadline("copyOut()", options) ?? {});
    const lease = await this.acquire(signal).catch((error) => {
      stop();
      throw error;
    });
    const release = () => {
      stop();
      return lease.release();
    };

    const source = lease.connection.copyOut(text, { signal }).getReader();
    signal?.addEventListener("abort", release);
    return new ReadableStream<Uint8Array<ArrayBuffer>>({
      async pull(controller) {
        try {
          const { done, value } = await source.read();
          if (!done) return controller.enqueue(value);
          controller.close();
        } catch (error) {
          controller.error(error);
        }
        await release();
      },
      async cancel(reason) {
        await source.cancel(reason);
        await release();
      },
    }, { highWaterMark: 0 });
  }

  /**
   * Waits for a connection of one's own. It must be released.
   *
   * @throws {DatabaseError} With code `busy` if none is free in time or too many wait, `aborted` for
   * the signal, `closed` after {@linkcode close}, `connection` if no connection can be opened.
   */
  acquire(signal?: AbortSignal): Promise<PoolLease> {
    return this.#pool.acquire(signal).then(({ connection, release }) =>
      new PoolLease(connection, release)
    );
  }

  /**
   * Runs a function within a transaction: it commits when the function returns and rolls back when it
   * throws.
   *
   * @throws {ConnectionLostError} If the connection ends; its `maybeCommitted` tells a loss in the
   * commit from an earlier one.
   */
  async begin<T>(
    run: (transaction: PostgresTransaction) => Promise<T> | T,
    options: TransactionOptions = {},
  ): Promise<T> {
    options = checkTransactionOptions(options);
    return await withDeadline(options, async (signal) => {
      const timed = { ...options, signal };
      await using lease = await acquireWithin(timed, (either) => this.acquire(either));
      return await runTransaction(lease.connection, run, timed);
    });
  }

  /** Listens on a channel, over a connection that all listening shares; see {@linkcode PostgresListener}. */
  listen(
    channel: string,
    options?: {
      /** Cancels the operation. @default {none} */
      signal?: AbortSignal;
      /** The maximum number of unread notifications. @default {10000} */
      maxQueued?: number;
    },
  ): ReturnType<PostgresListener["listen"]> {
    this.#refuseClosed();
    this.#listener ??= new PostgresListener(this.#pool.connectionOptions);
    return this.#listener.listen(channel, options);
  }

  /**
   * Streams committed changes over a connection of its own, which the caller closes; see {@linkcode
   * subscribe}.
   *
   * @example
   * ```ts
   * import { PostgresPool } from "@groundwork/std/orm/postgres";
   * import { startPostgres } from "@groundwork/std/testing";
   * import { assertEquals } from "@std/assert";
   *
   * await using server = await startPostgres({ settings: { wal_level: "logical" } });
   * await using pool = new PostgresPool(server.url);
   * await pool.query("CREATE TABLE orders (id int PRIMARY KEY)");
   * await pool.query("CREATE PUBLICATION orders FOR TABLE orders");
   *
   * await using changes = await pool.subscribe({ publications: ["orders"] });
   * await pool.query("INSERT INTO orders VALUES (1)");
   * for await (const { row } of changes) {
   *   assertEquals(row, { id: 1 });
   *   break;
   * }
   * ```
   */
  async subscribe(options: SubscribeOptions): Promise<ChangeStream> {
    this.#refuseClosed();
    return await subscribe(this.#pool.connectionOptions, options);
  }

  /** Whether statements are kept prepared; they are not behind a pooler in transaction mode. */
  get prepares(): boolean {
    return this.#pool.connectionOptions.prepare !== false;
  }

  /** @internal */
  get keepsStatements(): boolean {
    return this.#pool.keepsStatements;
  }

  /**
   * The most connections that it opens.
   *
   * @internal
   */
  get max(): number {
    return this.#pool.max;
  }

  /** @internal */
  openExtra(): Promise<Lease<PostgresConnection>> {
    return this.#pool.openExtra();
  }

  /** Sends a message to those who listen on a channel. */
  async notify(channel: string, payload = ""): Promise<void> {
    await this.query("SELECT pg_notify($1, $2)", [channel, payload]);
  }

  /**
   * Refuses further callers, waits for those who use or wait for a connection (up to `timeoutMs`; no
   * limit by default), and closes. A second call waits for the first.
   */
  async close(options: {
    /** The longest wait for connections that are in use. @default {Infinity} */
    timeoutMs?: number;
  } = {}): Promise<void> {
    const { timeoutMs = Infinity } = checkOptions(
      "close()",
      options,
      { timeoutMs: "number" },
      BAD_QUERY,
    );
    await (this.#closing ??= Promise.all([this.#listener?.close(), this.#pool.close(timeoutMs)]));
  }

  /** The same as {@linkcode close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #refuseClosed(): void {
    if (this.#closing !== undefined) throw closedError();
  }
}
