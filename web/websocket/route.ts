/** The handler behind `app.ws()`. The protocol is loaded with the first handshake. */
import { importOutsideContext } from "../../_internal/async_context.ts";
import type { Context, RouteHandler } from "../context.ts";
import { entered } from "../routing/route_table.ts";
import { serverSettingsOf } from "./_server_settings.ts";
import type { WebSocketServerOptions } from "./types.ts";
import type { WebSocketConnection } from "./websocket_connection.ts";

let handshake: typeof import("./accept.ts") | undefined;

/** Checks a WebSocket route now, and returns its handler. */
export function webSocketRoute(
  pattern: string,
  handler: (socket: WebSocketConnection, context: Context) => unknown,
  options: WebSocketServerOptions,
): RouteHandler {
  if (typeof handler !== "function") {
    throw new TypeError(`Cannot add the WebSocket route "${pattern}": it has no handler`);
  }
  const settings = serverSettingsOf(options);

  const accept = (c: Context): Response => {
    const around = entered.get(c) ?? [];
    const report = (error: unknown) => {
      // The request has left the joined applications by now.
      entered.set(c, around);
      void c.errorResponse(error);
    };
    const acceptor = new handshake!.WebSocketAcceptor(settings);
    return acceptor.accept(c.lazyReq, c.info, (socket) => handler(socket, c), report);
  };
  return (c) => handshake === undefined ? loadHandshake().then(() => accept(c)) : accept(c);
}

async function loadHandshake(): Promise<void> {
  handshake = await importOutsideContext(() => import("./accept.ts"));
}
