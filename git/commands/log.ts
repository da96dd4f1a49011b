/**
 * `git log`: shows the history.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { type Cli, die } from "./_context.ts";
import { logSettings, needsDiff, showLog } from "./_show_log.ts";

/** `git log` */
export function run(cli: Cli, args: ByteString[]): number {
  const { revs, settings, diff } = logSettings(cli, args);
  if (revs.include.length === 0) {
    const head = cli.repo.head();
    if (head === undefined) {
      const branch = cli.repo.headBranch()?.replace(/^refs\/heads\//, "");
      die(`your current branch '${branch}' does not have any commits yet`);
    }
    revs.include.push({ id: head, name: "HEAD" });
  }
  if (settings.walk.firstParent) diff.firstParentMerges();
  const searching = diff.pickaxe !== undefined || diff.filter !== undefined;
  const mergesOnly = !needsDiff(diff) && diff.mergesNeedDiff && !diff.mergesImplyPatch;
  diff.finishMerges();
  return showLog(cli, revs, settings, diff, !searching, mergesOnly);
}
