import { BACKEND, Publisher } from "../../_internal/channels/publisher.ts";
import type { ChannelBackend } from "../../_internal/channels/types.ts";
import { checkOptions, integer, type OptionRules } from "../../_internal/options.ts";
import { RoomMember, toPayload } from "./_room_member.ts";
import type { WebSocketConnection } from "./websocket_connection.ts";
import type { WebSocketMessage } from "./types.ts";

const BROADCAST_RULES = { except: "object" } as const;
const JOIN_RULES = { lastId: "string", signal: "signal" } as const;
const RULES: OptionRules<WebSocketRoomsOptions> = {
  backend: BACKEND,
  name: "string",
  history: integer(1),
  maxQueued: integer(0),
};

/**
 * Options of {@linkcode WebSocketRooms}. Without a `backend`, the other options do not apply.
 *
 * @category WebSockets
 */
export interface WebSocketRoomsOptions {
  /**
   * Shares the broadcasts with other processes. Clients then get each as a {@linkcode RoomFrame}.
   *
   * @default {none}
   */
  backend?: ChannelBackend;
  /**
   * Keeps these rooms apart from others in the same backend. It is refused without a backend.
   *
   * @default {""}
   */
  name?: string;
  /**
   * How many messages of each room are kept for clients that connect again, and for a process that
   * falls behind.
   *
   * @default {1000}
   */
  history?: number;
  /**
   * How many messages of a room may wait for a client that reads slowly. Beyond that, its socket
   * closes with 1013.
   *
   * @default {1000}
   */
  maxQueued?: number;
}

/** The things to end when a socket leaves a room. */
interface Membership {
  member?: RoomMember;
  subscription?: Disposable;
  stopWatching?: () => void;
}

/**
 * Named groups of WebSockets. A socket leaves its rooms when it closes, and a room exists while it has
 * members. A slow member holds up nobody: its own `maxBufferedBytes` cuts it off.
 *
 * With a `backend`, a broadcast reaches the members in all processes, in one order, and a client that
 * connects again can get what it missed.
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
  readonly #joined = new WeakMap<WebSocketConnection, Map<string, Membership>>();
  readonly #publisher: Publisher | undefined;
  readonly #prefix: string;
  readonly #maxQueued: number;

  /** Makes rooms without members. */
  constructor(options: WebSocketRoomsOptions = {}) {
    const { backend, name, history, maxQueued } = checkOptions(
      "WebSocketRooms",
      options,
      RULES,
    );
    if (backend === undefined && name !== undefined) {
      throw new TypeError('Cannot use WebSocketRooms: "name" needs a backend');
    }
    this.#publisher = backend && new Publisher("WebSocketRooms", backend, history);
    this.#prefix = `rooms:${encodeURIComponent(name ?? "")}:`;
    this.#maxQueued = maxQueued ?? 1_000;
  }

  /** The names of the rooms that have members in this process. */
  get names(): string[] {
    return [...this.#members.keys()];
  }

  /** This process's sockets in a room. */
  members(room: string): ReadonlySet<WebSocketConnection> {
    return this.#members.get(room) ?? new Set();
  }

  /**
   * Adds a socket to a room, unless it is closed or is there already.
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
  join(
    room: string,
    socket: WebSocketConnection,
    options: {
      /** The id of the last frame that the client had from this room. It needs a backend. @default {none} */
      lastId?: string | undefined;
      /** Takes the socket out of the room. @default {none} */
      signal?: AbortSignal;
    } = {},
  ): void {
    const { lastId, signal } = checkOptions("join()", options, JOIN_RULES);
    if (lastId && this.#publisher === undefined) {
      throw new TypeError('Cannot use join(): "lastId" needs rooms with a backend');
    }
    if (!socket.isOpen || signal?.aborted || this.#joined.get(socket)?.has(room)) return;

    const membership: Membership = {};
    if (this.#publisher !== undefined) {
      membership.member = new RoomMember(room, socket, this.#maxQueued);
      membership.subscription = this.#publisher.backend
        .subscribe(this.#prefix + room, membership.member, lastId || undefined);
    }
    if (signal !== undefined) {
      const leave = () => this.leave(room, socket);
      signal.addEventListener("abort", leave, { once: true });
      membership.stopWatching = () => signal.removeEventListener("abort", leave);
    }

    this.#roomsOf(socket).set(room, membership);
    this.#members.set(
      room,
      (this.#members.get(room) ?? new Set<WebSocketConnection>()).add(socket),
    );
  }

  #roomsOf(socket: WebSocketConnection): Map<string, Membership> {
    const known = this.#joined.get(socket);
    if (known !== undefined) return known;

    const rooms = new Map<string, Membership>();
    this.#joined.set(socket, rooms);
    socket.closed.then(() => rooms.forEach((_, room) => this.leave(room, socket)));
    return rooms;
  }

  /** Takes a socket out of a room. */
  leave(room: string, socket: WebSocketConnection): void {
    const rooms = this.#joined.get(socket);
    const membership = rooms?.get(room);
    rooms?.delete(room);
    membership?.subscription?.[Symbol.dispose]();
    membership?.member?.leave();
    membership?.stopWatching?.();

    const members = this.#members.get(room);
    if (members?.delete(socket) && members.size === 0) this.#members.delete(room);
  }

  /**
   * Sends a message to a room's members, and returns how many took it. With a backend, it returns
   * how many members in this process the message is for.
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
    if (this.#publisher !== undefined) {
      const { except } = options;
      this.#publisher.publish(this.#prefix + room, toPayload(message, except));
      const members = this.members(room);
      return members.size - (except !== undefined && members.has(except) ? 1 : 0);
    }

    let count = 0;
    for (const socket of this.members(room)) {
      if (socket !== options.except && socket.send(message)) count++;
    }
    return count;
  }

  /**
   * Waits until the backend has stored the messages that are on their way to it. Call it right after
   * {@linkcode WebSocketRooms.broadcast}. Without a backend, it resolves at once.
   *
   * @throws The backend's error. The message may have been stored, and members are told of a gap.
   *
   * @example
   * ```ts
   * import { MemoryChannelBackend, WebSocketRooms } from "@groundwork/std/web";
   *
   * await using backend = new MemoryChannelBackend();
   * const rooms = new WebSocketRooms({ backend });
   * rooms.broadcast("general", "Hello");
   * await rooms.flush();
   * ```
   */
  async flush(): Promise<void> {
    await this.#publisher?.flush();
  }
}
