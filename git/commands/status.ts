/**
 * `status`: long, short and porcelain.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { showStatus, type StatusReportOptions } from "../verbs/status.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";

const OPTIONS: OptionSpecs = [
  { names: ["ahead-behind"] },
  { names: ["b", "branch"] },
  { names: ["column"], kind: "optional" },
  { names: ["M", "find-renames"], kind: "optional" },
  { names: ["ignore-submodules"], kind: "optional" },
  { names: ["ignored"], kind: "optional" },
  { names: ["long"] },
  { names: ["no-renames"] },
  { names: ["z", "null"] },
  { names: ["porcelain"], kind: "optional", negatable: false },
  { names: ["s", "short"] },
  { names: ["show-stash"] },
  { names: ["u", "untracked-files"], kind: "optional" },
  { names: ["v", "verbose"], kind: "count" },
];

/** `git status` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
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
