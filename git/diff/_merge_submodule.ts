/**
 * Merges a submodule that both sides moved. That succeeds only by a fast-forward: both moved it
 * ahead, and one side's commit contains the other's.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { isAncestor } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { walkCommits } from "../rev_list.ts";
import type { MergeJob } from "./_merge_job.ts";
import type { MergeMessage, SubmoduleRepository } from "./merge_types.ts";

/** Returns the merged commit. Without one, it has told the user why. */
export function mergeSubmodule(
  job: MergeJob,
  path: ByteString,
  base: ObjectId | undefined,
  ours: ObjectId,
  theirs: ObjectId,
): ObjectId | undefined {
  const repository = job.options.submodule?.(path);
  const giveUp = (kind: MergeMessage["kind"], reason: ByteString): undefined => {
    job.tell(kind, [path], `Cannot merge the submodule ${path}: ${reason}.`);
    const commit = repository?.objects.has(theirs) ? repository.abbreviate(theirs) : undefined;
    job.submodules.push({ path, commit });
  };

  if (repository === undefined) {
    return giveUp("CONFLICT (submodule not initialized)", "it is not checked out");
  }
  if (base === undefined) {
    return giveUp("CONFLICT (submodule lacks merge base)", "each side added it at another commit");
  }

  const { objects } = repository;
  if (![base, ours, theirs].every((id) => objects.has(id))) {
    return giveUp("CONFLICT (submodule history not available)", "fetch its missing commits first");
  }
  if (![ours, theirs].every((id) => isAncestor(objects, base, id))) {
    return giveUp("CONFLICT (submodule may have rewinds)", "one side moved it back or sideways");
  }

  for (const [older, newer] of [[ours, theirs], [theirs, ours]] as const) {
    if (!isAncestor(objects, older, newer)) continue;
    const text = `The submodule ${path} moves ahead to ${newer}, which contains both sides.`;
    job.tell("Fast forwarding submodule", [path], text);
    return newer;
  }

  const merges = job.isVirtual ? [] : earliestMerges(repository, ours, theirs);
  if (merges.length === 0) return giveUp("CONFLICT (submodule)", "its commits have diverged");
  const names = merges.map((id) => repository.abbreviate(id)).join(" and in ");
  return giveUp(
    "CONFLICT (submodule with possible resolution)",
    `its commits have diverged, but someone has merged them in ${names}`,
  );
}

/** The commits that contain both `a` and `b`, while none of their parents does. */
function earliestMerges(repository: SubmoduleRepository, a: ObjectId, b: ObjectId): ObjectId[] {
  const { objects } = repository;
  const tips = [...repository.tips()].flatMap((id) => peelTo(objects, id, "commit") ?? []);
  const hasA = new Set([a]);
  const hasB = new Set([b]);
  const merges: ObjectId[] = [];

  const newer = [...walkCommits(objects, { include: tips, exclude: [a, b], order: "topo" })];
  for (const { id, parents } of newer.reverse()) {
    if (parents.some((parent) => hasA.has(parent))) hasA.add(id);
    if (parents.some((parent) => hasB.has(parent))) hasB.add(id);
    const hasBoth = (commit: ObjectId) => hasA.has(commit) && hasB.has(commit);
    if (hasBoth(id) && !parents.some(hasBoth)) merges.push(id);
  }
  return merges;
}
