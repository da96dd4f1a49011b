/**
 * SASLprep (RFC 4013), the profile of stringprep (RFC 3454) that passwords go through before SCRAM
 * hashes them. The tables are those of RFC 3454's appendices, for Unicode 3.2.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { partitionPoint } from "../../_internal/partition_point.ts";

/**
 * A set of code points, as the lengths of the runs that are outside and inside it by turns, from
 * U+0000 on: `[65, 26]` is A to Z. Pairs of code points would add 7 KB to every client's bundle.
 */
type Runs = readonly number[];

/** For each set that has been used, the code point after each of its runs. */
const runEnds = new Map<Runs, number[]>();

function has(runs: Runs, codePoint: number): boolean {
  const ends = getOrInsert(runEnds, runs, () => {
    let end = 0;
    return runs.map((length) => end += length);
  });
  return partitionPoint(0, ends.length, (i) => ends[i]! <= codePoint) % 2 === 1;
}

/** Table A.1: not assigned in Unicode 3.2. */
// deno-fmt-ignore
const UNASSIGNED: Runs = [
  545, 1, 18, 28, 94, 2, 63, 17, 80, 16, 16, 4, 2, 4, 1, 3, 1, 5, 7, 1, 1, 1, 20, 1, 44, 1, 39, 9,
  135, 1, 71, 1, 38, 2, 2, 6, 16, 33, 38, 2, 7, 1, 39, 1, 2, 6, 17, 1, 23, 1, 10, 11, 27, 5, 5, 23,
  1, 14, 1, 3, 1, 1, 26, 5, 22, 10, 142, 2, 15, 1, 14, 1, 30, 3, 27, 53, 50, 335, 3, 1, 53, 2, 18,
  2, 5, 3, 25, 16, 3, 1, 8, 2, 2, 2, 22, 1, 7, 1, 1, 3, 4, 2, 1, 1, 7, 2, 2, 2, 3, 9, 1, 4, 2, 1, 5,
  2, 21, 7, 1, 2, 6, 4, 2, 2, 22, 1, 7, 1, 2, 1, 2, 1, 2, 2, 1, 1, 5, 4, 2, 2, 3, 11, 4, 1, 1, 7,
  15, 12, 3, 1, 7, 1, 1, 1, 3, 1, 22, 1, 7, 1, 2, 1, 5, 2, 10, 1, 3, 1, 3, 2, 1, 15, 1, 5, 10, 17,
  3, 1, 8, 2, 2, 2, 22, 1, 7, 1, 2, 2, 4, 2, 8, 3, 2, 2, 3, 8, 2, 4, 2, 1, 3, 4, 11, 17, 2, 1, 6, 3,
  3, 1, 4, 3, 2, 1, 1, 1, 2, 3, 2, 3, 3, 3, 8, 1, 3, 4, 5, 3, 3, 1, 4, 9, 1, 15, 12, 14, 3, 1, 8, 1,
  3, 1, 23, 1, 10, 1, 5, 4, 7, 1, 3, 1, 4, 7, 2, 9, 2, 4, 10, 18, 2, 1, 8, 1, 3, 1, 23, 1, 10, 1, 5,
  4, 7, 1, 3, 1, 4, 7, 2, 7, 1, 1, 2, 4, 10, 18, 2, 1, 8, 1, 3, 1, 23, 1, 16, 4, 6, 2, 3, 1, 4, 9,
  1, 8, 2, 4, 10, 18, 2, 1, 18, 3, 24, 1, 9, 1, 1, 2, 7, 3, 1, 4, 6, 1, 1, 1, 8, 18, 3, 12, 58, 4,
  29, 37, 2, 1, 1, 2, 2, 1, 1, 2, 1, 6, 4, 1, 7, 1, 3, 1, 1, 1, 1, 2, 2, 1, 13, 1, 3, 2, 5, 1, 1, 1,
  6, 2, 10, 2, 2, 34, 72, 1, 34, 6, 27, 4, 8, 1, 36, 1, 15, 2, 1, 48, 34, 1, 5, 1, 2, 1, 7, 3, 4, 6,
  26, 70, 38, 10, 41, 2, 1, 4, 90, 5, 68, 5, 82, 6, 7, 1, 63, 1, 1, 1, 4, 2, 7, 1, 1, 1, 4, 2, 39,
  1, 1, 1, 4, 2, 31, 1, 1, 1, 4, 2, 7, 1, 1, 1, 4, 2, 7, 1, 7, 1, 23, 1, 31, 1, 1, 1, 4, 2, 7, 1,
  39, 1, 19, 6, 28, 35, 85, 12, 630, 9, 29, 3, 81, 15, 13, 1, 7, 11, 23, 9, 20, 12, 13, 1, 3, 1, 2,
  12, 93, 3, 10, 22, 15, 1, 10, 6, 88, 8, 42, 1366, 156, 4, 90, 6, 22, 2, 6, 2, 38, 2, 6, 2, 8, 1,
  1, 1, 1, 1, 1, 1, 31, 2, 53, 1, 15, 1, 14, 2, 6, 1, 19, 2, 3, 1, 9, 1, 83, 4, 1, 7, 5, 6, 8, 2,
  27, 17, 18, 30, 27, 21, 59, 2, 15, 7, 49, 12, 575, 49, 39, 25, 11, 21, 159, 1, 276, 2, 2, 1, 101,
  2, 10, 119, 4, 1, 4, 2, 28, 1, 35, 1, 1, 1, 4, 3, 1, 1, 7, 2, 52, 3, 24, 1, 14, 17, 28, 4, 784,
  896, 26, 1, 89, 12, 214, 26, 12, 4, 64, 1, 86, 2, 103, 5, 40, 4, 94, 1, 40, 56, 45, 3, 36, 13, 43,
  3, 77, 4, 47, 1, 119, 4, 99, 2, 31, 1, 6582, 74, 20902, 90, 1165, 3, 55, 1849, 11172, 92, 8750, 2,
  59, 149, 7, 12, 5, 5, 26, 1, 5, 1, 1, 1, 2, 1, 2, 1, 108, 33, 365, 16, 64, 2, 54, 8, 45, 3, 16,
  16, 4, 12, 23, 2, 10, 1, 19, 1, 4, 4, 5, 1, 135, 2, 1, 1, 190, 3, 6, 2, 6, 2, 6, 2, 3, 3, 7, 1, 7,
  10, 7, 768, 31, 1, 4, 12, 27, 181, 38, 2, 38, 52146, 246, 10, 39, 3, 180, 546, 85, 1, 71, 1, 2, 2,
  1, 2, 2, 2, 4, 1, 12, 1, 1, 1, 4, 1, 2, 1, 65, 1, 4, 2, 8, 1, 7, 1, 28, 1, 4, 1, 5, 1, 1, 3, 7, 1,
  338, 4, 290, 4, 50, 10238, 42713, 20777, 542, 1504, 2, 65534, 2, 65534, 2, 65534, 2, 65534, 2,
  65534, 2, 65534, 2, 65534, 2, 65534, 2, 65534, 2, 65534, 2, 65534, 2, 1, 1, 30, 96, 65406,
];

/** Table B.1: commonly mapped to nothing. */
// deno-fmt-ignore
const MAPPED_TO_NOTHING: Runs = [
  173, 1, 673, 1, 5302, 1, 4, 3, 2045, 3, 82, 1, 56735, 16, 239, 1,
];

/** Table C.1.2: spaces that are not ASCII. */
// deno-fmt-ignore
const MAPPED_TO_SPACE: Runs = [
  160, 1, 5599, 1, 2431, 12, 35, 1, 47, 1, 4000, 1,
];

/** Tables C.1.2, C.2.1, C.2.2, C.3 to C.9: prohibited output (RFC 4013, section 2.3). */
// deno-fmt-ignore
const PROHIBITED: Runs = [
  0, 32, 95, 34, 671, 2, 923, 1, 49, 1, 3952, 1, 397, 1, 2033, 16, 24, 8, 47, 5, 6, 6, 3968, 12, 4,
  1, 43007, 8448, 1232, 32, 271, 1, 249, 7, 53619, 8, 11907, 2, 65534, 2, 65534, 2, 65534, 2, 65534,
  2, 65534, 2, 65534, 2, 65534, 2, 65534, 2, 65534, 2, 65534, 2, 65534, 2, 65534, 2, 1, 1, 30, 96,
  65406, 131074,
];

/** Table D.1: characters of right-to-left scripts (R and AL). Its runs span refused code points. */
// deno-fmt-ignore
const RIGHT_TO_LEFT: Runs = [
  1470, 1, 1, 1, 2, 1, 12, 37, 38, 48, 34, 3, 1, 101, 7, 1, 7, 2, 19, 23, 1, 27, 83, 38, 11, 1,
  6237, 1, 56077, 1, 1, 10, 1, 532, 18, 173, 115, 141,
];

/** Table D.2: characters of left-to-right scripts (L). Its runs span refused code points. */
// deno-fmt-ignore
const LEFT_TO_RIGHT: Runs = [
  65, 26, 6, 26, 47, 1, 10, 1, 4, 1, 5, 23, 1, 31, 1, 449, 2, 7, 14, 2, 14, 5, 9, 1, 139, 1, 11, 1,
  1, 110, 10, 131, 7, 256, 889, 55, 3, 4, 8, 4, 3, 1, 7, 10, 2, 13, 17, 56, 4, 3, 6, 6, 10, 11, 4,
  12, 2, 7, 10, 53, 4, 3, 24, 23, 2, 3, 14, 55, 3, 4, 8, 4, 3, 32, 18, 56, 3, 2, 1, 1, 6, 6, 10, 26,
  18, 61, 1, 12, 10, 99, 7, 4, 27, 95, 1, 5, 2, 5, 9, 108, 5, 7, 10, 112, 8, 3, 6, 89, 1, 2, 12, 7,
  8, 98, 1, 2, 9, 10, 9, 72, 2, 27, 1, 1, 1, 1, 5, 45, 20, 1, 5, 1, 2, 4, 50, 8, 1, 102, 4, 1, 6, 1,
  7, 24, 72, 1531, 5, 114, 14, 18, 3, 29, 14, 17, 15, 55, 7, 8, 1, 2, 11, 7, 1, 14, 38, 153, 1367,
  445, 1, 1, 3, 11, 3, 12, 4, 13, 5, 11, 17, 1, 98, 1, 13, 1, 130, 1, 4, 1, 2, 10, 1, 1, 3, 5, 6, 1,
  1, 1, 1, 1, 1, 4, 1, 3, 1, 7, 3, 3, 5, 5, 22, 36, 434, 69, 26, 1, 262, 78, 2843, 3, 25, 9, 7, 5,
  2, 5, 4, 86, 6, 3, 1, 90, 1, 328, 28, 81, 15, 29133, 1907, 20248, 1033, 26, 6, 26, 11, 119, 803,
  52839, 3, 9, 16, 2, 7, 30, 4, 1564, 10294, 983038,
];

/** Why {@linkcode saslprep} refused a string. */
export type SaslprepFault = "prohibited" | "unassigned" | "bidirectional";

/** The result of {@linkcode saslprep}: the prepared text, or why there is none. */
export type SaslprepResult =
  | { readonly ok: true; readonly text: string }
  | { readonly ok: false; readonly fault: SaslprepFault; readonly codePoint: number };

/**
 * Prepares a stored string: unassigned code points are refused.
 *
 * As PostgreSQL does, and other than RFC 3454 has it, it looks for what is refused before it
 * normalises: U+0340, which becomes U+0300, is refused. A server that prepared a password in that
 * way would otherwise not know it again. The rules of normalisation are those of the runtime's
 * Unicode, which differ from version 3.2 for four corrected ideographs.
 */
export function saslprep(input: string): SaslprepResult {
  // Most passwords; nothing in it is mapped or prohibited.
  if (/^[\x20-\x7e]*$/.test(input)) return { ok: true, text: input };
  let mapped = "";
  for (const character of input) {
    const codePoint = character.codePointAt(0)!;
    if (has(MAPPED_TO_SPACE, codePoint)) mapped += " ";
    else if (!has(MAPPED_TO_NOTHING, codePoint)) mapped += character;
  }
  let rightToLeft = -1;
  let leftToRight = -1;
  let first = -1;
  let last = -1;
  for (const character of mapped) {
    const codePoint = character.codePointAt(0)!;
    if (has(PROHIBITED, codePoint)) return { ok: false, fault: "prohibited", codePoint };
    if (has(UNASSIGNED, codePoint)) return { ok: false, fault: "unassigned", codePoint };
    if (has(RIGHT_TO_LEFT, codePoint)) rightToLeft = codePoint;
    if (has(LEFT_TO_RIGHT, codePoint)) leftToRight = codePoint;
    if (first < 0) first = codePoint;
    last = codePoint;
  }
  if (rightToLeft >= 0) {
    // RFC 3454, section 6: nothing left-to-right with it, and it begins and ends the string.
    const odd = leftToRight >= 0
      ? leftToRight
      : !has(RIGHT_TO_LEFT, first)
      ? first
      : !has(RIGHT_TO_LEFT, last)
      ? last
      : -1;
    if (odd >= 0) return { ok: false, fault: "bidirectional", codePoint: odd };
  }
  return { ok: true, text: mapped.normalize("NFKC") };
}

/**
 * A password as SCRAM hashes it. What SASLprep refuses is used as it is, as PostgreSQL's server and
 * library both do.
 */
export function preparePassword(password: string): string {
  const result = saslprep(password);
  return result.ok ? result.text : password;
}
