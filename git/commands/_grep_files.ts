/**
 * The files that `git grep` searches: those of an index or a tree, and of its submodules.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";
import { lstat, readFileIfAny } from "../_files.ts";
import type { GitIndex } from "../index_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readBlob, readTree } from "../objects/object_store.ts";
import { isGitlinkMode, isLinkMode, isTreeMode } from "../objects/objects.ts";
import type { Repository } from "../repository.ts";
import { isActiveSubmodule, openSubmodule, readSubmodules } from "../worktree/submodules.ts";
import { die } from "../verbs/context.ts";

/** A file to search. One of a submodule must be read before the iteration goes on. */
export interface Candidate {
  /** The path from the top of the superproject. */
  path: ByteString;
  read(): Uint8Array | undefined;
}

/** The selection of files. */
export interface Scope {
  includes(path: ByteString): boolean;
  /** Whether active submodules are searched too. */
  recurse: boolean;
  /** Whether content comes from the index instead of the worktree. */
  cached: boolean;
}

/** Lists the files of a submodule: as of the commit `id`, or without one, of its worktree. */
function* submoduleFiles(
  repository: Repository,
  path: ByteString,
  id: ObjectId | undefined,
  base: ByteString,
  scope: Scope,
): Generator<Candidate> {
  const module = scope.recurse ? readSubmodules(repository).get(path) : undefined;
  if (module === undefined || !isActiveSubmodule(repository, module)) return;
  using inner = openSubmodule(repository, path);
  if (inner === undefined) return;
  const below = `${base}${path}/`;
  if (id === undefined) return yield* indexFiles(inner, inner.readIndex(), below, scope);
  const tree = peelTo(inner.objects, id, "tree") ?? die(`Cannot read the tree ${id}`);
  yield* treeFiles(inner, tree, below, scope);
}

/** Lists the tracked files, with `base` before their paths. */
export function* indexFiles(
  repository: Repository,
  index: GitIndex,
  base: ByteString,
  scope: Scope,
): Generator<Candidate> {
  let last = "";
  for (const { path, mode, id, stage, skipWorktree, assumeValid } of index.entries) {
    if (path === last || (scope.cached ? stage !== 0 : skipWorktree)) continue;
    last = path;
    if (isGitlinkMode(mode)) yield* submoduleFiles(repository, path, undefined, base, scope);
    else if (scope.includes(base + path)) {
      const full = repository.worktreePath(path);
      yield {
        path: base + path,
        read: scope.cached || assumeValid
          ? () => readBlob(repository.objects, id)
          : () => lstat(full)?.isFile ? readFileIfAny(full) : undefined,
      };
    }
  }
}

/** Lists the files of a tree, with `base` before their paths. */
export function* treeFiles(
  repository: Repository,
  root: ObjectId,
  base: ByteString,
  scope: Scope,
): Generator<Candidate> {
  const { objects } = repository;
  const files: { path: ByteString; id: ObjectId; isSubmodule: boolean }[] = [];
  const stack = [{ tree: root, directory: "" }];
  while (stack.length > 0) {
    const { tree, directory } = stack.pop()!;
    for (const { name, mode, id } of readTree(objects, tree)) {
      const path = directory + name, isSubmodule = isGitlinkMode(mode);
      if (isTreeMode(mode)) stack.push({ tree: id, directory: `${path}/` });
      else if (isSubmodule || (!isLinkMode(mode) && scope.includes(base + path))) {
        files.push({ path, id, isSubmodule });
      }
    }
  }
  files.sort((a, b) => a.path < b.path ? -1 : 1);
  objects.prefetch(files.filter((file) => !file.isSubmodule).map((file) => file.id));
  for (const { path, id, isSubmodule } of files) {
    if (isSubmodule) yield* submoduleFiles(repository, path, id, base, scope);
    else yield { path: base + path, read: () => readBlob(objects, id) };
  }
}

/** Half the length of the longest string that V8 allows. */
const MAX_LINE_BYTES = 2 ** 28;

/** Splits a file into lines. A line above the limit is broken up, after a NUL if it has one. */
export function splitLines(data: Uint8Array, limitBytes = MAX_LINE_BYTES): ByteString[] {
  let lines: ByteString[] = [];
  for (let at = 0; at < data.length;) {
    const window = data.subarray(at, at + limitBytes);
    const size = at + window.length === data.length
      ? window.length
      : window.lastIndexOf(10) + 1 || window.lastIndexOf(0) + 1 || window.length;
    const more = toByteString(window.subarray(0, size)).split("\n");
    if (more.at(-1) === "") more.pop();
    lines = at === 0 ? more : lines.concat(more);
    at += size;
  }
  return lines;
}
