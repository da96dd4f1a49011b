/**
 * Local changes that a merge or a rebase puts away and brings back when it is done.
 *
 * @module
 */
import {
  directoriesAbove,
  directoryName,
  makeDirectories,
  readTextIfAny,
  removeFile,
  writeFile,
} from "../../_files.ts";
import { applyStash, hasLocalChanges, makeStash, stashTrees, storeStash } from "../stash_commit.ts";
import { type Context, die, Exit } from "../context.ts";
import { switchTree } from "../../worktree.ts";
import { diffTrees } from "../../diff/tree_diff.ts";
import { flattenTree } from "../../worktree/status.ts";
import { headTree } from "../head_tree.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";

const FILE = "MERGE_AUTOSTASH";

const KEPT = "They are kept in the stash, until you pop or drop it.\n";

/** A place that stashed changes can go to. It returns its report, or `undefined` if it declines. */
type Destination = (context: Context, id: ObjectId) => string | undefined;

/** Whether a stash has a staged file that a folder or another file has displaced on disk. */
function hasDisplacedVersion(context: Context, id: ObjectId): boolean {
  const { repo } = context;
  const { base, staged, worktree } = stashTrees(context, id);
  const paths = diffTrees(repo.objects, base, staged).filter((pair) => pair.new.mode !== 0)
    .map((pair) => pair.new.path);
  if (paths.length === 0) return false;

  const files = flattenTree(repo, worktree);
  const folders = new Set([...files.keys()].flatMap(directoriesAbove));
  return paths.some((path) =>
    folders.has(path) || directoriesAbove(path).some((above) => files.has(above))
  );
}

const toWorktree: Destination = (context, id) => {
  if (applyStash(context, id, { quiet: true }) !== "applied") return undefined;
  const rest = hasDisplacedVersion(context, id)
    ? toList("include a staged file whose place is taken")(context, id)
    : "";
  return `Restored your uncommitted changes.\n${rest}`;
};

function toList(reason: string): Destination {
  return (context, id) => {
    storeStash(context, id, "autostash");
    return `Your uncommitted changes ${reason}.\n${KEPT}`;
  };
}

const RESTORE = [toWorktree, toList("conflict with the result")];
const SHELVE = [toList("were not restored")];

/**
 * Changes which stash a file holds. The one that it held goes to the first destination that takes
 * it, before the file changes, so a crash never leaves a stash without a name.
 */
function exchange(
  context: Context,
  file: string,
  next: ObjectId | undefined,
  destinations: readonly Destination[],
): void {
  const path = context.gitPath(file);
  const held = readTextIfAny(path)?.trim();
  if (held) {
    let report: string | undefined;
    for (const send of destinations) report ??= send(context, held);
    removeFile(path);
    context.err(report!);
  }

  if (next === undefined) return;
  makeDirectories(directoryName(path));
  writeFile(path, `${next}\n`);
}

/** Writes the commit of an autostash. Any refusal is fatal. */
function stashChanges(context: Context): ObjectId {
  try {
    const stash = context.repo.readIndex().unmerged ? undefined : makeStash(context, "autostash");
    if (stash !== undefined) return stash.id;
  } catch (error) {
    if (!(error instanceof Exit) || error.code !== 1) throw error;
    context.err(error.text);
  }
  die("Cannot stash your uncommitted changes");
}

/** Puts local changes away, if there are any, and names their commit in `file`. */
export function beginAutostash(context: Context, file = FILE): void {
  const { repo } = context;
  if (!hasLocalChanges(repo)) return;
  const id = stashChanges(context);

  repo.updateIndex((index) => {
    exchange(context, file, id, SHELVE);
    switchTree(repo, index, undefined, headTree(context), { force: true });
  });
  context.out(`Stashed your uncommitted changes as ${context.abbrev(id)}\n`);
}

/** Brings back what {@linkcode beginAutostash} put away, or keeps it in the list of stashes. */
export function finishAutostash(context: Context, apply: boolean, file = FILE): void {
  exchange(context, file, undefined, apply ? RESTORE : SHELVE);
}

/** Hides a merge's stash from other verbs, which would shelve it, until the result is disposed of. */
export function withholdAutostash(context: Context): Disposable {
  const id = readTextIfAny(context.gitPath(FILE))?.trim();
  removeFile(context.gitPath(FILE));
  return { [Symbol.dispose]: () => exchange(context, FILE, id, SHELVE) };
}
