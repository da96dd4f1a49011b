/**
 * Fetching, then merging or rebasing.
 *
 * @module
 */
import { type ByteString, decodeText } from "../_bytes.ts";
import { stat } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { requireClean } from "./_stash_commit.ts";
import { type Context, die, Exit, refuse, withExitCode } from "./context.ts";
import { prefetchLfs } from "./_lfs.ts";
import { refuseConflicts } from "./merging/_merge_into.ts";
import { fetchedHeads } from "./merging/_merge_message.ts";
import { followSubmodules, refuseRebasedSubmodules } from "./_recurse.ts";
import { commitLinks, isAncestor } from "../merge_base.ts";
import { currentBranch, trackingRef } from "../revision.ts";
import { defaultRemoteName, remoteNames } from "../transport/remote.ts";
import { SwitchError, switchTree } from "../worktree.ts";
import { forkPoint } from "./merging/_fork_point.ts";
import { type FetchOptions, fetchRefs } from "./fetch.ts";
import { mergeRevisions, type MergeRevisionsOptions } from "./merge.ts";
import { rebase } from "./rebase.ts";
import { prefetchChanges } from "./_lazy_fetch.ts";
import { switchMessage } from "./_switch_messages.ts";

function noCandidates(
  context: Context,
  name: ByteString | undefined,
  refspecs: readonly ByteString[],
  rebasing: boolean,
): never {
  const { repo } = context;
  const branch = currentBranch(repo);
  const remote = branch === undefined
    ? undefined
    : repo.config.entry(`branch.${branch}.remote`)?.value;
  const merges = branch === undefined ? [] : repo.config.all(`branch.${branch}.merge`);
  const ask = rebasing ? "Name the branch to rebase onto:" : "Name the branch to merge:";
  if (refspecs.length > 0) {
    throw new Exit(
      1,
      `${
        rebasing
          ? "The fetch brought nothing to rebase onto."
          : "The fetch brought nothing to merge."
      }\n` +
        "Check that the refspec matches a ref of the remote.\n",
    );
  }
  if (name !== undefined && branch !== undefined && name !== remote) {
    throw new Exit(
      1,
      `This branch has no upstream on '${name}'. Name a branch: git pull ${name} BRANCH\n`,
    );
  }
  if (branch === undefined) {
    throw new Exit(
      1,
      `HEAD is detached, so there is no upstream.\n${ask} git pull REMOTE BRANCH\n`,
    );
  }
  if (merges.length === 0) {
    const names = remoteNames(repo);
    throw new Exit(
      1,
      `The branch '${branch}' has no upstream.\n` +
        `${ask} git pull REMOTE BRANCH\n` +
        "To record an upstream: git branch -u " +
        `${names.length === 1 ? names[0] : "<remote>"}/BRANCH\n`,
    );
  }
  throw new Exit(
    1,
    `The upstream '${merges[0]}' was not among the fetched refs; the remote may have deleted ` +
      "it.\n",
  );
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

/** Fetches and then merges or rebases; `names` are a remote and refspecs. Returns the exit code. */
export async function pull(
  context: Context,
  names: readonly ByteString[],
  options: PullOptions,
): Promise<number> {
  const { fetch = {}, merge = {} } = options;
  const { repo } = context;
  context.needWorkTree();
  const action = context.env.get("GIT_REFLOG_ACTION") ??
    options.action ?? "pull";
  currentProcess().env.set("GIT_REFLOG_ACTION", decodeText(action));
  const [name, ...refspecs] = names;
  let ff = merge.fastForward;
  let mode = options.rebase === undefined
    ? undefined
    : rebaseMode(String(options.rebase), "--rebase");
  if (ff === undefined) {
    const setting = repo.config.entry("pull.ff");
    if (setting !== undefined) {
      const value = setting.value?.toLowerCase();
      ff = value === "only" ? "only" : repo.config.bool("pull.ff", true) ? "allow" : "no";
      if (mode !== undefined && ff === "only") ff = "allow";
    }
  }
  let unspecified = false;
  const branch = currentBranch(repo);
  if (mode === undefined) {
    const own = branch === undefined ? undefined : repo.config.entry(`branch.${branch}.rebase`);
    const general = repo.config.entry("pull.rebase");
    if (own !== undefined) mode = rebaseMode(own.value ?? "true", `branch.${branch}.rebase`);
    else if (general !== undefined) mode = rebaseMode(general.value ?? "true", "pull.rebase");
    else {
      mode = "false";
      unspecified = !options.mergeByDefault;
    }
  }
  const rebasing = mode !== "false";
  refuseConflicts(context, "Pulling");
  if (stat(`${repo.paths.gitDir}/MERGE_HEAD`) !== undefined) {
    die(
      "An earlier merge is unfinished; commit or abort it first",
    );
  }
  const before = repo.head();
  const autostash = merge.autostash ?? repo.config.bool("rebase.autostash", false);
  if (rebasing && before === undefined && stat(repo.indexPath) !== undefined) {
    die("Cannot pull into a branch without commits while files are staged");
  }
  if (rebasing && !autostash) requireClean(context, "pull with rebase", 128);
  const remoteName = name ?? defaultRemoteName(repo);
  const followed = refspecs.length === 0
    ? branch && trackingRef(repo, branch)
    : `refs/remotes/${remoteName}/${refspecs[0]}`;
  const fork = rebasing && followed && before ? forkPoint(context, followed, before) : undefined;
  try {
    if (await fetchRefs(context, names, { ...fetch, updateHeadOk: true }) !== 0) return 1;
  } catch (error) {
    throw withExitCode(error, 1);
  }
  if (fetch.dryRun) return 0;
  const current = repo.head();
  if (before !== undefined && current !== undefined && before !== current) {
    context.warn(
      `The fetch moved the current branch from ${before}, so the files are updated too`,
    );
    const index = repo.readIndex();
    using lock = repo.lockIndex();
    try {
      switchTree(
        repo,
        index,
        commitLinks(repo.objects, before).tree,
        commitLinks(repo.objects, current).tree,
        {},
      );
    } catch (error) {
      if (!(error instanceof SwitchError)) throw error;
      die(
        "The branch has moved, but your changes keep its files from following\n" +
          `See what you changed with 'git diff ${before}', save it, and run 'git reset --hard'.`,
      );
    }
    repo.writeIndex(index, lock);
  }
  const commits = fetchedHeads(context).map(({ id }) => id);
  if (commits.length === 0) noCandidates(context, name, refspecs, rebasing);
  const store = repo.objects;
  for (const id of commits) await prefetchLfs(context, remoteName, id);
  if (before === undefined) return pullIntoUnborn(context, commits.length, merge);
  if (commits.length > 1) {
    if (rebasing) die("Cannot rebase onto multiple branches; name one");
    if (ff === "only") die("Cannot fast-forward: more than one branch was fetched");
  }
  const head = current ?? before;
  const first = commits[0]!;
  // The command fetches only what it turns out to need, through a child process.
  if (!currentProcess().real) await prefetchChanges(context, commits);
  const canForward = commits.length === 1 && isAncestor(store, head, first);
  const upToDate = commits.every((id) => isAncestor(store, id, head));
  const divergent = !canForward && !upToDate;
  let doRebase = rebasing;
  if (ff === "only") {
    if (divergent) {
      refuse(
        "conflict",
        "Cannot fast-forward: the branches have diverged; merge or rebase instead",
      );
    }
    doRebase = false;
  }
  if (ff === undefined && unspecified && divergent) {
    throw new Exit(
      128,
      "hint: Pass --no-rebase to merge, --rebase to rebase, or --ff-only to refuse.\n" +
        "hint: To choose once for all pulls, set pull.rebase to false or true, or pull.ff to " +
        "only.\n" +
        "fatal: Both this branch and its upstream have new commits; choose how to combine " +
        "them\n",
    );
  }
  const follow = () =>
    followSubmodules(context, fetch.recurseSubmodules, doRebase ? "--rebase" : "--checkout");
  if (doRebase && !canForward) {
    const { quiet, strategy, strategyOption, gpgSign, signoff } = merge;
    const upstream = fork === undefined || isAncestor(store, fork, first) ? first : fork;
    refuseRebasedSubmodules(context, fetch.recurseSubmodules, upstream, head);
    return rebase(context, [upstream], {
      onto: first,
      rebaseMerges: mode === "merges",
      interactive: mode === "interactive",
      strategy: strategy?.at(-1),
      strategyOption,
      autostash,
      quiet,
      gpgSign,
      signoff,
    }) || await follow();
  }
  return mergeRevisions(context, ["FETCH_HEAD"], {
    ...merge,
    ...rebasing && { autostash },
    fastForward: doRebase ? "only" : ff,
  }) || await follow();
}
