/**
 * Fetching, then merging or rebasing.
 *
 * @module
 */
import { type ByteString, decodeText } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { requireClean } from "./_stash_commit.ts";
import { type Context, die, Exit, refuse, withExitCode } from "./context.ts";
import { prefetchLfs } from "./_lfs.ts";
import { type FastForward, refuseConflicts } from "./merging/_merge_into.ts";
import { fetchedHeads } from "./merging/_merge_message.ts";
import { followSubmodules, refuseRebasedSubmodules } from "./_recurse.ts";
import { isAncestor } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { parseRefspec } from "../refspec.ts";
import type { Repository } from "../repository.ts";
import { trackingName } from "./_push_plan.ts";
import { currentBranch, trackingRef } from "../revision.ts";
import { defaultRemoteName, readRemote } from "../transport/remote.ts";
import { SwitchError, switchTree } from "../worktree.ts";
import { forkPoint } from "./merging/_fork_point.ts";
import { type FetchOptions, fetchRefs } from "./fetch.ts";
import { mergeRevisions, type MergeRevisionsOptions } from "./merge.ts";
import { rebase } from "./rebase.ts";
import { prefetchChanges } from "./_lazy_fetch.ts";
import { switchMessage } from "./_switch_messages.ts";

/** Explains why a fetch has marked nothing for merging. */
function whyNothingFetched(
  { repo, config }: Context,
  [remote, ...refspecs]: readonly ByteString[],
): ByteString {
  if (refspecs.length > 0) {
    return "The fetch brought nothing to pull.\nCheck that the refspec matches a ref of the remote.";
  }

  const branch = currentBranch(repo);
  const advice = `Name the branch to pull: git pull ${remote ?? "REMOTE"} BRANCH`;
  if (branch === undefined) return `HEAD is detached, so there is no upstream.\n${advice}`;

  const upstream = config.get(`branch.${branch}.merge`);
  if (upstream !== undefined && pullsFromUpstream(repo, branch, remote)) {
    return `The upstream '${upstream}' was not among the fetched refs; the remote may have ` +
      "deleted it.";
  }
  return `The branch '${branch}' has no upstream${remote ? ` on '${remote}'` : ""}.\n${advice}\n` +
    `To record an upstream: git branch -u ${remote ?? "REMOTE"}/BRANCH`;
}

function pullsFromUpstream(repo: Repository, branch: ByteString, remote?: ByteString): boolean {
  return remote === undefined || remote === repo.config.get(`branch.${branch}.remote`);
}

type RebaseMode = "false" | "true" | "merges" | "interactive";

function rebaseMode(text: ByteString, source: ByteString): RebaseMode {
  const word = text.toLowerCase();
  if (["false", "no", "off", "0", ""].includes(word)) return "false";
  if (["true", "yes", "on", "1"].includes(word)) return "true";
  if (word === "merges" || word === "m") return "merges";
  if (word === "interactive" || word === "i") return "interactive";
  if (source === "--rebase") {
    throw new Exit(129, `error: Cannot use '${text}' as the value of ${source}\n`);
  }
  return die(`Cannot use '${text}' as the value of ${source}`);
}

/** The options of git-pull. */
export interface PullOptions {
  /** A boolean, `merges` or `interactive`. Default: by the settings. */
  rebase?: ByteString | boolean | undefined;
  /** Merges divergent branches, instead of failing, when no option or setting says what to do. */
  mergeByDefault?: boolean;
  fetch?: FetchOptions;
  /** Those that a rebase has too also apply to it. */
  merge?: MergeRevisionsOptions;
  /** The text for reflogs. */
  action?: ByteString;
}

/** Starts the current branch at what was fetched; `count` is the number of heads to merge. */
function pullIntoUnborn(context: Context, count: number, merge: MergeRevisionsOptions): number {
  const { repo } = context;
  if (count > 1) die("A branch without commits can take only one other branch");
  // The fetch itself may have created the branch.
  const current = repo.head();
  try {
    if (current !== undefined) {
      repo.updateIndex((index) => switchTree(repo, index, undefined, context.treeOf(current)));
    }
    return mergeRevisions(context, ["FETCH_HEAD"], {
      fastForward: "allow",
      quiet: merge.quiet,
      verifySignatures: merge.verifySignatures,
    });
  } catch (error) {
    const cause = error instanceof Exit ? error.cause : error;
    throw cause instanceof SwitchError ? new Exit(1, switchMessage(cause, "merge"), cause) : error;
  }
}

/** How the fetched commits are to join the branch. What nobody has chosen is `undefined`. */
interface Method {
  readonly rebase: RebaseMode | undefined;
  readonly fastForward: FastForward | undefined;
  readonly rebases: boolean;
  readonly autostash: boolean | undefined;
}

function configuredRebase({ repo, config }: Context): RebaseMode | undefined {
  const branch = currentBranch(repo);
  const keys = [...branch === undefined ? [] : [`branch.${branch}.rebase`], "pull.rebase"];
  const key = keys.find((key) => config.has(key));
  return key === undefined ? undefined : rebaseMode(config.entry(key)!.value ?? "true", key);
}

function configuredFastForward({ config }: Context): FastForward | undefined {
  if (!config.has("pull.ff")) return undefined;
  if (config.entry("pull.ff")!.value === "only") return "only";
  return config.bool("pull.ff") ? "allow" : "no";
}

function readMethod(context: Context, { rebase: option, merge = {} }: PullOptions): Method {
  const isGiven = option !== undefined;
  const rebase = isGiven ? rebaseMode(String(option), "--rebase") : configuredRebase(context);
  const rebases = rebase !== undefined && rebase !== "false";

  // `--rebase` and `--no-rebase` say how to join diverged branches, which pull.ff=only would forbid.
  const setting = configuredFastForward(context);
  const fastForward = merge.fastForward ?? (isGiven && setting === "only" ? "allow" : setting);
  const autostash = merge.autostash ??
    (rebases ? context.config.bool("rebase.autostash", false) : undefined);
  return { rebase, fastForward, rebases, autostash };
}

/** Fails before the fetch if the working tree is in no state to take its result. */
function requireReady(context: Context, { rebases, autostash }: Method): void {
  refuseConflicts(context, "Pulling");
  if (exists(context.gitPath("MERGE_HEAD"))) {
    refuse("conflict", "An earlier merge is unfinished; commit or abort it first");
  }
  if (!rebases) return;

  if (context.repo.head() === undefined && context.repo.readIndex().entries.length > 0) {
    die("Cannot pull into a branch without commits while files are staged");
  }
  if (!autostash) requireClean(context, "pull with rebase", 128);
}

/** The commit at which the branch left what is pulled, by the remote-tracking ref's reflog. */
function forkOf(
  context: Context,
  [remote, refspec]: readonly ByteString[],
  head: ObjectId,
): ObjectId | undefined {
  const { repo } = context;
  const branch = currentBranch(repo);
  if (branch === undefined) return undefined;

  let tracking: ByteString | undefined;
  if (refspec !== undefined) {
    const source = parseRefspec(refspec, "fetch").source.replace(/^(refs\/)?heads\//, "");
    tracking = trackingName(readRemote(repo, remote!), `refs/heads/${source}`);
  } else if (pullsFromUpstream(repo, branch, remote)) tracking = trackingRef(repo, branch);
  return tracking === undefined ? undefined : forkPoint(context, tracking, head);
}

/** Brings index and files along when a refspec has had the current branch as its destination. */
function followBranch(context: Context, before: ObjectId): void {
  const { repo } = context;
  const after = repo.head();
  if (after === undefined || after === before) return;

  context.warn(`The fetch moved the current branch from ${before}, so the files are updated too`);
  const [from, to] = [context.treeOf(before), context.treeOf(after)];
  try {
    repo.updateIndex((index) => switchTree(repo, index, from, to));
  } catch (error) {
    if (!(error instanceof SwitchError)) throw error;
    context.err(switchMessage(error, "merge"));
    die(
      "The branch has moved, but your changes keep its files from following\n" +
        `See what you changed with 'git diff ${before}', save it, and run 'git reset --hard'.`,
    );
  }
}

/** Chooses how to join some commits to `HEAD`. Fails if the method allows no way. */
function chooseStep(
  { repo }: Context,
  tips: readonly ObjectId[],
  method: Method,
  mergeByDefault: boolean,
): "merge" | "fast-forward" | "rebase" {
  const head = repo.head()!;
  const isBehind = tips.length === 1 && isAncestor(repo.objects, head, tips[0]!);
  const hasDiverged = !isBehind && !tips.every((tip) => isAncestor(repo.objects, tip, head));

  if (method.rebases && tips.length > 1) die("Cannot rebase onto multiple branches; name one");
  if (method.fastForward === "only") {
    if (tips.length > 1) die("Cannot fast-forward: more than one branch was fetched");
    if (hasDiverged) {
      refuse(
        "conflict",
        "Cannot fast-forward: the branches have diverged; merge or rebase instead",
      );
    }
  }
  if (method.rebases) return isBehind ? "fast-forward" : "rebase";

  if (hasDiverged && !(method.rebase ?? method.fastForward ?? mergeByDefault)) {
    throw new Exit(
      128,
      "hint: Pass --no-rebase to merge, --rebase to rebase, or --ff-only to refuse.\n" +
        "hint: To choose once for all pulls, set pull.rebase to false or true, or pull.ff to " +
        "only.\n" +
        "fatal: Both this branch and its upstream have new commits; choose how to combine them\n",
    );
  }
  return "merge";
}

function rebaseOnto(
  context: Context,
  onto: ObjectId,
  upstream: ObjectId,
  method: Method,
  { merge = {}, fetch = {} }: PullOptions,
): number {
  return rebase(context, [upstream], {
    onto,
    autostash: method.autostash,
    interactive: method.rebase === "interactive" || undefined,
    rebaseMerges: method.rebase === "merges" || undefined,
    gpgSign: merge.gpgSign,
    quiet: merge.quiet,
    signoff: merge.signoff,
    strategy: merge.strategy?.at(-1),
    strategyOption: merge.strategyOption,
    verbose: Boolean(fetch.verbose),
  });
}

/** Joins the fetched commits to a branch that has commits. `fork` is where its own begin. */
async function integrate(
  context: Context,
  tips: readonly ObjectId[],
  fork: ObjectId | undefined,
  method: Method,
  options: PullOptions,
): Promise<number> {
  const { repo } = context;
  const recursion = options.fetch?.recurseSubmodules;
  const step = chooseStep(context, tips, method, options.mergeByDefault === true);

  let code: number;
  if (step === "rebase") {
    // The fork point matters only if the upstream has dropped it, by rewriting its history.
    const onto = tips[0]!;
    const upstream = fork === undefined || isAncestor(repo.objects, fork, onto) ? onto : fork;
    refuseRebasedSubmodules(context, recursion, upstream, repo.head()!);
    code = rebaseOnto(context, onto, upstream, method, options);
  } else {
    code = mergeRevisions(context, ["FETCH_HEAD"], {
      ...options.merge,
      autostash: method.autostash,
      fastForward: step === "fast-forward" ? "only" : method.fastForward,
    });
  }
  if (code !== 0) return code;
  return await followSubmodules(context, recursion, method.rebases ? "--rebase" : "--checkout");
}

/** Names the pull in the reflog entries of the fetch, merge or rebase, unless a caller is named. */
function nameReflogAction(action: ByteString): Disposable | undefined {
  const { env } = currentProcess();
  if (env.get("GIT_REFLOG_ACTION") !== undefined) return undefined;

  env.set("GIT_REFLOG_ACTION", decodeText(action));
  return { [Symbol.dispose]: () => env.delete("GIT_REFLOG_ACTION") };
}

/** Fetches and then merges or rebases; `names` are a remote and refspecs. Returns the exit code. */
export async function pull(
  context: Context,
  names: readonly ByteString[],
  options: PullOptions,
): Promise<number> {
  context.needWorkTree();
  const method = readMethod(context, options);
  requireReady(context, method);
  using _action = nameReflogAction(options.action ?? "pull");

  // The fetch moves the remote-tracking ref, whose old value may not be in any reflog.
  const before = context.repo.head();
  const fork = before && method.rebases ? forkOf(context, names, before) : undefined;
  const fetched = await fetchRefs(context, names, { ...options.fetch, updateHeadOk: true })
    .catch((error) => Promise.reject(withExitCode(error, 1)));
  if (fetched !== 0) return 1;
  if (options.fetch?.dryRun) return 0;
  if (before !== undefined) followBranch(context, before);

  const tips = fetchedHeads(context).map(({ id }) => id);
  if (tips.length === 0) throw new Exit(1, `${whyNothingFetched(context, names)}\n`);
  await prefetchChanges(context, tips);
  const remote = names[0] ?? defaultRemoteName(context.repo);
  for (const tip of tips) await prefetchLfs(context, remote, tip);

  return before === undefined
    ? pullIntoUnborn(context, tips.length, options.merge ?? {})
    : await integrate(context, tips, fork, method, options);
}
