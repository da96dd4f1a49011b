/** One object on the S3 page: its metadata, its preview and its bytes. */
import { Buffer } from "node:buffer";
import { encode, encodePath, type ObjectStore } from "../../../servers/s3/internal.ts";
import { contentDisposition, HttpError } from "../../../web/mod.ts";
import { SANDBOX_POLICY } from "../../console/assets.ts";
import { formatNumber, formatSize, formatTime } from "../../console/format.ts";
import { textOf, valueOfBytes } from "../../console/grid.ts";
import { type OpenS3, problemOf } from "./_settings.ts";

const MAX_TEXT_BYTES = 64 * 2 ** 10;
const MAX_IMAGE_BYTES = 20 * 2 ** 20;
const IMAGE_TYPE = /^image\/(?:a?png|avif|bmp|gif|jpe?g|svg\+xml|webp|x-icon)\b/;
/** Clients often send no type. Browsers recognize these formats by their bytes. */
const IMAGE_NAME = /\.(?:avif|bmp|gif|ico|jpe?g|png|webp)$/i;
const USER_METADATA = "x-amz-meta-";
const NO_OBJECT = "There is no such object.";

type Version = NonNullable<ReturnType<ObjectStore["newest"]>>;
type ObjectName = Readonly<Record<"bucket" | "key", string>>;

interface Preview {
  readonly kind: "image" | "video" | "audio" | "text" | "none";
  readonly text?: string;
  readonly note?: string;
}

/** Returns the path of an object in the API, or of a bucket if the key is empty. */
export function targetOf(bucket: string, key: string): string {
  return `/${encode(bucket)}/${encodePath(key)}`;
}

async function read(
  { handler }: OpenS3,
  { bucket, key }: ObjectName,
  range: string | null,
): Promise<Response> {
  if (bucket === "" || key === "") throw new HttpError(404, NO_OBJECT);
  const found = await handler.asOwner(targetOf(bucket, key), { headers: range ? { range } : {} });
  if (!found.ok) throw new HttpError(found.status, await problemOf(found));
  return found;
}

async function previewOf(s3: OpenS3, name: ObjectName, version: Version): Promise<Preview> {
  const { sizeBytes, headers } = version;
  const type = headers["Content-Type"]?.toLowerCase() ?? "";
  if (sizeBytes === 0) return { kind: "none", note: "This object is empty." };
  if (type.startsWith("video/")) return { kind: "video" };
  if (type.startsWith("audio/")) return { kind: "audio" };
  if (IMAGE_TYPE.test(type) || (!type.startsWith("text/") && IMAGE_NAME.test(name.key))) {
    if (sizeBytes <= MAX_IMAGE_BYTES) return { kind: "image" };
    return { kind: "none", note: `Images over ${formatSize(MAX_IMAGE_BYTES)} have no preview.` };
  }

  const start = await read(s3, name, `bytes=0-${MAX_TEXT_BYTES - 1}`);
  const isCut = sizeBytes > MAX_TEXT_BYTES;
  // As a stream, so that a character that the cut splits is left out.
  const text = new TextDecoder().decode(await start.arrayBuffer(), { stream: isCut });
  if (text.includes("\0") || (!type.startsWith("text/") && text.includes("\ufffd"))) {
    return { kind: "none", note: "There is no preview for this kind of file." };
  }
  const note = isCut ? `The first ${formatSize(MAX_TEXT_BYTES)} of ${formatSize(sizeBytes)}.` : "";
  return { kind: "text", text, note };
}

function sectionsOf(key: string, version: Version): object[] {
  const { sizeBytes, modifiedMs, etag, versionId, acl, tags = [] } = version;
  const fields = Object.entries(version.headers).map(([name, bytes]) => (
    { name, value: textOf(valueOfBytes(Buffer.from(bytes, "latin1"))) }
  ));
  const exactSize = sizeBytes < 1024 ? "" : ` (${formatNumber(sizeBytes)} bytes)`;

  const details = [
    { name: "Key", value: key },
    { name: "Size", value: formatSize(sizeBytes) + exactSize },
    { name: "Modified", value: formatTime(modifiedMs), isTime: true },
    { name: "ETag", value: etag },
    { name: "Version", value: versionId !== "null" && versionId },
    { name: "ACL", value: acl },
    ...fields.filter(({ name }) => !name.startsWith(USER_METADATA)),
  ].filter(({ value }) => value);
  const metadata = fields.filter(({ name }) => name.startsWith(USER_METADATA))
    .map(({ name, value }) => ({ name: name.slice(USER_METADATA.length), value }));
  return [
    { title: "Details", facts: details },
    { title: "Metadata", facts: metadata },
    { title: "Tags", facts: tags.map(([name, value]) => ({ name, value })) },
  ].filter(({ facts }) => facts.length > 0);
}

/** Returns the template's `preview` and `sections`. */
export async function describeObject(s3: OpenS3, name: ObjectName): Promise<object> {
  const version = s3.store.findBucket(name.bucket) && s3.store.newest(name.bucket, name.key);
  if (version === undefined || version.isDeleteMarker) throw new HttpError(404, NO_OBJECT);
  return { preview: await previewOf(s3, name, version), sections: sectionsOf(name.key, version) };
}

/** Only the fields that describe the bytes pass: the others are the uploader's choice too. */
export async function serveObject(
  s3: OpenS3,
  name: ObjectName,
  request: Request,
  disposition: "inline" | "attachment",
): Promise<Response> {
  const found = await read(s3, name, request.headers.get("range"));

  const filename = name.key.slice(name.key.lastIndexOf("/") + 1) || name.bucket;
  const headers = new Headers({
    "content-security-policy": SANDBOX_POLICY,
    "content-disposition": contentDisposition(disposition, filename),
    "cache-control": "no-store",
  });
  for (const field of ["content-type", "content-length", "content-encoding", "content-range"]) {
    const value = found.headers.get(field);
    if (value !== null) headers.set(field, value);
  }
  // Otherwise the console's own pages could load an object as a script.
  if (/script/i.test(headers.get("content-type") ?? "")) {
    headers.set("content-type", "text/plain");
  }
  return new Response(found.body, { status: found.status, headers });
}
