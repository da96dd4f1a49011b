/**
 * Names such as `v1.0~3^2`, which lead from a ref down to a commit.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { ByteString } from "../_bytes.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { type ObjectStore, peelTo, readTag } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";

/** A ref that names may start from. */
export interface NamedRef {
  /** Its full name. */
  readonly name: ByteString;
  /** Its name as it is printed. */
  readonly label: ByteString;
  readonly id: ObjectId;
}

/** A ref that leads to a commit. */
export interface Landmark extends NamedRef {
  readonly commit: ObjectId;
  readonly isTag: boolean;
  readonly isAnnotated: boolean;
  /** When the tag object was made, or else the commit (seconds). */
  readonly time: number;
}

/** The way to a commit: so many first parents down from the revision `base`. */
interface Route {
  readonly commit: ObjectId;
  readonly base: ByteString;
  readonly steps: number;
}

/** Returns those refs that lead to commits. */
export function landmarksOf(store: ObjectStore, refs: readonly NamedRef[]): Landmark[] {
  return refs.flatMap((ref) => {
    const commit = store.has(ref.id) ? peelTo(store, ref.id, "commit") : undefined;
    if (commit === undefined) return [];

    const isAnnotated = commit !== ref.id;
    const time = isAnnotated
      ? parseSignature(readTag(store, ref.id).tagger ?? "").time
      : commitLinks(store, commit).time;
    return { ...ref, commit, isTag: ref.name.startsWith("refs/tags/"), isAnnotated, time };
  });
}

function revisionOf({ base, steps }: Route): ByteString {
  return steps === 0 ? base : `${base}~${steps}`;
}

/**
 * Names the commits that landmarks reach, down to `oldestTime` (seconds). A commit is named after
 * the oldest tag that contains it, which is the release that it came with, and else after any other
 * ref. The name leaves the first parents as seldom as possible.
 */
export function nameCommits(
  store: ObjectStore,
  landmarks: readonly Landmark[],
  oldestTime: number,
): Map<ObjectId, ByteString> {
  const names = new Map<ObjectId, ByteString>();
  const byAge = landmarks.toSorted((a, b) => a.time - b.time);
  const generations = new Map<number, Landmark[]>();
  for (const tag of byAge.filter(({ isTag }) => isTag)) {
    getOrInsert(generations, tag.time, () => []).push(tag);
  }

  /** Names what first parents lead to, nearest first. Returns the routes to the other parents. */
  const followFirstParents = (routes: Route[]): Route[] => {
    const turns: Route[] = [];
    for (const route of routes) {
      if (names.has(route.commit)) continue;
      const { parents, time } = commitLinks(store, route.commit);
      if (time < oldestTime) continue;

      const name = revisionOf(route);
      names.set(route.commit, name);
      for (const [index, commit] of parents.entries()) {
        if (index === 0) routes.push({ commit, base: route.base, steps: route.steps + 1 });
        else turns.push({ commit, base: `${name}^${index + 1}`, steps: 0 });
      }
    }
    return turns;
  };

  for (const group of [...generations.values(), byAge.filter(({ isTag }) => !isTag)]) {
    let routes = group.map(({ commit, label }): Route => ({ commit, base: label, steps: 0 }));
    while (routes.length > 0) routes = followFirstParents(routes);
  }

  // Without `^0`, the name would mean the tag object.
  for (const { commit, label, isAnnotated } of landmarks) {
    if (isAnnotated && names.get(commit) === label) names.set(commit, `${label}^0`);
  }
  return names;
}
