/** The Irish stemmer, as snowballstem.org describes it. */
import { suffixes, Word } from "./word.ts";

/** The changes at the start of a word: a prefix, an eclipsis or a lenition. The groups keep the letter itself. */
const MUTATION = /^(?:[hnt]-|d'(f)h|[dmb]'|bh(f)|m(b)|g(c)|n([dg])|b(p)|t(s)|d(t)|([sbcdfgmpt])h)/;
const NOUNS = suffixes({
  r1: `abh aibh aimh amh aíocht aíochta eabh eamh ibh imh íocht íochta`,
  r2: "ire irí aire airí",
});
const DERIVATIONS = suffixes({
  plain: `ach acht achta achtúil each eacht eachta eachtúil`,
  arc: "arcacht arcachtaí arcachta",
  gin: "gineach gineas ginis",
  graf: "grafaíoch grafaíocht grafaíochta grafaíochtaí",
  paite: "paite patach pataigh patacha",
  óid: "óideach óideacha óidigh",
});
const VERBS = suffixes({ rv: "imid aimid ímid aímid faidh fidh", r1: "ain eadh adh áil tear tar" });

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text.replace(MUTATION, "$1$2$3$4$5$6$7$8$9"), "aeiouáéíóú");
  const regions = { rv: word.after(true, 0), r1: word.region(), r2: word.region(word.region()) };
  const noun = word.find(NOUNS);
  if (noun) word.cut(regions[noun]);
  const derivation = word.find(DERIVATIONS);
  if (derivation === "plain") word.cut(regions.r2);
  else if (derivation) word.cut(0, derivation);
  const verb = word.find(VERBS);
  if (verb) word.cut(regions[verb]);
  return word.text;
}
