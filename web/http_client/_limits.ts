import type { HttpClientLimits } from "./types.ts";

/**
 * The default {@linkcode HttpClientLimits}.
 *
 * @category Clients
 */
export const DEFAULT_HTTP_CLIENT_LIMITS: Readonly<HttpClientLimits> = {
  maxConnections: 1_024,
  queuedRequests: 4_096,
  headerBytes: 65_536,
  headerCount: 256,
  bodyBytes: 104_857_600,
  queueTimeoutMs: 30_000,
  connectTimeoutMs: 10_000,
  writeTimeoutMs: 60_000,
  headTimeoutMs: 60_000,
  bodyTimeoutMs: 60_000,
  idleTimeoutMs: 4_000,
};
