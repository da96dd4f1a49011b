/**
 * The light stemmers of Jacques Savoy ("Light stemming approaches for the French, Portuguese, German
 * and Hungarian languages", 2006), which remove little more than inflections. Elasticsearch's
 * analyzers for these languages use them. The suffixes, their order and the least lengths are those of
 * Apache Lucene's editions, so that the stems are the same; NOTICE credits them.
 */

/** A suffix, its replacement, and the length that a word must exceed. */
type Rule = readonly [suffix: string, replacement: string, minLength: number];

/** Applies the first rule that fits. */
function apply(word: string, list: readonly Rule[]): string | undefined {
  const rule = list.find(([suffix, , minLength]) =>
    word.length > minLength && word.endsWith(suffix)
  );
  return rule && word.slice(0, -rule[0].length) + rule[1];
}

function withoutAccents(word: string, accented: RegExp): string {
  return word.replace(accented, (letter) => letter.normalize("NFD")[0]!);
}

const VOWELS = /[àáâäòóôöèéêëùúûüìíîï]/g;
const GERMAN_1: readonly Rule[] = [["ern", "", 5], ["em", "", 4], ["en", "", 4], ["er", "", 4], [
  "es",
  "",
  4,
], ["e", "", 3]];
const GERMAN_2: readonly Rule[] = [["est", "", 5], ["er", "", 4], ["en", "", 4]];

export function lightGerman(text: string): string {
  const plain = withoutAccents(text, /[äàáâöòóôïìíîüùúû]/g);
  const word = apply(plain, GERMAN_1) ?? plain.replace(/(?<=..[bdfghklmnt])s$/, "");
  return apply(word, GERMAN_2) ?? word.replace(/(?<=..[bdfghklmnt])st$/, "");
}

const SPANISH: readonly Rule[] = [
  ["o", "", 0],
  ["a", "", 0],
  ["e", "", 0],
  ["eses", "es", 0],
  ["ces", "z", 0],
  ["os", "", 0],
  ["as", "", 0],
  ["es", "", 0],
];

export function lightSpanish(text: string): string {
  if (text.length < 5) return text;
  const word = withoutAccents(text, VOWELS);
  return apply(word, SPANISH) ?? word;
}

const PORTUGUESE_PLURAL: readonly Rule[] = [
  ["res", "r", 4],
  ["ses", "s", 4],
  ["les", "l", 4],
  ["zes", "z", 4],
  ["ns", "m", 3],
  ["eis", "el", 4],
  ["éis", "el", 4],
  ["ais", "al", 4],
  ["óis", "ol", 4],
  ["is", "il", 4],
  ["ões", "ão", 3],
  ["ães", "ão", 3],
  ["mente", "", 6],
  ["s", "", 3],
];
const PORTUGUESE_FEMININE: readonly Rule[] = [
  ["inha", "inho", 7],
  ["iaca", "iaco", 7],
  ["eira", "eiro", 7],
  ["osa", "oso", 6],
  ["ica", "ico", 6],
  ["ida", "ido", 6],
  ["ada", "ado", 6],
  ["iva", "ivo", 6],
  ["ama", "amo", 6],
  ["ona", "ão", 6],
  ["ora", "or", 6],
  ["esa", "ês", 6],
  ["na", "no", 6],
];

export function lightPortuguese(text: string): string {
  if (text.length < 4) return text;
  const singular = apply(text, PORTUGUESE_PLURAL) ?? text;
  const masculine = apply(singular, PORTUGUESE_FEMININE) ?? singular;
  return withoutAccents(masculine.replace(/(?<=....)[eao]$/, ""), /[àáâäãòóôöõèéêëùúûüìíîïç]/g);
}

/** The steps in order. After a final one, the stem is only tidied. */
const FRENCH_STEPS: readonly { rules: readonly Rule[]; isFinal: boolean }[] = [
  {
    isFinal: true,
    rules: [["issement", "ir", 9], ["issant", "ir", 8], ["ivement", "if", 6], ["ement", "e", 6], [
      "ficatrice",
      "fier",
      11,
    ], ["ficateur", "fier", 10]],
  },
  {
    isFinal: true,
    rules: [["catrice", "quer", 9], ["cateur", "quer", 8], ["atrice", "er", 8], ["ateur", "er", 7]],
  },
  { isFinal: false, rules: [["trice", "teur", 6]] },
  {
    isFinal: true,
    rules: [
      ["ième", "", 5],
      ["teuse", "ter", 7],
      ["teur", "ter", 6],
      ["euse", "eu", 5],
      ["ère", "er", 8],
      ["ive", "if", 7],
      ["folle", "fou", 4],
      ["molle", "mou", 4],
    ],
  },
  { isFinal: true, rules: [["nnelle", "n", 9], ["nnel", "n", 9]] },
  { isFinal: false, rules: [["ète", "et", 4]] },
  { isFinal: false, rules: [["ique", "", 8]] },
  {
    isFinal: true,
    rules: [
      ["esse", "e", 8],
      ["inage", "in", 7],
      ["ualisation", "uel", 13],
      ["isation", "", 9],
      ["isateur", "", 9],
      ["ation", "", 8],
      ["ition", "", 8],
    ],
  },
];

function tidyFrench(word: string): string {
  if (word.length > 4) word = withoutAccents(word, /[àáâôèéêùûîç]/g).replace(/(\p{L})\1+/gu, "$1");
  if (word.length > 4) word = word.replace(/ie$/, "");
  if (word.length <= 4) return word;
  return word.replace(/r$/, "").replace(/e?e$/, "").replace(/(\p{L})\1$/u, "$1");
}

export function lightFrench(text: string): string {
  let word = text.length > 5 ? text.replace(/(?<!e)aux$/, "al").replace(/x$/, "") : text;
  word = word.replace(/(?<=...)x$/, "").replace(/(?<=...)s$/, "");
  for (const { rules, isFinal } of FRENCH_STEPS) {
    const changed = apply(word, rules);
    word = changed ?? word;
    if (changed !== undefined && isFinal) break;
  }
  return tidyFrench(word);
}

export function lightItalian(word: string): string {
  if (word.length < 6) return word;
  const plain = word.replace(/[àáâäòóôöèéêëùúûüìíîï]/g, (letter) => letter.normalize("NFD")[0]!);
  return plain.replace(/(?:[ih][ei]|i[ao]|[aeio])$/, "");
}
