/** The Hungarian stemmer, as snowballstem.org describes it. */
import { type Suffixes, suffixes, Word } from "./word.ts";

/** Suffixes that are removed, and those whose long vowel stays as `a` or `e`. */
type Step = Suffixes<"plain" | "a" | "e">;

const DOUBLE = /(?:([bcdfgjklmnprstvz])\1|ccs|ggy|lly|nny|ssz|tty|zzs)$/;
const CASES = suffixes({
  plain: `an anként at ba ban be ben ból ből en enként et hez hoz höz ig kor ként képp képpen n
    nak nek nál nél on onként ot ra re ról ről t tól től ul val vel vá vé ért ön öt ül`,
});
const LONG_VOWELS: Step = suffixes({ a: "á", e: "é" });
const OTHER_CASES: Step[] = [
  suffixes({ a: "án ánként", e: "én" }),
  suffixes({ plain: "astul estül stul stül", a: "ástul", e: "éstül" }),
];
const OWNERS_AND_PLURALS: Step[] = [
  suffixes({ plain: "oké öké aké eké ké éi é", a: "áké áéi", e: "éké ééi éé" }),
  suffixes({
    plain: "ünk unk nk juk jük uk ük em om am m od ed ad öd d ja je a e o",
    a: "ánk ájuk ám ád á",
    e: "énk éjük ém éd é",
  }),
  suffixes({
    plain: `jaim jeim aim eim im jaid jeid aid eid id jai jei ai ei i jaink jeink eink aink ink
      jaitok jeitek aitok eitek itek jeik jaik aik eik ik`,
    a: "áim áid ái áink áitok áik",
    e: "éim éid éi éink éitek éik",
  }),
  suffixes({ plain: "ök ak ok ek k", a: "ák", e: "ék" }),
];

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text, "aeiouáéíóöőúüű");
  const consonant = /^[aeiouáéíóöőúüű]+(?:dzs|[cz]s|[glnt]y|sz|.)/.exec(text);
  const r1 = word.isVowel(0) ? consonant?.[0].length ?? text.length : word.after(true, 1);
  const apply = (step: Step): void => {
    const group = word.find(step);
    if (group) word.cut(r1, group === "plain" ? "" : group);
  };
  const removeAfterDouble = (...endings: string[]): void => {
    if (!endings.some((ending) => word.endsWith(ending, r1))) return;
    const before = word.text.slice(0, word.at);
    if (DOUBLE.test(before)) word.text = before.slice(0, -2) + before.at(-1);
  };
  removeAfterDouble("al", "el");
  if (word.find(CASES) && word.cut(r1)) apply(LONG_VOWELS);
  OTHER_CASES.forEach(apply);
  removeAfterDouble("á", "é");
  OWNERS_AND_PLURALS.forEach(apply);
  return word.text;
}
