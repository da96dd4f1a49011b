import { checkOptions } from "../../_internal/options.ts";
import type { WebSocketConnection } from "./websocket_connection.ts";
import type { WebSocketMessage } from "./protocol.ts";

const BROADCAST_RULES = { except: "object" } as const;

/**
 * Named groups of WebSockets. A socket leaves its rooms when it closes, and a room exists while it has
 * members. A slow member holds up nobody: its own `maxBufferedBytes` cuts it off.
 *
 * @example
 * ```ts
 * import { App, WebSocketRooms } from "@groundwork/std/web";
 *
 * const rooms = new WebSocketRooms();
 * new App().ws("/chat/:room", (socket, c) => {
 *   rooms.join(c.param("room"), socket);
 *   socket.onMessage((message) => rooms.broadcast(c.param("room"), message, { except: socket }));
 * });
 * ```
 *
 * @category WebSockets
 */
export class WebSocketRooms {
  readonly #members = new Map<string, Set<WebSocketConnection>>();
  readonly #joined = new WeakMap<WebSocketConnection, Set<string>>();

  /** The names of the rooms. */
  get names(): string[] {
    return [...this.#members.keys()];
  }

  /** The sockets in a room. */
  members(room: string): ReadonlySet<WebSocketConnection> {
    return this.#members.get(room) ?? new Set();
  }

  /**
   * Adds a socket to a room, unless it is closed.
   *
   * @example
   * ```ts
   * import { App, connectWebSocket, serve, WebSocketRooms } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const rooms = new WebSocketRooms();
   * const app = new App().ws("/chat", async (socket) => {
   *   rooms.join("general", socket);
   *   for await (const message of socket) rooms.broadcast("general", message);
   * });
   * await using server = serve({ port: 0 }, app);
   *
   * await using socket = await connectWebSocket(`${server.url}/chat`);
   * socket.send("Hello");
   * assertEquals(await socket.receive(), "Hello");
   * ```
   */
  join(room: string, socket: WebSocketConnection): void {
    if (!socket.isOpen) return;
    const joined = this.#joined.get(socket) ?? new Set();
    if (!this.#joined.has(socket)) {
      socket.closed.then(() => joined.forEach((each) => this.leave(each, socket)));
    }
    this.#joined.set(socket, joined.add(room));
    this.#members.set(
      room,
      (this.#members.get(room) ?? new Set<WebSocketConnection>()).add(socket),
    );
  }

  /** Takes a socket out of a room. */
  leave(room: string, socket: WebSocketConnection): void {
    this.#joined.get(socket)?.delete(room);
    const members = this.#members.get(room);
    if (members?.delete(socket) && members.size === 0) this.#members.delete(room);
  }

  /**
   * Sends a message to a room's members, and returns how many took it.
   *
   * @example
   * ```ts
   * import { App, connectWebSocket, serve, WebSocketRooms } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const rooms = new WebSocketRooms();
   * const app = new App().ws("/chat", async (socket) => {
   *   rooms.join("general", socket);
   *   for await (const message of socket) rooms.broadcast("general", message);
   * });
   * await using server = serve({ port: 0 }, app);
   *
   * await using socket = await connectWebSocket(`${server.url}/chat`);
   * socket.send("Hello");
   * assertEquals(await socket.receive(), "Hello");
   * ```
   */
  broadcast(
    room: string,
    message: WebSocketMessage,
    options: {
      /** A connection that does not get the message, such as its sender. @default {none} */
      except?: WebSocketConnection;
    } = {},
  ): number {
    options = checkOptions("broadcast()", options, BROADCAST_RULES);
    let count = 0;
    for (const socket of this.members(room)) {
      if (socket !== options.except && socket.send(message)) count++;
    }
    return count;
  }
}
