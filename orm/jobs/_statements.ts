/** Runs SQL that is written once for both databases, with named parameters. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import type { Database } from "../database.ts";
import type { DriverValue } from "../dialect.ts";
import type { DriverResult } from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import type { Session } from "../session.ts";
import type { CompiledQuery } from "../sql.ts";
import { FORMAT } from "./job_tables.ts";

/** The part of a session that runs a statement. */
export type Runner = Pick<Session, "execute">;

export type Values = Readonly<Record<string, DriverValue | undefined>>;

/** The words in which the databases differ. */
interface Phrases {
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
  /** Whether a job's id is among those of a select. */
  idIn(select: string): string;
  /** Whether a job's id is among `:ids`. */
  readonly idInList: string;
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
  // An array is looked up in the primary key whatever the statistics say; a join may scan the table.
  idIn: (select) => `id = ANY(ARRAY(${select}))`,
  idInList: "id = ANY(CAST(:ids AS uuid[]))",
  list: (ids) => `{${ids.join(",")}}`,
};

const SQLITE: Phrases = {
  skipLocked: "",
  least: "min",
  greatest: "max",
  now: "CAST(:now AS integer)",
  notify: "NULL",
  limitIdling: "NULL",
  idIn: (select) => `id IN (${select})`,
  idInList: "id IN (SELECT value FROM json_each(:ids))",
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
  readonly #compiled = new Map<string, { text: string; names: string[] }>();

  /** Without a clock, the time is the database's. */
  constructor(isSqlite: boolean, clock: Clock | undefined) {
    this.phrases = isSqlite ? SQLITE : POSTGRES;
    this.#clock = clock ?? (isSqlite ? systemClock : undefined);
  }

  async run(session: Runner, source: string, values: Values = {}): Promise<DriverResult> {
    const query = this.#bind(source, values);
    try {
      return await session.execute(query, false);
    } catch (error) {
      throw explain(error);
    }
  }

  /**
   * Runs statements as one transaction of SQLite, and lets no other code run in between. Another
   * handle on the file would block the thread while it waits for the lock.
   */
  async runAtOnce(db: Database, sources: readonly string[], values: Values): Promise<void> {
    const connection = await db.reserve();
    try {
      for (const source of ["BEGIN IMMEDIATE", ...sources, "COMMIT"]) {
        const result = connection.execute(this.#bind(source, values), { wide: false });
        if (result instanceof Promise) await result;
      }
    } catch (error) {
      throw explain(error);
    } finally {
      connection.release();
    }
  }

  #bind(source: string, values: Values): CompiledQuery {
    const { text, names } = getOrInsert(this.#compiled, source, () => this.#compile(source));
    const now = this.#clock?.now();
    return { text, parameters: names.map((name) => (name === "now" ? now : values[name]) ?? null) };
  }

  #compile(source: string): { text: string; names: string[] } {
    const names: string[] = [];
    const text = source.replaceAll(/\s+/g, " ").replaceAll(/:(\w+)/g, (_, name: string) => {
      const number = names.push(name);
      return this.phrases === SQLITE ? "?" : `$${number}`;
    });
    return { text, names };
  }
}
