/**
 * The commits of `Git.commitFiles()`, which need neither a working tree nor an index.
 *
 * @module
 */
import { type ByteString, encodeText } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { findInTree } from "../revision.ts";
import { type Context, decline, refuse } from "../verbs/context.ts";
import { cleanupMessage } from "../verbs/message.ts";
import { advanceBranch, branchOf, signatureOf, type Step, writeCommit } from "./_branch_writer.ts";
import { applyChanges, type CopiedChange, touchedPaths } from "./file_changes.ts";
import type { LockSleep } from "./lock_wait.ts";
import { misuse } from "./signatures.ts";
import { peeledId } from "./trees.ts";

/**
 * A file of {@linkcode Git.commitFiles} with a type or an earlier path.
 *
 * @category The class Git
 */
export interface FileUpdate {
  /** Its content, or the target of a symbolic link. @default {the content that it has} */
  content?: string | Uint8Array;
  /** Its kind. @default {a renamed file keeps its kind, and an executable stays one} */
  type?: "file" | "executable" | "symlink";
  /** Its earlier path, which is deleted. @default {none} */
  renamedFrom?: string;
}

/**
 * Options of {@linkcode Git.commitFiles}.
 *
 * @category The class Git
 */
export interface CommitFilesOptions {
  /**
   * The branch, as `main` or `refs/heads/main`. A new one starts at `base`, or else empty.
   * Default: the current branch.
   */
  branch?: string;
  /**
   * The revision that the edit began with. If one of the files has changed since, the call fails.
   * The zero id stands for no files. It may be left out, but not be `undefined` or `null`.
   *
   * @default {the later version of a file wins}
   */
  base?: string;
  /** The author, as `Name <mail>`. Default: the user. */
  author?: string;
  /** The author's date. Default: `committerDate`, or else now. */
  date?: Date;
  /** The committer, as `Name <mail>`. Default: the user. */
  committer?: string;
  /**
   * The committer's date. With it, both dates are recorded in UTC, so that the same inputs give the
   * same id on every machine. Default: now.
   */
  committerDate?: Date;
  /** Whether to commit when nothing changes. Default false. */
  allowEmpty?: boolean;
  /** Whether to sign the commit. Default: the setting `commit.gpgSign`. */
  sign?: boolean;
}

/** A commit that can be made on top of any tip. */
interface Draft {
  readonly ref: ByteString;
  /** The commit that the edit began with; `undefined` also for the zero id. */
  readonly base: ObjectId | undefined;
  readonly paths: readonly ByteString[];
  readonly author: ByteString;
  readonly method: string;
  readonly message: ByteString;
  readonly options: CommitFilesOptions;
}

/** Checks the arguments of a method that commits files. */
export function draftOf(
  context: Context,
  method: string,
  text: string,
  changes: readonly CopiedChange[],
  options: CommitFilesOptions,
): Draft {
  const message = cleanupMessage(encodeText(text), "whitespace", "#");
  if (message === "") throw misuse(method, "the message is empty");

  const { zero } = context.repo.algorithm;
  const { base = zero } = options;
  return {
    ref: branchOf(context, method, options.branch),
    base: base === zero ? undefined : peeledId(context, base, "commit"),
    author: signatureOf(context, method, "author", options),
    method,
    paths: touchedPaths(changes),
    message,
    options,
  };
}

/** Fails if one of the edited files is not in a commit as it was in the draft's base. */
function refuseStale(
  context: Context,
  { base, paths, options }: Draft,
  tip: ObjectId | undefined,
): void {
  if (options.base === undefined || base === tip) return;

  const idIn = (commit: ObjectId | undefined, path: ByteString) =>
    findInTree(context.repo, context.treeOf(commit), path)?.id;
  const stale = paths.find((path) => idIn(base, path) !== idIn(tip, path));
  if (stale) {
    refuse("conflict", `Cannot commit '${stale}': it has changed since ${base ?? options.base}`);
  }
}

/** Stores the commit of a draft. */
export function commitTree(
  context: Context,
  { author, method, message, options }: Draft,
  tree: ObjectId,
  parent: ObjectId | undefined,
): Step<ObjectId> {
  if (tree === context.treeOf(parent) && !options.allowEmpty) {
    decline("nothing_to_commit", "nothing to commit: the branch has these files already");
  }

  const parents = parent === undefined ? [] : [parent];
  const committer = signatureOf(context, method, "committer", options);
  const newId = writeCommit(context, { tree, parents, author, committer, message }, options.sign);
  return { newId, reason: `commit: ${message.split("\n", 1)[0]}`, result: newId };
}

/** Commits files to a branch. When another writer is quicker, the commit is made again on top. */
export function commitFiles(
  context: Context,
  text: string,
  changes: readonly CopiedChange[],
  options: CommitFilesOptions,
  sleep: LockSleep,
): Promise<ObjectId> {
  const draft = draftOf(context, "commitFiles", text, changes, options);
  return advanceBranch(context, draft.ref, sleep, (tip) => {
    const parent = tip ?? draft.base;
    refuseStale(context, draft, parent);
    return commitTree(context, draft, applyChanges(context, parent, changes), parent);
  });
}
