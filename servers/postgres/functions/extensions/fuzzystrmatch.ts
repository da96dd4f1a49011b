/** The extension `fuzzystrmatch` (PostgreSQL 15, appendix F.17). */
import { enforce, type Refusal } from "../../refusals.ts";
import { invalidParameter } from "../../types/errors.ts";
import { Library } from "../library.ts";
import { doubleMetaphone, metaphone, upperBytes } from "./_metaphone.ts";

const MAX_LENGTH = 255;
const SOUNDEX_LENGTH = 4;
/** The digits of the letters from A to Z. */
const SOUNDEX_DIGITS = "01230120022455012623010202";

function levenshtein(
  from: string,
  to: string,
  insertion = 1,
  deletion = 1,
  substitution = 1,
): number {
  const [source, target] = [[...from], [...to]];
  let costs = Array.from({ length: source.length + 1 }, (_, i) => i * deletion);
  for (const wanted of target) {
    const next = [costs[0]! + insertion];
    source.forEach((given, i) => {
      const kept = costs[i]! + (given === wanted ? 0 : substitution);
      next.push(Math.min(kept, costs[i + 1]! + insertion, next[i]! + deletion));
    });
    costs = next;
  }
  return costs.at(-1)!;
}

function checkedDistance(from: string, to: string, ...costs: number[]): number {
  if (from && to && Math.max([...from].length, [...to].length) > MAX_LENGTH) {
    throw invalidParameter(
      `levenshtein argument exceeds maximum length of ${MAX_LENGTH} characters`,
    );
  }
  return levenshtein(from, to, ...costs);
}

/** Above the limit, which is the last argument, the result is only known to be larger. */
function boundedDistance(from: string, to: string, ...numbers: number[]): number {
  const limit = numbers.pop()!;
  const distance = checkedDistance(from, to, ...numbers);
  return limit < 0 || !from || !to ? distance : Math.min(distance, limit + 1);
}

function soundex(text: string): string {
  const word = upperBytes(text).replace(/^[^A-Z]+/, "");
  const digits = word.replace(/[A-Z]/g, (letter) => SOUNDEX_DIGITS[letter.charCodeAt(0) - 65]!);
  let code = word.slice(0, 1);
  for (let at = 1; at < word.length && code.length < SOUNDEX_LENGTH; at++) {
    const isLetter = digits[at] !== word[at];
    if (isLetter && digits[at] !== digits[at - 1] && digits[at] !== "0") code += digits[at];
  }
  return code && code.padEnd(SOUNDEX_LENGTH, "0");
}

const BAD_LENGTHS: Refusal<{ argument: number; output: number }>[] = [
  { code: "2200F", when: ({ output }) => output < 1, message: "output cannot be empty string" },
  {
    code: "22023",
    when: ({ argument, output }) => Math.max(argument, output) > MAX_LENGTH,
    message: ({ argument, output }) =>
      `${
        argument > output ? "argument" : "output"
      } exceeds the maximum length of ${MAX_LENGTH} bytes`,
  },
];

function checkedMetaphone(text: string, maxLength: number): string {
  if (text) enforce(BAD_LENGTHS, { argument: upperBytes(text).length, output: maxLength });
  return text && metaphone(text, maxLength);
}

export function defineFuzzystrmatch({ registry }: Library): void {
  const library = new Library(registry, "fuzzystrmatch");
  for (const costs of ["", ", int4, int4, int4"]) {
    library.scalar(`levenshtein(text, text${costs}) -> int4`, checkedDistance);
    library.scalar(`levenshtein_less_equal(text, text${costs}, int4) -> int4`, boundedDistance);
  }
  library.scalar("soundex|text_soundex(text) -> text", soundex);
  library.scalar("difference(text, text) -> int4", (...texts) => {
    const [a, b] = texts.map((text) => soundex(text).padEnd(SOUNDEX_LENGTH));
    return [...a!].filter((one, at) => one === b![at]).length;
  });
  library.scalar("metaphone(text, int4) -> text", checkedMetaphone);
  library.scalar("dmetaphone(text) -> text", (text) => doubleMetaphone(text)[0]);
  library.scalar("dmetaphone_alt(text) -> text", (text) => doubleMetaphone(text)[1]);
}
