/**
 * What members send each other: messages of the protocol as `raftpb.Message`, and requests with their
 * responses. The first byte says which; a number of 8 bytes connects a response with its request.
 *
 * The sender's roster is in field 15 of every message, before the other fields, or alone in a
 * greeting, which is a response with the number -1. A greeting that asks for a reply has the
 * detail 1. A reply has 2 if its sender has a quorum, and otherwise 0.
 *
 * A probe asks a member for the last entry that it has applied. The answer has that index in the
 * place of the number, and after 0.7.0 its wall clock as a big-endian double.
 */
import { RaftError, type RaftErrorCode } from "../errors.ts";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { ProtoReader } from "../storage/protobuf.ts";
import { readMessage, writeMessage } from "../storage/raftpb.ts";
import { type Message, NO_BYTES } from "../types.ts";

const MESSAGE = 1;
const REQUEST = 2;
const RESPONSE = 3;
const ERROR = 4;
const PROBE = 5;
const PROGRESS = 6;
const ROSTER_FIELD = 15;
const GREETING_ID = -1;
const GREETING_PURPOSES = ["reply", "question", "reply with quorum"] as const;

export type GreetingPurpose = typeof GREETING_PURPOSES[number];

/** Requests of the node itself, and those of the program above it. */
export type Purpose = "propose" | "ask";

export type Frame =
  | { kind: "message"; message: Message; roster: Uint8Array }
  | { kind: "greeting"; roster: Uint8Array; purpose: GreetingPurpose }
  | { kind: "probe" }
  | { kind: "progress"; applied: number; nowMs: number | undefined }
  | { kind: "request"; id: number; purpose: Purpose; data: Uint8Array }
  | { kind: "response"; id: number; data: Uint8Array }
  | { kind: "error"; id: number; error: RaftError };

const writer = new ProtobufWriter(64 * 1024);

const SLAB_BYTES = 16 * 1024;
let slab = new Uint8Array(0);
let slabUsed = 0;

/** A buffer of its own costs a short frame about 2 µs, more than its encoding. */
function copyToSlab(): Uint8Array {
  if (slabUsed + writer.length > slab.length) {
    slab = new Uint8Array(Math.max(SLAB_BYTES, writer.length));
    slabUsed = 0;
  }
  slab.set(writer.view(), slabUsed);
  return slab.subarray(slabUsed, slabUsed += writer.length);
}

/** With `mayShare`, the frame can be a view of a buffer that has other frames too. */
export function encodeMessage(message: Message, roster: Uint8Array, mayShare = false): Uint8Array {
  writer.length = 0;
  writer.varint(MESSAGE);
  writer.bytesField(ROSTER_FIELD, roster);
  writeMessage(writer, message);
  return mayShare && writer.length < SLAB_BYTES / 8 ? copyToSlab() : writer.copy();
}

function encode(kind: number, id: number, detail: number, data: Uint8Array): Uint8Array {
  const frame = new Uint8Array(10 + data.length);
  frame[0] = kind;
  new DataView(frame.buffer).setFloat64(1, id);
  frame[9] = detail;
  frame.set(data, 10);
  return frame;
}

export function encodeRequest(id: number, purpose: Purpose, data: Uint8Array): Uint8Array {
  return encode(REQUEST, id, purpose === "propose" ? 0 : 1, data);
}

export function encodeResponse(id: number, data: Uint8Array): Uint8Array {
  return encode(RESPONSE, id, 0, data);
}

export function encodeGreeting(roster: Uint8Array, purpose: GreetingPurpose): Uint8Array {
  return encode(RESPONSE, GREETING_ID, GREETING_PURPOSES.indexOf(purpose), roster);
}

export function encodeProbe(): Uint8Array {
  return encode(PROBE, 0, 0, NO_BYTES);
}

export function encodeProgress(applied: number, nowMs: number): Uint8Array {
  const time = new Uint8Array(8);
  new DataView(time.buffer).setFloat64(0, nowMs);
  return encode(PROGRESS, applied, 0, time);
}

export function encodeError(id: number, error: RaftError): Uint8Array {
  return encode(ERROR, id, 0, new TextEncoder().encode(`${error.code} ${error.message}`));
}

/** Throws a `RaftError` for bytes that are not a frame. */
export function decodeFrame(frame: Uint8Array): Frame {
  const kind = frame[0];
  if (kind === MESSAGE) {
    const reader = new ProtoReader(frame);
    reader.pos = 1;
    if (reader.next() !== ROSTER_FIELD) {
      throw new RaftError("protocol", "A message without a roster");
    }
    const roster = reader.bytes();
    return { kind: "message", message: readMessage(frame.subarray(reader.pos)), roster };
  }
  if (frame.length < 10 || kind === undefined || kind > PROGRESS) {
    throw new RaftError("protocol", `A frame of an unknown kind ${kind}`);
  }
  const id = new DataView(frame.buffer, frame.byteOffset).getFloat64(1);
  const data = frame.subarray(10);
  if (kind === PROBE) return { kind: "probe" };
  if (kind === PROGRESS) {
    const hasTime = data.length >= 8;
    const nowMs = hasTime ? new DataView(data.buffer, data.byteOffset).getFloat64(0) : undefined;
    return { kind: "progress", applied: id, nowMs };
  }
  if (kind === REQUEST) {
    return { kind: "request", id, purpose: frame[9] === 0 ? "propose" : "ask", data };
  }
  if (id === GREETING_ID) {
    return { kind: "greeting", roster: data, purpose: GREETING_PURPOSES[frame[9]!] ?? "reply" };
  }
  if (kind === RESPONSE) return { kind: "response", id, data };
  const [, code, message] = /^(\w+) (.*)$/s.exec(new TextDecoder().decode(data)) ?? [];
  const error = new RaftError((code ?? "protocol") as RaftErrorCode, message ?? "");
  return { kind: "error", id, error };
}

/** The sender's roster, if the frame has one. */
export function rosterOf(frame: Frame): Uint8Array | undefined {
  return frame.kind === "message" || frame.kind === "greeting" ? frame.roster : undefined;
}

/** The type of the message in a frame, or else the frame's kind. */
export function kindOf(bytes: Uint8Array): string {
  const frame = decodeFrame(bytes);
  return frame.kind === "message" ? frame.message.type : frame.kind;
}
