import { setMember } from "../../_internal/records.ts";
import {
  invalid,
  type JsonReadContext,
  type JsonValue,
  type JsonWriteContext,
} from "./_json_types.ts";
import { jsonNameOf } from "./_names.ts";
import { entriesOf } from "./_values.ts";
import { ProtobufError } from "./error.ts";
import type { ProtoRegistry } from "./registry.ts";
import type { MessageType, ProtoMessage } from "./types.ts";

/** How a type is written in JSON that has a form of its own. */
export interface SpecialJson {
  write(
    type: MessageType,
    message: ProtoMessage,
    context: JsonWriteContext,
  ): JsonValue;
  read(type: MessageType, json: JsonValue, context: JsonReadContext): ProtoMessage;
}

/** 0001-01-01T00:00:00Z and 9999-12-31T23:59:59Z in seconds. */
const MIN_SECONDS = -62_135_596_800n;
const MAX_SECONDS = 253_402_300_799n;
const MAX_DURATION_SECONDS = 315_576_000_000n;

const RFC3339 =
  /^(\d{4})-(\d{2})-(\d{2})T(\d{2}):(\d{2}):(\d{2})(?:\.(\d{1,9}))?(?:Z|([+-])(\d{2}):(\d{2}))$/;

/** Zero, three, six or nine digits behind the point. */
function fraction(nanos: number): string {
  if (nanos === 0) return "";
  const digits = String(nanos).padStart(9, "0");
  return `.${digits.replace(/(000){1,2}$/, "")}`;
}

const timestamp: SpecialJson = {
  write(type, message) {
    const seconds = BigInt(message.seconds ?? 0);
    const nanos = message.nanos ?? 0;
    if (seconds < MIN_SECONDS || seconds > MAX_SECONDS || nanos < 0 || nanos > 999_999_999) {
      throw new ProtobufError(
        "invalid_value",
        `Cannot write ${type.fullName}: it is not between the years 1 and 9999`,
      );
    }
    const date = new Date(Number(seconds) * 1_000).toISOString();
    return `${date.slice(0, 19)}${fraction(nanos)}Z`;
  },
  read(type, json) {
    const match = typeof json === "string" ? RFC3339.exec(json) : null;
    if (match === null) throw invalid(type.fullName, "a time such as 2024-01-31T12:00:00Z", json);
    const [, year, month, day, hour, minute, second, part = "", sign, offsetHour, offsetMinute] =
      match;
    const date = new Date(0);
    date.setUTCFullYear(Number(year), Number(month) - 1, Number(day));
    date.setUTCHours(Number(hour), Number(minute), Number(second));
    const offset = (Number(offsetHour ?? 0) * 60 + Number(offsetMinute ?? 0)) *
      (sign === "-" ? -60 : 60);
    const seconds = BigInt(date.getTime() / 1_000 - offset);
    // Dates that do not exist, such as February 30, come out as others.
    const exists = date.getUTCMonth() === Number(month) - 1 && date.getUTCDate() === Number(day) &&
      Number(hour) < 24 && Number(minute) < 60 && Number(second) < 60;
    if (!exists || seconds < MIN_SECONDS || seconds > MAX_SECONDS) {
      throw invalid(type.fullName, "a time between the years 1 and 9999", json);
    }
    return { seconds, nanos: Number(part.padEnd(9, "0")) };
  },
};

const duration: SpecialJson = {
  write(type, message) {
    const seconds = BigInt(message.seconds ?? 0);
    const nanos: number = message.nanos ?? 0;
    const size = seconds < 0n ? -seconds : seconds;
    if (
      size > MAX_DURATION_SECONDS || Math.abs(nanos) > 999_999_999 ||
      (seconds < 0n && nanos > 0) || (seconds > 0n && nanos < 0)
    ) {
      throw new ProtobufError("invalid_value", `Cannot write ${type.fullName}: it is out of range`);
    }
    const sign = seconds < 0n || nanos < 0 ? "-" : "";
    return `${sign}${size}${fraction(Math.abs(nanos))}s`;
  },
  read(type, json) {
    const match = typeof json === "string" ? /^(-?)(\d{1,12})(?:\.(\d{1,9}))?s$/.exec(json) : null;
    const size = BigInt(match?.[2] ?? 0);
    if (match === null || size > MAX_DURATION_SECONDS) {
      throw invalid(type.fullName, "a duration such as 1.5s", json);
    }
    const nanos = Number((match[3] ?? "").padEnd(9, "0"));
    return match[1] === "-"
      ? { seconds: -size, nanos: nanos === 0 ? 0 : -nanos }
      : { seconds: size, nanos };
  },
};

const fieldMask: SpecialJson = {
  write(type, message) {
    const paths: string[] = message.paths ?? [];
    return paths.map((path) => {
      const json = path.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
      if (json.includes("_") || toSnake(json) !== path) {
        throw new ProtobufError(
          "invalid_value",
          `Cannot write ${type.fullName}: the path '${path}' has no form in camel case`,
        );
      }
      return json;
    }).join(",");
  },
  read(type, json) {
    if (typeof json !== "string" || json.includes("_")) {
      throw invalid(type.fullName, "paths in camel case, separated by commas", json);
    }
    return { paths: json === "" ? [] : json.split(",").map(toSnake) };
  },
};

function toSnake(path: string): string {
  return path.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

/** `Struct` and `ListValue`: an object of values and a list of them. */
const struct: SpecialJson = {
  write(type, message, context) {
    const json: Record<string, JsonValue> = {};
    const field = type.fields[0]!.map!.value;
    for (const [key, value] of entriesOf(message.fields ?? {}, type.fields[0]!)) {
      setMember(json, String(key), context.value(field, value, context));
    }
    return json;
  },
  read(type, json, context) {
    if (typeof json !== "object" || json === null || Array.isArray(json)) {
      throw invalid(type.fullName, "an object", json);
    }
    const fields: Record<string, unknown> = {};
    const field = type.fields[0]!.map!.value;
    for (const [key, value] of Object.entries(json)) {
      setMember(fields, key, context.value(field, value, context));
    }
    return { fields };
  },
};

const listValue: SpecialJson = {
  write(type, message, context) {
    return (message.values ?? []).map((value: unknown) =>
      context.value(type.fields[0]!, value, context)
    );
  },
  read(type, json, context) {
    if (!Array.isArray(json)) throw invalid(type.fullName, "an array", json);
    return { values: json.map((value) => context.value(type.fields[0]!, value, context)) };
  },
};

const value: SpecialJson = {
  write(type, message, context) {
    const field = type.fields.find((field) => message[field.localName] != null);
    if (field === undefined) {
      throw new ProtobufError("invalid_value", `Cannot write ${type.fullName}: no kind is set`);
    }
    const json = context.value(field, message[field.localName], context);
    if (field.number === 2 && typeof json !== "number") {
      throw new ProtobufError(
        "invalid_value",
        `Cannot write ${type.fullName}: JSON has no ${json}`,
      );
    }
    return json;
  },
  read(type, json, context) {
    const number = json === null
      ? 1
      : typeof json === "number" || typeof json === "bigint"
      ? 2
      : typeof json === "string"
      ? 3
      : typeof json === "boolean"
      ? 4
      : Array.isArray(json)
      ? 6
      : 5;
    const field = type.fields[number - 1]!;
    return { [field.localName]: context.value(field, json, context) };
  },
};

/** `Int32Value` and the like are written as their value. */
const wrapper: SpecialJson = {
  write: (type, message, context) =>
    context.value(type.fields[0]!, message.value ?? type.fields[0]!.defaultValue, context),
  read: (type, json, context) => ({ value: context.value(type.fields[0]!, json, context) }),
};

const any: SpecialJson = {
  write(type, message, context) {
    const url: string = message[type.fields[0]!.localName] ?? "";
    const bytes: Uint8Array = message.value ?? new Uint8Array();
    if (url === "" && bytes.length === 0) return {} as JsonValue;
    const inner = anyType(type, url, context.registry);
    const json = context.message(inner, inner.decode(bytes), context);
    return inner.fullName in WELL_KNOWN_JSON
      ? { "@type": url, value: json }
      : { "@type": url, ...json as Record<string, JsonValue> };
  },
  read(type, json, context) {
    if (typeof json !== "object" || json === null || Array.isArray(json)) {
      throw invalid(type.fullName, "an object with @type", json);
    }
    const { "@type": url, ...rest } = json;
    const urlField = type.fields[0]!.localName;
    if (url === undefined && Object.keys(rest).length === 0) {
      return { [urlField]: "", value: new Uint8Array() };
    }
    if (typeof url !== "string") throw invalid(type.fullName, "an object with @type", json);
    const inner = anyType(type, url, context.registry);
    const special = inner.fullName in WELL_KNOWN_JSON;
    if (special && rest.value === undefined) throw invalid(url, "a member 'value'", json);
    const message = context.message(inner, special ? rest.value! : rest, context);
    return { [urlField]: url, value: inner.encode(message) };
  },
};

function anyType(type: MessageType, url: string, registry: ProtoRegistry): MessageType {
  if (!url.includes("/")) throw invalid(type.fullName, "a type such as example.com/name", url);
  return registry.message(url.slice(url.lastIndexOf("/") + 1));
}

const empty: SpecialJson = {
  write: () => ({}),
  read(type, json, context) {
    if (typeof json !== "object" || json === null || Array.isArray(json)) {
      throw invalid(type.fullName, "{}", json);
    }
    const [name] = Object.keys(json);
    if (name !== undefined && context.options.ignoreUnknown !== true) {
      throw new ProtobufError(
        "invalid_text",
        `${type.fullName} has no field '${jsonNameOf(name)}'`,
      );
    }
    return {};
  },
};

/** The types with a JSON form of their own, by full name. */
export const WELL_KNOWN_JSON: Readonly<Record<string, SpecialJson>> = Object.assign(
  Object.create(null),
  {
    "google.protobuf.Any": any,
    "google.protobuf.Duration": duration,
    "google.protobuf.Empty": empty,
    "google.protobuf.FieldMask": fieldMask,
    "google.protobuf.ListValue": listValue,
    "google.protobuf.Struct": struct,
    "google.protobuf.Timestamp": timestamp,
    "google.protobuf.Value": value,
    ...Object.fromEntries(
      ["Double", "Float", "Int64", "UInt64", "Int32", "UInt32", "Bool", "String", "Bytes"]
        .map((name) => [`google.protobuf.${name}Value`, wrapper]),
    ),
  },
);
