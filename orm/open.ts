import { checkOptions, pickOptions } from "../_internal/options.ts";
import { EngineDriver } from "./postgres/engine_driver.ts";
import {
  DATABASE_RULES,
  GUARDS_READ_ONLY,
  POSTGRES_DATABASE_RULES,
  SQLITE_DATABASE_RULES,
} from "./_options.ts";
import { withReplicas } from "./execution/replicas.ts";
import type { PoolOptions } from "./wire/pool.ts";
import { Database } from "./database.ts";
import { sqlite, type SqliteDatabaseOptions } from "./sqlite/open_sqlite.ts";
import { DatabaseError } from "./errors.ts";
import { postgresDialect } from "./postgres/postgres_dialect.ts";
import { PostgresDriver } from "./postgres/postgres_driver.ts";
import { toPoolOptions } from "./postgres/pool_driver.ts";

/**
 * Options of {@linkcode open}. The inherited options `readOnly`, `log` and `slowMs` also apply to
 * PostgreSQL.
 *
 * @category Database
 */
export interface OpenOptions extends SqliteDatabaseOptions {
  /** The most connections to a server at a time; 10 by default. For SQLite see `workers`. */
  maxConnections?: number;
  /**
   * Whether statements are kept prepared on the server; `false` behind PgBouncer in transaction
   * mode.
   *
   * `?pgbouncer=true` in the URL turns it off too.
   *
   * @default {`true`, unless the login reveals a pooler}
   */
  prepare?: boolean;
  /**
   * Further options of PostgreSQL's pools: TLS, timeouts, settings, `onConnect`.
   *
   * @default {none}
   */
  postgres?: PoolOptions;
  /**
   * The URLs of read replicas of a PostgreSQL server. The builder's selects go to them in
   * round-robin order, except those in a transaction, with a lock or with `onPrimary()`. The
   * primary stands in for one that is down.
   *
   * @default {none}
   */
  replicas?: readonly string[];
}

const RULES = {
  ...SQLITE_DATABASE_RULES,
  ...POSTGRES_DATABASE_RULES,
  replicas: "array",
} as const;

/** How a SQLite URL's `mode` opens the file, as in SQLite's own URIs. */
const MODES: Readonly<Record<string, SqliteDatabaseOptions>> = {
  ro: { readOnly: true },
  rw: { create: false },
  rwc: {},
};

/** The file and the options of `sqlite:PATH`, where the path may be behind `//` and before `?mode=…`. */
function readSqliteUrl(rest: string): { path: string; options: SqliteDatabaseOptions } {
  const parts = /^(?:\/\/(?=[^/]))?([^?]+)\?((?:\w+=[^&]*&?)+)$/s.exec(rest);
  const path = parts === null ? rest.replace(/^\/\/(?=[^/])/, "") : parts[1]!;
  let options: SqliteDatabaseOptions = {};
  for (const [name, value] of new URLSearchParams(parts?.[2] ?? "")) {
    const mode = name === "mode" && Object.hasOwn(MODES, value) ? MODES[value] : undefined;
    if (mode === undefined) {
      throw new DatabaseError(
        "bad_query",
        `Cannot use ${name}=${value} in a URL of SQLite: it takes mode=ro, mode=rw or mode=rwc`,
      );
    }
    options = mode;
  }
  return { path, options };
}

/**
 * Opens the database that a URL names: `sqlite:PATH`, with `?mode=ro` to read only and `?mode=rw`
 * for a file that must exist, `sqlite::memory:`, or `postgres://USER:PASSWORD@HOST:PORT/DATABASE`
 * with the parameters of {@linkcode PostgresDriver}'s URLs, which needs `--allow-net` for the
 * server. `engine::memory:` and `engine:PATH` are the PostgreSQL-compatible engine in this process.
 * The connection to a server opens on first use.
 *
 * The engine is loaded at the first query. For `engine:` in a bundle or in `deno compile`, add
 * `import "@groundwork/std/servers/postgres"`; a clone needs that or `--allow-read`.
 *
 * Where code generation is forbidden, as on Cloudflare Workers, rows are built by plain
 * functions, and `engine:PATH` does not run.
 *
 * On Deno, SQLite's `ATTACH` and `VACUUM` need `-A`.
 *
 * @throws {DatabaseError} With code `bad_query` for another URL, `connection` if a file cannot be
 * opened.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { open, sql } from "@groundwork/std/orm";
 *
 * await using db = open("sqlite::memory:");
 * assertEquals(await db.query(sql`SELECT 1 AS one`), [{ one: 1 }]);
 * ```
 *
 * @category Start here
 */
export function open(url: string, options: OpenOptions = {}): Database {
  const { maxConnections, prepare, postgres, replicas = [], ...own } = checkOptions(
    "open()",
    options,
    RULES,
    GUARDS_READ_ONLY,
  );
  const rest = /^sqlite:(.+)$/s.exec(url)?.[1];
  if (rest !== undefined) {
    if (replicas.length > 0) {
      throw new DatabaseError("bad_query", "SQLite has no replicas: see workers");
    }
    const file = readSqliteUrl(rest);
    return sqlite(file.path, { ...own, ...file.options });
  }
  if (/^(?:postgres(?:ql)?:\/\/|engine:.)/.test(url)) {
    const pool = toPoolOptions({ maxConnections, prepare, postgres, readOnly: own.readOnly });
    const driverOf = (target: string) =>
      target.startsWith("engine:")
        ? new EngineDriver(target, pool)
        : new PostgresDriver(target, postgresDialect, pool);
    const driver = withReplicas(driverOf(url), replicas.map(driverOf));
    return new Database(driver, pickOptions(own, DATABASE_RULES));
  }
  throw new DatabaseError("bad_query", "Give the database as sqlite:PATH or postgres://…");
}
