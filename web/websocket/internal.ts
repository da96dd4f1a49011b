/** The server's side of WebSockets, for other units. `mod.ts` would also bring an HTTP client. */
export type { ConnectionInfo } from "../handler.ts";
export { upgradeWebSocket } from "./upgrade_websocket.ts";
export type { WebSocketConnection } from "./websocket_connection.ts";
