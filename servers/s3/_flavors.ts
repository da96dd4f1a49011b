/**
 * Where the servers that stand in for Amazon S3 differ from it. MinIO's row is recorded from its
 * release of 2025-01-20, in `cloud/programs/s3/testdata`. LocalStack's comes from its manual and its
 * repository, and S3Mock's from its README. Where those are silent, Amazon's rule holds. RustFS has
 * Amazon's rules here, and users as MinIO has them.
 */
import type { S3Flavor } from "./options.ts";

export interface Flavor {
  readonly title: string;
  /** Tells whether `BUCKET.DOMAIN` is a bucket's address. `isGiven` is false for `localhost` and its like. */
  hasBucketsBelow(domain: string, isGiven: boolean): boolean;
  /** Whether a key loses its leading slashes, and cannot have an empty segment, `.` or `..`. */
  readonly hasPathKeys: boolean;
  readonly existingBucket: "accept" | "refuse";
  /**
   * Whether the original by default forgets its buckets when it stops. Scripts then create them at each start, so
   * here a bucket of an earlier run may be created once more.
   */
  readonly startsEmpty: boolean;
  /** Whether a form without the field `Content-Type` gives the object the type of its file. */
  readonly takesTypeOfFile: boolean;
  /** Whether an anonymous read may have parameters such as `response-content-type`. */
  readonly hasAnonymousOverrides: boolean;
  readonly hasAnonymousForms: boolean;
  /** Whether aborting an upload succeeds if its ID is well formed, but the key has no such upload. */
  readonly abortsMissingUploads: boolean;
  readonly expiresUrls: boolean;
  /** Whether lifecycle rules delete anything. Otherwise they only set `x-amz-expiration`. */
  readonly expiresObjects: boolean;
  /** Whether `AbortIncompleteMultipartUpload` may be the only action of a rule. */
  readonly hasUploadRules: boolean;
  /**
   * `amazon`: a bucket's policy binds everyone, and ACLs grant access. `minio`: it binds only anonymous
   * clients, and ACLs grant nothing. `none`: policies are stored unchecked, and never
   * bind the owner, who is everybody on a server without a password.
   */
  readonly access: "amazon" | "minio" | "none";
  /** Whether it has users, groups and their policies, which `mc admin` manages. */
  readonly hasUsers: boolean;
  /** The settings of a bucket that cannot be written, by their subresources. */
  readonly refusedSettings: readonly string[];
  /** The settings of a bucket that are stored, and have no effect. */
  readonly inertSettings: readonly string[];
  /** Returns the documents of those settings that a new bucket has. */
  initialDocuments?(ownership?: string): Record<string, string>;
  /** The only storage classes, if it lacks some of Amazon's. */
  readonly storageClasses?: readonly string[];
  /** The paths of health checks, which get an empty reply. */
  readonly healthPaths: RegExp;
}

const AMAZON: Flavor = {
  title: "Amazon S3",
  hasBucketsBelow: () => true,
  hasPathKeys: false,
  existingBucket: "accept",
  startsEmpty: false,
  takesTypeOfFile: false,
  hasAnonymousOverrides: false,
  hasAnonymousForms: true,
  abortsMissingUploads: false,
  expiresUrls: true,
  expiresObjects: true,
  hasUploadRules: true,
  access: "amazon",
  hasUsers: false,
  refusedSettings: [],
  inertSettings: [],
  // Amazon has none, but a server for tests may replace any of the others.
  healthPaths: /^\/(?:minio\/health\/(?:live|ready|cluster|cluster\/read)|favicon\.ico)$/,
};

export const FLAVORS: Readonly<Record<S3Flavor, Flavor>> = {
  amazon: AMAZON,
  minio: {
    ...AMAZON,
    title: "MinIO",
    hasBucketsBelow: (_, isGiven) => isGiven,
    hasPathKeys: true,
    existingBucket: "refuse",
    takesTypeOfFile: true,
    hasAnonymousOverrides: true,
    hasAnonymousForms: false,
    abortsMissingUploads: true,
    hasUploadRules: false,
    access: "minio",
    hasUsers: true,
    refusedSettings: ["cors", "publicAccessBlock"],
    storageClasses: ["STANDARD", "REDUCED_REDUNDANCY"],
    healthPaths: /^\/minio\/health\/(?:live|ready|cluster|cluster\/read)$/,
  },
  rustfs: { ...AMAZON, title: "RustFS", hasUsers: true },
  localstack: {
    ...AMAZON,
    title: "LocalStack",
    hasBucketsBelow: (domain) => domain.startsWith("s3."),
    startsEmpty: true,
    expiresObjects: false,
    access: "none",
    inertSettings: ["encryption", "ownershipControls", "publicAccessBlock"],
    initialDocuments: (ownership = "BucketOwnerEnforced") => ({
      ownershipControls: `<OwnershipControls>
        <Rule><ObjectOwnership>${ownership}</ObjectOwnership></Rule>
      </OwnershipControls>`,
      publicAccessBlock: `<PublicAccessBlockConfiguration>
        <BlockPublicAcls>true</BlockPublicAcls>
        <IgnorePublicAcls>true</IgnorePublicAcls>
        <BlockPublicPolicy>true</BlockPublicPolicy>
        <RestrictPublicBuckets>true</RestrictPublicBuckets>
      </PublicAccessBlockConfiguration>`,
    }),
  },
  s3mock: {
    ...AMAZON,
    title: "S3Mock",
    hasBucketsBelow: () => false,
    existingBucket: "refuse",
    startsEmpty: true,
    expiresUrls: false,
    access: "none",
    refusedSettings: ["acl", "cors", "policy", "publicAccessBlock", "tagging"],
    healthPaths: /^\/favicon\.ico$/,
  },
};
