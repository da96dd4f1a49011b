import { backoffMs } from "../_internal/backoff.ts";
import { checkOptions } from "../_internal/options.ts";
import { sleep } from "../_internal/time.ts";
import { type ActAsOptions, extendActor } from "./execution/actor.ts";
import {
  acquireWithin,
  checkDeadline,
  type DeadlineOptions,
  streamWithDeadline,
  withDeadline,
} from "./base/deadline.ts";
import { refuseWithin, runEnclosed, watchWithin } from "./base/enclosing.ts";
import type { KnownTables } from "./execution/lost_updates.ts";
import { allowCombining, beginsEarly, combiningOf } from "./execution/shortcuts.ts";
import { DATABASE_RULES, TRANSACTION_RULES } from "./_options.ts";
import { BAD_QUERY, GUARDS_TRANSACTION } from "./base/options.ts";
import type { DriverValue } from "./dialect.ts";
import type {
  Actor,
  Driver,
  DriverConnection,
  DriverResult,
  StreamQueryOptions,
} from "./driver.ts";
import { DatabaseError } from "./errors.ts";
import { type DatabaseOptions, Session, type TransactionOptions } from "./session.ts";
import type { CompiledQuery } from "./sql.ts";
import { refuseToReplace } from "./base/sqlite_files.ts";
import { Transaction } from "./transaction.ts";

const MAX_RETRIES = 100;
const RETRY_BACKOFF = { baseMs: 1, maxMs: 1_000 };

/**
 * A database.
 *
 * @example
 * ```ts
 * import { Database, memory, sql } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * await using db: Database = memory();
 * await db.script("CREATE TABLE notes (body TEXT); INSERT INTO notes VALUES ('hello')");
 * assertEquals(await db.query(sql`SELECT body FROM notes`), [{ body: "hello" }]);
 * ```
 *
 * @category Database
 */
export class Database extends Session implements AsyncDisposable {
  readonly #driver: Driver;
  readonly #timeoutMs: number | undefined;
  /** The database that was opened. It counts the transactions of its handles too. */
  readonly #root: Database;
  #knownTables: KnownTables | undefined;
  #actor: Actor | undefined;
  #transactions = 0;

  /**
   * Opens a session over a driver; programs call {@linkcode sqlite} or {@linkcode memory}. Only
   * {@linkcode actAs} passes `root`, whose options and hooks then apply, and `actor`.
   */
  constructor(driver: Driver, options: DatabaseOptions = {}, root?: Database, actor?: Actor) {
    const { hooks, options: checked } = root?.inherited() ??
      { hooks: new Map(), options: checkOptions("Database", options, DATABASE_RULES, BAD_QUERY) };
    super(driver.dialect, checked, hooks, actor);
    this.#actor = actor;
    this.#driver = driver;
    this.#timeoutMs = checked.timeoutMs;
    this.#root = root ?? this;
    allowCombining(
      this,
      Session.prototype.execute,
      () => this.send === Database.prototype.send ? combiningOf(this.#root.#driver) : "none",
    );
  }

  /**
   * Returns a handle whose queries and transactions run with a role and settings, such as a
   * tenant's under row-level security. It shares this database's connections, options and hooks,
   * and is cheap enough to make for each request. It needs no closing, and closing it does nothing.
   *
   * The role and the settings are sent in each statement's own round trip, and end with its
   * transaction, so they are safe behind a pooler in transaction mode. On a handle, `actAs()` keeps
   * the role and the settings that its options leave out.
   *
   * A statement of the handle fails with code `bad_query`, before it runs, if:
   *
   * - the role bypasses the policies of a table, and `bypassPolicies` is not given. That holds for
   *   a superuser, a role with `BYPASSRLS`, and an owner where row-level security is not forced;
   * - it contains a select of a handle with another role or other settings;
   * - it sets the handle's role or one of its settings, which the next statement would undo.
   *
   * @throws {DatabaseError} With code `bad_query` on SQLite, for a role or a setting that is
   * `undefined` or `null`, and for a setting that applies only as a transaction begins.
   *
   * @example
   * ```ts
   * import { open, sql } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = open("engine::memory:");
   * await db.script("CREATE ROLE app");
   *
   * const tenant = db.actAs({ role: "app", settings: { "app.tenant": "acme" } });
   * const rows = await tenant.query(sql`SELECT current_user, current_setting('app.tenant')`);
   * assertEquals(rows, [{ current_user: "app", current_setting: "acme" }]);
   * ```
   */
  actAs(options: ActAsOptions): Database {
    const driver = this.#root.#driver;
    if (driver.actAs === undefined) {
      throw new DatabaseError(
        "bad_query",
        "actAs() is for PostgreSQL and engine:, since SQLite has no roles or policies",
      );
    }

    this.#actor ??= { role: undefined, settings: new Map(), checkedRoles: new Map() };
    const actor = extendActor(this.#actor, options);
    return new Database(driver.actAs(actor), undefined, this.#root, actor);
  }

  #withDefault({ signal, timeoutMs = this.#timeoutMs }: DeadlineOptions = {}): DeadlineOptions {
    return { signal, timeoutMs };
  }

  /** Refuses what would leave the transaction that the caller is in. */
  protected override check(): void {
    if (this.#root.#transactions > 0) refuseWithin(this.#root);
  }

  /**
   * Leaves a refused call to the transaction that the caller is in. Returns the promise for the caller.
   *
   * @internal
   */
  override watch<T>(call: Promise<T>): Promise<T> {
    return this.#root.#transactions > 0 ? watchWithin(this.#root, call) : call;
  }

  /** Sends one statement. */
  protected override send(
    query: CompiledQuery,
    wide: boolean,
    replica = false,
    deadline?: DeadlineOptions,
  ): DriverResult | Promise<DriverResult> {
    if (!deadline && !this.#timeoutMs) return this.#driver.execute(query, { wide, replica });
    return withDeadline(
      this.#withDefault(deadline),
      (signal) => this.#driver.execute(query, { wide, replica, signal }),
    );
  }

  /** Reads rows in batches. */
  override stream(
    query: CompiledQuery,
    wide: boolean,
    options: Omit<StreamQueryOptions, "wide"> & DeadlineOptions,
  ): AsyncIterableIterator<DriverValue[][]> {
    this.checkStream(query);
    const batches = streamWithDeadline(
      { ...this.#withDefault(options), loneStatement: query.text },
      (signal) => this.#driver.stream(query, { wide, ...options, ...signal && { signal } }),
    );
    return this.tracedBatches(query, batches);
  }

  /**
   * Runs several statements, written by hand and without parameters.
   *
   * @throws {DatabaseError} With code `bad_query` if it would leave a transaction open, or on
   * PostgreSQL, hold an advisory lock or end with a `SET`.
   *
   * @example
   * ```ts
   * import { open, sql } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = open("sqlite::memory:");
   * await db.script("CREATE TABLE a (n INTEGER); INSERT INTO a VALUES (1);");
   * assertEquals(await db.query(sql`SELECT n FROM a`), [{ n: 1 }]);
   * ```
   */
  script(text: string, options?: DeadlineOptions): Promise<void> {
    return this.watch(this.#script(text, options));
  }

  async #script(text: string, options: DeadlineOptions | undefined): Promise<void> {
    this.check();
    if (typeof text === "string") this.#driver.checkScript?.(text);
    await withDeadline(this.#withDefault(checkDeadline("script()", options)), async (signal) => {
      const connection = await this.#driver.acquire(signal);
      this.forgetValues();
      try {
        await connection.script(text, signal, true);
      } finally {
        connection.release();
      }
    });
  }

  /**
   * Runs a function with exclusive use of a connection, for settings that cannot change inside a
   * transaction. The function must restore any setting that it changes.
   */
  async exclusive<T>(run: (connection: DriverConnection) => Promise<T>): Promise<T> {
    this.check();
    const connection = await this.#driver.acquire();
    connection.useForMaintenance?.();
    this.#root.#transactions++;
    this.forgetValues();
    try {
      return await runEnclosed(this.#root, () => run(connection));
    } finally {
      this.#root.#transactions--;
      connection.release();
    }
  }

  /**
   * Takes a driver's session, for settings and transactions that a program writes by hand. Until
   * you call its `release()`, the database cannot close, and on SQLite no other session is
   * available.
   */
  reserve(signal?: AbortSignal): Promise<DriverConnection> {
    this.check();
    return this.#driver.acquire(signal);
  }

  /**
   * Runs a function in a transaction, which commits when it returns and rolls back when it throws.
   * On PostgreSQL, it guards against lost updates as {@linkcode Session.transaction} describes.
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
   *   await tx.delete(users).all().run();
   *   throw new Error("Undo");
   * }).catch(() => {});
   * assertEquals(await db.select().from(users).count(), 2);
   * ```
   */
  override transaction<T>(
    run: (transaction: Transaction) => Promise<T>,
    options: TransactionOptions = {},
  ): Promise<T> {
    return this.watch(this.#transact(run, options, this.inherited().options));
  }

  /**
   * Runs the statements of one call. Like a single statement, they ignore the transactions' defaults.
   *
   * @internal
   */
  override atomic<T>(
    run: (transaction: Transaction) => Promise<T>,
    deadline?: DeadlineOptions,
  ): Promise<T> {
    const { isolation, retries } = this.inherited().options;
    if (isolation === undefined && retries === undefined) return this.transaction(run, deadline);
    return this.watch(this.#transact(run, deadline ?? {}, {}));
  }

  async #transact<T>(
    run: (transaction: Transaction) => Promise<T>,
    options: TransactionOptions,
    defaults: DatabaseOptions,
  ): Promise<T> {
    this.check();
    options = checkOptions("transaction()", options, TRANSACTION_RULES, GUARDS_TRANSACTION);
    const { isolation = defaults.isolation, retries = defaults.retries } = options;
    options = { ...options, ...isolation && { isolation }, ...retries && { retries } };

    const afterCommit: (() => unknown)[] = [];
    const result = await withDeadline(
      this.#withDefault(options),
      (signal) => {
        const timed = signal === undefined ? options : { ...options, signal };
        return options.retries
          ? this.#retry(run, timed, afterCommit)
          : this.#attempt(run, timed, afterCommit);
      },
    );

    for (const callback of afterCommit) {
      try {
        await callback();
      } catch (error) {
        // A rejection would tell the caller that nothing was committed.
        console.error("A callback of afterCommit() failed:", error);
      }
    }
    return result;
  }

  async #retry<T>(
    run: (transaction: Transaction) => Promise<T>,
    options: TransactionOptions,
    afterCommit: (() => unknown)[],
  ): Promise<T> {
    const retries = Math.min(options.retries ?? 0, MAX_RETRIES);
    for (let attempt = 0;; attempt++) {
      try {
        return await this.#attempt(run, options, afterCommit);
      } catch (error) {
        const again = error instanceof DatabaseError &&
          (error.code === "serialization" || error.code === "busy");
        if (!again || attempt >= retries) throw error;
        afterCommit.length = 0;
        options = { ...options, acquireSignal: undefined };
        await sleep(backoffMs(attempt, RETRY_BACKOFF), { signal: options.signal });
      }
    }
  }

  async #attempt<T>(
    run: (transaction: Transaction) => Promise<T>,
    options: TransactionOptions,
    afterCommit: (() => unknown)[],
  ): Promise<T> {
    const { signal } = options;
    const connection = await acquireWithin(options, (either) => this.#driver.acquire(either));
    this.#root.#transactions++;
    try {
      const begin = this.dialect.begin(options);
      const inner = new Transaction(
        connection,
        this.inherited(),
        this.dialect,
        0,
        signal,
        afterCommit,
      );
      const { isolation, readOnly } = options;
      if (this.dialect.name === "postgres" && !isolation && !readOnly) {
        inner.guardUpdates(this.#root.#knownTables ??= new WeakMap());
      }

      const runInner = () => inner.runWithin(this.#root, run, "COMMIT", "ROLLBACK");
      if (beginsEarly(connection)) return await connection.transact(begin, signal, runInner);

      await connection.script(begin, signal);
      return await runInner();
    } finally {
      this.#root.#transactions--;
      const { allowWrites } = this.dialect;
      try {
        if (options.readOnly && allowWrites !== undefined) await connection.script(allowWrites);
      } finally {
        connection.release();
      }
    }
  }

  /**
   * Writes a consistent copy of a SQLite database to a new file, which only its owner can read.
   *
   * @throws {DatabaseError} With code `bad_query` on PostgreSQL, and without `replace` if the file
   * exists and is not empty.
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
   * const folder = await Deno.makeTempDir();
   * await db.backup(`${folder}/copy.db`);
   * const copy = open(`sqlite:${folder}/copy.db`);
   * assertEquals(await copy.select().from(users).count(), 2);
   * await copy.close();
   * await Deno.remove(folder, { recursive: true });
   * ```
   */
  async backup(path: string, options: {
    /** Replaces a database that is there, such as an earlier backup. @default {false} */
    replace?: boolean;
  } = {}): Promise<void> {
    this.check();
    const { replace } = checkOptions("backup()", options, { replace: "boolean" }, BAD_QUERY);
    if (this.#driver.backup === undefined) {
      throw new DatabaseError("bad_query", "backup() is for SQLite: use pg_dump for PostgreSQL");
    }
    if (!replace) refuseToReplace(path);
    await this.#driver.backup(path);
  }

  /**
   * Waits for the transactions in progress, then closes the database.
   *
   * @example
   * ```ts
   * import { open } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const db = open("sqlite::memory:");
   * await db.close();
   * assertEquals(await db.ping().catch((error) => error.code), "closed");
   * ```
   */
  close(): Promise<void> {
    if (this.#root !== this) return Promise.resolve();
    if (this.#root.#transactions > 0) refuseWithin(this.#root);
    return this.#driver.close();
  }

  /** The same as {@linkcode close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
