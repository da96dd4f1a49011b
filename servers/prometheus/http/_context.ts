/** The parts of the database and the server that endpoints use. */
import type { Quota } from "../../../web/api/internal.ts";
import type { Call } from "../../series/http/internal.ts";
import type { SeriesSource } from "../../series/internal.ts";
import type { Internals, MonitorInternals } from "../_internals.ts";
import type { Monitor } from "../monitor.ts";
import type { TimeSeries } from "../time_series.ts";
import type { Peers } from "./_peers.ts";
import type { SeriesCache } from "./_series_cache.ts";
import type { TimeSeriesHttpLimits } from "./limits.ts";
import type { TimeSeriesHandlerOptions } from "./options.ts";

export interface Context extends Internals {
  readonly db: TimeSeries;
  readonly options: TimeSeriesHandlerOptions;
  readonly limits: TimeSeriesHttpLimits;
  readonly monitor: Monitor | undefined;
  readonly monitoring: MonitorInternals | undefined;
  readonly peers: Peers;
  /** The store together with the peers. */
  readonly source: SeriesSource;
  readonly seriesCache: SeriesCache;
  readonly liveQueries: Quota;
  readonly counts: { requests: number; samplesWritten: number; samplesRefused: number };
  readonly metrics: { respond(call: Call): Promise<Response> };
  readonly startedAtMs: number;
  /** Aborts when the handler is closed. */
  readonly closing: AbortSignal;
}

export type Endpoint = (call: Call, context: Context) => Response | Promise<Response>;
