/**
 * History limited to some paths, and `--simplify-merges`, by the rules of git-log, "History
 * Simplification".
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { ByteString } from "../_bytes.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { commitLinks, independentOf } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { ObjectStore } from "../objects/object_store.ts";
import { Pathspec } from "../pathspec.ts";
import type { PathFilter } from "./path_filter.ts";
import type { Steps } from "./steps.ts";

/** The walk that a {@linkcode PathLimit} is applied to. */
export interface LimitedWalk {
  readonly pathspec: Pathspec;
  readonly filter: PathFilter;
  readonly firstParent: boolean;
  readonly fullHistory: boolean;
  readonly keepMerges: boolean;
  /** The commits at which the walk was told to stop. */
  readonly excludedTips: ReadonlySet<ObjectId>;
  /** Whether the walk leaves a commit out, whatever it changes. */
  isOutside(id: ObjectId): boolean;
  /** With `firstParent`: whether the walk is known to come to a commit. */
  visits(id: ObjectId): boolean;
  /** Whether the walk knows, when it comes to a commit, that a parent is outside its range. */
  isExcluded(parent: ObjectId, child: ObjectId): boolean;
}

/** The effect of the paths on a commit. */
interface Verdict {
  readonly changesPaths: boolean;
  /** The parents that remain. */
  readonly parents: readonly ObjectId[];
}

/** The stand-in of commits that are hidden down to a root. */
const NO_COMMIT = "";

/** Decides which commits of a walk are shown, and which parents are followed. */
export class PathLimit {
  readonly #store: ObjectStore;
  readonly #walk: LimitedWalk;
  readonly #roots: readonly ByteString[] | undefined;
  readonly #verdicts = new Map<ObjectId, Verdict>();
  /** A disjoint-set forest, in which each hidden commit is in the set of its stand-in. */
  readonly #forest = new Map<ObjectId, ObjectId>([[NO_COMMIT, NO_COMMIT]]);

  constructor(store: ObjectStore, walk: LimitedWalk) {
    this.#store = store;
    this.#walk = walk;
    this.#roots = Pathspec.rootsOf(walk.pathspec);
  }

  verdict(id: ObjectId): Verdict {
    return getOrInsert(this.#verdicts, id, () => this.#judge(id));
  }

  isShown(id: ObjectId): boolean {
    const { changesPaths, parents } = this.verdict(id);
    return changesPaths || (this.#walk.keepMerges && this.#inRange(parents).length > 1);
  }

  /** Returns the parents of a commit, each replaced by its nearest ancestor that is shown. */
  *rewrittenParents(id: ObjectId): Steps<ObjectId[]> {
    const standIns: ObjectId[] = [];
    for (const [index, parent] of this.verdict(id).parents.entries()) {
      const isOffWalk = index > 0 && this.#walk.firstParent && !this.#walk.visits(parent);
      standIns.push(isOffWalk ? parent : yield* this.#standIn(parent));
    }
    return [...new Set(standIns)].filter((parent) => parent !== NO_COMMIT);
  }

  #judge(id: ObjectId): Verdict {
    const { firstParent, fullHistory, excludedTips, isExcluded } = this.#walk;
    const { parents } = commitLinks(this.#store, id);
    if (parents.length <= 1) return { changesPaths: !this.#isSame(id, parents[0]), parents };

    const candidates = firstParent ? parents.slice(0, 1) : parents;
    const ways = candidates.filter((parent) => excludedTips.has(parent) || !isExcluded(parent, id));
    if (!fullHistory) {
      const origin = ways.find((parent) => this.#isSame(id, parent));
      if (origin !== undefined) return { changesPaths: false, parents: [origin] };
      if (ways.length > 0) return { changesPaths: true, parents };
    }

    // If all parents are outside, those decide that the walk did not yet know to be so.
    const compared = [this.#inRange(candidates), ways].find(({ length }) => length > 0) ??
      candidates;
    return { changesPaths: compared.some((parent) => !this.#isSame(id, parent)), parents };
  }

  /** A side that was merged from outside the range does not explain a change within it. */
  #inRange(parents: readonly ObjectId[]): ObjectId[] {
    return parents.filter((id) => this.#walk.excludedTips.has(id) || !this.#walk.isOutside(id));
  }

  #isSame(id: ObjectId, parent: ObjectId | undefined): boolean {
    const store = this.#store;
    const { pathspec, filter } = this.#walk;
    const { tree, parents } = commitLinks(store, id);
    if (parent === parents[0] && this.#roots?.every((path) => filter.isUnchanged(id, path))) {
      return true;
    }

    const before = parent === undefined ? undefined : commitLinks(store, parent).tree;
    return diffTrees(store, before, tree, { pathspec, maxPairs: 1 }).length === 0;
  }

  /** Finds the representative of a commit's set, with path halving. */
  *#standIn(member: ObjectId): Steps<ObjectId> {
    let id = member;
    while (this.#link(id) !== id) {
      this.#forest.set(id, this.#link(this.#link(id)));
      id = this.#link(id);
      yield;
    }
    return id;
  }

  /** The edge from a commit in the forest: to its only heir, or else to itself. */
  #link(id: ObjectId): ObjectId {
    return getOrInsert(this.#forest, id, () => {
      const heirs = this.#walk.isOutside(id) ? [] : this.#heirs(this.verdict(id));
      return heirs.length === 1 ? heirs[0]! : id;
    });
  }

  /** The parents that could take the place of a commit. */
  #heirs({ changesPaths, parents }: Verdict): ObjectId[] {
    if (changesPaths) return [];
    const forks = parents.length > 1 && !this.#walk.firstParent;
    return forks ? this.#inRange(parents) : [parents[0] ?? NO_COMMIT];
  }
}

/** A commit with the parents that it has in a simplified history. */
interface HistoryNode {
  readonly id: ObjectId;
  readonly parents: readonly ObjectId[];
}

/**
 * Leaves commits out that change nothing. `same` says whether a commit is the same as a parent
 * (`undefined`: as nothing at all); merges stay where their sides still differ once the commits in
 * between are gone. `commits` has children before parents; so has what is returned.
 */
export function simplifyMerges(
  store: ObjectStore,
  commits: readonly HistoryNode[],
  same: (id: ObjectId, parent: ObjectId | undefined) => boolean,
  walk: Pick<LimitedWalk, "firstParent" | "excludedTips" | "isExcluded">,
): HistoryNode[] {
  const { firstParent, excludedTips, isExcluded } = walk;
  // What stands for a commit in the result: itself, an ancestor, or nothing at all.
  const standIns = new Map<ObjectId, ObjectId | undefined>();
  const standInOf = (id: ObjectId) => standIns.has(id) ? standIns.get(id) : id;
  const inRange = new Set([...commits.map(({ id }) => id), ...excludedTips]);
  const isInRange = (id: ObjectId) => inRange.has(id);
  // A side that was merged from outside the range does not explain a change within it.
  const decisive = (parents: readonly ObjectId[]) =>
    parents.some(isInRange) ? parents.filter(isInRange) : parents;
  const kept: HistoryNode[] = [];

  for (const commit of commits.toReversed()) {
    const { id } = commit;
    const original = firstParent ? commit.parents.slice(0, 1) : commit.parents;
    const sources = original.filter((parent) => same(id, parent));
    const parents = independentOf(store, original.flatMap((parent) => standInOf(parent) ?? []));

    // If the commit took its content from a parent, one such parent must stay to explain it.
    const source = sources.map(standInOf).find((standIn) => standIn !== undefined);
    if (source !== undefined && !sources.some((parent) => parents.includes(standInOf(parent)!))) {
      const rank = (standIn: ObjectId) => original.map(standInOf).indexOf(standIn);
      parents.push(source);
      parents.sort((a, b) => rank(a) - rank(b));
    }

    const isSource = (standIn?: ObjectId) =>
      sources.some((parent) => standInOf(parent) === standIn);
    const ways = original.filter((parent) => isInRange(parent) || !isExcluded(parent, id));
    const compared = decisive(parents);
    const changesNothing = original.length === 0 ? same(id, undefined) : (
      decisive(ways.length > 0 ? ways : original).every((parent) => sources.includes(parent)) ||
      (compared.length === 0 ? isSource(undefined) : compared.every(isSource))
    );

    if (!changesNothing || parents.filter(isInRange).length > 1) {
      const others = commit.parents.slice(original.length).flatMap((parent) =>
        standInOf(parent) ?? []
      );
      kept.push({ id, parents: [...new Set([...parents, ...others])] });
    } else if (compared.length < 2) standIns.set(id, compared[0]);
  }
  return kept.reverse();
}
