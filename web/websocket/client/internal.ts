/** The client's side of WebSockets, for other units. `../mod.ts` would also bring rooms and reconnection. */
export { connectWebSocket } from "../websocket_client.ts";
