/** A stored response, and the requests and responses that are made from it. */
import {
  type Field,
  fieldValue,
  headersOf,
  type IncomingResponse,
  NO_BYTES,
  type OutgoingRequest,
} from "../http_client/internal.ts";
import {
  evaluatePreconditions,
  parseRange,
  rangeApplies,
  type Validators,
} from "../static/internal.ts";
import { dateOf } from "./_cache_control.ts";
import type { CachePolicy } from "./_cache_policy.ts";
import { without } from "./_fields.ts";

export interface Entry extends IncomingResponse {
  readonly body: Uint8Array;
  readonly policy: CachePolicy;
}

/** The fields by which a request asks for less than the whole response. */
export const CONDITIONS: readonly string[] = [
  "if-none-match",
  "if-modified-since",
  "if-range",
  "range",
];
/** Fields that describe the stored bytes, which a 304 cannot change: RFC 9111, section 3.2. */
const OF_STORED_BODY = ["content-length", "content-encoding", "content-range"];
const NOT_IN_304 = [...OF_STORED_BODY, "content-type", "content-language"];

/** The request that asks whether an entry is still good: section 4.3.1. */
export function validationOf(entry: Entry, request: OutgoingRequest): OutgoingRequest {
  const etag = fieldValue(entry.fields, "etag");
  const modified = fieldValue(entry.fields, "last-modified");
  const fields = without(request.fields, ["if-none-match", "if-modified-since"]);
  if (etag !== undefined) fields.push(["if-none-match", etag]);
  if (modified !== undefined) fields.push(["if-modified-since", modified]);
  return { ...request, fields };
}

/** Whether a 304 is about the entry, rather than about another representation: section 4.3.4. */
export function confirms(fields: readonly Field[], entry: Entry): boolean {
  const [given, stored] = [fields, entry.fields].map((each) =>
    fieldValue(each, "etag")?.replace(/^W\//, "")
  );
  return given === undefined || given === stored;
}

/** An entry's fields after a 304. */
export function freshenedFields(entry: Entry, received: readonly Field[]): Field[] {
  const fields = without(received, OF_STORED_BODY);
  return [...without(entry.fields, ["age", "date", ...fields.map(([name]) => name)]), ...fields];
}

/** The response to a request, whose conditions and range are applied here: section 4.3.2. */
export function responseFrom(
  entry: Entry,
  request: OutgoingRequest,
  nowMs: number,
): IncomingResponse {
  const { status, statusText, body } = entry;
  const fields = without(entry.fields, ["age", "content-length"]);
  fields.push(["age", String(Math.floor(entry.policy.ageMs(nowMs) / 1_000))]);
  const isConditional = status === 200 &&
    request.fields.some(([name]) => CONDITIONS.includes(name));
  const part = isConditional ? partOf(body, fields, request) : undefined;
  if (part !== undefined) return { statusText: "", ...part };
  fields.push(["content-length", String(body.length)]);
  return { status, statusText, fields, body: request.method === "HEAD" ? NO_BYTES : body };
}

function partOf(
  body: Uint8Array,
  fields: Field[],
  request: OutgoingRequest,
): Omit<IncomingResponse, "statusText"> | undefined {
  const headers = headersOf(request.fields);
  const validators = validatorsOf(fields);
  if (evaluatePreconditions(headers, validators) === 304) {
    return { status: 304, fields: without(fields, NOT_IN_304), body: NO_BYTES };
  }
  if (request.method !== "GET" || !rangeApplies(headers, validators)) return undefined;
  const ranges = parseRange(headers.get("range") ?? "", body.length, 1);
  if (ranges === "ignore") return undefined;
  if (ranges === "unsatisfiable") {
    return { status: 416, fields: [["content-range", `bytes */${body.length}`]], body: NO_BYTES };
  }
  const { start, end } = ranges[0]!;
  const range: Field = ["content-range", `bytes ${start}-${end}/${body.length}`];
  return { status: 206, fields: [...fields, range], body: body.subarray(start, end + 1) };
}

function validatorsOf(fields: readonly Field[]): Validators {
  const dateMs = dateOf(fields, "date");
  const mtimeMs = dateOf(fields, "last-modified") ?? dateMs;
  return {
    etag: fieldValue(fields, "etag"),
    mtimeMs,
    mtimeIsStrong: (dateMs ?? 0) > (mtimeMs ?? 0),
  };
}
