/**
 * `git rev-list`: lists commits and objects.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { type ByteString, joinLines } from "../_bytes.ts";
import { commitLinks } from "../merge_base.ts";
import type { FileObjectStore } from "../objects/file_object_store.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import type { Pathspec } from "../pathspec.ts";
import { formatMessage } from "../pretty.ts";
import { ObjectWalk, parseFilter, walkCommits, type WalkedCommit } from "../rev_list.ts";
import { LogColors } from "../verbs/colors.ts";
import { makePathspec, parseRevs, type RevArguments } from "../verbs/revisions.ts";
import { bisectionOf, estimateSteps } from "../verbs/bisection.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { commitFilter, Decorations, type LogSettings, parseLogOptions } from "./_log_options.ts";
import { CommitPrinter } from "./_commit_printer.ts";
import { dateMode, VALUE_OPTIONS } from "./_revision_arguments.ts";
import { showGraph } from "./_show_log.ts";
import {
  boundaryCommits,
  excludedCommits,
  leftSide,
  startingCommits,
  walkHistory,
} from "./_walk.ts";

/** `git rev-list` */
export function run(cli: Cli, args: ByteString[]): number {
  const revs = parseRevs(cli, args, { takesValue: VALUE_OPTIONS, stdin: true, keepsBisect: true });
  const settings = parseLogOptions(cli, revs.rest);
  let abbrev: number | undefined;
  const bisectOptions = settings.rest.filter((option) => /^--bisect(-all|-vars)?$/.test(option));
  const unknown = settings.rest.filter((option) => {
    if (bisectOptions.includes(option)) return false;
    const match = /^--abbrev(?:=(\d+))?$/.exec(option);
    if (match !== null) abbrev = match[1] === undefined ? cli.abbrevLength : Number(match[1]);
    if (option === "--quiet" || option === "-q") settings.quiet = true;
    return match === null && option !== "--no-abbrev" && option !== "--quiet" && option !== "-q";
  });
  const usage = "git rev-list [options] REVISION... [-- PATH...]";
  if (unknown.length > 0) throw new Exit(129, `usage: ${usage}\n`);
  if (
    revs.include.length === 0 && revs.exclude.length === 0 && !revs.all &&
    !args.includes("--stdin") && !args.some((one) => /^--(branches|tags|remotes|glob)/.test(one))
  ) {
    throw new Exit(129, `usage: ${usage}\n`);
  }
  const { repo } = cli;
  const store = repo.objects;
  const pathspec = revs.paths.length > 0 ? makePathspec(cli, revs.paths) : undefined;
  const name = (id: ObjectId): string => settings.abbrevCommit ? cli.abbrev(id, abbrev) : id;
  const keep = commitFilter(settings);
  if (bisectOptions.length > 0) {
    const commits = walkHistory(cli, revs, settings, pathspec).commits;
    return showBisection(cli, [...commits].reverse(), settings, bisectOptions);
  }
  if (settings.objects) {
    return listObjects(settings, store, revs, pathspec, cli, name);
  }
  let count = 0, left = 0, right = 0, same = 0;
  let skip = settings.skip;
  const side = settings.leftRight && revs.symmetric !== undefined ? leftSide(cli, revs) : undefined;
  const { commits: walk, picked } = walkHistory(cli, revs, settings, pathspec);
  const boundary = new Set<ObjectId>();
  const mark = (id: ObjectId): string =>
    boundary.has(id)
      ? "-"
      : picked.has(id)
      ? "="
      : side === undefined
      ? settings.cherryMark ? "+" : ""
      : side.has(id)
      ? "<"
      : ">";
  const verbose = settings.pretty !== "" || settings.header;
  const bare = settings.pretty === "oneline" || settings.noCommitHeader;
  if (settings.header) settings.pretty = "raw";
  const empty = parseDiffOptions(cli, []).diff;
  empty.color = "never";
  if (settings.decorate === "auto") settings.decorate = "no";
  const children = settings.children ? childrenOf(cli, revs, settings, pathspec) : undefined;
  const tree = new CommitPrinter(cli, settings, empty, {
    verbose,
    always: true,
    diff: false,
    showRoot: false,
    mark,
    ...(children === undefined ? {} : { children }),
  });
  const show = (commit: WalkedCommit): void => {
    const time = settings.timestamp ? `${commitLinks(store, commit.id).time} ` : "";
    const related = (settings.parents ? commit.parents.map((id) => ` ${name(id)}`).join("") : "") +
      (children?.get(commit.id) ?? []).map((id) => ` ${name(id)}`).join("");
    const graph = tree.graph;
    if (graph !== undefined) {
      tree.show(commit);
      return;
    }
    if (!bare || settings.pretty === "oneline") {
      const word = verbose && settings.pretty !== "oneline" && !settings.header ? "commit " : "";
      cli.out(`${time}${word}${mark(commit.id)}${name(commit.id)}${related}`);
      cli.out(settings.pretty === "oneline" ? " " : "\n");
    }
    if (!verbose) return;
    const full = readCommit(store, commit.id);
    const text = formatMessage(commit.id, full, {
      style: settings.pretty,
      format: settings.format,
      abbrev: (id) => cli.abbrev(id, abbrev),
      date: dateMode(cli, settings.date),
      decorate: (id, form) =>
        form === "bare" ? decorations.text(id, plain, "", ", ", "") : decorations.text(id, plain),
      mark: mark(commit.id) || ">",
    });
    if (settings.header) cli.out(`${text}\0`);
    else if (settings.pretty === "format" && text === "" && settings.noCommitHeader) return;
    else cli.out(`${text}\n`);
  };
  const plain = new LogColors(cli, false);
  const decorations = new Decorations(cli, settings);
  const all: WalkedCommit[] = [];
  const counted: WalkedCommit[] = [];
  const collect = settings.reverse || settings.graph;
  for (const commit of walk) {
    if (keep !== undefined && !keep(readCommit(store, commit.id))) continue;
    if (!settings.graph) {
      if (skip > 0) {
        skip--;
        continue;
      }
      if (settings.maxCount >= 0 && count >= settings.maxCount) break;
      count++;
      if (settings.boundary) counted.push(commit);
    }
    if (picked.has(commit.id)) same++;
    else if (side?.has(commit.id)) left++;
    else right++;
    if (settings.count || settings.quiet) continue;
    if (collect) all.push(commit);
    else show(commit);
  }
  const edge = boundaryCommits(cli, settings.graph ? all : counted, picked, settings);
  for (const { id } of edge) boundary.add(id);
  if (!settings.count && !settings.quiet) all.push(...edge);
  if (settings.graph) showGraph(tree, all, settings, mark, (commit) => tree.show(commit));
  else for (const commit of settings.reverse ? all.reverse() : all) show(commit);

  if (settings.count) {
    right += edge.length;
    const counts = side === undefined ? [right] : [left, right];
    cli.out(`${(settings.cherryMark ? [...counts, same] : counts).join("\t")}\n`);
  }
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
  const { best, ranked, weights } = bisectionOf(commits);
  const chosen = showsAll ? ranked[0]?.id : best;
  if (chosen === undefined) return showsVariables ? 1 : 0;

  if (showsAll) {
    const decorations = new Decorations(cli, settings);
    const plain = new LogColors(cli, false);
    for (const { id, distance } of ranked) {
      cli.out(`${id} (${decorations.text(id, plain, "", ", ", ", ")}dist=${distance})\n`);
    }
    if (showsVariables) cli.out("------\n");
  } else if (!showsVariables) cli.out(`${chosen}\n`);
  if (!showsVariables) return 0;

  const leftIfBad = weights.get(chosen)! - 1;
  const leftIfGood = commits.length - weights.get(chosen)! - 1;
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

function listObjects(
  settings: LogSettings,
  store: FileObjectStore,
  revs: RevArguments,
  pathspec: Pathspec | undefined,
  cli: Cli,
  name: (id: ObjectId) => string,
) {
  const filter = settings.filter === undefined
    ? undefined
    : parseFilter(settings.filter) ?? die(`Unknown object filter '${settings.filter}'`);
  let count = 0;
  let disk = 0;
  let commitsLeft = settings.maxCount;
  const walk = new ObjectWalk(store, {
    // `<rev>:<path>` and `:<stage>:<path>` name a path; other names do not.
    include: revs.include.map(({ id, name }) => ({
      id,
      name: /^[^:]*:(?:[0-3]:)?(.*)$/s.exec(name)?.[1] ?? "",
    })),
    exclude: revs.exclude,
    pathspec,
    filter,
    commits: { ...settings.walk, pathspec, reverse: settings.reverse },
  });
  let line = new Uint8Array(512);
  while (walk.next()) {
    if (walk.type === "commit") {
      if (commitsLeft === 0) continue;
      commitsLeft--;
    }
    count++;
    if (settings.diskUsage) disk += store.locate(walk.id)?.diskSize ?? 0;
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
  if (settings.diskUsage) cli.out(`${disk}\n`);
  else if (settings.count) cli.out(`${count}\n`);
  return 0;
}

/** The children of every commit in the walk. */
function childrenOf(
  cli: Cli,
  revs: RevArguments,
  settings: LogSettings,
  pathspec: ReturnType<typeof makePathspec> | undefined,
): Map<ObjectId, ObjectId[]> {
  const out = new Map<ObjectId, ObjectId[]>();
  const walk = walkCommits(cli.repo.objects, {
    include: startingCommits(cli, revs),
    exclude: excludedCommits(cli, revs),
    pathspec,
    ...settings.walk,
  });
  for (const { id, parents } of walk) {
    for (const parent of parents) {
      getOrInsert(out, parent, () => []).push(id);
    }
  }
  return out;
}
