/** The status that a client makes of a response, or of its absence. */
import { messageOf } from "../../_internal/message_of.ts";
import {
  type HeaderField,
  Http2Error,
  type Http2ErrorCode,
  type Http2Response,
} from "../../web/http2/mod.ts";
import { fieldOf } from "./_framing.ts";
import { Metadata } from "./metadata.ts";
import { decodeDetails, GrpcError, status, type StatusCode } from "./status.ts";

/** HTTP/2's errors as statuses: gRPC over HTTP2, "Errors". */
const CODES: Partial<Record<Http2ErrorCode, StatusCode>> = {
  refused_stream: status.UNAVAILABLE,
  connection_lost: status.UNAVAILABLE,
  cancel: status.CANCELLED,
  enhance_your_calm: status.RESOURCE_EXHAUSTED,
  inadequate_security: status.PERMISSION_DENIED,
};

/** Statuses of HTTP where a response has none of gRPC: "HTTP to gRPC Status Code Mapping". */
const HTTP_CODES: Record<number, StatusCode> = {
  400: status.INTERNAL,
  401: status.UNAUTHENTICATED,
  403: status.PERMISSION_DENIED,
  404: status.UNIMPLEMENTED,
  429: status.UNAVAILABLE,
  502: status.UNAVAILABLE,
  503: status.UNAVAILABLE,
  504: status.UNAVAILABLE,
};

/** The error that trailers tell of, if they do. */
export function trailersError(trailers: readonly HeaderField[]): GrpcError | undefined {
  const code = fieldOf(trailers, "grpc-status");
  if (code === "0") return undefined;
  if (code === undefined) return new GrpcError(status.UNKNOWN, "The server sent no grpc-status");
  const number = /^\d{1,2}$/.test(code) && Number(code) <= 16 ? Number(code) : status.UNKNOWN;
  const details = decodeDetails(fieldOf(trailers, "grpc-message") ?? "");
  return new GrpcError(number as StatusCode, details, Metadata.fromFields(trailers));
}

/** The error of a trailers-only response, or of one that is not gRPC. */
export function headError({ status: httpStatus, fields }: Http2Response): GrpcError | undefined {
  if (fieldOf(fields, "grpc-status") !== undefined) return trailersError(fields);
  const type = fieldOf(fields, "content-type") ?? "";
  if (httpStatus === 200 && type.startsWith("application/grpc")) return undefined;
  const details = `Received HTTP status ${httpStatus} with content-type "${type}"`;
  return new GrpcError(HTTP_CODES[httpStatus] ?? status.UNKNOWN, details);
}

/** Turns an error on the client into a status. */
export function localError(cause: unknown, fallback: StatusCode = status.INTERNAL): GrpcError {
  if (cause instanceof GrpcError) return cause;
  const code = !(cause instanceof Http2Error)
    ? undefined
    : cause.unprocessed
    ? status.UNAVAILABLE
    : CODES[cause.code];
  const details = messageOf(cause);
  return new GrpcError(code ?? fallback, details, undefined, { cause });
}
