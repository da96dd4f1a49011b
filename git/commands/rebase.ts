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
} from "../verbs/option_parser.ts";

const USAGE = "git rebase [options] [--onto BASE] [(UPSTREAM | --root) [BRANCH]]\n" +
  "       git rebase (--continue | --skip | --abort | --quit | --edit-todo)";

const STEPS = ["continue", "skip", "abort", "quit", "edit-todo", "show-current-patch"] as const;

const OPTIONS: OptionSpecs = [
  { names: ["abort"] },
  { names: ["apply"], unread: "harmless" },
  { names: ["autosquash"] },
  { names: ["autostash"] },
  { names: ["C"], kind: "value", unread: "refused" },
  { names: ["committer-date-is-author-date"] },
  { names: ["continue"] },
  { names: ["edit-todo"] },
  { names: ["empty"], kind: "value" },
  { names: ["x", "exec"], kind: "list" },
  { names: ["ff"] },
  { names: ["f", "force-rebase"] },
  { names: ["fork-point"] },
  { names: ["S", "gpg-sign"], kind: "optional" },
  { names: ["ignore-date"] },
  { names: ["ignore-whitespace"] },
  { names: ["i", "interactive"] },
  { names: ["keep-base"] },
  { names: ["keep-empty"] },
  { names: ["m", "merge"], unread: "harmless" },
  { names: ["no-ff"] },
  { names: ["n", "no-stat"], negatable: false, unread: "harmless" },
  { names: ["no-verify"] },
  { names: ["onto"], kind: "value" },
  { names: ["q", "quiet"] },
  { names: ["quit"] },
  { names: ["reapply-cherry-picks"] },
  { names: ["r", "rebase-merges"], kind: "optional" },
  { names: ["rerere-autoupdate"] },
  { names: ["reschedule-failed-exec"] },
  { names: ["reset-author-date"] },
  { names: ["root"] },
  { names: ["show-current-patch"] },
  { names: ["signoff"] },
  { names: ["skip"] },
  { names: ["stat"], unread: "harmless" },
  { names: ["s", "strategy"], kind: "value" },
  { names: ["X", "strategy-option"], kind: "list" },
  { names: ["update-refs"] },
  { names: ["v", "verbose"] },
  { names: ["whitespace"], kind: "value", unread: "refused" },
];

/** The options that contradict a choice of the base. */
const EXCLUDED_BY: Readonly<Record<string, readonly string[]>> = {
  onto: ["keep-base"],
  root: ["fork-point", "keep-base"],
};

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

  for (const [option, value] of o.values) {
    if (value === false) continue;
    refuseTogether(o, option, ...EXCLUDED_BY[option] ?? []);
    if (option === "empty" && !/^(ask|drop|keep)$/i.test(String(value))) {
      die(`--empty takes drop, keep or ask, not '${value}'`);
    }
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
