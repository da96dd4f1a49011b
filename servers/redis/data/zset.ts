/** The value of a sorted set. */
import * as compact from "./compact.ts";
import { CompactOrder, placeOf, scoreAt, scoreItem } from "./compact_order.ts";
import { Dict, EMPTY_TABLE_BYTES } from "./dict.ts";
import { type Order, OrderTree } from "./order_tree.ts";

/** Estimated bytes of a member in the tree. */
const TREE_ENTRY_BYTES = 20;

/** A sorted set that has outgrown the compact encoding. */
interface Indexed {
  readonly scores: Dict<number>;
  readonly tree: OrderTree;
}

/** A sorted set: compact while it is small, and a table with a tree from then on. */
export class ZSetValue {
  #data: string | Indexed = compact.EMPTY;
  /** The bytes that the keyspace has counted for this value. */
  accounted = 0;
  /** Whether it has ever been large for Redis: OBJECT ENCODING. */
  big = false;

  /** @param expectedSize The number of members that are about to be added. */
  constructor(expectedSize = 0) {
    if (expectedSize > compact.MAX_ENTRIES) this.#expand();
  }

  /** Tag. */
  get type(): "zset" {
    return "zset";
  }

  /** Estimated bytes. */
  get bytes(): number {
    const data = this.#data;
    if (typeof data === "string") return compact.bytesOf(data);
    return 2 * EMPTY_TABLE_BYTES + data.scores.bytes + data.scores.size * TREE_ENTRY_BYTES;
  }

  /** The number of members. */
  get size(): number {
    const data = this.#data;
    return typeof data === "string" ? compact.countOf(data) : data.scores.size;
  }

  /** The table of scores, unless the set is compact. */
  get table(): Dict<number> | undefined {
    return typeof this.#data === "string" ? undefined : this.#data.scores;
  }

  /** The members in order; valid until the next change. */
  get order(): Order {
    const data = this.#data;
    return typeof data === "string" ? new CompactOrder(data) : data.tree;
  }

  /** Returns the members and their scores in any order; valid until the next change. */
  entries(): compact.Entries<number> {
    const data = this.#data;
    if (typeof data !== "string") return data.scores;
    const offsets = compact.offsetsOf(data, 2);
    return {
      keys: offsets.map((at) => compact.copyAt(data, at)),
      values: offsets.map((at) => scoreAt(data, at)),
    };
  }

  /** Returns the place of a member, which is valid until the next change, or -1. */
  find(member: string): number {
    const data = this.#data;
    return typeof data === "string" ? compact.find(data, member, 2) : data.scores.find(member);
  }

  /** Returns the score at a place. */
  scoreAt(at: number): number {
    const data = this.#data;
    return typeof data === "string" ? scoreAt(data, at) : data.scores.values[at]!;
  }

  /** Returns the score of a member. */
  score(member: string): number | undefined {
    const at = this.find(member);
    return at < 0 ? undefined : this.scoreAt(at);
  }

  /** Adds a member or moves it; true when it is new. */
  set(member: string, score: number): boolean {
    return this.setAt(this.find(member), member, score);
  }

  /** The same, for a member whose place is known already. */
  setAt(at: number, member: string, score: number): boolean {
    if (at >= 0 && this.scoreAt(at) === score) return false;
    const data = this.#data;
    if (typeof data === "string") {
      if (at >= 0) this.#deleteCompact(data, at);
      this.#addCompact(member, score);
    } else if (at < 0) add(data, member, score);
    else {
      data.tree.remove(data.scores.values[at]!, member);
      data.tree.insert(score, member);
      data.scores.values[at] = score;
    }
    return at < 0;
  }

  /** Removes a member; false when it is absent. */
  delete(member: string): boolean {
    const at = this.find(member);
    if (at < 0) return false;
    const data = this.#data;
    if (typeof data === "string") this.#deleteCompact(data, at);
    else {
      data.tree.remove(data.scores.values[at]!, member);
      data.scores.deleteAt(at);
    }
    return true;
  }

  /** Returns an independent copy. */
  clone(): ZSetValue {
    const copy = new ZSetValue();
    copy.#data = typeof this.#data === "string" ? this.#data : indexed(this.entries());
    copy.big = this.big;
    return copy;
  }

  #addCompact(member: string, score: number): void {
    const text = this.#data as string;
    const item = scoreItem(score);
    if (!compact.hasRoom(text, member, item)) return add(this.#expand(), member, score);
    const at = placeOf(text, score, member);
    this.#data = compact.splice(text, at, at, compact.encode(member) + compact.encode(item), 1);
  }

  #deleteCompact(text: string, at: number): void {
    this.#data = compact.splice(text, at, compact.skip(text, compact.skip(text, at)), "", -1);
  }

  #expand(): Indexed {
    return this.#data = indexed(this.entries());
  }
}

function indexed({ keys, values }: compact.Entries<number>): Indexed {
  const data = { scores: new Dict<number>(), tree: new OrderTree() };
  keys.forEach((member, i) => add(data, member, values[i]!));
  return data;
}

function add({ scores, tree }: Indexed, member: string, score: number): void {
  scores.add(member, score);
  tree.insert(score, member);
}
