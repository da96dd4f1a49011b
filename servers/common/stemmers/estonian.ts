/** The Estonian stemmer, as snowballstem.org describes it. */
import { suffixes, Word } from "./word.ts";

const VOWELS = "aeiouõäöü";
const LONG_VOWEL = /([aeiouõäöü])\1$/;
/** The forms of the irregular verbs, by their stems. */
const IRREGULAR = suffixes({
  joo: `joob jood joodakse jooma joomata joome joon joote joovad juua juuakse jõi jõid jõime
    jõin jõite`,
  saa: `saab saad saada saadakse saadi saaks saaksid saaksime saaksin saaksite saama saamata
    saame saan saate saavad sai said saime sain saite`,
  viima: `viia viiakse viib viid viidi viiks viiksid viiksime viiksin viiksite viima viimata viime
    viin viisime viisin viisite viite viivad`,
  keesi: `keeb keed keedakse keeks keeksid keeksime keeksin keeksite keema keemata keeme keen kees
    keeta keete keevad`,
  löö: `lööb lööd löödakse löödi lööks lööksid lööksime lööksin lööksite lööma löömata lööme
    löön lööte löövad lüüa lüüakse`,
  lõi: `lõi lõid lõime lõin lõite`,
  loo: `loob lood loodi looks looksid looksime looksin looksite looma loomata loome loon loote
    loovad luua luuakse`,
  käisi: `käia käiakse käib käid käidi käiks käiksid käiksime käiksin käiksite käima käimata käime
    käin käis käite käivad`,
  söö: `sõi sõid sõime sõin sõite sööb sööd söödakse söödi sööks sööksid sööksime sööksin
    sööksite sööma söömata sööme söön sööte söövad süüa süüakse`,
  too: `toob tood toodi tooks tooksid tooksime tooksin tooksite tooma toomata toome toon toote
    toovad tuua tuuakse tõi tõid tõime tõin tõite`,
  võisi: `võib võid võida võidakse võidi võiks võiksid võiksime võiksin võiksite võima võimata
    võime võin võis võite võivad`,
  jääma: `jäi jäid jäime jäin jäite jääb jääd jääda jäädakse jäädi jääks jääksid jääksime jääksin
    jääksite jääma jäämata jääme jään jääte jäävad`,
  müüsi: `müüa müüakse müüb müüd müüdi müüks müüksid müüksime müüksin müüksite müüma müümata müüme
    müün müüs müüte müüvad`,
  luge: `loeb loed loeks loeksid loeksime loeksin loeksite loeme loen loete loevad`,
  põde: `põeb põed põeks põeksid põeksime põeksin põeksite põeme põen põete põevad`,
  ladu: `laob laod laoks laoksid laoksime laoksin laoksite laome laon laote laovad`,
  tegi: `teeb teed teeks teeksid teeksime teeksin teeksite teeme teen teete teevad tegema
    tegemata teha tehakse tehti`,
  nägi: `näeb näed näeks näeksid näeksime näeksin näeksite näeme näen näete näevad nägema
    nägemata näha nähakse nähti`,
});
const VERBS = suffixes({
  plain:
    "nuksin nuksime nuksid nuksite ksin ksid ksime ksite mata takse dakse taks daks sime site sin",
  a: "akse",
  afterVowel: "me da n b",
});
const SPECIAL_NOUNS = suffixes({
  lase: "lasse last lane lasi",
  mise: "misse mist mine misi",
  lise: "lisse list line lisi",
});
const CASES = suffixes({ afterVowel: "sse st le lt ga ks ta s l", t: "t" });
const PLURALS = suffixes({ iku: "ikkude ikke ike", sid: "sid", te: "te", afterVowel: "de d" });
const DEGREES = suffixes({ plain: "ma", afterVowel: "mai m" });
const PARTICIPLES = suffixes({ plain: "nu tu du va" });

function followsLongVowel(word: Word): boolean {
  return LONG_VOWEL.test(word.text.slice(0, word.at));
}

function followsVowel(word: Word): boolean {
  return word.follows("aeiou") || followsLongVowel(word);
}

function removeEmphasis(word: Word, r1: number): void {
  const region = Math.max(r1, 4);
  const isGi = word.endsWith("gi", region) && word.follows(`cjlmnqrvwx${VOWELS}`) &&
    !followsLongVowel(word);
  if (isGi || (word.endsWith("ki", region) && word.follows("kptgbdshfšzž"))) word.cut();
}

function removePlural(word: Word, r1: number): void {
  const group = word.find(PLURALS, r1);
  if (group === "iku") word.cut(0, group);
  else if (
    group === "sid" ? !followsLongVowel(word) : group === "afterVowel" && followsVowel(word)
  ) word.cut();
  else if (group === "te" && word.at < 4) word.cut(0, "t");
  else if (group === "te" && !word.follows("t")) {
    word.cut(0, /(?:mis|l[ai]s)te$/.test(word.text) ? "e" : "");
  }
}

function removeNounEndings(word: Word, r1: number): void {
  const special = word.find(SPECIAL_NOUNS, r1);
  if (special) word.cut(0, special);
  const ending = word.find(CASES, r1);
  if (ending === "t") word.cut(4);
  else if (ending && followsVowel(word)) word.cut();
  removePlural(word, r1);
  const degree = word.find(DEGREES, r1);
  if (degree === "plain" || (degree && word.follows("aeiou"))) word.cut();
  if (word.endsWith("i", r1) && word.follows("aeiou")) word.cut();
  if (word.find(PARTICIPLES, r1)) word.cut();
}

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text, VOWELS);
  const irregular = word.find(IRREGULAR);
  if (irregular && word.at === 0) return irregular;
  const r1 = word.region();
  removeEmphasis(word, r1);
  const verb = word.find(VERBS, r1);
  if (verb && (verb !== "afterVowel" || word.follows(VOWELS))) {
    word.cut(0, verb === "a" ? verb : "");
  } else removeNounEndings(word, r1);
  return word.text.length > r1 ? word.text.replace(/([kpt])\1(?=[aeiouõäöü]$)/, "$1") : word.text;
}
