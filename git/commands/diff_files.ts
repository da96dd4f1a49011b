/**
 * `git diff-files`: compares the index with the worktree.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { unlessFailing } from "../errors.ts";
import { diffIndexWorktree } from "../worktree/status.ts";
import { makePathspec } from "../verbs/revisions.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions, refuseLeftovers } from "./_diff_arguments.ts";
import { diffResult, showUnmerged, unmergedPairs } from "./_diff_result.ts";
import { usageError } from "../verbs/option_parser.ts";
import { VALUE_OPTIONS } from "./_revision_arguments.ts";

const USAGE = "git diff-files [options] [PATH...]";
/** The options that `diff` does not share. `-q` asks for silence about missing files, as always. */
const FLAGS = ["-0", "-1", "-2", "-3", "--base", "--ours", "--theirs", "-q"];

/** Every word but the options is a path, also that of a deleted file. Fails for a revision. */
function splitArguments(
  cli: Cli,
  args: readonly ByteString[],
): { options: ByteString[]; paths: ByteString[] } {
  const options: ByteString[] = [];
  const paths: ByteString[] = [];
  for (let i = 0; i < args.length; i++) {
    const word = args[i]!;
    if (word === "--") return { options, paths: paths.concat(args.slice(i + 1)) };
    if (word.startsWith("-")) {
      options.push(word);
      if (VALUE_OPTIONS.has(word) && i + 1 < args.length) options.push(args[++i]!);
    } else if (
      exists(cli.fileArgument(word)) || unlessFailing(() => cli.tryRevision(word)) === undefined
    ) {
      paths.push(word);
    } else throw usageError("", USAGE);
  }
  return { options, paths };
}

/** `git diff-files` */
export function run(cli: Cli, args: ByteString[]): number {
  cli.demandWorkTree();
  const { options, paths } = splitArguments(cli, args);
  const { diff: d, rest } = parseDiffOptions(cli, options);
  refuseLeftovers(rest, FLAGS);
  const base = rest.includes("-1") || rest.includes("--base")
    ? 1
    : rest.includes("-3") || rest.includes("--theirs")
    ? 3
    : rest.includes("-0")
    ? 0
    : 2;
  if (!d.given) d[d.combined === "" ? "raw" : "patch"] = true;
  const index = cli.repo.readIndex();
  const pathspec = paths.length > 0 ? makePathspec(cli, paths) : undefined;
  let pairs = diffIndexWorktree(cli.repo, index, pathspec, { refresh: false, statOnly: true });
  pairs = unmergedPairs(cli, index, pairs, base, d);
  if (pairs.some((pair) => pair.status === "U") && d.combined !== "") {
    return showUnmerged(cli, d, pairs);
  }
  return diffResult(cli, d, d.process(cli, pairs), true);
}
