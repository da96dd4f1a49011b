/**
 * Merging commits into the current branch, for the command and the library.
 *
 * @module
 */
import { type ByteString, joinLines } from "../../_bytes.ts";
import {
  mergeCommits,
  type MergeConflict,
  mergeTrees,
  type MergeTreesResult,
} from "../../diff/merge_trees.ts";
import { GitError } from "../../errors.ts";
import type { GitIndex } from "../../index_file.ts";
import { commitLinks, isAncestor, octopusBases, rememberLinks } from "../../merge_base.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import type { Commit } from "../../objects/objects.ts";
import { diffTreeIndex, writeIndexTree } from "../../worktree/status.ts";
import { SwitchError, switchTree } from "../../worktree.ts";
import { applyMerge, showMerge } from "./apply_merge.ts";
import { type Context, Exit, refuse } from "../context.ts";
import { beginAutostash, finishAutostash } from "./autostash.ts";
import { type MergeHead, mergeTagHeaders, squashedLog } from "./merge_message.ts";
import { conflictStyle, mergeSettings } from "./merge_settings.ts";
import {
  forgetMerge,
  originOf,
  type StateFiles,
  undoRecord,
  writeStateFiles,
} from "./merge_state.ts";
import {
  addSignoff,
  cleanupMessage,
  commentCharacter,
  conflictNote,
  SCISSORS,
} from "../message.ts";
import { nextParents, setOrigHead } from "../record_commit.ts";
import { rerere } from "./rerere.ts";
import { type Signing, storeCommit } from "../signing.ts";
import { switchMessage } from "../switch_messages.ts";
import { reviewMessage } from "./review.ts";
import { encodingHeader } from "../commit_encoding.ts";

/** Whether a merge may, must not or must be a fast-forward. */
export type FastForward = "preferred" | "never" | "only";

/** Merges several heads one after the other; they must not conflict before the last. */
function octopus(
  context: Context,
  index: GitIndex,
  head: ObjectId,
  heads: readonly MergeHead[],
  say: (text: ByteString) => void,
): MergeTreesResult | undefined {
  const store = context.repo.objects;
  const messages: MergeTreesResult["messages"][number][] = [];
  const markers = {
    ours: "HEAD",
    style: conflictStyle(context),
    abbreviate: (id: ObjectId) => context.abbrev(id),
  };
  let merged = head;
  let result: MergeTreesResult | undefined;

  // The steps stay in memory, so a failure leaves index and files as they were.
  for (const { id, name } of heads) {
    if (result?.conflicts.length) {
      say("Cannot merge several branches at once when they conflict; merge them one by one.\n");
      return undefined;
    }
    say(`Merging ${name}\n`);
    result = mergeCommits(store, merged, id, { ...markers, theirs: name, renames: false });
    messages.push(...result.messages);

    const parents = [merged, id];
    const time = Math.max(...parents.map((parent) => commitLinks(store, parent).time));
    merged = rememberLinks(store, { parents, tree: result.tree, time });
  }

  applyMerge(context, index, context.treeOf(head), result!);
  return { ...result!, messages };
}

/** The commits to merge, and the options of the merge. */
export interface MergeRequest {
  heads: readonly MergeHead[];
  message: ByteString;
  fastForward: FastForward;
  /** The start of the reflog's message. */
  action: ByteString;
  strategy?: string | undefined;
  strategyOptions?: readonly ByteString[];
  /** Stop before the commit: as a merge, or as changes without a second parent. */
  stop?: "merge" | "squash" | undefined;
  allowUnrelated?: boolean;
  autostash?: boolean;
  overwriteIgnored?: boolean;
  stagesResolutions?: boolean | undefined;
  quiet?: boolean;
  /** The text after "Fast-forward" in the reflog. */
  note?: string;
  noVerify?: boolean;
  /** Signs off the commit. The message that a stopped merge leaves is not signed off. */
  signoff?: boolean | undefined;
  edit?: boolean;
  cleanup?: string | undefined;
  signing: Signing;
  people(): Pick<Commit, "author" | "committer">;
  /** Called when the worktree has reached a commit. */
  onMoved?(from: ObjectId, to: ObjectId): void;
}

/** The outcome of a merge. */
export interface MergeOutcome {
  kind: "up to date" | "fast-forward" | "merged" | "conflicts" | "stopped";
  conflicts: readonly MergeConflict[];
}

/** Fails while the index has conflicts; `doing` is "Merging" or the like. */
export function refuseConflicts(context: Context, doing: string): void {
  if (!context.repo.readIndex().unmerged) return;
  context.error(`${doing} is not possible because you have unmerged files.`);
  context.advise(
    "resolveConflict",
    "Resolve each conflict, and then run 'git add' or 'git rm' on the file.",
  );
  refuse("conflict", "Exiting because of an unresolved conflict");
}

function say(context: Context, request: MergeRequest, text: ByteString): void {
  if (!request.quiet) context.out(text);
}

function runStrategy(
  context: Context,
  index: GitIndex,
  head: ObjectId,
  request: MergeRequest & { strategy: string },
): MergeTreesResult {
  const { heads, strategy } = request;
  const store = context.repo.objects, ours = context.treeOf(head);
  const failure = (text: ByteString, cause = new GitError("conflict", text)) =>
    new Exit(2, `${text}The strategy ${strategy} could not merge this.\n`, cause);
  const changed = diffTreeIndex(context.repo, ours, index, { cached: true }).map((pair) =>
    pair.new.path
  );
  if (changed.length > 0) {
    // Git stashes the changes and puts them back, with a reset that leaves this entry and drops
    // the message of a squash.
    writeStateFiles(context, { SQUASH_MSG: undefined });
    context.repo.refs.update({
      name: "HEAD",
      newId: head,
      message: `${request.action}: updating HEAD`,
    });
    throw failure(
      `error: Your local changes to the following files would be overwritten by merge:\n  ${
        changed.join(" ")
      }\n`,
      new SwitchError({ changed, untracked: [], removed: [] }),
    );
  }
  if (strategy === "ours") return mergeTrees(store, ours, ours, ours);
  try {
    if (heads.length > 1) {
      if (strategy !== "octopus") {
        throw failure("error: This strategy merges one branch at a time\n");
      }
      const result = octopus(context, index, head, heads, (text) => say(context, request, text));
      if (result === undefined) throw failure("");
      return result;
    }
    const result = mergeCommits(store, head, heads[0]!.id, {
      ours: "HEAD",
      theirs: heads[0]!.name,
      ...(strategy === "subtree" && { subtree: "" }),
      ...mergeSettings(context, request.strategyOptions),
      ...(strategy === "resolve" && { renames: false }),
    });
    applyMerge(context, index, ours, result);
    return result;
  } catch (error) {
    throw error instanceof SwitchError ? failure(switchMessage(error, "merge"), error) : error;
  }
}

/** Changes index and worktree, with local changes put away if that is asked for. */
function changeFiles<T>(
  context: Context,
  request: MergeRequest,
  change: (index: GitIndex) => T,
): T {
  if (request.autostash) beginAutostash(context);
  try {
    return context.repo.updateIndex((index) => {
      const result = change(index);
      if (!index.unmerged) writeIndexTree(context.repo, index, { dry: true });
      return result;
    });
  } catch (error) {
    finishAutostash(context, true);
    throw error instanceof SwitchError ? new Exit(1, switchMessage(error, "merge"), error) : error;
  }
}

/** A merge that is in the index and the worktree, and not yet in the branch. */
interface Staged {
  /** The method, in the words of the report and the reflog. */
  readonly how: ByteString;
  /** Set if a commit with this content exists. */
  readonly commit?: ObjectId;
  /** Set if one has to be made. */
  readonly draft?: { result: MergeTreesResult; people: Pick<Commit, "author" | "committer"> };
}

function stageFastForward(context: Context, head: ObjectId, request: MergeRequest): Staged {
  const { id } = request.heads[0]!;
  say(context, request, `Updating ${context.abbrev(head)}..${context.abbrev(id)}\n`);
  changeFiles(
    context,
    request,
    (index) => switchTree(context.repo, index, context.treeOf(head), context.treeOf(id), request),
  );
  return { how: "Fast-forward", commit: id };
}

function stageCombination(context: Context, head: ObjectId, request: MergeRequest): Staged {
  const { strategy = request.heads.length > 1 ? "octopus" : "ort" } = request;
  const people = request.people();
  const result = changeFiles(
    context,
    request,
    (index) => runStrategy(context, index, head, { ...request, strategy }),
  );
  showMerge(context, result);

  const isTrivial = strategy === "resolve" && result.messages.length === 0;
  if (strategy === "resolve") {
    say(context, request, `${isTrivial ? "No" : "Some"} files changed on both sides.\n`);
  }
  return {
    how: isTrivial ? "In-index merge" : `Merge made by the '${strategy}' strategy.`,
    draft: { result, people },
  };
}

/** Returns the files from which `git commit` could finish a staged merge. */
function handoverFiles(context: Context, request: MergeRequest, staged: Staged): StateFiles {
  const { draft, commit } = staged;
  const { heads, message, cleanup } = request;
  const note = draft?.result.clean === false ? conflictNote(context, draft.result, cleanup) : "";
  if (request.stop === "squash") {
    const before = context.treeOf(context.repo.head());
    return {
      AUTO_MERGE_SQUASH: undoRecord(before, draft?.result.tree ?? context.treeOf(commit)),
      SQUASH_MSG: squashedLog(context, heads),
      ...note && { MERGE_MSG: note },
    };
  }

  return draft === undefined ? {} : {
    MERGE_HEAD: joinLines(heads.map(({ tag, id }) => tag ?? id)),
    MERGE_MODE: request.fastForward === "never" ? "no-ff" : "",
    MERGE_MSG: message + note,
  };
}

/** Returns the help below the message, and the cleanup mode that goes with it. */
function editorHelp(
  { edit, cleanup = "default" }: MergeRequest,
  comment: string,
): { help: ByteString; mode: string } {
  if (!edit) {
    return { help: "", mode: /^(default|scissors)$/.test(cleanup) ? "whitespace" : cleanup };
  }

  const mode = cleanup === "default" ? "strip" : cleanup;
  const help =
    `\n${mode === "scissors" ? SCISSORS : ""}# Say above what this merge brings in, and why.\n` +
    `# ${
      mode === "strip" ? `Lines that begin with '${comment}' are left out. ` : ""
    }To cancel, leave the message empty.\n`;
  return { help: help.replace(/^#/gm, () => comment), mode };
}

/** Makes the commit of a draft. If a hook or the user objects, the merge stays staged. */
function commitDraft(
  context: Context,
  head: ObjectId,
  request: MergeRequest,
  { result, people }: NonNullable<Staged["draft"]>,
): ObjectId {
  const { edit, noVerify } = request;
  const comment = commentCharacter(context);
  const { help, mode } = editorHelp(request, comment);
  const proposal = request.signoff
    ? addSignoff(context, request.message, { isDraft: true })
    : request.message;
  const submission = {
    file: "MERGE_MSG",
    text: proposal + help,
    source: ["merge"],
    edit,
    noVerify,
  };
  const isAllowed = noVerify || context.runHook("pre-merge-commit") === 0;
  const reviewed = isAllowed ? reviewMessage(context, submission) : undefined;

  const message = cleanupMessage(reviewed ?? "", mode, comment);
  if (message === "") {
    writeStateFiles(context, { MERGE_MSG: request.message });
    const reason = reviewed === undefined ? "" : "error: The message is empty\n";
    throw new Exit(1, `${reason}The merge is not committed yet; finish it with 'git commit'.\n`);
  }

  const extra = [...encodingHeader(context), ...mergeTagHeaders(context)];
  const parents = nextParents(context, head);
  return storeCommit(
    context,
    { tree: result.tree, parents, ...people, extra, message },
    request.signing,
  );
}

/** Ends a merge that has a commit. A squash takes its content, and leaves the branch alone. */
function land(context: Context, oldId: ObjectId, request: MergeRequest, staged: Staged): void {
  const newId = staged.commit ?? commitDraft(context, oldId, request, staged.draft!);
  if (request.stop !== "squash") {
    const note = staged.draft ? "" : request.note ?? "";
    context.repo.refs.update({
      name: "HEAD",
      oldId,
      newId,
      message: `${request.action}: ${staged.how}${note}`,
    });
  }

  say(context, request, `${staged.how}\n`);
  request.onMoved?.(oldId, newId);
}

/** The place of the merged commits in relation to `HEAD`. */
type Relation = "ahead" | "diverged" | "unrelated";

const DIVERGED = "Cannot fast-forward: the branches have diverged; merge or rebase instead";
const UNRELATED =
  "refusing to merge unrelated histories; pass --allow-unrelated-histories to join them";

/** The way to stage each merge, or the reason for refusing it. */
const METHODS: Record<Relation, Record<FastForward, typeof stageFastForward | ByteString>> = {
  ahead: { preferred: stageFastForward, never: stageCombination, only: stageFastForward },
  diverged: { preferred: stageCombination, never: stageCombination, only: DIVERGED },
  unrelated: { preferred: UNRELATED, never: UNRELATED, only: UNRELATED },
};

function relationOf(
  { repo }: Context,
  head: ObjectId,
  { heads, allowUnrelated }: MergeRequest,
): Relation {
  const [base] = octopusBases(repo.objects, [head, ...heads.map(({ id }) => id)]);
  if (base === head && heads.length === 1) return "ahead";
  return base !== undefined || allowUnrelated ? "diverged" : "unrelated";
}

function kindOf({ draft }: Staged, { stop }: MergeRequest): MergeOutcome["kind"] {
  if (draft === undefined) return "fast-forward";
  if (!draft.result.clean) return "conflicts";
  return stop === undefined ? "merged" : "stopped";
}

/** Takes a staged merge as far as it can go without the user. */
function settle(
  context: Context,
  head: ObjectId,
  request: MergeRequest,
  staged: Staged,
): MergeOutcome {
  const kind = kindOf(staged, request);
  const isComplete = kind === "fast-forward" || kind === "merged";
  const squashes = request.stop === "squash";
  writeStateFiles(context, handoverFiles(context, request, staged));

  if (kind === "conflicts") rerere(context, request.stagesResolutions);
  if (isComplete) land(context, head, request, staged);
  if (squashes) say(context, request, "The changes are squashed, and wait for 'git commit'.\n");
  if (isComplete || squashes) context.runHook("post-merge", [squashes ? "1" : "0"]);

  if (isComplete) closeMerge(context, true);
  return { kind, conflicts: staged.draft?.result.conflicts ?? [] };
}

/** Removes the state of a merge. Local changes that it put away come back, or become a stash. */
export function closeMerge(context: Context, appliesAutostash: boolean): void {
  forgetMerge(context);
  finishAutostash(context, appliesAutostash);
}

/** Fails unless the next commit would be an ordinary one. */
export function refuseUnfinished(context: Context): void {
  refuseConflicts(context, "Merging");

  const origin = originOf(context);
  if (origin !== "commit") {
    refuse("conflict", `An earlier ${origin} is unfinished; commit or abort it first`);
  }
}

/** The heads that neither `HEAD` nor another of them reaches. */
export function independentHeads({ repo }: Context, heads: readonly MergeHead[]): MergeHead[] {
  const head = repo.head();
  return heads.filter(({ id }, at) =>
    !(head && isAncestor(repo.objects, id, head)) &&
    !heads.some((other, i) => other.id === id ? i < at : isAncestor(repo.objects, id, other.id))
  );
}

/** Merges commits into `head`, which is checked out. */
export function mergeInto(context: Context, head: ObjectId, asked: MergeRequest): MergeOutcome {
  const request = { ...asked, heads: independentHeads(context, asked.heads) };
  const method = request.heads.length > 0
    ? METHODS[relationOf(context, head, request)][request.fastForward]
    : undefined;
  refuseUnfinished(context);
  setOrigHead(context, head);

  if (typeof method === "string") refuse("conflict", method);
  if (method !== undefined) return settle(context, head, request, method(context, head, request));

  forgetMerge(context);
  say(context, request, "Already up to date.\n");
  return { kind: "up to date", conflicts: [] };
}
