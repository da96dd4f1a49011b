/**
 * Restoring files from the index or from a revision.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { type Context, Exit } from "./context.ts";
import { treeArgument } from "./head_tree.ts";
import { conflictStyle, mergeVersions } from "./merging/merge_settings.ts";
import { undoRecord, writeStateFiles } from "./merging/merge_state.ts";
import { moverIfAsked, type Recursion } from "./recurse.ts";
import {
  type GitIndex,
  type IndexEntry,
  makeEntry,
  unmergedPaths,
  unresolve,
} from "../index_file.ts";
import { readBlob } from "../objects/object_store.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import type { Pathspec } from "../pathspec.ts";
import { diffTreeIndex, flattenTree, WorktreeComparer } from "../worktree/status.ts";
import { checkoutFile, type TreeFile } from "../worktree.ts";
import { prepareCheckout } from "../worktree/worktree_content.ts";
import { makePathspec, refuseUnmatched } from "./revisions.ts";
import { FORCE, WorktreeGate } from "../worktree/worktree_gate.ts";

/** Where files go. */
export interface RestoreRequest {
  /** Leaves a file that is marked with `--assume-unchanged`, if its entry is as wanted. */
  sparesAssumed?: boolean;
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
  return mergeVersions(context, { path, base: base!, ours: ours!, theirs: theirs! }, style).data;
}

const STAGES = { ours: 2, theirs: 3 } as const;

/**
 * The worktree version of each unmerged path; mode 0 if it has none. It is made of the sides that
 * the request draws on: one, both, or none, in which case the conflict has no version.
 */
function unmergedFiles(
  context: Context,
  index: GitIndex,
  paths: ByteString[],
  request: RestoreRequest,
): TreeFile[] {
  const { side, merge, overlay, ignoreUnmerged, quiet } = request;
  const stages = side ? [STAGES[side]] : merge ? Object.values(STAGES) : [];
  const isComplete = (path: ByteString) =>
    stages.length > 0 && stages.every((stage) => index.get(path, stage));
  const takesDeletions = side !== undefined && !overlay;

  const trouble = stages.length === 0 ? "is unresolved" : "lacks a side that is needed";
  const notes = paths.filter((path) => !takesDeletions && !isComplete(path))
    .map((path) => `The conflict in '${path}' ${trouble}`);
  if (ignoreUnmerged && stages.length === 0) {
    for (const note of quiet ? [] : notes) context.warn(note);
    return [];
  }
  if (notes.length > 0) {
    context.failureReason = "conflict";
    throw new Exit(1, notes.map((note) => `error: ${note}\n`).join(""));
  }

  const files = paths.map((path) => index.get(path, stages[0]) ?? { path, mode: 0, id: "" });
  const remerge = (path: ByteString) =>
    context.repo.objects.write("blob", mergeStages(context, index, path, merge));
  return side ? files : files.map((file) => ({ ...file, id: remerge(file.path) }));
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

/** The entry that has this very version of a file, if any. */
function entryWith(index: GitIndex, { path, mode, id }: TreeFile): IndexEntry | undefined {
  const entry = index.get(path);
  return entry?.id === id && entry.mode === mode ? entry : undefined;
}

/** Gives the index these versions; returns those that it lacked. */
function restoreEntries(index: GitIndex, files: readonly TreeFile[]): TreeFile[] {
  const outdated = files.filter((file) => entryWith(index, file)?.intentToAdd !== false);
  for (const { path, mode, id } of outdated) {
    if (mode === 0) index.remove(path);
    else index.add(makeEntry(path, mode, id));
  }
  return outdated;
}

/** Gives the worktree these versions; returns entries for the files that had to be written. */
function restoreFiles(
  context: Context,
  index: GitIndex,
  files: readonly TreeFile[],
  { recurseSubmodules, sparesAssumed }: RestoreRequest,
): IndexEntry[] {
  const { repo } = context;
  const wanted = files.filter(({ mode }) => mode !== 0);
  const gate = new WorktreeGate(repo, FORCE.named, index);
  prepareCheckout(repo, wanted);

  for (const { path, mode } of files) {
    if (mode === 0) gate.remove(path);
  }
  const submodules = moverIfAsked(context, recurseSubmodules, true);
  for (const { path, mode, id } of wanted) if (isGitlinkMode(mode)) submodules?.move(path, id);

  const comparer = new WorktreeComparer(repo, index);
  const outdated = wanted.filter((file) => {
    const entry = entryWith(index, file);
    if (sparesAssumed && entry?.assumeValid) return false;
    return !entry ||
      comparer.state({ ...entry, assumeValid: false, skipWorktree: false }) !== "clean";
  });
  return outdated.map((file) => checkoutFile(gate, file));
}

/** Restores what matches some pathspecs; returns the exit code. */
export function restore(
  context: Context,
  paths: readonly ByteString[],
  request: RestoreRequest,
): number {
  context.demandWorkTree();
  const { repo } = context;
  const { source } = request;
  const isInSource = (path: ByteString) =>
    source !== undefined && flattenTree(repo, treeArgument(context, source)).has(path);

  const count = repo.updateIndex((index) => {
    const isFile = (path: ByteString) =>
      request.worktree === true && (index.hasPath(path) || isInSource(path));
    const spec = makePathspec(context, paths, { isFile });
    const files = chooseFiles(context, index, spec, request);
    refuseUnmatched(spec);

    const written = request.worktree ? restoreFiles(context, index, files, request) : [];
    const staged = request.staged ? restoreEntries(index, files) : [];
    for (const file of written) {
      const entry = entryWith(index, file);
      if (entry !== undefined) entry.stat = file.stat;
    }
    return new Set([...written, ...staged].map(({ path }) => path)).size;
  });

  if (request.staged) noteDiscardedSquash(context);

  if (request.counts) {
    context.err(
      `Restored ${count} path${count === 1 ? "" : "s"} from ${request.source ?? "the index"}\n`,
    );
  }
  const head = repo.head() ?? repo.algorithm.zero;
  return context.runHook("post-checkout", [head, head, "0"]);
}

/** Once nothing of a squash is staged, `Git.abort()` must not take later work for a resolution. */
function noteDiscardedSquash(context: Context): void {
  if (!exists(context.gitPath("AUTO_MERGE_SQUASH"))) return;

  const { repo } = context;
  const index = repo.readIndex();
  const tree = context.treeOf(repo.head());
  if (index.unmerged || diffTreeIndex(repo, tree, index, { cached: true }).length > 0) return;
  writeStateFiles(context, { AUTO_MERGE_SQUASH: undoRecord(tree, tree) });
}
