/** Conditional requests and ranges (RFC 9110, sections 13 and 14), as S3 applies them. */
import type { Call } from "./_call.ts";
import type { Version } from "./_records.ts";
import { S3Error } from "./s3_error.ts";

/** The bytes from `start` up to `end`, which is not among them. */
export interface Range {
  readonly start: number;
  readonly end: number;
}

export function noSuchKey(key: string): S3Error {
  return new S3Error("NoSuchKey", "The specified key does not exist.", { Key: key });
}

export function preconditionFailed(condition: string): S3Error {
  const message = "At least one of the pre-conditions you specified did not hold";
  return new S3Error("PreconditionFailed", message, { Condition: condition });
}

/** Removes the quotes of an entity tag, which clients may also leave out. */
export function unquote(etag: string): string {
  return etag.trim().replace(/^(?:W\/)?"(.*)"$/, "$1");
}

export function matchesEtag(list: string, { etag }: Version): boolean {
  return list.split(",").map(unquote).some((given) => given === "*" || given === etag);
}

/** The time of a version as HTTP has it, in whole seconds. */
export function lastModifiedMs({ modifiedMs }: Version): number {
  return Math.floor(modifiedMs / 1_000) * 1_000;
}

/**
 * Checks the conditions of a read, whose header names may have a prefix.
 *
 * @returns Whether the client has this version already.
 * @throws {S3Error} `PreconditionFailed`.
 */
export function isNotModified({ headers }: Call, version: Version, prefix = ""): boolean {
  // A missing or invalid date is NaN, with which no comparison holds.
  const dateOf = (name: string) => Date.parse(headers.get(prefix + name) ?? "");

  const match = headers.get(`${prefix}if-match`);
  if (match !== undefined && !matchesEtag(match, version)) throw preconditionFailed("If-Match");
  if (match === undefined && lastModifiedMs(version) > dateOf("if-unmodified-since")) {
    throw preconditionFailed("If-Unmodified-Since");
  }

  const noneMatch = headers.get(`${prefix}if-none-match`);
  if (noneMatch !== undefined) return matchesEtag(noneMatch, version);
  return lastModifiedMs(version) <= dateOf("if-modified-since");
}

/** Checks the conditions of a write. Call it in the tick of the write. */
export function checkWriteConditions({ headers, store, bucketName, key }: Call): void {
  const match = headers.get("if-match");
  const noneMatch = headers.get("if-none-match");
  if (match === undefined && noneMatch === undefined) return;

  const newest = store.newest(bucketName, key);
  const current = newest?.isDeleteMarker ? undefined : newest;
  if (noneMatch !== undefined && current !== undefined && matchesEtag(noneMatch, current)) {
    throw preconditionFailed("If-None-Match");
  }

  if (match === undefined) return;
  if (current === undefined) throw noSuchKey(key);
  if (!matchesEtag(match, current)) throw preconditionFailed("If-Match");
}

/** Reads `Range`. S3 ignores one that is malformed or has several ranges. */
export function readRange({ headers }: Call, version: Version): Range | undefined {
  const text = headers.get("range") ?? "";
  const { first = "", last = "" } = /^bytes=(?<first>\d*)-(?<last>\d*)$/.exec(text)?.groups ?? {};
  if (first + last === "" || (last !== "" && Number(first) > Number(last))) return undefined;

  const validator = headers.get("if-range");
  const isSame = validator === undefined || validator === `"${version.etag}"` ||
    Date.parse(validator) === lastModifiedMs(version);
  if (!isSame) return undefined;

  const { sizeBytes } = version;
  const start = first === "" ? Math.max(sizeBytes - Number(last), 0) : Number(first);
  const end = first === "" || last === "" ? sizeBytes : Math.min(Number(last) + 1, sizeBytes);
  if (start < end) return { start, end };
  throw new S3Error("InvalidRange", "The requested range is not satisfiable", {
    RangeRequested: text,
    ActualObjectSize: String(sizeBytes),
  });
}
