/** The scorer of terms that must stand in a row, or close together. */
import type { Explanation } from "../request.ts";
import { END } from "../storage/bits.ts";
import { Scorer } from "./scorer.ts";
import type { Weight } from "./similarity.ts";
import { MANY, type Postings } from "./term_scorer.ts";

/** One place in a phrase, as a walk through its positions in the current document. */
export class Slot {
  readonly cursor: Postings;
  /** Its position in the phrase. */
  readonly offset: number;
  /** The slots that share a term with it. No two of them may take the same word. */
  rivals: readonly Slot[] = [];
  /** Where the phrase would start, by the current occurrence. */
  start = 0;
  #index = 0;
  #count = 0;

  constructor(cursor: Postings, offset: number) {
    this.cursor = cursor;
    this.offset = offset;
  }

  begin(): void {
    this.#count = this.cursor.readPositions();
    this.#index = 0;
    this.next();
  }

  next(): boolean {
    if (this.#index === this.#count) return false;
    this.start = this.cursor.positions![this.#index++]! - this.offset;
    return true;
  }

  /** Moves on until `start` is at least a value. */
  reach(start: number): boolean {
    while (this.start < start) if (!this.next()) return false;
    return true;
  }
}

/** Returns the frequency of a phrase in the document at which all slots are. Loose matches count less than 1. */
export type Matcher = (slots: readonly Slot[]) => number;

export const matchExactly: Matcher = (slots) => {
  const lead = slots[0]!;
  let frequency = 0;
  do {
    let i = 1;
    for (; i < slots.length; i++) {
      if (!slots[i]!.reach(lead.start)) return frequency;
      if (slots[i]!.start > lead.start) break;
    }
    if (i === slots.length) frequency++;
  } while (lead.next());
  return frequency;
};

function isBefore(a: Slot, b: Slot): boolean {
  return a.start < b.start || a.start === b.start && a.offset < b.offset;
}

function earliest(slots: readonly Slot[]): Slot {
  let first = slots[0]!;
  for (const slot of slots) if (isBefore(slot, first)) first = slot;
  return first;
}

function latestStart(slots: readonly Slot[]): number {
  let latest = -END;
  for (const { start } of slots) if (start > latest) latest = start;
  return latest;
}

/** Whether a slot is on the same word as a rival that does not come later in the phrase. */
function mustGiveWay(slot: Slot): boolean {
  const position = slot.start + slot.offset;
  for (const { start, offset } of slot.rivals) {
    if (offset <= slot.offset && start + offset === position) return true;
  }
  return false;
}

/** Moves slots on until each has a word to itself; false if one runs out. */
function takeDistinctWords(slots: readonly Slot[]): boolean {
  for (let slot = slots.findLast(mustGiveWay); slot; slot = slots.findLast(mustGiveWay)) {
    if (!slot.next()) return false;
  }
  return true;
}

/**
 * Each slot says where the phrase would start. The width of the interval around these starts is the
 * number of moves that bring the words into order, and one within the slop counts `1 / (1 + width)`.
 * The earliest slot moves on. An interval does not count if that merely narrows it: if the slot
 * overtakes no other, and the end stays where it is.
 */
export function matchLoosely(slop: number): Matcher {
  return (slots) => {
    let frequency = 0;
    let hasInterval = takeDistinctWords(slots);
    let first = earliest(slots);
    while (hasInterval) {
      const end = latestStart(slots);
      const width = end - first.start;
      let ahead = end;
      for (const slot of slots) if (slot !== first) ahead = Math.min(ahead, slot.start);

      hasInterval = first.next() && takeDistinctWords(slots);
      const hasNarrowed = hasInterval && first.start <= ahead && latestStart(slots) === end;
      if (hasNarrowed) continue;

      if (width <= slop) frequency += 1 / (1 + width);
      first = earliest(slots);
    }
    return frequency;
  };
}

/** For slots whose offsets are all 0. */
export function matchNear(distance: number, ordered: boolean): Matcher {
  return (slots) => {
    if (!ordered && !takeDistinctWords(slots)) return 0;
    for (let frequency = 0;;) {
      for (let i = 1; ordered && i < slots.length; i++) {
        if (!slots[i]!.reach(slots[i - 1]!.start + 1)) return frequency;
      }
      const first = earliest(slots);
      const span = latestStart(slots) + 1 - first.start;
      const gaps = span - slots.length;
      if (gaps <= distance) frequency += 1 / (1 + (ordered ? gaps : span));
      if (!first.next() || !ordered && !takeDistinctWords(slots)) return frequency;
    }
  };
}

export class PhraseScorer extends Scorer {
  readonly #slots: readonly Slot[];
  /** Rarest first. */
  readonly #cursors: readonly Postings[];
  readonly #match: Matcher;
  readonly #weight: Weight;
  readonly #norms: Uint8Array | undefined;
  readonly #subject: string;
  /** An exact phrase occurs no more often than any of its terms, which bounds its score. */
  readonly #isExact: boolean;
  #frequency = 0;
  #floor = -1;

  constructor(
    slots: readonly Slot[],
    match: Matcher,
    weight: Weight,
    norms: Uint8Array | undefined,
    subject: string,
  ) {
    super();
    this.#slots = slots;
    this.#cursors = slots.map(({ cursor }) => cursor).sort((a, b) => a.cost - b.cost);
    this.#match = match;
    this.#weight = weight;
    this.#norms = norms;
    this.#subject = subject;
    this.#isExact = match === matchExactly;
    this.cost = this.#cursors[0]!.cost;
    this.max = this.#isExact ? slots[0]!.cursor.max(weight) : weight.score(MANY, 1);
  }

  advance(target: number): number {
    const cursors = this.#cursors;
    for (let doc = cursors[0]!.advance(target); doc !== END;) {
      let next = doc;
      for (let i = 1; i < cursors.length && next === doc; i++) {
        const cursor = cursors[i]!;
        next = cursor.doc < doc ? cursor.advance(doc) : cursor.doc;
      }
      if (next === doc && this.#verify(doc)) return this.doc = doc;
      doc = cursors[0]!.advance(next === doc ? doc + 1 : next);
    }
    return this.doc = END;
  }

  #verify(doc: number): boolean {
    if (this.#isExact && this.#floor >= 0) {
      const most = this.#slots[0]!.cursor.frequency();
      if (this.#weight.score(most, this.#norms?.[doc] ?? 1) <= this.#floor) return false;
    }
    for (const slot of this.#slots) slot.begin();
    return (this.#frequency = this.#match(this.#slots)) > 0;
  }

  override raise(floor: number): void {
    this.#floor = floor;
  }

  score(): number {
    return this.#weight.score(this.#frequency, this.#norms?.[this.doc] ?? 1);
  }

  explain(): Explanation {
    return this.#weight.explain(this.#subject, this.#frequency, this.#norms?.[this.doc] ?? 1);
  }
}
