/**
 * `commit`: the index as a commit, with its message, author and hooks.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { makeCommit, type MakeCommitOptions } from "../verbs/commit.ts";
import { addInteractively } from "./_add_interactive.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { applyChosenHunks } from "./_patch_mode.ts";
import { pathArguments } from "./_pathspec_file.ts";
import { run as addCommand } from "./add.ts";
import { statusReportOptions } from "./status.ts";

const USAGE = "git commit [options] [--] [PATH...]";

const OPTIONS: OptionSpecs = [
  { names: ["ahead-behind"] },
  { names: ["a", "all"] },
  { names: ["allow-empty"] },
  { names: ["allow-empty-message"] },
  { names: ["amend"] },
  { names: ["author"], kind: "value" },
  { names: ["branch"] },
  { names: ["cleanup"], kind: "value" },
  { names: ["date"], kind: "value" },
  { names: ["dry-run"] },
  { names: ["e", "edit"] },
  { names: ["F", "file"], kind: "value" },
  { names: ["fixup"], kind: "value" },
  { names: ["S", "gpg-sign"], kind: "optional" },
  { names: ["i", "include"] },
  { names: ["interactive"] },
  { names: ["long"] },
  { names: ["m", "message"], kind: "list" },
  { names: ["no-post-rewrite"] },
  { names: ["n", "no-verify"] },
  { names: ["z", "null"] },
  { names: ["o", "only"] },
  { names: ["p", "patch"] },
  { names: ["pathspec-file-nul"] },
  { names: ["pathspec-from-file"], kind: "value" },
  { names: ["porcelain"], negatable: false },
  { names: ["q", "quiet"] },
  { names: ["c", "reedit-message"], kind: "value" },
  { names: ["reset-author"] },
  { names: ["C", "reuse-message"], kind: "value" },
  { names: ["short"] },
  { names: ["s", "signoff"] },
  { names: ["squash"], kind: "value" },
  { names: ["status"] },
  { names: ["t", "template"], kind: "value" },
  { names: ["trailer"], kind: "list" },
  { names: ["u", "untracked-files"], kind: "optional" },
  { names: ["v", "verbose"], kind: "count" },
];

/** `git commit` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    USAGE,
  );
  const paths = pathArguments(cli, o);
  const options = commitOptions(o);
  if (o.flag("patch")) options.choose = () => applyChosenHunks(cli, "stage", undefined, paths);
  else if (o.flag("interactive")) {
    options.choose = () => addInteractively(cli, paths, (chosen) => addCommand(cli, chosen));
  }
  return makeCommit(cli, options, paths);
}

function commitOptions(o: Options): MakeCommitOptions {
  return {
    all: o.toggle("all"),
    allowEmpty: o.toggle("allow-empty"),
    allowEmptyMessage: o.toggle("allow-empty-message"),
    amend: o.toggle("amend"),
    author: o.text("author"),
    cleanup: o.text("cleanup"),
    date: o.text("date"),
    dryRun: o.toggle("dry-run"),
    edit: o.toggle("edit"),
    file: o.text("file"),
    fixup: o.text("fixup"),
    gpgSign: o.optional("gpg-sign"),
    include: o.toggle("include"),
    message: o.list("message"),
    noPostRewrite: o.toggle("no-post-rewrite"),
    noVerify: o.toggle("no-verify"),
    only: o.toggle("only"),
    quiet: o.toggle("quiet"),
    reeditMessage: o.text("reedit-message"),
    resetAuthor: o.toggle("reset-author"),
    reuseMessage: o.text("reuse-message"),
    signoff: o.toggle("signoff"),
    squash: o.text("squash"),
    status: o.toggle("status"),
    trailer: o.list("trailer"),
    template: o.optional("template"),
    verbose: o.given("verbose") ? o.count("verbose") : undefined,
    report: statusReportOptions(o),
  };
}
