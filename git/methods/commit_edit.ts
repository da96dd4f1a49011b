/**
 * The commits of `Git.commitEdit()`, which merge an edit with the commits made since it began.
 *
 * @module
 */
import { decodeText, isUtf8, toByteString } from "../_bytes.ts";
import type { MergeSide } from "../diff/merge_types.ts";
import { runPaced } from "../history/steps.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readBlob } from "../objects/object_store.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import type { Context } from "../verbs/context.ts";
import { withLazyFetch } from "../verbs/lazy_fetch.ts";
import { advanceBranch, type Step } from "./_branch_writer.ts";
import { editTree } from "./_edit_tree.ts";
import { type Dispute, mergeEdit } from "./_merge_edit.ts";
import type { CopiedChange } from "./file_changes.ts";
import { type CommitFilesOptions, commitTree, draftOf } from "./commit_files.ts";
import type { LockSleep } from "./lock_wait.ts";

/**
 * Options of {@linkcode Git.commitEdit}.
 *
 * @category The class Git
 */
export interface CommitEditOptions extends CommitFilesOptions {
  /** The revision that the edit began with. The zero id stands for no files. */
  base: string;
  /**
   * Saves an edit into the file that has got its file's content, unchanged, in the commit that deleted
   * that file. Leave it off if unrelated files can be equal, as settings and flags are.
   *
   * @default {false}
   */
  followRenames?: boolean;
}

/**
 * A file of an edit that could not be merged. A version is `undefined` where the file is absent.
 *
 * @category The class Git
 */
export interface EditConflict {
  /** Its path. */
  path: string;
  /** Its content when the edit began. */
  base: Uint8Array | undefined;
  /** Its content on the branch. */
  current: Uint8Array | undefined;
  /** Its content in the edit. */
  edited: Uint8Array | undefined;
  /** Both versions as UTF-8 text with conflict markers; `undefined` unless both are UTF-8 text. */
  merged: string | undefined;
  /** The path to which the file seems to have been renamed, which `followRenames` would write. */
  renamedTo?: string;
}

/**
 * The result of {@linkcode Git.commitEdit}.
 *
 * @category The class Git
 */
export interface EditResult {
  /** The new commit. After a conflict, the branch's tip, which is the `base` of the next try. */
  head: ObjectId;
  /**
   * The paths that the commit has written, which `followRenames` may have changed. Deleted files are
   * not listed. Empty after a conflict.
   */
  written: string[];
  /** The files in conflict; empty if the edit was committed. */
  conflicts: EditConflict[];
}

function describeConflict({ repo }: Context, dispute: Dispute): EditConflict {
  const contentOf = (side: MergeSide | undefined) =>
    side && !isGitlinkMode(side.mode) ? new Uint8Array(readBlob(repo.objects, side.id)) : undefined;
  const marked = dispute.marked && toByteString(contentOf(dispute.marked)!);
  return {
    path: decodeText(dispute.path),
    base: contentOf(dispute.base),
    current: contentOf(dispute.current),
    edited: contentOf(dispute.edited),
    merged: marked !== undefined && isUtf8(marked) ? decodeText(marked) : undefined,
    ...dispute.renamedTo !== undefined && { renamedTo: decodeText(dispute.renamedTo) },
  };
}

/** Commits changes that were made to `base` on top of a branch, or returns the conflicts. */
export function commitEdit(
  context: Context,
  text: string,
  changes: readonly CopiedChange[],
  options: CommitEditOptions,
  sleep: LockSleep,
): Promise<EditResult> {
  const draft = draftOf(context, "commitEdit", text, changes, options);

  async function plan(tip: ObjectId | undefined): Promise<Step<EditResult>> {
    const parent = tip ?? draft.base;
    const merge = mergeEdit(context, draft.base, parent, changes, options.followRenames ?? false);
    const { edits, disputes } = await runPaced(merge, undefined);
    if (disputes.length > 0) {
      const conflicts = disputes.map((dispute) => describeConflict(context, dispute));
      return { newId: undefined, reason: "", result: { head: parent!, written: [], conflicts } };
    }

    const tree = editTree(context.repo.objects, context.treeOf(parent), edits);
    const step = commitTree(context, draft, tree, parent);
    const written = edits.filter(({ blob }) => blob).map(({ path }) => decodeText(path));
    return { ...step, result: { head: step.result, written, conflicts: [] } };
  }

  return advanceBranch(context, draft.ref, sleep, (tip) => withLazyFetch(context, () => plan(tip)));
}
