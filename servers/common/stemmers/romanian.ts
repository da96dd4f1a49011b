/** The Romanian stemmer, as snowballstem.org describes it. */
import { suffixes, Word } from "./word.ts";

/** Where a group is not `plain`, its name replaces the suffix. */
const PLURALS = suffixes({
  plain: "ul ului",
  a: "aua",
  e: "ea ele elor",
  i: "ii iua iei iile iilor ilor ile",
  at: "atei",
  ați: "ație ația",
});
const COMBINED = suffixes({
  abil: `abilitate abilitati abilităi abilități`,
  ibil: "ibilitate",
  iv: `ivitate ivitati ivităi ivități`,
  ic: `ical icala icale icali icală icator icatori icitate icitati icităi icități iciv iciva
    icive icivi icivă`,
  at: `ativ ativa ative ativi ativă atoare ator atori ațiune ătoare ător ători`,
  it: `itiv itiva itive itivi itivă itoare itor itori ițiune`,
});
const STANDARD = suffixes({
  plain: `abil abila abile abili abilă ant anta ante anti antă at ata ate ati ator atori ată ibil
    ibila ibile ibili ibilă ic ica ice ici ică it ita itate itati ite iti ită ităi ități iv
    iva ive ivi ivă oasa oase oasă os osi oși ut uta ute uti ută`,
  iune: "iune iuni",
  ist: `ism isme ist ista iste isti istă iști`,
});
const VERBS = suffixes({
  afterConsonant:
    `ai am are ară arăm arăți ase asem aseră aserăm aserăți aseși au ași ea eai eam ească eau
    ează eați ere esc ez eze ezi ește ești ia iai iam iau iați ind indu ire iră irăm irăți
    ise isem iseră iserăm iserăți iseși iși ui ură urăm urăți use usem useră userăm userăți
    useși uși âi ând ându âre âră ârăm ârăți âse âsem âseră âserăm âserăți âseși âși ăsc
    ăște ăști`,
  plain: `ați em eți im iți se sei seră serăm serăți sese sesem seseră seserăm seserăți seseși
    seși âm âți ăm`,
});
const RESIDUAL = suffixes({ plain: "a e i ie ă" });

function removeStandardSuffix(word: Word, r1: number, r2: number): boolean {
  let isRemoved = false;
  for (let group = word.find(COMBINED); group && word.cut(r1, group); group = word.find(COMBINED)) {
    isRemoved = true;
  }
  const group = word.find(STANDARD);
  if (group === undefined || word.at < r2) return isRemoved;
  if (group !== "iune") return word.cut(0, group === "ist" ? group : "");
  return word.remove(`ț${word.text.slice(word.at)}`, 0, "t") || isRemoved;
}

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text.replaceAll("ş", "ș").replaceAll("ţ", "ț"), "aeiouâîă");
  word.markConsonants("iu");
  const rv = word.romanceRegion();
  const r1 = word.region();
  const r2 = word.region(r1);
  const plural = word.text.endsWith("abile") ? undefined : word.find(PLURALS);
  if (plural) word.cut(r1, plural === "plain" ? "" : plural);
  const verb = removeStandardSuffix(word, r1, r2) ? undefined : word.find(VERBS, rv);
  const isAllowed = word.at > rv && (!word.isVowel(word.at - 1) || word.follows("u"));
  if (verb === "plain" || (verb && isAllowed)) word.cut();
  if (word.find(RESIDUAL)) word.cut(rv);
  return word.text.replace(/[IU]/g, (letter) => letter.toLowerCase());
}
