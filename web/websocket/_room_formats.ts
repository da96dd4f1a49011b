/**
 * The forms of a room's message. In the backend, it is the JSON of {@linkcode Stored}. A client gets
 * the message itself, or the JSON of a `RoomFrame`.
 */
import { viewBase64Loosely } from "../../_internal/bytes/base64.ts";
import type { ChannelEntry } from "../../_internal/channels/types.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { type SharedText, shareText } from "./_writer.ts";
import type { RoomFrame, WebSocketMessage } from "./types.ts";
import type { WebSocketConnection } from "./websocket_connection.ts";

interface Stored extends Pick<RoomFrame, "data" | "base64"> {
  /** The tag of the socket that does not get the message. */
  except?: string;
}

/** A message as it goes to the sockets. */
interface Outgoing {
  readonly message: SharedText | Uint8Array;
  readonly except: string | undefined;
}

const tags = new WeakMap<WebSocketConnection, string>();
/** All members get the same entry object, so each of its forms is made once. */
const plainForms = new WeakMap<ChannelEntry, Outgoing>();
const framedForms = new WeakMap<ChannelEntry, Outgoing>();

/** Returns the payload of a broadcast. */
export function toPayload(message: WebSocketMessage, except?: WebSocketConnection): string {
  const stored: Stored = {};
  if (typeof message === "string") stored.data = message;
  else if (message instanceof Uint8Array) {
    stored.base64 = globalThis.Buffer.from(message).toString("base64");
  } else throw new TypeError("A WebSocket message must be a string or a Uint8Array");

  if (except !== undefined) stored.except = getOrInsert(tags, except, () => crypto.randomUUID());
  return JSON.stringify(stored);
}

/** Returns the message as it was broadcast, unless the socket is excepted. */
export function plainMessage(
  entry: ChannelEntry,
  socket: WebSocketConnection,
): SharedText | Uint8Array | undefined {
  const outgoing = getOrInsert(plainForms, entry, () => {
    const { except, data, base64 }: Stored = JSON.parse(entry.payload);
    return { except, message: data === undefined ? viewBase64Loosely(base64!) : shareText(data) };
  });
  return isExcepted(outgoing, socket) ? undefined : outgoing.message;
}

/** Returns the frame of a message. An excepted socket needs the id, or it would resume before it. */
export function framedMessage(
  entry: ChannelEntry,
  socket: WebSocketConnection,
  room: string,
): SharedText | Uint8Array {
  const { id } = entry;
  const outgoing = getOrInsert(framedForms, entry, () => {
    const { except, ...content }: Stored = JSON.parse(entry.payload);
    return { except, message: frameOf({ event: "message", room, id, ...content }) };
  });
  return isExcepted(outgoing, socket) ? frameOf({ event: "skip", room, id }) : outgoing.message;
}

/** Returns a frame as a text message. */
export function frameOf(frame: RoomFrame): SharedText {
  return shareText(JSON.stringify(frame));
}

function isExcepted({ except }: Outgoing, socket: WebSocketConnection): boolean {
  return except !== undefined && except === tags.get(socket);
}
