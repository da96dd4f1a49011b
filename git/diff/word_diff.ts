/**
 * Differences between words: what `--word-diff` shows.
 *
 * @module
 */
import { type ByteString, fromByteString, joinLines } from "../_bytes.ts";
import type { PosixRegex } from "../posix_regex.ts";
import { diffLines } from "./line_diff.ts";

/** The place of a word, or of several, in a text. */
interface Span {
  readonly start: number;
  readonly end: number;
}

/** The words of a text: the matches of an expression, or else the runs without whitespace. */
function* wordsOf(text: ByteString, expression: PosixRegex | undefined): Generator<Span> {
  if (expression === undefined) {
    for (const { 0: word, index } of text.matchAll(/[^\t\n\r ]+/g)) {
      yield { start: index, end: index + word.length };
    }
    return;
  }

  for (let from = 0; from < text.length;) {
    const match = expression.exec(text, from);
    if (match === undefined) return;

    // git-diff: a match that contains a line feed is cut there.
    const { start } = match;
    const end = start + text.slice(start, match.end).split("\n", 1)[0]!.length;
    if (end > start) yield { start, end };
    from = Math.max(end, start + 1);
  }
}

/** The span of `count` words from the word `first` on. No words are the point behind the previous. */
function spanOf(words: readonly Span[], first: number, count: number): Span {
  const end = words[first + count - 1]?.end ?? 0;
  return { start: count === 0 ? end : words[first]!.start, end };
}

/** Words that are in both texts, or only in the old or the new one. */
interface Run {
  readonly kind: "context" | "old" | "new";
  readonly text: ByteString;
}

/** The places of the new text that differ, each with the old text that stood there. */
function replacements(
  before: ByteString,
  after: ByteString,
  expression: PosixRegex | undefined,
): (Span & { was: ByteString })[] {
  const [old, now] = [before, after].map((text) => {
    const words = [...wordsOf(text, expression)];
    return {
      words,
      list: fromByteString(joinLines(words.map(({ start, end }) => text.slice(start, end)))),
    };
  });

  return diffLines(old!.list, now!.list, { indentHeuristic: false }).map((change) => {
    const { start, end } = spanOf(old!.words, change.oldStart, change.oldCount);
    return {
      ...spanOf(now!.words, change.newStart, change.newCount),
      was: before.slice(start, end),
    };
  });
}

/** Compares two texts by words. The runs are the new text, cut up, with the removed words put in. */
export function diffWords(
  before: ByteString,
  after: ByteString,
  expression: PosixRegex | undefined,
): Run[] {
  // Whitespace is taken from the new text, so without one the old lines would lose their ends.
  const places = after === ""
    ? [{ start: 0, end: 0, was: before }]
    : replacements(before, after, expression);
  const cuts = [0, ...places.flatMap(({ start, end }) => [start, end])];

  return cuts.map((cut, i) => after.slice(cut, cuts[i + 1]))
    .flatMap((text, i): Run[] =>
      i % 2 === 0
        ? [{ kind: "context", text }]
        : [{ kind: "old", text: places[i >> 1]!.was }, { kind: "new", text }]
    )
    .filter(({ text }) => text !== "");
}
