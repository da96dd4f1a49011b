import { turnIfDue } from "../../parser/event_loop.ts";
import { checkOptions } from "../_options.ts";
import type { EngineSession, QueryOptions, QueryResult, SessionOptions } from "./engine_session.ts";
import type { Row } from "./executor/runtime.ts";
import { fromJs, toJs } from "./js_values.ts";
import { baseType } from "./planner/expr.ts";
import { Backend } from "./session/backend.ts";
import type { Database } from "./session/database.ts";
import { Prepared, type Result } from "./session/prepared.ts";
import { SqlError } from "./sql_error.ts";
import { parseStatements } from "./syntax/statements.ts";

const MAX_CACHED_PLANS = 200;
const MAX_CACHED_LENGTH = 10_000;
/** Literals that are read from the clock when a statement is analyzed. */
const CLOCK_LITERAL = /\b(?:now|today|tomorrow|yesterday)\b(?!\()/i;

/** A session that is called directly, without the wire protocol. */
export class LocalSession implements EngineSession {
  readonly backend: Backend;
  readonly #plans = new Map<string, Prepared>();
  #last: Promise<unknown> | undefined;

  constructor(database: Database, { onNotice, onNotification }: SessionOptions = {}) {
    // The callbacks run outside the engine, where they may query it or throw.
    this.backend = new Backend(database, {
      notice: (notice) => queueMicrotask(() => onNotice?.(notice)),
      notification: (_, channel, payload) =>
        queueMicrotask(() => onNotification?.(channel, payload)),
    });
  }

  query<T>(
    sql: string,
    params: readonly unknown[] = [],
    options?: QueryOptions,
  ): Promise<QueryResult<T>> {
    const start = () => this.#query(sql, params, options) as Promise<QueryResult<T>>;
    return this.#last = this.#last?.then(start, start) ?? start();
  }

  close(): Promise<void> {
    this.backend.close(new SqlError("08003", "the session is closed"));
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #query(
    sql: string,
    params: readonly unknown[],
    options: QueryOptions | undefined,
  ): Promise<QueryResult<unknown>> {
    const { backend } = this;
    if (typeof sql !== "string" || !Array.isArray(params)) {
      throw new TypeError("query() takes SQL text and an array of parameters");
    }
    if (options) checkOptions("query()", options, ["raw", "signal", "copyData"], ["raw"]);
    const pause = turnIfDue();
    if (pause) await pause;
    const cancel = () => backend.cancel();
    options?.signal?.throwIfAborted();
    options?.signal?.addEventListener("abort", cancel);
    try {
      let statements: Prepared[] | undefined;
      for (let index = 0;; index++) {
        const last = await backend.run(() => {
          statements ??= this.#prepare(sql, params.length > 0);
          const result = this.#run(statements[index]!, params, options?.copyData);
          if (index < statements.length - 1) return undefined;
          const converted = this.#convert(result, options?.raw);
          backend.autocommit();
          return converted;
        });
        if (last) return last;
      }
    } finally {
      backend.inImplicitBlock = false;
      options?.signal?.removeEventListener("abort", cancel);
    }
  }

  #prepare(sql: string, hasParams: boolean): Prepared[] {
    const { backend } = this;
    const cached = this.#plans.get(backend.query = sql);
    if (cached?.isCurrent) return [cached];
    const statements = parseStatements(sql);
    if (statements.length > 1) {
      if (hasParams) {
        throw new SqlError("42601", "cannot insert multiple commands into a prepared statement");
      }
      backend.inImplicitBlock = true;
      return statements.map((statement) => new Prepared(backend, statement));
    }
    const prepared = new Prepared(backend, statements[0], { types: [], open: hasParams });
    prepared.describe();
    if (this.#plans.size >= MAX_CACHED_PLANS) this.#plans.delete(this.#plans.keys().next().value!);
    if (sql.length <= MAX_CACHED_LENGTH && !CLOCK_LITERAL.test(sql)) this.#plans.set(sql, prepared);
    return [prepared];
  }

  #run(prepared: Prepared, params: readonly unknown[], copyData?: string): Result {
    if (prepared.statement?.kind === "copyFrom" && copyData !== undefined) {
      return prepared.run([copyData]);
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
    return prepared.run(types.map((type, i) => fromJs(this.backend, type, params[i])));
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
