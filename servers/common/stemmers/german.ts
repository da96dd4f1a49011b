/** The German stemmer, as snowballstem.org described it for Snowball 2. */
import { suffixes, Word } from "./word.ts";

const STEP_1 = suffixes({ plain: "em ern er", e: "e en es", s: "s" });
const STEP_2 = suffixes({ plain: "en er est", st: "st" });
const STEP_3 = suffixes({ ung: "end ung", ig: "ig ik isch", heit: "lich heit", keit: "keit" });
const PLAIN: Readonly<Record<string, string>> = { U: "u", Y: "y", ä: "a", ö: "o", ü: "u" };
const UMLAUTS: Readonly<Record<string, string>> = { ae: "ä", oe: "ö", ue: "ü" };

function removeDerivation(word: Word, r1: number, r2: number): void {
  switch (word.find(STEP_3)) {
    case "ung":
      if (word.cut(r2) && word.endsWith("ig") && !word.follows("e")) word.cut(r2);
      break;
    case "ig":
      if (!word.follows("e")) word.cut(r2);
      break;
    case "heit":
      if (word.cut(r2)) word.remove("er", r1) || word.remove("en", r1);
      break;
    case "keit":
      if (word.cut(r2)) word.remove("lich", r2) || word.remove("ig", r2);
  }
}

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  return stemMarked(mark(text));
}

/** The variant `german2`, which reads `ae`, `oe` and `ue` as umlauts. */
export function stemWithDigraphs(text: string): string {
  return stemMarked(mark(text).replace(/qu|[aou]e/g, (pair) => UMLAUTS[pair] ?? pair));
}

/** A capital stands for a u or y that is a consonant. */
function mark(text: string): string {
  return text.replaceAll("ß", "ss").replace(
    /([aeiouyäöü])([uy])(?=[aeiouyäöü])/g,
    (_, vowel: string, letter: string) => vowel + letter.toUpperCase(),
  );
}

function stemMarked(marked: string): string {
  const word = new Word(marked, "aeiouyäöü");
  const r1 = Math.max(word.region(), 3);
  const r2 = word.region(word.region());
  const first = word.find(STEP_1);
  if (first && (first !== "s" || word.follows("bdfghklmnrt")) && word.cut(r1) && first === "e") {
    word.remove("niss", 0, "nis");
  }
  const second = word.find(STEP_2);
  if (second === "plain" || (second === "st" && word.follows("bdfghklmnt", 3))) word.cut(r1);
  removeDerivation(word, r1, r2);
  return word.text.replace(/[UYäöü]/g, (letter) => PLAIN[letter]!);
}
