/** The operations that store, change and delete objects. */
import { authorize, checkPublicAcl, readAcl } from "./_access.ts";
import {
  type Call,
  type Fields,
  isoTime,
  NO_CONTENT,
  readKey,
  type Reply,
  xmlReply,
} from "./_call.ts";
import { checksumField, readAlgorithm, typeOf } from "./_checksums.ts";
import {
  checkWriteConditions,
  lastModifiedMs,
  matchesEtag,
  noSuchKey,
  preconditionFailed,
} from "./_conditions.ts";
import type { Draft } from "./_contents.ts";
import { COPY_SOURCE, copyRange, findSource } from "./_copy_source.ts";
import { MAX_OBJECT_TAGS, readDescription, readTagging, STORAGE_CLASS } from "./_description.ts";
import { expirationHeader } from "./_lifecycle.ts";
import { readXml, receive, statedAlgorithm } from "./_payload.ts";
import { checksumHeaders, requestedObject } from "./_read_operations.ts";
import {
  type Bucket,
  type Description,
  type NewObject,
  NULL_VERSION,
  type Part,
  type Version,
} from "./_records.ts";
import { malformedXml, type XmlElement, type XmlFields } from "./_xml.ts";
import { S3Error } from "./s3_error.ts";

const MAX_DELETED_KEYS = 1_000;

/** Returns the object that has one part. */
export function objectOf(description: Description, part: Part): NewObject {
  const { sizeBytes, md5: etag, checksum } = part;
  return { ...description, parts: [part], sizeBytes, etag, checksum };
}

/** Stores the call's object if its rights and conditions hold now that all of it has arrived. */
export function commit(call: Call, object: NewObject, draft?: Draft): Promise<Version> {
  const bucket = call.bucket();
  authorize(call, "s3:PutObject", bucket, { key: call.key });
  const acl = call.settings.flavor.access === "minio" ? undefined : object.acl;
  checkPublicAcl(bucket, acl);
  if (acl !== undefined && bucket.acl !== "public-read-write") {
    authorize(call, "s3:PutObjectAcl", bucket, { key: call.key });
  }

  checkWriteConditions(call);
  return call.store.putObject(bucket, call.key, { ...object, acl }, draft);
}

/** Returns the field with the ID of a version that was just written. */
export function newVersionHeader({ versionId }: Version): Fields {
  return { "x-amz-version-id": versionId === NULL_VERSION ? undefined : versionId };
}

/** Returns the fields of the response to an upload. */
export function uploadHeaders({ store, bucketName, key }: Call, version: Version): Fields {
  const ETag = `"${version.etag}"`;
  const bucket = store.findBucket(bucketName);
  const expiration = bucket && expirationHeader(bucket, key, version);
  return {
    ETag,
    ...expiration,
    ...newVersionHeader(version),
    ...checksumHeaders(version.checksum),
  };
}

export async function putObject(call: Call): Promise<Reply> {
  const { headers } = call;
  if (headers.has(COPY_SOURCE)) return await copyObject(call);
  const description = readDescription(headers);
  // A client that waits for "100 Continue" need not send a body that would be refused.
  checkWriteConditions(call);

  using draft = call.store.draft();
  const part = await receive(call, draft, statedAlgorithm(headers));
  return { headers: uploadHeaders(call, await commit(call, objectOf(description, part), draft)) };
}

/** Reads a header that says whether a copy takes something from the request or from its source. */
function replaces({ headers }: Call, name: string): boolean {
  const directive = headers.get(name) ?? "COPY";
  if (directive === "COPY" || directive === "REPLACE") return directive === "REPLACE";
  throw new S3Error("InvalidArgument", `${name} must be COPY or REPLACE.`);
}

function describeCopy(call: Call, source: Version): Description {
  const given = readDescription(call.headers);
  const { [STORAGE_CLASS]: _, ...kept } = source.headers;
  const storageClass = given.headers[STORAGE_CLASS];
  return {
    headers: replaces(call, "x-amz-metadata-directive")
      ? given.headers
      : { ...kept, ...storageClass && { [STORAGE_CLASS]: storageClass } },
    tags: replaces(call, "x-amz-tagging-directive") ? given.tags : source.tags,
    acl: given.acl,
  };
}

async function copyObject(call: Call): Promise<Reply> {
  const source = findSource(call);
  const description = describeCopy(call, source.version);
  const requested = call.headers.get("x-amz-checksum-algorithm");
  const isChanged = replaces(call, "x-amz-metadata-directive") || requested !== undefined ||
    call.headers.has(STORAGE_CLASS);
  if (source.isTarget && !isChanged) {
    const message = "A copy of an object to itself must change its metadata or its storage class.";
    throw new S3Error("InvalidRequest", message);
  }

  using draft = call.store.draft();
  const algorithm = requested ? readAlgorithm(requested) : source.version.checksum?.algorithm;
  const whole = { start: 0, end: source.version.sizeBytes };
  const part = await copyRange(call, source.version, whole, draft, algorithm);
  const version = await commit(call, objectOf(description, part), draft);

  return xmlReply("CopyObjectResult", {
    LastModified: isoTime(version.modifiedMs),
    ETag: `"${version.etag}"`,
    ...checksumField(version.checksum),
    ChecksumType: version.checksum && typeOf(version.checksum),
  }, { ...source.headers, ...newVersionHeader(version) });
}

async function update(call: Call, change: Partial<Description>, status = 200): Promise<Reply> {
  const [version, versionId] = requestedObject(call);
  await call.store.updateVersion(call.bucketName, call.key, { ...version, ...change });
  return { status, headers: { "x-amz-version-id": versionId } };
}

export async function putTagging(call: Call): Promise<Reply> {
  return await update(call, { tags: readTagging(await readXml(call, "Tagging"), MAX_OBJECT_TAGS) });
}

export function deleteTagging(call: Call): Promise<Reply> {
  return update(call, { tags: undefined }, 204);
}

export async function putAcl(call: Call): Promise<Reply> {
  return await update(call, { acl: await readAcl(call) });
}

/** An object to delete, with the conditions on it. */
interface Deletion {
  readonly key: string;
  readonly versionId: string | undefined;
  readonly etag: string | undefined;
  readonly size: string | undefined;
  readonly modified: string | undefined;
}

function checkDeletion({ store }: Call, bucket: Bucket, deletion: Deletion): void {
  const { key, versionId, etag, size, modified } = deletion;
  if ((etag ?? size ?? modified) === undefined) return;

  const version = store.version(bucket.name, key, versionId);
  if (version === undefined || version.isDeleteMarker) throw noSuchKey(key);
  const holds = (etag === undefined || matchesEtag(etag, version)) &&
    (size === undefined || Number(size) === version.sizeBytes) &&
    (modified === undefined || Date.parse(modified) === lastModifiedMs(version));
  if (!holds) throw preconditionFailed("If-Match");
}

function deleteOne(call: Call, bucket: Bucket, deletion: Deletion): Promise<Version | undefined> {
  checkDeletion(call, bucket, deletion);
  return call.store.deleteObject(bucket, deletion.key, deletion.versionId);
}

export async function deleteObject(call: Call): Promise<Reply> {
  const { key, query, headers } = call;
  const versionId = query.get("versionId");
  const version = await deleteOne(call, call.bucket(), {
    key,
    versionId,
    etag: headers.get("if-match"),
    size: headers.get("x-amz-if-match-size"),
    modified: headers.get("x-amz-if-match-last-modified-time"),
  });

  const marker = version?.isDeleteMarker ? version : undefined;
  return {
    ...NO_CONTENT,
    headers: {
      "x-amz-delete-marker": marker && "true",
      "x-amz-version-id": marker?.versionId ?? versionId,
    },
  };
}

function readDeletion(element: XmlElement): Deletion {
  const key = element.textOf("Key");
  if (!key) throw malformedXml("each Object needs a Key");
  return {
    key,
    versionId: element.textOf("VersionId") || undefined,
    etag: element.textOf("ETag"),
    size: element.textOf("Size"),
    modified: element.textOf("LastModifiedTime"),
  };
}

/** Deletes one object of a batch, and returns its element of the result. */
async function deleteInBatch(call: Call, bucket: Bucket, deletion: Deletion): Promise<XmlFields> {
  const names = { Key: deletion.key, VersionId: deletion.versionId };
  try {
    const stored = { ...deletion, key: readKey(call, deletion.key) };
    authorize(call, "s3:DeleteObject", bucket, stored);
    const version = await deleteOne(call, bucket, stored);

    const marker = version?.isDeleteMarker ? version : undefined;
    const markerFields = { DeleteMarker: marker && true, DeleteMarkerVersionId: marker?.versionId };
    return { Deleted: { ...names, ...markerFields } };
  } catch (error) {
    if (!(error instanceof S3Error)) throw error;
    return { Error: { ...names, Code: error.code, Message: error.message } };
  }
}

export async function deleteObjects(call: Call): Promise<Reply> {
  const root = await readXml(call, "Delete");
  const deletions = root.all("Object").map(readDeletion);
  if (deletions.length === 0 || deletions.length > MAX_DELETED_KEYS) {
    throw malformedXml(`Delete must have 1 to ${MAX_DELETED_KEYS} elements Object`);
  }

  // All begin in one tick, so they share one sync.
  const bucket = call.bucket();
  const results = await Promise.all(deletions.map((each) => deleteInBatch(call, bucket, each)));
  const isQuiet = root.textOf("Quiet")?.toLowerCase() === "true";
  return xmlReply("DeleteResult", {
    "": results.filter((result) => !isQuiet || "Error" in result),
  });
}
