/**
 * WebSocket servers and clients (RFC 6455).
 *
 * `@groundwork/std/web` has the same names; this entry loads less.
 *
 * @module
 */
export {
  connectWebSocket,
  DEFAULT_WEBSOCKET_LIMITS,
  ReconnectingWebSocket,
  type ReconnectingWebSocketOptions,
  upgradeWebSocket,
  type WebSocketClientOptions,
  type WebSocketClosed,
  type WebSocketCompression,
  type WebSocketConnection,
  WebSocketError,
  type WebSocketLimits,
  type WebSocketMessage,
  WebSocketRooms,
  type WebSocketServerOptions,
} from "./websocket.ts";
export type { RoomFrame } from "./types.ts";
export type { BroadcastOptions, WebSocketRoomsOptions } from "./websocket_rooms.ts";

// Types that the signatures above name.
export type {
  ChannelBackend,
  ChannelEntry,
  ChannelHistory,
  ChannelSubscriber,
  ChannelSubscription,
} from "../../_internal/channels/types.ts";
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { Bindings, ConnectionInfo, ExecutionContext, UpgradedConnection } from "../handler.ts";
export type {
  ClientTlsOptions,
  Dialer,
  DialOptions,
  DialTarget,
  Resolver,
} from "../http_client/dial.ts";
