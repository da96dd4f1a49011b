/**
 * Files that say what a merge, cherry-pick or revert that has not ended was about.
 *
 * @module
 */
import {
  exists,
  isKnownAbsent,
  readTextIfAny,
  removeFile,
  removeTree,
  writeFile,
} from "../../_files.ts";
import type { Context } from "../context.ts";
import type { ByteString } from "../../_bytes.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";

/** The wanted contents of files, by name. `undefined` means that the file is not to exist. */
export type StateFiles = Readonly<Record<string, ByteString | undefined>>;

/** The operation that each file belongs to. */
const OWNERS = {
  AUTO_MERGE: "merge",
  // Ours alone: the trees before and after an operation that makes no commit, for `Git.abort()`.
  AUTO_MERGE_PICK: "merge",
  AUTO_MERGE_SQUASH: "squash",
  AUTO_MERGE_STASH: "merge",
  CHERRY_PICK_HEAD: "pick",
  MERGE_HEAD: "merge",
  MERGE_MODE: "merge",
  MERGE_MSG: "merge",
  MERGE_RR: "merge",
  REVERT_HEAD: "pick",
  SQUASH_MSG: "squash",
};

/** Writes and removes files of the git directory, in the order given. */
export function writeStateFiles(context: Context, files: StateFiles, prefix = ""): void {
  for (const [name, text] of Object.entries(files)) {
    const path = context.gitPath(prefix + name);
    if (text === undefined) removeFile(path);
    else writeFile(path, text);
  }
}

/** Lists the files that unfinished operations have left. */
function traces(context: Context): { path: ByteString; owner: string }[] {
  return Object.entries(OWNERS).map(([name, owner]) => ({ path: context.gitPath(name), owner }))
    .filter(({ path }) => !isKnownAbsent(path) && exists(path));
}

/** Forgets about a merge. */
export function forgetMerge(context: Context): void {
  for (const { path, owner } of traces(context)) if (owner === "merge") removeFile(path);
}

/** Forgets the trees and conflicts that merges have recorded, but ends no operation. */
export function forgetResults(context: Context): void {
  for (const name of Object.keys(OWNERS)) {
    if (name.startsWith("AUTO_MERGE") || name === "MERGE_RR") removeFile(context.gitPath(name));
  }
}

/** Forgets what a sequence of picks or reverts has still to do. */
export function removeSequence(context: Context): void {
  removeTree(`${context.repo.paths.gitDir}/sequencer`);
}

/** Forgets about whatever waits for a commit. A sequence stays while it has other picks to make. */
export function forgetOperations(context: Context): void {
  const found = traces(context);
  const endsSequence = found.some(({ owner }) => owner === "pick") &&
    readTextIfAny(context.gitPath("sequencer/todo"))?.trimEnd().includes("\n") === false;

  for (const { path } of found) removeFile(path);
  if (endsSequence) removeSequence(context);
}

/** The operation that a commit concludes. */
export type CommitOrigin = "commit" | "merge" | "cherry-pick" | "rebase";

/** The files that each operation has while it waits for a commit. All name the same commit. */
const SIGNS: readonly { origin: CommitOrigin; files: string[]; folder?: string }[] = [
  { origin: "cherry-pick", files: ["CHERRY_PICK_HEAD"] },
  { origin: "rebase", files: ["CHERRY_PICK_HEAD", "REBASE_HEAD"], folder: "rebase-merge" },
  { origin: "merge", files: ["MERGE_HEAD"] },
];

/** Returns the operation that the next commit concludes: the last whose signs are all there. */
export function originOf(context: Context): CommitOrigin {
  return SIGNS.findLast(({ files, folder = "" }) => {
    const named = new Set(files.map((name) => readTextIfAny(context.gitPath(name))?.trim()));
    return named.size === 1 && !named.has(undefined) && exists(context.gitPath(folder));
  })?.origin ?? "commit";
}

/** The first line of the files `AUTO_MERGE_*` and `rebase-apply/staged`. */
const UNDO_VERSION = "version 1";

/** The content of those files: their version, and the trees before and after the operation. */
export function undoRecord(before: string, after: string): string {
  return `${UNDO_VERSION}\n${before}\n${after}\n`;
}

/** The trees between which an operation has moved the index. */
export interface Change {
  before: ObjectId;
  after: ObjectId;
}

/** Reads a file that holds an {@linkcode undoRecord}. One of another version counts as absent. */
export function readChange(context: Context, file: string): Change | undefined {
  const [version, before, after] = readTextIfAny(context.gitPath(file))?.split("\n") ?? [];
  return version === UNDO_VERSION && before && after ? { before, after } : undefined;
}
