/**
 * The records of a state in a `kv` database: a key is the number of the bucket in one byte, then etcd's key.
 *
 * Changes are written behind, in order and without a sync, since the log has them. New versions of keys go first, in
 * as many batches as they need. One more batch commits them: it has all other changes, the revision and the index of the
 * last entry. Versions past that revision are ignored at the start; the log brings the same ones again.
 */
import { createHash } from "node:crypto";
import { sleep } from "../../_internal/time.ts";
import { type Database, type Operation, WriteError } from "../../kv/mod.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import type { Histogram } from "../../web/telemetry/mod.ts";
import type { EtcdApi } from "./_etcd_api.ts";
import { RaftError } from "../../raft/internal.ts";
import { fromText, type ValueStorage, type Version } from "./_mvcc_store.ts";
import {
  type Bucket,
  BUCKETS,
  type Contents,
  ContentsLoader,
  decodeNumber,
  encodeBucket,
  revisionKey,
  type StateRecord,
} from "./_records.ts";

/** The pause between attempts to write to a full disk. */
const RETRY_MS = 100;
const DELETIONS_PER_BATCH = 1000;
/** The name of a user or role can be longer than a key of `kv`. It is in the value too, so a hash will do. */
const MAX_KEY_BYTES = 1024;

export interface QueuedBatch {
  /** Called when it is the batch's turn, so that a long queue holds no second copy of its values. */
  operations(): Operation[];
  sizeBytes?: number;
  sync?: boolean;
  written?(): void;
}

export function databaseKey(bucket: Bucket, key: Uint8Array): Uint8Array {
  if (key.length > MAX_KEY_BYTES) key = createHash("sha256").update(key).digest();
  const bytes = new Uint8Array(key.length + 1);
  bytes[0] = BUCKETS.indexOf(bucket);
  bytes.set(key, 1);
  return bytes;
}

export function putOf(bucket: Bucket, key: Uint8Array, value: Uint8Array): Operation {
  return { type: "put", key: databaseKey(bucket, key), value };
}

export function recordOf(key: Uint8Array, value: Uint8Array): StateRecord {
  const bucket = BUCKETS[key[0]!];
  if (bucket === undefined) throw new RaftError("corrupted", `There is no bucket ${key[0]}`);
  return { bucket, key: key.subarray(1), value };
}

export class StateDatabase implements ValueStorage {
  /** Why writes wait at the moment. */
  diskError: Error | undefined;
  /** Why nothing is written any more. */
  failure: Error | undefined;
  queuedBytes = 0;
  readonly #database: Database;
  readonly #api: EtcdApi;
  readonly #commits: Histogram | undefined;
  readonly #closing = new AbortController();
  #lastWrite: Promise<void> = Promise.resolve();
  readonly #garbage: Version[][] = [];

  constructor(database: Database, api: EtcdApi, commits?: Histogram) {
    this.#commits = commits;
    this.#database = database;
    this.#api = api;
  }

  /** Reads the state that the database holds. */
  async load(): Promise<Contents> {
    const loader = new ContentsLoader(this.#api, this);
    const revision = decodeNumber(
      this.#database.getSync(databaseKey("meta", fromText("revision"))),
    );
    for (const [key, value] of this.#database.iterator()) {
      const record = recordOf(key, value);
      if (record.bucket !== "key" || decodeNumber(record.key) <= revision) loader.add(record);
      const turn = turnIfDue(1 + (value.length >> 10));
      if (turn) await turn;
    }
    return loader.finish();
  }

  /** Fills an empty database, durably. */
  async fill(batches: AsyncIterable<StateRecord[]> | Iterable<StateRecord[]>): Promise<Contents> {
    const loader = new ContentsLoader(this.#api, this);
    for await (const records of batches) {
      for (const record of records) loader.add(record);
      await this.#database.write(
        records.map(({ bucket, key, value }) => putOf(bucket, key, value)),
      );
    }
    const contents = loader.finish();
    // etcd does not record the revision.
    const meta = encodeBucket("meta", contents, this.#api).map((pair) => putOf("meta", ...pair));
    await this.#database.write(meta, { sync: true });
    return contents;
  }

  read(version: Version): Uint8Array {
    try {
      const record = this.#database.getSync(databaseKey("key", revisionKey(version)));
      if (record === undefined) throw new Error("it is missing");
      return this.#api.KeyValue.decode(record).value;
    } catch (cause) {
      const reason = `Cannot read revision ${version.main} in ${this.#database.path}: ${
        (cause as Error).message
      }`;
      throw this.failure = new RaftError("corrupted", reason, { cause });
    }
  }

  discard(versions: Version[]): void {
    this.#garbage.push(versions);
  }

  /** Queues the deletion of compacted versions. The batch that records the compaction must be queued already. */
  sweep(): void {
    for (const versions of this.#garbage.splice(0)) {
      for (let at = 0; at < versions.length; at += DELETIONS_PER_BATCH) {
        this.enqueue({
          operations: () =>
            versions.slice(at, at + DELETIONS_PER_BATCH)
              .map((one) => ({ type: "delete", key: databaseKey("key", revisionKey(one)) })),
        });
      }
    }
  }

  /** Resolves when the batch is written, or `failure` is set. */
  enqueue(batch: QueuedBatch): Promise<void> {
    this.queuedBytes += batch.sizeBytes ?? 0;
    return this.#lastWrite = this.#lastWrite.then(() => this.#write(batch));
  }

  async #write({ operations, sizeBytes = 0, sync, written }: QueuedBatch): Promise<void> {
    const { signal } = this.#closing;
    while (this.failure === undefined) {
      try {
        const observe = this.#commits?.startTimer();
        await this.#database.write(operations(), { sync });
        observe?.();
        this.diskError = undefined;
        this.queuedBytes -= sizeBytes;
        return written?.();
      } catch (error) {
        if (!(error instanceof WriteError) || signal.aborted) this.failure = error as Error;
        this.diskError = error as Error;
        await sleep(RETRY_MS, { signal });
      }
    }
  }

  /** Writes what the disk takes of the queue. The rest is in the log. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#lastWrite;
    await this.#database.close();
  }
}
