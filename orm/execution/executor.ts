import { systemClock } from "../../_internal/time.ts";
import {
  abortedError,
  checkDeadline,
  type DeadlineOptions,
  timeoutReason,
} from "../base/deadline.ts";
import type { Dialect, DriverValue } from "../dialect.ts";
import type { DriverResult } from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import type { CompiledQuery, Sql, StoredColumn } from "../sql.ts";
import type { TableInfo } from "../table.ts";
import { RIGHTS } from "./rights.ts";

/**
 * The event that a hook receives.
 *
 * @category Database
 */
export interface HookEvent {
  /** The kind of statement. */
  readonly operation: "select" | "insert" | "update" | "delete";
  /** The table's name. */
  readonly table: string;
  /**
   * In a `before` hook, the rows of an insert or the values of an update. The hook may change them.
   */
  readonly values: Record<string, unknown>[];
  /** In an `after` hook, the rows that were read or returned. */
  readonly rows: readonly unknown[];
  /** In an `after` hook, the number of rows that were changed or read. */
  readonly changes: number;
  /** The rows before an update, if a hook of the table asks for them. An upsert has none. */
  readonly oldRows?: readonly Record<string, unknown>[];
}

/**
 * A hook. It throws to refuse the operation.
 *
 * @category Database
 */
export type Hook = (event: HookEvent) => void | Promise<void>;

/**
 * The moments at which hooks run.
 *
 * @category Database
 */
export type HookMoment = "before" | "after";

/**
 * The part of a session that a query needs in order to run.
 *
 * @category Database
 */
export interface Executor {
  /** The database's SQL dialect. */
  readonly dialect: Dialect;
  /** Runs one statement; with `replica`, a read replica may serve it. */
  execute(
    query: CompiledQuery,
    wide: boolean,
    replica?: boolean,
    deadline?: DeadlineOptions,
  ): DriverResult | Promise<DriverResult>;
  /** Reads rows in batches. */
  stream(
    query: CompiledQuery,
    wide: boolean,
    options: {
      /** The most rows in a batch. */
      batchRows: number;
      /** Cancels the operation. @default {none} */
      signal?: AbortSignal;
      /** Aborts the stream after this many milliseconds. @default {the database's `timeoutMs`} */
      timeoutMs?: number;
      /** Whether a read replica may serve the query. @default {false} */
      replica?: boolean;
    },
  ): AsyncIterableIterator<DriverValue[][]>;
  /** Runs a function whose statements take effect atomically. */
  atomic<T>(run: (executor: Executor) => Promise<T>, deadline?: DeadlineOptions): Promise<T>;
  /**
   * Finds the columns that hold values in another program's format, which must be converted for
   * comparisons. Returns a promise only if it has to query the database.
   */
  findForeign?(
    columns: readonly StoredColumn[],
    deadline?: DeadlineOptions,
  ): StoredColumn[] | Promise<StoredColumn[]>;
  /** Refuses at once what a statement would be refused for, ahead of work that comes before it. */
  checkEarly?(): void;
  /** Makes a transaction wait for a call before it commits. Returns the promise for the caller. */
  watch?<T>(call: Promise<T>): Promise<T>;
  /** The hooks on a table, `undefined` where there are none. */
  hooks(
    moment: HookMoment,
    operation: HookEvent["operation"],
    table: TableInfo,
  ): readonly Hook[] | undefined;
}

/** A select that has run. */
export interface RowRead extends CompiledQuery {
  /** The expression of each cell. One that is not a column may be left out. */
  readonly fields: readonly (Sql | undefined)[];
  readonly where: Sql | undefined;
  /** Whether soft-deleted rows are known to be left out. */
  readonly hidesDeleted?: boolean;
  /** A copy of the values of the named placeholders. */
  readonly values: Readonly<Record<string, unknown>>;
  readonly rows: readonly DriverValue[][];
}

/** An update or an upsert that is about to run. */
export interface RowWrite {
  readonly info: TableInfo;
  /** Other tables that the condition reads. */
  readonly sources: readonly TableInfo[];
  readonly where: Sql;
  /** Whether the condition may also hold for rows that the write leaves alone. */
  readonly isSuperset?: boolean;
  /**
   * Present for an upsert. Sends it with `before` evaluated on each row that it is about to update,
   * and returns the cell `after` of each row that it has written. The guard calls it at most once.
   */
  readonly watch?: (executor: Executor, before: string, after: string) => Promise<DriverValue[]>;
  readonly set: Readonly<Record<string, unknown>>;
  /** The values of the named placeholders. */
  readonly values: Readonly<Record<string, unknown>>;
  readonly returning: readonly Sql[] | undefined;
}

/** A transaction's guard against lost updates, which `lost_updates.ts` describes. */
export interface UpdateGuard {
  noteRead(read: RowRead): void;
  /** Notes raw SQL or a stream. */
  noteSql(text: string): void;
  /** Whether a write to a table has to go through `write()`. */
  hasRead(info: TableInfo): boolean;
  /**
   * Checks a write, and then calls `run`, which must send its one statement at once. Returns
   * `undefined`, without that call, if the write needs no check.
   */
  write<T>(
    write: RowWrite,
    run: (executor: Executor) => T | Promise<T>,
    deadline?: DeadlineOptions,
  ): Promise<T> | undefined;
}

/** By executor. Only PostgreSQL's transactions without an `isolation` have one. */
export const GUARDS: WeakMap<Executor, UpdateGuard> = /* @__PURE__ */ new WeakMap();

/** Returns an executor whose statements share one deadline, which starts now. */
export function bounded(executor: Executor, options: DeadlineOptions | undefined): Executor {
  const { signal, timeoutMs } = checkDeadline("a query", options) ?? {};
  if (signal === undefined && timeoutMs === undefined) return executor;

  const startMs = systemClock.monotonic();
  const remaining = (): DeadlineOptions => {
    if (!timeoutMs) return { signal, timeoutMs };
    const leftMs = startMs + timeoutMs - systemClock.monotonic();
    if (leftMs <= 0) throw abortedError("The query", timeoutReason());
    return { signal, timeoutMs: leftMs };
  };

  const limited: Executor = {
    dialect: executor.dialect,
    execute: (query, wide, replica) => executor.execute(query, wide, replica, remaining()),
    stream: (query, wide, how) => executor.stream(query, wide, how),
    atomic: (run) => executor.atomic(run, remaining()),
    findForeign: (columns) => executor.findForeign?.(columns, remaining()) ?? [],
    hooks: (moment, operation, table) => executor.hooks(moment, operation, table),
  };
  const rights = RIGHTS.get(executor);
  if (rights !== undefined) RIGHTS.set(limited, rights);
  const guard = GUARDS.get(executor);
  if (guard !== undefined) {
    GUARDS.set(limited, { ...guard, write: (write, run) => guard.write(write, run, remaining()) });
  }
  return limited;
}

/** Creates the event for a hook that runs before the statement. */
export function event(operation: HookEvent["operation"], info: TableInfo): HookEvent {
  return { operation, table: info.name, values: [], rows: [], changes: 0 };
}

/** The executor of a query that is only ever a part of something else. */
export const DETACHED: Executor = new Proxy({} as Executor, {
  get() {
    throw new DatabaseError("bad_query", "This query belongs to no database: use db.select()");
  },
});
