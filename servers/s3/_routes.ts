/** The table of operations: each by what it is about, its method and its subresource. */
import { authorize, checkExpectedOwner } from "./_access.ts";
import { ADMIN_SEGMENT, administer } from "./_admin.ts";
import * as bucket from "./_bucket_operations.ts";
import { type Call, type Reply, xmlReply } from "./_call.ts";
import { refuseMissingFeatures, STORAGE_CLASS } from "./_description.ts";
import { listBucket, listBucketUploads, listBucketVersions } from "./_list_operations.ts";
import * as multipart from "./_multipart_operations.ts";
import { postObject } from "./_post_object.ts";
import * as reads from "./_read_operations.ts";
import * as writes from "./_write_operations.ts";
import { notImplemented, S3Error, type S3ErrorCode } from "./s3_error.ts";

type Operation = (call: Call) => Reply | Promise<Reply>;
/** The action that a policy must allow, or `null` if the operation checks that for each object. */
type Route = readonly [action: string | null, operation: Operation];
/** Routes by subresource, which is empty for the bucket or object itself, and by method. */
type Routes = Readonly<Record<string, Readonly<Record<string, Route>>>>;

/**
 * The routes of a setting that is stored as it was sent, if it can be written at all. Tools read all
 * settings, and expect these errors for the ones that are absent.
 */
function stored(action: string, code: S3ErrorCode, setting: string): Record<string, Route> {
  const read: Operation = (call) => {
    const body = call.bucket().documents?.[subresourceOf(call)];
    if (body === undefined) throw bucket.notConfigured(call, code, setting);
    return { headers: { "Content-Type": "application/xml" }, body };
  };
  const change: Route = [
    `s3:Put${action}`,
    (call) => bucket.changeDocument(call, subresourceOf(call)),
  ];
  return { GET: [`s3:Get${action}`, read], PUT: change, DELETE: change };
}

/** The route of a setting that always has its default. */
function unset(action: string, root: string, fields = {}): Record<string, Route> {
  return { GET: [`s3:Get${action}`, () => xmlReply(root, fields)] };
}

const BUCKET_ROUTES: Routes = {
  "": {
    GET: ["s3:ListBucket", listBucket],
    HEAD: ["s3:ListBucket", bucket.headBucket],
    DELETE: ["s3:DeleteBucket", bucket.deleteBucket],
    POST: [null, postObject],
  },
  "versions": { GET: ["s3:ListBucketVersions", listBucketVersions] },
  "uploads": { GET: ["s3:ListBucketMultipartUploads", listBucketUploads] },
  "delete": { POST: [null, writes.deleteObjects] },
  "location": { GET: ["s3:GetBucketLocation", bucket.getLocation] },
  "versioning": {
    GET: ["s3:GetBucketVersioning", bucket.getVersioning],
    PUT: ["s3:PutBucketVersioning", bucket.putVersioning],
  },
  "policy": {
    GET: ["s3:GetBucketPolicy", bucket.getPolicy],
    PUT: ["s3:PutBucketPolicy", bucket.putPolicy],
    DELETE: ["s3:DeleteBucketPolicy", bucket.deleteSetting("policy")],
  },
  "cors": {
    GET: ["s3:GetBucketCORS", bucket.getCors],
    PUT: ["s3:PutBucketCORS", bucket.putCors],
    DELETE: ["s3:PutBucketCORS", bucket.deleteSetting("cors")],
  },
  "tagging": {
    GET: ["s3:GetBucketTagging", bucket.getTagging],
    PUT: ["s3:PutBucketTagging", bucket.putTagging],
    DELETE: ["s3:PutBucketTagging", bucket.deleteSetting("tags")],
  },
  "acl": { GET: ["s3:GetBucketAcl", bucket.getAcl], PUT: ["s3:PutBucketAcl", bucket.putAcl] },
  "lifecycle": stored("LifecycleConfiguration", "NoSuchLifecycleConfiguration", "lifecycle rules"),
  "website": stored("BucketWebsite", "NoSuchWebsiteConfiguration", "website"),
  "encryption": stored(
    "EncryptionConfiguration",
    "ServerSideEncryptionConfigurationNotFoundError",
    "encryption",
  ),
  "replication": stored(
    "ReplicationConfiguration",
    "ReplicationConfigurationNotFoundError",
    "replication",
  ),
  "object-lock": stored(
    "BucketObjectLockConfiguration",
    "ObjectLockConfigurationNotFoundError",
    "Object Lock",
  ),
  "publicAccessBlock": stored(
    "BucketPublicAccessBlock",
    "NoSuchPublicAccessBlockConfiguration",
    "public access block",
  ),
  "ownershipControls": stored(
    "BucketOwnershipControls",
    "OwnershipControlsNotFoundError",
    "ownership controls",
  ),
  "accelerate": unset("AccelerateConfiguration", "AccelerateConfiguration"),
  "logging": unset("BucketLogging", "BucketLoggingStatus"),
  "notification": unset("BucketNotification", "NotificationConfiguration"),
  "requestPayment": unset("BucketRequestPayment", "RequestPaymentConfiguration", {
    Payer: "BucketOwner",
  }),
};

const OBJECT_ROUTES: Routes = {
  "": {
    GET: ["s3:GetObject", reads.getObject],
    HEAD: ["s3:GetObject", reads.getObject],
    PUT: ["s3:PutObject", writes.putObject],
    DELETE: ["s3:DeleteObject", writes.deleteObject],
  },
  "attributes": { GET: ["s3:GetObject", reads.getAttributes] },
  "tagging": {
    GET: ["s3:GetObjectTagging", reads.getTagging],
    PUT: ["s3:PutObjectTagging", writes.putTagging],
    DELETE: ["s3:DeleteObjectTagging", writes.deleteTagging],
  },
  "acl": { GET: ["s3:GetObjectAcl", reads.getAcl], PUT: ["s3:PutObjectAcl", writes.putAcl] },
  "uploads": { POST: ["s3:PutObject", multipart.createUpload] },
  "uploadId": {
    GET: ["s3:ListMultipartUploadParts", multipart.listParts],
    PUT: ["s3:PutObject", multipart.uploadPart],
    POST: ["s3:PutObject", multipart.completeUpload],
    DELETE: ["s3:AbortMultipartUpload", multipart.abortUpload],
  },
};

/** Without its entry here, a request to one of these would be taken for one to the object or bucket. */
const SUBRESOURCES: ReadonlySet<string> = new Set([
  ...Object.keys({ ...BUCKET_ROUTES, ...OBJECT_ROUTES }).filter((name) => name !== ""),
  ...["abac", "analytics", "intelligent-tiering", "inventory", "legal-hold", "metrics"],
  ...["metadataConfiguration", "metadataInventoryTable", "metadataJournalTable", "metadataTable"],
  ...["policyStatus", "renameObject", "restore", "retention", "select", "session", "torrent"],
  // MinIO's stream of notifications.
  "events",
]);

function subresourceOf({ queryPairs }: Call): string {
  return queryPairs.find(([name]) => SUBRESOURCES.has(name))?.[0] ?? "";
}

/** Refuses what Amazon has, and the flavor's original lacks. */
function refuseForFlavor({ method, key, headers, settings }: Call, subresource: string): void {
  const { title, refusedSettings, storageClasses } = settings.flavor;
  if (key === "" && method !== "GET" && refusedSettings.includes(subresource)) {
    throw notImplemented(`${method} ?${subresource}, as ${title} does not`);
  }

  const storageClass = headers.get(STORAGE_CLASS);
  if (storageClass && storageClasses?.includes(storageClass) === false) {
    throw new S3Error("InvalidStorageClass", `${title} has no storage class ${storageClass}.`);
  }
}

function findRoute({ method, key, query }: Call, subresource: string): Route {
  const route = (key === "" ? BUCKET_ROUTES : OBJECT_ROUTES)[subresource]?.[method];
  if (route === undefined && subresource !== "") throw notImplemented(`${method} ?${subresource}`);
  if (route === undefined) {
    throw new S3Error("MethodNotAllowed", `The method ${method} is not allowed here.`);
  }

  if (method === "PUT" && subresource === "" && query.has("partNumber")) {
    throw new S3Error("InvalidArgument", "A part needs an uploadId.");
  }
  return route;
}

/** Finds the operation of an authenticated call, checks the client's right to it, and runs it. */
export function dispatch(call: Call): Reply | Promise<Reply> {
  const { method, bucketName, key, query } = call;
  refuseMissingFeatures(call.headers);
  const subresource = subresourceOf(call);
  refuseForFlavor(call, subresource);

  if (bucketName === ADMIN_SEGMENT) return administer(call);
  if (bucketName === "") {
    if (method !== "GET" && method !== "HEAD") throw notImplemented(`${method} /`);
    return bucket.listBuckets(call);
  }
  if (method === "PUT" && key === "" && subresource === "") {
    authorize(call, "s3:CreateBucket", { name: bucketName }, { key });
    return bucket.createBucket(call);
  }

  const [action, operation] = findRoute(call, subresource);
  // MinIO tells only those who have access that a bucket is missing.
  const isHidden = action !== null && !call.isOwner && call.settings.flavor.access === "minio" &&
    !call.store.findBucket(bucketName);
  if (isHidden) authorize(call, action, { name: bucketName }, { key });

  const found = call.bucket();
  checkExpectedOwner(call);
  if (action !== null) authorize(call, action, found, { key, versionId: query.get("versionId") });
  return operation(call);
}
