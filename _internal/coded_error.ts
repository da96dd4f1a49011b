/** One vocabulary for the failures that the systems have in common, each under its own `code`. */
import { isDiskFull } from "./disk/disk_full.ts";

/**
 * A class of failures that is the same in all modules:
 *
 * - `outcome_unknown`: the write or call may have happened. This kind comes before any other;
 * - `invalid_argument`: an argument or option is not valid;
 * - `not_found`: the requested item does not exist;
 * - `conflict`: the operation conflicts with existing data or a concurrent change;
 * - `too_large`: a limit was exceeded;
 * - `denied`: the caller lacks a login or a permission;
 * - `in_use`: another owner has the folder, lock or port;
 * - `corrupt`: stored data is damaged;
 * - `disk_full`: the disk has no room;
 * - `unavailable`: the service cannot be reached, or cannot serve now;
 * - `timeout`: a deadline has passed;
 * - `unsupported`: the feature or format is not supported;
 * - `closed`: the object was closed;
 * - `other`: any other failure.
 *
 * @category Shared types
 */
export type ErrorKind =
  /** Read before you repeat the write, unless repeating is harmless. */
  | "outcome_unknown"
  /** An argument, an option, a query or a setting is wrong. */
  | "invalid_argument"
  | "not_found"
  /** It exists already, or another writer came first. */
  | "conflict"
  /** A request or a value is over a limit. */
  | "too_large"
  /** The caller is unknown, or lacks the right. */
  | "denied"
  /** Another owner has the folder, the port or the object. */
  | "in_use"
  /** Stored data is damaged or missing. */
  | "corrupt"
  /** There is no room on the disk, or within the memory or the quota that a store has for its data. */
  | "disk_full"
  /** It cannot be done now; a later attempt may succeed. */
  | "unavailable"
  | "timeout"
  | "unsupported"
  | "closed"
  /** Anything else; `code` says more. */
  | "other";

/** The codes of each kind, beside its own name. Those of five characters are SQLSTATEs. */
const CODES: Readonly<Record<Exclude<ErrorKind, "other">, readonly string[]>> = {
  outcome_unknown: ["unknown_outcome"],
  invalid_argument: [
    "bad_data",
    "bad_query",
    "bad_value",
    "invalid",
    "invalid_change",
    "invalid_data",
    "invalid_document",
    "invalid_query",
    "invalid_weights",
    "out_of_range",
    "shape_mismatch",
    "syntax",
    "unknown_field",
    "usage",
    "ERR_CONFIG",
    "ERR_REDIS_USAGE",
    "KV_ENCODING",
    "KV_OPTIONS",
    "KV_ORDER",
    "22023",
    "42601",
  ],
  not_found: ["missing_column", "missing_table", "KV_NOT_FOUND", "42703", "42P01"],
  conflict: [
    "exists",
    "serialization",
    "stale",
    "unique",
    "ERR_REDIS_CONFLICT",
    "KV_CONFLICT",
    "KV_EXISTS",
    "23505",
    "40001",
  ],
  too_large: ["limit", "too_many_buckets", "too_many_clauses", "KV_LIMIT", "54000"],
  denied: ["forbidden", "unauthorized", "28P01", "42501"],
  in_use: ["busy", "locked", "KV_LOCKED", "55006"],
  corrupt: ["corrupted", "damaged", "KV_CORRUPTION", "XX001"],
  disk_full: ["full", "53100"],
  unavailable: [
    "connection",
    "no_leader",
    "not_leader",
    "network_exception",
    "rate_limited",
    "unreachable",
    "ERR_REDIS_CONNECT",
    "ERR_REDIS_QUEUE_FULL",
  ],
  timeout: ["ERR_REDIS_TIMEOUT"],
  unsupported: ["KV_COMPARATOR", "0A000"],
  closed: ["disposed", "stopped", "ERR_REDIS_CLOSED", "KV_CLOSED"],
};

/**
 * The base of the errors of the stores and servers.
 *
 * @example
 * ```ts
 * import { CodedError, RpcError } from "@groundwork/std/rpc";
 * import { assert } from "@std/assert";
 *
 * const error: unknown = new RpcError("not_found", "There is no such method");
 * assert(error instanceof CodedError && error.kind === "not_found");
 * ```
 *
 * @category Shared types
 */
export abstract class CodedError extends Error {
  /** The system's own, more exact name for the failure. */
  abstract readonly code: string;

  /** The failure in words that all systems share. If `code` only names a step, the cause decides. */
  get kind(): ErrorKind {
    if (isOutcomeUnknown(this)) return "outcome_unknown";
    // An error with the flag has answered for itself.
    const asksCause = !("isOutcomeUnknown" in this) && kindOfCode(this.code) === undefined;
    return asksCause && this.cause instanceof CodedError ? this.cause.kind : reasonOf(this);
  }
}

function kindOfCode(code: string): ErrorKind | undefined {
  const found = Object.entries(CODES).find(([kind, codes]) =>
    kind === code || codes.includes(code)
  );
  return found?.[0] as ErrorKind | undefined;
}

/** Returns the kind of what has gone wrong, also where a flag says that the write may have happened. */
export function reasonOf(error: CodedError): ErrorKind {
  const kind = kindOfCode(error.code);
  if (kind !== undefined) return kind;
  if (error.cause instanceof CodedError) return reasonOf(error.cause);
  return isDiskFull(error) ? "disk_full" : "other";
}

/** A failure that has only a kind. It is the cause of an error whose own code does not tell that. */
export class KindError extends CodedError {
  readonly code: ErrorKind;

  constructor(kind: ErrorKind, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = kind;
  }
}

/** Ends the message of a failed write that may have happened, also for a protocol's clients. */
export const UNKNOWN_OUTCOME = "This write may or may not have been stored";

/** Whether an error leaves open if its write has happened. */
export function isOutcomeUnknown(error: unknown): boolean {
  return (error as { isOutcomeUnknown?: unknown } | undefined)?.isOutcomeUnknown === true;
}
