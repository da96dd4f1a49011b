/**
 * The commit at which a branch forked from a ref, by the reflog.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import type { Context } from "../context.ts";
import { independentOf } from "../../merge_base.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { refsCalled, spellOutBranch } from "../../revision.ts";
import { walkCommits } from "../../rev_list.ts";

/** Returns every commit that a ref is known to have been at. */
function positionsOf({ repo }: Context, name: ByteString): ObjectId[] {
  const ids = refsCalled(repo, spellOutBranch(repo, name)).slice(0, 1).flatMap((ref) => [
    ref.id,
    ...repo.refs.readLog(ref.name)?.flatMap(({ oldId, newId }) => [oldId, newId]) ?? [],
  ]);
  return [...new Set(ids)].filter((id) =>
    id !== repo.algorithm.zero && repo.objects.describe(id)?.type === "commit"
  );
}

/** Returns the position of a ref on which all of a commit's own history rests, if there is one. */
export function forkPoint(
  context: Context,
  name: ByteString,
  commit: ObjectId,
  unloggedPositions: readonly ObjectId[] = [],
): ObjectId | undefined {
  const { objects } = context.repo;
  const positions = [...positionsOf(context, name), ...unloggedPositions];
  if (positions.length === 0) return undefined;

  const unshared = [...walkCommits(objects, { include: [commit], exclude: positions })];
  const footing = new Set([commit, ...unshared.flatMap(({ parents }) => parents)]);
  for (const { id } of unshared) footing.delete(id);

  const highest = independentOf(objects, [...footing]).join();
  return positions.find((id) => id === highest);
}
