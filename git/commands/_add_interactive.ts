/**
 * The menu of `git add -i`.
 *
 * @module
 */
import { type ByteString, compareByteStrings, joinLines } from "../_bytes.ts";
import { diffStats } from "../diff/diff_format.ts";
import type { DiffPair } from "../diff/tree_diff.ts";
import type { Pathspec } from "../pathspec.ts";
import { diffIndexWorktree, diffTreeIndex } from "../worktree/status.ts";
import { DiffOutput } from "../verbs/diff_output.ts";
import { headTree } from "../verbs/head_tree.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { findUnstaged } from "../verbs/stage.ts";
import { resetPaths } from "../verbs/reset.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { positionsOf, select } from "./_menu.ts";
import { applyChosenHunks } from "./_patch_mode.ts";

const MENU = {
  "status": "count the staged and unstaged lines of each file",
  "update": "stage the changes of paths",
  "revert": "unstage the changes of paths",
  "add untracked": "stage files that are not tracked",
  "patch": "choose hunks to stage",
  "diff": "show what is staged",
  "quit": "leave",
  "help": "show this list",
};
const HEADING = "           staged     unstaged path\n";

interface Row {
  path: ByteString;
  staged?: string;
  unstaged?: string;
}

function changedRows(cli: Cli, pathspec: Pathspec): Row[] {
  const { repo } = cli;
  const index = repo.readIndex();
  const rows = new Map<ByteString, Row>();
  const note = (side: "staged" | "unstaged", pairs: DiffPair[]): void => {
    for (
      const { pair: { new: { path } }, added, deleted, binary } of diffStats(
        repo.objects,
        pairs,
        new DiffOutput().format(cli),
      )
    ) {
      rows.set(path, {
        ...rows.get(path),
        path,
        [side]: binary ? "binary" : `+${added}/-${deleted}`,
      });
    }
  };
  note("staged", diffTreeIndex(repo, headTree(cli), index, { cached: true, pathspec }));
  note("unstaged", diffIndexWorktree(repo, index, pathspec));
  return [...rows.values()].sort((a, b) => compareByteStrings(a.path, b.path));
}

function table(rows: readonly Row[], chosen: ReadonlySet<number> = new Set()): ByteString {
  return (rows.length === 0 ? "" : HEADING) +
    joinLines(
      rows.map(({ path, staged = "unchanged", unstaged = "nothing" }, i) =>
        `${chosen.has(i) ? "*" : " "}${String(i + 1).padStart(2)}: ${staged.padStart(12)} ${
          unstaged.padStart(12)
        } ${path}`
      ),
    );
}

/** Lets the user choose rows; returns their pathspecs. */
function choose(cli: Cli, prompt: string, rows: readonly Row[]): ByteString[] {
  const chosen = new Set<number>();
  while (rows.length > 0) {
    const answer = cli.ask(`${table(rows, chosen)}${prompt}>> `);
    if (!answer) break;
    cli.err(select(answer, rows.map(({ path }) => path), chosen));
    if (answer === "*" || prompt === "Show the staged changes of") break;
  }
  return Array.from(chosen, (at) => `:(top,literal)${rows[at]!.path}`);
}

/** Stages paths, as `git add` does. */
type Add = (paths: ByteString[]) => unknown;

function perform(cli: Cli, command: string, pathspec: Pathspec, add: Add): void {
  const rows = changedRows(cli, pathspec);
  const staged = rows.filter((row) => row.staged), unstaged = rows.filter((row) => row.unstaged);
  const onChosen = (
    prompt: string,
    from: Row[],
    action: (paths: ByteString[]) => unknown,
    done?: string,
  ): void => {
    const paths = choose(cli, prompt, from);
    if (paths.length === 0) return;
    action(paths);
    if (done) cli.out(`${done} ${paths.length} path${paths.length === 1 ? "" : "s"}\n`);
  };
  if (command === "status") cli.out(table(rows));
  else if (command === "update") onChosen("Update", unstaged, add, "updated");
  else if (command === "revert") {
    onChosen(
      "Revert",
      staged,
      (paths) => resetPaths(cli, cli.treeOf(cli.repo.head()), paths, { quiet: true }),
      "reverted",
    );
  } else if (command === "patch") {
    onChosen(
      "Choose hunks of",
      unstaged,
      (paths) => applyChosenHunks(cli, "stage", undefined, paths),
    );
  } else if (command === "help") {
    cli.out(joinLines(Object.entries(MENU).map(([name, text]) => `${name.padEnd(13)} - ${text}`)));
  } else if (command === "diff") {
    onChosen("Show the staged changes of", staged, (paths) => {
      const pairs = diffTreeIndex(cli.repo, headTree(cli), cli.repo.readIndex(), {
        cached: true,
        pathspec: makePathspec(cli, paths),
      });
      cli.out(parseDiffOptions(cli, ["-p"]).diff.show(cli, pairs, false));
    });
  } else {onChosen(
      "Start tracking",
      findUnstaged(cli.repo, cli.repo.readIndex(), pathspec, "untracked").untracked.map((path) => ({
        path,
      })),
      add,
      "added",
    );}
  cli.out("\n");
}

/** Runs the menu until the user leaves it. */
export function addInteractively(cli: Cli, paths: readonly ByteString[], add: Add): number {
  const names = Object.keys(MENU);
  const menu = names.map((name, i) =>
    `  ${i + 1}: [${name[0]}]${name.slice(1)}${i % 4 === 3 ? "\n" : "\t"}`
  ).join("");
  for (let answer = "status";; answer = cli.ask(`Commands:\n${menu}Command> `) ?? "quit") {
    const command = names[positionsOf(answer, names)[0] ?? -1];
    if (command === "quit") break;
    if (command === undefined) cli.err(`There is no command '${answer}'\n`);
    else perform(cli, command, makePathspec(cli, paths), add);
  }
  return 0;
}
