/**
 * Walks over history as the options of `log` and `rev-list` ask for them.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { patchId } from "../diff/patch_id.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { simplifyMerges } from "../history/history_simplification.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { mustPeel, peelTo, readCommit } from "../objects/object_store.ts";
import { type Commit, parseSignature } from "../objects/objects.ts";
import type { Pathspec } from "../pathspec.ts";
import {
  boundaryOf,
  commitsInRange,
  passesFilters,
  type RevListOptions,
  walkCommits,
  type WalkedCommit,
} from "../rev_list.ts";
import type { RevArguments } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { commitFilter, Decorations, type LogSettings } from "./_log_options.ts";

/** Commits that a command starts from. */
export function startingCommits(cli: Cli, revs: RevArguments): ObjectId[] {
  const out: ObjectId[] = [];
  for (const { id } of revs.include) {
    const commit = peelTo(cli.repo.objects, id, "commit");
    if (commit !== undefined) out.push(commit);
    else mustPeel(cli.repo.objects, id);
  }
  return out;
}

/** Commits that a command leaves out, with all they reach. */
export function excludedCommits(cli: Cli, revs: RevArguments): ObjectId[] {
  return revs.exclude.map((id) => peelTo(cli.repo.objects, id, "commit")).filter((
    id,
  ): id is string => id !== undefined);
}

/** Returns the commits on the left side of `A...B`. */
export function leftSide(cli: Cli, revs: RevArguments): Set<ObjectId> {
  const [left, right] = revs.symmetric!;
  const out = new Set<ObjectId>();
  for (const commit of walkCommits(cli.repo.objects, { include: [left], exclude: [right] })) {
    out.add(commit.id);
  }
  return out;
}

/**
 * Returns the value of `%m` for each commit. Unlike the `mark` before a commit's ID, it tells the
 * sides apart without `--left-right`, and stays the same in a graph.
 */
export function formatMarks(
  cli: Cli,
  revs: RevArguments,
  { format = "" }: LogSettings,
  mark: (id: ObjectId) => string,
): (id: ObjectId) => string {
  const needsSides = revs.symmetric !== undefined && /%[-+ ]?m/.test(format);
  const left = needsSides ? leftSide(cli, revs) : undefined;

  return (id) => {
    const sign = mark(id);
    if (sign === "o") return "-";
    if (sign !== "" && sign !== "+") return sign;
    return left?.has(id) ? "<" : ">";
  };
}

/** A walk, and what it found out about commits. */
export interface HistoryWalk {
  commits: Iterable<WalkedCommit>;
  /** Commits whose patch is on the other side too, with `--cherry-mark`. */
  picked: ReadonlySet<ObjectId>;
  /** The ref or name through which a commit was found, with `--source` or `%S`. */
  source: ((id: ObjectId) => string | undefined) | undefined;
}

/** Walks history with all limits and simplifications. */
export function walkHistory(
  cli: Cli,
  revs: RevArguments,
  settings: LogSettings,
  pathspec: Pathspec | undefined,
): HistoryWalk {
  const store = cli.repo.objects;
  const include = startingCommits(cli, revs), exclude = excludedCommits(cli, revs);
  const time = (id: ObjectId): number => commitLinks(store, id).time;
  const symmetric = revs.symmetric !== undefined;
  const simplifies = settings.simplifyMerges || settings.simplifyByDecoration;
  const walk = (): Iterable<WalkedCommit> =>
    walkCommits(store, {
      include: settings.noWalk === "sorted"
        ? [...new Set(include)].sort((a, b) => time(b) - time(a))
        : include,
      exclude,
      ...settings.walk,
      symmetric,
      ancestryPath: pathCommits(cli, exclude, settings),
      ...(simplifies
        ? { order: settings.walk.order ?? "topo", minParents: undefined, maxParents: undefined }
        : pathspec === undefined
        ? {}
        : { pathspec }),
      noWalk: settings.noWalk !== false,
      authorTime: (id) => parseSignature(readCommit(store, id).author).time,
    });
  const picked = new Set<ObjectId>();
  const needsSource = settings.source || /%[-+ ]?S/.test(settings.format ?? "");
  const source = needsSource ? sources(cli, revs) : undefined;
  const sided = settings.cherryPick || settings.cherryMark || settings.leftOnly ||
    settings.rightOnly;
  if (!simplifies && !sided) {
    return { commits: walk(), picked, source };
  }
  let commits = [...walk()];
  if (simplifies) {
    commits = simplified(cli, commits, { include, exclude, symmetric, pathspec }, settings);
  }
  if (sided && revs.symmetric !== undefined) {
    const left = leftSide(cli, revs);
    if (settings.cherryPick || settings.cherryMark) {
      const ids = new Map<string, ObjectId[]>();
      for (const { id } of commits) {
        const patch = patchId(store, id, pathspec);
        if (patch === undefined) continue;
        const list = ids.get(patch);
        if (list === undefined) ids.set(patch, [id]);
        else list.push(id);
      }
      for (const list of ids.values()) {
        if (new Set(list.map((id) => left.has(id))).size < 2) continue;
        for (const id of list) picked.add(id);
      }
    }
    commits = commits.filter(({ id }) =>
      !(settings.leftOnly && !left.has(id)) && !(settings.rightOnly && left.has(id)) &&
      !(settings.cherryPick && picked.has(id))
    );
  }
  return { commits, picked, source };
}

/** Applies `--simplify-merges` or `--simplify-by-decoration`, and then the limits on parents. */
function simplified(
  cli: Cli,
  commits: readonly WalkedCommit[],
  range: RevListOptions,
  settings: LogSettings,
): WalkedCommit[] {
  const { exclude = [], pathspec } = range;
  const store = cli.repo.objects;
  const decorated = settings.simplifyByDecoration ? new Decorations(cli, settings) : undefined;
  const same = (id: ObjectId, parent: ObjectId | undefined): boolean => {
    if (decorated !== undefined && parent !== undefined) {
      if (decorated.has(id)) return false;
      if (pathspec === undefined) return true;
    }
    const before = parent === undefined ? undefined : commitLinks(store, parent).tree;
    return diffTrees(store, before, commitLinks(store, id).tree, { pathspec }).length === 0;
  };

  const walk = {
    firstParent: settings.walk.firstParent ?? false,
    excludedTips: new Set(exclude),
    isExcluded: exclude.length > 0 ? commitsInRange(store, range).isExcluded : () => false,
  };
  return simplifyMerges(store, commits, same, walk)
    .filter((commit) => passesFilters(store, commit, settings.walk));
}

/** Returns the commits that `--boundary` adds to those that are shown; none without the option. */
export function boundaryCommits(
  cli: Cli,
  shown: readonly WalkedCommit[],
  picked: ReadonlySet<ObjectId>,
  settings: LogSettings,
): WalkedCommit[] {
  if (!settings.boundary) return [];

  const store = cli.repo.objects;
  const withOwnParents = (id: ObjectId) => ({ id, parents: commitLinks(store, id).parents });
  const commits = settings.walk.keepMerges ? shown : shown.map(({ id }) => withOwnParents(id));
  return boundaryOf(store, commits, settings.walk.order).filter((id) =>
    !(settings.cherryPick && picked.has(id))
  ).map(withOwnParents);
}

/** Returns the commits that `--ancestry-path` names, if the option is given. */
function pathCommits(cli: Cli, exclude: ObjectId[], settings: LogSettings): ObjectId[] | undefined {
  const commits = settings.ancestryPath?.flatMap((name) => {
    if (name === undefined) return exclude;
    return peelTo(cli.repo.objects, cli.revision(name), "commit") ??
      die(`Cannot find the commit '${name}' of --ancestry-path`);
  });
  if (commits?.length === 0) die("--ancestry-path needs a range with a start, such as A..B");
  return commits;
}

/** Where commits were found from; a commit that several names lead to has the first that came. */
function sources(cli: Cli, revs: RevArguments): (id: ObjectId) => string | undefined {
  const store = cli.repo.objects;
  const names = new Map<ObjectId, string>();
  for (const { id, name } of revs.include) {
    const commit = peelTo(store, id, "commit");
    if (commit !== undefined && !names.has(commit)) names.set(commit, name);
  }
  const walked = new Set<ObjectId>();
  const walk = walkCommits(store, {
    include: startingCommits(cli, revs),
    exclude: excludedCommits(cli, revs),
  })[Symbol.iterator]();
  return (wanted) => {
    // The walk is followed only as far as commits are asked for.
    while (!names.has(wanted) || !walked.has(wanted)) {
      const next = walk.next();
      if (next.done) break;
      const { id } = next.value;
      walked.add(id);
      const name = names.get(id);
      for (const parent of commitLinks(store, id).parents) {
        if (name !== undefined && !names.has(parent)) names.set(parent, name);
      }
    }
    return names.get(wanted);
  };
}

/** The children of every commit in the walk. */
export function childrenOf(
  cli: Cli,
  revs: RevArguments,
  settings: LogSettings,
  pathspec: Pathspec | undefined,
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
      getOrInsert(out, parent, () => []).unshift(id);
    }
  }
  return out;
}

/** The test of `--since`, `--merges`, `--author` and their kin, for commits that no walk has chosen. */
export function singleCommitFilter(
  cli: Cli,
  settings: LogSettings,
  read: (id: ObjectId) => Commit = (id) => readCommit(cli.repo.objects, id),
): (id: ObjectId) => boolean {
  const store = cli.repo.objects;
  const keep = commitFilter(settings);
  return (id) => {
    const { parents, time } = commitLinks(store, id);
    return time >= (settings.walk.since ?? -Infinity) &&
      passesFilters(store, { id, parents }, settings.walk) &&
      (keep?.(read(id)) ?? true);
  };
}
