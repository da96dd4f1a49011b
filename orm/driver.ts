import type { Dialect, DriverValue } from "./dialect.ts";
import type { CompiledQuery } from "./sql.ts";

/**
 * The result of a statement.
 *
 * @category Drivers
 */
export interface DriverResult {
  /** The columns' names, in order; two may be the same. */
  readonly columns: readonly string[];
  /** The rows, each an array in the order of the columns. */
  readonly rows: DriverValue[][];
  /** How many rows were inserted, updated or deleted. */
  readonly changes: number;
}

/**
 * Options of one statement.
 *
 * @category Drivers
 */
export interface DriverQueryOptions {
  /**
   * Whether integers are read as `bigint`, which is slower. Otherwise those beyond 2^53 are
   * refused.
   */
  wide: boolean;
  /** Whether a read replica may serve it; `false` by default. */
  replica?: boolean;
  /**
   * Ends the wait for a session, and cancels the statement where the database can.
   *
   * @default {none}
   */
  signal?: AbortSignal | undefined;
}

/**
 * Options of a statement whose rows are read in batches.
 *
 * @category Drivers
 */
export interface StreamQueryOptions extends DriverQueryOptions {
  /** The most rows in a batch. */
  batchRows: number;
  /** Ends the reading. @default {none} */
  signal?: AbortSignal;
  /** Gets the names of the columns before the first batch. @default {none} */
  onColumns?: (names: readonly string[]) => void;
}

/**
 * One session with a database, used by one caller at a time until it is released.
 *
 * @category Drivers
 */
export interface DriverConnection {
  /**
   * Runs one statement. A driver that works in this thread answers at once, without a promise.
   *
   * @throws {DatabaseError} Whatever the database reports.
   */
  execute(query: CompiledQuery, options: DriverQueryOptions): DriverResult | Promise<DriverResult>;
  /** Runs several statements that have no parameters. With `isLast`, the release follows. */
  script(text: string, signal?: AbortSignal, isLast?: boolean): void | Promise<void>;
  /** Like {@linkcode Driver.stream}, in this session and so within its transaction. */
  stream(query: CompiledQuery, options: StreamQueryOptions): AsyncIterableIterator<DriverValue[][]>;
  /** Starts `COPY … FROM STDIN`, where the database has it. */
  copyIn?(text: string): { writable: WritableStream<string>; rowCount: Promise<number> };
  /** Whether a pooler may hand the server's session to others between two transactions. */
  readonly isShared?: boolean;
  /** The process ID that the server gave at login. A pooler makes one up. */
  readonly processId?: number;
  /**
   * Opens another session with the same server, outside the pool's limit and without prepared
   * statements. Its `release()` closes it.
   */
  openAnother?(): Promise<DriverConnection>;
  /** Gives a PostgreSQL setting a value until the release, in place of any that `SET` has made. */
  restoreSetting?(name: string, value: string): Promise<void>;
  /** Until the release, prepares no statements, and ignores the driver's default timeout. */
  useForMaintenance?(): void;
  /** Gives the session back, and rolls back a transaction that is still open. */
  release(): void;
}

/**
 * The role and the settings with which a driver runs statements.
 *
 * @category Drivers
 */
export interface Actor {
  /** The role; `undefined` for the login's own. */
  readonly role: string | undefined;
  /** The values of settings, by their names in lower case. */
  readonly settings: ReadonlyMap<string, string>;
  /** Whether the role may be exempt from policies; `false` by default. */
  readonly bypassPolicies?: boolean;
  /** The roles that were found to obey the policies. All actors of a database share the map. */
  readonly checkedRoles: Map<string, {
    /** The monotonic time at which the role is checked again. */
    readonly untilMs: number;
    /** A number that goes up when this process changes a schema, as it was at the check. */
    readonly schemaVersion: number;
  }>;
}

/**
 * How a kind of database is reached.
 *
 * @category Drivers
 */
export interface Driver {
  /** The database's SQL dialect. */
  readonly dialect: Dialect;
  /** Waits for a session of its own, first come first served. */
  acquire(signal?: AbortSignal): Promise<DriverConnection>;
  /** Runs one statement on any free session, at once if one is free. */
  execute(query: CompiledQuery, options: DriverQueryOptions): DriverResult | Promise<DriverResult>;
  /**
   * Reads a query's rows a batch at a time. Ending the iteration early frees what it holds; other
   * statements may run between two batches.
   */
  stream(query: CompiledQuery, options: StreamQueryOptions): AsyncIterableIterator<DriverValue[][]>;
  /** Returns a driver on the same sessions whose statements run as an actor, where it has roles. */
  actAs?(actor: Actor): Driver;
  /** Throws if a script relies on a session that outlasts it. */
  checkScript?(text: string): void;
  /** Writes a consistent copy of the database to a file, where the driver can. */
  backup?(path: string): Promise<void>;
  /** Waits until all sessions are released, then closes. A second call does nothing. */
  close(): Promise<void>;
}
