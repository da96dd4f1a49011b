/**
 * Putting local changes away and bringing them back.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { lstat, removeEmptyDirectories } from "../_files.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import type { Pathspec } from "../pathspec.ts";
import { flattenTree, listUntracked, WorktreeComparer } from "../worktree/status.ts";
import { checkoutFile } from "../worktree.ts";
import { makePathspec } from "./revisions.ts";
import {
  applyStash,
  makeStash,
  type StashContent,
  type StashOutcome,
  stashTrees,
  storeStash,
} from "./stash_commit.ts";
import { type Context, die, Exit } from "./context.ts";
import { reset, resetTo } from "./reset.ts";
import { showStatus } from "./status.ts";
import { restore } from "./restore.ts";
import { headTree } from "./head_tree.ts";
import { sparseLimit } from "./stage.ts";
import { FORCE, WorktreeGate } from "../worktree/worktree_gate.ts";

/** The options of git-stash, by their long names. One that is left out follows the settings. */
export interface StashOptions {
  all?: boolean | undefined;
  includeUntracked?: boolean | undefined;
  quiet?: boolean | undefined;
  keepIndex?: boolean | undefined;
  message?: ByteString | undefined;
  /** Chooses the part to put away. Default: everything. */
  choose?: (() => StashPart) | undefined;
}

/** The ref whose reflog is the list of stashes. */
export const STASH_REF = "refs/stash";

/** A stash, with its place in the list. */
export interface NamedStash {
  readonly id: ObjectId;
  /** The name that was given for it. */
  readonly name: ByteString;
  /** Its place in the log; `undefined` for a commit given otherwise. */
  readonly index: number | undefined;
}

/** A place in the list: `2`, `stash@{2}`, or `stash` for the top. */
const POSITION = /^(?:(?<bare>\d+)|(?:refs\/)?stash(?:@\{(?<braced>\d+)\})?)$/;

/** The stashes, newest first. The ref still has the newest when its reflog has expired. */
function stashIds({ repo: { refs } }: Context): ObjectId[] {
  const logged = (refs.readLog(STASH_REF) ?? []).map(({ newId }) => newId).reverse();
  return logged.length > 0 ? logged : [refs.id(STASH_REF) ?? []].flat();
}

/** The stash that a name or number means; by default the newest. */
export function findStash(context: Context, text: ByteString | undefined): NamedStash {
  const { objects } = context.repo;
  const position = POSITION.exec(text ?? "0")?.groups;
  const index = position && Number(position.bare ?? position.braced ?? 0);
  const name = position?.bare === undefined ? text! : `${STASH_REF}@{${index}}`;

  // A name chooses from the list, or else from the one object that it may stand for.
  const choices = position ? stashIds(context) : [context.tryRevision(name) ?? []].flat();
  const chosen = choices[index ?? 0];
  const id = chosen && peelTo(objects, chosen, "commit");
  if (id && readCommit(objects, id).parents.length > 1) return { id, name, index };

  context.failureReason = "not_found";
  const message = `'${name}' is not a stash; see 'git stash list'`;
  if (choices.length > 0) die(message);
  throw new Exit(1, text === undefined ? "No stash entries found.\n" : `error: ${message}\n`);
}

/** A part of the local changes. */
export interface StashPart {
  /** The tree that it makes of `HEAD`. */
  tree: ObjectId;
  /** Takes it out of the worktree; returns whether that worked. */
  remove(): boolean;
}

/** The changes that go into a stash, and the way to take them out of the worktree afterwards. */
interface Selection extends StashContent {
  /** `staged` is the commit that has the index as it was. */
  takeOut(staged: ObjectId): void;
}

/** Whole files: all that have changed, or those that match pathspecs. */
function selectFiles(
  context: Context,
  paths: readonly ByteString[],
  options: StashOptions,
): Selection {
  const { repo } = context;
  const { all = false, includeUntracked, keepIndex } = options;
  const spec = makePathspec(context, paths);
  const found = all || includeUntracked
    ? listUntracked(repo, repo.readIndex(), { collapse: false, ignored: all, pathspec: spec })
    : undefined;
  const untracked = found?.untracked.concat(all ? found.ignored : []);

  return {
    spec,
    untracked,
    takeOut(source) {
      if (spec.empty) discardAll(context, untracked);
      else discardPaths(context, spec, untracked ?? []);
      if (keepIndex) {
        const request = { source, staged: true, worktree: true, sparesAssumed: true };
        restore(context, spec.empty ? [":/"] : paths, request);
      }
    },
  };
}

/** The part that `options.choose` picks, which is asked only once there is something to pick from. */
function selectPart(
  context: Context,
  paths: readonly ByteString[],
  options: StashOptions,
): Selection {
  let part: StashPart;
  return {
    spec: makePathspec(context, paths),
    chooseTree() {
      part = options.choose!();
      return part.tree;
    },
    takeOut() {
      if (!part.remove()) {
        throw new Exit(1, "The changes are stashed, but cannot be taken out of the working tree\n");
      }
      if (!options.keepIndex) reset(context, "mixed", "HEAD", paths, { quiet: true });
    },
  };
}

/** Puts the changes of some paths, or of all, away; returns whether there were any. */
export function pushStash(
  context: Context,
  paths: readonly ByteString[],
  options: StashOptions,
): boolean {
  context.demandWorkTree();
  const selection = (options.choose ? selectPart : selectFiles)(context, paths, options);
  const made = makeStash(context, options.message, selection);
  const summary = made
    ? `Saved working directory as '${made.message}'`
    : "No local changes to save";

  if (made) {
    // A locked index must stop the command before it stores the stash or removes a file.
    context.repo.lockIndex().rollback();
    storeStash(context, made.id, made.message);
  }
  if (!options.quiet) context.out(`${summary}\n`);
  if (made) selection.takeOut(commitLinks(context.repo.objects, made.id).parents[1]!);
  return made !== undefined;
}

function discardAll(context: Context, untracked: readonly ByteString[] | undefined): void {
  if (untracked !== undefined) removeUntracked(context, untracked);
  resetTo(context, "hard", "HEAD", { quiet: true, recurseSubmodules: false });
}

/** Removes files that were saved, and the untracked directories that are empty then. */
function removeUntracked({ repo, prefix }: Context, paths: readonly ByteString[]): void {
  const files = paths.filter((path) => !path.endsWith("/"));
  const gate = new WorktreeGate(repo, FORCE.none);
  gate.check(files);
  for (const path of files) gate.removeOne(path);

  for (const path of listUntracked(repo, repo.readIndex(), { emptyDirectories: true }).untracked) {
    if (!prefix.startsWith(path)) removeEmptyDirectories(repo.worktreePath(path.slice(0, -1)));
  }
}

/** Makes the index and the worktree as `HEAD` has them, for some paths. */
function discardPaths(context: Context, spec: Pathspec, untracked: readonly ByteString[]): void {
  const { repo } = context;
  const files = flattenTree(repo, headTree(context));
  repo.updateIndex((index) => {
    const added = index.entries.map(({ path }) => path).filter((path) =>
      !files.has(path) && spec.matches(path)
    );
    const removed = added.concat(untracked.filter((path) => !path.endsWith("/")));
    const comparer = new WorktreeComparer(repo, index), inside = sparseLimit(context, index);
    const written = Array.from(files, ([path, file]) => ({ path, ...file })).filter((file) => {
      if (!spec.matches(file.path)) return false;
      const entry = index.get(file.path);
      const isStaged = entry?.id !== file.id || entry.mode !== file.mode;
      return isStaged || (inside(file.path) && comparer.state(entry) !== "clean");
    });

    const gate = new WorktreeGate(repo, FORCE.checkout, index);
    gate.check([...removed, ...written.map(({ path }) => path)]);
    for (const path of removed) {
      gate.remove(path);
      index.remove(path);
    }
    for (const file of written) index.add(checkoutFile(gate, file));
  });
}

/** Applies a stash and drops it, unless there are conflicts; returns the exit code. */
export function popStash(
  context: Context,
  stash: NamedStash,
  { index = false, quiet = false },
): number {
  if (stash.index === undefined) {
    throw new Exit(1, `error: '${stash.name}' is not an entry of the stash's list\n`);
  }
  if (unstash(context, stash, { index, quiet }) === "applied") {
    return dropStash(context, stash, quiet);
  }
  context.out("The entry stays in the stash; drop it when you no longer need it.\n");
  return 1;
}

/** Applies a stash with its untracked files; `index` restores what was staged. */
export function unstash(
  context: Context,
  stash: NamedStash,
  { index = false, quiet = false },
): StashOutcome {
  const { repo } = context;
  context.demandWorkTree();
  const files = [...flattenTree(repo, stashTrees(context, stash.id).untracked)]
    .sort(([a], [b]) => a < b ? -1 : 1);
  let outcome = applyStash(context, stash.id, { index, quiet });
  if (outcome === "refused") return outcome;
  const info = (path: ByteString) => lstat(repo.worktreePath(path));
  const gate = new WorktreeGate(repo, FORCE.none);
  let taken = "";
  for (const [path, { mode, id }] of files) {
    const above = gate.fileAbove(path);
    if (above === undefined && info(path) === undefined) checkoutFile(gate, { path, mode, id });
    else taken += `${above ?? path} already exists, no checkout\n`;
    if (above !== undefined) break;
  }
  if (taken !== "") {
    context.err(`${taken}error: Cannot bring back the stash's untracked files\n`);
    outcome = "blocked";
  }
  if (!quiet) {
    context.reopen();
    showStatus(context);
  }
  return outcome;
}

/** Takes a stash off the list; returns the exit code. */
export function dropStash(context: Context, stash: NamedStash, quiet: boolean): number {
  const { refs } = context.repo;
  if (stash.index === undefined) {
    throw new Exit(1, `error: '${stash.name}' is not an entry of the stash's list\n`);
  }
  const entries = refs.readLog(STASH_REF) ?? [];
  const at = entries.length - 1 - stash.index;
  const kept = entries.filter((_, i) => i !== at);
  // The chain of old and new ids stays closed.
  const next = kept[at];
  if (next !== undefined) {
    kept[at] = { ...next, oldId: kept[at - 1]?.newId ?? context.repo.algorithm.zero };
  }
  if (kept.length === 0) refs.update({ name: STASH_REF, newId: context.repo.algorithm.zero });
  else {
    refs.writeLog(STASH_REF, kept);
    refs.update({ name: STASH_REF, newId: kept.at(-1)!.newId, skipReflog: true });
  }
  if (!quiet) context.out(`Dropped ${stash.name} (${stash.id})\n`);
  return 0;
}
