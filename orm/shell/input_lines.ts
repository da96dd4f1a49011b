// Piped input of the shells, whose encoding a statement in it may change.
import { Buffer, isAscii, isUtf8 } from "node:buffer";

const NEWLINE = 10;
/** Enough to see which statement comes next. */
const LOOKAHEAD_BYTES = 256;

/** Regroups bytes so that each chunk but the last ends a line. The unfinished rest comes with it. */
async function* wholeLines(input: AsyncIterable<Uint8Array>): AsyncGenerator<[Buffer, number]> {
  let partial: Uint8Array[] = [];
  for await (const chunk of input) {
    partial.push(chunk);
    if (!chunk.includes(NEWLINE)) continue;
    const bytes = Buffer.concat(partial);
    const end = bytes.lastIndexOf(NEWLINE) + 1;
    partial = [bytes.subarray(end)];
    yield [bytes, end];
  }
  const rest = Buffer.concat(partial);
  yield [rest, rest.length];
}

function countLines(bytes: Buffer): number {
  let count = 0;
  for (let at = -1; (at = bytes.indexOf(NEWLINE, at + 1)) >= 0;) count++;
  return count;
}

/**
 * Yields whole lines, with the start of the input that has arrived after them. They are decoded only when
 * they are asked for: by `decode`, or as UTF-8 if that returns nothing.
 */
export async function* inputLines(
  input: AsyncIterable<Uint8Array>,
  decode: (lines: Uint8Array) => string | undefined,
): AsyncGenerator<[lines: string, ahead: string]> {
  let number = 1;
  for await (const [bytes, length] of wholeLines(input)) {
    const all = bytes.subarray(0, length);
    const isUniform = isAscii(all) || (isUtf8(all) && !/client_encoding/i.test(all.toString()));
    for (let start = 0, end; start < length; start = end) {
      end = isUniform ? length : bytes.indexOf(NEWLINE, start) + 1 || length;
      const lines = bytes.subarray(start, end);
      const decoded = isAscii(lines) ? undefined : decode(lines);
      if (decoded === undefined && !isUtf8(lines)) {
        throw new Error(
          `Line ${number} of the input is not UTF-8. Save it as UTF-8, or for ` +
            '"postgres shell" begin it with SET client_encoding.',
        );
      }
      const text = decoded ?? lines.toString();
      yield [
        // floor-ignore: a statement may name the encoding of the lines after it.
        number === 1 ? text.replace(/^\ufeff/, "") : text,
        bytes.toString("utf8", end, end + LOOKAHEAD_BYTES),
      ];
      number += countLines(lines);
    }
  }
}
