/**
 * Walks over history and over the objects that commits reach.
 *
 * @module
 */
import type { ByteString } from "./_bytes.ts";
import { TreeWalk } from "./history/tree_walk.ts";
import { PathLimit } from "./history/history_simplification.ts";
import { PathFilter } from "./history/path_filter.ts";
import { runSteps, type Steps } from "./history/steps.ts";
import { AncestryWalk, commitLinks, TimeQueue } from "./merge_base.ts";
import type { ObjectId, ObjectType } from "./objects/hash_algorithm.ts";
import { type ObjectStore, readTag } from "./objects/object_store.ts";
import { Pathspec } from "./pathspec.ts";

/**
 * The commits to walk, and their order.
 *
 * @category History
 */
export interface RevListOptions {
  /** The commits to start from. */
  include: readonly ObjectId[];
  /** Leave out these and everything they reach. @default {none} */
  exclude?: readonly ObjectId[];
  /** Whether `exclude` holds the merge bases of `include`, as for `A...B`. @default {false} */
  symmetric?: boolean;
  /** The order of the commits. Default by time. */
  order?: "time" | "topo" | "date" | "author-date";
  /** Oldest first. @default {false} */
  reverse?: boolean;
  /**
   * Only these commits, their ancestors and their descendants. It implies `fullHistory`.
   *
   * @default {none}
   */
  ancestryPath?: readonly ObjectId[] | undefined;
  /** Only the first parent of merges. @default {false} */
  firstParent?: boolean;
  /** Only commits that change these paths, with history simplified. @default {all paths} */
  pathspec?: Pathspec | undefined;
  /** Do not simplify merges away. @default {false} */
  fullHistory?: boolean;
  /**
   * With `fullHistory`: keep merges that change nothing, as they hold the history together.
   *
   * @default {false}
   */
  keepMerges?: boolean;
  /** The earliest commit time, in epoch seconds. @default {no bound} */
  since?: number | undefined;
  /** The latest commit time, in epoch seconds. @default {no bound} */
  until?: number | undefined;
  /** The minimum number of parents. @default {0} */
  minParents?: number | undefined;
  /** The maximum number of parents. @default {Infinity} */
  maxParents?: number | undefined;
  /** Do not walk: only the given commits. @default {false} */
  noWalk?: boolean;
  /** Time of authorship, for `author-date`. @default {the commit time} */
  authorTime?: (id: ObjectId) => number;
  /** Stops the walk. @default {none} */
  signal?: AbortSignal;
}

/**
 * A commit of a walk with the parents that remain after simplification.
 *
 * @category History
 */
export interface WalkedCommit {
  /** The object's id. */
  readonly id: ObjectId;
  /** Parents that remain after simplification. */
  readonly parents: readonly ObjectId[];
}

const INCLUDED = 1n;
const EXCLUDED = 2n;
/** The number of excluded commits that are read beyond need, in case their dates are wrong. */
const SKEW_ALLOWANCE = 100;

/** The commits between `exclude` and `include`. */
interface Range {
  readonly commits: ReadonlySet<ObjectId>;
  /**
   * Whether a parent was known to be excluded when the walk came to its child. As in Git, a
   * path limit may follow any other parent.
   */
  isExcluded(parent: ObjectId, child: ObjectId): boolean;
}

/**
 * Returns the commits that `include` reaches and `exclude` does not. Only a walk of all history
 * could prove that; this relies on parents being, by and large, no newer than their children.
 */
export function commitsInRange(store: ObjectStore, options: RevListOptions): Range {
  return runSteps(rangeSteps(store, options));
}

function* rangeSteps(store: ObjectStore, options: RevListOptions): Steps<Range> {
  const walk = new AncestryWalk(store, EXCLUDED, { skipsMissing: (marks) => marks >= EXCLUDED });
  for (const id of options.exclude ?? []) walk.mark(id, EXCLUDED);
  for (const id of options.include) walk.mark(id, INCLUDED);

  // The parents of an excluded commit are known to be excluded before its turn comes.
  const known = new Set<ObjectId>();
  const excludedParents = new Map<ObjectId, ObjectId[]>();
  const learnFrom = (excluded: readonly ObjectId[]): void => {
    if (options.pathspec === undefined) return;
    const pending = [...excluded];
    for (let id; (id = pending.pop()) !== undefined;) {
      known.add(id);
      if (walk.marksOf(id) === 0n) continue;
      pending.push(...commitLinks(store, id).parents.filter((parent) => !known.has(parent)));
    }
  };
  learnFrom(options.exclude ?? []);

  const found: ObjectId[] = [];
  let oldestTime = Infinity;
  let allowance = SKEW_ALLOWANCE;
  while (!walk.isSettled || (found.length > 0 && allowance > 0)) {
    options.signal?.throwIfAborted();
    const id = walk.step();
    if (id === undefined) break;

    const { time, parents } = commitLinks(store, id);
    if (walk.marksOf(id) === INCLUDED) {
      found.push(id);
      oldestTime = Math.min(oldestTime, time);
      if (known.size > 0) excludedParents.set(id, parents.filter((parent) => known.has(parent)));
    } else {
      learnFrom(parents);
      if (walk.isSettled && time < oldestTime) allowance--;
    }
    yield;
  }

  const commits = new Set(found.filter((id) => walk.marksOf(id) === INCLUDED));
  // The search for merge bases has shown all excluded parents in advance.
  const isExcluded = (parent: ObjectId, child: ObjectId): boolean =>
    options.symmetric
      ? !commits.has(parent)
      : excludedParents.get(child)?.includes(parent) ?? false;
  return { commits, isExcluded };
}

/** Returns the commits of a walk that `ancestryPath` drops. No filter and no path plays a part. */
function* commitsOffPath(
  store: ObjectStore,
  has: Subgraph["has"],
  named: readonly ObjectId[],
  options: RevListOptions,
): Steps<Set<ObjectId>> {
  const graph = { has, parentsOf: (id: ObjectId) => commitLinks(store, id).parents };
  const byTime = yield* collect(newestFirst(store, graph, options));
  const commits = yield* childrenFirst(byTime, graph, () => 0);

  const starts = new Set(named);
  const descendants = new Set(named);
  for (const id of commits.toReversed()) {
    if (graph.parentsOf(id).some((parent) => descendants.has(parent))) descendants.add(id);
    yield;
  }
  const include = commits.filter((id) => starts.has(id));
  const ancestors = new Set(yield* collect(newestFirst(store, graph, { ...options, include })));
  return new Set(commits.filter((id) => !descendants.has(id) && !ancestors.has(id)));
}

/** Takes one item in each step. An `undefined` is a step without an item. */
function* collect<Item>(items: Iterable<Item | undefined>): Steps<Item[]> {
  const all: Item[] = [];
  for (const item of items) {
    if (item !== undefined) all.push(item);
    yield;
  }
  return all;
}

/** Tests a commit against the options that only hide commits, and do not change the walk. */
export function passesFilters(
  store: ObjectStore,
  { id, parents }: WalkedCommit,
  { until = Infinity, minParents = 0, maxParents = Infinity }: Partial<RevListOptions>,
): boolean {
  return parents.length >= minParents && parents.length <= maxParents &&
    (until === Infinity || commitLinks(store, id).time <= until);
}

/** The commits that a walk may visit, and the edges between them. */
interface Subgraph {
  has(id: ObjectId): boolean;
  parentsOf(id: ObjectId): readonly ObjectId[];
  /** Returns a commit, or the end of a line of hidden commits that begins with it. */
  shortcut?: ((id: ObjectId) => ObjectId) | undefined;
}

/** Yields what `include` reaches: at each step, the newest commit that has been discovered. */
function* newestFirst(
  store: ObjectStore,
  graph: Subgraph,
  { include, firstParent, signal }: RevListOptions,
): Generator<ObjectId> {
  const queue = new TimeQueue();
  const discovered = new Set<ObjectId>();
  const discover = (id: ObjectId): void => {
    if (discovered.has(id) || !graph.has(id)) return;
    discovered.add(id);
    queue.push(id, commitLinks(store, id).time);
  };

  include.forEach(discover);
  for (let id = queue.pop(); id !== undefined; id = queue.pop()) {
    signal?.throwIfAborted();
    const parents = graph.parentsOf(id);
    // While another line of history waits, the times of hidden commits decide the order.
    if (graph.shortcut !== undefined && parents.length === 1 && queue.size === 0) {
      discover(graph.shortcut(parents[0]!));
    } else {
      (firstParent ? parents.slice(0, 1) : parents).forEach(discover);
    }
    yield id;
  }
}

/**
 * Puts children before their parents (Kahn's algorithm). Of the commits whose children are all
 * placed, the one with the highest priority is next; it is asked for when its last child is placed.
 */
function* childrenFirst(
  ids: readonly ObjectId[],
  graph: Subgraph,
  priority: (id: ObjectId, placedCount: number) => number,
): Steps<ObjectId[]> {
  const childrenLeft = new Map(ids.map((id) => [id, 0]));
  const parentsIn = (id: ObjectId) => graph.parentsOf(id).filter((id) => childrenLeft.has(id));
  for (const id of ids) {
    for (const parent of parentsIn(id)) childrenLeft.set(parent, childrenLeft.get(parent)! + 1);
    yield;
  }

  const placed: ObjectId[] = [];
  const ready = new TimeQueue();
  const offer = (id: ObjectId): void => {
    if (childrenLeft.get(id) === 0) ready.push(id, priority(id, placed.length));
  };
  ids.forEach(offer);
  for (let id = ready.pop(); id !== undefined; id = ready.pop()) {
    placed.push(id);
    for (const parent of parentsIn(id)) {
      childrenLeft.set(parent, childrenLeft.get(parent)! - 1);
      offer(parent);
    }
    yield;
  }
  return placed;
}

/** Returns the commits that a walk visits, in its order. Only the order by time is lazy. */
function* visitOrder(
  store: ObjectStore,
  graph: Subgraph,
  options: RevListOptions,
): Steps<Iterable<ObjectId>> {
  if (options.noWalk && !options.exclude?.length) {
    return [...new Set(options.include)].filter(graph.has);
  }
  const byTime = newestFirst(store, graph, options);
  const { order = "time", until = Infinity } = options;
  if (order === "time") return byTime;

  const oldEnough = (yield* collect(byTime)).filter((id) => commitLinks(store, id).time <= until);
  return yield* inOrder(store, oldEnough, graph, options);
}

/** Sorts commits so that children come first, and otherwise by `order`. */
function inOrder(
  store: ObjectStore,
  ids: readonly ObjectId[],
  graph: Subgraph,
  { order, authorTime }: Partial<RevListOptions>,
): Steps<ObjectId[]> {
  // The parent that became ready last goes first, so a line of history is followed to its end.
  let readyCount = 0;
  return childrenFirst(ids, graph, (id, placedCount) => {
    if (order === "topo") return placedCount === 0 ? 0 : ++readyCount;
    return (order === "author-date" ? authorTime?.(id) : undefined) ?? commitLinks(store, id).time;
  });
}

/**
 * Walks commits. Without `exclude`, `order` and `reverse`, history is read only as far as commits
 * are taken.
 *
 * @example
 * ```ts
 * import { fromByteString, log, MemoryRepository, walkCommits } from "@groundwork/std/git";
 * import { walkObjects } from "@groundwork/std/git/plumbing";
 * import { assertEquals } from "@std/assert";
 *
 * const repository = MemoryRepository.init();
 * repository.add("a.txt", fromByteString("hello\n"));
 * const id = repository.commit({ author: "Ada <ada@example.com> 0 +0000", message: "First\n" });
 *
 * const { objects } = repository;
 * assertEquals([...walkCommits(objects, { include: [id] })].map((walked) => walked.id), [id]);
 * assertEquals([...walkObjects(objects, { include: [{ id }] })].map(({ type }) => type), [
 *   "commit",
 *   "tree",
 *   "blob",
 * ]);
 * for await (const { commit } of log(objects, { include: [id] })) {
 *   assertEquals(commit.message, "First\n");
 * }
 * ```
 *
 * @category History
 */
export function* walkCommits(store: ObjectStore, options: RevListOptions): Generator<WalkedCommit> {
  for (const commit of commitSteps(store, options)) if (commit !== undefined) yield commit;
}

/**
 * {@linkcode walkCommits}, with an `undefined` for each step that gives no commit. `needsParents`
 * includes the search for the simplified parents in the steps, which is otherwise left to a getter.
 */
export function* commitSteps(
  store: ObjectStore,
  options: RevListOptions,
  needsParents = false,
): Generator<WalkedCommit | undefined> {
  if (options.reverse) {
    const commits = yield* collect(
      commitSteps(store, { ...options, reverse: false }, needsParents),
    );
    return yield* commits.reverse();
  }

  const { pathspec, since, ancestryPath } = options;
  const range = options.exclude?.length ? yield* rangeSteps(store, options) : undefined;
  const isInWindow = (id: ObjectId): boolean =>
    (range?.commits.has(id) ?? true) &&
    (since === undefined || commitLinks(store, id).time >= since);
  const offPath = ancestryPath && (yield* commitsOffPath(store, isInWindow, ancestryPath, options));
  const has = (id: ObjectId): boolean => isInWindow(id) && !offPath?.has(id);

  // A walk that only stops at a date has no outside: older commits still explain newer ones.
  const hasOutside = range !== undefined || offPath !== undefined ||
    (options.order ?? "time") !== "time";
  let visited: Set<ObjectId> | undefined;
  const filter = pathspec === undefined || pathspec.empty
    ? undefined
    : yield* PathFilter.open(store);
  const limit = pathspec && filter && new PathLimit(store, {
    pathspec,
    filter,
    firstParent: options.firstParent ?? false,
    fullHistory: offPath !== undefined || (options.fullHistory ?? false),
    keepMerges: options.keepMerges ?? false,
    excludedTips: new Set(options.exclude),
    isOutside: (id) => hasOutside && !has(id),
    visits: (id) => hasOutside && (visited ??= new Set(newestFirst(store, graph, options))).has(id),
    isExcluded: range?.isExcluded ?? (() => false),
  });
  const parentsOf = (id: ObjectId) => (limit?.verdict(id) ?? commitLinks(store, id)).parents;
  const roots = hasOutside ? undefined : pathspec && Pathspec.rootsOf(pathspec);
  const shortcut = filter && roots && ((id: ObjectId) => filter.skipUnchanged(id, roots, since));
  const graph: Subgraph = { has: isInWindow, parentsOf, shortcut };

  if (needsParents && limit !== undefined && options.firstParent && hasOutside) {
    visited = new Set(yield* collect(newestFirst(store, graph, options)));
  }

  for (const id of yield* visitOrder(store, graph, options)) {
    const parents = parentsOf(id);
    if (!has(id) || !passesFilters(store, { id, parents }, options)) {
      yield;
    } else if (limit === undefined) {
      yield { id, parents };
    } else if (!limit.isShown(id)) {
      yield;
    } else if (needsParents) {
      yield { id, parents: yield* limit.rewrittenParents(id) };
    } else {
      yield {
        id,
        // The next commit that changes the paths may be far away, and few callers ask.
        get parents() {
          return runSteps(limit.rewrittenParents(id));
        },
      };
    }
  }
}

/** Returns the parents of some commits that are not among those commits, children first. */
export function boundaryOf(
  store: ObjectStore,
  commits: readonly WalkedCommit[],
  order: RevListOptions["order"] = "topo",
): ObjectId[] {
  const boundary = new Set(commits.flatMap(({ parents }) => parents));
  for (const { id } of commits) boundary.delete(id);

  const graph = { has: () => true, parentsOf: (id: ObjectId) => commitLinks(store, id).parents };
  return runSteps(inOrder(store, [...boundary].reverse(), graph, { order }));
}

/**
 * An object of a walk, with the path it was found at ("" for commits).
 *
 * @category History
 */
export interface WalkedObject {
  /** The object's id. */
  readonly id: ObjectId;
  /** Path it was found at. */
  readonly path: ByteString;
  /** Its kind. */
  readonly type: "commit" | "tree" | "blob" | "tag";
}

/**
 * The options of {@linkcode walkObjects}.
 *
 * @category History
 */
export interface ObjectWalkOptions {
  /** Commits, tags, trees or blobs, with the paths of trees and blobs where they have one. */
  include: readonly { id: ObjectId; name?: ByteString }[];
  /** Excludes these objects, and all that are reachable from them. @default {none} */
  exclude?: readonly ObjectId[];
  /** Only these paths. @default {all paths} */
  pathspec?: Pathspec | undefined;
  /** Skip objects: `blob:none`, `blob:limit=n`, `tree:n`. @default {none} */
  filter?: ObjectFilter | undefined;
  /** The maximum number of commits whose objects are listed. @default {no limit} */
  maxCommits?: number | undefined;
  /** Further options of the commit walk. @default {none} */
  commits?: Partial<RevListOptions>;
  /** Stops the walk. @default {none} */
  signal?: AbortSignal;
}

/**
 * A partial clone filter.
 *
 * @category History
 */
export interface ObjectFilter {
  /** Keeps only the blobs that are smaller than this, in bytes; 0 keeps none. */
  blobLimit?: number;
  /** Depth below root trees from which trees and blobs are left out. */
  treeDepth?: number;
  /** Keeps only objects of this type. */
  only?: string;
}

/** The filters that a `combine:` filter joins, or the filter itself. */
export function filterParts(spec: ByteString): ByteString[] {
  if (!spec.startsWith("combine:")) return [spec];
  const unescaped = (part: ByteString) =>
    part.replace(/%([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
  // Joining is associative, so a nested `combine:` only adds more parts.
  return unescaped(spec).replaceAll("combine:", "").split("+");
}

/** The filter that keeps what each of several keeps. */
function combineFilters(parts: readonly (ObjectFilter | undefined)[]): ObjectFilter | undefined {
  const all: ObjectFilter = {};
  for (const part of parts) {
    if (part === undefined) return undefined;
    for (const key of ["blobLimit", "treeDepth"] as const) {
      if (part[key] !== undefined) all[key] = Math.min(part[key], all[key] ?? Infinity);
    }
    // No object is of two kinds.
    if (part.only !== undefined) {
      all.only = (all.only ?? part.only) === part.only ? part.only : "none";
    }
  }
  return all;
}

/** Parses `--filter=`; `undefined` when it is not known. */
export function parseFilter(spec: ByteString): ObjectFilter | undefined {
  if (spec.startsWith("combine:")) return combineFilters(filterParts(spec).map(parseFilter));
  if (spec === "blob:none") return { blobLimit: 0 };
  const limit = /^blob:limit=(\d+)([kmg]?)$/i.exec(spec);
  if (limit !== null) {
    return {
      blobLimit: Number(limit[1]) *
        ({ "": 1, k: 1024, m: 1024 ** 2, g: 1024 ** 3 }[limit[2]!.toLowerCase()]!),
    };
  }
  const tree = /^tree:(\d+)$/.exec(spec);
  if (tree !== null) return { treeDepth: Number(tree[1]) };
  const only = /^object:type=(blob|tree|commit|tag)$/.exec(spec);
  if (only !== null) return { only: only[1]! };
  return undefined;
}

const MAX_TAG_DEPTH = 1000;

/** Lists named objects, each tag followed by what it points to. A missing one has no type. */
function withTargets(
  store: ObjectStore,
  named: ObjectWalkOptions["include"],
): { id: ObjectId; path: ByteString; type: ObjectType | undefined }[] {
  return named.flatMap(({ id, name = "" }) => {
    const chain = [{ id, path: name, type: store.describe(id)?.type }];
    for (const link of chain) {
      if (link.type !== "tag" || chain.length > MAX_TAG_DEPTH) break;
      const { tag, object } = readTag(store, link.id);
      link.path = tag;
      chain.push({ id: object, path: "", type: store.describe(object)?.type });
    }
    return chain;
  });
}

/** An object at which a walk enters the graph. A hidden one is left out with all below it. */
interface Root extends WalkedObject {
  readonly isHidden?: boolean;
}

/** Lists the roots of a walk without reading a tree. Hidden ones come before all that they hide. */
function* rootsOf(store: ObjectStore, options: ObjectWalkOptions): Generator<Root> {
  const wanted = withTargets(store, options.include);
  const unwanted = withTargets(store, (options.exclude ?? []).map((id) => ({ id })));
  const [include = [], exclude = []] = [wanted, unwanted].map((side) =>
    side.filter(({ type }) => type === "commit").map(({ id }) => id)
  );
  const { signal, filter, maxCommits = Infinity } = options;

  // A filter for another type spares the commits that were named.
  const spared = (filter?.only ?? "commit") === "commit" ? undefined : new Set(include);
  const commits: ObjectId[] = [];
  const trees: ObjectId[] = [];
  for (
    const { id } of walkCommits(store, {
      include,
      exclude,
      ...options.commits,
      ...signal && { signal },
    })
  ) {
    commits.push(id);
    if (commits.length > maxCommits) {
      // The rest of a range is needed only to find its edge.
      if (exclude.length === 0) break;
      continue;
    }

    trees.push(commitLinks(store, id).tree);
    if (spared?.has(id) ?? true) yield { id, path: "", type: "commit" };
  }

  const outside = exclude.length === 0 ? [] : [...exclude, ...parentsOutside(store, commits)];
  for (const id of outside) {
    yield { id: commitLinks(store, id).tree, path: "", type: "tree", isHidden: true };
  }
  for (const { id, path, type = "blob" } of unwanted) yield { id, path, type, isHidden: true };

  for (const { id, path, type } of wanted) {
    if (type !== undefined && type !== "commit") yield { id, path, type };
  }
  for (const id of trees) yield { id, path: "", type: "tree" };
}

/** The stored parents of some commits that are not among those commits. */
function parentsOutside(store: ObjectStore, commits: readonly ObjectId[]): ObjectId[] {
  const parents = new Set(commits.flatMap((id) => commitLinks(store, id).parents));
  for (const id of commits) parents.delete(id);
  return [...parents].filter((id) => store.has(id));
}

/**
 * A cursor over commits and then every tree and blob they reach. Ids and paths stay bytes until they
 * are asked for. {@linkcode walkObjects} is the same as an iterator.
 */
export class ObjectWalk {
  /** The kind of the current object. */
  type: ObjectType = "commit";
  /** Trees and blobs below them. */
  readonly trees: TreeWalk;
  /** The current object where it is not one of `trees`. */
  #id: ObjectId | undefined;
  #path: ByteString = "";
  readonly #only: string | undefined;
  readonly #roots: Iterator<Root, undefined>;

  /** Looks at what is to be walked. */
  constructor(store: ObjectStore, options: ObjectWalkOptions) {
    const { filter, pathspec, signal } = options;
    this.trees = new TreeWalk(store, {
      pathspec: pathspec?.empty ? undefined : pathspec,
      blobLimit: filter?.blobLimit,
      treeDepth: filter?.treeDepth,
      signal,
    });
    this.#only = filter?.only;
    this.#roots = rootsOf(store, options);
  }

  /** Goes to the next object; false when there is none. */
  next(): boolean {
    while (this.#advance()) {
      if (this.#only === undefined || this.type === this.#only || this.type === "commit") {
        return true;
      }
    }
    return false;
  }

  /** Whether the current object is a tree or blob found below another; else it was asked for, or a commit. */
  get inTree(): boolean {
    return this.#id === undefined;
  }

  /** The current object's id. */
  get id(): ObjectId {
    return this.#id ?? this.trees.ids.hex(this.trees.number);
  }

  /** The path or name the current object was found by. */
  get path(): ByteString {
    return this.#id === undefined ? this.trees.pathText() : this.#path;
  }

  /** Goes on below the current root, or else to the next root that is new. */
  #advance(): boolean {
    while (!this.trees.next()) {
      const root = this.#roots.next().value;
      if (root === undefined) return false;
      if (root.isHidden) this.#hide(root);
      else if (this.#enter(root)) return true;
    }

    this.type = this.trees.isTree ? "tree" : "blob";
    return true;
  }

  #hide({ id, type }: Root): void {
    if (type === "tree") this.trees.skipTree(id);
    else this.trees.skip(id);
  }

  /** Makes a root the current object, and returns whether it is new. */
  #enter({ id, path, type }: Root): boolean {
    this.type = type;
    this.#path = path;
    this.#id = type === "tree" ? undefined : id;
    if (type === "commit") return true;
    if (type === "tree") return this.trees.start(id, path);

    const isNew = !this.trees.known(id);
    this.trees.done(id);
    return isNew;
  }
}

/**
 * Walks commits and then every tree and blob they reach, as `rev-list --objects` does.
 *
 * @see {@linkcode walkCommits} for an example.
 *
 * @category History
 */
export function* walkObjects(
  store: ObjectStore,
  options: ObjectWalkOptions,
): Generator<WalkedObject> {
  const walk = new ObjectWalk(store, options);
  while (walk.next()) yield { id: walk.id, path: walk.path, type: walk.type };
}
