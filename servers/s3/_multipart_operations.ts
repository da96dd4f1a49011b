/** The operations of multipart uploads. Completing one copies nothing: the object keeps the parts. */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { type Call, isoTime, NO_CONTENT, OWNER, type Reply, xmlReply } from "./_call.ts";
import {
  ALGORITHMS,
  type Checksum,
  checksumField,
  combineChecksums,
  headerOf,
  readAlgorithm,
  typeOf,
  typesOf,
} from "./_checksums.ts";
import { type Range, unquote } from "./_conditions.ts";
import type { Draft } from "./_contents.ts";
import { COPY_SOURCE, copyRange, findSource } from "./_copy_source.ts";
import { readDescription } from "./_description.ts";
import { storageClassOf } from "./_list_operations.ts";
import { readDocument, receive, statedAlgorithm } from "./_payload.ts";
import { MAX_PARTS, pageOfParts } from "./_read_operations.ts";
import type { Part, Upload, Version } from "./_records.ts";
import { commit, newVersionHeader } from "./_write_operations.ts";
import { malformedXml, parseXml, type XmlElement } from "./_xml.ts";
import { S3Error } from "./s3_error.ts";

/** The least size of every part but the last. */
const MIN_PART_BYTES = 5 * 2 ** 20;
const UPLOAD_ID = /^[\w-]+$/;

function requestedUpload({ store, bucketName, key, query }: Call): Upload {
  const uploadId = query.get("uploadId")!;
  const upload = store.findUpload(bucketName, key, uploadId);
  if (upload !== undefined) return upload;

  const message = "The upload does not exist. It may have been aborted or completed.";
  throw new S3Error("NoSuchUpload", message, { UploadId: uploadId });
}

function readChecksumSettings({ headers }: Call): Upload["checksum"] {
  const name = headers.get("x-amz-checksum-algorithm");
  const typeName = headers.get("x-amz-checksum-type");
  if (name === undefined) {
    if (typeName === undefined) return undefined;
    throw new S3Error("InvalidRequest", "x-amz-checksum-type needs x-amz-checksum-algorithm.");
  }

  const algorithm = readAlgorithm(name);
  const type = typesOf(algorithm).find((type) => type === (typeName ?? type));
  if (type !== undefined) return { algorithm, type };
  throw new S3Error(
    "InvalidRequest",
    `The checksum type ${typeName} does not go with ${algorithm}.`,
  );
}

export async function createUpload(call: Call): Promise<Reply> {
  const { store, bucketName, key } = call;
  const checksum = readChecksumSettings(call);
  const description = readDescription(call.headers);
  const UploadId = await store.createUpload(bucketName, key, { ...description, checksum });

  return xmlReply("InitiateMultipartUploadResult", { Bucket: bucketName, Key: key, UploadId }, {
    "x-amz-checksum-algorithm": checksum?.algorithm,
    "x-amz-checksum-type": checksum?.type,
  });
}

/** Adds a part that has arrived, unless its upload has ended meanwhile. */
async function addPart(call: Call, number: number, received: Part, draft: Draft): Promise<Part> {
  const part = { ...received, number, modifiedMs: call.store.clock.now() };
  await call.store.putPart(requestedUpload(call).uploadId, part, draft);
  return part;
}

export async function uploadPart(call: Call): Promise<Reply> {
  const number = call.integer("partNumber", 1, MAX_PARTS);
  if (number === undefined) throw new S3Error("InvalidArgument", "A part needs a partNumber.");
  const upload = requestedUpload(call);
  if (call.headers.has(COPY_SOURCE)) return await copyPart(call, upload, number);

  const stated = statedAlgorithm(call.headers);
  const algorithm = upload.checksum?.algorithm ?? stated;
  if (stated !== undefined && stated !== algorithm) {
    throw new S3Error("InvalidRequest", `The upload's checksum is ${algorithm}, not ${stated}.`);
  }

  using draft = call.store.draft();
  const { md5, checksum } = await addPart(
    call,
    number,
    await receive(call, draft, algorithm),
    draft,
  );
  const checksumHeader = checksum && { [headerOf(checksum.algorithm)]: checksum.value };
  return { headers: { ETag: `"${md5}"`, ...checksumHeader } };
}

function readCopyRange({ headers }: Call, { sizeBytes }: Version): Range {
  const text = headers.get(`${COPY_SOURCE}-range`);
  if (text === undefined) return { start: 0, end: sizeBytes };

  const { first, last } = /^bytes=(?<first>\d+)-(?<last>\d+)$/.exec(text)?.groups ?? {};
  const range = { start: Number(first), end: Number(last) + 1 };
  if (!(range.start < range.end)) {
    throw new S3Error("InvalidArgument", `${COPY_SOURCE}-range must be bytes=FIRST-LAST.`);
  }
  if (range.end > sizeBytes) {
    throw new S3Error("InvalidRange", `The range is beyond the source's ${sizeBytes} bytes.`);
  }
  return range;
}

async function copyPart(call: Call, upload: Upload, number: number): Promise<Reply> {
  const { version, headers } = findSource(call);
  const range = readCopyRange(call, version);

  using draft = call.store.draft();
  const copied = await copyRange(call, version, range, draft, upload.checksum?.algorithm);
  const part = await addPart(call, number, copied, draft);
  return xmlReply("CopyPartResult", {
    LastModified: isoTime(part.modifiedMs!),
    ETag: `"${part.md5}"`,
    ...checksumField(part.checksum),
  }, headers);
}

/** Tells whether an element `Part` of a request to complete describes this part. */
function describes(element: XmlElement, { md5, checksum }: Part): boolean {
  return unquote(element.textOf("ETag") ?? "") === md5 && ALGORITHMS.every((algorithm) => {
    const stated = element.textOf(`Checksum${algorithm}`);
    return !stated || (checksum?.algorithm === algorithm && checksum.value === stated);
  });
}

/** Returns the parts that a request to complete lists. */
function chooseParts(elements: readonly XmlElement[], uploaded: readonly Part[]): Part[] {
  const numbers = elements.map((element) => Number(element.textOf("PartNumber")));
  if (numbers.some((number, index) => index > 0 && number <= numbers[index - 1]!)) {
    throw new S3Error("InvalidPartOrder", "The parts must be listed by ascending number.");
  }

  const byNumber = new Map(uploaded.map((part) => [part.number, part]));
  const parts = elements.map((element, index) => {
    const part = byNumber.get(numbers[index]);
    if (part !== undefined && describes(element, part)) return part;
    const message = `Part ${numbers[index]} was not uploaded, or has another ETag or checksum.`;
    throw new S3Error("InvalidPart", message);
  });

  const small = parts.slice(0, -1).find(({ sizeBytes }) => sizeBytes < MIN_PART_BYTES);
  if (small === undefined) return parts;
  const message = `Part ${small.number} is not the last, and has under ${MIN_PART_BYTES} bytes.`;
  throw new S3Error("EntityTooSmall", message);
}

function checksumOf({ headers }: Call, upload: Upload, parts: Part[]): Checksum | undefined {
  if (upload.checksum === undefined) return undefined;
  const { algorithm, type } = upload.checksum;
  const checksum = combineChecksums(algorithm, type, parts);

  // A composite checksum may be stated with or without the number of parts.
  const stated = headers.get(headerOf(algorithm)) ?? checksum.value;
  const isSame = stated === checksum.value || stated === checksum.value.split("-")[0];
  if (isSame && (headers.get("x-amz-checksum-type") ?? type) === type) return checksum;
  throw new S3Error("BadDigest", `The parts have the ${type} ${algorithm} ${checksum.value}.`);
}

function etagOf(md5s: readonly string[]): string {
  const hash = createHash("md5").update(Buffer.from(md5s.join(""), "hex"));
  return `${hash.digest("hex")}-${md5s.length}`;
}

async function assemble(call: Call, elements: readonly XmlElement[]): Promise<Version> {
  const upload = requestedUpload(call);
  const { uploadId, headers, tags, acl } = upload;
  const parts = chooseParts(elements, call.store.parts(uploadId));

  const sizeBytes = parts.reduce((sum, part) => sum + part.sizeBytes, 0);
  if (Number(call.headers.get("x-amz-mp-object-size") ?? sizeBytes) !== sizeBytes) {
    throw new S3Error("InvalidRequest", `x-amz-mp-object-size is not the parts' ${sizeBytes}.`);
  }

  const etag = etagOf(parts.map(({ md5 }) => md5));
  const checksum = checksumOf(call, upload, parts);
  return await commit(call, { headers, tags, acl, parts, sizeBytes, etag, checksum, uploadId });
}

/** Returns the object if this request has been answered before: a client may not have heard that. */
async function completedBefore(call: Call, elements: XmlElement[]): Promise<Version | undefined> {
  const { store, bucketName, key } = call;
  const newest = store.newest(bucketName, key);
  if (newest === undefined || newest.uploadId !== call.query.get("uploadId")) return undefined;
  if (newest.etag !== etagOf(elements.map((part) => unquote(part.textOf("ETag") ?? "")))) {
    return undefined;
  }

  // The first request may still be waiting for the disk, so this one waits too.
  await store.updateVersion(bucketName, key, newest);
  return newest;
}

export async function completeUpload(call: Call): Promise<Reply> {
  const text = await readDocument(call, false);
  const elements = parseXml(text, "CompleteMultipartUpload").all("Part");
  if (elements.length === 0) throw malformedXml("it must have at least one Part");

  const version = await completedBefore(call, elements) ?? await assemble(call, elements);
  const { checksum } = version;
  return xmlReply("CompleteMultipartUploadResult", {
    Location: call.origin + call.path,
    Bucket: call.bucketName,
    Key: call.key,
    ETag: `"${version.etag}"`,
    ...checksumField(checksum),
    ChecksumType: checksum && typeOf(checksum),
  }, newVersionHeader(version));
}

export async function abortUpload(call: Call): Promise<Reply> {
  const { store, bucketName, key, query, settings } = call;
  const uploadId = query.get("uploadId")!;
  const mayBeMissing = settings.flavor.abortsMissingUploads && UPLOAD_ID.test(uploadId);
  if (mayBeMissing && !store.findUpload(bucketName, key, uploadId)) return NO_CONTENT;

  await store.abortUpload(bucketName, key, requestedUpload(call).uploadId);
  return NO_CONTENT;
}

export function listParts(call: Call): Reply {
  const upload = requestedUpload(call);
  const [page, fields] = pageOfParts(
    call.store.parts(upload.uploadId),
    call.integer("part-number-marker", 0),
    call.integer("max-parts", 0),
  );

  return xmlReply("ListPartsResult", {
    Bucket: call.bucketName,
    Key: call.key,
    UploadId: upload.uploadId,
    Initiator: OWNER,
    Owner: OWNER,
    StorageClass: storageClassOf(upload),
    ChecksumAlgorithm: upload.checksum?.algorithm,
    ChecksumType: upload.checksum?.type,
    ...fields,
    Part: page.map((part) => ({
      PartNumber: part.number,
      LastModified: isoTime(part.modifiedMs!),
      ETag: `"${part.md5}"`,
      Size: part.sizeBytes,
      ...checksumField(part.checksum),
    })),
  });
}
