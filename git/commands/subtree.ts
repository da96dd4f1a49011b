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
import { type Commit, MODE_TREE } from "../objects/objects.ts";
import type { RefUpdate } from "../refs/ref_store.ts";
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

/** A commit of the whole project, with what it says about the subtree. */
interface Snapshot {
  readonly id: ObjectId;
  readonly commit: Commit;
  /** The tree of the subtree's folder, if the commit has it. */
  readonly folder: ObjectId | undefined;
  /** Pairs of a commit and its counterpart in the subtree's history, as the trailers record them. */
  readonly pins: readonly (readonly [ObjectId, ObjectId])[];
}

function snapshotOf({ repo }: Cli, id: ObjectId, directory: ByteString): Snapshot {
  const commit = readCommit(repo.objects, id);
  const entry = findInTree(repo, commit.tree, directory);
  const { split, mainline } = markOf(commit.message, directory) ?? {};
  return {
    id,
    commit,
    folder: entry?.mode === MODE_TREE ? entry.id : undefined,
    pins: split === undefined
      ? []
      : (mainline ? [mainline, split] : [id]).map((from) => [from, split]),
  };
}

/**
 * Cuts a history, parents first, down to the graph that has to be copied. Its edges may lead to
 * pinned commits, and to those without the folder that descend from the subtree, which are its own.
 */
function graphToCopy(
  history: readonly Snapshot[],
  pinned: ReadonlyMap<ObjectId, ObjectId>,
): Map<ObjectId, Commit> {
  const holders = history.filter(({ folder }) => folder !== undefined);
  const related = new Set([...pinned.keys(), ...holders.map(({ id }) => id)]);
  const relatedParents = ({ parents }: Commit) => parents.filter((id) => related.has(id));
  for (const { id, commit } of history) {
    if (relatedParents(commit).length > 0) related.add(id);
  }

  return new Map(
    holders.filter(({ id }) => !pinned.has(id)).map((
      { id, commit, folder },
    ) => [id, { ...commit, tree: folder!, parents: relatedParents(commit), extra: [] }]),
  );
}

/** The history of a directory as a project of its own; the same commits every time. */
function split(cli: Cli, o: Options, directory: ByteString, name: ByteString): ObjectId {
  const { objects } = cli.repo;
  const include = [cli.revision(`${name}^{commit}`)];
  const history = Array.from(
    walkCommits(objects, { include, order: "topo", reverse: true }),
    ({ id }) => snapshotOf(cli, id, directory),
  );
  const counterparts = new Map(history.flatMap(({ pins }) => pins));
  const graph = graphToCopy(history, counterparts);

  const missing = [...counterparts.values()].find((id) => !objects.has(id));
  if (missing !== undefined) die(`the subtree's commit ${missing} is missing; fetch it first`);
  const tip = [...graph.keys()].at(-1) ?? die("No commit touches this folder", 1);

  for (const [id, draft] of graph) {
    const parents = [...new Set(draft.parents.map((parent) => counterparts.get(parent) ?? parent))];
    const copy = { ...draft, parents, message: (o.text("annotate") ?? "") + draft.message };
    counterparts.set(
      id,
      unchangedParent(cli, draft.tree, parents) ?? storeCommit(cli, copy, false),
    );
  }
  return counterparts.get(tip)!;
}

/** The parent that can stand for a commit: it has the same tree, and the others add no history. */
function unchangedParent(cli: Cli, tree: ObjectId, parents: ObjectId[]): ObjectId | undefined {
  return parents.find((parent) =>
    cli.treeOf(parent) === tree &&
    parents.every((other) => isAncestor(cli.repo.objects, other, parent))
  );
}

/** The update for `--branch`, which must not drop a commit. */
function fastForward({ repo }: Cli, branch: ByteString, newId: ObjectId): RefUpdate {
  const name = `refs/heads/${branch}`;
  const oldId = repo.refs.id(name);
  const [lost] = walkCommits(repo.objects, { include: oldId ? [oldId] : [], exclude: [newId] });
  return lost === undefined
    ? { name, oldId: oldId ?? repo.algorithm.zero, newId, message: "subtree split" }
    : die(`Cannot move the branch '${branch}' to ${newId}: that would lose ${lost.id}`, 1);
}

const OPTIONS: OptionSpecs = [
  { names: ["annotate"], kind: "value" },
  { names: ["b", "branch"], kind: "value" },
  { names: ["ignore-joins"], unread: "refused" },
  { names: ["m", "message"], kind: "value" },
  { names: ["onto"], kind: "value", unread: "refused" },
  { names: ["P", "prefix"], kind: "value" },
  { names: ["q", "quiet"] },
  { names: ["rejoin"] },
  { names: ["squash"] },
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
  cli.demandWorkTree();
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
  const branch = o.text("branch");
  const updates = branch === undefined ? [] : [fastForward(cli, branch, commit)];

  if (o.flag("rejoin")) {
    requireClean(cli, "rejoin a subtree", 1);
    join(cli, o, directory, commit, `Split '${directory}/' into commit '${commit}'`);
  }
  cli.repo.refs.transaction(updates);
  if (branch !== undefined && !o.flag("quiet")) {
    cli.err(`The branch '${branch}' now has the subtree\n`);
  }

  if (word === "push") await mustRun(cli, ["push", words[0]!, `${commit}:refs/heads/${target}`]);
  else cli.out(`${commit}\n`);
  return 0;
}
