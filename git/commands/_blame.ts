/**
 * Which commit each line of a file comes from.
 *
 * @module
 */
import { type ByteString, decodeText } from "../_bytes.ts";
import { blame, type BlameEntry, type BlameResult } from "../blame.ts";
import { currentTime, formatDate, localZone, parseDateMode } from "../date.ts";
import type { Lines } from "../diff/lines.ts";
import { readMailmap } from "../mailmap.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { type Commit, parseSignature } from "../objects/objects.ts";
import { PosixRegex } from "../posix_regex.ts";
import { displayWidth, subjectOf } from "../pretty.ts";
import { findInTree } from "../revision.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";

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
  ranges: ByteString[],
  options: ByteString[],
): BlameResult {
  const store = cli.repo.objects;
  const found = findInTree(cli.repo, commitLinks(store, start).tree, path);
  if (found === undefined || (found.mode & 0o170000) === 0o40000) {
    if (worktree === undefined) {
      die(`no such path '${path}' in ${start === cli.repo.head() ? "HEAD" : start}`);
    }
    if (!cli.repo.readIndex().hasPath(path)) die(`no such path '${path}' in HEAD`);
  }
  const given = (flag: string) => options.filter((one) => one.startsWith(flag));
  const score = (flag: string) => Number(given(flag).findLast((one) => one.length > 2)?.slice(2));
  const effort = given("-C").length;
  return blame(store, start, path, {
    moveScore: effort + given("-M").length > 0 ? score("-M") || 20 : undefined,
    copies: effort > 0 ? { effort, score: score("-C") || 40 } : undefined,
    content: worktree,
    stop,
    ranges: (lines) => parseRanges(lines, ranges),
    firstParent: options.includes("--first-parent"),
    ignoreWhitespace: options.includes("-w"),
    rootIsNoBoundary: options.includes("--root") || cli.config.bool("blame.showroot", false),
  });
}

function parseRanges(lines: Lines, ranges: ByteString[]): [number, number][] {
  if (ranges.length === 0) return lines.count === 0 ? [] : [[0, lines.count]];
  const out: [number, number][] = [];
  let anchor = 0;
  const find = (text: string, from: number): number => {
    const pattern = new PosixRegex(text, { multiline: true });
    for (let i = from; i < lines.count; i++) {
      if (pattern.test(lines.text(i).replace(/\n$/, ""))) return i;
    }
    throw new Exit(128, `fatal: Cannot find '${text}' of -L from line ${from + 1} on\n`);
  };
  for (const range of ranges) {
    const match = /^(\/(?:[^\\/]|\\.)*\/|\^\/(?:[^\\/]|\\.)*\/|\d*)(?:,(.*))?$/s.exec(range);
    if (match === null) {
      if (range.startsWith(":") || range.startsWith("^:")) {
        const pattern = new PosixRegex(range.replace(/^\^?:/, ""), { multiline: true });
        let from = range.startsWith("^") ? 0 : anchor;
        while (
          from < lines.count &&
          !(/^[A-Za-z_$]/.test(lines.text(from)) && pattern.test(lines.text(from)))
        ) from++;
        if (from >= lines.count) {
          throw new Exit(
            128,
            `fatal: Cannot find '${range.replace(/^\^?:/, "")}' of -L from line ` +
              `${anchor + 1} on\n`,
          );
        }
        let to = from + 1;
        while (to < lines.count && !/^[A-Za-z_$]/.test(lines.text(to))) to++;
        out.push([from, to]);
        anchor = to;
        continue;
      }
      throw new Exit(129, "usage: git blame [options] [REVISION] [--] FILE\n");
    }
    const startText = match[1]!;
    let from = 0;
    if (startText.startsWith("/")) from = find(startText.slice(1, -1), anchor);
    else if (startText.startsWith("^/")) from = find(startText.slice(2, -1), 0);
    else if (startText !== "") {
      from = Number(startText) - 1;
      if (from < 0) {
        throw new Exit(128, `fatal: Lines of -L count from 1, so ${startText} is not allowed\n`);
      }
    }
    let to = lines.count;
    const endText = match[2];
    if (endText !== undefined && /^[+-]/.test(endText) && !/^[+-]\d+$/.test(endText)) {
      throw new Exit(129, "usage: git blame [options] [REVISION] [--] FILE\n");
    }
    if (endText !== undefined && /^0+$/.test(endText)) {
      throw new Exit(128, `fatal: Lines of -L count from 1, so ${endText} is not allowed\n`);
    }
    if (endText !== undefined && endText !== "") {
      if (endText.startsWith("+")) {
        if (Number(endText.slice(1)) === 0) {
          throw new Exit(128, "fatal: The range of -L contains no line\n");
        }
        to = from + Number(endText.slice(1));
      } else if (endText.startsWith("-")) {
        if (Number(endText.slice(1)) === 0) {
          throw new Exit(128, "fatal: The range of -L contains no line\n");
        }
        [from, to] = [Math.max(0, from + 1 - Number(endText.slice(1))), from + 1];
      } else if (endText.startsWith("/")) to = find(endText.slice(1, -1), from + 1) + 1;
      else if (/^\d+$/.test(endText)) to = Number(endText);
      else throw new Exit(129, "usage: git blame [options] [REVISION] [--] FILE\n");
    }
    if (from >= to && to > 0 && endText !== undefined) [from, to] = [to - 1, from + 1];
    if (from >= lines.count && !(startText === "" && lines.count === 0)) {
      throw new Exit(
        128,
        `fatal: The range of -L begins after the file's ${lines.count} ` +
          `line${lines.count === 1 ? "" : "s"}\n`,
      );
    }
    out.push([from, Math.min(to, lines.count)]);
    anchor = Math.min(to, lines.count);
  }
  out.sort((a, b) => a[0] - b[0]);
  const merged: [number, number][] = [];
  for (const range of out) {
    const last = merged.at(-1);
    if (last !== undefined && range[0] <= last[1]) last[1] = Math.max(last[1], range[1]);
    else merged.push([...range]);
  }
  return merged;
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

/** The options of `blame`, as they were typed. */
interface BlameFlags {
  has(...names: string[]): boolean;
  value(name: string): ByteString | undefined;
}

/** The first column for each entry. It has room for the mark of a boundary. */
function idColumn(cli: Cli, entries: BlameEntry[], flags: BlameFlags, marks: boolean): string[] {
  const { hexSize, zero } = cli.repo.algorithm;
  const ids = [...new Set(entries.map(({ commit }) => commit))].filter((id) => id !== zero);
  const unique = ids.reduce((most, id) => Math.max(most, cli.abbrev(id).length), cli.abbrevLength);
  const digits = flags.has("-l", "--no-abbrev") ? 0 : Number(flags.value("--abbrev") ?? unique);
  const width = digits === 0 ? hexSize : Math.min(hexSize, Math.max(MIN_ID_DIGITS, digits) + 1);

  const blanks = flags.has("-b") || cli.config.bool("blame.blankboundary", false);
  return entries.map(({ commit, boundary }) => {
    if (boundary && blanks) return " ".repeat(width);
    return (boundary && marks ? `^${commit}` : commit).slice(0, width);
  });
}

/** The author and the date for each entry. */
function authorColumns(
  cli: Cli,
  commits: Commit[],
  flags: BlameFlags,
): { people: ByteString[]; dates: ByteString[] } {
  const showsEmail = flags.has("-e", "--show-email") ||
    (cli.config.bool("blame.showemail", false) && !flags.has("--no-show-email"));
  const style = flags.value("--date") ?? cli.config.get("blame.date") ?? "iso";
  const mode = parseDateMode(flags.has("-t") ? "raw" : style);
  const authors = commits.map(({ author }) => parseSignature(author));
  return {
    people: authors.map(({ name, email }) => showsEmail ? `<${email}>` : name),
    dates: authors.map(({ time, zone }) => {
      const date = formatDate(time, zone, mode);
      return flags.has("-t") ? date : date.padEnd(dateWidth(mode.type, date));
    }),
  };
}

/** Pads the cells of a column to the widest one. */
function aligned(cells: ByteString[]): ByteString[] {
  const widths = cells.map((cell) => displayWidth(decodeText(cell)));
  const widest = widths.reduce((a, b) => Math.max(a, b), 0);
  return cells.map((cell, at) => cell + " ".repeat(widest - widths[at]!));
}

/** Returns what stands before a line, given its entry's place and its own within the entry. */
type Margin = (at: number, offset: number) => ByteString;

/** The margin of git-blame's default format. */
function blameMargin(cli: Cli, result: BlameResult, commits: Commit[], flags: BlameFlags): Margin {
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
    [hasMoved || flags.has("-f", "--show-name"), (at) => paths[at]!],
    [flags.has("-n", "--show-number"), numbers("origin")],
    [!flags.has("-s"), (at) => `(${authors[at]} ${dates[at]!.padStart(MIN_CELL)}`],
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
  flags: BlameFlags,
): Margin {
  const ids = idColumn(cli, entries, flags, false);
  const { people, dates } = authorColumns(cli, commits, flags);
  const names = people.map((name) =>
    " ".repeat(Math.max(0, MIN_CELL - displayWidth(decodeText(name)))) + name
  );
  return (at, offset) =>
    `${ids[at]}\t(${names[at]}\t${dates[at]!.padStart(MIN_CELL)}\t` +
    `${entries[at]!.line + offset + 1})`;
}

/** Writes a result as `blame`, `annotate`, or for programs. */
export function formatBlame(
  cli: Cli,
  result: BlameResult,
  options: ByteString[],
  annotate: boolean,
): ByteString {
  const flags: BlameFlags = {
    has: (...names) => names.some((name) => options.includes(name)),
    value: (name) =>
      options.findLast((word) => word.startsWith(`${name}=`))?.slice(name.length + 1),
  };
  const commitOf = commitReader(cli, result.path);
  const text = (line: number): ByteString => result.lines.text(line).replace(/\n?$/, "\n");
  if (flags.has("-p", "--porcelain", "--line-porcelain", "--incremental")) {
    return formatPorcelain(result, commitOf, flags.has, text);
  }

  const commits = result.entries.map(({ commit }) => commitOf(commit));
  const layout = annotate || flags.has("-c") ? annotateMargin : blameMargin;
  const margin = layout(cli, result, commits, flags);
  return result.entries.flatMap(({ line, count }, at) =>
    Array.from({ length: count }, (_, offset) => margin(at, offset) + text(line + offset))
  ).join("");
}

function formatPorcelain(
  result: BlameResult,
  commitOf: (id: ObjectId) => Commit,
  has: (...names: string[]) => boolean,
  text: (i: number) => ByteString,
) {
  let out = "";
  const seen = new Set<ObjectId>();
  const paths = new Map<ObjectId, Set<ByteString>>();
  for (const entry of result.entries) {
    const set = paths.get(entry.commit);
    if (set === undefined) paths.set(entry.commit, new Set([entry.path]));
    else set.add(entry.path);
  }
  const details = (entry: BlameEntry): ByteString => {
    const commit = commitOf(entry.commit);
    const a = parseSignature(commit.author), c = parseSignature(commit.committer);
    let lines =
      `author ${a.name}\nauthor-mail <${a.email}>\nauthor-time ${a.time}\nauthor-tz ${a.zone}\n`;
    lines +=
      `committer ${c.name}\ncommitter-mail <${c.email}>\ncommitter-time ${c.time}\ncommitter-tz ${c.zone}\nsummary ${
        subjectOf(commit.message)
      }\n`;
    if (entry.boundary) lines += "boundary\n";
    return lines;
  };
  const file = (entry: BlameEntry): ByteString =>
    (entry.previous === undefined
      ? ""
      : `previous ${entry.previous.commit} ${entry.previous.path}\n`) +
    `filename ${entry.path}\n`;
  for (const entry of result.entries) {
    if (has("--incremental")) {
      out += `${entry.commit} ${entry.origin + 1} ${entry.line + 1} ${entry.count}\n`;
      if (!seen.has(entry.commit)) out += details(entry);
      seen.add(entry.commit);
      out += file(entry);
      continue;
    }
    for (let k = 0; k < entry.count; k++) {
      out += `${entry.commit} ${entry.origin + k + 1} ${entry.line + k + 1}${
        k === 0 ? ` ${entry.count}` : ""
      }\n`;
      const fresh = !seen.has(entry.commit);
      if (fresh || has("--line-porcelain")) out += details(entry) + file(entry);
      else if (k === 0 && paths.get(entry.commit)!.size > 1) out += file(entry);
      seen.add(entry.commit);
      out += `\t${text(entry.line + k)}`;
    }
  }
  return out;
}

function dateWidth(type: string, text: string): number {
  const widths: Record<string, number> = {
    rfc: 31,
    "iso-strict": 25,
    iso: 25,
    raw: 16,
    unix: 10,
    short: 10,
    relative: 22,
    human: 18,
    default: 30,
  };
  return Math.max(text.length, widths[type] ?? text.length);
}
