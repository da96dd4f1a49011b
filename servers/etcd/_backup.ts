/** The state as a database file that etcd opens. */
import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { equals } from "@std/bytes";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { RaftError } from "../../raft/internal.ts";
import type { EtcdApi } from "./_etcd_api.ts";
import {
  type BoltSource,
  type Buckets,
  decodeBolt,
  encodeBolt,
  sourceOf,
  streamBolt,
} from "./_bolt.ts";
import {
  BUCKETS,
  type Contents,
  ContentsLoader,
  freezeRecords,
  type StateRecord,
} from "./_records.ts";

const HASH_BYTES = 32;
/** The size of the pieces that etcd sends. */
const CHUNK_BYTES = 32 * 1024;

/** Opens a backup on disk. */
export function openBackup(path: string): BoltSource & Disposable {
  const fd = fs.openSync(path, "r");
  return {
    sizeBytes: fs.fstatSync(fd).size,
    read(position, length) {
      const bytes = new Uint8Array(length);
      for (let done = 0, count; done < length; done += count) {
        count = fs.readSync(fd, bytes, done, length - done, position + done);
        if (count === 0) throw new RaftError("corrupted", `${path} shrank while it was read`);
      }
      return bytes;
    },
    [Symbol.dispose]: () => fs.closeSync(fd),
  };
}

/** Checks the SHA-256 that follows the database, unless the backup is a copy of the database file and has none. */
export async function checkHash(source: BoltSource): Promise<void> {
  if (source.sizeBytes % 512 !== HASH_BYTES) return;
  const end = source.sizeBytes - HASH_BYTES;
  const hash = createHash("sha256");
  for (let at = 0; at < end; at += CHUNK_BYTES) {
    hash.update(source.read(at, Math.min(CHUNK_BYTES, end - at)));
    await turnIfDue(CHUNK_BYTES >> 10);
  }
  if (!equals(hash.digest(), source.read(end, HASH_BYTES))) {
    throw new RaftError("corrupted", "The backup is damaged: its hash does not fit");
  }
}

/** Encodes everything as of the call. It does not hold up the process: heartbeats go on meanwhile. */
export async function encodeBackup(contents: Contents, api: EtcdApi): Promise<Uint8Array> {
  using frozen = freezeRecords(contents, api);
  return await encodeBolt(frozen.buckets, contents.store.sizeBytes);
}

/** Yields the database as of the first `next()` and then its hash, without holding the whole in memory. */
export async function* streamBackup(
  contents: Contents,
  api: EtcdApi,
): AsyncGenerator<{ blob: Uint8Array; remainingBytes: bigint }> {
  using frozen = freezeRecords(contents, api);
  const hash = createHash("sha256");
  for await (const { bytes, remainingBytes } of streamBolt(frozen.buckets)) {
    hash.update(bytes);
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      const blob = bytes.subarray(at, at + CHUNK_BYTES);
      const rest = bytes.length - at - blob.length + remainingBytes + HASH_BYTES;
      yield { blob, remainingBytes: BigInt(rest) };
    }
  }
  yield { blob: hash.digest(), remainingBytes: 0n };
}

/** The records in a database file. Throws a `RaftError` (`corrupted`). */
export function* recordsOfBackup(buckets: Buckets): Generator<StateRecord> {
  for (const bucket of BUCKETS) {
    for (const [key, value] of buckets.get(bucket) ?? []) yield { bucket, key, value };
  }
}

/** Reads a database file into memory. Throws a `RaftError` (`corrupted`). */
export function decodeBackup(data: Uint8Array, api: EtcdApi): Contents {
  const loader = new ContentsLoader(api);
  for (const record of recordsOfBackup(decodeBolt(sourceOf(data)))) loader.add(record);
  return loader.finish();
}
