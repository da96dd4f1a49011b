/**
 * `git add`: stages the content of files.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { readTextIfAny, removeFile, writeFile } from "../_files.ts";
import { diffIndexWorktree } from "../status.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { add, type AddOptions } from "../verbs/add.ts";
import { die } from "../verbs/context.ts";
import { addInteractively } from "./_add_interactive.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { type Options, type OptionSpecs, parseOptions } from "./_options.ts";
import { applyChosenHunks } from "./_patch_mode.ts";
import { pathArguments } from "./_pathspec_file.ts";
import { applyText } from "./apply.ts";

const OPTIONS: OptionSpecs = [
  { names: ["n", "dry-run"] },
  { names: ["v", "verbose"] },
  { names: ["i", "interactive"] },
  { names: ["p", "patch"] },
  { names: ["e", "edit"] },
  { names: ["f", "force"] },
  { names: ["u", "update"] },
  { names: ["renormalize"] },
  { names: ["N", "intent-to-add"] },
  { names: ["A", "all"] },
  { names: ["ignore-removal"] },
  { names: ["refresh"] },
  { names: ["ignore-errors"] },
  { names: ["ignore-missing"] },
  { names: ["sparse"] },
  { names: ["chmod"], kind: "value" },
  { names: ["warn-embedded-repo"] },
  { names: ["pathspec-from-file"], kind: "value" },
  { names: ["pathspec-file-nul"] },
];

function editPatch(cli: Cli, paths: ByteString[]): number {
  const file = cli.gitPath("ADD_EDIT.patch");
  const pairs = diffIndexWorktree(cli.repo, cli.repo.readIndex(), makePathspec(cli, paths));
  writeFile(file, parseDiffOptions(cli, ["-U7", "--no-color"]).diff.show(cli, pairs, false));
  cli.edit(file);
  const patch = readTextIfAny(file) || die("Nothing was staged, because the edited patch is empty");
  if (applyText(cli, patch, ["--cached", "--recount"]) !== 0) {
    die(`Cannot stage the edited patch '${file}': it does not fit the index`);
  }
  removeFile(file);
  return 0;
}

/** `git add` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, "git add [options] [--] PATH...");
  cli.needWorkTree();
  if (o.flag("all") && o.flag("update")) die("Cannot combine -A with -u");
  if (!o.flag("dry-run") && o.flag("ignore-missing")) {
    die("--ignore-missing works only with --dry-run");
  }
  if (!/^[+-]x$/.test(o.text("chmod") ?? "+x")) {
    die(`--chmod takes +x or -x, not '${o.text("chmod")}'`);
  }
  const paths = pathArguments(cli, o);
  if (o.flag("patch") || o.flag("interactive")) {
    if (o.flag("dry-run")) {
      die("Cannot combine --dry-run with --patch or --interactive");
    }
    return o.flag("patch")
      ? applyChosenHunks(cli, "stage", undefined, paths)
      : addInteractively(cli, paths, (chosen) => run(cli, chosen));
  }
  if (o.flag("edit")) return editPatch(cli, paths);
  return add(cli, paths, addOptions(o));
}

function addOptions(o: Options): AddOptions {
  return {
    all: o.toggle("all"),
    chmod: o.text("chmod"),
    dryRun: o.toggle("dry-run"),
    force: o.toggle("force"),
    ignoreErrors: o.toggle("ignore-errors"),
    ignoreMissing: o.toggle("ignore-missing"),
    ignoreRemoval: o.toggle("ignore-removal"),
    intentToAdd: o.toggle("intent-to-add"),
    refresh: o.toggle("refresh"),
    renormalize: o.toggle("renormalize"),
    sparse: o.toggle("sparse"),
    update: o.toggle("update"),
    verbose: o.toggle("verbose"),
    warnEmbeddedRepo: o.toggle("warn-embedded-repo"),
  };
}
