/**
 * Metaphone and Double Metaphone, in the variants of PostgreSQL's `fuzzystrmatch`. The tables state
 * the rules of Lawrence Philips' published algorithms, on which the results depend.
 */
import { Buffer } from "node:buffer";
import { memoize } from "../../types/memoize.ts";

/**
 * For each letter, its rules in order. A rule is a regular expression for the letters that it consumes, `→`, and
 * their sound, with `/` before an alternative sound. A letter that no rule matches is silent.
 */
type Rules = Record<string, string[]>;

const MACROS: Record<string, string> = {
  "<V>": "[AEIOUY]",
  // The end of the word, which is padded with blanks.
  "<END>": " {5}$",
  "<GERMANIC>": "(?<=^(?=VAN |VON |SCH).*)",
  "<SLAVIC>": "(?<=^(?=.*(?:[WK]|CZ)).*)",
  "<UNSLAVIC>": "(?<!^(?=.*(?:[WK]|CZ)).*)",
};

const DOUBLE: Rules = {
  ...Object.fromEntries([..."AEIOUY"].map((vowel) => [vowel, ["^.→A"]])),
  B: ["BB?→P"],
  C: [
    "(?<=[^AEIOUY]A)CH(?![IE])|(?<=[BM]A)CH(?=ER)|CH(?=IA)→K",
    "^CA(?=ESAR)→S",
    "(?<=.)CH(?=AE)→K/X",
    "^CH(?!ORE)(?=ARAC|ARIS|OR|YM|EM)|<GERMANIC>CH|(?<=^(?=MC).+)CH→K",
    "(?<=OR)CH(?=ES|ID)|(?<=AR)CH(?=IT)|CH(?=[TS])|(?<=^|[AOUE])CH(?=[LRNMBHFVW ])→K",
    "^CH|CCI(?=A)→X",
    "CH→X/K",
    "(?<!WI)CZ|CI(?=[OEA])→S/X",
    "(?<=^A)CC(?!HU)[IEH]|(?<=U)CCE(?=[ES])→KS",
    "(?<!^M)CC(?!HU)[IEH]→X",
    "C[IEY]→S",
    "(?<!^M)CC|C(?:[KGQ]| [CQG]|C(?![EI]))?→K",
  ],
  D: ["DG[IEY]→J", "DG→TK", "D[TD]?→T"],
  F: ["FF?→F"],
  G: [
    "^G(?=N)→",
    "^GH(?=I)→J",
    "(?<!<V>)GH→K",
    "(?<=[BHD]..?|[BH]...|I)GH→",
    "(?<=[CGLRT].U)GH→F",
    "GH→K",
    "(?<=^<V>)<UNSLAVIC>GN→KN/N",
    "<UNSLAVIC>GN(?!EY)→N/KN",
    "GN→KN",
    "<UNSLAVIC>GL(?=I)→KL/L",
    "^G(?:Y|E(?=[SPBLYIR])|I(?=[BLNE]))→K/J",
    "(?<!^(?=[DRM]ANGER).*|[EI])G(?:E(?=R)|(?<![RO]G)Y)→K/J",
    "<GERMANIC>G[EIY]|GE(?=T)→K",
    "GI(?=ER )→J",
    "G[EIY]|(?<=[AO])(?!<GERMANIC>)GG(?=I)→J/K",
    "GG?→K",
  ],
  H: ["(?<=^|<V>)H<V>→H"],
  J: [
    "^J(?=OSE )|(?<=^SAN .*)J→H",
    "J(?=OSE)|(?<=<V>)<UNSLAVIC>J(?=[AO])→J/H",
    "^JJ?→J/A",
    "J(?=<END>)→J/",
    "(?<![SKL])J(?![LTKSNMBZ])J?→J",
    "JJ→",
  ],
  K: ["^K(?=N)→", "KK?→K"],
  L: ["(?<=I)LL(?=[OA]<END>)|(?<=A)LL(?=E(?:.*[AO]S?)?<END>)→L/", "LL?→L"],
  M: ["(?<=U)MB(?=<END>|ER)|MM?→M"],
  N: ["NN?→N"],
  P: ["^P(?=[NS])→", "PH→F", "P[PB]?→P"],
  Q: ["QQ?→K"],
  R: ["(?<=IE)(?<!M[EA]IE)<UNSLAVIC>R(?=<END>)→/R", "RR?→R"],
  S: [
    "(?<=[IY])S(?=L)→",
    "^S(?=UGAR)→X/S",
    "SH(?=EIM|OEK|OLM|OLZ)|<SLAVIC>SI[OA]|SC[IEY]→S",
    "SI[OA]|^S(?=[MNLW])|SZ→S/X",
    "SCH(?=E[RN])→X/SK",
    "SCH(?=OO|UY|E[DM])|SC[^H]→SK",
    "^SCH(?![AEIOUYW])→X/S",
    "SC?H→X",
    "(?<=[AO]I)S(?=<END>)→/S",
    "SS?→S",
  ],
  T: [
    "TIO(?=N)|TIA|TCH→X",
    "TH(?=[OA]M)→T",
    "(?!<GERMANIC>)(?:TH|TT(?=H))→0/T",
    "T[HTD]?→T",
  ],
  V: ["VV?→F"],
  W: [
    "^W(?=R)→",
    "WR→R",
    "^WI[CT]Z→ATS/FFX",
    "^W(?=<V>)→A/F",
    "^W(?=H)→A",
    "(?<=<V>)W(?=<END>)|(?<=[EO])W(?=SK[IY])|(?<=^SCH.*)W→/F",
    "WI[CT]Z→TS/FX",
  ],
  X: ["^X→S", "(?<=[AO]U)X(?=<END>)→", "X[CX]?→KS"],
  Z: ["ZH→J", "ZZ(?=[OIA])|<SLAVIC>(?<=[^T])ZZ?→S/TS", "ZZ?→S"],
  // Ç and Ñ in Latin-1, for which PostgreSQL takes these bytes in any encoding.
  "\xc7": [".→S"],
  "\xd1": [".→N"],
};

/** A letter that is doubled is silent the second time, except for C. */
const SINGLE: Rules = {
  ...Object.fromEntries([..."EIOU"].map((vowel) => [vowel, [`^.→${vowel}`]])),
  ...Object.fromEntries([..."FJLMNR"].map((letter) => [letter, [`.→${letter}`]])),
  A: ["^AE→E", "^A→A"],
  B: ["(?<!M)B→B"],
  C: ["C(?=IA)→X", "(?<=S)C(?=[EIY])→", "C(?=[EIY])→S", "CH(?=R)|(?<=S)CH→K", "CH→X", "C→K"],
  D: ["DG(?=[EIY])→J", "D→T"],
  G: ["^GN→N", "(?<![BDH]..|H...)GH→F", "G(?=H|N(?:[^A-Z]|ED))→", "G(?=[EIY])→J", "G→K"],
  H: ["(?<![CGPST])H(?=[AEIOU])→H"],
  K: ["^KN→N", "(?<!C)K→K"],
  P: ["^PN→N", "P(?=H)→F", "P→P"],
  Q: ["Q→K"],
  S: ["S(?=I[OA])|SH|SCH(?=W)→X", "S→S"],
  T: ["T(?=I[OA])→X", "TH→0", "T→T"],
  V: ["V→F"],
  W: ["^WH→H", "^WR→R", "W(?=[AEIOU])→W"],
  X: ["^X→S", "X→KS"],
  Y: ["Y(?=[AEIOU])→Y"],
  Z: ["Z→S"],
};

const compile = memoize((rule: string) => {
  const [pattern, sounds] = rule.split("→");
  const [first = "", second = first] = sounds!.split("/");
  const source = pattern!.replace(/<[A-Z]+>/g, (macro) => MACROS[macro]!);
  return { pattern: new RegExp(source, "sy"), first, second };
}, 256);

/** The bytes of a text as characters, with ASCII's letters in upper case. */
export function upperBytes(text: string): string {
  return Buffer.from(text).toString("latin1").replace(/[a-z]+/g, (part) => part.toUpperCase());
}

function transcribe(rules: Rules, word: string, maxLength: number): [string, string] {
  const padded = word + " ".repeat(5);
  let primary = "";
  let alternative = "";
  for (let at = 0; at < word.length && Math.min(primary.length, alternative.length) < maxLength;) {
    const isRepeated = rules === SINGLE && word[at] === word[at - 1] && word[at] !== "C";
    const rule = (isRepeated ? [] : rules[word[at]!] ?? []).map(compile).find(({ pattern }) => {
      pattern.lastIndex = at;
      return pattern.test(padded);
    });
    primary += rule?.first ?? "";
    alternative += rule?.second ?? "";
    at = rule?.pattern.lastIndex ?? at + 1;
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
