import { callerClock } from "../../_internal/time.ts";
import type { Lease, LocalLeases } from "./leases.ts";
import { seal } from "./read_only.ts";
import { joinTags, type Tags } from "./requested_tags.ts";
import { type StoreGuard, UNAVAILABLE } from "./store_guard.ts";
import {
  ANY_TAG,
  type Marks,
  NO_TOKEN,
  type SharedLease,
  type Stored,
  type Tier,
  type Written,
} from "./tier.ts";
import { Versions } from "./versions.ts";

/** The outcome of a read. */
export interface Found<V> {
  /** The key's entry, even if it has been invalidated. */
  readonly stored: Stored<V> | undefined;
  /** How long a valid entry is still fresh, or less than 0 if it is stale. */
  readonly freshMs: number;
  readonly generation: string | undefined;
  readonly runs: string | undefined;
}

/** The lifetime and the tags of a new entry. */
export interface Terms {
  readonly ttlMs: number;
  readonly tags: readonly string[] | undefined;
}

/** The terms of a load, some of which may follow from its value. */
export interface LoadTerms<V> extends Terms {
  readonly ttlOf?: ((value: V) => number) | undefined;
  readonly tagsOf?: ((value: V) => readonly string[]) | undefined;
}

/** The outcome of a load. */
export interface Loaded<V> {
  /** The value as other processes read it. */
  readonly value: V;
  readonly tags: Tags;
  readonly freshMs: number;
  /** The entry that was offered to the store. */
  readonly entry?: Written<unknown> | undefined;
}

/** A load, and what it has seen of its key. */
export interface Filling<K, V> extends LoadTerms<V> {
  readonly key: K;
  readonly lease: Lease;
  readonly found: Found<V> | typeof UNAVAILABLE;
}

/** The second tier of a `TieredCache`: its entries, their validity, and the order of their writes. */
export class SharedEntries<K, V> {
  readonly #tier: Tier<K, V>;
  readonly #versions: Versions | undefined;
  readonly #leases: LocalLeases;
  readonly #guard: StoreGuard<K>;
  /** How long an entry stays in the store after its lifetime, to be served as stale. */
  readonly #staleMs: number;
  /** For each key, resolves when its latest write has been handed to the store. */
  readonly #sending = new Map<K, Promise<unknown>>();
  #creatingGeneration: Promise<string | undefined> | undefined;
  #clears = 0;

  constructor(tier: Tier<K, V>, leases: LocalLeases, guard: StoreGuard<K>, staleMs: number) {
    this.#tier = tier;
    this.#versions = tier.tokens && new Versions(tier.tokens);
    this.#leases = leases;
    this.#guard = guard;
    this.#staleMs = tier.tokens === undefined ? 0 : staleMs;
  }

  /** Throws unless the store can have tags. */
  checkTags(): void {
    if (this.#versions !== undefined) return;
    throw new TypeError("Cannot use tags: they need Redis, Deno KV, a kv database or a Map");
  }

  /**
   * Reads a key. A missing or invalid entry is fresh for `-Infinity`.
   *
   * @param ttlMs The lifetime of an entry whose store does not tell it.
   * @param onTags Hears of the entry's tags before they are checked, so it misses no invalidation.
   */
  async read(key: K, ttlMs: number, onTags: (tags: string[]) => void): Promise<Found<V>> {
    const { lossChecks } = this.#tier;
    const reading = this.#tier.read(key);
    const [stored, generation, runs] = await Promise.all([
      reading,
      this.#versions?.generation(),
      lossChecks?.readRuns(key),
    ]);

    let isValid = false;
    if (stored?.tags !== undefined) {
      const tags = stored.tags.map(([tag]) => tag);
      onTags(tags);
      const [areCurrent, runs] = await Promise.all([
        this.#versions!.areCurrent(stored.tags),
        lossChecks?.readRuns(key, tags),
      ]);
      isValid = areCurrent && this.#isCurrent(stored, { generation, runs });
    } else if (stored !== undefined) isValid = this.#isCurrent(stored, { generation, runs });

    const freshMs = isValid ? (stored!.remainingMs ?? ttlMs) - this.#staleMs : -Infinity;
    if (isValid) this.#sealed(stored!.value);
    return { stored, freshMs, generation, runs };
  }

  /** Loads a value and stores it. The lease is lost or overtaken if the key was written meanwhile. */
  async load(filling: Filling<K, V>, load: () => V | Promise<V>): Promise<Loaded<V>> {
    const { key, lease, found } = filling;
    // The store may be back when the load ends, but without a lease it could undo a write there.
    const taken = found === UNAVAILABLE ? UNAVAILABLE : await this.#prepare(filling, found);

    let isAnswered = false;
    try {
      const loaded = await load();
      const content = loaded === undefined ? undefined : this.#tier.encode(loaded);
      const value = content === undefined ? loaded : this.#sealed(this.#tier.decode(content));
      const ttlMs = filling.ttlOf?.(value) ?? filling.ttlMs;
      const ownTags = filling.tagsOf?.(value);
      const tags = ownTags?.length ? joinTags(filling.tags, ownTags) : filling.tags;
      if (taken === UNAVAILABLE || !lease.isHeld) return { value, tags, freshMs: ttlMs };

      const sinceMs = callerClock.monotonic();
      const marks = ownTags === undefined
        ? taken.marks
        : await this.#guard.attempt(key, () => this.#addTags(key, taken.marks, tags, ttlMs));
      if (marks === undefined) lease[Symbol.dispose]();
      if (marks === undefined || marks === UNAVAILABLE) return { value, tags, freshMs: ttlMs };

      const entry = this.#entryOf(content, marks, ttlMs);
      const fitting = entry && this.#tier.fits?.(entry) === false ? undefined : entry;
      const { stored } = found as Found<V>;
      const outcome = await this.#guard.attempt(
        key,
        () => taken.shared?.fill(fitting, stored) ?? this.#fill(key, fitting, lease, stored),
      );
      isAnswered = outcome !== UNAVAILABLE;
      if (outcome === false) lease.isOvertaken = true;
      return { value, tags, freshMs: ttlMs - (callerClock.monotonic() - sinceMs), entry: fitting };
    } finally {
      if (!isAnswered && taken !== UNAVAILABLE) void taken.shared?.release();
    }
  }

  /** Stores a value as it is now. It throws at once if the value is refused. */
  set(key: K, value: V, { ttlMs, tags }: Terms): Promise<unknown> {
    if (value === undefined) return this.delete(key);

    const content = this.#tier.encode(value);
    const versions = this.#versions;
    if (versions === undefined) return this.#write(key, this.#entryOf(content, {}, ttlMs));

    const clears = this.#clears;
    const entry = Promise.all([
      versions.generation().then((token) => token ?? this.#createGeneration()),
      tags && versions.tokensOf(tags, ttlMs + this.#staleMs),
      this.#tier.lossChecks?.readRuns(key, tags),
    ]).then(([generation, tags, runs]) =>
      // A generation that had to be created may be that of a later `clear()`.
      clears === this.#clears
        ? this.#entryOf(content, { generation, tags, runs }, ttlMs)
        : undefined
    );
    return this.#write(key, entry);
  }

  /** Replaces a key's entry by an invalid one, which passes tags on to the next load. */
  leaveTags(
    key: K,
    entry: Written<unknown> | undefined,
    tags: readonly string[],
  ): Promise<unknown> {
    const marks = { tags: tags.map((tag) => [tag, NO_TOKEN] as const) };
    return this.#write(key, entry && { ...entry, marks });
  }

  delete(key: K): Promise<unknown> {
    return this.#write(key, undefined);
  }

  invalidate(tags: readonly string[]): Promise<unknown> {
    this.checkTags();
    return this.#versions!.invalidate(tags);
  }

  clear(): Promise<unknown> {
    this.#clears++;
    if (this.#versions !== undefined) return this.#versions.clear();
    if (this.#tier.clear === undefined) {
      throw new TypeError("Cannot clear the TieredCache: its store has no method clear()");
    }
    this.#leases.revokeAll();
    return this.#leases.fills.afterAll().then(this.#tier.clear);
  }

  #sealed(value: V): V {
    return this.#tier.holdsReferences ? value : seal(value);
  }

  #entryOf(content: unknown, marks: Marks, ttlMs: number): Written<unknown> | undefined {
    if (content === undefined || ttlMs === 0) return undefined;
    return { content, marks, ttlMs: ttlMs + this.#staleMs };
  }

  #isCurrent(entry: Marks, current: Marks): boolean {
    return this.#tier.lossChecks?.isCurrent(entry, current) ??
      entry.generation === current.generation;
  }

  #createGeneration(): Promise<string | undefined> | undefined {
    return this.#creatingGeneration ??= this.#tier.lossChecks?.createGeneration()
      .finally(() => this.#creatingGeneration = undefined);
  }

  /** Takes the lease and the tokens, which must be older than the value. */
  async #prepare(
    { key, tags, tagsOf, ttlMs }: Filling<K, V>,
    { generation, runs }: Found<V>,
  ): Promise<{ shared: SharedLease<unknown> | undefined; marks: Marks } | typeof UNAVAILABLE> {
    const watched = tagsOf === undefined ? tags : [...tags ?? [], ANY_TAG];
    if (this.#tier.takeLease === undefined && watched === undefined) {
      return { shared: undefined, marks: { generation } };
    }

    let taking: Promise<SharedLease<unknown>> | undefined;
    let isTaken = false;
    try {
      const taken = await this.#guard.attempt(key, () =>
        Promise.all([
          taking = this.#tier.takeLease?.(key),
          generation ?? this.#createGeneration(),
          watched && this.#versions!.tokensOf(watched, ttlMs + this.#staleMs),
          watched === undefined ? runs : this.#tier.lossChecks?.readRuns(key, watched),
        ]));
      if (taken === UNAVAILABLE) return taken;

      isTaken = true;
      return { shared: taken[0], marks: { generation: taken[1], tags: taken[2], runs: taken[3] } };
    } finally {
      if (!isTaken) taking?.then((late) => late?.release(), () => {});
    }
  }

  /**
   * Returns the marks for tags that came with the value. Their tokens are younger than the value, so
   * there are none if any tag has been invalidated since the load began.
   */
  async #addTags(key: K, before: Marks, tags: Tags, ttlMs: number): Promise<Marks | undefined> {
    const { lossChecks } = this.#tier;
    const [tokens, runs] = await Promise.all([
      tags && this.#versions!.tokensOf(tags, ttlMs + this.#staleMs),
      lossChecks?.readRuns(key, tags),
    ]);

    const [areCurrent, watchedRuns] = await Promise.all([
      this.#versions!.areCurrent(before.tags!),
      lossChecks?.readRuns(key, before.tags!.map(([tag]) => tag)),
    ]);
    return areCurrent && watchedRuns === before.runs
      ? { ...before, tags: tokens, runs }
      : undefined;
  }

  /** Stores a loaded value in a store without leases of its own, and tells whether it may be kept. */
  async #fill(
    key: K,
    entry: Written<unknown> | undefined,
    lease: Lease,
    old: Stored<V> | undefined,
  ): Promise<boolean> {
    const isWritten = old === undefined && await this.#tier.read(key) !== undefined;
    if (isWritten || !lease.isHeld || lease.isOvertaken) return false;
    if (entry === undefined) return true;

    // Another load would replace the entry without knowing of its tags.
    if (this.#versions !== undefined) this.#leases.overtake(key, lease);
    await this.#leases.fills.run(key, () => this.#tier.write(key, entry));
    return true;
  }

  /** The writes of a key reach the store in the order of their calls, and after the loads on their way. */
  #write(
    key: K,
    entry: Written<unknown> | undefined | Promise<Written<unknown> | undefined>,
  ): Promise<unknown> {
    const send = (ready: Written<unknown> | undefined): { written: Promise<void> } => {
      this.#leases.revoke(key);
      const write = async (): Promise<void> => void await this.#tier.write(key, ready);
      return { written: this.#leases.fills.after(key, write) };
    };
    const earlier = this.#sending.get(key);
    if (earlier === undefined && !(entry instanceof Promise)) return send(entry).written;

    const sent = Promise.all([entry, earlier]).then(([ready]) => send(ready));
    const settled = Promise.allSettled([sent, earlier]).then(() => {
      if (this.#sending.get(key) === settled) this.#sending.delete(key);
    });
    this.#sending.set(key, settled);
    return sent.then(({ written }) => written);
  }
}
