import type { WebSocketLimits } from "./types.ts";

/**
 * The default {@linkcode WebSocketLimits}.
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
