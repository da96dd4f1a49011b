/**
 * Merges a submodule that both sides moved. That succeeds only by a fast-forward: both moved it
 * ahead, and one side's commit contains the other's.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { independentOf, octopusBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { walkCommits } from "../rev_list.ts";
import type { MergeJob } from "./_merge_job.ts";
import type { MergeMessage, SubmoduleRepository } from "./merge_types.ts";

/** The kind of message and the explanation for each thing that can prevent the merge. */
const OBSTACLES = {
  absent: ["CONFLICT (submodule not initialized)", "it is not checked out"],
  diverged: ["CONFLICT (submodule)", "its commits have diverged"],
  incomplete: ["CONFLICT (submodule history not available)", "fetch its missing commits first"],
  joined: [
    "CONFLICT (submodule with possible resolution)",
    "its commits have diverged, but someone has merged them in ",
  ],
  rewound: ["CONFLICT (submodule may have rewinds)", "one side moved it back or sideways"],
  unrelated: ["CONFLICT (submodule lacks merge base)", "each side added it at another commit"],
} as const satisfies Record<string, readonly [MergeMessage["kind"], ByteString]>;

/** The form of the history that the base and the sides span. */
interface Shape {
  /** Whether the base is its one lowest commit. */
  readonly growsFromBase: boolean;
  /** Its highest commits. */
  readonly tips: readonly ObjectId[];
}

/** Returns the shape of some commits, the base first, if the repository has them all. */
function shapeOf(
  { objects }: SubmoduleRepository,
  commits: readonly ObjectId[],
): Shape | undefined {
  if (!commits.every((id) => objects.has(id))) return undefined;
  return {
    growsFromBase: octopusBases(objects, commits).join() === commits[0],
    tips: independentOf(objects, commits),
  };
}

/** Returns the merged commit. Without one, it has told the user why. */
export function mergeSubmodule(
  job: MergeJob,
  path: ByteString,
  base: ObjectId | undefined,
  ours: ObjectId,
  theirs: ObjectId,
): ObjectId | undefined {
  const repository = job.options.submodule?.(path);
  const shape = repository && base ? shapeOf(repository, [base, ours, theirs]) : undefined;
  const [tip, otherTip] = shape?.growsFromBase ? shape.tips : [];
  if (tip !== undefined && otherTip === undefined) {
    const text = `The submodule ${path} moves ahead to ${tip}, which contains both sides.`;
    job.tell("Fast forwarding submodule", [path], text);
    return tip;
  }

  // The explanation is the most specific one that the findings support.
  const merges = otherTip && !job.isVirtual ? earliestMerges(repository!, ours, theirs) : [];
  const findings = [
    [merges[0], OBSTACLES.joined],
    [otherTip, OBSTACLES.diverged],
    [shape, OBSTACLES.rewound],
    [repository, base ? OBSTACLES.incomplete : OBSTACLES.unrelated],
  ] as const;
  const [kind, reason] = findings.find(([found]) => found)?.[1] ?? OBSTACLES.absent;
  const names = merges.map((id) => repository!.abbreviate(id)).join(" and in ");
  job.tell(kind, [path], `Cannot merge the submodule ${path}: ${reason}${names}.`);

  const commit = repository?.objects.has(theirs) ? repository.abbreviate(theirs) : undefined;
  job.submodules.push({ path, commit });
  return undefined;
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
