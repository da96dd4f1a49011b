/** Runs SQL that is written once for both databases, with named parameters. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import type { DriverValue } from "../dialect.ts";
import type { DriverConnection, DriverResult } from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import type { Session } from "../session.ts";
import type { CompiledQuery } from "../sql.ts";
import { quote } from "../sql_text/sql_tokens.ts";
import { FORMAT } from "./job_tables.ts";

/** The part of a session that runs a statement. */
export type Runner = Pick<Session, "execute">;

export type Values = Readonly<Record<string, DriverValue | undefined>>;

/**
 * Statements that depend on each other's results. They are yielded and not awaited, so that SQLite
 * can run them without a pause.
 */
export type Steps<T> = Generator<[source: string, values?: Values], T, DriverResult>;

/** The words in which the databases differ. */
export interface Phrases {
  readonly skipLocked: string;
  /** The functions that pick one of their arguments. */
  readonly least: string;
  readonly greatest: string;
  /** The present time. On a server it is the server's, so the workers' clocks need not agree. */
  readonly now: string;
  /** A value that tells listening workers of a job, at the commit. */
  readonly notify: string;
  /** A value that makes the server end the transaction of a client that is silent for `:idleMs`. */
  readonly limitIdling: string;
  /** The type of an id. */
  readonly uuid: string;
  /** Whether a job belongs to the session's tenant, whose `:role` and `:settings` are given. */
  readonly isOwn: string;
  /** The objects of the JSON list `:items`, in the column `value`. */
  readonly items: string;
  /** A select of the texts in a parameter's JSON list. */
  texts(parameter: string): string;
  /** Whether a job's id is among those of a select. */
  idIn(select: string): string;
  /** Whether a job's id is among those of a parameter, which `list()` has written. */
  idInList(parameter: string): string;
  list(ids: readonly string[]): string;
}

export const CHANNEL = "groundwork_jobs";

const POSTGRES: Phrases = {
  skipLocked: "FOR UPDATE SKIP LOCKED",
  least: "least",
  greatest: "greatest",
  now: "coalesce(CAST(:now AS bigint), " +
    "CAST(floor(date_part('epoch', statement_timestamp()) * 1000) AS bigint))",
  notify: `CAST(pg_notify('${CHANNEL}', '') AS text)`,
  limitIdling: "set_config('idle_in_transaction_session_timeout', :idleMs, true)",
  uuid: "uuid",
  // Tables that declare their tenants have a policy, and then the other settings do not count.
  isOwn: `("role" = :role AND (settings = :settings OR (
    (SELECT relrowsecurity FROM pg_class WHERE oid = to_regclass(:table))
    AND (tenant = '' OR tenant IN (SELECT value FROM jsonb_each_text(CAST(CAST(:settings AS text) AS jsonb))))
  )))`,
  items: "jsonb_array_elements(CAST(CAST(:items AS text) AS jsonb))",
  texts: (parameter) =>
    `SELECT jsonb_array_elements_text(CAST(CAST(${parameter} AS text) AS jsonb))`,
  // An array is looked up in the primary key whatever the statistics say; a join may scan the table.
  idIn: (select) => `id = ANY(ARRAY(${select}))`,
  idInList: (parameter) => `id = ANY(CAST(${parameter} AS uuid[]))`,
  list: (ids) => `{${ids.join(",")}}`,
};

const SQLITE: Phrases = {
  skipLocked: "",
  least: "min",
  greatest: "max",
  now: "CAST(:now AS integer)",
  notify: "NULL",
  limitIdling: "NULL",
  uuid: "text",
  isOwn: `("role" = :role AND settings = :settings)`,
  items: "json_each(:items)",
  texts: (parameter) => `SELECT value FROM json_each(${parameter})`,
  idIn: (select) => `id IN (${select})`,
  idInList: (parameter) => `id IN (SELECT value FROM json_each(${parameter}))`,
  list: (ids) => JSON.stringify(ids),
};

/** Says what to do about tables that are missing, or of another version. */
function explain(error: unknown): unknown {
  if (!(error instanceof DatabaseError)) return error;
  const isOtherFormat = error.code === "missing_column" || error.code === "check";
  if (!isOtherFormat && error.code !== "missing_table") return error;

  const problem = isOtherFormat ? `are not in format ${FORMAT}` : "do not exist";
  return new DatabaseError(
    error.code,
    `The tables of jobs ${problem}: add this version's jobTables() to your models, and migrate`,
    { cause: error, sqlState: error.sqlState, query: error.query },
  );
}

export class Statements {
  readonly phrases: Phrases;
  readonly #clock: Clock | undefined;
  /** What precedes the name of a table. */
  readonly #prefix: string;
  readonly #compiled = new Map<string, { text: string; names: string[] }>();

  /** Without a clock, the time is the database's. */
  constructor(isSqlite: boolean, clock: Clock | undefined, schema: string | undefined) {
    this.phrases = isSqlite ? SQLITE : POSTGRES;
    this.#clock = clock ?? (isSqlite ? systemClock : undefined);
    this.#prefix = schema === undefined ? "" : `${quote(schema)}.`;
  }

  async run(session: Runner, source: string, values: Values = {}): Promise<DriverResult> {
    const query = this.#bind(source, values);
    try {
      return await session.execute(query, false);
    } catch (error) {
      throw explain(error);
    }
  }

  async runSteps<T>(session: Runner, steps: Steps<T>): Promise<T> {
    let step = steps.next();
    while (!step.done) step = steps.next(await this.run(session, ...step.value));
    return step.value;
  }

  /**
   * Runs steps as one transaction of SQLite, and lets no other code run in between. Another handle
   * on the file would block the thread while it waits for the lock.
   */
  async runAtOnce<T>(connection: DriverConnection, steps: Steps<T>): Promise<T> {
    function* enclosed(): Steps<T> {
      yield ["BEGIN IMMEDIATE"];
      const result = yield* steps;
      yield ["COMMIT"];
      return result;
    }

    try {
      const all = enclosed();
      let step = all.next();
      while (!step.done) {
        const result = connection.execute(this.#bind(...step.value), { wide: false });
        step = all.next(result instanceof Promise ? await result : result);
      }
      return step.value;
    } catch (error) {
      throw explain(error);
    }
  }

  #bind(source: string, values: Values = {}): CompiledQuery {
    const { text, names } = getOrInsert(this.#compiled, source, () => this.#compile(source));
    const common: Values = { now: this.#clock?.now(), table: `${this.#prefix}groundwork_jobs` };
    return { text, parameters: names.map((name) => common[name] ?? values[name] ?? null) };
  }

  #compile(source: string): { text: string; names: string[] } {
    const names: string[] = [];
    const text = source.replaceAll(/\s+/g, " ")
      .replaceAll(/:(\w+)/g, (_, name: string) => {
        const number = names.push(name);
        return this.phrases === SQLITE ? "?" : `$${number}`;
      })
      .replaceAll(/(?<= )groundwork_job/g, (start) => this.#prefix + start);
    return { text, names };
  }
}
