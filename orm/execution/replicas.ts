import { systemClock } from "../../_internal/time.ts";
import type { Driver, DriverQueryOptions } from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import { allowCombining, combiningOf } from "./shortcuts.ts";

/** How long a replica that failed is left out. */
const RETRY_AFTER_MS = 5_000;

/** Whose turn it is, and until when each replica is left out. The drivers of actors share it. */
interface Rotation {
  turn: number;
  readonly downUntil: number[];
}

/** A driver that spreads reads over replicas in turn, and falls back to the primary. */
export function withReplicas(
  primary: Driver,
  replicas: readonly Driver[],
  rotation: Rotation = { turn: 0, downUntil: [] },
): Driver {
  if (replicas.length === 0) return primary;
  const { downUntil } = rotation;
  const choose = ({ replica }: DriverQueryOptions): Driver => {
    if (!replica) return primary;
    const up = replicas.filter((_, at) => (downUntil[at] ?? 0) <= systemClock.monotonic());
    return up[rotation.turn++ % up.length] ?? primary;
  };
  /** Rethrows everything except the loss of a replica. */
  const markDown = (driver: Driver, error: unknown): void => {
    const isLost = error instanceof DatabaseError &&
      (error.code === "connection" || error.code === "unknown_outcome");
    if (driver === primary || !isLost) throw error;
    downUntil[replicas.indexOf(driver)] = systemClock.monotonic() + RETRY_AFTER_MS;
  };
  const routing: Driver = {
    dialect: primary.dialect,
    acquire: (signal) => primary.acquire(signal),
    actAs(actor) {
      const acting = replicas.map((replica) => replica.actAs!(actor));
      return withReplicas(primary.actAs!(actor), acting, rotation);
    },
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
  allowCombining(
    routing,
    routing.execute,
    () => replicas.map(combiningOf).find((combining) => combining !== "all") ?? "all",
  );
  return routing;
}
