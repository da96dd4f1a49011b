import type { BalanceStrategy } from "./options.ts";

/**
 * The state and the counts of an upstream.
 *
 * @category Reverse proxy
 */
export interface UpstreamStats {
  /** Its URL as it was given, and the address that a name led to. */
  name: string;
  /** `down` by health checks; `ejected`, then `recovering`, by the circuit breaker. */
  state: "up" | "down" | "ejected" | "recovering";
  /** Its weight. */
  weight: number;
  /** Requests and tunnels in flight. */
  active: number;
  /** Attempts so far, excluding health checks. */
  requests: number;
  /** Those that failed. */
  failures: number;
  /** How often it was taken out. */
  ejections: number;
}

/**
 * A route and its upstreams.
 *
 * @category Reverse proxy
 */
export interface ProxyRouteStats {
  /** Host and path. */
  name: string;
  /** Its strategy. */
  balance: BalanceStrategy;
  /** Its upstreams. */
  upstreams: UpstreamStats[];
}

/**
 * Counts of a proxy's cache.
 *
 * @category Reverse proxy
 */
export interface ProxyCacheStats {
  /** Requests that waited for no upstream. */
  hits: number;
  /** Requests that were forwarded, for validation too. */
  misses: number;
  /** The stored bytes. */
  sizeBytes: number;
}

/**
 * Counts of a {@linkcode ReverseProxy}.
 *
 * @category Reverse proxy
 */
export interface ReverseProxyStats {
  /** Requests so far. */
  requests: number;
  /** Attempts beyond a request's first. */
  retries: number;
  /** Requests for which no upstream had a response. */
  failures: number;
  /** The routes, in the order in which they are tried. */
  routes: ProxyRouteStats[];
  /** The cache, if there is one. */
  cache: ProxyCacheStats | undefined;
}
