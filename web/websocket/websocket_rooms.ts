import { CHANNEL_RULES, Publisher } from "../../_internal/channels/publisher.ts";
import type { ChannelBackend } from "../../_internal/channels/types.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { onAbort } from "../../_internal/sync/wait_list.ts";
import { privateChannel } from "../memory_channel_backend.ts";
import { DirectBackend } from "./_direct_backend.ts";
import { toPayload } from "./_room_formats.ts";
import { RoomMember } from "./_room_member.ts";
import type { WebSocketConnection } from "./websocket_connection.ts";
import type { WebSocketMessage } from "./types.ts";

const BROADCAST_RULES = { except: "object" } as const;
const JOIN_RULES = { lastId: "string", signal: "signal" } as const;
const RULES: OptionRules<WebSocketRoomsOptions> = { ...CHANNEL_RULES, frames: "boolean" };

/**
 * Options of {@linkcode WebSocketRooms}.
 *
 * @category WebSockets
 */
export interface WebSocketRoomsOptions {
  /**
   * Shares the broadcasts with other processes.
   *
   * @default {one in this process's memory}
   */
  backend?: ChannelBackend;
  /**
   * Sends each message as a {@linkcode RoomFrame}, with an id from which a client can resume.
   * Otherwise clients get the messages as they are, and a socket that has missed one closes with 1013.
   *
   * @default {false}
   */
  frames?: boolean;
  /**
   * Keeps these rooms apart from others in the same backend. It is refused without a backend, and
   * required for all instances on a backend but one.
   *
   * @default {""}
   */
  name?: string;
  /**
   * How many messages of each room a client that connects again may have missed. A backend keeps at
   * least 1,000, for a process that falls behind.
   *
   * @default {1000}
   */
  history?: number;
  /**
   * How many bytes of each room's messages are kept.
   *
   * @default {16777216}
   */
  historyBytes?: number;
  /**
   * How many messages of a room may wait for a client that reads slowly. Beyond that, its socket
   * closes with 1013.
   *
   * @default {as many as fit into the socket's `maxBufferedBytes`}
   */
  maxQueued?: number;
}

/**
 * Options of {@linkcode WebSocketRooms.broadcast} and {@linkcode WebSocketRooms.send}.
 *
 * @category WebSockets
 */
export interface BroadcastOptions {
  /** A connection that does not get the message, such as its sender. @default {none} */
  except?: WebSocketConnection;
}

/** The things to end when a socket leaves a room. */
interface Membership {
  readonly member: RoomMember;
  readonly stopWatching: (() => void) | undefined;
}

/** The backends that have rooms without a name. */
const withUnnamed = new WeakSet<ChannelBackend>();

/** Returns the backend of new rooms, and their name in it. */
function placeOf(
  { backend, name, frames }: WebSocketRoomsOptions,
): { backend: ChannelBackend; name?: string } {
  if (backend === undefined) {
    if (name !== undefined) {
      throw new TypeError('Cannot use WebSocketRooms: "name" needs a backend');
    }
    return frames ? privateChannel() : { backend: new DirectBackend() };
  }
  if (name !== undefined) return { backend, name };

  if (withUnnamed.has(backend)) {
    throw new TypeError(
      "Cannot use WebSocketRooms: others use this backend without a name, so the two would get " +
        `each other's messages. Pass { name: "NAME" }, or { name: "" } to share them`,
    );
  }
  withUnnamed.add(backend);
  return { backend };
}

/** Returns a room's name. As text, all objects would be one room. */
function nameOf(room: unknown): string {
  if (typeof room === "string") return room;
  if (typeof room === "bigint" || Number.isFinite(room)) return String(room);
  throw new TypeError(`Cannot use a room of the type ${typeof room}: pass its name or its id`);
}

/**
 * Named groups of WebSockets. A socket leaves its rooms when it closes, and a room exists while it has
 * members. A slow member holds up nobody: its own `maxBufferedBytes` cuts it off.
 *
 * A message reaches those who were members when it was sent, even if they leave or are closed right
 * afterwards. With a `backend`, it reaches the members in all processes, in one order for each
 * room. With `frames`, a client that connects again can get what it missed.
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
  readonly #publisher: Publisher;
  readonly #prefix: string;
  readonly #hasFrames: boolean;
  readonly #maxQueued: number;

  /** Makes rooms without members. */
  constructor(options: WebSocketRoomsOptions = {}) {
    options = checkOptions("WebSocketRooms", options, RULES);
    this.#hasFrames = options.frames ?? false;
    this.#maxQueued = options.maxQueued ?? Infinity;

    const { backend, name = "" } = placeOf(options);
    this.#publisher = new Publisher(backend, options);
    this.#prefix = `rooms:${encodeURIComponent(name)}:`;
  }

  /** The names of the rooms that have members in this process. */
  get names(): string[] {
    return [...this.#members.keys()];
  }

  /** This process's sockets in a room. */
  members(room: string): ReadonlySet<WebSocketConnection> {
    return this.#members.get(nameOf(room)) ?? new Set();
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
      /** The id of the last frame that the client had from this room. It needs `frames`. @default {none} */
      lastId?: string | undefined;
      /** Takes the socket out of the room. @default {none} */
      signal?: AbortSignal;
    } = {},
  ): void {
    room = nameOf(room);
    const { lastId, signal } = checkOptions("join()", options, JOIN_RULES);
    // The first connection has no id yet, and its client expects frames all the same.
    if ("lastId" in options && !this.#hasFrames) {
      throw new TypeError('Cannot use join(): "lastId" needs rooms with frames: true');
    }
    if (!socket.isOpen || signal?.aborted || this.#joined.get(socket)?.has(room)) return;

    const member = new RoomMember(room, socket, this.#hasFrames, this.#maxQueued);
    member.subscribe(this.#publisher, this.#prefix + room, lastId || undefined);
    const stopWatching = signal && onAbort(signal, () => this.leave(room, socket));

    this.#roomsOf(socket).set(room, { member, stopWatching });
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

  /** Takes a socket out of a room. It still gets the messages that were sent before. */
  leave(room: string, socket: WebSocketConnection): void {
    room = nameOf(room);
    const rooms = this.#joined.get(socket);
    const membership = rooms?.get(room);
    rooms?.delete(room);
    membership?.member.leave();
    membership?.stopWatching?.();

    const members = this.#members.get(room);
    if (members?.delete(socket) && members.size === 0) this.#members.delete(room);
  }

  /**
   * Sends a message to a room's members, without waiting, and returns how many of them are in this
   * process. If it cannot be stored, the next {@linkcode WebSocketRooms.flush} rejects.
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
  broadcast(room: string, message: WebSocketMessage, options: BroadcastOptions = {}): number {
    const { except } = checkOptions("broadcast()", options, BROADCAST_RULES);
    this.#publisher.publish(this.#prefix + nameOf(room), toPayload(message, except));

    const members = this.members(room);
    return members.size - (except !== undefined && members.has(except) ? 1 : 0);
  }

  /**
   * Like {@linkcode WebSocketRooms.broadcast}, and waits until the backend has stored the message and
   * this process's members have been given it. A loop that awaits it never runs ahead of the backend.
   *
   * @throws The backend's error. The message may have been stored, and members are told of a gap.
   *
   * @example
   * ```ts
   * import { WebSocketRooms } from "@groundwork/std/web";
   *
   * const rooms = new WebSocketRooms();
   * for (const text of ["Ready", "Go"]) await rooms.send("race", text);
   * ```
   */
  async send(
    room: string,
    message: WebSocketMessage,
    options: BroadcastOptions = {},
  ): Promise<void> {
    const { except } = checkOptions("send()", options, BROADCAST_RULES);
    await this.#publisher.send(this.#prefix + nameOf(room), toPayload(message, except));
  }

  /**
   * Waits until the backend has stored the messages of {@linkcode WebSocketRooms.broadcast}.
   *
   * @throws The backend's error, if a message has failed since `flush()` last threw. The message may
   * have been stored, and members are told of a gap.
   *
   * @example
   * ```ts
   * import { WebSocketRooms } from "@groundwork/std/web";
   *
   * const rooms = new WebSocketRooms();
   * for (const room of ["general", "news"]) rooms.broadcast(room, "Hello");
   * await rooms.flush();
   * ```
   */
  flush(): Promise<void> {
    return this.#publisher.flush();
  }
}
