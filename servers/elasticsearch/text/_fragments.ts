/** Cuts the fragments around marks out of a field's values, which are joined by one character each. */
import type { Mark } from "./_marks.ts";

/** A stretch of the text, with the marks in it. */
export interface Fragment {
  start: number;
  end: number;
  marks: Mark[];
}

/** A full stop ends a sentence unless a small letter follows, as after "e.g.". */
const SENTENCE_END =
  /(?:\.["')\]’”]{0,3}\s+(?![\s\p{Ll}])|[!?]["')\]’”]{0,3}\s+|[。！？]|\n\s*\n)/gu;
/** The farthest that a cut moves to fall between words. Chinese and Japanese have no spaces. */
const MAX_WORD_LENGTH = 30;

/** Moves a cut outwards, in the direction `step`, to the edge of its word. */
export function wordEdge(text: string, at: number, step: 1 | -1, limit: number): number {
  for (let edge = at; Math.abs(edge - at) <= MAX_WORD_LENGTH; edge += step) {
    if (edge === limit || /\s/.test(text[step > 0 ? edge : edge - 1]!)) return edge;
  }
  return (text.charCodeAt(at) & 0xfc00) === 0xdc00 ? at + step : at;
}

/** Makes the fragments of the value from `from` to `to`, which has the marks. */
export function cutFragments(
  text: string,
  from: number,
  to: number,
  marks: Mark[],
  length: number,
): Fragment[] {
  const edges = [from];
  for (const { 0: found, index } of text.slice(from, to).matchAll(SENTENCE_END)) {
    edges.push(from + index + found.length);
  }
  edges.push(to);
  const fragments: Fragment[] = [];
  let sentence = 0;
  for (const mark of marks) {
    const last = fragments.at(-1);
    if (last && mark.start < last.end) {
      last.marks.push(mark);
      last.end = Math.max(last.end, mark.end);
      continue;
    }
    while (edges[sentence + 1]! <= mark.start) sentence++;
    let start = Math.max(edges[sentence]!, last?.end ?? 0);
    let next = sentence + 1;
    while (edges[next + 1]! - start <= length) next++;
    let end = edges[next]!;
    if (length > 0 && end - start > length) {
      // A third of the room goes before the first match, and whatever the sentence's end leaves over.
      const wanted = Math.min(mark.start - Math.floor(length / 3), end - length);
      if (wanted > start) start = wordEdge(text, wanted, -1, start);
      if (start + length < end) end = wordEdge(text, start + length, 1, end);
    }
    fragments.push({ start, end: Math.max(end, mark.end), marks: [mark] });
  }
  return fragments;
}

/**
 * Scores a fragment like a small document by BM25, with a slight preference for the text's start.
 * Source: Lucene's formula for passages.
 */
export function scoreOf({ start, end, marks }: Fragment): number {
  const counts = new Map<string, number>();
  const saturation = 1.2 * (0.25 + 0.75 * (end - start) / 87);
  const share = (count: number) => count / (count + saturation);
  let score = 0;
  for (const { term, weight } of marks) {
    const count = counts.get(term) ?? 0;
    counts.set(term, count + 1);
    score += weight * (share(count + 1) - share(count));
  }
  return score * (1 + 1 / Math.log(87 + start));
}
