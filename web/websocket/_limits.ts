/**
 * Bounds on what the other end of a WebSocket may cost. `Infinity` takes one off.
 *
 * @category WebSockets
 */
export interface WebSocketLimits {
  /** A message that comes, before and after it is inflated; close code 1009 beyond. @default {16777216} */
  maxPayloadBytes: number;
  /** The frames of one message; 1009 beyond. @default {131072} */
  maxFragments: number;
  /** Unsent bytes beyond which the next `send()` cuts off a peer as too slow. @default {16777216} */
  maxBufferedBytes: number;
  /** Time between pings. A peer that is silent after two of them is cut off. @default {30000} */
  heartbeatMs: number;
  /** Time for the closing handshake, in milliseconds. @default {5000} */
  closeTimeoutMs: number;
}

/**
 * The {@linkcode WebSocketLimits} unless others are given.
 *
 * @category WebSockets
 */
export const DEFAULT_WEBSOCKET_LIMITS: Readonly<WebSocketLimits> = {
  maxPayloadBytes: 16_777_216,
  maxFragments: 131_072,
  maxBufferedBytes: 16_777_216,
  heartbeatMs: 30_000,
  closeTimeoutMs: 5_000,
};
