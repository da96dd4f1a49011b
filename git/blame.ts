/**
 * Which commit each line of a file comes from.
 *
 * Every line has a marker: a version of a file, and a line number in it. A diff is a table from new
 * line numbers to old ones, by which markers move into the past until no table has them. Runs are
 * formed only at the end. Renames are followed, and on request lines that were moved or copied.
 *
 * @module
 */
import { getOrInsert } from "../_internal/get_or_insert.ts";
import { type ByteString, encodeText, fromByteString } from "./_bytes.ts";
import { followingLinks, GitError } from "./errors.ts";
import type { ObjectId } from "./objects/hash_algorithm.ts";
import { compareLines } from "./diff/line_diff.ts";
import { Lines } from "./diff/lines.ts";
import { commitLinks, TimeQueue } from "./merge_base.ts";
import { type ObjectStore, readBlob } from "./objects/object_store.ts";
import { PathFilter } from "./history/path_filter.ts";
import { traceEditedLines } from "./history/edited_lines.ts";
import { runSteps, type Steps } from "./history/steps.ts";
import { renameSteps } from "./diff/rename.ts";
import { findInTree } from "./revision.ts";
import { diffTrees } from "./diff/tree_diff.ts";
import { isGitlinkMode, isTreeMode } from "./objects/objects.ts";

/**
 * A run of lines from one commit.
 *
 * @category History
 */
export interface BlameEntry {
  /** First line in the result, 0-based. */
  line: number;
  /** How many lines. */
  count: number;
  /** Where they come from; the zero id for lines that are not committed. */
  commit: ObjectId;
  /** Path of the file there. */
  path: ByteString;
  /** First line in the file of that commit, 0-based. */
  origin: number;
  /** The search ended here: the lines may be older. */
  boundary: boolean;
  /** The version of the file that did not have the lines. */
  previous: { commit: ObjectId; path: ByteString } | undefined;
  /** Set if an ignored commit changed the lines, so that their origin is a guess. */
  isIgnored?: true;
  /** Set if an ignored commit changed the lines, and they keep no word of older ones. */
  isUnblamable?: true;
}

/**
 * The lines and where they come from.
 *
 * @category History
 */
export interface BlameResult {
  /** The lines of the file. */
  lines: Lines;
  /** Runs of lines in order. */
  entries: BlameEntry[];
  /** Path of the file. */
  path: ByteString;
}

/**
 * Options of {@linkcode blame}.
 *
 * @category History
 */
export interface BlameOptions {
  /** The file's uncommitted content. @default {none} */
  content?: Uint8Array | undefined;
  /**
   * The commits that an unfinished merge brings into `content`.
   *
   * @internal
   */
  merging?: readonly ObjectId[] | undefined;
  /**
   * Returns the path that the file of `content` has in a parent, if its rename is staged.
   *
   * @internal
   */
  stagedFrom?: ((parent: ObjectId) => ByteString | undefined) | undefined;
  /**
   * Turns a version of a file into the text that is compared and shown, or leaves it alone.
   *
   * @default {none}
   */
  textconv?: ((path: ByteString, data: Uint8Array) => Uint8Array | undefined) | undefined;
  /** Commits whose changes are blamed on the lines that they edited, such as reformatting. @default {none} */
  ignoredCommits?: ReadonlySet<ObjectId>;
  /** Commits at which the search ends. @default {none} */
  stop?: readonly ObjectId[];
  /**
   * Only these lines: start and end, 0-based, end excluded. Called with the lines of the file.
   *
   * @default {all lines}
   */
  ranges?: (lines: Lines) => readonly (readonly [from: number, to: number])[];
  /** Do not look into the second and later parents of merges. @default {false} */
  firstParent?: boolean;
  /** Lines that differ in whitespace only are the same. @default {false} */
  ignoreWhitespace?: boolean;
  /**
   * Follows lines that moved within the file, in runs of at least this many letters and digits.
   *
   * @default {moves are not followed}
   */
  moveScore?: number | undefined;
  /**
   * Follows lines that came from other files, in runs of at least `score` letters and digits. The
   * `effort` sets how far the search goes. At 1, it reads the files that a commit changed. At 2, it
   * also reads unchanged files, but only where the blamed file first appears. At 3, it always does.
   *
   * @default {copies are not followed}
   */
  copies?: { score: number; effort: number } | undefined;
  /** First commits of the history do not count as boundaries. @default {false} */
  rootIsNoBoundary?: boolean;
  /**
   * The number of versions of the file after which the search ends, as at a boundary.
   *
   * @default {no limit}
   */
  maxVersions?: number;
  /** Stops the search. @default {none} */
  signal?: AbortSignal;
}

/** A file in a commit. Uncommitted content has the zero ID for its commit and its blob. */
interface Version {
  readonly commit: ObjectId;
  readonly path: ByteString;
  readonly blob: ObjectId;
}

/** A line of the result, and its number in the version that it has been traced to. */
interface Marker {
  readonly line: number;
  origin: number;
  isIgnored?: true;
  isUnblamable?: true;
}

/** Some markers in one version. */
interface Group {
  readonly version: Version;
  readonly markers: readonly Marker[];
}

/** The markers that a search has found and renumbered, and the others. */
interface Outcome {
  readonly found: readonly Group[];
  readonly left: readonly Marker[];
}

/** A way to find lines in older versions. */
type Search = (markers: readonly Marker[]) => Outcome;

/** In a table of line numbers: the older text does not have the line. */
const ABSENT = -1;

/**
 * Finds the origin of each line of a file as it is in a commit. Costs a diff for each version of
 * the file. Throws `GitError` ("not_found") when there is no such file, and ("corrupt") when an
 * object of its history is lost.
 *
 * @example
 * ```ts
 * import { blame } from "@groundwork/std/git";
 * import { formatCommit, formatTree, MemoryObjectStore } from "@groundwork/std/git/plumbing";
 * import { assertEquals } from "@std/assert";
 *
 * const store = new MemoryObjectStore();
 * const blob = store.write("blob", new TextEncoder().encode("one\ntwo\n"));
 * const tree = store.write("tree", formatTree([{ name: "a", id: blob, mode: 0o100644 }]));
 * const who = "A <a@b> 0 +0000";
 * const commit = store.write("commit", formatCommit({
 *   tree, parents: [], author: who, committer: who, extra: [], message: "first\n",
 * }));
 * assertEquals(blame(store, commit, "a").entries.map((run) => [run.line, run.count, run.commit]), [
 *   [0, 2, commit],
 * ]);
 * ```
 *
 * @category History
 */
export function blame(
  store: ObjectStore,
  start: ObjectId,
  path: ByteString,
  options: BlameOptions = {},
): BlameResult {
  return followingLinks([start], () => {
    const name = storedName(store, start, path, options);
    return runSteps(blameSteps(store, start, name, options));
  });
}

/** A path as the commit spells it. One that it lacks as a byte string may have been given as text. */
function storedName(
  store: ObjectStore,
  commit: ObjectId,
  path: ByteString,
  { content }: BlameOptions,
): ByteString {
  const encoded = encodeText(path);
  if (encoded === path || content !== undefined) return path;

  const { tree } = commitLinks(store, commit);
  const has = (name: ByteString) => findInTree({ objects: store }, tree, name) !== undefined;
  return !has(path) && has(encoded) ? encoded : path;
}

/** {@linkcode blame}, in steps of one commit. */
export function* blameSteps(
  store: ObjectStore,
  start: ObjectId,
  path: ByteString,
  options: BlameOptions,
): Steps<BlameResult> {
  const history = new FileHistory(store, yield* PathFilter.open(store), start, options);
  const { zero } = store.algorithm;
  const version = options.content === undefined
    ? history.find(start, path)
    : { commit: zero, path, blob: zero };
  if (version === undefined) throw new GitError("not_found", `no such path '${path}' in ${start}`);

  const lines = history.linesOf(version);
  const markers = (options.ranges?.(lines) ?? [[0, lines.count] as const]).flatMap(([from, to]) =>
    Array.from(
      { length: to - from },
      (_, offset) => ({ line: from + offset, origin: from + offset }),
    )
  );

  const finder = new LineFinder(history, lines, options);
  const traced = yield* trace(history, finder, { version, markers }, options);
  const runs = runsOf(
    traced,
    (a, b) =>
      a.commit === b.commit && a.path === b.path && a.isIgnored === b.isIgnored &&
      a.isUnblamable === b.isUnblamable,
  );
  return { lines, entries: runs.map((run) => ({ ...run[0]!, count: run.length })), path };
}

/** Sorts markers into runs of lines that are adjacent on both sides. */
function runsOf<T extends Marker>(
  markers: readonly T[],
  isRelated: (a: T, b: T) => boolean = () => true,
): T[][] {
  const sorted = markers.toSorted((a, b) => a.line - b.line);
  const follows = (a: T, b: T) =>
    b.line === a.line + 1 && b.origin === a.origin + 1 && isRelated(a, b);
  const starts = [...sorted.keys()].filter((at) =>
    at === 0 || !follows(sorted[at - 1]!, sorted[at]!)
  );
  return starts.map((start, at) => sorted.slice(start, starts[at + 1]));
}

/** Returns each marker where it comes to rest. */
function* trace(
  history: FileHistory,
  finder: LineFinder,
  first: Group,
  options: BlameOptions,
): Steps<Omit<BlameEntry, "count">[]> {
  const { maxVersions = Infinity, rootIsNoBoundary, signal } = options;
  const stops = new Set(options.stop);
  const agenda = new Agenda(history);
  agenda.add(first);

  const traced: Omit<BlameEntry, "count">[] = [];
  let visits = options.content === undefined ? 0 : -1;
  for (const { version, markers } of agenda) {
    signal?.throwIfAborted();
    const { commit, path } = version;
    const isCutOff = stops.has(commit) || visits++ >= maxVersions;
    const parents = isCutOff ? [] : history.parentsOf(commit);
    const older: Version[] = [];
    for (const parent of parents) {
      const predecessor = yield* history.predecessor(version, parent);
      if (predecessor !== undefined) older.push(predecessor);
      // A parent with the same content takes all lines.
      if (predecessor?.blob === version.blob) break;
    }

    const { found, left } = distribute(markers, finder.searches(version, older, parents));
    // A line of history can be skipped if nothing else waits, and no commit on it ends the search.
    const maySkip = found.length === 1 && agenda.isEmpty && stops.size === 0 &&
      maxVersions === Infinity;
    for (const group of found) {
      agenda.add(maySkip ? { ...group, version: history.skipUnchanged(group.version) } : group);
    }

    const boundary = isCutOff || (parents.length === 0 && !rootIsNoBoundary);
    const previous = older[0] && { commit: older[0].commit, path: older[0].path };
    for (const marker of left) traced.push({ ...marker, commit, path, boundary, previous });
    yield;
  }
  return traced;
}

/** Gives each marker to the first search that finds it. */
function distribute(markers: readonly Marker[], searches: readonly Search[]): Outcome {
  return searches.reduce((soFar: Outcome, search) => {
    if (soFar.left.length === 0) return soFar;
    const { found, left } = search(soFar.left);
    return { found: soFar.found.concat(found), left };
  }, { found: [], left: markers });
}

/** The groups that wait, newest first, so that the sides of a merge meet again at their fork. */
class Agenda {
  readonly #history: FileHistory;
  readonly #order = new TimeQueue();
  readonly #groups = new Map<string, Group[]>();

  constructor(history: FileHistory) {
    this.#history = history;
  }

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  add(group: Group): void {
    if (group.markers.length === 0) return;
    const { commit, path } = group.version;
    const key = commit + path;
    if (!this.#groups.has(key)) this.#order.push(key, this.#history.timeOf(commit));
    getOrInsert(this.#groups, key, () => []).push(group);
  }

  *[Symbol.iterator](): Generator<Group> {
    for (let key = this.#order.pop(); key !== undefined; key = this.#order.pop()) {
      const groups = this.#groups.get(key)!;
      this.#groups.delete(key);
      yield groups.length === 1
        ? groups[0]!
        : { version: groups[0]!.version, markers: groups.flatMap(({ markers }) => markers) };
    }
  }
}

/** The versions of files, with uncommitted content as a child of the newest commit. */
class FileHistory {
  readonly #store: ObjectStore;
  readonly #filter: PathFilter;
  readonly #newest: ObjectId;
  readonly #options: BlameOptions;

  constructor(store: ObjectStore, filter: PathFilter, newest: ObjectId, options: BlameOptions) {
    this.#store = store;
    this.#filter = filter;
    this.#newest = newest;
    this.#options = options;
  }

  #isStored(id: ObjectId): boolean {
    return id !== this.#store.algorithm.zero;
  }

  #treeOf(commit: ObjectId): ObjectId {
    return commitLinks(this.#store, commit).tree;
  }

  timeOf(commit: ObjectId): number {
    return this.#isStored(commit) ? commitLinks(this.#store, commit).time : Infinity;
  }

  parentsOf(commit: ObjectId): readonly ObjectId[] {
    const parents = this.#isStored(commit)
      ? commitLinks(this.#store, commit).parents
      : [this.#newest, ...this.#options.merging ?? []];
    return this.#options.firstParent ? parents.slice(0, 1) : parents;
  }

  linesOf({ blob, path }: Version): Lines {
    const data = this.#isStored(blob) ? readBlob(this.#store, blob) : this.#options.content!;
    return new Lines(this.#options.textconv?.(path, data) ?? data);
  }

  find(commit: ObjectId, path: ByteString): Version | undefined {
    const entry = findInTree({ objects: this.#store }, this.#treeOf(commit), path);
    return entry === undefined || isTreeMode(entry.mode)
      ? undefined
      : { commit, path, blob: entry.id };
  }

  /** The same version in an older commit, as far back as the filters show at little cost. */
  skipUnchanged(version: Version): Version {
    return { ...version, commit: this.#filter.skipUnchanged(version.commit, [version.path]) };
  }

  /** The same file in a parent, under whichever name. */
  *predecessor({ commit, path, blob }: Version, parent: ObjectId): Steps<Version | undefined> {
    if (this.#filter.isUnchanged(commit, path) && parent === this.parentsOf(commit)[0]) {
      return { commit: parent, path, blob };
    }

    const namesake = this.find(parent, path);
    if (namesake !== undefined) return namesake;
    if (!this.#isStored(commit)) {
      const formerPath = this.#options.stagedFrom?.(parent);
      return formerPath === undefined ? undefined : this.find(parent, formerPath);
    }

    // Where other new files came from does not matter.
    const changes = diffTrees(this.#store, this.#treeOf(parent), this.#treeOf(commit)).filter((
      pair,
    ) => pair.status !== "A" || pair.new.path === path);
    const rename = (yield* renameSteps(this.#store, changes, {})).find((pair) =>
      pair.new.path === path && "RC".includes(pair.status)
    );
    return rename && { commit: parent, path: rename.old.path, blob: rename.old.id };
  }

  /** The other files of a parent that lines may have been copied from, at some effort. */
  neighbours(version: Version, parent: ObjectId, effort: number): Version[] {
    if (!this.#isStored(version.commit)) return [];
    const formerPath = runSteps(this.predecessor(version, parent))?.path;
    // Each -C of git-blame(1) names a scope: changed files, all files for a new one, all files.
    const seesAll = [false, formerPath !== version.path, true].slice(0, effort).includes(true);
    const unseen = seesAll ? undefined : this.#treeOf(version.commit);
    return diffTrees(this.#store, this.#treeOf(parent), unseen).flatMap((
      { old: { path, mode, id } },
    ) =>
      mode === 0 || isGitlinkMode(mode) || path === formerPath
        ? []
        : { commit: parent, path, blob: id }
    );
  }
}

/** Finds the lines of the blamed file in other texts. */
class LineFinder {
  readonly #history: FileHistory;
  readonly #lines: Lines;
  readonly #options: BlameOptions;

  constructor(history: FileHistory, lines: Lines, options: BlameOptions) {
    this.#history = history;
    this.#lines = lines;
    this.#options = options;
  }

  /** The searches for the lines of a version, with the most convincing first. */
  searches(version: Version, older: readonly Version[], parents: readonly ObjectId[]): Search[] {
    const twin = older.find(({ blob }) => blob === version.blob);
    if (twin !== undefined) {
      return [(markers) => ({ found: [{ version: twin, markers }], left: [] })];
    }

    const { moveScore, copies, ignoredCommits } = this.#options;
    return [
      ...older.map((source) => this.#inPlace(source, version)),
      ...ignoredCommits?.has(version.commit)
        ? older.map((source) => this.#edited(source, version))
        : [],
      ...moveScore === undefined
        ? []
        : older.map((source) => this.#anywhere(() => [source], moveScore)),
      ...copies === undefined ? [] : parents.map((parent) =>
        this.#anywhere(
          () => this.#history.neighbours(version, parent, copies.effort),
          copies.score,
        )
      ),
    ];
  }

  /** For each line of `after`, its number in `before`. */
  #table(before: Lines, after: Lines): Int32Array {
    const ignoreAllSpace = this.#options.ignoreWhitespace ?? false;
    const table = new Int32Array(after.count);
    const isRemoved = new Uint8Array(before.count);
    for (const change of compareLines(before, after, { ignoreAllSpace, traces: true })) {
      table.fill(ABSENT, change.newStart, change.newStart + change.newCount);
      isRemoved.fill(1, change.oldStart, change.oldStart + change.oldCount);
    }

    // The lines that remain on the two sides pair up in order.
    let old = 0;
    for (let line = 0; line < table.length; line++) {
      while (isRemoved[old] === 1) old++;
      if (table[line] !== ABSENT) table[line] = old++;
    }
    return table;
  }

  #inPlace(source: Version, version: Version): Search {
    return (markers) => {
      const table = this.#table(this.#history.linesOf(source), this.#history.linesOf(version));
      const found = markers.filter(({ origin }) => table[origin] !== ABSENT);
      const left = markers.filter(({ origin }) => table[origin] === ABSENT);
      for (const marker of found) marker.origin = table[marker.origin]!;
      return { found: [{ version: source, markers: found }], left };
    };
  }

  #edited(source: Version, version: Version): Search {
    return (markers) => {
      const before = this.#history.linesOf(source);
      const after = this.#history.linesOf(version);
      const ignoreAllSpace = this.#options.ignoreWhitespace ?? false;
      const changes = compareLines(before, after, { ignoreAllSpace, traces: true });
      const sources = traceEditedLines(before, after, changes);

      const found: Marker[] = [];
      const left: Marker[] = [];
      for (const marker of markers) {
        const origin = sources.get(marker.origin);
        if (origin === undefined) left.push({ ...marker, isUnblamable: true });
        else found.push({ ...marker, origin, isIgnored: true });
      }
      return { found: [{ version: source, markers: found }], left };
    };
  }

  #textOf(run: readonly Marker[]): ByteString {
    return run.map(({ line }) => this.#lines.text(line)).join("");
  }

  #scoreOf(run: readonly Marker[]): number {
    return this.#textOf(run).replace(/[^A-Za-z0-9]/g, "").length;
  }

  /** The stretches of a run that a text has, as new markers with their numbers in that text. */
  #stretches(run: readonly Marker[], text: Lines): Marker[][] {
    const table = this.#table(text, new Lines(fromByteString(this.#textOf(run))));
    return runsOf(
      run.map(({ line }, at) => ({ line, origin: table[at]! })).filter(({ origin }) =>
        origin !== ABSENT
      ),
    );
  }

  /** The stretches of some runs that the sources have, the most telling first. */
  #offers(
    runs: Marker[][],
    sources: { version: Version; text: Lines }[],
    minScore: number,
  ): Group[] {
    return runs.filter((run) => this.#scoreOf(run) >= minScore).flatMap((run) =>
      sources.flatMap(({ version, text }) =>
        this.#stretches(run, text).map((markers) => ({
          version,
          markers,
          score: this.#scoreOf(markers),
        }))
      )
    ).filter(({ score }) => score >= minScore).sort((a, b) => a.score - b.score).reverse();
  }

  /** Auctions the lines: in each round, an offer wins unless a better one wants any of its lines. */
  #anywhere(listSources: () => Version[], minScore: number): Search {
    return (markers) => {
      const sources = listSources().map((version) => ({
        version,
        text: this.#history.linesOf(version),
      }));
      const unsold = new Map(markers.map((marker) => [marker.line, marker]));
      const found: Group[] = [];

      for (let runs = runsOf(markers); runs.length > 0;) {
        const wanted = new Set<number>();
        for (const { version, markers: offer } of this.#offers(runs, sources, minScore)) {
          const isOutbid = offer.some(({ line }) => wanted.has(line));
          for (const { line } of offer) wanted.add(line);
          if (isOutbid) continue;

          found.push({
            version,
            markers: offer.map(({ line, origin }) => Object.assign(unsold.get(line)!, { origin })),
          });
          for (const { line } of offer) unsold.delete(line);
        }
        runs = runs.filter((run) => run.some(({ line }) => wanted.has(line))).flatMap((run) =>
          runsOf(run.filter(({ line }) => unsold.has(line)))
        );
      }
      return { found, left: [...unsold.values()] };
    };
  }
}
