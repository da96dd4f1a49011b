import { resolve } from "../../_internal/disk/file_names.ts";
import { checkOptions, integer } from "../../_internal/options.ts";
import { IS_BUNDLED } from "../_bundled.ts";
import { abortError, Lane } from "../execution/lane.ts";
import { GUARDS_READ_ONLY, SQLITE_RULES } from "../_options.ts";
import type { WorkerAnswer, WorkerRequest } from "./_sqlite_worker.ts";
import type { DriverValue } from "../dialect.ts";
import type {
  Driver,
  DriverConnection,
  DriverQueryOptions,
  DriverResult,
  StreamQueryOptions,
} from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import { refuseOpenScript } from "./_open_script.ts";
import type { CompiledQuery } from "../sql.ts";
import { sqliteDialect } from "./sqlite_dialect.ts";
import { SqliteDriver, type SqliteOptions } from "./sqlite_driver.ts";

/** The most workers of one database. */
const MAX_WORKERS = 64;
const RULES = { ...SQLITE_RULES, workers: integer(1, MAX_WORKERS) };
const POLICY = { ...GUARDS_READ_ONLY, required: ["workers"] };
/** What only reads, and can so be left to a connection that may do nothing else. */
const READS = /^\s*(?:SELECT|VALUES|EXPLAIN)\b/i;

/** Statements after which the writer sees tables that the readers do not. */
const PRIVATE_TABLES =
  /\b(?:ATTACH|CREATE\s+(?:TEMP|TEMPORARY|[A-Z\s]{1,40}"?temp"?\s*(?=\.)))(?!\w)/i;
/** Functions that report on the connection that calls them. */
const OF_WRITER = /\b(?:last_insert_rowid|(?:total_)?changes)\s*\(/i;

type Result = NonNullable<WorkerAnswer["result"]> | null;

/** One worker and its pending requests. */
class Client {
  readonly #worker: Worker;
  readonly #waiting = new Map<
    number,
    { resolve: (result: Result) => void; reject: (error: unknown) => void }
  >();
  #id = 0;
  #lost = false;
  /** Whether it may have temporary tables or attached databases. */
  hasPrivateTables = false;
  #answers = 0;
  #streams = 0;
  /** How many requests the writer had answered at the last {@linkcode catchUp}. */
  #writerAnswers = 0;

  constructor() {
    this.#worker = new Worker(new URL("./_sqlite_worker.ts", import.meta.url), {
      type: "module",
    });
    this.#worker.onmessage = ({ data }: MessageEvent<WorkerAnswer>) => {
      const waiting = this.#waiting.get(data.id);
      this.#waiting.delete(data.id);
      this.#answers++;
      if (data.error === undefined) return waiting?.resolve(data.result ?? null);
      const { code, message, details } = data.error;
      waiting?.reject(new DatabaseError(code, message, details));
    };
    this.#worker.onerror = (event) => {
      event.preventDefault();
      this.#lose(event.message);
    };
  }

  #lose(why: string): void {
    this.#lost = true;
    const error = new DatabaseError("connection", `The database's worker is gone: ${why}`);
    for (const { reject } of this.#waiting.values()) reject(error);
    this.#waiting.clear();
  }

  /** How many requests are open. */
  get load(): number {
    return this.#waiting.size;
  }

  /** Lets a reader see what has been committed: an open stream holds it at an older snapshot. */
  catchUp(writer: Client): void {
    const isBehind = this.#streams > 0 && this.#writerAnswers !== writer.#answers;
    this.#writerAnswers = writer.#answers;
    // A script detaches the streams. If the worker is gone, the next request reports it.
    if (isBehind) this.call({ op: "script", text: "" }).catch(() => {});
  }

  call(request: WorkerRequest): Promise<Result> {
    if (this.#lost) {
      return Promise.reject(new DatabaseError("connection", "The database's worker is gone"));
    }
    if ("text" in request && PRIVATE_TABLES.test(request.text)) this.hasPrivateTables = true;
    const id = ++this.#id;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
      this.#worker.postMessage({ ...request, id });
    });
  }

  async *stream(
    query: CompiledQuery,
    options: StreamQueryOptions,
  ): AsyncIterableIterator<DriverValue[][]> {
    const { text, parameters } = query;
    const { wide, batchRows, signal } = options;
    if (signal?.aborted) throw abortError(signal);
    const stream = await this.call({ op: "stream", text, parameters, wide, batchRows }) as number;
    let ended = false;
    this.#streams++;
    try {
      for (;;) {
        if (signal?.aborted) throw abortError(signal);
        const batch = await this.call({ op: "next", stream }) as DriverResult | null;
        if (batch === null) {
          ended = true;
          return;
        }
        options.onColumns?.(batch.columns);
        yield batch.rows;
      }
    } finally {
      this.#streams--;
      if (!ended && !this.#lost) await this.call({ op: "return", stream });
    }
  }

  end(): void {
    this.#worker.terminate();
    this.#lose("the database was closed");
  }
}

/**
 * SQLite in worker threads, so that a statement does not block the event loop. The first worker
 * writes: transactions and everything that is not a plain SELECT go to it, in the order of the calls.
 * The others only read; a SELECT outside of a transaction goes to the one that has least to do, and
 * sees what was committed before. Statements whose answers are not awaited one by one are therefore
 * ordered among writers only. A statement in progress cannot be interrupted, not even by ending its
 * worker.
 *
 * Once there are temporary tables or attached databases, the first worker reads as well.
 * If workers cannot be started, as in a bundle, one connection in this thread does all the work.
 *
 * @example
 * ```ts
 * import { Database, sql, SqliteWorkerDriver } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const folder = await Deno.makeTempDir();
 * const db = new Database(new SqliteWorkerDriver(`${folder}/app.db`, { workers: 1 }));
 * assertEquals(await db.query(sql`SELECT 1 + 1 AS sum`), [{ sum: 2 }]);
 *
 * await db.close();
 * await Deno.remove(folder, { recursive: true });
 * ```
 *
 * @category Drivers
 */
export class SqliteWorkerDriver implements Driver {
  /** {@linkcode sqliteDialect}. */
  readonly dialect: typeof sqliteDialect = sqliteDialect;
  readonly #path: string;
  readonly #options: SqliteOptions;
  readonly #count: number;
  readonly #lane: Lane;
  readonly #clients: Client[] = [];
  #started: Promise<SqliteDriver | undefined> | undefined;
  #closed = false;

  /**
   * Starts nothing yet: the workers start at the first statement.
   *
   * @throws {DatabaseError} With code `bad_query` if `workers` is not an integer from 1 to 64.
   */
  constructor(path: string, options: SqliteOptions & { workers: number }) {
    const { workers, ...rest } = checkOptions("SqliteWorkerDriver", options, RULES, POLICY);
    if (rest.functions !== undefined) {
      throw new DatabaseError(
        "bad_query",
        "Cannot pass functions to workers: use one or the other",
      );
    }
    // The workers open it later, when the current folder may be another.
    this.#path = path === ":memory:" || path.startsWith("file:") ? path : resolve(path);
    this.#options = rest;
    this.#lane = new Lane(rest.waitTimeoutMs);
    // Each connection to :memory: would have a database of its own.
    this.#count = path === ":memory:" ? 1 : workers;
  }

  /** Starts the workers; gives a driver of this thread where that fails. */
  #start(): Promise<SqliteDriver | undefined> {
    if (this.#closed) throw new DatabaseError("closed", "The database is closed");
    return this.#started ??= this.#startAll();
  }

  async #startAll(): Promise<SqliteDriver | undefined> {
    if (IS_BUNDLED) return new SqliteDriver(this.#path, this.#options);
    try {
      await this.#startOne(this.#options);
    } catch (error) {
      this.#endAll();
      // The database itself is at fault, and would be so here.
      if (error instanceof DatabaseError && !/worker is gone/.test(error.message)) throw error;
      return new SqliteDriver(this.#path, this.#options);
    }
    const readers = Array.from(
      { length: this.#count - 1 },
      () => this.#startOne({ ...this.#options, readOnly: true }),
    );
    await Promise.all(readers);
    return undefined;
  }

  async #startOne(options: SqliteOptions): Promise<void> {
    const client = new Client();
    this.#clients.push(client);
    await client.call({ op: "open", path: this.#path, options });
  }

  #endAll(): void {
    for (const client of this.#clients.splice(0)) client.end();
  }

  /** Refuses a script that leaves its transaction open. */
  checkScript(text: string): void {
    refuseOpenScript(text);
  }

  /** Waits for the writing worker's session. */
  async acquire(signal?: AbortSignal): Promise<DriverConnection> {
    const fallback = await this.#start();
    if (fallback !== undefined) return fallback.acquire(signal);
    await this.#lane.acquire(signal);
    if (this.#closed) {
      this.#lane.release();
      throw new DatabaseError("closed", "The database is closed");
    }
    const writer = this.#clients[0]!;
    let released = false;
    return {
      execute: (query, options) => execute(writer, query, options),
      script: async (text) => {
        await writer.call({ op: "script", text });
      },
      stream: (query, options) => writer.stream(query, options),
      release: () => {
        if (released) return;
        released = true;
        // It comes before whatever the next session sends. A worker that is gone has let go.
        writer.call({ op: "release" }).catch(() => {});
        this.#lane.release();
      },
    };
  }

  #reader(text: string): Client | undefined {
    // It must not wait for the writer, and only the values of one connection are comparable.
    if (text === "PRAGMA data_version") return this.#clients[1];
    if (this.#count === 1 || !READS.test(text)) return undefined;
    if (this.#clients[0]!.hasPrivateTables || OF_WRITER.test(text)) return undefined;
    let best = this.#clients[1]!;
    for (const client of this.#clients.slice(2)) if (client.load < best.load) best = client;
    return best;
  }

  /** Runs one statement on the worker that it belongs to. */
  async execute(query: CompiledQuery, options: DriverQueryOptions): Promise<DriverResult> {
    const fallback = await this.#start();
    if (fallback !== undefined) return await fallback.execute(query, options);
    const reader = this.#reader(query.text);
    reader?.catchUp(this.#clients[0]!);
    if (reader !== undefined) return await execute(reader, query, options);
    // Without a transaction the worker's own queue keeps the order.
    if (!this.#lane.held) return await execute(this.#clients[0]!, query, options);
    await this.#lane.acquire(options.signal);
    try {
      if (this.#closed) throw new DatabaseError("closed", "The database is closed");
      return await execute(this.#clients[0]!, query, options);
    } finally {
      this.#lane.release();
    }
  }

  /** Reads rows a batch at a time, on a reading worker where there is one. */
  async *stream(
    query: CompiledQuery,
    options: StreamQueryOptions,
  ): AsyncIterableIterator<DriverValue[][]> {
    const fallback = await this.#start();
    if (fallback !== undefined) return yield* fallback.stream(query, options);
    const reader = this.#reader(query.text);
    reader?.catchUp(this.#clients[0]!);
    if (reader !== undefined) return yield* reader.stream(query, options);
    const connection = await this.acquire(options.signal);
    const batches = connection.stream(query, options);
    // Only the start needs the session, and the loop may want it for its own statements.
    const first = await batches.next().finally(() => connection.release());
    if (first.done) return;
    try {
      yield first.value;
      yield* batches;
    } finally {
      await batches.return?.();
    }
  }

  /** Copies the database to a file, once no transaction is open. */
  async backup(path: string): Promise<void> {
    const fallback = await this.#start();
    if (fallback !== undefined) return await fallback.backup(path);
    const connection = await this.acquire();
    await this.#clients[0]!.call({ op: "backup", path }).finally(() => connection.release());
  }

  /** Waits for the transaction in progress, then closes the file and ends the workers. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    const fallback = await this.#started?.catch(() => undefined);
    if (fallback !== undefined) return await fallback.close();
    await this.#lane.acquireToClose();
    try {
      await Promise.all(this.#clients.map((client) => client.call({ op: "close" })));
    } finally {
      this.#endAll();
      this.#lane.release();
    }
  }
}

async function execute(
  client: Client,
  { text, parameters }: CompiledQuery,
  { wide }: DriverQueryOptions,
): Promise<DriverResult> {
  return await client.call({ op: "execute", text, parameters, wide }) as DriverResult;
}
