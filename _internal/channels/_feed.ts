import { callSafely } from "../call_safely.ts";
import { immediate } from "../time.ts";
import { pause, type Store } from "./_store.ts";
import { isId, Kind, NO_ID, randomToken } from "./channel_log.ts";
import type { ChannelEntry, ChannelSubscriber } from "./types.ts";

/** How many replays are read at once. Each may be a whole history. */
const MAX_REPLAYS = 32;
/**
 * Lets requests be served during a large broadcast. It also saves time on Deno, where 2,500 writes in
 * one turn of the event loop took five times the user CPU of the same writes in slices.
 */
const SUBSCRIBERS_PER_TURN = 100;

/** One call of `subscribe()`. A subscriber that leaves and returns during a read has another. */
export interface Subscription {
  readonly subscriber: ChannelSubscriber;
  /** The id after which it began. */
  readonly lastId: string | undefined;
}

/**
 * Reads one channel's log for all its subscribers in this process. An announcement only says that
 * there is something to read, so one that is lost or repeated cannot change what they get.
 */
export class Feed {
  readonly #store: Store;
  readonly #channel: string;
  /** The subscriptions that have everything up to `#lastId`. */
  readonly #current = new Set<Subscription>();
  /** The others, which wait for a read. */
  readonly #joining = new Set<Subscription>();
  readonly #tried = Promise.withResolvers<void>();
  #lastId = NO_ID;
  #isStale = false;
  #reading: Promise<void> | undefined;

  constructor(store: Store, channel: string) {
    this.#store = store;
    this.#channel = channel;
  }

  get isEmpty(): boolean {
    return this.#current.size + this.#joining.size === 0;
  }

  /** Resolves when the first read has ended. Later messages reach the first subscribers. */
  get tried(): Promise<void> {
    return this.#tried.promise;
  }

  add(subscriber: ChannelSubscriber, lastId: string | undefined): Subscription {
    const isValid = lastId === undefined || isId(lastId);
    const subscription = { subscriber, lastId: isValid ? lastId : NO_ID };
    if (!this.#admitAtOnce(subscription)) {
      this.#joining.add(subscription);
      this.wake();
    }
    return subscription;
  }

  delete(subscription: Subscription): void {
    this.#current.delete(subscription);
    this.#joining.delete(subscription);
  }

  /** Reads what is new. */
  wake(): void {
    this.#isStale = true;
    this.#reading ??= this.#readWhileStale();
  }

  /** Tells the subscribers that nothing more comes. */
  close(): void {
    const subscriptions = [...this.#current, ...this.#joining];
    this.#current.clear();
    this.#joining.clear();
    for (const { subscriber } of subscriptions) subscriber.onClose();
  }

  async #readWhileStale(): Promise<void> {
    // Lets the caller store this promise, and others join the same read.
    await undefined;
    let failures = 0;
    while ((this.#isStale || this.#joining.size > 0) && !this.isEmpty) {
      this.#isStale = false;
      try {
        await this.#advance();
        await this.#admit();
        this.#store.onSuccess();
        failures = 0;
      } catch (error) {
        this.#isStale = true;
        this.#tried.resolve();
        if (this.isEmpty) break;

        this.#store.onFailure(error);
        await pause(this.#store, failures++);
      }
    }
    this.#tried.resolve();
    this.#reading = undefined;
  }

  async #advance(): Promise<void> {
    const { log } = this.#store;
    let entries = await log.read(this.#channel, this.#lastId);
    if (entries.length === 0) {
      const token = randomToken();
      const start = { texts: [Kind.Start], token, keep: Number.MAX_SAFE_INTEGER, earlierId: NO_ID };
      const { sequence } = await log.append(this.#channel, start);
      entries = [{ id: `${sequence}-${token}`, payload: Kind.Start }];
      this.#isStale = true;
    }

    const [first, ...news] = entries;
    if (first!.id !== this.#lastId) news.unshift({ id: first!.id, payload: Kind.Gap });
    this.#lastId = entries.at(-1)!.id;
    this.#tried.resolve();
    // Those who join meanwhile begin after these entries.
    await this.#deliver([...this.#current], news);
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

  /** Brings joining subscriptions up to `#lastId`, with one read for all that have the same id. */
  async #admit(): Promise<void> {
    const groups = new Map<string, Subscription[]>();
    for (const subscription of this.#joining) {
      if (this.#admitAtOnce(subscription)) continue;

      const lastId = subscription.lastId!;
      if (groups.has(lastId)) groups.get(lastId)!.push(subscription);
      else if (groups.size < MAX_REPLAYS) groups.set(lastId, [subscription]);
    }

    const replays = await Promise.all(Array.from(groups.keys(), (id) => this.#missedAfter(id)));
    for (const [index, group] of [...groups.values()].entries()) {
      const missed = replays[index];
      if (missed === undefined) continue;

      const staying = group.filter((subscription) => this.#joining.delete(subscription));
      for (const subscription of staying) this.#current.add(subscription);
      await this.#deliver(staying, missed);
    }
  }

  /** Returns `undefined` for an id that is ahead of `#lastId`, as another process may have given it. */
  async #missedAfter(id: string): Promise<ChannelEntry[] | undefined> {
    const entries = id === NO_ID ? [] : await this.#store.log.read(this.#channel, id);
    if (entries[0]?.id !== id) return [{ id: this.#lastId, payload: Kind.Gap }];

    const end = entries.findIndex((entry) => entry.id === this.#lastId);
    return end < 0 ? undefined : entries.slice(1, end + 1);
  }

  async #deliver(subscriptions: Subscription[], stored: ChannelEntry[]): Promise<void> {
    // An id alone stands for a gap, as does a kind from a later version.
    const entries = stored.filter(({ payload }) => payload !== Kind.Start).map(({ id, payload }) =>
      payload.startsWith(Kind.Message) ? { id, payload: payload.slice(1) } : id
    );
    if (entries.length === 0) return;

    for (let index = 0; index < subscriptions.length; index++) {
      if (index > 0 && index % SUBSCRIBERS_PER_TURN === 0) await new Promise<void>(immediate);

      const subscription = subscriptions[index]!;
      const { subscriber } = subscription;
      for (const entry of entries) {
        if (!this.#current.has(subscription)) break;
        try {
          if (typeof entry === "string") subscriber.onGap(entry);
          else subscriber.onEntry(entry);
        } catch (error) {
          // The others must still get the entry, and this one must learn that it did not.
          this.#store.onFailure(error);
          if (typeof entry !== "string") callSafely(() => subscriber.onGap(entry.id));
        }
      }
    }
  }
}
