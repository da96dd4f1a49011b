/** The loop over one segment's matches. */
import { IntList } from "../storage/packing.ts";
import { countBits, END, hasBit, listBits, makeBits } from "../storage/bits.ts";
import { COLUMN_SHIFT } from "../storage/column.ts";
import type { LiveSegment } from "../storage/live_segment.ts";
import { SEQUENCE } from "../storage/segment.ts";
import type { QueryContext } from "./context.ts";
import type { Plan, Scorer } from "./scorer.ts";
import type { TopHits } from "./top_hits.ts";

const POLL_MASK = 63;
/** With fewer matches than one in this many documents, a set takes longer than a walk. */
const SPARSEST_SET = 512;

export interface CollectOptions {
  readonly plan: Plan;
  readonly postFilter: Plan | undefined;
  readonly minScore: number | undefined;
  readonly countUpTo: number;
  readonly stopAfter: number | undefined;
  /** What facets need of every match. */
  readonly keep: "nothing" | "documents" | "scores";
}

export class Collector {
  total = 0;
  isTotalExact = true;
  stoppedEarly = false;
  /** For each segment its matches, and if they are kept the score of each document. */
  readonly matches: IntList[] = [];
  readonly scores: (Float32Array | undefined)[] = [];
  readonly #context: QueryContext;
  readonly #top: TopHits;
  readonly #options: CollectOptions;

  constructor(context: QueryContext, top: TopHits, options: CollectOptions) {
    this.#context = context;
    this.#top = top;
    this.#options = options;
  }

  collect(live: LiveSegment, index: number): void {
    const { plan, postFilter, keep, stopAfter } = this.#options;
    const scorer = plan(live, index);
    if (scorer === undefined) return;
    const filter = postFilter?.(live, index);
    const passes = postFilter &&
      ((doc: number): boolean =>
        filter !== undefined && (filter.doc < doc ? filter.advance(doc) : filter.doc) === doc);
    if (keep !== "nothing") this.matches[index] = new IntList();
    if (keep === "scores") this.scores[index] = new Float32Array(live.segment.size);
    this.#top.enter(live.segment, index);
    try {
      if (this.#countsAsSet(scorer, live.segment.size)) {
        this.#countSet(live, index, scorer);
        if (!this.#top.isEmpty) this.#visitBest(live, 0, plan(live, index)!, undefined);
        return;
      }
      // Facets need every match but no score, so the best hits are found in a second walk that skips.
      const isTwice = keep === "documents" && !postFilter && this.#top.isByScore &&
        !this.#top.isEmpty && stopAfter === undefined;
      const next = this.#visitAll(live, index, scorer, passes, !isTwice && !this.#top.isEmpty);
      if (isTwice) this.#visitBest(live, 0, plan(live, index)!, undefined);
      else if (next < END) this.#visitBest(live, next, scorer, passes);
    } finally {
      this.#top.leave();
    }
  }

  /** Tells whether the matches are best counted as a set, which spares scoring each one that counts. */
  #countsAsSet({ addTo, cost, least }: Scorer, size: number): boolean {
    const { postFilter, minScore, stopAfter, countUpTo, keep } = this.#options;
    const isPlain = (postFilter ?? minScore ?? stopAfter) === undefined && keep !== "scores";
    if (addTo === undefined || !isPlain || !(this.#top.isByScore || this.#top.isEmpty)) {
      return false;
    }
    if (cost < size / SPARSEST_SET) return false;
    return keep === "documents" || (this.isTotalExact && this.total + least <= countUpTo);
  }

  #countSet({ segment, hidden }: LiveSegment, index: number, scorer: Scorer): void {
    const bits = makeBits(segment.size);
    scorer.addTo!(bits);
    this.#context.poll(bits.length);
    for (let word = 0; hidden && word < bits.length; word++) bits[word]! &= ~hidden[word]!;
    const count = countBits(bits);
    const matches = this.matches[index];
    this.total += count;
    if (matches !== undefined) {
      matches.reserve(count);
      matches.length = count;
      listBits(bits, matches.values);
    } else if (this.total > this.#options.countUpTo) {
      this.total = Math.floor(this.#options.countUpTo) + 1;
      this.isTotalExact = false;
    }
  }

  /** Visits every match for as long as they must be counted, and returns the document at which to go on. */
  #visitAll(
    live: LiveSegment,
    index: number,
    scorer: Scorer,
    passes: ((doc: number) => boolean) | undefined,
    ranks: boolean,
  ): number {
    const { minScore, countUpTo, stopAfter } = this.#options;
    const { hidden } = live;
    const top = this.#top;
    const matches = this.matches[index];
    const scores = this.scores[index];
    const canSkip = matches === undefined && stopAfter === undefined &&
      (top.isByScore || top.isBySequence || top.isEmpty);
    const score = (): number => scorer.score();
    // A common word alone may reach the limit, which saves scoring every match up to it.
    const countsAll = hidden === undefined && passes === undefined && minScore === undefined;
    if (canSkip && countsAll && this.isTotalExact && this.total + scorer.least > countUpTo) {
      this.total = Math.floor(countUpTo) + 1;
      this.isTotalExact = false;
    }
    if (canSkip && !this.isTotalExact) return 0;
    for (let doc = scorer.advance(0), seen = 0; doc !== END; doc = scorer.advance(doc + 1)) {
      if ((++seen & POLL_MASK) === 0) this.#context.poll(POLL_MASK);
      if (hidden !== undefined && hasBit(hidden, doc)) continue;
      if (minScore !== undefined && scorer.score() < minScore) continue;
      if (this.total === stopAfter) {
        this.stoppedEarly = true;
        return END;
      }
      matches?.push(doc);
      if (scores !== undefined) scores[doc] = scorer.score();
      if (passes !== undefined && !passes(doc)) continue;
      if (ranks) top.offer(doc, score);
      if (++this.total <= countUpTo || !canSkip) continue;
      this.isTotalExact = false;
      return doc + 1;
    }
    return END;
  }

  /** Visits only the matches that can still be among the best. */
  #visitBest(
    live: LiveSegment,
    target: number,
    scorer: Scorer,
    passes: ((doc: number) => boolean) | undefined,
  ): void {
    const { minScore = 0 } = this.#options;
    const { hidden, segment } = live;
    const top = this.#top;
    if (!top.isByScore || top.isEmpty) {
      if (top.isFull) return;
      const sequences = segment.column(SEQUENCE)!;
      let block = target >>> COLUMN_SHIFT;
      while (
        block << COLUMN_SHIFT < segment.size &&
        !sequences.overlaps(block, top.firstSequence, Infinity)
      ) block++;
      target = Math.max(target, block << COLUMN_SHIFT);
    }
    let floor = top.isByScore ? top.floor : -1;
    let current = 0;
    const score = (): number => current;
    if (floor >= 0) scorer.raise(floor);
    for (let blockEnd = -1, blockMax = Infinity, seen = 0; target < END && scorer.max > floor;) {
      if ((++seen & POLL_MASK) === 0) this.#context.poll(POLL_MASK);
      if (target > blockEnd) {
        blockEnd = scorer.shallow(target);
        blockMax = scorer.blockMax;
      }
      if (blockMax <= floor) {
        target = blockEnd + 1;
        continue;
      }
      const doc = scorer.advance(target);
      target = doc + 1;
      if (doc === END || hidden !== undefined && hasBit(hidden, doc)) continue;
      current = scorer.score();
      if (current <= floor || current < minScore || passes !== undefined && !passes(doc)) continue;
      if (!top.offer(doc, score) || !top.isFull) continue;
      if (!top.isByScore) return;
      scorer.raise(floor = top.floor);
    }
  }
}
