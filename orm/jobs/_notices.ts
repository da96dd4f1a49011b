/** The connection to PostgreSQL on which a worker listens. */
import { withDeadline } from "../base/deadline.ts";
import type { Database } from "../database.ts";
import { LeasedConnection } from "../postgres/pool_driver.ts";
import { CHANNEL } from "./_statements.ts";

/** Hears of the jobs that other processes queue in PostgreSQL. A notice that is lost only costs time. */
export class Notices {
  readonly #db: Database;
  readonly #timeoutMs: number;
  readonly #onNotice: () => void;
  #session: LeasedConnection | undefined;
  #canListen: boolean;
  #isConnecting = false;

  constructor(db: Database, timeoutMs: number, onNotice: () => void) {
    this.#timeoutMs = timeoutMs;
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
      this.#session = await withDeadline(
        { timeoutMs: this.#timeoutMs },
        (signal) => this.#open(signal),
      );
      if (this.#session === undefined || !this.#canListen) return this.close();
      this.#session.connection.onNotification = this.#onNotice;
      await this.#listen(this.#session);
    } catch (error) {
      this.#release();
      if (this.#canListen) throw error;
    } finally {
      this.#isConnecting = false;
    }
  }

  /** Gives up a connection that has gone silent, which would otherwise just bring no notices. */
  async probe(): Promise<void> {
    const session = this.#session;
    if (this.#isConnecting || session?.connection.closed !== false) return;
    try {
      await this.#listen(session);
    } catch (error) {
      if (session !== this.#session) return;
      this.#release();
      throw error;
    }
  }

  #listen(session: LeasedConnection): Promise<void> {
    const listen = (signal?: AbortSignal) => session.script(`LISTEN ${CHANNEL}`, signal);
    return withDeadline({ timeoutMs: this.#timeoutMs }, listen);
  }

  async #open(signal: AbortSignal | undefined): Promise<LeasedConnection | undefined> {
    const pooled = await this.#db.reserve(signal);
    try {
      if (!(pooled instanceof LeasedConnection) || pooled.isShared) return undefined;

      // A pooler would hand the listening session, and its notices, to other clients. It cannot
      // announce the process ID of a session that it has yet to choose.
      const query = { text: "SELECT pg_backend_pid()", parameters: [] };
      const { rows } = await pooled.execute(query, { wide: false, signal });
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
