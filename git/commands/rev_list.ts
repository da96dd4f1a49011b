/**
 * `git rev-list`: lists commits and objects.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import type { Pathspec } from "../pathspec.ts";
import { formatMessage } from "../history/pretty.ts";
import { ObjectWalk, parseFilter, type WalkedCommit } from "../rev_list.ts";
import { LogColors } from "../verbs/colors.ts";
import { makePathspec, parseRevs, type RevArguments } from "../verbs/revisions.ts";
import { bisectionOf, estimateSteps } from "../verbs/bisection.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { commitFilter, Decorations, type LogSettings, parseLogOptions } from "./_log_options.ts";
import { CommitPrinter, outputEncoding } from "./_commit_printer.ts";
import { dateMode, VALUE_OPTIONS } from "./_revision_arguments.ts";
import { showGraph } from "./_show_log.ts";
import { boundaryCommits, childrenOf, formatMarks, leftSide, walkHistory } from "./_walk.ts";
import { reencodeCommit } from "../text/encoding.ts";
import { refuseUnfollowed } from "./_unfollowed_log_options.ts";

const USAGE = "git rev-list [options] REVISION... [-- PATH...]";
/** The options that `log` does not share. */
const OWN_OPTION = /^(?:--abbrev(?:=\d+)?|--bisect(?:-all|-vars)?|--no-abbrev|--quiet|-q)$/;

const SIZE_UNITS = ["bytes", "KiB", "MiB", "GiB"];

/** A command line of `rev-list`. */
interface Query {
  readonly revs: RevArguments;
  readonly settings: LogSettings;
  readonly pathspec: Pathspec | undefined;
  abbreviate(id: ObjectId): string;
  /** An ID as the list shows it. */
  name(id: ObjectId): string;
}

function readQuery(cli: Cli, args: ByteString[]): Query {
  const revs = parseRevs(cli, args, { takesValue: VALUE_OPTIONS, stdin: true, keepsBisect: true });
  const settings = parseLogOptions(cli, revs.rest);
  const { rest } = settings;
  const hasStart = revs.names.length > 0 || revs.all || args.includes("--stdin");
  if (!hasStart || !rest.every((word) => OWN_OPTION.test(word))) {
    throw new Exit(129, `usage: ${USAGE}\n`);
  }

  settings.quiet ||= rest.includes("--quiet") || rest.includes("-q");
  if (settings.header) settings.pretty = "raw";
  if (settings.decorate === "auto") settings.decorate = "no";

  const digits = rest.findLast((word) => word.startsWith("--abbrev"))?.split("=")[1];
  const abbreviate = (id: ObjectId) =>
    cli.abbrev(id, digits === undefined ? undefined : Number(digits));
  const pathspec = revs.paths.length > 0 ? makePathspec(cli, revs.paths) : undefined;
  return {
    revs,
    settings,
    pathspec,
    abbreviate,
    name: settings.abbrevCommit ? abbreviate : (id) => id,
  };
}

/** The commits to list, and the sign before each. */
interface Listing {
  readonly commits: Iterable<WalkedCommit>;
  mark(id: ObjectId): string;
}

/** The commits that pass the filters, within `--skip` and `--max-count`. A graph counts for itself. */
function* pageOf(
  cli: Cli,
  commits: Iterable<WalkedCommit>,
  settings: LogSettings,
): Generator<WalkedCommit> {
  const keep = commitFilter(settings);
  const start = settings.graph ? 0 : Math.max(0, settings.skip);
  const end = settings.graph || settings.maxCount < 0 ? Infinity : start + settings.maxCount;

  let place = 0;
  for (const commit of commits) {
    if (place >= end) return;
    if ((keep?.(readCommit(cli.repo.objects, commit.id)) ?? true) && place++ >= start) yield commit;
  }
}

function listingOf(cli: Cli, { revs, settings, pathspec }: Query): Listing {
  const left = settings.leftRight && revs.symmetric !== undefined ? leftSide(cli, revs) : undefined;
  const { commits, picked } = walkHistory(cli, revs, settings, pathspec);
  const page = pageOf(cli, commits, settings);
  const inner = settings.boundary ? [...page] : [];
  const edge = boundaryCommits(cli, inner, picked, settings);

  const classes = [["-", new Set(edge.map(({ id }) => id))], ["=", picked], ["<", left]] as const;
  const otherwise = settings.leftRight ? ">" : settings.cherryMark ? "+" : "";
  return {
    commits: settings.boundary ? [...inner, ...edge] : page,
    mark: (id) => classes.find(([, members]) => members?.has(id))?.[0] ?? otherwise,
  };
}

/** The line of `--count`: a column for each class of commits that the options tell apart. */
function countLine({ commits, mark }: Listing, { leftRight, cherryMark }: LogSettings): ByteString {
  const marks = Array.from(commits, ({ id }) => mark(id));
  const columns = [...leftRight ? [/</] : [], /^[^<=]?$/, ...cherryMark ? [/=/] : []];
  return `${
    columns.map((column) => marks.filter((sign) => column.test(sign)).length).join("\t")
  }\n`;
}

function diskSizeOf({ repo }: Cli, id: ObjectId): number {
  return repo.objects.locate(id)?.diskSize ?? 0;
}

/** The line of `--disk-usage`. */
function usageLine(sizeBytes: number, { diskUsage }: LogSettings): ByteString {
  if (diskUsage !== "human") return `${sizeBytes}\n`;

  const power = SIZE_UNITS.findLastIndex((_, power) => sizeBytes > 1024 ** power);
  return power <= 0
    ? `${sizeBytes} bytes\n`
    : `${(sizeBytes / 1024 ** power).toFixed(2)} ${SIZE_UNITS[power]}\n`;
}

/** One part of a commit's text. */
type Cell = (commit: WalkedCommit) => ByteString;

function messageCell(cli: Cli, { revs, settings, abbreviate }: Query, { mark }: Listing): Cell {
  const formatMark = formatMarks(cli, revs, settings, mark);
  const plain = new LogColors(cli, false);
  const decorations = new Decorations(cli, settings);
  const encoding = outputEncoding(cli, settings.encoding);
  const ending = settings.header ? "\0" : "\n";
  const dropsEmpty = settings.pretty === "format" && settings.noCommitHeader;

  return ({ id }) => {
    const commit = reencodeCommit(
      readCommit(cli.repo.objects, id),
      encoding,
      settings.pretty === "raw",
    );
    const text = formatMessage(id, commit, {
      ...settings.expandTabs !== undefined && { expandTabs: settings.expandTabs },
      style: settings.pretty,
      format: settings.format,
      abbrev: abbreviate,
      date: dateMode(cli, settings.date),
      decorate: (id, form) =>
        form === "bare" ? decorations.text(id, plain, "", ", ", "") : decorations.text(id, plain),
      mark: formatMark(id),
    });
    return text === "" && dropsEmpty ? "" : text + ending;
  };
}

/** Chooses once the parts that every commit is printed with. */
function layoutOf(cli: Cli, query: Query, listing: Listing): Cell[] {
  const { revs, settings, pathspec, name } = query;
  const { pretty } = settings;
  const children = settings.children ? childrenOf(cli, revs, settings, pathspec) : undefined;
  const label = pretty === "" || pretty === "oneline" || settings.header ? "" : "commit ";

  const time: Cell = ({ id }) => `${commitLinks(cli.repo.objects, id).time} `;
  const family: Cell = (commit) => {
    const ids = [
      commit.id,
      ...settings.parents ? commit.parents : [],
      ...children?.get(commit.id) ?? [],
    ];
    return label + listing.mark(commit.id) + ids.map(name).join(" ") +
      (pretty === "oneline" ? " " : "\n");
  };

  const heading = settings.timestamp ? [time, family] : [family];
  if (pretty === "") return heading;
  return [
    ...settings.noCommitHeader && pretty !== "oneline" ? [] : heading,
    messageCell(cli, query, listing),
  ];
}

function drawGraph(
  cli: Cli,
  { revs, settings, pathspec }: Query,
  { commits, mark }: Listing,
): void {
  const { diff } = parseDiffOptions(cli, []);
  diff.color = "never";
  const tree = new CommitPrinter(cli, settings, diff, {
    verbose: settings.pretty !== "",
    always: true,
    diff: false,
    showRoot: false,
    mark,
    formatMark: formatMarks(cli, revs, settings, mark),
    ...settings.children ? { children: childrenOf(cli, revs, settings, pathspec) } : {},
  });
  showGraph(tree, [...commits], settings, mark, (commit) => tree.show(commit));
}

function printList(cli: Cli, query: Query, listing: Listing): void {
  const { quiet, reverse } = query.settings;
  const cells = quiet ? [] : layoutOf(cli, query, listing);
  for (const commit of reverse ? [...listing.commits].reverse() : listing.commits) {
    for (const cell of cells) cli.out(cell(commit));
  }
}

/** `git rev-list` */
export function run(cli: Cli, args: ByteString[]): number {
  const query = readQuery(cli, args);
  const { revs, settings, pathspec } = query;
  if (settings.rest.some((word) => word.startsWith("--bisect"))) {
    refuseUnfollowed("rev-list --bisect", settings);
    const { commits } = walkHistory(cli, revs, settings, pathspec);
    return showBisection(cli, [...commits].reverse(), settings, settings.rest);
  }
  refuseUnfollowed(settings.objects ? "rev-list --objects" : "rev-list", settings);
  if (settings.objects) return listObjects(cli, query);

  const listing = listingOf(cli, query);
  if (settings.diskUsage) {
    const sizes = Array.from(listing.commits, ({ id }) => diskSizeOf(cli, id));
    cli.out(usageLine(sizes.reduce((sum, size) => sum + size, 0), settings));
  } else if (settings.count) cli.out(countLine(listing, settings));
  else if (settings.graph && !settings.quiet) drawGraph(cli, query, listing);
  else printList(cli, query, listing);
  return 0;
}

/** Prints what `--bisect`, `--bisect-all` and `--bisect-vars` ask about commits, oldest first. */
function showBisection(
  cli: Cli,
  commits: readonly WalkedCommit[],
  settings: LogSettings,
  options: readonly ByteString[],
): number {
  const showsAll = options.includes("--bisect-all");
  const showsVariables = options.includes("--bisect-vars");
  const { midpoint, ranked, ancestorCounts } = bisectionOf(commits);
  const chosen = showsAll ? ranked[0]?.id : midpoint;
  if (chosen === undefined) return showsVariables ? 1 : 0;

  if (showsAll) {
    const decorations = new Decorations(cli, settings);
    const plain = new LogColors(cli, false);
    for (const { id, smallerPart } of ranked) {
      cli.out(`${id} (${decorations.text(id, plain, "", ", ", ", ")}dist=${smallerPart})\n`);
    }
    if (showsVariables) cli.out("------\n");
  } else if (!showsVariables) cli.out(`${chosen}\n`);
  if (!showsVariables) return 0;

  const leftIfBad = ancestorCounts.get(chosen)! - 1;
  const leftIfGood = commits.length - ancestorCounts.get(chosen)! - 1;
  cli.out(joinLines([
    `bisect_rev='${chosen}'`,
    `bisect_nr=${Math.max(leftIfGood, leftIfBad)}`,
    `bisect_good=${leftIfGood}`,
    `bisect_bad=${leftIfBad}`,
    `bisect_all=${commits.length}`,
    `bisect_steps=${estimateSteps(commits.length)}`,
  ]));
  return 0;
}

function listObjects(cli: Cli, { revs, settings, pathspec, name }: Query): number {
  const store = cli.repo.objects;
  const filter = settings.filter === undefined
    ? undefined
    : parseFilter(settings.filter) ?? die(`Unknown object filter '${settings.filter}'`);
  let count = 0;
  let disk = 0;
  const walk = new ObjectWalk(store, {
    // `<rev>:<path>` and `:<stage>:<path>` name a path; other names do not.
    include: revs.include.map(({ id, name }) => ({
      id,
      name: /^[^:]*:(?:[0-3]:)?(.*)$/s.exec(name)?.[1] ?? "",
    })),
    exclude: revs.exclude,
    pathspec,
    filter,
    maxCommits: settings.maxCount < 0 ? undefined : settings.maxCount,
    commits: {
      ...settings.walk,
      pathspec,
      reverse: settings.reverse,
      noWalk: settings.noWalk !== false,
    },
  });
  let line = new Uint8Array(512);
  while (walk.next()) {
    count++;
    if (settings.diskUsage) disk += diskSizeOf(cli, walk.id);
    else if (settings.count || settings.quiet) continue;
    else if (walk.type === "commit") cli.out(`${name(walk.id)}\n`);
    else if (!walk.inTree) {
      cli.out(settings.noNames ? `${walk.id}\n` : `${walk.id} ${walk.path}\n`);
    } else {
      // Straight from the trees' bytes: there may be millions.
      const { trees } = walk;
      if (line.length < trees.pathLength + 80) line = new Uint8Array(2 * trees.pathLength + 80);
      let at = trees.ids.writeHex(trees.number, line, 0);
      if (!settings.noNames) {
        line[at++] = 32;
        for (let i = 0; i < trees.pathLength; i++) line[at++] = trees.path[i]!;
      }
      line[at++] = 10;
      cli.outBytes(line, at);
    }
  }
  if (settings.diskUsage) cli.out(usageLine(disk, settings));
  else if (settings.count) cli.out(`${count}\n`);
  return 0;
}
