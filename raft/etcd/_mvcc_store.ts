/**
 * Keys with their history, as etcd's `mvcc` has it: each transaction that writes raises the revision by
 * one, and every revision since the last compaction can be read. Everything is in memory; the log and
 * the snapshots of the node keep it.
 */
import { Buffer } from "node:buffer";
import { etcdError } from "./_errors.ts";
import type {
  DeleteRangeRequest,
  Event,
  KeyValue,
  PutRequest,
  RangeRequest,
  RangeResponse,
} from "./_messages.ts";
import { SortedKeys } from "./_sorted_keys.ts";

export interface Version {
  key: Uint8Array;
  main: number;
  sub: number;
  /** Missing where the key was deleted. */
  kv: KeyValue | undefined;
  isDropped?: boolean;
}

interface History {
  key: Uint8Array;
  versions: Version[];
}

/** What one transaction changed. */
export interface Change {
  revision: number;
  events: Event[];
}

/** Bytes that a version counts for, besides key and value. */
const VERSION_BYTES = 100;

/** Keys are compared as texts of one character a byte, whose order is that of the bytes. */
export function toText(bytes: Uint8Array): string {
  return Buffer.prototype.latin1Slice.call(bytes, 0, bytes.length);
}

/** A pooled buffer as plain bytes: encoders rely on `slice()` to copy, which that of a `Buffer` does not. */
function plain({ buffer, byteOffset, length }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}

export function fromText(text: string): Uint8Array {
  return plain(Buffer.from(text, "latin1"));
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

function sizeOf(key: Uint8Array, kv: KeyValue | undefined): number {
  return key.length + (kv?.value.length ?? 0) + VERSION_BYTES;
}

function latest(history: History): KeyValue | undefined {
  return history.versions.at(-1)!.kv;
}

function at(history: History, revision: number): KeyValue | undefined {
  const { versions } = history;
  if (versions.at(-1)!.main <= revision) return versions.at(-1)!.kv;
  let low = 0;
  let high = versions.length;
  while (low < high) {
    const middle = low + high >>> 1;
    if (versions[middle]!.main <= revision) low = middle + 1;
    else high = middle;
  }
  return versions[low - 1]?.kv;
}

const SORT_FIELDS = ["key", "version", "createRevision", "modRevision", "value"] as const;

function compareBy(field: typeof SORT_FIELDS[number]): (a: KeyValue, b: KeyValue) => number {
  if (field === "key" || field === "value") return (a, b) => Buffer.compare(a[field], b[field]);
  return (a, b) => a[field] < b[field] ? -1 : a[field] > b[field] ? 1 : 0;
}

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
  readonly #histories = new Map<string, History>();
  readonly #keys = new SortedKeys();
  /** All versions, in the order in which they were written. */
  #versions: Version[] = [];
  /** What has changed since the compaction, in order. */
  #changes: Change[] = [];
  #writing: { main: number; events: Event[] } | undefined;

  /** Runs what writes as one transaction, and gives what it changed. After an exception nothing has. */
  write<T>(run: () => T): { result: T; change: Change | undefined } {
    const writing = this.#writing = { main: this.revision + 1, events: [] as Event[] };
    try {
      const result = run();
      if (writing.events.length === 0) return { result, change: undefined };
      this.revision = writing.main;
      const change = { revision: writing.main, events: writing.events };
      this.#changes.push(change);
      return { result, change };
    } catch (error) {
      for (const { kv } of writing.events.reverse()) this.#undo(toText(kv.key));
      throw error;
    } finally {
      this.#writing = undefined;
    }
  }

  #add(text: string, key: Uint8Array, kv: KeyValue | undefined): void {
    const { main, events } = this.#writing!;
    this.#load(text, { key, main, sub: events.length, kv });
  }

  #load(text: string, version: Version): void {
    const { key } = version;
    this.#versions.push(version);
    const history = this.#histories.get(text);
    this.keyCount += (version.kv ? 1 : 0) - (history && latest(history) ? 1 : 0);
    if (history !== undefined) history.versions.push(version);
    else {
      this.#histories.set(text, { key, versions: [version] });
      this.#keys.add(text);
    }
    this.sizeBytes += sizeOf(key, version.kv);
  }

  /** Takes back the last version of a key. */
  #undo(text: string): void {
    const { key, versions } = this.#histories.get(text)!;
    const { kv } = versions.pop()!;
    this.sizeBytes -= sizeOf(key, kv);
    this.keyCount += (versions.at(-1)?.kv ? 1 : 0) - (kv ? 1 : 0);
    this.#versions.pop();
    if (versions.length > 0) return;
    this.#histories.delete(text);
    this.#keys.delete(text);
  }

  get(key: Uint8Array): KeyValue | undefined {
    const history = this.#histories.get(toText(key));
    return history && latest(history);
  }

  /** Writes a value, and gives the one before. */
  put({ key, value, lease, ignoreValue, ignoreLease }: PutRequest): KeyValue | undefined {
    const text = toText(key);
    const history = this.#histories.get(text);
    const previous = history && latest(history);
    if (previous === undefined && (ignoreValue || ignoreLease)) throw etcdError("key not found");
    const { main, events } = this.#writing!;
    const revision = BigInt(main);
    // Copied, since a view would keep a whole frame or log segment in memory.
    const kv: KeyValue = {
      key: history?.key ?? plain(Buffer.from(key)),
      createRevision: previous?.createRevision ?? revision,
      modRevision: revision,
      version: (previous?.version ?? 0n) + 1n,
      value: ignoreValue ? previous!.value : plain(Buffer.from(value)),
      lease: ignoreLease ? previous!.lease : lease,
    };
    this.#add(text, kv.key, kv);
    this.puts++;
    events.push({ type: 0, kv, prevKv: previous });
    return previous;
  }

  /** Deletes keys, and gives what they had. */
  delete({ key, rangeEnd }: Pick<DeleteRangeRequest, "key" | "rangeEnd">): KeyValue[] {
    const { main, events } = this.#writing!;
    const deleted = [...this.#find(key, rangeEnd, undefined)];
    for (const previous of deleted) {
      this.#add(toText(previous.key), previous.key, undefined);
      const kv: KeyValue = {
        key: previous.key,
        createRevision: 0n,
        modRevision: BigInt(main),
        version: 0n,
        value: new Uint8Array(),
        lease: 0n,
      };
      events.push({ type: 1, kv, prevKv: previous });
    }
    this.deletes++;
    return deleted;
  }

  /** The pairs in a range at a revision, in the order of their keys. */
  *#find(
    key: Uint8Array,
    rangeEnd: Uint8Array,
    revision: number | undefined,
  ): Generator<KeyValue> {
    const from = toText(key);
    const end = endOf(rangeEnd);
    const read = (history: History) =>
      revision === undefined ? latest(history) : at(history, revision);
    if (end === undefined) {
      const history = this.#histories.get(from);
      const kv = history && read(history);
      if (kv !== undefined) yield kv;
      return;
    }
    for (const text of this.#keys.range(from, end ?? undefined)) {
      const kv = read(this.#histories.get(text)!);
      if (kv !== undefined) yield kv;
    }
  }

  /** Throws unless a revision can be read; 0 is the current one. */
  checkRevision(revision: number): void {
    if (revision > this.revision) throw etcdError("mvcc: required revision is a future revision");
    if (revision > 0 && revision < this.compactRevision) {
      throw etcdError("mvcc: required revision has been compacted");
    }
  }

  range(request: RangeRequest): RangeResponse {
    const revision = Number(request.revision);
    this.checkRevision(revision);
    const found = this.#find(request.key, request.rangeEnd, revision > 0 ? revision : undefined);
    const limit = Number(request.limit);
    if (request.countOnly) {
      let count = 0;
      for (const _ of found) count++;
      return { kvs: [], more: false, count: BigInt(count) };
    }
    let kvs = [...found];
    const count = BigInt(kvs.length);
    const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
    if (minModRevision > 0n) kvs = kvs.filter((kv) => kv.modRevision >= minModRevision);
    if (maxModRevision > 0n) kvs = kvs.filter((kv) => kv.modRevision <= maxModRevision);
    if (minCreateRevision > 0n) kvs = kvs.filter((kv) => kv.createRevision >= minCreateRevision);
    if (maxCreateRevision > 0n) kvs = kvs.filter((kv) => kv.createRevision <= maxCreateRevision);
    const target = SORT_FIELDS[request.sortTarget] ?? "key";
    // Keys are in ascending order already; another target without an order means ascending, too.
    if (request.sortOrder === 2) kvs.sort(compareBy(target)).reverse();
    else if (target !== "key") kvs.sort(compareBy(target));
    const more = limit > 0 && kvs.length > limit;
    if (more) kvs.length = limit;
    if (request.keysOnly) kvs = kvs.map((kv) => ({ ...kv, value: new Uint8Array() }));
    return { kvs, more, count };
  }

  /** Forgets what was replaced or deleted up to a revision. */
  compact(revision: number): void {
    if (revision <= this.compactRevision) {
      throw etcdError("mvcc: required revision has been compacted");
    }
    if (revision > this.revision) throw etcdError("mvcc: required revision is a future revision");
    this.compactRevision = revision;
    // Only keys that have changed since the last compaction can have something to drop.
    for (const { events } of this.#changes.slice(0, this.#changeAt(revision + 1))) {
      for (const { kv } of events) this.#compactKey(toText(kv.key), revision);
    }
    this.#versions = this.#versions.filter(({ isDropped }) => !isDropped);
    this.#changes = this.#changes.slice(this.#changeAt(revision));
  }

  /** A deletion at the revision itself stays: a watch may still begin there. */
  #compactKey(text: string, revision: number): void {
    const { versions = [] } = this.#histories.get(text) ?? {};
    const isNeeded = ({ main, kv }: Version, i: number) =>
      main >= revision || kv !== undefined && (versions[i + 1]?.main ?? Infinity) > revision;
    const first = versions.findIndex(isNeeded);
    for (const version of versions.splice(0, first < 0 ? versions.length : first)) {
      version.isDropped = true;
      this.sizeBytes -= sizeOf(version.key, version.kv);
    }
    if (versions.length === 0 && this.#histories.delete(text)) this.#keys.delete(text);
  }

  /** The position of the first change at or after a revision. */
  #changeAt(revision: number): number {
    let low = 0;
    let high = this.#changes.length;
    while (low < high) {
      const middle = low + high >>> 1;
      if (this.#changes[middle]!.revision < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** What has changed from a revision on. */
  *changesFrom(revision: number): Generator<Change> {
    for (let i = this.#changeAt(revision); i < this.#changes.length; i++) yield this.#changes[i]!;
  }

  /** All versions, in the order in which they were written. */
  versions(): Version[] {
    return this.#versions.slice();
  }

  /** Fills an empty store with versions in that order. */
  static load(
    versions: Iterable<Version>,
    compactRevision: number,
    revision: number,
  ): MvccStore {
    const store = new MvccStore();
    store.compactRevision = compactRevision;
    for (const { key, main, sub, kv } of versions) {
      const text = toText(key);
      const history = store.#histories.get(text);
      const previous = history && latest(history);
      store.#load(text, { key, main, sub, kv });
      store.revision = Math.max(store.revision, main);
      // etcd may have been in the middle of a compaction.
      if (main <= compactRevision) store.#compactKey(text, compactRevision);
      if (main < compactRevision) continue;
      if (store.#changes.at(-1)?.revision !== main) {
        store.#changes.push({ revision: main, events: [] });
      }
      const deleted = { key, createRevision: 0n, modRevision: BigInt(main), version: 0n };
      store.#changes.at(-1)!.events.push({
        type: kv === undefined ? 1 : 0,
        kv: kv ?? { ...deleted, value: new Uint8Array(), lease: 0n },
        prevKv: previous,
      });
    }
    store.revision = Math.max(store.revision, revision, compactRevision);
    store.#versions = store.#versions.filter(({ isDropped }) => !isDropped);
    return store;
  }
}
