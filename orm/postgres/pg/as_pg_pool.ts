import { EventEmitter } from "node:events";
import { DatabaseError } from "../../errors.ts";
import { PostgresPool } from "../../wire/pool.ts";
import { AdapterContext } from "./_adapter_context.ts";
import { Checkouts } from "./_checkouts.ts";
import { queryOf, refuseCallback, refuseWaitless, runQuery } from "./_query.ts";
import type { PgModule, PgPool } from "./types.ts";

/** A statement that opens a transaction, with no other statement behind it. */
const ONLY_BEGINS = /^\s*(?:BEGIN|START\s+TRANSACTION)\b[^;]*(?:;\s*)?$/i;

function refuse(message: string): never {
  throw new DatabaseError("bad_query", message);
}

/** Objects to what a pool's query would leave in its session, since the pool cleans that. */
function checkSelfContained(text: string, pool: PostgresPool): void {
  // The statements that follow would run on other connections, and each commit by itself.
  if (ONLY_BEGINS.test(text)) {
    refuse(
      "Cannot begin a transaction on a pool: call connect(), or give Drizzle asPgPool(pool, pg)",
    );
  }
  pool.check(text);
}

/** The members of `pg.Pool`, for an object that emits its events. */
function membersOf(pool: PostgresPool, events: EventEmitter, context: AdapterContext): object {
  const checkouts = new Checkouts(pool, events, context);
  const state = { ending: false, ended: false };

  async function run(args: readonly unknown[]): Promise<unknown> {
    const query = queryOf(args, context);
    // The pool of `pg` does not call it either.
    if (Object(args[0]).callback) context.warn("a query's callback", "await the promise");
    checkSelfContained(query.text, pool);
    context.checkDefaults();
    // Without a client of its own, a query may share a connection with others.
    const needsClient = events.eventNames().length > 0 || query.query_timeout !== undefined;
    if (!needsClient) return await runQuery(pool, query, context);

    const client = await checkouts.take();
    try {
      return await client.query(query);
    } finally {
      client.release();
    }
  }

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
    // A connection that is past its lifetime is closed as soon as it is free.
    expiredCount: 0,
    get ending() {
      return state.ending;
    },
    get ended() {
      return state.ended;
    },

    query(...args: unknown[]) {
      refuseWaitless(args);
      return run(args);
    },

    connect(...args: unknown[]) {
      refuseCallback(args);
      context.checkDefaults();
      return checkouts.take();
    },

    end(...args: unknown[]) {
      refuseCallback(args);
      state.ending = true;
      return pool.close().then(() => void (state.ended = true));
    },
  };
}

/** Wraps a pool's `options`, so that a change says that it has no effect. */
function inertOptions(options: object, context: AdapterContext): object {
  return new Proxy(options, {
    set(target, name, value) {
      context.warn(`options.${String(name)}`, "use the options of the PostgresPool");
      return Reflect.set(target, name, value);
    },
  });
}

/**
 * Gives a pool the promise API of `pg.Pool`, for libraries such as Kysely and Better Auth. Values and
 * the server's errors have the forms that `pg` gives them. Callback arguments are refused, and
 * whatever else differs from `pg` writes a warning.
 *
 * - Values and errors are as with `pg`: `count(*)` is a string, a `timestamp` is in local time, and
 *   `error.code` is the SQLSTATE.
 * - To share the ORM's pool, make `driver = new PostgresDriver(url, postgresDialect)`, and use `new
 *   Database(driver)` and `asPgPool(driver.pool)`. Its sessions use UTC and ISO 8601 intervals.
 * - A `SET` or an advisory lock lasts until its connection is released. Put lasting settings in the pool's `settings`.
 *   A listener of `connect` works too, but runs again after each such reset, following a `remove`.
 * - A transaction, a `SET` and an advisory lock need `connect()`. `pool.query()` refuses a text
 *   that would leave one behind.
 * - `query_timeout` works. With the second argument, so do `pg.defaults.query_timeout` and
 *   `parseInputDatesAsUTC`. The other defaults and `pool.options` have no effect: the connections
 *   are those of the `PostgresPool`.
 * - A lost connection emits `error` only if there is a listener. A second `end()` does nothing.
 * - `end()`, which Kysely's `destroy()` calls, closes the pool for everyone.
 * - A client calls the `callback` in a query's object, and returns the promise too. The pool
 *   ignores it, as that of `pg` does, and warns.
 * - Callback arguments and `pg`'s plug-ins are refused. The events `notice` and `drain`, binary
 *   results and a field's `dataTypeSize` or a client's `database` are not supported, and write a
 *   warning.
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
 * connections are still those of `pool`. Values are read by `pg.types`, dates and timeouts follow
 * `pg.defaults`, and the server's errors are
 * instances of `pg.DatabaseError`.
 */
export function asPgPool<Pool extends object>(pool: PostgresPool, pg: PgModule<Pool>): Pool;
export function asPgPool(pool: PostgresPool, pg?: PgModule): object {
  if (!(pool instanceof PostgresPool)) refuse("Cannot use asPgPool(): it takes a PostgresPool");
  if (pg !== undefined && typeof pg?.Pool !== "function") {
    refuse("Cannot use asPgPool(): its second argument is the default export of pg");
  }

  // Kysely would cancel a query through `Client`, which connects to pg's default server.
  const adapter: EventEmitter & { options?: object } = pg === undefined
    ? new EventEmitter()
    : Object.assign(new pg.Pool() as EventEmitter, { Client: undefined });
  const context = new AdapterContext(pg);
  adapter.options = inertOptions(adapter.options ?? {}, context);
  const members = Object.getOwnPropertyDescriptors(membersOf(pool, adapter, context));
  return Object.defineProperties(adapter, members);
}
