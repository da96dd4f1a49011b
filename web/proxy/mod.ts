/**
 * A reverse proxy with load balancing and a cache.
 *
 * `@groundwork/std/web` has the same names; this entry loads less.
 *
 * @module
 */
export {
  type BalanceStrategy,
  type CircuitBreakerOptions,
  type ForwardOptions,
  type HealthCheckOptions,
  type ProxyBasicAuth,
  type ProxyCacheOptions,
  type ProxyCacheRules,
  type ProxyCacheStats,
  type ProxyRateLimit,
  type ProxyRoute,
  type ProxyRouteStats,
  ReverseProxy,
  type ReverseProxyOptions,
  type ReverseProxyStats,
  type UpstreamOptions,
  type UpstreamStats,
} from "./proxy.ts";
export { proxy, type ProxyOptions } from "./proxy_fetch.ts";
