/**
 * The patch below the text of `status -v` and `commit -v`.
 *
 * @module
 */
import type { GitIndex } from "../index_file.ts";
import { diffIndexWorktree, diffTreeIndex } from "../worktree/status.ts";
import { DiffOutput } from "./diff_output.ts";
import type { Context } from "./context.ts";
import { headTree, parentTree } from "./head_tree.ts";
import { joinLines } from "../_bytes.ts";

/** The changes that `-v` shows: staged, and from level 2 unstaged. */
export function showVerbose(
  context: Context,
  index: GitIndex,
  level: number,
  amend: boolean,
  comment?: string,
): void {
  const { repo } = context;
  const tree = amend ? parentTree(context) : headTree(context);
  const sections = [
    {
      compare: () => diffTreeIndex(repo, tree, index, { cached: true }),
      heading: [...comment === undefined ? [] : [""], "Changes to be committed:"],
      prefixes: { oldPrefix: "c/", newPrefix: "i/" },
    },
    {
      compare: () => diffIndexWorktree(repo, index),
      heading: ["-".repeat(50), "Changes not staged for commit:"],
      prefixes: { oldPrefix: "i/", newPrefix: "w/" },
    },
  ].slice(0, level);

  for (const { compare, heading, prefixes } of sections) {
    const diff = Object.assign(new DiffOutput(), { patch: true, given: true });
    // It shows all that will be committed, whatever `diff.relative` says.
    diff.relative = "";
    diff.applyConfig(context);
    const pairs = diff.process(context, compare());

    // A lone section needs nothing to tell it from another.
    if (sections.length > 1 && pairs.length > 0) {
      Object.assign(diff.output, prefixes);
      context.out(joinLines(heading.map((line) => `${comment ?? ""} ${line}`.trim())));
    }
    context.out(diff.show(context, pairs, false));
  }
}
