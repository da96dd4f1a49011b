/**
 * `git log`: shows the history.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./_cli.ts";
import { showLineLog } from "./_line_log.ts";
import { namesNothing } from "./_revision_arguments.ts";
import { logSettings, needsDiff, showLog } from "./_show_log.ts";

/** `git log` */
export function run(cli: Cli, args: ByteString[]): number {
  const { revs, settings, diff } = logSettings(cli, args);
  if (namesNothing(revs)) {
    const head = cli.repo.head();
    if (head === undefined) {
      const branch = cli.repo.headBranch()?.replace(/^refs\/heads\//, "");
      die(`your current branch '${branch}' does not have any commits yet`);
    }
    revs.include.push({ id: head, name: "HEAD" });
  }
  if (settings.lineRanges.length > 0) return showLineLog(cli, revs, settings, diff);
  if (settings.walk.firstParent) diff.firstParentMerges();
  const searching = diff.pickaxe !== undefined || diff.filter !== undefined;
  const mergesOnly = !needsDiff(diff) && diff.mergesNeedDiff && !diff.mergesImplyPatch;
  diff.finishMerges();
  return showLog(cli, revs, settings, diff, !searching, mergesOnly);
}
