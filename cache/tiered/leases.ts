/**
 * Leases, which keep a slow load from undoing a later write (Nishtala et al., "Scaling Memcache at Facebook", 2013). A load takes a
 * lease on its key before it begins. A write or a removal revokes the lease, and the load may then store nothing.
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { Fills } from "./_fills.ts";
import type { Notice } from "./notices.ts";

/** The right to store the value of one load. */
export interface Lease extends Disposable {
  readonly isHeld: boolean;
}

/** The leases of all caches of this process on one store. */
export class LocalLeases {
  readonly fills: Fills = new Fills();
  /** The caches on a store that only this process can open, which need no backend to hear of a write. */
  readonly neighbours: Set<WeakRef<(notice: Notice<never>) => void>> = new Set();
  readonly #held = new Map<unknown, Set<Lease>>();

  take(key: unknown): Lease {
    const all = this.#held;
    const holders = getOrInsert(all, key, () => new Set());
    const lease: Lease = {
      get isHeld() {
        return holders.has(lease);
      },
      [Symbol.dispose]() {
        if (holders.delete(lease) && holders.size === 0) all.delete(key);
      },
    };
    holders.add(lease);
    return lease;
  }

  revoke(key: unknown): void {
    this.#held.get(key)?.clear();
    this.#held.delete(key);
  }

  revokeAll(): void {
    for (const key of this.#held.keys()) this.revoke(key);
  }
}

const localLeases = new WeakMap<object, Map<string, LocalLeases>>();

/** Returns the leases for the keys of a store under a prefix. */
export function localLeasesOf(store: object, prefix: string): LocalLeases {
  const byPrefix = getOrInsert(localLeases, store, () => new Map());
  return getOrInsert(byPrefix, prefix, () => new LocalLeases());
}
