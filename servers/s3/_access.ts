/** Who may do what: the owner everything that no policy denies, and others what a policy or an ACL grants. */
import { isAccountAllowed } from "./_accounts.ts";
import { type Call, OWNER, type Reply, xmlReply } from "./_call.ts";
import { readDocument } from "./_payload.ts";
import { effectOf, parsePolicy } from "./_policy.ts";
import type { Acl, Bucket } from "./_records.ts";
import { parseXml } from "./_xml.ts";
import { notImplemented, S3Error } from "./s3_error.ts";

const ACCOUNT_ID = /^\d{12}$/;
const GROUPS = "http://acs.amazonaws.com/groups/global/";
/** With one account, these all mean the same. */
const PRIVATE_ACLS = ["private", "bucket-owner-read", "bucket-owner-full-control"];

/** The grants of each ACL, beside the owner's. */
const GRANTS: Readonly<Record<Acl, readonly (readonly [group: string, permission: string])[]>> = {
  "public-read": [["AllUsers", "READ"]],
  "public-read-write": [["AllUsers", "READ"], ["AllUsers", "WRITE"]],
  "authenticated-read": [["AuthenticatedUsers", "READ"]],
};

const BUCKET_READS = ["s3:ListBucket", "s3:ListBucketVersions", "s3:ListBucketMultipartUploads"];
const BUCKET_WRITES = ["s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload"];
const OBJECT_READS = ["s3:GetObject", "s3:GetObjectVersion"];

/** The actions for which MinIO also accepts the right to another. */
const MINIO_FALLBACKS: Readonly<Record<string, string>> = {
  "s3:ListBucketVersions": "s3:ListBucket",
  "s3:GetBucketAcl": "s3:GetBucketPolicy",
  "s3:PutBucketAcl": "s3:PutBucketPolicy",
};

/** An object that a request touches. For a bucket itself the key is empty. */
export interface Target {
  readonly key: string;
  readonly versionId?: string | undefined;
  /** For a listing, the prefix in place of the request's. */
  readonly prefix?: string;
}

/** The settings of a bucket that decide on access. */
type Guarded = Pick<Bucket, "name" | "acl" | "policy" | "publicBlocks">;

export function accessDenied(): S3Error {
  return new S3Error("AccessDenied", "Access Denied");
}

function isPublic(acl: Acl | undefined): boolean {
  return acl === "public-read" || acl === "public-read-write";
}

function isGrantedByAcl(call: Call, action: string, bucket: Guarded, target: Target): boolean {
  if (bucket.publicBlocks?.includes("IgnorePublicAcls")) return false;
  if (BUCKET_READS.includes(action)) return isPublic(bucket.acl);
  if (BUCKET_WRITES.includes(action)) return bucket.acl === "public-read-write";
  if (!OBJECT_READS.includes(action)) return false;

  // Those who may list the bucket may also learn that a key is missing.
  const version = call.store.version(bucket.name, target.key, target.versionId);
  if (version === undefined || version.isDeleteMarker) {
    return isAllowed(call, "s3:ListBucket", bucket, { key: "" });
  }
  return isPublic(version.acl);
}

/** Tells whether the client may do something. The bucket need not exist. */
export function isAllowed(call: Call, action: string, bucket: Guarded, target: Target): boolean {
  const { isOwner, account, store, settings: { flavor: { access } } } = call;
  const { policy } = bucket;
  // The owner cannot lock itself out of the policy.
  if (isOwner && (policy === undefined || access !== "amazon" || action.endsWith("BucketPolicy"))) {
    return true;
  }

  const path = `${bucket.name}/${target.key}`;
  const resources = [target.key === "" ? bucket.name : path];
  const prefix = BUCKET_READS.includes(action)
    ? target.prefix ?? call.query.get("prefix") ?? ""
    : undefined;
  const deletesVersion = action === "s3:DeleteObject" && target.versionId !== undefined;
  const attempt = {
    action,
    prefix,
    deniedAs: deletesVersion ? "s3:DeleteObjectVersion" : undefined,
  };
  // In a user's policy, `BUCKET/*` also covers the bucket itself.
  const isUserAllowed = account !== undefined &&
    isAccountAllowed(store, account, { ...attempt, resources: [...resources, path] });
  if (account !== undefined && access === "minio") return isUserAllowed;

  const statements = policy === undefined
    ? []
    : parsePolicy(policy).filter((each) => each.isForAll);
  const effect = effectOf(statements, { ...attempt, resources });
  if (effect === "Deny") return false;
  if (account !== undefined) return isUserAllowed;
  if (effect === "Allow" && !bucket.publicBlocks?.includes("RestrictPublicBuckets")) return true;
  return isOwner || (access !== "minio" && isGrantedByAcl(call, action, bucket, target));
}

/**
 * Checks that the client may do something. With a version ID, Amazon needs the action for versions.
 *
 * @throws {S3Error} `AccessDenied`.
 */
export function authorize(call: Call, action: string, bucket: Guarded, target: Target): void {
  const isMinio = call.settings.flavor.access === "minio";
  const exact = target.versionId === undefined || action === "s3:PutObject" || isMinio
    ? action
    : action.replace("Object", "ObjectVersion");
  if (isAllowed(call, exact, bucket, target)) return;

  const fallback = isMinio ? MINIO_FALLBACKS[action] : undefined;
  if (fallback === undefined || !isAllowed(call, fallback, bucket, target)) throw accessDenied();
}

/**
 * Checks that the client may learn that a key is missing, for which Amazon needs the right to list.
 *
 * @throws {S3Error} `AccessDenied`.
 */
export function authorizeMissingKey(call: Call, bucket: Guarded, key: string): void {
  const { access, hasUsers } = call.settings.flavor;
  // RustFS, which has users, is not known to follow Amazon here.
  if (access !== "amazon" || hasUsers) return;
  authorize(call, "s3:ListBucket", bucket, { key: "", prefix: key });
}

/** @throws {S3Error} `AccessDenied`, if the bucket's public access block forbids an ACL. */
export function checkPublicAcl({ publicBlocks }: Bucket, acl: Acl | undefined): void {
  if (acl !== undefined && publicBlocks?.includes("BlockPublicAcls")) throw accessDenied();
}

/** The one account stands for whichever account an application is configured to expect. */
export function checkExpectedOwner({ headers }: Call): void {
  const expected = headers.get("x-amz-expected-bucket-owner") ?? OWNER.ID;
  if (expected !== OWNER.ID && !ACCOUNT_ID.test(expected)) throw accessDenied();
}

/** Reads the name of a canned ACL. A private one is `undefined`. */
export function readCannedAcl(name: string | undefined): Acl | undefined {
  if (name === undefined || PRIVATE_ACLS.includes(name)) return undefined;
  if (Object.hasOwn(GRANTS, name)) return name as Acl;
  if (name === "log-delivery-write" || name === "aws-exec-read") {
    throw notImplemented(`the ACL ${name}`);
  }
  throw new S3Error("InvalidArgument", `${name} is not a canned ACL.`);
}

/** Reads the ACL of `PUT ?acl`, and checks that it may be set. */
export async function readAcl(call: Call): Promise<Acl | undefined> {
  const acl = parseAcl(call, await readDocument(call));
  if (acl !== undefined && call.settings.flavor.access === "minio") {
    throw notImplemented(`the ACL ${acl}, as MinIO does not`);
  }
  checkPublicAcl(call.bucket(), acl);
  return acl;
}

/** An ACL is a canned one, or a list of grants that amounts to one. */
function parseAcl(call: Call, text: string): Acl | undefined {
  const canned = call.headers.get("x-amz-acl");
  if (canned !== undefined) return readCannedAcl(canned);

  const grants = parseXml(text, "AccessControlPolicy").child("AccessControlList")?.all("Grant");
  const given = (grants ?? []).filter((grant) => grant.child("Grantee")?.textOf("ID") !== OWNER.ID)
    .map((grant) => `${grant.child("Grantee")?.textOf("URI")} ${grant.textOf("Permission")}`)
    .sort();
  if (given.length === 0) return undefined;

  for (const [acl, known] of Object.entries(GRANTS)) {
    const expected = known.map(([group, permission]) => `${GROUPS}${group} ${permission}`);
    if (expected.join() === given.join()) return acl as Acl;
  }
  throw notImplemented("ACL grants other than those of the canned ACLs");
}

/** Answers `GET ?acl`. */
export function aclReply(acl: Acl | undefined): Reply {
  const grant = (type: string, grantee: Record<string, string>, Permission: string) => ({
    [`Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="${type}"`]: grantee,
    Permission,
  });

  const groups = (acl === undefined ? [] : GRANTS[acl])
    .map(([group, permission]) => grant("Group", { URI: GROUPS + group }, permission));
  return xmlReply("AccessControlPolicy", {
    Owner: OWNER,
    AccessControlList: { Grant: [...groups, grant("CanonicalUser", OWNER, "FULL_CONTROL")] },
  });
}
