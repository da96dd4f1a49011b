/**
 * `read-tree`: trees into the index.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists, joinPath } from "../_files.ts";
import { GitIndex, type IndexEntry, makeEntry } from "../index_file.ts";
import { LockFile } from "../lock_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import type { Repository } from "../repository.ts";
import { ensureSafePath } from "../worktree/safe_path.ts";
import { flattenTree, WorktreeComparer, writeIndexTree } from "../worktree/status.ts";
import { moverIfAsked } from "../verbs/recurse.ts";
import { die, Exit } from "../verbs/context.ts";
import { obstacles } from "../verbs/reset.ts";
import { checkoutFile, SwitchError, switchTree, type TreeFile } from "../worktree.ts";
import { prepareCheckout } from "../worktree/worktree_content.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { FORCE, WorktreeGate } from "../worktree/worktree_gate.ts";

/** A file as trees and the index name it. */
interface Side {
  readonly mode: number;
  readonly id: string;
}

const ABSENT = "";

/** A text that is equal for equal versions of a file. */
function keyOf(side: Side | undefined): string {
  return side === undefined ? ABSENT : `${side.mode} ${side.id}`;
}

/**
 * The entries that a merge without a look at content leaves of a path, given its versions in the
 * bases and then in the two heads. A version wins if the heads agree on it, or if it is the only one
 * that no base has. A deletion wins only in an aggressive merge.
 */
function mergedEntries(
  path: ByteString,
  versions: (Side | undefined)[],
  aggressive: boolean,
): IndexEntry[] {
  const [bases, heads] = [versions.slice(0, -2), versions.slice(-2)];
  const inherited = new Set(bases.map(keyOf));
  const offered = new Map(heads.map((head) => [keyOf(head), head]));
  const contenders = [...offered.keys()].filter((key) => offered.size === 1 || !inherited.has(key));

  const winner = contenders.length === 1 ? offered.get(contenders[0]!) : undefined;
  const isUnwanted = offered.has(ABSENT) && contenders.every((key) => key === ABSENT);
  if (isUnwanted && (aggressive || (offered.size === 1 && inherited.has(ABSENT)))) return [];

  // Without a contender, each head has a base on its side, and none of them is the common one.
  const base = contenders.length === 0 ? undefined : bases.find(Boolean);
  const byStage = winner ? [winner] : [undefined, base, ...heads];
  return byStage.flatMap((side, stage) => side ? makeEntry(path, side.mode, side.id, stage) : []);
}

/** Refuses to write over files that nobody tracks. */
function refuseUntracked(gate: WorktreeGate, writes: readonly TreeFile[]): void {
  const untracked = writes.filter(({ path, mode }) => gate.losesUntracked(path, mode)).map((
    { path },
  ) => path);
  if (untracked.length > 0) throw new SwitchError({ changed: [], untracked, removed: [] });
}

/** The changes to the worktree. */
interface Changes {
  writes: TreeFile[];
  removes: ByteString[];
}

function bindTree(repo: Repository, index: GitIndex, tree: ObjectId, prefix: ByteString): Changes {
  const writes = Array.from(
    flattenTree(repo, tree),
    ([path, file]) => ({ path: joinPath(prefix, path), ...file }),
  );
  for (const { path, mode, id } of writes) {
    if (index.hasPath(path)) {
      throw new Exit(128, `error: Cannot add '${path}': the index already has that path\n`);
    }
    index.add(makeEntry(path, mode, id));
  }
  return { writes, removes: [] };
}

/** Fails if some entries hold work that `ours` lacks, in the index or in their files. */
function refuseLostWork(
  entries: readonly IndexEntry[],
  ours: ReadonlyMap<ByteString, Side>,
  files: WorktreeComparer | undefined,
): void {
  const changed = entries
    .filter((entry) => keyOf(entry) !== keyOf(ours.get(entry.path)) || files?.hasChanges(entry))
    .map(({ path }) => path);
  if (changed.length > 0) throw new SwitchError({ changed, untracked: [], removed: [] });
}

/** Merges the trees without regard to the index, and then makes the index follow the result. */
function mergeThree(repo: Repository, o: Options, index: GitIndex, trees: ObjectId[]): Changes {
  const sides = trees.map((tree) => flattenTree(repo, tree));
  const paths = new Set(sides.flatMap((side) => [...side.keys()]));
  const merged = new GitIndex(repo.algorithm);
  merged.replaceAll(
    [...paths].flatMap((path) =>
      mergedEntries(path, sides.map((side) => side.get(path)), o.flag("aggressive"))
    ),
  );
  if (merged.unmerged && o.flag("trivial")) {
    throw new Exit(128, "error: Cannot merge trivially: both sides changed a file\n");
  }

  const isIn = (other: GitIndex, entry: IndexEntry) =>
    keyOf(other.get(entry.path, entry.stage)) === keyOf(entry);
  const leaving = index.entries.filter((entry) => !isIn(merged, entry));
  const arriving = merged.entries.filter((entry) => !isIn(index, entry));
  refuseLostWork(
    leaving,
    sides.at(-2)!,
    o.flag("i") ? undefined : new WorktreeComparer(repo, index),
  );

  index.replaceAll(index.entries.filter((entry) => isIn(merged, entry)).concat(arriving));
  return {
    writes: arriving.filter(({ stage }) => stage === 0),
    removes: leaving.map(({ path }) => path).filter((path) => !merged.hasPath(path)),
  };
}

function readTrees(cli: Cli, o: Options, index: GitIndex, trees: ObjectId[]): void {
  const { repo } = cli;
  const submodules = moverIfAsked(cli, o.optional("recurse-submodules"), o.flag("reset"));
  const prefix = o.text("prefix");
  const updateWorktree = o.flag("u"), dry = o.flag("dry-run");
  if (prefix !== undefined || (o.flag("m") && trees.length >= 3)) {
    const { writes, removes } = prefix === undefined
      ? mergeThree(repo, o, index, trees)
      : bindTree(repo, index, trees[0]!, prefix);
    if (!updateWorktree) return;

    const gate = new WorktreeGate(repo, FORCE.checkout, repo.readIndex());
    refuseUntracked(gate, writes);
    if (dry) return;
    gate.check([...removes, ...writes.map(({ path }) => path)]);
    prepareCheckout(repo, writes);
    for (const path of removes) gate.remove(path);
    for (const { path, mode, id } of writes) {
      index.add(checkoutFile(gate, { path, mode, id }), { keepDirectoryConflicts: true });
      if (isGitlinkMode(mode)) submodules?.move(path, id);
    }
  } else if (o.flag("m") || o.flag("reset")) {
    const sparse = updateWorktree && !o.flag("no-sparse-checkout");
    const discardIndex = trees.length === 1 || !exists(repo.indexPath);
    switchTree(repo, index, trees.at(-2), trees.at(-1), {
      force: o.flag("reset"),
      discardAssumed: true,
      checkWorktree: !o.flag("i") && !repo.bare,
      discardIndex,
      updateWorktree,
      dry,
      sparse,
      submodules,
    });
  } else {
    index.replaceAll([]);
    for (const tree of trees) {
      for (const [path, { mode, id }] of flattenTree(repo, tree)) {
        index.add(makeEntry(path, mode, id));
      }
    }
  }
}

const OPTIONS: OptionSpecs = [
  { names: ["aggressive"] },
  { names: ["n", "dry-run"] },
  { names: ["empty"] },
  { names: ["exclude-per-directory"], kind: "value", unread: "harmless" },
  { names: ["i"] },
  { names: ["index-output"], kind: "value" },
  { names: ["m"] },
  { names: ["no-sparse-checkout"] },
  { names: ["prefix"], kind: "value" },
  { names: ["q", "quiet"] },
  { names: ["recurse-submodules"], kind: "optional" },
  { names: ["reset"] },
  { names: ["trivial"] },
  { names: ["u"] },
  { names: ["v"], unread: "harmless" },
];

/** `git read-tree` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git read-tree [options] (--empty | TREE [TREE [TREE]])";
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    usage,
  );
  const { repo } = cli;
  const trees = o.rest.map((name) => {
    const id = cli.tryRevision(name, { prefer: "treeish" }) ??
      die(`Cannot find an object named '${name}'`);
    return peelTo(repo.objects, id, "tree") ?? die(`'${name}' does not lead to a tree`);
  });
  const merges = o.lastOf("m", "reset", "prefix") !== undefined;
  if (o.flag("u") && !merges) die("-u works only with -m, --reset or --prefix");
  if (o.flag("empty") && trees.length > 0) die("Cannot combine --empty with a tree");
  if (merges && trees.length === 0) die("Name a tree to merge");
  if (o.flag("u")) cli.demandWorkTree();
  for (const tree of trees) {
    for (const [path, { mode }] of flattenTree(repo, tree)) ensureSafePath(path, mode);
  }
  using lock = LockFile.take(o.text("index-output") ?? repo.indexPath);
  const index = repo.readIndex();
  if (merges && !o.flag("reset") && index.unmerged) {
    die("The index has conflicts; resolve them first");
  }
  try {
    readTrees(cli, o, index, trees);
  } catch (error) {
    throw error instanceof SwitchError
      ? new Exit(128, o.flag("quiet") ? "" : obstacles(error))
      : error;
  }
  if (o.flag("dry-run")) return 0;
  if (!index.unmerged) writeIndexTree(repo, index, { dry: true });
  repo.writeIndex(index, lock);
  return 0;
}
