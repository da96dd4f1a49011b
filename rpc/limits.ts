/**
 * Bounds on what the clients of an {@linkcode RpcServer} may do.
 *
 * @category Server
 */
export interface RpcServerLimits {
  /** The longest message, with its files, in bytes. A longer one fails its call with `too_large`; the connection goes on. @default {16777216} */
  messageBytes: number;
  /** Calls of one connection that run at once; `overloaded` beyond. Clients know it and wait. @default {4096} */
  callsPerConnection: number;
  /** Objects and results that one connection may hold; `overloaded` beyond. @default {4096} */
  objectsPerConnection: number;
  /**
   * The total number of connections, and separately of calls over plain HTTP requests. Further ones
   * are refused.
   *
   * @default {16384}
   */
  connections: number;
  /** Time from the connection's start to the end of its handshake, in milliseconds. @default {10000} */
  handshakeTimeoutMs: number;
  /** Time that a call may take, in milliseconds; `Infinity` for as long as its client waits. @default {Infinity} */
  handleTimeoutMs: number;
  /**
   * The idle time after which a client is pinged, in milliseconds. If it stays silent for as long
   * again, the connection is closed.
   *
   * @default {60000}
   */
  keepAliveMs: number;
  /** Time that `close()` waits for calls that run, in milliseconds. @default {10000} */
  shutdownTimeoutMs: number;
}

/**
 * The default {@linkcode RpcServerLimits}.
 *
 * @category Server
 */
export const DEFAULT_RPC_SERVER_LIMITS: Readonly<RpcServerLimits> = {
  messageBytes: 16_777_216,
  callsPerConnection: 4_096,
  objectsPerConnection: 4_096,
  connections: 16_384,
  handshakeTimeoutMs: 10_000,
  handleTimeoutMs: Infinity,
  keepAliveMs: 60_000,
  shutdownTimeoutMs: 10_000,
};
