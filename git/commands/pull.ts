/**
 * `git pull`: a fetch, then a merge or a rebase.
 *
 * @module
 */
import { type ByteString, decodeText } from "../_bytes.ts";
import { stat } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { commitLinks, isAncestor } from "../merge_base.ts";
import { peelTo } from "../objects/object_store.ts";
import { trackingRef } from "../revision.ts";
import {
  anonymousUrl,
  currentBranch,
  defaultRemoteName,
  remoteNames,
} from "../transport/remote.ts";
import { SwitchError, switchTree } from "../worktree.ts";
import { requireClean } from "./_autostash.ts";
import { type Cli, die, Exit } from "./_context.ts";
import { prefetchLfs } from "./_lfs.ts";
import { refuseConflicts } from "./_merge.ts";
import { type Options, parseOptions } from "./_options.ts";
import { followSubmodules } from "./_recurse.ts";
import { readFetchHead, run as fetchCommand } from "./fetch.ts";
import { fetchedMergeMessage } from "./fmt_merge_msg.ts";
import { run as merge } from "./merge.ts";
import { forkPoint } from "./merge_base.ts";
import { run as rebase } from "./rebase.ts";

function noCandidates(
  cli: Cli,
  name: ByteString | undefined,
  refspecs: readonly ByteString[],
  rebasing: boolean,
): never {
  const { repo } = cli;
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
  return die(`invalid value for '${source}': '${text}'`);
}

const FETCH_FLAGS = [
  "all",
  "append",
  "force",
  "tags",
  "prune",
  "dry-run",
  "keep",
  "unshallow",
  "update-shallow",
  "set-upstream",
  "show-forced-updates",
  "progress",
];
const FETCH_VALUES = [
  "upload-pack",
  "jobs",
  "depth",
  "shallow-since",
  "deepen",
];
const FETCH_LISTS = ["shallow-exclude", "refmap", "server-option", "negotiation-tip"];

/** `git pull` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git pull [<options>] [<repository> [<refspec>...]]";
  const o = parseOptions(
    cli,
    args,
    "v,verbose+ q,quiet progress recurse-submodules? r,rebase? n stat summary log? signoff squash commit e,edit cleanup= ff ff-only verify verify-signatures autostash s,strategy* X,strategy-option* S,gpg-sign? allow-unrelated-histories all a,append upload-pack= f,force t,tags p,prune j,jobs= dry-run k,keep depth= shallow-since= shallow-exclude* deepen= unshallow update-shallow refmap* o,server-option* &4,ipv4 &6,ipv6 negotiation-tip* show-forced-updates set-upstream",
    usage,
  );
  const code = await pull(cli, o, args);
  return code || o.flag("dry-run") ? code : await followSubmodules(cli, o, false);
}

async function pull(cli: Cli, o: Options, args: ByteString[]): Promise<number> {
  const { repo } = cli;
  cli.needWorkTree();
  const action = cli.env.get("GIT_REFLOG_ACTION") ??
    ["pull", ...args.map((word) => anonymousUrl(word))].join(" ");
  currentProcess().env.set("GIT_REFLOG_ACTION", decodeText(action));
  const [name, ...refspecs] = o.rest;
  let ff = o.flag("ff-only") ? "only" : o.given("ff") ? (o.flag("ff") ? "yes" : "no") : undefined;
  const rebaseGiven = o.given("rebase");
  let mode: RebaseMode | undefined;
  if (rebaseGiven) {
    const value = o.values.get("rebase");
    mode = value === false
      ? "false"
      : value === true
      ? "true"
      : rebaseMode(value as ByteString, "--rebase");
  }
  if (ff === undefined) {
    const setting = repo.config.entry("pull.ff");
    if (setting !== undefined) {
      const value = setting.value?.toLowerCase();
      ff = value === "only" ? "only" : repo.config.bool("pull.ff", true) ? "yes" : "no";
      if (mode !== undefined && ff === "only") ff = "yes";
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
      unspecified = true;
    }
  }
  const rebasing = mode !== "false";
  refuseConflicts(cli, "Pulling");
  if (stat(`${repo.paths.gitDir}/MERGE_HEAD`) !== undefined) {
    die(
      "You have not concluded your merge (MERGE_HEAD exists).\nPlease, commit your changes before merging.",
    );
  }
  const before = repo.head();
  const autostash = o.given("autostash")
    ? o.flag("autostash")
    : repo.config.bool("rebase.autostash", false) ?? false;
  if (rebasing && !autostash) requireClean(cli, "pull with rebase", 128);
  const remoteName = name ?? defaultRemoteName(repo);
  const followed = refspecs.length === 0
    ? branch && trackingRef(repo, branch)
    : `refs/remotes/${remoteName}/${refspecs[0]}`;
  const fork = rebasing && followed && before ? forkPoint(cli, followed, before) : undefined;
  const fetchArgs = [...passedOn(o), ...o.forward("recurse-submodules")];
  const code = await fetchCommand(cli, ["--update-head-ok", ...fetchArgs, ...o.rest]);
  if (code !== 0) return 1;
  if (o.flag("dry-run")) return 0;
  const current = repo.head();
  if (before !== undefined && current !== undefined && before !== current) {
    cli.warn(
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
  const heads = readFetchHead(cli).filter((head) => head.merge);
  if (heads.length === 0) noCandidates(cli, name, refspecs, rebasing);
  const store = repo.objects;
  const commits = heads.map((head) =>
    peelTo(store, head.id, "commit") ?? die(`${head.id} is not a commit`)
  );
  for (const id of commits) await prefetchLfs(cli, remoteName, id);
  if (before === undefined) {
    if (commits.length > 1) die("Cannot merge multiple branches into empty head.");
    return await merge(cli, [...o.forward("quiet", "verify-signatures"), "FETCH_HEAD"]);
  }
  if (commits.length > 1) {
    if (rebasing) die("Cannot rebase onto multiple branches.");
    if (ff === "only") die("Cannot fast-forward to multiple branches.");
  }
  const head = current ?? before;
  const first = commits[0]!;
  const canForward = commits.length === 1 && isAncestor(store, head, first);
  const upToDate = commits.every((id) => isAncestor(store, id, head));
  const divergent = !canForward && !upToDate;
  let doRebase = rebasing;
  if (ff === "only") {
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
  if (doRebase && !canForward) {
    return await rebase(cli, [
      ...(o.flag("quiet") ? ["-q"] : []),
      ...(mode === "merges" ? ["--rebase-merges"] : mode === "interactive" ? ["-i"] : []),
      ...o.forward("autostash", "strategy", "strategy-option", "gpg-sign", "signoff"),
      "--onto",
      first,
      fork === undefined || isAncestor(store, fork, first) ? first : fork,
    ]);
  }
  const mergeArgs = mergeOptions(o, ff, doRebase);
  const message = fetchedMergeMessage(cli, heads, branch);
  return await merge(cli, [...mergeArgs, "--fetched-message", message, "FETCH_HEAD"]);
}

function passedOn(o: Options): ByteString[] {
  const out: ByteString[] = [];
  for (let i = 0; i < o.count("verbose"); i++) out.push("-v");
  if (o.flag("quiet")) out.push("-q");
  for (const key of FETCH_FLAGS) {
    if (o.given(key)) out.push(o.flag(key) ? `--${key}` : `--no-${key}`);
  }
  for (const key of FETCH_VALUES) {
    const value = o.text(key);
    if (value !== undefined) out.push(`--${key}=${value}`);
  }
  for (const key of FETCH_LISTS) for (const value of o.list(key)) out.push(`--${key}=${value}`);
  return out;
}

function mergeOptions(o: Options, ff: string | undefined, forwardOnly: boolean): ByteString[] {
  const out = o.forward(
    "quiet",
    "n",
    "stat",
    "summary",
    "log",
    "signoff",
    "squash",
    "commit",
    "edit",
    "cleanup",
    "autostash",
    "allow-unrelated-histories",
    "verify",
    "verify-signatures",
    "gpg-sign",
    "strategy",
    "strategy-option",
  );
  if (forwardOnly || ff === "only") out.push("--ff-only");
  else if (ff !== undefined) out.push(ff === "no" ? "--no-ff" : "--ff");
  return out;
}
