/**
 * Finds the old line that an edited line comes from, so that `blame` can look past a commit.
 *
 * The changed lines of both versions are compared word by word. A new line comes from the old line
 * that had the first word which it keeps.
 *
 * @module
 */
import { type ByteString, fromByteString } from "../_bytes.ts";
import { compareLines, type LineChange } from "../diff/line_diff.ts";
import { Lines } from "../diff/lines.ts";

/** A run of letters and digits, or any other character that is not whitespace. */
const WORD = /[\w\x80-\xff]+|\S/g;

/** The words of some lines, as a text with one word in each line. */
interface Words {
  readonly text: Lines;
  /** The line that each word was taken from. */
  readonly lineNumbers: readonly number[];
}

function splitWords(lines: Lines, ranges: readonly [start: number, count: number][]): Words {
  const words: ByteString[] = [];
  const lineNumbers: number[] = [];
  for (const [start, count] of ranges) {
    for (let line = start; line < start + count; line++) {
      for (const [word] of lines.text(line).matchAll(WORD)) {
        words.push(`${word}\n`);
        lineNumbers.push(line);
      }
    }
  }
  return { text: new Lines(fromByteString(words.join(""))), lineNumbers };
}

/** Maps each changed line that keeps a word to the old line which had that word. */
export function traceEditedLines(
  before: Lines,
  after: Lines,
  changes: readonly LineChange[],
): Map<number, number> {
  const older = splitWords(before, changes.map(({ oldStart, oldCount }) => [oldStart, oldCount]));
  const newer = splitWords(after, changes.map(({ newStart, newCount }) => [newStart, newCount]));
  const end = { oldStart: older.text.count, oldCount: 0, newStart: newer.text.count, newCount: 0 };

  const sources = new Map<number, number>();
  let word = 0;
  for (const change of [...compareLines(older.text, newer.text), end]) {
    // The words before a change are those that both versions have.
    for (; word < change.newStart; word++) {
      const line = newer.lineNumbers[word]!;
      const oldWord = word - change.newStart + change.oldStart;
      if (!sources.has(line)) sources.set(line, older.lineNumbers[oldWord]!);
    }
    word += change.newCount;
  }
  return sources;
}
