/**
 * A socket in a room that has a backend, and the two formats of such a room.
 *
 * In the backend, a message is the JSON of {@linkcode Stored}. A client gets the JSON of a
 * `RoomFrame`.
 */
import type { ChannelEntry, ChannelSubscriber } from "../../_internal/channels/types.ts";
import { Endpoint } from "./_endpoint.ts";
import { type SharedText, shareText } from "./_writer.ts";
import { CloseCode } from "./protocol.ts";
import type { RoomFrame, WebSocketMessage } from "./types.ts";
import type { WebSocketConnection } from "./websocket_connection.ts";

/** Beyond this, frames wait as strings that all members share, and not as a copy in each socket. */
const MAX_BUFFERED_BYTES = 16_384;
/** IANA's "Try Again Later". */
const TRY_AGAIN_LATER = 1013;

interface Stored extends Pick<RoomFrame, "data" | "base64"> {
  /** The tag of the socket that does not get the message. */
  except?: string;
}

const tags = new WeakMap<WebSocketConnection, string>();

/** Returns the payload of a broadcast. */
export function toPayload(message: WebSocketMessage, except?: WebSocketConnection): string {
  const stored: Stored = {};
  if (typeof message === "string") stored.data = message;
  else if (message instanceof Uint8Array) {
    stored.base64 = globalThis.Buffer.from(message).toString("base64");
  } else throw new TypeError("A WebSocket message must be a string or a Uint8Array");

  if (except !== undefined) {
    stored.except = tags.get(except) ?? crypto.randomUUID();
    tags.set(except, stored.except);
  }
  return JSON.stringify(stored);
}

/** All members get the same entry object, so its frame is made once. */
const frames = new WeakMap<ChannelEntry, SharedText & Pick<Stored, "except">>();

export class RoomMember implements ChannelSubscriber {
  readonly #room: string;
  readonly #socket: WebSocketConnection;
  readonly #maxQueued: number;
  /** The frames that wait for a slow client. */
  #queue: string[] | undefined;
  #isLate = false;

  constructor(room: string, socket: WebSocketConnection, maxQueued: number) {
    this.#room = room;
    this.#socket = socket;
    this.#maxQueued = maxQueued;
  }

  onReady(id: string): void {
    this.#notify("ready", id);
  }

  onGap(id: string): void {
    this.#notify("gap", id);
  }

  onEntry(entry: ChannelEntry): void {
    let frame = frames.get(entry);
    if (frame === undefined) {
      const { except, ...content }: Stored = JSON.parse(entry.payload);
      const text = JSON.stringify({ event: "message", room: this.#room, id: entry.id, ...content });
      frame = { ...shareText(text), ...(except && { except }) };
      frames.set(entry, frame);
    }

    // The sender needs the id all the same, or its next connection would get the message.
    if (frame.except !== undefined && frame.except === tags.get(this.#socket)) {
      this.#notify("skip", entry.id);
    } else this.#send(frame.text, frame);
  }

  onClose(): void {
    this.#socket.close(CloseCode.GoingAway, "The server is shutting down");
  }

  /** Drops the frames that wait. */
  leave(): void {
    this.#queue?.splice(0);
    this.#isLate = false;
  }

  #notify(event: RoomFrame["event"], id: string): void {
    this.#send(JSON.stringify({ event, room: this.#room, id }));
  }

  #send(text: string, shared?: SharedText): void {
    if (this.#queue !== undefined) {
      // Once a frame was left out none may follow: the client asks for them when it connects again.
      this.#isLate ||= this.#queue.length >= this.#maxQueued;
      if (!this.#isLate) this.#queue.push(text);
      return;
    }

    if (shared !== undefined && this.#socket instanceof Endpoint) this.#socket.sendShared(shared);
    else this.#socket.send(text);
    if (this.#socket.bufferedAmount > MAX_BUFFERED_BYTES) this.#sendSlowly();
  }

  async #sendSlowly(): Promise<void> {
    const socket = this.#socket;
    const queue: string[] = this.#queue = [];
    await socket.drain();
    while (queue.length > 0 && socket.send(queue.shift()!)) {
      if (socket.bufferedAmount > MAX_BUFFERED_BYTES) await socket.drain();
    }

    this.#queue = undefined;
    if (this.#isLate) socket.close(TRY_AGAIN_LATER, "The client is too far behind");
  }
}
