/**
 * `git diff-tree`: compares two trees.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { makePathspec, parseRevs, type RevArguments } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { parseLogOptions } from "./_log_options.ts";
import { CommitPrinter } from "./_commit_printer.ts";
import { VALUE_OPTIONS } from "./_revision_arguments.ts";
import { usageError } from "../verbs/option_parser.ts";
import type { DiffOutput } from "../verbs/diff_output.ts";
import type { Pathspec } from "../pathspec.ts";
import type { WalkedCommit } from "../rev_list.ts";

const USAGE = "git diff-tree [options] TREE [TREE] [PATH...]";
/** The options that are neither those of `diff` nor those of `log`. */
const FLAGS = ["--always", "--no-commit-id", "--root", "--stdin", "-v"];

/** A piece of work, from the arguments or from a line of input. */
interface Task {
  /** A line to repeat in the output. */
  readonly echo?: ByteString;
  readonly commit?: WalkedCommit;
  readonly trees?: readonly ObjectId[];
}

function taskOfArguments(cli: Cli, names: RevArguments["names"]): Task {
  const store = cli.repo.objects;
  if (names.length === 2) {
    const trees = names.toSorted((a, b) => Number(b.negative) - Number(a.negative))
      .map(({ id, name }) => peelTo(store, id, "tree") ?? die(`'${name}' does not lead to a tree`));
    return { trees };
  }

  const { id: given } = names[0]!;
  const id = peelTo(store, given, "commit");
  if (id !== undefined) return { commit: { id, parents: commitLinks(store, id).parents } };
  cli.error(`Expected a commit, but ${given} is a ${store.describe(given)?.type}`);
  return {};
}

/** A line has two trees, or a commit and perhaps other parents for it. */
function taskOfLine(cli: Cli, line: ByteString): Task {
  const store = cli.repo.objects;
  const [first, ...others] = line.trim().split(/\s+/);
  const id = cli.tryRevision(first!);
  if (id === undefined) return { echo: line };

  return others.length === 1 && store.describe(id)?.type === "tree"
    ? { echo: line, trees: [id, ...others] }
    : { commit: { id, parents: others.length > 0 ? others : commitLinks(store, id).parents } };
}

function* tasksOf(cli: Cli, { names }: RevArguments, readsInput: boolean): Generator<Task> {
  const hasOperands = names.length === 1 || names.length === 2;
  if (!hasOperands && !readsInput) throw usageError("", USAGE);

  if (hasOperands) yield taskOfArguments(cli, names);
  for (const line of readsInput ? cli.stdinLines() : []) yield taskOfLine(cli, line);
}

/** Returns whether the trees differ. */
function showTrees(
  cli: Cli,
  diff: DiffOutput,
  [a, b]: readonly ObjectId[],
  pathspec: Pathspec | undefined,
): boolean {
  const store = cli.repo.objects;
  const recursive = diff.recursive || diff.needsRecursion;
  const changed = diffTrees(store, a, b, { recursive, showTrees: diff.showTrees, pathspec });
  const all = diff.copies === "harder" ? diffTrees(store, a, b, { unchanged: true }) : [];

  const pairs = diff.process(cli, changed, all.filter(({ status }) => status === ""));
  if (!diff.quiet) cli.out(diff.show(cli, pairs, true));
  return pairs.length > 0;
}

function printerFor(
  cli: Cli,
  diff: DiffOutput,
  words: ByteString[],
  pathspec: Pathspec | undefined,
): CommitPrinter {
  const defaults = ["--no-decorate", ...words.includes("-v") ? ["--pretty"] : []];
  const settings = parseLogOptions(cli, [
    ...defaults,
    ...words.filter((word) => !FLAGS.includes(word)),
  ]);
  if (settings.rest.length > 0) throw usageError("", USAGE);

  return new CommitPrinter(cli, settings, diff, {
    always: words.includes("--always"),
    diff: true,
    noCommitId: words.includes("--no-commit-id"),
    pathspec,
    rawFull: true,
    showRoot: words.includes("--root"),
    verbose: settings.pretty !== "",
  });
}

/** `git diff-tree` */
export function run(cli: Cli, args: ByteString[]): number {
  const revs = parseRevs(cli, args, { takesValue: VALUE_OPTIONS });
  const pathspec = revs.paths.length > 0 ? makePathspec(cli, revs.paths) : undefined;
  const { diff, rest } = parseDiffOptions(cli, revs.rest);
  if (!diff.given) diff[diff.combined === "cc" ? "patch" : "raw"] = diff.given = true;
  const printer = printerFor(cli, diff, rest, pathspec);

  let differs = false;
  for (const { echo, commit, trees } of tasksOf(cli, revs, rest.includes("--stdin"))) {
    if (echo !== undefined) cli.out(`${echo}\n`);
    if (commit ? printer.show(commit) : trees && showTrees(cli, diff, trees, pathspec)) {
      differs = true;
    }
    cli.flush();
  }
  return (diff.exitCode && differs ? 1 : 0) | (diff.check && diff.problems ? 2 : 0);
}
