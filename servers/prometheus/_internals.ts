/** The parts of a database that the server and the monitor use, and that programs do not see. */
import type { Log } from "../../_internal/log.ts";
import type { Clock } from "../../_internal/time.ts";
import type { Notifier } from "../alerts/internal.ts";
import type { MetricRow } from "../series/internal.ts";
import type { QueryEngine } from "../series/promql/internal.ts";
import type { MetadataTable } from "./_metadata.ts";
import type { Store } from "./storage/store.ts";

export interface Internals {
  readonly store: Store;
  readonly engine: QueryEngine;
  readonly clock: Clock;
  readonly log: Log;
  readonly metadata: MetadataTable;
}

export const INTERNALS: WeakMap<object, Internals> = new WeakMap();

/** The same for a monitor. */
export interface MonitorInternals {
  readonly notifier: Notifier;
  readonly reloads: { readonly isSuccessful: boolean; readonly lastSuccessMs: number };
  promotes(attribute: string): boolean;
  metrics(): MetricRow[];
}

export const MONITORS: WeakMap<object, MonitorInternals> = new WeakMap();

export function internalsOf(db: object): Internals {
  const internals = INTERNALS.get(db);
  if (!internals) {
    throw new TypeError("Cannot use the database: it is not a TimeSeries from open()");
  }
  return internals;
}
