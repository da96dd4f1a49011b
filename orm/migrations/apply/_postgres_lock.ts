/**
 * The lock of migrations on PostgreSQL: one advisory lock for each schema, the same in all releases.
 *
 * On a direct connection the session holds it. Behind a pooler a session outlives its client, so
 * only transactions hold it: each step's own, or one that stays open on a second connection while a
 * step commits several times. Waiters poll, since a blocked statement keeps a snapshot, for which
 * `CREATE INDEX CONCURRENTLY` would wait in turn.
 */
import { backoffMs } from "../../../_internal/backoff.ts";
import { consoleLog, type Log, logEntry, safeLog } from "../../../_internal/log.ts";
import { deadline, sleep, systemClock } from "../../../_internal/time.ts";
import { withDeadline } from "../../base/deadline.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";
import { read } from "../schema_diff.ts";

/** The first half of the lock's key. The second is the hash of the schema's name. */
const LOCK_CLASS = 1735551332;

const POLL_BACKOFF = { baseMs: 10, maxMs: 500, jitter: 0.5 };
const FIRST_REPORT_MS = 2_000;
const REPORT_INTERVAL_MS = 30_000;
/** Well below the second after which PostgreSQL ends a deadlock by failing the index. */
const WATCH_INTERVAL_MS = 200;
/** After this long without a second session, the pooler is taken to have only one. */
const SECOND_SESSION_MS = 10_000;

const SESSION = `SELECT pg_backend_pid(), coalesce(hashtext(current_schema()), 0),
  (SELECT min(nullif(setting::int, 0)) FROM pg_settings
    WHERE name IN ('lock_timeout', 'statement_timeout')),
  version() LIKE '%linux%' AND current_setting('client_connection_check_interval', true) = '0'`;
/** Makes the server notice within a long statement that its client has been killed. */
const CHECK_CLIENT = "SET LOCAL client_connection_check_interval = 1000";
/**
 * At a stricter level, the snapshot would be older than the lock, and miss what its last holder has
 * committed. At this one, an idle transaction has no snapshot either.
 */
const BEGIN = "BEGIN ISOLATION LEVEL READ COMMITTED";
const BEGIN_HOLDING = `${BEGIN};
  SELECT set_config(name, '0', true) FROM pg_settings
  WHERE name IN ('idle_in_transaction_session_timeout', 'transaction_timeout')`;

type SessionRow = [pid: number, schemaKey: number, maxWaitMs: number | null, canCheck: unknown];

/** A `MigrationLock` on PostgreSQL. */
export class PostgresLock {
  readonly #connection: DriverConnection;
  readonly #log: Log;
  /** It is read once, since a migration may change the search path. */
  readonly #schemaKey: number;
  readonly #maxWaitMs: number;
  readonly #begin: string;
  readonly #stop = new AbortController();
  #holder: "session" | "each transaction" | "second connection" = "each transaction";
  #isExtended = false;
  #second: DriverConnection | undefined;
  #watching: Promise<void> | undefined;
  #loss: DatabaseError | undefined;

  static async take(connection: DriverConnection, log: Log = consoleLog()): Promise<PostgresLock> {
    const [session] = await read(connection, SESSION) as [SessionRow];
    const lock = new PostgresLock(connection, log, session);

    // A pooler makes up the process id that it announces.
    const { isShared, processId = session[0] } = connection;
    if (!isShared && processId === session[0]) {
      await lock.#poll(connection, () => lock.#call(connection, "pg_try_advisory_lock"));
      lock.#holder = "session";
    }
    return lock;
  }

  constructor(connection: DriverConnection, log: Log, session: SessionRow) {
    const [, schemaKey, maxWaitMs, canCheck] = session;
    this.#connection = connection;
    this.#log = safeLog(log);
    this.#schemaKey = schemaKey;
    this.#maxWaitMs = maxWaitMs ?? Infinity;
    this.#begin = canCheck ? `${BEGIN}; ${CHECK_CLIENT}` : BEGIN;
  }

  async begin(): Promise<void> {
    this.check();
    if (this.#holder === "each transaction") await this.#beginLocked(this.#connection, this.#begin);
    else await this.#connection.script(this.#begin);
  }

  async extend(): Promise<boolean> {
    if (this.#isExtended) return true;
    this.#isExtended = true;

    if (this.#holder === "session") {
      // The lock does not depend on this watch.
      this.#watching = this.#watch().catch(() => {});
      return true;
    }

    await this.#connection.script("ROLLBACK");
    if (!await this.#holdOnSecond()) {
      const message = "the pooler has no second connection for the lock of migrations, so " +
        "other replicas will find this migration dirty until it ends";
      this.#log(logEntry("warn", message, {}));
      return false;
    }

    this.#holder = "second connection";
    this.#watching = this.#watch().catch((cause) => {
      const message = "The connection that held the lock of migrations was lost";
      this.#loss = new DatabaseError("connection", message, { cause });
    });
    return false;
  }

  check(): void {
    if (this.#loss !== undefined) throw this.#loss;
  }

  async release(): Promise<void> {
    this.#stop.abort();
    await this.#watching;
    try {
      if (this.#holder === "second connection") await this.#second!.script("ROLLBACK");
      if (this.#holder === "session") await this.#call(this.#connection, "pg_advisory_unlock");
    } finally {
      this.#second?.release();
    }
  }

  async #holdOnSecond(): Promise<boolean> {
    const second = this.#second = await this.#connection.openAnother?.().catch(() => undefined);
    if (second === undefined) return false;

    // A full pooler in session mode accepts the login, and then keeps the first statement waiting.
    const ping = (signal?: AbortSignal) => second.script("SELECT 1", signal);
    const answer = withDeadline({ timeoutMs: SECOND_SESSION_MS }, ping);
    if (!await answer.then(() => true, () => false)) return false;

    await this.#beginLocked(second, BEGIN_HOLDING);
    // A simple query ends the last statement's portal, and with it the snapshot.
    await second.script("SELECT 1");

    const probe = read(this.#connection, "SELECT 1");
    if (await deadline(probe, SECOND_SESSION_MS, () => false)) return true;
    await Promise.all([second.script("ROLLBACK"), probe]);
    return false;
  }

  /**
   * Another replica may wait for the lock inside a statement. If an index waits for such a
   * statement, this cancels it, so that the other replica fails to start and the migration does
   * not. The queries also keep a pooler from closing the second connection as idle.
   */
  async #watch(): Promise<void> {
    const { signal } = this.#stop;
    while (await sleep(WATCH_INTERVAL_MS, { signal }).then(() => !signal.aborted, () => false)) {
      this.#second ??= await this.#connection.openAnother?.();
      await this.#second?.script(
        `SELECT pg_cancel_backend(pid) FROM pg_locks WHERE ${this.#isLock} AND NOT granted
          AND virtualtransaction IN (SELECT virtualxid FROM pg_locks WHERE NOT granted)`,
      );
    }
  }

  /** The condition for this lock's rows of `pg_locks`. */
  get #isLock(): string {
    return `locktype = 'advisory' AND classid = ${LOCK_CLASS}
      AND objid = '${this.#schemaKey >>> 0}' AND objsubid = 2
      AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`;
  }

  async #call(connection: DriverConnection, name: string): Promise<boolean> {
    const [row] = await read(connection, `SELECT ${name}(${LOCK_CLASS}, ${this.#schemaKey})`);
    return Boolean(row![0]);
  }

  /** Between two attempts it is in no transaction, and so takes up none of a pooler's sessions. */
  #beginLocked(connection: DriverConnection, begin: string): Promise<void> {
    return this.#poll(connection, async () => {
      await connection.script(begin);
      if (await this.#call(connection, "pg_try_advisory_xact_lock")) return true;
      await connection.script("ROLLBACK");
      return false;
    });
  }

  async #poll(connection: DriverConnection, tryLock: () => Promise<boolean>): Promise<void> {
    const startMs = systemClock.monotonic();
    let reportAtMs = FIRST_REPORT_MS;

    for (let attempt = 1; !await tryLock(); attempt++) {
      const waitedMs = Math.round(systemClock.monotonic() - startMs);
      if (waitedMs >= this.#maxWaitMs) {
        const holder = await this.#describeHolder(connection);
        const message = `Cannot migrate: ${holder} has held the lock of migrations for longer ` +
          "than lock_timeout or statement_timeout";
        throw new DatabaseError("busy", message, { sqlState: "55P03" });
      }

      if (waitedMs >= reportAtMs) {
        reportAtMs = waitedMs + REPORT_INTERVAL_MS;
        const holder = await this.#describeHolder(connection);
        this.#log(logEntry("warn", "waiting for the lock of migrations", { holder, waitedMs }));
      }
      await sleep(backoffMs(attempt, POLL_BACKOFF));
    }
  }

  async #describeHolder(connection: DriverConnection): Promise<string> {
    const [row] = await read(
      connection,
      `SELECT pid, concat_ws(', ', usename, nullif(application_name, ''), host(client_addr), state)
        FROM pg_locks LEFT JOIN pg_stat_activity USING (pid) WHERE ${this.#isLock} AND granted`,
    );
    return row === undefined ? "another session" : `the server's process ${row[0]} (${row[1]})`;
  }
}
