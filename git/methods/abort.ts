/**
 * Aborting an operation without the loss of other work, which Git's `--abort` would discard.
 *
 * @module
 */
import { makeEntry } from "../index_file.ts";
import type { Context } from "../verbs/context.ts";
import { resetEntries } from "../verbs/reset.ts";
import { pathsStagedByUser } from "./_staged_by_user.ts";

/**
 * Runs an abort that keeps unstaged changes, with the user's changes unstaged for that time. Their
 * files stay on disk throughout. Returns the exit code.
 */
export async function keepingStagedWork(
  context: Context,
  abort: () => number | Promise<number>,
): Promise<number> {
  const { repo } = context;
  const before = repo.readIndex();
  const paths = await pathsStagedByUser(context, before);
  if (paths.size === 0) return await abort();

  const entries = before.entries.filter(({ path }) => paths.has(path));
  repo.updateIndex((index) => {
    resetEntries(context, index, context.treeOf(context.repo.head()), (path) => paths.has(path));
  });

  try {
    return await abort();
  } finally {
    context.repo.updateIndex((index) => {
      index.filter(({ path }) => !paths.has(path));
      // In a newer index, old stat data could hide an edit that was made in the same instant.
      for (const entry of entries) {
        index.add({ ...entry, stat: makeEntry(entry.path, entry.mode, entry.id).stat });
      }
    });
  }
}
