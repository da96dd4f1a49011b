/**
 * `git merge-tree`: a merge without index or worktree.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { mergeCommits, type MergeConflict, type MergeTreesResult } from "../diff/merge_trees.ts";
import { octopusBases } from "../merge_base.ts";
import { quotePath } from "../text/quote.ts";
import { shownMessages, warnOfRenameLimit } from "../verbs/merging/apply_merge.ts";
import { mergeSettings } from "../verbs/merging/merge_settings.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";

const OPTIONS: OptionSpecs = [
  { names: ["allow-unrelated-histories"], negatable: false },
  { names: ["messages"] },
  { names: ["name-only"], negatable: false },
  { names: ["stdin"], negatable: false },
  { names: ["trivial-merge"] },
  { names: ["write-tree"] },
  { names: ["z"] },
];

const USAGE = "git merge-tree [options] OURS THEIRS";

function* pairsOfInput(cli: Cli): Generator<ByteString[]> {
  for (const line of cli.stdinLines()) {
    yield /^[^ ]* [^ ]*$/.test(line)
      ? line.split(" ").map((name) => name.trimEnd())
      : die(`Expected two commits on each line, but read '${line}'`);
  }
}

/** `git merge-tree --write-tree` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  const isBatch = o.flag("stdin");
  const isUnsupported = (o.rest.length === 3 && !o.given("write-tree")) ||
    (o.flag("trivial-merge") && o.values.size > 1);
  if (isUnsupported) {
    die("--trivial-merge, the form with three arguments, is not supported by this Git");
  }
  if (o.flag("trivial-merge") || !(isBatch || o.rest.length === 2)) throw usageError("", USAGE);

  for (const pair of isBatch ? pairsOfInput(cli) : [o.rest]) {
    const result = mergeNamed(cli, o, pair);
    report(cli, o, result);
    // A batch has the status of each merge in its output.
    if (!result.clean && !isBatch) return 1;
  }
  return 0;
}

function mergeNamed(
  cli: Cli,
  o: Options,
  [ours = "", theirs = ""]: readonly ByteString[],
): MergeTreesResult {
  const { objects } = cli.repo;
  const commitOf = (name: ByteString) =>
    cli.tryCommit(name) ?? die(`merge: ${name} - not something we can merge`, 1);
  const sides = [commitOf(ours), commitOf(theirs)] as const;
  const bases = octopusBases(objects, sides);

  return bases.length > 0 || o.flag("allow-unrelated-histories")
    ? mergeCommits(objects, ...sides, { ...mergeSettings(cli), ours, theirs }, bases)
    : die("refusing to merge unrelated histories; pass --allow-unrelated-histories to join them");
}

/** Returns what precedes the path in the records of a conflict. */
function stageColumns({ stages }: MergeConflict): ByteString[] {
  return stages.flatMap((side, at) =>
    side ? `${side.mode.toString(8).padStart(6, "0")} ${side.id} ${at + 1}\t` : []
  );
}

/** Prints a result as git-merge-tree(1) has it under "Output". */
function report(cli: Cli, o: Options, result: MergeTreesResult): void {
  const isRaw = o.flag("z") || o.flag("stdin");
  const hasMessages = o.toggle("messages") ?? !result.clean;
  const files = result.conflicts.flatMap((conflict) => {
    const name = isRaw
      ? conflict.path
      : quotePath(conflict.path, cli.config.bool("core.quotepath", true));
    return o.flag("name-only") ? name : stageColumns(conflict).map((columns) => columns + name);
  });

  const messages = hasMessages ? [shownMessages(result, isRaw)] : [];
  const text = [result.tree, ...files, "", ...messages].join(isRaw ? "\0" : "\n");
  cli.out(o.flag("stdin") ? `${Number(result.clean)}\0${text}\0` : text);
  if (hasMessages) warnOfRenameLimit(cli, result);
}
