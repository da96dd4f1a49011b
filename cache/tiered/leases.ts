/**
 * Leases, which keep a slow load from undoing a later write (Nishtala et al., "Scaling Memcache at Facebook", 2013). A load takes a
 * lease on its key before it begins. A write or a removal revokes the lease, and the load may then store nothing.
 */
import type { AsyncLocalStorage } from "node:async_hooks";
import { builtIn } from "../../_internal/built_in.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { isDeno, isWorkerd } from "../../_internal/runtime.ts";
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

/** The leases of each running loader and of the loaders around it. The list is emptied at its end. */
let enclosing: AsyncLocalStorage<Lease[]> | undefined;
let runningLoaders = 0;

/** Returns the leases of the loads, in any cache, whose values may be made from what the caller reads. */
export function enclosingLeases(): readonly Lease[] | undefined {
  if (runningLoaders === 0) return undefined;

  const leases = enclosing!.getStore();
  return leases?.length ? leases : undefined;
}

/** Calls a loader, whose reads find its lease with {@linkcode enclosingLeases}. */
export async function runLoader<V>(lease: Lease, load: () => V | Promise<V>): Promise<V> {
  const hooks = enclosing ? undefined : builtIn("node:async_hooks");
  enclosing ??= hooks && new hooks.AsyncLocalStorage();
  if (enclosing === undefined) return await load();

  const leases = [...enclosingLeases()?.filter(({ isHeld }) => isHeld) ?? [], lease];
  runningLoaders++;
  try {
    return await enclosing.run(leases, load);
  } finally {
    leases.length = 0;
    // Before Node.js 24, an enabled storage slows every promise of the process.
    if (--runningLoaders === 0 && !isDeno() && !isWorkerd()) enclosing.disable();
  }
}

/** Keeps loads from caching their values. */
export function giveUp(leases: readonly Lease[]): void {
  for (const lease of leases) lease[Symbol.dispose]();
}
