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

/**
 * Compares two texts by words and calls back with runs of what is the same (as the new text has
 * it), removed and added, in order.
 */
export function diffWords(
  before: ByteString,
  after: ByteString,
  expression: PosixRegex | undefined,
  emit: (kind: "context" | "old" | "new", text: ByteString) => void,
): void {
  // Whitespace is taken from the new text, so without one the old lines would lose their ends.
  if (after === "") return emit("old", before);

  const oldWords = [...wordsOf(before, expression)];
  const newWords = [...wordsOf(after, expression)];
  const asLines = (text: ByteString, words: readonly Span[]) =>
    fromByteString(joinLines(words.map(({ start, end }) => text.slice(start, end))));
  const changes = diffLines(asLines(before, oldWords), asLines(after, newWords), {
    indentHeuristic: false,
  });

  const put = (kind: "context" | "old" | "new", { start, end }: Span): void => {
    if (end > start) emit(kind, (kind === "old" ? before : after).slice(start, end));
  };
  let shown = 0;
  for (const change of changes) {
    const added = spanOf(newWords, change.newStart, change.newCount);
    put("context", { start: shown, end: added.start });
    put("old", spanOf(oldWords, change.oldStart, change.oldCount));
    put("new", added);
    shown = added.end;
  }
  put("context", { start: shown, end: after.length });
}
