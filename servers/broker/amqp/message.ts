/**
 * A message and its properties. Properties stay the bytes that the publisher sent: 16 flags, then
 * the value of each flag that is set.
 *
 * In a log, and between brokers, a message is:
 *
 *     time u64, dueAt u64, ttl + 1 u64 (0 for none), priority u8,
 *     exchange shortstr, routingKey shortstr, properties longstr, body longstr
 */
import { FieldReader, type FieldTable, FieldWriter } from "./fields.ts";
import { AmqpError } from "./errors.ts";

/** The properties of an AMQP message. */
export interface MessageProperties {
  /** The MIME type of the body. */
  contentType?: string | undefined;
  /** The encoding of the body, such as `gzip`. */
  contentEncoding?: string | undefined;
  /** The application's headers. */
  headers?: FieldTable | undefined;
  /** 2 for persistent. With 1, a classic queue loses the message at a restart. */
  deliveryMode?: number | undefined;
  /** The priority, in a queue that has `x-max-priority`. Higher ones go first. */
  priority?: number | undefined;
  /** The id of the request that this message answers. */
  correlationId?: string | undefined;
  /** The queue for a response. */
  replyTo?: string | undefined;
  /** The TTL in milliseconds, as decimal digits. */
  expiration?: string | undefined;
  /** The application's id. */
  messageId?: string | undefined;
  /** The application's time, in whole seconds. */
  timestamp?: Date | undefined;
  /** The application's kind of message. */
  type?: string | undefined;
  /** The user who has published it. The broker checks a client's claim. */
  userId?: string | undefined;
  /** The publishing application. */
  appId?: string | undefined;
  /** Unused by the protocol. */
  clusterId?: string | undefined;
}

const PROPERTIES = Object.entries(
  {
    contentType: "looseShortstr",
    contentEncoding: "looseShortstr",
    headers: "table",
    deliveryMode: "octet",
    priority: "octet",
    correlationId: "looseShortstr",
    replyTo: "looseShortstr",
    expiration: "looseShortstr",
    messageId: "looseShortstr",
    timestamp: "timestamp",
    type: "looseShortstr",
    userId: "looseShortstr",
    appId: "looseShortstr",
    clusterId: "looseShortstr",
  } as const,
) as [keyof MessageProperties, "looseShortstr" | "table" | "octet" | "timestamp"][];

export const NO_PROPERTIES: Uint8Array = new Uint8Array(2);
/** Properties travel in one frame, and dead-lettering adds to them. */
export const MAX_PROPERTY_BYTES = 126_976;
/** Ten years, as in RabbitMQ. */
export const MAX_TTL_MS = 315_360_000_000;

/** A published message. Queues share it, so nothing changes it. */
export interface Message {
  readonly exchange: string;
  readonly routingKey: string;
  readonly properties: Uint8Array;
  readonly body: Uint8Array;
  /** When it was published, in epoch milliseconds. */
  readonly time: number;
  /** When it may be delivered; 0 for at once. It equals `time` once a delay has ended. */
  readonly dueAt: number;
  /** Its own TTL; `Infinity` for none. */
  readonly ttlMs: number;
  readonly priority: number;
}

/** The bits of the first byte of the properties' flags. */
const HAS_CONTENT_TYPE = 0x80;
const HAS_CONTENT_ENCODING = 0x40;
const HAS_HEADERS = 0x20;
const HAS_DELIVERY_MODE = 0x10;
const TRANSIENT = 1;

export function decodeProperties(bytes: Uint8Array): MessageProperties {
  const reader = new FieldReader(bytes);
  const properties: Record<string, unknown> = {};
  for (let flags = reader.short() & 0xfffc, i = 0; flags !== 0; flags = flags << 1 & 0xffff, i++) {
    if (flags & 0x8000) properties[PROPERTIES[i]![0]] = reader[PROPERTIES[i]![1]]();
  }
  if (!reader.isAtEnd) throw new AmqpError("frame_error", "a content header has bytes to spare");
  return properties;
}

/**
 * Sets the properties and the headers that `changes` names, or removes those that it gives as
 * `undefined`. All others keep their bytes, so a 16-bit header stays one for a typed client.
 */
export function changeProperties(bytes: Uint8Array, changes: MessageProperties): Uint8Array {
  const reader = new FieldReader(bytes);
  const writer = new FieldWriter(bytes.length + 64);
  const oldFlags = reader.short();
  let flags = 0;
  writer.u16(0);
  for (const [index, [name, type]] of PROPERTIES.entries()) {
    const flag = 0x8000 >> index;
    const { at } = reader;
    const { length } = writer;
    const value = changes[name];
    if (oldFlags & flag) reader[type]();
    if (!(name in changes)) writer.range(bytes, at, reader.at - at);
    else if (value === undefined) continue;
    else if (type === "octet") writer.byte(value as number);
    else if (type === "timestamp") writer.timestamp(value as Date);
    else if (type === "looseShortstr") writer.shortstr(value as string);
    else mergeHeaders(writer, new FieldReader(bytes, at + 4, reader.at), value as FieldTable);
    if (writer.length > length) flags |= flag;
  }
  writer.dataView.setUint16(0, flags);
  return writer.view();
}

function mergeHeaders(writer: FieldWriter, old: FieldReader, changes: FieldTable): void {
  const start = writer.beginSized();
  while (!old.isAtEnd) {
    const { at } = old;
    const name = old.shortstr();
    old.value(1);
    if (!Object.hasOwn(changes, name)) writer.range(old.bytes, at, old.at - at);
  }
  writer.entries(changes);
  writer.endSized(start);
}

/** Returns the TTL that the `expiration` property gives. */
export function ttlOf({ expiration }: MessageProperties): number {
  if (expiration === undefined) return Infinity;
  if (/^\d+$/.test(expiration) && Number(expiration) <= MAX_TTL_MS) return Number(expiration);
  throw new AmqpError("precondition_failed", `invalid expiration '${expiration}'`);
}

/** Returns a message with these headers set, or removed where they are `undefined`. */
export function withHeaders(message: Message, headers: FieldTable): Message {
  return { ...message, properties: changeProperties(message.properties, { headers }) };
}

/** Returns a message to keep. A part that is a view would keep its whole batch or pool alive. */
export function detached(message: Message): Message {
  const { body, properties } = message;
  const own = (part: Uint8Array): Uint8Array =>
    part.buffer.byteLength <= body.length + properties.length ? part : new Uint8Array(part);
  return { ...message, body: own(body), properties: own(properties) };
}

/** Tells whether its publisher has given it the delivery mode 1. A delayed message never counts. */
export function isTransient({ properties, dueAt }: Message): boolean {
  const flags = properties[0]!;
  if ((flags & HAS_DELIVERY_MODE) === 0 || dueAt > 0) return false;

  // Only these three come before it, and skipping them allocates nothing.
  let at = 2;
  if (flags & HAS_CONTENT_TYPE) at += 1 + properties[at]!;
  if (flags & HAS_CONTENT_ENCODING) at += 1 + properties[at]!;
  if (flags & HAS_HEADERS) {
    at += 4 + (properties[at + 1]! << 16 | properties[at + 2]! << 8 | properties[at + 3]!);
  }
  return properties[at] === TRANSIENT;
}

/** Estimates the memory that a message takes. */
export function weightOf(message: Message): number {
  return message.body.length + message.properties.length + 400;
}

export function writeMessage(writer: FieldWriter, message: Message): void {
  writer.longlong(message.time);
  writer.longlong(message.dueAt);
  writer.longlong(message.ttlMs === Infinity ? 0 : message.ttlMs + 1);
  writer.byte(message.priority);
  writer.shortstr(message.exchange);
  writer.shortstr(message.routingKey);
  writer.longstr(message.properties);
  writer.longstr(message.body);
}

/** The message's bytes are views of the reader's. */
export function readMessage(reader: FieldReader): Message {
  const time = reader.longlong();
  const dueAt = reader.longlong();
  const ttlMs = (reader.longlong() || Infinity) - 1;
  const priority = reader.octet();
  const exchange = reader.shortstr();
  const routingKey = reader.shortstr();
  const properties = reader.longstr();
  return { exchange, routingKey, properties, body: reader.longstr(), time, dueAt, ttlMs, priority };
}
