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
import { diffIndexWorktree, diffTreeIndex } from "../worktree/status.ts";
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

/** A way for the user to name a hunk. */
interface Locator {
  readonly question: ByteString;
  readonly compile: (reply: ByteString) => (part: PatchPart) => boolean;
  readonly noMatch: string;
}

const BY_CONTENT: Locator = {
  question: "Pattern to look for? ",
  compile(reply) {
    const pattern = new PosixRegex(reply, { extended: true, multiline: true });
    return (part) => pattern.test(formatPart(part));
  },
  noMatch: "The pattern occurs in no hunk.\n",
};

function byNumber(parts: readonly PatchPart[]): Locator {
  const rows = parts.map((part, i) => {
    const mark = part.chosen === undefined ? " " : part.chosen ? "+" : "-";
    return `${mark}${String(i + 1).padStart(2)}: ${formatPart(part).split("\n")[0]}`;
  });
  return {
    question: `${joinLines(rows)}Number of the hunk? `,
    compile: (reply) => (part) => part === parts[Number(reply) - 1],
    noMatch: `Choose a number from 1 to ${parts.length}.\n`,
  };
}

/** The first candidate that the user's text names. Asks for the text if there is none yet. */
function locate(
  cli: Cli,
  locator: Locator,
  candidates: PatchPart[],
  text: ByteString,
): PatchPart | void {
  try {
    return candidates.find(locator.compile(text || (cli.ask(locator.question) ?? ""))) ??
      cli.err(locator.noMatch);
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    cli.error(error.message);
  }
}

/** The effect of a key. It returns the part to show next, or nothing to show the same again. */
type Action = (text: ByteString) => PatchPart | "quit" | void;

function isOpen(part: PatchPart): boolean {
  return part.chosen === undefined;
}

/** The actions that are possible at a part, by key. */
function menuAt(
  cli: Cli,
  mode: Mode,
  { header, parts }: SelectablePatch,
  part: PatchPart,
): Record<string, Action | false> {
  const before = parts.slice(0, parts.indexOf(part));
  const after = parts.slice(before.length + 1);
  const pieces = splitPart(part);
  const remaining = [part, ...after].filter(isOpen);
  const ring = [part, ...after, ...before];

  const onward = () => after.find(isOpen) ?? parts[0];
  const visit = (target?: PatchPart) => target !== undefined && (() => target);
  const decide = (targets: PatchPart[], chosen: boolean) => () => {
    for (const target of targets) target.chosen = chosen;
    return onward();
  };
  const edit = () => {
    editPart(cli, mode, header, part);
    return isOpen(part) ? part : onward();
  };
  const split = () => {
    parts.splice(before.length, 1, ...pieces);
    cli.out(`The hunk is now ${pieces.length} hunks.\n`);
    return pieces[0];
  };

  return {
    "/": ring.length > 1 && ((text) => locate(cli, BY_CONTENT, ring, text)),
    a: decide(remaining, true),
    d: decide(remaining, false),
    e: (part.kind === "hunk" || part.kind === "addition") && edit,
    g: ring.length > 1 && ((text) => locate(cli, byNumber(parts), ring, text)),
    j: visit(after.find(isOpen)),
    J: visit(after[0]),
    k: visit(before.findLast(isOpen)),
    K: visit(before.at(-1)),
    n: decide([part], false),
    q: () => "quit",
    s: pieces.length > 1 && split,
    y: decide([part], true),
  };
}

/** Asks about the parts of one file; returns whether to go on with the next. */
function askAboutFile(cli: Cli, mode: Mode, file: SelectablePatch): boolean {
  const { header, parts } = file;
  show(cli, header, "meta");

  let part: PatchPart | "quit" = parts[0]!;
  while (part !== "quit" && parts.some(isOpen)) {
    const menu = menuAt(cli, mode, file, part);
    const keys = Object.keys(HELP).filter((key) => menu[key] !== false);
    const help: Action = () => cli.out(joinLines(keys.map((key) => `${key} - ${HELP[key]}`)));
    const position = `${parts.indexOf(part) + 1}/${parts.length}`;
    const subject = part.kind === "hunk" ? "this hunk" : part.kind;

    show(cli, formatPart(part));
    const reply = cli.ask(`(${position}) ${mode.verb} ${subject}${mode.place} [${keys}]? `);
    if (reply === undefined) break;

    const key = reply.charAt(0).replace(/[ADNQY]/, (letter) => letter.toLowerCase());
    if (key !== "") part = (menu[key] || help)(trimSpace(reply.slice(1))) ?? part;
  }
  return part !== "quit";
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
  const places = modeOf(target, revision).applies;
  let code = 0;
  for (const patch of chooseHunks(cli, target, revision, paths)) {
    // The last place is the one that matters; the user may do without the others.
    const usable = places.filter((args) => args === places.at(-1) || applies(cli, patch, args));
    const agreed = usable.length === places.length || acceptsWorktreeOnly(cli) ? usable : [];
    for (const args of agreed) code |= applyText(cli, patch, args);
  }
  return code;
}

function acceptsWorktreeOnly(cli: Cli): boolean {
  cli.err("These hunks do not fit the staged files. Unless you answer yes, they are skipped.\n");
  return /^y/i.test(cli.ask("Change only the working tree? ") ?? "");
}
