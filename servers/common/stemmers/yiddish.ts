/** The Yiddish stemmer of Assaf Urieli, as snowballstem.org describes it. */
import { suffixes, Word } from "./word.ts";

const VOWELS = "אויעױײ";
const CONSONANT = "[בגדהזחטכלמנספצקרשתװ]";
const FINAL_FORMS = "ךםןףץ";
const USUAL_FORMS = "כמנפצ";
const NIKED = /[\u05b0-\u05b9\u05bb\u05bc\u05bf\u05c1\u05c2]/g;
/** Stand-ins for the marks of the participle and of the infinitive, which are dropped at the end. */
const GE = "GE";
const TSU = "TSU";
const PREFIX =
  /^(?:פונאנדער|ארונטער|אנטקעגנ|צוזאמענ|אנידער|אריבער|אדורכ|אקעגנ|אונטער|פארבײ|פארױס|צונױפ|צוריק|איבער|דורכ|אהינ|אהער|אװעק|אראפ|ארױס|ארױפ|ארומ|ארײנ|אהײמ|אפיר|מיט|נאכ|אױס|אױפ|אומ|אײנ|פאר|אנט|דער|אנ|אפ|בײ|צו|בא|צע)/;
/** The stem of each irregular participle in `n`, without its ending. These are the ones that PostgreSQL was seen to know. */
const STRONG_STEMS = Object.entries({
  גאנג: "גײ",
  נומ: "נעמ",
  שטאנ: "שטײ",
  שריב: "שרײב",
  קליב: "קלײב",
  טריב: "טרײב",
  ריב: "רײב",
  שניט: "שנײד",
  מיט: "מײד",
  ביט: "בײט",
  ביס: "בײס",
  ריס: "רײס",
  שמיס: "שמײס",
  װיז: "װײז",
  שװיג: "שװײג",
  טרונק: "טרינק",
  שלונג: "שלינג",
  צװונג: "צװינג",
  זונג: "זינג",
  בונד: "בינד",
  בױג: "בײג",
  הױב: "הײב",
  פארלױר: "פארליר",
  ליט: "לײט",
  שװױר: "שװער",
  װוטש: "װיטש",
});
/** The participles that end in `en` rather than `n`. */
const LONG_PARTICIPLES = ["גאנג", "נומ", "שטאנ"];
/** The participles that count as such only after their mark, since other words look the same. */
const MARKED_PARTICIPLES = ["מיט", "ביט", "ליט", "ביס", "ריס"];
const NOUN_ENDINGS = "ונג הײט קײט יקײט שאפט";
const FIRST_PASS = suffixes({
  plain:
    `ער ערס ע נ ס ענ נס ענערס עס עמ עט עטנ עטס עטע עטער ${NOUN_ENDINGS} יזמ יזמענ ימ עלעכ עלע לעכ עלעס עלענ
    יסטנ סטו סטער סטע סטנ סט`,
  kept: "יע",
  keptPlural: "יעס",
  strong: "ענעמ ענער ענע ענס",
  weak: "ט טנ טע טער טס טנס טענע טענעמ טענער",
  hebrew: "ות",
  agent: "יסט",
});
const SECOND_PASS = suffixes({ noun: NOUN_ENDINGS, diminutive: "ל" });
const THIRD_PASS = suffixes({
  plain: "יק יג ניק דיק יש נדיק",
  kept: "גליק בליק",
  participle: "ענדיק",
});

function normalized(text: string): string {
  return text.replace(/וו(?!\u05bc)/g, "װ").replace(/וי(?!\u05b4)/g, "ױ").replace(
    /יי(?!\u05b4)/g,
    "ײ",
  )
    .replace(/[ךםןףץ]/g, (letter) => USUAL_FORMS[FINAL_FORMS.indexOf(letter)]!).replace(NIKED, "");
}

/** Splits a word before its main portion, and replaces the marks in the first part. */
function splitPrefixes(text: string): [prefixes: string, main: string] {
  const start = /^גע(?!לט|בנ)/.test(text) ? GE : "";
  const rest = text.slice(start.length);
  const [prefix = ""] = PREFIX.exec(rest) ?? [];
  const main = rest.slice(prefix.length);
  const mark = /^גע(?!בנ)/.test(main) ? GE : /^צו(?!(?:גנ|קט|קנ)$)/.test(main) ? TSU : "";
  return prefix && mark ? [start + prefix + mark, main.slice(2)] : [start, rest];
}

/** Where the suffixes of the main portion may start. */
function regionOf(main: string): number {
  const [cluster = ""] = /^(?:שפר|שטר|שטש|דזש)/.exec(main) ?? [];
  const rest = main.slice(cluster.length);
  if (new RegExp(`^${CONSONANT}{3}`).test(rest)) return cluster.length + 3;
  const syllable = new RegExp(`^[^${VOWELS}]*[${VOWELS}]+(?=[^${VOWELS}])`).exec(rest);
  return syllable ? Math.max(3, cluster.length + syllable[0].length) : main.length;
}

/** Replaces an irregular participle, with or without its ending, by the stem of its verb. */
function restoreStem(word: Word, hasEnding: boolean): boolean {
  return STRONG_STEMS.some(([form, stem]) => {
    const ending = LONG_PARTICIPLES.includes(form) ? "ענ" : "נ";
    const mark = MARKED_PARTICIPLES.includes(form) ? GE : "";
    return word.remove(hasEnding ? mark + form + ending : form, 0, stem);
  });
}

function removeInflection(word: Word, region: number): void {
  if (restoreStem(word, true) || word.remove("גײנ", 0, "גײ")) return;
  switch (word.find(FIRST_PASS)) {
    case "plain":
      return void word.cut(region);
    case "keptPlural":
      return void word.cut(region, "יע");
    case "strong":
      if (word.cut(region)) restoreStem(word, false);
      return;
    case "weak":
      if (!word.cut(region)) {
        word.at++;
        word.cut();
      }
      return void (word.remove("בראכ", 0, "ברענג"));
    case "hebrew":
      return void word.cut(region, "ה");
    case "agent":
      if (word.follows("גש")) word.cut(region - 2, "יס");
      else word.cut(region);
  }
}

/** Returns the stem of a word. */
export function stem(text: string): string {
  const [prefixes, main] = splitPrefixes(normalized(text));
  const word = new Word(prefixes + main, VOWELS);
  const region = prefixes.length + regionOf(main);
  removeInflection(word, region);

  const second = word.find(SECOND_PASS);
  if (second === "noun" || second && new RegExp(`${CONSONANT}ל$`).test(word.text)) word.cut(region);

  const third = word.find(THIRD_PASS);
  if (third && third !== "kept") word.cut(region);
  return word.text.replaceAll(GE, "").replaceAll(TSU, "");
}
