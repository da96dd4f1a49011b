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
import { hasChangedRole } from "./hosts.ts";
import { refuseLeftovers } from "./lone_statements.ts";
import { QUICK_MS, QuickReads, type ReadHistory } from "./_quick_reads.ts";
import type { PostgresConnection } from "./connection.ts";
import {
  checkConnectionOptions,
  CONNECTION_RULES,
  type ConnectionOptions,
  mergeOptions,
  optionsOfUrl,
} from "./options.ts";
import type { BasicConnection } from "./basic_connection.ts";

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
  /** How long a connection may be idle before it is closed; 30,000 by default, 0 for no limit. */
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
   * How many queries of callers that wait may be sent together on one connection, if there are more
   * callers than connections; 16 by default, 1 for none. A query is sent only behind plain reads
   * that have been quick, unless `max` is 1.
   */
  pipelining?: number;
  /**
   * Whether plain reads that have been quick share a connection even while others are idle. Those
   * of one turn of the event loop then go out in one write, up to `pipelining` of them. That saves
   * CPU time, but a read that is unexpectedly slow holds up the rest of its group.
   *
   * @default {false}
   */
  autoPipelining?: boolean;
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
  pipelining: "nonNegative",
  autoPipelining: "boolean",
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
  /** The effects of its statement, unless it needs the connection to itself whatever they are. */
  readonly effects: Readonly<Effects> | undefined;
  /** The earlier runs of its statement, if that is a plain read. */
  readonly history: ReadHistory | undefined;
  readonly deadline: number;
  /** Gets the connection. */
  readonly take: (slot: Slot<Connection>) => void;
  readonly fail: (error: unknown) => void;
}

/** The quick reads of this turn of the event loop, which have not been sent yet. */
interface Group<Connection> {
  readonly slot: Slot<Connection>;
  size: number;
  expectedMs: number;
}

/** Opens, shares, cleans and closes connections. Callers are served first come, first served. */
export class ConnectionPool<Connection extends BasicConnection> {
  readonly #options: PoolOptions<Connection>;
  /** Those of a connection among them. */
  readonly connectionOptions: ConnectionOptions;
  /** Whether the newest connection keeps statements prepared, which it does not behind a pooler. */
  keepsStatements = true;
  readonly #connect: (options: ConnectionOptions) => Promise<Connection>;
  readonly #max: number;
  readonly #slots = new Set<Slot<Connection>>();
  /** Those that nobody uses; the one used last is used next. */
  readonly #idle: Slot<Connection>[] = [];
  readonly #waiting = new Deque<Waiter<Connection>>();
  readonly #functions = new FunctionVerdicts();
  /** Whether the options let callers without a signal share a connection. */
  readonly #mayShare: boolean;
  /** Missing where the options turn pipelining off. */
  readonly #quickReads: QuickReads | undefined;
  #group: Group<Connection> | undefined;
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
    this.#connect = connect;
    this.connectionOptions = pickOptions(options, CONNECTION_RULES);
    this.#max = options.max ?? 10;
    this.#mayShare = !options.queryTimeoutMs && options.reset !== "always";
    if (this.#mayShare && (options.pipelining ?? PIPELINING) > 1) {
      this.#quickReads = new QuickReads();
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
    const slot = await this.#wait(undefined, signal);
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
    for (let waiter; (waiter = this.#waiting.popFront()) !== undefined;) waiter.fail(closedError());
    const slots = [...this.#slots];
    await Promise.all(slots.map((slot) => {
      if (slot.users === 0) return slot.connection.close();
      slot.connection.destroy();
      return slot.connection.ended;
    }));
  }

  /** Like {@linkcode share}, for a single statement, which may join a group of quick reads. */
  shareQuery<T>(
    text: string,
    run: (connection: Connection) => Promise<T>,
    signal?: AbortSignal,
  ): Promise<T> {
    const { autoPipelining } = this.#options;
    const idle = autoPipelining || this.#waiting.length > 0 ? undefined : this.#takeIdle();
    if (idle !== undefined) return this.#runOn(idle, run);

    const history = signal === undefined ? this.#quickReads?.historyOf(text) : undefined;
    if (!history) return this.share(text, run, signal);

    const timed = (connection: Connection) => {
      const startMs = systemClock.now();
      const record = () => history.record(systemClock.now() - startMs);
      const result = run(connection);
      result.then(record, record);
      return result;
    };
    const { expectedMs } = history;
    const mayJoin = autoPipelining && expectedMs !== undefined;
    const slot = mayJoin ? this.#joinGroup(expectedMs) : undefined;
    if (slot !== undefined) return this.#runOn(slot, timed);
    return this.share(text, timed, undefined, history);
  }

  /** Takes a place in this turn's group, or starts a group if a connection is idle. */
  #joinGroup(expectedMs: number): Slot<Connection> | undefined {
    if (this.#closing !== undefined || this.#waiting.length > 0) return undefined;

    const { pipelining = PIPELINING } = this.#options;
    let group = this.#group;
    const hasRoom = group !== undefined && group.size < pipelining &&
      group.expectedMs + expectedMs <= QUICK_MS && !group.slot.connection.closed;
    if (!hasRoom) group = this.#startGroup();
    if (group === undefined) return undefined;

    group.size++;
    group.expectedMs += expectedMs;
    group.slot.users++;
    return group.slot;
  }

  /** Nothing joins a group that has been sent, so no read is put behind one that is late. */
  #startGroup(): Group<Connection> | undefined {
    // A connection that makes its settings in each transaction sends one query at a time.
    if (this.#idle.at(-1)?.connection.localSettings !== undefined) return undefined;
    // The group itself counts as a user until its turn ends.
    const slot = this.#takeIdle();
    if (slot === undefined) return undefined;

    const group = { slot, size: 0, expectedMs: 0 };
    slot.connection.hold();
    immediate(() => {
      if (this.#group === group) this.#group = undefined;
      slot.connection.sendHeld();
      this.#leave(slot);
    });
    return this.#group = group;
  }

  /** Runs something on a connection that others may use at the same time. */
  share<T>(
    text: string,
    run: (connection: Connection) => Promise<T>,
    signal?: AbortSignal,
    history?: ReadHistory,
  ): Promise<T> {
    const slot = this.#waiting.length === 0 ? this.#takeIdle() : undefined;
    if (slot !== undefined) return this.#runOn(slot, run);

    // Cancelling a statement may cost its connection.
    const mayShare = signal === undefined && this.#mayShare;
    return this.#wait(mayShare ? effectsOf(text) : undefined, signal, history)
      .then((other) => this.#runOn(other, run));
  }

  /** Decided when its turn comes, since a caller ahead of it may have had its functions looked up. */
  #shares({ effects }: Waiter<Connection>): boolean {
    if (!effects?.isPlain) return false;
    return effects.isShareable || this.#options.reset === "never" ||
      this.#functions.areHarmless(effects.calls) === true;
  }

  #runOn<T>(slot: Slot<Connection>, run: (connection: Connection) => Promise<T>): Promise<T> {
    const result = slot.connection.asLast(run(slot.connection));
    const done = () => {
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

  #wait(
    effects: Waiter<Connection>["effects"],
    signal: AbortSignal | undefined,
    history?: ReadHistory,
  ): Promise<Slot<Connection>> {
    return new Promise((resolve, reject) => {
      if (this.#closing !== undefined) return reject(closedError());
      const aborted = () => abortedError("The wait for a connection", signal?.reason);
      if (signal?.aborted) return reject(aborted());
      const { maxWaiting = 100_000, acquireTimeoutMs = 30_000 } = this.#options;
      const slot = this.#waiting.length === 0 ? this.#takeIdle() : undefined;
      if (slot !== undefined) return resolve(slot);
      if (this.#waiting.length >= maxWaiting) {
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
  async #check(slot: Slot<Connection>): Promise<void> {
    slot.users = 1;
    await slot.connection.ping();
    this.#leave(slot);
  }

  /** Gives a connection to the first who waits, and if those share, to more of them. */
  #give(slot: Slot<Connection>): void {
    slot.users = 0;
    const { pipelining = PIPELINING } = this.#options;
    const connections = Math.max(1, this.#slots.size);
    let share = Math.min(pipelining, Math.ceil(this.#waiting.length / connections));
    for (let waiter; (waiter = this.#waiting.peekFront()) !== undefined;) {
      const shares = this.#shares(waiter);
      if (slot.users > 0 && (!shares || share <= 0)) break;
      this.#waiting.popFront();
      slot.users++;
      share--;
      waiter.take(slot);
      // Behind a statement that may wait, a caller would miss the next connection that is free.
      const mayLead = this.#max === 1 || waiter.history?.expectedMs !== undefined;
      if (!shares || !mayLead) break;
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
