/**
 * Whitespace errors: `core.whitespace`'s rules and what they find in a line.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { bytesOfLines, type Lines, linesWithin } from "./lines.ts";

/**
 * Which whitespace is an error.
 *
 * @category Diffs and merges
 */
export interface WhitespaceRule {
  /** At the end of a line. */
  blankAtEol: boolean;
  /** Blank lines at the end of a file. */
  blankAtEof: boolean;
  /** A space right before a tab in the indentation. */
  spaceBeforeTab: boolean;
  /** Indentation by `tabWidth` spaces or more. */
  indentWithNonTab: boolean;
  /** A tab in the indentation. */
  tabInIndent: boolean;
  /** A carriage return at the end of a line is fine. */
  crAtEol: boolean;
  /** Columns of a tab. */
  tabWidth: number;
}

/** Reads `core.whitespace`; what it does not mention is as Git has it without a setting. */
export function parseWhitespaceRule(text: ByteString): WhitespaceRule {
  const rule: WhitespaceRule = {
    blankAtEol: true,
    blankAtEof: true,
    spaceBeforeTab: true,
    indentWithNonTab: false,
    tabInIndent: false,
    crAtEol: false,
    tabWidth: 8,
  };
  for (const part of text.split(/[\s,]+/)) {
    const off = part.startsWith("-");
    const word = off ? part.slice(1) : part;
    const width = /^tabwidth=(\d+)$/.exec(word);
    if (width !== null) {
      const n = Number(width[1]);
      if (n > 0 && n < 64) rule.tabWidth = n;
    } else if (word === "trailing-space") rule.blankAtEol = rule.blankAtEof = !off;
    else if (word === "blank-at-eol") rule.blankAtEol = !off;
    else if (word === "blank-at-eof") rule.blankAtEof = !off;
    else if (word === "space-before-tab") rule.spaceBeforeTab = !off;
    else if (word === "indent-with-non-tab") rule.indentWithNonTab = !off;
    else if (word === "tab-in-indent") rule.tabInIndent = !off;
    else if (word === "cr-at-eol") rule.crAtEol = !off;
  }
  return rule;
}

/** The errors that a line can have, and their names in the output of `--check`. */
const ERROR_NAMES = {
  blankAtEol: "trailing whitespace",
  spaceBeforeTab: "space before tab in indent",
  indentWithNonTab: "indent with spaces",
  tabInIndent: "tab in indent",
};

type WhitespaceError = keyof typeof ERROR_NAMES;

/** A stretch of a line that breaks a rule. */
interface Fault {
  readonly error: WhitespaceError;
  readonly start: number;
  readonly end: number;
}

/** Colours for {@linkcode paintWhitespace}. */
export interface WhitespaceColors {
  /** The line itself. */
  line: string;
  /** Its whitespace errors. */
  whitespace: string;
  /** Ends a colour. */
  reset: string;
}

function isSpace(c: number): boolean {
  return c === 32 || c === 9 || c === 10 || c === 13;
}

/** Where each error is looked for, and what it looks like. The lookbehinds keep the search linear. */
const SEARCHES: readonly { error: WhitespaceError; within: "indent" | "line"; pattern: RegExp }[] =
  [
    { error: "blankAtEol", within: "line", pattern: /(?<![ \t\r])[ \t\r]+$/g },
    { error: "indentWithNonTab", within: "indent", pattern: /(?<! ) +$/g },
    { error: "spaceBeforeTab", within: "indent", pattern: /(?<! ) +(?=\t)/g },
    { error: "tabInIndent", within: "indent", pattern: /\t/g },
  ];

function withoutAllowedCr(line: ByteString, rule: WhitespaceRule): ByteString {
  return rule.crAtEol && line.endsWith("\r") ? line.slice(0, -1) : line;
}

/** The faults of a line (without its line feed), from left to right. */
function faultsOf(text: ByteString, rule: WhitespaceRule): Fault[] {
  const line = withoutAllowedCr(text, rule);
  const parts = { line, indent: /^[ \t]*/.exec(line)![0] };
  const found: Fault[] = [];
  for (const { error, within, pattern } of SEARCHES) {
    if (!rule[error] || parts[within].search(pattern) < 0) continue;
    for (const { 0: { length }, index } of parts[within].matchAll(pattern)) {
      if (error !== "indentWithNonTab" || length >= rule.tabWidth) {
        found.push({ error, start: index, end: index + length });
      }
    }
  }
  found.sort((a, b) => a.start - b.start);

  // Nothing is reported twice: neither the inside of a blank line, nor the tab after faulty spaces.
  if (found[0]?.error === "blankAtEol") return [found[0]];
  return found.filter(({ start }, i) =>
    found[i - 1]?.error !== "spaceBeforeTab" || found[i - 1]!.end < start
  );
}

function kindsIn(line: ByteString, rule: WhitespaceRule): Set<string> {
  return new Set(faultsOf(line, rule).map(({ error }) => error));
}

/** A line (without its line feed) with what is wrong in it in a colour of its own. */
export function paintWhitespace(
  line: ByteString,
  rule: WhitespaceRule,
  colors: WhitespaceColors,
): ByteString {
  const faults = faultsOf(line, rule);
  const paint = (color: string, start: number, end: number) =>
    start < end ? color + line.slice(start, end) + colors.reset : "";

  // Indentation up to its last tab has no colour of its own.
  const textStart = /^[ \t]*\t/.exec(line)?.[0].length ?? 0;
  const textEnd = withoutAllowedCr(line, rule).length;
  const gapBefore = (i: number) => {
    const [start, end] = [faults[i - 1]?.end ?? 0, faults[i]?.start ?? textEnd];
    return line.slice(start, Math.min(end, textStart)) +
      paint(colors.line, Math.max(start, textStart), end);
  };

  const painted = faults.map(({ start, end }, i) =>
    gapBefore(i) + paint(colors.whitespace, start, end)
  );
  return painted.join("") + gapBefore(faults.length) + line.slice(textEnd);
}

/** Lists the whitespace errors of a line (without its line feed), separated by commas; or "". */
export function whitespaceErrors(line: ByteString, rule: WhitespaceRule): ByteString {
  const found = kindsIn(line, rule);
  return Object.entries(ERROR_NAMES).flatMap(([error, name]) => found.has(error) ? name : []).join(
    ", ",
  );
}

/** Corrects the whitespace errors of a line (without its line feed). */
export function fixWhitespace(line: ByteString, rule: WhitespaceRule): ByteString {
  const found = kindsIn(line, rule);
  const carriageReturn = rule.crAtEol && line.endsWith("\r") ? "\r" : "";
  let end = line.length - carriageReturn.length;
  while (found.has("blankAtEol") && end > 0 && isSpace(line.charCodeAt(end - 1))) end--;

  const text = line.slice(0, end);
  const indent = /^[ \t]*/.exec(text)![0];
  // Each run of spaces but the last is followed by a tab.
  const runs = indent.split("\t");
  const last = runs.pop()!;
  const stops = (run: ByteString) => Math.floor(run.length / rule.tabWidth);
  const tabs = runs.reduce((sum, run) => sum + stops(run) + 1, 0);

  let fixed = indent;
  if (found.has("indentWithNonTab")) {
    fixed = "\t".repeat(tabs + stops(last)) + " ".repeat(last.length % rule.tabWidth);
  } else if (found.has("spaceBeforeTab")) fixed = "\t".repeat(tabs) + last;
  else if (found.has("tabInIndent")) fixed = " ".repeat(tabs * rule.tabWidth) + last;
  return fixed + text.slice(indent.length) + carriageReturn;
}

/** The index of the first of the blank lines that end `after`, unless `before` ended with as many. */
export function grownBlankTail(before: Lines, after: Lines): number | undefined {
  const lastVisible = after.data.findLastIndex((byte) => !isSpace(byte));
  // A file of nothing but blank lines, such as a placeholder, has no text for them to trail.
  if (lastVisible < 0) return undefined;

  const tail = linesWithin(after, lastVisible) + 1;
  const counterpart = tail + before.count - after.count;
  const isOld = counterpart >= 0 && bytesOfLines(before, counterpart, before.count).every(isSpace);
  return isOld ? undefined : tail;
}
