/** The Swedish stemmer, as snowballstem.org describes it. */
import { suffixes, Word } from "./word.ts";

const INFLECTIONS = suffixes({
  plain:
    `a arna erna heterna orna ad e ade ande arne are aste en anden aren heten ern ar er heter or as
    arnas ernas ornas es ades andes ens arens hetens erns at andet het ast`,
  s: "s",
});
const CONSONANT_PAIRS = suffixes({ pair: "dd gd nn dt gt kt tt" });
const DERIVATIONS = suffixes({ plain: "lig ig els", t: "löst fullt" });

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text, "aeiouyäåö");
  const r1 = Math.max(word.region(), 3);
  const inflection = word.find(INFLECTIONS, r1);
  if (inflection === "plain" || (inflection === "s" && word.follows("bcdfghjklmnoprtvy"))) {
    word.cut();
  }
  if (word.find(CONSONANT_PAIRS, r1)) word.text = word.text.slice(0, -1);
  const derivation = word.find(DERIVATIONS, r1);
  if (derivation === "plain") word.cut();
  else if (derivation === "t") word.remove("t");
  return word.text;
}
