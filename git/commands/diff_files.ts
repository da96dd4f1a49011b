/**
 * `git diff-files`: compares the index with the worktree.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { diffIndexWorktree } from "../status.ts";
import { makePathspec } from "../verbs/_revisions.ts";
import type { Cli } from "./_cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { diffResult, showUnmerged, unmergedPairs } from "./_diff_result.ts";

/** `git diff-files` */
export function run(cli: Cli, args: ByteString[]): number {
  cli.needWorkTree();
  const dashes = args.indexOf("--");
  const options = (dashes < 0 ? args : args.slice(0, dashes)).filter((one) => one.startsWith("-"));
  const paths = [
    ...(dashes < 0 ? args : args.slice(0, dashes)).filter((one) => !one.startsWith("-")),
    ...(dashes < 0 ? [] : args.slice(dashes + 1)),
  ];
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
