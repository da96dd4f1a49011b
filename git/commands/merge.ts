/**
 * `git merge`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists, readTextIfAny, removeFile, writeFile } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { splitWords } from "../_program.ts";
import { diffStats, formatStat, formatSummary } from "../diff/diff_format.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { shortenRef } from "../ref_filter.ts";
import { interpretBranchName } from "../revision.ts";
import { currentBranch } from "../transport/remote.ts";
import { switchTree } from "../worktree.ts";
import { type Cli, die, Exit } from "./_context.ts";
import { DiffArguments, terminalColumns } from "./_diff_arguments.ts";
import { type FastForward, mergeInto, type MergeRequest } from "./_merge.ts";
import { finishAutostash } from "./_merge_autostash.ts";
import { describeHead, fetchedHeads, type MergeHead, mergeMessage } from "./_merge_message.ts";
import { removeMergeState } from "./_merge_state.ts";
import { addSignoff } from "./_message.ts";
import { type Options, parseOptions, usageError } from "./_options.ts";
import { resetTo } from "./_reset.ts";
import { signingOption, verifyObject } from "./_signing.ts";
import { run as commitCommand } from "./commit.ts";

const USAGE =
  "git merge [<options>] [<commit>...]\n   or: git merge --abort\n   or: git merge --continue";
const SPEC =
  "n stat summary log? squash commit fetched-message= e,edit cleanup= ff !ff-only rerere-autoupdate verify-signatures s,strategy* X,strategy-option* m,message* F,file= into-name= v,verbose+ q,quiet !abort !quit !continue allow-unrelated-histories .progress S,gpg-sign? autostash overwrite-ignore signoff no-verify";
const STRATEGIES = ["octopus", "ours", "recursive", "resolve", "subtree", "ort"];

function showStat(cli: Cli, o: Options, head: ObjectId, tree: ObjectId): void {
  if (o.flag("quiet")) return;
  const chosen = o.order.findLast(([key]) => key === "stat" || key === "summary" || key === "n");
  const on = chosen === undefined
    ? cli.config.bool("merge.stat", true)
    : (chosen[0] === "n") !== (chosen[1] !== false);
  if (!on) return;
  const d = new DiffArguments();
  d.findRenames = true;
  const pairs = d.process(
    cli,
    diffTrees(cli.repo.objects, commitLinks(cli.repo.objects, head).tree, tree),
  );
  const format = { ...d.format(cli), statWidth: terminalColumns(cli) };
  cli.out(
    formatStat(diffStats(cli.repo.objects, pairs, format), format) + formatSummary(pairs, format),
  );
}

/** Fast-forward setting, the last of all that speak of it. */
function fastForward(cli: Cli, o: Options): { mode: FastForward; given: boolean } {
  const entry = cli.config.entry("merge.ff");
  let mode: FastForward = "allow";
  let given = false;
  if (entry !== undefined) {
    const value = entry.value?.toLowerCase();
    if (value === "only") mode = "only";
    else if (value === undefined || /^(true|yes|on|1)$/.test(value)) given = true;
    else if (/^(false|no|off|0|)$/.test(value)) mode = "no";
    given ||= mode !== "allow";
  }
  for (const [key, value] of o.order) {
    if (key === "ff-only") mode = "only";
    else if (key === "ff") mode = value === false ? "no" : "allow";
    else continue;
    given = true;
  }
  return { mode, given };
}

/** Suggests remote branches for a name that means nothing here. */
function unknownName(cli: Cli, name: ByteString): Exit {
  const similar: ByteString[] = [];
  for (const ref of cli.repo.refs.list("refs/remotes/")) {
    const branch = /^refs\/remotes\/[^/]+\/(.*)$/.exec(ref.name)?.[1];
    if (branch === name) similar.push(shortenRef(cli.repo, ref.name, true));
  }
  const hint = similar.length === 0
    ? ""
    : `\nDid you mean ${similar.length === 1 ? "this" : "one of these"}?\n${
      similar.map((one) => `\t${one}\n`).join("")
    }`;
  return new Exit(1, `merge: ${name} - not something we can merge\n${hint}`);
}

/** `--abort`, `--quit` and `--continue`. */
function endMerge(cli: Cli, action: string): number {
  if (action !== "quit" && !exists(cli.gitPath("MERGE_HEAD"))) {
    die(
      `There is no merge ${action === "abort" ? "to abort" : "in progress"} (MERGE_HEAD missing).`,
    );
  }
  if (action === "continue") return commitCommand(cli, []);
  if (action === "abort") {
    // The reset would move the stash to the list of stashes.
    const file = cli.gitPath("MERGE_AUTOSTASH");
    const stash = readTextIfAny(file);
    removeFile(file);
    try {
      resetTo(cli, "merge");
    } finally {
      if (stash !== undefined) writeFile(file, stash);
    }
  }
  removeMergeState(cli);
  finishAutostash(cli, action === "abort");
  return 0;
}

function namedHeads(cli: Cli, o: Options, names: readonly ByteString[]): MergeHead[] {
  const heads = names.join() === "FETCH_HEAD" ? fetchedHeads(cli) : names.map((typed) => {
    const name = interpretBranchName(cli.repo, typed === "-" ? "@{-1}" : typed);
    const commit = cli.tryCommit(name);
    if (commit === undefined) throw unknownName(cli, name);
    return describeHead(cli, name, commit);
  });
  for (
    const { id } of o.toggle("verify-signatures") ?? cli.config.bool("merge.verifysignatures")
      ? heads
      : []
  ) {
    const { valid, result, signer } = verifyObject(cli, id);
    const commit = `Commit ${cli.abbrev(id)}`;
    if (result === "N") die(`${commit} does not have a GPG signature.`);
    if (result === "B") die(`${commit} has a bad GPG signature allegedly by ${signer}.`);
    if (!valid || (result === "U" && !cli.config.has("gpg.mintrustlevel"))) {
      die(`${commit} has an untrusted GPG signature, allegedly by ${signer}.`);
    }
    if (!o.flag("quiet")) cli.out(`${commit} has a good GPG signature by ${signer}\n`);
  }
  return heads;
}

function readRequest(cli: Cli, o: Options): MergeRequest {
  const { config } = cli;
  const unknown = o.list("strategy").find((name) => !STRATEGIES.includes(name));
  if (unknown !== undefined) {
    throw new Exit(
      1,
      `Could not find merge strategy '${unknown}'.\nAvailable strategies are: ${
        STRATEGIES.toSorted().join(" ")
      }.\n`,
    );
  }
  const [strategy] = o.list("strategy");
  const { mode, given } = fastForward(cli, o);
  if (o.flag("squash") && (mode === "no" || o.flag("commit"))) {
    die(
      `options '--squash' and '${mode === "no" ? "--no-ff" : "--commit"}.' cannot be used together`,
    );
  }
  if (o.rest.length === 0 && !config.bool("merge.defaulttoupstream", true)) {
    die("No commit specified and merge.defaultToUpstream not set.");
  }
  const names = o.rest.length > 0 ? o.rest : ["@{upstream}"];
  const heads = namedHeads(cli, o, names);
  // An annotated tag that is not kept here is kept in the message of a merge.
  const keepsTag = !given && heads.length === 1 &&
    heads.every(({ tagText, label, id }) =>
      tagText !== undefined && cli.tryCommit(`refs/tags/${label.slice(1, -1)}`) !== id
    );
  const message = mergeMessage(cli, o, heads, currentBranch(cli.repo));
  const hasMessage = o.lastOf("message", "file") !== undefined;
  const { isTerminal } = currentProcess();
  return {
    heads,
    strategy,
    strategyOptions: o.list("strategy-option"),
    message: o.flag("signoff") ? addSignoff(cli, message) : message,
    fastForward: mode === "allow" && (keepsTag || strategy === "ours" || strategy === "subtree")
      ? "no"
      : mode,
    action: cli.env.get("GIT_REFLOG_ACTION") ?? `merge ${names.join(" ")}`,
    stop: o.flag("squash") ? "squash" : o.negated("commit") ? "merge" : undefined,
    allowUnrelated: o.flag("allow-unrelated-histories"),
    autostash: o.toggle("autostash") ?? config.bool("merge.autostash", false),
    overwriteIgnored: !o.negated("overwrite-ignore"),
    stagesResolutions: o.toggle("rerere-autoupdate"),
    quiet: o.flag("quiet"),
    note: hasMessage ? " (no commit created; -m option ignored)" : "",
    noVerify: o.flag("no-verify"),
    edit: o.toggle("edit") ??
      (!hasMessage && cli.env.get("GIT_MERGE_AUTOEDIT") !== "no" && isTerminal("stdin") &&
        isTerminal("stdout")),
    cleanup: o.text("cleanup") ?? config.get("commit.cleanup"),
    signing: signingOption(o),
    people: () => ({ author: cli.ident("author"), committer: cli.ident("committer") }),
    onMoved: (from, to) => showStat(cli, o, from, cli.treeOf(to)),
  };
}

function mergeIntoUnborn(cli: Cli, { heads, stop, fastForward }: MergeRequest): number {
  const { repo } = cli;
  if (stop === "squash") die("Squash commit into empty head not supported yet");
  if (fastForward === "no") die("Non-fast-forward commit does not make sense into an empty head");
  if (heads.length !== 1) die("Can merge only exactly one commit into empty head");
  repo.updateIndex((index) => switchTree(repo, index, undefined, cli.treeOf(heads[0]!.id)));
  repo.refs.update({
    name: "HEAD",
    newId: heads[0]!.id,
    oldId: repo.algorithm.zero,
    message: "initial pull",
  });
  return 0;
}

/** `git merge` */
export function run(cli: Cli, args: ByteString[]): number {
  const action = parseOptions(cli, args, SPEC, USAGE).lastOf("abort", "quit", "continue");
  cli.needWorkTree();
  if (action !== undefined && args.length > 1) {
    throw usageError(`fatal: --${action} expects no arguments`, USAGE);
  }
  if (action !== undefined) return endMerge(cli, action);
  const configured = cli.config.get(`branch.${currentBranch(cli.repo)}.mergeoptions`) ?? "";
  const request = readRequest(
    cli,
    parseOptions(cli, [...splitWords(configured), ...args], SPEC, USAGE),
  );
  const head = cli.repo.head();
  if (head === undefined) return mergeIntoUnborn(cli, request);
  const { kind } = mergeInto(cli, head, request);
  if (kind === "conflicts") {
    cli.out("Automatic merge failed; fix conflicts and then commit the result.\n");
  }
  if (kind === "stopped" && !request.quiet) {
    cli.err("Automatic merge went well; stopped before committing as requested\n");
  }
  if (exists(cli.gitPath("MERGE_AUTOSTASH"))) {
    cli.out("When finished, apply stashed changes with `git stash pop`\n");
  }
  return kind === "conflicts" ? 1 : 0;
}
