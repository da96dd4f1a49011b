/** The operations on buckets and their settings. */
import {
  accessDenied,
  aclReply,
  checkPublicAcl,
  isAllowed,
  readAcl,
  readCannedAcl,
} from "./_access.ts";
import { type Call, isoTime, NO_CONTENT, OWNER, type Reply, xmlReply } from "./_call.ts";
import { readCorsRules } from "./_cors.ts";
import { MAX_BUCKET_TAGS, readTagging, taggingReply } from "./_description.ts";
import { expireBucket, readLifecycleRules, withRuleIds } from "./_lifecycle.ts";
import { readDocument, readXml } from "./_payload.ts";
import { checkBucketPolicy, parsePolicy } from "./_policy.ts";
import type { Bucket } from "./_records.ts";
import { malformedXml, parseXml } from "./_xml.ts";
import { notImplemented, S3Error, type S3ErrorCode } from "./s3_error.ts";

/** The region whose buckets have no location constraint. */
export const DEFAULT_REGION = "us-east-1";
const MAX_BUCKETS_PER_PAGE = 10_000;
const DOCUMENT_ROOTS: Readonly<Record<string, string>> = {
  encryption: "ServerSideEncryptionConfiguration",
  ownershipControls: "OwnershipControls",
  publicAccessBlock: "PublicAccessBlockConfiguration",
};
const PUBLIC_BLOCKS = [
  "BlockPublicAcls",
  "IgnorePublicAcls",
  "BlockPublicPolicy",
  "RestrictPublicBuckets",
];

/** Tells whether a bucket may have a name (S3 User Guide, "General purpose bucket naming rules"). */
export function isBucketName(name: string): boolean {
  return /^[a-z\d][a-z\d.-]{1,61}[a-z\d]$/.test(name) && !/\.\.|\.-|-\./.test(name) &&
    !/^\d+\.\d+\.\d+\.\d+$/.test(name);
}

function regionOf(call: Call, bucket: Bucket): string {
  return bucket.region ?? call.settings.region;
}

/** Returns all buckets, or for a user who may not list them, those that it may look into. */
function visibleBuckets(call: Call): Bucket[] {
  const may = (action: string, name: string) => isAllowed(call, action, { name }, { key: "" });
  const buckets = call.store.buckets();
  if (may("s3:ListAllMyBuckets", "")) return buckets;

  const visible = buckets.filter(({ name }) =>
    may("s3:ListBucket", name) || may("s3:GetBucketLocation", name)
  );
  if (visible.length === 0) throw accessDenied();
  return visible;
}

export function listBuckets(call: Call): Reply {
  const { query } = call;
  const prefix = query.get("prefix");
  const region = query.get("bucket-region");
  const maxBuckets = call.integer("max-buckets", 1, MAX_BUCKETS_PER_PAGE) ?? Infinity;

  const matching = visibleBuckets(call).filter((bucket) =>
    bucket.name.startsWith(prefix ?? "") && bucket.name > (query.get("continuation-token") ?? "") &&
    (region === undefined || regionOf(call, bucket) === region)
  );
  const page = matching.slice(0, maxBuckets);
  return xmlReply("ListAllMyBucketsResult", {
    Owner: OWNER,
    Buckets: {
      Bucket: page.map((bucket) => ({
        Name: bucket.name,
        CreationDate: isoTime(bucket.createdMs),
        BucketRegion: regionOf(call, bucket),
      })),
    },
    ContinuationToken: page.length < matching.length ? page.at(-1)!.name : undefined,
    Prefix: prefix,
  });
}

export async function createBucket(call: Call): Promise<Reply> {
  const { store, settings, headers, bucketName: name } = call;
  if (!isBucketName(name)) {
    const message = "A bucket's name has 3 to 63 lower-case letters, digits, dots and hyphens.";
    throw new S3Error("InvalidBucketName", message, { BucketName: name });
  }
  const { access } = settings.flavor;
  if (access === "amazon" && headers.get("x-amz-object-ownership") === "BucketOwnerEnforced") {
    throw notImplemented("the object ownership BucketOwnerEnforced");
  }
  const acl = access === "minio" ? undefined : readCannedAcl(headers.get("x-amz-acl"));

  const text = await readDocument(call);
  const configuration = text === "" ? undefined : parseXml(text, "CreateBucketConfiguration");
  const other = configuration?.children.find(({ name }) => name !== "LocationConstraint");
  if (other !== undefined) throw notImplemented(`${other.name} in CreateBucketConfiguration`);
  const region = configuration?.textOf("LocationConstraint") || undefined;
  if (!/^[\w-]{1,64}$/.test(region ?? DEFAULT_REGION)) {
    throw new S3Error("InvalidArgument", "The LocationConstraint is not the name of a region.");
  }

  const existing = store.findBucket(name);
  const isRepeatable = !settings.refusesExistingBucket &&
    (region ?? settings.region) === DEFAULT_REGION;
  const isForgotten = settings.flavor.startsEmpty && store.earlierBuckets.delete(name);
  if (existing !== undefined && !isRepeatable && !isForgotten) {
    throw new S3Error("BucketAlreadyOwnedByYou", "The bucket exists, and you already own it.", {
      BucketName: name,
    });
  }
  if (existing !== undefined) checkPublicAcl(existing, acl);

  const ownership = headers.get("x-amz-object-ownership")?.match(/^\w+$/)?.[0];
  const documents = settings.flavor.initialDocuments?.(ownership);
  const created = { name, createdMs: store.clock.now(), region, ...documents && { documents } };
  await store.putBucket({ ...created, ...existing, acl });
  return { headers: { Location: `/${name}` } };
}

export function headBucket(call: Call): Reply {
  return { headers: { "x-amz-bucket-region": regionOf(call, call.bucket()) } };
}

export async function deleteBucket({ store, bucketName }: Call): Promise<Reply> {
  await store.deleteBucket(bucketName);
  return NO_CONTENT;
}

export function getLocation(call: Call): Reply {
  const region = regionOf(call, call.bucket());
  return xmlReply("LocationConstraint", region === DEFAULT_REGION ? "" : region);
}

async function update(call: Call, change: Partial<Bucket>, reply: Reply = {}): Promise<Reply> {
  await call.store.updateBucket(call.bucketName, change);
  return reply;
}

/** Returns the error for reading a setting that a bucket does not have. */
export function notConfigured({ bucketName }: Call, code: S3ErrorCode, setting: string): S3Error {
  return new S3Error(code, `The bucket has no ${setting}.`, { BucketName: bucketName });
}

/** Returns the operation that removes a setting. */
export function deleteSetting(name: "policy" | "cors" | "tags"): (call: Call) => Promise<Reply> {
  return (call) => update(call, { [name]: undefined }, NO_CONTENT);
}

export function getVersioning(call: Call): Reply {
  return xmlReply("VersioningConfiguration", { Status: call.bucket().versioning });
}

export async function putVersioning(call: Call): Promise<Reply> {
  const root = await readXml(call, "VersioningConfiguration");
  if (root.textOf("MfaDelete") === "Enabled") throw notImplemented("MFA delete");
  const other = root.children.find(({ name }) => name !== "Status" && name !== "MfaDelete");
  if (other !== undefined) throw notImplemented(`${other.name} in VersioningConfiguration`);

  const versioning = root.textOf("Status");
  if (versioning !== "Enabled" && versioning !== "Suspended") {
    const message = "The Status must be Enabled or Suspended.";
    throw new S3Error("IllegalVersioningConfigurationException", message);
  }
  return await update(call, { versioning });
}

export function getPolicy(call: Call): Reply {
  const { policy } = call.bucket();
  if (policy === undefined) throw notConfigured(call, "NoSuchBucketPolicy", "policy");
  return { headers: { "Content-Type": "application/json" }, body: policy };
}

export async function putPolicy(call: Call): Promise<Reply> {
  const policy = await readDocument(call);
  checkBucketPolicy(policy, call.bucketName, call.settings.flavor);
  const isBlocked = call.bucket().publicBlocks?.includes("BlockPublicPolicy") &&
    parsePolicy(policy).some(({ effect }) => effect === "Allow");
  if (isBlocked) throw accessDenied();
  return await update(call, { policy }, NO_CONTENT);
}

/** Returns what the document of a setting means for the bucket. Without a document, it is off. */
function effectOfDocument(call: Call, subresource: string, text?: string): Partial<Bucket> {
  const { flavor } = call.settings;
  if (subresource === "lifecycle") {
    const root = text === undefined ? undefined : parseXml(text, "LifecycleConfiguration");
    return { lifecycle: root && readLifecycleRules(root, flavor) };
  }
  if (text === undefined) {
    return subresource === "publicAccessBlock" ? { publicBlocks: undefined } : {};
  }

  const isInert = flavor.inertSettings.includes(subresource);
  if (!isInert && subresource !== "publicAccessBlock") throw notImplemented(`PUT ?${subresource}`);
  const root = parseXml(text, DOCUMENT_ROOTS[subresource]!);
  if (isInert) return {};

  const other = root.children.find(({ name }) => !PUBLIC_BLOCKS.includes(name));
  if (other !== undefined) throw malformedXml(`${root.name} cannot have ${other.name}`);
  return {
    publicBlocks: PUBLIC_BLOCKS.filter((name) => root.textOf(name)?.toLowerCase() === "true"),
  };
}

/** Answers `PUT` and `DELETE` of a setting that is stored as a document. */
export async function changeDocument(call: Call, subresource: string): Promise<Reply> {
  const sent = call.method === "PUT" ? await readDocument(call) : undefined;
  const text = sent && subresource === "lifecycle" ? withRuleIds(sent) : sent;
  const effect = effectOfDocument(call, subresource, text);
  await update(call, { ...effect, documents: { ...call.bucket().documents, [subresource]: text } });

  if (effect.lifecycle && call.settings.flavor.expiresObjects) {
    await expireBucket(call.store, call.bucketName);
  }
  return text === undefined ? NO_CONTENT : {};
}

export function getCors(call: Call): Reply {
  const { cors } = call.bucket();
  if (cors === undefined) throw notConfigured(call, "NoSuchCORSConfiguration", "CORS rules");
  return xmlReply("CORSConfiguration", { CORSRule: cors });
}

export async function putCors(call: Call): Promise<Reply> {
  return await update(call, { cors: readCorsRules(await readXml(call, "CORSConfiguration")) });
}

export function getTagging(call: Call): Reply {
  const { tags } = call.bucket();
  if (tags === undefined) throw notConfigured(call, "NoSuchTagSet", "tags");
  return taggingReply(tags);
}

export async function putTagging(call: Call): Promise<Reply> {
  const tags = readTagging(await readXml(call, "Tagging"), MAX_BUCKET_TAGS);
  return await update(call, { tags }, NO_CONTENT);
}

export function getAcl(call: Call): Reply {
  return aclReply(call.bucket().acl);
}

export async function putAcl(call: Call): Promise<Reply> {
  return await update(call, { acl: await readAcl(call) });
}
