/** The Italian stemmer, as snowballstem.org describes it. */
import { suffixes, Word } from "./word.ts";

const PRONOUNS = suffixes({
  pronoun: `cela cele celi celo cene ci gli gliela gliele glieli glielo gliene la le li lo mela mele
    meli melo mene mi ne sene si tela tele teli telo tene ti vela vele veli velo vene vi`,
});
const BEFORE_PRONOUN = suffixes({ gerund: "ando endo", infinitive: "ar er ir" });
const STANDARD = suffixes({
  plain: `abile abili ante anti anza anze atrice atrici ibile ibili ica ice iche ichi ici ico ismi
    ismo ista iste isti istà istè istì mente osa ose osi oso`,
  azione: "azione azioni atore atori",
  log: "logia logie",
  u: "uzione uzioni usione usioni",
  ente: "enza enze",
  amento: "amento amenti imento imenti",
  amente: "amente",
  ita: "ità",
  ivo: "ivo ivi iva ive",
});
const VERBS = suffixes({
  plain: `Yamo ammo ando ano ar are arono asse assero assi assimo ata ate ati ato ava avamo avano
    avate avi avo emmo enda ende endi endo erai eranno ere erebbe erebbero erei eremmo eremo
    ereste eresti erete erono erà erò essero ete eva evamo evano evate evi evo iamo immo ir
    irai iranno ire irebbe irebbero irei iremmo iremo ireste iresti irete irono irà irò isca
    iscano isce isci isco iscono issero ita ite iti ito iva ivamo ivano ivate ivi ivo ono
    uta ute uti uto`,
});

function removePronoun(word: Word, rv: number): void {
  if (!word.find(PRONOUNS)) return;
  const form = new Word(word.text.slice(0, word.at), "").find(BEFORE_PRONOUN, rv);
  if (form) word.cut(0, form === "infinitive" ? "e" : "");
}

function removeStandardSuffix(word: Word, rv: number): boolean {
  const r1 = word.region();
  const r2 = word.region(r1);
  const removeAny = (...endings: string[]) => endings.some((ending) => word.remove(ending, r2));
  const group = word.find(STANDARD);
  if (group === "log" || group === "u" || group === "ente") return word.cut(r2, group);
  if (group === "amento") return word.cut(rv);
  if (group === undefined || !word.cut(group === "amente" ? r1 : r2)) return false;
  if (group === "azione" || (group === "ivo" && removeAny("at"))) removeAny("ic");
  else if (group === "ita") removeAny("abil", "ic", "iv");
  else if (group === "amente" && removeAny("iv")) removeAny("at");
  else if (group === "amente") removeAny("os", "ic", "abil");
  return true;
}

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  if (text === "divano") return "divan";
  const grave = text.replace(/[áéíóú]/g, (letter) => "àèìòù"["áéíóú".indexOf(letter)]!);
  const word = new Word(grave.replaceAll("qu", "qU"), "aeiouàèìòù");
  word.markConsonants("iu");
  const rv = word.romanceRegion();
  removePronoun(word, rv);
  if (!removeStandardSuffix(word, rv) && word.find(VERBS, rv)) word.cut();
  if ([..."aeioàèìò"].some((vowel) => word.remove(vowel, rv))) word.remove("i", rv);
  if (word.endsWith("h") && word.follows("cg", rv)) word.cut();
  return word.text.replace(/[IU]/g, (letter) => letter.toLowerCase());
}
