/**
 * Simplification of history with merges: `--simplify-merges` and `--simplify-by-decoration`.
 *
 * @module
 */
import type { ObjectId } from "./objects/hash_algorithm.ts";
import { removeRedundant } from "./merge_base.ts";
import type { ObjectStore } from "./objects/object_store.ts";
import type { WalkedCommit } from "./rev_list.ts";

/**
 * Leaves commits out that change nothing. `same` says whether a commit is the same as a parent
 * (`undefined`: as nothing at all); merges stay where their sides still differ once the commits in
 * between are gone. `commits` has children before parents; so has what is returned.
 */
export function simplifyMerges(
  store: ObjectStore,
  commits: readonly WalkedCommit[],
  same: (id: ObjectId, parent: ObjectId | undefined) => boolean,
): WalkedCommit[] {
  // What stands for a commit in the result: itself, an ancestor, or nothing at all.
  const standIns = new Map<ObjectId, ObjectId | undefined>();
  const standInOf = (id: ObjectId) => standIns.has(id) ? standIns.get(id) : id;
  const kept: WalkedCommit[] = [];

  for (const { id, parents: original } of commits.toReversed()) {
    const sources = original.filter((parent) => same(id, parent));
    const parents = removeRedundant(store, original.flatMap((parent) => standInOf(parent) ?? []));

    // The manual: "take care to never drop all parents that we are TREESAME to".
    const source = sources.map(standInOf).find((standIn) => standIn !== undefined);
    if (source !== undefined && !sources.some((parent) => parents.includes(standInOf(parent)!))) {
      const rank = (standIn: ObjectId) => original.map(standInOf).indexOf(standIn);
      parents.push(source);
      parents.sort((a, b) => rank(a) - rank(b));
    }

    const changesNothing = original.length === 0
      ? same(id, undefined)
      : sources.some((parent) => standInOf(parent) === parents[0]);
    if (changesNothing && parents.length < 2) standIns.set(id, parents[0]);
    else kept.push({ id, parents });
  }
  return kept.reverse();
}
