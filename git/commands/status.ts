/**
 * `status`: long, short and porcelain.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { showStatus, type StatusReportOptions } from "../verbs/status.ts";
import type { Cli } from "./cli.ts";
import { type Options, parseOptions } from "./_options.ts";

/** `git status` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    "v,verbose+ s,short b,branch show-stash ahead-behind !porcelain? long z,null u,untracked-files? ignored? ignore-submodules? column? no-renames M,find-renames?",
    "git status [options] [--] [PATH...]",
  );
  showStatus(cli, o.rest, statusReportOptions(o));
  return 0;
}

/** The options that `status` and `commit` share. */
export function statusReportOptions(o: Options): StatusReportOptions {
  return {
    aheadBehind: o.toggle("ahead-behind"),
    branch: o.toggle("branch"),
    findRenames: o.optional("find-renames"),
    ignoreSubmodules: o.optional("ignore-submodules"),
    ignored: o.optional("ignored"),
    long: o.toggle("long"),
    noRenames: o.toggle("no-renames"),
    null: o.toggle("null"),
    porcelain: o.optional("porcelain"),
    short: o.toggle("short"),
    showStash: o.toggle("show-stash"),
    untrackedFiles: o.optional("untracked-files"),
    verbose: o.count("verbose"),
    column: o.every("column"),
  };
}
