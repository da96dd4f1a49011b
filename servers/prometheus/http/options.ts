import { OPTIONAL_APIS, type OptionalApi } from "../../common/prometheus_apis.ts";
import type { Log } from "../../../_internal/log.ts";
import type { OptionRules } from "../../../_internal/options.ts";
import { ACCESS_RULES } from "../../../web/api/internal.ts";
import type { ClientTlsOptions } from "../../../web/http_client/mod.ts";
import type { Monitor } from "../monitor.ts";
import type { TimeSeriesHttpLimits } from "./limits.ts";

/** Another server that queries read from. */
export interface TimeSeriesPeer {
  /** The root of its API, such as `http://10.0.0.7:9090`, or a remote read endpoint that ends in `/read`. */
  url: string;
  /** The user for Basic authentication. */
  username?: string | undefined;
  /** The password for Basic authentication. */
  password?: string;
  /** A bearer token. */
  token?: string;
  /** The certificates to trust and to present. */
  tls?: ClientTlsOptions | undefined;
}

/** The options that the handler and the server share. */
export interface TimeSeriesApiOptions {
  /** Requires this password: by Basic authentication with any user, or as a bearer token. */
  password?: string;
  /** Requires this token, in the same ways. With a password too, either is enough. */
  token?: string;
  /** Allows deleting series, taking snapshots and reloading the configuration. Default: false. */
  admin?: boolean | undefined;
  /** The APIs that are off whatever `admin` says, by the ends of Prometheus' `--web.enable-…` flags. Default: none. */
  disabledApis?:
    | readonly ("admin-api" | "lifecycle" | "otlp-receiver" | "remote-write-receiver")[]
    | undefined;
  /** Responds to a write only when it is on disk, as `?sync=true` does for one request. Default: false. */
  sync?: boolean | undefined;
  /** The URL at which users reach the server, if that is through a proxy or a name. */
  externalUrl?: string | undefined;
  /** A path, such as `/prometheus`, below which the API is served too. Default: the path of `externalUrl`. */
  routePrefix?: string | undefined;
  /** The origins, such as `https://app.example.com`, whose pages may use the API. */
  allowedOrigins?: readonly string[] | undefined;
  /** Other servers whose series queries see too. */
  peers?: readonly (string | TimeSeriesPeer)[] | undefined;
  /** The labels that tell replicas apart. Results leave them out, and merge the replicas' series. */
  replicaLabels?: readonly string[] | undefined;
}

/** Options of {@linkcode createHandler}. */
export interface TimeSeriesHandlerOptions extends TimeSeriesApiOptions {
  /** The source of rules, alerts, targets and external labels. */
  monitor?: Monitor | undefined;
  /** Limits in place of {@linkcode DEFAULT_TIME_SERIES_HTTP_LIMITS}. */
  limits?: Partial<TimeSeriesHttpLimits> | undefined;
  /** Receives refused writes and failures. Default: the database's log. */
  log?: Log | undefined;
}

export const SECRETS = { guards: ["password", "token"] };

export const API_RULES: OptionRules<TimeSeriesApiOptions> = {
  ...ACCESS_RULES,
  routePrefix: "string",
  admin: "boolean",
  disabledApis: {
    expected: `an array of ${OPTIONAL_APIS.join(", ")}`,
    test: (value) => Array.isArray(value) && value.every((api) => OPTIONAL_APIS.includes(api)),
  },
  sync: "boolean",
  peers: "array",
  replicaLabels: "strings",
};

export function isEnabled(
  { admin, disabledApis }: TimeSeriesApiOptions,
  api: OptionalApi,
): boolean {
  return (admin === true || api.endsWith("-receiver")) && !disabledApis?.includes(api);
}
