import { type FileSystem, RealFileSystem } from "../../_internal/disk/file_system.ts";
import { MemoryFileSystem } from "../../_internal/disk/memory_file_system.ts";
import { invariant } from "../../_internal/invariant.ts";
import type { Log } from "../../_internal/log.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import type { Operation } from "../../kv/internal.ts";
import { Database } from "../../kv/mod.ts";
import { type Blobs, FileBlobs, MemoryBlobs } from "./_blobs.ts";
import { Contents, Draft, type RangeReader } from "./_contents.ts";
import { copyFolder, type Folder, INDEX_OPTIONS, openFolder, verifyFolder } from "./_folder.ts";
import {
  type Bucket,
  KEYS,
  type NewObject,
  NULL_VERSION,
  orderedId,
  orderOf,
  type Part,
  put,
  read,
  remove,
  scan,
  UNUSED,
  type Upload,
  type Version,
} from "./_records.ts";
import { S3Error } from "./s3_error.ts";

/** A copy of a store in memory. It survives `structuredClone()`, and within a thread shares its bytes. */
export interface StoreImage {
  readonly records: readonly [Uint8Array, Uint8Array][];
  readonly blobs: ReadonlyMap<string, Uint8Array>;
}

/** Options of {@linkcode ObjectStore.open}. */
export interface ObjectStoreOptions {
  /** The first contents of a store in memory. */
  readonly image?: StoreImage | undefined;
  /** The most that a store in memory holds. */
  readonly maxMemoryBytes?: number | undefined;
  readonly fileSystem?: FileSystem;
  readonly clock?: Clock | undefined;
  readonly log?: Log | undefined;
}

const DELETE_MARKER: NewObject = {
  isDeleteMarker: true,
  parts: [],
  sizeBytes: 0,
  etag: "",
  headers: {},
};

/**
 * Buckets, versions of objects, and multipart uploads. A method that writes takes effect in the tick of
 * its call, so a check just before it is atomic with it. Its promise resolves once that is durable.
 */
export class ObjectStore implements AsyncDisposable {
  /** The index, which listings read. */
  readonly db: Database;
  readonly clock: Clock;
  /** The buckets that the folder had when it was opened, until they are created again. */
  readonly earlierBuckets: Set<string> = new Set();
  readonly #contents: Contents;
  #lastUploadOrder = 0;

  private constructor(db: Database, blobs: Blobs, options: ObjectStoreOptions) {
    this.db = db;
    this.clock = options.clock ?? systemClock;
    this.#contents = new Contents(db, blobs, options.log);
  }

  /**
   * Opens a folder, or a store in memory without one.
   *
   * @throws {CorruptionError} If a file is missing, cut short or damaged.
   * @throws {DatabaseLockedError} If the folder is open elsewhere.
   */
  static async open(path?: string, options: ObjectStoreOptions = {}): Promise<ObjectStore> {
    if (path === undefined) return await ObjectStore.#openInMemory(options);

    const { fileSystem = new RealFileSystem(), log } = options;
    const folder = fileSystem.shared ? absolutePath(path) : path;
    const { db, blobs, unused } = await openFolder(folder, fileSystem, log);
    const store = new ObjectStore(db, blobs, options);
    for (const id of unused) store.#contents.discard(id);
    for (const { name } of store.buckets()) store.earlierBuckets.add(name);
    return store;
  }

  static async #openInMemory(options: ObjectStoreOptions): Promise<ObjectStore> {
    const { image, maxMemoryBytes = Infinity } = options;
    const fileSystem = new MemoryFileSystem({ record: false });
    const db = await Database.open("memory", { ...INDEX_OPTIONS, retainLogBytes: 0, fileSystem });
    if (image) await db.write(image.records.map(([key, value]) => ({ type: "put", key, value })));
    return new ObjectStore(db, new MemoryBlobs(maxMemoryBytes, image?.blobs), options);
  }

  /** Copies a store that is in memory. It costs a step for each object, whatever its size. */
  capture(): StoreImage {
    const { blobs } = this.#contents;
    invariant(blobs instanceof MemoryBlobs, "only a store in memory is captured");

    const isUsed = ([id]: [string, Uint8Array]) => read(this.db, KEYS.file(id)) !== UNUSED;
    return { records: [...this.db.iterator()], blobs: new Map([...blobs.all].filter(isUsed)) };
  }

  get #folder(): Folder {
    const { blobs } = this.#contents;
    invariant(blobs instanceof FileBlobs, "only a store in a folder is copied or verified");
    return { db: this.db, blobs };
  }

  /** Copies the state of this moment to an empty folder, while writes go on. */
  async backup(target: string): Promise<void> {
    using _kept = this.#contents.keepAll();
    await copyFolder(this.#folder, target);
  }

  /** Reads the whole folder, and returns a line for each fault. */
  async verify(): Promise<string[]> {
    using _kept = this.#contents.keepAll();
    return await verifyFolder(this.#folder);
  }

  /** Why the store takes no more writes, if it does not. */
  get failure(): Error | undefined {
    return this.db.failure;
  }

  buckets(): Bucket[] {
    return Array.from(scan<Bucket>(this.db, KEYS.bucket("")), ([, bucket]) => bucket);
  }

  findBucket(name: string): Bucket | undefined {
    return read(this.db, KEYS.bucket(name));
  }

  /** @throws {S3Error} `NoSuchBucket`. */
  bucket(name: string): Bucket {
    const bucket = this.findBucket(name);
    if (bucket !== undefined) return bucket;
    throw new S3Error("NoSuchBucket", "The specified bucket does not exist", { BucketName: name });
  }

  /** Creates a bucket, or replaces its record. */
  putBucket(bucket: Bucket): Promise<void> {
    return this.#contents.commit([put(KEYS.bucket(bucket.name), bucket)]);
  }

  /** Changes some settings of a bucket. */
  updateBucket(name: string, change: Partial<Bucket>): Promise<void> {
    return this.putBucket({ ...this.bucket(name), ...change });
  }

  /** Deletes an empty bucket, and aborts its uploads. */
  deleteBucket(name: string): Promise<void> {
    const [first] = scan(this.db, KEYS.newest(name, ""));
    if (first !== undefined) {
      throw new S3Error("BucketNotEmpty", "The bucket still has objects or versions.", {
        BucketName: name,
      });
    }

    const uploads = [...scan<Upload>(this.db, KEYS.uploads(name))];
    const endings = uploads.map(([path, { uploadId }]) =>
      this.#endOfUpload(name, path.split("\0")[0]!, uploadId)
    );
    return this.#contents.commit(
      [remove(KEYS.bucket(name)), ...endings.flatMap(({ records }) => records)],
      endings.flatMap(({ parts }) => parts),
    );
  }

  /** Returns the newest version of a key, which may be a delete marker. */
  newest(bucket: string, key: string): Version | undefined {
    return read(this.db, KEYS.newest(bucket, key));
  }

  /** Yields the other versions of a key from new to old, or only those below an order. */
  *older(bucket: string, key: string, belowOrder?: number): Generator<Version> {
    const prefix = KEYS.older(bucket, key);
    const after = KEYS.older(bucket, key, belowOrder).slice(prefix.length);
    for (const [, version] of scan<Version>(this.db, prefix, after)) yield version;
  }

  /** Returns a version by its ID, or the newest without one. */
  version(bucket: string, key: string, versionId: string | undefined): Version | undefined {
    const newest = this.newest(bucket, key);
    if (newest === undefined || versionId === undefined || newest.versionId === versionId) {
      return newest;
    }

    if (versionId === NULL_VERSION) {
      for (const version of this.older(bucket, key)) {
        if (version.versionId === NULL_VERSION) return version;
      }
      return undefined;
    }
    const order = orderOf(versionId);
    if (order === undefined) throw new S3Error("InvalidArgument", "Invalid version id specified");
    const version = read<Version>(this.db, KEYS.older(bucket, key, order));
    return version?.versionId === versionId ? version : undefined;
  }

  /** Starts the bytes of a new part. */
  draft(): Draft {
    return new Draft(this.#contents);
  }

  /** Opens a range of an object. Call it in the tick in which the version was read. */
  openRange({ parts }: Version, start: number, end: number): RangeReader {
    return this.#contents.open(parts, start, end);
  }

  /** Stores the newest version of a key. Its bytes are the draft, or parts of its upload, which ends. */
  async putObject(bucket: Bucket, key: string, object: NewObject, draft?: Draft): Promise<Version> {
    const { name, versioning } = bucket;
    const previous = this.newest(name, key);
    const order = (previous?.order ?? 0) + 1;
    const versionId = versioning === "Enabled" ? orderedId(order) : NULL_VERSION;
    const version: Version = { ...object, versionId, order, modifiedMs: this.clock.now() };
    const records = [put(KEYS.newest(name, key), version)];

    // A key has at most one null version.
    let replaced: Version | undefined;
    if (previous?.versionId === versionId) {
      replaced = previous;
    } else if (previous !== undefined) {
      replaced = versionId === NULL_VERSION ? this.version(name, key, versionId) : undefined;
      records.push(put(KEYS.older(name, key, previous.order), previous));
      if (replaced) records.push(remove(KEYS.older(name, key, replaced.order)));
    }

    const dropped = [...replaced?.parts ?? []];
    if (object.uploadId !== undefined) {
      const ending = this.#endOfUpload(name, key, object.uploadId);
      const used = new Set(object.parts.map(({ id }) => id));
      records.push(...ending.records);
      dropped.push(...ending.parts.filter(({ id }) => !used.has(id)));
    }
    await this.#contents.commit(records, dropped, draft);
    return version;
  }

  /** Replaces the record of a version, whose parts stay the same. */
  updateVersion(bucket: string, key: string, version: Version): Promise<void> {
    const isNewest = this.newest(bucket, key)?.order === version.order;
    const recordKey = isNewest ? KEYS.newest(bucket, key) : KEYS.older(bucket, key, version.order);
    return this.#contents.commit([put(recordKey, version)]);
  }

  /**
   * Deletes a version for good. Without an ID, a bucket with versioning gets a delete marker instead.
   *
   * @returns The version that was deleted, or the new marker.
   */
  async deleteObject(
    bucket: Bucket,
    key: string,
    versionId?: string,
  ): Promise<Version | undefined> {
    if (versionId === undefined && bucket.versioning !== undefined) {
      return await this.putObject(bucket, key, DELETE_MARKER);
    }
    const { name } = bucket;
    const version = this.version(name, key, versionId);
    if (version === undefined) return undefined;

    let records = [remove(KEYS.older(name, key, version.order))];
    if (this.newest(name, key)!.order === version.order) {
      const [next] = bucket.versioning === undefined ? [] : this.older(name, key);
      records = next === undefined
        ? [remove(KEYS.newest(name, key))]
        : [put(KEYS.newest(name, key), next), remove(KEYS.older(name, key, next.order))];
    }
    await this.#contents.commit(records, version.parts);
    return version;
  }

  /** Begins a multipart upload, and returns its ID. */
  async createUpload(
    bucket: string,
    key: string,
    settings: Omit<Upload, "uploadId" | "createdMs">,
  ): Promise<string> {
    const createdMs = this.clock.now();
    this.#lastUploadOrder = Math.max(Math.floor(createdMs), this.#lastUploadOrder + 1);
    const uploadId = orderedId(this.#lastUploadOrder);

    const upload: Upload = { ...settings, uploadId, createdMs };
    await this.#contents.commit([put(KEYS.upload(bucket, key, uploadId), upload)]);
    return uploadId;
  }

  findUpload(bucket: string, key: string, uploadId: string): Upload | undefined {
    return read(this.db, KEYS.upload(bucket, key, uploadId));
  }

  /** Returns the parts of an upload, by ascending number. */
  parts(uploadId: string): Part[] {
    return Array.from(scan<Part>(this.db, KEYS.part(uploadId)), ([, part]) => part);
  }

  /** Stores a part of an upload, in place of one that has its number. */
  putPart(uploadId: string, part: Part, draft: Draft): Promise<void> {
    const recordKey = KEYS.part(uploadId, part.number);
    const replaced = read<Part>(this.db, recordKey);
    return this.#contents.commit([put(recordKey, part)], replaced && [replaced], draft);
  }

  abortUpload(bucket: string, key: string, uploadId: string): Promise<void> {
    const { records, parts } = this.#endOfUpload(bucket, key, uploadId);
    return this.#contents.commit(records, parts);
  }

  #endOfUpload(bucket: string, key: string, id: string): { records: Operation[]; parts: Part[] } {
    const parts = this.parts(id);
    const recordKeys = parts.map(({ number }) => KEYS.part(id, number));
    return { records: [KEYS.upload(bucket, key, id), ...recordKeys].map(remove), parts };
  }

  close(): Promise<void> {
    this.#contents.close();
    return this.db.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
