/**
 * Taking files from the index or a tree, for `checkout` and `restore`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { mergeFile } from "../diff/merge_file.ts";
import { type GitIndex, makeEntry, unmergedPaths, unresolve } from "../index_file.ts";
import { readBlob } from "../objects/object_store.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import type { Pathspec } from "../pathspec.ts";
import { flattenTree, WorktreeComparer } from "../status.ts";
import { checkoutFile, removeWorktreeFile, type TreeFile } from "../worktree.ts";
import { prepareCheckout } from "../worktree_content.ts";
import { type Cli, die, Exit } from "./_context.ts";
import { treeArgument } from "./_head_tree.ts";
import { conflictStyle } from "./_merge_settings.ts";
import type { Options } from "./_options.ts";
import { applyChosenHunks } from "./_patch_mode.ts";
import { refuseUnmatched } from "./_pathspec_file.ts";
import { makePathspec } from "./_revision_arguments.ts";

/** Where files go. */
export interface RestoreRequest {
  /** The revision to take them from. Default: the index. */
  source: ByteString | undefined;
  staged: boolean;
  worktree: boolean;
  /** Whether files stay that the source lacks. */
  overlay: boolean;
  ignoreUnmerged: boolean;
  /** Whether to say how many were written. */
  counts: boolean;
}

/** The style that `--conflict` asks for. */
export function conflictOption(cli: Cli, o: Options): ReturnType<typeof conflictStyle> {
  const style = o.text("conflict") ?? conflictStyle(cli);
  return style === "merge" || style === "diff3" || style === "zdiff3"
    ? style
    : die(`unknown style '${style}' given for 'merge.conflictstyle'`);
}

/** The stages of an unmerged file, merged again with conflict markers. */
export function mergeStages(
  cli: Cli,
  index: GitIndex,
  path: ByteString,
  style = conflictStyle(cli),
): Uint8Array {
  const [base, ours, theirs] = [1, 2, 3].map((stage) => {
    const entry = index.get(path, stage);
    return entry === undefined ? new Uint8Array() : readBlob(cli.repo.objects, entry.id);
  });
  return mergeFile(base!, ours!, theirs!, {
    style,
    labels: { base: "base", ours: "ours", theirs: "theirs" },
  }).data;
}

/** What each unmerged path becomes in the worktree; mode 0 for nothing. */
function unmergedFiles(
  cli: Cli,
  o: Options,
  index: GitIndex,
  paths: ByteString[],
  request: RestoreRequest,
): TreeFile[] {
  const side = o.lastOf("ours", "theirs");
  const files: TreeFile[] = [];
  let errors = "";
  for (const path of paths) {
    const entry = index.get(path, side === "theirs" ? 3 : 2);
    if (side !== undefined) {
      if (entry || !request.overlay) files.push(entry ?? { path, mode: 0, id: "" });
      else errors += `error: path '${path}' does not have ${side.slice(0, -1)} version\n`;
    } else if (o.flag("merge") || o.flag("conflict")) {
      if (entry && index.get(path, 3)) {
        files.push({
          ...entry,
          id: cli.repo.objects.write("blob", mergeStages(cli, index, path, conflictOption(cli, o))),
        });
      } else errors += `error: path '${path}' does not have all necessary versions\n`;
    } else if (!request.ignoreUnmerged) errors += `error: path '${path}' is unmerged\n`;
    else if (!o.flag("quiet")) cli.warn(`path '${path}' is unmerged`);
  }
  if (errors !== "") throw new Exit(1, errors);
  return files;
}

function chooseFiles(
  cli: Cli,
  o: Options,
  index: GitIndex,
  spec: Pathspec,
  request: RestoreRequest,
): TreeFile[] {
  const wanted = ({ path, mode }: TreeFile) =>
    (o.flag("ignore-skip-worktree-bits") || !index.get(path)?.skipWorktree) &&
    spec.matches(path, isGitlinkMode(mode));
  if (request.source !== undefined) {
    const tree = flattenTree(cli.repo, treeArgument(cli, request.source));
    const gone = request.overlay
      ? []
      : index.entries.filter(({ path }) => !tree.has(path)).map(({ path }) => ({
        path,
        mode: 0,
        id: "",
      }));
    return gone.concat(Array.from(tree, ([path, file]) => ({ path, ...file }))).filter(wanted);
  }
  if (o.flag("merge") || o.flag("conflict")) unresolve(index, (path) => spec.matches(path));
  return unmergedFiles(
    cli,
    o,
    index,
    unmergedPaths(index).filter((path) => spec.matches(path)),
    request,
  ).concat(index.entries.filter((entry) => entry.stage === 0 && wanted(entry)));
}

/** Restores paths, by the options that `checkout` and `restore` share; returns the exit code. */
export function restorePaths(
  cli: Cli,
  o: Options,
  paths: ByteString[],
  request: RestoreRequest,
): number {
  const { repo } = cli;
  const { source, staged, worktree } = request;
  if (o.flag("patch")) {
    return applyChosenHunks(cli, !worktree ? "index" : staged ? "both" : "worktree", source, paths);
  }
  let count = 0, recreated = 0;
  repo.updateIndex((index) => {
    const spec = makePathspec(cli, paths);
    const files = chooseFiles(cli, o, index, spec, request);
    refuseUnmatched(spec);
    const comparer = new WorktreeComparer(repo, index);
    if (worktree) prepareCheckout(repo, files.filter(({ mode }) => mode !== 0));
    for (const { path, mode, id } of files) {
      if (mode === 0) {
        if (worktree) removeWorktreeFile(repo, path, cli.prefix);
        if (staged) index.remove(path);
        continue;
      }
      const known = index.get(path);
      const same = known?.id === id && known.mode === mode;
      if (
        same &&
        (!worktree ||
          comparer.state({ ...known, assumeValid: false, skipWorktree: false }) === "clean")
      ) continue;
      const entry = worktree ? checkoutFile(repo, path, mode, id) : makeEntry(path, mode, id);
      if (same) known.stat = entry.stat;
      else if (staged) index.add(entry);
      if (source === undefined && known === undefined && o.lastOf("merge", "conflict")) recreated++;
      else count++;
    }
  });
  if (request.counts && recreated > 0) {
    cli.err(`Recreated ${recreated} merge conflict${recreated === 1 ? "" : "s"}\n`);
  }
  if (request.counts && (count > 0 || recreated === 0)) {
    cli.err(
      `Updated ${count} path${count === 1 ? "" : "s"} from ${
        source === undefined ? "the index" : cli.abbrev(treeArgument(cli, source))
      }\n`,
    );
  }
  const head = repo.head() ?? repo.algorithm.zero;
  return cli.runHook("post-checkout", [head, head, "0"]);
}
