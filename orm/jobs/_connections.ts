/** The connections to PostgreSQL that a worker opens outside the pool. */
import { withDeadline } from "../base/deadline.ts";
import type { Database } from "../database.ts";
import type { DriverConnection } from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import { LeasedConnection } from "../postgres/pool_driver.ts";
import type { Site } from "./_attempt.ts";
import { CHANNEL, type Runner } from "./_statements.ts";

/** The part of a lease's time for which a renewal waits for the pool. */
const POOL_WAIT_SHARE = 1 / 30;

/** Hears of the jobs that other processes queue in PostgreSQL. A notice that is lost only costs time. */
export class Notices {
  readonly #db: Database;
  readonly #onNotice: () => void;
  #session: LeasedConnection | undefined;
  #canListen: boolean;
  #isConnecting = false;

  constructor(db: Database, onNotice: () => void) {
    this.#db = db;
    this.#onNotice = onNotice;
    this.#canListen = db.dialect.name !== "sqlite";
  }

  /** Listens on a connection outside the pool, unless it does so already. */
  async connect(): Promise<void> {
    if (!this.#canListen || this.#isConnecting || this.#session?.connection.closed === false) {
      return;
    }
    this.#release();

    this.#isConnecting = true;
    try {
      this.#session = await this.#open();
      if (this.#session === undefined || !this.#canListen) return this.close();
      this.#session.connection.onNotification = this.#onNotice;
      await this.#session.script(`LISTEN ${CHANNEL}`);
    } catch (error) {
      this.#release();
      if (this.#canListen) throw error;
    } finally {
      this.#isConnecting = false;
    }
  }

  async #open(): Promise<LeasedConnection | undefined> {
    const pooled = await this.#db.reserve();
    try {
      if (!(pooled instanceof LeasedConnection) || pooled.isShared) return undefined;

      // A pooler would hand the listening session, and its notices, to other clients. It cannot
      // announce the process ID of a session that it has yet to choose.
      const query = { text: "SELECT pg_backend_pid()", parameters: [] };
      const { rows } = await pooled.execute(query, { wide: false });
      if (rows[0]![0] !== pooled.processId) return undefined;
    } finally {
      pooled.release();
    }
    return await pooled.openAnother();
  }

  #release(): void {
    this.#session?.release();
    this.#session = undefined;
  }

  close(): void {
    this.#canListen = false;
    this.#release();
  }
}

/** Finds a connection on which to renew leases, also while the handlers hold all of the pool's. */
export class Renewals {
  readonly #site: Site;
  #openAnother: (() => Promise<DriverConnection>) | undefined;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Only a connection of the pool can open one outside it, so this must precede the first job. */
  async prepare(): Promise<void> {
    const pooled = await this.#site.db.reserve();
    this.#openAnother = pooled.openAnother?.bind(pooled);
    pooled.release();
  }

  async run(renew: (runner: Runner) => Promise<void>): Promise<void> {
    const { db, leaseMs } = this.#site;
    const openAnother = this.#openAnother;
    if (openAnother === undefined) return await renew(db);

    await withDeadline({ timeoutMs: leaseMs }, async (signal) => {
      // If the server takes no further connection, the pool is still worth the wait.
      const connection = await this.#reserveSoon() ??
        await openAnother().catch(() => db.reserve(signal));
      try {
        await renew({ execute: (query, wide) => connection.execute(query, { wide, signal }) });
      } finally {
        connection.release();
      }
    });
  }

  async #reserveSoon(): Promise<DriverConnection | undefined> {
    const { db, leaseMs } = this.#site;
    const timeoutMs = Math.ceil(leaseMs * POOL_WAIT_SHARE);
    try {
      return await withDeadline({ timeoutMs }, (signal) => db.reserve(signal));
    } catch (error) {
      if (error instanceof DatabaseError && error.code !== "closed") return undefined;
      throw error;
    }
  }
}
