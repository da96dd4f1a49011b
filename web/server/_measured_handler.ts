/** The metrics that `Deno.serve()` records under `OTEL_DENO`, by OpenTelemetry's conventions for HTTP. */
import { systemClock } from "../../_internal/time.ts";
import type { OtelMeter } from "../../_internal/trace/open_telemetry.ts";
import type { Handler } from "../handler.ts";
import { methodLabel } from "../request/method_label.ts";
import { isUpgrade } from "../response/copy_response.ts";
import { utf8Length } from "./http1_output.ts";
import { readResponse, statedLength } from "./http1_response.ts";

const SECONDS = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10];
const BYTES = [0, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9];

/** Returns -1 for a stream of unknown length. */
function sizeOf(response: Response): number {
  const outgoing = readResponse(response);
  const { body } = outgoing;
  if (body instanceof ReadableStream) return statedLength(outgoing);
  return typeof body === "string" ? utf8Length(body) : body?.byteLength ?? 0;
}

/** Records each request. A body counts only if its size is known in advance. */
export function measured(meter: OtelMeter, handler: Handler): Handler {
  const histogram = (name: string, unit: string, explicitBucketBoundaries: number[]) =>
    meter.createHistogram(`http.server.${name}`, { unit, advice: { explicitBucketBoundaries } });
  const durations = histogram("request.duration", "s", SECONDS);
  const requestSizes = histogram("request.body.size", "By", BYTES);
  const responseSizes = histogram("response.body.size", "By", BYTES);
  const active = meter.createUpDownCounter("http.server.active_requests", { unit: "{request}" });

  return async (request, info) => {
    const startMs = systemClock.monotonic();
    const known = {
      "http.request.method": methodLabel(request.method),
      "url.scheme": info.secure ? "https" : "http",
    };
    const requestBytes = request.headers.has("transfer-encoding")
      ? -1
      : Number(request.headers.get("content-length"));
    let status = 500;
    let responseBytes = -1;

    const record = () => {
      const attributes = { ...known, "http.response.status_code": status };
      active.add(-1, known);
      durations.record((systemClock.monotonic() - startMs) / 1_000, attributes);
      if (requestBytes >= 0) requestSizes.record(requestBytes, attributes);
      if (responseBytes >= 0) responseSizes.record(responseBytes, attributes);
    };

    active.add(1, known);
    try {
      const response = await handler(request, info);
      // The server itself reports anything else.
      if (response instanceof Response && !response.bodyUsed) {
        status = isUpgrade(response) && request.method !== "CONNECT" ? 101 : response.status;
        responseBytes = request.method === "HEAD" ? 0 : sizeOf(response);
      }
      return response;
    } finally {
      // An upgraded connection is no longer a request.
      const sent = status === 101 ? undefined : info.completed;
      Promise.resolve(sent).then(record, record);
    }
  };
}
