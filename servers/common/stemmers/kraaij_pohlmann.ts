/**
 * The Dutch stemmer of Kraaij and Pohlmann, "Porter's stemming algorithm for Dutch" (1994). The paper shows
 * only some of the rules, so the tables have the suffixes and conditions of Snowball 2.2.
 */
import { type Regions, type Rule, step } from "./rules.ts";
import { type Suffixes, Word } from "./word.ts";

/** One way to take a suffix off. */
interface Change extends Omit<Rule, "suffixes"> {
  /** The part that is replaced, if it is longer than the suffix. */
  readonly ending?: string;
  /** What must stand in front of that part. */
  readonly after?: RegExp;
  /** A letter that must not stand there, inside R1. */
  readonly notAfter?: string;
  /** Whether the stem's last vowel is doubled, since its syllable is now closed. */
  readonly lengthens?: boolean;
}

/** Suffixes, and their changes, of which the first that fits is made. */
interface Choice {
  readonly suffixes: string;
  readonly changes: readonly Change[];
}

const CONSONANT = /[^aeiouy](?<!ij)$/;
const VOWEL = /(?:[aeiouy]|ij)$/;
const GLIDE = /(?:[aeiouy]|ij)[ij]$/;
const CLOSED_SYLLABLE = /(?:[aeiouy]|ij).$/;
const SYLLABLE = /^[^aeiouy]*(?:ij|[aeiouy])+?(?!(?<=i)j)[^aeiouy]/;
const SHORT_VOWEL = /(?<![aeiouy])(?:[aou]|(?<![aiou].|[^aeiouy][aiou]..)e)(?=[^aeiouywx]$)/;
const DOUBLE_CONSONANT = /([b-df-hj-np-tv-xz])\1$/;

const INFLECTIONS = step<Choice>([
  { suffixes: "'s", changes: [{}] },
  { suffixes: "s", changes: [{ region: "r1", after: CONSONANT, notAfter: "t" }] },
  { suffixes: "ies", changes: [{ region: "r1", replacement: "ie" }] },
  {
    suffixes: "es",
    changes: [{ ending: "ares", region: "r1", after: CONSONANT, lengthens: true }, {
      ending: "eres",
      region: "r1",
      after: CONSONANT,
    }, { region: "r1", after: CONSONANT, replacement: "e" }],
  },
  { suffixes: "aus", changes: [{ region: "r1", after: VOWEL, replacement: "au" }] },
  {
    suffixes: "en",
    changes: [
      { ending: "heden", region: "r1", replacement: "heid" },
      { ending: "nden", replacement: "nd" },
      { ending: "den", region: "r1", after: CONSONANT },
      { after: GLIDE },
      { region: "r1", after: CONSONANT, lengthens: true },
    ],
  },
  { suffixes: "nde", changes: [{ replacement: "nd" }] },
]);
const DIMINUTIVES_AND_ADJECTIVES = step<Choice>([
  {
    suffixes: "je",
    changes: [
      { ending: "'tje" },
      { ending: "etje", region: "r1", after: CONSONANT },
      { ending: "rntje", replacement: "rn" },
      { ending: "tje", region: "r1", after: CLOSED_SYLLABLE },
      { ending: "inkje", replacement: "ing" },
      { ending: "mpje", replacement: "m" },
      { ending: "'je", region: "r1" },
      { region: "r1", after: CONSONANT },
    ],
  },
  { suffixes: "ge", changes: [{ region: "r1", replacement: "g" }] },
  { suffixes: "lijke", changes: [{ region: "r1", replacement: "lijk" }] },
  { suffixes: "ische", changes: [{ region: "r1", replacement: "isch" }] },
  { suffixes: "te", changes: [{ region: "r1", replacement: "t" }] },
  { suffixes: "se", changes: [{ region: "r1", replacement: "s" }] },
  { suffixes: "re", changes: [{ region: "r1", replacement: "r" }] },
  { suffixes: "de", changes: [{ region: "r1", after: CONSONANT }] },
  { suffixes: "le", changes: [{ region: "r1", replacement: "l", lengthens: true }] },
  {
    suffixes: "ene",
    changes: [{ region: "r1", after: CONSONANT, replacement: "en", lengthens: true }],
  },
  { suffixes: "ieve", changes: [{ region: "r1", after: CONSONANT, replacement: "ief" }] },
]);
const NOUNS = step<Choice>([
  { suffixes: "atie", changes: [{ region: "r1", replacement: "eer" }] },
  { suffixes: "iteit ing isme erij", changes: [{ region: "r1", lengthens: true }] },
  { suffixes: "heid sel ster", changes: [{ region: "r1" }] },
  { suffixes: "rder", changes: [{ replacement: "r" }] },
  { suffixes: "arij", changes: [{ region: "r1", after: CONSONANT, replacement: "aar" }] },
  { suffixes: "fie", changes: [{ region: "r2", replacement: "f", lengthens: true }] },
  { suffixes: "gie", changes: [{ region: "r2", replacement: "g", lengthens: true }] },
  { suffixes: "tst", changes: [{ region: "r1", after: CONSONANT, replacement: "t" }] },
  { suffixes: "dst", changes: [{ region: "r1", after: CONSONANT, replacement: "d" }] },
]);
const DERIVATIONS = step<Choice>([
  { suffixes: "ioneel", changes: [{ region: "r1", replacement: "ie" }] },
  { suffixes: "atief", changes: [{ region: "r1", replacement: "eer" }] },
  { suffixes: "baar achtig achtiger achtigst", changes: [{ region: "r1" }] },
  { suffixes: "naar", changes: [{ region: "r1", after: VOWEL, replacement: "n" }] },
  { suffixes: "laar", changes: [{ region: "r1", after: VOWEL, replacement: "l" }] },
  { suffixes: "raar", changes: [{ region: "r1", after: VOWEL, replacement: "r" }] },
  { suffixes: "tant", changes: [{ region: "r1", replacement: "teer" }] },
  { suffixes: "lijker lijkst", changes: [{ region: "r1", replacement: "lijk" }] },
  {
    suffixes: "eriger erigst erig end",
    changes: [{ region: "r1", after: CONSONANT, lengthens: true }],
  },
]);
const ADJECTIVES_IN_IG = step<Choice>([
  { suffixes: "iger igst ig", changes: [{ region: "r1", after: CONSONANT, lengthens: true }] },
]);

function regionsOf(text: string): Regions {
  const after = (from: number) => from + (SYLLABLE.exec(text.slice(from))?.[0].length ?? Infinity);
  return { r1: after(0), r2: after(after(0)) };
}

function applyChoice(word: Word, table: Suffixes<Choice>, regions: Regions): boolean {
  const changes = word.find(table)?.changes ?? [];
  const suffix = word.text.slice(word.at);

  for (const { ending = suffix, region, after, notAfter = "", replacement, lengthens } of changes) {
    const fits = word.endsWith(ending, region && regions[region]) &&
      (after?.test(word.text.slice(0, word.at)) ?? true) && !word.follows(notAfter, regions.r1);
    if (!fits) continue;

    word.cut(0, replacement);
    if (lengthens) word.text = word.text.replace(SHORT_VOWEL, "$&$&");
    return true;
  }
  return false;
}

/** Removes the `ge` of a participle, and then its `d` or `t`. */
function removeGe(word: Word, at: number): boolean {
  const rest = word.text.slice(at + 2);
  if (at < 0 || rest.length < 3 || !/[aeiouy][^aeiouy]/.test(rest)) return false;
  word.text = word.text.slice(0, at) + rest;

  const { r1 } = regionsOf(word.text);
  const kept = word.endsWith("d") ? "n" : word.endsWith("t") ? "h" : undefined;
  if (kept && CONSONANT.test(word.text.slice(0, -1)) && !word.follows(kept, r1)) word.cut(r1);
  return true;
}

/** Spells the end of a stem as the end of a word is spelt. */
function respellEnd(word: Word): void {
  if (DOUBLE_CONSONANT.test(word.text)) word.text = word.text.slice(0, -1);
  else if (!word.remove("v", 0, "f")) word.remove("z", 0, "s");
}

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  // A capital stands for a y that is a consonant.
  const word = new Word(text.replace(/(^|[aeiouy])y/g, "$1Y"), "aeiouy");
  const regions = regionsOf(word.text);

  const done = [INFLECTIONS, DIMINUTIVES_AND_ADJECTIVES, NOUNS].map((table) =>
    applyChoice(word, table, regions)
  );
  done.push(
    applyChoice(word, DERIVATIONS, regions) || applyChoice(word, ADJECTIVES_IN_IG, regions),
  );

  if (word.text.startsWith("ge")) removeGe(word, 0);
  done.push(removeGe(word, word.text.indexOf("ge", 1)));
  done.push(word.endsWith("t") && word.follows("kfp") && word.cut());

  if (done.includes(true)) respellEnd(word);
  return word.text.replaceAll("Y", "y");
}
