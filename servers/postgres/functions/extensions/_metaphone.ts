/**
 * Metaphone and Double Metaphone, in the variants of PostgreSQL's `fuzzystrmatch`. The tables state
 * the rules of Lawrence Philips' published algorithms, on which the results depend.
 */
import { Buffer } from "node:buffer";
import { memoize } from "../../types/memoize.ts";

interface Rule {
  /** A regular expression for the letters that the rule consumes. */
  letters: string;
  sound: string;
  /** The sound in the alternative code, if that differs. */
  alternative?: string;
}

/** For each letter, its rules in order. A letter that no rule matches is silent. */
type Rules = Record<string, Rule[]>;

const VOWEL = "[AEIOUY]";
/** The end of the word, which is padded with blanks. */
const END = " {5}$";
const GERMANIC = "(?<=^(?=VAN |VON |SCH).*)";
const SLAVIC = "(?<=^(?=.*(?:[WK]|CZ)).*)";
const NOT_SLAVIC = "(?<!^(?=.*(?:[WK]|CZ)).*)";

const DOUBLE: Rules = {
  ...Object.fromEntries([..."AEIOUY"].map((vowel) => [vowel, [{ letters: "^.", sound: "A" }]])),
  B: [{ letters: "BB?", sound: "P" }],
  C: [
    { letters: "(?<=[^AEIOUY]A)CH(?![IE])|(?<=[BM]A)CH(?=ER)|CH(?=IA)", sound: "K" },
    { letters: "^CA(?=ESAR)", sound: "S" },
    { letters: "(?<=.)CH(?=AE)", sound: "K", alternative: "X" },
    { letters: `^CH(?!ORE)(?=ARAC|ARIS|OR|YM|EM)|${GERMANIC}CH|(?<=^(?=MC).+)CH`, sound: "K" },
    {
      letters: "(?<=OR)CH(?=ES|ID)|(?<=AR)CH(?=IT)|CH(?=[TS])|(?<=^|[AOUE])CH(?=[LRNMBHFVW ])",
      sound: "K",
    },
    { letters: "^CH|CCI(?=A)", sound: "X" },
    { letters: "CH", sound: "X", alternative: "K" },
    { letters: "(?<!WI)CZ|CI(?=[OEA])", sound: "S", alternative: "X" },
    { letters: "(?<=^A)CC(?!HU)[IEH]|(?<=U)CCE(?=[ES])", sound: "KS" },
    { letters: "(?<!^M)CC(?!HU)[IEH]", sound: "X" },
    { letters: "C[IEY]", sound: "S" },
    { letters: "(?<!^M)CC|C(?:[KGQ]| [CQG]|C(?![EI]))?", sound: "K" },
  ],
  D: [{ letters: "DG[IEY]", sound: "J" }, { letters: "DG", sound: "TK" }, {
    letters: "D[TD]?",
    sound: "T",
  }],
  F: [{ letters: "FF?", sound: "F" }],
  G: [
    { letters: "^G(?=N)", sound: "" },
    { letters: "^GH(?=I)", sound: "J" },
    { letters: `(?<!${VOWEL})GH`, sound: "K" },
    { letters: "(?<=[BHD]..?|[BH]...|I)GH", sound: "" },
    { letters: "(?<=[CGLRT].U)GH", sound: "F" },
    { letters: "GH", sound: "K" },
    { letters: `(?<=^${VOWEL})${NOT_SLAVIC}GN`, sound: "KN", alternative: "N" },
    { letters: `${NOT_SLAVIC}GN(?!EY)`, sound: "N", alternative: "KN" },
    { letters: "GN", sound: "KN" },
    { letters: `${NOT_SLAVIC}GL(?=I)`, sound: "KL", alternative: "L" },
    { letters: "^G(?:Y|E(?=[SPBLYIR])|I(?=[BLNE]))", sound: "K", alternative: "J" },
    { letters: "(?<!^(?=[DRM]ANGER).*|[EI])G(?:E(?=R)|(?<![RO]G)Y)", sound: "K", alternative: "J" },
    { letters: `${GERMANIC}G[EIY]|GE(?=T)`, sound: "K" },
    { letters: "GI(?=ER )", sound: "J" },
    { letters: `G[EIY]|(?<=[AO])(?!${GERMANIC})GG(?=I)`, sound: "J", alternative: "K" },
    { letters: "GG?", sound: "K" },
  ],
  H: [{ letters: `(?<=^|${VOWEL})H${VOWEL}`, sound: "H" }],
  J: [
    { letters: "^J(?=OSE )|(?<=^SAN .*)J", sound: "H" },
    { letters: `J(?=OSE)|(?<=${VOWEL})${NOT_SLAVIC}J(?=[AO])`, sound: "J", alternative: "H" },
    { letters: "^JJ?", sound: "J", alternative: "A" },
    { letters: `J(?=${END})`, sound: "J", alternative: "" },
    { letters: "(?<![SKL])J(?![LTKSNMBZ])J?", sound: "J" },
    { letters: "JJ", sound: "" },
  ],
  K: [{ letters: "^K(?=N)", sound: "" }, { letters: "KK?", sound: "K" }],
  L: [{
    letters: `(?<=I)LL(?=[OA]${END})|(?<=A)LL(?=E(?:.*[AO]S?)?${END})`,
    sound: "L",
    alternative: "",
  }, { letters: "LL?", sound: "L" }],
  M: [{ letters: `(?<=U)MB(?=${END}|ER)|MM?`, sound: "M" }],
  N: [{ letters: "NN?", sound: "N" }],
  P: [{ letters: "^P(?=[NS])", sound: "" }, { letters: "PH", sound: "F" }, {
    letters: "P[PB]?",
    sound: "P",
  }],
  Q: [{ letters: "QQ?", sound: "K" }],
  R: [{ letters: `(?<=IE)(?<!M[EA]IE)${NOT_SLAVIC}R(?=${END})`, sound: "", alternative: "R" }, {
    letters: "RR?",
    sound: "R",
  }],
  S: [
    { letters: "(?<=[IY])S(?=L)", sound: "" },
    { letters: "^S(?=UGAR)", sound: "X", alternative: "S" },
    { letters: `SH(?=EIM|OEK|OLM|OLZ)|${SLAVIC}SI[OA]|SC[IEY]`, sound: "S" },
    { letters: "SI[OA]|^S(?=[MNLW])|SZ", sound: "S", alternative: "X" },
    { letters: "SCH(?=E[RN])", sound: "X", alternative: "SK" },
    { letters: "SCH(?=OO|UY|E[DM])|SC[^H]", sound: "SK" },
    { letters: "^SCH(?![AEIOUYW])", sound: "X", alternative: "S" },
    { letters: "SC?H", sound: "X" },
    { letters: `(?<=[AO]I)S(?=${END})`, sound: "", alternative: "S" },
    { letters: "SS?", sound: "S" },
  ],
  T: [
    { letters: "TIO(?=N)|TIA|TCH", sound: "X" },
    { letters: "TH(?=[OA]M)", sound: "T" },
    { letters: `(?!${GERMANIC})(?:TH|TT(?=H))`, sound: "0", alternative: "T" },
    { letters: "T[HTD]?", sound: "T" },
  ],
  V: [{ letters: "VV?", sound: "F" }],
  W: [
    { letters: "^W(?=R)", sound: "" },
    { letters: "WR", sound: "R" },
    { letters: "^WI[CT]Z", sound: "ATS", alternative: "FFX" },
    { letters: `^W(?=${VOWEL})`, sound: "A", alternative: "F" },
    { letters: "^W(?=H)", sound: "A" },
    {
      letters: `(?<=${VOWEL})W(?=${END})|(?<=[EO])W(?=SK[IY])|(?<=^SCH.*)W`,
      sound: "",
      alternative: "F",
    },
    { letters: "WI[CT]Z", sound: "TS", alternative: "FX" },
  ],
  X: [{ letters: "^X", sound: "S" }, { letters: `(?<=[AO]U)X(?=${END})`, sound: "" }, {
    letters: "X[CX]?",
    sound: "KS",
  }],
  Z: [{ letters: "ZH", sound: "J" }, {
    letters: `ZZ(?=[OIA])|${SLAVIC}(?<=[^T])ZZ?`,
    sound: "S",
    alternative: "TS",
  }, { letters: "ZZ?", sound: "S" }],
  // Ç and Ñ in Latin-1, for which PostgreSQL takes these bytes in any encoding.
  "\xc7": [{ letters: ".", sound: "S" }],
  "\xd1": [{ letters: ".", sound: "N" }],
};

/** A letter that is doubled is silent the second time, except for C. */
const SINGLE: Rules = {
  ...Object.fromEntries([..."EIOU"].map((vowel) => [vowel, [{ letters: "^.", sound: vowel }]])),
  ...Object.fromEntries([..."FJLMNR"].map((letter) => [letter, [{ letters: ".", sound: letter }]])),
  A: [{ letters: "^AE", sound: "E" }, { letters: "^A", sound: "A" }],
  B: [{ letters: "(?<!M)B", sound: "B" }],
  C: [
    { letters: "C(?=IA)", sound: "X" },
    { letters: "(?<=S)C(?=[EIY])", sound: "" },
    { letters: "C(?=[EIY])", sound: "S" },
    { letters: "CH(?=R)|(?<=S)CH", sound: "K" },
    { letters: "CH", sound: "X" },
    { letters: "C", sound: "K" },
  ],
  D: [{ letters: "DG(?=[EIY])", sound: "J" }, { letters: "D", sound: "T" }],
  G: [
    { letters: "^GN", sound: "N" },
    { letters: "(?<![BDH]..|H...)GH", sound: "F" },
    { letters: "G(?=H|N(?:[^A-Z]|ED))", sound: "" },
    { letters: "G(?=[EIY])", sound: "J" },
    { letters: "G", sound: "K" },
  ],
  H: [{ letters: "(?<![CGPST])H(?=[AEIOU])", sound: "H" }],
  K: [{ letters: "^KN", sound: "N" }, { letters: "(?<!C)K", sound: "K" }],
  P: [{ letters: "^PN", sound: "N" }, { letters: "P(?=H)", sound: "F" }, {
    letters: "P",
    sound: "P",
  }],
  Q: [{ letters: "Q", sound: "K" }],
  S: [{ letters: "S(?=I[OA])|SH|SCH(?=W)", sound: "X" }, { letters: "S", sound: "S" }],
  T: [{ letters: "T(?=I[OA])", sound: "X" }, { letters: "TH", sound: "0" }, {
    letters: "T",
    sound: "T",
  }],
  V: [{ letters: "V", sound: "F" }],
  W: [{ letters: "^WH", sound: "H" }, { letters: "^WR", sound: "R" }, {
    letters: "W(?=[AEIOU])",
    sound: "W",
  }],
  X: [{ letters: "^X", sound: "S" }, { letters: "X", sound: "KS" }],
  Y: [{ letters: "Y(?=[AEIOU])", sound: "Y" }],
  Z: [{ letters: "Z", sound: "S" }],
};

const compile = memoize((letters: string) => new RegExp(letters, "sy"), 256);

/** The bytes of a text as characters, with ASCII's letters in upper case. */
export function upperBytes(text: string): string {
  return Buffer.from(text).toString("latin1").replace(/[a-z]+/g, (part) => part.toUpperCase());
}

/** The first rule that matches at a position, and the end of the letters that it consumes. */
function firstMatch(
  rules: Rule[],
  word: string,
  at: number,
): { rule: Rule; end: number } | undefined {
  for (const rule of rules) {
    const pattern = compile(rule.letters);
    pattern.lastIndex = at;
    if (pattern.test(word)) return { rule, end: pattern.lastIndex };
  }
  return undefined;
}

function transcribe(rules: Rules, word: string, maxLength: number): [string, string] {
  const padded = word + " ".repeat(5);
  let primary = "";
  let alternative = "";
  for (let at = 0; at < word.length && Math.min(primary.length, alternative.length) < maxLength;) {
    const isRepeated = rules === SINGLE && word[at] === word[at - 1] && word[at] !== "C";
    const match = isRepeated ? undefined : firstMatch(rules[word[at]!] ?? [], padded, at);
    if (!match) {
      at++;
      continue;
    }

    const { rule, end } = match;
    primary += rule.sound;
    alternative += rule.alternative ?? rule.sound;
    at = end;
  }
  return [primary.slice(0, maxLength), alternative.slice(0, maxLength)];
}

export function metaphone(text: string, maxLength: number): string {
  return transcribe(SINGLE, upperBytes(text).replace(/^[^A-Z]+/, ""), maxLength)[0];
}

/** The primary and the alternative code. */
export function doubleMetaphone(text: string): [string, string] {
  return transcribe(DOUBLE, upperBytes(text), 4);
}
