/** The orders of locales, from `Intl.Collator`. */
import { SqlError, unsupported } from "../sql_error.ts";
import { type Casing, icuCasing, libcCasing } from "./casing.ts";
import { memoize } from "./memoize.ts";
import { compareText } from "./text.ts";

/** A locale of the C library, such as `en_US.UTF-8`, or of ICU, such as `de-u-co-phonebk`. */
export interface Locale {
  readonly provider: "libc" | "icu";
  readonly locale: string;
  /** Strings that the locale does not tell apart are equal, instead of being ordered by code point. */
  readonly isLenient?: boolean;
  /** The locale of the C library that says what letters are, if that is not `locale`. */
  readonly ctype?: string | undefined;
  /** ICU's rules for a tailored order, which `Intl` cannot follow. */
  readonly rules?: string | undefined;
}

export interface Order {
  readonly casing: Casing;
  readonly compare: (a: string, b: string) => number;
  /** The same text for equal strings; absent if only identical strings are equal. */
  readonly fold?: (text: string) => string;
  /** Whether the runtime lacks this order, so that comparing different strings throws. */
  readonly isLacking?: true;
  /** The argument of {@linkcode orderOfLocale} that gives it. */
  readonly locale: Locale;
}

type Comparison = Omit<Order, "casing" | "locale">;

/** ICU's old keywords, as in `@colNumeric=yes`, and their values in a language tag. */
const KEYWORDS: Readonly<Record<string, string>> = {
  colalternate: "ka",
  colbackwards: "kb",
  colcasefirst: "kf",
  colcaselevel: "kc",
  collation: "co",
  colnormalization: "kk",
  colnumeric: "kn",
  colreorder: "kr",
  colstrength: "ks",
  no: "false",
  phonebook: "phonebk",
  primary: "level1",
  secondary: "level2",
  tertiary: "level3",
  traditional: "trad",
  yes: "true",
};
/** `Intl` always normalizes, which is all that `kk` can ask for. */
const KEYS = ["co", "ka", "kc", "kf", "kk", "kn", "ks"];
/** Languages for which PostgreSQL has ICU collations, and which Deno's reduced ICU cannot even name. */
const RARE_LANGUAGES = new Set(
  `agq asa ba bas bem bez bgc blo bo brx bua ccp ce cgg csw cv dav dje dsb dua dyo dz ebu ewo ff
  fur gaa gsw guz gv hsb ie ii jgo jmc kab kam kde kea kgp khq ki kkj kl kln ks ksb ksf ksh kw
  kxv lag lij lkt lmo lrc lu luo luy mas mer mfe mgh mgo mua mzn naq nd nds nmg nnh nqo nus nyn
  os pcm pms prg raj rn rof rwk sah saq sat sbp sc scn se seh ses sg shi shn smn syr szl teo tok
  twq tyv tzm vai vec vmw vun wae xnr xog yav yrl za zgh`.split(/\s+/),
);
const LAST_CYRILLIC = 0x52f;
/** glibc looks at these only where all else is equal. */
const LIBC_IGNORED = /[^\p{L}\p{M}\p{N}\p{Sc}]+/gu;

function isCodePointLocale(locale: string): boolean {
  return /^(?:C|POSIX|C\.UTF-?8)$/i.test(locale);
}

function isLanguage(tag: string): boolean {
  const { language } = new Intl.Locale(tag);
  const names = new Intl.DisplayNames("en", { type: "language", fallback: "none" });
  return names.of(language) !== undefined || RARE_LANGUAGES.has(language);
}

function collatorOf(tag: string, given: string, options?: Intl.CollatorOptions): Intl.Collator {
  // English has the root order, whereas `und` would mean the locale of the process.
  const known = tag.replaceAll("_", "-").replace(/^(?:und|root|)(?=-|$)/, "en");
  try {
    if (Intl.Collator.supportedLocalesOf(known).length > 0) {
      return new Intl.Collator(known, options);
    }
    if (isLanguage(known)) throw unsupported(`the order of the locale "${given}" on this runtime`);
  } catch (error) {
    // A RangeError says that it is not a language tag.
    if (!(error instanceof RangeError)) throw error;
  }
  throw new SqlError("22023", `invalid locale name: "${given}"`);
}

function libcOrder(locale: string): Comparison {
  if (isCodePointLocale(locale)) return { compare: compareText };
  const { compare } = collatorOf(
    /^([a-z]{2,3}_[A-Z]{2})(?:\.(?:UTF|utf)-?8)?$/.exec(locale)?.[1] ?? "?",
    locale,
  );
  return {
    compare: (a, b) =>
      a === b
        ? 0
        : compare(a.replace(LIBC_IGNORED, ""), b.replace(LIBC_IGNORED, "")) || compareText(a, b),
  };
}

/** The language tag for an ICU locale that may be written in the old form, as in `de_AT@colNumeric=yes`. */
export function languageTag(locale: string): string {
  const [base, keywords] = locale.split("@") as [string, string?];
  const language = base.replaceAll("_", "-").replace(/^(?:root|)$/, "und");
  if (!keywords) return language;
  const settings = keywords.toLowerCase().split(";").map((pair) =>
    pair.split("=").map((word) => KEYWORDS[word] ?? word).join("-").replace(/-true$/, "")
  );
  return `${language}-u-${settings.sort().join("-")}`;
}

/** The collation settings of an ICU locale, which are the values of its `KEYS`. */
interface IcuSettings {
  /** A variant of the language's order, such as `phonebk`. */
  variant: string | undefined;
  strength: string | undefined;
  hasCaseLevel: boolean;
  caseFirst: Intl.CollatorOptions["caseFirst"];
  ignorePunctuation: boolean;
  numeric: boolean;
}

/** Reads the part of a locale after `-u-` or `@`. */
function parseIcuSettings(extension: string): IcuSettings {
  const words = extension.toLowerCase().split(/[-;=]/).map((word) => KEYWORDS[word] ?? word);
  const isKey = (word: string) => word.length === 2;
  const stray = words.find((word) => isKey(word) && !KEYS.includes(word));
  if (stray) throw unsupported(`the setting "${stray}" of an ICU locale`);

  const valueOf = (key: string) => {
    const at = words.indexOf(key);
    if (at < 0) return undefined;
    const next = words[at + 1];
    return next === undefined || isKey(next) ? "true" : next;
  };

  return {
    variant: valueOf("co"),
    strength: valueOf("ks"),
    hasCaseLevel: valueOf("kc") === "true",
    caseFirst: valueOf("kf") as IcuSettings["caseFirst"],
    ignorePunctuation: valueOf("ka") === "shifted",
    numeric: valueOf("kn") === "true",
  };
}

function sensitivityOf(
  { strength, hasCaseLevel }: IcuSettings,
): Intl.CollatorOptions["sensitivity"] {
  if (strength === "level1") return hasCaseLevel ? "case" : "base";
  return strength === "level2" && !hasCaseLevel ? "accent" : "variant";
}

/** `Intl` has no sort keys, which hashing needs. So equality is that of this folded form. */
function icuFolding(settings: IcuSettings): (text: string) => string {
  const sensitivity = sensitivityOf(settings);
  const form = sensitivity === "variant" ? "NFD" : "NFKD";
  const ignoresCase = sensitivity === "base" || sensitivity === "accent";
  const ignoresAccents = settings.strength === "level1";

  return (text) => {
    let folded = text.normalize(form);
    if (ignoresCase) folded = folded.toLowerCase();
    if (ignoresAccents) folded = folded.replaceAll("ß", "ss").replace(/\p{Mn}/gu, "");
    if (settings.ignorePunctuation) folded = folded.replace(/[\p{P}\s]/gu, "");
    return folded;
  };
}

/** Whether a language tells a letter from its folded form where the root order does not, as Swedish does å from a. */
function hasOwnLetters(
  compare: Order["compare"],
  compareAsRoot: Order["compare"],
  fold: (text: string) => string,
): boolean {
  for (let code = "A".charCodeAt(0); code <= LAST_CYRILLIC; code++) {
    const letter = String.fromCharCode(code);
    const folded = fold(letter);
    if (compare(letter, folded) !== 0 && compareAsRoot(letter, folded) === 0) return true;
  }
  return false;
}

function icuOrder(locale: string, isLenient: boolean): Comparison {
  const [language = "", extension = ""] = locale.split(/@|-u-/);
  const settings = parseIcuSettings(extension);

  const { variant, ignorePunctuation, numeric, caseFirst } = settings;
  const tag = variant ? `${language}-u-co-${variant}` : language;
  const options = { sensitivity: sensitivityOf(settings), ignorePunctuation, numeric, caseFirst };
  const { compare } = collatorOf(tag, locale, options);

  const totalOrder = (a: string, b: string) => a === b ? 0 : compare(a, b) || compareText(a, b);
  if (!isLenient) return { compare: totalOrder };

  const fold = icuFolding(settings);
  if (hasOwnLetters(compare, new Intl.Collator("en", options).compare, fold)) {
    throw unsupported(`a nondeterministic collation with the letters of "${locale}"`);
  }
  return { compare: (a, b) => totalOrder(fold(a), fold(b)), fold };
}

/** An order that can be named, and that fails when it is needed. */
function lackingOrder({ code, message }: SqlError, isLenient: boolean): Comparison {
  const refuse = (): never => {
    throw new SqlError(code, message);
  };
  return {
    isLacking: true,
    compare: (a, b) => a === b ? 0 : refuse(),
    ...isLenient && { fold: refuse },
  };
}

function comparisonOf({ provider, locale, isLenient = false, rules }: Locale): Comparison {
  try {
    const comparison = provider === "libc" ? libcOrder(locale) : icuOrder(locale, isLenient);
    return rules ? lackingOrder(unsupported("a collation with RULES"), isLenient) : comparison;
  } catch (error) {
    if (error instanceof SqlError && error.code === "0A000") return lackingOrder(error, isLenient);
    throw error;
  }
}

const orders = memoize((key: string): Order => {
  const source: Locale = JSON.parse(key);
  const casing = source.provider === "libc" ? libcCasing(source.ctype!) : icuCasing(source.locale);
  return { ...comparisonOf(source), casing, locale: source };
});

/** @throws {SqlError} 22023 if there is no such locale. */
export function orderOfLocale(
  { provider, locale, isLenient = false, ctype = locale, rules }: Locale,
): Order {
  return orders(JSON.stringify({ provider, locale, isLenient, ctype, rules }));
}

/** @throws {SqlError} 22023 if there is no such locale, or 0A000 if the runtime lacks its order. */
export function requireOrder(locale: Locale): void {
  orderOfLocale(locale).compare("a", "b");
}

export function isByCodePoint({ compare }: Order): boolean {
  return compare === compareText;
}
