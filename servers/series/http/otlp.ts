/** OpenTelemetry's protocol over HTTP. Its protobuf is decoded into the shape of its JSON. */
import { Buffer } from "node:buffer";
import type { ProtobufReader } from "../../../_internal/bytes/protobuf_reader.ts";
import { ProtobufWriter } from "../../../_internal/bytes/protobuf_writer.ts";
import { heapLimitBytes } from "../../../_internal/memory.ts";
import { Failure } from "../../../web/api/internal.ts";
import { isHeapSpent } from "../heap.ts";
import { badData } from "./bad_data.ts";
import type { Call } from "./call.ts";
import { enter, PROTOBUF_TYPE, readerOf, readFields, readMessage } from "./protobuf.ts";

type Json = Record<string, unknown>;

const VARINT = 0, FIXED_64 = 1, SIZED = 2;

/** The wire type of each scalar, and its value in JSON. */
const SCALARS = {
  string: [SIZED, (input) => input.lenientString()],
  hex: [SIZED, (input) => Buffer.from(input.bytes()).toString("hex")],
  base64: [SIZED, (input) => Buffer.from(input.bytes()).toString("base64")],
  bool: [VARINT, (input) => input.bool()],
  enum: [VARINT, (input) => input.int32()],
  sint32: [VARINT, (input) => input.sint32()],
  sfixed64: [FIXED_64, (input) => String(input.sfixed64())],
  int64: [VARINT, (input) => String(input.int64())],
  fixed64: [FIXED_64, (input) => String(input.fixed64())],
  double: [FIXED_64, (input) => {
    const value = input.double();
    return Number.isFinite(value) ? value : String(value);
  }],
} satisfies Record<string, [number, (input: ProtobufReader) => unknown]>;

interface Field {
  readonly name: string;
  /** A key of `SCALARS` or of `MESSAGES`. */
  readonly type: string;
  readonly isRepeated?: true;
}

/** The fields that are stored, by message and number, after `logs.proto` and `metrics.proto`. */
const MESSAGES: Readonly<Record<string, Readonly<Record<number, Field>>>> = {
  resourceLogs: {
    1: { name: "resourceLogs", type: "ResourceLogs", isRepeated: true },
  },
  ResourceLogs: {
    1: { name: "resource", type: "Resource" },
    2: { name: "scopeLogs", type: "ScopeLogs", isRepeated: true },
  },
  Resource: {
    1: { name: "attributes", type: "KeyValue", isRepeated: true },
  },
  ScopeLogs: {
    1: { name: "scope", type: "Scope" },
    2: { name: "logRecords", type: "LogRecord", isRepeated: true },
  },
  Scope: {
    1: { name: "name", type: "string" },
  },
  LogRecord: {
    1: { name: "timeUnixNano", type: "fixed64" },
    2: { name: "severityNumber", type: "enum" },
    3: { name: "severityText", type: "string" },
    5: { name: "body", type: "AnyValue" },
    6: { name: "attributes", type: "KeyValue", isRepeated: true },
    9: { name: "traceId", type: "hex" },
    10: { name: "spanId", type: "hex" },
    11: { name: "observedTimeUnixNano", type: "fixed64" },
    12: { name: "eventName", type: "string" },
  },
  KeyValue: {
    1: { name: "key", type: "string" },
    2: { name: "value", type: "AnyValue" },
  },
  AnyValue: {
    1: { name: "stringValue", type: "string" },
    2: { name: "boolValue", type: "bool" },
    3: { name: "intValue", type: "int64" },
    4: { name: "doubleValue", type: "double" },
    5: { name: "arrayValue", type: "ArrayValue" },
    6: { name: "kvlistValue", type: "KeyValueList" },
    7: { name: "bytesValue", type: "base64" },
  },
  ArrayValue: {
    1: { name: "values", type: "AnyValue", isRepeated: true },
  },
  KeyValueList: {
    1: { name: "values", type: "KeyValue", isRepeated: true },
  },
  resourceMetrics: {
    1: { name: "resourceMetrics", type: "ResourceMetrics", isRepeated: true },
  },
  ResourceMetrics: {
    1: { name: "resource", type: "Resource" },
    2: { name: "scopeMetrics", type: "ScopeMetrics", isRepeated: true },
  },
  ScopeMetrics: {
    2: { name: "metrics", type: "Metric", isRepeated: true },
  },
  Metric: {
    1: { name: "name", type: "string" },
    2: { name: "description", type: "string" },
    3: { name: "unit", type: "string" },
    5: { name: "gauge", type: "Numbers" },
    7: { name: "sum", type: "Numbers" },
    9: { name: "histogram", type: "Histograms" },
    10: { name: "exponentialHistogram", type: "Exponentials" },
    11: { name: "summary", type: "Summaries" },
  },
  Numbers: {
    1: { name: "dataPoints", type: "Number", isRepeated: true },
    2: { name: "aggregationTemporality", type: "enum" },
    3: { name: "isMonotonic", type: "bool" },
  },
  Histograms: {
    1: { name: "dataPoints", type: "Histogram", isRepeated: true },
    2: { name: "aggregationTemporality", type: "enum" },
    3: { name: "isMonotonic", type: "bool" },
  },
  Exponentials: {
    1: { name: "dataPoints", type: "Exponential", isRepeated: true },
    2: { name: "aggregationTemporality", type: "enum" },
    3: { name: "isMonotonic", type: "bool" },
  },
  Summaries: {
    1: { name: "dataPoints", type: "Summary", isRepeated: true },
  },
  Number: {
    3: { name: "timeUnixNano", type: "fixed64" },
    4: { name: "asDouble", type: "double" },
    6: { name: "asInt", type: "sfixed64" },
    7: { name: "attributes", type: "KeyValue", isRepeated: true },
    8: { name: "flags", type: "enum" },
  },
  Histogram: {
    3: { name: "timeUnixNano", type: "fixed64" },
    4: { name: "count", type: "fixed64" },
    5: { name: "sum", type: "double" },
    6: { name: "bucketCounts", type: "fixed64", isRepeated: true },
    7: { name: "explicitBounds", type: "double", isRepeated: true },
    9: { name: "attributes", type: "KeyValue", isRepeated: true },
    10: { name: "flags", type: "enum" },
  },
  Exponential: {
    1: { name: "attributes", type: "KeyValue", isRepeated: true },
    3: { name: "timeUnixNano", type: "fixed64" },
    4: { name: "count", type: "fixed64" },
    5: { name: "sum", type: "double" },
    6: { name: "scale", type: "sint32" },
    7: { name: "zeroCount", type: "fixed64" },
    8: { name: "positive", type: "Buckets" },
    9: { name: "negative", type: "Buckets" },
    10: { name: "flags", type: "enum" },
    14: { name: "zeroThreshold", type: "double" },
  },
  Buckets: {
    1: { name: "offset", type: "sint32" },
    2: { name: "bucketCounts", type: "int64", isRepeated: true },
  },
  Summary: {
    3: { name: "timeUnixNano", type: "fixed64" },
    4: { name: "count", type: "fixed64" },
    5: { name: "sum", type: "double" },
    6: { name: "quantileValues", type: "Quantile", isRepeated: true },
    7: { name: "attributes", type: "KeyValue", isRepeated: true },
    8: { name: "flags", type: "enum" },
  },
  Quantile: {
    1: { name: "quantile", type: "double" },
    2: { name: "value", type: "double" },
  },
};

const MAX_DEPTH = 128, MAX_VALUE_DEPTH = 32;
/** OTLP lets a sender write 64-bit integers without quotes, which `JSON.parse()` would round. */
const LONG_INTEGER =
  /("(?:intValue|timeUnixNano|observedTimeUnixNano)"\s*:\s*)(-?\d{16,})(?![\d.eE])/g;

/** The memory of a decoded message, which may take only two bytes of the body. */
const MESSAGE_BYTES = 256;

function isScalar(type: string): type is keyof typeof SCALARS {
  return type in SCALARS;
}

function checkHeap(neededBytes: number): void {
  if (isHeapSpent(neededBytes)) throw new Failure(503, "full", "the server is short of memory");
}

function decodeRequest(bytes: Uint8Array, root: string): Json {
  const input = readerOf(bytes), maxMessages = heapLimitBytes() / 4 / MESSAGE_BYTES;
  let messages = 0;
  checkHeap(2 * bytes.length);
  const count = () => {
    if (++messages % 4096 === 0) checkHeap(4096 * MESSAGE_BYTES);
    if (messages > maxMessages) {
      throw new Failure(413, "too_large", "the body is too large for the server's heap");
    }
  };
  const decode = (message: string, depth: number): Json => {
    if (depth > MAX_DEPTH) throw badData("a value is nested too deeply");
    count();
    const object: Json = {};
    (depth === 0 ? readFields : readMessage)(input, (tag) => {
      const field = MESSAGES[message]![tag >>> 3];
      if (field === undefined) return;
      const { name, type, isRepeated } = field;
      const list = isRepeated ? (object[name] ??= []) as unknown[] : undefined;
      const [wireType, read] = isScalar(type)
        ? SCALARS[type]
        : [SIZED, () => decode(type, depth + 1)];
      if (list && wireType !== SIZED && (tag & 7) === SIZED) {
        const outer = enter(input);
        for (; input.pos < input.end; count()) list.push(read(input));
        input.end = outer;
      } else if ((tag & 7) !== wireType) {
        throw badData(`invalid protobuf: "${name}" has the wrong wire type`);
      } else if (list) list.push(read(input));
      else object[name] = read(input);
    });
    return object;
  };
  return decode(root, 0);
}

function isObject(value: unknown): value is Json {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function objectsOf(value: unknown, name: string): Json[] {
  if (Array.isArray(value ??= []) && value.every(isObject)) return value;
  throw badData(`"${name}" must be an array of objects`);
}

/** Turns an `AnyValue` into the JSON that it stands for. */
export function plainValue(value: unknown, depth: number): unknown {
  if (!isObject(value)) return null;
  if (depth > MAX_VALUE_DEPTH) throw badData("a value is nested too deeply");
  const { arrayValue, kvlistValue, intValue } = value;
  if (isObject(arrayValue)) {
    return objectsOf(arrayValue.values, "values").map((item) => plainValue(item, depth + 1));
  }
  if (isObject(kvlistValue)) return Object.fromEntries(membersOf(kvlistValue.values, depth + 1));
  if (typeof intValue === "string" && /^-?\d{1,19}$/.test(intValue)) return BigInt(intValue);
  return value.stringValue ?? intValue ?? value.doubleValue ?? value.boolValue ??
    value.bytesValue ?? null;
}

export function membersOf(list: unknown, depth: number): [string, unknown][] {
  return objectsOf(list, "attributes").map((
    { key, value },
  ) => [typeof key === "object" ? "" : String(key ?? ""), plainValue(value, depth)]);
}

function isJson(call: Call): boolean {
  return /json/i.test(call.header("content-type"));
}

/** An empty object takes twenty times the memory of its text. */
function plainText(bytes: Uint8Array): string {
  checkHeap(20 * bytes.length);
  return new TextDecoder().decode(bytes);
}

/** Returns the resources of a request. */
export async function readResources(
  call: Call,
  root: string,
  textOf = plainText,
): Promise<Json[]> {
  if (!isJson(call) && !/protobuf/i.test(call.header("content-type"))) {
    throw new Failure(
      415,
      "bad_data",
      `OTLP's content type must be ${PROTOBUF_TYPE} or application/json`,
    );
  }
  const bytes = await call.plainBody();
  let body: unknown;
  try {
    body = isJson(call)
      ? JSON.parse(textOf(bytes).replace(LONG_INTEGER, '$1"$2"'))
      : decodeRequest(bytes, root);
  } catch (error) {
    throw error instanceof SyntaxError
      ? badData(`the body is not JSON: ${error.message.slice(0, 200)}`)
      : error;
  }
  if (!isObject(body)) throw badData("the body must be an object");
  if (body[root] === undefined && Object.keys(body).length > 0) {
    throw badData(`"${root}" is missing`);
  }
  return objectsOf(body[root], root);
}

/** With a reason, the response is a partial success, whose count has the name `key` in JSON. */
export function respond(call: Call, key: string, rejected: number, reason?: string): Response {
  if (isJson(call)) {
    return Response.json({ partialSuccess: reason && { [key]: rejected, errorMessage: reason } });
  }
  const out = new ProtobufWriter();
  if (reason) {
    out.messageField(1, () => {
      out.uintField(1, rejected);
      out.bytesField(2, Buffer.from(reason));
    });
  }
  return new Response(out.view().slice(), { headers: { "content-type": PROTOBUF_TYPE } });
}
