import { systemClock } from "../../_internal/time.ts";
import type { Driver, DriverQueryOptions } from "../driver.ts";
import { DatabaseError } from "../errors.ts";

/** How long a replica that failed is left out. */
const RETRY_AFTER_MS = 5_000;

/** A driver that spreads reads over replicas in turn, and falls back to the primary. */
export function withReplicas(primary: Driver, replicas: readonly Driver[]): Driver {
  if (replicas.length === 0) return primary;
  const downUntil = new Map<Driver, number>();
  let turn = 0;
  const choose = ({ replica }: DriverQueryOptions): Driver => {
    if (!replica) return primary;
    const up = replicas.filter((one) => (downUntil.get(one) ?? 0) <= systemClock.monotonic());
    return up[turn++ % up.length] ?? primary;
  };
  /** Rethrows everything except the loss of a replica. */
  const markDown = (driver: Driver, error: unknown): void => {
    const isLost = error instanceof DatabaseError &&
      (error.code === "connection" || error.code === "unknown_outcome");
    if (driver === primary || !isLost) throw error;
    downUntil.set(driver, systemClock.monotonic() + RETRY_AFTER_MS);
  };
  return {
    dialect: primary.dialect,
    acquire: (signal) => primary.acquire(signal),
    checkScript: (text) => primary.checkScript?.(text),
    async execute(query, options) {
      const driver = choose(options);
      try {
        return await driver.execute(query, options);
      } catch (error) {
        markDown(driver, error);
        return await primary.execute(query, options);
      }
    },
    async *stream(query, options) {
      const driver = choose(options);
      let hasBegun = false;
      try {
        for await (const batch of driver.stream(query, options)) {
          hasBegun = true;
          yield batch;
        }
      } catch (error) {
        markDown(driver, error);
        if (hasBegun) throw error;
        yield* primary.stream(query, options);
      }
    },
    async close() {
      await Promise.all([primary, ...replicas].map((driver) => driver.close()));
    },
  };
}
