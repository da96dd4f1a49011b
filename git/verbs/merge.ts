/**
 * Merging revisions into the current branch, and ending a merge that has stopped.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists, readTextIfAny, removeFile, writeFile } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { splitWords } from "../_program.ts";
import { readTag } from "../objects/object_store.ts";
import { type Context, die, Exit } from "./context.ts";
import {
  type FastForward,
  independentHeads,
  mergeInto,
  type MergeRequest,
  refuseUnfinished,
} from "./merging/merge_into.ts";
import { finishAutostash } from "./merging/autostash.ts";
import {
  describeHead,
  fetchedHeads,
  type MergeHead,
  mergeMessage,
} from "./merging/merge_message.ts";
import { parseMergeOptions } from "../commands/merge_options.ts";
import { forgetMerge } from "./merging/merge_state.ts";
import { addSignoff } from "./message.ts";
import { resetTo } from "./reset.ts";
import { verifyObject } from "./signing.ts";
import { diffStats, formatStat, formatSummary } from "../diff/diff_format.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { shortenRef } from "../ref_filter.ts";
import { currentBranch, interpretBranchName } from "../revision.ts";
import { switchMessage } from "./switch_messages.ts";
import { SwitchError, switchTree } from "../worktree.ts";
import { DiffOutput, terminalColumns } from "./diff_output.ts";
import { makeCommit } from "./commit.ts";

/** The options of git-merge, by their long names. One that is left out follows the settings. */
export interface MergeRevisionsOptions {
  allowUnrelatedHistories?: boolean | undefined;
  autostash?: boolean | undefined;
  cleanup?: ByteString | undefined;
  commit?: boolean | undefined;
  edit?: boolean | undefined;
  file?: ByteString | undefined;
  gpgSign?: ByteString | boolean | undefined;
  intoName?: ByteString | undefined;
  log?: ByteString | boolean | undefined;
  message?: readonly ByteString[] | undefined;
  noVerify?: boolean | undefined;
  overwriteIgnore?: boolean | undefined;
  quiet?: boolean | undefined;
  rerereAutoupdate?: boolean | undefined;
  signoff?: boolean | undefined;
  squash?: boolean | undefined;
  strategy?: readonly ByteString[] | undefined;
  strategyOption?: readonly ByteString[] | undefined;
  verifySignatures?: boolean | undefined;
  stat?: boolean | undefined;
  fastForward?: FastForward | undefined;
}
const STRATEGIES = ["octopus", "ours", "recursive", "resolve", "subtree", "ort"];

/** The strategy to use of some that are named. Fails for an unknown one. */
function firstStrategy(names: readonly ByteString[]): ByteString | undefined {
  const unknown = names.find((name) => !STRATEGIES.includes(name));
  if (unknown === undefined) return names[0];
  const available = STRATEGIES.toSorted().join(" ");
  throw new Exit(
    1,
    `There is no merge strategy '${unknown}'; choose among ${available}\n`,
  );
}

function showStat(
  context: Context,
  options: MergeRevisionsOptions,
  head: ObjectId,
  tree: ObjectId,
): void {
  if (options.quiet) return;
  if (!(options.stat ?? context.config.bool("merge.stat", true))) return;
  const d = new DiffOutput();
  d.findRenames = true;
  const pairs = d.process(
    context,
    diffTrees(context.repo.objects, commitLinks(context.repo.objects, head).tree, tree),
  );
  const format = { ...d.format(context), statWidth: terminalColumns(context) };
  context.out(
    formatStat(diffStats(context.repo.objects, pairs, format), format) +
      formatSummary(pairs, format),
  );
}

/** Fast-forward setting, the last of all that speak of it. */
function fastForward(
  context: Context,
  options: MergeRevisionsOptions,
): { mode: FastForward; given: boolean } {
  const entry = context.config.entry("merge.ff");
  let mode: FastForward = "allow";
  let given = false;
  if (entry !== undefined) {
    const value = entry.value?.toLowerCase();
    if (value === "only") mode = "only";
    else if (value === undefined || /^(true|yes|on|1)$/.test(value)) given = true;
    else if (/^(false|no|off|0|)$/.test(value)) mode = "no";
    given ||= mode !== "allow";
  }
  return options.fastForward === undefined
    ? { mode, given }
    : { mode: options.fastForward, given: true };
}

/** Suggests remote branches for a name that means nothing here. */
function unknownName(context: Context, name: ByteString): Exit {
  const similar: ByteString[] = [];
  for (const ref of context.repo.refs.list("refs/remotes/")) {
    const branch = /^refs\/remotes\/[^/]+\/(.*)$/.exec(ref.name)?.[1];
    if (branch === name) similar.push(shortenRef(context.repo, ref.name, true));
  }
  const hint = similar.length === 0
    ? ""
    : `\nDid you mean ${similar.length === 1 ? "this" : "one of these"}?\n${
      similar.map((one) => `\t${one}\n`).join("")
    }`;
  return new Exit(1, `merge: ${name} - not something we can merge\n${hint}`);
}

/** `--abort`, `--quit` and `--continue`. */
export function endMerge(context: Context, action: "abort" | "quit" | "continue"): number {
  if (action !== "quit" && !exists(context.gitPath("MERGE_HEAD"))) {
    die(
      `There is no merge to ${action}`,
    );
  }
  if (action === "continue") return makeCommit(context);
  if (action === "abort") {
    // The reset would move the stash to the list of stashes.
    const file = context.gitPath("MERGE_AUTOSTASH");
    const stash = readTextIfAny(file);
    removeFile(file);
    try {
      resetTo(context, "merge", "HEAD", { quiet: true });
    } finally {
      if (stash !== undefined) writeFile(file, stash);
    }
  }
  forgetMerge(context);
  finishAutostash(context, action === "abort");
  return 0;
}

function namedHeads(
  context: Context,
  options: MergeRevisionsOptions,
  names: readonly ByteString[],
): MergeHead[] {
  const heads = names.join() === "FETCH_HEAD" ? fetchedHeads(context) : names.map((typed) => {
    const name = interpretBranchName(context.repo, typed === "-" ? "@{-1}" : typed);
    const commit = context.tryCommit(name);
    if (commit === undefined) throw unknownName(context, name);
    return describeHead(context, name, commit);
  });
  for (
    const { id } of options.verifySignatures ?? context.config.bool("merge.verifysignatures")
      ? heads
      : []
  ) {
    const { valid, result, signer } = verifyObject(context, id);
    const commit = `Commit ${context.abbrev(id)}`;
    if (result === "N") die(`${commit} is not signed`);
    if (result === "B") {
      die(`${commit} claims to be signed by ${signer}, but the signature is wrong`);
    }
    if (!valid || (result === "U" && !context.config.has("gpg.mintrustlevel"))) {
      die(`${commit} is signed by ${signer}, with a key that you do not trust`);
    }
    if (!options.quiet) context.out(`${commit} is validly signed by ${signer}\n`);
  }
  return heads;
}

function readRequest(
  context: Context,
  revisions: readonly ByteString[],
  options: MergeRevisionsOptions,
): MergeRequest {
  const { config } = context;
  let strategy = firstStrategy(options.strategy ?? []);
  const { mode, given } = fastForward(context, options);
  if (options.squash && (mode === "no" || options.commit)) {
    die(
      `Cannot combine --squash with ${mode === "no" ? "--no-ff" : "--commit"}.`,
    );
  }
  if (revisions.length === 0 && !config.bool("merge.defaulttoupstream", true)) {
    die("Name what to merge, or turn on merge.defaultToUpstream");
  }
  if (context.repo.head() === undefined) {
    if (options.squash) die("Cannot use --squash on a branch without commits");
    if (mode === "no") die("Non-fast-forward commit does not make sense into an empty head");
  }
  const names = revisions.length > 0 ? revisions : ["@{upstream}"];
  const heads = independentHeads(context, namedHeads(context, options, names));
  const configured = config.get(heads.length > 1 ? "pull.octopus" : "pull.twohead");
  strategy ??= firstStrategy(splitWords(configured ?? ""));
  // An annotated tag that is not kept here is kept in the message of a merge.
  const keepsTag = !given && heads.length === 1 &&
    heads.every(({ tag }) =>
      tag !== undefined &&
      context.repo.refs.id(`refs/tags/${readTag(context.repo.objects, tag).tag}`) !== tag
    );
  const message = mergeMessage(context, options, heads, currentBranch(context.repo));
  const hasMessage = Boolean(options.message?.length || options.file);
  const { isTerminal } = currentProcess();
  return {
    heads,
    strategy,
    strategyOptions: options.strategyOption ?? [],
    message: options.signoff ? addSignoff(context, message) : message,
    fastForward: (mode === "allow" && keepsTag) || strategy === "ours" || strategy === "subtree"
      ? "no"
      : mode,
    action: context.env.get("GIT_REFLOG_ACTION") ??
      `merge ${heads.map(({ name }) => name).join(" ")}`,
    stop: options.squash ? "squash" : options.commit === false ? "merge" : undefined,
    allowUnrelated: options.allowUnrelatedHistories === true,
    autostash: options.autostash ?? config.bool("merge.autostash", false),
    overwriteIgnored: options.overwriteIgnore !== false,
    stagesResolutions: options.rerereAutoupdate,
    quiet: options.quiet === true,
    note: hasMessage ? " (no commit created; -m option ignored)" : "",
    noVerify: options.noVerify === true,
    edit: options.edit ??
      (!hasMessage && context.env.get("GIT_MERGE_AUTOEDIT") !== "no" && isTerminal("stdin") &&
        isTerminal("stdout")),
    cleanup: options.cleanup ?? config.get("commit.cleanup"),
    signing: options.gpgSign,
    people: () => ({ author: context.ident("author"), committer: context.ident("committer") }),
    onMoved: (from, to) => showStat(context, options, from, context.treeOf(to)),
  };
}

function mergeIntoUnborn(context: Context, { heads }: MergeRequest): number {
  const { repo } = context;

  if (heads.length !== 1) die("A branch without commits can take only one other branch");
  try {
    repo.updateIndex((index) => switchTree(repo, index, undefined, context.treeOf(heads[0]!.id)));
  } catch (error) {
    throw error instanceof SwitchError
      ? new Exit(128, switchMessage(error, "merge"), error)
      : error;
  }
  repo.refs.update({
    name: "HEAD",
    newId: heads[0]!.id,
    oldId: repo.algorithm.zero,
    message: "initial pull",
  });
  return 0;
}

/** Options on top of the current branch's `mergeOptions`, a setting in the syntax of the command line. */
function withConfigured(context: Context, options: MergeRevisionsOptions): MergeRevisionsOptions {
  const configured = parseMergeOptions(
    context,
    context.config.get(`branch.${currentBranch(context.repo)}.mergeoptions`) ?? "",
  );
  const all: Record<string, unknown> = { ...configured };
  for (const [key, value] of Object.entries(options)) {
    all[key] = Array.isArray(value) ? [all[key], value].flat() : value ?? all[key];
  }
  return all;
}

/** Merges revisions, by default the upstream, into the current branch; returns the exit code. */
export function mergeRevisions(
  context: Context,
  revisions: readonly ByteString[],
  options: MergeRevisionsOptions,
): number {
  context.needWorkTree();
  refuseUnfinished(context);
  const request = readRequest(context, revisions, withConfigured(context, options));
  const head = context.repo.head();
  if (head === undefined) return mergeIntoUnborn(context, request);
  const { kind } = mergeInto(context, head, request);
  if (kind === "conflicts") {
    context.out(
      "Automatic merge failed; fix conflicts and then commit the result.\n",
    );
  }
  if (kind === "stopped") {
    context.err("The merge is staged, and waits for 'git commit'.\n");
  }
  if (exists(context.gitPath("MERGE_AUTOSTASH"))) {
    context.out("Your uncommitted changes are in the stash; 'git stash pop' brings them back.\n");
  }
  return kind === "conflicts" ? 1 : 0;
}
