/**
 * Removing files from the index and the worktree.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { type Context, decline, die, Exit } from "./context.ts";
import { headTree } from "./head_tree.ts";
import { reportOutsideSparse, sparseLimit } from "./stage.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { flattenTree, WorktreeComparer } from "../worktree/status.ts";
import {
  refuseUnstagedSubmodules,
  removeSubmodule,
  submoduleHasChanges,
} from "../worktree/submodules.ts";
import { makePathspec } from "./revisions.ts";
import type { Repository } from "../repository.ts";
import { GitIndex, type IndexEntry, makeEntry } from "../index_file.ts";
import { FORCE, WorktreeGate } from "../worktree/worktree_gate.ts";

/** The options of git-rm, by their long names. One that is left out follows the settings. */
export interface RemoveOptions {
  cached?: boolean | undefined;
  dryRun?: boolean | undefined;
  force?: boolean | undefined;
  ignoreUnmatch?: boolean | undefined;
  quiet?: boolean | undefined;
  recursive?: boolean | undefined;
  sparse?: boolean | undefined;
}

const OUR_STAGE = 2;

/** Where the changes of a file are that its removal would lose. */
type Loss = "both" | "staged" | "unstaged";

const LOSSES: Record<Loss, { one: string; many: string; hint: string }> = {
  both: {
    one: "The staged version of this file exists nowhere else:",
    many: "The staged versions of these files exist nowhere else:",
    hint: "Pass -f to lose the changes.",
  },
  staged: {
    one: "This file has staged changes:",
    many: "These files have staged changes:",
    hint: "Pass --cached to only stop tracking, or -f to lose the changes.",
  },
  unstaged: {
    one: "This file has unstaged changes:",
    many: "These files have unstaged changes:",
    hint: "Pass --cached to only stop tracking, or -f to lose the changes.",
  },
};

/** The places besides the index that hold the staged version of a path. */
type Copies = "head+file" | "head" | "file" | "";

/** The loss that each kind of removal would cause, by the copies of the staged version. */
const LOSS_BY_COPIES: Record<Copies, { cached?: Loss; full?: Loss }> = {
  "head+file": {},
  "head": { full: "unstaged" },
  "file": { full: "staged" },
  "": { full: "both", cached: "both" },
};

/** Whether the worktree has exactly what an entry records. */
function isInWorktree(repo: Repository, files: WorktreeComparer, entry: IndexEntry): boolean {
  if (!isGitlinkMode(entry.mode)) return !entry.intentToAdd && !files.hasChanges(entry);

  // The comparison needs an index in which the submodule is not in conflict.
  const resolved = new GitIndex(repo.algorithm);
  resolved.add(makeEntry(entry.path, entry.mode, entry.id));
  return !submoduleHasChanges(repo, resolved, entry.path);
}

/** The loss that removing each path would cause. Paths that can safely go are left out. */
function lossesOf(
  context: Context,
  index: GitIndex,
  paths: readonly ByteString[],
  removal: "cached" | "full",
): { path: ByteString; loss: Loss }[] {
  const { repo } = context;
  const chosen = new Set(paths);
  const committed = flattenTree(repo, headTree(context));
  const files = new WorktreeComparer(repo, index);

  const isProtected = ({ path, mode, stage, intentToAdd }: IndexEntry): boolean => {
    if (!chosen.has(path) || (intentToAdd && removal === "cached")) return false;
    const info = files.info(path);
    return isGitlinkMode(mode)
      ? info !== undefined && (stage === 0 || stage === OUR_STAGE)
      : info?.isDirectory === false && stage === 0;
  };
  const copiesOf = (entry: IndexEntry): Copies => {
    const { id, mode } = committed.get(entry.path) ?? {};
    // A side of a conflict comes from a commit, so it is never the only copy.
    const isCommitted = entry.stage > 0 || (id === entry.id && mode === entry.mode);
    if (isInWorktree(repo, files, entry)) return isCommitted ? "head+file" : "file";
    return isCommitted ? "head" : "";
  };

  return index.entries.filter(isProtected).flatMap((entry) => {
    const loss = LOSS_BY_COPIES[copiesOf(entry)][removal];
    return loss === undefined ? [] : [{ path: entry.path, loss }];
  });
}

/** Fails if there are losses, with a paragraph for each kind. */
function refuseLosses(context: Context, losses: readonly { path: ByteString; loss: Loss }[]): void {
  if (losses.length === 0) return;

  const showsHints = context.config.bool("advice.rmhints", true);
  const paragraphs = Object.entries(LOSSES).map(([kind, { one, many, hint }]) => {
    const lines = losses.filter(({ loss }) => loss === kind).map(({ path }) => `    ${path}\n`);
    if (lines.length === 0) return "";
    const heading = lines.length === 1 ? one : many;
    return `error: ${heading}\n${lines.join("")}${showsHints ? `${hint}\n` : ""}`;
  });
  context.failureReason = "conflict";
  throw new Exit(1, paragraphs.join(""));
}

/** The paths to remove, and the pathspecs that match only outside the sparse checkout. */
function choosePaths(
  context: Context,
  index: GitIndex,
  specs: readonly ByteString[],
  options: RemoveOptions,
): { paths: ByteString[]; outside: ByteString[] } {
  const pathspec = makePathspec(context, specs, { isFile: (path) => index.hasPath(path) });
  if (pathspec.empty) die("Name the paths to remove");
  const matches = ({ path, mode }: IndexEntry) => pathspec.matches(path, isGitlinkMode(mode));
  const isInside = sparseLimit(context, index, options.sparse);

  const chosen = index.entries.filter((entry) => isInside(entry.path) && matches(entry));
  const paths = [...new Set(chosen.map(({ path }) => path))];
  const unused = pathspec.unmatched();

  // Matching the other entries too leaves only the pathspecs that match nothing at all.
  if (unused.length > 0) index.entries.forEach(matches);
  const unknown = pathspec.unmatched();
  if (unknown.length > 0 && !options.ignoreUnmatch) {
    decline("not_found", `'${unknown[0]}' did not match any file`);
  }

  for (const { typed, rooted } of options.recursive ? [] : pathspec.selectors) {
    const folder = rooted.replace(/(?<=[^/])$/, "/");
    if (paths.some((path) => path.startsWith(folder))) {
      die(`'${typed}' is a folder; pass -r to remove the files in it`);
    }
  }
  return { paths, outside: unused.filter((spec) => !unknown.includes(spec)) };
}

/** A removal that loses nothing, or nothing that the options protect. */
interface Removal {
  /** The paths that leave the index. */
  readonly entries: readonly ByteString[];
  /** The paths that leave the worktree, and the submodules among them. */
  readonly files: readonly ByteString[];
  readonly submodules: readonly ByteString[];
  readonly listing: ByteString;
  /** The pathspecs that the sparse checkout keeps from having an effect. */
  readonly outside: readonly ByteString[];
}

function planRemoval(
  context: Context,
  index: GitIndex,
  specs: readonly ByteString[],
  options: RemoveOptions,
): Removal {
  const { paths, outside } = choosePaths(context, index, specs, options);
  const isSubmodule = (path: ByteString) =>
    index.stages(path).some(({ mode }) => isGitlinkMode(mode));
  if (!options.force) {
    refuseLosses(context, lossesOf(context, index, paths, options.cached ? "cached" : "full"));
  }
  if (paths.some(isSubmodule)) refuseUnstagedSubmodules(context.repo, index);

  const entries = options.dryRun ? [] : paths;
  const files = options.cached ? [] : entries;
  const listing = options.quiet ? "" : paths.map((path) => `rm '${path}'\n`).join("");
  return { entries, files, submodules: files.filter(isSubmodule), listing, outside };
}

/** Removes what matches some pathspecs from the index and the worktree; returns the exit code. */
export function remove(
  context: Context,
  paths: readonly ByteString[],
  options: RemoveOptions,
): number {
  const { repo } = context;
  if (!options.cached) context.demandWorkTree();
  using lock = repo.lockIndex();
  const index = repo.readIndex();
  const { entries, files, submodules, listing, outside } = planRemoval(
    context,
    index,
    paths,
    options,
  );

  // Git takes the removal of a conflicted file for its resolution.
  const gate = new WorktreeGate(repo, options.force ? FORCE.named : ["conflict"], index);
  gate.check(files);
  for (const path of submodules) removeSubmodule(repo, index, path);
  for (const path of files) gate.remove(path);
  for (const path of entries) index.remove(path);
  if (entries.length > 0) repo.writeIndex(index, lock);

  context.out(listing);
  return reportOutsideSparse(context, outside);
}
