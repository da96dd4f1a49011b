/**
 * A Turkish stemmer that walks the right-to-left state machines for nominal verb suffixes and for noun
 * suffixes of Eryiğit and Adalı, "An Affix Stripping Morphological Analyzer for Turkish" (2004). The
 * states have the letters of their figures, as reprinted in Çilden, "Stemming Turkish Words Using
 * Snowball" (2006), whose text gives the rules for vowel harmony, joining letters and final consonants.
 * It differs from Snowball in rare chains of suffixes, such as `-dakine`.
 *
 * The machines find every reading of a word, and a stemmer needs one. The order of the arcs decides, and
 * was chosen so that the stems are those of Snowball's test vocabulary.
 */

/** A suffix in the paper's notation, in which a capital stands for the letters of {@linkcode VARIANTS}. */
interface Suffix {
  readonly form: string;
  /** The letter that keeps two vowels, or two consonants, from meeting. The paper has it in brackets. */
  readonly joiner?: string;
  /** Whether it is taken off without a look at vowel harmony. */
  readonly ignoresHarmony?: boolean;
}

interface State<Name> {
  /** Whether what is left of the word in this state may be a stem. */
  readonly accepts: boolean;
  readonly arcs: readonly (readonly [suffixes: readonly Suffix[], target: Name])[];
}

type Machine<Name extends string> = Readonly<Record<Name, State<Name>>>;

const VOWELS = "aeıioöuü";
const VARIANTS: Readonly<Record<string, string>> = { A: "ae", D: "dt", I: "ıi", U: "ıiuü" };
/** The vowels that may come before each vowel. */
const HARMONY: Readonly<Record<string, string>> = {
  a: "aıou",
  e: "eiöü",
  ı: "aı",
  i: "ei",
  o: "ou",
  u: "ou",
  ö: "öü",
  ü: "öü",
};
/** A stem's last consonant is voiced in front of a suffix. */
const UNVOICED: Readonly<Record<string, string>> = { b: "p", c: "ç", d: "t", ğ: "k" };
/** The stems that do end in a voiced consonant. */
const VOICED_STEMS = ["ad", "soyad"];

const PLURAL: Suffix = { form: "lAr" };

const PERSONS: readonly Suffix[] = [
  { form: "sUnUz", ignoresHarmony: true },
  { form: "Uz", joiner: "y" },
  { form: "sUn" },
  { form: "Um", joiner: "y" },
];
const SHORT_PERSONS: readonly Suffix[] = [
  ...["m", "n", "k"].map((form) => ({ form, ignoresHarmony: true })),
  { form: "nUz" },
];
const COPULA: Suffix = { form: "DUr" };
const AS_IF: Suffix = { form: "cAsInA", ignoresHarmony: true };
const PAST: Suffix = { form: "DU", joiner: "y" };
const CONDITIONAL: Suffix = { form: "sA", joiner: "y", ignoresHarmony: true };
const REPORTED: Suffix = { form: "mUş", joiner: "y" };
const WHILE: Suffix = { form: "ken", joiner: "y", ignoresHarmony: true };

const NOMINAL_VERB: Machine<"A" | "B" | "C" | "D" | "E" | "F" | "G" | "H"> = {
  A: {
    accepts: true,
    arcs: [
      [SHORT_PERSONS, "D"],
      [[PAST, CONDITIONAL, REPORTED, WHILE], "F"],
      [PERSONS, "B"],
      [[PLURAL], "C"],
      [[COPULA], "E"],
      [[AS_IF], "H"],
    ],
  },
  B: { accepts: true, arcs: [[[REPORTED], "F"]] },
  // The arc to D is not in the paper, but the vocabulary has it.
  C: { accepts: true, arcs: [[[COPULA, PAST, CONDITIONAL, REPORTED], "F"], [SHORT_PERSONS, "D"]] },
  D: { accepts: false, arcs: [[[PAST, CONDITIONAL], "F"]] },
  E: { accepts: true, arcs: [[[...PERSONS, PLURAL], "G"], [[REPORTED], "F"]] },
  F: { accepts: true, arcs: [] },
  G: { accepts: false, arcs: [[[REPORTED], "F"]] },
  H: { accepts: false, arcs: [[[...PERSONS, PLURAL], "G"], [[REPORTED], "F"]] },
};

const MY_OUR_YOUR: readonly Suffix[] = ["mUz", "nUz", "m", "n"]
  .map((form) => ({ form, joiner: "U", ignoresHarmony: true }));
const ITS: Suffix = { form: "U", joiner: "s" };
const THEIR: readonly Suffix[] = [{ form: "ları" }, { form: "leri" }];
const ACCUSATIVE: Suffix = { form: "U", joiner: "y" };
const DATIVE: Suffix = { form: "A", joiner: "y" };
const LOCATIVE: Suffix = { form: "DA" };
const ABLATIVE: Suffix = { form: "DAn" };
const GENITIVE: Suffix = { form: "Un", joiner: "n" };
const INSTRUMENTAL: Suffix = { form: "lA", joiner: "y" };
const EQUATIVE: Suffix = { form: "cA", joiner: "n" };
const RELATIVE: Suffix = { form: "ki", ignoresHarmony: true };
/** After a third person's possessive, the cases begin with an `n`. */
const N_ACCUSATIVE: Suffix = { form: "nU" };
const N_DATIVE: Suffix = { form: "nA" };
const N_LOCATIVE: Suffix = { form: "ndA" };
const N_ABLATIVE: Suffix = { form: "ndAn" };

const NOUN: Machine<"A" | "B" | "C" | "D" | "E" | "F" | "G" | "H" | "K" | "L" | "M" | "N"> = {
  A: {
    accepts: true,
    arcs: [
      [[PLURAL], "L"],
      [[EQUATIVE], "M"],
      [[N_DATIVE, N_LOCATIVE], "F"],
      [[N_ACCUSATIVE, N_ABLATIVE], "C"],
      [[ABLATIVE], "G"],
      [[GENITIVE, INSTRUMENTAL], "E"],
      [THEIR, "K"],
      [[RELATIVE], "D"],
      [[LOCATIVE, ACCUSATIVE, DATIVE], "B"],
      [[...MY_OUR_YOUR, ITS], "H"],
    ],
  },
  B: { accepts: true, arcs: [[MY_OUR_YOUR, "H"], [[PLURAL], "L"]] },
  C: { accepts: false, arcs: [[[ITS], "H"], [THEIR, "K"]] },
  D: { accepts: false, arcs: [[[LOCATIVE], "B"], [[GENITIVE], "E"], [[N_LOCATIVE], "F"]] },
  E: {
    accepts: true,
    arcs: [[[PLURAL], "N"], [[...MY_OUR_YOUR, ITS], "H"], [THEIR, "K"], [[RELATIVE], "D"]],
  },
  F: { accepts: false, arcs: [[THEIR, "K"], [[ITS], "H"], [[RELATIVE], "D"]] },
  G: { accepts: true, arcs: [[MY_OUR_YOUR, "H"], [[PLURAL], "L"], [[RELATIVE], "D"]] },
  H: { accepts: true, arcs: [[[PLURAL], "L"]] },
  K: { accepts: true, arcs: [] },
  L: { accepts: true, arcs: [[[RELATIVE], "D"]] },
  M: { accepts: true, arcs: [[THEIR, "K"], [[...MY_OUR_YOUR, ITS], "H"], [[PLURAL], "L"]] },
  // Not in the paper, whose arc leads to L: the vocabulary has a possessive in front of this plural.
  N: { accepts: true, arcs: [[[RELATIVE], "D"], [[...MY_OUR_YOUR, ITS], "H"]] },
};

function isVowel(letter: string | undefined): boolean {
  return letter !== undefined && VOWELS.includes(letter);
}

function endsWith(word: string, form: string): boolean {
  const start = word.length - form.length;
  if (start < 0) return false;
  for (let at = 0; at < form.length; at++) {
    if (!(VARIANTS[form[at]!] ?? form[at]!).includes(word[start + at]!)) return false;
  }
  return true;
}

function vowelsOf(word: string): string[] {
  return [...word].filter(isVowel);
}

/** Whether the last vowel agrees with one before it. */
function isHarmonic(word: string): boolean {
  const vowels = vowelsOf(word);
  const allowed = HARMONY[vowels.pop() ?? ""] ?? "";
  return vowels.some((vowel) => allowed.includes(vowel));
}

/** Returns a word without a suffix, or `undefined` if it does not have it. */
function withoutSuffix(word: string, { form, joiner, ignoresHarmony }: Suffix): string | undefined {
  if (!endsWith(word, form) || !(ignoresHarmony || isHarmonic(word))) return undefined;
  const rest = word.slice(0, -form.length);
  if (joiner === undefined) return rest;

  // A joining consonant follows a vowel, and a joining vowel a consonant.
  if (rest.length < 2 || isVowel(rest.at(-2)) === (joiner === "U")) return undefined;
  return endsWith(rest, joiner) ? rest.slice(0, -1) : rest;
}

/** Follows the first arcs that lead to an accepting state. Each takes a suffix off, so the walk ends. */
function walk<Name extends string>(
  machine: Machine<Name>,
  from: Name,
  word: string,
): string | undefined {
  const { accepts, arcs } = machine[from];
  for (const [suffixes, target] of arcs) {
    for (const suffix of suffixes) {
      const rest = withoutSuffix(word, suffix);
      const stem = rest === undefined ? undefined : walk(machine, target, rest);
      if (stem !== undefined) return stem;
    }
  }
  return accepts ? word : undefined;
}

/** No native stem ends in `d` or `g`, so the vowel behind one was not a suffix. This gives it back. */
function withLastVowel(root: string): string {
  if (!/[dg]$/.test(root)) return root;
  const last = vowelsOf(root).at(-1);
  return root + ([..."ıiuü"].find((vowel) => last && HARMONY[vowel]!.includes(last)) ?? "");
}

/** Returns the stem of a word in lower case. */
export function stem(word: string): string {
  if (vowelsOf(word).length < 2) return word;

  const noun = walk(NOMINAL_VERB, "A", word)!;
  // Both machines have `-lAr`. If it ends the word, the first one has read it, and that is all.
  if (withoutSuffix(word, PLURAL) !== undefined) return noun;

  const root = walk(NOUN, "A", noun)!;
  if (VOICED_STEMS.includes(root)) return root;
  return withLastVowel(root).replace(/[bcdğ]$/, (letter) => UNVOICED[letter]!);
}
