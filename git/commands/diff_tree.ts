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
import { makePathspec, parseRevs } from "../verbs/revisions.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { parseLogOptions } from "./_log_options.ts";
import { CommitPrinter } from "./_commit_printer.ts";
import { VALUE_OPTIONS } from "./_revision_arguments.ts";

/** `git diff-tree` */
export function run(cli: Cli, args: ByteString[]): number {
  const revs = parseRevs(cli, args, { takesValue: VALUE_OPTIONS });
  const { diff: d, rest } = parseDiffOptions(cli, revs.rest);
  let root = false, noCommitId = false, verbose = false, stdin = false, always = false;
  const logOptions: ByteString[] = [];
  for (const option of rest) {
    if (option === "--root") root = true;
    else if (option === "--no-commit-id") noCommitId = true;
    else if (option === "-v") verbose = true;
    else if (option === "--stdin") stdin = true;
    else if (option === "--always") always = true;
    else logOptions.push(option);
  }
  const settings = parseLogOptions(cli, logOptions);
  if (settings.rest.length > 0) {
    throw new Exit(
      129,
      "usage: git diff-tree [options] TREE [TREE] [PATH...]\n",
    );
  }
  if (settings.pretty !== "") verbose = true;
  else if (verbose) settings.pretty = "medium";
  if (!d.given) {
    if (d.combined === "cc") d.patch = true;
    else d.raw = true;
    d.given = true;
  }
  const { repo } = cli;
  const store = repo.objects;
  const pathspec = revs.paths.length > 0 ? makePathspec(cli, revs.paths) : undefined;
  if (settings.decorate === "auto") settings.decorate = "no";
  const tree = new CommitPrinter(cli, settings, d, {
    pathspec,
    verbose,
    always,
    diff: true,
    showRoot: root,
    noCommitId,
    rawFull: true,
  });
  let differs = false;
  const compareTrees = (a: ObjectId, b: ObjectId): void => {
    const pairs = diffTrees(store, a, b, {
      recursive: d.recursive || d.needsRecursion,
      showTrees: d.showTrees,
      pathspec,
    });
    const unchanged = d.copies === "harder"
      ? diffTrees(store, a, b, { unchanged: true }).filter((pair) => pair.status === "")
      : [];
    const found = d.process(cli, pairs, unchanged);
    differs ||= found.length > 0;
    if (!d.quiet) cli.out(d.show(cli, found, true));
  };
  const commitOne = (id: ObjectId, parents?: ObjectId[]): void => {
    if (tree.show({ id, parents: parents ?? commitLinks(store, id).parents })) differs = true;
  };
  const names = revs.names;
  if (names.length === 1) {
    const commit = peelTo(store, names[0]!.id, "commit");
    if (commit === undefined) {
      const { id } = names[0]!;
      cli.error(`Expected a commit, but ${id} is a ${store.describe(id)?.type}`);
    } else commitOne(commit);
  } else if (names.length === 2) {
    const [a, b] = names[1]!.negative && !names[0]!.negative
      ? [names[1]!, names[0]!]
      : [names[0]!, names[1]!];
    const treeA = peelTo(store, a.id, "tree") ?? die(`'${a.name}' does not lead to a tree`),
      treeB = peelTo(store, b.id, "tree") ?? die(`'${b.name}' does not lead to a tree`);
    compareTrees(treeA, treeB);
  } else if (!stdin) {
    throw new Exit(
      129,
      "usage: git diff-tree [options] TREE [TREE] [PATH...]\n",
    );
  }
  if (stdin) {
    for (const line of cli.stdinLines()) {
      const words = line.trim().split(/\s+/);
      const id = cli.tryRevision(words[0]!);
      if (id === undefined) {
        cli.out(`${line}\n`);
        continue;
      }
      if (store.describe(id)?.type === "tree" && words.length === 2) {
        cli.out(`${line}\n`);
        compareTrees(id, words[1]!);
      } else commitOne(id, words.length > 1 ? words.slice(1) : undefined);
      cli.flush();
    }
  }
  return (d.exitCode && differs ? 1 : 0) | (d.check && d.problems ? 2 : 0);
}
