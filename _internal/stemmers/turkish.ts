/**
 * The Turkish stemmer of Evren Kapusuz Çilden, as snowballstem.org describes it. Suffixes come in chains,
 * so its rules form a grammar that reads a word from its end.
 */

/** The suffixes that have been read lie between `at` and `end`. */
interface Reading {
  text: string;
  at: number;
  end: number;
}

type Rule = (word: Reading) => boolean;

const VOWELS = "aeıioöuü";
const NARROW = "ıiuü";
/** For each vowel, those of which one must come earlier in the word. */
const HARMONY: Readonly<Record<string, RegExp>> = {
  a: /[aıou]/,
  e: /[eiöü]/,
  ı: /[aı]/,
  i: /[ei]/,
  o: /[ou]/,
  u: /[ou]/,
  ö: /[öü]/,
  ü: /[öü]/,
};

function lastVowel(text: string, end: number): number {
  while (--end >= 0 && !VOWELS.includes(text[end]!));
  return end;
}

function isHarmonic({ text, at }: Reading): boolean {
  const vowel = lastVowel(text, at);
  return vowel >= 0 && HARMONY[text[vowel]!]!.test(text.slice(0, vowel));
}

/** Reads the letter that may join a suffix to its stem: a consonant after a vowel, or the reverse. */
function joinedBy(letters: string): Rule {
  return (word) => {
    const { text, at } = word;
    if (at < 2 || VOWELS.includes(text[at - 2]!) === (letters === NARROW)) return false;
    if (letters.includes(text[at - 1]!)) word.at--;
    return true;
  };
}

/** Reads a suffix, in which `A` is a or e, `U` is a narrow vowel, and `D` is d or t. */
function suffix(forms: string, joint?: string, needsHarmony = true): Rule {
  const pattern = forms.replaceAll("A", "[ae]").replaceAll("U", `[${NARROW}]`).replaceAll(
    "D",
    "[dt]",
  );
  const ending = new RegExp(`(?:${pattern})$`);
  const join = joint === undefined ? undefined : joinedBy(joint);
  return (word) => {
    const found = ending.exec(word.text.slice(0, word.at));
    if (found === null || (needsHarmony && !isHarmonic(word))) return false;
    word.at = found.index;
    return join?.(word) ?? true;
  };
}

function all(...rules: Rule[]): Rule {
  return (word) => rules.every((rule) => rule(word));
}

/** A rule that fails gives back what it has read, but not what it has removed. */
function any(...rules: Rule[]): Rule {
  return (word) => {
    const rest = word.text.length - word.at;
    return rules.some((rule) => {
      if (rule(word)) return true;
      word.at = word.text.length - rest;
      return false;
    });
  };
}

function maybe(...rules: Rule[]): Rule {
  return any(all(...rules), () => true);
}

function mark(word: Reading): boolean {
  word.end = word.at;
  return true;
}

function cut(word: Reading): boolean {
  word.text = word.text.slice(0, word.at) + word.text.slice(word.end);
  return true;
}

function remove(...rules: Rule[]): Rule {
  return all(mark, any(...rules), cut);
}

const possessive = suffix("[mn]Uz|[mn]", NARROW, false);
const sU = suffix("U", "s");
const lArI = suffix("leri|ları", undefined, false);
const nUn = suffix("Un", "n");
const DA = suffix("DA");
const ndA = suffix("ndA");
const lAr = suffix("lAr");
const DUr = suffix("DUr");
const yDU = suffix("DU[mnk]?", "y");
const ysA = suffix("sA[mnk]?", "y", false);
const ymUs = suffix("mUş", "y");
const person = any(
  suffix("sınız|siniz|sunuz|sünüz", undefined, false),
  suffix("Uz", "y"),
  suffix("sUn"),
  suffix("Um", "y"),
);
const reported = all(maybe(any(person, lAr)), ymUs);

const TENSE = remove(
  ymUs,
  yDU,
  ysA,
  suffix("ken", "y", false),
  all(suffix("casına|cesine", undefined, false), reported),
);
const PLURAL_VERB = all(remove(lAr), maybe(remove(DUr, yDU, ysA, ymUs)));
const PERSONAL_VERB = any(
  remove(all(suffix("nUz"), any(yDU, ysA))),
  all(remove(person), maybe(remove(ymUs))),
  all(remove(DUr), maybe(remove(reported))),
);

const chain: Rule = (word) => BEFORE_KI(word);
const pluralChain = all(remove(lAr), chain);
const plural = all(remove(lAr), maybe(chain));
const owned = all(remove(possessive, sU), maybe(pluralChain));
const ownedByPerson = all(remove(possessive), maybe(pluralChain));
const ownedByThird = all(sU, cut, maybe(pluralChain));
const afterN = any(all(lArI, cut), ownedByThird, chain);

const BEFORE_KI: Rule = all(
  mark,
  suffix("ki", undefined, false),
  any(
    all(DA, cut, maybe(any(plural, ownedByPerson))),
    all(nUn, cut, maybe(any(remove(lArI), owned, chain))),
    all(ndA, afterN),
  ),
);

const NOUN = any(
  plural,
  all(remove(suffix("cA", "n")), maybe(any(remove(lArI), owned, pluralChain))),
  all(mark, any(ndA, suffix("nA")), afterN),
  all(mark, any(suffix("ndAn"), suffix("nU")), any(ownedByThird, lArI)),
  all(remove(suffix("DAn")), maybe(any(ownedByPerson, plural, chain))),
  all(remove(nUn, suffix("lA", "y")), maybe(any(pluralChain, owned, chain))),
  remove(lArI),
  chain,
  all(
    remove(DA, suffix("U", "y"), suffix("A", "y")),
    maybe(any(all(remove(possessive), maybe(remove(lAr))), remove(lAr)), chain),
  ),
  owned,
);

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  if (lastVowel(text, lastVowel(text, text.length)) < 0) return text;
  const word: Reading = { text, at: text.length, end: text.length };
  const run = (rule: Rule): boolean => {
    word.at = word.text.length;
    return rule(word);
  };
  if (!run(TENSE)) {
    if (run(PLURAL_VERB)) return word.text;
    run(PERSONAL_VERB);
  }
  run(NOUN);
  const root = word.text;
  if (root === "ad" || root === "soyad") return root;
  const vowel = "aıeiouöü".indexOf(root[lastVowel(root, root.length)] ?? "?");
  if (/[dg]$/.test(root) && vowel >= 0) return root + NARROW[vowel >> 1];
  return root.replace(/[bcdğ]$/, (letter) => "pçtk"["bcdğ".indexOf(letter)]!);
}
