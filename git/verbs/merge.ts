/**
 * Merging revisions into the current branch, and ending a merge that has stopped.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { splitWords } from "../system/program.ts";
import { readTag } from "../objects/object_store.ts";
import { type Context, die, Exit } from "./context.ts";
import {
  closeMerge,
  type FastForward,
  independentHeads,
  mergeInto,
  type MergeOutcome,
  type MergeRequest,
  refuseUnfinished,
} from "./merging/merge_into.ts";
import { withholdAutostash } from "./merging/autostash.ts";
import {
  describeHead,
  fetchedHeads,
  mentionedHeads,
  type MergeHead,
  mergeMessage,
} from "./merging/merge_message.ts";
import { parseMergeOptions } from "./merging/merge_options.ts";
import { resetTo } from "./reset.ts";
import { verifyObject } from "./signing.ts";
import { diffStats, formatStat, formatSummary } from "../diff/diff_format.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { shortenRef } from "../refs/ref_filter.ts";
import { currentBranch, spellOutBranch } from "../revision.ts";
import { DiffOutput, terminalColumns } from "./diff_output.ts";
import { makeCommit } from "./commit.ts";
import { checkOutOrExit } from "./merging/apply_merge.ts";
import { parseBool } from "../config.ts";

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

/** The meanings of the values of `merge.ff`. Any other value is ignored. */
const FAST_FORWARD_WORDS = new Map<unknown, FastForward>([[false, "never"], [true, "preferred"], [
  "only",
  "only",
]]);

/** Fast-forward setting, the last of all that speak of it. */
function fastForward(
  context: Context,
  options: MergeRevisionsOptions,
): { mode: FastForward; given: boolean } {
  const entry = context.config.entry("merge.ff");
  const chosen = options.fastForward ??
    FAST_FORWARD_WORDS.get(entry && (parseBool(entry.value) ?? entry.value?.toLowerCase()));
  return { mode: chosen ?? "preferred", given: chosen !== undefined };
}

function undoMerge(context: Context): void {
  using _stash = withholdAutostash(context);
  resetTo(context, "merge", "HEAD", { quiet: true });
}

/** The ways out of a merge that has stopped. */
const ENDINGS = {
  abort(context: Context): void {
    undoMerge(context);
    closeMerge(context, true);
  },
  continue: (context: Context): number => makeCommit(context),
  quit: (context: Context): void => closeMerge(context, false),
};

/** `--abort`, `--quit` and `--continue`. */
export function endMerge(context: Context, action: "abort" | "quit" | "continue"): number {
  const isPossible = action === "quit" || exists(context.gitPath("MERGE_HEAD"));
  return isPossible ? ENDINGS[action](context) ?? 0 : die(`There is no merge to ${action}`);
}

/** Explains that a name means nothing here, and lists the remotes that have it. */
function unmergeable({ repo }: Context, name: ByteString): ByteString {
  const hints = repo.refs.list("refs/remotes/")
    .filter((ref) => ref.name.split("/").slice(3).join("/") === name)
    .map((ref) => `\t${shortenRef(repo, ref.name, true)}\n`);
  const heading = hints.length > 0 ? "Remotes have branches of that name:\n" : "";
  return `merge: ${name} - not something we can merge\n${heading}${hints.join("")}`;
}

/** Resolves the operands, or fails with a list of all that mean nothing. */
function namedHeads(context: Context, operands: readonly ByteString[]): MergeHead[] {
  if (operands.join() === "FETCH_HEAD") return fetchedHeads(context);

  const found = operands.map((typed) =>
    spellOutBranch(context.repo, typed === "-" ? "@{-1}" : typed)
  )
    .map((name) => ({ name, id: context.tryCommit(name) }));
  const complaints = found.flatMap(({ name, id }) => id ? [] : unmergeable(context, name));
  if (complaints.length > 0) {
    context.failureReason = "not_found";
    throw new Exit(1, complaints.join(""));
  }
  return found.map(({ name, id }) => describeHead(context, name, id!));
}

/** Checks the signatures of all heads, and fails with every one that is not good enough. */
export function requireSignatures(
  context: Context,
  heads: readonly MergeHead[],
  quiet: boolean,
): void {
  const checks = heads.map(({ id }) => {
    const { valid, grade, signer } = verifyObject(context, id);
    const isGood = valid && (grade !== "U" || context.config.has("gpg.mintrustlevel"));
    const quality = isGood ? "a valid" : grade === "B" ? "a wrong" : "an untrusted";
    const finding = grade === "N" ? "is not signed" : `has ${quality} signature of ${signer}`;
    return { isGood, line: `Commit ${context.abbrev(id)} ${finding}` };
  });

  const failures = checks.filter(({ isGood }) => !isGood);
  if (failures.length > 0) die(failures.map(({ line }) => line).join("\n"));
  if (!quiet) context.out(joinLines(checks.map(({ line }) => line)));
}

/** The facts that decide whether a merge may be tried. */
interface Situation {
  readonly options: MergeRevisionsOptions;
  readonly heads: readonly MergeHead[];
  readonly isUnborn: boolean;
  readonly needsCommit: boolean;
}

/** Limits of a branch without commits come first, since no other option lifts them. */
const REFUSALS: readonly {
  when(situation: Situation): boolean | undefined;
  message: ByteString;
}[] = [
  {
    when: ({ isUnborn, heads }) => isUnborn && heads.length !== 1,
    message: "A branch without commits can take only one other branch",
  },
  {
    when: ({ isUnborn, needsCommit }) => isUnborn && needsCommit,
    message: "Non-fast-forward commit does not make sense into an empty head",
  },
  {
    when: ({ isUnborn, options }) => isUnborn && options.squash,
    message: "Cannot use --squash on a branch without commits",
  },
  {
    when: ({ options }) => options.squash && options.commit,
    message: "Cannot combine --squash with --commit",
  },
  {
    when: ({ options, needsCommit }) => options.squash && needsCommit,
    message: "Cannot combine --squash with --no-ff",
  },
];

/** Returns the heads that bring something new, once it is clear that they may be merged. */
function admittedHeads(
  context: Context,
  revisions: readonly ByteString[],
  options: MergeRevisionsOptions,
): MergeHead[] {
  const { config, repo } = context;
  const implied = () =>
    config.bool("merge.defaulttoupstream", true)
      ? ["@{upstream}"]
      : die("Name what to merge, or turn on merge.defaultToUpstream");
  const named = namedHeads(context, revisions.length > 0 ? revisions : implied());
  if (options.verifySignatures ?? config.bool("merge.verifysignatures")) {
    requireSignatures(context, named, options.quiet === true);
  }

  const situation = {
    options,
    heads: independentHeads(context, named),
    isUnborn: repo.head() === undefined,
    needsCommit: fastForward(context, options).mode === "never",
  };
  const refusal = REFUSALS.find(({ when }) => when(situation));
  return refusal === undefined ? situation.heads : die(refusal.message);
}

/** The part of a request that says how contents are combined. */
function methodOf(context: Context, heads: readonly MergeHead[], options: MergeRevisionsOptions) {
  const { config, repo } = context;
  const configured = config.get(heads.length > 1 ? "pull.octopus" : "pull.twohead") ?? "";
  const strategy = firstStrategy(
    options.strategy?.length ? options.strategy : splitWords(configured),
  );
  const { mode, given } = fastForward(context, options);

  // A fast-forward would lose a tag that has no ref here, or the point of these strategies.
  const isStray = ({ tag }: MergeHead) =>
    tag !== undefined && repo.refs.id(`refs/tags/${readTag(repo.objects, tag).tag}`) !== tag;
  const needsCommit = (!given && heads.length === 1 && heads.some(isStray)) ||
    strategy === "ours" || strategy === "subtree";
  return {
    allowUnrelated: options.allowUnrelatedHistories === true,
    autostash: options.autostash ?? config.bool("merge.autostash", false),
    fastForward: needsCommit ? "never" : mode,
    overwriteIgnored: options.overwriteIgnore !== false,
    stagesResolutions: options.rerereAutoupdate,
    strategy,
    strategyOptions: options.strategyOption ?? [],
  } as const;
}

/** The part of a request that says how the result is recorded. */
function recordingOf(
  context: Context,
  heads: readonly MergeHead[],
  options: MergeRevisionsOptions,
  isFetched: boolean,
) {
  const { config, env } = context;
  const { isTerminal } = currentProcess();
  const mentioned = isFetched ? mentionedHeads(context, fetchedHeads(context)) : heads;
  const message = mergeMessage(context, options, mentioned, currentBranch(context.repo));
  const hasMessage = Boolean(options.message?.length || options.file);
  const canAsk = env.get("GIT_MERGE_AUTOEDIT") !== "no" && isTerminal("stdin") &&
    isTerminal("stdout");

  return {
    action: env.get("GIT_REFLOG_ACTION") ?? `merge ${heads.map(({ name }) => name).join(" ")}`,
    cleanup: options.cleanup ?? config.get("commit.cleanup"),
    edit: options.edit ?? (canAsk && !hasMessage),
    message,
    signoff: options.signoff,
    note: hasMessage ? " (no commit created; -m option ignored)" : "",
    noVerify: options.noVerify === true,
    people: () => ({ author: context.ident("author"), committer: context.ident("committer") }),
    signing: options.gpgSign,
    stop: options.squash ? "squash" : options.commit === false ? "merge" : undefined,
  } as const;
}

/** Gives a branch without commits the history of another. */
function adopt(context: Context, { id: newId }: MergeHead): MergeOutcome {
  const { refs, algorithm } = context.repo;
  checkOutOrExit(context, newId, { code: 128, verb: "merge" });
  refs.update({ name: "HEAD", oldId: algorithm.zero, newId, message: "initial pull" });
  return { kind: "fast-forward", conflicts: [] };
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

/** The last words and the exit code of a merge that leaves work to the user. */
const REPORTS: Partial<
  Record<MergeOutcome["kind"], { out?: string; err?: string; code?: number }>
> = {
  conflicts: {
    out: "Automatic merge failed; fix conflicts and then commit the result.\n",
    code: 1,
  },
  stopped: { err: "The merge is staged, and waits for 'git commit'.\n" },
};

function report(context: Context, { kind }: MergeOutcome): number {
  const { out = "", err = "", code = 0 } = REPORTS[kind] ?? {};
  const isStashed = exists(context.gitPath("MERGE_AUTOSTASH"));
  context.err(err);
  context.out(
    out + (isStashed ? "Your uncommitted changes come back after the next commit.\n" : ""),
  );
  return code;
}

/** Merges revisions, by default the upstream, into the current branch; returns the exit code. */
export function mergeRevisions(
  context: Context,
  revisions: readonly ByteString[],
  given: MergeRevisionsOptions,
): number {
  context.demandWorkTree();
  refuseUnfinished(context);

  const options = withConfigured(context, given);
  const heads = admittedHeads(context, revisions, options);
  const request: MergeRequest = {
    heads,
    ...methodOf(context, heads, options),
    ...recordingOf(context, heads, options, revisions.join() === "FETCH_HEAD"),
    quiet: options.quiet === true,
    onMoved: (from, to) => showStat(context, options, from, context.treeOf(to)),
  };

  const head = context.repo.head();
  return report(context, head ? mergeInto(context, head, request) : adopt(context, heads[0]!));
}
