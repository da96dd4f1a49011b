/**
 * Fetching, then merging or rebasing.
 *
 * @module
 */
import { type ByteString, decodeText } from "../_bytes.ts";
import { exists } from "../_files.ts";
import type { GitError } from "../errors.ts";
import { currentProcess } from "../_process.ts";
import { requireClean } from "./stash_commit.ts";
import { type Context, die, Exit, refuse, withExitCode } from "./context.ts";
import { prefetchLfs } from "./lfs.ts";
import { type FastForward, refuseConflicts } from "./merging/merge_into.ts";
import { fetchedHeads } from "./merging/merge_message.ts";
import { followSubmodules, refuseRebasedSubmodules } from "./recurse.ts";
import { isAncestor } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { parseRefspec } from "../refspec.ts";
import type { Repository } from "../repository.ts";
import { trackingName } from "./push_plan.ts";
import { currentBranch, trackingRef } from "../revision.ts";
import { defaultRemoteName, readRemote } from "../transport/remote.ts";
import { SwitchError, switchTree } from "../worktree.ts";
import { forkPoint } from "./merging/fork_point.ts";
import { type FetchOptions, fetchRefs } from "./fetch.ts";
import { mergeRevisions, type MergeRevisionsOptions } from "./merge.ts";
import { rebase } from "./rebase.ts";
import { prefetchChanges } from "./lazy_fetch.ts";
import { switchMessage } from "./switch_messages.ts";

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
    return `Your configuration specifies to merge with the ref '${upstream}'\n` +
      "from the remote, but no such ref was fetched. The remote may have deleted it.";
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

/** The choices of the options and the settings. One that nobody has made is `undefined`. */
interface Method {
  readonly rebase: RebaseMode | undefined;
  readonly fastForward: FastForward | undefined;
  readonly rebases: boolean;
  readonly autostash: boolean | undefined;
}

/** The position of the current branch relative to the fetched commits. */
type Standing = "unborn" | "behind" | "ahead" | "diverged";

/** The facts that decide whether the fetched commits may join the branch. */
interface Situation extends Method {
  readonly standing: Standing;
  readonly several: boolean;
}

const REFUSALS: readonly { when(situation: Situation): boolean; message: ByteString }[] = [
  {
    when: ({ several, standing }) => several && standing === "unborn",
    message: "A branch without commits can take only one other branch",
  },
  {
    when: ({ several, rebases }) => several && rebases,
    message: "Cannot rebase onto multiple branches; name one",
  },
  {
    when: ({ several, fastForward }) => several && fastForward === "only",
    message: "Cannot fast-forward: more than one branch was fetched",
  },
  {
    when: ({ standing, fastForward }) => standing === "diverged" && fastForward === "only",
    message: "Cannot fast-forward: the branches have diverged; merge or rebase instead",
  },
];

const CHOOSE_A_METHOD =
  "hint: Pass --no-rebase to merge, --rebase to rebase, or --ff-only to refuse.\n" +
  "hint: To choose once for all pulls, set pull.rebase to false or true, or pull.ff to only.\n" +
  "fatal: Both this branch and its upstream have new commits; choose how to combine them\n";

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

function methodOf(context: Context, options: PullOptions): Method {
  const { merge = {}, mergeByDefault } = options;
  const asked = options.rebase === undefined
    ? undefined
    : rebaseMode(String(options.rebase), "--rebase");
  const rebase = asked ?? configuredRebase(context) ?? (mergeByDefault ? "false" : undefined);
  const rebases = rebase !== undefined && rebase !== "false";

  // Asking for a merge or a rebase would be pointless if `pull.ff=only` then forbade it.
  const setting = configuredFastForward(context);
  const isOverruled = setting === "only" && asked !== undefined;

  return {
    rebase,
    rebases,
    fastForward: merge.fastForward ?? (isOverruled ? "allow" : setting),
    autostash: merge.autostash ?? (rebases ? context.config.bool("rebase.autostash") : undefined),
  };
}

/** Fails if the working tree is in no state to take the result of a pull. */
function checkWorktree(context: Context, method: Method): void {
  const { repo } = context;
  refuseConflicts(context, "Pulling");
  if (exists(context.gitPath("MERGE_HEAD"))) {
    refuse("conflict", "An earlier merge is unfinished; commit or abort it first");
  }
  if (!method.rebases) return;

  if (repo.head() !== undefined) {
    if (!method.autostash) requireClean(context, "pull with rebase", 128);
  } else if (repo.readIndex().entries.length > 0) {
    die("Cannot pull into a branch without commits while files are staged");
  }
}

/** Updates the index and the files after a refspec has moved the current branch. */
function catchUpFiles(context: Context, from: ObjectId | undefined, to: ObjectId): void {
  const { repo } = context;
  if (from !== undefined) {
    context.warn(`The fetch moved the current branch from ${from}, so the files are updated too`);
  }

  try {
    repo.updateIndex((index) => switchTree(repo, index, context.treeOf(from), context.treeOf(to)));
  } catch (error) {
    if (!(error instanceof SwitchError)) throw error;
    context.err(switchMessage(error, "merge"));
    die(
      "The branch has moved, but your changes keep its files from following\n" +
        `See what you changed with 'git diff ${from ?? to}', save it, and run 'git reset --hard'.`,
    );
  }
}

function standingOf({ objects }: Repository, tips: readonly ObjectId[], head?: ObjectId): Standing {
  if (head === undefined) return "unborn";
  if (tips.length === 1 && isAncestor(objects, head, tips[0]!)) return "behind";
  return tips.every((tip) => isAncestor(objects, tip, head)) ? "ahead" : "diverged";
}

function checkSituation(situation: Situation): void {
  const refusal = REFUSALS.find(({ when }) => when(situation));
  if (refusal !== undefined) die(refusal.message);

  const { standing, rebase, fastForward } = situation;
  if (standing === "diverged" && rebase === undefined && fastForward === undefined) {
    throw new Exit(128, CHOOSE_A_METHOD);
  }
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

/** Gives a branch its first commit. Files in the way fail a pull with 1, but a merge with 128. */
function startBranch(context: Context, options: PullOptions): number {
  const merge = { ...options.merge, autostash: false, fastForward: "only" } as const;
  try {
    return Math.min(1, mergeRevisions(context, ["FETCH_HEAD"], merge));
  } catch (error) {
    throw error instanceof Exit ? new Exit(1, error.text, error.cause as GitError) : error;
  }
}

/** Merges or rebases; returns the exit code. `fork` is where the branch's own commits begin. */
function join(
  context: Context,
  situation: Situation,
  tip: ObjectId,
  fork: ObjectId | undefined,
  options: PullOptions,
): number {
  const { repo } = context;
  const { standing, rebases, autostash } = situation;
  if (standing === "unborn") return startBranch(context, options);
  if (!rebases || standing === "behind") {
    const fastForward = rebases ? "only" : situation.fastForward;
    return mergeRevisions(context, ["FETCH_HEAD"], { ...options.merge, autostash, fastForward });
  }

  // The fork point matters only if the upstream has been rewritten and no longer contains it.
  const upstream = fork === undefined || isAncestor(repo.objects, fork, tip) ? tip : fork;
  refuseRebasedSubmodules(context, options.fetch?.recurseSubmodules, upstream, repo.head()!);
  return rebaseOnto(context, tip, upstream, situation, options);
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
  const { fetch = {}, action = "pull" } = options;
  context.needWorkTree();
  const method = methodOf(context, options);
  checkWorktree(context, method);

  using _action = nameReflogAction(action);
  const before = context.repo.head();
  const fork = method.rebases && before !== undefined ? forkOf(context, names, before) : undefined;
  try {
    if (await fetchRefs(context, names, { ...fetch, updateHeadOk: true }) !== 0) return 1;
  } catch (error) {
    throw withExitCode(error, 1);
  }
  if (fetch.dryRun) return 0;

  const head = context.repo.head();
  if (head !== undefined && head !== before) catchUpFiles(context, before, head);

  const tips = fetchedHeads(context).map(({ id }) =>
    peelTo(context.repo.objects, id, "commit") ?? id
  );
  if (tips.length === 0) {
    context.failureReason = "not_found";
    throw new Exit(1, `${whyNothingFetched(context, names)}\n`);
  }

  const standing = standingOf(context.repo, tips, head);
  const situation = { ...method, standing, several: tips.length > 1 };
  checkSituation(situation);

  await prefetchChanges(context, tips);
  const remote = names[0] ?? defaultRemoteName(context.repo);
  for (const tip of tips) await prefetchLfs(context, remote, tip);

  return join(context, situation, tips[0]!, fork, options) ||
    await followSubmodules(
      context,
      fetch.recurseSubmodules,
      method.rebases ? "--rebase" : "--checkout",
    );
}
