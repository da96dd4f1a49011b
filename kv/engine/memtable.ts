/**
 * The memtable: versions of keys in one typed array, keys and values in an arena. A hash table leads to the newest version of
 * each key, and from there to older ones; a skip list has them all in order. Nobody asks for the order while a memtable is only
 * filled, so versions wait and are sorted together when somebody does (0.1 µs each, against 0.7 µs down the list).
 *
 * A node is nine numbers and its links: where the key starts in the arena, its length, where the value starts, its length (-1
 * for a deletion), the sequence number (low, high), the key's hash, the four bytes of the key behind what all keys have in
 * common, which decide most comparisons without a look into the arena, and the version of the same key before it.
 */
import { bloomHash } from "../tables/bloom.ts";
import { commonPrefix, compareRanges, copyRange, wordAt } from "../_bytes.ts";
import { Cursor } from "../reads/cursor.ts";

const MAX_HEIGHT = 12;
const WORD = 7;
const OLDER = 8;
const LINKS = 9;
/** So many versions are sorted at a time: their places fit beside a word into a double. */
const MAX_SORTED = 2 ** 21;
/** Fewer are put into the list one by one. */
const MIN_SORTED = 64;

/** How many links a node has: one in four has one more. It follows from the sequence number, so it isn't stored. */
function heightOf(sequence: number): number {
  let x = Math.imul(sequence, 0x9e3779b1);
  x ^= x >>> 15;
  x = Math.imul(x, 0x85ebca6b);
  x ^= x >>> 13;
  let height = 1;
  for (; (x & 3) === 0 && height < MAX_HEIGHT; x >>>= 2) height++;
  return height;
}

/** The parts of a memtable from which another thread can list its versions in order. */
export type MemtableCopy = Pick<
  Memtable,
  "arena" | "nodes" | "waiting" | "waitingCount" | "first" | "shared"
>;

/** A set of versions of keys that grows. */
export class Memtable {
  arena: Uint8Array<ArrayBuffer>;
  arenaUsed = 0;
  nodes: Int32Array<ArrayBuffer>;
  nodesUsed: number = LINKS + MAX_HEIGHT;
  slots: Int32Array<ArrayBuffer>;
  count = 0;
  path: Int32Array<ArrayBuffer> = new Int32Array(MAX_HEIGHT);
  /** Nodes that are not in the list yet. */
  waiting: Int32Array<ArrayBuffer>;
  waitingCount = 0;
  /** Some node of the list; its key starts with what all keys in it have in common, this many bytes. */
  first = 0;
  shared = 0;

  /** Takes the memory of one that is not read any more: growing anew costs copies and garbage. */
  constructor(old?: Memtable) {
    this.arena = old?.arena ?? new Uint8Array(65536);
    this.nodes = old?.nodes ?? new Int32Array(16384);
    this.nodes.fill(0, 0, LINKS + MAX_HEIGHT);
    this.slots = old?.slots.fill(0) ?? new Int32Array(1024);
    this.waiting = old?.waiting ?? new Int32Array(1024);
  }

  /** Bytes held. */
  get sizeBytes(): number {
    return this.arenaUsed + this.nodesUsed * 4 + this.count * 12;
  }

  copy(): MemtableCopy {
    const { waitingCount, first, shared } = this;
    const arena = this.arena.slice(0, this.arenaUsed);
    const nodes = this.nodes.slice(0, this.nodesUsed);
    const waiting = this.waiting.slice(0, waitingCount);
    return { arena, nodes, waiting, waitingCount, first, shared };
  }

  sequenceOf(node: number): number {
    const nodes = this.nodes;
    return (nodes[node + 4]! >>> 0) + nodes[node + 5]! * 0x1_0000_0000;
  }

  /** Orders the node's key against a key. */
  compare(node: number, key: Uint8Array, start: number, length: number): number {
    const nodes = this.nodes;
    return compareRanges(this.arena, nodes[node]!, nodes[node + 1]!, key, start, length);
  }

  /** The last node with a key before this one, or 0. */
  before(key: Uint8Array, start: number, length: number): number {
    this.order();
    const { nodes, arena, shared, first } = this;
    if (first === 0) return 0;
    const at = nodes[first]!;
    const common = commonPrefix(arena, at, shared, key, start, length);
    if (common < shared) {
      const behind = common < length && key[start + common]! > arena[at + common]!;
      return behind ? this.end() : 0;
    }
    return this.descend(key, start, length, wordAt(key, start + shared, start + length), undefined);
  }

  /** The first node of all, or 0. */
  start(): number {
    this.order();
    return this.nodes[LINKS]!;
  }

  /** The last node of all, or 0. */
  end(): number {
    this.order();
    const nodes = this.nodes;
    let node = 0;
    for (let level = MAX_HEIGHT - 1; level >= 0; level--) {
      for (let next; (next = nodes[node + LINKS + level]!) !== 0;) node = next;
    }
    return node;
  }

  /** As {@linkcode Memtable.before}, for a key with what all have in common; fills `path`. */
  descend(
    key: Uint8Array,
    start: number,
    length: number,
    word: number,
    path: Int32Array | undefined,
  ): number {
    const { nodes, arena } = this;
    let node = 0;
    let known = 0; // a node that is known not to be before the key: met one level higher
    for (let level = MAX_HEIGHT - 1; level >= 0; level--) {
      for (;;) {
        const next = nodes[node + LINKS + level]!;
        if (next === 0 || next === known) break;
        const own = nodes[next + WORD]!;
        if (
          own > word || own === word &&
            compareRanges(arena, nodes[next]!, nodes[next + 1]!, key, start, length) >= 0
        ) {
          known = next;
          break;
        }
        node = next;
      }
      if (path !== undefined) path[level] = node;
    }
    return node;
  }

  /** Puts the versions that wait into the list. */
  order(): void {
    if (this.waitingCount === 0) return;
    const { waiting, waitingCount } = this;
    this.waitingCount = 0;
    this.share(waiting, waitingCount);
    for (let at = 0; at < waitingCount; at += MAX_SORTED) {
      const some = waiting.subarray(at, Math.min(at + MAX_SORTED, waitingCount));
      if (some.length < MIN_SORTED) { for (const node of some) this.link(node); }
      else this.linkSorted(some);
    }
  }

  /** Finds what the keys of new nodes have in common with all others, which may change the words of these. */
  share(added: Int32Array, count: number): void {
    const { nodes, arena } = this;
    const before = this.first === 0 ? -1 : this.shared;
    if (this.first === 0) {
      this.first = added[0]!;
      this.shared = nodes[this.first + 1]!;
    }
    const at = nodes[this.first]!;
    let { shared } = this;
    for (let i = 0; i < count && shared > 0; i++) {
      const node = added[i]!;
      shared = commonPrefix(arena, at, shared, arena, nodes[node]!, nodes[node + 1]!);
    }
    this.shared = shared;
    const renew = (node: number) => {
      const start = nodes[node]!;
      nodes[node + WORD] = wordAt(arena, start + shared, start + nodes[node + 1]!);
    };
    for (let i = 0; i < count; i++) renew(added[i]!);
    if (shared === before) return;
    for (let node = nodes[LINKS]!; node !== 0; node = nodes[node + LINKS]!) renew(node);
  }

  /** Puts one node into the list; it is newer than the others of its key there. */
  link(node: number): void {
    const { nodes, arena, path } = this;
    this.descend(arena, nodes[node]!, nodes[node + 1]!, nodes[node + WORD]!, path);
    const height = heightOf(nodes[node + 4]!);
    for (let level = 0; level < height; level++) {
      const previous = path[level]!;
      nodes[node + LINKS + level] = nodes[previous + LINKS + level]!;
      nodes[previous + LINKS + level] = node;
    }
  }

  linkSorted(added: Int32Array): void {
    const { nodes, path } = this;
    const sorted = this.sort(added);
    if (nodes[LINKS] !== 0) {
      // From old to new within a key: each goes before those that are there.
      for (let i = sorted.length - 1; i >= 0; i--) this.link(sorted[i]!);
      return;
    }
    path.fill(0);
    for (let i = 0; i < sorted.length; i++) {
      const node = sorted[i]!;
      const height = heightOf(nodes[node + 4]!);
      for (let level = 0; level < height; level++) {
        nodes[path[level]! + LINKS + level] = node;
        nodes[node + LINKS + level] = 0;
        path[level] = node;
      }
    }
  }

  /** The nodes by key, of one key the newest first. */
  sort(added: Int32Array): Int32Array {
    const { nodes } = this;
    const count = added.length;
    // Numbers sort fast: the word, and the place to find the node again.
    const keys = new Float64Array(count);
    for (let i = 0; i < count; i++) {
      keys[i] = (nodes[added[i]! + WORD]! + 2 ** 31) * MAX_SORTED + i;
    }
    keys.sort();
    const sorted = new Int32Array(count);
    for (let i = 0; i < count; i++) sorted[i] = added[keys[i]! % MAX_SORTED]!;
    for (let start = 0; start < count;) {
      const word = nodes[sorted[start]! + WORD]!;
      let end = start + 1;
      while (end < count && nodes[sorted[end]! + WORD] === word) end++;
      if (end - start > 1) this.sortRun(sorted, start, end);
      start = end;
    }
    return sorted;
  }

  /** Sorts nodes with the same word by the rest of their keys. */
  sortRun(sorted: Int32Array, start: number, end: number): void {
    if (end - start > 24) {
      sorted.subarray(start, end).sort((a, b) => this.compareNodes(a, b));
      return;
    }
    for (let i = start + 1; i < end; i++) {
      const node = sorted[i]!;
      let at = i;
      for (; at > start && this.compareNodes(sorted[at - 1]!, node) > 0; at--) {
        sorted[at] = sorted[at - 1]!;
      }
      sorted[at] = node;
    }
  }

  compareNodes(a: number, b: number): number {
    const { nodes, arena } = this;
    const order = compareRanges(arena, nodes[a]!, nodes[a + 1]!, arena, nodes[b]!, nodes[b + 1]!);
    return order !== 0 ? order : this.sequenceOf(b) - this.sequenceOf(a);
  }

  reserve(bytes: number, links: number): void {
    if (this.arenaUsed + bytes > this.arena.length) {
      const grown = new Uint8Array(Math.max(this.arenaUsed + bytes, this.arena.length * 2));
      grown.set(this.arena.subarray(0, this.arenaUsed));
      this.arena = grown;
    }
    if (this.nodesUsed + links > this.nodes.length) {
      const grown = new Int32Array(this.nodes.length * 2);
      grown.set(this.nodes);
      this.nodes = grown;
    }
    if (this.waitingCount === this.waiting.length) {
      const grown = new Int32Array(this.waiting.length * 2);
      grown.set(this.waiting);
      this.waiting = grown;
    }
  }

  /** Adds a version, which must be newer than every other of its key. A length of -1 deletes. */
  add(
    key: Uint8Array,
    keyStart: number,
    keyLength: number,
    sequence: number,
    value: Uint8Array,
    valueStart: number,
    valueLength: number,
    hash: number = bloomHash(key, keyStart, keyLength),
  ): void {
    this.reserve(keyLength + (valueLength > 0 ? valueLength : 0), LINKS + MAX_HEIGHT);
    const { nodes, arena } = this;
    const node = this.nodesUsed;
    this.nodesUsed = node + LINKS + heightOf(sequence | 0);
    const at = this.arenaUsed;
    nodes[node] = at;
    nodes[node + 1] = keyLength;
    nodes[node + 2] = at + keyLength;
    nodes[node + 3] = valueLength;
    nodes[node + 4] = sequence | 0;
    nodes[node + 5] = Math.floor(sequence / 0x1_0000_0000);
    nodes[node + 6] = hash | 0;
    copyRange(key, keyStart, keyLength, arena, at);
    this.arenaUsed = at + keyLength;
    if (valueLength > 0) {
      copyRange(value, valueStart, valueLength, arena, this.arenaUsed);
      this.arenaUsed += valueLength;
    }
    this.waiting[this.waitingCount++] = node;
    this.index(node, hash);
  }

  /** Makes the hash table lead to this node, the newest of its key. */
  index(node: number, hash: number): void {
    if (++this.count * 2 > this.slots.length) this.growSlots();
    const { slots, nodes } = this;
    const mask = slots.length - 1;
    for (let at = hash & mask;; at = at + 1 & mask) {
      const other = slots[at]!;
      if (other === 0 || nodes[other + 6] === (hash | 0) && this.sameKey(other, node)) {
        nodes[node + OLDER] = other;
        slots[at] = node;
        return;
      }
    }
  }

  /**
   * Takes out the versions behind a sequence number. Their memory stays taken, so cursors that stand
   * on them go on.
   */
  undo(sequence: number): void {
    this.order();
    const { nodes } = this;
    for (let level = 0; level < MAX_HEIGHT; level++) {
      let last = 0;
      for (let node = nodes[LINKS + level]!; node !== 0; node = nodes[node + LINKS + level]!) {
        if (this.sequenceOf(node) > sequence) continue;
        nodes[last + LINKS + level] = node;
        last = node;
      }
      nodes[last + LINKS + level] = 0;
    }
    this.first = nodes[LINKS]!;
    this.slots.fill(0);
    this.count = 0;
    const left: number[] = [];
    for (let node = this.first; node !== 0; node = nodes[node + LINKS]!) left.push(node);
    // From old to new within a key, as they were added.
    for (const node of left.reverse()) this.index(node, nodes[node + 6]! >>> 0);
  }

  sameKey(a: number, b: number): boolean {
    const { nodes, arena } = this;
    return nodes[a + 1] === nodes[b + 1] &&
      compareRanges(arena, nodes[a]!, nodes[a + 1]!, arena, nodes[b]!, nodes[b + 1]!) === 0;
  }

  growSlots(): void {
    const old = this.slots;
    const slots = new Int32Array(old.length * 2);
    const mask = slots.length - 1;
    for (const node of old) {
      if (node === 0) continue;
      let at = this.nodes[node + 6]! & mask;
      while (slots[at] !== 0) at = at + 1 & mask;
      slots[at] = node;
    }
    this.slots = slots;
  }

  /** The newest version of a key up to a sequence number, or 0. */
  find(key: Uint8Array, hash: number, sequence: number): number {
    const { slots, nodes } = this;
    const mask = slots.length - 1;
    const length = key.length;
    for (let at = hash & mask;; at = at + 1 & mask) {
      let node = slots[at]!;
      if (node === 0) return 0;
      if (nodes[node + 6] !== (hash | 0) || this.compare(node, key, 0, length) !== 0) continue;
      while (node !== 0 && this.sequenceOf(node) > sequence) node = nodes[node + OLDER]!;
      return node;
    }
  }

  /** The first node at or behind (key, sequence). */
  seek(key: Uint8Array, start: number, length: number, sequence: number): number {
    const previous = this.before(key, start, length);
    const { nodes } = this;
    let node = nodes[previous + LINKS]!;
    while (
      node !== 0 && this.sequenceOf(node) > sequence &&
      this.compare(node, key, start, length) === 0
    ) node = nodes[node + LINKS]!;
    return node;
  }

  /**
   * A cursor over all versions, or with `bound` over the newest one of each key up to that sequence
   * number: a key that is written again and again has thousands of others, which need not be passed.
   */
  cursor(bound?: number): Cursor {
    return new MemtableCursor(this, bound);
  }
}

/** Versions of one key that are passed one by one before the next key is looked up. */
const SKIP = 8;

class MemtableCursor extends Cursor {
  table: Memtable;
  bound: number | undefined;
  node = 0;

  constructor(table: Memtable, bound: number | undefined) {
    super();
    this.table = table;
    this.bound = bound;
  }

  set(node: number): void {
    this.node = node;
    if (node === 0) {
      this.valid = false;
      return;
    }
    const { nodes, arena } = this.table;
    this.valid = true;
    this.key = arena;
    this.keyStart = nodes[node]!;
    this.keyLength = nodes[node + 1]!;
    this.value = arena;
    this.valueStart = nodes[node + 2]!;
    this.valueLength = nodes[node + 3]!;
    this.live = this.valueLength >= 0;
    this.sequence = (nodes[node + 4]! >>> 0) + nodes[node + 5]! * 0x1_0000_0000;
  }

  /** To this node, or the next one that is not too new. */
  forward(node: number): void {
    const { table, bound } = this;
    if (bound !== undefined) {
      while (node !== 0 && table.sequenceOf(node) > bound) node = table.nodes[node + LINKS]!;
    }
    this.set(node);
  }

  /** To the newest version in bounds of this node's key, or of the next key before that has one. */
  backward(node: number): void {
    const { table, bound } = this;
    const { nodes, arena } = table;
    while (bound !== undefined && node !== 0) {
      const newest = table.seek(arena, nodes[node]!, nodes[node + 1]!, bound);
      if (newest !== 0 && table.sameKey(newest, node)) {
        this.set(newest);
        return;
      }
      node = table.before(arena, nodes[node]!, nodes[node + 1]!);
    }
    this.set(node);
  }

  override first(): void {
    this.forward(this.table.start());
  }

  override last(): void {
    this.backward(this.table.end());
  }

  override seek(key: Uint8Array, start: number, length: number, sequence: number): void {
    this.forward(this.table.seek(key, start, length, sequence));
  }

  override seekBefore(key: Uint8Array, start: number, length: number): void {
    this.backward(this.table.before(key, start, length));
  }

  override next(): void {
    const { table, node } = this;
    const { nodes } = table;
    let next = nodes[node + LINKS]!;
    if (this.bound !== undefined) {
      for (let passed = 0; next !== 0 && table.sameKey(next, node); passed++) {
        if (passed === SKIP) {
          const start = nodes[node]!;
          const behind = new Uint8Array(nodes[node + 1]! + 1); // the key and a zero: right behind it
          behind.set(table.arena.subarray(start, start + nodes[node + 1]!));
          next = nodes[table.before(behind, 0, behind.length) + LINKS]!;
          break;
        }
        next = nodes[next + LINKS]!;
      }
    }
    this.forward(next);
  }

  override previous(): void {
    const { table, node: here } = this;
    const { nodes } = table;
    let node = table.before(table.arena, nodes[here]!, nodes[here + 1]!);
    if (this.bound === undefined) {
      // The list runs forward only: from the last node before this key to this node's left.
      for (let next; (next = nodes[node + LINKS]!) !== here;) node = next;
    }
    this.backward(node);
  }
}
