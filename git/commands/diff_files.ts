/**
 * `git diff-files`: compares the index with the worktree.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { diffIndexWorktree } from "../status.ts";
import { makePathspec, parseRevs } from "../verbs/_revisions.ts";
import type { Cli } from "./_cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { diffResult, showUnmerged, unmergedPairs } from "./_diff_result.ts";
import { usageError } from "./_options.ts";
import { VALUE_OPTIONS } from "./_revision_arguments.ts";

/** `git diff-files` */
export function run(cli: Cli, args: ByteString[]): number {
  cli.needWorkTree();
  const { names, paths, rest: options } = parseRevs(cli, args, { takesValue: VALUE_OPTIONS });
  if (names.length > 0) {
    throw usageError(
      "",
      "git diff-files [-q] [-0 | -1 | -2 | -3 | -c | --cc] [<common-diff-options>] [<path>...]",
    );
  }
  const { diff: d, rest } = parseDiffOptions(cli, options);
  const base = rest.includes("-1") || rest.includes("--base")
    ? 1
    : rest.includes("-3") || rest.includes("--theirs")
    ? 3
    : rest.includes("-0")
    ? 0
    : 2;
  if (!d.given) d.raw = true;
  const index = cli.repo.readIndex();
  const pathspec = paths.length > 0 ? makePathspec(cli, paths) : undefined;
  let pairs = diffIndexWorktree(cli.repo, index, pathspec, { refresh: false, statOnly: true });
  pairs = unmergedPairs(cli, index, pairs, base, d);
  if (pairs.some((pair) => pair.status === "U") && d.combined !== "") {
    return showUnmerged(cli, d, pairs);
  }
  return diffResult(cli, d, d.process(cli, pairs), true);
}
