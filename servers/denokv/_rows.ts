/**
 * The rows of a key (see `store/row_keys.ts`), in the encoding of `_codec.ts`:
 *
 * ```text
 * no suffix                            → 0x01 (format) | HEAD
 * 0x01 | ~commitTs, 8 bytes big-endian → 0x01 (format) | VERSION, an older one; the newest first
 * ```
 *
 * Percolator has separate columns for locks, commit records and values. Here the lock and the
 * newest version share the head, so that most reads and every conflict check are one `get`.
 */
import {
  bytes,
  choice,
  type Codec,
  decode,
  encode,
  flag,
  optional,
  record,
  uint,
} from "./_codec.ts";
import { successor } from "./_keys.ts";
import type { RegionReader, RegionWriter, Span, Timestamp } from "./store/contract.ts";
import { keyOf, rowOf, rowsOf, suffixStart } from "./store/row_keys.ts";

/** A transaction's change of a key. A `check` changes nothing, and reads pass over it. */
export interface Content {
  kind: "put" | "delete" | "check";
  /** In epoch milliseconds; 0 for never. */
  expiresAt: number;
  /** Whether clients know the version by its start, which the writer could put into a key. */
  isNamedByStart: boolean;
  value: Uint8Array;
}

export interface Version {
  commitTs: Timestamp;
  /** The transaction: its start, or a random number if it took no timestamp of its own. */
  writer: number;
  content: Content;
}

export interface Lock {
  startTs: Timestamp;
  /** The key whose commit decides the transaction. */
  primary: Uint8Array;
  /** When its time to live began. */
  sinceTs: Timestamp;
  ttlMs: number;
}

export interface Head {
  /** Transactions that started at or before it can no longer write the key: it replaces rollback records. */
  fenceTs: Timestamp;
  /** From this safe point on, older versions may be garbage; 0 if there are none. */
  historyTs: Timestamp;
  pending: { lock: Lock; content: Content } | undefined;
  newest: Version | undefined;
}

const FORMAT = 1;
const CONTENT = record<Content>({
  kind: choice("put", "delete", "check"),
  expiresAt: uint,
  isNamedByStart: flag,
  value: bytes,
});
const VERSION = record<Version>({ commitTs: uint, writer: uint, content: CONTENT });
export const LOCK: Codec<Lock> = record({
  startTs: uint,
  primary: bytes,
  sinceTs: uint,
  ttlMs: uint,
});
const HEAD = record<Head>({
  fenceTs: uint,
  historyTs: uint,
  pending: optional(record({ lock: LOCK, content: CONTENT })),
  newest: optional(VERSION),
});

/** Later than every timestamp. */
export const LATEST: Timestamp = Number.MAX_SAFE_INTEGER;
/** The keys that one command visits. */
const WALK_KEYS = 2_048;
const WALK_BYTES = 4 * 2 ** 20;
/** A seek costs about as much as this many steps. */
const STEPS_BEFORE_SEEK = 8;

export function readHead(region: RegionReader, key: Uint8Array): Head {
  const stored = region.get(rowOf(key));
  return stored === undefined
    ? { fenceTs: 0, historyTs: 0, pending: undefined, newest: undefined }
    : decode(FORMAT, HEAD, stored);
}

export function writeHead(region: RegionWriter, key: Uint8Array, head: Head): void {
  if (head.newest || head.pending || head.fenceTs > 0 || head.historyTs > 0) {
    region.put(rowOf(key), encode(FORMAT, HEAD, head));
  } else region.delete(rowOf(key));
}

export function versionRow(key: Uint8Array, commitTs: Timestamp): Uint8Array {
  const row = rowOf(key, 9);
  row[row.length - 9] = 1;
  for (let i = 1; i <= 8; i++, commitTs = Math.floor(commitTs / 256)) {
    row[row.length - i] = 255 - commitTs % 256;
  }
  return row;
}

/** Commits a version, and drops the lock. */
export function addVersion(
  region: RegionWriter,
  key: Uint8Array,
  head: Head,
  version: Version,
): void {
  const isCheck = version.content.kind === "check";
  const older = isCheck ? version : head.newest;
  if (older !== undefined) {
    region.put(versionRow(key, older.commitTs), encode(FORMAT, VERSION, older));
    head.historyTs ||= version.commitTs;
  }
  if (isCheck) head.fenceTs = Math.max(head.fenceTs, version.commitTs);
  else head.newest = version;
  head.pending = undefined;
  writeHead(region, key, head);
}

/** Yields the older versions that were committed after `afterTs` and up to `untilTs`, the newest first. */
export function* history(
  region: RegionReader,
  key: Uint8Array,
  afterTs: Timestamp,
  untilTs: Timestamp,
): Generator<Version> {
  using rows = region.rows(versionRow(key, untilTs), versionRow(key, afterTs));
  for (let row = rows.nextSync(); row; row = rows.nextSync()) yield decode(FORMAT, VERSION, row[1]);
}

/** The version that a read at `readTs` finds, which may be a deletion. */
export function versionAt(
  region: RegionReader,
  key: Uint8Array,
  { newest, historyTs }: Head,
  readTs: Timestamp,
): Version | undefined {
  if (newest === undefined || newest.commitTs <= readTs) return newest;
  if (historyTs === 0) return undefined;
  for (const version of history(region, key, 0, readTs)) {
    if (version.content.kind !== "check") return version;
  }
}

export function isLive(version: Version | undefined, nowTs: Timestamp): version is Version {
  if (version?.content.kind !== "put") return false;
  return version.content.expiresAt === 0 || version.content.expiresAt * 1_000 > nowTs;
}

/** The number by which clients know a version. */
export function nameOf({ commitTs, writer, content }: Version): number {
  return content.isNamedByStart ? writer : commitTs;
}

/**
 * Visits the heads in a span until `visit` returns false or the command has done enough work.
 * Returns the bound at which to go on, if keys are left in this region.
 */
export function walkHeads(
  region: RegionReader,
  span: Span,
  reverse: boolean,
  visit: (key: Uint8Array, head: Head) => boolean,
): Uint8Array | undefined {
  const { from, to } = rowsOf(span);
  using rows = region.rows(from, to, reverse);
  let [keys, sizeBytes, steps, wantsMore] = [0, 0, 0, true];
  for (let found = rows.nextSync(); found; found = rows.nextSync()) {
    const [row, stored] = found;
    const suffixAt = suffixStart(row);
    if (suffixAt < row.length) {
      if (++steps < STEPS_BEFORE_SEEK) continue;
      rows.seek(reverse ? row.subarray(0, suffixAt) : rowOf(keyOf(row), 1).fill(2, suffixAt));
    } else {
      const key = keyOf(row);
      if (!wantsMore) return reverse ? successor(key) : key;
      sizeBytes += stored.length;
      wantsMore = visit(key, decode(FORMAT, HEAD, stored)) && ++keys < WALK_KEYS &&
        sizeBytes < WALK_BYTES;
    }
    steps = 0;
  }
}
