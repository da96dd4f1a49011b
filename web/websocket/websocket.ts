export * from "./upgrade_websocket.ts";
export * from "./websocket_client.ts";
export * from "./websocket_connection.ts";
export * from "./websocket_reconnecting.ts";
export * from "./websocket_rooms.ts";
export type {
  WebSocketCompression,
  WebSocketLimits,
  WebSocketMessage,
  WebSocketServerOptions,
} from "./types.ts";
export { DEFAULT_WEBSOCKET_LIMITS } from "./_limits.ts";
export { WebSocketError } from "./protocol.ts";
