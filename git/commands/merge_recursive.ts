/**
 * `git merge-recursive`: merges into index and worktree, with the bases given.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { mergeCommits, mergeTrees } from "../diff/merge_trees.ts";
import { applyMerge, showMerge } from "../verbs/merging/apply_merge.ts";
import { treeArgument } from "../verbs/head_tree.ts";
import { refuseConflicts } from "../verbs/merging/merge_into.ts";
import { mergeSettings } from "../verbs/merging/merge_settings.ts";
import type { Cli } from "./cli.ts";
import { usageError } from "../verbs/option_parser.ts";

/** `git merge-recursive` */
export function run(cli: Cli, args: ByteString[]): number {
  if (args.at(-3) !== "--") {
    throw usageError("", "git merge-recursive BASE... -- OURS THEIRS");
  }
  cli.demandWorkTree();
  refuseConflicts(cli, "Merging");
  const { repo } = cli;
  const [ours = "", theirs = ""] = args.slice(-2);
  const { options = [], bases = [] } = Object.groupBy(
    args.slice(0, -3),
    (word) => word.startsWith("--") ? "options" : "bases",
  );
  const settings = { ...mergeSettings(cli, options.map((word) => word.slice(2))), ours, theirs };
  const tree = (name: ByteString) => treeArgument(cli, name),
    commit = (name: ByteString) => cli.revision(`${name}^{commit}`);
  const result = bases.length === 1
    ? mergeTrees(repo.objects, tree(bases[0]!), tree(ours), tree(theirs), settings)
    : mergeCommits(
      repo.objects,
      commit(ours),
      commit(theirs),
      settings,
      bases.length === 0 ? undefined : bases.map(commit),
    );
  repo.updateIndex((index) => applyMerge(cli, index, tree(ours), result));
  showMerge(cli, result);
  return result.clean ? 0 : 1;
}
