/**
 * One file on its way from the worktree to an index.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { directoriesAbove } from "../_files.ts";
import { GitError } from "../errors.ts";
import { type GitIndex, type IndexEntry, makeEntry } from "../index_file.ts";
import { MODE_GITLINK } from "../objects/objects.ts";
import { stageFile } from "../worktree.ts";
import { type Context, die, Exit } from "./context.ts";
import { linkAbove } from "../worktree/worktree_gate.ts";

/** Adds a file of the worktree to an index. */
export function addPath(context: Context, index: GitIndex, path: ByteString): void {
  try {
    stageFile(context.repo, index, path);
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    if (error.code === "not_found" || error.code === "encoding") die(error.message);
    if (error.code === "invalid") {
      throw new Exit(128, `error: ${error.message}\nfatal: Nothing was staged\n`);
    }
    throw error;
  }
}

/** The entry of a file that is going to be added (`add -N`). */
export function intendedEntry(context: Context, path: ByteString, mode: number): IndexEntry {
  return {
    ...makeEntry(path, mode, context.repo.objects.write("blob", new Uint8Array())),
    intentToAdd: true,
  };
}

/** Fails for a path that leads through a symbolic link or into a submodule. */
export function refuseIndirectPath(
  context: Context,
  index: GitIndex,
  path: ByteString,
  shown: ByteString,
): void {
  if (linkAbove(context.repo, path) !== undefined) {
    die(`The path '${shown}' leads through a symbolic link`);
  }
  const submodule = directoriesAbove(path).find((above) => index.get(above)?.mode === MODE_GITLINK);
  if (submodule !== undefined) {
    die(`The path '${shown}' belongs to the submodule '${submodule}'; run the command there`);
  }
}
