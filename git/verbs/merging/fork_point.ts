/**
 * The commit at which a branch forked from a ref, by the reflog.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import type { Context } from "../context.ts";
import { mergeBases } from "../../merge_base.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { expandRef, interpretBranchName } from "../../revision.ts";

/** Where a commit left a ref, at any of the places that the ref's log has. */
export function forkPoint(
  { repo }: Context,
  name: ByteString,
  commit: ObjectId,
): ObjectId | undefined {
  const [ref] = expandRef(repo, interpretBranchName(repo, name));
  if (ref === undefined) return undefined;
  const logged = (repo.refs.readLog(ref.name) ?? []).flatMap(({ oldId, newId }) => [oldId, newId]);
  const tips = [...new Set([ref.id, ...logged])].filter((id) =>
    id !== repo.algorithm.zero && repo.objects.describe(id)?.type === "commit"
  );
  const bases = mergeBases(repo.objects, commit, tips);
  return bases.length === 1 && tips.includes(bases[0]!) ? bases[0] : undefined;
}
