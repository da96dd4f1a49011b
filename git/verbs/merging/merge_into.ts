/**
 * Merging commits into the current branch, for the command and the library.
 *
 * @module
 */
import { type ByteString, joinLines } from "../../_bytes.ts";
import { exists, readTextIfAny, writeFile } from "../../_files.ts";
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
import { diffTreeIndex, writeIndexTree } from "../../status.ts";
import { SwitchError, switchTree } from "../../worktree.ts";
import { applyMerge, showMerge } from "./apply_merge.ts";
import { type Context, Exit, refuse } from "../context.ts";
import { beginAutostash, finishAutostash } from "./autostash.ts";
import { type MergeHead, mergeTagHeaders, squashMessage } from "./merge_message.ts";
import { mergeSettings } from "./merge_settings.ts";
import { forgetMerge } from "./merge_state.ts";
import { cleanupMessage, conflictNote, SCISSORS } from "../message.ts";
import { encodingHeader, nextParents, setOrigHead } from "../record_commit.ts";
import { rerere } from "./rerere.ts";
import { type Signing, storeCommit } from "../signing.ts";
import { switchMessage } from "../switch_messages.ts";

/** Whether a merge may, must not or must be a fast-forward. */
export type FastForward = "allow" | "no" | "only";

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
  let merged = head;
  let result: MergeTreesResult | undefined;

  // The steps stay in memory, so a failure leaves index and files as they were.
  for (const { id, name } of heads) {
    if (result?.conflicts.length) {
      say("Cannot merge several branches at once when they conflict; merge them one by one.\n");
      return undefined;
    }
    say(`Merging ${name}\n`);
    result = mergeCommits(store, merged, id, { ours: "HEAD", theirs: name, renames: false });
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
  /** The text after "Fast-forward". */
  note?: string;
  noVerify?: boolean;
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
    // Git stashes the changes and puts them back, with a reset that leaves this entry.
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
      ...mergeSettings(context, request.strategyOptions),
      ...(strategy === "subtree" && { subtree: "" }),
      ...(strategy === "resolve" && { renames: false }),
    });
    applyMerge(context, index, ours, result);
    return result;
  } catch (error) {
    throw error instanceof SwitchError ? failure(switchMessage(error, "merge"), error) : error;
  }
}

/** The message after hooks and editor; `undefined` when one of them refuses. */
function finalMessage(
  context: Context,
  { message, noVerify, edit, cleanup = "default" }: MergeRequest,
): ByteString | undefined {
  const path = context.gitPath("MERGE_MSG");
  if (!noVerify && context.runHook("pre-merge-commit") !== 0) return undefined;
  const cuts = cleanup === "scissors";
  const help = cuts
    ? "# To cancel, leave the message empty.\n"
    : "# Lines that begin with '#' are left out. To cancel, leave the message empty.\n";
  if (edit) {
    writeFile(
      path,
      `${message}\n${cuts ? SCISSORS : ""}# Say above what this merge brings in, and why.\n` +
        `${help}`,
    );
  }
  if (context.runHook("prepare-commit-msg", [path, "merge"]) !== 0) return undefined;
  try {
    if (edit) context.edit(path);
  } catch (error) {
    if (!(error instanceof Exit)) throw error;
    context.err(error.text);
    return undefined;
  }
  if (!noVerify && context.runHook("commit-msg", [path]) !== 0) return undefined;
  const mode = (cuts || cleanup === "default") && !edit
    ? "whitespace"
    : cleanup === "default"
    ? "strip"
    : cleanup;
  return cleanupMessage(readTextIfAny(path) ?? message, mode, "#") ||
    void context.error("The message is empty");
}

function conclude(
  context: Context,
  request: MergeRequest,
  head: ObjectId,
  id: ObjectId | undefined,
  how: ByteString,
): void {
  const squash = request.stop === "squash";
  if (squash) {
    say(context, request, "The changes are squashed, and wait for 'git commit'.\n");
    squashMessage(context, head, request.heads.map((one) => one.id));
  } else {context.repo.refs.update({
      name: "HEAD",
      newId: id,
      oldId: head,
      message: `${request.action}: ${how}`,
    });}
  if (id !== undefined) request.onMoved?.(head, id);
  context.runHook("post-merge", [squash ? "1" : "0"]);
  if (id === undefined) return;
  forgetMerge(context);
  finishAutostash(context, true);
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

function trueMerge(context: Context, head: ObjectId, request: MergeRequest): MergeOutcome {
  const { heads, stop, message, strategy = heads.length > 1 ? "octopus" : "ort" } = request;
  const people = request.people();
  const result = changeFiles(
    context,
    request,
    (index) => runStrategy(context, index, head, { ...request, strategy }),
  );
  const trivial = strategy === "resolve" && result.messages.length === 0;
  if (strategy === "resolve") {
    say(
      context,
      request,
      "Checking whether any file changed on both sides.\n" +
        `${trivial ? "None did." : "Some did, so their lines are merged."}\n`,
    );
  }
  showMerge(context, result);
  const note = result.clean ? "" : conflictNote(context, result, request.cleanup);
  if (stop === "squash") {
    if (note !== "") writeFile(context.gitPath("MERGE_MSG"), note);
    conclude(context, request, head, undefined, "");
  } else {
    writeFile(context.gitPath("MERGE_HEAD"), joinLines(heads.map((one) => one.tag ?? one.id)));
    writeFile(context.gitPath("MERGE_MODE"), request.fastForward === "no" ? "no-ff" : "");
    writeFile(context.gitPath("MERGE_MSG"), message + note);
  }
  if (!result.clean) rerere(context, request.stagesResolutions);
  if (!result.clean || stop) {
    return { kind: result.clean ? "stopped" : "conflicts", conflicts: result.conflicts };
  }
  const text = finalMessage(context, request);
  if (text === undefined) {
    writeFile(context.gitPath("MERGE_MSG"), message);
    throw new Exit(1, "The merge is not committed yet; finish it with 'git commit'.\n");
  }
  const id = storeCommit(context, {
    tree: result.tree,
    parents: nextParents(context, head),
    ...people,
    extra: [...encodingHeader(context), ...mergeTagHeaders(context)],
    message: text,
  }, request.signing);
  const how = trivial ? "In-index merge" : `Merge made by the '${strategy}' strategy.`;
  say(context, request, `${how}\n`);
  conclude(context, request, head, id, how);
  return { kind: "merged", conflicts: [] };
}

/** Fails while a merge or a cherry-pick waits to be concluded. */
export function refuseUnfinished(context: Context): void {
  refuseConflicts(context, "Merging");
  for (
    const [file, what] of [["MERGE_HEAD", "merge"], ["CHERRY_PICK_HEAD", "cherry-pick"]] as const
  ) {
    if (exists(context.gitPath(file))) {
      refuse(
        "conflict",
        `An earlier ${what} is unfinished, as ${file} shows; commit or abort it first`,
      );
    }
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
export function mergeInto(context: Context, head: ObjectId, request: MergeRequest): MergeOutcome {
  const store = context.repo.objects;
  refuseUnfinished(context);
  const heads = independentHeads(context, request.heads);
  setOrigHead(context, head);
  if (heads.length === 0) {
    say(
      context,
      request,
      `Already up to date.${request.stop === "squash" ? " (nothing to squash)" : ""}\n`,
    );
    forgetMerge(context);
    return { kind: "up to date", conflicts: [] };
  }
  const bases = octopusBases(store, [head, ...heads.map((one) => one.id)]);
  if (bases.length === 0 && !request.allowUnrelated) {
    refuse(
      "conflict",
      "refusing to merge unrelated histories; pass --allow-unrelated-histories to join them",
    );
  }
  if (heads.length > 1 || bases[0] !== head || request.fastForward === "no") {
    if (request.fastForward === "only") {
      refuse(
        "conflict",
        "Cannot fast-forward: the branches have diverged; merge or rebase instead",
      );
    }
    return trueMerge(context, head, { ...request, heads });
  }
  const { id } = heads[0]!;
  say(context, request, `Updating ${context.abbrev(head)}..${context.abbrev(id)}\n`);
  changeFiles(
    context,
    request,
    (index) => switchTree(context.repo, index, context.treeOf(head), context.treeOf(id), request),
  );
  say(context, request, `Fast-forward${request.note ?? ""}\n`);
  conclude(context, request, head, id, `Fast-forward${request.note ?? ""}`);
  return { kind: "fast-forward", conflicts: [] };
}
