/**
 * The places outside the object store that name objects, listed for `fsck` without a look at the
 * objects themselves (git-fsck, "Options": the heads of the unreachability trace).
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { stat } from "../_files.ts";
import { unlessFailing } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { isGitlinkMode, parseSignature } from "../objects/objects.ts";
import type { FileRefStore } from "../refs/ref_store.ts";
import { openRefStore } from "../refs/reftable_store.ts";
import type { Repository } from "../repository.ts";
import { listWorktrees } from "../worktree/worktree_list.ts";
import { DAMAGE, failure, type Finding } from "./_fsck_census.ts";

/** A mention of an object that keeps it alive. */
export interface Root {
  kind: "argument" | "ref" | "branch" | "reflog" | "staged" | "cachedTree" | "resolved";
  id: ObjectId;
  /** The place of the mention, for errors. */
  holder: ByteString;
  /** The object's name for `--name-objects`. */
  name: ByteString | undefined;
}

/** The refs of each worktree, with the prefix that reaches them from the current one. */
function refStores(repository: Repository): { prefix: ByteString; refs: FileRefStore }[] {
  const { paths, algorithm } = repository;
  const here = stat(paths.gitDir)?.ino;
  return listWorktrees(repository).map(({ gitDir, id }) => {
    const foreign = id === undefined ? "main-worktree/" : `worktrees/${id}/`;
    return {
      prefix: stat(gitDir)?.ino === here ? "" : foreign,
      refs: openRefStore(gitDir, paths.commonDir, algorithm),
    };
  });
}

function refRoot(name: ByteString, id: ObjectId): Root {
  return { kind: name.startsWith("refs/heads/") ? "branch" : "ref", id, holder: name, name };
}

/** A HEAD must hold an ID, or name a branch (gitrepository-layout). */
function remarksOnHead(refs: FileRefStore, name: ByteString, hasCommit: boolean): Finding[] {
  const value = unlessFailing(() => refs.read("HEAD"));
  const target = value?.kind === "symbolic" ? value.target : undefined;
  const branch = target?.match(/^refs\/heads\/(.*)/)?.[1];
  if (hasCommit && (target === undefined || branch !== undefined)) return [];
  if (branch !== undefined) {
    return [{
      text: `notice: ${name} is on the branch ${branch}, which has no commits`,
      damage: 0,
    }];
  }
  const content = target ?? (value === undefined ? "nothing readable" : "the null ID");
  return [failure(`${name} must name a branch or a commit, but holds ${content}`, DAMAGE.refs)];
}

/** Lists the refs and every worktree's HEAD, and what is wrong with the latter. */
export function refRoots(repository: Repository): { roots: Root[]; findings: Finding[] } {
  const roots = repository.refs.list().filter(({ id }) => id !== undefined)
    .map(({ name, id }) => refRoot(name, id));
  const findings: Finding[] = [];
  for (const { prefix, refs } of refStores(repository)) {
    const id = unlessFailing(() => refs.id("HEAD"));
    const hasCommit = id !== undefined && id !== repository.algorithm.zero;
    if (hasCommit) roots.push(refRoot(`${prefix}HEAD`, id));
    findings.push(...remarksOnHead(refs, `${prefix}HEAD`, hasCommit));
  }
  return { roots, findings };
}

/** Lists both sides of each entry of each reflog. */
export function reflogRoots(repository: Repository): Root[] {
  const logs = refStores(repository).flatMap(({ prefix, refs }) =>
    refs.logNames().map((name) => ({ ref: prefix + name, entries: refs.readLog(name) ?? [] }))
  );
  return logs.flatMap(({ ref, entries }) => {
    const holder = `The reflog of ${ref}`;
    return entries.flatMap(({ oldId, newId, who }): Root[] => [
      { kind: "reflog", id: oldId, holder, name: undefined },
      { kind: "reflog", id: newId, holder, name: `${ref}@{${parseSignature(who).time}}` },
    ]);
  }).filter(({ id }) => id !== repository.algorithm.zero);
}

/** Lists the objects in the index and in its extensions (gitformat-index). */
export function indexRoots(repository: Repository): Root[] {
  if (stat(repository.indexPath) === undefined) return [];
  const { entries, cacheTree, resolveUndo } = repository.readIndex();
  const trees = cacheTree === undefined ? [] : [cacheTree];
  for (const tree of trees) for (const child of tree.children.values()) trees.push(child);
  const sides = [...resolveUndo].flatMap(([path, { modes, ids }]) =>
    modes.map((mode, stage) => ({ mode, id: ids[stage]!, name: `:(${stage}):${path}` }))
  );

  return [
    ...entries.filter(({ mode }) => !isGitlinkMode(mode)).map(({ id, path }): Root => (
      { kind: "staged", id, holder: "The index", name: `:${path}` }
    )),
    ...trees.filter(({ count }) => count >= 0).map(({ id }): Root => (
      { kind: "cachedTree", id, holder: "The index's cache of trees", name: ":" }
    )),
    ...sides.filter(({ mode }) => (mode & 0o170000) === 0o100000).map(({ id, name }): Root => (
      { kind: "resolved", id, holder: "The index's record of a conflict", name }
    )),
  ];
}
