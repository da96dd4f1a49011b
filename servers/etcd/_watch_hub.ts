/** Brings changes to those who watch: by key where they watch one, by going through the rest. */
import { abortable } from "../../_internal/sync/abortable.ts";
import type { Event, KeyValue } from "./_messages.ts";
import type { Admit } from "./_response_backlog.ts";
import {
  type Change,
  endOf,
  isInRange,
  type MvccStore,
  toText,
  type Version,
} from "./_mvcc_store.ts";

/** Changes that wait for a watcher before it has to read them from the store again. */
const MAX_WAITING = 10_000;
const MAX_WAITING_BYTES = 16 * 1024 * 1024;
/** What an event counts for beside its values. */
const EVENT_BYTES = 512;
/** Revisions that a watcher goes through at a time, as in etcd. */
const BATCH_REVISIONS = 1000;
/** A batch ends with the revision that fills it, so that clients with a limit on messages can take it. */
const BATCH_BYTES = 1024 * 1024;

export function eventBytes({ kv, prevKv }: Event): number {
  return kv.key.length + kv.value.length + (prevKv?.value.length ?? 0) + 40;
}

/** Reads versions for watchers, each only once. */
function readerOf(store: MvccStore): (version: Version) => KeyValue {
  const known = new Map<Version, KeyValue>();
  return (version) => known.get(version) ?? known.set(version, store.read(version)).get(version)!;
}

export class Watcher {
  readonly from: string;
  readonly end: string | null | undefined;
  /** The first revision that it has not been given. */
  #next: number;
  /** Changes that wait for it; undefined while it has to catch up from the store. */
  #waiting: { revision: number; events: Event[]; sizeBytes: number }[] | undefined;
  #waitingBytes = 0;
  readonly #wantsPrevious: boolean;
  readonly #wake: () => void;

  constructor(
    { key, rangeEnd, prevKv = false }: { key: Uint8Array; rangeEnd: Uint8Array; prevKv?: boolean },
    next: number,
    wake: () => void,
  ) {
    this.#wantsPrevious = prevKv;
    this.from = toText(key);
    this.end = endOf(rangeEnd);
    this.#next = next;
    this.#wake = wake;
  }

  #select({ versions }: Change): Version[] {
    return versions.filter(({ key }) => isInRange(key, this.from, this.end));
  }

  #sizeOf(versions: readonly Version[]): number {
    let sizeBytes = 0;
    for (const { valueBytes, previous } of versions) {
      sizeBytes += EVENT_BYTES + valueBytes + (this.#wantsPrevious && previous?.valueBytes || 0);
    }
    return sizeBytes;
  }

  #eventsOf(versions: readonly Version[], read: (version: Version) => KeyValue): Event[] {
    return versions.map((one) => ({
      type: one.version === 0 ? 1 : 0,
      kv: read(one),
      prevKv: this.#wantsPrevious && one.previous ? read(one.previous) : undefined,
    }));
  }

  /** Whether it has been given all that the store has. */
  get isSynced(): boolean {
    return this.#waiting?.length === 0;
  }

  /** Takes its part of a change. The values are read now, since a compaction may come before they are sent. */
  push(change: Change, read: (version: Version) => KeyValue): void {
    const { revision } = change;
    const versions = this.#select(change);
    if (revision < this.#next || versions.length === 0) return;
    if (this.#waiting === undefined) return this.#wake();
    const sizeBytes = this.#sizeOf(versions);
    this.#waitingBytes += sizeBytes;
    const isFull = this.#waiting.length >= MAX_WAITING || this.#waitingBytes > MAX_WAITING_BYTES;
    if (isFull) return this.restart(revision - 1);
    this.#waiting.push({ revision, events: this.#eventsOf(versions, read), sizeBytes });
    this.#wake();
  }

  /** The next batch of events, of whole revisions; undefined if they were compacted. */
  take(store: MvccStore, admit: Admit): Event[] | undefined {
    const waiting = this.#waiting;
    if (waiting === undefined && this.#next < store.compactRevision) return undefined;
    const events: Event[] = [];
    const readEvents = (change: Change) => {
      const versions = this.#select(change);
      admit(versions.length * (this.#wantsPrevious ? 2 : 1), this.#sizeOf(versions));
      return this.#eventsOf(versions, (version) => store.read(version));
    };
    let [count, bytes] = [0, 0];
    for (const change of waiting ?? store.changesFrom(this.#next)) {
      if ("events" in change) this.#waitingBytes -= change.sizeBytes;
      for (const event of "events" in change ? change.events : readEvents(change)) {
        events.push(event);
        bytes += eventBytes(event);
      }
      this.#next = change.revision + 1;
      if (++count < BATCH_REVISIONS && bytes < BATCH_BYTES) continue;
      waiting?.splice(0, count);
      return events;
    }
    this.#waiting = [];
    return events;
  }

  /** Reads from the store again; all changes up to `revision` have been pushed. */
  restart(revision: number): void {
    if (this.#waiting !== undefined) {
      this.#next = this.#waiting[0]?.revision ?? Math.max(this.#next, revision + 1);
    }
    this.#waiting = undefined;
    this.#waitingBytes = 0;
    this.#wake();
  }
}

export class WatchHub {
  readonly #single = new Map<string, Set<Watcher>>();
  readonly #ranges = new Set<Watcher>();

  get size(): number {
    let size = this.#ranges.size;
    for (const watchers of this.#single.values()) size += watchers.size;
    return size;
  }

  add(watcher: Watcher): void {
    if (watcher.end !== undefined) this.#ranges.add(watcher);
    else {
      const watchers = this.#single.get(watcher.from);
      if (watchers === undefined) this.#single.set(watcher.from, new Set([watcher]));
      else watchers.add(watcher);
    }
  }

  delete(watcher: Watcher): void {
    this.#ranges.delete(watcher);
    const watchers = this.#single.get(watcher.from);
    if (watchers?.delete(watcher) && watchers.size === 0) this.#single.delete(watcher.from);
  }

  changed(change: Change, store: MvccStore): void {
    if (this.#single.size === 0 && this.#ranges.size === 0) return;
    const read = readerOf(store);
    const watched = change.versions.filter(({ key }) => this.#single.has(key));
    for (const [key, versions] of Map.groupBy(watched, ({ key }) => key)) {
      for (const watcher of this.#single.get(key)!) watcher.push({ ...change, versions }, read);
    }
    for (const watcher of this.#ranges) watcher.push(change, read);
  }

  /** Resolves when a key in a range may have changed; rejects with the signal's reason. */
  async nextChange(key: Uint8Array, rangeEnd: Uint8Array, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const { promise, resolve } = Promise.withResolvers<void>();
    const watcher = new Watcher({ key, rangeEnd }, 0, () => resolve());
    this.add(watcher);
    await abortable(promise, signal).finally(() => this.delete(watcher));
    signal.throwIfAborted();
  }

  /** The store was replaced by a snapshot. */
  restored(previousRevision: number): void {
    for (const watchers of this.#single.values()) {
      for (const one of watchers) one.restart(previousRevision);
    }
    for (const watcher of this.#ranges) watcher.restart(previousRevision);
  }
}
