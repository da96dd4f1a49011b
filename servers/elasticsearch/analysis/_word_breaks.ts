/**
 * Words by Unicode's rules (UAX #29, section 4.1), with the choices of Lucene's standard tokenizer:
 * segments without a letter or digit are dropped, an ideograph or a Hiragana is a word by itself,
 * and emoji sequences and runs of Thai and its neighbours are words.
 *
 * Regular expressions don't know the Word_Break property. It is derived from the properties that
 * they do know, as the annex's table 3 does, when a character is first seen.
 */
import type { TokenSink } from "./analyzer.ts";
import { intern } from "./recent_words.ts";

const UNKNOWN = 0;
const LETTER = 1;
const HEBREW = 2;
const NUMERIC = 3;
const KATAKANA = 4;
const CONNECTOR = 5;
const MID_LETTER = 6;
const MID_BOTH = 7;
const MID_NUMBER = 8;
const EXTEND = 9;
/** A mark of a script without spaces. It extends any word, and also begins a run of that script. */
const UNSPACED_MARK = 10;
const UNSPACED = 11;
const SINGLE = 12;
const PICTOGRAPH = 13;
const FLAG = 14;
const OTHER = 15;

const ZWJ = 0x200d;
const UNSPACED_SCRIPT =
  /[\p{sc=Thai}\p{sc=Lao}\p{sc=Mymr}\p{sc=Khmr}\p{sc=Tale}\p{sc=Talu}\p{sc=Lana}\p{sc=Tavt}\p{sc=Ahom}]/u;
const UNSPACED_LETTER = /(?![\u19e0-\u19ff])[\p{L}\p{M}\p{So}\u1aa0-\u1aad\uaade\uaadf]/u;
const KATAKANA_LETTER = /[\p{sc=Kana}\u3031-\u3035\u309b\u309c\u30a0\u30fc\uff70]/u;
const CLASS_PATTERNS: readonly (readonly [number, RegExp])[] = [
  [EXTEND, /(?!\u200b)[\p{Grapheme_Extend}\p{Mc}\p{Cf}]/u],
  [KATAKANA, KATAKANA_LETTER],
  [SINGLE, /[\p{sc=Han}\p{sc=Hira}]/u],
  [HEBREW, /(?=\p{Lo})\p{sc=Hebr}/u],
  [
    LETTER,
    /(?!\p{Ideographic})[\p{Alphabetic}˂-˅˒-˗˞˟˭˯-˿՛՜՞\u05f3\ua720\ua721\ua789\ua78a\uab5b]/u,
  ],
  [NUMERIC, /[\p{Nd}\u066b]/u],
  [CONNECTOR, /[\p{Pc}\u202f]/u],
  [MID_LETTER, /[:\u00b7\u0387\u05f4\u2027\ufe13\ufe55\uff1a]/],
  [MID_BOTH, /[.'\u2018\u2019\u2024\ufe52\uff07\uff0e]/],
  [
    MID_NUMBER,
    /[,;\u037e\u0589\u060c\u060d\u066c\u07f8\u2044\ufe10\ufe14\ufe50\ufe54\uff0c\uff1b]/,
  ],
  [PICTOGRAPH, /[\p{Extended_Pictographic}\p{Emoji_Modifier}]/u],
  [FLAG, /\p{Regional_Indicator}/u],
];

/** The class of each code point. Pages that are never written take no memory. */
const classes = new Uint8Array(0x110000);

function classify(code: number): number {
  const character = String.fromCodePoint(code);
  if (UNSPACED_SCRIPT.test(character) && UNSPACED_LETTER.test(character)) {
    return /\p{M}/u.test(character) ? UNSPACED_MARK : UNSPACED;
  }
  return CLASS_PATTERNS.find(([, pattern]) => pattern.test(character))?.[0] ?? OTHER;
}

function classAt(text: string, at: number, limit: number): number {
  if (at >= limit) return OTHER;
  const code = text.codePointAt(at)!;
  if (code > 0xffff && at + 1 === limit) return OTHER;
  const known = classes[code]!;
  return known === UNKNOWN ? classes[code] = classify(code) : known;
}

function after(text: string, at: number): number {
  return (text.charCodeAt(at) & 0xfc00) === 0xd800 ? at + 2 : at + 1;
}

/** Skips a character, and the marks and format characters that belong to it (WB4). */
function afterMarks(text: string, at: number, limit: number): number {
  for (;;) {
    at = after(text, at);
    const kind = classAt(text, at, limit);
    if (kind === EXTEND || kind === UNSPACED_MARK) continue;
    if (kind !== PICTOGRAPH || !isSkinTone(text.codePointAt(at)!)) return at;
  }
}

function isSkinTone(code: number): boolean {
  return code >= 0x1f3fb && code <= 0x1f3ff;
}

/** Tells whether a punctuation mark holds together its neighbours (WB6, WB7, WB11, WB12). */
function joins(before: number, middle: number, behind: number): boolean {
  if (before === NUMERIC) {
    return behind === NUMERIC && (middle === MID_NUMBER || middle === MID_BOTH);
  }
  return before <= HEBREW && behind <= HEBREW && (middle === MID_LETTER || middle === MID_BOTH);
}

/** Finds the end of a word that begins with a letter, a digit or a connector. */
function wordEnd(text: string, start: number, limit: number): number {
  let previous = CONNECTOR;
  let isWord = false;
  let at = start;
  for (;;) {
    const kind = classAt(text, at, limit);
    if (kind <= CONNECTOR) {
      const areApart = kind !== CONNECTOR && previous !== CONNECTOR &&
        (kind === KATAKANA) !== (previous === KATAKANA);
      if (areApart) break;
      isWord ||= kind !== CONNECTOR;
      previous = kind;
      at = afterMarks(text, at, limit);
      continue;
    }
    if (at >= limit || (kind > MID_NUMBER && previous !== HEBREW)) break;
    const next = afterMarks(text, at, limit);
    const behind = classAt(text, next, limit);
    const isHebrewQuote = previous === HEBREW &&
      (text[at] === "'" || (text[at] === '"' && behind === HEBREW));
    if (!isHebrewQuote && !joins(previous, kind, behind)) break;
    previous = LETTER;
    at = next;
  }
  return isWord ? at : -at;
}

/** Finds the end of pictographs that zero-width joiners hold together (UTS #51). */
function emojiEnd(text: string, start: number, limit: number): number {
  let at = start;
  do at = afterMarks(text, at, limit); while (
    text.charCodeAt(at - 1) === ZWJ && classAt(text, at, limit) === PICTOGRAPH
  );
  // The selector that asks for plain text is not a part of an emoji.
  const selector = text.slice(start, at).indexOf("\ufe0e");
  return selector < 0 ? at : start + selector;
}

/** Finds the end of the token at `start`. If none begins there, returns where to go on, negated. */
function tokenEnd(text: string, start: number, limit: number): number {
  const kind = classAt(text, start, limit);
  if (kind <= CONNECTOR) return wordEnd(text, start, limit);
  if (kind === SINGLE) return afterMarks(text, start, limit);
  if (kind === PICTOGRAPH) return emojiEnd(text, start, limit);
  if (kind === UNSPACED || kind === UNSPACED_MARK) {
    let at = start;
    do at = afterMarks(text, at, limit); while (classAt(text, at, limit) === UNSPACED);
    return at;
  }
  if (kind === FLAG) {
    const second = afterMarks(text, start, limit);
    if (classAt(text, second, limit) === FLAG) return afterMarks(text, second, limit);
  } else if (text[start] === "#" || text[start] === "*") {
    const end = afterMarks(text, start, limit);
    if (text.slice(start, end).includes("\u20e3")) return end;
  }
  return -after(text, start);
}

const SEPARATOR = 0;
const ALPHANUMERIC = 1;
/** Ends a word, unless a letter or digit follows. */
const PUNCTUATION = 2;
const SPECIAL = 3;
const ASCII = Uint8Array.from({ length: 128 }, (_, code) => {
  const character = String.fromCharCode(code);
  if (/[a-z\d]/i.test(character)) return ALPHANUMERIC;
  return ".,:;'".includes(character)
    ? PUNCTUATION
    : "_#*".includes(character)
    ? SPECIAL
    : SEPARATOR;
});

/**
 * Reports the words of a well-formed text, and returns their number. A word of more than
 * `maxLength` code units is split.
 */
export function scanWords(text: string, maxLength: number, sink: TokenSink): number {
  const length = text.length;
  let position = 0;
  let start = 0;
  while (start < length) {
    let code = text.charCodeAt(start);
    let kind = code < 128 ? ASCII[code]! : SPECIAL;
    if (kind === SEPARATOR || kind === PUNCTUATION) {
      start++;
      continue;
    }
    // Most words are ASCII and end before a space, or before punctuation and a space.
    const limit = Math.min(length, start + maxLength);
    let end = start;
    let high = 0;
    let middle = 0;
    let low = 0;
    while (kind === ALPHANUMERIC) {
      high = high << 8 | middle >>> 24;
      middle = middle << 8 | low >>> 24;
      low = low << 8 | code;
      if (++end === limit) break;
      code = text.charCodeAt(end);
      kind = code < 128 ? ASCII[code]! : SPECIAL;
    }
    if (
      kind === SPECIAL || (kind === PUNCTUATION && end + 1 < limit && text.charCodeAt(end + 1) > 32)
    ) {
      end = tokenEnd(text, start, limit);
      if (end > 0) sink(text.slice(start, end), position++, start, end, 1);
      start = Math.abs(end);
      continue;
    }
    const word = end - start <= 12
      ? intern(text, start, end, high, middle, low)
      : text.slice(start, end);
    sink(word, position++, start, end, 1);
    start = kind === SEPARATOR ? end + 1 : end;
  }
  return position;
}

const MARKS = "[\\p{Grapheme_Extend}\\p{Mc}\\p{Cf}\\p{Emoji_Modifier}]*";
const TYPES: readonly (readonly [string, RegExp])[] = [
  [
    "<EMOJI>",
    /^(?:[\d#*]\ufe0f?\u20e3$|(?!\p{L}\p{L})[\p{Extended_Pictographic}\p{Emoji_Modifier}\p{Regional_Indicator}])/u,
  ],
  ["<NUM>", /^(?=.*\p{Nd})[\P{Alphabetic}\p{M}]+$/u],
  ["<IDEOGRAPHIC>", /^\p{sc=Han}/u],
  ["<HIRAGANA>", /^\p{sc=Hira}/u],
  ["<KATAKANA>", new RegExp(`^(?:${KATAKANA_LETTER.source}${MARKS})+$`, "u")],
  ["<HANGUL>", new RegExp(`^(?:(?=\\p{L})\\p{sc=Hang}${MARKS})+$`, "u")],
  ["<SOUTHEAST_ASIAN>", new RegExp(`^(?!\\p{Nd})${UNSPACED_SCRIPT.source}`, "u")],
];

/** Returns Lucene's type for a word of {@linkcode scanWords}. */
export function wordType(word: string): string {
  const first = word.charCodeAt(0) | 0x20;
  if (first >= 0x61 && first <= 0x7a) return "<ALPHANUM>";
  return TYPES.find(([, pattern]) => pattern.test(word))?.[0] ?? "<ALPHANUM>";
}
