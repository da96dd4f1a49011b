/**
 * Fetching, then merging or rebasing.
 *
 * A pull is a state machine. Each state has one effect and names the next state. After the fetch,
 * the next state is a cell of a table: the shape of the history, crossed with the user's policy.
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
import { type Move, type Policy, routeOf } from "./merging/pull_routes.ts";
import { forkPoint } from "./merging/fork_point.ts";
import { type FetchOptions, fetchRefs } from "./fetch.ts";
import { mergeRevisions, type MergeRevisionsOptions } from "./merge.ts";
import { rebase } from "./rebase.ts";
import { prefetchChanges } from "./lazy_fetch.ts";
import { switchMessage } from "./switch_messages.ts";
import { parseBool } from "../config.ts";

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

const REBASE_MODES = new Map<unknown, RebaseMode>([
  [false, "false"],
  ["i", "interactive"],
  ["interactive", "interactive"],
  ["m", "merges"],
  ["merges", "merges"],
  [true, "true"],
]);

function rebaseMode(text: ByteString, source: ByteString): RebaseMode {
  const mode = REBASE_MODES.get(parseBool(text) ?? text.toLowerCase());
  if (mode !== undefined) return mode;

  const [code, kind] = source === "--rebase" ? [129, "error"] : [128, "fatal"];
  throw new Exit(code, `${kind}: Cannot use '${text}' as the value of ${source}\n`);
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

function configuredRebase({ repo, config }: Context): RebaseMode | undefined {
  const branch = currentBranch(repo);
  const keys = [...branch === undefined ? [] : [`branch.${branch}.rebase`], "pull.rebase"];
  const key = keys.find((key) => config.has(key));
  return key === undefined ? undefined : rebaseMode(config.entry(key)!.value ?? "true", key);
}

function configuredFastForward({ config }: Context): FastForward | undefined {
  if (!config.has("pull.ff")) return undefined;
  if (config.entry("pull.ff")!.value === "only") return "only";
  return config.bool("pull.ff") ? "preferred" : "never";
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
    fastForward: merge.fastForward ?? (isOverruled ? "preferred" : setting),
    autostash: merge.autostash ?? (rebases ? context.config.bool("rebase.autostash") : undefined),
  };
}

function policyOf({ rebase, rebases, fastForward }: Method, isBorn: boolean): Policy {
  if (rebases) return fastForward === "only" ? "linearRebase" : "rebase";
  if (fastForward === "only" || !isBorn) return "linear";
  return (rebase ?? fastForward) === undefined ? "undecided" : "merge";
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

/** The request, and what a pull remembers between its states. */
interface Pull {
  readonly context: Context;
  readonly names: readonly ByteString[];
  readonly options: PullOptions;
  readonly method: Method;
  readonly policy: Policy;
  /** The remote-tracking refs before the fetch. Without reflogs, nothing else remembers them. */
  readonly mirrors: readonly { name: ByteString; id: ObjectId }[];
  /** The tree that the files are based on. */
  checkedOut: ReturnType<Context["treeOf"]>;
  /** The lines of `FETCH_HEAD` to bring in; `undefined` before the fetch. */
  fetched?: readonly MergeHead[];
}

type State = Move | "blocked" | "choose" | "fetch" | "files" | "submodules" | "unmatched";

/** The next state, or the exit code. */
type Transition = State | number;

/** Reads from the repository which state a pull is in, up to its move. */
function observe({ context, checkedOut, fetched }: Pull): State {
  const { repo } = context;
  if (fetched === undefined) {
    return exists(context.gitPath("MERGE_HEAD")) || repo.readIndex().unmerged ? "blocked" : "fetch";
  }

  // A refspec may name the current branch as its destination.
  if (context.treeOf(repo.head()) !== checkedOut) return "files";
  return fetched.length > 0 ? "choose" : "unmatched";
}

/** Fails for local changes that a rebase cannot work around. */
function requireRebasable({ context, method }: Pull): void {
  const isBorn = context.repo.head() !== undefined;
  if (isBorn && !method.autostash) requireClean(context, "pull with rebase", 128);
  if (!isBorn && context.repo.readIndex().entries.length > 0) {
    die("Cannot pull into a branch without commits while files are staged");
  }
}

/** The commit after which the branch's own begin. Those that the upstream dropped are not its own. */
function ownCommitsBase({ context, names, mirrors }: Pull, fetched: MergeHead): ObjectId {
  const { repo } = context;
  const mirror = currentBranch(repo) && mirrorOf(repo, names, fetched);
  const positions = mirrors.filter(({ name }) => name === mirror).map(({ id }) => id);
  const fork = mirror && forkPoint(context, mirror, repo.head()!, positions);
  return fork && !isAncestor(repo.objects, fork, fetched.id) ? fork : fetched.id;
}

function mergeFetched(
  { context, options, method }: Pull,
  fastForward = method.fastForward,
): number {
  const { autostash } = method;
  return mergeRevisions(context, ["FETCH_HEAD"], { ...options.merge, autostash, fastForward });
}

const STATES: Record<State, (pull: Pull) => Transition | Promise<Transition>> = {
  advance: (pull) => mergeFetched(pull, "only") || "submodules",

  blocked({ context }) {
    refuseConflicts(context, "Pulling");
    return refuse("conflict", "An earlier merge is unfinished; commit or abort it first");
  },

  async choose({ context, names, fetched, policy }) {
    const tips = fetched!.map(({ id }) => id);
    const route = routeOf(context.repo, tips, policy);
    if (typeof route !== "string") die(route.refusal);

    // The moves are synchronous, so they cannot download what their checkout needs.
    await prefetchChanges(context, tips);
    const remote = names[0] ?? defaultRemoteName(context.repo);
    for (const tip of tips) await prefetchLfs(context, remote, tip);
    return route;
  },

  async fetch(pull) {
    const { context, names, options: { fetch } } = pull;
    if (pull.method.rebases) requireRebasable(pull);

    const code = await fetchRefs(context, names, { ...fetch, updateHeadOk: true }).catch(
      (error) => {
        throw withExitCode(error, 1);
      },
    );
    if (code !== 0) throw new Exit(1);
    if (fetch?.dryRun) return 0;

    pull.fetched = fetchedHeads(context);
    return observe(pull);
  },

  files(pull) {
    const { context, context: { repo }, checkedOut: stale } = pull;
    pull.checkedOut = context.treeOf(repo.head());
    context.warn("The fetch moved the current branch, so the files are updated too");

    try {
      repo.updateIndex((index) => switchTree(repo, index, stale, pull.checkedOut));
    } catch (error) {
      if (!(error instanceof SwitchError)) throw withExitCode(error, 1);
      const state =
        `The fetch moved the branch, but its files are still based on the tree ${stale}`;
      throw new Exit(128, `${switchMessage(error, "merge")}fatal: ${state}\n`, error);
    }
    return observe(pull);
  },

  merge: (pull) => mergeFetched(pull) || "submodules",

  rebase(pull) {
    const { context, method, options } = pull;
    const onto = pull.fetched![0]!;
    const base = ownCommitsBase(pull, onto);
    refuseRebasedSubmodules(context, options.fetch?.recurseSubmodules, base, context.repo.head()!);
    return rebaseOnto(context, onto.id, base, method, options) || "submodules";
  },

  start: ({ context, options }) => startBranch(context, options) || "submodules",

  submodules: ({ context, options: { fetch }, method }) =>
    followSubmodules(context, fetch?.recurseSubmodules, method.rebases ? "--rebase" : "--checkout"),

  unmatched({ context, names }) {
    context.failureReason = "not_found";
    throw new Exit(1, `${whyNothingFetched(context, names)}\n`);
  },
};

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
  context.demandWorkTree();
  using _action = nameReflogAction(options.action ?? "pull");

  const head = context.repo.head();
  const method = methodOf(context, options);
  const job: Pull = {
    context,
    names,
    options,
    method,
    policy: policyOf(method, head !== undefined),
    mirrors: method.rebases ? context.repo.refs.list("refs/remotes/") : [],
    checkedOut: context.treeOf(head),
  };

  let next: Transition = observe(job);
  while (typeof next === "string") next = await STATES[next](job);
  return next;
}
