import type { ServiceDefinition } from "../../stack/definition.ts";

/** The settings of S3, in a stack and in tests. */
export interface S3Settings {
  /**
   * Buckets that are created at each start if they are missing. `NAME:download`, `NAME:upload` and
   * `NAME:public` also give anonymous clients those rights.
   */
  buckets?: string | readonly string[];
  /** The access key ID. Default: `minioadmin`. */
  accessKey?: string;
  /** The secret access key. A stack's own password overrides it. Default: `minioadmin`. */
  secretKey?: string;
  /** Checks no signatures, so that any credentials or none give full access. */
  anyCredentials?: boolean;
  /** The region of new buckets. Default: `us-east-1`. */
  region?: string;
  /** Further names of the server, beside `localhost`. `BUCKET.NAME` is the address of a bucket. */
  domains?: string | readonly string[];
  /** Further names of the server, which have no buckets below them. */
  hostnames?: string | readonly string[];
  /** The server whose rules it follows for hosts, keys, defaults and policies. Default: `amazon`. */
  flavor?: "amazon" | "minio" | "localstack" | "s3mock" | "rustfs";
  /** Origins whose pages may use buckets without CORS rules. Each may have one `*`. */
  allowedOrigins?: string | readonly string[];
  /** The answer to creating a bucket that exists: Amazon's `accept`, or MinIO's `refuse`. Default: the flavor's. */
  existingBucket?: "accept" | "refuse";
}

/** MinIO's default for both the access key and the secret key. */
export const DEFAULT_KEY = "minioadmin";

export const RUSTFS_CONSOLE = "RustFS's console";

function list(name: string, value: string, help: string) {
  return { rule: "strings", flag: { name, value, collects: "list", help } } as const;
}

export const S3 = {
  name: "s3",
  aliases: ["minio"],
  title: "S3",
  description: "Buckets and objects for the clients of Amazon S3 and MinIO.",
  page: {
    path: "/s3",
    group: "Databases",
    title: "S3",
    icon: "M4 6c0-3 16-3 16 0s-16 3-16 0l2 13c0 2.500 12 2.500 12 0l2-13",
  },
  // Loki has MinIO's port.
  ports: [{ default: 9_010, yields: true }],
  settings: {
    buckets: list("bucket", "name", "Create this bucket; NAME:download lets anyone read it."),
    accessKey: {
      rule: "secret",
      flag: { value: "id", help: `The access key ID, in place of ${DEFAULT_KEY}.` },
    },
    secretKey: {
      rule: "secret",
      flag: { value: "text", help: `The secret access key, in place of ${DEFAULT_KEY}.` },
    },
    anyCredentials: { rule: "boolean", flag: { help: "Check no signatures." } },
    region: { rule: "secret", flag: { value: "name", help: "The region of new buckets." } },
    domains: list("domain", "name", "Take BUCKET.NAME for a bucket's address."),
    hostnames: list("server-name", "name", "Also answer requests for this host name."),
    flavor: {
      rule: {
        expected: '"amazon", "minio", "localstack", "s3mock" or "rustfs"',
        test: (value: unknown) =>
          ["amazon", "minio", "localstack", "s3mock", "rustfs"].some((name) => name === value),
      },
      flag: {
        value: "name",
        help: "Follow the rules of amazon, minio, localstack, s3mock or rustfs.",
      },
    },
    allowedOrigins: list("allow-origin", "origin", "Let its pages use buckets without CORS rules."),
    bucketFolder: { rule: "string" },
    hookStateFile: { rule: "string" },
    isRustFs: { rule: "boolean" },
    existingBucket: {
      rule: {
        expected: '"accept" or "refuse"',
        test: (value: unknown) => value === "accept" || value === "refuse",
      },
      flag: { value: "answer", help: "accept or refuse the creation of a bucket that exists." },
    },
  },
  module: () => new URL("./service.ts", import.meta.url),
  compose: () => new URL("./compose.ts", import.meta.url),
  factory: "s3Service",
  thread: "at first use",
  startsWithSettings: true,
  endpoints({ address, hasPassword, settings }) {
    const { accessKey = DEFAULT_KEY, secretKey, anyCredentials } = settings as S3Settings;
    const secret = hasPassword
      ? "the password"
      : secretKey
      ? "your secret key"
      : `secret ${DEFAULT_KEY}`;
    const hint = anyCredentials && !hasPassword ? "any credentials" : `key ${accessKey}, ${secret}`;
    return [{ label: "S3", url: `http://${address}`, hint }];
  },
  backup: { entries: /^(?:index|blobs|lost)$/ },
  testing: {
    driver: () => new URL("./driver.ts", import.meta.url),
    describe({ address, settings }) {
      const { accessKey, secretKey, region = "us-east-1" } = settings as S3Settings;
      const url = `http://${address}`;
      const env = {
        AWS_ENDPOINT_URL_S3: url,
        AWS_ACCESS_KEY_ID: accessKey ?? DEFAULT_KEY,
        AWS_SECRET_ACCESS_KEY: secretKey ?? DEFAULT_KEY,
        AWS_REGION: region,
        AWS_DEFAULT_REGION: region,
        S3_ENDPOINT: url,
      };
      return { url, env };
    },
  },
} as const satisfies ServiceDefinition;
