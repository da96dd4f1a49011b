/**
 * `git merge-one-file`: the usual program for `git merge-index`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { mergeTrees } from "../diff/merge_trees.ts";
import { findInTree } from "../revision.ts";
import { writeFilesTree } from "../worktree/status.ts";
import { conflictStyle } from "../verbs/merging/merge_settings.ts";
import { Exit } from "../verbs/context.ts";
import { checkoutFile } from "../worktree.ts";
import type { Cli } from "./cli.ts";
import { usageError } from "../verbs/option_parser.ts";
import { FORCE, WorktreeGate } from "../worktree/worktree_gate.ts";

/** `git merge-one-file` */
export function run(cli: Cli, args: ByteString[]): number {
  if (args.length !== 7) {
    throw usageError(
      "",
      "git merge-one-file BASE OURS THEIRS PATH BASE_MODE OUR_MODE THEIR_MODE",
    );
  }
  cli.demandWorkTree();
  const { repo } = cli, path = args[3]!;
  const [base, ours, theirs] = [0, 1, 2].map((i) =>
    writeFilesTree(repo, args[i] ? [[path, { id: args[i], mode: parseInt(args[i + 4]!, 8) }]] : [])
  );
  if (args[1] === "" && args[0] === "" && exists(path)) {
    return cli.error(`Cannot write ${path}: an untracked file is in the way`);
  }
  const result = mergeTrees(repo.objects, base, ours!, theirs!, { style: conflictStyle(cli) });
  const merged = findInTree(repo, result.tree, path);
  if (args[1] && args[2] && args[1] !== args[2]) cli.out(`Auto-merging ${path}\n`);
  if (!args[0] && !args[1]) cli.out(`Adding ${path}\n`);
  const gate = new WorktreeGate(repo, FORCE.checkout);
  const entry = merged && checkoutFile(gate, { ...merged, path });
  if (!result.clean) {
    throw new Exit(1, `ERROR: Cannot merge ${path}: the changes of the two sides conflict\n`);
  }
  if (entry === undefined && args[1]) gate.remove(path);
  repo.updateIndex((index) => entry ? index.add(entry) : index.remove(path));
  return 0;
}
