import { type LogEntry as SharedLogEntry, logEntry } from "../_internal/log.ts";
import { checkOptions, truthy } from "../_internal/options.ts";
import { refuseMembers } from "../_internal/refuse_members.ts";
import { systemClock } from "../_internal/time.ts";
import { activeSpan } from "../_internal/trace/active_trace.ts";
import { refuseExtra } from "./_conditions.ts";
import type { Executor, Hook, HookEvent, HookMoment } from "./_executor.ts";
import type { SelectionFields } from "./_mapper.ts";
import { MISSING_IN_SESSION } from "./_missing_members.ts";
import { BAD_QUERY, withBatchRows } from "./_options.ts";
import { inStatementSpan, withStatementSpan } from "./_spans.ts";
import type { Dialect, DriverValue, StoredValueChecks } from "./dialect.ts";
import type { DriverResult, StreamQueryOptions } from "./driver.ts";
import { Delete } from "./delete.ts";
import { DatabaseError } from "./errors.ts";
import { Insert } from "./insert.ts";
import { rowsByName, type Scope, Select, type StreamOptions } from "./query.ts";
import { type CompiledQuery, Sql, sql, type StoredColumn } from "./sql.ts";
import { infoOf, nameOf, primaryKeyOf, TABLE, type TableBase, type TableInfo } from "./table.ts";
import type { Transaction } from "./transaction.ts";
import { Update } from "./update.ts";

/**
 * The log entry of one statement. Its message is `statement`, and its level is `error` if the
 * statement failed, `warn` if it was slow, and otherwise `debug`.
 */
export interface LogEntry extends SharedLogEntry {
  /** The statement. */
  readonly text: string;
  /** Its parameters. They may be secret. */
  readonly parameters: readonly DriverValue[];
  /** How long it took, in milliseconds. */
  readonly durationMs: number;
  /** Whether that is as long as `slowMs`, or longer. */
  readonly slow: boolean;
  /** Why it failed, if it did. */
  readonly error?: unknown;
}

/** Options of a database. */
export interface DatabaseOptions {
  /** Called after each statement. */
  log?: (entry: LogEntry) => void;
  /** From how many milliseconds on a statement counts as slow; 100 by default. */
  slowMs?: number;
  /**
   * Whether SQLite's columns are checked for values in other programs' formats before they are compared;
   * `true` by default. The check reads a column of times once in full.
   *
   * Commits of other connections are noticed within 1 ms, or 100 ms for columns of numbers. After
   * writes, a table of up to 100 rows is checked again in full, and a larger table only in its
   * appended rows. A foreign format in an existing row of a larger table is noticed at the next
   * full check, which waits 1,000 times as long as the last check took.
   */
  checkStoredValues?: boolean;
  /**
   * How long a caller waits for one savepoint, or on SQLite for one transaction, to end before it fails
   * with code `busy`, in milliseconds; 10,000 by default, and 0 for no limit.
   */
  waitTimeoutMs?: number;
}

/** Options of a transaction. */
export interface TransactionOptions {
  /**
   * The isolation level. SQLite's transactions are always serializable; the level is for servers.
   */
  isolation?: "read committed" | "repeatable read" | "serializable";
  /** Whether it only reads; `false` by default. */
  readOnly?: boolean;
  /**
   * How often to run it again when it fails with `serialization` or `busy`; 0 by default. The
   * function must then bear to run several times.
   */
  retries?: number;
  /** Ends the wait for a session. */
  signal?: AbortSignal;
}

const SQLITE = { "db.system.name": "sqlite" };

/**
 * The base class of databases and transactions.
 *
 * @see {@linkcode Database} for an example.
 */
export abstract class Session implements Executor {
  /** How the database spells things. */
  readonly dialect: Dialect;
  /** By moment, operation and table; shared by a database and its transactions. */
  readonly #hooks: Map<string, Hook[]>;
  readonly #options: DatabaseOptions;
  readonly #foreign: StoredValueChecks | undefined;
  /** The PostgreSQL driver makes the spans of its statements itself. */
  readonly #isSqlite: boolean;

  /** Programs call {@linkcode sqlite} or {@linkcode memory}. */
  constructor(
    dialect: Dialect,
    options: DatabaseOptions,
    hooks: Map<string, Hook[]>,
  ) {
    this.dialect = dialect;
    this.#options = options;
    this.#hooks = hooks;
    this.#isSqlite = dialect.name === "sqlite";
    this.#foreign = dialect.storedValueChecks?.(hooks);
  }

  /** The hooks and the options, for a session within this one. */
  protected inherited(): { hooks: Map<string, Hook[]>; options: DatabaseOptions } {
    return { hooks: this.#hooks, options: this.#options };
  }

  /** Forgets what was seen of the values in the tables: a statement written by hand changes anything. */
  protected forgetValues(): void {
    if (this.#foreign) this.#foreign.foreignWrites++;
  }

  /** Finds columns that hold what other programs wrote; a promise only where it has to look. */
  findForeign(columns: readonly StoredColumn[]): StoredColumn[] | Promise<StoredColumn[]> {
    if (!this.#foreign || this.#options.checkStoredValues === false) return [];
    this.check();
    const read = async (text: string) => (await this.send({ text, parameters: [] }, true)).rows[0];
    return this.#foreign.find(this.dialect, columns, read);
  }

  /** Sends one statement. */
  protected abstract send(
    query: CompiledQuery,
    wide: boolean,
    replica?: boolean,
  ): DriverResult | Promise<DriverResult>;

  /** Refuses what would leave the transaction that the caller is in, or come too late. */
  protected abstract check(): void;

  /** Reads rows in batches; programs call `stream()` on a query. */
  abstract stream(
    query: CompiledQuery,
    wide: boolean,
    options: Omit<StreamQueryOptions, "wide">,
  ): AsyncIterableIterator<DriverValue[][]>;

  /**
   * Runs a function whose statements happen all or not at all: it commits when the function
   * returns, and rolls back when it throws. Within a transaction it is a savepoint. On PostgreSQL a
   * statement that fails spoils its transaction, even if the function catches the error: what may
   * fail goes into a savepoint.
   *
   * @throws {DatabaseError} With code `bad_query` if the function uses this session rather than
   * the one it is given.
   */
  abstract transaction<T>(
    run: (transaction: Transaction) => Promise<T>,
    options?: TransactionOptions,
  ): Promise<T>;

  /** Runs one compiled statement; programs use the builders. */
  execute(
    query: CompiledQuery,
    wide: boolean,
    replica = false,
  ): DriverResult | Promise<DriverResult> {
    if (query instanceof Sql) {
      throw new DatabaseError("bad_query", "Cannot execute() sql`…`: call query() or run()");
    }
    this.check();
    if (!replica && this.#foreign) this.#foreign.ownWrites++;
    if (this.#isSqlite && activeSpan() !== undefined) return this.#traced(query, wide, replica);
    return this.#options.log === undefined
      ? this.send(query, wide, replica)
      : this.#logged(query, wide, replica);
  }

  #traced(query: CompiledQuery, wide: boolean, replica: boolean): Promise<DriverResult> {
    return inStatementSpan(SQLITE, query.text, () => this.#logged(query, wide, replica));
  }

  /** Refuses a stream that would leave the caller's transaction, or whose statement is not compiled. */
  protected checkStream(query: CompiledQuery): void {
    if (query instanceof Sql) {
      throw new DatabaseError("bad_query", "Cannot stream() sql`…`: call queryStream()");
    }
    this.check();
  }

  /** Gives the batches of a statement a span, unless the driver makes one. */
  protected tracedBatches(
    query: CompiledQuery,
    batches: AsyncIterableIterator<DriverValue[][]>,
  ): AsyncIterableIterator<DriverValue[][]> {
    if (!this.#isSqlite || activeSpan() === undefined) return batches;
    return withStatementSpan(SQLITE, query.text, batches);
  }

  async #logged(query: CompiledQuery, wide: boolean, replica: boolean): Promise<DriverResult> {
    const { log, slowMs = 100 } = this.#options;
    const startMs = systemClock.monotonic();
    const entry = (failure?: { error: unknown }): LogEntry => {
      const durationMs = systemClock.monotonic() - startMs;
      const slow = durationMs >= slowMs;
      const level = failure ? "error" : slow ? "warn" : "debug";
      return logEntry(level, "statement", { ...query, durationMs, slow, ...failure });
    };
    try {
      const result = await this.send(query, wide, replica);
      log?.(entry());
      return result;
    } catch (error) {
      log?.(entry({ error }));
      throw error;
    }
  }

  /** Runs statements that happen all or not at all; programs call {@linkcode transaction}. */
  atomic<T>(run: (executor: Executor) => Promise<T>): Promise<T> {
    return this.transaction(run);
  }

  /** The hooks on a table. */
  hooks(
    moment: HookMoment,
    operation: HookEvent["operation"],
    table: TableInfo,
  ): readonly Hook[] | undefined {
    if (this.#hooks.size === 0) return undefined;
    return this.#hooks.get(hookKey(moment, operation, table));
  }

  /** Adds a hook on a table; returns what removes it. Hooks run in the order of their adding. */
  hook(
    moment: HookMoment,
    operation: HookEvent["operation"],
    table: TableBase,
    run: Hook,
  ): () => void {
    if (!/^(?:before|after) (?:select|insert|update|delete)$/.test(`${moment} ${operation}`)) {
      throw new DatabaseError(
        "bad_query",
        "A hook runs before or after select, insert, update or delete",
      );
    }
    const key = hookKey(moment, operation, infoOf(table));
    this.#hooks.set(key, [...this.#hooks.get(key) ?? [], run]);
    return () => {
      const rest = (this.#hooks.get(key) ?? []).filter((other) => other !== run);
      if (rest.length > 0) this.#hooks.set(key, rest);
      else this.#hooks.delete(key);
    };
  }

  /** Starts a select of whole rows. */
  select(): Select<undefined, Scope, false>;
  /** Starts a select of fields. */
  select<const F extends SelectionFields>(fields: F): Select<F, Scope, false>;
  select(fields?: SelectionFields): Select<SelectionFields | undefined, Scope, false> {
    return new Select(this, { fields });
  }

  /** Starts a select that may use named queries, each written once. */
  with(...queries: TableBase[]): { select: Session["select"] } {
    const common = queries.map((query) => query[TABLE]);
    const select = (fields?: SelectionFields) => new Select(this, { fields, with: common });
    return { select: select as Session["select"] };
  }

  /** Starts an insert. */
  insert<T extends TableBase>(table: T): Insert<T, never> {
    return new Insert(this, infoOf(table));
  }

  /** Starts an update. */
  update<T extends TableBase>(table: T): Update<T, never> {
    refuseExtra("update", arguments, 1);
    return new Update(this, infoOf(table));
  }

  /** Starts a delete. */
  delete<T extends TableBase>(table: T): Delete<T, never> {
    refuseExtra("delete", arguments, 1);
    return new Delete(this, infoOf(table));
  }

  /** Runs a statement written by hand; returns its rows by the columns' names. */
  async query<Row = Record<string, unknown>>(statement: Sql): Promise<Row[]> {
    return rowsByName(await this.run(statement), this.dialect) as Row[];
  }

  /**
   * Like {@linkcode query}, but reads the rows in batches. Ending the loop early frees what the
   * statement holds.
   */
  async *queryStream<Row = Record<string, unknown>>(
    statement: Sql,
    options: StreamOptions = {},
  ): AsyncIterableIterator<Row> {
    let columns: readonly string[] | undefined;
    const batches = this.stream(this.#compileByHand(statement), true, {
      ...withBatchRows(options),
      onColumns: (names) => columns = names,
    });
    for await (const rows of batches) {
      if (columns === undefined) {
        throw new DatabaseError("bad_query", "The driver does not name the columns of a stream");
      }
      yield* rowsByName({ columns, rows, changes: 0 }, this.dialect) as Row[];
    }
  }

  /** Runs a statement written by hand; returns the columns' names, the rows and the changes. */
  async run(statement: Sql): Promise<DriverResult> {
    return await this.execute(this.#compileByHand(statement), true);
  }

  #compileByHand(statement: Sql): CompiledQuery {
    if (!(statement instanceof Sql)) {
      throw new DatabaseError(
        "bad_query",
        "A statement is made by sql`…`, or by raw() from trusted text",
      );
    }
    const query = statement.compile(this.dialect);
    if (!/^\s*SELECT\b/i.test(query.text)) this.forgetValues();
    return query;
  }

  /** Creates a table and its indexes from its model. */
  createTable(table: TableBase): Promise<void> {
    return this.createTables(table);
  }

  /** Creates tables that may point at each other, all or none. */
  async createTables(...tables: TableBase[]): Promise<void> {
    const statements = this.dialect.schema.create(tables);
    await this.transaction(async (inner) => {
      for (const text of statements) await inner.execute({ text, parameters: [] }, false);
    });
  }

  /** Removes a table or a view. */
  async dropTable(table: TableBase, options: { ifExists?: boolean } = {}): Promise<void> {
    const info = infoOf(table);
    const { ifExists } = checkOptions("dropTable()", options, { ifExists: truthy }, BAD_QUERY);
    const drop = `DROP ${info.view ? "VIEW" : "TABLE"} ${ifExists ? "IF EXISTS " : ""}`;
    await this.run(new Sql([drop, ...nameOf(info).chunks]));
  }

  /**
   * Makes a self-numbering key go on after the greatest that is there. On PostgreSQL the numbers know
   * nothing of rows that were inserted with a key of their own; on SQLite there is nothing to do.
   */
  async advanceIdentity(table: TableBase): Promise<void> {
    const info = table[TABLE];
    for (const { name, definition } of primaryKeyOf(info)) {
      const text = definition.kind === "integer" || definition.kind === "bigint"
        ? this.dialect.advanceIdentity(info.name, name, info.options.schema)
        : undefined;
      if (text !== undefined) await this.execute({ text, parameters: [] }, true);
    }
  }

  /** Whether there is a table of the model's name. */
  async hasTable(table: TableBase): Promise<boolean> {
    const { name, options: { schema } } = infoOf(table);
    const { hasTable, hasTableInSchema = hasTable } = this.dialect;
    const query = schema === undefined
      ? { text: hasTable, parameters: [name] }
      : { text: hasTableInSchema, parameters: [name, schema] };
    return (await this.execute(query, false)).rows.length > 0;
  }

  /** Asks the database for an answer, to see that it lives. */
  async ping(): Promise<void> {
    await this.run(sql`SELECT 1`);
  }
}

refuseMembers("db", Session.prototype, MISSING_IN_SESSION);

function hookKey(moment: HookMoment, operation: string, { name, options }: TableInfo): string {
  return `${moment} ${operation} ${options.schema ?? ""}.${name}`;
}
