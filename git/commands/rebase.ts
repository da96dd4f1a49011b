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
  parseOptions,
  refuseSeveralModes,
  refuseTogether,
  usageError,
} from "./_options.ts";

const USAGE = "git rebase [options] [--onto BASE] [(UPSTREAM | --root) [BRANCH]]\n" +
  "       git rebase (--continue | --skip | --abort | --quit | --edit-todo)";

const STEPS = ["continue", "skip", "abort", "quit", "edit-todo", "show-current-patch"] as const;

/** `git rebase` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(
    cli,
    args,
    "onto= keep-base no-verify q,quiet v,verbose .n,no-stat &stat signoff committer-date-is-author-date reset-author-date ignore-date &C= ignore-whitespace &whitespace= f,force-rebase no-ff ff continue skip abort quit edit-todo show-current-patch .apply .m,merge i,interactive rerere-autoupdate empty= keep-empty autosquash update-refs S,gpg-sign? autostash x,exec* r,rebase-merges? fork-point s,strategy= X,strategy-option* root reschedule-failed-exec reapply-cherry-picks",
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
