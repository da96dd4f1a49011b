/** The letters of a locale and their cases, which PostgreSQL calls `LC_CTYPE`. */
import { lowerCase, upperCase } from "./text.ts";

export interface Casing {
  /** Whether only the characters of ASCII are letters, digits, blanks and so on. */
  readonly isAscii: boolean;
  readonly lower: (text: string) => string;
  readonly upper: (text: string) => string;
  /** The full case folding of Unicode, where `casefold()` is more than `lower`. */
  readonly fold?: (text: string) => string;
}

export const UNICODE_CASING: Casing = { isAscii: false, lower: lowerCase, upper: upperCase };

export const ASCII_CASING: Casing = {
  isAscii: true,
  lower: (text) => text.replace(/[A-Z]+/g, lowerCase),
  upper: (text) => text.replace(/[a-z]+/g, upperCase),
};

/** Turkish and Azerbaijani have an I with a dot and one without. */
const TURKIC = /^(?:tr|az)(?![a-z])/;

/** The locale of the provider `builtin` that has Unicode's full mappings. */
export const UNICODE_FAST = "PG_UNICODE_FAST";

/** Folds each letter by itself, so that a final sigma is like any other. Cherokee folds to capitals. */
function foldCase(text: string): string {
  return text.replace(/[^ı]/gu, (letter) => {
    const upper = letter.toLowerCase().toUpperCase();
    return /\p{sc=Cherokee}/u.test(letter) ? upper : upper.toLowerCase();
  });
}

/** The C library maps one character to one. */
export function libcCasing(locale: string): Casing {
  if (locale === "C" || locale === "POSIX") return ASCII_CASING;
  if (locale === UNICODE_FAST) return icuCasing("und");
  if (!TURKIC.test(locale)) return UNICODE_CASING;
  return {
    isAscii: false,
    lower: (text) => lowerCase(text.replaceAll("I", "ı")),
    upper: (text) => upperCase(text.replaceAll("i", "İ")),
  };
}

/** ICU looks at whole words, and may change their length: `ß` becomes `SS`. */
export function icuCasing(locale: string): Casing {
  const language = /^(?:tr|az|el|lt)(?![a-z])/.exec(locale)?.[0] ?? "en";
  return {
    isAscii: false,
    lower: (text) => text.toLocaleLowerCase(language),
    upper: (text) => text.toLocaleUpperCase(language),
    fold: TURKIC.test(locale) ? (text) => foldCase(text.toLocaleLowerCase(language)) : foldCase,
  };
}
