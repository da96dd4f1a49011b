/**
 * Aborting an operation without the loss of other work, which Git's `--abort` would discard.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { makeEntry } from "../index_file.ts";
import { type Context, Exit } from "../verbs/context.ts";
import { resetEntries } from "../verbs/reset.ts";
import { SwitchError } from "../worktree.ts";
import { saveWork, stageAsOnDisk } from "./_saved_work.ts";
import { type StagedByUser, stagedByUser } from "./_staged_by_user.ts";

/** An abort that discards all that is staged, keeps unstaged changes, and returns the exit code. */
type Abort = () => number | Promise<number>;

/**
 * Runs an abort with the user's own changes unstaged for that time, and their edits of the
 * operation's files staged. The files of the former stay on disk throughout.
 */
async function abortAround(
  context: Context,
  { unrelated, edited }: StagedByUser,
  abort: Abort,
): Promise<number> {
  if (unrelated.size === 0 && edited.size === 0) return await abort();

  const before = context.repo.readIndex();
  context.repo.updateIndex((index) => {
    const tree = context.treeOf(context.repo.head());
    resetEntries(context, index, tree, (path) => unrelated.has(path));
    stageAsOnDisk(context, index, edited);
  });

  let code: number | undefined;
  try {
    code = await abort();
    return code;
  } finally {
    const isRestored = (path: ByteString) =>
      unrelated.has(path) || (code !== 0 && edited.has(path));
    context.repo.updateIndex((index) => {
      index.filter(({ path }) => !isRestored(path));
      // In a newer index, old stat data could hide an edit that was made in the same instant.
      for (const entry of before.entries.filter(({ path }) => isRestored(path))) {
        index.add({ ...entry, stat: makeEntry(entry.path, entry.mode, entry.id).stat });
      }
    });
  }
}

/** Like {@linkcode abortAround}, but first saves the edits that it discards. */
async function abortSaving(context: Context, staged: StagedByUser, abort: Abort): Promise<number> {
  if (staged.edited.size > 0) saveWork(context);
  return await abortAround(context, staged, abort);
}

/** The tracked files whose changes have kept a rebase from returning to where it began. */
function obstaclesOfRebase(context: Context, error: unknown): ByteString[] {
  const isBlocked = error instanceof Exit && error.cause instanceof SwitchError;
  if (!isBlocked || !exists(context.gitPath("rebase-merge"))) return [];

  const { changed, untracked, removed } = (error.cause as SwitchError).conflicts;
  const paths = [...changed, ...untracked, ...removed];
  const index = context.repo.readIndex();
  return paths.every((path) => index.hasPath(path)) ? paths : [];
}

/**
 * Runs an abort, and keeps the user's changes to files that the operation has not changed. Their
 * edits of its files are saved under a ref, and discarded. Returns the exit code.
 */
export async function keepingStagedWork(context: Context, abort: Abort): Promise<number> {
  const staged = stagedByUser(context, context.repo.readIndex());
  try {
    return await abortSaving(context, staged, abort);
  } catch (error) {
    const obstacles = new Set(obstaclesOfRebase(context, error));
    if (obstacles.size === 0) throw error;

    const unrelated = new Set([...staged.unrelated].filter((path) => !obstacles.has(path)));
    const edited = new Set([...staged.edited, ...obstacles]);
    return await abortSaving(context, { unrelated, edited }, abort);
  }
}
