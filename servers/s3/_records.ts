/**
 * The format of a store, version 2. Its folder has a `kv` database in `index`, and in `blobs` a file
 * for each large object or part, named by a random ID. The database's values are JSON, but for `d/`:
 *
 *     format                    2
 *     b/BUCKET                  a Bucket
 *     o/BUCKET/KEY              the newest Version of a key, which may be a delete marker
 *     v/BUCKET/KEY \0 RANK      an older Version; RANK is 12 hexadecimal digits, the newest lowest
 *     u/BUCKET/KEY \0 UPLOAD    an Upload; its ID begins with the time
 *     p/UPLOAD/NUMBER           a Part of an upload; NUMBER has five digits
 *     d/ID                      the bytes of a small part
 *     f/ID                      the size of the file blobs/ID, or -1 if no record needs the file
 *     a/ACCESS_KEY              an Account
 *     g/NAME                    a Group
 *     n/NAME                    the text of a named policy
 *
 * Version 1 lacks the last three, and a Bucket's `documents`, `lifecycle` and `publicBlocks`.
 *
 * A file is entered with -1 before it is created, gets its size in the batch that stores its record,
 * and gets -1 again in the batch that deletes the record. A start removes the files that have -1.
 * Bucket names have no slash, and keys have no NUL.
 */
import { Buffer } from "node:buffer";
import type { Database } from "../../kv/database.ts";
import type { Operation } from "../../kv/internal.ts";
import type { Algorithm, Checksum, ChecksumType } from "./_checksums.ts";

export const FORMAT_VERSION = 2;
export const INDEX_FOLDER = "index";
export const BLOBS_FOLDER = "blobs";

/** The ID of a version that was written while versioning was not enabled. */
export const NULL_VERSION = "null";
/** The entry of a file that no record needs. */
export const UNUSED = -1;

const ORDER_DIGITS = 12;
const MAX_ORDER = 16 ** ORDER_DIGITS - 1;

export type Tags = readonly (readonly [key: string, value: string])[];

/** The canned ACLs that grant something to others than the owner. */
export type Acl = "public-read" | "public-read-write" | "authenticated-read";

/** A rule of a CORS configuration, with the names of its XML. */
export type CorsRule = {
  readonly ID?: string | undefined;
  readonly AllowedOrigin: readonly string[];
  readonly AllowedMethod: readonly string[];
  readonly AllowedHeader: readonly string[];
  readonly ExposeHeader: readonly string[];
  readonly MaxAgeSeconds?: number | undefined;
};

/** A lifecycle rule. Without its number, an action is off. */
export interface LifecycleRule {
  readonly id: string;
  readonly isEnabled: boolean;
  readonly filter: {
    readonly prefix: string;
    readonly tags: Tags;
    readonly aboveBytes: number | undefined;
    readonly belowBytes: number | undefined;
  };
  /** The newest version expires at this age, or at `dateMs`. */
  readonly days: number | undefined;
  readonly dateMs: number | undefined;
  /** Whether a delete marker goes when no version is left below it. */
  readonly removesMarkers: boolean;
  /** An older version expires this long after it was replaced, unless it is among the `keptVersions` newest. */
  readonly noncurrentDays: number | undefined;
  readonly keptVersions: number | undefined;
  readonly uploadDays: number | undefined;
}

/** The `parent` of the root user's service accounts, whatever its access key is. */
export const ROOT = "";

/** A user, or with a parent a service account. */
export interface Account {
  /** Its access key. */
  readonly name: string;
  /** Checking a signature takes the key itself, so this is not a hash. */
  readonly secretKey: string;
  readonly isDisabled?: boolean;
  /** The names of a user's policies. */
  readonly policies: readonly string[];
  readonly parent?: string;
  /** The text of a policy that narrows the rights of a service account. */
  readonly policy?: string | undefined;
}

export interface Group {
  readonly name: string;
  readonly members: readonly string[];
  readonly policies: readonly string[];
}

export interface Bucket {
  readonly name: string;
  readonly createdMs: number;
  readonly region?: string | undefined;
  readonly versioning?: "Enabled" | "Suspended" | undefined;
  readonly acl?: Acl | undefined;
  /** The policy's JSON, as it was sent. */
  readonly policy?: string | undefined;
  readonly cors?: readonly CorsRule[] | undefined;
  /** The XML of further settings as it was sent, by their subresources. */
  readonly documents?: Readonly<Record<string, string | undefined>>;
  readonly lifecycle?: readonly LifecycleRule[] | undefined;
  /** The switches of the public access block that are on, such as `BlockPublicAcls`. */
  readonly publicBlocks?: readonly string[] | undefined;
  readonly tags?: Tags | undefined;
}

/** The bytes of one request. They never change, and belong to one record. */
export interface Part {
  readonly id: string;
  readonly sizeBytes: number;
  /** Whether the bytes are in the database instead of a file. */
  readonly isInline: boolean;
  /** In hexadecimal. */
  readonly md5: string;
  readonly checksum?: Checksum | undefined;
  /** Present in the parts of a multipart upload, as is `modifiedMs`. */
  readonly number?: number;
  readonly modifiedMs?: number;
}

/** The things that a client says about an object. */
export interface Description {
  /** The header fields that a read returns, with a character for each byte of their values. */
  readonly headers: Readonly<Record<string, string>>;
  readonly tags?: Tags | undefined;
  readonly acl?: Acl | undefined;
}

/** An object that is about to be stored. */
export interface NewObject extends Description {
  readonly parts: readonly Part[];
  readonly sizeBytes: number;
  /** Without quotes. */
  readonly etag: string;
  readonly checksum?: Checksum | undefined;
  /** The multipart upload that it was made by. */
  readonly uploadId?: string;
  readonly isDeleteMarker?: boolean;
}

export interface Version extends NewObject {
  readonly versionId: string;
  /** It is higher than that of all older versions of the key. */
  readonly order: number;
  readonly modifiedMs: number;
}

export interface Upload extends Description {
  readonly uploadId: string;
  readonly createdMs: number;
  readonly checksum?: { readonly algorithm: Algorithm; readonly type: ChecksumType } | undefined;
}

function hexOf(order: number): string {
  return order.toString(16).padStart(ORDER_DIGITS, "0");
}

/** Returns 32 random hexadecimal digits. */
export function randomId(): string {
  return crypto.randomUUID().replaceAll("-", "");
}

/** Returns an ID that sorts by a number, which {@linkcode orderOf} reads back. */
export function orderedId(order: number): string {
  return hexOf(order) + randomId().slice(ORDER_DIGITS);
}

/** Returns the number in an ID of {@linkcode orderedId}; nothing for any other text. */
export function orderOf(id: string): number | undefined {
  return /^[\da-f]{32}$/.test(id) ? parseInt(id.slice(0, ORDER_DIGITS), 16) : undefined;
}

/** The keys of the database. With an empty last argument, each gives the prefix of its kind. */
export const KEYS = {
  format: "format",
  bucket: (name: string): string => `b/${name}`,
  newest: (bucket: string, key: string): string => `o/${bucket}/${key}`,
  older: (bucket: string, key: string, order?: number): string =>
    `v/${bucket}/${key}\0${order === undefined ? "" : hexOf(MAX_ORDER - order)}`,
  uploads: (bucket: string): string => `u/${bucket}/`,
  upload: (bucket: string, key: string, id: string): string => `u/${bucket}/${key}\0${id}`,
  part: (uploadId: string, number?: number): string =>
    `p/${uploadId}/${number === undefined ? "" : String(number).padStart(5, "0")}`,
  inline: (id: string): string => `d/${id}`,
  file: (id: string): string => `f/${id}`,
  account: (accessKey: string): string => `a/${accessKey}`,
  group: (name: string): string => `g/${name}`,
  policy: (name: string): string => `n/${name}`,
};

export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
}

export function put(key: string, record: unknown): Operation {
  return { type: "put", key: Buffer.from(key), value: Buffer.from(JSON.stringify(record)) };
}

export function remove(key: string): Operation {
  return { type: "delete", key: Buffer.from(key) };
}

export function read<Value>(db: Database, key: string): Value | undefined {
  const value = db.getSync(Buffer.from(key));
  return value && JSON.parse(textOf(value));
}

/** Yields the records below a prefix, each with the rest of its key, which is beyond `after`. */
export function* scan<Value>(db: Database, prefix: string, after = ""): Generator<[string, Value]> {
  const start = Buffer.from(prefix);
  using entries = db.iterator({ prefix: start });
  if (after !== "") entries.seek(Buffer.from(`${prefix}${after}\0`));

  for (const [key, value] of entries) {
    yield [textOf(key.subarray(start.length)), JSON.parse(textOf(value))];
  }
}
