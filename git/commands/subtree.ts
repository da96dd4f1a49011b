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
import { writeIndexTree } from "../worktree/status.ts";
import { mustRun, outputOf } from "../verbs/nested.ts";
import { storeCommit } from "../verbs/signing.ts";
import { requireClean } from "../verbs/stash_commit.ts";
import { die, Exit } from "../verbs/context.ts";
import { resetTo } from "../verbs/reset.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseTogether,
} from "../verbs/option_parser.ts";
import { encodingHeader, readForReuse } from "../verbs/commit_encoding.ts";

const USAGE =
  "git subtree (add | merge | pull | split | push) --prefix=FOLDER [options] [REPOSITORY] " +
  "[COMMIT]";

/** One call of the command. */
interface Job {
  readonly cli: Cli;
  readonly o: Options;
  readonly directory: ByteString;
  readonly operands: ByteString[];
}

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
    extra: encodingHeader(cli),
    message,
  }, false);
}

/** A commit of our history, and the project's commit whose files it has. */
interface StandIn {
  readonly id: ObjectId;
  readonly original: ObjectId;
}

/** Yields the stand-ins that the trailers of HEAD's history record, newest first. */
function* standIns({ cli, directory }: Job): Generator<StandIn> {
  const { objects } = cli.repo;
  for (const { id, parents } of walkCommits(objects, { include: [cli.revision("HEAD")] })) {
    const mark = markOf(readCommit(objects, id).message, directory);
    if (mark) yield { id: mark.mainline ? parents.at(-1)! : id, original: mark.split };
  }
}

/** Stores a stand-in for `commit`. */
function squash(
  { cli, directory }: Job,
  commit: ObjectId,
  parents: ObjectId[],
  summary: ByteString,
): ObjectId {
  const message = `Squashed '${directory}/' ${summary}\n` +
    `git-subtree-dir: ${directory}\ngit-subtree-split: ${commit}\n`;
  return newCommit(cli, cli.treeOf(commit), parents, message);
}

/** Extends the chain of stand-ins so that it ends with `commit`. */
async function caughtUp(job: Job, commit: ObjectId): Promise<ObjectId> {
  const { cli, directory } = job;
  const [newest] = standIns(job);
  const { id, original } = newest ??
    die(`Cannot squash into '${directory}': add it with 'git subtree add' first`, 1);
  if (original === commit) return id;

  const gained = await outputOf(cli, ["log", "--format=%h %s", commit, `^${original}`]);
  const lost = await outputOf(cli, ["log", "--format=REVERT: %h %s", original, `^${commit}`]);
  const range = `${cli.abbrev(original)}..${cli.abbrev(commit)}`;
  return squash(job, commit, [id], `changes from ${range}\n\n${gained}${lost}`);
}

function join({ cli, o, directory }: Job, commit: ObjectId, title: ByteString): void {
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

function named({ cli, operands }: Job): ObjectId {
  return cli.revision(`${operands[0]}^{commit}`);
}

async function fetched({ cli, operands }: Job): Promise<ObjectId> {
  await mustRun(cli, ["fetch", ...operands]);
  return cli.revision("FETCH_HEAD^{commit}");
}

async function intoNewFolder(job: Job, commit: ObjectId): Promise<void> {
  const { cli, o, directory } = job;
  const parent = o.flag("squash")
    ? squash(job, commit, [], `content from commit ${cli.abbrev(commit)}\n`)
    : commit;
  const title = parent === commit
    ? `Add '${directory}/' from commit '${parent}'`
    : `Merge commit '${parent}' as '${directory}'`;

  await mustRun(cli, ["read-tree", "-u", `--prefix=${directory}`, parent]);
  join(job, parent, title);
  if (!o.flag("quiet")) cli.err(`Added the subtree '${directory}'\n`);
}

async function intoFolder(job: Job, commit: ObjectId): Promise<void> {
  const { cli, o, directory } = job;
  const { repo } = cli;
  if (findInTree(repo, cli.treeOf(repo.head()), directory)?.mode !== MODE_TREE) {
    die(`Cannot merge into '${directory}': the last commit has no such folder`, 1);
  }

  const parent = o.flag("squash") ? await caughtUp(job, commit) : commit;
  await mustRun(cli, [
    "merge",
    `-Xsubtree=./${directory}`,
    ...o.forward("message"),
    "--no-ff",
    parent,
  ]);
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

function snapshotOf(cli: Cli, id: ObjectId, directory: ByteString): Snapshot {
  const commit = readForReuse(cli, id);
  const entry = findInTree(cli.repo, commit.tree, directory);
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
    ) => [id, { ...commit, tree: folder!, parents: relatedParents(commit) }]),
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

/** Splits a revision, and leaves the records that `--branch` and `--rejoin` ask for. */
function extracted(job: Job, revision: ByteString = job.operands[0] ?? "HEAD"): ObjectId {
  const { cli, o, directory } = job;
  refuseTogether(o, "rejoin", "squash");
  for (
    const name of o.flag("rejoin") ? [] : ["message", "squash"].filter((name) => o.given(name))
  ) {
    die(`--${name} is not supported without a merge`);
  }
  const commit = split(cli, o, directory, revision);
  const branch = o.text("branch");
  const updates = branch === undefined ? [] : [fastForward(cli, branch, commit)];

  if (o.flag("rejoin")) join(job, commit, `Split '${directory}/' into commit '${commit}'`);
  cli.repo.refs.transaction(updates);
  if (branch !== undefined && !o.flag("quiet")) {
    cli.err(`The branch '${branch}' now has the subtree\n`);
  }
  return commit;
}

function refspecOf({ operands }: Job): { source: ByteString; target: ByteString } {
  const { source = "HEAD", target = "" } = /^\+?(?:(?<source>.*):)?(?<target>.*)$/s.exec(
    operands[1]!,
  )!.groups!;
  return { source, target };
}

async function toRemote(job: Job, commit: ObjectId): Promise<void> {
  const { cli, operands } = job;
  cli.out(`Pushing the subtree to ${operands.join(" ")}\n`);
  await mustRun(cli, ["push", operands[0]!, `${commit}:refs/heads/${refspecOf(job).target}`]);
}

function toOutput({ cli }: Job, commit: ObjectId): void {
  cli.out(`${commit}\n`);
}

/** A form of the command line. Each takes one of the project's commits from a place to another. */
interface Route {
  readonly word: string;
  readonly operands: number;
  from(job: Job): ObjectId | Promise<ObjectId>;
  to(job: Job, commit: ObjectId): void | Promise<void>;
}

const ROUTES: readonly Route[] = [
  { word: "add", operands: 1, from: named, to: intoNewFolder },
  { word: "add", operands: 2, from: fetched, to: intoNewFolder },
  { word: "merge", operands: 1, from: named, to: intoFolder },
  { word: "pull", operands: 2, from: fetched, to: intoFolder },
  { word: "push", operands: 2, from: (job) => extracted(job, refspecOf(job).source), to: toRemote },
  { word: "split", operands: 0, from: extracted, to: toOutput },
  { word: "split", operands: 1, from: extracted, to: toOutput },
];

/** `git subtree` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  const [word = "", ...operands] = o.rest;
  cli.demandWorkTree();
  const directory = cli.pathArgument(o.text("prefix") ?? die("Name the folder with --prefix", 1));

  // The state of the folder decides which routes are open.
  const isNew = !exists(directory);
  const open = ROUTES.filter(({ to }) => (to === intoNewFolder) === isNew);
  const words = new Set(open.map((route) => route.word));
  if (!words.has(word)) {
    const folder = `the ${isNew ? "missing" : "existing"} folder '${directory}'`;
    die(`Cannot run '${word}' on ${folder}; use ${[...words].join(" or ")}`, 1);
  }
  const route = open.find((route) => route.word === word && route.operands === operands.length);
  if (route === undefined) throw new Exit(1, `usage: ${USAGE}\n`);

  const movesHead = isNew || route.to === intoFolder || o.flag("rejoin");
  if (movesHead) requireClean(cli, "change a subtree", 1);

  const job = { cli, o, directory, operands };
  await route.to(job, await route.from(job));
  return 0;
}
