/**
 * Continuing or aborting whichever operation has stopped.
 *
 * @module
 */
import { exists, readTextIfAny } from "../_files.ts";
import { GitError } from "../errors.ts";
import { committedSequence, resumePick } from "../verbs/cherry_pick.ts";
import { makeCommit } from "../verbs/commit.ts";
import type { Context } from "../verbs/context.ts";
import { endMerge } from "../verbs/merge.ts";
import { withoutConflictNote } from "../verbs/message.ts";
import { nested } from "../verbs/nested.ts";
import { resumeRebase } from "../verbs/rebase.ts";
import { resetTo } from "../verbs/reset.ts";
import { saveWork } from "./_saved_work.ts";
import { keepingStagedWork } from "./abort.ts";
import { squashHasConflicts, undoMerge, undoPick, undoUnrecorded } from "./undo_merge.ts";

type Step = "continue" | "abort";

/** Concludes a merge. A line such as `#12 Merge` is the caller's text, not a comment. */
function commitMerge(context: Context): number {
  const draft = readTextIfAny(context.gitPath("MERGE_MSG")) ?? "";
  // The message that is made for a tag has comments of its own, about the signature.
  if (/^Merge .*\btags? '/.test(draft)) return endMerge(context, "continue");
  return makeCommit(context, { message: [withoutConflictNote(context, draft)] });
}

/** The call that continues or aborts the operation that Git's files record, if there is one. */
function resumption(
  context: Context,
  step: Step,
  { keepsUnstaged = true }: { keepsUnstaged?: boolean } = {},
): (() => number | Promise<number>) | undefined {
  const has = (file: string) => exists(context.gitPath(file));
  if (has("rebase-merge")) return () => resumeRebase(context, step, { keepsUnstaged });
  if (has("rebase-apply")) {
    const command = has("rebase-apply/applying") ? "am" : "rebase";
    return () => nested(context, [command, `--${step}`]).then(({ code }) => code);
  }
  if (has("MERGE_HEAD")) {
    return () => step === "abort" ? endMerge(context, step) : commitMerge(context);
  }
  if (has("CHERRY_PICK_HEAD")) return () => resumePick(context, "cherry-pick", step);
  if (has("REVERT_HEAD")) return () => resumePick(context, "revert", step);
  return undefined;
}

/** Acts on a sequence of picks whose stopped step the user has committed. Nothing else is left. */
function resumeSequence(context: Context, step: Step): number | Promise<number> {
  const action = committedSequence(context);
  if (action !== undefined) return resumePick(context, action, step);
  throw new GitError("usage", "no merge, rebase, cherry-pick or revert is in progress");
}

/** Continues the operation that has stopped. Returns the exit code. */
export function continueOperation(context: Context): number | Promise<number> {
  context.showsDrafts = false;
  const run = resumption(context, "continue");
  if (run !== undefined) return run();

  const squashMessage = readTextIfAny(context.gitPath("SQUASH_MSG"));
  if (squashMessage === undefined) return resumeSequence(context, "continue");
  return makeCommit(context, { message: [squashMessage], quiet: true });
}

/**
 * Whether a sequence of `--no-commit` picks has stopped at conflicts. Any other sequence marks its
 * stop, and one that Git has refused to start leaves its folder too.
 */
function sequenceHasConflicts(context: Context): boolean {
  const read = (file: string) => readTextIfAny(context.gitPath(file)) ?? "";
  return read("sequencer/opts").includes("no-commit = true") &&
    read("MERGE_MSG").includes(" Conflicts:\n");
}

/** Fails for conflicts that belong to no operation in progress. They may hold the user's only copy of an edit. */
export function refuseLooseConflicts(context: Context): void {
  const isLoose = context.repo.readIndex().unmerged && resumption(context, "abort") === undefined &&
    !sequenceHasConflicts(context) && !squashHasConflicts(context);
  if (!isLoose) return;

  throw new GitError(
    "usage",
    "no merge, rebase, cherry-pick or revert is in progress. To undo the conflicts of another " +
      "command, call abort({ discardConflicts: true }).",
  );
}

/** Aborts the operation that has stopped, and keeps the user's other work. Returns the exit code. */
export function abortOperation(context: Context): number | Promise<number> {
  if (undoPick(context)) return 0;

  const run = resumption(context, "abort");
  if (run !== undefined) return keepingStagedWork(context, run);

  if (undoMerge(context) || undoUnrecorded(context)) return 0;
  return resumeSequence(context, "abort");
}

/** Saves the user's work, and aborts as Git does, which discards it. Returns the exit code. */
export function abortWithWork(context: Context): number | Promise<number> {
  const run = resumption(context, "abort", { keepsUnstaged: false });
  const hasStopped = run !== undefined || context.repo.readIndex().unmerged ||
    exists(context.gitPath("SQUASH_MSG"));
  if (!hasStopped) return resumeSequence(context, "abort");

  saveWork(context);
  if (run !== undefined) return run();
  resetTo(context, "merge");
  return 0;
}
