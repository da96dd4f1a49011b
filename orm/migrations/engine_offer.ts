/**
 * Gives migrations the SQL engine without an import, which would add 2 MB to their bundle. The
 * engine is there when the ORM runs unbundled, and in a bundle that uses `open()`.
 */
import type { EngineDriver, openEngine } from "../_engine_driver.ts";

/** The ways to start the engine. */
export interface EngineOffer {
  readonly Driver: typeof EngineDriver;
  readonly open: typeof openEngine;
}

let offered: EngineOffer | undefined;

/** Records the offer, and returns it. */
export function offerEngine(offer: EngineOffer): EngineOffer {
  return offered = offer;
}

/** Returns `undefined` if a bundler has left the engine out. */
export function offeredEngine(): EngineOffer | undefined {
  return offered;
}
