/** Errors in Elasticsearch's form. */
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { Failure as SharedFailure } from "../../../web/api/internal.ts";
import { NoRoom } from "../_room.ts";
import { SearchError, type SearchErrorCode } from "../errors.ts";
import { ScriptError } from "../painless/values.ts";

/** The `error` of a response or of a bulk item. */
export interface Cause {
  type: string;
  reason: string;
  [detail: string]: unknown;
}

/** A failure as it travels between servers. */
export interface FailureJson {
  status: number;
  error: Cause;
}

export class Failure extends Error {
  override readonly name = "Failure";
  readonly error: Cause;

  constructor(readonly status: number, type: string, reason: string, details: object = {}) {
    super(reason);
    this.error = { type, reason, ...details };
  }

  static from({ status, error: { type, reason, ...details } }: FailureJson): Failure {
    return new Failure(status, type, reason, details);
  }

  get json(): FailureJson {
    return { status: this.status, error: this.error };
  }

  /** The body of a response. */
  toJSON(): object {
    return { error: { root_cause: [this.error], ...this.error }, status: this.status };
  }
}

const KINDS: Readonly<Record<SearchErrorCode, [status: number, type: string]>> = {
  invalid_argument: [400, "illegal_argument_exception"],
  invalid_document: [400, "document_parsing_exception"],
  invalid_query: [400, "query_shard_exception"],
  unknown_field: [400, "strict_dynamic_mapping_exception"],
  too_many_clauses: [400, "too_many_clauses"],
  too_many_buckets: [400, "too_many_buckets_exception"],
  timeout: [408, "timeout_exception"],
  conflict: [409, "version_conflict_engine_exception"],
  full: [429, "cluster_block_exception"],
  unavailable: [503, "unavailable_shards_exception"],
  locked: [503, "lock_obtain_failed_exception"],
  corrupt: [500, "corrupt_index_exception"],
  unsupported: [400, "illegal_argument_exception"],
  closed: [503, "already_closed_exception"],
};

/** The statuses and types that Elasticsearch has for the failures that all APIs share. */
const SHARED_KINDS: Readonly<Record<number, [status: number, type: string]>> = {
  401: [401, "security_exception"],
  403: [403, "security_exception"],
  413: [413, "content_too_long_exception"],
  421: [421, "security_exception"],
  503: [429, "circuit_breaking_exception"],
};

/** The library's words in its messages, and those of a request. */
const WORDS: readonly [library: RegExp, request: string][] = [
  [/"minimumShouldMatch"/, "[minimum_should_match]"],
  [/"timeZone"/, "[time_zone]"],
  [/"nullValue"/, "[null_value]"],
  [/"positionGap"/, "[position_increment_gap]"],
  [/"(?:positions|offsets)" cannot/, "[index_options] cannot"],
  [/"after" is not the cursor/, "[search_after] does not have the sort values"],
  [/the cursor's value/, "the value of [search_after]"],
  [/set its "column"/, "set [fielddata]"],
  [/"decay" and "randomSeed"/, "a decay and [random_score]"],
  [/the schema lacks/, "the mapping is strict, and lacks"],
  [/its sequence is/, "its seq_no is"],
  [/into another folder/, "into another index"],
  [/\ba parent facet\b/, "a [reverse_nested] aggregation"],
  [/(?<=[ ])facet(?=s?[ :]|s?$)/g, "aggregation"],
  [/\ba variant\b/, "a multi-field"],
];

function inRequestWords(message: string): string {
  return WORDS.reduce((text, [library, request]) => text.replace(library, request), message);
}

export function toFailure(error: unknown): Failure {
  if (error instanceof Failure) return error;
  if (error instanceof SharedFailure) {
    const [status, type] = SHARED_KINDS[error.status] ?? [error.status, "parse_exception"];
    return new Failure(status, type, error.message);
  }
  if (error instanceof NoRoom) return new Failure(429, "circuit_breaking_exception", error.message);
  if (error instanceof ScriptError) {
    const { phase, source: script, exception: type, message: reason } = error;
    const details = { script_stack: [], script, lang: "painless", caused_by: { type, reason } };
    return new Failure(400, "script_exception", `${phase} error`, details);
  }
  if (error instanceof SearchError) {
    return new Failure(...KINDS[error.code], inRequestWords(error.message));
  }
  if (isDiskFull(error)) return new Failure(...KINDS.full, "the disk is full");
  return new Failure(500, "exception", messageOf(error));
}

/** An update reports the failure of its script as the cause of another. */
export function updateFailure(error: unknown): Failure {
  if (!(error instanceof ScriptError)) return toFailure(error);
  return new Failure(400, "illegal_argument_exception", "failed to execute script", {
    caused_by: toFailure(error).error,
  });
}

export function illegal(reason: string): Failure {
  return new Failure(400, "illegal_argument_exception", reason);
}

export function malformed(reason: string): Failure {
  return new Failure(400, "parsing_exception", reason);
}

export function unsupported(what: string): Failure {
  return illegal(`${what} is not supported`);
}

export function invalidRequest(reason: string): Failure {
  const type = "action_request_validation_exception";
  return new Failure(400, type, `Validation Failed: 1: ${reason};`);
}

export function noSuchIndex(index: string, remark = ""): Failure {
  const details = { "resource.type": "index_or_alias", "resource.id": index, index };
  return new Failure(
    404,
    "index_not_found_exception",
    `no such index [${index}]${remark}`,
    details,
  );
}

export function overLimit(name: string): Failure {
  return new Failure(429, "circuit_breaking_exception", `the server is at its limit ${name}`);
}
