import type { DatabaseSync, StatementSync } from "node:sqlite";
import { messageOf } from "../../_internal/message_of.ts";
import { checkOptions } from "../../_internal/options.ts";
import { abortError, Lane } from "../execution/lane.ts";
import { GUARDS_READ_ONLY, SQLITE_RULES } from "../_options.ts";
import { statementsIn } from "../sql_text/statements.ts";
import { keepStatements } from "../statements/statement_shapes.ts";
import type { DriverValue } from "../dialect.ts";
import { nodeSqlite } from "./node_sqlite.ts";
import { createPrivately, watchFile } from "../base/sqlite_files.ts";
import { RowCursor } from "./_row_cursor.ts";
import { addFunctions } from "./sqlite_functions.ts";
import { parametersOf, prepareArrays, readRows, withoutLeadingBlanks } from "./sqlite_rows.ts";
import type {
  Driver,
  DriverConnection,
  DriverQueryOptions,
  DriverResult,
  StreamQueryOptions,
} from "../driver.ts";
import { translate } from "./sqlite_errors.ts";
import { DatabaseError } from "../errors.ts";
import { refuseOpenScript } from "./_open_script.ts";
import type { CompiledQuery } from "../sql.ts";
import { sqliteDialect } from "./sqlite_dialect.ts";
import { wholeText } from "./_whole_text.ts";

/** How many compiled statements are kept. */
const MAX_STATEMENTS = 256;

/**
 * Options of a SQLite database.
 *
 * @category Drivers
 */
export interface SqliteOptions {
  /** Refuses writes; the file must exist. `false` by default. */
  readOnly?: boolean;
  /** Whether a file that does not exist is made; `true` by default. */
  create?: boolean;
  /** How long to wait for another process' lock, in milliseconds; 5,000 by default. */
  busyTimeoutMs?: number;
  /**
   * How long a caller waits for one transaction of this database to end before it fails with code
   * `busy`, in milliseconds; 10,000 by default, and 0 for no limit.
   */
  waitTimeoutMs?: number;
  /** Whether foreign keys are enforced; `true` by default. */
  foreignKeys?: boolean;
  /** SQL functions by their names. They cannot be passed to `workers`. @default {none} */
  functions?: Readonly<
    Record<string, (...values: never[]) => string | number | bigint | Uint8Array | null>
  >;
}

interface Prepared {
  readonly statement: StatementSync;
  readonly columns: readonly string[];
  /** The schema's version for which the columns are right, where they depend on it. */
  readonly schemaVersion: number | undefined;
  readonly mayWrite: boolean;
}

type Rows = DriverValue[][];

/**
 * SQLite through `node:sqlite`: one connection, in this thread. A statement blocks the event loop
 * while it runs; a query in progress cannot be interrupted. Files are opened in WAL mode.
 *
 * @example
 * ```ts
 * import { Database, sql, SqliteDriver } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * await using db = new Database(new SqliteDriver(":memory:"));
 * assertEquals(await db.query(sql`SELECT 1 + 1 AS sum`), [{ sum: 2 }]);
 * ```
 *
 * @category Drivers
 */
export class SqliteDriver implements Driver {
  /** {@linkcode sqliteDialect}. */
  readonly dialect: typeof sqliteDialect = sqliteDialect;
  readonly #database: DatabaseSync;
  readonly #lane: Lane;
  readonly #isFileGone: (() => boolean) | undefined;
  /** The streams whose statements are still running. */
  readonly #cursors = new Set<RowCursor>();
  /** The statements by their text, the oldest first; narrow and wide apart. */
  readonly #statements = new Map<string, Prepared>();
  readonly #wideStatements = new Map<string, Prepared>();
  /** The statements of the scripts that steer transactions. No schema concerns them. */
  readonly #steering = new Map<string, StatementSync[]>();
  /** Whether SQLite has ended the transaction of the session that is handed out. */
  #rolledBack = false;
  /** Whether the schema may have changed in the transaction that is open. */
  #isSchemaPending = false;
  /** Whether other files may be attached, whose schemas have versions of their own. */
  #mayHaveAttached = false;
  /** Whether `query_only` is due. It expires all statements, so it waits for one that may write. */
  #owesReadOnly = false;
  #versionStatement: StatementSync | undefined;
  #refreshStatement: StatementSync | undefined;
  #closed = false;

  /**
   * Opens a file, or a database in memory for `:memory:`.
   *
   * @throws {DatabaseError} With code `connection` if it cannot be opened.
   */
  constructor(path: string, options: SqliteOptions = {}) {
    options = checkOptions("SqliteDriver", options, SQLITE_RULES, GUARDS_READ_ONLY);
    const { readOnly = false, create = !readOnly, busyTimeoutMs = 5_000, foreignKeys = true } =
      options;
    this.#lane = new Lane(options.waitTimeoutMs);
    keepStatements(this.dialect);
    if (!create && path !== ":memory:") refuseMissing(path);
    const { DatabaseSync } = nodeSqlite();
    if (create && !readOnly) createPrivately(path);
    try {
      this.#database = new DatabaseSync(path, {
        readOnly,
        timeout: busyTimeoutMs,
        enableForeignKeyConstraints: foreignKeys,
      });
      addFunctions(this.#database);
      for (const [name, call] of Object.entries(options.functions ?? {})) {
        this.#database.function(name, { varargs: true }, call as () => null);
      }
      if (!readOnly && path !== ":memory:") {
        this.#useWal(busyTimeoutMs);
        const main = this.#database.prepare("PRAGMA database_list").get() as { file: string };
        this.#isFileGone = watchFile(main.file);
      }
    } catch (error) {
      throw new DatabaseError("connection", `Cannot open ${path}: ${messageOf(error)}`, {
        cause: error,
        sqlState: translate(error, "").sqlState,
      });
    }
  }

  /**
   * Switches to a write-ahead log, which stays with the file. Somebody who reads the file just now
   * would hold that up: then it stays as it is.
   */
  #useWal(busyTimeoutMs: number): void {
    const { journal_mode: mode } = this.#database.prepare("PRAGMA journal_mode").get() as {
      journal_mode: string;
    };
    if (mode === "wal") return;
    this.#database.exec("PRAGMA busy_timeout = 0");
    try {
      this.#database.exec("PRAGMA journal_mode = WAL");
    } catch (error) {
      if (translate(error, "").code !== "busy") throw error;
    } finally {
      this.#database.exec(`PRAGMA busy_timeout = ${busyTimeoutMs}`);
    }
  }

  /** Waits for a session of its own. */
  async acquire(signal?: AbortSignal): Promise<DriverConnection> {
    this.#checkOpen();
    await this.#lane.acquire(signal);
    if (this.#closed) {
      this.#lane.release();
      this.#checkOpen();
    }
    let released = false;
    return {
      execute: (query, options) => this.#within(query.text, () => this.#run(query, options)),
      script: (text) => this.#within(text, () => this.#script(text)),
      stream: (query, options) => this.#stream(query, options, false),
      release: () => {
        if (released) return;
        released = true;
        this.#settle();
        this.#lane.release();
      },
    };
  }

  /**
   * Runs something for the session that is handed out. Some errors end the whole transaction (a full
   * disk, `OR ROLLBACK`): what its owner does next must not stay as single statements.
   */
  #within<T>(text: string, run: () => T): T {
    if (this.#rolledBack && !ENDS.test(text)) {
      throw new DatabaseError(
        "other",
        "The transaction is over: SQLite rolled it back when one of its statements failed",
        { query: text },
      );
    }
    const before = this.#database.isTransaction;
    try {
      const result = run();
      this.#rolledBack = false;
      return result;
    } catch (error) {
      if (before && !this.#database.isTransaction && !ENDS.test(text)) this.#rolledBack = true;
      throw error;
    }
  }

  /** Rolls back what a session leaves open: the next one's writes would never be committed. */
  #settle(): void {
    this.#rolledBack = false;
    if (this.#closed || !this.#database.isTransaction) return;
    this.#detachCursors();
    this.#database.exec("ROLLBACK");
  }

  /** Refuses a script that leaves its transaction open. */
  checkScript(text: string): void {
    refuseOpenScript(text);
  }

  /** Runs one statement, at once where no transaction is in progress. */
  execute(query: CompiledQuery, options: DriverQueryOptions): DriverResult | Promise<DriverResult> {
    this.#checkOpen();
    if (!this.#lane.held) return this.#run(query, options);
    return this.#executeLater(query, options);
  }

  async #executeLater(query: CompiledQuery, options: DriverQueryOptions): Promise<DriverResult> {
    await this.#lane.acquire(options.signal);
    try {
      this.#checkOpen();
      return this.#run(query, options);
    } finally {
      this.#lane.release();
    }
  }

  /** Reads rows a batch at a time, as they were when the first batch was read. */
  stream(
    query: CompiledQuery,
    options: StreamQueryOptions,
  ): AsyncIterableIterator<DriverValue[][]> {
    return this.#stream(query, options, true);
  }

  async *#stream(
    query: CompiledQuery,
    options: StreamQueryOptions,
    shared: boolean,
  ): AsyncIterableIterator<DriverValue[][]> {
    this.#checkOpen();
    const { signal, batchRows } = options;
    const cursor = new RowCursor(readRows(this.#database, query, options));
    const read = (needsSchema = false) => {
      if (signal?.aborted) throw abortError(signal);
      this.#checkOpen();
      try {
        if (needsSchema) this.#refresh();
        return cursor.read(batchRows);
      } catch (error) {
        throw translate(error, query.text);
      }
    };
    try {
      let batch: Rows;
      // Only the start waits for a transaction: one that begins later detaches the cursor.
      if (shared) await this.#lane.acquire(signal);
      try {
        if (mayWrite(query.text)) this.#beforeWrite(query.text);
        batch = read(ALL_COLUMNS.test(query.text));
        this.#cursors.add(cursor);
      } finally {
        if (shared) this.#lane.release();
      }
      for (; batch.length > 0; batch = read()) yield batch;
    } finally {
      this.#cursors.delete(cursor);
      cursor.close();
    }
  }

  /** SQLite goes on writing to a file that has lost its name, where no restart finds the rows. */
  #checkFile(text: string): void {
    if (!this.#isFileGone?.() || UNDOES.test(text)) return;
    throw new DatabaseError(
      "other",
      "Cannot write: the database's file was deleted, moved or replaced while it was open. " +
        "Save its rows with backup(), and open it again",
      { query: text },
    );
  }

  #beforeWrite(text: string): void {
    this.#checkFile(text);
    this.#detachCursors();
    if (!this.#owesReadOnly) return;
    this.#database.exec(REFUSE_WRITES);
    this.#owesReadOnly = false;
  }

  /** Keeps what is written next out of the streams that are being read. */
  #detachCursors(): void {
    for (const cursor of this.#cursors) {
      this.#cursors.delete(cursor);
      cursor.detach();
    }
  }

  /** Copies the database to a file by SQLite's online backup, once no transaction is open. */
  async backup(path: string): Promise<void> {
    const connection = await this.acquire();
    try {
      createPrivately(path);
      await nodeSqlite().backup(this.#database, path);
    } catch (error) {
      throw translate(error, "");
    } finally {
      connection.release();
    }
  }

  /** Waits for the transaction in progress, then closes the file. */
  async close(): Promise<void> {
    if (this.#closed) return;
    await this.#lane.acquireToClose();
    if (!this.#closed) {
      for (const cursor of this.#cursors) cursor.close();
      this.#closed = true;
      this.#forget();
      this.#database.close();
    }
    this.#lane.release();
  }

  #forget(): void {
    this.#statements.clear();
    this.#wideStatements.clear();
  }

  #checkOpen(): void {
    if (this.#closed) throw new DatabaseError("closed", "The database is closed");
  }

  #script(text: string): void {
    try {
      if (!this.#steer(text)) this.#runScript(text);
    } catch (error) {
      throw translate(error, text);
    }
  }

  /** Runs a script that only steers a transaction, and so keeps the statements; `false` if it is not. */
  #steer(text: string): boolean {
    this.#detachCursors();
    if (text === sqliteDialect.allowWrites && this.#owesReadOnly) {
      this.#owesReadOnly = false;
      return true;
    }

    if (text === "COMMIT" && !this.#owesReadOnly) this.#checkFile(text);
    const isReadOnly = text === BEGIN_READ_ONLY;
    const statements = this.#steeringOf(isReadOnly ? "BEGIN" : text);
    if (statements === undefined) return false;
    this.#owesReadOnly ||= isReadOnly;
    this.#isSchemaPending &&= this.#database.isTransaction;
    for (const statement of statements) statement.all();
    return true;
  }

  #steeringOf(text: string): StatementSync[] | undefined {
    let statements = this.#steering.get(text);
    if (statements === undefined && STEERS.test(text)) {
      if (this.#steering.size >= MAX_STATEMENTS) this.#steering.clear();
      statements = text.split("; ").filter(Boolean).map((part) => this.#database.prepare(part));
      this.#steering.set(text, statements);
    }
    return statements;
  }

  #runScript(text: string): void {
    this.#beforeWrite(text);
    this.#noteSchemaChange(text);
    this.#refresh();
    this.#database.exec(wholeText(text));
  }

  #noteSchemaChange(text: string): void {
    this.#forget();
    this.#isSchemaPending = true;
    this.#mayHaveAttached ||= /\bATTACH\b/i.test(text);
  }

  /** Whether the schema's version tells when the columns of `SELECT *` have changed. */
  #isVersionReliable(): boolean {
    // After a rollback, the next change of the schema gets the same version again.
    this.#isSchemaPending &&= this.#database.isTransaction;
    return !this.#isSchemaPending && !this.#mayHaveAttached;
  }

  /**
   * Has SQLite look at the schema anew, which others may have changed: it does so when a statement
   * runs, not when one is compiled.
   */
  #refresh(): void {
    this.#refreshStatement ??= this.#database.prepare("SELECT 1 FROM sqlite_master LIMIT 1");
    this.#refreshStatement.get();
    if (!this.#mayHaveAttached) return;

    for (const { name } of this.#database.prepare("PRAGMA database_list").all()) {
      const schema = `"${String(name).replaceAll('"', '""')}"`;
      this.#database.prepare(`SELECT 1 FROM ${schema}.sqlite_master LIMIT 1`).get();
    }
  }

  /** Goes up with each change of the schema, by whomever. */
  #schemaVersion(): number {
    this.#versionStatement ??= this.#database.prepare("PRAGMA schema_version");
    return (this.#versionStatement.get() as { schema_version: number }).schema_version;
  }

  #prepare(text: string, wide: boolean): Prepared {
    try {
      const isOpen = ALL_COLUMNS.test(text);
      if (isOpen || changesSchema(text)) this.#refresh();
      const statement = prepareArrays(this.#database, text, wide);
      const compiled = statement.sourceSQL;
      if (statementsIn(text.slice(compiled.length), "sqlite").length > 0) {
        throw new DatabaseError(
          "bad_query",
          "Cannot run several statements as one: use script(), which takes no parameters",
          { query: text },
        );
      }
      const columns = statement.columns().map((column) => column.name);
      // After the write, Node.js 26 throws if the last inserted key does not fit into a number.
      if (columns.length === 0) statement.setReadBigInts(true);
      const schemaVersion = columns.length > 0 && isOpen ? this.#schemaVersion() : undefined;
      return { statement, columns, schemaVersion, mayWrite: mayWrite(text) };
    } catch (error) {
      throw translate(error, text);
    }
  }

  #run(query: CompiledQuery, options: DriverQueryOptions): DriverResult {
    const cache = options.wide ? this.#wideStatements : this.#statements;
    const { text } = query;
    let prepared = cache.get(text);
    if (prepared?.mayWrite ?? mayWrite(text)) this.#beforeWrite(text);
    if (
      prepared?.schemaVersion !== undefined && prepared.schemaVersion !== this.#schemaVersion()
    ) {
      prepared = undefined;
    }
    if (prepared === undefined) {
      prepared = this.#prepare(text, options.wide);
      if (cache.size >= MAX_STATEMENTS) {
        for (const oldest of cache.keys()) {
          cache.delete(oldest);
          break;
        }
      }
      if (changesSchema(text)) this.#noteSchemaChange(text);
      else if (prepared.schemaVersion === undefined || this.#isVersionReliable()) {
        cache.set(text, prepared);
      }
    }
    const bound = parametersOf(query);
    try {
      if (prepared.columns.length > 0) {
        const rows = prepared.statement.all(...bound) as unknown as Rows;
        return { columns: prepared.columns, rows, changes: rows.length };
      }
      const { changes } = prepared.statement.run(...bound);
      return { columns: [], rows: [], changes: Number(changes) };
    } catch (error) {
      cache.delete(text);
      throw translate(error, text);
    }
  }
}

const REFUSE_WRITES = "PRAGMA query_only = ON";
const BEGIN_READ_ONLY = `${REFUSE_WRITES}; BEGIN`;

/** The scripts of transactions and savepoints. The empty one only detaches streams. */
const STEERS =
  /^(?:(?:BEGIN(?: IMMEDIATE)?|COMMIT|ROLLBACK|(?:RELEASE |ROLLBACK TO )?SAVEPOINT "?\w+"?)(?:; |$))*$/;

/** Whether `SELECT *` may have other columns after a statement. */
function changesSchema(text: string): boolean {
  return /^(?:CREATE|ALTER|DROP|PRAGMA(?! data_version)|ATTACH|DETACH)\b/i
    .test(withoutLeadingBlanks(text));
}

/** Statements whose columns are those that the tables have at the time. */
const ALL_COLUMNS = /(?:^|[^(\s])\s*\*/;

/** Statements that end a transaction, or begin one after it has ended. */
const ENDS = /^\s*(?:PRAGMA query_only|ROLLBACK|COMMIT|END|BEGIN)\b/i;

/** Statements that clean up after a transaction. */
const UNDOES = /^\s*(?:PRAGMA query_only|ROLLBACK)\b/i;

/** Whether a statement may change what a query reads; true in case of doubt. */
function mayWrite(text: string): boolean {
  // Full-text search and `pragma_optimize` write from within a select.
  if (/optimize|pragma_query_only/i.test(text)) return true;
  if (/^\s*WITH\b/i.test(text)) return /\b(?:INSERT|UPDATE|DELETE|REPLACE)\b/i.test(text);
  return !/^\s*(?:SELECT|VALUES|EXPLAIN|PRAGMA (?:data|schema)_version$)/i.test(text);
}

function refuseMissing(path: string): void {
  try {
    if (Deno.statSync(path).isFile) return;
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }

  const cause = new Deno.errors.NotFound(path);
  throw new DatabaseError("connection", `Cannot open ${path}: there is no such file`, { cause });
}
