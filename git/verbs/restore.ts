/**
 * Restoring files from the index or from a revision.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { type Context, Exit } from "./context.ts";
import { treeArgument } from "./head_tree.ts";
import { conflictStyle } from "./merging/merge_settings.ts";
import { moverIfAsked, type Recursion } from "./recurse.ts";
import { mergeFile } from "../diff/merge_file.ts";
import { type GitIndex, makeEntry, unmergedPaths, unresolve } from "../index_file.ts";
import { readBlob } from "../objects/object_store.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import type { Pathspec } from "../pathspec.ts";
import { flattenTree, WorktreeComparer } from "../status.ts";
import { checkoutFile, removeWorktreeFile, type TreeFile } from "../worktree.ts";
import { prepareCheckout } from "../worktree_content.ts";
import { makePathspec, refuseUnmatched } from "./revisions.ts";

/** Where files go. */
export interface RestoreRequest {
  /** The revision to take them from. Default: the index. */
  source: ByteString | undefined;
  staged?: boolean;
  worktree: boolean;
  /** Whether files stay that the source lacks. */
  overlay?: boolean;
  ignoreUnmerged?: boolean;
  /** The side that unmerged files are taken from. */
  side?: "ours" | "theirs" | undefined;
  /** Writes unmerged files with conflict markers of this style. */
  merge?: ReturnType<typeof conflictStyle> | undefined;
  ignoreSkipWorktreeBits?: boolean;
  quiet?: boolean;
  recurseSubmodules?: Recursion;
  /** Whether to say how many were written. */
  counts?: boolean;
}

/** The stages of an unmerged file, merged again with conflict markers. */
export function mergeStages(
  context: Context,
  index: GitIndex,
  path: ByteString,
  style = conflictStyle(context),
): Uint8Array {
  const [base, ours, theirs] = [1, 2, 3].map((stage) => {
    const entry = index.get(path, stage);
    return entry === undefined ? new Uint8Array() : readBlob(context.repo.objects, entry.id);
  });
  return mergeFile(base!, ours!, theirs!, {
    style,
    labels: { base: "base", ours: "ours", theirs: "theirs" },
  }).data;
}

/** The worktree version of each unmerged path; mode 0 if it has none. */
function unmergedFiles(
  context: Context,
  index: GitIndex,
  paths: ByteString[],
  request: RestoreRequest,
): TreeFile[] {
  const { side } = request;
  const files: TreeFile[] = [];
  let errors = "";
  for (const path of paths) {
    const entry = index.get(path, side === "theirs" ? 3 : 2);
    if (side !== undefined) {
      if (entry || !request.overlay) files.push(entry ?? { path, mode: 0, id: "" });
      else errors += `error: The conflict in '${path}' lacks ${side.slice(0, -1)} side\n`;
    } else if (request.merge) {
      if (entry && index.get(path, 3)) {
        files.push({
          ...entry,
          id: context.repo.objects.write("blob", mergeStages(context, index, path, request.merge)),
        });
      } else errors += `error: Cannot merge '${path}' again: a side of its conflict is missing\n`;
    } else if (!request.ignoreUnmerged) errors += `error: '${path}' has an unresolved conflict\n`;
    else if (!request.quiet) context.warn(`'${path}' has an unresolved conflict`);
  }
  if (errors !== "") throw new Exit(1, errors);
  return files;
}

function chooseFiles(
  context: Context,
  index: GitIndex,
  spec: Pathspec,
  request: RestoreRequest,
): TreeFile[] {
  const wanted = ({ path, mode, id }: TreeFile) => {
    const known = index.get(path);
    // Another version than the index has is written even outside a sparse checkout.
    const skipped = known?.skipWorktree && (mode === 0 || (known.id === id && known.mode === mode));
    return (request.ignoreSkipWorktreeBits || !skipped) && spec.matches(path, isGitlinkMode(mode));
  };
  if (request.source !== undefined) {
    const tree = flattenTree(context.repo, treeArgument(context, request.source));
    const lacking = index.entries.filter(({ path }) => !tree.has(path));
    // A conflict that the source cannot replace stays a conflict.
    const unmerged = lacking.filter(({ stage, path }) =>
      stage > 0 && !request.overlay && spec.matches(path)
    );
    unmergedFiles(context, index, [...new Set(unmerged.map(({ path }) => path))], request);
    const gone = lacking.filter(({ stage }) => stage === 0 && !request.overlay)
      .map(({ path }) => ({ path, mode: 0, id: "" }));
    return gone.concat(Array.from(tree, ([path, file]) => ({ path, ...file }))).filter(wanted);
  }
  if (request.merge) unresolve(index, (path) => spec.matches(path));
  return unmergedFiles(
    context,
    index,
    unmergedPaths(index).filter((path) => spec.matches(path)),
    request,
  ).concat(index.entries.filter((entry) => entry.stage === 0 && wanted(entry)));
}

/** Restores what matches some pathspecs; returns the exit code. */
export function restore(
  context: Context,
  paths: readonly ByteString[],
  request: RestoreRequest,
): number {
  context.needWorkTree();
  const { repo } = context;
  const { source, staged, worktree } = request;
  let count = 0, recreated = 0;
  repo.updateIndex((index) => {
    const spec = makePathspec(context, paths);
    const files = chooseFiles(context, index, spec, request);
    refuseUnmatched(spec);
    const comparer = new WorktreeComparer(repo, index);
    if (worktree) prepareCheckout(repo, files.filter(({ mode }) => mode !== 0));
    const submodules = worktree
      ? moverIfAsked(context, request.recurseSubmodules, true)
      : undefined;
    for (const { path, mode, id } of files) {
      if (isGitlinkMode(mode)) submodules?.move(path, id);
      if (mode === 0) {
        if (worktree) removeWorktreeFile(repo, path, context.prefix);
        if (staged) index.remove(path);
        continue;
      }
      const known = index.get(path);
      const same = known?.id === id && known.mode === mode && !(staged && known.intentToAdd);
      if (
        same &&
        (!worktree ||
          comparer.state({ ...known, assumeValid: false, skipWorktree: false }) === "clean")
      ) continue;
      const entry = worktree ? checkoutFile(repo, path, mode, id) : makeEntry(path, mode, id);
      if (same) known.stat = entry.stat;
      else if (staged) index.add(entry);
      if (source === undefined && known === undefined && request.merge) recreated++;
      else count++;
    }
  });
  if (request.counts && recreated > 0) {
    context.err(`Brought back ${recreated} conflict${recreated === 1 ? "" : "s"}\n`);
  }
  if (request.counts && (count > 0 || recreated === 0)) {
    context.err(
      `Restored ${count} path${count === 1 ? "" : "s"} from ` +
        `${source === undefined ? "the index" : context.abbrev(treeArgument(context, source))}\n`,
    );
  }
  const head = repo.head() ?? repo.algorithm.zero;
  return context.runHook("post-checkout", [head, head, "0"]);
}
