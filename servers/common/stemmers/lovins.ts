/** The English stemmer of Lovins, "Development of a stemming algorithm" (1968). */
import { suffixes, Word } from "./word.ts";

/** The endings of her appendix A, each behind the condition of appendix B that the stem must meet. */
const ENDINGS: readonly [RegExp, string][] = [
  [
    /..$/,
    `'s a ability able ableness ably aceous acies acity acy ae aic aical aically
    alist alities ality alize alness ancial ancies antaneous antiality antialness arial aric aries
    arily arisation arisations ariser aristic arizability arizable arization arizations arize arized
    arizer arizing aroid ata atable ate ately ateness ates atingly ative atively ativeness atives
    ativism ator ators atory e eful efully ehood eity eless elity ement ence enced ences encible
    encies encing ency ental entally entation entations ential entiality entialize entially
    entialness entials entiate entiation entist ently entness eous eously eousness ese ful fully
    fulness hood i ia ial ialist iality ialize ially ials ian ians ibility ible ibleness ibly ic
    ical icalism icalist icality icalize ically icalness icance icant ician icianry icians icide
    icism icist icists icity ics ied iedly ier iers iful ifully ihood ily inate ination iness
    ingness ional ionalism ionality ionalize ionally ionalness ionals ioned ioning ionist ious
    iously iousness is isation ished ishness ist istic istical istically istics ists iteness ities
    itous itousness ity ium ive ively iveness ivistic ivities ivity izability izational izations
    izement less lessly lessness lily ness nesses o ogen oid oidal oidally oides oidism otide ous
    ously ousness s' ward wise yish`,
  ],
  [
    /...$/,
    `acious age ages aging alism alistic alistically ally ance anced ances ancing
    ancy ant ants arity as atic ation ational ationally ations ingly ions ism isms izationally ly y
    ying`,
  ],
  [/....$/, "allically antic ent ented enting ish"],
  [/.{5}$/, "ionate"],
  [
    /.[^e]$/,
    `ariness ature eableness ed edly elihood ely ene ened eness ening enly ery es
    izable`,
  ],
  [/..[^e]$/, "ary en ization ize ized izer izers izing"],
  [/..f$/, "action ication"],
  [/(?:.t|ll)$/, "itic"],
  [/.[^oe]$/, "ated ating idine"],
  [/.[^ae]$/, "inism"],
  [/(?:..[li]|u.e)$/, "arly"],
  [/(?:.[^uxs]|os)$/, "ide ides"],
  [/.[^acem]$/, "ine ines"],
  [/(?:[^s]..|....)$/, "ing ings"],
  [/.[li]$/, "ars"],
  [/.[^c]$/, "ies"],
  [/..[^ln]$/, "ion"],
  [/.[nr]$/, "one yl"],
  [/(?:dr|[^t]t)$/, "on"],
  [/(?:.s|[^o]t)$/, "or"],
  [/.[lmnr]$/, "um"],
  [/.c$/, "us"],
  [/.[^su]$/, "s"],
  [/(?:.[li]|u.e)$/, "ar"],
  [/in$/, "eal ealy ear early"],
  [/.[^f]$/, "eature"],
  [/(?:.[dflt]|ph|th|er|or|es)$/, "ite"],
  [/...(?<!met|ryst)$/, "al allic als"],
  [/.l$/, "inity"],
];
const CONDITIONS = new Map(
  ENDINGS.flatMap(([condition, list]) => list.split(/\s+/).map((ending) => [ending, condition])),
);
const LONGEST_ENDING = 11;

/** Appendix C: the ends of stems, by their new spelling. */
const SPELLINGS = suffixes({
  ief: "iev",
  uc: "uct",
  um: "umpt",
  rb: "rpt",
  ur: "urs",
  ister: "istr",
  meter: "metr",
  olut: "olv",
  l: "ul",
  bic: "bex",
  dic: "dex",
  pic: "pex",
  tic: "tex",
  ac: "ax",
  ec: "ex",
  ic: "ix",
  luc: "lux",
  uas: "uad",
  vas: "vad",
  cis: "cid",
  lis: "lid",
  eris: "erid",
  pans: "pand",
  ens: "end ent",
  ons: "ond",
  lus: "lud",
  rus: "rud",
  hes: "her",
  mis: "mit",
  ers: "ert",
  es: "et",
  ys: "yt yz",
});
const KEPT = /(?:[aio]ul|send|[pt]her|ment|net)$/;

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  let end = Math.max(0, text.length - LONGEST_ENDING);
  while (end < text.length && !CONDITIONS.get(text.slice(end))?.test(text.slice(0, end))) end++;
  const word = new Word(text.slice(0, end).replace(/([bdglmnprst])\1$/, "$1"), "");
  const spelling = word.find(SPELLINGS);
  if (spelling && !KEPT.test(word.text)) word.cut(0, spelling);
  return word.text;
}
