/** Turns the values that people write for a message into its fields: a `Date`, JSON for a `Struct`, other spellings of names. */
import { isRawJson } from "../../_internal/records.ts";
import { isOpaque } from "../internal.ts";
import { jsonNameOf } from "./_names.ts";
import { ProtobufError } from "./error.ts";
import type { FieldType, MessageType, ProtoMessage } from "./types.ts";

/** Gives the fields of a message, or `undefined` if the value does not stand for one. */
type Convert = (value: unknown, type: MessageType) => object | undefined;

const MAX_DEPTH = 100;
const KINDS = ["null", "number", "string", "bool", "struct", "list"]
  .flatMap((kind) => [`${kind}Value`, `${kind}_value`]);

/** Whether a value is an object whose content is in its properties. */
export function isRecord(value: unknown): value is ProtoMessage {
  return typeof value === "object" && value !== null &&
    (value.constructor === Object || !isOpaque(value));
}

function isValueMessage(value: unknown): value is ProtoMessage {
  return isRecord(value) &&
    (KINDS.some((kind) => value[kind] != null) || Object.keys(value).length === 0);
}

/** Keys such as `$type` are the marks of other generators. */
function isStructMessage(value: ProtoMessage): boolean {
  if (Object.keys(value).some((key) => key !== "fields" && key[0] !== "$")) return false;
  const { fields } = value;
  if (fields instanceof Map) return true;
  return fields == null || (isRecord(fields) && Object.values(fields).every(isValueMessage));
}

function structOf(json: ProtoMessage, depth: number): object {
  const entries = Object.entries(json).filter(([, item]) => item !== undefined);
  return { fields: Object.fromEntries(entries.map(([key, item]) => [key, valueOf(item, depth)])) };
}

function listOf(json: unknown[], depth: number): object {
  return { values: Array.from(json, (item) => valueOf(item, depth)) };
}

function valueOf(json: unknown, depth: number): object {
  const what = "Cannot write google.protobuf.Value";
  if (depth > MAX_DEPTH) throw new ProtobufError("too_deep", `${what}: values nest too deep`);
  if (json == null) return { nullValue: 0 };
  if (typeof json === "number") return { numberValue: json };
  if (typeof json === "string") return { stringValue: json };
  if (typeof json === "boolean") return { boolValue: json };
  if (isRawJson(json)) return valueOf(JSON.parse(json.rawJSON), depth);
  if (Array.isArray(json)) return { listValue: listOf(json, depth + 1) };
  if (isRecord(json)) return { structValue: structOf(json, depth + 1) };
  throw new ProtobufError("invalid_value", `${what}: JSON has no ${json.constructor?.name}`);
}

/** An object with properties, none of which is a field, would be written as zero. */
const withKnownField: Convert = (value, type) => {
  if (!isRecord(value)) return undefined;
  const isKnown = type.fields.some((field) => field.name in value || field.jsonName in value);
  return isKnown || Object.keys(value).length === 0 ? value : undefined;
};

const CONVERSIONS = new Map<string, Convert>([
  ["google.protobuf.Timestamp", (value, type) => {
    if (!(value instanceof Date)) return withKnownField(value, type);
    const timeMs = value.getTime();
    const seconds = Math.floor(timeMs / 1_000);
    if (Number.isNaN(timeMs)) return undefined;
    return { seconds: BigInt(seconds), nanos: (timeMs - seconds * 1_000) * 1_000_000 };
  }],
  ["google.protobuf.Struct", (value) => {
    if (!isRecord(value)) return undefined;
    return isStructMessage(value) ? value : structOf(value, 0);
  }],
  ["google.protobuf.Value", (value) => isValueMessage(value) ? value : valueOf(value, 0)],
  [
    "google.protobuf.ListValue",
    (value, type) => Array.isArray(value) ? listOf(value, 0) : withKnownField(value, type),
  ],
  ["google.protobuf.Duration", withKnownField],
  ["google.protobuf.Any", withKnownField],
  ["google.protobuf.FieldMask", withKnownField],
]);

/** Whether even a plain object needs {@linkcode messageOf} before it is written as this type. */
export function hasConversion(type: MessageType): boolean {
  return CONVERSIONS.has(type.fullName);
}

/**
 * The message that a value stands for, or `undefined` if its content would be lost.
 *
 * @throws {ProtobufError} If JSON for a `Struct` has a value that JSON does not have.
 */
export function messageOf(value: unknown, type: MessageType): object | undefined {
  const convert = CONVERSIONS.get(type.fullName);
  if (convert !== undefined) return convert(value, type);
  if (isRecord(value)) return value;
  // Nothing can be lost in a type without fields.
  return typeof value === "object" && value !== null && type.fields.length === 0 ? {} : undefined;
}

const aliases = new WeakMap<MessageType, readonly (readonly [FieldType, string])[]>();

/** The fields that have another spelling, each with it: the name in the file, or with `keepCase` the one in camel case. */
export function aliasesOf(type: MessageType): readonly (readonly [FieldType, string])[] {
  let found = aliases.get(type);
  if (found === undefined) {
    const taken = new Set(type.fields.map(({ localName }) => localName));
    found = type.fields
      .map((field) =>
        [field, field.localName === field.name ? jsonNameOf(field.name) : field.name] as const
      )
      .filter(([, alias]) => !taken.has(alias) && !(alias in Object.prototype));
    aliases.set(type, found);
  }
  return found;
}

/** The message itself, or a copy in which fields that were given by their other spelling have their own. */
export function respelled(type: MessageType, message: ProtoMessage): ProtoMessage {
  let copy: ProtoMessage | undefined;
  for (const [{ localName }, alias] of aliasesOf(type)) {
    if (message[localName] !== undefined || message[alias] === undefined) continue;
    copy ??= copyOf(type, message);
    copy[localName] = message[alias];
  }
  return copy ?? message;
}

/** A spread alone would miss the getters of a class. */
function copyOf(type: MessageType, message: ProtoMessage): ProtoMessage {
  const copy = { ...message };
  for (const { localName } of type.fields) {
    if (!(localName in copy) && message[localName] !== undefined) {
      copy[localName] = message[localName];
    }
  }
  return copy;
}
