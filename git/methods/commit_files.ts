/**
 * The commits of `Git.commitFiles()`, which need neither a working tree nor an index.
 *
 * @module
 */
import { backoffMs } from "../../_internal/backoff.ts";
import { sleep } from "../../_internal/time.ts";
import { type ByteString, encodeText } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { parseSignature } from "../objects/objects.ts";
import { isRefName } from "../refs/ref_name.ts";
import { findInTree } from "../revision.ts";
import { ensureSafePath } from "../worktree/safe_path.ts";
import { type Context, decline, refuse } from "../verbs/context.ts";
import { cleanupMessage } from "../verbs/message.ts";
import { storeCommit } from "../verbs/signing.ts";
import { checkedOutAt, listWorktrees } from "../worktree/worktree_list.ts";
import { editTree, type FileEdit } from "./_edit_tree.ts";
import { dateOf, nameOf } from "./names.ts";
import { misuse } from "./signatures.ts";
import { peeledId } from "./trees.ts";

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
   *
   * @default {the later version of a file wins}
   */
  base?: string;
  /** The author, as `Name <mail>`. Default: the user. */
  author?: string;
  /** The author's date. Default: now. */
  date?: Date;
  /** Whether to commit when nothing changes. Default false. */
  allowEmpty?: boolean;
  /** Whether to sign the commit. Default: the setting `commit.gpgSign`. */
  sign?: boolean;
}

/** A commit that can be made on top of any tip. */
interface Draft {
  readonly ref: ByteString;
  readonly base: ObjectId | undefined;
  readonly edits: readonly FileEdit[];
  readonly author: ByteString;
  readonly message: ByteString;
}

/** Each lost race is another writer's commit, so only a flood of those reaches this. */
const MAX_RACES = 1000;
/** The tries for a lock whose branch does not move. They take about ten seconds. */
const MAX_STALLS = 50;
const BACKOFF = { baseMs: 2, maxMs: 200 } as const;

function fullNameOf(branch: string): ByteString {
  const name = nameOf(branch);
  if (name.startsWith("refs/heads/")) return name;
  if (name.startsWith("refs/")) refuse("invalid", `'${name}' is not a branch`);
  return `refs/heads/${name}`;
}

function branchOf({ repo }: Context, branch: string | undefined): ByteString {
  const named = branch === undefined ? repo.headBranch() : fullNameOf(branch);
  if (named === undefined) throw misuse("commitFiles", 'HEAD is detached, so it needs a "branch"');
  if (!isRefName(named) || (branch !== undefined && named === "refs/heads/HEAD")) {
    refuse("invalid", `'${named}' is not a valid branch`);
  }

  const ref = repo.refs.resolve(named)?.target ?? named;
  const worktree = checkedOutAt(listWorktrees(repo), ref);
  if (worktree !== undefined) {
    refuse(
      "usage",
      `Cannot commit files to '${ref}': it is checked out in '${worktree.path}'. ` +
        "Write the files there and use commit(), or choose another branch.",
    );
  }
  return ref;
}

function authorOf(context: Context, { author, date }: CommitFilesOptions): ByteString {
  if (author !== undefined && !/<.*>/.test(author)) {
    throw misuse("commitFiles", '"author" must have the form "Name <mail>"');
  }
  const { name, email } = author === undefined ? {} : parseSignature(encodeText(author));
  return context.ident("author", { name, email, date: date && dateOf(date) });
}

/** Fails if one of the edited files is not in a commit as it was in the draft's base. */
function refuseStale(context: Context, { base, edits }: Draft, tip: ObjectId | undefined): void {
  if (base === undefined || base === tip) return;

  const idIn = (commit: ObjectId | undefined, path: ByteString) =>
    findInTree(context.repo, context.treeOf(commit), path)?.id;
  const stale = edits.find(({ path }) => idIn(base, path) !== idIn(tip, path));
  if (stale) refuse("conflict", `Cannot commit '${stale.path}': it has changed since ${base}`);
}

function commitOnto(
  context: Context,
  draft: Draft,
  parent: ObjectId | undefined,
  { allowEmpty, sign }: CommitFilesOptions,
): ObjectId {
  refuseStale(context, draft, parent);
  const before = context.treeOf(parent);
  const tree = editTree(context.repo.objects, parent && before, draft.edits);
  if (tree === before && !allowEmpty) {
    decline("nothing_to_commit", "nothing to commit: the branch has these files already");
  }

  // The text is a program's, so it is UTF-8 whatever `i18n.commitEncoding` says.
  const { author, message } = draft;
  const parents = parent === undefined ? [] : [parent];
  const committer = context.ident("committer");
  return storeCommit(context, { tree, parents, author, committer, extra: [], message }, sign);
}

function isLocked(error: unknown): boolean {
  return error instanceof GitError && (error.is("locked") || isLocked(error.cause));
}

/** Commits files to a branch. When another writer is quicker, the commit is made again on top. */
export async function commitFiles(
  context: Context,
  text: string,
  files: Readonly<Record<string, string | Uint8Array | null>>,
  options: CommitFilesOptions,
): Promise<ObjectId> {
  const { objects, refs, algorithm } = context.repo;
  const message = cleanupMessage(encodeText(text), "whitespace", "#");
  if (message === "") throw misuse("commitFiles", "the message is empty");

  const draft: Draft = {
    ref: branchOf(context, options.branch),
    base: options.base === undefined ? undefined : peeledId(context, options.base, "commit"),
    author: authorOf(context, options),
    message,
    edits: Object.entries(files).map(([name, content]) => {
      const path = encodeText(name);
      ensureSafePath(path);
      const data = typeof content === "string" ? new TextEncoder().encode(content) : content;
      return { path, blob: data === null ? undefined : objects.write("blob", data) };
    }),
  };

  for (let races = 0, stalls = 0;;) {
    const tip = refs.id(draft.ref);
    const newId = commitOnto(context, draft, tip ?? draft.base, options);
    try {
      const subject = `commit: ${message.split("\n", 1)[0]}`;
      refs.update({ name: draft.ref, newId, oldId: tip ?? algorithm.zero, message: subject });
      return newId;
    } catch (error) {
      const hasMoved = error instanceof GitError && refs.id(draft.ref) !== tip;
      if (!hasMoved && !isLocked(error)) throw error;

      stalls = hasMoved ? 0 : stalls + 1;
      races += Number(hasMoved);
      if (races === MAX_RACES || stalls === MAX_STALLS) {
        refuse("locked", `Cannot commit to '${draft.ref}': ${(error as GitError).message}`);
      }
      await sleep(backoffMs(races + stalls, BACKOFF));
    }
  }
}
