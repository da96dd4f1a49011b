/**
 * Many new objects as one pack, which costs one flush to disk where loose objects cost one each.
 *
 * @module
 */
import { makeDirectories } from "../_files.ts";
import type { FileObjectStore } from "./file_object_store.ts";
import {
  type HashAlgorithm,
  hashObject,
  type ObjectId,
  type ObjectType,
} from "./hash_algorithm.ts";
import type { ObjectStore } from "./object_store.ts";
import type { GitObject } from "./objects.ts";
import { type PackFileOptions, writePackFile } from "./pack_writer.ts";

const MAX_PENDING_BYTES = 64 << 20;

/** A store whose new objects reach the disk with {@linkcode ObjectBatch.flush}. */
export class ObjectBatch implements ObjectStore {
  readonly algorithm: HashAlgorithm;
  readonly #store: FileObjectStore;
  readonly #options: PackFileOptions & { unpackLimit: number };
  readonly #pending = new Map<ObjectId, GitObject>();
  #pendingBytes = 0;

  /** Up to `unpackLimit` objects are written loose. */
  constructor(store: FileObjectStore, options: PackFileOptions & { unpackLimit: number }) {
    this.algorithm = store.algorithm;
    this.#store = store;
    this.#options = options;
  }

  read(id: ObjectId): GitObject | undefined {
    return this.#pending.get(id) ?? this.#store.read(id);
  }

  describe(id: ObjectId): { type: ObjectType; size: number } | undefined {
    const object = this.#pending.get(id);
    return object ? { type: object.type, size: object.data.length } : this.#store.describe(id);
  }

  has(id: ObjectId): boolean {
    return this.#pending.has(id) || this.#store.has(id);
  }

  write(type: ObjectType, data: Uint8Array): ObjectId {
    const id = hashObject(this.algorithm, type, data, true);
    if (this.#pending.has(id) || this.#store.renew(id)) return id;
    this.#pending.set(id, { type, data: new Uint8Array(data) });
    if ((this.#pendingBytes += data.length) > MAX_PENDING_BYTES) this.flush();
    return id;
  }

  withPrefix(prefix: string, limit?: number): ObjectId[] {
    this.flush();
    return this.#store.withPrefix(prefix, limit);
  }

  ids(): Iterable<ObjectId> {
    this.flush();
    return this.#store.ids();
  }

  /** Writes what is pending. */
  flush(): void {
    if (this.#pending.size <= this.#options.unpackLimit) {
      using _syncs = this.#store.deferFolderSyncs();
      for (const [id, { type, data }] of this.#pending) this.#store.writeLoose(id, type, data);
    } else {
      const directory = `${this.#store.directory}/pack`;
      makeDirectories(directory);
      writePackFile(
        this,
        Array.from(this.#pending.keys(), (id) => ({ id })),
        `${directory}/pack`,
        this.#options,
      );
      this.#store.refresh();
    }
    this.#pending.clear();
    this.#pendingBytes = 0;
  }
}
