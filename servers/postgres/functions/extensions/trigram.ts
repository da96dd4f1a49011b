/** The extension `pg_trgm` (PostgreSQL 15, appendix F.35). */
import { encodeUtf8 } from "../../types/binary.ts";
import { lowerCase } from "../../types/text.ts";
import { type CallContext, SqlArray } from "../../types/type.ts";
import { Library } from "../library.ts";

/** The trigrams of a text in order. A word's first starts with two blanks, and its last ends with one. */
function trigramsOf(text: string): string[] {
  const trigrams: string[] = [];
  for (const [word] of lowerCase(text).matchAll(/[\p{Alphabetic}\p{Nd}]+/gu)) {
    let [first, second] = [" ", " "];
    for (const third of `${word} `) {
      trigrams.push(first + second + third);
      [first, second] = [second, third];
    }
  }
  return trigrams;
}

function ratio(shared: number, left: number, right: number): number {
  return shared && Math.fround(shared / (left + right - shared));
}

function similarity(a: string, b: string): number {
  const [left, right] = [new Set(trigramsOf(a)), new Set(trigramsOf(b))];
  return ratio([...left].filter((trigram) => right.has(trigram)).length, left.size, right.size);
}

/**
 * The greatest similarity with a stretch of the text, of whole words if `isStrict`. As in PostgreSQL
 * the search is greedy: the start of the stretch never moves back.
 */
function wordSimilarity(
  context: CallContext,
  word: string,
  text: string,
  isStrict: boolean,
): number {
  const [wanted, trigrams] = [new Set(trigramsOf(word)), trigramsOf(text)];
  let start = isStrict ? 0 : trigrams.findIndex((trigram) => wanted.has(trigram));
  let best = 0;
  for (let end = start; end >= 0 && end < trigrams.length; end++) {
    if (isStrict ? !trigrams[end]!.endsWith(" ") : !wanted.has(trigrams[end]!)) continue;
    context.checkInterrupt();
    const seen = new Set<string>();
    let [shared, bestHere] = [0, 0];
    for (let at = end, first = start; at >= first; at--) {
      const trigram = trigrams[at]!;
      if (!seen.has(trigram) && wanted.has(trigram)) shared++;
      seen.add(trigram);
      const here = ratio(shared, wanted.size, seen.size);
      if (here < bestHere || (isStrict && !trigram.startsWith("  "))) continue;
      [bestHere, start] = [here, at];
    }
    best = Math.max(best, bestHere);
  }
  return best;
}

/** The three bytes that PostgreSQL stores: the characters, or else part of its legacy CRC-32 of them. */
function compacted(trigram: string): Int8Array {
  const bytes = encodeUtf8(trigram);
  if (bytes.length === 3) return Int8Array.from(bytes);
  const sum = ~bytes.reduce((crc, byte) => {
    let entry = (crc >>> 24) ^ byte;
    // floor-ignore: PostgreSQL's legacy CRC shifts the other way than zlib's
    for (let bit = 0; bit < 8; bit++) entry = (entry >>> 1) ^ (entry & 1 ? 0xedb88320 : 0);
    return entry ^ (crc << 8);
  }, -1);
  return Int8Array.of(sum, sum >> 8, sum >> 16);
}

function showTrigrams(text: string): SqlArray {
  const sorted = Array.from(new Set(trigramsOf(text)), compacted)
    .sort((a, b) => a[0]! - b[0]! || a[1]! - b[1]! || a[2]! - b[2]!);
  return new SqlArray(sorted.map((bytes) => {
    const characters = String.fromCharCode(...bytes);
    if (/^[ \da-zA-Z]+$/.test(characters)) return characters;
    return `0x${Array.from(bytes, (byte) => (byte & 255).toString(16).padStart(2, "0")).join("")}`;
  }));
}

function threshold(context: CallContext, name = "similarity"): number {
  return Number(context.setting(`pg_trgm.${name}_threshold`));
}

export function defineTrigrams({ registry }: Library): void {
  const library = new Library(registry, "pg_trgm");
  library.scalar("similarity(text, text) -> float4", similarity);
  library.scalar(
    "text <-> text as similarity_dist -> float4",
    (a, b) => Math.fround(1 - similarity(a, b)),
  );
  library.contextual(
    "text % text as similarity_op -> bool",
    (context, a, b) => similarity(a, b) >= threshold(context),
  );
  library.contextual("show_limit() -> float4", (context) => Math.fround(threshold(context)));
  library.scalar("show_trgm(text) -> text[]", showTrigrams);
  for (
    const [name, left, right] of [["word_similarity", "<", ">"], [
      "strict_word_similarity",
      "<<",
      ">>",
    ]]
  ) {
    const measure = (context: CallContext, a: string, b: string) =>
      wordSimilarity(context, a, b, left === "<<");
    const distance: typeof measure = (context, a, b) => Math.fround(1 - measure(context, a, b));
    const isNear = (context: CallContext, a: string, b: string) =>
      measure(context, a, b) >= threshold(context, name);
    library.contextual(`${name}(text, text) -> float4`, measure, {});
    library.contextual(`text ${left}% text -> bool`, isNear);
    library.contextual(`text %${right} text -> bool`, (context, a, b) => isNear(context, b, a));
    library.contextual(`text ${left}<-> text -> float4`, distance, {});
    library.contextual(
      `text <->${right} text -> float4`,
      (context, a, b) => distance(context, b, a),
      {},
    );
  }
}
