/** Decodes OTLP's protobuf into the shape of its JSON, after `opentelemetry/proto/logs/v1/logs.proto`. */
import { Buffer } from "node:buffer";
import type { ProtobufReader } from "../../../_internal/bytes/protobuf_reader.ts";
import { ProtobufWriter } from "../../../_internal/bytes/protobuf_writer.ts";
import { heapLimitBytes } from "../../../_internal/memory.ts";
import { readerOf, readFields, readMessage } from "../../series/http/internal.ts";
import { LogsError } from "../errors.ts";
import { checkHeap, type Json, malformed } from "./_intake.ts";

const VARINT = 0, FIXED_64 = 1, SIZED = 2;

/** The wire type of each scalar, and its value in JSON. */
const SCALARS = {
  string: [SIZED, (input) => input.lenientString()],
  hex: [SIZED, (input) => Buffer.from(input.bytes()).toString("hex")],
  base64: [SIZED, (input) => Buffer.from(input.bytes()).toString("base64")],
  bool: [VARINT, (input) => input.bool()],
  enum: [VARINT, (input) => input.int32()],
  int64: [VARINT, (input) => String(input.int64())],
  fixed64: [FIXED_64, (input) => String(input.fixed64())],
  double: [FIXED_64, (input) => {
    const value = input.double();
    return Number.isFinite(value) ? value : String(value);
  }],
} satisfies Record<string, [number, (input: ProtobufReader) => unknown]>;

type Message =
  | "Request"
  | "ResourceLogs"
  | "Resource"
  | "ScopeLogs"
  | "Scope"
  | "LogRecord"
  | "KeyValue"
  | "AnyValue"
  | "ArrayValue"
  | "KeyValueList";
type Field = [name: string, type: Message | keyof typeof SCALARS, repeated?: "repeated"];

/** The fields that are stored, by number. */
const MESSAGES: Record<Message, Record<number, Field>> = {
  Request: { 1: ["resourceLogs", "ResourceLogs", "repeated"] },
  ResourceLogs: { 1: ["resource", "Resource"], 2: ["scopeLogs", "ScopeLogs", "repeated"] },
  Resource: { 1: ["attributes", "KeyValue", "repeated"] },
  ScopeLogs: { 1: ["scope", "Scope"], 2: ["logRecords", "LogRecord", "repeated"] },
  Scope: { 1: ["name", "string"] },
  LogRecord: {
    1: ["timeUnixNano", "fixed64"],
    2: ["severityNumber", "enum"],
    3: ["severityText", "string"],
    5: ["body", "AnyValue"],
    6: ["attributes", "KeyValue", "repeated"],
    9: ["traceId", "hex"],
    10: ["spanId", "hex"],
    11: ["observedTimeUnixNano", "fixed64"],
    12: ["eventName", "string"],
  },
  KeyValue: { 1: ["key", "string"], 2: ["value", "AnyValue"] },
  AnyValue: {
    1: ["stringValue", "string"],
    2: ["boolValue", "bool"],
    3: ["intValue", "int64"],
    4: ["doubleValue", "double"],
    5: ["arrayValue", "ArrayValue"],
    6: ["kvlistValue", "KeyValueList"],
    7: ["bytesValue", "base64"],
  },
  ArrayValue: { 1: ["values", "AnyValue", "repeated"] },
  KeyValueList: { 1: ["values", "KeyValue", "repeated"] },
};

const MAX_DEPTH = 128;
/** The memory of a decoded message, which may take only two bytes of the body. */
const MESSAGE_BYTES = 256;

function isScalar(type: Field[1]): type is keyof typeof SCALARS {
  return type in SCALARS;
}

/** Decodes an `ExportLogsServiceRequest`. */
export function decodeRequest(bytes: Uint8Array): Json {
  const input = readerOf(bytes), maxMessages = heapLimitBytes() / 4 / MESSAGE_BYTES;
  let messages = 0;
  checkHeap(2 * bytes.length);
  const decode = (message: Message, depth: number): Json => {
    if (depth > MAX_DEPTH) throw malformed("a value is nested too deeply");
    if (++messages % 4096 === 0) checkHeap(4096 * MESSAGE_BYTES);
    if (messages > maxMessages) {
      throw new LogsError("too_large", "the body is too large for the server's heap");
    }
    const object: Json = {};
    (depth === 0 ? readFields : readMessage)(input, (tag) => {
      const field = MESSAGES[message][tag >>> 3];
      if (field === undefined) return;
      const [name, type, repeated] = field;
      if ((tag & 7) !== (isScalar(type) ? SCALARS[type][0] : SIZED)) {
        throw malformed(`invalid protobuf: "${name}" has the wrong wire type`);
      }
      const value = isScalar(type) ? SCALARS[type][1](input) : decode(type, depth + 1);
      if (repeated) ((object[name] ??= []) as unknown[]).push(value);
      else object[name] = value;
    });
    return object;
  };
  return decode("Request", 0);
}

/** The lines of a request that were refused. */
export interface PartialSuccess {
  readonly rejectedLogRecords: number;
  readonly errorMessage: string;
}

/** Encodes an `ExportLogsServiceResponse`. */
export function encodeResponse(partial: PartialSuccess | undefined): Uint8Array<ArrayBuffer> {
  if (partial === undefined) return new Uint8Array();
  const out = new ProtobufWriter();
  out.messageField(1, () => {
    out.uintField(1, partial.rejectedLogRecords);
    out.bytesField(2, Buffer.from(partial.errorMessage));
  });
  return out.view().slice();
}
