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
import { isFileMode, isGitlinkMode, isLinkMode } from "../objects/objects.ts";
import { isContentConflict } from "../verbs/merging/rerere.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { checkoutFile, removeWorktreeFile, stageFile } from "../worktree.ts";
import { smudgeContent } from "../worktree_content.ts";
import type { Cli } from "./cli.ts";
import { type Options, parseOptions } from "./_options.ts";
import { chooseTool, runTool } from "./_tools.ts";

/** A path in conflict, with its versions under the names of a tool's variables. */
interface Conflict {
  readonly path: ByteString;
  readonly versions: Record<"BASE" | "LOCAL" | "REMOTE", IndexEntry | undefined>;
  /** The text in the worktree before anybody was asked. */
  readonly text: ByteString | undefined;
}

/** The user's answer: a version, the file as the tool left it, or with `undefined` no file. */
interface Decision {
  readonly keep: IndexEntry | "edited" | undefined;
  readonly backsUp?: boolean;
}

function conflictAt(index: GitIndex, path: ByteString): Conflict {
  return {
    path,
    versions: { BASE: index.get(path, 1), LOCAL: index.get(path, 2), REMOTE: index.get(path, 3) },
    text: lstat(path)?.isFile ? readTextIfAny(path) : undefined,
  };
}

const TYPE_NAMES = [[isFileMode, "file"], [isGitlinkMode, "submodule at"], [
  isLinkMode,
  "link",
]] as const;

/** Returns a table of the three versions. */
function overview({ path, versions }: Conflict): ByteString {
  const rows = Object.entries(versions).map(([name, entry]) => {
    const content = entry &&
      `the ${TYPE_NAMES.find(([fits]) => fits(entry.mode))?.[1]} ${entry.id}`;
    return `  The ${name.toLowerCase()} side has ${content ?? "nothing"}.`;
  });
  return `\nThe conflict in '${path}':\n${joinLines(rows)}`;
}

/** Decides a conflict without text to merge. */
function askForSide(cli: Cli, { versions: { LOCAL, REMOTE } }: Conflict): Decision | undefined {
  const [question, answers]: [string, Record<string, Decision>] = LOCAL && REMOTE
    ? ["(l)ocal or the (r)emote side", { l: { keep: LOCAL }, r: { keep: REMOTE } }]
    : ["(m)odified file, (d)elete it", {
      m: { keep: LOCAL ?? REMOTE, backsUp: true },
      d: { keep: undefined },
    }];

  for (;;) {
    const key = (cli.ask(`Keep the ${question}, or (a)bort? `) ?? "a").slice(0, 1).toLowerCase();
    if (key === "a" || key in answers) return answers[key];
  }
}

/** Runs a tool's command line on copies of the versions; returns its exit code. */
function runOnCopies(cli: Cli, line: ByteString, { path, versions }: Conflict): number {
  using copies = new DisposableStack();
  const variables = Object.entries(versions).map(([name, entry]) => {
    const content = entry
      ? smudgeContent(cli.repo, path, readBlob(cli.repo.objects, entry.id))
      : "";
    return [name, copies.use(temporaryFile(content, `${name}_${baseName(path)}`)).path];
  });
  return runTool(cli, line, { ...Object.fromEntries(variables), MERGED: path });
}

function askTool(cli: Cli, o: Options, conflict: Conflict): Decision | undefined {
  const { path, text = "" } = conflict;
  const { name, line } = chooseTool(cli, o, "merge");
  const startsAtOnce = o.toggle("no-prompt") ?? !cli.config.bool("mergetool.prompt");
  if (!startsAtOnce && cli.ask(`Press Enter to open ${name}: `) === undefined) return undefined;

  const code = runOnCopies(cli, line, conflict);
  const question = `The tool did not change ${path}.\nIs the conflict resolved [y/n]? `;
  const isResolved = cli.config.bool(`mergetool.${name}.trustexitcode`)
    ? code === 0
    : readTextIfAny(path) !== text || /^y/i.test(cli.ask(question) ?? "");
  if (isResolved) return { keep: "edited", backsUp: true };

  writeFile(path, text);
  cli.err(`The conflict in ${path} is not resolved\n`);
  return undefined;
}

function carryOut(
  { repo, config }: Cli,
  { path, text }: Conflict,
  { keep, backsUp }: Decision,
): void {
  if (backsUp && text !== undefined && config.bool("mergetool.keepbackup", true)) {
    writeFileAtomically(`${path}.orig`, text);
  }

  repo.updateIndex((index) => {
    if (keep === "edited") stageFile(repo, index, path);
    else if (keep !== undefined) index.add(checkoutFile(repo, path, keep.mode, keep.id));
    else {
      removeWorktreeFile(repo, path);
      index.remove(path);
    }
  });
}

/** `git mergetool` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [
      { names: ["g", "gui"] },
      { names: ["y", "no-prompt"] },
      { names: ["t", "tool"], kind: "value" },
    ],
    "git mergetool [options] [PATH...]",
  );
  cli.demandWorkTree();
  const index = cli.repo.readIndex(), spec = makePathspec(cli, o.rest);
  const paths = unmergedPaths(index).filter((path) => spec.matches(path));
  cli.out(
    paths.length === 0 ? "No file has a conflict.\n" : `The files to resolve:\n${joinLines(paths)}`,
  );
  let code = 0;
  for (const path of paths) {
    const conflict = conflictAt(index, path);
    cli.out(overview(conflict));
    const decision = isContentConflict(index, path)
      ? askTool(cli, o, conflict)
      : askForSide(cli, conflict);
    if (decision !== undefined) {
      carryOut(cli, conflict, decision);
      continue;
    }

    code = 1;
    if (
      path !== paths.at(-1) &&
      !/^y/i.test(cli.ask("Go on with the other files [y/n]? ") ?? "")
    ) break;
  }
  return code;
}
