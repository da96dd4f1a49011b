/** The Dutch stemmer, as snowballstem.org describes it. */
import { suffixes, Word } from "./word.ts";

const VOWELS = "aeiouyè";
const INFLECTIONS = suffixes({ heid: "heden", en: "en ene", s: "s se" });
const DERIVATIONS = suffixes({ ing: "end ing", ig: "ig", lijk: "lijk", baar: "baar", bar: "bar" });

function undouble(word: Word): void {
  word.text = word.text.replace(/([kdt])\1$/, "$1");
}

/** Removes the suffix found if it follows a non-vowel, and then a doubled consonant. */
function cutAfterConsonant(word: Word, r1: number): boolean {
  if (word.isVowel(word.at - 1) || !word.cut(r1)) return false;
  undouble(word);
  return true;
}

function cutEn(word: Word, r1: number): void {
  if (!word.text.endsWith("gem", word.at)) cutAfterConsonant(word, r1);
}

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const marked = text.replace(/[äëïöüáéíóú]/g, (letter) => letter.normalize("NFD")[0]!)
    .replace(/^y/, "Y");
  const word = new Word(marked, VOWELS);
  word.markConsonants("i", "y");
  const r2 = word.region(word.region());
  const r1 = Math.max(word.region(), 3);
  const removeE = (): boolean => word.endsWith("e") && cutAfterConsonant(word, r1);
  const removeIg = (): boolean => word.endsWith("ig") && !word.follows("e") && word.cut(r2);
  const inflection = word.find(INFLECTIONS);
  if (inflection === "heid") word.cut(r1, "heid");
  else if (inflection === "en") cutEn(word, r1);
  else if (inflection === "s" && !word.follows(`${VOWELS}j`)) word.cut(r1);
  const hadE = removeE();
  if (word.endsWith("heid") && !word.follows("c") && word.cut(r2) && word.endsWith("en")) {
    cutEn(word, r1);
  }
  const derivation = word.find(DERIVATIONS);
  if (derivation === "ig") removeIg();
  else if (derivation && (derivation !== "bar" || hadE) && word.cut(r2)) {
    if (derivation === "lijk") removeE();
    else if (derivation === "ing" && !removeIg()) undouble(word);
  }
  return word.text.replace(/(?<=[^aeiouyè])([aeou])\1(?=[^aeiouyèI]$)/, "$1")
    .replace(/[IY]/g, (letter) => letter.toLowerCase());
}
