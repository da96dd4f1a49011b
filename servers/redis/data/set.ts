/** The value of a set. */
import * as compact from "./compact.ts";
import { Dict, EMPTY_TABLE_BYTES } from "./dict.ts";

/** The size up to which a set keeps the order of insertion, as Redis' listpacks do by default. */
const ORDERED_MEMBERS = 128;

/** A set: compact while it is small, and a table from then on. */
export class SetValue {
  #data: string | Dict<undefined> = compact.EMPTY;
  /** The bytes that the keyspace has counted for this value. */
  accounted = 0;
  /** The encoding that Redis would use: OBJECT ENCODING. */
  encoding: "intset" | "listpack" | "hashtable" = "intset";

  /** @param expectedSize The number of members that are about to be added. */
  constructor(expectedSize = 0) {
    if (expectedSize > compact.MAX_ENTRIES) this.#expand();
  }

  /** Tag. */
  get type(): "set" {
    return "set";
  }

  /** Estimated bytes. */
  get bytes(): number {
    const data = this.#data;
    return typeof data === "string" ? compact.bytesOf(data) : EMPTY_TABLE_BYTES + data.bytes;
  }

  /** The number of members. */
  get size(): number {
    const data = this.#data;
    return typeof data === "string" ? compact.countOf(data) : data.size;
  }

  /** The table, unless the set is compact. */
  get table(): Dict<undefined> | undefined {
    return typeof this.#data === "string" ? undefined : this.#data;
  }

  /** Returns the members, in an array that is valid until the next change. */
  members(): readonly string[] {
    const data = this.#data;
    if (typeof data !== "string") return data.keys;
    return compact.offsetsOf(data, 1).map((at) => compact.copyAt(data, at));
  }

  /** Tells whether a member is present. */
  has(member: string): boolean {
    const data = this.#data;
    return typeof data === "string" ? compact.find(data, member, 1) >= 0 : data.has(member);
  }

  /** Adds a member; true when it is new. */
  add(member: string): boolean {
    const data = this.#data;
    if (typeof data !== "string") return data.set(member, undefined);
    if (compact.find(data, member, 1) >= 0) return false;
    if (!compact.hasRoom(data, member)) return this.#expand().set(member, undefined);
    this.#data = compact.splice(data, data.length, data.length, compact.encode(member), 1);
    return true;
  }

  /** Removes a member; false when it is absent. */
  delete(member: string): boolean {
    const data = this.#data;
    if (typeof data !== "string") return data.delete(member);
    const at = compact.find(data, member, 1);
    if (at >= 0) this.#data = compact.splice(data, at, compact.skip(data, at), "", -1);
    return at >= 0;
  }

  /** Returns a random member of a set that is not empty. */
  random(): string {
    const data = this.#data;
    if (typeof data !== "string") return data.keys[data.randomAt()]!;
    let at = compact.FIRST;
    for (let left = Math.floor(Math.random() * this.size); left > 0; left--) {
      at = compact.skip(data, at);
    }
    return compact.copyAt(data, at);
  }

  /** Removes a random member from a set that is not empty, and returns it. */
  pop(): string {
    const data = this.#data;
    if (typeof data === "string") {
      const member = this.random();
      this.delete(member);
      return member;
    }
    const at = data.randomAt();
    const member = data.keys[at]!;
    data.deleteAt(at);
    return member;
  }

  /** Returns an independent copy. */
  clone(): SetValue {
    const copy = new SetValue();
    const data = this.#data;
    copy.#data = typeof data === "string" ? data : data.clone();
    copy.encoding = this.encoding;
    return copy;
  }

  #expand(): Dict<undefined> {
    const table = new Dict<undefined>(false, ORDERED_MEMBERS);
    for (const member of this.members()) table.add(member, undefined);
    return this.#data = table;
  }
}
