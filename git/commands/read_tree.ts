/**
 * `read-tree`: trees into the index.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { lstat } from "../_files.ts";
import { GitIndex, type IndexEntry, makeEntry } from "../index_file.ts";
import { peelTo } from "../objects/object_store.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import type { Repository } from "../repository.ts";
import { ensureSafePath } from "../safe_path.ts";
import { flattenTree, ignoreRulesOf, WorktreeComparer, writeIndexTree } from "../status.ts";
import { checkoutFile, removeWorktreeFile, SwitchError, switchTree } from "../worktree.ts";
import { type Cli, die, Exit } from "./_context.ts";
import { parseOptions, usageError } from "./_options.ts";

/** A file as trees and the index name it. */
interface Side {
  readonly mode: number;
  readonly id: string;
}

interface Write extends Side {
  readonly path: ByteString;
}

function same(x: Side | undefined, y: Side | undefined): boolean {
  return x === y || (x !== undefined && y !== undefined && x.id === y.id && x.mode === y.mode);
}

/** The result of a trivial merge: a side, `undefined` for a path that goes, `null` for a conflict. */
function threeWay(
  base: Side | undefined,
  ours: Side | undefined,
  theirs: Side | undefined,
  aggressive: boolean,
): Side | undefined | null {
  if (same(ours, theirs) && (ours !== undefined || aggressive)) return ours;
  if (same(base, theirs) && base !== undefined && (ours !== undefined || aggressive)) return ours;
  if (same(base, ours) && base !== undefined && (theirs !== undefined || aggressive)) return theirs;
  if (base === undefined && ours === undefined) return theirs;
  if (base === undefined && theirs === undefined && ours !== undefined) return ours;
  return null;
}

/** Refuses to write over files that nobody tracks. */
function refuseUntracked(repo: Repository, index: GitIndex, writes: readonly Write[]): void {
  const rules = ignoreRulesOf(repo, index);
  const lost = writes.filter(({ path, mode }) => {
    if (index.hasPath(path) || isGitlinkMode(mode)) return false;
    return lstat(repo.worktreePath(path)) !== undefined && !rules.isIgnored(path, false);
  });
  if (lost.length === 0) return;
  throw new Exit(
    128,
    lost.map(({ path }) =>
      `error: Untracked working tree file '${path}' would be overwritten by merge.\n`
    ).join(""),
  );
}

/** `git read-tree` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage =
    "git read-tree [(-m [--trivial] [--aggressive] | --reset | --prefix=<prefix>)\n                      [-u | -i]] [--index-output=<file>] [--no-sparse-checkout]\n                      (--empty | <tree-ish1> [<tree-ish2> [<tree-ish3>]])";
  const o = parseOptions(
    cli,
    args,
    "m reset u i n,dry-run v aggressive trivial empty prefix= index-output= exclude-per-directory= no-sparse-checkout q,quiet debug-unpack recurse-submodules?",
    usage,
  );
  const { repo } = cli;
  const trees = o.rest.map((name) => {
    const id = cli.tryRevision(name, { prefer: "treeish" });
    if (id === undefined) die(`Not a valid object name ${name}`);
    return peelTo(repo.objects, id, "tree") ?? die(`failed to unpack tree object ${name}`);
  });
  for (const tree of trees) {
    for (const [path, { mode }] of flattenTree(repo, tree)) ensureSafePath(path, mode);
  }
  using lock = repo.lockIndex();
  const index = repo.readIndex();
  const updates = o.flag("u");
  const dry = o.flag("dry-run");
  const prefix = o.text("prefix");
  if (o.flag("empty")) index.replaceAll([]);
  else if (prefix !== undefined) {
    const writes: Write[] = [];
    const base = prefix === "" || prefix.endsWith("/") ? prefix : `${prefix}/`;
    for (const [path, { mode, id }] of flattenTree(repo, trees[0])) {
      if (index.hasPath(base + path)) {
        throw new Exit(
          128,
          `error: Entry '${base}${path}' overlaps with '${base}${path}'.  Cannot bind.\n`,
        );
      }
      writes.push({ path: base + path, mode, id });
    }
    if (updates) refuseUntracked(repo, index, writes);
    if (dry) return 0;
    for (const { path, mode, id } of writes) {
      index.add(updates ? checkoutFile(repo, path, mode, id) : makeEntry(path, mode, id));
    }
  } else if (trees.length === 0) throw usageError("", usage);
  else if (o.flag("reset") || (!o.flag("m") && trees.length === 1)) {
    if (updates) switchTree(repo, index, undefined, trees.at(-1), { force: true, dry });
    else {
      const entries = [...flattenTree(repo, trees.at(-1))].map(([path, { mode, id }]) => {
        const known = o.flag("reset") || o.flag("m") ? index.get(path) : undefined;
        return known !== undefined && known.id === id && known.mode === mode
          ? known
          : makeEntry(path, mode, id);
      });
      index.replaceAll(entries);
    }
  } else if (trees.length === 3) {
    const [base, ours, theirs] = trees.map((tree) => flattenTree(repo, tree)) as [
      Map<string, { mode: number; id: string }>,
      Map<string, { mode: number; id: string }>,
      Map<string, { mode: number; id: string }>,
    ];
    const next = new GitIndex(repo.algorithm);
    const comparer = new WorktreeComparer(repo, index);
    const writes: Write[] = [];
    const removes: ByteString[] = [];
    const add = (entry: IndexEntry) => next.add(entry, { keepDirectoryConflicts: true });
    for (const path of [...new Set([...base.keys(), ...ours.keys(), ...theirs.keys()])].sort()) {
      const a = base.get(path), b = ours.get(path), c = theirs.get(path);
      const pick = threeWay(a, b, c, o.flag("aggressive"));
      const known = index.get(path);
      if (pick && known && same(known, pick)) {
        add(known);
        continue;
      }
      // The index may differ from our side only where it has the result already.
      if (known && !same(known, b)) {
        throw new Exit(
          128,
          `error: Entry '${path}' would be overwritten by merge. Cannot merge.\n`,
        );
      }
      const state = known && updates ? comparer.state(known) : "clean";
      if (known && state !== "clean" && (pick !== null || state !== "deleted")) {
        throw new Exit(128, `error: Entry '${path}' not uptodate. Cannot merge.\n`);
      }
      if (pick) {
        add(makeEntry(path, pick.mode, pick.id));
        writes.push({ path, ...pick });
      } else if (pick === undefined) {
        if (known) removes.push(path);
      } else {
        [a, b, c].forEach((side, i) => side && add(makeEntry(path, side.mode, side.id, i + 1)));
      }
    }
    if (updates) refuseUntracked(repo, index, writes);
    if (dry) return 0;
    if (updates) {
      for (const path of removes) removeWorktreeFile(repo, path);
      for (const { path, mode, id } of writes) add(checkoutFile(repo, path, mode, id));
    }
    index.replaceAll([...next.entries]);
  } else {
    const from = trees.length === 1 ? undefined : trees[0];
    try {
      if (from === undefined) {
        const entries = [...flattenTree(repo, trees[0])].map(([path, { mode, id }]) => {
          const known = index.get(path);
          return known !== undefined && known.id === id && known.mode === mode
            ? known
            : makeEntry(path, mode, id);
        });
        if (updates) switchTree(repo, index, writeIndexTree(repo, index), trees[0], { dry });
        else index.replaceAll(entries);
      } else switchTree(repo, index, from, trees[1], { updateWorktree: updates, dry });
    } catch (error) {
      if (!(error instanceof SwitchError)) throw error;
      throw new Exit(
        128,
        [
          ...error.conflicts.changed.map((path) =>
            `error: Entry '${path}' not uptodate. Cannot merge.\n`
          ),
          ...error.conflicts.untracked.map((path) =>
            `error: Untracked working tree file '${path}' would be overwritten by merge.\n`
          ),
        ].join(""),
      );
    }
  }
  if (dry) return 0;
  if (!index.unmerged && prefix === undefined && !o.flag("empty")) {
    writeIndexTree(repo, index, { dry: true });
  }
  repo.writeIndex(index, lock);
  return 0;
}
