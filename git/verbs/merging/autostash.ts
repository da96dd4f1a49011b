/**
 * Local changes that a merge or a rebase puts away and brings back when it is done.
 *
 * @module
 */
import {
  directoryName,
  makeDirectories,
  readTextIfAny,
  removeFile,
  writeFile,
} from "../../_files.ts";
import { applyStash, hasLocalChanges, makeStash, storeStash } from "../stash_commit.ts";
import { type Context, die } from "../context.ts";
import { switchTree } from "../../worktree.ts";
import { headTree } from "../head_tree.ts";

const FILE = "MERGE_AUTOSTASH";

/** Puts local changes away, if there are any, and names their commit in `file`. */
export function beginAutostash(context: Context, file = FILE): void {
  const { repo } = context;
  if (!hasLocalChanges(repo)) return;
  if (repo.readIndex().unmerged) die("Cannot stash your uncommitted changes");
  const made = makeStash(context, "autostash") ?? die("Cannot stash your uncommitted changes");
  // Changes that an earlier squash merge put away must not be forgotten.
  finishAutostash(context, false, file);
  makeDirectories(directoryName(context.gitPath(file)));
  writeFile(context.gitPath(file), `${made.id}\n`);
  context.out(`Stashed your uncommitted changes as ${context.abbrev(made.id)}\n`);
  repo.updateIndex((index) =>
    switchTree(repo, index, undefined, headTree(context), { force: true })
  );
}

/** Brings back what {@linkcode beginAutostash} put away, or keeps it in the list of stashes. */
export function finishAutostash(context: Context, apply: boolean, file = FILE): void {
  const path = context.gitPath(file);
  const id = readTextIfAny(path)?.trim();
  if (!id) return;
  const applied = apply && applyStash(context, id, { quiet: true }) === "applied";
  if (!applied) storeStash(context, id, "autostash");
  removeFile(path);
  if (applied) {
    context.err("Restored your uncommitted changes.\n");
    return;
  }

  context.err(
    `${
      apply
        ? "Your uncommitted changes conflict with the result."
        : "Your uncommitted changes were not restored."
    }\n` +
      "They are kept in the stash, until you pop or drop it.\n",
  );
}
