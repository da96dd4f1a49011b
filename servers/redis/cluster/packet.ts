/**
 * The packets of Redis' cluster bus, version 1. Numbers are big-endian, and texts are padded with zero bytes.
 *
 * ```text
 * header     0 "RCmb"   4 length:32   8 version:16   10 port:16   12 type:16   14 gossip entries:16
 *            16 current epoch:64   24 config epoch:64   32 replication offset:64   40 sender[40]
 *            80 slots[2048]   2128 primary[40]   2168 ip[46]   2214 extensions:16   2246 other port:16
 *            2248 bus port:16   2250 node flags:16   2252 cluster is down:8   2253 packet flags:8
 * gossip     0 id[40]   40 ping seconds:32   44 pong seconds:32   48 ip[46]   94 port:16   96 bus port:16
 *            98 node flags:16   100 other port:16
 * extension  0 length:32   4 type:16   8 data, padded to a multiple of 8
 * ```
 *
 * The body starts at 2256. That of `ping`, `pong` and `meet` is gossip, then extensions; `fail` has an ID; `update` has
 * a config epoch, an ID and slots; `publish` and `publishshard` have two lengths, the channel and the message.
 */
import { allocate, type Latin1Buffer, viewOf, writeLatin1 } from "../data/values.ts";
import { BITMAP_BYTES } from "./slots.ts";

/** The types of packets in the order of their numbers, by the names of `CLUSTER INFO`. */
export const PACKET_TYPES = [
  "ping",
  "pong",
  "meet",
  "fail",
  "publish",
  "auth-req",
  "auth-ack",
  "update",
  "mfstart",
  "module",
  "publishshard",
] as const;

/** The bits that describe a node. */
export const NODE_FLAG = {
  primary: 1,
  replica: 2,
  suspected: 4,
  failed: 8,
  myself: 16,
  noAddress: 64,
  noFailover: 512,
  knowsExtensions: 1024,
} as const;

/** The bytes that tell the length of a packet. */
export const PREFIX_BYTES = 8;

const SIGNATURE = "RCmb";
const HEADER_BYTES = 2256;
const GOSSIP_BYTES = 104;
const ID_BYTES = 40;
const IP_BYTES = 46;
const PACKET_FLAG = { paused: 1, forced: 2, extended: 4 } as const;
const EXTENSION = { hostname: 0, nodeName: 1, forgotten: 2, shardId: 3 } as const;

/** Where a node listens. `port` speaks TLS exactly if the bus does; `otherPort` is the other kind, or 0. */
export interface NodeAddress {
  ip: string;
  port: number;
  otherPort: number;
  busPort: number;
}

/** The state of the sender, which every packet has. A replica gives the slots and the epoch of its primary. */
export interface Header extends NodeAddress {
  sender: string;
  flags: number;
  /** The ID of its primary, or empty. */
  primaryId: string;
  currentEpoch: number;
  configEpoch: number;
  offset: number;
  slots: Uint8Array;
  isDown: boolean;
  /** Whether it holds writes back for a manual failover, so that `offset` is final. */
  isPaused: boolean;
  /** Whether it asks for votes although its primary is up. */
  isForced: boolean;
}

/** The sender's view of another node. */
export interface Gossip extends NodeAddress {
  id: string;
  flags: number;
  pingSentMs: number;
  pongReceivedMs: number;
}

/** The body of `ping`, `pong` and `meet`. Redis 7.0 knows only the extension `hostname`. */
export interface Heartbeat {
  type: "ping" | "pong" | "meet";
  gossip: Gossip[];
  hostname: string;
  nodeName: string;
  shardId: string;
  forgotten: { id: string; ttlSeconds: number }[];
}

/** The part of a packet that depends on its type. */
export type Body =
  | Heartbeat
  | { type: "fail"; id: string }
  | { type: "update"; id: string; configEpoch: number; slots: Uint8Array }
  | { type: "publish" | "publishshard"; channel: string; message: string }
  | { type: "auth-req" | "auth-ack" | "mfstart" | "module" };

/** A packet. */
export interface Packet {
  header: Header;
  body: Body;
}

/** Bytes that are not a packet. */
export class PacketError extends Error {
  /** Always `"PacketError"`. */
  override readonly name = "PacketError";
}

/** Whether a text has the form of a node's or a shard's ID. */
export function isNodeId(text: string): boolean {
  return /^[0-9a-z]{40}$/.test(text);
}

/** Whether a text can stand for an address or a name in a line of `CLUSTER NODES`. */
export function isNodeText(text: string): boolean {
  return /^[^\0- ,=@"'\\\x7f]{0,255}$/.test(text);
}

function encodeExtension(type: number, text: string, extraBytes: number): Latin1Buffer {
  const bytes = allocate(8 + Math.ceil((text.length + extraBytes) / 8) * 8).fill(0);
  bytes.writeUInt32BE(bytes.length, 0);
  bytes.writeUInt16BE(type, 4);
  writeLatin1(bytes, text, 8);
  return bytes;
}

function encodeExtensions(body: Heartbeat): Uint8Array[] {
  const parts = body.forgotten.map(({ id, ttlSeconds }) => {
    const bytes = encodeExtension(EXTENSION.forgotten, id, 8);
    bytes.writeBigUInt64BE(BigInt(ttlSeconds), 8 + ID_BYTES);
    return bytes;
  });
  if (body.hostname !== "") parts.push(encodeExtension(EXTENSION.hostname, body.hostname, 1));
  if (body.nodeName !== "") parts.push(encodeExtension(EXTENSION.nodeName, body.nodeName, 1));
  if (body.shardId !== "") parts.push(encodeExtension(EXTENSION.shardId, body.shardId, 0));
  return parts;
}

function encodeHeader(header: Header, type: Body["type"], bodyBytes: number): Latin1Buffer {
  const bytes = allocate(HEADER_BYTES + bodyBytes).fill(0);
  writeLatin1(bytes, SIGNATURE, 0);
  bytes.writeUInt32BE(bytes.length, 4);
  bytes.writeUInt16BE(1, 8);
  bytes.writeUInt16BE(header.port, 10);
  bytes.writeUInt16BE(PACKET_TYPES.indexOf(type), 12);
  bytes.writeBigUInt64BE(BigInt(header.currentEpoch), 16);
  bytes.writeBigUInt64BE(BigInt(header.configEpoch), 24);
  bytes.writeBigUInt64BE(BigInt(header.offset), 32);
  writeLatin1(bytes, header.sender, 40);
  bytes.set(header.slots, 80);
  writeLatin1(bytes, header.primaryId, 2128);
  writeLatin1(bytes, header.ip.slice(0, IP_BYTES - 1), 2168);
  bytes.writeUInt16BE(header.otherPort, 2246);
  bytes.writeUInt16BE(header.busPort, 2248);
  bytes.writeUInt16BE(header.flags, 2250);
  bytes[2252] = Number(header.isDown);
  bytes[2253] = (header.isPaused ? PACKET_FLAG.paused : 0) |
    (header.isForced ? PACKET_FLAG.forced : 0);
  return bytes;
}

function encodeHeartbeat(header: Header, body: Heartbeat): Uint8Array {
  const extensions = encodeExtensions(body);
  const bodyBytes = extensions.reduce(
    (sum, { length }) => sum + length,
    body.gossip.length * GOSSIP_BYTES,
  );
  const bytes = encodeHeader(header, body.type, bodyBytes);
  bytes.writeUInt16BE(body.gossip.length, 14);
  bytes.writeUInt16BE(extensions.length, 2214);
  bytes[2253]! |= PACKET_FLAG.extended;
  let at = HEADER_BYTES;
  for (const entry of body.gossip) {
    writeLatin1(bytes, entry.id, at);
    bytes.writeUInt32BE(Math.floor(entry.pingSentMs / 1000) >>> 0, at + 40);
    bytes.writeUInt32BE(Math.floor(entry.pongReceivedMs / 1000) >>> 0, at + 44);
    writeLatin1(bytes, entry.ip.slice(0, IP_BYTES - 1), at + 48);
    bytes.writeUInt16BE(entry.port, at + 94);
    bytes.writeUInt16BE(entry.busPort, at + 96);
    bytes.writeUInt16BE(entry.flags, at + 98);
    bytes.writeUInt16BE(entry.otherPort, at + 100);
    at += GOSSIP_BYTES;
  }
  for (const extension of extensions) {
    bytes.set(extension, at);
    at += extension.length;
  }
  return bytes;
}

/** Encodes a packet. */
export function encodePacket({ header, body }: Packet): Uint8Array {
  if ("gossip" in body) return encodeHeartbeat(header, body);
  if ("channel" in body) {
    const { channel, message } = body;
    const bytes = encodeHeader(header, body.type, 8 + channel.length + message.length);
    bytes.writeUInt32BE(channel.length, HEADER_BYTES);
    bytes.writeUInt32BE(message.length, HEADER_BYTES + 4);
    writeLatin1(bytes, channel, HEADER_BYTES + 8);
    writeLatin1(bytes, message, HEADER_BYTES + 8 + channel.length);
    return bytes;
  }
  if (body.type === "update") {
    const bytes = encodeHeader(header, body.type, 8 + ID_BYTES + BITMAP_BYTES);
    bytes.writeBigUInt64BE(BigInt(body.configEpoch), HEADER_BYTES);
    writeLatin1(bytes, body.id, HEADER_BYTES + 8);
    bytes.set(body.slots, HEADER_BYTES + 8 + ID_BYTES);
    return bytes;
  }
  if (body.type !== "fail") return encodeHeader(header, body.type, 0);
  const bytes = encodeHeader(header, body.type, ID_BYTES);
  writeLatin1(bytes, body.id, HEADER_BYTES);
  return bytes;
}

/** Returns the length of the packet that starts with {@linkcode PREFIX_BYTES} bytes. @throws {PacketError} */
export function packetLength(prefix: Uint8Array): number {
  const bytes = viewOf(prefix);
  if (bytes.latin1Slice(0, 4) !== SIGNATURE) throw new PacketError("wrong signature");
  const length = bytes.readUInt32BE(4);
  if (length < HEADER_BYTES) throw new PacketError("it is shorter than a header");
  return length;
}

function textAt(bytes: Latin1Buffer, at: number, length: number): string {
  const end = bytes.subarray(at, at + length).indexOf(0);
  const text = bytes.latin1Slice(at, at + Math.min(256, end < 0 ? length : end));
  if (!isNodeText(text)) throw new PacketError("invalid address or name");
  return text;
}

function idAt(bytes: Latin1Buffer, at: number): string {
  const id = bytes.latin1Slice(at, at + ID_BYTES);
  if (!isNodeId(id)) throw new PacketError("invalid node ID");
  return id;
}

function countAt(bytes: Latin1Buffer, at: number): number {
  const count = Number(bytes.readBigUInt64BE(at));
  if (!Number.isSafeInteger(count)) throw new PacketError("an epoch or an offset is too large");
  return count;
}

function slotsAt(bytes: Latin1Buffer, at: number): Uint8Array {
  return new Uint8Array(bytes.subarray(at, at + BITMAP_BYTES));
}

function checkLength(isRight: boolean): void {
  if (!isRight) throw new PacketError("its length does not match its contents");
}

function decodeHeartbeat(bytes: Latin1Buffer, type: Heartbeat["type"]): Heartbeat {
  const body: Heartbeat = {
    type,
    gossip: [],
    hostname: "",
    nodeName: "",
    shardId: "",
    forgotten: [],
  };
  let at = HEADER_BYTES;
  for (let left = bytes.readUInt16BE(14); left > 0; left--, at += GOSSIP_BYTES) {
    checkLength(at + GOSSIP_BYTES <= bytes.length);
    body.gossip.push({
      id: idAt(bytes, at),
      pingSentMs: bytes.readUInt32BE(at + 40) * 1000,
      pongReceivedMs: bytes.readUInt32BE(at + 44) * 1000,
      ip: textAt(bytes, at + 48, IP_BYTES),
      port: bytes.readUInt16BE(at + 94),
      busPort: bytes.readUInt16BE(at + 96),
      flags: bytes.readUInt16BE(at + 98),
      otherPort: bytes.readUInt16BE(at + 100),
    });
  }
  for (
    let left = bytes[2253]! & PACKET_FLAG.extended && bytes.readUInt16BE(2214);
    left > 0;
    left--
  ) {
    checkLength(at + 8 <= bytes.length);
    const length = bytes.readUInt32BE(at);
    checkLength(length >= 8 && at + length <= bytes.length);
    const kind = bytes.readUInt16BE(at + 4);
    if (kind === EXTENSION.hostname) body.hostname = textAt(bytes, at + 8, length - 8);
    else if (kind === EXTENSION.nodeName) body.nodeName = textAt(bytes, at + 8, length - 8);
    else if (kind === EXTENSION.shardId) body.shardId = idAt(bytes, at + 8);
    else if (kind === EXTENSION.forgotten) {
      checkLength(length === 16 + ID_BYTES);
      body.forgotten.push({
        id: idAt(bytes, at + 8),
        ttlSeconds: countAt(bytes, at + 8 + ID_BYTES),
      });
    }
    at += length;
  }
  checkLength(at === bytes.length);
  return body;
}

function decodeBody(bytes: Latin1Buffer, type: Body["type"]): Body {
  const length = bytes.length - HEADER_BYTES;
  switch (type) {
    case "ping":
    case "pong":
    case "meet":
      return decodeHeartbeat(bytes, type);
    case "fail":
      checkLength(length === ID_BYTES);
      return { type, id: idAt(bytes, HEADER_BYTES) };
    case "update":
      checkLength(length === 8 + ID_BYTES + BITMAP_BYTES);
      return {
        type,
        configEpoch: countAt(bytes, HEADER_BYTES),
        id: idAt(bytes, HEADER_BYTES + 8),
        slots: slotsAt(bytes, HEADER_BYTES + 8 + ID_BYTES),
      };
    case "publish":
    case "publishshard": {
      checkLength(length >= 8);
      const split = HEADER_BYTES + 8 + bytes.readUInt32BE(HEADER_BYTES);
      checkLength(split + bytes.readUInt32BE(HEADER_BYTES + 4) === bytes.length);
      const channel = bytes.latin1Slice(HEADER_BYTES + 8, split);
      return { type, channel, message: bytes.latin1Slice(split, bytes.length) };
    }
    default:
      return { type };
  }
}

/**
 * Decodes a whole packet, of which nothing is kept.
 *
 * @returns Undefined for a version or a type that came after Redis 7.2.
 * @throws {PacketError}
 */
export function decodePacket(whole: Uint8Array): Packet | undefined {
  checkLength(whole.length >= PREFIX_BYTES && packetLength(whole) === whole.length);
  const bytes = viewOf(whole);
  const type = PACKET_TYPES[bytes.readUInt16BE(12)];
  if (bytes.readUInt16BE(8) !== 1 || type === undefined) return undefined;
  const header: Header = {
    sender: idAt(bytes, 40),
    ip: textAt(bytes, 2168, IP_BYTES),
    port: bytes.readUInt16BE(10),
    otherPort: bytes.readUInt16BE(2246),
    busPort: bytes.readUInt16BE(2248),
    flags: bytes.readUInt16BE(2250),
    primaryId: bytes[2128] === 0 ? "" : idAt(bytes, 2128),
    currentEpoch: countAt(bytes, 16),
    configEpoch: countAt(bytes, 24),
    // A replica that has never synchronized may send -1.
    offset: bytes[32]! >= 128 ? 0 : countAt(bytes, 32),
    slots: slotsAt(bytes, 80),
    isDown: bytes[2252] !== 0,
    isPaused: (bytes[2253]! & PACKET_FLAG.paused) !== 0,
    isForced: (bytes[2253]! & PACKET_FLAG.forced) !== 0,
  };
  // Valkey 8.0 shows that it knows extensions by announcing an empty list of them.
  if (bytes[2253]! & PACKET_FLAG.extended && bytes.readUInt16BE(2214) === 0) {
    header.flags |= NODE_FLAG.knowsExtensions;
  }
  return { header, body: decodeBody(bytes, type) };
}
