/**
 * An Irish stemmer, on the suffix lists that Jim O'Regan contributed to Snowball. Its regions are those
 * that snowballstem.org describes.
 */
import { applyStep, type Rule, step } from "./rules.ts";
import { Word } from "./word.ts";

/** What eclipsis puts in front of a word's first letter, and the prefixes that are written with a mark. */
const PREFIX = /^(?:[hnt]-|[dmb]'|bh(?=f)|m(?=b)|g(?=c)|n(?=[dg])|b(?=p)|t(?=s)|d(?=t))/;
/** Lenition puts an `h` behind the first letter. */
const LENITION = /(?<=^(?:[sbcdfgmpt]|d'f))h/;
const NOUNS = step<Rule>([
  { region: "r1", suffixes: "abh aibh aimh amh aíocht aíochta eabh eamh ibh imh íocht íochta" },
  { region: "r2", suffixes: "ire irí aire airí" },
]);
const DERIVATIONS = step<Rule>([
  { region: "r2", suffixes: "ach acht achta achtúil each eacht eachta eachtúil" },
  { replacement: "arc", suffixes: "arcacht arcachtaí arcachta" },
  { replacement: "gin", suffixes: "gineach gineas ginis" },
  { replacement: "graf", suffixes: "grafaíoch grafaíocht grafaíochta grafaíochtaí" },
  { replacement: "paite", suffixes: "paite patach pataigh patacha" },
  { replacement: "óid", suffixes: "óideach óideacha óidigh" },
]);
const VERBS = step<Rule>([
  { region: "rv", suffixes: "imid aimid ímid aímid faidh fidh" },
  { region: "r1", suffixes: "ain eadh adh áil tear tar" },
]);

function withoutMutation(text: string): string {
  if (text.startsWith("d'")) return text.replace(LENITION, "").slice(2);
  return text.replace(PREFIX.test(text) ? PREFIX : LENITION, "");
}

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(withoutMutation(text), "aeiouáéíóú");
  const r1 = word.region();
  const regions = { rv: word.after(true, 0), r1, r2: word.region(r1) };

  for (const table of [NOUNS, DERIVATIONS, VERBS]) applyStep(word, table, regions);
  return word.text;
}
