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
import { fetchedHeads, type MergeHead } from "./merging/merge_message.ts";
import { followSubmodules, refuseRebasedSubmodules } from "./recurse.ts";
import { isAncestor } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { Repository } from "../repository.ts";
import { trackingName } from "./push_plan.ts";
import { currentBranch } from "../revision.ts";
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

/** The traits of fetched commits that not every method can handle. */
type Difficulty = "diverged" | "several";

/** The difficulties that are beyond a pull, each with its explanation. */
type Limits = Partial<Record<Difficulty, ByteString>>;

const FAST_FORWARD_LIMITS: Limits = {
  diverged: "Cannot fast-forward: the branches have diverged; merge or rebase instead",
  several: "Cannot fast-forward: more than one branch was fetched",
};
const REBASE_LIMITS: Limits = { several: "Cannot rebase onto multiple branches; name one" };
const UNDECIDED_LIMITS: Limits = {
  diverged: "Both this branch and its upstream have new commits; choose how to combine them\n" +
    "hint: Pass --no-rebase to merge, --rebase to rebase, or --ff-only to refuse.\n" +
    "hint: To choose once for all pulls, set pull.rebase to false or true, or pull.ff to only.",
};

/** A way of bringing fetched commits into the branch. */
interface Integrator {
  readonly limits: Limits;
  /** Fails for local changes that it cannot work around. */
  checkChanges?(): void;
  /** The option of `submodule update` that treats submodules alike. */
  readonly submoduleMode: "--checkout" | "--rebase";
  /** Takes the first of the fetched heads, and returns the exit code. */
  integrate(fetched: MergeHead): number;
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

function difficultiesOf(repo: Repository, tips: readonly ObjectId[]): Difficulty[] {
  const head = repo.head();
  const news = tips.filter((tip) => head && !isAncestor(repo.objects, tip, head));
  if (tips.length > 1) return news.length > 0 ? ["several", "diverged"] : ["several"];
  return news.some((tip) => !isAncestor(repo.objects, head!, tip)) ? ["diverged"] : [];
}

/** The local ref that mirrors a line of `FETCH_HEAD`. */
function mirrorOf(
  repo: Repository,
  [remote = defaultRemoteName(repo), refspec]: readonly ByteString[],
  { kind, label }: MergeHead,
): ByteString | undefined {
  const name = label.slice(1, -1);
  if (remote === "." && refspec === undefined) return name;
  return kind === "branch"
    ? trackingName(readRemote(repo, remote), `refs/heads/${name}`)
    : undefined;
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

function merger(context: Context, method: Method, options: PullOptions): Integrator {
  const { autostash, fastForward, rebase } = method;
  const onlyAdvances = fastForward === "only" || context.repo.head() === undefined;
  const otherLimits = (rebase ?? fastForward) === undefined ? UNDECIDED_LIMITS : {};
  return {
    limits: onlyAdvances ? FAST_FORWARD_LIMITS : otherLimits,
    submoduleMode: "--checkout",
    integrate: () =>
      context.repo.head() === undefined
        ? startBranch(context, options)
        : mergeRevisions(context, ["FETCH_HEAD"], { ...options.merge, autostash, fastForward }),
  };
}

function rebaser(
  context: Context,
  method: Method,
  options: PullOptions,
  names: readonly ByteString[],
): Integrator {
  const advancer = merger(context, { ...method, fastForward: "only" }, options);
  // Without reflogs, nothing else would remember these positions after the fetch.
  const earlier = context.repo.refs.list("refs/remotes/");

  return {
    limits: { ...method.fastForward === "only" && FAST_FORWARD_LIMITS, ...REBASE_LIMITS },
    checkChanges() {
      const isBorn = context.repo.head() !== undefined;
      if (isBorn && !method.autostash) requireClean(context, "pull with rebase", 128);
      if (!isBorn && context.repo.readIndex().entries.length > 0) {
        die("Cannot pull into a branch without commits while files are staged");
      }
    },
    submoduleMode: "--rebase",
    integrate(fetched) {
      const { repo } = context;
      const head = repo.head();
      const isFetched = (id: ObjectId) => isAncestor(repo.objects, id, fetched.id);
      if (head === undefined || isFetched(head)) return advancer.integrate(fetched);

      // Commits that the upstream once had and has dropped are not the branch's own.
      const mirror = currentBranch(repo) && mirrorOf(repo, names, fetched);
      const positions = earlier.filter(({ name }) => name === mirror).map(({ id }) => id);
      const fork = mirror && forkPoint(context, mirror, head, positions);
      const upstream = fork && !isFetched(fork) ? fork : fetched.id;
      refuseRebasedSubmodules(context, options.fetch?.recurseSubmodules, upstream, head);
      return rebaseOnto(context, fetched.id, upstream, method, options);
    },
  };
}

/** Fetches, and keeps the files at the tree of `HEAD`, which a refspec may move. */
async function fetchWithFiles(
  context: Context,
  names: readonly ByteString[],
  options: FetchOptions,
): Promise<void> {
  const currentTree = () => context.treeOf(context.repo.head());
  const checkedOut = currentTree();
  try {
    if (await fetchRefs(context, names, { ...options, updateHeadOk: true }) !== 0) {
      throw new Exit(1);
    }
    if (currentTree() === checkedOut) return;
    context.warn("The fetch moved the current branch, so the files are updated too");
    context.repo.updateIndex((index) => switchTree(context.repo, index, checkedOut, currentTree()));
  } catch (error) {
    if (!(error instanceof SwitchError)) throw withExitCode(error, 1);
    const state =
      `fatal: The fetch moved the branch, but its files are still based on the tree ${checkedOut}\n`;
    throw new Exit(128, switchMessage(error, "merge") + state, error);
  }
}

/** Returns the fetched heads, with all that their checkout needs. Fails beyond the limits. */
async function admitFetched(
  context: Context,
  names: readonly ByteString[],
  limits: Limits,
): Promise<MergeHead[]> {
  const heads = fetchedHeads(context);
  const tips = heads.map(({ id }) => id);
  const exceeded = difficultiesOf(context.repo, tips).flatMap((trait) => limits[trait] ?? []);
  if (exceeded.length > 0) die(exceeded.join("\n"));
  if (tips.length === 0) {
    context.failureReason = "not_found";
    throw new Exit(1, `${whyNothingFetched(context, names)}\n`);
  }

  await prefetchChanges(context, tips);
  const remote = names[0] ?? defaultRemoteName(context.repo);
  for (const tip of tips) await prefetchLfs(context, remote, tip);
  return heads;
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
  context.demandWorkTree();
  const method = methodOf(context, options);
  const integrator = method.rebases
    ? rebaser(context, method, options, names)
    : merger(context, method, options);

  refuseConflicts(context, "Pulling");
  if (exists(context.gitPath("MERGE_HEAD"))) {
    refuse("conflict", "An earlier merge is unfinished; commit or abort it first");
  }
  integrator.checkChanges?.();

  using _action = nameReflogAction(action);
  await fetchWithFiles(context, names, fetch);
  if (fetch.dryRun) return 0;

  const [fetched] = await admitFetched(context, names, integrator.limits);
  return integrator.integrate(fetched!) ||
    await followSubmodules(context, fetch.recurseSubmodules, integrator.submoduleMode);
}
