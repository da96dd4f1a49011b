/** Reads what a client says about an object: header fields, metadata, tags and the ACL. */
import { readCannedAcl } from "./_access.ts";
import { parseQuery, type Reply, xmlReply } from "./_call.ts";
import type { Description, Tags } from "./_records.ts";
import { malformedXml, type XmlElement } from "./_xml.ts";
import { notImplemented, S3Error } from "./s3_error.ts";

export const MAX_OBJECT_TAGS = 10;
export const MAX_BUCKET_TAGS = 50;
const MAX_TAG_KEY_LENGTH = 128;
const MAX_TAG_VALUE_LENGTH = 256;
const TAG_TEXT = /^[\p{L}\p{Z}\p{N}_.:/=+@-]*$/u;

const METADATA_PREFIX = "x-amz-meta-";
const MAX_METADATA_BYTES = 2_048;
export const STORAGE_CLASS = "x-amz-storage-class";

/** The standard fields that are stored with an object. A read may override each by `response-NAME`. */
export const STORED_HEADERS: readonly string[] = [
  "Content-Type",
  "Cache-Control",
  "Content-Disposition",
  "Content-Encoding",
  "Content-Language",
  "Expires",
];

/** These differ only in price. */
const INSTANT_CLASSES = [
  "REDUCED_REDUNDANCY",
  "STANDARD_IA",
  "ONEZONE_IA",
  "INTELLIGENT_TIERING",
  "GLACIER_IR",
];

function checkTags(tags: Tags, maxCount: number): Tags | undefined {
  const invalid = (reason: string) => new S3Error("InvalidTag", reason);
  if (tags.length > maxCount) throw invalid(`There may be at most ${maxCount} tags.`);
  if (new Map(tags).size < tags.length) throw invalid("Two tags have the same key.");

  for (const [key, value] of tags) {
    if (key === "" || key.length > MAX_TAG_KEY_LENGTH || !TAG_TEXT.test(key)) {
      throw invalid("The TagKey you have provided is invalid");
    }
    if (value.length > MAX_TAG_VALUE_LENGTH || !TAG_TEXT.test(value)) {
      throw invalid("The TagValue you have provided is invalid");
    }
  }
  return tags.length === 0 ? undefined : tags;
}

/** Reads an element `Tagging`. An empty set is `undefined`. */
export function readTagging(root: XmlElement, maxCount: number): Tags | undefined {
  const set = root.child("TagSet");
  if (set === undefined) throw malformedXml("Tagging needs a TagSet");

  const tags = set.all("Tag").map((tag) =>
    [tag.textOf("Key") ?? "", tag.textOf("Value") ?? ""] as const
  );
  return checkTags(tags, maxCount);
}

/** Answers `GET ?tagging`. */
export function taggingReply(tags: Tags = [], versionId?: string): Reply {
  const sorted = tags.toSorted(([left], [right]) => left < right ? -1 : 1);
  const TagSet = { Tag: sorted.map(([Key, Value]) => ({ Key, Value })) };
  return xmlReply("Tagging", { TagSet }, { "x-amz-version-id": versionId });
}

/** Values from a query or a form have not passed the HTTP parser. */
export function checkField(name: string, value: string): void {
  if (/^[\w!#$%&'*+.^`|~-]+$/.test(name) && /^[\t\x20-\x7e\x80-\xff]*$/.test(value)) return;
  throw new S3Error("InvalidArgument", `${JSON.stringify(name)} cannot be sent as a header.`);
}

function readStorageClass(name: string | undefined): Record<string, string> {
  if (name === undefined || name === "STANDARD") return {};
  if (INSTANT_CLASSES.includes(name)) return { [STORAGE_CLASS]: name };
  if (name === "GLACIER" || name === "DEEP_ARCHIVE") {
    throw notImplemented(`the storage class ${name}`);
  }
  throw new S3Error("InvalidStorageClass", `${name} is not a storage class.`);
}

/** Reads the description of a new object from the fields of a request, by names in lower case. */
export function readDescription(fields: ReadonlyMap<string, string>): Description {
  const headers: Record<string, string> = { "Content-Type": "binary/octet-stream" };
  for (const name of STORED_HEADERS) {
    let value = fields.get(name.toLowerCase());
    if (name === "Content-Encoding" && value?.includes("aws-chunked")) {
      value = value.split(",").filter((coding) => coding.trim() !== "aws-chunked").join(",").trim();
    }
    if (value) headers[name] = value;
  }

  let metadataBytes = 0;
  for (const [name, value] of fields) {
    if (!name.startsWith(METADATA_PREFIX)) continue;
    headers[name] = value;
    metadataBytes += name.length - METADATA_PREFIX.length + value.length;
  }
  if (metadataBytes > MAX_METADATA_BYTES) {
    throw new S3Error("MetadataTooLarge", `Metadata may have at most ${MAX_METADATA_BYTES} bytes.`);
  }
  for (const name in headers) checkField(name, headers[name]!);

  const tagging = fields.get("x-amz-tagging");
  return {
    headers: Object.assign(headers, readStorageClass(fields.get(STORAGE_CLASS))),
    tags: tagging === undefined ? undefined : checkTags(parseQuery(tagging), MAX_OBJECT_TAGS),
    acl: readCannedAcl(fields.get("x-amz-acl")),
  };
}

const MISSING_FEATURES: readonly [prefix: string, feature: string][] = [
  ["x-amz-server-side-encryption", "server-side encryption"],
  ["x-amz-copy-source-server-side-encryption", "server-side encryption"],
  ["x-amz-object-lock-", "Object Lock"],
  ["x-amz-bucket-object-lock-enabled", "Object Lock"],
  ["x-amz-grant-", "ACL grants"],
  ["x-amz-website-redirect-location", "website hosting"],
  ["x-amz-write-offset-bytes", "appending to objects"],
  ["x-amz-rename-source", "renaming objects"],
  ["x-amz-mfa", "MFA delete"],
];

/** @throws {S3Error} `NotImplemented`, if a field asks for a feature that the server lacks. */
export function refuseMissingFeatures(fields: ReadonlyMap<string, string>): void {
  for (const [name, value] of fields) {
    const missing = MISSING_FEATURES.find(([prefix]) => name.startsWith(prefix));
    if (missing === undefined || value === "" || value.toLowerCase() === "false") continue;
    throw notImplemented(`${missing[1]} (${name})`);
  }
}
