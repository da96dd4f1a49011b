/**
 * `git subtree`: keeps another project in a directory, and takes its history out again.
 *
 * Commits that join the two name the directory and the project's commit in the trailers
 * `git-subtree-dir` and `git-subtree-split`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { isAncestor } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { MODE_TREE } from "../objects/objects.ts";
import { walkCommits } from "../rev_list.ts";
import { findInTree } from "../revision.ts";
import { writeIndexTree } from "../status.ts";
import { mustRun, outputOf } from "../verbs/nested.ts";
import { storeCommit } from "../verbs/signing.ts";
import { requireClean } from "../verbs/stash_commit.ts";
import { die, Exit } from "../verbs/context.ts";
import { resetTo } from "../verbs/reset.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions, refuseTogether } from "./_options.ts";

const USAGE =
  "git subtree (add | merge | pull | split | push) --prefix=FOLDER [options] [REPOSITORY] " +
  "[COMMIT]";

/** The numbers of arguments that each subcommand takes. */
const ARGUMENT_COUNTS = new Map([
  ["add", [1, 2]],
  ["merge", [1]],
  ["pull", [2]],
  ["split", [0, 1]],
  ["push", [2]],
]);

/** The project's commit that a message names for a directory, and whether it is that of a join. */
function markOf(
  message: ByteString,
  directory: ByteString,
): { split: ObjectId; mainline: ObjectId | undefined } | undefined {
  const field = (name: string) =>
    new RegExp(`^git-subtree-${name}: (.*?)/?$`, "m").exec(message)?.[1];
  return field("dir") === directory && field("split")
    ? { split: field("split")!, mainline: field("mainline") }
    : undefined;
}

function newCommit(cli: Cli, tree: ObjectId, parents: ObjectId[], message: ByteString): ObjectId {
  return storeCommit(cli, {
    tree,
    parents,
    author: cli.ident("author"),
    committer: cli.ident("committer"),
    extra: [],
    message,
  }, false);
}

/** One commit for all that the project did since it was last squashed. */
async function squash(
  cli: Cli,
  directory: ByteString,
  commit: ObjectId,
  first: boolean,
): Promise<ObjectId> {
  const { objects } = cli.repo;
  const trailers = `\ngit-subtree-dir: ${directory}\ngit-subtree-split: ${commit}\n`;
  if (first) {
    return newCommit(
      cli,
      cli.treeOf(commit),
      [],
      `Squashed '${directory}/' content from commit ${cli.abbrev(commit)}\n${trailers}`,
    );
  }
  for (const { id, parents } of walkCommits(objects, { include: [cli.revision("HEAD")] })) {
    const mark = markOf(readCommit(objects, id).message, directory);
    if (mark === undefined) continue;
    if (mark.split === commit) return id;
    const changes = await outputOf(cli, ["log", "--format=%h %s", `${mark.split}..${commit}`]) +
      await outputOf(cli, ["log", "--format=REVERT: %h %s", `${commit}..${mark.split}`]);
    return newCommit(
      cli,
      cli.treeOf(commit),
      [mark.mainline === undefined ? id : parents.at(-1)!],
      `Squashed '${directory}/' changes from ${cli.abbrev(mark.split)}..${
        cli.abbrev(commit)
      }\n\n${changes}${trailers}`,
    );
  }
  die(`Cannot squash into '${directory}': add it with 'git subtree add' first`, 1);
}

function join(
  cli: Cli,
  o: Options,
  directory: ByteString,
  commit: ObjectId,
  title: ByteString,
): void {
  const { repo } = cli;
  const head = cli.revision("HEAD");
  const trailers = o.flag("squash")
    ? ""
    : `\ngit-subtree-dir: ${directory}\ngit-subtree-mainline: ${head}\ngit-subtree-split: ${commit}\n`;
  resetTo(
    cli,
    "soft",
    newCommit(
      cli,
      writeIndexTree(repo, repo.readIndex()),
      [head, commit],
      `${o.text("message") ?? title}\n${trailers}`,
    ),
  );
}

async function bringIn(
  cli: Cli,
  o: Options,
  directory: ByteString,
  words: ByteString[],
  first: boolean,
): Promise<void> {
  requireClean(cli, "change a subtree", 1);
  if (words.length === 2) await mustRun(cli, ["fetch", ...words]);
  let commit = cli.revision(`${words.length === 2 ? "FETCH_HEAD" : words[0]}^{commit}`);
  if (o.flag("squash")) commit = await squash(cli, directory, commit, first);
  if (!first) {
    return void await mustRun(cli, [
      "merge",
      "--no-ff",
      `-Xsubtree=${directory}`,
      ...o.forward("message"),
      commit,
    ]);
  }
  await mustRun(cli, ["read-tree", "-u", `--prefix=${directory}`, commit]);
  join(
    cli,
    o,
    directory,
    commit,
    o.flag("squash")
      ? `Merge commit '${commit}' as '${directory}'`
      : `Add '${directory}/' from commit '${commit}'`,
  );
  if (!o.flag("quiet")) cli.err(`Added the subtree '${directory}'\n`);
}

/** The history of a directory as a project of its own; the same commits every time. */
function split(cli: Cli, o: Options, directory: ByteString, name: ByteString): ObjectId {
  const { objects } = cli.repo;
  const tip = cli.revision(`${name}^{commit}`);
  const commits = Array.from(
    walkCommits(objects, { include: [tip], order: "topo", reverse: true }),
    ({ id }) => ({ id, ...readCommit(objects, id) }),
  );
  const copies = earlierSplits(cli, commits, directory);
  let latest: ObjectId | undefined;
  for (const { id, ...commit } of commits) {
    if (copies.has(id)) continue;
    const parents = [...new Set(commit.parents.flatMap((parent) => copies.get(parent) ?? []))];
    const entry = findInTree(cli.repo, commit.tree, directory);
    if (entry?.mode !== MODE_TREE) {
      // Without the folder, a commit on top of the subtree's history is one of the subtree's own.
      if (parents.length > 0) copies.set(id, id);
      continue;
    }

    const message = (o.text("annotate") ?? "") + commit.message;
    latest = unchangedParent(cli, entry.id, parents) ??
      storeCommit(cli, { ...commit, tree: entry.id, parents, extra: [], message }, false);
    copies.set(id, latest);
  }
  return latest ?? die("No commit touches this folder", 1);
}

/** The commits whose place in the subtree's history an earlier `add`, squash or `--rejoin` recorded. */
function earlierSplits(
  cli: Cli,
  commits: readonly { id: ObjectId; message: ByteString }[],
  directory: ByteString,
): Map<ObjectId, ObjectId> {
  const copies = new Map<ObjectId, ObjectId>();
  for (const { id, message } of commits) {
    const mark = markOf(message, directory);
    if (mark === undefined) continue;
    if (!cli.repo.objects.has(mark.split)) {
      die(`the subtree's commit ${mark.split} is missing; fetch it first`);
    }
    copies.set(mark.mainline ?? id, mark.split);
    if (mark.mainline !== undefined) copies.set(mark.split, mark.split);
  }
  return copies;
}

/** The parent that can stand for a commit: it has the same tree, and the others add no history. */
function unchangedParent(cli: Cli, tree: ObjectId, parents: ObjectId[]): ObjectId | undefined {
  return parents.find((parent) =>
    cli.treeOf(parent) === tree &&
    parents.every((other) => isAncestor(cli.repo.objects, other, parent))
  );
}

function updateBranch(cli: Cli, o: Options, branch: ByteString, commit: ObjectId): void {
  const { refs, objects } = cli.repo;
  const name = `refs/heads/${branch}`;
  const before = refs.id(name);
  if (before !== undefined && !isAncestor(objects, before, commit)) {
    die(`Cannot move the branch '${branch}' to ${commit}: that would lose commits`, 1);
  }
  refs.update({ name, newId: commit, message: "subtree split" });
  if (!o.flag("quiet")) {
    cli.err(`${before === undefined ? "Created" : "Updated"} branch '${branch}'\n`);
  }
}

const OPTIONS: OptionSpecs = [
  { names: ["q", "quiet"] },
  { names: ["P", "prefix"], kind: "value" },
  { names: ["annotate"], kind: "value" },
  { names: ["b", "branch"], kind: "value" },
  { names: ["ignore-joins"], unread: "refused" },
  { names: ["onto"], kind: "value", unread: "refused" },
  { names: ["rejoin"] },
  { names: ["squash"] },
  { names: ["m", "message"], kind: "value" },
];

/** `git subtree` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    USAGE,
  );
  const [word = "", ...words] = o.rest;
  const counts = ARGUMENT_COUNTS.get(word) ?? die(`There is no command '${word}'`, 1);
  if (!counts.includes(words.length)) throw new Exit(1, `usage: ${USAGE}\n`);
  cli.needWorkTree();
  const directory = cli.pathArgument(
    o.text("prefix") ?? die("Name the folder with --prefix", 1),
  );
  if (exists(directory) === (word === "add")) {
    die(
      word === "add"
        ? `Cannot add a subtree at '${directory}': the folder exists`
        : `There is no folder '${directory}'; create it with 'git subtree add'`,
      1,
    );
  }
  if (word !== "split" && word !== "push") {
    await bringIn(cli, o, directory, words, word === "add");
    return 0;
  }
  refuseTogether(o, "rejoin", "squash");
  if (word === "push") cli.out(`Pushing the subtree to ${words.join(" ")}\n`);
  const [, source, target] = /^\+?(?:(.*):)?(.*)$/.exec(words[1] ?? "")!;
  const commit = split(cli, o, directory, (word === "push" ? source : words[0]) ?? "HEAD");
  if (o.flag("rejoin")) {
    requireClean(cli, "rejoin a subtree", 1);
    join(cli, o, directory, commit, `Split '${directory}/' into commit '${commit}'`);
  }
  if (o.given("branch")) updateBranch(cli, o, o.text("branch")!, commit);
  if (word === "push") await mustRun(cli, ["push", words[0]!, `${commit}:refs/heads/${target}`]);
  else cli.out(`${commit}\n`);
  return 0;
}
