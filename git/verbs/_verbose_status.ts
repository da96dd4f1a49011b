/**
 * The patch below the text of `status -v` and `commit -v`.
 *
 * @module
 */
import type { GitIndex } from "../index_file.ts";
import { diffIndexWorktree, diffTreeIndex } from "../status.ts";
import { DiffOutput } from "./diff_output.ts";
import type { Context } from "./context.ts";
import { headTree, parentTree } from "./head_tree.ts";

/** The changes that `-v` shows: staged, and from level 2 unstaged. */
export function showVerbose(
  context: Context,
  index: GitIndex,
  level: number,
  amend: boolean,
  comment?: string,
): void {
  const prefix = comment === undefined ? "" : `${comment} `;
  const d = new DiffOutput();
  d.patch = d.given = true;
  d.applyConfig(context);
  if (level > 1) [d.output.oldPrefix, d.output.newPrefix] = ["c/", "i/"];
  const tree = amend ? parentTree(context) : headTree(context);
  const staged = d.process(context, diffTreeIndex(context.repo, tree, index, { cached: true }));
  if (level > 1 && staged.length > 0) {
    context.out(
      `${comment === undefined ? "" : `${comment}\n`}${prefix}Changes to be committed:\n`,
    );
  }
  context.out(d.show(context, staged, false));
  if (level > 1) {
    const unstaged = diffIndexWorktree(context.repo, index);
    if (unstaged.length > 0) {
      context.out(`${prefix}${"-".repeat(50)}\n${prefix}Changes not staged for commit:\n`);
      const e = Object.assign(new DiffOutput(), d, {
        output: { ...d.output, oldPrefix: "i/", newPrefix: "w/" },
      });
      context.out(e.show(context, unstaged, false));
    }
  }
}
