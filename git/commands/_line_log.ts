/**
 * `git log -L`: the history of some lines of a file.
 *
 * @module
 */
import { type ByteString, compareByteStrings, splitLines, toByteString } from "../_bytes.ts";
import { defaultHeading } from "../diff/hunks.ts";
import { compareLines } from "../diff/line_diff.ts";
import { Lines } from "../diff/lines.ts";
import { detectRenames } from "../diff/rename.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readBlob } from "../objects/object_store.ts";
import { isFileMode } from "../objects/objects.ts";
import { walkCommits, type WalkedCommit } from "../rev_list.ts";
import { findInTree } from "../revision.ts";
import { diffDrivers } from "../verbs/diff_drivers.ts";
import type { DiffOutput } from "../verbs/diff_output.ts";
import type { RevArguments } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import type { LogSettings } from "./_log_options.ts";
import { CommitPrinter } from "./_commit_printer.ts";
import { compilePattern } from "./_pattern.ts";
import { excludedCommits, singleCommitFilter, startingCommits } from "./_walk.ts";
import { refuseUnfollowed } from "./_unfollowed_log_options.ts";

/** Lines of a file, counted from 0, without `end`. */
interface LineRange {
  path: ByteString;
  start: number;
  end: number;
}

function contentAt(
  cli: Cli,
  commit: ObjectId | undefined,
  path: ByteString,
): Uint8Array | undefined {
  const entry = findInTree(cli.repo, cli.treeOf(commit), path);
  return entry && isFileMode(entry.mode) ? readBlob(cli.repo.objects, entry.id) : undefined;
}

function parseLineRange(cli: Cli, commit: ObjectId, text: ByteString): LineRange {
  const place = String.raw`(/(?:[^/\\]|\\.)*/|[+-]?\d*)`;
  const [, name, first = "", last = "", file] =
    new RegExp(String.raw`^\^?(?::((?:[^:\\]|\\.)+)|${place}(?:,${place})?):(.+)$`).exec(text) ??
      die(`-L takes START,END:FILE or :FUNCTION:FILE, not '${text}'`);
  const path = cli.pathArgument(file!);
  const lines = splitLines(
    toByteString(
      contentAt(cli, commit, path) ?? die(`Cannot follow ${path}: the commit has no such file`),
    ),
  );
  const search = (
    source: ByteString,
    from: number,
    counts = (_line: ByteString) => true,
  ): number => {
    const pattern = compilePattern(source, "basic", false);
    const at = lines.findIndex((line, i) => i >= from && counts(line) && pattern.test(line));
    return at >= 0 ? at : die(`Cannot find '${source}' of -L from line ${from + 1} on`);
  };
  if (name !== undefined) {
    const heading = diffDrivers(cli, { external: false })(path)?.heading ?? defaultHeading;
    const start = search(name, 0, (line) => heading(line) !== undefined);
    const next = lines.findIndex((line, i) => i > start && heading(line) !== undefined);
    return { path, start, end: next < 0 ? lines.length : next };
  }
  const from = first[0] === "/" ? search(first.slice(1, -1), 0) : Number(first || 1) - 1;
  if (!(from in lines)) die(`The range of -L begins after the ${lines.length} lines of ${path}`);
  const to = last[0] === "/"
    ? search(last.slice(1, -1), from + 1)
    : /^[+-]/.test(last)
    ? from + Number(last) - Math.sign(Number(last))
    : Number(last || lines.length) - 1;
  return {
    path,
    start: Math.max(0, Math.min(from, to)),
    end: Math.min(lines.length, Math.max(from, to) + 1),
  };
}

/** Where a range was in a parent, and the patch that leads from there. */
function traceBack(
  cli: Cli,
  commit: ObjectId,
  parent: ObjectId | undefined,
  { path, start, end }: LineRange,
): { range: LineRange; header: ByteString; hunk: ByteString } {
  const { objects } = cli.repo;
  const oldPath = contentAt(cli, parent, path)
    ? path
    : detectRenames(objects, diffTrees(objects, cli.treeOf(parent), cli.treeOf(commit)), {}).find((
      pair,
    ) => pair.new.path === path)?.old.path ?? path;
  const old = contentAt(cli, parent, oldPath);
  const before = new Lines(old ?? new Uint8Array()),
    after = new Lines(contentAt(cli, commit, path)!);
  let body = "", at = start;
  const range = { path: oldPath, start, end };
  const put = (mark: string, lines: Lines, from: number, to: number): void => {
    for (let i = from; i < to; i++) {
      body += mark + lines.text(i).replace(/(?<!\n)$/, "\n\\ No newline at end of file\n");
    }
  };
  const changes = compareLines(before, after, { indentHeuristic: false, traces: true });
  for (const { oldStart, oldCount, newStart, newCount } of changes) {
    if (newStart >= end) break;
    const oldEnd = oldStart + oldCount, newEnd = newStart + newCount;
    range.end = oldEnd + Math.max(0, end - newEnd);
    if (newStart <= start) range.start = newEnd <= start ? oldEnd + start - newEnd : oldStart;
    if (newEnd <= start) continue;
    put(" ", after, at, newStart);
    put("-", before, oldStart, oldEnd);
    put("+", after, Math.max(start, newStart), at = Math.min(end, newEnd));
  }
  if (body !== "") put(" ", after, at, end);
  return {
    range,
    header: `diff --git a/${oldPath} b/${path}\n--- ${
      old ? `a/${oldPath}` : "/dev/null"
    }\n+++ b/${path}\n`,
    hunk: body &&
      `@@ -${range.end === 0 ? 0 : range.start + 1},${range.end - range.start} +${start + 1},${
        end - start
      } @@\n${body}`,
  };
}

function united(ranges: LineRange[]): LineRange[] {
  const out: LineRange[] = [];
  for (
    const range of ranges.sort((a, b) => compareByteStrings(a.path, b.path) || a.start - b.start)
  ) {
    const last = out.at(-1);
    if (last?.path === range.path && last.end >= range.start) {
      last.end = Math.max(last.end, range.end);
    } else if (range.end > range.start) out.push(range);
  }
  return out;
}

/** Shows the commits that changed the ranges of `-L`. */
export function showLineLog(
  cli: Cli,
  revs: RevArguments,
  settings: LogSettings,
  diff: DiffOutput,
): number {
  const include = startingCommits(cli, revs);
  if (include.length !== 1 || revs.paths.length > 0 || settings.graph) {
    die("-L needs one commit to start from, and takes neither paths nor --graph");
  }
  const { objects } = cli.repo;
  const pending = new Map([[
    include[0]!,
    settings.lineRanges.map((text) => parseLineRange(cli, include[0]!, text)),
  ]]);
  refuseUnfollowed("log -L", settings);
  const keep = singleCommitFilter(cli, settings);
  const found: [WalkedCommit, ByteString][] = [];
  for (
    const commit of walkCommits(objects, {
      include,
      exclude: excludedCommits(cli, revs),
      order: "topo",
      firstParent: settings.walk.firstParent ?? false,
    })
  ) {
    if (settings.maxCount >= 0 && found.length >= settings.skip + settings.maxCount) break;
    const ranges = united(pending.get(commit.id) ?? []);
    const sides = (commit.parents.length > 0 ? commit.parents : [undefined]).map((parent) => ({
      parent,
      traces: ranges.map((range) => traceBack(cli, commit.id, parent, range)),
    }));
    const same = sides.find(({ traces }) => traces.every(({ hunk }) => hunk === ""));
    for (const { parent = "", traces } of same ? [same] : sides) {
      pending.set(
        parent,
        traces.map(({ range }) => range).concat(pending.get(parent) ?? []),
      );
    }
    const changed = sides.length > 1 ? [] : sides[0]!.traces.filter(({ hunk }) => hunk);
    if (!same && keep(commit.id)) {
      found.push([
        commit,
        changed.map(({ header, hunk }, i) =>
          (header === changed[i - 1]?.header ? "" : header) + hunk
        ).join(""),
      ]);
    }
  }
  found.splice(0, settings.skip);
  const tree = new CommitPrinter(cli, settings, diff, {
    verbose: true,
    always: true,
    diff: false,
    showRoot: true,
  });
  for (const [commit, patch] of settings.reverse ? found.reverse() : found) {
    tree.show(commit);
    if (!diff.noPatch) cli.out(`\n${patch}`);
  }
  return 0;
}
