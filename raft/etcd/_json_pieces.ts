/** A message as the gateway's JSON, in pieces: base 64 of a large response would not fit on the heap. */
import type { MessageType } from "../../rpc/protobuf/mod.ts";
import type { AnyMessage } from "./_messages.ts";

const PIECE_BYTES = 256 * 1024;
const OBJECT_BYTES = 64;

/** Returns what is left of a number of bytes after a value. It stops counting below 0. */
function spend(value: unknown, leftBytes: number): number {
  if (value instanceof Uint8Array) return leftBytes - value.length;
  if (typeof value !== "object" || value === null) return leftBytes;
  leftBytes -= OBJECT_BYTES;
  for (const part of Array.isArray(value) ? value : Object.values(value)) {
    if (leftBytes < 0) break;
    leftBytes = spend(part, leftBytes);
  }
  return leftBytes;
}

export function sizeOfMessage(message: AnyMessage): number {
  return Number.MAX_SAFE_INTEGER - spend(message, Number.MAX_SAFE_INTEGER);
}

export function isLarge(message: AnyMessage): boolean {
  return spend(message, PIECE_BYTES) < 0;
}

export function toJsonText(type: MessageType, message: AnyMessage): string {
  return JSON.stringify(type.toJson(message, { protoNames: true }));
}

function* textsOf(type: MessageType, message: AnyMessage): Generator<string> {
  if (!isLarge(message)) return yield toJsonText(type, message);
  const large = type.fields.filter((field) => field.message && isLarge(message[field.localName]));
  const rest = { ...message };
  for (const { localName } of large) delete rest[localName];
  const head = toJsonText(type, rest).slice(0, -1);
  yield head;
  for (const [index, field] of large.entries()) {
    yield `${index > 0 || head !== "{" ? "," : ""}"${field.name}":${field.repeated ? "[" : ""}`;
    for (const [place, item] of [message[field.localName]].flat().entries()) {
      if (place > 0) yield ",";
      yield* textsOf(field.message!, item);
    }
    if (field.repeated) yield "]";
  }
  yield "}";
}

/** Yields the bytes of a message's JSON, between two texts. */
export function* jsonPieces(
  type: MessageType,
  message: AnyMessage,
  [before, after] = ["", ""],
): Generator<Uint8Array> {
  const encoder = new TextEncoder();
  let piece = before;
  for (const text of textsOf(type, message)) {
    piece += text;
    if (piece.length < PIECE_BYTES) continue;
    yield encoder.encode(piece);
    piece = "";
  }
  yield encoder.encode(piece + after);
}
