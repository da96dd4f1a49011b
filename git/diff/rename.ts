/**
 * Rename and copy detection, as gitdiffcore(7) describes it.
 *
 * Each added file is given an origin, if it has one: a file with the same content, or else a very
 * similar one with the same name in another directory, or else the most similar one of all.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { runSteps, type Steps } from "../history/steps.ts";
import type { ObjectStore } from "../objects/object_store.ts";
import { isFileMode, isTreeMode } from "../objects/objects.ts";
import { SimilarityIndex } from "./similarity.ts";
import {
  contentSize,
  type DiffFile,
  type DiffPair,
  fileContent,
  FULL_SCORE,
  idOf,
} from "./tree_diff.ts";

/**
 * Options of {@linkcode detectRenames}.
 *
 * @category Diffs and merges
 */
export interface RenameOptions {
  /** The minimum similarity, 0 to 60000. Default half. */
  minimumScore?: number;
  /** Also find copies: from changed files, or from all (`harder`). @default {false} */
  copies?: boolean | "harder";
  /**
   * Skips inexact matches if there are more candidate pairs than the square of this number; 0 for
   * no limit.
   *
   * @default {1000}
   */
  limit?: number;
  /** Pair empty files. Default true. */
  empty?: boolean;
  /** Unchanged files that copies may come from. @default {none} */
  sources?: DiffPair[];
  /** Receives the limit that would have been needed. @default {none} */
  onLimit?: (needed: number) => void;
}

/** A proposal that the old file of `source` became the new file of `target`. */
export interface Match {
  readonly source: DiffPair;
  readonly target: DiffPair;
  readonly score: number;
}

const DEFAULT_LIMIT = 1000;

/**
 * Files of the same name that are this alike are paired without a look at any other file, which
 * could hardly be a better match. Less similar ones compete with the rest.
 */
const NAMESAKE_SCORE = FULL_SCORE * 0.8;
/** How many origins are remembered for a file, in case better matches take the first ones. */
const MAX_PROPOSALS = 10;

/**
 * Turns deletions and additions into renames (and copies). Each takes the place of its addition
 * among the pairs. Similarity is the share of the larger file's bytes that are in lines which both
 * files have; only equal files get the full score.
 *
 * @example
 * ```ts
 * import {
 *   detectRenames,
 *   diffTrees,
 *   fromByteString,
 *   MemoryRepository,
 * } from "@groundwork/std/git/plumbing";
 * import { assertEquals } from "@std/assert";
 *
 * const repository = MemoryRepository.init();
 * repository.add("old.txt", fromByteString("hello\n"));
 * const before = repository.writeTree();
 * repository.remove("old.txt");
 * repository.add("new.txt", fromByteString("hello\n"));
 *
 * const { objects } = repository;
 * const [pair] = detectRenames(objects, diffTrees(objects, before, repository.writeTree()));
 * assertEquals([pair?.status, pair?.old.path, pair?.new.path], ["R", "old.txt", "new.txt"]);
 * ```
 *
 * @category Diffs and merges
 */
export function detectRenames(
  store: ObjectStore,
  pairs: DiffPair[],
  options: RenameOptions = {},
): DiffPair[] {
  return runSteps(renameSteps(store, pairs, options));
}

/** {@linkcode detectRenames}, in steps of one file. */
export function* renameSteps(
  store: ObjectStore,
  pairs: DiffPair[],
  options: RenameOptions,
): Steps<DiffPair[]> {
  const matches = yield* originSteps(store, pairs, options, () => true);

  // The old half of a rewritten file is not gone while its new half still needs it.
  const stillThere = new Set(
    pairs.filter((pair) => pair.broken && pair.status === "A" && !matches.has(pair))
      .map((pair) => pair.new.path),
  );
  const isGone = (source: DiffPair) => source.status === "D" && !stillThere.has(source.old.path);

  // Of the files that come from one that is gone, the last is its new name.
  const heirs = new Map<DiffPair, DiffPair>();
  for (const pair of pairs) {
    const source = matches.get(pair)?.source;
    if (source !== undefined && isGone(source)) heirs.set(source, pair);
  }

  return pairs.flatMap((pair) => {
    const match = matches.get(pair);
    if (match === undefined) return heirs.has(pair) || (pair.broken && isGone(pair)) ? [] : pair;

    const copied = heirs.get(match.source) !== pair;
    const renamed = { old: match.source.old, new: pair.new, score: match.score };
    return copied ? { ...renamed, status: "C", copied } : { ...renamed, status: "R" };
  });
}

/**
 * Finds the origins of added files, by the pair of the addition. Of the files for which `matters`
 * returns false, only exact renames are looked for.
 */
export function findOrigins(
  store: ObjectStore,
  pairs: readonly DiffPair[],
  options: RenameOptions,
  matters: (path: ByteString) => boolean = () => true,
): Map<DiffPair, Match> {
  return runSteps(originSteps(store, pairs, options, matters));
}

function* originSteps(
  store: ObjectStore,
  pairs: readonly DiffPair[],
  options: RenameOptions,
  matters: (path: ByteString) => boolean,
): Steps<Map<DiffPair, Match>> {
  const matching = new Matching(store, Boolean(options.copies));
  const search: Search = {
    ...options,
    matching,
    minimum: options.minimumScore || FULL_SCORE / 2,
    matters: ({ old }) => matters(old.path),
    isOneToOne: !options.copies && !pairs.some(({ broken }) => broken),
  };

  let pool = poolOf(store, pairs, options);
  for (const { bestScore, sift } of SIEVES) {
    if (pool.sources.length * pool.targets.length === 0) break;
    if (bestScore >= Math.min(search.minimum, FULL_SCORE)) yield* sift(pool, search);
    pool = matching.leftOver(pool);
  }
  return matching.matches;
}

/** The files that look for an origin, and those that can be one. */
interface Pool {
  readonly sources: DiffPair[];
  readonly targets: DiffPair[];
}

interface Search extends RenameOptions {
  readonly matching: Matching;
  readonly minimum: number;
  readonly matters: (source: DiffPair) => boolean;
  /** Whether every source is a file that is gone, and serves one target at most. */
  readonly isOneToOne: boolean;
}

/** The ways to pair files, cheapest first. Each gets the files that those before it left over. */
const SIEVES: readonly { bestScore: number; sift(pool: Pool, search: Search): Steps<void> }[] = [
  { bestScore: FULL_SCORE, sift: (pool, { matching }) => matching.matchEqual(pool) },
  { bestScore: FULL_SCORE - 1, sift: siftNamesakes },
  { bestScore: FULL_SCORE - 1, sift: siftAll },
];

function poolOf(
  store: ObjectStore,
  pairs: readonly DiffPair[],
  { copies, empty = true, sources = [] }: RenameOptions,
): Pool {
  const counts = (file: DiffFile) =>
    file.mode !== 0 && (empty || idOf(store, file) !== store.algorithm.emptyBlob);
  return {
    sources: pairs.concat(copies === "harder" ? sources : [])
      .filter(({ status, old }) => (copies ? status !== "U" : status === "D") && counts(old)),
    targets: pairs.filter((pair) => pair.status === "A" && counts(pair.new)),
  };
}

function* siftNamesakes(
  pool: Pool,
  { matching, minimum, matters, isOneToOne }: Search,
): Steps<void> {
  for (const [source, target] of isOneToOne ? namesakes(pool.sources, pool.targets) : []) {
    if (matters(source)) {
      yield* matching.matchSimilar([source], [target], Math.max(minimum, NAMESAKE_SCORE));
    }
  }
}

function* siftAll({ sources, targets }: Pool, search: Search): Steps<void> {
  const { matching, minimum, matters, limit = DEFAULT_LIMIT, onLimit } = search;
  const wanted = sources.filter(matters);
  const budget = limit > 0 ? limit ** 2 : Infinity;

  if (wanted.length * targets.length <= budget) {
    yield* matching.matchSimilar(wanted, targets, minimum);
  } else onLimit?.(Math.max(wanted.length, targets.length));
}

/**
 * Gives each source to one target, by deferred acceptance (Gale and Shapley, 1962). `wishes` has the
 * matches of each target, best first, and is used up. Of equal matches, the earlier target wins.
 */
function stableMatches(wishes: readonly Match[][]): Map<DiffPair, Match> {
  const held = new Map<DiffPair, { match: Match; suitor: number }>();
  const waiting = [...wishes.keys()];

  for (const suitor of waiting) {
    const match = wishes[suitor]!.shift();
    if (match === undefined) continue;

    const rival = held.get(match.source);
    const wins = rival === undefined || (byMerit(match, rival.match) || suitor - rival.suitor) < 0;
    if (wins) held.set(match.source, { match, suitor });
    if (rival !== undefined) waiting.push(wins ? rival.suitor : suitor);
  }
  return new Map([...held.values()].map(({ match }) => [match.target, match]));
}

function nameOf({ path }: DiffFile): ByteString {
  return path.slice(path.lastIndexOf("/") + 1);
}

function groupBy(pairs: readonly DiffPair[], keyOf: (pair: DiffPair) => string) {
  const groups = new Map<string, DiffPair[]>();
  for (const pair of pairs) {
    const key = keyOf(pair);
    if (groups.has(key)) groups.get(key)!.push(pair);
    else groups.set(key, [pair]);
  }
  return groups;
}

/** The sources and targets that share a file name which no other has. */
function* namesakes(sources: DiffPair[], targets: DiffPair[]): Generator<[DiffPair, DiffPair]> {
  const targetsByName = groupBy(targets, (pair) => nameOf(pair.new));
  for (const [name, group] of groupBy(sources, (pair) => nameOf(pair.old))) {
    const others = targetsByName.get(name);
    if (group.length === 1 && others?.length === 1) yield [group[0]!, others[0]!];
  }
}

/** Orders matches: the more similar first, and then those that keep the file's name. */
function byMerit(a: Match, b: Match): number {
  const keepsName = ({ source, target }: Match) =>
    Number(nameOf(source.old) === nameOf(target.new));
  return b.score - a.score || keepsName(b) - keepsName(a);
}

/** The origins found so far. A source serves one target, or any number if copies are wanted. */
class Matching {
  readonly matches = new Map<DiffPair, Match>();
  readonly #store: ObjectStore;
  readonly #allowsCopies: boolean;
  readonly #used = new Set<DiffPair>();

  constructor(store: ObjectStore, allowsCopies: boolean) {
    this.#store = store;
    this.#allowsCopies = allowsCopies;
  }

  /** The files of a pool that could still be paired by similarity, which only regular files have. */
  leftOver({ sources, targets }: Pool): Pool {
    const isFree = (source: DiffPair) => this.#allowsCopies || !this.#used.has(source);
    return {
      sources: sources.filter((pair) => isFileMode(pair.old.mode) && isFree(pair)),
      targets: targets.filter((pair) => isFileMode(pair.new.mode) && !this.matches.has(pair)),
    };
  }

  *matchEqual({ sources, targets }: Pool): Steps<void> {
    const contentKey = (file: DiffFile) =>
      `${isFileMode(file.mode) ? "" : file.mode} ${
        isTreeMode(file.mode) ? file.id : idOf(this.#store, file)
      }`;
    const keys = new Map([
      ...sources.map((pair) => [pair.old, contentKey(pair.old)] as const),
      ...targets.map((pair) => [pair.new, contentKey(pair.new)] as const),
    ]);
    const byContent = (file: DiffFile) => keys.get(file)!;
    const byContentAndName = (file: DiffFile) => `${keys.get(file)} ${nameOf(file)}`;

    // Files that are gone come first, since a rename says more than a copy.
    const rounds = [
      { keyOf: byContentAndName, candidates: sources.filter(({ status }) => status === "D") },
      { keyOf: byContent, candidates: sources.filter(({ status }) => status === "D") },
      { keyOf: byContent, candidates: this.#allowsCopies ? sources : [], reuses: true },
    ];
    for (const { keyOf, candidates, reuses } of rounds) {
      yield;
      const free = candidates.filter((source) => reuses || !this.#used.has(source));
      const stacks = groupBy(free.reverse(), (source) => keyOf(source.old));
      for (const target of targets) {
        if (this.matches.has(target)) continue;
        const stack = stacks.get(keyOf(target.new));
        const source = reuses ? stack?.at(-1) : stack?.pop();
        if (source !== undefined) this.#accept({ source, target, score: FULL_SCORE });
      }
    }
  }

  *matchSimilar(
    sources: readonly DiffPair[],
    targets: readonly DiffPair[],
    minimum: number,
  ): Steps<void> {
    if (sources.length === 0) return;
    const wishes = yield* this.#propose(sources, targets, minimum);
    const isRename = ({ source }: Match) => source.status === "D" && !this.#used.has(source);
    const renames = stableMatches(wishes.map((matches) => matches.filter(isRename)));

    const chosen = targets.flatMap((target, i) =>
      renames.get(target) ?? wishes[i]!.slice(0, this.#allowsCopies ? 1 : 0)
    );
    for (const match of chosen.sort(byMerit)) this.#accept(match);
  }

  #accept(match: Match): void {
    this.matches.set(match.target, match);
    this.#used.add(match.source);
  }

  /** The best few sources of each target. */
  *#propose(
    sources: readonly DiffPair[],
    targets: readonly DiffPair[],
    minimum: number,
  ): Steps<Match[][]> {
    // A file whose size is out of reach of all on the other side is not even read.
    const sourceSizes: number[] = [];
    for (const source of sources) {
      sourceSizes.push(contentSize(this.#store, source.old));
      yield;
    }
    const targetSizes = targets.map((pair) => contentSize(this.#store, pair.new));
    const isInReach = (size: number, others: number[]) =>
      others.some((other) => Math.min(size, other) * FULL_SCORE >= Math.max(size, other) * minimum);

    const indexed = sources.filter((_, i) => isInReach(sourceSizes[i]!, targetSizes));
    const index = new SimilarityIndex();
    for (const source of indexed) {
      index.add(fileContent(this.#store, source.old));
      yield;
    }

    return targets.map((target, i) => {
      if (!isInReach(targetSizes[i]!, sourceSizes)) return [];
      const found: Match[] = [];
      index.scores(fileContent(this.#store, target.new)).forEach((score, number) => {
        const source = indexed[number]!;
        if (score < minimum || source.old.path === target.new.path) return;
        found.push({ source, target, score: Math.min(score, FULL_SCORE - 1) });
      });
      return found.sort(byMerit).slice(0, MAX_PROPOSALS);
    });
  }
}
