/**
 * `read-tree`: trees into the index.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists, joinPath } from "../_files.ts";
import { type GitIndex, type IndexEntry, makeEntry } from "../index_file.ts";
import { LockFile } from "../lock_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import type { Repository } from "../repository.ts";
import { ensureSafePath } from "../safe_path.ts";
import { flattenTree, WorktreeComparer, writeIndexTree } from "../status.ts";
import { moverIfAsked } from "../verbs/recurse.ts";
import { die, Exit } from "../verbs/context.ts";
import { obstacles } from "../verbs/reset.ts";
import {
  checkoutFile,
  removeWorktreeFile,
  SwitchError,
  switchTree,
  type TreeFile,
  untrackedGuard,
} from "../worktree.ts";
import { prepareCheckout } from "../worktree_content.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "./_options.ts";
import { isGitlinkMode } from "../objects/objects.ts";

/** A file as trees and the index name it. */
interface Side {
  readonly mode: number;
  readonly id: string;
}

function same(x: Side | undefined, y: Side | undefined): boolean {
  return x === y || (x !== undefined && y !== undefined && x.id === y.id && x.mode === y.mode);
}

/** The result of a trivial merge: a side, `undefined` for a path that goes, `null` for a conflict. */
function threeWay(
  bases: readonly (Side | undefined)[],
  ours: Side | undefined,
  theirs: Side | undefined,
  aggressive: boolean,
): Side | undefined | null {
  if (same(ours, theirs)) {
    return ours !== undefined || aggressive || bases.includes(undefined) ? ours : null;
  }

  const [keptByUs, keptByThem] = [ours, theirs].map((side) =>
    bases.some((base) => same(base, side))
  );
  if (theirs !== undefined && keptByUs && !keptByThem) return theirs;
  if (ours !== undefined && keptByThem && !keptByUs) return ours;
  const isDeleted = (ours === undefined && keptByThem) || (theirs === undefined && keptByUs);
  return aggressive && isDeleted ? undefined : null;
}

/** The base that a conflict records: the first that has the file, and none if each side matches one. */
function conflictBase(
  bases: readonly (Side | undefined)[],
  ours: Side | undefined,
  theirs: Side | undefined,
): Side | undefined {
  const isCrissCross = !same(ours, theirs) &&
    [ours, theirs].every((side) => bases.some((base) => same(base, side)));
  return isCrissCross ? undefined : bases.find((base) => base !== undefined);
}

/** Refuses to write over files that nobody tracks. */
function refuseUntracked(repo: Repository, index: GitIndex, writes: readonly TreeFile[]): void {
  const wouldLose = untrackedGuard(repo, index);
  const untracked = writes.filter(({ path, mode }) => wouldLose(path, mode)).map(({ path }) =>
    path
  );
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

function mergeThree(repo: Repository, o: Options, index: GitIndex, trees: ObjectId[]): Changes {
  const sides = trees.map((tree) => flattenTree(repo, tree));
  const comparer = new WorktreeComparer(repo, index);
  const changes: Changes = { writes: [], removes: [] };
  const entries: IndexEntry[] = [];
  for (
    const path of new Set(
      sides.flatMap((side) => [...side.keys()]).concat(index.entries.map((entry) => entry.path))
        .sort(),
    )
  ) {
    const bases = sides.map((side) => side.get(path));
    const [ours, theirs] = bases.splice(-2);
    const pick = threeWay(bases, ours, theirs, o.flag("aggressive"));
    const known = index.get(path);
    if (pick && known && same(known, pick)) {
      entries.push(known);
      continue;
    }
    // The index may differ from our side only where it has the result already.
    if (known && !same(known, ours)) {
      throw new Exit(
        128,
        `error: Cannot read the tree: it would replace the staged changes of '${path}'\n`,
      );
    }
    if (known && !o.flag("i") && comparer.hasChanges(known)) {
      throw new SwitchError({ changed: [path], untracked: [], removed: [] });
    }
    if (pick) {
      entries.push(makeEntry(path, pick.mode, pick.id));
      changes.writes.push({ path, ...pick });
    } else if (pick === undefined) {
      if (known) changes.removes.push(path);
    } else if (o.flag("trivial")) {
      throw new Exit(128, "error: Cannot merge trivially: both sides changed a file\n");
    } else {
      for (const [i, side] of [conflictBase(bases, ours, theirs), ours, theirs].entries()) {
        if (side) entries.push(makeEntry(path, side.mode, side.id, i + 1));
      }
    }
  }
  index.replaceAll(entries);
  return changes;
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
    if (updateWorktree) refuseUntracked(repo, repo.readIndex(), writes);
    if (dry || !updateWorktree) return;
    prepareCheckout(repo, writes);
    for (const path of removes) removeWorktreeFile(repo, path);
    for (const { path, mode, id } of writes) {
      index.add(checkoutFile(repo, path, mode, id), { keepDirectoryConflicts: true });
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
  { names: ["m"] },
  { names: ["reset"] },
  { names: ["u"] },
  { names: ["i"] },
  { names: ["n", "dry-run"] },
  { names: ["v"], unread: "harmless" },
  { names: ["aggressive"] },
  { names: ["trivial"] },
  { names: ["empty"] },
  { names: ["prefix"], kind: "value" },
  { names: ["index-output"], kind: "value" },
  { names: ["exclude-per-directory"], kind: "value", unread: "harmless" },
  { names: ["no-sparse-checkout"] },
  { names: ["q", "quiet"] },
  { names: ["recurse-submodules"], kind: "optional" },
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
  if (o.flag("u")) cli.needWorkTree();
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
