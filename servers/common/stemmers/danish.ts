/** The Danish stemmer, as snowballstem.org describes it. */
import { suffixes, Word } from "./word.ts";

const INFLECTIONS = suffixes({
  plain: `e en ende endes ene enes ens er ere ered erede eren erende erendes erens erer eres eret
    erets erne ernes ers es et ethed ets hed heden hedens heder heds`,
  s: "s",
});
const CONSONANT_PAIRS = suffixes({ pair: "gd dt gt kt" });
const DERIVATIONS = suffixes({ plain: "ig lig elig els", t: "løst" });

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text, "aeiouyæåø");
  const r1 = Math.max(word.region(), 3);
  const shortenPair = (): void => {
    if (word.find(CONSONANT_PAIRS, r1)) word.text = word.text.slice(0, -1);
  };
  const inflection = word.find(INFLECTIONS, r1);
  if (inflection === "plain" || (inflection === "s" && word.follows("abcdfghjklmnoprtvyzå"))) {
    word.cut();
  }
  shortenPair();
  word.remove("igst", 0, "ig");
  const derivation = word.find(DERIVATIONS, r1);
  if (derivation === "t") word.remove("t");
  else if (derivation && word.cut()) shortenPair();
  const isDouble = word.text.length > r1 && /([b-df-hj-np-tv-xz])\1$/.test(word.text);
  return isDouble ? word.text.slice(0, -1) : word.text;
}
