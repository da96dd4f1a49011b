/**
 * `git rebase`: commits applied again on top of others, from a list that the user may edit.
 *
 * The state is kept in `rebase-merge/` as Git keeps it, so that either can go on with what the
 * other began.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { die } from "../verbs/context.ts";
import { rebase, type RebaseOptions, resumeRebase } from "../verbs/rebase.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseSeveralModes,
  refuseTogether,
  usageError,
} from "./_options.ts";

const USAGE = "git rebase [options] [--onto BASE] [(UPSTREAM | --root) [BRANCH]]\n" +
  "       git rebase (--continue | --skip | --abort | --quit | --edit-todo)";

const STEPS = ["continue", "skip", "abort", "quit", "edit-todo", "show-current-patch"] as const;

const OPTIONS: OptionSpecs = [
  { names: ["onto"], kind: "value" },
  { names: ["keep-base"] },
  { names: ["no-verify"] },
  { names: ["q", "quiet"] },
  { names: ["v", "verbose"] },
  { names: ["n", "no-stat"], unread: "harmless" },
  { names: ["stat"], unread: "ignored" },
  { names: ["signoff"] },
  { names: ["committer-date-is-author-date"] },
  { names: ["reset-author-date"] },
  { names: ["ignore-date"] },
  { names: ["C"], kind: "value", unread: "ignored" },
  { names: ["ignore-whitespace"] },
  { names: ["whitespace"], kind: "value", unread: "ignored" },
  { names: ["f", "force-rebase"] },
  { names: ["no-ff"] },
  { names: ["ff"] },
  { names: ["continue"] },
  { names: ["skip"] },
  { names: ["abort"] },
  { names: ["quit"] },
  { names: ["edit-todo"] },
  { names: ["show-current-patch"] },
  { names: ["apply"], unread: "harmless" },
  { names: ["m", "merge"], unread: "harmless" },
  { names: ["i", "interactive"] },
  { names: ["rerere-autoupdate"] },
  { names: ["empty"], kind: "value" },
  { names: ["keep-empty"] },
  { names: ["autosquash"] },
  { names: ["update-refs"] },
  { names: ["S", "gpg-sign"], kind: "optional" },
  { names: ["autostash"] },
  { names: ["x", "exec"], kind: "list" },
  { names: ["r", "rebase-merges"], kind: "optional" },
  { names: ["fork-point"] },
  { names: ["s", "strategy"], kind: "value" },
  { names: ["X", "strategy-option"], kind: "list" },
  { names: ["root"] },
  { names: ["reschedule-failed-exec"] },
  { names: ["reapply-cherry-picks"] },
];

/** `git rebase` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    USAGE,
  );
  refuseSeveralModes(o, ...STEPS);
  const step = o.lastOf(...STEPS);
  if (step !== undefined) return await resumeRebase(cli, step);
  if (o.rest.length > (o.flag("root") ? 1 : 2)) throw usageError("", USAGE);
  if (o.flag("keep-base")) refuseTogether(o, "keep-base", "onto", "root");
  const empty = o.text("empty");
  if (empty !== undefined && !/^(drop|keep|ask)$/i.test(empty)) {
    die(`--empty takes drop, keep or ask, not '${empty}'`);
  }
  for (const command of o.list("exec")) {
    if (command.includes("\n")) return cli.error("The command of --exec must fit on one line");
    if (/^[ \t\r\f\v]*$/.test(command)) return cli.error("--exec needs a command");
  }

  return await rebase(cli, o.rest, rebaseOptions(o));
}

function rebaseOptions(o: Options): RebaseOptions {
  return {
    apply: o.lastOf("apply", "merge") === "apply",
    autosquash: o.toggle("autosquash"),
    autostash: o.toggle("autostash"),
    committerDateIsAuthorDate: o.toggle("committer-date-is-author-date"),
    empty: o.text("empty"),
    exec: o.list("exec"),
    ff: o.toggle("ff"),
    forceRebase: o.toggle("force-rebase"),
    forkPoint: o.toggle("fork-point"),
    gpgSign: o.optional("gpg-sign"),
    ignoreDate: o.toggle("ignore-date"),
    ignoreWhitespace: o.toggle("ignore-whitespace"),
    interactive: o.toggle("interactive"),
    keepBase: o.toggle("keep-base"),
    keepEmpty: o.toggle("keep-empty"),
    noFf: o.toggle("no-ff"),
    noVerify: o.toggle("no-verify"),
    onto: o.text("onto"),
    quiet: o.toggle("quiet"),
    reapplyCherryPicks: o.toggle("reapply-cherry-picks"),
    rebaseMerges: o.optional("rebase-merges"),
    rerereAutoupdate: o.toggle("rerere-autoupdate"),
    rescheduleFailedExec: o.toggle("reschedule-failed-exec"),
    resetAuthorDate: o.toggle("reset-author-date"),
    root: o.toggle("root"),
    signoff: o.toggle("signoff"),
    strategy: o.text("strategy"),
    strategyOption: o.list("strategy-option"),
    updateRefs: o.toggle("update-refs"),
    verbose: o.toggle("verbose"),
  };
}
