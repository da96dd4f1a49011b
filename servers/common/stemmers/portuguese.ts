/** The Portuguese stemmer, as snowballstem.org describes it. */
import { suffixes, Word } from "./word.ts";

// ã and õ are written a~ and o~, so that they count as a vowel and a consonant.
const STANDARD = suffixes({
  plain:
    `eza ezas ico ica icos icas ismo ismos ável ível ista istas oso osa osos osas amento amentos
    imento imentos adora ador aça~o adoras adores aço~es ante antes ância`,
  log: "logia logias",
  u: "uça~o uço~es",
  ente: "ência ências",
  amente: "amente",
  mente: "mente",
  idade: "idade idades",
  ivo: "iva ivo ivas ivos",
  ira: "ira iras",
});
const VERBS = suffixes({
  plain:
    `ada ida ia aria eria iria ará ara erá era irá ava asse esse isse aste este iste ei arei erei
    irei am iam ariam eriam iriam aram eram iram avam em arem erem irem assem essem issem ado ido
    ando endo indo ara~o era~o ira~o ar er ir as adas idas ias arias erias irias arás aras erás eras
    irás avas es ardes erdes irdes ares eres ires asses esses isses astes estes istes is ais eis íeis
    aríeis eríeis iríeis áreis areis éreis ereis íreis ireis ásseis ésseis ísseis áveis ados idos
    ámos amos áramos éramos íramos ávamos íamos aríamos eríamos iríamos emos aremos eremos iremos
    ássemos êssemos íssemos imos armos ermos irmos eu iu ou ira iras`,
});
const RESIDUAL = suffixes({ plain: "os a i o á í ó" });
const FINAL_E = suffixes({ plain: "e é ê" });

function removeStandardSuffix(word: Word, rv: number): boolean {
  const r1 = word.region();
  const r2 = word.region(r1);
  const removeAny = (...endings: string[]) => endings.some((ending) => word.remove(ending, r2));
  const group = word.find(STANDARD);
  if (group === "log" || group === "u" || group === "ente") return word.cut(r2, group);
  if (group === "ira") return word.follows("e") && word.cut(rv, "ir");
  if (group === undefined || !word.cut(group === "amente" ? r1 : r2)) return false;
  if (group === "mente") removeAny("ante", "avel", "ível");
  else if (group === "idade") removeAny("abil", "ic", "iv");
  else if (group === "ivo" || (group === "amente" && removeAny("iv"))) removeAny("at");
  else if (group === "amente") removeAny("os", "ic", "ad");
  return true;
}

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text.replaceAll("ã", "a~").replaceAll("õ", "o~"), "aeiouáéíóúâêô");
  const rv = word.romanceRegion();
  if (removeStandardSuffix(word, rv) || (word.find(VERBS, rv) && word.cut())) {
    word.remove("ci", rv - 1, "c");
  } else if (word.find(RESIDUAL)) word.cut(rv);
  if (!word.find(FINAL_E)) word.remove("ç", 0, "c");
  else if (word.cut(rv)) word.remove("gu", rv - 1, "g") || word.remove("ci", rv - 1, "c");
  return word.text.replaceAll("a~", "ã").replaceAll("o~", "õ");
}
