import { Deque } from "@std/data-structures";
import {
  checkOptions,
  integer,
  oneOf,
  type OptionRules,
  pickOptions,
} from "../../_internal/options.ts";
import { deadline, systemClock, type Timer } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { AMOUNT, BAD_QUERY } from "../_options.ts";
import { DatabaseError } from "../errors.ts";
import { callListener } from "./_call_listener.ts";
import { hasChangedRole } from "./_hosts.ts";
import { LEAVES } from "./_operations.ts";
import {
  type BatchQuery,
  type CursorOptions,
  PostgresConnection,
  type QueryOptions,
  type QueryResult,
} from "./connection.ts";
import { PostgresListener } from "./listener.ts";
import {
  checkConnectionOptions,
  CONNECTION_RULES,
  type ConnectionOptions,
  mergeOptions,
  optionsOf,
} from "./options.ts";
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

/** Options of a pool, beyond those of its connections. */
export interface PoolOptions extends ConnectionOptions {
  /** The most connections; 10 by default. */
  max?: number;
  /** How long to wait for a connection, in milliseconds; 30,000 by default, 0 for no limit. */
  acquireTimeoutMs?: number;
  /** How many callers may wait; 100,000 by default. */
  maxWaiting?: number;
  /** How long a connection stays unused before it is closed; 30,000 by default, 0 for ever. */
  idleTimeoutMs?: number;
  /**
   * How long a connection is used altogether, less up to a tenth so that not all end together;
   * 3,600,000 by default, 0 for ever.
   */
  maxLifetimeMs?: number;
  /**
   * A connection that was idle for this long is pinged before it is used; 15,000
   * by default, 0 for never.
   */
  healthCheckAfterMs?: number;
  /**
   * How many queries of callers that wait may be sent together on one connection, if there are more
   * callers than connections; 16 by default, 1 for none.
   */
  pipelining?: number;
  /**
   * Whether a connection that a caller had to itself is cleaned of settings, temporary tables,
   * advisory locks and LISTENs: where a command was seen that may have left any (`auto`, the default),
   * `always` or `never`. A transaction that was left open is always rolled back.
   */
  reset?: "auto" | "always" | "never";
  /** Sets a session up before its first use, and again after each reset. If it throws, the connection is closed. */
  onConnect?: (connection: PostgresConnection) => unknown;
  /** Called when a connection has left the pool; its `lost` says why. */
  onClose?: (connection: PostgresConnection) => void;
}

const RULES: OptionRules<PoolOptions> = {
  ...CONNECTION_RULES,
  max: integer(1),
  acquireTimeoutMs: "nonNegative",
  maxWaiting: AMOUNT,
  idleTimeoutMs: AMOUNT,
  maxLifetimeMs: AMOUNT,
  healthCheckAfterMs: AMOUNT,
  pipelining: AMOUNT,
  reset: oneOf("auto", "always", "never"),
  onConnect: "function",
  onClose: "function",
};

/** How a pool is used at the moment. */
export interface PoolStatistics {
  /** Connections that are open. */
  readonly open: number;
  /** Connections that are being opened. */
  readonly opening: number;
  /** Open connections that nobody uses. */
  readonly idle: number;
  /** Callers that wait. */
  readonly waiting: number;
}

/** Puts a session back into its first state, but for its prepared statements. */
const RESET = "CLOSE ALL; SET SESSION AUTHORIZATION DEFAULT; RESET ALL; UNLISTEN *; " +
  "SELECT pg_advisory_unlock_all(); DISCARD TEMP; DISCARD SEQUENCES";

/** Statements that change the session for whatever is sent behind them. */
const SETS = /^\s*(?:SET|BEGIN|START)\b/i;

const noop = (): void => {};

/** One connection of a pool. */
class Slot {
  readonly connection: PostgresConnection;
  readonly expiresAt: number;
  /** How many callers use it. */
  users = 0;
  /** When it was last used. */
  usedAt = systemClock.now();

  constructor(connection: PostgresConnection, expiresAt: number) {
    this.connection = connection;
    this.expiresAt = expiresAt;
  }
}

/** Somebody who waits for a connection. */
interface Waiter {
  /** Whether others may use it at the same time. */
  readonly shares: boolean;
  readonly deadline: number;
  /** Gets the connection. */
  readonly take: (slot: Slot) => void;
  readonly fail: (error: unknown) => void;
}

/**
 * Connections to one database, shared. Callers are served first come, first served.
 *
 * @example Needs a server
 * ```ts ignore
 * import { PostgresPool } from "@groundwork/std/orm/postgres";
 *
 * await using pool = new PostgresPool("postgres://ada:secret@127.0.0.1/bank");
 * await pool.begin(async (transaction) => {
 *   await transaction.query("UPDATE accounts SET cents = cents - $1 WHERE id = $2", [500, 1]);
 *   await transaction.query("UPDATE accounts SET cents = cents + $1 WHERE id = $2", [500, 2]);
 * });
 * ```
 */
export class PostgresPool implements Queryable, AsyncDisposable {
  /** The types, shared by all connections. */
  readonly types: TypeRegistry;
  readonly #options: PoolOptions;
  /** Those of a connection among them. */
  readonly #connectionOptions: ConnectionOptions;
  readonly #max: number;
  readonly #slots = new Set<Slot>();
  /** Those that nobody uses; the one used last is used next. */
  readonly #idle: Slot[] = [];
  readonly #waiting = new Deque<Waiter>();
  #opening = 0;
  /** Ends the waiting of the first. */
  #timer: Timer | undefined;
  #sweeper: Timer | undefined;
  #closing: Promise<void> | undefined;
  /** Whether closing waits for nobody any more. */
  #ended = false;
  #onChange: () => void = noop;
  #listener: PostgresListener | undefined;

  /** Makes a pool; it connects when it is first used. */
  constructor(target: string | URL | PoolOptions, options: PoolOptions = {}) {
    const base: PoolOptions = typeof target === "string" || target instanceof URL
      ? optionsOf(target)
      : checkConnectionOptions("PostgresPool", target, RULES);
    options = checkConnectionOptions("PostgresPool", options, RULES);
    this.types = options.types ?? base.types ?? new TypeRegistry();
    this.#options = { ...mergeOptions(base, options), types: this.types };
    this.#connectionOptions = pickOptions(this.#options, CONNECTION_RULES);
    this.#max = this.#options.max ?? 10;
  }

  /** How it is used at the moment. */
  get statistics(): PoolStatistics {
    return {
      open: this.#slots.size,
      opening: this.#opening,
      idle: this.#idle.length,
      waiting: this.#waiting.length,
    };
  }

  /** Runs one statement on any connection; see {@linkcode PostgresConnection.query}. */
  query<Row = Record<string, unknown>>(
    text: string,
    parameters?: readonly unknown[],
    options?: QueryOptions,
  ): Promise<QueryResult<Row>> {
    return this.#share(
      text,
      (connection) => connection.query<Row>(text, parameters, options),
      options?.signal,
    );
  }

  /** Runs several statements without parameters; see {@linkcode PostgresConnection.script}. */
  async script(text: string, options: QueryOptions = {}): Promise<QueryResult[]> {
    // A script may leave a transaction or settings behind.
    await using lease = await this.acquire(options.signal);
    return await lease.script(text, options);
  }

  /** Runs several statements in one round trip; see {@linkcode PostgresConnection.batch}. */
  batch(queries: readonly BatchQuery[], options: QueryOptions = {}): Promise<QueryResult[]> {
    return this.#share(queries, (connection) => connection.batch(queries, options), options.signal);
  }

  /** Reads rows a batch at a time, on a connection of its own until the iteration ends. */
  async *cursor<Row = Record<string, unknown>>(
    text: string,
    parameters: readonly unknown[] = [],
    options: CursorOptions = {},
  ): AsyncGenerator<Row[], void, void> {
    await using lease = await this.acquire(options.signal);
    yield* lease.cursor<Row>(text, parameters, options);
  }

  /** Copies into a table; see {@linkcode PostgresConnection.copyIn}. */
  async copyIn(
    text: string,
    source: AsyncIterable<Uint8Array | string> | Iterable<Uint8Array | string>,
  ): Promise<number> {
    await using lease = await this.acquire();
    const { writable, rowCount } = lease.connection.copyIn(text);
    await ReadableStream.from(source).pipeTo(writable);
    return await rowCount;
  }

  /** Copies out of a table; see {@linkcode PostgresConnection.copyOut}. */
  async copyOut(text: string): Promise<ReadableStream<Uint8Array<ArrayBuffer>>> {
    const lease = await this.acquire();
    const source = lease.connection.copyOut(text).getReader();
    return new ReadableStream<Uint8Array<ArrayBuffer>>({
      async pull(controller) {
        try {
          const { done, value } = await source.read();
          if (!done) return controller.enqueue(value);
          controller.close();
        } catch (error) {
          controller.error(error);
        }
        await lease.release();
      },
      async cancel(reason) {
        await source.cancel(reason);
        await lease.release();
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
    return this.#wait(false, signal).then((slot) =>
      new PoolLease(slot.connection, () => outsideTrace(() => this.#clean(slot)))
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
    await using lease = await this.acquire(options.signal);
    return await runTransaction(lease.connection, run, options);
  }

  /** Listens on a channel, over a connection that all listening shares; see {@linkcode PostgresListener}. */
  listen(
    channel: string,
    options?: { signal?: AbortSignal; maxQueued?: number },
  ): ReturnType<PostgresListener["listen"]> {
    this.#refuseClosed();
    this.#listener ??= new PostgresListener(this.#connectionOptions);
    return this.#listener.listen(channel, options);
  }

  /** Streams committed changes over a connection of its own, which the caller closes; see {@linkcode subscribe}. */
  async subscribe(options: SubscribeOptions): Promise<ChangeStream> {
    this.#refuseClosed();
    return await subscribe(this.#connectionOptions, options);
  }

  /** Whether statements are kept prepared; they are not behind a pooler in transaction mode. */
  get prepares(): boolean {
    return this.#options.prepare !== false;
  }

  /** Sends a message to those who listen on a channel. */
  async notify(channel: string, payload = ""): Promise<void> {
    await this.query("SELECT pg_notify($1, $2)", [channel, payload]);
  }

  /**
   * Refuses further callers, waits for those who use or wait for a connection (up to `timeoutMs`; no
   * limit by default), and closes. A second call waits for the first.
   */
  async close(options: { timeoutMs?: number } = {}): Promise<void> {
    const { timeoutMs = Infinity } = checkOptions(
      "close()",
      options,
      { timeoutMs: "number" },
      BAD_QUERY,
    );
    await (this.#closing ??= this.#close(timeoutMs));
  }

  /** The same as {@linkcode close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(timeoutMs: number): Promise<void> {
    this.#sweeper?.cancel();
    const listener = this.#listener?.close();
    const endMs = systemClock.monotonic() + timeoutMs;
    while (this.#waiting.length > 0 || this.#opening > 0 || this.#idle.length < this.#slots.size) {
      const leftMs = endMs - systemClock.monotonic();
      if (leftMs <= 0) break;
      await deadline(new Promise<void>((resolve) => this.#onChange = resolve), leftMs, noop);
    }
    this.#ended = true;
    this.#timer?.cancel();
    for (let waiter; (waiter = this.#waiting.popFront()) !== undefined;) waiter.fail(closedError());
    const slots = [...this.#slots];
    await Promise.all(slots.map((slot) => {
      if (slot.users === 0) return slot.connection.close();
      slot.connection.destroy();
      return slot.connection.ended;
    }));
    await listener;
  }

  #refuseClosed(): void {
    if (this.#closing !== undefined) throw closedError();
  }

  /** Runs something on a connection that others may use at the same time. */
  #share<T>(
    queries: string | readonly BatchQuery[],
    run: (connection: PostgresConnection) => Promise<T>,
    signal?: AbortSignal,
  ): Promise<T> {
    const slot = this.#waiting.length === 0 ? this.#takeIdle() : undefined;
    if (slot !== undefined) return this.#runOn(slot, run);
    const isPrivate = (text: string) => SETS.test(text) || LEAVES.test(text);
    const alone = Array.isArray(queries)
      ? queries.some(({ text }) => isPrivate(text))
      : isPrivate(queries as string);
    return this.#wait(!alone, signal).then((other) => this.#runOn(other, run));
  }

  #runOn<T>(slot: Slot, run: (connection: PostgresConnection) => Promise<T>): Promise<T> {
    const result = run(slot.connection);
    const done = () => this.#leave(slot);
    result.then(done, done);
    return result;
  }

  /** Takes a connection that nobody uses and that is known to live. */
  #takeIdle(): Slot | undefined {
    if (this.#closing !== undefined) return undefined;
    const slot = this.#idle.at(-1);
    if (slot === undefined) return undefined;
    const { healthCheckAfterMs = 15_000 } = this.#options;
    if (healthCheckAfterMs > 0 && systemClock.now() - slot.usedAt >= healthCheckAfterMs) {
      return undefined;
    }
    this.#idle.pop();
    slot.users = 1;
    return slot;
  }

  #wait(shares: boolean, signal: AbortSignal | undefined): Promise<Slot> {
    return new Promise((resolve, reject) => {
      if (this.#closing !== undefined) return reject(closedError());
      const aborted = () =>
        new DatabaseError("aborted", "The wait for a connection was aborted", {
          cause: signal?.reason,
        });
      if (signal?.aborted) return reject(aborted());
      const { maxWaiting = 100_000, acquireTimeoutMs = 30_000 } = this.#options;
      const slot = this.#waiting.length === 0 ? this.#takeIdle() : undefined;
      if (slot !== undefined) return resolve(slot);
      if (this.#waiting.length >= maxWaiting) {
        return reject(new DatabaseError("busy", `${maxWaiting} callers wait for a connection`));
      }
      const abort = () => {
        if (this.#waiting.removeFirst((one) => one === waiter)) reject(aborted());
      };
      const waiter: Waiter = {
        shares,
        deadline: acquireTimeoutMs === 0 ? Infinity : systemClock.now() + acquireTimeoutMs,
        take: (slot) => {
          signal?.removeEventListener("abort", abort);
          resolve(slot);
        },
        fail: (error) => {
          signal?.removeEventListener("abort", abort);
          reject(error);
        },
      };
      signal?.addEventListener("abort", abort, { once: true });
      this.#waiting.pushBack(waiter);
      this.#armTimer();
      this.#serve();
    });
  }

  /** All wait equally long, so the first is the first whose time is over. */
  #armTimer(): void {
    const first = this.#waiting.peekFront();
    if (this.#timer !== undefined || first === undefined || first.deadline === Infinity) return;
    this.#timer = systemClock.after(first.deadline - systemClock.now(), () => {
      this.#timer = undefined;
      for (let waiter; (waiter = this.#waiting.peekFront()) !== undefined;) {
        if (waiter.deadline > systemClock.now()) break;
        this.#waiting.popFront();
        const { acquireTimeoutMs = 30_000 } = this.#options;
        waiter.fail(
          new DatabaseError("busy", `No connection was free within ${acquireTimeoutMs} ms`),
        );
      }
      this.#onChange();
      this.#armTimer();
    });
  }

  /** Gives those who wait what is free, and opens more. */
  #serve(): void {
    while (this.#waiting.length > 0 && this.#idle.length > 0) {
      const slot = this.#idle.pop()!;
      const { healthCheckAfterMs = 15_000 } = this.#options;
      if (healthCheckAfterMs > 0 && systemClock.now() - slot.usedAt >= healthCheckAfterMs) {
        outsideTrace(() => this.#check(slot));
      } else this.#give(slot);
    }
    while (
      this.#opening < this.#waiting.length && this.#slots.size + this.#opening < this.#max
    ) outsideTrace(() => this.#open());
  }

  /** Pings a connection. */
  async #check(slot: Slot): Promise<void> {
    slot.users = 1;
    await slot.connection.ping();
    this.#leave(slot);
  }

  /** Gives a connection to the first who waits, and if those share, to more of them. */
  #give(slot: Slot): void {
    slot.users = 0;
    const { pipelining = 16 } = this.#options;
    const connections = Math.max(1, this.#slots.size);
    let share = Math.min(pipelining, Math.ceil(this.#waiting.length / connections));
    for (let waiter; (waiter = this.#waiting.peekFront()) !== undefined;) {
      if (slot.users > 0 && (!waiter.shares || share <= 0)) break;
      this.#waiting.popFront();
      slot.users++;
      share--;
      waiter.take(slot);
      if (!waiter.shares) break;
    }
    this.#disarm();
  }

  #disarm(): void {
    if (this.#waiting.length > 0 || this.#timer === undefined) return;
    this.#timer.cancel();
    this.#timer = undefined;
  }

  async #open(): Promise<void> {
    this.#opening++;
    let connection: PostgresConnection | undefined;
    try {
      connection = await PostgresConnection.connect(this.#connectionOptions);
      await this.#setUp(connection);
    } catch (error) {
      connection?.destroy();
      this.#opening--;
      this.#waiting.popFront()?.fail(error);
      this.#disarm();
      this.#onChange();
      this.#serve();
      return;
    }
    this.#opening--;
    if (this.#ended) {
      connection.destroy();
      return;
    }
    const { maxLifetimeMs = 3_600_000, idleTimeoutMs = 30_000 } = this.#options;
    const lifetimeMs = maxLifetimeMs * (1 - Math.random() / 10);
    const slot = new Slot(
      connection,
      maxLifetimeMs === 0 ? Infinity : systemClock.now() + lifetimeMs,
    );
    this.#slots.add(slot);
    connection.ended.then(() => this.#forget(slot));
    if (idleTimeoutMs > 0 && this.#sweeper === undefined && this.#closing === undefined) {
      this.#sweeper = systemClock.every(Math.min(idleTimeoutMs, 1_000), () => this.#sweep())
        .unref();
    }
    slot.users = 1;
    this.#leave(slot);
  }

  async #setUp(connection: PostgresConnection): Promise<void> {
    await this.#options.onConnect?.(connection);
    connection.takeTouched();
  }

  /** A connection has ended. */
  #forget(slot: Slot): void {
    if (!this.#slots.delete(slot)) return;
    const at = this.#idle.indexOf(slot);
    if (at >= 0) this.#idle.splice(at, 1);
    if (this.#slots.size === 0 && this.#closing === undefined) {
      this.#sweeper?.cancel();
      this.#sweeper = undefined;
    }
    this.#onChange();
    if (this.#waiting.length > 0) this.#serve();
    callListener("onClose", () => this.#options.onClose?.(slot.connection));
  }

  /** Closes what was unused for too long. */
  #sweep(): void {
    const { idleTimeoutMs = 30_000 } = this.#options;
    const now = systemClock.now();
    for (const slot of [...this.#idle]) {
      if (now - slot.usedAt < idleTimeoutMs && now < slot.expiresAt) continue;
      this.#idle.splice(this.#idle.indexOf(slot), 1);
      slot.connection.close();
    }
  }

  /** One caller is done with a connection that is in its first state. */
  #leave(slot: Slot): void {
    if (--slot.users > 0) return;
    const { connection } = slot;
    if (connection.closed) {
      this.#onChange();
      return;
    }
    const { reset = "auto" } = this.#options;
    if (connection.transactionStatus !== "idle" || (reset !== "never" && connection.touched)) {
      // A statement of a caller who shares it opened a transaction, or left something behind.
      slot.users = 1;
      outsideTrace(() => this.#clean(slot));
      return;
    }
    slot.usedAt = systemClock.now();
    if (
      slot.usedAt >= slot.expiresAt ||
      hasChangedRole(connection, this.#options.targetSessionAttributes)
    ) {
      connection.close();
      this.#onChange();
      return;
    }
    if (this.#waiting.length > 0) this.#give(slot);
    else {
      this.#idle.push(slot);
      this.#onChange();
    }
  }

  /** Brings a connection that a caller had to itself back into its first state. */
  async #clean(slot: Slot): Promise<void> {
    const { connection } = slot;
    const { reset = "auto" } = this.#options;
    try {
      connection.endCursor();
      if (connection.pending > 0) {
        // The caller released it without waiting for all of its queries.
        await connection.script("SELECT 1").catch(noop);
      }
      if (!connection.closed && connection.transactionStatus !== "idle") {
        await connection.script("ROLLBACK");
      }
      const touched = connection.takeTouched();
      if (!connection.closed && (reset === "always" || (reset === "auto" && touched))) {
        // Not as one script: DISCARD must not run in the transaction that a script is.
        await Promise.all(RESET.split("; ").map((text) => connection.script(text)));
        await this.#setUp(connection);
      }
    } catch {
      connection.destroy();
    }
    this.#leave(slot);
  }
}

function closedError(): DatabaseError {
  return new DatabaseError("closed", "The pool is closed");
}
