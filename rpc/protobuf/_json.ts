import { decodeBase64 } from "@std/encoding";
import { shortestFloat32 } from "../../_internal/float_text.ts";
import { setMember } from "../../_internal/records.ts";
import { parse } from "../../parser/mod.ts";
import { extensionsIn } from "./_codec.ts";
import {
  invalid,
  type JsonReadContext,
  type JsonReadOptions,
  type JsonValue,
  type JsonWriteContext,
  type JsonWriteOptions,
} from "./_json_types.ts";
import { WELL_KNOWN_JSON } from "./_json_well_known.ts";
import { respelled } from "./_message_values.ts";
import { checkRequired } from "./_required.ts";
import { CHECKS, entriesOf, toKey, toList } from "./_values.ts";
import { ProtobufError } from "./error.ts";
import type { ProtoRegistry } from "./registry.ts";
import type { FieldType, MessageType, ProtoMessage } from "./types.ts";

/** Marks an enum value that is unknown and passed over. */
const SKIPPED = Symbol();
const MAX_DEPTH = 100;

/** Turns a message into JSON. */
export function toJson(
  type: MessageType,
  message: ProtoMessage,
  options: JsonWriteOptions,
): JsonValue {
  const registry = options.registry ?? type.file.registry;
  return messageToJson(type, message, {
    options,
    registry,
    depth: MAX_DEPTH,
    value: valueToJson,
    message: messageToJson,
  });
}

function messageToJson(
  type: MessageType,
  message: ProtoMessage,
  context: JsonWriteContext,
): JsonValue {
  if (context.depth < 0) {
    throw new ProtobufError("too_deep", `Cannot write ${type.fullName}: messages nest too deep`);
  }
  message = respelled(type, message);
  const inner = { ...context, depth: context.depth - 1 };
  const special = WELL_KNOWN_JSON[type.fullName];
  if (special !== undefined) return special.write(type, message, inner);
  const json: Record<string, JsonValue> = {};
  for (const field of [...type.fields, ...extensionsIn(type, message)]) {
    const name = context.options.protoNames === true && !field.isExtension
      ? field.name
      : field.jsonName;
    const value = Object.hasOwn(message, field.localName) ? message[field.localName] : undefined;
    const written = value == null ? undefined : fieldToJson(field, value, inner);
    if (written !== undefined) setMember(json, name, written);
    else if (context.options.defaults === true && field.presence === "implicit") {
      setMember(json, name, defaultToJson(field, inner));
    }
  }
  return json;
}

function defaultToJson(field: FieldType, context: JsonWriteContext): JsonValue {
  if (field.repeated) return field.map === undefined ? [] : {};
  return valueToJson(field, field.defaultValue, context);
}

/** The JSON of a field, or undefined where it has its default and that goes without saying. */
function fieldToJson(
  field: FieldType,
  value: unknown,
  context: JsonWriteContext,
): JsonValue | undefined {
  if (field.map !== undefined) {
    const { key, value: item } = field.map;
    const entries: Record<string, JsonValue> = {};
    let any = false;
    for (const [name, entry] of entriesOf(value, field)) {
      const checked = CHECKS[key.type](toKey(name, key), key);
      setMember(entries, String(checked), valueToJson(item, entry, context));
      any = true;
    }
    return any ? entries : undefined;
  }
  if (field.repeated) {
    const list = toList(value, field);
    return list.length === 0 ? undefined : list.map((item) => valueToJson(field, item, context));
  }
  if (field.presence === "implicit") {
    const isDefault = (value === 0 && !Object.is(value, -0)) || value === "" || value === false ||
      value === 0n || (value instanceof Uint8Array && value.length === 0);
    if (isDefault) return undefined;
  }
  return valueToJson(field, value, context);
}

function valueToJson(
  field: FieldType,
  value: unknown,
  context: JsonWriteContext,
): JsonValue {
  const checked = CHECKS[field.type](value, field);
  switch (field.type) {
    case "message":
    case "group":
      return messageToJson(field.message!, checked as ProtoMessage, context);
    case "enum": {
      const type = field.enum!;
      if (type.fullName === "google.protobuf.NullValue") return null;
      const number = checked as number;
      return context.options.enumsAsNumbers === true ? number : type.nameOf(number) ?? number;
    }
    case "bytes":
      return (checked as Uint8Array).toBase64();
    case "float":
    case "double": {
      const number = checked as number;
      if (!Number.isFinite(number)) return String(number);
      // The shortest text that is this float again.
      return field.type === "float" ? shortestFloat32(number) : number;
    }
    case "int64":
    case "uint64":
    case "sint64":
    case "fixed64":
    case "sfixed64":
      return String(checked);
    default:
      return checked as JsonValue;
  }
}

/** Parses a JSON text so that 64-bit integers stay exact and a key that comes twice is an error. */
export function parseJsonText(type: MessageType, text: string): JsonValue {
  try {
    return parse(text, {
      numbers: "bigint",
      bom: "error",
      duplicateKeys: "error",
      loneSurrogates: "error",
    }) as JsonValue;
  } catch (cause) {
    throw new ProtobufError(
      "invalid_text",
      `Cannot read ${type.fullName}: ${(cause as Error).message}`,
      { cause },
    );
  }
}

/** Makes a message from JSON. */
export function fromJson(
  type: MessageType,
  json: JsonValue,
  options: JsonReadOptions,
): ProtoMessage {
  const registry = options.registry ?? type.file.registry;
  const message = messageFromJson(type, json, {
    options,
    registry,
    depth: MAX_DEPTH,
    value: valueFromJson,
    message: messageFromJson,
  });
  checkRequired(type, message);
  return message;
}

function messageFromJson(
  type: MessageType,
  json: JsonValue,
  context: JsonReadContext,
): ProtoMessage {
  if (context.depth < 0) {
    throw new ProtobufError("too_deep", `Cannot read ${type.fullName}: messages nest too deep`);
  }
  const inner = { ...context, depth: context.depth - 1 };
  const special = WELL_KNOWN_JSON[type.fullName];
  if (special !== undefined) return special.read(type, json, inner);
  if (typeof json !== "object" || json === null || Array.isArray(json)) {
    throw invalid(type.fullName, "an object", json);
  }
  const message = type.create();
  const seen = new Set<FieldType | number>();
  for (const [name, value] of Object.entries(json)) {
    const field = findField(type, name, context.registry);
    if (field === undefined) {
      if (context.options.ignoreUnknown === true) continue;
      throw new ProtobufError("invalid_text", `${type.fullName} has no field '${name}'`);
    }
    // A null is as good as absent, but one of a Value or a NullValue is a value.
    const isNull = value === null && field.message?.fullName !== "google.protobuf.Value" &&
      field.enum?.fullName !== "google.protobuf.NullValue";
    if (seen.has(field)) {
      throw new ProtobufError("invalid_text", `${field.fullName} is there twice`);
    }
    seen.add(field);
    if (isNull) continue;
    const { oneofIndex } = field.proto;
    if (oneofIndex !== undefined && !field.isExtension) {
      if (seen.has(oneofIndex)) {
        throw new ProtobufError(
          "invalid_text",
          `Cannot read ${field.fullName}: another field of its oneof is there`,
        );
      }
      seen.add(oneofIndex);
    }
    readField(message, field, value, inner);
  }
  return message;
}

function findField(
  type: MessageType,
  name: string,
  registry: ProtoRegistry,
): FieldType | undefined {
  if (name.startsWith("[") && name.endsWith("]")) {
    const symbol = registry.find(name.slice(1, -1));
    return symbol?.kind === "field" && symbol.proto.extendee === `.${type.fullName}`
      ? symbol
      : undefined;
  }
  return type.fieldByJsonName(name);
}

function readField(
  message: ProtoMessage,
  field: FieldType,
  json: JsonValue,
  context: JsonReadContext,
): void {
  if (field.map !== undefined) {
    if (typeof json !== "object" || json === null || Array.isArray(json)) {
      throw invalid(field.fullName, "an object", json);
    }
    const { key, value } = field.map;
    const map: Record<string, unknown> = {};
    for (const [name, item] of Object.entries(json)) {
      const checked = CHECKS[key.type](toKey(name, key), key);
      const read = valueFromJson(value, item, context);
      if (read !== SKIPPED) setMember(map, String(checked), read);
    }
    message[field.localName] = map;
  } else if (field.repeated) {
    if (!Array.isArray(json)) throw invalid(field.fullName, "an array", json);
    message[field.localName] = json.map((item) => valueFromJson(field, item, context))
      .filter((item) => item !== SKIPPED);
  } else {
    const value = valueFromJson(field, json, context);
    if (value !== SKIPPED) message[field.localName] = value;
  }
}

function valueFromJson(
  field: FieldType,
  json: JsonValue,
  context: JsonReadContext,
): unknown {
  const { type } = field;
  if (type === "message" || type === "group") {
    if (json === null && field.message!.fullName !== "google.protobuf.Value") {
      throw invalid(field.fullName, "an object", json);
    }
    return messageFromJson(field.message!, json, context);
  }
  switch (type) {
    case "enum":
      return enumFromJson(field, json, context);
    case "bool":
      if (typeof json === "boolean") return json;
      throw invalid(field.fullName, "true or false", json);
    case "string":
      if (typeof json === "string") return json;
      throw invalid(field.fullName, "a string", json);
    case "bytes":
      if (typeof json === "string") return bytesFromJson(field, json);
      throw invalid(field.fullName, "a string in Base64", json);
    case "float":
    case "double":
      return CHECKS[type](floatFromJson(field, json), field);
    default:
      return CHECKS[type](integerFromJson(field, json), field);
  }
}

function enumFromJson(
  field: FieldType,
  json: JsonValue,
  context: JsonReadContext,
): unknown {
  const type = field.enum!;
  if (json === null && type.fullName === "google.protobuf.NullValue") return 0;
  if (typeof json === "number" && Number.isInteger(json)) return CHECKS.enum(json, field);
  if (typeof json === "string") {
    const number = type.values[json];
    if (number !== undefined) return number;
    if (context.options.ignoreUnknown === true) return SKIPPED;
  }
  throw invalid(field.fullName, `a name of ${type.fullName}`, json);
}

function bytesFromJson(field: FieldType, text: string): Uint8Array {
  try {
    // Both alphabets are taken, with padding and without.
    const standard = text.replaceAll("-", "+").replaceAll("_", "/").replace(/=+$/, "");
    return decodeBase64(standard + "=".repeat((4 - standard.length % 4) % 4));
  } catch (cause) {
    throw new ProtobufError("invalid_text", `Cannot read ${field.fullName}: it is not Base64`, {
      cause,
    });
  }
}

function floatFromJson(field: FieldType, json: JsonValue): number {
  if (typeof json === "number") {
    if (Number.isFinite(json)) return json;
  } else if (typeof json === "bigint") return Number(json);
  else if (json === "NaN") return NaN;
  else if (json === "Infinity") return Infinity;
  else if (json === "-Infinity") return -Infinity;
  else if (typeof json === "string" && /^-?\d+(\.\d+)?([eE][+-]?\d+)?$/.test(json)) {
    const value = Number(json);
    if (Number.isFinite(value)) return value;
  }
  throw invalid(field.fullName, "a number", json);
}

/** An integer may be written as text and in any notation whose value is whole: `1.0`, `1e3`. */
function integerFromJson(field: FieldType, json: JsonValue | bigint): number | bigint {
  if (typeof json === "bigint") return json;
  if (typeof json === "number" && Number.isInteger(json)) {
    return Number.isSafeInteger(json) ? json : BigInt(json);
  }
  if (typeof json === "string") {
    if (/^-?\d{1,20}$/.test(json)) return BigInt(json);
    if (/^-?\d+(\.\d+)?([eE][+-]?\d+)?$/.test(json)) {
      const value = Number(json);
      if (Number.isSafeInteger(value)) return value;
    }
  }
  throw invalid(field.fullName, "an integer", json);
}
