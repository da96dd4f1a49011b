/** The stemmer of M. F. Porter, "An algorithm for suffix stripping" (1980). */
import { suffixes, Word } from "./word.ts";

// A group's name is the replacement of its suffixes.
const STEP_2_GROUPS = {
  tion: "tional",
  ence: "enci",
  ance: "anci",
  able: "abli",
  ent: "entli",
  e: "eli",
  ize: "izer ization",
  ate: "ational ation ator",
  al: "alli alism aliti",
  ful: "fulness",
  ous: "ousli ousness",
  ive: "iveness iviti",
  ble: "biliti",
};
const STEP_2 = suffixes(STEP_2_GROUPS);
const REVISED_STEP_2 = suffixes({ ...STEP_2_GROUPS, ble: "biliti bli", log: "logi" });
const STEP_3 = suffixes({ al: "alize", ic: "icate iciti ical", "": "ative ful ness" });
const STEP_4 = suffixes({
  plain: "al ance ence er ic able ible ant ement ment ent ou ism ate iti ous ive ize",
  ion: "ion",
});
const SHORT_SYLLABLE = /[^aeiouy][aeiouy][^aeiouywxY]$/;

function removeParticiple(word: Word, r1: number, isRevised: boolean): void {
  if (word.endsWith("eed")) return void word.cut(r1, "ee");
  if (!(word.endsWith("ed") || word.endsWith("ing"))) return;
  if (!/[aeiouy]/.test(word.text.slice(0, word.at))) return;
  word.cut();
  const { text } = word;
  const double = isRevised ? /([^aeiouylsz])\1$/ : /([bdfgmnprt])\1$/;
  if (double.test(text)) word.text = text.slice(0, -1);
  else if (/(?:at|bl|iz)$/.test(text) || (text.length === r1 && SHORT_SYLLABLE.test(text))) {
    word.text += "e";
  }
}

function strip(text: string, isRevised: boolean): string {
  // Y stands for a y that is a consonant.
  const word = new Word(text.replace(/(^|[aeiouy])y/g, "$1Y"), "aeiouy");
  const r1 = word.region();
  const r2 = word.region(r1);
  word.remove("sses", 0, "ss") || word.remove("ies", 0, "i") || word.endsWith("ss") ||
    word.remove("s");
  removeParticiple(word, r1, isRevised);
  if (/[yY]$/.test(word.text) && /[aeiouy]./.test(word.text)) {
    word.text = `${word.text.slice(0, -1)}i`;
  }
  const second = word.find<string>(isRevised ? REVISED_STEP_2 : STEP_2);
  if (second !== undefined) word.cut(r1, second);
  const third = word.find(STEP_3);
  if (third !== undefined) word.cut(r1, third);
  const fourth = word.find(STEP_4);
  if (fourth === "plain" || (fourth === "ion" && word.follows("st"))) word.cut(r2);
  word.remove("e", SHORT_SYLLABLE.test(word.text.slice(0, -1)) ? r2 : r1);
  word.remove("ll", r2 - 1, "l");
  return isRevised && word.text === text ? text : word.text.replaceAll("Y", "y");
}

/** Returns the stem of a word in lower case, as Snowball's `porter` does. */
export function stem(text: string): string {
  return strip(text, false);
}

/**
 * Returns the stem with the changes of Porter's own programs, which Lucene follows: words of two
 * letters stay, and the endings -bli and -logi are known.
 */
export function revisedStem(text: string): string {
  return text.length <= 2 ? text : strip(text, true);
}
