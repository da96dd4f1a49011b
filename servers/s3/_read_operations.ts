/** The operations that read an object. */
import { Buffer } from "node:buffer";
import { aclReply, authorizeMissingKey } from "./_access.ts";
import { type Call, type Fields, type Reply, xmlReply } from "./_call.ts";
import { type Checksum, checksumField, headerOf, typeOf } from "./_checksums.ts";
import { isNotModified, noSuchKey, type Range, readRange } from "./_conditions.ts";
import { checkField, STORED_HEADERS, taggingReply } from "./_description.ts";
import { expirationHeader } from "./_lifecycle.ts";
import { MAX_PAGE_ENTRIES, storageClassOf } from "./_list_operations.ts";
import { type Bucket, NULL_VERSION, type Part, type Version } from "./_records.ts";
import type { XmlFields } from "./_xml.ts";
import { S3Error } from "./s3_error.ts";

export const MAX_PARTS = 10_000;

/** Returns the ID of a version as responses show it: not at all in a bucket without versioning. */
export function shownVersionId(bucket: Bucket, { versionId }: Version): string | undefined {
  return bucket.versioning === undefined && versionId === NULL_VERSION ? undefined : versionId;
}

/**
 * Returns a version, or the newest without an ID.
 *
 * @throws {S3Error} If there is none, or it is a delete marker.
 */
export function findObject(
  call: Call,
  bucket: Bucket,
  key: string,
  versionId: string | undefined,
): Version {
  const version = call.store.version(bucket.name, key, versionId);
  if (versionId === undefined && (version === undefined || version.isDeleteMarker)) {
    authorizeMissingKey(call, bucket, key);
  }

  if (version === undefined) {
    if (versionId === undefined) throw noSuchKey(key);
    const details = { Key: key, VersionId: versionId };
    throw new S3Error("NoSuchVersion", "The specified version does not exist.", details);
  }
  if (!version.isDeleteMarker) return version;

  const error = versionId === undefined
    ? noSuchKey(key)
    : new S3Error("MethodNotAllowed", "The specified version is a delete marker.");
  error.headers = { "x-amz-delete-marker": "true", "x-amz-version-id": version.versionId };
  throw error;
}

/** Returns the version that a request names, and its ID for the response. */
export function requestedObject(
  call: Call,
  bucket: Bucket = call.bucket(),
): [version: Version, versionId: string | undefined] {
  const version = findObject(call, bucket, call.key, call.query.get("versionId"));
  return [version, shownVersionId(bucket, version)];
}

export function checksumHeaders(checksum: Checksum | undefined): Fields {
  if (checksum === undefined) return {};
  return {
    [headerOf(checksum.algorithm)]: checksum.value,
    "x-amz-checksum-type": typeOf(checksum),
  };
}

/** Returns the fields that a signed request sets with parameters such as `response-content-type`. */
function overrides(call: Call): Fields {
  const fields: Fields = {};
  for (const name of call.query.size === 0 ? [] : STORED_HEADERS) {
    const value = call.query.get(`response-${name.toLowerCase()}`);
    if (value === undefined) continue;
    if (!call.isOwner && !call.settings.flavor.hasAnonymousOverrides) {
      throw new S3Error("InvalidRequest", "Only a signed request may set response headers.");
    }

    fields[name] = Buffer.from(value).toString("latin1");
    checkField(name, fields[name]);
  }
  return fields;
}

/** The bytes that a request asks for, if not all, and the fields that describe them. */
function selection(call: Call, version: Version): { range?: Range | undefined; fields: Fields } {
  const { parts, checksum } = version;
  const wantsChecksum = call.headers.get("x-amz-checksum-mode")?.toUpperCase() === "ENABLED";
  const number = call.integer("partNumber", 1, MAX_PARTS);
  if (number === undefined) {
    const range = readRange(call, version);
    return { range, fields: wantsChecksum && !range ? checksumHeaders(checksum) : {} };
  }

  if (call.headers.has("range")) {
    throw new S3Error("InvalidRequest", "A request cannot have both Range and partNumber.");
  }
  const part = parts[number - 1];
  if (part === undefined) {
    throw new S3Error("InvalidPart", `The object has only ${parts.length} parts.`);
  }

  const start = parts.slice(0, number - 1).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const fields = wantsChecksum && checksum
    ? { ...checksumHeaders(part.checksum), "x-amz-checksum-type": typeOf(checksum) }
    : {};
  const count = version.uploadId === undefined ? undefined : String(parts.length);
  return {
    range: version.sizeBytes === 0 ? undefined : { start, end: start + part.sizeBytes },
    fields: { ...fields, "x-amz-mp-parts-count": count },
  };
}

/** Answers `GET` and `HEAD`. */
export function getObject(call: Call): Reply {
  const bucket = call.bucket();
  const [version, versionId] = requestedObject(call, bucket);
  const validators: Fields = {
    "ETag": `"${version.etag}"`,
    "Last-Modified": new Date(version.modifiedMs).toUTCString(),
    "x-amz-version-id": versionId,
  };
  if (isNotModified(call, version)) {
    const { "Cache-Control": cacheControl, Expires } = version.headers;
    return { status: 304, headers: { ...validators, "Cache-Control": cacheControl, Expires } };
  }

  const { range, fields } = selection(call, version);
  const { start = 0, end = version.sizeBytes } = range ?? {};
  const headers: Fields = {
    ...version.headers,
    ...overrides(call),
    ...validators,
    ...fields,
    ...!call.query.has("versionId") && expirationHeader(bucket, call.key, version),
    "Accept-Ranges": "bytes",
    "Content-Length": String(end - start),
    "Content-Range": range && `bytes ${start}-${end - 1}/${version.sizeBytes}`,
    "x-amz-tagging-count": version.tags?.length.toString(),
  };

  const status = range === undefined ? 200 : 206;
  if (call.method === "HEAD") return { status, headers };
  return { status, headers, body: call.store.openRange(version, start, end) };
}

/** Returns the parts after a number, and the fields that say how to get the next ones. */
export function pageOfParts(
  parts: readonly Part[],
  marker = 0,
  maxParts: number = MAX_PAGE_ENTRIES,
): [page: Part[], fields: XmlFields] {
  const rest = parts.filter(({ number }) => number! > marker);
  const MaxParts = Math.min(maxParts, MAX_PAGE_ENTRIES);
  const page = rest.slice(0, MaxParts);
  return [page, {
    PartNumberMarker: marker,
    NextPartNumberMarker: page.at(-1)?.number ?? 0,
    MaxParts,
    IsTruncated: page.length < rest.length,
  }];
}

function partAttributes({ headers }: Call, { parts }: Version): XmlFields {
  const [marker, maxParts] = ["x-amz-part-number-marker", "x-amz-max-parts"].map((name) => {
    const text = headers.get(name);
    if (text === undefined || /^\d{1,9}$/.test(text)) {
      return text === undefined ? text : Number(text);
    }
    throw new S3Error("InvalidArgument", `${name} must be a number.`);
  });

  const [page, fields] = pageOfParts(parts, marker, maxParts);
  const Part = page.map(({ number, sizeBytes, checksum }) => ({
    PartNumber: number,
    Size: sizeBytes,
    ...checksumField(checksum),
  }));
  return { PartsCount: parts.length, ...fields, Part };
}

export function getAttributes(call: Call): Reply {
  const [version, versionId] = requestedObject(call);
  const { checksum } = version;
  const all: XmlFields = {
    ETag: version.etag,
    Checksum: checksum && { ...checksumField(checksum), ChecksumType: typeOf(checksum) },
    ObjectParts: version.uploadId === undefined ? undefined : partAttributes(call, version),
    StorageClass: storageClassOf(version),
    ObjectSize: version.sizeBytes,
  };

  const names = (call.headers.get("x-amz-object-attributes") ?? "").split(/\s*,\s*/);
  if (!names.every((name) => Object.hasOwn(all, name))) {
    const message = `x-amz-object-attributes must list some of ${Object.keys(all).join(", ")}.`;
    throw new S3Error("InvalidArgument", message);
  }
  const wanted = Object.entries(all).filter(([name]) => names.includes(name));
  return xmlReply("GetObjectAttributesResponse", Object.fromEntries(wanted), {
    "Last-Modified": new Date(version.modifiedMs).toUTCString(),
    "x-amz-version-id": versionId,
  });
}

export function getTagging(call: Call): Reply {
  const [{ tags }, versionId] = requestedObject(call);
  return taggingReply(tags, versionId);
}

export function getAcl(call: Call): Reply {
  const [{ acl }] = requestedObject(call);
  return aclReply(acl);
}
