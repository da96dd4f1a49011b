/**
 * The stemmer of Tala, "A Study of Stemming Effects on Information Retrieval in Bahasa Indonesia" (2003), read as
 * snowballstem.org describes.
 */

/** The forms of a prefix, the letter of the root that it has swallowed, and the suffixes that can go with it. */
type Prefix = readonly [forms: RegExp, restored: string, suffixes: RegExp];

const ANY_SUFFIX = /(?:kan|an|(?<!s)i)$/;
const OF_VERBS = /(?:kan|(?<!s)i)$/;
const OF_NOUNS = /an$/;
const FIRST_ORDER: readonly Prefix[] = [
  [/^meny(?=[aeiou])/, "s", OF_VERBS],
  [/^mem(?=[aeiou])/, "p", OF_VERBS],
  [/^(?:meng|men|mem|me|di|ter)/, "", OF_VERBS],
  [/^peny(?=[aeiou])/, "s", OF_NOUNS],
  [/^pem(?=[aeiou])/, "p", OF_NOUNS],
  [/^(?:peng|pen|pem|ke)/, "", OF_NOUNS],
];
const SECOND_ORDER: readonly Prefix[] = [
  [/^pel(?=ajar)/, "", ANY_SUFFIX],
  [/^per?/, "", /(?:an|(?<!s)i)$/],
  [/^(?:ber|bel(?=ajar)|be(?=[^aeiou]er))/, "", /k?an$/],
];

/** Nothing is taken from a word of two syllables. */
function isLong(word: string): boolean {
  return /(?:[aeiou][^aeiou]*){3}/.test(word);
}

function without(word: string, affix: RegExp, replacement = ""): string {
  return isLong(word) ? word.replace(affix, replacement) : word;
}

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = without(without(text, /(?:kah|lah|pun)$/), /(?:ku|mu|nya)$/);
  const first = FIRST_ORDER.find(([forms]) => forms.test(word));
  const prefix = first ?? SECOND_ORDER.find(([forms]) => forms.test(word));
  if (!prefix) return without(word, ANY_SUFFIX);

  const [forms, restored, suffixes] = prefix;
  const rest = without(word, forms, restored);
  const root = without(rest, suffixes);
  const second = first && !restored && root !== rest &&
    SECOND_ORDER.find(([forms]) => forms.test(root));
  return second ? without(root, second[0]) : root;
}
