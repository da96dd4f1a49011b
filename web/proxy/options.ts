import type { Clock } from "../../_internal/time.ts";
import type {
  ClientTlsOptions,
  Dialer,
  HttpClientLimits,
  Resolver,
} from "../http_client/internal.ts";
import type { Log } from "../../_internal/log.ts";
import type { CompressOptions } from "../middleware/internal.ts";
import type { StaticFilesOptions } from "../static/internal.ts";
import type { Metrics } from "../telemetry/internal.ts";

/**
 * A way to choose an upstream. All of them respect weights, so `weighted` is `round-robin`.
 *
 * @category Reverse proxy
 */
export type BalanceStrategy =
  | "round-robin"
  | "weighted"
  | "least-connections"
  | "power-of-two"
  | "consistent-hash"
  | "sticky";

/**
 * A server behind the proxy.
 *
 * @category Reverse proxy
 */
export interface UpstreamOptions {
  /**
   * `host:port`, `http://…` or `https://…` for HTTP/1.1; `h2c://…` or `h2://…` for HTTP/2 without and with
   * TLS; `unix:PATH` or `h2c+unix:PATH`. Each address of a name is an upstream of its own.
   */
  url: string;
  /** Its share of the requests. @default {1} */
  weight?: number;
  /** Gets requests only while no other upstream is available. @default {false} */
  backup?: boolean;
}

/**
 * Active health checks: a `GET` at intervals, which passes with a status below 400.
 *
 * @category Reverse proxy
 */
export interface HealthCheckOptions {
  /** The path to ask for. */
  path: string;
  /** The `Host` of the checks. @default {that of `requestHeaders`, or else the upstream's} */
  host?: string;
  /** Time between checks. @default {5000} */
  intervalMs?: number;
  /** Time for one check. @default {2000} */
  timeoutMs?: number;
  /** Passes in a row that bring an upstream back. @default {2} */
  rise?: number;
  /** Failures in a row that mark an upstream as down. @default {3} */
  fall?: number;
}

/**
 * Passive health checks: an upstream whose requests fail is ejected, then tried one request at a
 * time.
 *
 * @category Reverse proxy
 */
export interface CircuitBreakerOptions {
  /** Failures in a row that eject an upstream. @default {5} */
  failures?: number;
  /** Successful trials in a row that bring it back. @default {2} */
  successes?: number;
  /** Time until the first trial; it doubles with each that fails. @default {1000} */
  openMs?: number;
  /** The longest such time. @default {30000} */
  maxOpenMs?: number;
  /** Responds 503 while all upstreams are ejected, instead of trying them anyway. @default {false} */
  failFast?: boolean;
}

/**
 * A limit on requests, beyond which the response is 429. Routes that inherit it share its quota.
 *
 * @category Reverse proxy
 */
export interface ProxyRateLimit {
  /** Requests in each window. */
  rate: number;
  /** The window. @default {1000} */
  windowMs?: number;
  /** Requests at once, for `token-bucket` and `gcra`. @default {rate} */
  burst?: number;
  /**
   * One of `"token-bucket"`, `"gcra"`, `"leaky-bucket"`, `"fixed-window"`,
   * `"sliding-window"` or `"sliding-log"`.
   *
   * @default {"token-bucket"}
   */
  algorithm?: string;
  /** Whose quota a request uses. Requests without that key use their address's. @default {"address"} */
  key?: ForwardOptions["hashKey"];
}

/**
 * A login by basic authentication (RFC 7617).
 *
 * @category Reverse proxy
 */
export interface ProxyBasicAuth {
  /** By user name, the password, or its hash by `htpasswd -nB` or by `hashPassword()`. */
  users: Readonly<Record<string, string>>;
  /** The name of the protected area. @default {"Restricted"} */
  realm?: string;
}

/**
 * A route's own rules for the cache.
 *
 * @category Reverse proxy
 */
export interface ProxyCacheRules {
  /**
   * The lifetime of responses that state none. They are stored only for requests without `Cookie` and
   * `Authorization`, so do not set it where upstreams know clients by anything else. @default {none}
   */
  ttlMs?: number;
  /** Requests with one of these cookies are never served from the cache. @default {none} */
  bypassCookies?: readonly string[];
}

/**
 * Where and how requests are forwarded.
 *
 * @category Reverse proxy
 */
export interface ForwardOptions {
  /** The upstream servers. @default {none} */
  upstreams?: readonly (string | UpstreamOptions)[];
  /** How an upstream is chosen. @default {"round-robin"} */
  balance?: BalanceStrategy;
  /**
   * The key of `consistent-hash`: `"address"`, `"path"`, `"header:NAME"`, `"cookie:NAME"` or
   * `"query:NAME"`. Requests without it are balanced round robin.
   *
   * @default {"address"}
   */
  hashKey?: "address" | "path" | `${"header" | "cookie" | "query"}:${string}`;
  /** The cookie of `sticky`. @default {"upstream"} */
  stickyCookie?: string;
  /** Active health checks. @default {none} */
  healthCheck?: HealthCheckOptions;
  /** Passive health checks. @default {on, with its own defaults} */
  circuitBreaker?: CircuitBreakerOptions;
  /** Statuses that count as failures, for retries and the circuit breaker. @default {none} */
  failureStatuses?: readonly number[];
  /** Further upstreams to try, where nothing was sent or the request can be repeated. @default {2} */
  retries?: number;
  /** Bodies of a stated length up to this are read first, so that they can be repeated. @default {65536} */
  replayBytes?: number;
  /** Time between lookups of the upstreams' names. @default {10000} */
  resolveIntervalMs?: number;
  /** Sends the client's `Host` rather than the upstream's. @default {true} */
  preserveHost?: boolean;
  /**
   * Sends the path as the client wrote it, with repeated slashes and escapes, rather than the normal
   * form that was routed. @default {false}
   */
  preservePath?: boolean;
  /**
   * Fields to set on requests, `Host` included, or to remove where the value is `null`. A route's
   * own replace those that the top level sets, but the top level's removals still apply. Values may
   * hold `$remote_addr`, `$remote_user`, `$scheme`, `$host`, `$http_host`, `$request_method` and
   * `$request_uri`, as in nginx.
   *
   * @default {none}
   */
  requestHeaders?: Readonly<Record<string, string | null>>;
  /**
   * Fields to set on responses or to remove, as in `requestHeaders`. It also applies to the proxy's
   * own responses.
   *
   * @default {none}
   */
  responseHeaders?: Readonly<Record<string, string | null>>;
  /** Timeouts and connections, for each upstream. @default {each limit's own default} */
  limits?: Partial<HttpClientLimits>;
  /**
   * Certificates for upstreams with TLS.
   *
   * @default {the system's authorities, and no client certificate}
   */
  tls?: ClientTlsOptions;
  /** Compresses responses, as `compress()` does. @default {false} */
  compress?: boolean | CompressOptions;
  /** Limits requests, before the login is checked. @default {the enclosing route's, or none} */
  rateLimit?: ProxyRateLimit | false;
  /** Requires a login. @default {the enclosing route's, or none} */
  basicAuth?: ProxyBasicAuth | false;
}

/**
 * The requests of a host and a path. The most specific host wins, then the longest path.
 *
 * @category Reverse proxy
 */
export interface ProxyRoute extends ForwardOptions {
  /** A name without a port, or `*.example.com` for all below one, or a list of them. @default {any} */
  host?: string | readonly string[];
  /** A prefix of whole segments: `/api` takes `/api` and `/api/users`. @default {"/"} */
  path?: string;
  /**
   * The prefix that replaces {@linkcode path}, or a function that rewrites the whole path. A
   * prefix's replacement is reversed in `Location`.
   *
   * @default {the path is kept}
   */
  rewrite?: string | ((path: string) => string);
  /** Whether and how the route uses the proxy's cache. @default {true if the proxy has one} */
  cache?: boolean | ProxyCacheRules;
  /** Serves a folder instead of forwarding: its path, or the options of `staticFiles()`. */
  files?: string | Omit<StaticFilesOptions, "prefix">;
  /** Responds 308 instead of forwarding: to this URL or path, plus the rest of the path and the query. */
  redirect?: string;
  /** Sends a fixed response instead of forwarding. */
  respond?: { status: number; text?: string };
}

/**
 * Options of the shared cache (RFC 9111), which is kept in memory.
 *
 * @category Reverse proxy
 */
export interface ProxyCacheOptions {
  /**
   * The total size of the stored responses. The least recently used are evicted first.
   *
   * @default {67108864}
   */
  maxBytes?: number;
  /** The largest body that is stored. Larger ones pass through. @default {8388608} */
  maxEntryBytes?: number;
  /** Time that a request waits for another that fetches the same URL. @default {5000} */
  lockTimeoutMs?: number;
  /**
   * How long an expired response may be served while the upstreams are unreachable, unless it
   * forbids that.
   *
   * @default {60000}
   */
  maxStaleMs?: number;
  /** Stores responses with `Set-Cookie`, so that all clients get that cookie. @default {false} */
  storeCookies?: boolean;
  /**
   * Also stores responses that state no lifetime and are not `public`, and guesses one from
   * `Last-Modified`. Safe only if upstreams know clients by `Authorization` or `Cookie` alone: a
   * response for an API key in another field would reach everyone. @default {false}
   */
  heuristicFreshness?: boolean;
}

/**
 * Options of a {@linkcode ReverseProxy}. Its own `upstreams` take the requests that match no route.
 *
 * @category Reverse proxy
 */
export interface ReverseProxyOptions extends ForwardOptions {
  /** Routes, which inherit the {@linkcode ForwardOptions} that they leave out. @default {none} */
  routes?: readonly ProxyRoute[];
  /**
   * Proxies in front whose `Forwarded` and `X-Forwarded-*` are trusted, as for `serve()`.
   *
   * @default {no proxy is trusted}
   */
  trustedProxies?: readonly string[];
  /** Caches responses. @default {false} */
  cache?: boolean | ProxyCacheOptions;
  /** Receives an entry for each failed request and each change of health. @default {none} */
  log?: Log;
  /**
   * Records the durations of requests by route, and the counts of upstreams and cache. A reload
   * keeps it.
   *
   * @default {none}
   */
  metrics?: Metrics;
  /** Times the cache, health checks and circuit breakers. A reload keeps it. @default {the real time} */
  clock?: Clock;
  /** Looks up the upstreams' names. @default {the system's resolver} */
  resolve?: Resolver;
  /** Opens connections. @default {sockets of the system} */
  dial?: Dialer;
  /**
   * Called with an upstream's URL and 1 when a request is sent there, and with -1 when its response
   * or tunnel has ended, also after a reload has removed the upstream: a server can be stopped once
   * its sum is 0.
   *
   * @default {none}
   */
  onActive?: (upstream: string, change: 1 | -1) => void;
}
