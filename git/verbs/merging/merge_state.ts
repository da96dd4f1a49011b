/**
 * Files that say what a merge, cherry-pick or revert that has not ended was about.
 *
 * @module
 */
import { readTextIfAny, removeFile, removeTree, stat } from "../../_files.ts";
import type { Context } from "../context.ts";

/** Forgets about a merge. */
export function forgetMerge(context: Context): void {
  for (const name of ["MERGE_HEAD", "MERGE_RR", "MERGE_MSG", "MERGE_MODE", "AUTO_MERGE"]) {
    removeFile(`${context.repo.paths.gitDir}/${name}`);
  }
}

/** Forgets what a sequence of picks or reverts has still to do. */
export function removeSequence(context: Context): void {
  removeTree(`${context.repo.paths.gitDir}/sequencer`);
}

/** Forgets about the commit that was picked or reverted, and the sequence if it was the last. */
export function finishPick(context: Context): void {
  const { gitDir } = context.repo.paths;
  let picking = false;
  for (const name of ["CHERRY_PICK_HEAD", "REVERT_HEAD"]) {
    picking ||= stat(`${gitDir}/${name}`) !== undefined;
    removeFile(`${gitDir}/${name}`);
  }
  if (!picking) return;
  const todo = readTextIfAny(`${gitDir}/sequencer/todo`);
  if (todo !== undefined && todo.split("\n").length <= 2) removeSequence(context);
}

/** Forgets about whatever was going on at the branch that is left. */
export function forgetOperations(context: Context): void {
  finishPick(context);
  removeFile(`${context.repo.paths.gitDir}/SQUASH_MSG`);
  forgetMerge(context);
}
