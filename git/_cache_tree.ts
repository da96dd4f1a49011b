/**
 * The trees that an index stands for (gitformat-index, "Cache tree").
 *
 * @module
 */
import { partitionPoint } from "../_internal/partition_point.ts";
import type { ByteString } from "./_bytes.ts";
import { GitError } from "./errors.ts";
import type { CacheTree, GitIndex, IndexEntry } from "./index_file.ts";
import { hashObject } from "./objects/hash_algorithm.ts";
import { formatTree, isGitlinkMode, MODE_TREE, type TreeEntry } from "./objects/objects.ts";
import type { Repository } from "./repository.ts";

/** A folder and its part of the index's entries. */
interface Folder {
  /** Its path with a slash at the end, or "" for the top. */
  readonly path: ByteString;
  readonly start: number;
  readonly end: number;
  readonly node: CacheTree;
  /** Its own files, once it has been opened. */
  files?: TreeEntry[];
}

/** Returns a node that has yet to be computed. */
export function staleTree(): CacheTree {
  return { count: -1, id: "", children: new Map() };
}

/** Sorts a folder's entries into its files and its subfolders, which it returns. */
function open(folder: Folder, entries: readonly IndexEntry[]): Folder[] {
  const subfolders: Folder[] = [];
  const children = new Map<ByteString, CacheTree>();
  folder.files = [];

  for (let start = folder.start, end; start < folder.end; start = end) {
    const { path: full, mode, id, intentToAdd } = entries[start]!;
    const slash = full.indexOf("/", folder.path.length);
    if (slash < 0) {
      if (!intentToAdd) folder.files.push({ name: full.slice(folder.path.length), mode, id });
      end = start + 1;
      continue;
    }

    const path = full.slice(0, slash + 1);
    const name = full.slice(folder.path.length, slash);
    const node = folder.node.children.get(name) ?? staleTree();
    end = partitionPoint(start, folder.end, (at) => entries[at]!.path.startsWith(path));
    children.set(name, node);
    subfolders.push({ path, start, end, node });
  }

  folder.node.children = children;
  return subfolders;
}

function checkFiles({ objects, algorithm }: Repository, folder: Folder, missingOk: boolean): void {
  for (const { name, mode, id } of folder.files!) {
    const path = folder.path + name;
    if (folder.node.children.has(name)) {
      throw new GitError("invalid", `The index has '${path}' both as a file and as a folder`);
    }
    if (id === algorithm.zero || !(missingOk || isGitlinkMode(mode) || objects.has(id))) {
      throw new GitError(
        "not_found",
        `Cannot write a tree: the object ${id} of '${path}' is missing`,
      );
    }
  }
}

/**
 * Gives each node from `root` down its id. With `dry`, no tree is stored. A node counts as valid
 * only if its tree is stored and has all its entries, which `add --intent-to-add` prevents.
 */
export function refreshCacheTree(
  repository: Repository,
  index: GitIndex,
  root: CacheTree,
  { missingOk = true, dry = false }: { missingOk?: boolean; dry?: boolean },
): void {
  const { objects, algorithm } = repository;
  const { entries } = index;
  const isCurrent = ({ node, start, end }: Folder) =>
    node.count === end - start && objects.has(node.id);

  const top: Folder = { path: "", start: 0, end: entries.length, node: root };
  const stale = isCurrent(top) ? [] : [top];
  for (const folder of stale) {
    for (const inner of open(folder, entries)) if (!isCurrent(inner)) stale.push(inner);
  }

  // Backwards, each folder comes after those in it.
  const emptyId = hashObject(algorithm, "tree", new Uint8Array());
  for (const folder of stale.reverse()) {
    const { node, files, start, end } = folder;
    if (!dry) checkFiles(repository, folder, missingOk);
    const trees = Array.from(node.children, ([name, { id }]) => ({ name, mode: MODE_TREE, id }));
    const data = formatTree([...files!, ...trees.filter(({ id }) => id !== emptyId)]);
    node.id = dry ? hashObject(algorithm, "tree", data) : objects.write("tree", data);

    const covered = [...node.children.values()].reduce(
      (sum, { count }) => sum + count,
      files!.length,
    );
    node.count = covered === end - start && (!dry || objects.has(node.id)) ? covered : -1;
    index.changed = true;
  }
}
