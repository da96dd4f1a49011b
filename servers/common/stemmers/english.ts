/** The English (Porter2) stemmer, as snowballstem.org describes it. */

function mapOf(entries: Record<string, string>): ReadonlyMap<string, string> {
  return new Map(Object.entries(entries));
}

const IRREGULAR = mapOf({
  skis: "ski",
  skies: "sky",
  dying: "die",
  lying: "lie",
  tying: "tie",
  idly: "idl",
  gently: "gentl",
  ugly: "ugli",
  early: "earli",
  only: "onli",
  singly: "singl",
});
const INVARIANT = /^(?:..?|sky|news|howe|atlas|cosmos|bias|andes)$/u;
const INVARIANT_SINGULAR = /^(?:(?:inn|out|cann|herr|earr)ing|(?:pro|ex|suc)ceed)$/;
const SHORT_SYLLABLE = /(?:[^aeiouy][aeiouy][^aeiouywxY]|^[aeiouy][^aeiouy])$/;

// Each step has suffixes and their replacements.
const STEP_2 = mapOf({
  tional: "tion",
  enci: "ence",
  anci: "ance",
  abli: "able",
  entli: "ent",
  izer: "ize",
  ization: "ize",
  ational: "ate",
  ation: "ate",
  ator: "ate",
  alism: "al",
  aliti: "al",
  alli: "al",
  fulness: "ful",
  ousli: "ous",
  ousness: "ous",
  iveness: "ive",
  iviti: "ive",
  biliti: "ble",
  bli: "ble",
  ogi: "og",
  fulli: "ful",
  lessli: "less",
  li: "",
});
const STEP_3 = mapOf({
  tional: "tion",
  ational: "ate",
  alize: "al",
  icate: "ic",
  iciti: "ic",
  ical: "ic",
  ful: "",
  ness: "",
  ative: "",
});
const STEP_4 = mapOf({
  al: "",
  ance: "",
  ence: "",
  er: "",
  ic: "",
  able: "",
  ible: "",
  ant: "",
  ement: "",
  ment: "",
  ent: "",
  ism: "",
  ate: "",
  iti: "",
  ous: "",
  ive: "",
  ize: "",
  ion: "",
});
/** Suffixes that count only after one of these letters. */
const PRECEDED_BY = mapOf({
  ogi: "l",
  li: "cdeghkmnrt",
  ion: "st",
});
const LONGEST_SUFFIX = 7;

/** The offset after the first vowel and consonant from `start` on. */
function regionAfter(word: string, start: number): number {
  const at = word.slice(start).search(/[aeiouy][^aeiouy]/);
  return at < 0 ? word.length : start + at + 2;
}

function withoutPlural(word: string): string {
  if (word.endsWith("sses")) return word.slice(0, -2);
  if (/ie[ds]$/.test(word)) return word.slice(0, word.length > 4 ? -2 : -1);
  return /[^us]s$/.test(word) && /[aeiouy]/.test(word.slice(0, -2)) ? word.slice(0, -1) : word;
}

function withoutParticiple(word: string, region: number): string {
  const suffix = /(eed|ed|ing)(?:ly)?$/.exec(word);
  if (suffix === null) return word;
  const rest = word.slice(0, suffix.index);
  if (suffix[1] === "eed") return rest.length >= region ? `${rest}ee` : word;
  if (!/[aeiouy]/.test(rest)) return word;
  if (/([bdfgmnprt])\1$/.test(rest)) return rest.slice(0, -1);
  const isShort = rest.length === region && SHORT_SYLLABLE.test(rest);
  return isShort || /(?:at|bl|iz)$/.test(rest) ? `${rest}e` : rest;
}

/** Replaces the longest suffix that `step` has, if that lies in the region. */
function replaceSuffix(word: string, step: ReadonlyMap<string, string>, region: number): string {
  for (let at = Math.max(word.length - LONGEST_SUFFIX, 0); at < word.length; at++) {
    const suffix = word.slice(at);
    if (!step.has(suffix)) continue;
    const applies = at >= region && (PRECEDED_BY.get(suffix)?.includes(word[at - 1]!) ?? true);
    return applies ? word.slice(0, at) + step.get(suffix) : word;
  }
  return word;
}

function withoutFinalLetter(word: string, first: number, second: number): string {
  const rest = word.slice(0, -1);
  if (rest.length >= second && /(?:e|ll)$/.test(word)) return rest;
  return rest.length >= first && word.endsWith("e") && !SHORT_SYLLABLE.test(rest) ? rest : word;
}

/** The stem of a word of lower-case letters. */
export function stem(input: string): string {
  if (IRREGULAR.has(input) || INVARIANT.test(input)) return IRREGULAR.get(input) ?? input;
  // Y stands for a y that is a consonant.
  let word = input.replace(/^'/, "").replace(/(^|[aeiouy])y/g, "$1Y");
  const first = /^(?:gener|commun|arsen)/.exec(word)?.[0].length ?? regionAfter(word, 0);
  const second = regionAfter(word, first);
  word = withoutPlural(word.replace(/'(?:s'?)?$/, ""));
  if (INVARIANT_SINGULAR.test(word)) return word;
  word = withoutParticiple(word, first).replace(/(?<=.[^aeiouy])[yY]$/, "i");
  word = replaceSuffix(word, STEP_2, first);
  word = replaceSuffix(word, STEP_3, word.endsWith("ative") ? second : first);
  word = replaceSuffix(word, STEP_4, second);
  return withoutFinalLetter(word, first, second).replaceAll("Y", "y");
}
