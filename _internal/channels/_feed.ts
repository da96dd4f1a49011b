import { callSafely } from "../call_safely.ts";
import { getOrInsert } from "../get_or_insert.ts";
import { immediate } from "../time.ts";
import type { Job } from "./_jobs.ts";
import type { LocalReaders, Store } from "./_store.ts";
import { HOLD_MS, isId, Kind, NEWEST, NO_ID, randomToken, sequenceOf } from "./channel_log.ts";
import type { ChannelEntry, ChannelSubscriber } from "./types.ts";

/**
 * Lets requests be served during a large broadcast. It also saves time on Deno, where 2,500 writes in
 * one turn of the event loop took five times the user CPU of the same writes in slices.
 */
const SUBSCRIBERS_PER_TURN = 100;
/** Lets sockets send during a burst, even if the store answers without a turn of the event loop. */
const BYTES_PER_TURN = 65_536;

/** One call of `subscribe()`. A subscriber that leaves and returns during a read has another. */
export interface Subscription {
  readonly subscriber: ChannelSubscriber;
  /** The id after which it goes on, until it is current. */
  lastId: string | undefined;
  /** The most messages that are replayed for it. */
  readonly maxMissed: number;
  /** The ordinal of the first message of this process that it gets. */
  readonly firstOrdinal: number;
  /** The ordinal of the last one. */
  lastOrdinal: number;
}

/** An entry as subscribers get it. */
interface Item {
  readonly id: string;
  /** The message; a gap has none. */
  readonly entry?: ChannelEntry;
  /** Its place among the messages of this process, if it is one of them. */
  readonly ordinal?: number | undefined;
}

/**
 * Reads one channel's log for all its subscribers in this process. An announcement only says that
 * there is something to read, so one that is lost or repeated cannot change what they get.
 */
export class Feed implements Job, LocalReaders {
  state: Job["state"] = "idle";
  place: Job["place"];
  readonly #store: Store;
  readonly #channel: string;
  /** The subscriptions that get what follows `#lastId`. */
  readonly #current = new Set<Subscription>();
  /** The others, which wait for a read. */
  readonly #joining = new Set<Subscription>();
  /** Lets replays at different times share the messages that clients still hold. */
  #replayed: Map<string, WeakRef<ChannelEntry>> | undefined;
  #isTried = false;
  /** Resolves when the first read has ended, if an outbox waits for that. */
  #starting: PromiseWithResolvers<void> | undefined;
  /** Resolves at the end of the next attempt, if an outbox waits for that. */
  #nextRound: PromiseWithResolvers<void> | undefined;
  #lastId = NO_ID;
  #isStale = false;
  #bytesInTurn = 0;

  constructor(store: Store, channel: string) {
    this.#store = store;
    this.#channel = channel;
  }

  get isEmpty(): boolean {
    return this.#current.size + this.#joining.size === 0;
  }

  get hasWork(): boolean {
    return this.#nextRound !== undefined || (this.#isStale && !this.isEmpty);
  }

  get starting(): Promise<void> | undefined {
    return this.#isTried ? undefined : (this.#starting ??= Promise.withResolvers()).promise;
  }

  /** Adds a subscriber. Without a `lastId`, it gets no message of this process before `nextOrdinal`. */
  add(
    subscriber: ChannelSubscriber,
    lastId: string | undefined,
    maxMissed: number,
    nextOrdinal: number,
  ): Subscription {
    const subscription = {
      subscriber,
      lastId: lastId === undefined || isId(lastId) ? lastId : NO_ID,
      maxMissed,
      firstOrdinal: lastId === undefined ? nextOrdinal : 0,
      lastOrdinal: Infinity,
    };
    const isCurrent = this.#admitAtOnce(subscription);
    if (!isCurrent) this.#joining.add(subscription);
    if (!isCurrent || this.#isStale) this.poll();
    return subscription;
  }

  delete(subscription: Subscription): void {
    this.#current.delete(subscription);
    this.#joining.delete(subscription);
    if (this.isEmpty) this.#store.reads.unpause(this);
  }

  /** Reads what is new, since the store has shown that it works. */
  wake(): void {
    this.#isStale = true;
    this.#store.reads.hurry(this);
  }

  /** Reads what is new. After a failure, it waits for its turn. */
  poll(): void {
    this.#isStale = true;
    this.#store.reads.schedule(this);
  }

  catchUp(): Promise<void> {
    const { promise } = this.#nextRound ??= Promise.withResolvers();
    this.wake();
    return promise;
  }

  /** Tells the subscribers that nothing more comes. */
  close(): void {
    const subscriptions = [...this.#current, ...this.#joining];
    this.#current.clear();
    this.#joining.clear();
    for (const { subscriber } of subscriptions) subscriber.onClose();
  }

  async attempt(): Promise<void> {
    const round = this.#nextRound;
    this.#nextRound = undefined;
    this.#isStale = false;
    // Their ids were given out before this read, so it reaches each that is still valid.
    const returning = [...this.#joining];
    try {
      while (!this.isEmpty && await this.#advance());
      await this.#replay(returning.filter((subscription) => this.#joining.has(subscription)));
    } catch (error) {
      this.#isStale = true;
      throw error;
    } finally {
      this.#endStart();
      round?.resolve();
    }
  }

  fail(): void {
    // They cannot begin where they joined, so they begin with a gap.
    for (const subscription of this.#joining) subscription.lastId ??= NO_ID;
    this.#endStart();
    this.#nextRound?.resolve();
    this.#nextRound = undefined;
  }

  #endStart(): void {
    this.#isTried = true;
    this.#starting?.resolve();
    this.#starting = undefined;
  }

  /** Delivers the page after `#lastId`, and returns whether there is more. */
  async #advance(): Promise<boolean> {
    const page = this.#lastId === NO_ID
      ? undefined
      : await this.#store.log.read(this.#channel, sequenceOf(this.#lastId));
    const isUnbroken = page?.entries[0]?.id === this.#lastId;
    const entries = isUnbroken ? page.entries : [{ id: await this.#newestId(), payload: Kind.Gap }];
    const items = this.#itemsOf(isUnbroken ? entries.slice(1) : entries, false);

    // Those who join during the delivery begin after these entries.
    const receivers = items.length === 0 ? [] : [...this.#current];
    this.#lastId = entries.at(-1)!.id;
    for (const subscription of this.#joining) this.#admitAtOnce(subscription);
    this.#endStart();
    await this.#deliver(receivers, items);
    return isUnbroken && page.hasMore;
  }

  /** An empty log is given an id, which lives only as long as somebody reads it. */
  async #newestId(): Promise<string> {
    const { entries: [newest] } = await this.#store.log.read(this.#channel, NEWEST);
    if (newest !== undefined) return newest.id;

    const token = randomToken();
    const { sequence } = await this.#store.log.append(this.#channel, {
      texts: [Kind.Start],
      token,
      keep: Number.MAX_SAFE_INTEGER,
      keepBytes: Number.MAX_SAFE_INTEGER,
      ttlMs: HOLD_MS,
      earlierId: NO_ID,
    });
    return `${sequence}-${token}`;
  }

  /** Makes a subscription current if it needs no replay, and returns whether it did. */
  #admitAtOnce(subscription: Subscription): boolean {
    const { subscriber, lastId } = subscription;
    if (this.#lastId === NO_ID || (lastId !== undefined && lastId !== this.#lastId)) return false;

    this.#joining.delete(subscription);
    this.#current.add(subscription);
    if (lastId === undefined) subscriber.onReady(this.#lastId);
    return true;
  }

  /** Brings subscriptions up to `#lastId`, with one pass over the log from the oldest of their ids. */
  async #replay(subscriptions: Subscription[]): Promise<void> {
    if (subscriptions.length === 0) return;

    this.#forgetReplayed();
    const endSequence = sequenceOf(this.#lastId);
    for (const subscription of subscriptions) {
      const missed = endSequence - sequenceOf(subscription.lastId!);
      if (missed > Math.max(1, subscription.maxMissed)) subscription.lastId = NO_ID;
    }

    let fromSequence = subscriptions
      .reduce((least, { lastId }) => Math.min(least, sequenceOf(lastId!) || least), endSequence);
    while (fromSequence < endSequence) {
      const page = await this.#store.log.read(this.#channel, fromSequence);
      const entries = page.entries.filter(({ id }) => sequenceOf(id) <= endSequence);
      await this.#replayPage(subscriptions, entries);
      if (!page.hasMore || entries.length < 2) break;
      fromSequence = sequenceOf(entries.at(-1)!.id);
    }

    // The others have an id that the log lacks, or it broke off during the pass.
    const lost = subscriptions
      .filter((subscription) => this.#joining.has(subscription))
      .filter((subscription) => !this.#admitAtOnce(subscription));
    for (const subscription of lost) {
      this.#joining.delete(subscription);
      this.#current.add(subscription);
    }
    await this.#deliver(lost, [{ id: this.#lastId }]);
  }

  /** Gives the rest of a page to each subscription whose last id is in it. */
  async #replayPage(subscriptions: Subscription[], entries: ChannelEntry[]): Promise<void> {
    const places = new Map(entries.map(({ id }, place) => [id, place]));
    const groups = new Map<number, Subscription[]>();
    for (const subscription of subscriptions) {
      const place = places.get(subscription.lastId!);
      if (place === undefined) continue;

      getOrInsert(groups, place, () => []).push(subscription);
      subscription.lastId = entries.at(-1)!.id;
    }

    for (const [place, group] of groups) {
      await this.#deliver(group, this.#itemsOf(entries.slice(place + 1), true));
    }
  }

  #forgetReplayed(): void {
    for (const [id, reference] of this.#replayed ?? []) {
      if (reference.deref() === undefined) this.#replayed!.delete(id);
    }
  }

  #itemsOf(stored: readonly ChannelEntry[], isReplay: boolean): Item[] {
    return stored.filter(({ payload }) => payload !== Kind.Start).map(({ id, payload }) => {
      // A kind from a later format counts as a gap.
      if (!payload.startsWith(Kind.Message)) return { id };

      const entry = { id, payload: payload.slice(1) };
      if (isReplay) return { id, entry: this.#shared(entry) };
      return { id, entry, ordinal: this.#store.ordinalOf(this.#channel, id) };
    });
  }

  #shared(entry: ChannelEntry): ChannelEntry {
    const known = (this.#replayed ??= new Map()).get(entry.id)?.deref();
    if (known === undefined) this.#replayed.set(entry.id, new WeakRef(entry));
    return known ?? entry;
  }

  async #deliver(subscriptions: Subscription[], items: Item[]): Promise<void> {
    if (subscriptions.length === 0) return;

    for (const [index, subscription] of subscriptions.entries()) {
      if (index > 0 && index % SUBSCRIBERS_PER_TURN === 0) await new Promise<void>(immediate);
      this.#deliverTo(subscription, items);
    }

    for (const { id, entry } of items) {
      this.#bytesInTurn += id.length + (entry?.payload.length ?? 0);
    }
    if (this.#bytesInTurn < BYTES_PER_TURN) return;

    this.#bytesInTurn = 0;
    await new Promise<void>(immediate);
  }

  #deliverTo(subscription: Subscription, items: Item[]): void {
    const { subscriber } = subscription;
    for (const { id, entry, ordinal } of items) {
      if (!this.#current.has(subscription) && !this.#joining.has(subscription)) return;
      if (ordinal !== undefined && ordinal < subscription.firstOrdinal) continue;
      if (ordinal !== undefined && ordinal > subscription.lastOrdinal) {
        return this.delete(subscription);
      }

      try {
        if (entry === undefined) subscriber.onGap(id);
        else subscriber.onEntry(entry);
      } catch (error) {
        // The others must still get the entry, and this one must learn that it did not.
        this.#store.onFailure(error);
        if (entry !== undefined) callSafely(() => subscriber.onGap(id));
      }
      if (ordinal === subscription.lastOrdinal) this.delete(subscription);
    }
  }
}
