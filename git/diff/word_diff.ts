/**
 * Differences between words: what `--word-diff` shows.
 *
 * @module
 */
import { type ByteString, fromByteString, joinLines } from "../_bytes.ts";
import type { PosixRegex } from "../posix_regex.ts";
import { diffLines } from "./line_diff.ts";

/**
 * Cuts a text into gaps, at the even places, and words between them. A word is a match of the
 * expression, or else a run without whitespace.
 */
function piecesOf(text: ByteString, expression: PosixRegex | undefined): ByteString[] {
  if (expression === undefined) return text.split(/([^\t\n\r ]+)/);

  const cuts = [0];
  for (let from = 0, match; from < text.length && (match = expression.exec(text, from));) {
    // git-diff: a match that contains a line feed is cut there.
    const length = text.slice(match.start, match.end).search(/\n|$/);
    if (length > 0) cuts.push(match.start, match.start + length);
    from = match.start + Math.max(1, length);
  }
  return cuts.map((cut, at) => text.slice(cut, cuts[at + 1]));
}

/** Words that are in both texts, or only in the old or the new one. */
interface Run {
  readonly kind: "context" | "old" | "new";
  readonly text: ByteString;
}

/** Compares two texts by words. The runs are the new text, cut up, with the removed words put in. */
export function diffWords(
  before: ByteString,
  after: ByteString,
  expression: PosixRegex | undefined,
): Run[] {
  // Gaps are taken from the new text. Without one, the old text is one word, and keeps its own.
  const old = after === "" ? ["", before, ""] : piecesOf(before, expression);
  const now = piecesOf(after, expression);
  const wordList = (pieces: ByteString[]) =>
    fromByteString(joinLines(pieces.filter((_, at) => at % 2 === 1)));
  const changes = diffLines(wordList(old), wordList(now), { indentHeuristic: false });

  // Runs are cut off the end, so the places of the earlier words stay valid.
  const run = (kind: Run["kind"], pieces: ByteString[]): Run => ({ kind, text: pieces.join("") });
  const backwards = changes.toReversed().flatMap(({ oldStart, oldCount, newStart, newCount }) => [
    run("context", now.splice(2 * (newStart + newCount))),
    run("new", now.splice(2 * newStart + 1)),
    run("old", old.slice(2 * oldStart + 1, 2 * (oldStart + oldCount))),
  ]);
  return [run("context", now), ...backwards.reverse()].filter(({ text }) => text !== "");
}
