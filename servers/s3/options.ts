import type { Log } from "../../_internal/log.ts";
import { oneOf, type OptionRules } from "../../_internal/options.ts";
import type { Clock } from "../../_internal/time.ts";

/** Bounds on what an S3 server accepts. */
export interface S3Limits {
  /** An object or a part that is sent in one request, in bytes. @default {5368709120} */
  maxUploadBytes: number;
  /** All objects of a server without a data folder, in bytes. @default {2147483648} */
  maxMemoryBytes: number;
}

/** The default {@linkcode S3Limits}. */
export const DEFAULT_S3_LIMITS: Readonly<S3Limits> = {
  maxUploadBytes: 5 * 2 ** 30,
  maxMemoryBytes: 2 * 2 ** 30,
};

/** MinIO's default user. */
export const DEFAULT_ACCESS_KEY = "minioadmin";

/** The default passwords of MinIO and of Bitnami's image. They keep no web page out. */
export const WELL_KNOWN_SECRETS: readonly string[] = ["minioadmin", "miniosecret", "rustfsadmin"];

/** A server whose rules apply where they differ: for hosts, keys, defaults and policies. */
export type S3Flavor = "amazon" | "minio" | "localstack" | "s3mock" | "rustfs";

export const FLAVOR_NAMES: readonly S3Flavor[] = [
  "amazon",
  "minio",
  "localstack",
  "s3mock",
  "rustfs",
];

/** The options of an S3 server that do not concern its port or its folder. */
export interface S3Options {
  /**
   * The secret access key, with which clients must sign. Without it, any credentials or none give
   * full access.
   */
  password?: string;
  /** The access key ID that goes with `password`. Default: `minioadmin`. */
  accessKey?: string | undefined;
  /** The region of new buckets. Requests may be signed for any. Default: `us-east-1`. */
  region?: string | undefined;
  /** Further names of the server, beside `localhost`. `BUCKET.NAME` is the address of a bucket. */
  domains?: readonly string[] | undefined;
  /** Further names of the server, which have no buckets below them. */
  hostnames?: readonly string[] | undefined;
  /** The server whose rules it follows. Default: `amazon`. */
  flavor?: S3Flavor | undefined;
  /** Origins whose pages may use all buckets that have no CORS rules. Each may have one `*`. */
  allowedOrigins?: readonly string[] | undefined;
  /**
   * The answer to creating a bucket that exists. Amazon's `us-east-1` accepts that, and MinIO
   * refuses it with `BucketAlreadyOwnedByYou`. Default: the flavor's answer.
   */
  existingBucket?: "accept" | "refuse" | undefined;
  /** Bounds on sizes. */
  limits?: Partial<S3Limits> | undefined;
  /** Is told of failures, and of each feature that is refused. */
  log?: Log | undefined;
  /** The clock that dates objects, and by which they, presigned URLs and forms expire. */
  clock?: Clock | undefined;
}

export const S3_RULES: OptionRules<S3Options> = {
  password: "secret",
  accessKey: "secret",
  region: "secret",
  domains: "strings",
  hostnames: "strings",
  flavor: oneOf(...FLAVOR_NAMES),
  allowedOrigins: "strings",
  existingBucket: oneOf("accept", "refuse"),
  limits: "object",
  log: "log",
  clock: "clock",
};
