/** The stemmers and stop words of the languages. Each is loaded when a filter first needs it. */
import { importOutsideContext } from "../../../_internal/async_context.ts";
import { detach } from "../../../_internal/detach.ts";
import type { Language } from "../../common/stemmers/stop_words.ts";
import { lowerCase } from "./_characters.ts";
import type { Parameters } from "./parameters.ts";
import { allTokens, eachToken, type Filter, keepTokens, mapTerms, type Token } from "./_token.ts";

type Stem = (word: string) => string;
type Stemmers = Readonly<Record<string, () => Promise<Stem>>>;

export const SNOWBALL_STEMMERS: Stemmers = {
  armenian: async () => (await import("../../common/stemmers/armenian.ts")).stem,
  basque: async () => (await import("../../common/stemmers/basque.ts")).stem,
  catalan: async () => (await import("../../common/stemmers/catalan.ts")).stem,
  danish: async () => (await import("../../common/stemmers/danish.ts")).stem,
  dutch: async () => (await import("../../common/stemmers/dutch.ts")).stem,
  english: async () => (await import("../../common/stemmers/english.ts")).stem,
  estonian: async () => (await import("../../common/stemmers/estonian.ts")).stem,
  finnish: async () => (await import("../../common/stemmers/finnish.ts")).stem,
  french: async () => (await import("../../common/stemmers/french.ts")).stem,
  german: async () => (await import("../../common/stemmers/german.ts")).stem,
  german2: async () => (await import("../../common/stemmers/german.ts")).stemWithDigraphs,
  hungarian: async () => (await import("../../common/stemmers/hungarian.ts")).stem,
  irish: async () => (await import("../../common/stemmers/irish.ts")).stem,
  italian: async () => (await import("../../common/stemmers/italian.ts")).stem,
  kp: async () => (await import("../../common/stemmers/kraaij_pohlmann.ts")).stem,
  lithuanian: async () => (await import("../../common/stemmers/lithuanian.ts")).stem,
  lovins: async () => (await import("../../common/stemmers/lovins.ts")).stem,
  none: () => Promise.resolve((word) => word),
  norwegian: async () => (await import("../../common/stemmers/norwegian.ts")).stem,
  porter: async () => (await import("../../common/stemmers/porter.ts")).stem,
  portuguese: async () => (await import("../../common/stemmers/portuguese.ts")).stem,
  romanian: async () => (await import("../../common/stemmers/romanian.ts")).stem,
  russian: async () => (await import("../../common/stemmers/russian.ts")).stem,
  spanish: async () => (await import("../../common/stemmers/spanish.ts")).stem,
  swedish: async () => (await import("../../common/stemmers/swedish.ts")).stem,
  turkish: async () => (await import("../../common/stemmers/turkish.ts")).stem,
};

const revisedPorter = async () => (await import("../../common/stemmers/porter.ts")).revisedStem;

/** Harman's S-stemmer, which removes plurals only. */
function minimalEnglish(word: string): string {
  if (word.length < 3 || !/[^us]s$/.test(word)) return word;
  if (/.(?<![ae])ies$/.test(word)) return `${word.slice(0, -3)}y`;
  return /[iaoe]es$/.test(word) ? word : word.slice(0, -1);
}

function withoutPossessive(word: string): string {
  const mark = word.length < 2 ? 0 : word.charCodeAt(word.length - 2);
  return (mark === 0x27 || mark === 0x2019 || mark === 0xff07) && /s$/i.test(word)
    ? word.slice(0, -2)
    : word;
}

/** The languages of the filter `stemmer`, whose `english` is Porter's first algorithm. */
export const STEMMERS: Stemmers = {
  ...SNOWBALL_STEMMERS,
  dutch_kp: SNOWBALL_STEMMERS.kp!,
  english: revisedPorter,
  porter: revisedPorter,
  porter2: SNOWBALL_STEMMERS.english!,
  minimal_english: () => Promise.resolve(minimalEnglish),
  possessive_english: () => Promise.resolve(withoutPossessive),
  light_french: async () => (await import("./_light_stemmers.ts")).lightFrench,
  light_german: async () => (await import("./_light_stemmers.ts")).lightGerman,
  light_italian: async () => (await import("./_light_stemmers.ts")).lightItalian,
  light_english: async () => (await import("./_kstem.ts")).kstem,
  light_portuguese: async () => (await import("./_light_stemmers.ts")).lightPortuguese,
  light_spanish: async () => (await import("./_light_stemmers.ts")).lightSpanish,
};

/** A few thousand words make up most of any text, and a look-up is many times cheaper than a stem. */
const MAX_CACHED_STEMS = 16_384;
/** A longer term is not a word of any language, and some of the stemmers' steps are quadratic. */
const MAX_WORD_LENGTH = 255;

const filters = new Map<Stemmers[string], Filter>();

/** Returns the filter of a stemmer, which all analyzers share along with its cache. */
export async function stemFilter(load: Stemmers[string]): Promise<Filter> {
  const stem = await importOutsideContext(load);
  // This one is cheaper than a look-up.
  if (stem === withoutPossessive) return mapTerms(stem);
  if (filters.has(load)) return filters.get(load)!;
  const stems = new Map<string, string>();
  const filter = eachToken((token, next) => {
    if (!token.isKeyword && token.term.length <= MAX_WORD_LENGTH) {
      let found = stems.get(token.term);
      if (found === undefined) {
        if (stems.size === MAX_CACHED_STEMS) stems.clear();
        const word = detach(token.term);
        stems.set(word, found = stem(word).toWellFormed());
      }
      token.term = found;
    }
    next.push(token);
  });
  filters.set(load, filter);
  return filter;
}

/** Lucene's English list is much shorter than Snowball's. */
const ENGLISH =
  `a an and are as at be but by for if in into is it no not of on or such that the their then
  there these they this to was will with`;

/** The words that Lucene's edition of a Snowball list adds, and those that it leaves out. */
const EDITS: { readonly [Name in Language]?: readonly [added: string, removed: string] } = {
  french: [
    "ceci cela celà cet cette ici ils les leurs quel quelle quelles quels sans soi",
    "as aura auras avions ayante ayantes ayants est fût sommes son étante étantes étants été étés",
  ],
  russian: ["говорил жизнь кажется сегодня сказал сказала сказать человек", ""],
  spanish: [
    "sido siendo vosotras vosotros",
    "sentid sentida sentidas sentido sentidos siente sintiendo vosostras vosostros",
  ],
  swedish: ["sitt", "sitta"],
  finnish: ["tuota tällä", "tallä tuotä"],
};

async function snowballWords(language: Language): Promise<Iterable<string>> {
  const { stopWords } = await import("../../common/stemmers/stop_words.ts");
  const [added = [], removed = []] = EDITS[language]?.map((words) => words.split(" ")) ?? [];
  return [...stopWords(language), ...added].filter((word) => !removed.includes(word));
}

const LUCENE_LISTS = [
  "armenian",
  "basque",
  "catalan",
  "estonian",
  "irish",
  "lithuanian",
  "romanian",
  "turkish",
];

const STOP_LISTS: Readonly<Record<string, () => Iterable<string> | Promise<Iterable<string>>>> = {
  _none_: () => [],
  _english_: () => ENGLISH.split(/\s+/),
  _snowball_english_: () => snowballWords("english"),
  _cjk_: () => `${ENGLISH} s t www`.split(/\s+/).filter((word) => word !== "an"),
  _danish_: () => snowballWords("danish"),
  _dutch_: () => snowballWords("dutch"),
  _finnish_: () => snowballWords("finnish"),
  _hungarian_: () => snowballWords("hungarian"),
  _italian_: () => snowballWords("italian"),
  _norwegian_: () => snowballWords("norwegian"),
  _french_: () => snowballWords("french"),
  _german_: () => snowballWords("german"),
  _portuguese_: () => snowballWords("portuguese"),
  _russian_: () => snowballWords("russian"),
  _spanish_: () => snowballWords("spanish"),
  _swedish_: () => snowballWords("swedish"),
  ...Object.fromEntries(LUCENE_LISTS.map((language) => [
    `_${language}_`,
    async () => (await import("./_stop_words.ts")).STOP_WORDS[language]!.split(/\s+/),
  ])),
};

function loadWords(load: typeof STOP_LISTS[string]): Promise<Iterable<string>> {
  return importOutsideContext(async () => await load());
}

/** Makes the filter `stop`. */
export async function stopFilter(parameters: Parameters): Promise<Filter> {
  const fold = parameters.boolean("ignore_case", false) ? lowerCase : (word: string) => word;
  const words = new Set<string>();
  for (const entry of parameters.strings("stopwords", ["_english_"])) {
    const list = /^_\w+_$/.test(entry)
      ? await loadWords(parameters.pick("list of stop words", entry, STOP_LISTS))
      : [entry];
    for (const word of list) words.add(fold(word));
  }
  const keeps = ({ term }: Token) => !words.has(fold(term));
  if (parameters.boolean("remove_trailing", true)) return keepTokens(keeps);
  // The last word may be the start of another one that is still being typed.
  return allTokens((tokens, next) => {
    const stop = keepTokens((token) => token === tokens.at(-1) || keeps(token)).open(next);
    for (const token of tokens) stop.push(token);
  });
}
