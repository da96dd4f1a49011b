import type { ConnectionInfo } from "../handler.ts";
import type { WebSocketConnection } from "./websocket_connection.ts";
import { WebSocketAcceptor } from "./accept.ts";
import { serverSettingsOf } from "./_server_settings.ts";
import type { WebSocketServerOptions } from "./types.ts";

/**
 * Accepts a WebSocket over HTTP/1.1 (RFC 6455) or HTTP/2 (RFC 8441), also under `Deno.serve`. The
 * handler returns the response that this returns, and `onOpen` gets the socket, which stays open
 * until either end closes it. A request that is not a valid handshake gets 426 or 400, one from a
 * foreign origin 403.
 *
 * @example
 * ```ts
 * import { connectWebSocket, serve, upgradeWebSocket } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = serve({ port: 0 }, (request, info) => {
 *   return upgradeWebSocket(request, info, (socket) => socket.readable.pipeTo(socket.writable));
 * });
 * await using socket = await connectWebSocket(server.url);
 * socket.send("hello");
 * assertEquals(await socket.receive(), "hello");
 * ```
 *
 * @throws {TypeError} If an option is unknown, or the server cannot hand over connections.
 * @throws {RangeError} If a limit or a window size is out of range.
 *
 * @category WebSockets
 */
export function upgradeWebSocket(
  request: Request,
  info: ConnectionInfo,
  onOpen: (socket: WebSocketConnection) => unknown,
  options: WebSocketServerOptions = {},
): Response {
  return new WebSocketAcceptor(serverSettingsOf(options)).accept(request, info, onOpen);
}
