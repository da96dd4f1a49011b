import { DatabaseError } from "../../errors.ts";
import { PostgresPool } from "../pool.ts";
import type { PoolLease } from "../pool_lease.ts";
import { runQuery, toPgError } from "./_query.ts";
import { PgCursor } from "./pg_cursor.ts";
import type { PgClient, PgModule, PgPool, PgQuery, PgResult } from "./types.ts";

/** A statement that opens a transaction, with no other statement behind it. */
const ONLY_BEGINS = /^\s*(?:BEGIN|START\s+TRANSACTION)\b[^;]*(?:;\s*)?$/i;

function refuse(message: string): never {
  throw new DatabaseError("bad_query", message);
}

/** A callback that is ignored would leave its caller waiting for ever. */
function refuseCallback(args: readonly unknown[]): void {
  if (args.some((arg) => typeof arg === "function")) {
    refuse("Cannot use a callback with asPgPool(): await the promise");
  }
}

/** Reads the arguments of `query()`. */
function queryOf(args: readonly unknown[]): PgQuery {
  refuseCallback(args);
  const [first, second] = args;
  const query: PgQuery = typeof first === "string" ? { text: first } : Object(first);
  if ("submit" in query) refuse("Cannot run a plug-in of pg: use PgCursor, or the pool's own COPY");

  // Template libraries give `text` and `values` through getters.
  const { text, name, rowMode, types } = query;
  const values = second ?? query.values ?? [];
  if (typeof text !== "string" || !Array.isArray(values)) {
    refuse("A query is a string and an array of values: query(text, values)");
  }
  return { text, values, name, rowMode, types };
}

function clientOf(lease: PoolLease, pg: PgModule | undefined): PgClient {
  const query = (...args: unknown[]) =>
    args[0] instanceof PgCursor ? args[0].start(lease, pg) : runQuery(lease, queryOf(args), pg);
  return {
    query: query as PgClient["query"],
    release(destroy) {
      if (destroy) lease.connection.destroy();
      // The pool closes a connection that it cannot clean, so this never rejects.
      lease.release();
    },
  };
}

function adapterOf(pool: PostgresPool, pg: PgModule | undefined): Omit<PgPool, "options"> {
  return {
    get totalCount() {
      return pool.statistics.open + pool.statistics.opening;
    },
    get idleCount() {
      return pool.statistics.idle;
    },
    get waitingCount() {
      return pool.statistics.waiting;
    },

    query<Row>(...args: unknown[]): Promise<PgResult<Row>> {
      const query = queryOf(args);
      // The statements that follow would run on other connections, and each commit by itself.
      if (ONLY_BEGINS.test(query.text)) {
        refuse(
          "Cannot begin a transaction on a pool: call connect(), or give Drizzle asPgPool(pool, pg)",
        );
      }
      return runQuery(pool, query, pg);
    },

    connect(...args: unknown[]) {
      refuseCallback(args);
      return pool.acquire().then(
        (lease) => clientOf(lease, pg),
        (error) => Promise.reject(toPgError(error, pg)),
      );
    },

    end(...args: unknown[]) {
      refuseCallback(args);
      return pool.close();
    },
  };
}

/**
 * Gives a pool the promise API of `pg.Pool`, for libraries such as Kysely and Better Auth. Values and
 * the server's errors have the forms that `pg` gives them. Callbacks and events are not supported.
 *
 * @throws {DatabaseError} With code `bad_query` if `pool` is not a {@linkcode PostgresPool}.
 *
 * @example
 * ```ts
 * import { asPgPool, PgCursor, PostgresPool } from "@groundwork/std/orm/postgres";
 * import { startPostgres } from "@groundwork/std/testing";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await startPostgres();
 * await using pool = new PostgresPool(server.url);
 * const client = await asPgPool(pool).connect();
 * const cursor = client.query(new PgCursor("SELECT generate_series(1, 9)::int8 AS n"));
 * assertEquals(await cursor.read(2), [{ n: "1" }, { n: "2" }]);
 * await cursor.close();
 * client.release();
 * ```
 */
export function asPgPool(pool: PostgresPool): PgPool;
/**
 * Given the `pg` package, returns an instance of its `Pool`, which Drizzle needs for transactions. All
 * connections are still those of `pool`. Values are read by `pg.types`, and the server's errors are
 * instances of `pg.DatabaseError`.
 */
export function asPgPool<Pool extends object>(pool: PostgresPool, pg: PgModule<Pool>): Pool;
export function asPgPool(pool: PostgresPool, pg?: PgModule): object {
  if (!(pool instanceof PostgresPool)) refuse("Cannot use asPgPool(): it takes a PostgresPool");
  const adapter = adapterOf(pool, pg);
  if (pg === undefined) return Object.assign(adapter, { options: {} });

  if (typeof pg?.Pool !== "function") {
    refuse("Cannot use asPgPool(): its second argument is the default export of pg");
  }
  // Kysely would cancel a query through `Client`, which connects to pg's default server.
  const instance = Object.assign(new pg.Pool(), { Client: undefined });
  return Object.defineProperties(instance, Object.getOwnPropertyDescriptors(adapter));
}
