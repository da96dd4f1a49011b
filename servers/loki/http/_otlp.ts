/** OpenTelemetry's logs, as JSON or protobuf: https://opentelemetry.io/docs/specs/otlp/#otlphttp */
import { Failure } from "../../../web/api/internal.ts";
import { otlp } from "../../series/http/internal.ts";
import { refusalError } from "../_new_lines.ts";
import { toLabelName } from "../logql/fields.ts";
import { parseNanoseconds } from "../storage/entry.ts";
import type { Endpoint } from "./_context.ts";
import { Intake, isObject, objectOf, type Pairs, textOf, toLabels, toText } from "./_intake.ts";

const { membersOf, objectsOf, plainValue } = otlp;
/** The attributes of a resource that become labels. The others become metadata. */
const LABEL =
  /^(?:service_(?:name|namespace)|host_name|deployment_environment(?:_name)?|container_name|k8s_(?:cluster|namespace|container|deployment)_name)$/;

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
  const { call, limits } = exchange, intake = new Intake(exchange, { isForLoki: true });
  const resources = await otlp.readResources(call, "resourceLogs", textOf);
  let metadataBytes = 0;
  for (const { resource, scopeLogs } of resources) {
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
        const line = toText(plainValue(record.body, 0) ?? record.eventName);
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
  const { refusals } = await intake.store();
  const rejected = refusals.reduce((sum, { entries }) => sum + entries.length, 0);
  const reason = refusals.length === 0 ? undefined : refusalError(refusals, intake.total).message;
  return otlp.respond(call, "rejectedLogRecords", rejected, reason);
};
