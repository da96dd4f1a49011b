import { Metadata } from "./metadata.ts";

/** The codes that a call ends with, named as in every gRPC library. */
export const status = {
  /** The call succeeded. */
  OK: 0,
  /** The caller gave up. */
  CANCELLED: 1,
  /** An error that says no more. */
  UNKNOWN: 2,
  /** The request can't be right, whatever state the server is in. */
  INVALID_ARGUMENT: 3,
  /** The call took longer than the caller allowed. */
  DEADLINE_EXCEEDED: 4,
  /** What was asked for does not exist. */
  NOT_FOUND: 5,
  /** What should be created exists. */
  ALREADY_EXISTS: 6,
  /** The caller may not do this. */
  PERMISSION_DENIED: 7,
  /** A quota or a limit is met. */
  RESOURCE_EXHAUSTED: 8,
  /** The system is not in the state that the call needs. */
  FAILED_PRECONDITION: 9,
  /** A conflict ended the operation; it may be tried again from its start. */
  ABORTED: 10,
  /** The operation went past the valid range. */
  OUT_OF_RANGE: 11,
  /** There is no such method. */
  UNIMPLEMENTED: 12,
  /** Something that must hold does not. */
  INTERNAL: 13,
  /** The service can't be reached just now. */
  UNAVAILABLE: 14,
  /** Data is lost or damaged. */
  DATA_LOSS: 15,
  /** The caller did not say, or prove, who it is. */
  UNAUTHENTICATED: 16,
} as const;

/** A status code: 0 to 16. */
export type StatusCode = (typeof status)[keyof typeof status];

const names = Object.keys(status);

/** The name of a code, `NOT_FOUND` say. */
export function statusName(code: number): string {
  return names[code] ?? "UNKNOWN";
}

/** How a call ended. */
export interface StatusObject {
  /** The code. */
  readonly code: StatusCode;
  /** What went wrong, in words. */
  readonly details: string;
  /** What the server sent with the status. */
  readonly metadata: Metadata;
}

/**
 * A call that did not end with `OK`: what clients get, and what handlers throw.
 *
 * @example
 * ```ts
 * import { GrpcError, status } from "@groundwork/std/rpc/grpc";
 * import { assertEquals } from "@std/assert";
 *
 * const error = new GrpcError(status.NOT_FOUND, "no room has this name");
 * assertEquals(error.message, "5 NOT_FOUND: no room has this name");
 * ```
 */
export class GrpcError extends Error implements StatusObject {
  /** `GrpcError`. */
  override readonly name = "GrpcError";
  /** The code. */
  readonly code: StatusCode;
  /** What went wrong, in words. */
  readonly details: string;
  /** What is sent, or came, with the status. */
  readonly metadata: Metadata;

  /** Makes an error. */
  constructor(
    code: StatusCode,
    details: string,
    metadata: Metadata = new Metadata(),
    options?: ErrorOptions,
  ) {
    super(`${code} ${statusName(code)}: ${details}`, options);
    this.code = code;
    this.details = String(details);
    this.metadata = metadata;
  }
}

/** Properties that mark an error of a child process, the system or a database driver, whose numeric `code` is not a status. */
const FOREIGN_MARKS = [
  "cmd",
  "killed",
  "signal",
  "exitCode",
  "stderr",
  "errno",
  "syscall",
  "codeName",
];

/**
 * Turns a thrown value into a status: its own where it has one (`code`, `details` or `message`, and
 * `metadata`), else `UNKNOWN` with its message. The stack is not included. Never throws.
 */
export function toGrpcError(error: unknown): GrpcError {
  try {
    if (error instanceof GrpcError) return error;
    if (typeof error === "object" && error !== null) return statusOf(error);
  } catch {
    // A getter threw, or the message has no text form.
  }
  return new GrpcError(status.UNKNOWN, "Unknown Error", undefined, { cause: error });
}

/** Whether a value is the code of a failed call. */
export function isStatusCode(code: unknown): boolean {
  return typeof code === "number" && Number.isInteger(code) && code > 0 && code <= 16;
}

function statusOf(error: object): GrpcError {
  const { code, details, message, metadata } = error as Record<string, unknown>;
  const isCode = isStatusCode(code) &&
    !(error instanceof DOMException) && !FOREIGN_MARKS.some((name) => name in error);
  const text = typeof details === "string" ? details : String(message ?? "Unknown Error");
  // The `Metadata` of grpc-js counts too; any other property of that name may be private.
  const isMetadata = typeof (metadata as Metadata | undefined)?.getMap === "function";
  return new GrpcError(
    isCode ? code as StatusCode : status.UNKNOWN,
    text,
    !isMetadata
      ? undefined
      : metadata instanceof Metadata
      ? metadata
      : new Metadata((metadata as Metadata).toJSON()),
    { cause: error },
  );
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Peers refuse trailers of more than 8 KiB, and the status would be lost with them. */
const MAX_DETAILS_BYTES = 2_048;

/** Percent-encodes a `grpc-message`: all but printable ASCII, the percent sign, and spaces at its ends. */
export function encodeDetails(details: string): string {
  const bytes = new Uint8Array(Math.min(details.length * 3, MAX_DETAILS_BYTES));
  const { written } = encoder.encodeInto(details, bytes);
  let encoded = "";
  for (const byte of bytes.subarray(0, written)) {
    encoded += byte >= 0x20 && byte <= 0x7e && byte !== 0x25
      ? String.fromCharCode(byte)
      : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  }
  return encoded.replace(/^ | $/g, "%20");
}

/** Decodes a `grpc-message`; invalid percent-encoding is left as it is. */
export function decodeDetails(encoded: string): string {
  if (!encoded.includes("%")) return encoded;
  const bytes: number[] = [];
  for (let index = 0; index < encoded.length; index++) {
    const hex = encoded.slice(index + 1, index + 3);
    if (encoded[index] === "%" && /^[0-9a-f]{2}$/i.test(hex)) {
      bytes.push(parseInt(hex, 16));
      index += 2;
    } else {
      bytes.push(encoded.charCodeAt(index));
    }
  }
  return decoder.decode(Uint8Array.from(bytes));
}
