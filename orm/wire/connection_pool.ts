import { housekeeping } from "../../_internal/housekeeping.ts";
import { Deque } from "@std/data-structures/deque";
import { integer, oneOf, type OptionRules, pickOptions } from "../../_internal/options.ts";
import { deadline, immediate, systemClock, type Timer } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/active_trace.ts";
import { abortedError } from "../base/deadline.ts";
import { DatabaseError } from "../errors.ts";
import { bindCallbacks, callListener, CONNECTION_CALLBACKS } from "./call_listener.ts";
import { type Effects, effectsOf } from "./effects.ts";
import { FunctionVerdicts } from "./_function_verdicts.ts";
import { findHiddenEffects } from "./_hidden_effects.ts";
import { hasChangedRole } from "./hosts.ts";
import { refuseLeftovers } from "./lone_statements.ts";
import { QuickReads, type ReadHistory } from "./_quick_reads.ts";
import { DISPLACED, type ReadGroup, ReadGroups } from "./_read_groups.ts";
import { SilenceWatch } from "./_silence_watch.ts";
import type { PostgresConnection } from "./connection.ts";
import {
  checkConnectionOptions,
  CONNECTION_RULES,
  type ConnectionOptions,
  mergeOptions,
  optionsOfUrl,
} from "./options.ts";
import type { BasicConnection, QueryOptions } from "./basic_connection.ts";
import type { QueryResult } from "./operations.ts";

/**
 * Options of a pool, beyond those of its connections.
 *
 * @category Drivers
 */
export interface PoolOptions<Connection = PostgresConnection> extends ConnectionOptions {
  /** The most connections; 10 by default. */
  max?: number;
  /** How long to wait for a connection, in milliseconds; 30,000 by default, 0 for no limit. */
  acquireTimeoutMs?: number;
  /** How many callers may wait; 100,000 by default. */
  maxWaiting?: number;
  /**
   * How long a connection may be idle before it is closed; 30,000 by default, 0 for no limit. With
   * a limit, idle connections keep the process alive for at most a second.
   */
  idleTimeoutMs?: number;
  /**
   * The maximum age of a connection, minus up to 10% of jitter; 3,600,000 by default, 0 for no
   * limit.
   */
  maxLifetimeMs?: number;
  /**
   * A connection that was idle for this long is pinged before it is used; 15,000
   * by default, 0 for never.
   */
  healthCheckAfterMs?: number;
  /**
   * How soon a connection is closed that waits for a response which the server is not working on,
   * as after a failover. A second connection asks the server, so a slow query goes on. If the server
   * cannot be reached at all, up to twice `connectTimeoutMs` is added. 0 turns the check off.
   *
   * @default {30000}
   */
  silenceTimeoutMs?: number;
  /**
   * How many quick reads of different callers may go out in one write on one connection; 1 for
   * none. That saves CPU time in the program and in the server. A read that is held up by another
   * is sent again on a connection of its own. If `max` is 1, waiting writes are sent together too.
   *
   * @default {16}
   */
  pipelining?: number;
  /**
   * When a connection is cleaned of settings, temporary tables, advisory locks and LISTENs: after a
   * command or a volatile function that may have left any (`auto`, the default), after each caller
   * (`always`, which turns pipelining off), or `never`. An open transaction is always rolled back.
   *
   * @default {"auto"}
   */
  reset?: "auto" | "always" | "never";
  /**
   * Sets a session up before its first use, and again after each reset. If it throws, the
   * connection is closed.
   *
   * @default {none}
   */
  onConnect?: (connection: Connection) => unknown;
  /** Called when a connection has left the pool; its `lost` says why. @default {none} */
  onClose?: (connection: Connection) => void;
}

const RULES: OptionRules<PoolOptions<never>> = {
  ...CONNECTION_RULES,
  max: integer(1),
  acquireTimeoutMs: "nonNegative",
  maxWaiting: "nonNegative",
  idleTimeoutMs: "nonNegative",
  maxLifetimeMs: "nonNegative",
  healthCheckAfterMs: "nonNegative",
  silenceTimeoutMs: "nonNegative",
  pipelining: "nonNegative",
  reset: oneOf("auto", "always", "never"),
  onConnect: "function",
  onClose: "function",
};

/** Checks the two arguments of a pool, and merges them. */
export function poolOptionsOf<Connection>(
  target: string | URL | PoolOptions<Connection>,
  options: PoolOptions<Connection>,
): PoolOptions<Connection> {
  const check = (given: typeof options) => checkConnectionOptions("PostgresPool", given, RULES);
  if (typeof target !== "string" && !(target instanceof URL)) {
    return mergeOptions(check(target), check(options));
  }

  const { connection, pool } = optionsOfUrl(target);
  return mergeOptions({ ...connection, ...pool }, check(options));
}

/** A connection that one caller has to itself, until it calls `release()` once. */
export interface Lease<Connection> {
  readonly connection: Connection;
  release(): Promise<void>;
}

/**
 * How a pool is used at the moment.
 *
 * @category Drivers
 */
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

const DUPLICATE_STATEMENT = "42P05";
/** The default of the option `pipelining`. */
const PIPELINING = 16;
/** Marks the options of a pool that starts its server as it connects. No wait times out meanwhile. */
export const STARTS_SERVER: unique symbol = Symbol();

/** The default of the option `silenceTimeoutMs`. */
const SILENCE_TIMEOUT_MS = 30_000;

const noop = (): void => {};

/** One connection of a pool. */
class Slot<Connection> {
  readonly connection: Connection;
  readonly expiresAt: number;
  /** How many callers use it. */
  users = 0;
  /** When it was last used. */
  usedAt = systemClock.now();

  constructor(connection: Connection, expiresAt: number) {
    this.connection = connection;
    this.expiresAt = expiresAt;
  }
}

/** Somebody who waits for a connection. */
interface Waiter<Connection> {
  /** The effects of its statement, if that may be sent behind any other on the only connection. */
  readonly effects: Readonly<Effects> | undefined;
  /** The earlier runs of its statement, if that is a plain read. */
  readonly history: ReadHistory | undefined;
  /** Whether it was displaced from a group, or is the lookup that groups depend on. */
  readonly goesFirst: boolean;
  deadline: number;
  /** Gets the connection, or a place in a group if it has a `history`. */
  readonly take: (place: Place<Connection>) => void;
  readonly fail: (error: unknown) => void;
}

type Place<Connection> = Slot<Connection> | ReadGroup;

/** What a caller says about its wait for a connection. */
interface Wish {
  readonly effects?: Readonly<Effects> | undefined;
  readonly history?: ReadHistory | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly goesFirst?: boolean;
}

/** Opens, shares, cleans and closes connections. Callers are served first come, first served. */
export class ConnectionPool<Connection extends BasicConnection> {
  readonly #options: PoolOptions<Connection>;
  /** Those of a connection among them. */
  readonly connectionOptions: ConnectionOptions;
  /** Whether the newest connection keeps statements prepared, which it does not behind a pooler. */
  keepsStatements = true;
  readonly #connect: (options: ConnectionOptions) => Promise<Connection>;
  readonly #silence: SilenceWatch;
  /** The most connections that it opens. */
  readonly max: number;
  readonly #slots = new Set<Slot<Connection>>();
  /** Those that nobody uses; the one used last is used next. */
  readonly #idle: Slot<Connection>[] = [];
  readonly #waiting = new Deque<Waiter<Connection>>();
  readonly #functions = new FunctionVerdicts();
  /** Whether callers without a signal are sent behind each other, since they must wait anyway. */
  readonly #sharesAll: boolean;
  /** Missing where the options allow no groups. */
  readonly #quickReads: QuickReads | undefined;
  readonly #groups: ReadGroups;
  /** How many single statements are in progress outside of groups. */
  #running = 0;
  #opening = 0;
  /** Ends the waiting of the first. */
  #timer: Timer | undefined;
  #sweeper: Timer | undefined;
  #closing: Promise<void> | undefined;
  /** Whether closing waits for nobody any more. */
  #ended = false;
  #onChange: () => void = noop;

  constructor(
    options: PoolOptions<Connection>,
    connect: (options: ConnectionOptions) => Promise<Connection>,
  ) {
    options = bindCallbacks(options, ["onConnect", "onClose", ...CONNECTION_CALLBACKS]);
    this.#options = options;
    this.#silence = new SilenceWatch(options.silenceTimeoutMs ?? SILENCE_TIMEOUT_MS, connect);
    this.#connect = async (server) => {
      const connection = await connect(server);
      outsideTrace(() => this.#silence.add(connection));
      return connection;
    };
    this.connectionOptions = pickOptions(options, CONNECTION_RULES);
    this.max = options.max ?? 10;

    const { pipelining = PIPELINING } = options;
    const mayShare = pipelining > 1 && !options.queryTimeoutMs && options.reset !== "always";
    this.#sharesAll = mayShare && this.max === 1;
    this.#groups = new ReadGroups(pipelining);
    if (mayShare && this.max > 1) {
      this.#quickReads = new QuickReads((words) =>
        outsideTrace(() => this.#runFirst((connection) => findHiddenEffects(connection, words)))
      );
    }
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

  /** Refuses a statement that needs a session of its own, for a caller who has none. */
  check(text: string): void {
    refuseLeftovers(text, this.#options.reset !== "never");
  }

  /** Waits for a connection of one's own. */
  async acquire(signal?: AbortSignal): Promise<Lease<Connection>> {
    const slot = await this.#waitForSlot({ signal });
    return { connection: slot.connection, release: () => outsideTrace(() => this.#clean(slot)) };
  }

  /** Opens a connection that does not count towards `max`, and that its release closes. */
  async openExtra(): Promise<Lease<Connection>> {
    const connection = await this.#connect(this.connectionOptions);
    try {
      await this.#setUp(connection);
    } catch (error) {
      connection.destroy();
      throw error;
    }
    return { connection, release: () => connection.close() };
  }

  /** Refuses further callers, waits for the present ones, and closes. */
  close(timeoutMs = Infinity): Promise<void> {
    return this.#closing ??= this.#close(timeoutMs);
  }

  async #close(timeoutMs: number): Promise<void> {
    this.#sweeper?.cancel();
    const endMs = systemClock.monotonic() + timeoutMs;
    while (this.#waiting.length > 0 || this.#opening > 0 || this.#idle.length < this.#slots.size) {
      const leftMs = endMs - systemClock.monotonic();
      if (leftMs <= 0) break;
      await deadline(new Promise<void>((resolve) => this.#onChange = resolve), leftMs, noop);
    }
    this.#ended = true;
    this.#timer?.cancel();
    this.#groups.close();
    for (let waiter; (waiter = this.#waiting.popFront()) !== undefined;) waiter.fail(closedError());
    const slots = [...this.#slots];
    await Promise.all(slots.map((slot) => {
      if (slot.users === 0) return slot.connection.close();
      slot.connection.destroy();
      return slot.connection.ended;
    }));

    const { checking } = this.#silence;
    const leftMs = endMs - systemClock.monotonic();
    if (checking !== undefined && leftMs > 0) await deadline(checking, leftMs, noop);
  }

  /** Like {@linkcode share}, for a single statement, which may join a group of quick reads. */
  query<Row>(
    text: string,
    parameters: readonly unknown[] | undefined,
    options: QueryOptions | undefined,
  ): Promise<QueryResult<Row>> {
    const signal = options?.signal;
    const run = (connection: Connection) => connection.query<Row>(text, parameters, options);

    // A caller who is alone has nobody to share a write with.
    const isAlone = this.#running === 0 && this.#groups.size === 0 && this.#idle.length > 0;
    const history = isAlone ? null : this.#quickReads?.historyOf(text);
    if (!history) return this.share(text, run, signal);

    const runAt = (place: Place<Connection>): Promise<QueryResult<Row>> => {
      if (place instanceof Slot) return this.#runOn(place, history.timed(run));
      return place.query<Row>(history, parameters, options)
        .then((result) => result === DISPLACED ? this.#runFirst(run, signal) : result);
    };
    const group = this.#closing === undefined ? this.#joinGroup(history) : undefined;
    if (group !== undefined) return runAt(group);

    const slot = this.#waiting.length === 0 ? this.#takeIdle() : undefined;
    if (slot !== undefined) return runAt(this.#startGroup(slot, history));
    return this.#wait({ history, signal }).then(runAt);
  }

  /** Runs something alone, ahead of the callers who have not had a connection yet. */
  async #runFirst<T>(
    run: (connection: Connection) => Promise<T>,
    signal?: AbortSignal,
  ): Promise<T> {
    return await this.#runOn(await this.#waitForSlot({ signal, goesFirst: true }), run);
  }

  #joinGroup(history: ReadHistory): ReadGroup | undefined {
    return this.#quickReads!.mayGroup(history) ? this.#groups.join(history) : undefined;
  }

  /** Returns a read's place in a new group, or the slot itself if it has to run alone. */
  #startGroup(slot: Slot<Connection>, history: ReadHistory): Place<Connection> {
    const { connection } = slot;
    // A connection that makes its settings in each transaction sends one query at a time.
    if (connection.localSettings !== undefined || connection.closed) return slot;
    if (!this.#quickReads!.mayGroup(history)) return slot;

    this.#groups.start(connection, () => this.#leave(slot));
    return this.#groups.join(history)!;
  }

  /** Runs something on a connection that others may use at the same time. */
  share<T>(
    text: string,
    run: (connection: Connection) => Promise<T>,
    signal?: AbortSignal,
  ): Promise<T> {
    const slot = this.#waiting.length === 0 ? this.#takeIdle() : undefined;
    if (slot !== undefined) return this.#runOn(slot, run);

    // Cancelling a statement may cost its connection.
    const effects = signal === undefined && this.#sharesAll ? effectsOf(text) : undefined;
    return this.#waitForSlot({ effects, signal }).then((other) => this.#runOn(other, run));
  }

  /** Decided when its turn comes, since a caller ahead of it may have had its functions looked up. */
  #shares({ effects }: Waiter<Connection>): boolean {
    if (!effects?.isPlain) return false;
    return effects.isShareable || this.#options.reset === "never" ||
      this.#functions.areHarmless(effects.calls) === true;
  }

  #runOn<T>(slot: Slot<Connection>, run: (connection: Connection) => Promise<T>): Promise<T> {
    const result = slot.connection.asLast(run(slot.connection));
    this.#running++;
    const done = () => {
      this.#running--;
      if (this.#options.reset === "always") outsideTrace(() => this.#clean(slot));
      else this.#leave(slot);
    };
    result.then(done, done);
    return result;
  }

  /** Takes a connection that nobody uses and that is known to live. */
  #takeIdle(): Slot<Connection> | undefined {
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

  #waitForSlot(wish: Omit<Wish, "history">): Promise<Slot<Connection>> {
    return this.#wait(wish) as Promise<Slot<Connection>>;
  }

  #wait({ effects, history, signal, goesFirst = false }: Wish): Promise<Place<Connection>> {
    return new Promise((resolve, reject) => {
      // It works for callers who were let in before.
      if (goesFirst ? this.#ended : this.#closing !== undefined) return reject(closedError());
      const aborted = () => abortedError("The wait for a connection", signal?.reason);
      if (signal?.aborted) return reject(aborted());
      const { maxWaiting = 100_000, acquireTimeoutMs = 30_000 } = this.#options;
      const slot = this.#waiting.length === 0 ? this.#takeIdle() : undefined;
      if (slot !== undefined) return resolve(slot);
      if (this.#waiting.length >= maxWaiting && !goesFirst) {
        return reject(new DatabaseError("busy", `${maxWaiting} callers wait for a connection`));
      }
      const abort = () => {
        if (this.#waiting.removeFirst((queued) => queued === waiter)) reject(aborted());
        this.#disarm();
        this.#onChange();
      };
      const waiter: Waiter<Connection> = {
        effects,
        history,
        goesFirst,
        deadline: acquireTimeoutMs === 0 ? Infinity : systemClock.now() + acquireTimeoutMs,
        take: (place) => {
          signal?.removeEventListener("abort", abort);
          resolve(place);
        },
        fail: (error) => {
          signal?.removeEventListener("abort", abort);
          reject(error);
        },
      };
      signal?.addEventListener("abort", abort, { once: true });
      if (goesFirst) this.#queueAhead(waiter);
      else this.#waiting.pushBack(waiter);
      this.#armTimer();
      this.#serve();
    });
  }

  /** Queues a waiter behind only those that go first too. */
  #queueAhead(waiter: Waiter<Connection>): void {
    const earlier: Waiter<Connection>[] = [];
    while (this.#waiting.peekFront()?.goesFirst) earlier.push(this.#waiting.popFront()!);

    // The timer needs the deadlines in order.
    waiter.deadline = this.#waiting.peekFront()?.deadline ?? waiter.deadline;
    this.#waiting.pushFront(waiter);
    while (earlier.length > 0) this.#waiting.pushFront(earlier.pop()!);
  }

  /** All wait equally long, so the first is the first whose time is over. */
  #armTimer(minDelayMs = 0): void {
    const first = this.#waiting.peekFront();
    if (this.#timer !== undefined || first === undefined || first.deadline === Infinity) return;
    const delayMs = Math.max(first.deadline - systemClock.now(), minDelayMs);
    this.#timer = systemClock.after(delayMs, () => {
      this.#timer = undefined;
      const { acquireTimeoutMs = 30_000 } = this.#options;
      const isStarting = this.#opening > 0 && STARTS_SERVER in this.#options;
      if (isStarting) return this.#armTimer(acquireTimeoutMs);

      for (let waiter; (waiter = this.#waiting.peekFront()) !== undefined;) {
        if (waiter.deadline > systemClock.now()) break;
        this.#waiting.popFront();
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
      this.#opening < this.#waiting.length && this.#slots.size + this.#opening < this.max
    ) outsideTrace(() => this.#open());
  }

  /** Pings a connection. */
  async #check(slot: Slot<Connection>): Promise<void> {
    slot.users = 1;
    await slot.connection.ping();
    this.#leave(slot);
  }

  /** Gives a connection to the first who waits, and to those behind who may share it. */
  #give(slot: Slot<Connection>): void {
    const first = this.#waiting.popFront()!;
    slot.users = 1;
    if (first.history !== undefined) {
      first.take(this.#startGroup(slot, first.history));
      this.#fillGroup();
    } else {
      first.take(slot);
      if (this.#shares(first)) this.#fillPipeline(slot);
    }
    this.#disarm();
  }

  #fillGroup(): void {
    for (let waiter; (waiter = this.#waiting.peekFront())?.history !== undefined;) {
      const group = this.#joinGroup(waiter!.history!);
      if (group === undefined) return;
      this.#waiting.popFront()!.take(group);
    }
  }

  #fillPipeline(slot: Slot<Connection>): void {
    const { pipelining = PIPELINING } = this.#options;
    for (let waiter; (waiter = this.#waiting.peekFront()) !== undefined;) {
      if (slot.users >= pipelining || !this.#shares(waiter)) return;
      slot.users++;
      this.#waiting.popFront()!.take(slot);
    }
  }

  #disarm(): void {
    if (this.#waiting.length > 0 || this.#timer === undefined) return;
    this.#timer.cancel();
    this.#timer = undefined;
  }

  async #open(): Promise<void> {
    this.#opening++;
    let connection: Connection | undefined;
    try {
      connection = await this.#connect(this.connectionOptions);
      this.keepsStatements = connection.keepsStatements;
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
      this.#sweeper = housekeeping(Math.min(idleTimeoutMs, 1_000), () => this.#sweep());
    }
    slot.users = 1;
    this.#leave(slot);
  }

  async #setUp(connection: Connection): Promise<void> {
    connection.reset = this.#options.reset ?? "auto";
    if (connection.reset === "auto") connection.functions = this.#functions;
    connection.isSetUp = this.#options.onConnect !== undefined;
    await this.#options.onConnect?.(connection);
    connection.takeTouched();
  }

  /** Sets up a session that was reset. Its prepared statements stay, unless they are in the way. */
  async #setUpAgain(connection: Connection): Promise<void> {
    try {
      await this.#setUp(connection);
    } catch (error) {
      if ((error as DatabaseError)?.sqlState !== DUPLICATE_STATEMENT) throw error;
      await connection.script(`${connection.resetScript}; DEALLOCATE ALL`);
      await this.#setUp(connection);
    }
  }

  /** A connection has ended. */
  #forget(slot: Slot<Connection>): void {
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

  /** Closes what was unused for too long, and keeps other idle connections from holding the process. */
  #sweep(): void {
    const { idleTimeoutMs = 30_000 } = this.#options;
    const now = systemClock.now();
    for (const slot of [...this.#idle]) {
      if (now - slot.usedAt < idleTimeoutMs && now < slot.expiresAt) {
        slot.connection.releaseProcess();
        continue;
      }
      this.#idle.splice(this.#idle.indexOf(slot), 1);
      slot.connection.close();
    }
  }

  /** One caller is done with a connection that is in its first state. */
  #leave(slot: Slot<Connection>): void {
    if (--slot.users > 0) return;
    const { connection } = slot;
    if (connection.closed) {
      this.#onChange();
      return;
    }
    const { reset = "auto" } = this.#options;
    if (
      connection.cancelling || connection.transactionStatus !== "idle" ||
      (reset !== "never" && connection.touched)
    ) {
      // A statement of a caller who shares it opened a transaction, or left something behind.
      slot.users = 1;
      outsideTrace(() => this.#clean(slot));
      return;
    }
    // The harmless functions of this caller do not concern the next one.
    if (reset === "auto") connection.takeTouched();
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
  async #clean(slot: Slot<Connection>): Promise<void> {
    const { connection } = slot;
    const { reset = "auto" } = this.#options;
    const limitWait = () =>
      systemClock.after(connection.cancelTimeoutMs, () => connection.destroy());
    let timer = connection.cancelling && limitWait();
    try {
      connection.endCursor();
      if (connection.isBusy) {
        // The caller released it without waiting for all of its queries.
        await connection.script("SELECT 1", { timeoutMs: 0 }).catch(noop);
      }

      if (connection.trailing) {
        timer ??= limitWait();
        await connection.trailing;
      }
      if (!connection.closed && connection.transactionStatus !== "idle") {
        timer ??= limitWait();
        await connection.script("ROLLBACK");
      }
      const lookup = connection.lookUpCalls();
      if (lookup !== undefined) {
        timer ??= limitWait();
        await lookup;
      }

      const touched = connection.takeTouched();
      if (!connection.closed && (reset === "always" || (reset === "auto" && touched))) {
        timer ??= limitWait();
        if (!connection.isReset) await connection.script(connection.resetScript);
        // The reset came with the caller's result, which it gets before `onConnect` runs.
        else if (connection.isSetUp) await new Promise<void>((resolve) => immediate(resolve));
        timer.cancel();
        await this.#setUpAgain(connection);
      }
    } catch {
      connection.destroy();
    }

    timer?.cancel();
    this.#leave(slot);
  }
}

/** The error for a caller who comes after `close()`. */
export function closedError(): DatabaseError {
  return new DatabaseError("closed", "The pool is closed");
}
