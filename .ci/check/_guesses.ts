/**
 * Finds code that guesses what a program or an error means, from a function's source or from the
 * wording of a message. `guesses.json` lists the files that still do, with the number of their lines.
 */
import { isPublished } from "../_project.ts";
import type { Finding } from "./_words.ts";
import EXCEPTIONS from "./guesses.json" with { type: "json" };

const SOURCE_ADVICE = "do not read a function's source: let the program declare what it means";
const WORDING_ADVICE = "do not decide by an error's wording: use its class or its code";

const FUNCTION = "(?:fn|handler|callback|listener|middleware)";
const ERROR = "(?:error|cause|failure|reply|thrown)";
const ERROR_TEXT = String
  .raw`(?:(?:messageOf|String)\(${ERROR}\)|${ERROR}(?: as Error\))?\??\.message)`;
const SEARCH = String.raw`\.(?:includes|startsWith|endsWith|match|matchAll|search)\(`;

type Guess = [pattern: RegExp, advice: string];

const GUESSES: readonly Guess[] = [
  [/Function\.prototype\.toString|\[native code\]/, SOURCE_ADVICE],
  [new RegExp(String.raw`\bString\((?:\w+\.)?${FUNCTION}\)`), SOURCE_ADVICE],
  [new RegExp(String.raw`\b${FUNCTION}\.toString\(\)`), SOURCE_ADVICE],
  [new RegExp(`${ERROR_TEXT}(?:${SEARCH}| [!=]== ["A-Z])`), WORDING_ADVICE],
  [new RegExp(String.raw`\.(?:test|exec)\(\(?${ERROR_TEXT}\)`), WORDING_ADVICE],
];

/** A variable `message` may be a commit's or a protocol's, unless the file takes it from an error. */
const TAKES_MESSAGE =
  /\bmessage\b[^;{}]*\} = (?:Object\()?(?:error|cause)\b|\bmessage = messageOf\(/;
const BARE_MESSAGE: Guess = [
  new RegExp(String.raw`\bmessage${SEARCH}|\.(?:test|exec)\(message\)`),
  WORDING_ADVICE,
];
const COMMENT = /^\s*(?:\/\/|\/?\*)/;

/** The number of lines that each listed file may have. */
export const ALLOWED_GUESSES: ReadonlyMap<string, number> = new Map(
  Object.values(EXCEPTIONS).flatMap((files) => Object.entries(files)),
);

/** Finds every line that guesses, whether or not its file is listed. */
export function findAllGuesses(path: string, source: string): Finding[] {
  if (!isPublished(path)) return [];
  const guesses = TAKES_MESSAGE.test(source) ? [...GUESSES, BARE_MESSAGE] : GUESSES;
  const findings: Finding[] = [];

  let lineStart = 0;
  for (const line of source.split("\n")) {
    const guess = COMMENT.test(line) ? undefined : guesses.find(([pattern]) => pattern.test(line));
    if (guess !== undefined) {
      findings.push({ range: [lineStart, lineStart + line.length], message: guess[1] });
    }
    lineStart += line.length + 1;
  }
  return findings;
}

/** Finds the lines that guess, if a file has more of them than it is listed with. */
export function findGuesses(path: string, source: string): Finding[] {
  const findings = findAllGuesses(path, source);
  return findings.length > (ALLOWED_GUESSES.get(path) ?? 0) ? findings : [];
}
