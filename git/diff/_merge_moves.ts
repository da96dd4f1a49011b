/**
 * Finds out which renames a merge has to follow.
 *
 * A rename matters only if the other side did something to what was renamed: it changed or removed
 * the file, or put a new file into the directory. Most merges have no such path, and never compare
 * the whole trees.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { directoriesAbove } from "../_files.ts";
import { checkTreeDepth } from "../objects/object_store.ts";
import {
  directoriesOf,
  filesOf,
  isSame,
  joinPath,
  type MergeJob,
  OTHER,
  parentOf,
  type Side,
  SIDES,
} from "./_merge_job.ts";
import { findOrigins } from "./rename.ts";
import { diffTrees } from "./tree_diff.ts";

/** The renames of one side that concern the other. */
export interface Moves {
  /** The new path of each file, by its old path. */
  readonly files: Map<ByteString, ByteString>;
  /** The same for directories. */
  readonly directories: Map<ByteString, ByteString>;
}

/** The paths that one side no longer has, although the other side worked on them. */
interface Losses {
  readonly files: Set<ByteString>;
  readonly directories: Set<ByteString>;
}

const DEFAULT_RENAME_LIMIT = 7000;

/** Returns the moves of both sides. */
export function findMoves(job: MergeJob): Record<Side, Moves> {
  const nothing = (): Losses => ({ files: new Set(), directories: new Set() });
  const losses = { ours: nothing(), theirs: nothing() };
  if (job.options.renames !== false) findLosses(job, "", 0, losses);
  return { ours: trace(job, "ours", losses.ours), theirs: trace(job, "theirs", losses.theirs) };
}

function findLosses(
  job: MergeJob,
  directory: ByteString,
  depth: number,
  losses: Record<Side, Losses>,
) {
  const trees = directoriesOf(job.at(directory));
  if (trees.base === undefined || SIDES.some((side) => isSame(trees[side], trees.base))) return;
  checkTreeDepth(depth);
  const followsDirectories = job.options.directoryRenames !== false && !job.isVirtual;

  for (const [name, versions] of job.list(directory)) {
    if (SIDES.every((side) => isSame(versions[side], versions.base))) continue;
    const path = joinPath(directory, name);
    const files = filesOf(versions);

    for (const side of SIDES) {
      if (files[side] !== undefined || isSame(files[OTHER[side]], files.base)) continue;
      if (files.base !== undefined) losses[side].files.add(path);
      else if (trees[side] === undefined && followsDirectories) {
        losses[side].directories.add(directory);
      }
    }
    findLosses(job, path, depth + 1, losses);
  }
}

/** Looks for what a side has lost among the files that it has added. */
function trace(job: MergeJob, side: Side, losses: Losses): Moves {
  const files = new Map<ByteString, ByteString>();
  if (losses.files.size + losses.directories.size === 0) return { files, directories: new Map() };

  const isInLostDirectory = (path: ByteString) =>
    losses.directories.size > 0 &&
    directoriesAbove(path).some((above) => losses.directories.has(above));
  const { renameScore = 0, renameLimit = DEFAULT_RENAME_LIMIT } = job.options;
  const matches = findOrigins(
    job.store,
    diffTrees(job.store, job.roots.base.id, job.roots[side].id),
    {
      minimumScore: renameScore,
      limit: renameLimit,
      empty: false,
      onLimit: (needed) => job.sufficientLimit = Math.max(job.sufficientLimit ?? 0, needed),
    },
    (path) => losses.files.has(path) || isInLostDirectory(path),
  );

  for (const { source, target } of matches.values()) files.set(source.old.path, target.new.path);

  const evidence = [...files].flatMap(([from, to]) => explanations(parentOf(from), parentOf(to)))
    .filter(({ from }) => isInLostDirectory(`${from}/`));
  return { files, directories: countVotes(job, side, evidence) };
}

interface DirectoryMove {
  readonly from: ByteString;
  readonly to: ByteString;
}

/**
 * Lists the moves of a directory that would take a file from `source` to `target`: one for each
 * ending that the two share. For `a/x` and `b/x`, either `a/x` became `b/x`, or `a` became `b`.
 */
function explanations(source: ByteString, target: ByteString): DirectoryMove[] {
  const endings = Array.from(`${source}/`.matchAll(/\//g), ({ index }) => source.slice(index));
  const without = (path: ByteString, ending: ByteString) =>
    path.substring(0, path.length - ending.length);
  return endings.reverse().filter((ending) => `/${target}`.endsWith(ending))
    .map((ending) => ({ from: without(source, ending), to: without(target, ending) }));
}

function countVotes(job: MergeJob, side: Side, evidence: readonly DirectoryMove[]) {
  const directories = new Map<ByteString, ByteString>();
  for (const [directory, votes] of Map.groupBy(evidence, ({ from }) => from)) {
    const [first, second] = [...Map.groupBy(votes, ({ to }) => to).values()].sort((a, b) =>
      b.length - a.length
    );
    if (first!.length !== second?.length) directories.set(directory, first![0]!.to);
    else if (gainsFiles(job, directory, OTHER[side])) {
      job.tell(
        "CONFLICT(directory rename unclear split)",
        [directory],
        `CONFLICT (directory rename split): New files stay in ${directory}, since ` +
          `${job.labels[side]} spread its old ones evenly over several directories.`,
      );
    }
  }
  return directories;
}

/** Whether a side has put a file directly into a directory. */
function gainsFiles(job: MergeJob, directory: ByteString, side: Side): boolean {
  return [...job.list(directory).values()].map(filesOf)
    .some((files) => files.base === undefined && files[side] !== undefined);
}
