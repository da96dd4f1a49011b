/**
 * The entries of `Git.listTree()` and the files of `Git.changedFiles()`.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { detectRenames } from "../diff/rename.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { commitLinks, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { flattenTree, readBlob, readTree } from "../objects/object_store.ts";
import { isGitlinkMode, isLinkMode, isTreeMode, MODE_EXECUTABLE } from "../objects/objects.ts";
import { findInTree, relativeTo } from "../revision.ts";
import { type Context, refuse } from "../verbs/context.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { filters, idOf, isUnborn, nameOf, refuseAmbiguous } from "./names.ts";

/**
 * An entry of {@linkcode Git.listTree}.
 *
 * @category The class Git
 */
export interface ListedEntry {
  /** Its path from the top of the repository. */
  path: string;
  /** Its kind. */
  type: "file" | "executable" | "symlink" | "folder" | "submodule";
  /** The id of its blob or tree, or of the submodule's commit. */
  id: ObjectId;
}

/**
 * Options of {@linkcode Git.listTree}.
 *
 * @category The class Git
 */
export interface ListTreeOptions {
  /** The folder to list. Default: the top. */
  path?: string;
  /** Whether the files of all subfolders are listed, in place of the subfolders. Default false. */
  recursive?: boolean;
}

/**
 * A file of {@linkcode Git.changedFiles}.
 *
 * @category The class Git
 */
export interface ChangedFile {
  /** Its path from the top of the repository. */
  path: string;
  /** What happened to it. */
  change: "added" | "modified" | "deleted" | "type changed" | "renamed";
  /** The earlier path of a renamed file. */
  oldPath?: string;
}

/**
 * Options of {@linkcode Git.changedFiles}.
 *
 * @category The class Git
 */
export interface ChangedFilesOptions {
  /** The revision on the old side. Default: the first parent, or nothing for a first commit. */
  from?: string;
  /** The files and folders to compare, or patterns with `*`. Default: all. */
  paths?: readonly string[];
  /** Whether a deleted and an added file that are similar count as a rename. Default false. */
  renames?: boolean;
}

/** The changes, by the letters of `git diff --name-status`. */
const CHANGES: Readonly<Record<string, ChangedFile["change"]>> = {
  A: "added",
  D: "deleted",
  M: "modified",
  R: "renamed",
  T: "type changed",
};

function typeOf(mode: number): ListedEntry["type"] {
  if (isTreeMode(mode)) return "folder";
  if (isGitlinkMode(mode)) return "submodule";
  if (isLinkMode(mode)) return "symlink";
  return mode === MODE_EXECUTABLE ? "executable" : "file";
}

/** The commit or the tree that a revision leads to. */
export function peeledId(context: Context, revision: string, type: "commit" | "tree"): ObjectId {
  return context.peel(idOf(context, revision), type) ??
    refuse("invalid", `'${encodeText(revision)}' does not lead to a ${type}`);
}

/** The tree that a commit changes: that of its first parent, or the empty one. */
export function treeBefore(context: Context, revision: string): ObjectId {
  if (isUnborn(context, revision)) return context.treeOf(undefined);
  const { parents } = commitLinks(context.repo.objects, peeledId(context, revision, "commit"));
  return context.treeOf(parents[0]);
}

/** Lists a folder of a revision, in Git's order. */
export function listTree(
  context: Context,
  revision: string,
  { path = "", recursive }: ListTreeOptions,
): ListedEntry[] {
  const { repo } = context;
  const names = encodeText(path).split("/").filter((name) => name !== "" && name !== ".");
  const base: ByteString = names.map((name) => `${name}/`).join("");
  if (isUnborn(context, revision)) return [];

  const folder = findInTree(repo, peeledId(context, revision, "tree"), base);
  if (folder === undefined || !isTreeMode(folder.mode)) {
    refuse("not_found", encodeText(`'${revision}' has no folder '${path}'`));
  }

  const entries = recursive
    ? Array.from(flattenTree(repo.objects, folder.id), ([name, file]) => ({ name, ...file }))
      .sort((a, b) => a.name < b.name ? -1 : 1)
    : readTree(repo.objects, folder.id);
  return entries.map(({ name, mode, id }) => ({
    path: decodeText(base + name),
    type: typeOf(mode),
    id,
  }));
}

/** Reads a file of a revision. A folder, a submodule and a branch without a commit have none. */
export function findFile(context: Context, revision: string, path: string): Uint8Array | undefined {
  const { repo } = context;
  if (isUnborn(context, revision)) return undefined;

  const name = relativeTo(encodeText(path), "");
  const entry = findInTree(repo, peeledId(context, revision, "tree"), name);
  if (entry === undefined || isTreeMode(entry.mode) || isGitlinkMode(entry.mode)) return undefined;
  return new Uint8Array(readBlob(repo.objects, entry.id));
}

/** Reads a file of a revision, or of the index if the revision is empty. */
export function readFile(context: Context, revision: string, path: string): Uint8Array {
  refuseAmbiguous(context, revision);
  const id = context.tryRevision(nameOf(`${revision}:${path}`));
  if (id !== undefined) return new Uint8Array(readBlob(context.repo.objects, id));

  // An unknown revision has a message of its own.
  if (revision !== "" && !isUnborn(context, revision)) idOf(context, revision);
  const place = revision === "" ? "The index" : `'${revision}'`;
  refuse("not_found", encodeText(`${place} has no file '${path}'`));
}

/** Decodes a file. Bytes that are not UTF-8 are an error, since a save would replace them for good. */
export function textOf(data: Uint8Array, path: string, keepByteOrderMark: boolean): string {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: keepByteOrderMark }).decode(data);
  } catch (cause) {
    const message = `Cannot read '${path}' as text: it is not UTF-8. Use readFile().`;
    throw new GitError("encoding", message, { cause });
  }
}

/** The newest commit that two revisions share. */
export function mergeBase(context: Context, first: string, second: string): ObjectId | undefined {
  const [a, b] = [first, second].map((revision) =>
    isUnborn(context, revision) ? undefined : peeledId(context, revision, "commit")
  );
  return a && b && mergeBases(context.repo.objects, a, [b])[0];
}

/** The trees to compare. The zero id has no files, and `A...B` is what `B` has changed since the fork. */
function endsOf(context: Context, revision: string, from?: string): [ObjectId, ObjectId] {
  const treeOf = (name: string) =>
    name === context.repo.algorithm.zero || isUnborn(context, name)
      ? context.treeOf(undefined)
      : peeledId(context, name, "tree");
  if (from !== undefined) return [treeOf(from), treeOf(revision)];

  const range = /^(?<left>[^:{]*?)(?<dots>\.{2,3})(?<right>[^:{]*)$/.exec(revision)?.groups;
  if (range === undefined) return [treeBefore(context, revision), treeOf(revision)];

  const [left, right] = [range.left || "HEAD", range.right || "HEAD"];
  const start = range.dots === ".." ? left : mergeBase(context, left, right) ??
    refuse("not_found", encodeText(`'${left}' and '${right}' share no history`));
  return [treeOf(start), treeOf(right)];
}

/** Lists the files that differ between two revisions, in Git's order. */
export function changedFiles(
  context: Context,
  revision: string,
  { from, paths, renames }: ChangedFilesOptions,
): ChangedFile[] {
  const { objects } = context.repo;
  const [before, after] = endsOf(context, revision, from);
  const pathspec = paths && makePathspec(context, filters(paths));
  const pairs = diffTrees(objects, before, after, { pathspec });

  return (renames ? detectRenames(objects, pairs) : pairs).map((pair) => ({
    path: decodeText(pair.new.path),
    change: CHANGES[pair.status]!,
    ...pair.status === "R" && { oldPath: decodeText(pair.old.path) },
  }));
}
