/**
 * Keys with their history, as etcd's `mvcc` has it: each transaction that writes raises the revision by
 * one, and every revision since the last compaction can be read. The index of keys and revisions is in memory;
 * a value stays there only until it is in the database.
 */
import { Buffer } from "node:buffer";
import { partitionPoint } from "../../_internal/partition_point.ts";
import { NO_BYTES } from "../../raft/internal.ts";
import { etcdError } from "./_errors.ts";
import type {
  DeleteRangeRequest,
  KeyValue,
  PutRequest,
  RangeRequest,
  RangeResponse,
} from "./_messages.ts";
import type { Admit } from "./_response_backlog.ts";
import { SortedKeys } from "./_sorted_keys.ts";

/** A put or a deletion of a key. */
export interface Version {
  key: string;
  /** The revision, and the position among the changes of that revision. */
  readonly main: number;
  readonly sub: number;
  readonly createRevision: number;
  /** The number of puts since the key was created; 0 for a deletion. */
  readonly version: number;
  readonly lease: bigint;
  readonly valueBytes: number;
  /** Undefined once the database has it. */
  value: Uint8Array | undefined;
  /** The put that it replaced, until that is compacted. */
  previous: Version | undefined;
  isDropped: boolean;
}

/** The changes of one transaction. */
export interface Change {
  revision: number;
  versions: Version[];
}

/** The database behind a store. */
export interface ValueStorage {
  read(version: Version): Uint8Array;
  /** Takes versions that were compacted, oldest first. */
  discard(versions: Version[]): void;
}

/** Bytes that a version counts for, besides key and value. */
const VERSION_BYTES = 100;
/** Up to here, a call into the runtime costs more than the conversion. */
const SHORT_BYTES = 32;

/** Keys are compared as texts of one character a byte, whose order is that of the bytes. */
export function toText(bytes: Uint8Array): string {
  if (bytes.length <= SHORT_BYTES) return Reflect.apply(String.fromCharCode, undefined, bytes);
  return Buffer.prototype.latin1Slice.call(bytes, 0, bytes.length);
}

/** A pooled buffer as plain bytes: encoders rely on `slice()` to copy, which that of a `Buffer` does not. */
function plain({ buffer, byteOffset, length }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}

export function fromText(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < bytes.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

/** The end of a range: undefined for a single key, `null` where there is none. */
export function endOf(rangeEnd: Uint8Array): string | null | undefined {
  if (rangeEnd.length === 0) return undefined;
  return rangeEnd.length === 1 && rangeEnd[0] === 0 ? null : toText(rangeEnd);
}

export function isInRange(key: string, from: string, end: string | null | undefined): boolean {
  if (end === undefined) return key === from;
  return key >= from && (end === null || key < end);
}

export function sizeOf({ key, valueBytes }: Version): number {
  return key.length + valueBytes + VERSION_BYTES;
}

export function valueBytesOf(versions: readonly Version[]): number {
  return versions.reduce((sum, { valueBytes }) => sum + valueBytes, 0);
}

function unlessDeleted(version: Version | undefined): Version | undefined {
  return version?.version === 0 ? undefined : version;
}

/** The position of the first version at or after a revision. */
function positionOf(versions: readonly Version[], revision: number): number {
  return partitionPoint(0, versions.length, (at) => versions[at]!.main < revision);
}

/** The bounds on revisions in a request, of which 0 is none. */
function filterOf(request: RangeRequest): (version: Version) => boolean {
  const isWithin = (value: number, min: bigint, max: bigint) =>
    (min <= 0n || value >= min) && (max <= 0n || value <= max);
  return ({ main, createRevision }) =>
    isWithin(main, request.minModRevision, request.maxModRevision) &&
    isWithin(createRevision, request.minCreateRevision, request.maxCreateRevision);
}

const SORT_FIELDS = ["key", "version", "createRevision", "main", "value"] as const;
const DESCEND = 2;

export class MvccStore {
  /** The revision of the last transaction that wrote. */
  revision = 1;
  compactRevision = 0;
  /** Roughly the bytes that keys and values take. */
  sizeBytes = 0;
  /** The number of keys that exist now. */
  keyCount = 0;
  /** Operations since the store was loaded, for metrics. */
  puts = 0;
  deletes = 0;
  readonly #storage: ValueStorage | undefined;
  readonly #histories = new Map<string, Version[]>();
  readonly #keys = new SortedKeys();
  /** All versions, in the order in which they were written. */
  #versions: Version[] = [];
  /** Where the versions of the current transaction begin. */
  #writeStart = 0;
  #frozenViews = 0;
  /** Compacted versions whose values a frozen view may still read. */
  readonly #garbage: Version[][] = [];
  readonly #compactedDeletions: Version[] = [];

  /** Without a storage, all values stay in memory. */
  constructor(storage?: ValueStorage) {
    this.#storage = storage;
  }

  /** Runs what writes as one transaction, and gives what it changed. After an exception nothing has. */
  write<T>(run: () => T): { result: T; change: Change | undefined } {
    const start = this.#writeStart = this.#versions.length;
    try {
      const result = run();
      if (this.#versions.length === start) return { result, change: undefined };
      return {
        result,
        change: { revision: ++this.revision, versions: this.#versions.slice(start) },
      };
    } catch (error) {
      while (this.#versions.length > start) this.#undo();
      throw error;
    }
  }

  #add(
    key: string,
    createRevision: number,
    version: number,
    lease: bigint,
    value: Uint8Array,
  ): void {
    this.load({
      key,
      main: this.revision + 1,
      sub: this.#versions.length - this.#writeStart,
      createRevision,
      version,
      lease,
      valueBytes: value.length,
      value,
      previous: undefined,
      isDropped: false,
    });
  }

  /** Adds a version that is newer than all others. */
  load(version: Version): void {
    this.#versions.push(version);
    const history = this.#histories.get(version.key);
    if (history === undefined) {
      this.#histories.set(version.key, [version]);
      this.#keys.add(version.key);
    } else {
      const last = history.at(-1)!;
      version.key = last.key; // one string for all versions
      version.previous = unlessDeleted(last);
      history.push(version);
    }
    this.keyCount += Math.sign(version.version) - (version.previous ? 1 : 0);
    this.sizeBytes += sizeOf(version);
  }

  /** Ends a series of {@linkcode load}. The last compaction may not have been through with its deletions. */
  finishLoading(revision: number, compactRevision: number): void {
    this.revision = Math.max(revision, compactRevision, this.#versions.at(-1)?.main ?? 1);
    if (compactRevision > 0) this.compact(compactRevision);
  }

  #undo(): void {
    const version = this.#versions.pop()!;
    const history = this.#histories.get(version.key)!;
    history.pop();
    this.keyCount -= Math.sign(version.version) - (version.previous ? 1 : 0);
    this.sizeBytes -= sizeOf(version);
    if (history.length === 0) this.#forget(version.key);
  }

  #forget(key: string): void {
    this.#histories.delete(key);
    this.#keys.delete(key);
  }

  /** The version of a key at a revision; 0 is the current one. */
  find(key: string, revision = 0): Version | undefined {
    const history = this.#histories.get(key);
    if (history === undefined) return undefined;
    return unlessDeleted(
      history[(revision > 0 ? positionOf(history, revision + 1) : history.length) - 1],
    );
  }

  /** The versions of a range, in the order of their keys. */
  findAll({ key, rangeEnd }: Pick<RangeRequest, "key" | "rangeEnd">, revision = 0): Version[] {
    const [from, end] = [toText(key), endOf(rangeEnd)];
    const found: Version[] = [];
    for (const text of end === undefined ? [from] : this.#keys.range(from, end ?? undefined)) {
      const version = this.find(text, revision);
      if (version !== undefined) found.push(version);
    }
    return found;
  }

  #valueOf(version: Version): Uint8Array {
    return version.value ?? (version.valueBytes === 0 ? NO_BYTES : this.#storage!.read(version));
  }

  /** Reads the value of the oldest version that has one, as a probe. Throws as `read()` does. */
  readAny(): void {
    const oldest = this.#versions.find(({ isDropped, valueBytes }) => !isDropped && valueBytes > 0);
    if (oldest !== undefined) this.read(oldest);
  }

  /** A version as clients see it. Throws a `RaftError` where the database cannot be read. */
  read(version: Version, isKeyOnly = false): KeyValue {
    return {
      key: fromText(version.key),
      createRevision: BigInt(version.createRevision),
      modRevision: BigInt(version.main),
      version: BigInt(version.version),
      value: isKeyOnly ? NO_BYTES : this.#valueOf(version),
      lease: version.lease,
    };
  }

  get(key: Uint8Array, isKeyOnly = false): KeyValue | undefined {
    const version = this.find(toText(key));
    return version && this.read(version, isKeyOnly);
  }

  put({ key, value, lease, ignoreValue, ignoreLease, prevKv }: PutRequest): { prevKv?: KeyValue } {
    const text = toText(key);
    const previous = this.find(text);
    if (previous === undefined && (ignoreValue || ignoreLease)) throw etcdError("key not found");
    if (ignoreValue) value = this.#valueOf(previous!);
    this.#add(
      previous?.key ?? text,
      previous?.createRevision ?? this.revision + 1,
      (previous?.version ?? 0) + 1,
      ignoreLease ? previous!.lease : lease,
      // A view that stays would keep a whole frame in memory.
      this.#storage ? value : plain(Buffer.from(value)),
    );
    this.puts++;
    return prevKv && previous ? { prevKv: this.read(previous) } : {};
  }

  delete(request: DeleteRangeRequest): { deleted: bigint; prevKvs: KeyValue[] } {
    const found = this.findAll(request);
    for (const { key } of found) this.#add(key, 0, 0, 0n, NO_BYTES);
    this.deletes++;
    return {
      deleted: BigInt(found.length),
      prevKvs: request.prevKv ? found.map((one) => this.read(one)) : [],
    };
  }

  /** Throws unless a revision can be read; 0 is the current one. */
  checkRevision(revision: number): void {
    if (revision > this.revision) throw etcdError("mvcc: required revision is a future revision");
    if (revision > 0 && revision < this.compactRevision) {
      throw etcdError("mvcc: required revision has been compacted");
    }
  }

  /** Reads only the values that it returns, unless it has to sort by them. */
  range(request: RangeRequest, admit?: Admit): RangeResponse {
    const revision = Number(request.revision);
    this.checkRevision(revision);
    const found = this.findAll(request, revision);
    const count = BigInt(found.length);
    if (request.countOnly) return { kvs: [], more: false, count };
    const field = SORT_FIELDS[request.sortTarget];
    if (field === "value") admit?.(found.length, valueBytesOf(found));
    const kept = found.filter(filterOf(request));
    // Reversed twice, so that ties stay in the order of their keys.
    const isDescending = request.sortOrder === DESCEND;
    if (isDescending && field !== undefined && field !== "key") kept.reverse();
    const versions = this.#sorted(kept, field);
    if (isDescending) versions.reverse();
    const limit = Number(request.limit);
    const more = limit > 0 && versions.length > limit;
    if (more) versions.length = limit;
    admit?.(versions.length, request.keysOnly ? 0 : valueBytesOf(versions));
    return { kvs: versions.map((one) => this.read(one, request.keysOnly)), more, count };
  }

  #sorted(versions: Version[], field: typeof SORT_FIELDS[number] = "key"): Version[] {
    if (field === "key") return versions;
    if (field !== "value") return versions.sort((a, b) => a[field] - b[field]);
    const values = new Map(versions.map((one) => [one, this.#valueOf(one)]));
    return versions.sort((a, b) => Buffer.compare(values.get(a)!, values.get(b)!));
  }

  /** Forgets what was replaced or deleted up to a revision. */
  compact(revision: number): void {
    if (revision <= this.compactRevision) {
      throw etcdError("mvcc: required revision has been compacted");
    }
    this.checkRevision(revision);
    const versions = this.#versions;
    const end = positionOf(versions, revision + 1);
    // Only keys that have changed since the last compaction can have something to drop.
    for (let i = positionOf(versions, this.compactRevision); i < end; i++) {
      const { key, version, previous, isDropped } = versions[i]!;
      if (!isDropped && (previous !== undefined || version === 0)) this.#compactKey(key, revision);
    }
    this.compactRevision = revision;
    this.#versions = versions.filter(({ isDropped }) => !isDropped);

    const dropped = versions.filter(({ isDropped }) => isDropped);
    if (this.#storage !== undefined) {
      for (const one of dropped) if (one.version === 0) this.#compactedDeletions.push(one);
    }
    this.#garbage.push(dropped);
    this.#discardGarbage();
  }

  /** A deletion at the revision itself stays: a watch may still begin there. */
  #compactKey(key: string, revision: number): void {
    const history = this.#histories.get(key)!;
    const isNeeded = ({ main, version }: Version, i: number) =>
      main >= revision || version > 0 && (history[i + 1]?.main ?? Infinity) > revision;
    const first = history.findIndex(isNeeded);
    for (const version of history.splice(0, first < 0 ? history.length : first)) {
      version.isDropped = true;
      this.sizeBytes -= sizeOf(version);
    }
    if (history.length === 0) this.#forget(key);
    else history[0]!.previous = undefined;
  }

  #discardGarbage(): void {
    if (this.#frozenViews > 0) return;
    for (const versions of this.#garbage.splice(0)) this.#storage?.discard(versions);
  }

  /** The changes from a revision on, as far as they are not compacted. */
  *changesFrom(first: number): Generator<Change> {
    const versions = this.#versions;
    for (
      let at = positionOf(versions, Math.max(first, this.compactRevision));
      at < versions.length;
    ) {
      const [start, revision] = [at, versions[at]!.main];
      while (versions[at]?.main === revision) at++;
      yield { revision, versions: versions.slice(start, at) };
    }
  }

  /** The versions from a revision on, in the order in which they were written. */
  versionsFrom(revision: number): Version[] {
    return this.#versions.slice(positionOf(this.#versions, revision));
  }

  /**
   * Returns the versions after a revision that the storage has to write. They include the deletions that were
   * compacted since the last call: without one, a crash before the removal of its put would bring the key back.
   */
  takeUnsaved(savedRevision: number): Version[] {
    const deletions = this.#compactedDeletions.splice(0).filter(({ main }) => main > savedRevision);
    return deletions.concat(this.versionsFrom(savedRevision + 1));
  }

  /** All versions of this moment. They can be read until the view is disposed, in spite of compactions. */
  freeze(): { versions: Version[] } & Disposable {
    this.#frozenViews++;
    return {
      versions: this.versionsFrom(0),
      [Symbol.dispose]: () => {
        this.#frozenViews--;
        this.#discardGarbage();
      },
    };
  }
}
