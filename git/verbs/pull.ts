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
  const ask = rebasing
    ? "Please specify which branch you want to rebase against."
    : "Please specify which branch you want to merge with.";
  if (refspecs.length > 0) {
    throw new Exit(
      1,
      `${
        rebasing
          ? "There is no candidate for rebasing against among the refs that you just fetched."
          : "There are no candidates for merging among the refs that you just fetched."
      }\nGenerally this means that you provided a wildcard refspec which had no\nmatches on the remote end.\n`,
    );
  }
  if (name !== undefined && branch !== undefined && name !== remote) {
    throw new Exit(
      1,
      `You asked to pull from the remote '${name}', but did not specify\na branch. Because this is not the default configured remote\nfor your current branch, you must specify a branch on the command line.\n`,
    );
  }
  if (branch === undefined) {
    throw new Exit(
      1,
      `You are not currently on a branch.\n${ask}\nSee git-pull(1) for details.\n\n    git pull <remote> <branch>\n\n`,
    );
  }
  if (merges.length === 0) {
    const names = remoteNames(repo);
    throw new Exit(
      1,
      `There is no tracking information for the current branch.\n${ask}\nSee git-pull(1) for details.\n\n    git pull <remote> <branch>\n\nIf you wish to set tracking information for this branch you can do so with:\n\n    git branch --set-upstream-to=${
        names.length === 1 ? names[0] : "<remote>"
      }/<branch> ${branch}\n\n`,
    );
  }
  throw new Exit(
    1,
    `Your configuration specifies to merge with the ref '${
      merges[0]
    }'\nfrom the remote, but no such ref was fetched.\n`,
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
    throw new Exit(129, `error: invalid value for '${source}': '${text}'\n`);
  }
  return die(`invalid value for '${source}': '${text}'`);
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
  if (count > 1) die("Cannot merge multiple branches into empty head.");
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
      "You have not concluded your merge (MERGE_HEAD exists).\nPlease, commit your changes before merging.",
    );
  }
  const before = repo.head();
  const autostash = merge.autostash ?? repo.config.bool("rebase.autostash", false);
  if (rebasing && before === undefined && stat(repo.indexPath) !== undefined) {
    die("Updating an unborn branch with changes added to the index.");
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
      `fetch updated the current branch head.\nfast-forwarding your working tree from\ncommit ${before}.`,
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
        `Cannot fast-forward your working tree.\nAfter making sure that you saved anything precious from\n$ git diff ${before}\noutput, run\n$ git reset --hard\nto recover.`,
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
    if (rebasing) die("Cannot rebase onto multiple branches.");
    if (ff === "only") die("Cannot fast-forward to multiple branches.");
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
    if (divergent) refuse("conflict", "Not possible to fast-forward, aborting.");
    doRebase = false;
  }
  if (ff === undefined && unspecified && divergent) {
    throw new Exit(
      128,
      "hint: You have divergent branches and need to specify how to reconcile them.\n" +
        "hint: You can do so by running one of the following commands sometime before\n" +
        "hint: your next pull:\nhint: \nhint:   git config pull.rebase false  # merge\n" +
        "hint:   git config pull.rebase true   # rebase\nhint:   git config pull.ff only       # fast-forward only\nhint: \n" +
        'hint: You can replace "git config" with "git config --global" to set a default\n' +
        "hint: preference for all repositories. You can also pass --rebase, --no-rebase,\n" +
        "hint: or --ff-only on the command line to override the configured default per\nhint: invocation.\n" +
        "fatal: Need to specify how to reconcile divergent branches.\n",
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
