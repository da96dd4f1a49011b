/**
 * Whitespace errors: `core.whitespace`'s rules and what they find in a line.
 *
 * @module
 */
import { type ByteString, trimSpaceEnd } from "../_bytes.ts";
import { isBlankLine, Lines } from "./lines.ts";

/** Which whitespace is an error. */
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

/**
 * Reads `core.whitespace`; what it does not mention is as Git has it without a setting.
 *
 * @internal
 */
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

/** A part of a line: its text, white space that is in order, or white space that breaks a rule. */
type Segment = readonly [text: ByteString, kind: "text" | "layout" | WhitespaceError];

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

/** Divides a line (without its line feed) into segments. */
function segmentsOf(line: ByteString, rule: WhitespaceRule): Segment[] {
  const ending = rule.crAtEol && line.endsWith("\r") ? "\r" : "";
  const content = line.slice(0, line.length - ending.length);
  const visible = rule.blankAtEol ? trimSpaceEnd(content) : content;
  const indentation = /^[ \t]*/.exec(visible)![0];

  const runsOfSpaces = indentation.split("\t");
  const lastRun = runsOfSpaces.pop()!;
  const segments = runsOfSpaces.flatMap((spaces): Segment[] => {
    const hidesSpaces = rule.spaceBeforeTab && spaces !== "";
    return [
      [spaces, hidesSpaces ? "spaceBeforeTab" : "layout"],
      ["\t", rule.tabInIndent && !hidesSpaces ? "tabInIndent" : "layout"],
    ];
  });

  const text = visible.slice(indentation.length);
  if (rule.indentWithNonTab && lastRun.length >= rule.tabWidth) {
    segments.push([lastRun, "indentWithNonTab"], [text, "text"]);
  } else segments.push([lastRun + text, "text"]);

  segments.push([content.slice(visible.length), "blankAtEol"], [ending, "layout"]);
  return segments.filter(([part]) => part !== "");
}

function kindsIn(line: ByteString, rule: WhitespaceRule): Set<string> {
  return new Set(segmentsOf(line, rule).map(([, kind]) => kind));
}

/** A line (without its line feed) with what is wrong in it in a colour of its own. */
export function paintWhitespace(
  line: ByteString,
  rule: WhitespaceRule,
  colors: WhitespaceColors,
): ByteString {
  return segmentsOf(line, rule).map(([text, kind]) =>
    kind === "layout"
      ? text
      : (kind === "text" ? colors.line : colors.whitespace) + text + colors.reset
  ).join("");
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

/** Where blank lines at the end begin, when a text ends with more of them than it did before. */
export interface BlankAtEnd {
  /** Line (from 1) in the text before. */
  before: number;
  /** Line (from 1) in the text after. */
  after: number;
}

/** The number of lines up to the last one that has more than whitespace. */
function contentLength(lines: Lines): number {
  let length = lines.count;
  while (length > 0 && isBlankLine(lines, length - 1)) length--;
  return length;
}

/** Looks for blank lines that were added at the end. */
export function blankAtEnd(before: Uint8Array, after: Uint8Array): BlankAtEnd | undefined {
  const [oldLines, newLines] = [new Lines(before), new Lines(after)];
  const [oldLength, newLength] = [contentLength(oldLines), contentLength(newLines)];

  // A file of nothing but blank lines, such as a placeholder, has no text for them to trail.
  if (newLength === 0) return undefined;

  const hasGrown = newLines.count - newLength > oldLines.count - oldLength;
  return hasGrown ? { before: oldLength + 1, after: newLength + 1 } : undefined;
}
