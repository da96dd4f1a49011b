import { setMember } from "../../_internal/records.ts";
import { ProtobufError } from "./error.ts";
import type { ProtobufReader } from "../../_internal/bytes/protobuf_reader.ts";
import { attachUnknown, createReader } from "./_reader.ts";
import type { ProtoRegistry } from "./registry.ts";
import type { FieldKind, FieldType, MessageType, ProtoMessage } from "./types.ts";
import { generateDecoder, generateEncoder } from "./_generated_codec.ts";
import { respelled } from "./_message_values.ts";
import { UNKNOWN_FIELDS } from "./_unknown_symbol.ts";
import { CHECKS, toEntries, toKey, toList, WIRE_TYPES } from "./_values.ts";
import type { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";

/** Writes a message's fields; the caller writes what is around them. */
export type Encoder = (writer: ProtobufWriter, message: ProtoMessage) => void;
/** Reads fields up to the reader's end, or to the end of the group with this number. */
export type Decoder = (reader: ProtobufReader, group: number, into?: ProtoMessage) => ProtoMessage;

type WriteValue = (writer: ProtobufWriter, value: never) => void;
type ReadValue = (reader: ProtobufReader) => unknown;
type ReadField = (reader: ProtobufReader, message: ProtoMessage, start: number) => void;

const WRITES: Readonly<Record<Exclude<FieldKind, "message" | "group">, WriteValue>> = {
  double: (writer, value: number) => writer.double(value),
  float: (writer, value: number) => writer.float(value),
  int64: (writer, value: bigint) => writer.int64(value),
  uint64: (writer, value: bigint) => writer.int64(value),
  int32: (writer, value: number) => writer.int32(value),
  fixed64: (writer, value: bigint) => writer.fixed64(value),
  fixed32: (writer, value: number) => writer.fixed32(value),
  bool: (writer, value: boolean) => writer.bool(value),
  string: (writer, value: string) => writer.string(value),
  bytes: (writer, value: Uint8Array) => writer.prefixed(value),
  uint32: (writer, value: number) => writer.uint32(value),
  enum: (writer, value: number) => writer.int32(value),
  sfixed32: (writer, value: number) => writer.fixed32(value),
  sfixed64: (writer, value: bigint) => writer.fixed64(value),
  sint32: (writer, value: number) => writer.sint32(value),
  sint64: (writer, value: bigint) => writer.sint64(value),
};

const READS: Readonly<Record<Exclude<FieldKind, "message" | "group" | "string">, ReadValue>> = {
  double: (reader) => reader.double(),
  float: (reader) => reader.float(),
  int64: (reader) => reader.int64(),
  uint64: (reader) => reader.uint64(),
  int32: (reader) => reader.int32(),
  fixed64: (reader) => reader.fixed64(),
  fixed32: (reader) => reader.fixed32(),
  bool: (reader) => reader.bool(),
  bytes: (reader) => reader.bytes(),
  uint32: (reader) => reader.uint32(),
  enum: (reader) => reader.int32(),
  sfixed32: (reader) => reader.sfixed32(),
  sfixed64: (reader) => reader.sfixed64(),
  sint32: (reader) => reader.sint32(),
  sint64: (reader) => reader.sint64(),
};

/** Makes the encoder of a type, by generated code where that is possible. */
export function compileEncoder(type: MessageType): Encoder {
  return generateEncoder(type, {
    map: mapEncoder,
    checkOneof,
    tooDeep: throwTooDeep,
    unknown: UNKNOWN_FIELDS,
  }) ?? generalEncoder(type);
}

/** Makes the decoder of a type, by generated code where that is possible. */
export function compileDecoder(type: MessageType): Decoder {
  return generateDecoder(type, readMessage) ?? generalDecoder(type);
}

function throwTooDeep(field: FieldType): never {
  throw new ProtobufError("too_deep", `Cannot write ${field.fullName}: messages nest too deep`);
}

/** An encoder for any type. Fields are written by number, extensions among them, then what was unknown. */
export function generalEncoder(type: MessageType): Encoder {
  const fields = type.fields.toSorted((a, b) => a.number - b.number);
  const writers = fields.map((field) => ({ field, write: fieldEncoder(field) }));
  const oneofs = type.oneofs.filter((oneof) => oneof.fields.length > 1);
  const extensible = type.proto.extensionRange.length > 0;
  const extensions = new Map<FieldType, Encoder>();
  const isSet = type.proto.options?.messageSetWireFormat === true;

  const writeExtensions = (
    writer: ProtobufWriter,
    message: ProtoMessage,
    from: number,
    to: number,
  ) => {
    for (const field of extensionsIn(type, message)) {
      if (field.number < from || field.number >= to) continue;
      let write = extensions.get(field);
      if (write === undefined) {
        write = isSet ? messageSetItemEncoder(field) : fieldEncoder(field);
        extensions.set(field, write);
      }
      write(writer, message);
    }
  };

  return (writer, message) => {
    message = respelled(type, message);
    for (const oneof of oneofs) checkOneof(type, oneof.fields, message);
    const extended = extensible && hasExtensions(message);
    let from = 0;
    for (const { field, write } of writers) {
      if (extended) writeExtensions(writer, message, from, field.number);
      write(writer, message);
      from = field.number;
    }
    if (extended) writeExtensions(writer, message, from, Infinity);
    const unknown = message[UNKNOWN_FIELDS as never] as Uint8Array | undefined;
    if (unknown !== undefined) writer.append(unknown);
  };
}

function checkOneof(type: MessageType, fields: readonly FieldType[], message: ProtoMessage): void {
  let set: FieldType | undefined;
  for (const field of fields) {
    if (message[field.localName] == null || !Object.hasOwn(message, field.localName)) continue;
    if (set !== undefined) {
      throw new ProtobufError(
        "invalid_value",
        `Cannot write ${type.fullName}: '${set.localName}' and '${field.localName}' are of one oneof, so only one can be set`,
      );
    }
    set = field;
  }
}

function hasExtensions(message: ProtoMessage): boolean {
  for (const key in message) if (key.charCodeAt(0) === 91) return true;
  return false;
}

/** The extensions that a message carries, by number. */
export function extensionsIn(type: MessageType, message: ProtoMessage): FieldType[] {
  const { registry } = type.file;
  const found: FieldType[] = [];
  for (const key of Object.keys(message)) {
    if (key.charCodeAt(0) !== 91 || message[key] == null) continue;
    const symbol = registry.find(key.slice(1, -1));
    if (symbol?.kind !== "field" || symbol.proto.extendee !== `.${type.fullName}`) {
      throw new ProtobufError(
        "not_found",
        `Cannot write ${type.fullName}: there is no extension ${key}`,
      );
    }
    found.push(symbol);
  }
  return found.sort((a, b) => a.number - b.number);
}

/** Writes one field of a message, tag and all, unless it is absent. */
function fieldEncoder(field: FieldType): Encoder {
  const { localName } = field;
  const inherited = localName in Object.prototype;
  const write = field.map !== undefined
    ? mapEncoder(field)
    : field.repeated
    ? listEncoder(field)
    : singleEncoder(field);
  return (writer, message) => {
    const value = message[localName];
    if (value == null || (inherited && !Object.hasOwn(message, localName))) {
      if (field.presence === "required") throw missing(field);
      return;
    }
    write(writer, value as never);
  };
}

function singleEncoder(field: FieldType): WriteValue {
  const write = taggedEncoder(field);
  const check = CHECKS[field.type];
  if (field.presence !== "implicit") {
    return (writer, value) => write(writer, check(value, field) as never);
  }
  return (writer, value) => {
    const checked = check(value, field);
    const isDefault = checked === 0
      ? !Object.is(checked, -0)
      : checked === "" || checked === false || checked === 0n ||
        (checked instanceof Uint8Array && checked.length === 0);
    if (!isDefault) write(writer, checked as never);
  };
}

function listEncoder(field: FieldType): WriteValue {
  const check = CHECKS[field.type];
  if (field.packed) {
    const write = WRITES[field.type as "int32"] as (writer: ProtobufWriter, value: unknown) => void;
    const tag = (field.number << 3 | 2) >>> 0;
    return (writer, value) => {
      const list = toList(value, field);
      if (list.length === 0) return;
      writer.tag(tag);
      const start = writer.begin();
      writer.reserve(list.length * 10);
      for (const item of list) write(writer, check(item, field));
      writer.finish(start);
    };
  }
  const write = taggedEncoder(field);
  return (writer, value) => {
    for (const item of toList(value, field)) write(writer, check(item, field) as never);
  };
}

function mapEncoder(field: FieldType): WriteValue {
  const { key, value } = field.map!;
  const writeKey = taggedEncoder(key) as (writer: ProtobufWriter, value: unknown) => void;
  const writeValue = taggedEncoder(value) as (writer: ProtobufWriter, value: unknown) => void;
  const checkKey = CHECKS[key.type];
  const checkValue = CHECKS[value.type];
  const isText = key.type === "string";
  const tag = (field.number << 3 | 2) >>> 0;
  const writeEntry = (writer: ProtobufWriter, name: unknown, item: unknown) => {
    writer.tag(tag);
    const start = writer.begin();
    writeKey(writer, isText ? checkKey(name, key) : checkKey(toKey(name, key), key));
    writeValue(writer, checkValue(item, value));
    writer.finish(start);
  };
  return (writer, map: unknown) => {
    if (map instanceof Map) { for (const [name, item] of map) writeEntry(writer, name, item); }
    else {
      const entries = toEntries(map, field);
      for (const name of Object.keys(entries)) writeEntry(writer, name, entries[name]);
    }
  };
}

/** Writes a tag and a value that was checked. */
function taggedEncoder(field: FieldType): WriteValue {
  const { type } = field;
  const tag = (field.number << 3 | WIRE_TYPES[type]) >>> 0;
  if (type !== "message" && type !== "group") {
    const write = WRITES[type] as (writer: ProtobufWriter, value: unknown) => void;
    return (writer, value) => {
      writer.tag(tag);
      write(writer, value);
    };
  }
  const message = field.message!;
  return (writer, value) => {
    if (--writer.depth < 0) throwTooDeep(field);
    writer.tag(tag);
    if (type === "group") {
      message.encoder()(writer, value);
      writer.tag(tag + 1);
    } else {
      const start = writer.begin();
      message.encoder()(writer, value);
      writer.finish(start);
    }
    writer.depth++;
  };
}

/** Writes one value of a field, a default too; for a list, one element of it. */
export function writeField(field: FieldType, writer: ProtobufWriter, value: unknown): void {
  writer.depth = 100;
  taggedEncoder(field)(writer, CHECKS[field.type](value, field) as never);
}

/** An extension in a message set: a group of the type's number and the message's bytes. */
function messageSetItemEncoder(field: FieldType): Encoder {
  const type = field.message!;
  return (writer, message) => {
    writer.tag(11);
    writer.tag(16);
    writer.uint32(field.number);
    writer.tag(26);
    const start = writer.begin();
    type.encoder()(writer, message[field.localName]);
    writer.finish(start);
    writer.tag(12);
  };
}

function missing(field: FieldType): ProtobufError {
  return new ProtobufError("missing_required", `The required field ${field.fullName} is missing`);
}

/** A decoder for any type. */
export function generalDecoder(type: MessageType): Decoder {
  const readers = new Map<number, ReadField>();
  for (const field of type.fields) addFieldReaders(readers, type, field);
  const defaults = type.fields.filter((field) => field.presence === "implicit");
  const extensible = type.proto.extensionRange.length > 0;
  const isSet = type.proto.options?.messageSetWireFormat === true;

  return (reader, group, into) => {
    const message: ProtoMessage = into ?? {};
    if (into === undefined) {
      for (const field of defaults) message[field.localName] = implicitDefault(field);
    }
    while (reader.pos < reader.end) {
      const start = reader.pos;
      const tag = reader.tag();
      let read = readers.get(tag);
      if (read === undefined) {
        if ((tag & 7) === 4 && tag >>> 3 === group) return message;
        if (isSet && tag === 11) {
          readMessageSetItem(type, reader, message, start);
          continue;
        }
        // An extension is looked up when it comes, since its file may have been added late.
        const extension = extensible
          ? type.file.registry.extensionOf(type.fullName, tag >>> 3)
          : undefined;
        if (extension !== undefined) {
          addFieldReaders(readers, type, extension);
          read = readers.get(tag);
        }
      }
      if (read !== undefined) read(reader, message, start);
      else {
        reader.skip(tag);
        reader.keep(message, start);
      }
    }
    if (group !== 0) reader.truncated();
    return message;
  };
}

/** Reads extensions of a type out of unknown fields; what the registry does not know is passed over. */
export function decodeExtensions(
  type: MessageType,
  registry: ProtoRegistry,
  bytes: Uint8Array,
): ProtoMessage {
  const readers = new Map<number, ReadField>();
  const reader = createReader(bytes, 100);
  const message: ProtoMessage = {};
  while (reader.pos < reader.end) {
    const start = reader.pos;
    const tag = reader.tag();
    const extension = registry.extensionOf(type.fullName, tag >>> 3);
    if (extension !== undefined && !readers.has(tag)) addFieldReaders(readers, type, extension);
    const read = readers.get(tag);
    if (read === undefined) reader.skip(tag);
    else read(reader, message, start);
  }
  attachUnknown(reader);
  return message;
}

/** A list or map is made anew for each message. */
function implicitDefault(field: FieldType): unknown {
  return field.repeated ? field.map === undefined ? [] : {} : field.defaultValue;
}

function addFieldReaders(
  readers: Map<number, ReadField>,
  type: MessageType,
  field: FieldType,
): void {
  const number = field.number << 3;
  const { localName } = field;
  if (field.map !== undefined) {
    readers.set((number | 2) >>> 0, mapReader(field));
    return;
  }
  const kind = field.type;
  const wire = WIRE_TYPES[kind];
  const closed = kind === "enum" && field.enum!.closed ? field.enum! : undefined;
  const tag = (number | wire) >>> 0;
  if (field.repeated) {
    const listOf = (message: ProtoMessage): unknown[] => message[localName] ??= [];
    if (field.message !== undefined) {
      readers.set(tag, (reader, message) => {
        listOf(message).push(readMessage(reader, field, undefined));
      });
      return;
    }
    const read = valueReader(field);
    readers.set(tag, (reader, message, start) => {
      const value = read(reader);
      if (closed !== undefined && closed.nameOf(value as number) === undefined) {
        reader.keep(message, start);
      } else listOf(message).push(value);
    });
    // What is not of variable length may come packed whatever the file says.
    if (wire === 2) return;
    readers.set((number | 2) >>> 0, (reader, message) => {
      const list = listOf(message);
      const { end } = reader;
      reader.end = reader.length() + reader.pos;
      while (reader.pos < reader.end) {
        const value = read(reader);
        if (closed !== undefined && closed.nameOf(value as number) === undefined) {
          const unknown = reader.unknownOf(message);
          unknown.tag(tag);
          unknown.int32(value as number);
        } else list.push(value);
      }
      reader.end = end;
    });
    return;
  }
  const oneof = field.isExtension ? undefined : field.proto.oneofIndex;
  const others = oneof === undefined ? [] : type.fields
    .filter((other) => other !== field && other.proto.oneofIndex === oneof)
    .map((other) => other.localName);
  if (field.message !== undefined) {
    readers.set(tag, (reader, message) => {
      clear(message, others);
      message[localName] = readMessage(reader, field, message[localName]);
    });
    return;
  }
  const read = valueReader(field);
  readers.set(tag, (reader, message, start) => {
    const value = read(reader);
    if (closed !== undefined && closed.nameOf(value as number) === undefined) {
      reader.keep(message, start);
      return;
    }
    clear(message, others);
    message[localName] = value;
  });
}

/** The last field of a oneof wins: the others go. */
function clear(message: ProtoMessage, names: readonly string[]): void {
  for (const name of names) if (message[name] !== undefined) delete message[name];
}

function valueReader(field: FieldType): ReadValue {
  if (field.type === "string") {
    return field.verifiesUtf8 ? (reader) => reader.string() : (reader) => reader.lenientString();
  }
  return READS[field.type as "int32"];
}

/** Reads a message behind its tag. One that comes twice is merged. */
function readMessage(
  reader: ProtobufReader,
  field: FieldType,
  into: ProtoMessage | undefined,
): ProtoMessage {
  if (--reader.depth < 0) throw reader.tooDeep();
  const decode = field.message!.decoder();
  let message: ProtoMessage;
  if (field.type === "group") message = decode(reader, field.number, into);
  else {
    const { end } = reader;
    reader.end = reader.length() + reader.pos;
    message = decode(reader, 0, into);
    reader.end = end;
  }
  reader.depth++;
  return message;
}

function mapReader(field: FieldType): ReadField {
  const { key, value } = field.map!;
  const { localName } = field;
  const keyTag = key.number << 3 | WIRE_TYPES[key.type];
  const valueTag = value.number << 3 | WIRE_TYPES[value.type];
  const readKey = valueReader(key);
  const closed = value.type === "enum" && value.enum!.closed ? value.enum! : undefined;
  const readValue = value.message === undefined ? valueReader(value) : undefined;
  return (reader, message, start) => {
    const { end } = reader;
    reader.end = reader.length() + reader.pos;
    let name = key.defaultValue;
    let item: unknown = undefined;
    while (reader.pos < reader.end) {
      const tag = reader.tag();
      if (tag === keyTag) name = readKey(reader);
      else if (tag !== valueTag) reader.skip(tag);
      else if (readValue !== undefined) item = readValue(reader);
      else item = readMessage(reader, value, item as ProtoMessage | undefined);
    }
    reader.end = end;
    item ??= value.message === undefined ? value.defaultValue : value.message.create();
    if (closed !== undefined && closed.nameOf(item as number) === undefined) {
      reader.keep(message, start);
    } else setMember(message[localName] ??= {}, String(name), item);
  };
}

/** `{ type_id, message }` of a message set, in either order; what is not a known extension is kept. */
function readMessageSetItem(
  type: MessageType,
  reader: ProtobufReader,
  message: ProtoMessage,
  start: number,
): void {
  let id = 0;
  let content: Uint8Array | undefined;
  for (;;) {
    if (reader.pos >= reader.end) reader.truncated();
    const tag = reader.tag();
    if (tag === 12) break;
    // Of a repeated field, the first value counts.
    if (tag === 16) {
      const value = reader.varint32();
      if (id === 0) id = value;
    } else if (tag === 26) {
      const bytes = reader.bytes();
      content ??= bytes;
    } else reader.skip(tag);
  }
  const extension = type.file.registry.extensionOf(type.fullName, id);
  if (extension?.message === undefined || content === undefined) {
    reader.keep(message, start);
    return;
  }
  const { pos, end } = reader;
  reader.pos = content.byteOffset - reader.buf.byteOffset;
  reader.end = reader.pos + content.length;
  if (--reader.depth < 0) throw reader.tooDeep();
  message[extension.localName] = extension.message.decoder()(
    reader,
    0,
    message[extension.localName],
  );
  reader.depth++;
  reader.pos = pos;
  reader.end = end;
}
