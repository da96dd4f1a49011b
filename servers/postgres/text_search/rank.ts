/**
 * `ts_rank` and `ts_rank_cd` (PostgreSQL 15, section 12.3.3). The formulas, the constants and the
 * roundings to single precision are those of its tsrank.c, so that the scores are equal.
 */
import { compareText } from "../types/text.ts";
import { termsOf, type TsQuery } from "../types/tsquery.ts";
import { MAX_POSITION, type Position, type TsVector } from "../types/tsvector.ts";
import type { CallContext } from "../types/type.ts";
import { findCover, hasWeight, occurrences } from "./match.ts";

export interface Ranking {
  readonly context: CallContext;
  readonly vector: TsVector;
  readonly query: TsQuery;
  /** The worth of the weights D to A. */
  readonly worth: readonly number[];
  /** The bits of the manual's `normalization`. */
  readonly normalization: number;
}

type Positions = readonly Position[];

const single = Math.fround;
/** The sum of the reciprocals of all squares. */
const ZETA_2 = 1.64493406685;
const NO_POSITIONS: Positions = [{ at: MAX_POSITION, weight: 0 }];

/** The n-th occurrence counts 1/n², the heaviest in full. */
function frequency(positions: Positions, worth: readonly number[]): number {
  const values = positions.map(({ weight }) => worth[weight]!);
  const shares = values.map((value, i) => single(value / (i + 1) ** 2));
  const heaviest = Math.max(...values);
  const sum = shares.reduce((a, b) => single(a + b));
  return single(single(heaviest + sum) - shares[values.indexOf(heaviest)]!) / ZETA_2;
}

/** A score for each pair of an occurrence in `left` and one in `right`: the closer, the higher. */
function* closeness(
  left: Positions,
  right: Positions,
  worth: readonly number[],
): Generator<number> {
  for (const a of left) {
    for (const b of right) {
      if (a.at === b.at && left !== NO_POSITIONS && right !== NO_POSITIONS) continue;
      const distance = Math.abs(a.at - b.at) || Infinity;
      const decay = distance > 100 ? 1e-30 : 1 / (1.005 + 0.05 * Math.exp(distance / 1.5 - 2));
      yield single(Math.sqrt(single(single(worth[a.weight]! * worth[b.weight]!) * single(decay))));
    }
  }
}

function proximity(byTerm: Positions[][], { worth, context }: Ranking): number {
  let score: number | undefined;
  const earlier: Positions[] = [];
  for (const lists of byTerm) {
    for (const [left, right] of lists.flatMap((list) => earlier.map((other) => [list, other]))) {
      context.checkInterrupt();
      for (const part of closeness(left!, right!, worth)) {
        score = score === undefined ? part : single(1 - (1 - score) * (1 - part));
      }
    }
    earlier.push(...lists.slice(-1));
  }
  return score ?? single(1e-20);
}

function divisors(
  { vector, normalization }: Ranking,
  log: typeof Math.log,
  spread: number,
): number[] {
  const words = [...vector.values()].reduce((sum, { length }) => sum + (length || 1), 0);
  return [log(words + 1), words, spread, vector.size, Math.log2(vector.size + 1)]
    .filter((_, bit) => normalization >> bit & 1);
}

/** Ranks by how close the terms of a conjunction are, and otherwise by how frequent. */
export function rank(ranking: Ranking): number {
  const { vector, query, worth, normalization } = ranking;
  if (vector.size === 0 || !query.root) return 0;
  const byTerm = termsOf(query).sort((a, b) => compareText(a.lexeme, b.lexeme))
    .filter(({ lexeme }, i, all) => lexeme !== all[i - 1]?.lexeme)
    .map((term) => occurrences(vector, term).map((list) => list.length > 0 ? list : NO_POSITIONS));
  const raw = byTerm.length > 1 && (query.root.kind === "and" || query.root.kind === "phrase")
    ? proximity(byTerm, ranking)
    : byTerm.flat().reduce((sum, list) => single(sum + frequency(list, worth)), 0) / byTerm.length;
  const score = divisors(ranking, Math.log2, 1).reduce((a, b) => single(a / b), single(raw));
  return normalization & 32 ? single(score / single(score + 1)) : score;
}

/** The shortest runs of matching words that satisfy the query. */
function* covers({ vector, query, context }: Ranking): Generator<Positions> {
  const found = termsOf(query).flatMap((term) =>
    occurrences(vector, term).flat().filter((position) => hasWeight(term, position))
      .map((position) => ({ position, term }))
  );
  const hits = Array.from(
    Map.groupBy(found, ({ position }) => position),
    ([position, group]) => ({ ...position, terms: group.map(({ term }) => term) }),
  ).sort((a, b) => a.at - b.at || a.weight - b.weight);
  for (let first = 0; first < hits.length; first++) {
    context.checkInterrupt();
    const last = findCover(query.root!, hits, first, hits.length - 1);
    if (last === undefined) return;
    first = findCover(query.root!, hits, last, first)!;
    yield hits.slice(first, last + 1);
  }
}

/** Cover density (Clarke, Cormack and Tudhope, 1999). */
export function rankByCovers(ranking: Ranking): number {
  let [sum, count, nearness, previous] = [0, 0, 0, Infinity];
  for (const cover of covers(ranking)) {
    const [start, end, steps] = [cover[0]!.at, cover.at(-1)!.at, cover.length - 1];
    const mean = cover.length /
      cover.reduce((all, { weight }) => all + 1 / ranking.worth[weight]!, 0);
    const strangers = end - start >= steps ? end - start - steps : steps >> 1;
    sum += mean / (1 + strangers);
    const middle = (start + end) / 2;
    if (middle > previous) nearness += 1 / (middle - previous);
    previous = middle;
    count++;
  }
  if (count === 0) return 0;
  const spread = nearness > 0 ? count / nearness : 1;
  const score = divisors(ranking, Math.log, spread).reduce((a, b) => a / b, sum);
  return single(ranking.normalization & 32 ? score / (score + 1) : score);
}
