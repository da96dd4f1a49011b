/**
 * `git mergetool`: resolves conflicts with another program.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { baseName, lstat, readTextIfAny, temporaryFile } from "../_files.ts";
import { type GitIndex, type IndexEntry, unmergedPaths } from "../index_file.ts";
import { readBlob } from "../objects/object_store.ts";
import { isFileMode, isGitlinkMode, isLinkMode } from "../objects/objects.ts";
import { isContentConflict } from "../verbs/merging/rerere.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { checkoutFile, stageFile } from "../worktree.ts";
import { smudgeContent } from "../worktree/worktree_content.ts";
import type { Cli } from "./cli.ts";
import { type Options, parseOptions } from "../verbs/option_parser.ts";
import { chooseTool, runTool } from "./_tools.ts";
import { FORCE, WorktreeGate } from "../worktree/worktree_gate.ts";

/** A path in conflict, with its versions under the names of a tool's variables. */
interface Conflict {
  readonly path: ByteString;
  readonly versions: Record<"BASE" | "LOCAL" | "REMOTE", IndexEntry | undefined>;
  /** The text in the worktree before anybody was asked. */
  readonly text: ByteString | undefined;
  readonly suitsTool: boolean;
}

/** The user's answer: a version, the file after or before the tool ran, or no file. */
interface Decision {
  readonly keep: IndexEntry | "edited" | "conflict" | undefined;
  readonly backsUp?: boolean;
}

function conflictAt(index: GitIndex, path: ByteString): Conflict {
  return {
    path,
    versions: { BASE: index.get(path, 1), LOCAL: index.get(path, 2), REMOTE: index.get(path, 3) },
    text: lstat(path)?.isFile ? readTextIfAny(path) : undefined,
    suitsTool: isContentConflict(index, path),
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

function confirms(cli: Cli, question: ByteString): boolean {
  return /^y/i.test(cli.ask(`${question} [y/n]? `) ?? "");
}

/** Configures the tool, as a function that tells whether it has resolved a conflict. */
function resolver(cli: Cli, name: ByteString, line: ByteString): (conflict: Conflict) => boolean {
  const byExitCode = (conflict: Conflict) => runOnCopies(cli, line, conflict) === 0;
  const byContent = (conflict: Conflict) => {
    const { path, text = "" } = conflict;
    runOnCopies(cli, line, conflict);
    return readTextIfAny(path) !== text ||
      confirms(cli, `The tool did not change ${path}.\nIs the conflict resolved`);
  };
  return cli.config.bool(`mergetool.${name}.trustexitcode`) ? byExitCode : byContent;
}

function askTool(cli: Cli, o: Options, conflict: Conflict): Decision | undefined {
  const { name, line } = chooseTool(cli, o, "merge");
  const resolves = resolver(cli, name, line);
  const startsAtOnce = o.toggle("no-prompt") ?? !cli.config.bool("mergetool.prompt");
  if (!startsAtOnce && cli.ask(`Press Enter to open ${name}: `) === undefined) return undefined;

  return resolves(conflict) ? { keep: "edited", backsUp: true } : { keep: "conflict" };
}

function carryOut(cli: Cli, { path, text }: Conflict, { keep, backsUp }: Decision): void {
  const { repo, config } = cli;
  const gate = new WorktreeGate(repo, FORCE.named);
  if (keep === "conflict") {
    gate.rewrite(path, text ?? "");
    cli.err(`The conflict in ${path} is not resolved\n`);
    return;
  }

  if (backsUp && text !== undefined && config.bool("mergetool.keepbackup", true)) {
    gate.remove(`${path}.orig`);
    gate.rewrite(`${path}.orig`, text);
  }

  repo.updateIndex((index) => {
    if (keep === "edited") stageFile(repo, index, path);
    else if (keep !== undefined) index.add(checkoutFile(gate, { ...keep, path }));
    else {
      gate.remove(path);
      index.remove(path);
    }
  });
}

/** Yields conflicts for as long as the index shows progress, or the user wants more without it. */
function* agenda(cli: Cli, paths: readonly ByteString[]): Generator<Conflict> {
  for (const [at, path] of paths.entries()) {
    const index = cli.repo.readIndex();
    const open = unmergedPaths(index);
    const isStuck = at > 0 && open.includes(paths[at - 1]!);
    if (isStuck && !confirms(cli, "Go on with the other files")) return;
    if (open.includes(path)) yield conflictAt(index, path);
  }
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
  const spec = makePathspec(cli, o.rest);
  const remaining = () => unmergedPaths(cli.repo.readIndex()).filter((path) => spec.matches(path));
  const paths = remaining();
  cli.out(
    paths.length === 0 ? "No file has a conflict.\n" : `The files to resolve:\n${joinLines(paths)}`,
  );

  for (const conflict of agenda(cli, paths)) {
    cli.out(overview(conflict));
    const decision = conflict.suitsTool ? askTool(cli, o, conflict) : askForSide(cli, conflict);
    if (decision !== undefined) carryOut(cli, conflict, decision);
  }
  return remaining().length === 0 ? 0 : 1;
}
