/**
 * `commit`: the index as a commit, with its message, author and hooks.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { makeCommit, type MakeCommitOptions } from "../verbs/commit.ts";
import { addInteractively } from "./_add_interactive.ts";
import type { Cli } from "./cli.ts";
import { type Options, parseOptions } from "./_options.ts";
import { applyChosenHunks } from "./_patch_mode.ts";
import { pathArguments } from "./_pathspec_file.ts";
import { run as addCommand } from "./add.ts";
import { statusReportOptions } from "./status.ts";

const USAGE = "git commit [options] [--] [PATH...]";

/** `git commit` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    "q,quiet v,verbose+ F,file= author= date= m,message* c,reedit-message= C,reuse-message= fixup= squash= reset-author trailer* s,signoff t,template= e,edit cleanup= status S,gpg-sign? a,all i,include interactive p,patch o,only n,no-verify dry-run short branch ahead-behind !porcelain long z,null amend no-post-rewrite u,untracked-files? pathspec-from-file= pathspec-file-nul allow-empty allow-empty-message",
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
