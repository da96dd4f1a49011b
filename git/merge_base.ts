/**
 * Best common ancestors of commits.
 *
 * @module
 */
import { BinaryHeap } from "@std/data-structures";
import { fromByteString, toByteString } from "./_bytes.ts";
import { corrupt, GitError } from "./errors.ts";
import type { CommitGraph } from "./objects/commit_graph.ts";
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

const TREE = fromByteString("tree ");
const PARENT = fromByteString("parent ");
const COMMITTER = fromByteString("committer ");

const TAB = 0x09;
const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const SPACE = 0x20;
const ZERO = 0x30;
const NINE = 0x39;
const LESS_THAN = 0x3c;
const GREATER_THAN = 0x3e;

function hasPrefixAt(data: Uint8Array, start: number, prefix: Uint8Array): boolean {
  for (let i = 0; i < prefix.length; i++) {
    if (data[start + i] !== prefix[i]) return false;
  }
  return true;
}

function isSpace(byte: number): boolean {
  return byte === SPACE || (byte >= TAB && byte <= CARRIAGE_RETURN);
}

/** Reads an object's ID that ends its line. */
function idAt(data: Uint8Array, start: number, hexSize: number): ObjectId | undefined {
  const end = start + hexSize;
  if (data[end] !== LINE_FEED && end !== data.length) return undefined;

  const text = toByteString(data, start, end);
  return isHex(text, hexSize) ? text : undefined;
}

/** The time in a signature line, which follows the last `>`, as `parseSignature()` finds it. */
function lineTime(data: Uint8Array, start: number, end: number): number {
  let emailEnd = end - 1;
  while (emailEnd >= start && data[emailEnd] !== GREATER_THAN) emailEnd--;
  const emailStart = data.indexOf(LESS_THAN, start);
  if (emailStart < 0 || emailStart > emailEnd) return 0;

  let at = emailEnd + 1;
  while (at < end && isSpace(data[at]!)) at++;

  let time = 0;
  for (; at < end && data[at]! >= ZERO && data[at]! <= NINE; at++) {
    time = time * 10 + data[at]! - ZERO;
  }
  return time;
}

/** Finds the committer among the headers from `start` on, and returns its time, or else 0. */
function committerTime(data: Uint8Array, start: number): number {
  let at = start;
  while (at < data.length && data[at] !== LINE_FEED) {
    const lineFeed = data.indexOf(LINE_FEED, at);
    const end = lineFeed < 0 ? data.length : lineFeed;
    if (hasPrefixAt(data, at, COMMITTER)) return lineTime(data, at + COMMITTER.length, end);
    at = end + 1;
  }
  return 0;
}

/**
 * Reads only what walks need of a commit. Throws as `parseCommit()` does; a committer line
 * that cannot be read counts as time 0.
 */
export function parseCommitLinks(data: Uint8Array, algorithm: HashAlgorithm): CommitLinks {
  const { hexSize } = algorithm;
  const tree = hasPrefixAt(data, 0, TREE) ? idAt(data, TREE.length, hexSize) : undefined;
  if (tree === undefined) throw corrupt("The commit does not begin with its tree");

  const parents: ObjectId[] = [];
  let at = TREE.length + hexSize + 1;
  while (hasPrefixAt(data, at, PARENT)) {
    const parent = idAt(data, at + PARENT.length, hexSize);
    if (parent === undefined) throw corrupt("The commit has a malformed parent line");
    parents.push(parent);
    at += PARENT.length + hexSize + 1;
  }

  return { tree, parents, time: committerTime(data, at) };
}

/** A store that may have a commit-graph. */
interface GraphedStore {
  commitGraph?(): CommitGraph | undefined;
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

function knownLinks(store: ObjectStore): Map<ObjectId, CommitLinks> {
  let known = cache.get(store);
  if (known === undefined) {
    known = new Map();
    cache.set(store, known);
  }
  return known;
}

/** Returns a store's commit-graph, unless its history is shallow: a graph does not know where that ends. */
export function trustedGraph(store: ObjectStore): CommitGraph | undefined {
  return shallowCommits(store).size > 0 ? undefined : (store as GraphedStore).commitGraph?.();
}

function readLinks(store: ObjectStore, id: ObjectId): CommitLinks {
  const listed = trustedGraph(store)?.find(id);
  if (listed !== undefined) {
    return { parents: listed.parents, tree: listed.tree, time: listed.time };
  }

  const links = parseCommitLinks(readTyped(store, id, "commit"), store.algorithm);
  return shallowCommits(store).has(id) ? { ...links, parents: [] } : links;
}

/** Parents, tree and committer time of a commit, remembered. */
export function commitLinks(store: ObjectStore, id: ObjectId): CommitLinks {
  const known = knownLinks(store);
  let links = known.get(id);
  if (links === undefined) {
    links = readLinks(store, id);
    known.set(id, links);
  }
  return links;
}

/** How many commits were made up so far. */
let virtualCommits = 0;

/** Makes up a commit that only walks over this store's history see, and names it. */
export function rememberLinks(store: ObjectStore, links: CommitLinks): ObjectId {
  virtualCommits++;
  const id: ObjectId = `virtual-${virtualCommits}`;
  knownLinks(store).set(id, links);
  return id;
}

/** A commit in a {@linkcode TimeQueue}. `order` counts the commits that were added before it. */
interface Waiting {
  readonly id: ObjectId;
  readonly time: number;
  readonly order: number;
}

/** A priority queue, largest time first, first in first out among equals. */
export class TimeQueue {
  readonly #heap = new BinaryHeap<Waiting>((a, b) => b.time - a.time || a.order - b.order);
  #added = 0;

  /** How many are waiting. */
  get size(): number {
    return this.#heap.length;
  }

  /** Adds a commit. */
  push(id: ObjectId, time: number): void {
    this.#heap.push({ id, time, order: this.#added });
    this.#added++;
  }

  /** Takes the newest. */
  pop(): ObjectId | undefined {
    return this.#heap.pop()?.id;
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
 * import { isAncestor, MemoryRepository, mergeBases } from "@groundwork/std/git/plumbing";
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
 *
 * @category History
 */
export function mergeBases(
  store: ObjectStore,
  one: ObjectId,
  others: readonly ObjectId[],
): ObjectId[] {
  return bestOfGroups(store, [[one], others]);
}

/** The best of the commits that every group reaches, newest first. */
function bestOfGroups(store: ObjectStore, groups: readonly (readonly ObjectId[])[]): ObjectId[] {
  const reach = reachOfGroups(store, groups);
  const allGroups = (1n << BigInt(groups.length)) - 1n;
  const common = reach.marked().filter((id) => reach.marksOf(id) === allGroups);

  // Most of them are parents of others, which takes no walk to see.
  const parents = new Set(common.flatMap((id) => commitLinks(store, id).parents));
  const best = independentOf(store, common.filter((id) => !parents.has(id)));
  return best.sort((a, b) => commitLinks(store, b).time - commitLinks(store, a).time);
}

/** Drops commits that others can reach. */
export function independentOf(store: ObjectStore, commits: readonly ObjectId[]): ObjectId[] {
  const distinct = [...new Set(commits)];
  const reach = reachOfGroups(store, distinct.map((id) => [id]));
  return distinct.filter((id, index) => reach.marksOf(id) === 1n << BigInt(index));
}

/**
 * Whether `ancestor` can be reached from `commit` (or is it).
 *
 * @see {@linkcode mergeBases} for an example.
 *
 * @category History
 */
export function isAncestor(store: ObjectStore, ancestor: ObjectId, commit: ObjectId): boolean {
  if (ancestor === commit) return true;
  return reachOfGroups(store, [[ancestor], [commit]]).marksOf(ancestor) === BOTH_GROUPS;
}

/** The best common ancestors of all of several commits (`merge-base --octopus`). */
export function octopusBases(store: ObjectStore, commits: readonly ObjectId[]): ObjectId[] {
  return bestOfGroups(store, commits.map((id) => [id]));
}

/** Whether moving a ref from one object to another loses no history. */
export function isFastForward(store: ObjectStore, from: ObjectId, to: ObjectId): boolean {
  const [before, after] = [from, to].map((id) =>
    store.has(id) ? peelTo(store, id, "commit") : undefined
  );
  return before !== undefined && after !== undefined && isAncestor(store, before, after);
}

/**
 * Ignores `refs/replace` until the result is disposed of: what is sent, checked or kept is the real
 * history.
 */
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
