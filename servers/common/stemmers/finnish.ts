/** The Finnish stemmer, as snowballstem.org describes it. */
import { suffixes, Word } from "./word.ts";

const VOWELS = "aeiouyäö";
const CONSONANT = "[b-df-hj-np-tv-xz]";
const LONG_VOWEL = /([aeiouäö])\1$/;
const PARTICLES = suffixes({ plain: "kin kaan kään ko kö han hän pa pä", sti: "sti" });
const POSSESSIVES = suffixes({
  plain: "nsa nsä mme nne",
  si: "si",
  ni: "ni",
  afterCase: "an än en",
});
const AFTER_CASE = /(?:(?:t|ss|ll|n)([aä])\1|(?:lle|ine)e)n$/;
/** The endings that count as absent unless certain vowels stand before them. */
const GUARDED_CASE = /(?<=[aeiouäö]i)(?:siin|den|tten)$|(?<=aa|ee|ii|oo|uu|ää|öö)seen$/;
const CASES = suffixes({
  plain: "ta tä ssa ssä sta stä lla llä lta ltä lle na nä ksi ine",
  illative: "han hen hin hon hän hön",
  n: "n",
  a: "a ä",
  tta: "tta ttä",
});
const COMPARATIVES = suffixes({
  plain: "impi impa impä immi imma immä eja ejä",
  notAfterPo: "mpi mpa mpä mmi mma mmä",
});
const BEFORE_T = suffixes({ plain: "imma", notAfterPo: "mma" });

function removePossessive(word: Word, r1: number): void {
  const group = word.find(POSSESSIVES, r1);
  if (group === undefined || (group === "si" && word.follows("k"))) return;
  if (group === "afterCase" && !AFTER_CASE.test(word.text)) return;
  word.cut();
  if (group === "ni") word.remove("kse", 0, "ksi");
}

function removeCase(word: Word, r1: number): boolean {
  const guarded = GUARDED_CASE.exec(word.text.slice(r1));
  if (guarded) return word.remove(guarded[0]);
  const group = word.find(CASES, r1);
  const before = word.text.slice(0, word.at);
  if (group === "n" && (LONG_VOWEL.test(before) || before.endsWith("ie"))) word.at--;
  if (group === "illative" && !word.follows(word.text.at(-2)!)) return false;
  if (group === "a" && !new RegExp(`${CONSONANT}[${VOWELS}]$`).test(before)) return false;
  return group !== undefined && (group !== "tta" || word.follows("e")) && word.cut();
}

function removeComparative(word: Word, table: typeof BEFORE_T, r2: number): void {
  const group = word.find(table, r2);
  if (group === "plain" || (group && !word.text.endsWith("po", word.at))) word.cut();
}

function tidy(text: string, r1: number): string {
  if (text.length < r1) return text;
  const region = text.slice(r1).replace(LONG_VOWEL, "$1")
    .replace(new RegExp(`(?<=${CONSONANT})[aäei]$`), "").replace(/(?<=[ou])j$/, "").replace(
      /jo$/,
      "j",
    );
  return (text.slice(0, r1) + region).replace(
    new RegExp(`(${CONSONANT})\\1(?=[${VOWELS}]*$)`),
    "$1",
  );
}

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text, VOWELS);
  const r1 = word.region();
  const r2 = word.region(r1);
  const particle = word.find(PARTICLES, r1);
  if (particle === "sti") word.cut(r2);
  else if (particle && word.follows(`${VOWELS}nt`)) word.cut();
  removePossessive(word, r1);
  const hadCase = removeCase(word, r1);
  removeComparative(word, COMPARATIVES, r2);
  if (hadCase) {
    if (!word.remove("i", r1)) word.remove("j", r1);
  } else if (word.endsWith("t") && word.follows(VOWELS, r1) && word.cut()) {
    removeComparative(word, BEFORE_T, r2);
  }
  return tidy(word.text, r1);
}
