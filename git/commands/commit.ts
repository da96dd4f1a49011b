/**
 * `commit`: the index as a commit, with its message, author and hooks.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { makeCommit, type MakeCommitOptions } from "../verbs/commit.ts";
import { addInteractively } from "./_add_interactive.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "./_options.ts";
import { applyChosenHunks } from "./_patch_mode.ts";
import { pathArguments } from "./_pathspec_file.ts";
import { run as addCommand } from "./add.ts";
import { statusReportOptions } from "./status.ts";

const USAGE = "git commit [options] [--] [PATH...]";

const OPTIONS: OptionSpecs = [
  { names: ["q", "quiet"] },
  { names: ["v", "verbose"], kind: "count" },
  { names: ["F", "file"], kind: "value" },
  { names: ["author"], kind: "value" },
  { names: ["date"], kind: "value" },
  { names: ["m", "message"], kind: "list" },
  { names: ["c", "reedit-message"], kind: "value" },
  { names: ["C", "reuse-message"], kind: "value" },
  { names: ["fixup"], kind: "value" },
  { names: ["squash"], kind: "value" },
  { names: ["reset-author"] },
  { names: ["trailer"], kind: "list" },
  { names: ["s", "signoff"] },
  { names: ["t", "template"], kind: "value" },
  { names: ["e", "edit"] },
  { names: ["cleanup"], kind: "value" },
  { names: ["status"] },
  { names: ["S", "gpg-sign"], kind: "optional" },
  { names: ["a", "all"] },
  { names: ["i", "include"] },
  { names: ["interactive"] },
  { names: ["p", "patch"] },
  { names: ["o", "only"] },
  { names: ["n", "no-verify"] },
  { names: ["dry-run"] },
  { names: ["short"] },
  { names: ["branch"] },
  { names: ["ahead-behind"] },
  { names: ["porcelain"], negatable: false },
  { names: ["long"] },
  { names: ["z", "null"] },
  { names: ["amend"] },
  { names: ["no-post-rewrite"] },
  { names: ["u", "untracked-files"], kind: "optional" },
  { names: ["pathspec-from-file"], kind: "value" },
  { names: ["pathspec-file-nul"] },
  { names: ["allow-empty"] },
  { names: ["allow-empty-message"] },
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
