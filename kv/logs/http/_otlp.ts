/** OpenTelemetry's logs, as JSON or protobuf: https://opentelemetry.io/docs/specs/otlp/#otlphttp */
import { Failure } from "../../../web/api/internal.ts";
import { PROTOBUF_TYPE } from "../../series/http/internal.ts";
import { refusalError } from "../_new_lines.ts";
import { toLabelName } from "../logql/_fields.ts";
import { parseNanoseconds } from "../storage/_entry.ts";
import type { Endpoint } from "./_context.ts";
import {
  arrayOf,
  Intake,
  isObject,
  type Json,
  malformed,
  objectOf,
  type Pairs,
  parseJson,
  textOf,
  toLabels,
  toText,
} from "./_intake.ts";
import { decodeRequest, encodeResponse } from "./_otlp_protobuf.ts";

/** The attributes of a resource that become labels. The others become metadata. */
const LABEL =
  /^(?:service_(?:name|namespace)|host_name|deployment_environment(?:_name)?|container_name|k8s_(?:cluster|namespace|container|deployment)_name)$/;
const MAX_DEPTH = 32;
/** OTLP lets a sender write 64-bit integers without quotes, which `JSON.parse()` would round. */
const LONG_INTEGER =
  /("(?:intValue|timeUnixNano|observedTimeUnixNano)"\s*:\s*)(-?\d{16,})(?![\d.eE])/g;

function objectsOf(value: unknown, name: string): Json[] {
  return arrayOf(value ?? [], name).map((item) => objectOf(item, `an item of "${name}"`));
}

/** Turns an `AnyValue` into the JSON that it stands for. */
function plain(value: unknown, depth: number): unknown {
  if (!isObject(value)) return null;
  if (depth > MAX_DEPTH) throw malformed("a value is nested too deeply");
  const { arrayValue, kvlistValue, intValue } = value;
  if (isObject(arrayValue)) {
    return objectsOf(arrayValue.values, "values").map((item) => plain(item, depth + 1));
  }
  if (isObject(kvlistValue)) return Object.fromEntries(membersOf(kvlistValue.values, depth + 1));
  if (typeof intValue === "string" && /^-?\d{1,19}$/.test(intValue)) return BigInt(intValue);
  return value.stringValue ?? intValue ?? value.doubleValue ?? value.boolValue ??
    value.bytesValue ?? null;
}

function membersOf(list: unknown, depth: number): [string, unknown][] {
  return objectsOf(list, "attributes").map(({ key, value }) => [toText(key), plain(value, depth)]);
}

function flatten(members: [string, unknown][], prefix = ""): Pairs {
  return members.flatMap(([key, value]): Pairs => {
    const name = toLabelName((prefix + key).slice(0, 256));
    return isObject(value) ? flatten(Object.entries(value), `${name}_`) : [[name, toText(value)]];
  });
}

function timeOf(value: unknown) {
  const position = parseNanoseconds(toText(value));
  return position?.timeMs ? position : undefined;
}

export const pushOtlp: Endpoint = async (exchange) => {
  const { call, limits } = exchange, intake = new Intake(exchange);
  const type = call.header("content-type"), isJson = /json/i.test(type);
  if (!isJson && !/protobuf/i.test(type)) {
    throw new Failure(
      415,
      "bad_data",
      `OTLP's content type must be ${PROTOBUF_TYPE} or application/json`,
    );
  }
  const bytes = await call.plainBody();
  const body = isJson
    ? objectOf(parseJson(textOf(bytes).replace(LONG_INTEGER, '$1"$2"')), "the body")
    : decodeRequest(bytes);
  let metadataBytes = 0;
  if (body.resourceLogs === undefined && Object.keys(body).length > 0) {
    throw malformed('"resourceLogs" is missing');
  }
  for (const { resource, scopeLogs } of objectsOf(body.resourceLogs, "resourceLogs")) {
    const attributes = flatten(membersOf(objectOf(resource ?? {}, '"resource"').attributes, 0));
    const labels = new Map([
      ["service_name", "unknown_service"],
      ...attributes.filter(([name]) => LABEL.test(name)),
    ]);
    const entries = intake.entriesOf(
      toLabels([...labels].map(([name, value]) => [name === "host_name" ? "host" : name, value])),
    );
    const shared = attributes.filter(([name]) => !LABEL.test(name));
    for (const { scope, logRecords } of objectsOf(scopeLogs, "scopeLogs")) {
      for (const record of objectsOf(logRecords, "logRecords")) {
        const stated = {
          scope_name: objectOf(scope ?? {}, '"scope"').name,
          severity_text: record.severityText,
          severity_number: record.severityNumber || undefined,
          event_name: record.eventName,
          trace_id: record.traceId,
          span_id: record.spanId,
        };
        const time = timeOf(record.timeUnixNano) ?? timeOf(record.observedTimeUnixNano) ??
          intake.now;
        const metadata = [
          ...shared,
          ...flatten([...membersOf(record.attributes, 0), ...Object.entries(stated)]),
        ];
        // An event need not have a body.
        const line = toText(plain(record.body, 0) ?? record.eventName);
        const entry = intake.entry(time, line, metadata);
        // Each line gets a copy of its resource's attributes.
        if ((metadataBytes += entry.metadata.length + shared.length) > 2 * limits.maxBodyBytes) {
          throw new Failure(
            413,
            "bad_data",
            "the lines with their resources' attributes are too large",
          );
        }
        entries.push(entry);
      }
    }
  }
  const { refusals, lines } = await intake.store();
  const partialSuccess = refusals.length === 0 ? undefined : {
    rejectedLogRecords: refusals.reduce((sum, { entries }) => sum + entries.length, 0),
    errorMessage: refusalError(refusals, lines).message,
  };
  return isJson
    ? Response.json({ partialSuccess })
    : new Response(encodeResponse(partialSuccess), { headers: { "content-type": PROTOBUF_TYPE } });
};
