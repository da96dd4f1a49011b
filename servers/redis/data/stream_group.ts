/** The consumer groups of a stream, with the entries that they have delivered and that are not acknowledged. */
import { INT64_MAX } from "./numbers.ts";
import { SortedMap } from "./sorted_map.ts";

/** The count of deliveries that marks an entry as failed for good. As a double, it stays the same when 1 is added. */
export const MAX_DELIVERIES: number = Number(INT64_MAX);

/** An entry that was delivered and not acknowledged. */
export interface Pending {
  /** The consumer that owns it, or the group's {@linkcode Group.nobody}. */
  consumer: Consumer;
  /** When it was delivered last, epoch milliseconds; 0 if it was given back. */
  time: number;
  /** How often it was delivered. */
  count: number;
  /** Orders the deliveries of one millisecond. It is 0 for all that come from a snapshot. */
  turn: number;
}

/** A consumer of a group. */
export interface Consumer {
  /** Its name. */
  name: string;
  /** When it last tried to read. */
  seen: number;
  /** When it last got something, or -1. */
  active: number;
  /** What it holds. */
  pending: SortedMap<Pending>;
}

/** Returns a consumer that holds nothing. */
export function newConsumer(name: string, seen: number, active = -1): Consumer {
  return { name, seen, active, pending: new SortedMap<Pending>() };
}

/** Returns the count of an entry's deliveries as Redis has it, in 64 bits. */
export function deliveriesOf({ count }: Pending): number | bigint {
  return count >= MAX_DELIVERIES ? INT64_MAX : count;
}

const ID_BITS = 128n;
const TIME_SHIFT = ID_BITS + 64n;

function deliveryKey(id: bigint, { time, turn }: Pending): bigint {
  return BigInt(Math.floor(time)) << TIME_SHIFT | BigInt(turn) << ID_BITS | id;
}

/** A consumer group. */
export class Group {
  /** Entries that are not acknowledged. */
  readonly pending: SortedMap<Pending> = new SortedMap<Pending>();
  /** Consumers by name. */
  readonly consumers: Map<string, Consumer> = new Map<string, Consumer>();
  /** Stands as the owner of the entries that were given back. */
  readonly nobody: Consumer = newConsumer("", 0);
  /** Those entries, in the order in which they were given back. */
  readonly released: Set<bigint> = new Set<bigint>();
  /** The IDs of the entries that consumers hold, by time, turn and ID. Only CLAIM needs it. */
  #byDelivery: SortedMap<bigint> | undefined;
  #lastTurn = 0;

  /**
   * @param lastId Last id delivered.
   * @param read Entries read so far, or -1 when unknown.
   */
  constructor(public lastId: bigint, public read: number) {}

  /** Gives an entry to a consumer, whoever has had it. */
  assign(id: bigint, consumer: Consumer, time: number, count: number): Pending {
    const pending = { consumer, time, count, turn: ++this.#lastTurn };
    this.put(id, pending);
    return pending;
  }

  /** Like {@linkcode assign}, for a delivery that has its turn already. */
  put(id: bigint, pending: Pending): void {
    const old = this.pending.get(id);
    if (old?.consumer === pending.consumer) this.#byDelivery?.delete(deliveryKey(id, old));
    else if (old !== undefined) this.#disown(id, old);
    this.pending.set(id, pending);
    pending.consumer.pending.set(id, pending);
    this.#byDelivery?.set(deliveryKey(id, pending), id);
  }

  /** Takes an entry off the pending list; false when it is not on it. */
  acknowledge(id: bigint): boolean {
    const pending = this.pending.get(id);
    if (pending === undefined) return false;
    this.#disown(id, pending);
    return this.pending.delete(id);
  }

  /** Leaves an entry pending without an owner, to be claimed before all others. */
  release(id: bigint, count: number): void {
    this.acknowledge(id);
    this.pending.set(id, { consumer: this.nobody, time: 0, count, turn: 0 });
    this.released.add(id);
  }

  /** The time since which an entry that a consumer holds may have been idle, or Infinity. */
  get oldestDelivery(): number {
    const first = this.#deliveries().first();
    return first === undefined ? Infinity : Number(first >> TIME_SHIFT);
  }

  /** Returns up to `limit` entries that may be claimed: those given back, then those idle since `cutoff`, longest first. */
  claimable(cutoff: number, limit: number, exists: (id: bigint) => boolean): bigint[] {
    const ids: bigint[] = [];
    for (const id of this.released) {
      if (exists(id) && ids.push(id) === limit) return ids;
    }

    const deliveries = this.#deliveries();
    const gone: bigint[] = [];
    for (const [key, id] of deliveries) {
      if (ids.length === limit || Number(key >> TIME_SHIFT) > cutoff) break;
      if (exists(id)) ids.push(id);
      else gone.push(key);
    }
    // A deleted entry stays pending, but can never be claimed.
    for (const key of gone) deliveries.delete(key);
    return ids;
  }

  /** Changes the times of its deliveries and consumers, for a clock that is set back. */
  moveTimes(move: (timeMs: number) => number): void {
    for (const [, entry] of this.pending) {
      if (entry.time > 0) entry.time = move(entry.time);
    }
    for (const consumer of this.consumers.values()) {
      consumer.seen = move(consumer.seen);
      if (consumer.active > 0) consumer.active = move(consumer.active);
    }
    this.#byDelivery = undefined;
  }

  /** Returns an independent copy. */
  clone(): Group {
    const copy = new Group(this.lastId, this.read);
    copy.#lastTurn = this.#lastTurn;
    for (const { name, seen, active, pending } of this.consumers.values()) {
      const consumer = newConsumer(name, seen, active);
      copy.consumers.set(name, consumer);
      for (const [id, entry] of pending) copy.put(id, { ...entry, consumer });
    }
    for (const id of this.released) copy.release(id, this.pending.get(id)!.count);
    return copy;
  }

  #disown(id: bigint, pending: Pending): void {
    if (pending.consumer === this.nobody) return void this.released.delete(id);
    pending.consumer.pending.delete(id);
    this.#byDelivery?.delete(deliveryKey(id, pending));
  }

  #deliveries(): SortedMap<bigint> {
    if (this.#byDelivery !== undefined) return this.#byDelivery;
    const deliveries = this.#byDelivery = new SortedMap<bigint>();
    for (const [id, pending] of this.pending) {
      if (pending.consumer !== this.nobody) deliveries.set(deliveryKey(id, pending), id);
    }
    return deliveries;
  }
}
