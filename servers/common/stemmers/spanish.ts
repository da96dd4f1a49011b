/** The Spanish stemmer, as snowballstem.org describes it. */
import { suffixes, Word } from "./word.ts";

const PRONOUNS = suffixes({ pronoun: "me se sela selo selas selos la le lo las les los nos" });
const BEFORE_PRONOUN = suffixes({
  plain: "iéndo ándo ár ér ír ando iendo ar er ir",
  yendo: "yendo",
});
const STANDARD = suffixes({
  plain: `anza anzas ico ica icos icas ismo ismos able ables ible ibles ista istas oso osa osos osas
    amiento amientos imiento imientos`,
  ador: "adora ador ación adoras adores aciones ante antes ancia ancias",
  log: "logía logías",
  u: "ución uciones",
  ente: "encia encias",
  amente: "amente",
  mente: "mente",
  idad: "idad idades",
  ivo: "iva ivo ivas ivos",
});
const Y_VERBS = suffixes({ y: "ya ye yan yen yeron yendo yo yó yas yes yais yamos" });
const VERBS = suffixes({
  afterGu: "en es éis emos",
  plain:
    `arían arías arán arás aríais aría aréis aríamos aremos ará aré erían erías erán erás eríais
    ería eréis eríamos eremos erá eré irían irías irán irás iríais iría iréis iríamos iremos irá iré
    aba ada ida ía ara iera ad ed id ase iese aste iste an aban ían aran ieran asen iesen aron ieron
    ado ido ando iendo ió ar er ir as abas adas idas ías aras ieras ases ieses ís áis abais íais
    arais ierais aseis ieseis asteis isteis ados idos amos ábamos íamos imos áramos iéramos iésemos
    ásemos`,
});
const RESIDUAL = suffixes({ plain: "os a o á í ó", e: "e é" });

function withoutAccents(text: string): string {
  return text.replace(/[áéíóú]/g, (letter) => "aeiou"["áéíóú".indexOf(letter)]!);
}

function removePronoun(word: Word, rv: number): void {
  if (!word.find(PRONOUNS)) return;
  const verb = new Word(word.text.slice(0, word.at), "");
  const group = verb.find(BEFORE_PRONOUN);
  if (group === undefined || (group === "yendo" && !verb.follows("u"))) return;
  if (verb.cut(rv, withoutAccents(verb.text.slice(verb.at)))) word.text = verb.text;
}

function removeStandardSuffix(word: Word): boolean {
  const r1 = word.region();
  const r2 = word.region(r1);
  const removeAny = (...endings: string[]) => endings.some((ending) => word.remove(ending, r2));
  const group = word.find(STANDARD);
  if (group === "log" || group === "u" || group === "ente") return word.cut(r2, group);
  if (group === undefined || !word.cut(group === "amente" ? r1 : r2)) return false;
  if (group === "ador") removeAny("ic");
  else if (group === "mente") removeAny("ante", "able", "ible");
  else if (group === "idad") removeAny("abil", "ic", "iv");
  else if (group === "ivo" || (group === "amente" && removeAny("iv"))) removeAny("at");
  else if (group === "amente") removeAny("os", "ic", "ad");
  return true;
}

function removeVerbSuffix(word: Word, rv: number): void {
  if (word.find(Y_VERBS, rv) && word.follows("u")) return void word.cut();
  const group = word.find(VERBS, rv);
  if (group && word.cut() && group === "afterGu") word.remove("gu", 0, "g");
}

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text, "aeiouáéíóúü");
  const rv = word.romanceRegion();
  removePronoun(word, rv);
  if (!removeStandardSuffix(word)) removeVerbSuffix(word, rv);
  const residue = word.find(RESIDUAL);
  if (residue && word.cut(rv) && residue === "e") word.remove("gu", rv - 1, "g");
  return withoutAccents(word.text);
}
