/**
 * The `--patch` mode of commands: a question for each hunk.
 *
 * @module
 */
import { type ByteString, joinLines, splitLines, trimSpace } from "../_bytes.ts";
import { readTextIfAny, removeFile, writeFile } from "../_files.ts";
import {
  chosenPatch,
  formatPart,
  type PatchPart,
  type SelectablePatch,
  selectablePatch,
  splitPart,
} from "../diff/hunk_selection.ts";
import { GitError } from "../errors.ts";
import { PosixRegex } from "../posix_regex.ts";
import { diffIndexWorktree, diffTreeIndex } from "../status.ts";
import { DiffOutput } from "../verbs/diff_output.ts";
import { treeArgument } from "../verbs/head_tree.ts";
import { commentCharacter } from "../verbs/message.ts";
import { makePathspec } from "../verbs/revisions.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { applyText } from "./apply.ts";

/** The destination of a hunk: `index`, `worktree` and `both` take it from another version. */
export type PatchTarget = "stage" | "stash" | "index" | "worktree" | "both";

interface Mode {
  verb: string;
  place: string;
  /** Whether hunks are taken back. */
  reverse: boolean;
  /** The options of `git apply`, for each place that changes. */
  applies: ByteString[][];
}

function modeOf(target: PatchTarget, revision: ByteString | undefined): Mode {
  if (target === "stage" || target === "stash") {
    return {
      verb: target === "stage" ? "Stage" : "Stash",
      place: "",
      reverse: false,
      applies: target === "stage" ? [["--cached"]] : [],
    };
  }
  const reverse = revision === undefined || revision === "HEAD";
  const applies = { index: [["--cached"]], worktree: [[]], both: [["--cached"], []] }[target].map((
    args,
  ) => [...args, ...(reverse ? ["-R"] : [])]);
  const place = target === "both" ? "index and worktree" : target;
  if (!reverse) return { verb: "Apply", place: ` to ${place}`, reverse, applies };
  return target === "index"
    ? { verb: "Unstage", place: "", reverse, applies }
    : { verb: "Discard", place: ` from ${place}`, reverse, applies };
}

const HELP: Readonly<Record<string, string>> = {
  y: "take this hunk",
  n: "leave this hunk",
  q: "quit; leave this hunk and all others",
  a: "take this hunk and the later ones of the file",
  d: "leave this hunk and the later ones of the file",
  k: "back to a hunk that has no answer yet",
  K: "back by one hunk",
  j: "forward to a hunk that has no answer yet",
  J: "forward by one hunk",
  g: "go to a hunk by its number",
  "/": "search for a hunk by a regular expression",
  s: "split this hunk",
  e: "edit this hunk",
  "?": "print help",
};

function show(cli: Cli, text: ByteString, slot?: string): void {
  const colors = new DiffOutput().colors(cli);
  for (const line of splitLines(text)) {
    const color = colors.diff(
      slot ?? { "+": "new", "-": "old", "@": "frag" }[line[0]!] ?? "context",
    );
    cli.out(`${color}${line.slice(0, -1)}${colors.reset}\n`);
  }
}

function applies(cli: Cli, patch: ByteString, args: readonly ByteString[]): boolean {
  return applyText(cli, patch, [...args, "--check", "--whitespace=nowarn"]) === 0;
}

/** Yields each version of a hunk's lines that the user saves, for as long as the user tries again. */
function* drafts(cli: Cli, part: PatchPart, isReversed: boolean): Generator<ByteString[]> {
  const file = cli.gitPath("addp-hunk-edit.diff");
  const comment = commentCharacter(cli);
  const [kept, dropped] = isReversed ? "+-" : "-+";
  const above = `${comment} Edit the hunk, or delete all of it to leave it as it was.\n`;
  const below = `${comment} To leave out a '${kept}' line, make it a ' ' line. ` +
    `To leave out a '${dropped}' line, delete it.\n`;
  const question =
    "The edited hunk no longer fits the file. Edit it again, or else lose the edit [y/n]? ";

  writeFile(file, above + formatPart(part) + below);
  try {
    for (let reply = "y"; /^y/i.test(reply); reply = cli.ask(question) ?? "") {
      cli.edit(file);
      yield splitLines(readTextIfAny(file) ?? "")
        .filter((line) => !line.startsWith(comment) && !line.startsWith("@@ "))
        .map((line) => line === "\n" ? " \n" : line);
    }
  } finally {
    removeFile(file);
  }
}

/** Replaces a part by the first draft that fits. An empty draft withdraws the edit. */
function editPart(cli: Cli, mode: Mode, header: ByteString, part: PatchPart): void {
  const revised = (lines: ByteString[]): PatchPart => ({
    ...part,
    kind: "hunk",
    chosen: true,
    lines,
  });
  const fits = (lines: ByteString[]) => {
    const patch = chosenPatch({ header, parts: [{ ...revised(lines), overlap: 0 }] }, mode.reverse);
    return lines.every((line) => /^[ +\\-]/.test(line)) &&
      mode.applies.slice(-1).every((args) => applies(cli, patch, args));
  };

  for (const lines of drafts(cli, part, mode.reverse)) {
    if (lines.length === 0) return;
    if (fits(lines)) return void Object.assign(part, revised(lines));
  }
}

/** Where `g` or `/` leads. */
function jump(cli: Cli, parts: readonly PatchPart[], at: number, answer: ByteString): number {
  let text = trimSpace(answer.slice(1));
  if (answer[0] === "g") {
    const list = parts.map((part, i) =>
      `${part.chosen === undefined ? " " : part.chosen ? "+" : "-"}${String(i + 1).padStart(2)}: ${
        formatPart(part).split("\n")[0]
      }`
    );
    text ||= cli.ask(`${joinLines(list)}Number of the hunk? `) ?? "";
    if (parts[Number(text) - 1] !== undefined) return Number(text) - 1;
    cli.err(`Choose a number from 1 to ${parts.length}.\n`);
    return at;
  }
  try {
    const pattern = new PosixRegex(text || (cli.ask("Pattern to look for? ") ?? ""), {
      extended: true,
      multiline: true,
    });
    const found = [...parts.slice(at), ...parts].find((part) => pattern.test(formatPart(part)));
    if (found !== undefined) return parts.indexOf(found);
    cli.err("The pattern occurs in no hunk.\n");
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    cli.error(error.message);
  }
  return at;
}

/** Asks about the parts of one file; returns whether to go on with the next. */
function askAboutFile(cli: Cli, mode: Mode, { header, parts }: SelectablePatch): boolean {
  show(cli, header, "meta");
  for (let at = 0; parts.some(({ chosen }) => chosen === undefined);) {
    const part = parts[at]!;
    const previous = parts.findLastIndex(({ chosen }, i) => i < at && chosen === undefined);
    const next = parts.findIndex(({ chosen }, i) => i > at && chosen === undefined);
    const moves: Record<string, number> = { k: previous, K: at - 1, j: next, J: at + 1 };
    const pieces = splitPart(part);
    const keys = [
      ..."ynqad",
      ...Object.keys(moves).filter((key) => moves[key]! in parts),
      ...(parts.length > 1 ? "g/" : ""),
      ...(pieces.length > 1 ? "s" : ""),
      ...(part.kind === "hunk" || part.kind === "addition" ? "e" : ""),
      "?",
    ];
    show(cli, formatPart(part));
    const answer = cli.ask(
      `(${at + 1}/${parts.length}) ${mode.verb} ${
        part.kind === "hunk" ? "this hunk" : part.kind
      }${mode.place} [${keys}]? `,
    );
    if (answer === undefined) break;
    if (answer === "") continue;
    const key = answer[0]!.replace(/[YNQAD]/, (letter) => letter.toLowerCase());
    if (key === "q") return false;
    if (key === "?" || !keys.includes(key)) {
      cli.out(joinLines(keys.map((one) => `${one} - ${HELP[one]}`)));
    } else if (key in moves) at = moves[key]!;
    else if (key === "g" || key === "/") at = jump(cli, parts, at, answer);
    else if (key === "s") {
      parts.splice(at, 1, ...pieces);
      cli.out(`The hunk is now ${pieces.length} hunks.\n`);
    } else if (key === "a" || key === "d") {
      for (const later of parts.slice(at)) later.chosen ??= key === "a";
      at = 0;
    } else {
      if (key === "e") editPart(cli, mode, header, part);
      else part.chosen = key === "y";
      if (part.chosen !== undefined) at = Math.max(next, 0);
    }
  }
  return true;
}

/** Asks about the hunks that differ from a revision, or the index; yields a patch for each file. */
export function* chooseHunks(
  cli: Cli,
  target: PatchTarget,
  revision: ByteString | undefined,
  paths: readonly ByteString[],
): Generator<ByteString> {
  const { repo } = cli;
  const mode = modeOf(target, revision);
  const pathspec = makePathspec(cli, paths);
  const index = repo.readIndex();
  const pairs = revision === undefined
    ? diffIndexWorktree(repo, index, pathspec, { submodules: () => "dirty" })
    : diffTreeIndex(repo, treeArgument(cli, revision), index, {
      cached: target === "index",
      pathspec,
    });
  const { diff } = parseDiffOptions(cli, [
    "-p",
    "--no-color",
    `--diff-algorithm=${cli.config.get("diff.algorithm") ?? "myers"}`,
    ...(mode.verb === "Apply" ? ["-R"] : []),
  ]);
  const merged = pairs.filter((pair) =>
    index.stages(pair.new.path).every(({ stage }) => stage === 0)
  );
  const files = diff.show(cli, diff.process(cli, merged), false).split(/(?<=\n)(?=diff --git )/)
    .map(selectablePatch).filter(({ parts }) => parts.length > 0);
  if (files.length === 0) {
    cli.err(
      merged.length === 0
        ? "There is nothing to choose from.\n"
        : "There is nothing to choose from, since binary files have no hunks.\n",
    );
  }
  for (const file of files) {
    const goesOn = askAboutFile(cli, mode, file);
    const patch = chosenPatch(file, mode.reverse);
    if (patch !== "") yield patch;
    cli.out("\n");
    if (!goesOn) return;
  }
}

/** Asks about hunks and applies the chosen ones; returns the exit code. */
export function applyChosenHunks(
  cli: Cli,
  target: PatchTarget,
  revision: ByteString | undefined,
  paths: readonly ByteString[],
): number {
  let code = 0;
  for (const patch of chooseHunks(cli, target, revision, paths)) {
    const places = modeOf(target, revision).applies;
    if (target === "both" && !applies(cli, patch, places[0]!)) {
      cli.err("These hunks fit the working tree, but not the staged files.\n");
      if (!/^y/i.test(cli.ask("Change only the working tree? ") ?? "")) {
        cli.err("No file was changed.\n");
        continue;
      }
      places.shift();
    }
    for (const args of places) code |= applyText(cli, patch, args);
  }
  return code;
}
