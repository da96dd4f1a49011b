/**
 * Leases, which keep a slow load from undoing a later write (Nishtala et al., "Scaling Memcache at Facebook", 2013). A load takes a
 * lease on its key before it begins. A write or a removal revokes the lease, and the load may then store nothing.
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { Fills } from "./_fills.ts";

/** The right to store the value of one load. */
export interface Lease extends Disposable {
  readonly isHeld: boolean;
}

/** The leases of all caches of this process on one store. */
export class LocalLeases {
  readonly fills: Fills = new Fills();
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
}

const localLeases = new WeakMap<object, Map<string, LocalLeases>>();

/** Returns the leases for the keys of a store under a prefix. */
export function localLeasesOf(store: object, prefix: string): LocalLeases {
  const byPrefix = getOrInsert(localLeases, store, () => new Map());
  return getOrInsert(byPrefix, prefix, () => new LocalLeases());
}

/** A lease that the store itself keeps, so that a write of any process revokes it. */
export interface SharedLease<V> {
  /** Offers the store a value. Returns `false` if the lease is revoked or the key has one. */
  fill(value: V, ttlMs: number | undefined): Promise<boolean>;
  /** Gives the lease up. It never rejects. */
  release(): Promise<void>;
}

/**
 * The function that takes a shared lease, for the stores that have them; it returns nothing if the server refuses. It is not a method
 * of the store, since a copy of the store with another `set()` must not be filled behind that function's back.
 */
export const sharedLeases: WeakMap<
  object,
  (key: never) => Promise<SharedLease<unknown> | undefined>
> = new WeakMap();
