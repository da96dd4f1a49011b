/** The value of a hash. */
import * as compact from "./compact.ts";
import { Dict, EMPTY_TABLE_BYTES } from "./dict.ts";
import { ExpiryQueue } from "./expiry_queue.ts";

/** The size up to which a hash keeps the order of insertion, as Redis' listpacks do by default. */
const ORDERED_FIELDS = 512;

/** A hash: compact while it is small, and a table from then on. */
export class HashValue {
  #data: string | Dict<string> = compact.EMPTY;
  /** The bytes that the keyspace has counted for this value. */
  accounted = 0;
  /** Whether Redis would have made a table of it, which it never undoes. */
  big = false;
  /** When fields expire, from the first that gets a TTL on. Setting a field keeps its TTL. */
  expiries: ExpiryQueue | undefined;

  /** @param expectedSize The number of fields that are about to be set. */
  constructor(expectedSize = 0) {
    if (expectedSize > compact.MAX_ENTRIES) this.#expand();
  }

  /** Tag. */
  get type(): "hash" {
    return "hash";
  }

  /** Estimated bytes. */
  get bytes(): number {
    const data = this.#data;
    const own = typeof data === "string" ? compact.bytesOf(data) : EMPTY_TABLE_BYTES + data.bytes;
    return this.expiries === undefined ? own : own + this.expiries.bytes;
  }

  /** The number of fields. */
  get size(): number {
    const data = this.#data;
    return typeof data === "string" ? compact.countOf(data) : data.size;
  }

  /** The table, unless the hash is compact. */
  get table(): Dict<string> | undefined {
    return typeof this.#data === "string" ? undefined : this.#data;
  }

  /** Returns the fields and their values, which are valid until the next change. */
  entries(): compact.Entries<string> {
    const data = this.#data;
    if (typeof data !== "string") return data;
    const keys: string[] = [];
    const values: string[] = [];
    for (let at = compact.FIRST; at < data.length; at = compact.skip(data, at)) {
      keys.push(compact.itemAt(data, at));
      at = compact.skip(data, at);
      values.push(compact.itemAt(data, at));
    }
    return { keys, values };
  }

  /** Tells whether a field is present. */
  has(field: string): boolean {
    const data = this.#data;
    return typeof data === "string" ? compact.find(data, field, 2) >= 0 : data.has(field);
  }

  /** Returns the value of a field. Anything that stores it has to `detach()` it. */
  get(field: string): string | undefined {
    const data = this.#data;
    if (typeof data !== "string") return data.get(field);
    const at = compact.find(data, field, 2);
    return at < 0 ? undefined : compact.itemAt(data, compact.skip(data, at));
  }

  /** Sets a field; true when it is new. */
  set(field: string, value: string): boolean {
    const data = this.#data;
    if (typeof data !== "string") return data.set(field, value);
    const at = compact.find(data, field, 2);
    if (at < 0) {
      if (!compact.hasRoom(data, field, value)) return this.#expand().set(field, value);
      const entry = compact.encode(field) + compact.encode(value);
      this.#data = compact.splice(data, data.length, data.length, entry, 1);
      return true;
    }
    const from = compact.skip(data, at);
    if (compact.isItem(data, from, value)) return false;
    const to = compact.skip(data, from);
    if (!compact.fits(data.length - (to - from), value)) return this.#expand().set(field, value);
    this.#data = compact.splice(data, from, to, compact.encode(value), 0);
    return false;
  }

  /** Sets when a field that is present expires, in epoch milliseconds. */
  expire(field: string, at: number): void {
    (this.expiries ??= new ExpiryQueue()).set(field, at);
  }

  /** Removes a field; false when it is absent. */
  delete(field: string): boolean {
    this.expiries?.delete(field);
    const data = this.#data;
    if (typeof data !== "string") return data.delete(field);
    const at = compact.find(data, field, 2);
    if (at < 0) return false;
    this.#data = compact.splice(data, at, compact.skip(data, compact.skip(data, at)), "", -1);
    return true;
  }

  /** Returns an independent copy. */
  clone(): HashValue {
    const copy = new HashValue();
    const data = this.#data;
    copy.#data = typeof data === "string" ? data : data.clone();
    copy.big = this.big;
    copy.expiries = this.expiries?.clone();
    return copy;
  }

  #expand(): Dict<string> {
    const text = this.#data as string;
    const table = new Dict<string>(false, ORDERED_FIELDS);
    for (const at of compact.offsetsOf(text, 2)) {
      table.add(compact.copyAt(text, at), compact.copyAt(text, compact.skip(text, at)));
    }
    return this.#data = table;
  }
}
