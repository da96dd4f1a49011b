export * from "./upgrade_websocket.ts";
export * from "./websocket_client.ts";
export * from "./websocket_connection.ts";
export * from "./websocket_reconnecting.ts";
export * from "./websocket_rooms.ts";
export type { WebSocketServerOptions } from "./accept.ts";
export type { WebSocketCompression } from "./_extension.ts";
export { DEFAULT_WEBSOCKET_LIMITS, type WebSocketLimits } from "./_limits.ts";
export { WebSocketError, type WebSocketMessage } from "./protocol.ts";
