/**
 * The methods of AMQP 0-9-1 with RabbitMQ's extensions, as a table that one codec reads.
 *
 * A frame is `type u8, channel u16, size u32, payload, 0xCE`. A method's payload is `class u16,
 * method u16` and its fields; neighbouring bits share an octet.
 */
import { type FieldReader, type FieldTable, FieldWriter, NO_BYTES, NO_FIELDS } from "./fields.ts";
import { AmqpError } from "./errors.ts";

export const PROTOCOL_HEADER: Uint8Array = Uint8Array.of(65, 77, 81, 80, 0, 0, 9, 1);
export const METHOD_FRAME = 1;
export const HEADER_FRAME = 2;
export const BODY_FRAME = 3;
export const HEARTBEAT_FRAME = 8;
/** The bytes of a frame around its payload. */
export const FRAME_OVERHEAD = 8;
const FRAME_END = 0xce;
const BASIC_CLASS = 60;

interface FieldTypes {
  bit: boolean;
  octet: number;
  short: number;
  long: number;
  longlong: number;
  shortstr: string;
  longstr: Uint8Array;
  table: FieldTable;
}

const [bit, octet, short, long, longlong, shortstr, longstr, table] = [
  "bit",
  "octet",
  "short",
  "long",
  "longlong",
  "shortstr",
  "longstr",
  "table",
] as const;

const TUNE = { channelMax: short, frameMax: long, heartbeat: short };
const CLOSE = { replyCode: short, replyText: shortstr, classId: short, methodId: short };
const ROUTE = { exchange: shortstr, routingKey: shortstr };
const QUEUE = { ticket: short, queue: shortstr };
const TAIL = { noWait: bit, arguments: table };
const EXCHANGE_BINDING = {
  ticket: short,
  destination: shortstr,
  source: shortstr,
  routingKey: shortstr,
  ...TAIL,
};

const METHODS = {
  "connection.start": [10, 10, {
    versionMajor: octet,
    versionMinor: octet,
    serverProperties: table,
    mechanisms: longstr,
    locales: longstr,
  }],
  "connection.start-ok": [10, 11, {
    clientProperties: table,
    mechanism: shortstr,
    response: longstr,
    locale: shortstr,
  }],
  "connection.tune": [10, 30, TUNE],
  "connection.tune-ok": [10, 31, TUNE],
  "connection.open": [10, 40, { vhost: shortstr, capabilities: shortstr, insist: bit }],
  "connection.open-ok": [10, 41, { knownHosts: shortstr }],
  "connection.close": [10, 50, CLOSE],
  "connection.close-ok": [10, 51, {}],
  "connection.blocked": [10, 60, { reason: shortstr }],
  "connection.unblocked": [10, 61, {}],
  "connection.update-secret": [10, 70, { newSecret: longstr, reason: shortstr }],
  "connection.update-secret-ok": [10, 71, {}],
  "channel.open": [20, 10, { outOfBand: shortstr }],
  "channel.open-ok": [20, 11, { channelId: longstr }],
  "channel.flow": [20, 20, { active: bit }],
  "channel.flow-ok": [20, 21, { active: bit }],
  "channel.close": [20, 40, CLOSE],
  "channel.close-ok": [20, 41, {}],
  "exchange.declare": [40, 10, {
    ticket: short,
    exchange: shortstr,
    type: shortstr,
    passive: bit,
    durable: bit,
    autoDelete: bit,
    internal: bit,
    ...TAIL,
  }],
  "exchange.declare-ok": [40, 11, {}],
  "exchange.delete": [40, 20, { ticket: short, exchange: shortstr, ifUnused: bit, noWait: bit }],
  "exchange.delete-ok": [40, 21, {}],
  "exchange.bind": [40, 30, EXCHANGE_BINDING],
  "exchange.bind-ok": [40, 31, {}],
  "exchange.unbind": [40, 40, EXCHANGE_BINDING],
  "exchange.unbind-ok": [40, 51, {}],
  "queue.declare": [50, 10, {
    ...QUEUE,
    passive: bit,
    durable: bit,
    exclusive: bit,
    autoDelete: bit,
    ...TAIL,
  }],
  "queue.declare-ok": [50, 11, { queue: shortstr, messageCount: long, consumerCount: long }],
  "queue.bind": [50, 20, { ...QUEUE, ...ROUTE, ...TAIL }],
  "queue.bind-ok": [50, 21, {}],
  "queue.purge": [50, 30, { ...QUEUE, noWait: bit }],
  "queue.purge-ok": [50, 31, { messageCount: long }],
  "queue.delete": [50, 40, { ...QUEUE, ifUnused: bit, ifEmpty: bit, noWait: bit }],
  "queue.delete-ok": [50, 41, { messageCount: long }],
  "queue.unbind": [50, 50, { ...QUEUE, ...ROUTE, arguments: table }],
  "queue.unbind-ok": [50, 51, {}],
  "basic.qos": [60, 10, { prefetchSize: long, prefetchCount: short, global: bit }],
  "basic.qos-ok": [60, 11, {}],
  "basic.consume": [60, 20, {
    ...QUEUE,
    consumerTag: shortstr,
    noLocal: bit,
    noAck: bit,
    exclusive: bit,
    ...TAIL,
  }],
  "basic.consume-ok": [60, 21, { consumerTag: shortstr }],
  "basic.cancel": [60, 30, { consumerTag: shortstr, noWait: bit }],
  "basic.cancel-ok": [60, 31, { consumerTag: shortstr }],
  "basic.publish": [60, 40, { ticket: short, ...ROUTE, mandatory: bit, immediate: bit }],
  "basic.return": [60, 50, { replyCode: short, replyText: shortstr, ...ROUTE }],
  "basic.deliver": [60, 60, {
    consumerTag: shortstr,
    deliveryTag: longlong,
    redelivered: bit,
    ...ROUTE,
  }],
  "basic.get": [60, 70, { ...QUEUE, noAck: bit }],
  "basic.get-ok": [60, 71, {
    deliveryTag: longlong,
    redelivered: bit,
    ...ROUTE,
    messageCount: long,
  }],
  "basic.get-empty": [60, 72, { clusterId: shortstr }],
  "basic.ack": [60, 80, { deliveryTag: longlong, multiple: bit }],
  "basic.reject": [60, 90, { deliveryTag: longlong, requeue: bit }],
  "basic.recover-async": [60, 100, { requeue: bit }],
  "basic.recover": [60, 110, { requeue: bit }],
  "basic.recover-ok": [60, 111, {}],
  "basic.nack": [60, 120, { deliveryTag: longlong, multiple: bit, requeue: bit }],
  "confirm.select": [85, 10, { noWait: bit }],
  "confirm.select-ok": [85, 11, {}],
  "tx.select": [90, 10, {}],
  "tx.select-ok": [90, 11, {}],
  "tx.commit": [90, 20, {}],
  "tx.commit-ok": [90, 21, {}],
  "tx.rollback": [90, 30, {}],
  "tx.rollback-ok": [90, 31, {}],
} as const;

export type MethodName = keyof typeof METHODS;
type Layout<Name extends MethodName> = typeof METHODS[Name][2];

/** The fields of a method. */
export type Fields<Name extends MethodName> = {
  -readonly [Field in keyof Layout<Name>]: FieldTypes[Layout<Name>[Field] & keyof FieldTypes];
};

/** A decoded method: its name and its fields. */
export type Method<Name extends MethodName = MethodName> = Name extends unknown
  ? { name: Name } & Fields<Name>
  : never;

interface Codec {
  name: MethodName;
  id: number;
  fields: [name: string, type: keyof FieldTypes][];
}

const BY_NAME = new Map<string, Codec>();
const BY_ID = new Map<number, Codec>();
for (const [name, [classId, methodId, layout]] of Object.entries(METHODS)) {
  const codec = { name, id: classId << 16 | methodId, fields: Object.entries(layout) } as Codec;
  BY_NAME.set(name, codec);
  BY_ID.set(codec.id, codec);
}

/** Reads the payload of a method frame. */
export function readMethod(reader: FieldReader): Method {
  const id = reader.long();
  const codec = BY_ID.get(id);
  if (codec === undefined) {
    throw new AmqpError("not_implemented", `method ${id & 0xffff} of class ${id >>> 16}`);
  }
  const method: Record<string, unknown> = { name: codec.name };
  let bits = 1;
  for (const [name, type] of codec.fields) {
    if (type !== bit) method[name] = reader[type]();
    else {
      if (bits === 1) bits = reader.octet() | 0x100;
      method[name] = (bits & 1) === 1;
    }
    bits = type === bit ? bits >> 1 : 1;
  }
  return method as Method;
}

/** Returns the fields with which `close` names the method that has failed. */
export function idsOf(name: MethodName | undefined): { classId: number; methodId: number } {
  const [classId, methodId] = name === undefined ? [0, 0] : METHODS[name];
  return { classId, methodId };
}

/** Writes whole frames. */
export class FrameWriter extends FieldWriter {
  #begin(type: number, channel: number): number {
    this.byte(type);
    this.u16(channel);
    return this.beginSized();
  }

  #end(start: number): void {
    this.endSized(start);
    this.byte(FRAME_END);
  }

  /** Writes a method. Fields that are left out are zero, false or empty. */
  method<Name extends MethodName>(
    channel: number,
    name: Name,
    values: Partial<Fields<Name>> = {},
  ): void {
    const { id, fields } = BY_NAME.get(name)!;
    const start = this.#begin(METHOD_FRAME, channel);
    this.u32(id);
    let bitCount = 0;
    for (const [field, type] of fields) {
      const value = (values as Record<string, never>)[field];
      if (type === bit) {
        if (bitCount === 0) this.byte(0);
        if (value) this.bytes[this.length - 1]! |= 1 << bitCount;
      } else if (type === shortstr) this.shortstr(value ?? "");
      else if (type === longlong) this.longlong(value ?? 0);
      else if (type === octet) this.byte(value ?? 0);
      else if (type === short) this.u16(value ?? 0);
      else if (type === long) this.u32(value ?? 0);
      else if (type === longstr) this.longstr(value ?? NO_BYTES);
      else this.table(value ?? NO_FIELDS);
      bitCount = type === bit ? bitCount + 1 : 0;
    }
    this.#end(start);
  }

  /** Writes the header and the body that follow a method with content. */
  content(channel: number, properties: Uint8Array, body: Uint8Array, frameMax: number): void {
    const start = this.#begin(HEADER_FRAME, channel);
    this.u32(BASIC_CLASS << 16);
    this.longlong(body.length);
    this.range(properties, 0, properties.length);
    this.#end(start);
    for (let at = 0; at < body.length; at += frameMax - FRAME_OVERHEAD) {
      const start = this.#begin(BODY_FRAME, channel);
      this.range(body, at, Math.min(body.length - at, frameMax - FRAME_OVERHEAD));
      this.#end(start);
    }
  }

  heartbeat(): void {
    this.#end(this.#begin(HEARTBEAT_FRAME, 0));
  }
}

/** Reads a content header up to its properties, and returns the size of the body. */
export function readBodySize(reader: FieldReader): number {
  if (reader.long() >>> 16 !== BASIC_CLASS) {
    throw new AmqpError("unexpected_frame", "expected a content header for class 60");
  }
  return reader.longlong();
}
