/**
 * `git apply`.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { temporaryDirectory } from "../_files.ts";
import { type FilePatch, type PatchHunk, reversePatch } from "../diff/apply_patch.ts";
import { type FileStat, formatNumStat, formatStat, formatSummary } from "../diff/diff_format.ts";
import type { DiffPair } from "../diff/tree_diff.ts";
import { whitespaceErrors } from "../diff/whitespace.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { MODE_FILE } from "../objects/objects.ts";
import { Repository } from "../repository.ts";
import { writeIndexTree } from "../worktree/status.ts";
import { intendedEntry } from "../verbs/add_path.ts";
import { DiffOutput } from "../verbs/diff_output.ts";
import { die, Exit } from "../verbs/context.ts";
import { switchTree } from "../worktree.ts";
import { Cli } from "./cli.ts";
import { type Options, parseOptions, refuseTogether } from "../verbs/option_parser.ts";
import { pathOf, Plan, type Verdict } from "../verbs/patching/plan.ts";
import { Disk, Workspace } from "./patching/workspace.ts";
import {
  APPLY_OPTIONS,
  APPLY_USAGE,
  planOptions,
  whitespaceAction,
} from "../verbs/patching/apply_options.ts";
import {
  blankLinesAtEnd,
  fixAddedLines,
  readPatches,
  refuseGarbage,
  refuseUnsafePaths,
  ruleOfPatch,
} from "../verbs/patching/read_patches.ts";

const MAX_SHOWN_FAULTS = 5;

function counted(count: number, noun: string): string {
  return `${count} ${noun}${Math.abs(count) === 1 ? "" : "s"}`;
}

function formatHunk(hunk: PatchHunk): ByteString {
  const range = (start: number, count: number): string =>
    count === 1 ? `${start}` : `${start},${count}`;
  const ranges = `-${range(hunk.oldStart, hunk.oldCount)} +${range(hunk.newStart, hunk.newCount)}`;
  let out = `@@ ${ranges} @@${hunk.section ?? ""}\n`;
  const lastOld = hunk.lines.findLastIndex((line) => line[0] !== "+");
  const lastNew = hunk.lines.findLastIndex((line) => line[0] !== "-");
  hunk.lines.forEach((line, i) => {
    out += `${line}\n`;
    if ((hunk.oldNoEnd && i === lastOld) || (hunk.newNoEnd && i === lastNew)) {
      out += "\\ No newline at end of file\n";
    }
  });
  return out;
}

/** Statistics of patches, in the form that the formatters of `diff` take. */
function statsOf(cli: Cli, patches: readonly FilePatch[]): FileStat[] {
  const zero = cli.findRepository()?.algorithm.zero ?? "0".repeat(40);
  return patches.map((patch) => {
    let added = 0, deleted = 0;
    for (const hunk of patch.hunks) {
      for (const line of hunk.lines) {
        if (line[0] === "+") added++;
        else if (line[0] === "-") deleted++;
      }
    }
    const oldPath = patch.oldName ?? patch.newName!, newPath = patch.newName ?? patch.oldName!;
    const pair: DiffPair = {
      old: {
        path: oldPath,
        mode: patch.isNew ? 0 : patch.oldMode ?? 0o100644,
        id: zero,
        idKnown: false,
      },
      new: {
        path: newPath,
        mode: patch.isDelete ? 0 : patch.newMode ?? patch.oldMode ?? 0o100644,
        id: zero,
        idKnown: false,
      },
      status: patch.isNew
        ? "A"
        : patch.isDelete
        ? "D"
        : patch.isRename
        ? "R"
        : patch.isCopy
        ? "C"
        : "M",
      score: Math.round(patch.score * 600),
    };
    return { pair, added, deleted, binary: patch.binary !== undefined, unmerged: false };
  });
}

/** The lines that a hunk adds, with their numbers in the input. */
function addedLines(hunk: PatchHunk): { text: ByteString; number: number }[] {
  return formatHunk(hunk).split("\n").flatMap((line, i) =>
    line[0] === "+" ? { text: line.slice(1), number: hunk.line + i } : []
  );
}

function warnWhitespace(
  cli: Cli,
  o: Options,
  name: ByteString,
  patches: readonly FilePatch[],
  mode: string,
): void {
  if (mode === "nowarn") return;

  const faults = patches.flatMap((patch) => {
    const rule = ruleOfPatch(cli, patch);
    return patch.hunks.flatMap(addedLines).flatMap(({ text, number }) => {
      const errors = whitespaceErrors(text, rule);
      return errors === "" ? [] : `${name}:${number}: ${errors}.\n${text}\n`;
    });
  });
  for (const patch of patches) {
    const count = blankLinesAtEnd(o, patch, ruleOfPatch(cli, patch));
    if (count === 0) continue;
    const { number } = addedLines(patch.hunks.at(-1)!).at(-count)!;
    faults.push(`${name}:${number}: new blank line at EOF.\n+\n`);
  }
  if (faults.length === 0) return;

  const hidden = mode === "error-all" ? 0 : Math.max(0, faults.length - MAX_SHOWN_FAULTS);
  cli.err(faults.slice(0, faults.length - hidden).join(""));
  if (hidden > 0) cli.warn(`Not showing ${counted(hidden, "more whitespace error")}`);

  const summary = `whitespace errors in ${counted(faults.length, "line")}`;
  if (mode === "warn") cli.warn(`The patch has ${summary}`);
  if (mode.startsWith("error")) {
    throw new Exit(128, `error: Nothing was applied, because of ${summary}\n`);
  }
}

/** `git apply` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, APPLY_OPTIONS, APPLY_USAGE);
  cli.findRepository();
  const inputs = (o.rest.length === 0 ? ["-"] : o.rest).map((name) => ({
    name: name === "-" ? "<stdin>" : name,
    text: cli.readArgument(name),
  }));
  return applyInputs(cli, o, inputs, cli.prefix);
}

/** Applies a patch from the top of the worktree, with options of `git apply`. */
export function applyText(
  cli: Cli,
  text: ByteString,
  args: readonly ByteString[],
  name = "<stdin>",
): number {
  try {
    return applyInputs(
      cli,
      parseOptions(cli, args, APPLY_OPTIONS, APPLY_USAGE),
      [{ name, text }],
      "",
    );
  } catch (error) {
    if (!(error instanceof Exit)) throw error;
    cli.err(error.text);
    return error.code;
  }
}

/** Each input is applied as a whole or not at all, and its files stay when a later one fails. */
function applyInputs(
  cli: Cli,
  o: Options,
  inputs: readonly { name: ByteString; text: ByteString }[],
  prefix: ByteString,
): number {
  const whitespace = whitespaceAction(cli, o);
  const indexOption = o.lastOf("3way", "cached", "index");
  if (indexOption && !cli.findRepository()) {
    die(`Cannot use --${indexOption} here: it needs a repository`);
  }
  refuseTogether(o, "reject", "3way");

  const writes = o.flag("apply") || !o.lastOf("check", "numstat", "stat", "summary");
  if (!writes && !o.flag("check")) {
    for (const { text } of inputs) report(cli, o, readPatches(o, text, prefix));
    return 0;
  }

  using workspace = new Workspace(cli, { disk: !o.flag("cached"), index: usesIndex(o) });
  let hasConflicts = false;
  const isComplete = inputs.every(({ name, text }) => {
    const patches = readPatches(o, text, prefix);
    patches.forEach(refuseUnsafePaths);
    patches.forEach(refuseGarbage);
    warnWhitespace(cli, o, name, patches, whitespace);
    if (whitespace === "fix") fixAddedLines(cli, o, patches);

    workspace.restore(
      patches.flatMap((patch) => patch.oldName ?? (o.flag("3way") ? pathOf(patch) : [])),
    );
    const plan = new Plan(patches, workspace, planOptions(cli, o));
    hasConflicts ||= writes && plan.verdicts.some(({ stages }) => stages);
    return carryOut(cli, o, plan, workspace, writes);
  });

  if (isComplete) workspace.saveIndex();
  return isComplete && !hasConflicts ? 0 : 1;
}

function usesIndex(o: Options): boolean {
  return o.flag("3way") || o.flag("cached") || o.flag("index");
}

/** `--stat`, `--numstat` and `--summary` */
function report(cli: Cli, o: Options, patches: readonly FilePatch[]): void {
  const format = new DiffOutput().format(cli);
  const stats = statsOf(cli, patches);
  if (o.flag("stat")) cli.out(formatStat(stats, format));
  if (o.flag("numstat")) {
    const named = stats.map((one) => ({
      ...one,
      pair: { ...one.pair, status: "M", old: { ...one.pair.old, path: one.pair.new.path } },
    }));
    cli.out(formatNumStat(named, { ...format, nul: o.flag("z") }));
  }
  if (o.flag("summary")) cli.out(formatSummary(stats.map((one) => one.pair), format));
}

/** The lines that tell the user how a patch fared. */
function* account(verdict: Verdict, o: Options): Generator<ByteString> {
  const { patch, problem, metMode, isMerged, stages, rejected = [], shifts = [] } = verdict;
  const path = pathOf(patch);

  if (metMode && patch.oldMode && metMode !== patch.oldMode) {
    yield `warning: The mode of ${patch.oldName} is ${metMode.toString(8)}, but the patch was ` +
      `made for ${patch.oldMode.toString(8)}`;
  }
  if (problem !== undefined) return yield `error: ${problem}`;

  if (isMerged) yield `Merged the patch into '${path}'${stages ? ", which now has conflicts" : ""}`;
  else if (o.flag("3way")) yield `Taking the patch for '${path}' without a merge`;
  if (!o.flag("verbose") && !o.flag("reject")) return;

  const name = (hunk: PatchHunk) => `Hunk ${patch.hunks.indexOf(hunk) + 1} of ${path}`;
  for (const { hunk, line, by } of shifts) {
    yield `${name(hunk)} fits at line ${line}, ${counted(by, "line")} from its stated place`;
  }
  for (const hunk of rejected) yield `error: ${name(hunk)} does not fit near line ${hunk.oldStart}`;
  yield `The patch for ${path} fits${
    rejected.length > 0 ? `, except for ${counted(rejected.length, "hunk")}` : ""
  }`;
}

/** The content of a `.rej` file, which has the hunks as the input had them. */
function rejectsText({ patch, rejected = [] }: Verdict, isReversed: boolean): ByteString {
  const rest = { ...patch, hunks: [...rejected] };
  const { hunks } = isReversed ? reversePatch(rest) : rest;
  return `diff a/${pathOf(patch)} b/${pathOf(patch)}\t(rejected hunks)\n${
    hunks.map(formatHunk).join("")
  }`;
}

/** Makes and reports the changes of a plan. Returns whether it had all of every patch. */
function carryOut(
  cli: Cli,
  o: Options,
  { changes, verdicts }: Plan,
  workspace: Workspace,
  writes: boolean,
): boolean {
  const accepted = verdicts.filter(({ problem }) => problem === undefined);
  const isRefused = accepted.length < verdicts.length;
  const takesEffect = writes && (!isRefused || o.flag("reject"));
  const made = takesEffect ? accepted : [];
  const partial = made.filter(({ rejected }) => rejected?.length);
  const conflicted = made.filter(({ stages }) => stages).map(({ patch }) => `U ${pathOf(patch)}`);
  const intended = made.filter(({ patch }) =>
    patch.isNew && o.flag("intent-to-add") && !usesIndex(o)
  );

  if (takesEffect) workspace.update(changes);
  else workspace.pretend(changes);
  for (const verdict of partial) {
    new Disk(cli).writeRejects(pathOf(verdict.patch), rejectsText(verdict, o.flag("reverse")));
  }
  for (const { patch } of intended) {
    cli.findRepository()?.updateIndex((index) =>
      index.add(intendedEntry(cli, pathOf(patch), patch.newMode ?? MODE_FILE))
    );
  }

  const lines = [...verdicts.flatMap((verdict) => [...account(verdict, o)]), ...conflicted];
  if (!o.flag("quiet")) cli.err(joinLines(lines));

  const isComplete = !isRefused && partial.length === 0;
  if (isComplete && conflicted.length === 0) report(cli, o, verdicts.map(({ patch }) => patch));
  return isComplete;
}

/** The tree that a patch makes of another; `undefined` when it does not apply. */
export function patchedTree(
  cli: Cli,
  base: ObjectId,
  patch: ByteString,
): ObjectId | undefined {
  const { repo } = cli;
  using directory = temporaryDirectory();
  const get = (name: string) =>
    name === "GIT_INDEX_FILE" ? `${directory.path}/index` : repo.environment.get(name);
  using scratch = Repository.at(repo.paths, { environment: { get }, fsync: repo.fsync });
  const inner = new Cli();
  inner.adopt(scratch);
  scratch.updateIndex((index) =>
    switchTree(scratch, index, undefined, base, { updateWorktree: false })
  );
  cli.flush();
  return applyText(inner, patch, ["--cached", "--whitespace=nowarn"]) === 0
    ? writeIndexTree(scratch, scratch.readIndex())
    : undefined;
}
