/**
 * Best common ancestors of commits.
 *
 * @module
 */
import { readU32 } from "../_internal/bytes/big_endian.ts";
import { toByteString } from "./_bytes.ts";
import { corrupt, GitError } from "./errors.ts";
import type { FileObjectStore } from "./objects/file_object_store.ts";
import type { HashAlgorithm, ObjectId } from "./objects/hash_algorithm.ts";
import { type ObjectStore, peelTo, readTyped } from "./objects/object_store.ts";
import { isHex } from "./objects/objects.ts";

/** The fields of a commit that history walks need. */
export interface CommitLinks {
  /** Parents, in order. */
  readonly parents: readonly ObjectId[];
  /** The tree. */
  readonly tree: ObjectId;
  /** Committer time, seconds. */
  readonly time: number;
}

const TREE = 0x74726565, PARE = 0x70617265, COMM = 0x636f6d6d, ITTE = 0x69747465;

/** The time in a signature line, as `parseSignature()` finds it. */
function lineTime(data: Uint8Array, start: number, end: number): number {
  let at = end - 1;
  while (at >= start && data[at] !== 0x3e) at--;
  const open = data.indexOf(0x3c, start);
  if (at < start || open < 0 || open > at) return 0;
  at++;
  while (at < end && (data[at] === 32 || (data[at]! >= 9 && data[at]! <= 13))) at++;
  let time = 0;
  for (; at < end && data[at]! >= 48 && data[at]! <= 57; at++) time = time * 10 + data[at]! - 48;
  return time;
}

/**
 * Reads only what walks need of a commit. Throws as `parseCommit()` does; a committer line
 * that cannot be read counts as time 0.
 */
export function parseCommitLinks(data: Uint8Array, algorithm: HashAlgorithm): CommitLinks {
  const hex = algorithm.hexSize;
  const id = (from: number): ObjectId | undefined => {
    if (data[from + hex] !== 10 && from + hex !== data.length) return undefined;
    const text = toByteString(data, from, from + hex);
    return isHex(text, hex) ? text : undefined;
  };
  const word = (from: number): number => from + 4 <= data.length ? readU32(data, from) : 0;
  const tree = word(0) === TREE && data[4] === 32 ? id(5) : undefined;
  if (tree === undefined) throw corrupt("The commit does not begin with its tree");
  const parents: ObjectId[] = [];
  let at = 6 + hex;
  while (
    word(at) === PARE && data[at + 4] === 0x6e && data[at + 5] === 0x74 && data[at + 6] === 32
  ) {
    const parent = id(at + 7);
    if (parent === undefined) throw corrupt("The commit has a malformed parent line");
    parents.push(parent);
    at += 8 + hex;
  }
  // Further headers, up to the committer's; its time stands behind the last `>`.
  while (at < data.length && data[at] !== 10) {
    let end = data.indexOf(10, at);
    if (end < 0) end = data.length;
    if (
      word(at) === COMM && word(at + 4) === ITTE && data[at + 8] === 0x72 && data[at + 9] === 32
    ) {
      return { tree, parents, time: lineTime(data, at + 10, end) };
    }
    at = end + 1;
  }
  return { tree, parents, time: 0 };
}

/** A store that may have a commit-graph. */
interface GraphedStore {
  commitGraph?(): { find(id: ObjectId): CommitLinks | undefined } | undefined;
}

const cache = new WeakMap<ObjectStore, Map<ObjectId, CommitLinks>>();
const ends = new WeakMap<ObjectStore, ReadonlySet<ObjectId>>();

/** Says at which commits the history of a shallow repository ends. */
export function setShallow(store: ObjectStore, commits: ReadonlySet<ObjectId>): void {
  if (commits.size > 0 || ends.has(store)) cache.delete(store);
  ends.set(store, commits);
}

/** The commits at which the history of a shallow repository ends. */
export function shallowCommits(store: ObjectStore): ReadonlySet<ObjectId> {
  return ends.get(store) ?? NONE;
}

const NONE: ReadonlySet<ObjectId> = new Set();

/** Parents, tree and committer time of a commit, remembered. */
export function commitLinks(store: ObjectStore, id: ObjectId): CommitLinks {
  let map = cache.get(store);
  if (map === undefined) cache.set(store, map = new Map());
  let links = map.get(id);
  if (links === undefined) {
    const shallow = ends.get(store);
    const known = shallow !== undefined && shallow.size > 0
      ? undefined
      : (store as GraphedStore).commitGraph?.()?.find(id);
    if (known !== undefined) links = { parents: known.parents, tree: known.tree, time: known.time };
    else {
      links = parseCommitLinks(readTyped(store, id, "commit"), store.algorithm);
      if (shallow?.has(id)) links = { parents: [], tree: links.tree, time: links.time };
    }
    map.set(id, links);
  }
  return links;
}

/** How many commits were made up so far. */
let virtualCommits = 0;

/** Makes up a commit that only walks over this store's history see, and names it. */
export function rememberLinks(store: ObjectStore, links: CommitLinks): ObjectId {
  let map = cache.get(store);
  if (map === undefined) cache.set(store, map = new Map());
  const id: ObjectId = `virtual-${++virtualCommits}`;
  map.set(id, links);
  return id;
}

/** A priority queue, largest time first, first in first out among equals. */
export class TimeQueue {
  #heap: { id: ObjectId; time: number; order: number }[] = [];
  #order = 0;

  /** How many are waiting. */
  get size(): number {
    return this.#heap.length;
  }

  #before(a: number, b: number): boolean {
    const x = this.#heap[a]!, y = this.#heap[b]!;
    return x.time !== y.time ? x.time > y.time : x.order < y.order;
  }

  /** Adds a commit. */
  push(id: ObjectId, time: number): void {
    const heap = this.#heap;
    heap.push({ id, time, order: this.#order++ });
    let at = heap.length - 1;
    while (at > 0) {
      const up = (at - 1) >> 1;
      if (!this.#before(at, up)) break;
      [heap[at], heap[up]] = [heap[up]!, heap[at]!];
      at = up;
    }
  }

  /** Takes the newest. */
  pop(): ObjectId | undefined {
    const heap = this.#heap;
    if (heap.length === 0) return undefined;
    const top = heap[0]!;
    const last = heap.pop()!;
    if (heap.length > 0) {
      heap[0] = last;
      let at = 0;
      for (;;) {
        const left = 2 * at + 1;
        if (left >= heap.length) break;
        const right = left + 1;
        const child = right < heap.length && this.#before(right, left) ? right : left;
        if (!this.#before(child, at)) break;
        [heap[at], heap[child]] = [heap[child]!, heap[at]!];
        at = child;
      }
    }
    return top.id;
  }
}

/** The options of an {@linkcode AncestryWalk}. */
interface AncestryOptions {
  /** Whether a commit that is to get these marks may be missing. By default none may. */
  skipsMissing?: (marks: bigint) => boolean;
}

/**
 * Hands marks, which are bits, from commits down to their ancestors. Newer commits go first, but a
 * commit that gets a mark late is visited again, so wrong clocks only cost time.
 */
export class AncestryWalk {
  readonly #store: ObjectStore;
  readonly #goal: bigint;
  readonly #options: AncestryOptions;
  readonly #nodes = new Map<ObjectId, { marks: bigint; isWaiting: boolean }>();
  readonly #queue = new TimeQueue();
  /** The number of waiting commits that lack a mark of the goal. */
  #unsettled = 0;

  /** `goal` has the marks that make a commit, and so its ancestors, of no further interest. */
  constructor(store: ObjectStore, goal: bigint, options: AncestryOptions = {}) {
    this.#store = store;
    this.#goal = goal;
    this.#options = options;
  }

  /** Whether each commit that waits for a visit has all marks of the goal. */
  get isSettled(): boolean {
    return this.#unsettled === 0;
  }

  /** Returns the commits that have any mark, in the order in which they got their first. */
  marked(): ObjectId[] {
    return [...this.#nodes.keys()];
  }

  /** Returns the marks that a commit has got so far. */
  marksOf(id: ObjectId): bigint {
    return this.#nodes.get(id)?.marks ?? 0n;
  }

  /** Adds marks to a commit. */
  mark(id: ObjectId, marks: bigint): void {
    const node = this.#nodes.get(id) ?? { marks: 0n, isWaiting: false };
    if ((node.marks | marks) === node.marks) return;

    if (!node.isWaiting) {
      const time = this.#timeOf(id, marks);
      if (time === undefined) return;
      this.#nodes.set(id, node);
      this.#queue.push(id, time);
    } else if (this.#fallsShort(node.marks)) {
      this.#unsettled--;
    }
    node.marks |= marks;
    node.isWaiting = true;
    if (this.#fallsShort(node.marks)) this.#unsettled++;
  }

  /** Hands the marks of the newest waiting commit to its parents, and returns that commit. */
  step(): ObjectId | undefined {
    const id = this.#queue.pop();
    if (id === undefined) return undefined;

    const node = this.#nodes.get(id)!;
    node.isWaiting = false;
    if (this.#fallsShort(node.marks)) this.#unsettled--;
    for (const parent of commitLinks(this.#store, id).parents) this.mark(parent, node.marks);
    return id;
  }

  #fallsShort(marks: bigint): boolean {
    return (marks & this.#goal) !== this.#goal;
  }

  #timeOf(id: ObjectId, marks: bigint): number | undefined {
    try {
      return commitLinks(this.#store, id).time;
    } catch (error) {
      const isMissing = error instanceof GitError && error.code === "not_found";
      if (isMissing && this.#options.skipsMissing?.(marks)) return undefined;
      throw error;
    }
  }
}

/**
 * Finds out which groups reach which commits; group `n` has the mark `1 << n`. The answer is exact
 * for every commit but those strictly below a common ancestor of all groups.
 */
function reachOfGroups(store: ObjectStore, groups: readonly (readonly ObjectId[])[]): AncestryWalk {
  const walk = new AncestryWalk(store, (1n << BigInt(groups.length)) - 1n);
  for (const [index, group] of groups.entries()) {
    for (const id of group) walk.mark(id, 1n << BigInt(index));
  }

  while (!walk.isSettled) walk.step();
  return walk;
}

const BOTH_GROUPS = 0b11n;

/**
 * The best common ancestors of `one` and any of `others`, newest first.
 *
 * @example
 * ```ts
 * import { isAncestor, MemoryRepository, mergeBases } from "@groundwork/std/git";
 * import { assertEquals } from "@std/assert";
 *
 * const repository = MemoryRepository.init();
 * const save = (message: string) =>
 *   repository.commit({ author: "Ada <ada@example.com> 0 +0000", message });
 * const base = save("Base\n");
 * repository.switchTo("side");
 * const theirs = save("Theirs\n");
 * repository.switchTo("master");
 * const ours = save("Ours\n");
 *
 * assertEquals(mergeBases(repository.objects, ours, [theirs]), [base]);
 * assertEquals(isAncestor(repository.objects, base, ours), true);
 * ```
 */
export function mergeBases(
  store: ObjectStore,
  one: ObjectId,
  others: readonly ObjectId[],
): ObjectId[] {
  const reach = reachOfGroups(store, [[one], others]);
  const common = reach.marked().filter((id) => reach.marksOf(id) === BOTH_GROUPS);

  // Most of them are parents of others, which takes no walk to see.
  const parents = new Set(common.flatMap((id) => commitLinks(store, id).parents));
  const best = removeRedundant(store, common.filter((id) => !parents.has(id)));
  return best.sort((a, b) => commitLinks(store, b).time - commitLinks(store, a).time);
}

/** Drops commits that others can reach. */
export function removeRedundant(store: ObjectStore, commits: readonly ObjectId[]): ObjectId[] {
  const distinct = [...new Set(commits)];
  const reach = reachOfGroups(store, distinct.map((id) => [id]));
  return distinct.filter((id, index) => reach.marksOf(id) === 1n << BigInt(index));
}

/**
 * Whether `ancestor` can be reached from `commit` (or is it).
 *
 * @see {@linkcode mergeBases} for an example.
 */
export function isAncestor(store: ObjectStore, ancestor: ObjectId, commit: ObjectId): boolean {
  if (ancestor === commit) return true;
  return reachOfGroups(store, [[ancestor], [commit]]).marksOf(ancestor) === BOTH_GROUPS;
}

/** The best common ancestors of all of several commits (`merge-base --octopus`). */
export function octopusBases(store: ObjectStore, commits: readonly ObjectId[]): ObjectId[] {
  let bases: ObjectId[] = [commits[0]!];
  for (const other of commits.slice(1)) {
    const next: ObjectId[] = [];
    for (const base of bases) next.push(...mergeBases(store, base, [other]));
    bases = removeRedundant(store, next);
  }
  return bases;
}

/** Whether moving a ref from one object to another loses no history. */
export function isFastForward(store: ObjectStore, from: ObjectId, to: ObjectId): boolean {
  const [before, after] = [from, to].map((id) =>
    store.has(id) ? peelTo(store, id, "commit") : undefined
  );
  return before !== undefined && after !== undefined && isAncestor(store, before, after);
}

/** Ignores `refs/replace` until the result is disposed of: what is sent, checked or kept is the real history. */
export function realHistory(
  store: ObjectStore & Partial<Pick<FileObjectStore, "suspendReplacements">>,
): Disposable | undefined {
  const suspension = store.suspendReplacements?.();
  if (suspension === undefined) return undefined;
  cache.delete(store);
  return {
    [Symbol.dispose]() {
      suspension[Symbol.dispose]();
      cache.delete(store);
    },
  };
}
