/** The source of `CopyObject` and `UploadPartCopy`. */
import { Buffer } from "node:buffer";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { authorize } from "./_access.ts";
import { type Call, decode, type Fields, parseQuery, readKey, splitPath } from "./_call.ts";
import type { Algorithm } from "./_checksums.ts";
import { isNotModified, preconditionFailed, type Range } from "./_conditions.ts";
import { type Draft, WORK_BYTES } from "./_contents.ts";
import { Digests, fill } from "./_payload.ts";
import { findObject, shownVersionId } from "./_read_operations.ts";
import type { Part, Version } from "./_records.ts";
import { S3Error } from "./s3_error.ts";

export const COPY_SOURCE = "x-amz-copy-source";

export interface CopySource {
  readonly version: Version;
  /** Whether it is the newest version of the request's own key, and was not named by its ID. */
  readonly isTarget: boolean;
  /** The fields that tell the client which version was copied. */
  readonly headers: Fields;
}

/** Finds the source, and checks the client's right to it and the conditions on it. */
export function findSource(call: Call): CopySource {
  const text = Buffer.from(call.headers.get(COPY_SOURCE)!, "latin1").toString();
  const question = `${text}?versionId=`.indexOf("?versionId=");
  const [bucketName, givenKey] = splitPath(decode(text.slice(0, question)));
  const key = readKey(call, givenKey, bucketName);
  const versionId = new Map(parseQuery(text.slice(question + 1))).get("versionId");
  if (key === "") throw new S3Error("InvalidArgument", `${COPY_SOURCE} must be BUCKET/KEY.`);

  const bucket = call.store.bucket(bucketName);
  authorize(call, "s3:GetObject", bucket, { key, versionId });
  const version = findObject(call, bucket, key, versionId);
  if (isNotModified(call, version, `${COPY_SOURCE}-`)) {
    throw preconditionFailed(`${COPY_SOURCE}-If-None-Match or -If-Modified-Since`);
  }

  return {
    version,
    isTarget: bucketName === call.bucketName && key === call.key && versionId === undefined,
    headers: { "x-amz-copy-source-version-id": shownVersionId(bucket, version) },
  };
}

/** Copies a range of a version into a draft. Call it in the tick in which the version was found. */
export async function copyRange(
  { store, settings }: Call,
  version: Version,
  { start, end }: Range,
  draft: Draft,
  algorithm: Algorithm | undefined,
): Promise<Part> {
  const { maxUploadBytes } = settings.limits;
  if (end - start > maxUploadBytes) {
    throw new S3Error("InvalidRequest", `One request copies at most ${maxUploadBytes} bytes.`);
  }

  const reader = store.openRange(version, start, end);
  try {
    return await fill(draft, new Digests(new Map(), algorithm), maxUploadBytes, async (take) => {
      for (let bytes = reader.read(); bytes !== null; bytes = reader.read()) {
        await take(bytes);
        await turnIfDue(bytes.length / WORK_BYTES);
      }
    });
  } finally {
    reader.cancel();
  }
}
