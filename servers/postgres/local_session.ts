import { callSafely } from "../../_internal/call_safely.ts";
import { turn, turnIfDue } from "../../_internal/event_loop.ts";
import { logEntry } from "../../_internal/log.ts";
import { checkOptions, either } from "../../_internal/options.ts";
import { microtask } from "../../_internal/time.ts";
import type { EngineSession, QueryOptions, QueryResult, SessionOptions } from "./engine_session.ts";
import { Prepared } from "./executor/prepared.ts";
import { BATCH_ROWS, type QueryRun } from "./executor/query_run.ts";
import type { Result } from "./executor/result.ts";
import { fromJs, toJs } from "./external/js_values.ts";
import { POLICY } from "./options.ts";
import { baseType } from "./plan/expr.ts";
import type { Row } from "./plan/rows.ts";
import { Backend } from "./session/backend.ts";
import type { Database } from "./session/database.ts";
import { statementsOf } from "./session/statements.ts";
import { SqlError } from "./sql_error.ts";
import type { Task } from "./state/wait.ts";

interface Request {
  sql: string;
  params: readonly unknown[];
  options: QueryOptions | undefined;
}

const QUERY_RULES = {
  raw: "boolean",
  signal: "signal",
  copyData: either("string", "bytes"),
} as const;
const QUERY_POLICY = { ...POLICY, guards: ["raw"] };

function checked(caller: string, request: Request): Request {
  if (typeof request.sql !== "string" || !Array.isArray(request.params)) {
    throw new TypeError(`${caller} takes SQL text and an array of parameters`);
  }
  if (request.options) {
    request.options = checkOptions(caller, request.options, QUERY_RULES, QUERY_POLICY);
  }
  return request;
}

function* nextBatch(run: QueryRun): Task<Row[]> {
  const rows = yield* run.fetch(BATCH_ROWS);
  run.checkFailure();
  return rows;
}

/** A session that is called directly, without the wire protocol. */
export class LocalSession implements EngineSession {
  readonly backend: Backend;
  /** The last of the requests that are running or queued. */
  #last: Promise<unknown> | undefined;
  /** Whether a stream is open in a transaction of its own. */
  #isStreaming = false;

  constructor(database: Database, { onNotice, onNotification }: SessionOptions = {}) {
    const { cluster: { log }, config: { clock } } = database;
    const report = (error: unknown) =>
      log?.(logEntry("error", "a callback of a session has failed", { error }, clock));
    // The callbacks run outside the engine, where they may query it.
    const later = (callback: () => unknown) => microtask(() => callSafely(callback, report));
    this.backend = new Backend(database, {
      notice: (notice) => later(() => onNotice?.(notice)),
      notification: (_, channel, payload) => later(() => onNotification?.(channel, payload)),
    });
  }

  query<T>(
    sql: string,
    params: readonly unknown[] = [],
    options?: QueryOptions,
  ): Promise<QueryResult<T>> {
    try {
      const task = this.#query(checked("query()", { sql, params, options }));
      return this.#enqueue(task, options?.signal) as Promise<QueryResult<T>>;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async *stream<T>(
    sql: string,
    params: readonly unknown[] = [],
    options?: QueryOptions,
  ): AsyncGenerator<T, void> {
    const request = checked("stream()", { sql, params, options });
    const result = await this.#enqueue(this.#openStream(request), options?.signal);
    const { more } = result;
    try {
      yield* this.#convert(result, options?.raw).rows as T[];
      while (more && !more.isDone) {
        result.rows = await this.#enqueue(nextBatch(more), options?.signal, true);
        yield* this.#convert(result, options?.raw).rows as T[];
      }
    } finally {
      more?.close();
      if (!this.backend.scheduler.ended) await this.#enqueue(this.#closeStream(), undefined, true);
    }
  }

  close(): Promise<void> {
    this.backend.close(new SqlError("08003", "the session is closed"));
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Runs a task after the earlier ones; at once if there are none. */
  #enqueue<T>(task: Task<T>, signal: AbortSignal | undefined, continuesStream = false): Promise<T> {
    // A function that a query calls may itself query the session.
    const earlier = this.#last ?? (this.backend.isActive ? turn() : turnIfDue());
    const start = () => this.#start(task, signal, continuesStream);
    const outcome = earlier ? earlier.then(start) : start();
    if (!(outcome instanceof Promise)) return Promise.resolve(outcome);
    const release = () => this.#last === last && (this.#last = undefined);
    const last: Promise<unknown> = this.#last = outcome.then(release, release);
    return outcome;
  }

  #start<T>(
    task: Task<T>,
    signal: AbortSignal | undefined,
    continuesStream: boolean,
  ): T | Promise<T> {
    const { backend } = this;
    signal?.throwIfAborted();
    if (backend.isActive || (this.#isStreaming && !continuesStream)) {
      throw new SqlError("55006", "the session is busy with another query", {
        hint: "Use another session, or open a stream in a transaction block.",
      });
    }
    const outcome = backend.execute(task);
    if (!signal || !(outcome instanceof Promise)) return outcome;
    const cancel = () => backend.cancel();
    if (signal.aborted) cancel();
    signal.addEventListener("abort", cancel);
    return outcome.finally(() => signal.removeEventListener("abort", cancel));
  }

  *#query(request: Request): Task<QueryResult<unknown>> {
    const result = yield* this.#runAll(request, Infinity);
    const converted = this.#convert(result, request.options?.raw);
    yield* this.backend.finish();
    return converted;
  }

  *#openStream(request: Request): Task<Result> {
    const result = yield* this.#runAll(request, BATCH_ROWS);
    result.more?.checkFailure();
    // Changes are committed before their first row is seen.
    if (!result.more) yield* this.backend.finish();
    this.#isStreaming = this.backend.state === "idle";
    return result;
  }

  *#closeStream(): Task {
    this.#isStreaming = false;
    yield* this.backend.finish();
  }

  *#runAll(request: Request, maxRows: number): Task<Result> {
    const { backend } = this;
    backend.query = request.sql;
    const statements = yield* backend.retrying(() =>
      this.#prepare(request.sql, request.params.length > 0)
    );
    try {
      for (const statement of statements.slice(0, -1)) {
        yield* this.#run(statement, request, Infinity);
        yield* backend.nextStatement();
      }
      return yield* this.#run(statements.at(-1)!, request, maxRows);
    } finally {
      backend.inImplicitBlock = false;
    }
  }

  #prepare(sql: string, hasParams: boolean): Prepared[] {
    const { backend } = this;
    const parameters = { types: [], open: hasParams };
    const statements = statementsOf(backend, sql, parameters);
    if (statements.length > 1) {
      if (hasParams) {
        throw new SqlError("42601", "cannot insert multiple commands into a prepared statement");
      }
      backend.inImplicitBlock = true;
      return statements;
    }
    const prepared = statements[0] ?? new Prepared(backend, undefined, parameters);
    prepared.plan();
    return [prepared];
  }

  #run(
    prepared: Prepared,
    { params, options: { copyData } = {} }: Request,
    maxRows: number,
  ): Task<Result> {
    if (prepared.statement?.kind === "copyFrom" && copyData !== undefined) {
      return prepared.execute([copyData]);
    }
    const types = prepared.parameterTypes;
    if (types.length !== params.length) {
      throw new SqlError(
        "08P01",
        `the statement has ${types.length} parameters, but ${params.length} were given`,
      );
    }
    if (prepared.statement?.kind === "copyTo") {
      throw new SqlError("0A000", "COPY TO STDOUT outside the wire protocol is not supported");
    }
    return prepared.execute(types.map((type, i) => fromJs(this.backend, type, params[i])), maxRows);
  }

  #convert({ command, count, fields = [], rows }: Result, raw = false): QueryResult<unknown> {
    const { backend } = this;
    const toTexts = (row: Row) =>
      row.map((value, i) => value === null ? null : fields[i]!.type.format(value, backend));
    const needsBareObject = fields.some(({ name }) => name === "__proto__");
    const toObject = (row: Row) => {
      const object: Record<string, unknown> = needsBareObject ? Object.create(null) : {};
      fields.forEach(({ name, type }, i) => object[name] = toJs(backend, type, row[i]!));
      return object;
    };
    return {
      command,
      rowCount: count ?? rows.length,
      columns: fields.map(({ name, type }) => ({ name, typeOid: baseType(type).oid })),
      rows: rows.map<unknown>(raw ? toTexts : toObject),
    };
  }
}
