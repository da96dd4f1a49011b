import { activeSpan } from "../../_internal/trace/tracer.ts";
import { traceRequest } from "../telemetry/trace_request.ts";
import type { IncomingResponse, OutgoingRequest } from "./message.ts";
import type { Transport } from "./_pool.ts";
import { headersOf } from "./response.ts";

/** Sends a request; within a trace, in a client span whose context goes with it. */
export function sendTraced(
  transport: Transport,
  origin: string,
  request: OutgoingRequest,
): Promise<IncomingResponse> {
  if (activeSpan() === undefined) return transport.send(request);
  const headers = headersOf(request.fields);
  return traceRequest(
    { method: request.method, url: origin + request.target, headers },
    () => transport.send({ ...request, fields: [...headers] }),
  );
}
