/** Finds the tokens of a text that make a query match. */
import type { QueryLeaf } from "../_field_info.ts";
import { requireRoom } from "../_room.ts";
import type { TokenSink } from "../analysis/analyzer.ts";

/** A stretch of text to mark. */
export interface Mark {
  start: number;
  end: number;
  /** The term. Fragments with several different terms are better than those that repeat one. */
  term: string;
  weight: number;
}

/** The heap that a mark takes after it was found, while it is sorted and put into a fragment. */
const LATER_MARK_BYTES = 200;
const MARKS_PER_CHECK = 4_096;

type Phrase = Extract<QueryLeaf, { slots: unknown }>;

/** A token that can stand in a slot of a phrase. */
interface Occurrence {
  readonly mark: Mark;
  readonly slot: number;
  readonly position: number;
  /** Its position, less that of its slot unless the order is free. */
  readonly shifted: number;
}

/** Keeps the occurrences in each window of the given width that fills all slots with distinct tokens. */
function inWindows(
  occurrences: Occurrence[],
  slots: number,
  width: number,
  keep: (mark: Mark) => void,
): void {
  occurrences.sort((one, other) => one.shifted - other.shifted);
  const filled = new Map<number, number>();
  const positions = new Map<number, number>();
  const add = (counts: Map<number, number>, key: number, change: number) => {
    const count = (counts.get(key) ?? 0) + change;
    if (count === 0) counts.delete(key);
    else counts.set(key, count);
  };
  let first = 0;
  let kept = 0;
  occurrences.forEach(({ slot, position, shifted }, last) => {
    add(filled, slot, 1);
    add(positions, position, 1);
    for (; shifted - occurrences[first]!.shifted > width; first++) {
      add(filled, occurrences[first]!.slot, -1);
      add(positions, occurrences[first]!.position, -1);
    }
    if (filled.size < slots || positions.size < slots) return;
    for (kept = Math.max(kept, first); kept <= last; kept++) keep(occurrences[kept]!.mark);
  });
}

/** Keeps, for each occurrence of the first slot, the nearest ones of the others in order. */
function inOrder(
  occurrences: Occurrence[],
  slots: number,
  width: number,
  keep: (mark: Mark) => void,
): void {
  const lists = Array.from({ length: slots }, (): Occurrence[] => []);
  for (const occurrence of occurrences) lists[occurrence.slot]!.push(occurrence);
  const cursors = lists.map(() => 0);
  for (const first of lists[0]!) {
    const chain = [first];
    for (let slot = 1; slot < slots; slot++) {
      const list = lists[slot]!;
      while ((list[cursors[slot]!]?.position ?? Infinity) <= chain.at(-1)!.position) {
        cursors[slot]!++;
      }
      if (cursors[slot] === list.length) return;
      chain.push(list[cursors[slot]!]!);
    }
    if (chain.at(-1)!.position - first.position <= width) chain.forEach(({ mark }) => keep(mark));
  }
}

/** Sorts marks, and joins those that overlap, as n-grams and synonyms do. */
function merged(marks: Mark[]): Mark[] {
  const result: Mark[] = [];
  for (const mark of marks.sort((one, other) => one.start - other.start)) {
    const last = result.at(-1);
    if (last === undefined || mark.start >= last.end) result.push({ ...mark });
    else {
      last.end = Math.max(last.end, mark.end);
      last.weight = Math.max(last.weight, mark.weight);
    }
  }
  return result;
}

/** Returns the function that finds the marks of some leaves in a field's tokens, in the order of the text. */
export function markFinder(
  leaves: readonly QueryLeaf[],
): (tokens: (sink: TokenSink) => void) => Mark[] {
  const patterns = leaves.filter((leaf) => "test" in leaf);
  const slotsByTerm = new Map<string, [Phrase, number][]>();
  for (const phrase of leaves.filter((leaf) => "slots" in leaf)) {
    phrase.slots.forEach(({ terms }, slot) => {
      for (const term of terms) {
        slotsByTerm.set(term, [...slotsByTerm.get(term) ?? [], [phrase, slot]]);
      }
    });
  }
  return (tokens) => {
    const marks: Mark[] = [];
    const found = new Map<Phrase, Occurrence[]>();
    let count = 0;
    const markOf = (term: string, start: number, end: number, weight: number): Mark => {
      if (++count % MARKS_PER_CHECK === 0) requireRoom(count * LATER_MARK_BYTES);
      return { start, end, term, weight };
    };
    tokens((term, position, start, end) => {
      if (start >= end) return;
      for (const leaf of patterns) {
        if (leaf.test(term)) marks.push(markOf(term, start, end, leaf.weight));
      }
      for (const [phrase, slot] of slotsByTerm.get(term) ?? []) {
        const mark = markOf(term, start, end, phrase.weight);
        const shifted = phrase.near ? position : position - phrase.slots[slot]!.position;
        if (!found.has(phrase)) found.set(phrase, []);
        found.get(phrase)!.push({ mark, slot, position, shifted });
      }
    });
    for (const [{ slots, slop, near }, occurrences] of found) {
      const select = near === "ordered" ? inOrder : inWindows;
      select(
        occurrences,
        slots.length,
        near ? slop + slots.length - 1 : slop,
        (mark) => marks.push(mark),
      );
    }
    return merged(marks);
  };
}
