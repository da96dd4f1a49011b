/**
 * `git log`: shows the history.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { showLineLog } from "./_line_log.ts";
import { namesNothing } from "./_revision_arguments.ts";
import { logSettings, needsDiff, printHistory } from "./_show_log.ts";

/** The commits that `--merge` looks at. */
function mergeRange(cli: Cli): ByteString {
  const other = cli.tryRevision("MERGE_HEAD") ?? die("Cannot use --merge: no merge is in progress");
  return `HEAD...${other}`;
}

/** Pathspecs for those files among `paths` that have conflicts. */
function conflictedPaths(cli: Cli, paths: readonly ByteString[]): ByteString[] {
  const pathspec = makePathspec(cli, paths);
  const entries = cli.repo.readIndex().entries.filter(({ path, stage }) =>
    stage > 0 && pathspec.matches(path)
  );
  return [...new Set(entries.map(({ path }) => `:(top,literal)${path}`))];
}

/** `git log` */
export function run(cli: Cli, args: ByteString[]): number {
  const dashes = args.includes("--") ? args.indexOf("--") : args.length;
  const at = args.slice(0, dashes).indexOf("--merge");
  const { revs, settings, diff } = logSettings(cli, at < 0 ? args : args.with(at, mergeRange(cli)));
  if (at >= 0) revs.paths = conflictedPaths(cli, revs.paths);
  if (settings.follow && revs.paths.length !== 1) die("--follow works with one path only");
  if (namesNothing(revs)) {
    const head = cli.repo.head();
    if (head === undefined) {
      const branch = cli.repo.headBranch()?.replace(/^refs\/heads\//, "");
      die(`The branch '${branch}' does not have any commits yet`);
    }
    revs.include.push({ id: head, name: "HEAD" });
  }
  if (settings.lineRanges.length > 0) return showLineLog(cli, revs, settings, diff);
  if (settings.walk.firstParent) diff.diffsMainlineOnly();
  const searching = diff.pickaxe !== undefined || diff.filter !== undefined;
  const { impliedPatches = "none" } = diff;
  const mergesOnly = impliedPatches === "merges" && !needsDiff(diff);
  if (impliedPatches !== "none" && !diff.given) diff.patch = diff.given = true;
  return printHistory(cli, revs, settings, diff, !searching, mergesOnly);
}
