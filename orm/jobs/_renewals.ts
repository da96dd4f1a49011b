/** Finds a connection on which to renew leases, also while the handlers hold all of the pool's. */
import { withDeadline } from "../base/deadline.ts";
import type { DriverConnection } from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import type { Site } from "./_attempt.ts";
import type { Runner } from "./_statements.ts";

/** The part of a lease's time for which a renewal waits for the pool. */
const POOL_WAIT_SHARE = 1 / 30;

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
