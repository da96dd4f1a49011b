/** The paths of the API. */
import { importOutsideContext } from "../../../_internal/async_context.ts";
import { ALERTMANAGER_PATH, respondAsAlertmanager } from "../../alerts/internal.ts";
import { API_PATH } from "../protocol.ts";
import { deleteLines, READS } from "./_api.ts";
import type { Endpoint } from "./_context.ts";
import { bulk, clusterHealth, clusterInfo, indexOne, pushLines } from "./_documents.ts";
import type { Dialect } from "./_failures.ts";
import * as loki from "./_loki_api.ts";
import { push } from "./_loki_push.ts";
import { pushOtlp } from "./_otlp.ts";

export interface Route {
  /** The whole path. A group is the endpoint's `name`. */
  readonly path: RegExp;
  /** The label `route` of its metrics. */
  readonly name: string;
  readonly methods: readonly string[];
  readonly endpoint: Endpoint;
  /** The token that it needs: none, an agent's at least, or the server's. */
  readonly access: "open" | "send" | "read";
  readonly dialect: Dialect;
}

type Row = [path: string, methods: string, endpoint: Endpoint, access: Route["access"]];

const LOKI = "/loki/api/v1";
const BUILD_INFO = {
  version: loki.LOKI_VERSION,
  revision: "groundwork",
  branch: "",
  buildUser: "",
  buildDate: "",
  goVersion: "",
};

const ready: Endpoint = ({ store }) =>
  store.failure === undefined
    ? new Response("ready\n")
    : new Response("not ready: the data folder was deleted or replaced\n", { status: 503 });

/** Loads an endpoint that only Grafana calls. */
function discovery(name: keyof typeof import("./_discovery.ts")): Endpoint {
  return async (exchange) =>
    (await importOutsideContext(() => import("./_discovery.ts")))[name](exchange);
}

const alertmanager: Endpoint = ({ alerts, call }) => respondAsAlertmanager(alerts.notifier, call);

const TABLE: Readonly<Record<Dialect, readonly Row[]>> = {
  loki: [
    [`${LOKI}/push`, "POST", push, "send"],
    [`${LOKI}/query`, "GET POST", loki.queryInstant, "read"],
    [`${LOKI}/query_range`, "GET POST", loki.queryRange, "read"],
    [`${LOKI}/labels?`, "GET POST", loki.labels, "read"],
    [`${LOKI}/label/([^/]+)/values`, "GET POST", loki.labels, "read"],
    [`${LOKI}/series`, "GET POST", loki.series, "read"],
    [`${LOKI}/index/stats`, "GET POST", loki.indexStats, "read"],
    [`${LOKI}/index/volume`, "GET POST", discovery("volume"), "read"],
    [`${LOKI}/index/volume_range`, "GET POST", discovery("volumeRange"), "read"],
    [`${LOKI}/detected_labels`, "GET POST", discovery("detectedLabels"), "read"],
    [`${LOKI}/detected_fields`, "GET POST", discovery("detectedFields"), "read"],
    [`${LOKI}/detected_field/([^/]+)/values`, "GET POST", discovery("detectedFields"), "read"],
    [`${LOKI}/patterns`, "GET POST", discovery("patterns"), "read"],
    [`${LOKI}/format_query`, "GET POST", discovery("format"), "read"],
    [`${LOKI}/drilldown-limits`, "GET", discovery("drilldownLimits"), "read"],
    [`${LOKI}/tail`, "GET", loki.tailBySocket, "read"],
    [`${LOKI}/status/buildinfo`, "GET", () => Response.json(BUILD_INFO), "send"],
    ["/metrics", "GET", ({ metrics, call }) => metrics(call.request), "read"],
    ["/ready", "GET HEAD", ready, "open"],
  ],
  own: [
    ...Object.entries(READS).map((
      [name, endpoint],
    ): Row => [`${API_PATH}/${name}`, "GET", endpoint, "read"]),
    [ALERTMANAGER_PATH, "GET POST DELETE", alertmanager, "read"],
    [`${API_PATH}/delete`, "POST", deleteLines, "read"],
    [`${API_PATH}/lines`, "POST", pushLines, "send"],
  ],
  otlp: [["(?:/otlp)?/v1/logs", "POST", pushOtlp, "send"]],
  elasticsearch: [
    ["(?:/([^/]+))?(?:/[^/]+)?/_bulk", "POST PUT", bulk, "send"],
    // rsyslog's default type is "events".
    ["/([^/]+)/(?:_doc|events)", "POST", indexOne, "send"],
    ["/_(?:cluster|cat)/health", "GET HEAD", clusterHealth, "send"],
    ["", "GET HEAD", clusterInfo, "send"],
  ],
};

export const ROUTES: readonly Route[] = Object.entries(TABLE).flatMap(([dialect, rows]) =>
  rows.map(([path, methods, endpoint, access]) => (
    {
      path: new RegExp(`^${path}/?$`),
      name: path.replaceAll("([^/]+)", "name").match(/[a-z]+\d?/g)?.join("_") ?? "root",
      methods: methods.split(" "),
      endpoint,
      access,
      dialect: dialect as Dialect,
    }
  ))
);
