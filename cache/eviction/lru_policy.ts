import type { EvictionPolicy } from "../eviction_policy.ts";
import { Links, SlotList } from "./slot_list.ts";

/** Slots in the order of their last use. */
export class LruPolicy<K> implements EvictionPolicy<K> {
  readonly #links = new Links();
  readonly list: SlotList = new SlotList(this.#links);

  resize(capacity: number): void {
    this.#links.resize(capacity);
  }

  insert(slot: number): void {
    this.list.pushHead(slot);
  }

  hit(slot: number): void {
    this.list.moveToHead(slot);
  }

  remove(slot: number): void {
    this.list.remove(slot);
  }

  victim(): number {
    return this.list.tail;
  }

  slots(): Iterable<number> {
    return this.list.slots();
  }
}
