import type { Log } from "../../../_internal/log.ts";
import { integer, type OptionRules } from "../../../_internal/options.ts";
import type { Clock } from "../../../_internal/time.ts";
import { SEARCH_VERSION_RULE } from "../../common/versions.ts";
import { ACCESS_RULES } from "../../../web/api/internal.ts";
import type { ClientTlsOptions } from "../../../web/http_client/mod.ts";
import type { SearchIndex } from "../search_index.ts";
import type { SearchHttpLimits } from "./limits.ts";

/** Options of {@linkcode createHandler}, which a server takes too. */
export interface SearchHandlerOptions {
  /** The folder in which each index has a sub-folder of its name. Without it, the indexes are in memory. */
  dataDir?: string;
  /** Indexes that are open already, by the names under which to serve them. They stay open. */
  // deno-lint-ignore no-explicit-any
  indexes?: Readonly<Record<string, SearchIndex<any>>> | undefined;
  /**
   * The version to answer as: one of Elasticsearch, such as `8` or `"7.17.9"`, or of OpenSearch, `2` or `3`. Features
   * that it lacks are refused. By default the server reports Elasticsearch 8.17.0, and has the features of both.
   */
  version?: string | number | undefined;
  /** False acknowledges writes without fsync. Default: true. */
  sync?: boolean | undefined;
  /** Requires this password: by Basic authentication with any user, or as a bearer token. */
  password?: string;
  /** Requires this token, in the same ways or as `Authorization: ApiKey`. With a password too, either is enough. */
  token?: string;
  /** The URL at which users reach the server, if that is through a proxy or a name. */
  externalUrl?: string | undefined;
  /** The origins, such as `https://app.example.com`, whose pages may use the API. */
  allowedOrigins?: readonly string[] | undefined;
  /** The URLs of all servers that share the indexes, this one included, in the same order on each. */
  nodes?: readonly string[] | undefined;
  /** This server's place in `nodes`, from 0. */
  node?: number | undefined;
  /** The certificates to trust and to present when calling the other servers. */
  nodeTls?: ClientTlsOptions | undefined;
  /**
   * The most threads that search, the server's own included. The others start only once searches of
   * indexes in `dataDir` have kept it busy for a second. Default: the number of cores, up to 8,
   * or 1 with a heap of less than 512 MiB.
   */
  threads?: number | undefined;
  /** Limits in place of {@linkcode DEFAULT_SEARCH_HTTP_LIMITS}. */
  limits?: Partial<SearchHttpLimits> | undefined;
  /** Receives new and deleted indexes, and failures. By default, only failures go to the console. */
  log?: Log | undefined;
  /** A clock in place of the real one. */
  clock?: Clock | undefined;
}

export const HANDLER_POLICY = {
  guards: ["password", "token", "dataDir"],
  aliases: { path: "dataDir", data: "dataDir", host: "hostname", peers: "nodes" },
};

export const HANDLER_RULES: OptionRules<SearchHandlerOptions> = {
  dataDir: "string",
  indexes: "object",
  version: SEARCH_VERSION_RULE,
  sync: "boolean",
  ...ACCESS_RULES,
  nodes: "strings",
  node: integer(0),
  nodeTls: "object",
  threads: integer(1, 256),
  limits: "object",
  log: "log",
  clock: "clock",
};
