/** Hears of the jobs that other processes queue in PostgreSQL. A notice that is lost only costs time. */
import type { Database } from "../database.ts";
import { LeasedConnection } from "../postgres/pool_driver.ts";
import { CHANNEL } from "./_statements.ts";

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
    // A pooler would hand the listening session, and its notices, to other clients.
    const isDirect = pooled instanceof LeasedConnection && pooled.connection.keepsStatements;
    pooled.release();
    return isDirect ? await pooled.openAnother() : undefined;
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
