/**
 * The choice of the commit that a bisection tests next.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { partitionPoint } from "../../_internal/partition_point.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { WalkedCommit } from "../rev_list.ts";

/** How the commits of a list split it. */
export interface Bisection {
  /** The commit to test next: it splits the list most evenly, and has the most ancestors among equals. */
  midpoint: ObjectId | undefined;
  /** Every commit with the size of the smaller part, best first and then by id. */
  ranked: { id: ObjectId; smallerPart: number }[];
  /** How many commits of the list each one reaches, itself included. */
  ancestorCounts: ReadonlyMap<ObjectId, number>;
}

/** Estimates the tests that are left after the next, since each halves the commits. */
export function estimateSteps(count: number): number {
  return Math.max(0, Math.round(Math.log2(count)) - 1);
}

/**
 * Counts the commits of the list that each one reaches. First parents make a forest, which is
 * climbed from its roots with one set of ancestors: a commit adds what its other parents bring, and
 * that is taken out again on the way back.
 */
function countAncestors(list: readonly WalkedCommit[]): Map<ObjectId, number> {
  const listed = new Set(list.map(({ id }) => id));
  const parentsOf = new Map(
    list.map(({ id, parents }) => [id, parents.filter((id) => listed.has(id))]),
  );
  const childrenOf = new Map<ObjectId | undefined, ObjectId[]>();
  for (const [id, [first]] of parentsOf) getOrInsert(childrenOf, first, () => []).push(id);

  const counts = new Map<ObjectId, number>();
  const ancestors = new Set<ObjectId>();
  // A commit to enter, or the commits to take out on leaving one.
  const tasks: (ObjectId | Set<ObjectId>)[] = [...childrenOf.get(undefined) ?? []];
  for (let task = tasks.pop(); task !== undefined; task = tasks.pop()) {
    if (task instanceof Set) {
      for (const id of task) ancestors.delete(id);
      continue;
    }

    const added = new Set([task]);
    for (const id of added) {
      ancestors.add(id);
      for (const parent of parentsOf.get(id)!) if (!ancestors.has(parent)) added.add(parent);
    }
    counts.set(task, ancestors.size);
    tasks.push(added);
    for (const child of childrenOf.get(task) ?? []) tasks.push(child);
  }
  return counts;
}

/** Finds the commits that split a list, oldest first, most evenly. */
export function bisectionOf(list: readonly WalkedCommit[]): Bisection {
  const ancestorCounts = countAncestors(list);
  const smallerPart = (id: ObjectId) =>
    Math.min(ancestorCounts.get(id)!, list.length - ancestorCounts.get(id)!);
  const ids = list.map(({ id }) => id);
  const byEvenness = (a: ObjectId, b: ObjectId) => smallerPart(b) - smallerPart(a);
  return {
    midpoint:
      ids.toSorted((a, b) =>
        byEvenness(a, b) || ancestorCounts.get(b)! - ancestorCounts.get(a)!
      )[0],
    ranked: ids.toSorted().sort(byEvenness).map((id) => ({ id, smallerPart: smallerPart(id) })),
    ancestorCounts,
  };
}

/**
 * Returns the commit to test, if any but `bad` is not skipped. The neighbours of a skipped commit
 * are often untestable too, so it lies far from those as well as from both ends.
 */
export function bestTestable(
  { midpoint, ranked, ancestorCounts }: Bisection,
  skipped: ReadonlySet<ObjectId>,
  bad: ObjectId,
): ObjectId | undefined {
  if (midpoint !== undefined && midpoint !== bad && !skipped.has(midpoint)) return midpoint;

  const avoided = [...skipped].flatMap((id) => ancestorCounts.get(id) ?? []).sort((a, b) => a - b);
  const clearance = ({ id, smallerPart }: Bisection["ranked"][number]): number => {
    const position = ancestorCounts.get(id)!;
    const above = partitionPoint(0, avoided.length, (at) => avoided[at]! < position);
    const gaps = [position - (avoided[above - 1] ?? 0), (avoided[above] ?? Infinity) - position];
    return Math.min(smallerPart, ...gaps);
  };
  return ranked.filter(({ id }) => id !== bad && !skipped.has(id))
    .sort((a, b) => clearance(b) - clearance(a))[0]?.id;
}
