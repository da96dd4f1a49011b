/** The Norwegian stemmer, as snowballstem.org describes it. */
import { suffixes, Word } from "./word.ts";

const INFLECTIONS = suffixes({
  plain: `a ande ane ar as ast e ede edes en ende endes ene enes ens er ers es et ets het heten
    hetene hetenes hetens heter`,
  s: "s",
  er: "erte ert",
});
const DERIVATIONS = suffixes({ plain: `eig eleg elig elov els hetslov ig leg lig lov slov` });

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text, "aeiouyæåø");
  const r1 = Math.max(word.region(), 3);
  const inflection = word.find(INFLECTIONS, r1);
  const takesS = word.follows("bcdfghjlmnoprtvyz") ||
    (word.follows("k") && !word.isVowel(word.at - 2));
  if (inflection && (inflection !== "s" || takesS)) word.cut(0, inflection === "er" ? "er" : "");
  if (word.endsWith("dt", r1) || word.endsWith("vt", r1)) word.remove("t");
  if (word.find(DERIVATIONS, r1)) word.cut();
  return word.text;
}
