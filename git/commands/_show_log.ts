/**
 * The code shared by `log`, `show`, `whatchanged` and `rev-list`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { currentTime, formatDate } from "../text/date.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { parseSignature } from "../objects/objects.ts";
import type { Pathspec } from "../pathspec.ts";
import type { WalkedCommit } from "../rev_list.ts";
import { DiffOutput } from "../verbs/diff_output.ts";
import { makePathspec, parseRevs, type RevArguments } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import { readMailmap } from "../mailmap.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { commitFilter, type LogSettings, parseLogOptions, reflogFilter } from "./_log_options.ts";
import { CommitPrinter } from "./_commit_printer.ts";
import { walkReflogs } from "./_reflog_walk.ts";
import { dateMode, VALUE_OPTIONS } from "./_revision_arguments.ts";
import {
  boundaryCommits,
  childrenOf,
  formatMarks,
  leftSide,
  singleCommitFilter,
  walkHistory,
} from "./_walk.ts";
import { refuseUnfollowed } from "./_unfollowed_log_options.ts";

/** Draws commits with the history beside them. */
export function showGraph(
  tree: CommitPrinter,
  commits: readonly WalkedCommit[],
  settings: LogSettings,
  mark: (id: ObjectId) => string,
  show: (commit: WalkedCommit) => boolean,
): void {
  const drawn = new Set(commits.map((commit) => commit.id));
  let { skip } = settings;
  let count = 0;
  for (const commit of settings.reverse ? [...commits].reverse() : commits) {
    if (settings.maxCount >= 0 && count >= settings.maxCount) break;
    if (skip > 0) {
      skip--;
      continue;
    }
    const parents = settings.walk.firstParent ? commit.parents.slice(0, 1) : commit.parents;
    tree.graph!.addCommit({
      id: commit.id,
      parents: parents.filter((id) => drawn.has(id)),
      mark: mark(commit.id) || "*",
    });
    if (show(commit)) count++;
  }
}

export function logSettings(
  cli: Cli,
  args: ByteString[],
): { revs: RevArguments; settings: LogSettings; diff: DiffOutput } {
  const configuredMerges = cli.config.get("log.diffmerges");
  if (configuredMerges !== undefined && !new DiffOutput().setMerges(configuredMerges, "none")) {
    die("Cannot use the value of log.diffMerges");
  }
  const revs = parseRevs(cli, args, { takesValue: VALUE_OPTIONS, stdin: true });
  const { diff, rest } = parseDiffOptions(cli, revs.rest);
  const settings = parseLogOptions(cli, rest);
  if (settings.rest.length > 0) die(`Unknown argument ${settings.rest[0]}`);
  if (diff.abbrev !== undefined) {
    if (diff.abbrev > 0) settings.abbrevLength = diff.abbrev;
    if (diff.abbrev === 0) settings.abbrevCommit = false;
  }
  const configured = cli.config.get("format.pretty");
  if (settings.pretty === "" && configured !== undefined) {
    const again = parseLogOptions(cli, [`--pretty=${configured}`]);
    [settings.pretty, settings.format, settings.terminator] = [
      again.pretty,
      again.format,
      again.terminator,
    ];
  }
  if (settings.decorate === "auto" && cli.config.has("log.decorate")) {
    const text = cli.config.entry("log.decorate")!.value;
    settings.decorate = text === "full" || text === "short"
      ? text
      : text === "auto"
      ? "auto"
      : cli.config.bool("log.decorate", true)
      ? "short"
      : "no";
  }
  if (cli.config.bool("log.abbrevcommit", false) && !args.includes("--no-abbrev-commit")) {
    settings.abbrevCommit = true;
  }
  settings.showSignature ??= cli.config.bool("log.showsignature");
  settings.showRoot ??= cli.config.bool("log.showroot", true);
  if (settings.follow === undefined) {
    settings.follow = revs.paths.length === 1 && cli.config.bool("log.follow", false);
  }
  settings.mailmap ??= cli.config.bool("log.mailmap", true);
  diff.convertsText = diff.mayLackStart = true;
  diff.pickaxeIgnoresCase = settings.ignoreCase;
  diff.applyConfig(cli);
  return { revs, settings, diff };
}

/** Whether `log` computes differences at all. */
export function needsDiff(diff: DiffOutput): boolean {
  return diff.anyOutput || diff.pickaxe !== undefined || diff.filter !== undefined;
}

export function printHistory(
  cli: Cli,
  revs: RevArguments,
  settings: LogSettings,
  diff: DiffOutput,
  always: boolean,
  mergesOnly = false,
): number {
  const store = cli.repo.objects;
  const pathspec = revs.paths.length > 0 ? makePathspec(cli, revs.paths) : undefined;
  const keep = commitFilter(settings, settings.mailmap ? () => readMailmap(cli.repo) : undefined);
  const side = revs.symmetric !== undefined && settings.leftRight ? leftSide(cli, revs) : undefined;
  const boundary = new Set<ObjectId>();
  const follow = settings.follow === true && revs.paths.length === 1 && !settings.walkReflogs;
  const { commits: walk, picked, source } = walkHistory(
    cli,
    revs,
    settings,
    follow ? undefined : pathspec,
  );
  const markedSets = [
    { ids: boundary, sign: settings.graph ? "o" : "-" },
    { ids: picked, sign: "=" },
    { ids: side, sign: "<" },
  ];
  const plainSign = settings.cherryMark && !settings.graph && !side
    ? "+"
    : settings.leftRight
    ? ">"
    : "";
  const mark = (id: ObjectId): string =>
    markedSets.find(({ ids }) => ids?.has(id))?.sign ?? plainSign;
  const tree = new CommitPrinter(cli, settings, diff, {
    pathspec: settings.fullDiff ? undefined : pathspec,
    verbose: true,
    always: always && !follow,
    diff: needsDiff(diff) || follow,
    mergesOnly,
    showRoot: settings.showRoot ?? true,
    mark,
    formatMark: formatMarks(cli, revs, settings, mark),
    ...settings.children && { children: childrenOf(cli, revs, settings, pathspec) },
    ...(source === undefined ? {} : { source }),
    ...(follow ? { follow: pathspec?.selectors[0]?.rooted ?? "" } : {}),
  });
  // Parents are the commit's own, unless the simplified history is what is shown.
  const display = (commit: WalkedCommit): boolean =>
    tree.show(
      !settings.parents && (settings.walk.firstParent || !settings.walk.keepMerges)
        ? { id: commit.id, parents: commitLinks(store, commit.id).parents }
        : commit,
    );
  if (settings.walkReflogs) {
    refuseUnfollowed("log --walk-reflogs", settings);
    showReflogs(cli, revs, settings, tree, pathspec);
    return 0;
  }

  // A graph applies the limits itself. It and `--reverse` need all commits before the first line.
  const { skip, maxCount } = settings.graph ? { skip: 0, maxCount: -1 } : settings;
  const streams = !settings.reverse && !settings.graph;
  const start = Math.max(skip, 0) || 0;
  const end = maxCount >= 0 ? start + maxCount : Infinity;
  const page: WalkedCommit[] = [];
  let position = 0;
  for (const commit of walk) {
    if (position >= end) break;
    if (keep !== undefined && !keep(tree.readWithNotes(commit.id))) continue;

    const isOnPage = position >= start;
    if (isOnPage && (settings.boundary || !streams)) page.push(commit);
    const takesRoom = isOnPage && streams ? display(commit) : true;
    if (takesRoom) position++;
  }

  const edge = boundaryCommits(cli, page, picked, settings);
  for (const { id } of edge) boundary.add(id);
  const pending = streams ? edge : page.concat(edge);
  if (settings.graph) showGraph(tree, pending, settings, mark, display);
  else for (const commit of settings.reverse ? pending.toReversed() : pending) display(commit);

  // `--quiet` only hides the differences here.
  return (diff.exitCode && !diff.quiet && tree.lastDiffered ? 1 : 0) |
    (diff.check && diff.problems ? 2 : 0);
}

/** Whether a commit differs from each of its parents in some paths. */
function changesPaths({ repo: { objects } }: Cli, id: ObjectId, pathspec: Pathspec): boolean {
  const { tree, parents } = commitLinks(objects, id);
  const earlier = parents.map((parent) => commitLinks(objects, parent).tree);
  return (earlier.length === 0 ? [undefined] : earlier)
    .every((before) => diffTrees(objects, before, tree, { pathspec }).length > 0);
}

/** `log -g` */
function showReflogs(
  cli: Cli,
  revs: RevArguments,
  settings: LogSettings,
  tree: CommitPrinter,
  pathspec: Pathspec | undefined,
): void {
  // The dates limit the entries, and not their commits.
  const { since = -Infinity, until = Infinity, ...walk } = settings.walk;
  const keepsEntry = reflogFilter(settings);
  const keepsCommit = singleCommitFilter(cli, { ...settings, walk }, tree.readWithNotes);

  let count = 0;
  let { skip } = settings;
  for (const entry of walkReflogs(cli, revs)) {
    const { newId: id, ref, position, selectedBy, time, who, message } = entry;
    if (settings.maxCount >= 0 && count >= settings.maxCount) return;
    if (time < since || time > until || !keepsEntry(message)) continue;
    if (cli.repo.objects.describe(id)?.type !== "commit" || !keepsCommit(id)) continue;
    if (pathspec !== undefined && !changesPaths(cli, id, pathspec)) continue;
    if (skip > 0) {
      skip--;
      continue;
    }

    count++;
    const showsDate = selectedBy === undefined
      ? settings.date !== undefined
      : selectedBy === "date";
    const selector = `${ref}@{${showsDate ? formatReflogDate(cli, settings, who) : position}}`;
    tree.show({ id, parents: commitLinks(cli.repo.objects, id).parents }, {
      selector,
      short: selector,
      who: who.replace(/ \d+ [+-]\d+$/, ""),
      message,
    });
  }
}

function formatReflogDate(cli: Cli, settings: LogSettings, who: ByteString): ByteString {
  const { time, zone } = parseSignature(who);
  return formatDate(
    time,
    zone,
    dateMode(cli, settings.date) ?? { type: "default" },
    currentTime(cli.env),
  );
}
