/**
 * The kinds of patterns that `grep` and `log --grep` take.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText } from "../_bytes.ts";
import { currentProcess } from "../_process.ts";
import { GitError } from "../errors.ts";
import {
  PosixRegex,
  type PosixRegexOptions,
  type RegexMatch,
  textAutomaton,
} from "../posix_regex.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";

/** How a pattern is read. */
export type PatternType = "basic" | "extended" | "fixed" | "perl";
/** A compiled pattern. */
export type Pattern = Pick<PosixRegex, "test" | "exec">;

/** The type that the settings choose. */
export function configuredPatternType({ config }: Cli): PatternType {
  const type = config.get("grep.patterntype") ?? "default";
  if (type === "default") return config.bool("grep.extendedregexp") ? "extended" : "basic";
  return ["basic", "extended", "fixed", "perl"].includes(type)
    ? type as PatternType
    : die(`grep.patternType must be basic, extended, fixed, perl or default, not '${type}'`);
}

const PERL_ONLY: Readonly<Record<string, string>> = {
  "\\A": "^",
  "\\z": "$",
  "\\Z": "$",
  "\\h": "[ \\t]",
  "(?P<": "(?<",
  "[:alpha:]": "A-Za-z",
  "[:digit:]": "0-9",
  "[:alnum:]": "A-Za-z0-9",
  "[:space:]": "\\s",
  "[:upper:]": "A-Z",
  "[:lower:]": "a-z",
};

/** Perl's expressions by JavaScript's; what the two would read differently is refused. */
function perlPattern(source: ByteString, ignoreCase: boolean): Pattern {
  const literal = (text: string) =>
    text.replace(
      /[^\w\x80-\uffff]/g,
      (character) => `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`,
    );
  const translated = decodeText(source).replace(/^\(\?i\)/, "").replace(
    /\\Q(.*?)(?:\\E|$)|\\(\W)|\\.|\(\?P<|\[:\w+:\]/g,
    (all, quoted, escaped) =>
      (quoted ?? escaped) === undefined ? PERL_ONLY[all] ?? all : literal(quoted ?? escaped),
  ).replace(/^(.*)\\K/, "(?<=$1)");
  // Strict mode has `\p{…}` and refuses unknown escapes, but also braces that stand for themselves.
  const strict = /\\[^dDwWsSbBtnrx\d]|\\x\{|\[:/.test(translated);
  const expression = new RegExp(
    translated,
    `gm${strict ? "u" : ""}${ignoreCase || source.startsWith("(?i)") ? "i" : ""}`,
  );
  const exec = (line: ByteString, from = 0): RegexMatch | undefined => {
    expression.lastIndex = decodeText(line.slice(0, from)).length;
    const match = expression.exec(decodeText(line));
    if (match === null) return undefined;
    const start = encodeText(match.input.slice(0, match.index)).length;
    return { start, end: start + encodeText(match[0]).length };
  };
  return { exec, test: (line) => exec(line) !== undefined };
}

function hasUtf8Locale(): boolean {
  const { env } = currentProcess();
  return /utf-?8/i.test(env.get("LC_ALL") || env.get("LC_CTYPE") || env.get("LANG") || "");
}

/** Decodes UTF-8. Other bytes are read as Latin-1, a character each. */
function charactersOf(bytes: ByteString): string {
  const text = decodeText(bytes);
  return text === bytes || encodeText(text) === bytes ? text : bytes;
}

/** A POSIX expression whose unit is the character. Its matches still count bytes. */
function characterPattern(source: ByteString, options: PosixRegexOptions): Pattern {
  const automaton = textAutomaton(charactersOf(source), options);
  // The start of the last match, so that a line with many matches is decoded once.
  let cursor = { line: "", text: "", byte: 0, unit: 0 };

  function exec(line: ByteString, from = 0): RegexMatch | undefined {
    if (line !== cursor.line || from < cursor.byte) {
      cursor = { line, text: charactersOf(line), byte: 0, unit: 0 };
    }
    const { text, byte, unit } = cursor;
    if (text.length === line.length) return automaton.find(line, from, line.length);

    // A search cannot begin inside a character.
    while (/[\x80-\xbf]/.test(line.charAt(from))) from++;
    const match = automaton.find(
      text,
      unit + decodeText(line.slice(byte, from)).length,
      text.length,
    );
    if (match === undefined) return undefined;

    const start = byte + encodeText(text.slice(unit, match.start)).length;
    cursor = { line, text, byte: start, unit: match.start };
    return { start, end: start + encodeText(text.slice(match.start, match.end)).length };
  }

  function test(line: ByteString): boolean {
    const text = charactersOf(line);
    return automaton.test(text, 0, text.length);
  }
  return { exec, test };
}

/** Compiles a pattern; fails when it is malformed. */
export function compilePattern(
  source: ByteString,
  type: PatternType,
  ignoreCase: boolean,
): Pattern {
  try {
    if (type === "perl") return perlPattern(source, ignoreCase);

    // floor-ignore: the pattern is POSIX's
    const expression = type === "fixed" ? source.replace(/[.[{()*+?^$|\\]/g, "\\$&") : source;
    const options = { extended: type !== "basic", ignoreCase, multiline: true };
    // Other patterns match only ASCII, and need no decoding.
    const countsCharacters = /[.[\x80-\xff]|\\[sSwWbB<>]/.test(source) && hasUtf8Locale();
    return countsCharacters
      ? characterPattern(expression, options)
      : new PosixRegex(expression, options);
  } catch (error) {
    if (!(error instanceof GitError || error instanceof SyntaxError)) throw error;
    die(`Cannot use the pattern '${source}': ${error.message}`);
  }
}
