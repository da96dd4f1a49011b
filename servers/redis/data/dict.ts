/**
 * Hash table over dense arrays.
 *
 * Entries sit in two parallel arrays without holes; an open-addressed table of (hash, position) pairs gives
 * the position of a key. Removing moves the last entry into the hole, so entries only ever move to lower
 * positions. A scan that walks from the highest position to 0 therefore meets everything that was
 * present throughout, even while the table grows or shrinks, and a random entry costs one index.
 *
 * Measured on 100,000 keys of 16 bytes, a look-up takes about half the time that a `Map` takes, since it touches
 * one string instead of those of a whole chain, and the table takes 11 to 21 bytes a key. A `Map` would also stop
 * at 16,777,216 entries. Large tables have 64 segments that grow on their own, so that none
 * of them holds the server up.
 */

/** Tables up to this size are searched linearly and keep their order when an entry is removed. */
const LINEAR_SIZE = 8;
/** Estimated bytes an entry costs beside the characters of its strings. */
const ENTRY_OVERHEAD = 56;
/** Estimated bytes of a table with few entries, beside those that `bytes` counts: V8 gives an array 17 slots. */
export const EMPTY_TABLE_BYTES = 384;
/** Entries from which on a table is split into segments. */
const SPLIT_SIZE = 24_000;
const SEGMENTS = 64;
/** Pairs in the first table. */
const FIRST_PAIRS = 16;

// Unknown to those who choose keys, so that they cannot choose keys that collide.
const [SEED, MULTIPLIER] = ((): [number, number] => {
  const random = crypto.getRandomValues(new Int32Array(2));
  return [random[0]!, random[1]! | 1];
})();

function mix(hash: number, byte: number): number {
  hash = Math.imul(hash ^ byte, MULTIPLIER);
  return hash ^ (hash >>> 15);
}

function finish(hash: number): number {
  hash = Math.imul(hash ^ (hash >>> 13), 0x5bd1e995);
  return hash ^ (hash >>> 15);
}

function hashOf(key: string): number {
  const { length } = key;
  let hash = SEED ^ length;
  for (let i = 0; i < length; i++) hash = mix(hash, key.charCodeAt(i));
  return finish(hash);
}

/** Returns the hash of the key in [from, to), for {@linkcode Dict.prefetch}. */
export function hashOfBytes(bytes: Uint8Array, from: number, to: number): number {
  let hash = SEED ^ (to - from);
  for (let i = from; i < to; i++) hash = mix(hash, bytes[i]!);
  return finish(hash);
}

/** Takes what a prefetch has loaded, so that the compiler keeps the loads. */
const SINK = new Int32Array(1);

/** Reads both ends of a short string. A long one may be a tree of pieces, which reading would copy. */
function lastCode(text: string): number {
  const { length } = text;
  return length > 0 && length <= 128 ? text.charCodeAt(length - 1) : length;
}

/** Hash table from byte strings to values, with random access and guaranteed scans. */
export class Dict<V> {
  /** Keys by position. */
  readonly keys: string[] = [];
  /** Values by position. */
  readonly values: V[] = [];
  /** Estimated bytes that the entries take. */
  bytes = 64;
  /** A word an entry (access clock), where kept. */
  meta: Uint32Array | null = null;
  /** Pairs of hash and position + 1 (0: free), one table or {@linkcode SEGMENTS}. */
  #tables: Int32Array[] | null = null;
  /** Entries in each table. */
  #counts: number[] = [];

  /**
   * @param keepMeta Whether each entry has a word in `meta`.
   * @param orderedSize Up to this size, removing an entry keeps the order of the others, in linear time.
   */
  constructor(keepMeta = false, readonly orderedSize = 0) {
    if (keepMeta) this.meta = new Uint32Array(16);
  }

  /** Number of entries. */
  get size(): number {
    return this.keys.length;
  }

  /** Position of a key, or -1. */
  find(key: string): number {
    const tables = this.#tables;
    const { keys } = this;
    if (tables === null) return keys.indexOf(key);
    const hash = hashOf(key);
    const table = tables[tables.length === 1 ? 0 : hash >>> 26]!;
    const mask = table.length - 1;
    for (let slot = (hash << 1) & mask;; slot = (slot + 2) & mask) {
      const at = table[slot + 1]!;
      if (at === 0) return -1;
      if (table[slot] === hash && keys[at - 1] === key) return at - 1;
    }
  }

  /**
   * Reads what look-ups of some keys will read. Each loop takes one step for all keys, and is short enough for the
   * processor to have the loads of many rounds under way.
   *
   * @param hashes The hashes of the keys, which are replaced by their likely positions, or -1.
   */
  prefetch(hashes: Int32Array, count: number): void {
    const tables = this.#tables;
    if (tables === null) return;
    const { keys, values, meta } = this;
    const segments = tables.length - 1;
    let sum = 0;
    for (let i = 0; i < count; i++) {
      const table = tables[hashes[i]! >>> 26 & segments]!;
      sum ^= table[(hashes[i]! << 1) & (table.length - 1)]!;
    }
    for (let i = 0; i < count; i++) {
      const hash = hashes[i]!;
      const table = tables[hash >>> 26 & segments]!;
      const mask = table.length - 1;
      let slot = (hash << 1) & mask;
      while (table[slot + 1] !== 0 && table[slot] !== hash) slot = (slot + 2) & mask;
      hashes[i] = table[slot + 1]! - 1;
    }
    for (let i = 0; i < count; i++) {
      const at = hashes[i]!;
      if (at < 0) continue;
      if (keys[at] === undefined || values[at] === undefined) sum++;
      if (meta !== null) sum ^= meta[at]!;
    }
    for (let i = 0; i < count; i++) {
      const at = hashes[i]!;
      if (at < 0) continue;
      const value = values[at];
      sum ^= lastCode(keys[at]!);
      if (typeof value === "string") sum ^= lastCode(value);
    }
    SINK[0] = sum;
  }

  /** The slot of an entry whose position is known. */
  #slotOf(table: Int32Array, hash: number, at: number): number {
    const mask = table.length - 1;
    let slot = (hash << 1) & mask;
    while (table[slot + 1] !== at + 1) slot = (slot + 2) & mask;
    return slot;
  }

  static #insert(table: Int32Array, hash: number, mark: number): void {
    const mask = table.length - 1;
    let slot = (hash << 1) & mask;
    while (table[slot + 1] !== 0) slot = (slot + 2) & mask;
    table[slot] = hash;
    table[slot + 1] = mark;
  }

  #put(key: string, at: number): void {
    const tables = this.#tables!;
    const hash = hashOf(key);
    const segment = tables.length === 1 ? 0 : hash >>> 26;
    const table = tables[segment]!;
    Dict.#insert(table, hash, at + 1);
    // Three quarters full at most.
    if (++this.#counts[segment]! * 8 > table.length * 3) this.#grow(segment);
  }

  #grow(segment: number): void {
    const tables = this.#tables!;
    const old = tables[segment]!;
    if (tables.length === 1 && this.#counts[0]! >= SPLIT_SIZE) {
      this.#split(old);
      return;
    }
    this.#resize(segment, old.length * 2);
  }

  #resize(segment: number, length: number): void {
    const tables = this.#tables!;
    const old = tables[segment]!;
    const table = new Int32Array(length);
    for (let slot = 0; slot < old.length; slot += 2) {
      if (old[slot + 1] !== 0) Dict.#insert(table, old[slot]!, old[slot + 1]!);
    }
    tables[segment] = table;
  }

  #split(old: Int32Array): void {
    const size = old.length / SEGMENTS * 4;
    const tables = Array.from({ length: SEGMENTS }, () => new Int32Array(size));
    const counts = new Array<number>(SEGMENTS).fill(0);
    for (let slot = 0; slot < old.length; slot += 2) {
      if (old[slot + 1] === 0) continue;
      const hash = old[slot]!;
      Dict.#insert(tables[hash >>> 26]!, hash, old[slot + 1]!);
      counts[hash >>> 26]!++;
    }
    this.#tables = tables;
    this.#counts = counts;
  }

  /** Frees the slot of an entry, and moves those after it that can be closer to their place. */
  #drop(key: string, at: number): void {
    const tables = this.#tables!;
    const hash = hashOf(key);
    const segment = tables.length === 1 ? 0 : hash >>> 26;
    const table = tables[segment]!;
    const mask = table.length - 1;
    let hole = this.#slotOf(table, hash, at);
    for (let slot = (hole + 2) & mask; table[slot + 1] !== 0; slot = (slot + 2) & mask) {
      const home = (table[slot]! << 1) & mask;
      // It may move when its home is not between the hole and itself.
      if (((slot - home) & mask) < ((slot - hole) & mask)) continue;
      table[hole] = table[slot]!;
      table[hole + 1] = table[slot + 1]!;
      hole = slot;
    }
    table[hole + 1] = 0;
    // A table that is nearly empty gives half of itself back.
    if (--this.#counts[segment]! * 32 < table.length && table.length > FIRST_PAIRS * 2) {
      this.#resize(segment, table.length >> 1);
    }
  }

  /** Says that an entry has moved. */
  #relocate(key: string, from: number, to: number): void {
    const tables = this.#tables!;
    const hash = hashOf(key);
    const table = tables[tables.length === 1 ? 0 : hash >>> 26]!;
    table[this.#slotOf(table, hash, from) + 1] = to + 1;
  }

  /** Frees the slot of an entry, and says that all after it move down by one. */
  #closeGap(key: string, at: number): void {
    this.#drop(key, at);
    for (const table of this.#tables!) {
      for (let slot = 1; slot < table.length; slot += 2) if (table[slot]! > at) table[slot]!--;
    }
  }

  #index(): void {
    const { keys } = this;
    this.#tables = [new Int32Array(FIRST_PAIRS * 2)];
    this.#counts = [0];
    for (let i = 0; i < keys.length; i++) this.#put(keys[i]!, i);
  }

  /** Whether a key is present. */
  has(key: string): boolean {
    return this.find(key) >= 0;
  }

  /** The value of a key, or undefined. */
  get(key: string): V | undefined {
    const at = this.find(key);
    return at < 0 ? undefined : this.values[at];
  }

  /** Sets a key; true when it is new. */
  set(key: string, value: V): boolean {
    const at = this.find(key);
    if (at >= 0) {
      const old = this.values[at];
      if (typeof value === "string") this.bytes += value.length;
      if (typeof old === "string") this.bytes -= old.length;
      this.values[at] = value;
      return false;
    }
    this.add(key, value);
    return true;
  }

  /** Adds a key that is known to be absent; returns its position. */
  add(key: string, value: V): number {
    const keys = this.keys;
    const at = keys.length;
    keys.push(key);
    this.values.push(value);
    this.bytes += ENTRY_OVERHEAD + key.length + (typeof value === "string" ? value.length : 0);
    if (this.meta !== null) {
      if (at >= this.meta.length) {
        const grown = new Uint32Array(this.meta.length * 2);
        grown.set(this.meta);
        this.meta = grown;
      }
      this.meta[at] = 0;
    }
    if (this.#tables !== null) this.#put(key, at);
    else if (at >= LINEAR_SIZE) this.#index();
    return at;
  }

  /** Removes a key; true when it was present. */
  delete(key: string): boolean {
    const at = this.find(key);
    if (at < 0) return false;
    this.deleteAt(at);
    return true;
  }

  /** Removes the entry at a position. */
  deleteAt(at: number): void {
    const { keys, values, meta } = this;
    const key = keys[at]!;
    const value = values[at];
    this.bytes -= ENTRY_OVERHEAD + key.length + (typeof value === "string" ? value.length : 0);
    if (this.#tables === null || keys.length <= this.orderedSize) {
      if (this.#tables !== null) this.#closeGap(key, at);
      if (meta !== null) meta.copyWithin(at, at + 1, keys.length);
      keys.splice(at, 1);
      values.splice(at, 1);
      return;
    }
    this.#drop(key, at);
    const lastKey = keys.pop()!;
    const lastValue = values.pop()!;
    const last = keys.length;
    if (at !== last) {
      keys[at] = lastKey;
      values[at] = lastValue;
      if (meta !== null) meta[at] = meta[last]!;
      this.#relocate(lastKey, last, at);
    }
    if (last === 0) this.#tables = null;
    if (meta !== null && last * 8 < meta.length && meta.length > 64) {
      this.meta = meta.slice(0, meta.length >> 1);
    }
  }

  /** Returns a table with the same entries, and without `meta`. */
  clone(): Dict<V> {
    const copy = new Dict<V>(false, this.orderedSize);
    this.keys.forEach((key, at) => copy.add(key, this.values[at]!));
    return copy;
  }

  /** Position of a random entry, or -1. */
  randomAt(): number {
    const size = this.keys.length;
    return size === 0 ? -1 : Math.floor(Math.random() * size);
  }

  /**
   * One step of a scan. Cursor 0 starts; the next cursor is 0 at the end.
   *
   * @param visit Called with each position.
   */
  scan(cursor: number, count: number, visit: (at: number) => void): number {
    const size = this.keys.length;
    let at = cursor === 0 || cursor > size ? size : cursor;
    let left = count;
    while (at > 0 && left > 0) {
      at--;
      left--;
      visit(at);
    }
    return at;
  }
}
