/**
 * Which commit each line of a file comes from.
 *
 * @module
 */
import { unicodeWidth } from "@std/cli/unicode-width";
import { type ByteString, decodeText, joinLines } from "../_bytes.ts";
import { readTextIfAny } from "../_files.ts";
import { blame, type BlameEntry, type BlameResult } from "../blame.ts";
import { currentTime, formatDate, localZone, parseDateStyle } from "../text/date.ts";
import type { Lines } from "../diff/lines.ts";
import { detectRenames } from "../diff/rename.ts";
import { readMailmap } from "../mailmap.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { type Commit, isLinkMode, MODE_FILE, parseSignature } from "../objects/objects.ts";
import { PosixRegex } from "../posix_regex.ts";
import { subjectOf } from "../history/message_parts.ts";
import { quotePath } from "../text/quote.ts";
import { findInTree } from "../revision.ts";
import { die, Exit } from "../verbs/context.ts";
import { readIgnoredRevisions } from "../verbs/ignored_revisions.ts";
import type { Options } from "../verbs/option_parser.ts";
import { diffTreeIndex } from "../worktree/status.ts";
import type { Cli } from "./cli.ts";
import { diffDrivers } from "../verbs/diff_drivers.ts";

/** The width of the date column, for the styles whose dates can differ in length. */
const DATE_COLUMNS: Readonly<Record<string, number>> = {
  default: 30,
  human: 18,
  "iso-strict": 25,
  raw: 16,
  relative: 22,
  rfc: 31,
  unix: 10,
};

const MIN_ID_DIGITS = 4;
/** The least width of a date, and of an author in `annotate`. */
const MIN_CELL = 10;

/** Finds the origin of each line as the command line asks for it. */
export function blameFile(
  cli: Cli,
  start: ObjectId,
  path: ByteString,
  worktree: Uint8Array | undefined,
  stop: readonly ObjectId[],
  flags: Options,
): BlameResult {
  const store = cli.repo.objects;
  const found = findInTree(cli.repo, commitLinks(store, start).tree, path);
  if (found === undefined || (found.mode & 0o170000) === 0o40000) {
    if (worktree === undefined) {
      die(`no such path '${path}' in ${start === cli.repo.head() ? "HEAD" : start}`);
    }
    if (!cli.repo.readIndex().hasPath(path)) die(`no such path '${path}' in HEAD`);
  }
  const score = (name: string) => Number(flags.every(name).findLast((value) => value !== true));
  const effort = flags.every("C").length;
  const driverOf = diffDrivers(cli, { external: false });
  const textconv = (path: ByteString, data: Uint8Array) =>
    driverOf(path)?.textconv?.(
      { path, mode: MODE_FILE, id: store.algorithm.zero, idKnown: false },
      data,
    );
  const ignoredCommits = readIgnoredRevisions(cli, flags.every("ignore-revs-file"));
  for (const name of flags.list("ignore-rev")) {
    ignoredCommits.add(cli.tryCommit(name) ?? die(`Cannot find the commit '${name}' to ignore`));
  }

  return blame(store, start, path, {
    ignoredCommits,
    moveScore: effort > 0 || flags.flag("M") ? score("M") || 20 : undefined,
    copies: effort > 0 ? { effort, score: score("C") || 40 } : undefined,
    content: worktree,
    merging: start === cli.repo.head() ? mergeHeads(cli) : [],
    stagedFrom: (parent) => stagedRename(cli, parent, path),
    textconv: flags.negated("textconv") || isLinkMode(found?.mode ?? 0) ? undefined : textconv,
    stop,
    ranges: (lines) => selectLines(lines, flags.list("L").map(parseRange)),
    firstParent: flags.flag("first-parent"),
    ignoreWhitespace: flags.flag("w"),
    rootIsNoBoundary: flags.toggle("root") ?? cli.config.bool("blame.showroot", false),
  });
}

function mergeHeads({ repo }: Cli): ObjectId[] {
  return readTextIfAny(`${repo.paths.gitDir}/MERGE_HEAD`)?.match(/^[0-9a-f]+$/gm) ?? [];
}

/** The path in a commit of a file that the index has under a new name. */
function stagedRename({ repo }: Cli, commit: ObjectId, path: ByteString): ByteString | undefined {
  const { tree } = commitLinks(repo.objects, commit);
  const changes = diffTreeIndex(repo, tree, repo.readIndex(), { cached: true })
    .filter((pair) => pair.status === "D" || pair.new.path === path);
  return detectRenames(repo.objects, changes)
    .find((pair) => pair.status === "R" && pair.new.path === path)?.old.path;
}

/** The value of `-L`, by the names of the groups in {@linkcode RANGE}. */
type RangeSyntax = Readonly<Record<string, ByteString | undefined>>;

const PATTERN = String.raw`(?:[^\\/]|\\.)*`;
const START = String.raw`(?<first>\d+)|/(?<opening>${PATTERN})/`;
const END = String.raw`(?<last>\d+)|(?<count>[+-]\d+)|/(?<closing>${PATTERN})/`;
const RANGE = new RegExp(
  String.raw`^(?<fromTop>\^(?=[/:]))?(?::(?<heading>.*)|(?:${START})?(?:,(?:${END})?)?)$`,
  "s",
);
const HEADING = /^[A-Za-z_$]/;

function parseRange(text: ByteString): RangeSyntax {
  const range = RANGE.exec(text)?.groups;
  if (range === undefined) throw new Exit(129, "usage: git blame [options] [REVISION] [--] FILE\n");
  if ([range.first, range.last, range.count].map(Number).includes(0)) {
    die(`Lines and counts of -L begin at 1, so '${text}' is not allowed`);
  }
  return range;
}

/** The numbers of the lines at the two ends of a range, in any order. Searches skip some lines. */
function endsOf(range: RangeSyntax, texts: readonly ByteString[], skipped: number): number[] {
  const { first = 1, last = Infinity, count, opening, closing, heading } = range;
  const search = (source: ByteString, after: number) => {
    const pattern = new PosixRegex(source, { multiline: true });
    const fits = (text: ByteString) =>
      (heading === undefined || HEADING.test(text)) && pattern.test(text);
    return texts.findIndex((text, at) => at >= after && fits(text)) + 1 ||
      die(`Cannot find '${source}' of -L from line ${after + 1} on`);
  };

  const sought = heading ?? opening;
  const start = sought === undefined ? Number(first) : search(sought, range.fromTop ? 0 : skipped);
  if (count !== undefined) {
    return [start, Math.max(1, start + Number(count) - Math.sign(Number(count)))];
  }
  if (closing !== undefined) return [start, search(closing, start)];

  const next = heading === undefined
    ? -1
    : texts.findIndex((text, at) => at >= start && HEADING.test(text));
  return [start, next < 0 ? Number(last) : next];
}

/** Ticks off the lines that any range covers, and returns each as a range of its own. */
function selectLines(lines: Lines, ranges: readonly RangeSyntax[]): [number, number][] {
  if (ranges.length === 0) return [[0, lines.count]];
  const texts = Array.from({ length: lines.count }, (_, at) => lines.text(at).replace(/\n$/, ""));
  const isChosen = texts.map(() => false);

  let skipped = 0;
  for (const range of ranges) {
    const ends = endsOf(range, texts, skipped);
    if (range.first !== undefined && ends.every((end) => end > lines.count)) {
      die(`The range of -L begins after the file's last line, which is ${lines.count}`);
    }
    skipped = Math.min(Math.max(...ends), lines.count);
    isChosen.fill(true, Math.min(...ends) - 1, skipped);
  }
  return [...texts.keys()].filter((at) => isChosen[at]).map((at) => [at, at + 1]);
}

/** Returns a function that reads each commit once, with the mailmap applied. */
function commitReader(cli: Cli, path: ByteString): (id: ObjectId) => Commit {
  const { repo } = cli;
  const mailmap = readMailmap(repo);
  const now = currentTime();
  const nobody = `Not Committed Yet <not.committed.yet> ${now} ${localZone(now)}`;
  const commits = new Map<ObjectId, Commit>([[repo.algorithm.zero, {
    tree: repo.algorithm.zero,
    parents: [],
    author: nobody,
    committer: nobody,
    extra: [],
    message: `Version of ${path} from ${path}\n`,
  }]]);
  return (id) => {
    if (!commits.has(id)) {
      const commit = readCommit(repo.objects, id);
      const author = mailmap.mapLine(commit.author);
      commits.set(id, { ...commit, author, committer: mailmap.mapLine(commit.committer) });
    }
    return commits.get(id)!;
  };
}

/** The first column for each entry. It has room for the mark of a boundary. */
function idColumn(cli: Cli, entries: BlameEntry[], flags: Options, marks: boolean): string[] {
  const { hexSize, zero } = cli.repo.algorithm;
  const ids = [...new Set(entries.map(({ commit }) => commit))].filter((id) => id !== zero);
  const unique = ids.reduce((most, id) => Math.max(most, cli.abbrev(id).length), cli.abbrevLength);
  const digits = flags.flag("l") || flags.negated("abbrev")
    ? 0
    : Number(flags.text("abbrev") ?? unique);
  const width = digits === 0 ? hexSize : Math.min(hexSize, Math.max(MIN_ID_DIGITS, digits) + 1);

  const blanks = flags.flag("b") || cli.config.bool("blame.blankboundary", false);
  const marksUnblamable = cli.config.bool("blame.markunblamablelines", false);
  const marksIgnored = cli.config.bool("blame.markignoredlines", false);
  return entries.map(({ commit, boundary, isIgnored, isUnblamable }) => {
    if (boundary && blanks) return " ".repeat(width);
    const signs = (boundary && marks ? "^" : "") + (isUnblamable && marksUnblamable ? "*" : "") +
      (isIgnored && marksIgnored ? "?" : "");
    return (signs + commit).slice(0, width);
  });
}

/** The author and the date for each entry. */
function authorColumns(
  cli: Cli,
  commits: Commit[],
  flags: Options,
): { people: ByteString[]; dates: ByteString[] } {
  const showsEmail = flags.toggle("show-email") ?? cli.config.bool("blame.showemail", false);
  const style = flags.text("date") ?? cli.config.get("blame.date") ?? "iso";
  const mode = parseDateStyle(flags.flag("t") ? "raw" : style);
  const authors = commits.map(({ author }) => parseSignature(author));
  return {
    people: authors.map(({ name, email }) => showsEmail ? `<${email}>` : name),
    dates: authors.map(({ time, zone }) => {
      const date = formatDate(time, zone, mode);
      return flags.flag("t") ? date : date.padEnd(DATE_COLUMNS[mode.type] ?? 0);
    }),
  };
}

/** Pads the cells of a column to the widest one. */
function aligned(cells: ByteString[]): ByteString[] {
  const widths = cells.map((cell) => unicodeWidth(decodeText(cell)));
  const widest = widths.reduce((a, b) => Math.max(a, b), 0);
  return cells.map((cell, at) => cell + " ".repeat(widest - widths[at]!));
}

/** Returns what stands before a line, given its entry's place and its own within the entry. */
type Margin = (at: number, offset: number) => ByteString;

/** The margin of git-blame's default format. */
function blameMargin(cli: Cli, result: BlameResult, commits: Commit[], flags: Options): Margin {
  const { entries } = result;
  const numbers = (side: "line" | "origin"): Margin => {
    const last = entries.reduce((most, entry) => Math.max(most, entry[side] + entry.count), 0);
    return (at, offset) => `${entries[at]![side] + offset + 1}`.padStart(`${last}`.length);
  };
  const ids = idColumn(cli, entries, flags, true);
  const paths = aligned(entries.map(({ path }) => path));
  const { people, dates } = authorColumns(cli, commits, flags);
  const authors = aligned(people);

  const hasMoved = entries.some(({ path }) => path !== result.path);
  const columns: [isShown: boolean, cell: Margin][] = [
    [true, (at) => ids[at]!],
    [hasMoved || flags.flag("show-name"), (at) => paths[at]!],
    [flags.flag("show-number"), numbers("origin")],
    [!flags.flag("s"), (at) => `(${authors[at]} ${dates[at]!.padStart(MIN_CELL)}`],
    [true, numbers("line")],
  ];
  const shown = columns.filter(([isShown]) => isShown);
  return (at, offset) => `${shown.map(([, cell]) => cell(at, offset)).join(" ")}) `;
}

/** The margin of git-annotate, whose cells are separated by tabs. */
function annotateMargin(
  cli: Cli,
  { entries }: BlameResult,
  commits: Commit[],
  flags: Options,
): Margin {
  const ids = idColumn(cli, entries, flags, false);
  const { people, dates } = authorColumns(cli, commits, flags);
  const names = people.map((name) =>
    " ".repeat(Math.max(0, MIN_CELL - unicodeWidth(decodeText(name)))) + name
  );
  return (at, offset) =>
    `${ids[at]}\t(${names[at]}\t${dates[at]!.padStart(MIN_CELL)}\t` +
    `${entries[at]!.line + offset + 1})`;
}

/** Writes a result as `blame`, `annotate`, or for programs. */
export function formatBlame(
  cli: Cli,
  result: BlameResult,
  flags: Options,
  annotate: boolean,
): ByteString {
  const commitOf = commitReader(cli, result.path);
  const text = (line: number): ByteString => result.lines.text(line).replace(/\n?$/, "\n");
  if (["porcelain", "line-porcelain", "incremental"].some((name) => flags.flag(name))) {
    const quotesHigh = cli.config.bool("core.quotepath", true);
    return formatRecords(result.entries, commitOf, flags, text, quotesHigh);
  }

  const commits = result.entries.map(({ commit }) => commitOf(commit));
  const layout = annotate || flags.flag("c") ? annotateMargin : blameMargin;
  const margin = layout(cli, result, commits, flags);
  return result.entries.flatMap(({ line, count }, at) =>
    Array.from({ length: count }, (_, offset) => margin(at, offset) + text(line + offset))
  ).join("");
}

function commitFields(commit: Commit, isBoundary: boolean): ByteString[] {
  const people = (["author", "committer"] as const).flatMap((role) => {
    const { name, email, time, zone } = parseSignature(commit[role]);
    return [` ${name}`, `-mail <${email}>`, `-time ${time}`, `-tz ${zone}`].map((field) =>
      role + field
    );
  });
  return [...people, `summary ${subjectOf(commit.message)}`, ...isBoundary ? ["boundary"] : []];
}

function fileFields({ previous, path }: BlameEntry, quotesHigh: boolean): ByteString[] {
  return [
    ...previous ? [`previous ${previous.commit} ${quotePath(previous.path, quotesHigh)}`] : [],
    `filename ${quotePath(path, quotesHigh)}`,
  ];
}

/** The formats for programs. They differ in which lines have a record, and which have its fields. */
function formatRecords(
  entries: readonly BlameEntry[],
  commitOf: (id: ObjectId) => Commit,
  flags: Options,
  text: (line: number) => ByteString,
  quotesHigh: boolean,
): ByteString {
  const isBrief = flags.flag("incremental");
  const repeats = flags.flag("line-porcelain") && !isBrief;
  const firsts = new Map(entries.toReversed().map((entry) => [entry.commit, entry]));
  const withSeveralPaths = new Set(
    entries.filter(({ commit, path }) => firsts.get(commit)!.path !== path).map(({ commit }) =>
      commit
    ),
  );

  return entries.flatMap((entry) => {
    const { commit, origin, line, count, boundary } = entry;
    const introduces = repeats || firsts.get(commit) === entry;
    const fields = joinLines([
      ...introduces ? commitFields(commitOf(commit), boundary) : [],
      ...introduces || isBrief || withSeveralPaths.has(commit) ? fileFields(entry, quotesHigh) : [],
    ]);

    return Array.from({ length: isBrief ? 1 : count }, (_, offset) =>
      [
        `${commit} ${origin + offset + 1} ${line + offset + 1}`,
        offset === 0 ? ` ${count}\n` : "\n",
        offset === 0 || repeats ? fields : "",
        isBrief ? "" : `\t${text(line + offset)}`,
      ].join(""));
  }).join("");
}
