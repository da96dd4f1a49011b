/**
 * Leases, which keep a slow load from undoing a later write (Nishtala et al., "Scaling Memcache at Facebook", 2013). A load takes a
 * lease on its key before it begins. A write or a removal revokes the lease, and the load may then store nothing.
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { Fills } from "./_fills.ts";
import type { Notice } from "./notices.ts";

/** The right to store the value of one load. */
export class Lease implements Disposable {
  isHeld = true;
  /** Whether the key's entry has been replaced since the load read it, maybe by another load. */
  isOvertaken = false;
  readonly #held: Map<unknown, Lease[]>;
  readonly #key: unknown;

  constructor(held: Map<unknown, Lease[]>, key: unknown) {
    this.#held = held;
    this.#key = key;
  }

  [Symbol.dispose](): void {
    if (!this.isHeld) return;

    this.isHeld = false;
    const holders = this.#held.get(this.#key)!;
    if (holders.length === 1) this.#held.delete(this.#key);
    else holders.splice(holders.indexOf(this), 1);
  }
}

/** The leases of all caches of this process on one store. */
export class LocalLeases {
  readonly fills: Fills = new Fills();
  /** The caches on a store that only this process can open, which need no backend to hear of a write. */
  readonly neighbours: Set<WeakRef<(notice: Notice<never>) => void>> = new Set();
  readonly #held = new Map<unknown, Lease[]>();

  take(key: unknown): Lease {
    const lease = new Lease(this.#held, key);
    getOrInsert(this.#held, key, () => []).push(lease);
    return lease;
  }

  /** Tells the other holders of a key that one of them is storing its value. */
  overtake(key: unknown, winner: Lease): void {
    for (const lease of this.#held.get(key) ?? []) lease.isOvertaken ||= lease !== winner;
  }

  revoke(key: unknown): void {
    for (const lease of this.#held.get(key) ?? []) lease.isHeld = false;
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
