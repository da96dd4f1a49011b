import { Backlog, type Delivery } from "../../_internal/channels/backlog.ts";
import type { Publisher } from "../../_internal/channels/publisher.ts";
import type {
  ChannelEntry,
  ChannelSubscriber,
  ChannelSubscription,
} from "../../_internal/channels/types.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { deadline } from "../../_internal/time.ts";
import type { RoomSocket } from "./_endpoint.ts";
import { framedMessage, frameOf, plainMessage } from "./_room_formats.ts";
import { CloseCode } from "./protocol.ts";
import type { WebSocketConnection } from "./websocket_connection.ts";

/** Beyond this, messages wait as entries that all members share, and not as a copy in each socket. */
const MAX_BUFFERED_BYTES = 16_384;
/** The limit for a socket of another library, which does not tell its own. */
const DEFAULT_MAX_QUEUED_BYTES = 16_777_216;
/** How long a socket's close waits for the messages that are on their way through the backend. */
const CLOSE_PATIENCE_MS = 3_000;
/** IANA's "Try Again Later". */
const TRY_AGAIN_LATER = 1013;

/** The members of each socket that may still have something to send, in all `WebSocketRooms`. */
const membersOf = new WeakMap<WebSocketConnection, Set<RoomMember>>();

/** A socket in a room. */
export class RoomMember implements ChannelSubscriber {
  readonly #room: string;
  readonly #socket: WebSocketConnection & Partial<RoomSocket>;
  readonly #hasFrames: boolean;
  readonly #maxQueued: number;
  #subscription: ChannelSubscription | undefined;
  /** Set while the client reads slowly. */
  #backlog: Backlog | undefined;
  /** Set while the member has left, and its last messages are on their way. */
  #leaving: Promise<void> | undefined;

  constructor(room: string, socket: WebSocketConnection, hasFrames: boolean, maxQueued: number) {
    this.#room = room;
    this.#socket = socket;
    this.#hasFrames = hasFrames;
    this.#maxQueued = maxQueued;
  }

  subscribe(publisher: Publisher, channel: string, lastId: string | undefined): void {
    this.#subscription = publisher.subscribe(channel, this, lastId);

    const members = getOrInsert(membersOf, this.#socket, () => new Set()).add(this);
    this.#socket.beforeClose ??= (close) => RoomMember.#leaveAll([...members], close);
  }

  onReady(id: string): void {
    if (this.#hasFrames) this.#take({ event: "ready", id });
  }

  onGap(id: string): void {
    if (this.#hasFrames) return this.#take({ event: "gap", id });
    this.#cutOff("Messages were lost");
  }

  onEntry(entry: ChannelEntry): void {
    this.#take(entry);
  }

  onClose(): void {
    this.#socket.close(CloseCode.GoingAway, "The server is shutting down");
  }

  /** Takes no message that is sent from now on. */
  leave(): void {
    const subscription = this.#subscription;
    if (subscription === undefined) return;

    this.#subscription = undefined;
    const ending = subscription.end();
    if (ending === undefined) this.#onLeft();
    else this.#leaving = ending.then(() => this.#onLeft());
  }

  static #leaveAll(members: RoomMember[], close: () => void): void {
    for (const member of members) member.leave();

    const leaving = members.flatMap((member) => member.#leaving ?? []);
    if (leaving.length === 0) close();
    else deadline(Promise.all(leaving), CLOSE_PATIENCE_MS, () => {}).then(close);
  }

  /** Hands the backlog to the socket, so that it goes ahead of what the socket sends next. */
  #onLeft(): void {
    membersOf.get(this.#socket)?.delete(this);
    const backlog = this.#backlog;
    while (backlog?.isEmpty === false) this.#send(backlog.shift()!);
  }

  #cutOff(reason: string): void {
    this.#subscription?.[Symbol.dispose]();
    this.#socket.close(TRY_AGAIN_LATER, reason);
  }

  #take(delivery: Delivery): void {
    if (this.#backlog === undefined && this.#socket.bufferedAmount > MAX_BUFFERED_BYTES) {
      void this.#sendSlowly();
    }
    const backlog = this.#backlog;
    if (backlog === undefined) return this.#send(delivery);

    backlog.push(delivery);
    if (backlog.isLate && backlog.isEmpty) this.#cutOff("The client is too far behind");
  }

  #send(delivery: Delivery): void {
    const socket = this.#socket;
    const message = !("payload" in delivery)
      ? frameOf({ event: delivery.event, room: this.#room, id: delivery.id })
      : this.#hasFrames
      ? framedMessage(delivery, socket, this.#room)
      : plainMessage(delivery, socket);
    if (message === undefined) return;

    if (socket.sendFromRoom !== undefined) socket.sendFromRoom(message);
    else socket.send(message instanceof Uint8Array ? message : message.text);
  }

  async #sendSlowly(): Promise<void> {
    const socket = this.#socket;
    const maxBytes = socket.maxBufferedBytes ?? DEFAULT_MAX_QUEUED_BYTES;
    const backlog = this.#backlog = new Backlog(this.#maxQueued, maxBytes);
    await socket.drain();
    while (!backlog.isEmpty) {
      this.#send(backlog.shift()!);
      if (socket.bufferedAmount > MAX_BUFFERED_BYTES) await socket.drain();
    }

    if (backlog.isLate) this.#cutOff("The client is too far behind");
    else this.#backlog = undefined;
  }
}
