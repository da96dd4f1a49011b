/** The paths of the API, with the methods and the rights that each needs. */
import type { OptionalApi } from "../../common/prometheus_apis.ts";
import { ALERTMANAGER_PATH } from "../../alerts/internal.ts";
import { TEXT_TYPE } from "../../series/http/internal.ts";
import { cleanTombstones, deleteSeries, reload, snapshot } from "./_admin.ts";
import type { Endpoint } from "./_context.ts";
import { failureOf } from "./_failure.ts";
import { federate } from "./_federation.ts";
import { liveQuery } from "./_live_query.ts";
import { labelNames, labelValues, metadata, series } from "./_look_ups.ts";
import * as monitoring from "./_monitoring.ts";
import { otlpWrite } from "./_otlp.ts";
import { formatQuery, instantQuery, rangeQuery } from "./_queries.ts";
import { remoteRead } from "./_remote_read.ts";
import { remoteWrite } from "./_remote_write.ts";
import { buildInfo, flags, runtimeInfo, tsdbStatus } from "./_status.ts";
import { importText } from "./_text_import.ts";

export interface Route {
  readonly methods: readonly string[];
  readonly endpoint: Endpoint;
  /** `open` needs no secret, since probes seldom have one. */
  readonly access: "open" | "user";
  /** The API that must be on. */
  readonly api?: OptionalApi;
}

const LABEL_VALUES = "/api/v1/label/:name/values";
const ALERTMANAGER = "/api/v2/*", ALERTMANAGER_PATHS = new RegExp(`^${ALERTMANAGER_PATH}$`);

function read(endpoint: Endpoint): Route {
  return { methods: ["GET", "POST"], endpoint, access: "user" };
}

function write(endpoint: Endpoint, api: OptionalApi): Route {
  return { methods: ["POST", "PUT"], endpoint, access: "user", api };
}

function probe(state: string): Route {
  const endpoint: Endpoint = (call, { store }) => {
    if (store.signal.aborted) throw failureOf("closed", "the database is closed");
    if (store.folder?.failure()) {
      throw failureOf("closed", "the data folder was deleted or replaced");
    }
    if (store.syncFailure) throw failureOf("closed", store.syncFailure);
    return call.whole(TEXT_TYPE, `Prometheus Server is ${state}.\n`);
  };
  return { methods: ["GET", "HEAD"], endpoint, access: "open" };
}

export const ROUTES: ReadonlyMap<string, Route> = new Map(Object.entries(
  {
    "/api/v1/query": read(instantQuery),
    "/api/v1/query_range": read(rangeQuery),
    "/api/v1/query_live": { methods: ["GET"], endpoint: liveQuery, access: "user" },
    // No exemplars are stored, but Grafana asks whether there are any.
    "/api/v1/query_exemplars": read((call) => call.data([])),
    "/api/v1/format_query": read(formatQuery),
    "/api/v1/series": read(series),
    "/api/v1/labels": read(labelNames),
    [LABEL_VALUES]: read(labelValues),
    "/api/v1/metadata": read(metadata),
    "/api/v1/rules": read(monitoring.rules),
    "/api/v1/alerts": read(monitoring.alerts),
    "/api/v1/alertmanagers": read(monitoring.alertmanagers),
    "/api/v1/targets": read(monitoring.targets),
    "/api/v1/targets/metadata": read(monitoring.targetMetadata),
    "/api/v1/scrape_pools": read(monitoring.scrapePools),
    "/api/v1/status/config": read(monitoring.config),
    "/api/v1/status/buildinfo": read(buildInfo),
    "/api/v1/status/runtimeinfo": read(runtimeInfo),
    "/api/v1/status/flags": read(flags),
    "/api/v1/status/tsdb": read(tsdbStatus),
    // The log is replayed before there is a handler.
    "/api/v1/status/walreplay": read((call) => call.data({ min: 0, max: 0, current: 0 })),
    "/api/v1/write": write(remoteWrite, "remote-write-receiver"),
    "/api/v1/read": { methods: ["POST"], endpoint: remoteRead, access: "user" },
    "/api/v1/import/prometheus": write(importText, "remote-write-receiver"),
    "/api/v1/admin/tsdb/delete_series": write(deleteSeries, "admin-api"),
    "/api/v1/admin/tsdb/clean_tombstones": write(cleanTombstones, "admin-api"),
    "/api/v1/admin/tsdb/snapshot": write(snapshot, "admin-api"),
    "/api/v1/otlp/v1/metrics": write(otlpWrite, "otlp-receiver"),
    [ALERTMANAGER]: { ...read(monitoring.alertmanager), methods: ["GET", "POST", "DELETE"] },
    "/federate": read(federate),
    "/metrics": read((call, { metrics }) => metrics.respond(call)),
    "/-/healthy": probe("Healthy"),
    "/-/ready": probe("Ready"),
    "/-/reload": write(reload, "lifecycle"),
  } satisfies Record<string, Route>,
));

/** The key of a path in {@linkcode ROUTES}, if it has one. */
export function routeName(path: string): string | undefined {
  if (ALERTMANAGER_PATHS.test(path)) return ALERTMANAGER;
  if (ROUTES.has(path) && path !== ALERTMANAGER) return path;
  return /^\/api\/v1\/label\/[^/]+\/values$/.test(path) ? LABEL_VALUES : undefined;
}
