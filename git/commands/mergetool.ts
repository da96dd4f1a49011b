/**
 * `git mergetool`: resolves conflicts with another program.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import {
  baseName,
  lstat,
  readTextIfAny,
  temporaryFile,
  writeFile,
  writeFileAtomically,
} from "../_files.ts";
import { type GitIndex, type IndexEntry, unmergedPaths } from "../index_file.ts";
import { readBlob } from "../objects/object_store.ts";
import { isGitlinkMode, isLinkMode } from "../objects/objects.ts";
import { isContentConflict } from "../verbs/merging/rerere.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { checkoutFile, removeWorktreeFile, stageFile } from "../worktree.ts";
import { smudgeContent } from "../worktree_content.ts";
import type { Cli } from "./cli.ts";
import { type Options, parseOptions } from "./_options.ts";
import { chooseTool, runTool } from "./_tools.ts";

function describeSide(side: IndexEntry | undefined, base: IndexEntry | undefined): string {
  if (side === undefined) return "deleted";
  return isGitlinkMode(side.mode)
    ? `submodule commit ${side.id}`
    : isLinkMode(side.mode)
    ? "a symbolic link"
    : base
    ? "modified file"
    : "created file";
}

/** A conflict without text to merge: the user takes one side. */
function chooseSide(cli: Cli, path: ByteString, ours?: IndexEntry, theirs?: IndexEntry): boolean {
  const sides = new Map(
    ours && theirs ? [["l", ours], ["r", theirs]] : [["m", ours ?? theirs], ["d", undefined]],
  );
  let key = "";
  while (!sides.has(key)) {
    key = (cli.ask(
      `Keep the ${
        ours && theirs ? "(l)ocal or the (r)emote side" : "(m)odified file, (d)elete it"
      }, ` +
        "or (a)bort? ",
    ) ?? "a").slice(0, 1).toLowerCase();
    if (key === "a") return false;
  }
  const side = sides.get(key);
  const before = key === "m" && lstat(path)?.isFile ? readTextIfAny(path) : undefined;
  if (before !== undefined && cli.config.bool("mergetool.keepbackup", true)) {
    writeFileAtomically(`${path}.orig`, before);
  }
  if (side === undefined) removeWorktreeFile(cli.repo, path);
  cli.repo.updateIndex((index) =>
    side ? index.add(checkoutFile(cli.repo, path, side.mode, side.id)) : index.remove(path)
  );
  return true;
}

function resolve(cli: Cli, o: Options, index: GitIndex, path: ByteString): boolean {
  const { repo, config } = cli;
  const [base, ours, theirs] = [1, 2, 3].map((stage) => index.get(path, stage));
  cli.out(
    `\n${ours && theirs ? "Both sides changed" : "One side deleted"} '${path}':\n` +
      `  {local}: ${describeSide(ours, base)}\n` +
      `  {remote}: ${describeSide(theirs, base)}\n`,
  );
  if (!isContentConflict(index, path)) return chooseSide(cli, path, ours, theirs);
  const { name, line } = chooseTool(cli, o, "merge");
  if (
    (o.given("no-prompt") ? !o.flag("no-prompt") : config.bool("mergetool.prompt")) &&
    cli.ask(`Press Enter to open ${name}: `) === undefined
  ) return false;
  using copies = new DisposableStack();
  const copy = (label: string, side?: IndexEntry) =>
    copies.use(
      temporaryFile(
        side ? smudgeContent(repo, path, readBlob(repo.objects, side.id)) : "",
        `${label}_${baseName(path)}`,
      ),
    ).path;
  const before = readTextIfAny(path) ?? "";
  const code = runTool(cli, line, {
    BASE: copy("BASE", base),
    LOCAL: copy("LOCAL", ours),
    REMOTE: copy("REMOTE", theirs),
    MERGED: path,
  });
  const resolved = config.bool(`mergetool.${name}.trustexitcode`)
    ? code === 0
    : readTextIfAny(path) !== before ||
      /^y/i.test(
        cli.ask(`The tool did not change ${path}.\nIs the conflict resolved [y/n]? `) ?? "",
      );
  if (!resolved) {
    writeFile(path, before);
    cli.err(`The conflict in ${path} is not resolved\n`);
    return false;
  }
  if (config.bool("mergetool.keepbackup", true)) writeFileAtomically(`${path}.orig`, before);
  repo.updateIndex((current) => stageFile(repo, current, path));
  return true;
}

/** `git mergetool` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [
      { names: ["t", "tool"], kind: "value" },
      { names: ["g", "gui"] },
      { names: ["y", "no-prompt"] },
    ],
    "git mergetool [options] [PATH...]",
  );
  cli.needWorkTree();
  const index = cli.repo.readIndex(), spec = makePathspec(cli, o.rest);
  const paths = unmergedPaths(index).filter((path) => spec.matches(path));
  cli.out(
    paths.length === 0 ? "No file has a conflict.\n" : `The files to resolve:\n${joinLines(paths)}`,
  );
  let code = 0;
  for (const path of paths) {
    if (resolve(cli, o, index, path)) continue;
    code = 1;
    if (
      path !== paths.at(-1) &&
      !/^y/i.test(cli.ask("Go on with the other files [y/n]? ") ?? "")
    ) break;
  }
  return code;
}
