/**
 * The last step of every verb that makes a commit.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { readTextIfAny, removeFile, writeFile } from "../_files.ts";
import { GitError } from "../errors.ts";
import { isAncestor } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { Commit } from "../objects/objects.ts";
import { type Context, die, Exit } from "./context.ts";
import { forgetOperations, forgetResults } from "./merging/merge_state.ts";
import { recordResolutions, rerereEnabled, writeOpenConflicts } from "./merging/rerere.ts";
import { type Signing, storeCommit } from "./signing.ts";

/** The parents of the next commit: `HEAD` and what is being merged. */
export function nextParents(context: Context, head: ObjectId | undefined): ObjectId[] {
  if (head === undefined) return [];
  const read = (name: string) => readTextIfAny(context.gitPath(name)) ?? "";
  const keepsAncestors = read("MERGE_MODE") === "no-ff";
  const covers = (tip: ObjectId, id: ObjectId) =>
    tip === id || (!keepsAncestors && isAncestor(context.repo.objects, id, tip));

  // At each step, no parent covers another.
  let parents = [head];
  for (const [line] of read("MERGE_HEAD").matchAll(/[^\n]+/g)) {
    const id = context.tryCommit(line) ??
      die(`MERGE_HEAD has a line that is not a commit: ${line}`);
    if (parents.some((parent) => covers(parent, id))) continue;
    parents = [...parents.filter((parent) => !covers(id, parent)), id];
  }
  return parents;
}

/**
 * Stores a commit, moves `HEAD` to it if that is still at `head`, and ends the merge or pick that
 * was under way. `action` starts the reflog's message. A commit that was `picked` without a stop
 * ends nothing else, and one that was `mailed` ends nothing.
 */
export function recordCommit(
  context: Context,
  commit: Commit,
  options: {
    head: ObjectId | undefined;
    action: ByteString;
    signing: Signing;
    picked?: boolean;
    mailed?: boolean;
  },
): ObjectId {
  const { refs, algorithm } = context.repo;
  const id = storeCommit(context, commit, options.signing);
  const action = context.env.get("GIT_REFLOG_ACTION") ?? options.action;
  refs.update({
    name: "HEAD",
    newId: id,
    oldId: options.head ?? algorithm.zero,
    message: `${action}: ${commit.message.split("\n", 1)[0]}`,
  });
  if (options.picked) {
    for (const name of ["CHERRY_PICK_HEAD", "MERGE_MSG"]) removeFile(context.gitPath(name));
  } else {
    const open = recordResolutions(context);
    if (options.mailed) forgetResults(context);
    else forgetOperations(context);
    if (rerereEnabled(context)) writeOpenConflicts(context, open);
  }
  return id;
}

/** Remembers where `HEAD` was before a verb moves it far. A failure does not stop the verb. */
export function setOrigHead(context: Context, id: ObjectId | undefined): void {
  const { refs, algorithm } = context.repo;
  try {
    refs.update({
      name: "ORIG_HEAD",
      newId: id ?? algorithm.zero,
      noDeref: true,
      skipReflog: true,
    });
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    context.error(`Cannot update ORIG_HEAD: ${error.message}`);
  }
}

/** Lets the hook `prepare-commit-msg` change a message that no editor will show. */
export function prepareMessage(context: Context, message: ByteString): ByteString {
  if (context.hookPath("prepare-commit-msg") === undefined) return message;
  const path = `${context.repo.paths.gitDir}/COMMIT_EDITMSG`;
  writeFile(path, message);
  const env = { GIT_EDITOR: ":" };
  if (context.runHook("prepare-commit-msg", [path, "message"], { env }) !== 0) {
    throw new Exit(1, "error: The hook prepare-commit-msg stopped the commit\n");
  }
  return readTextIfAny(path) ?? message;
}
