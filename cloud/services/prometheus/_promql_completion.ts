/** Completes PromQL: metrics, functions, labels and their values, by what stands before the caret. */
import { FUNCTION_NAMES } from "../../../servers/series/promql/internal.ts";
import type { TimeSeries } from "../../../servers/prometheus/mod.ts";

/** A way to go on with a query. */
export interface Suggestion {
  readonly name: string;
  readonly kind: "metric" | "function" | "keyword" | "label" | "value";
  /** The text to put into the query. */
  readonly insert: string;
}

/** Suggestions that each replace the text from `from` to the caret. */
export interface Completion {
  readonly from: number;
  readonly suggestions: readonly Suggestion[];
}

const MAX_SUGGESTIONS = 50;
/** Older series are left out, so that a key press does not read the index of every block. */
const RECENT_MS = 12 * 3_600_000;

const GROUPINGS = ["by", "without", "on", "ignoring", "group_left", "group_right"];
const KEYWORDS = [...GROUPINGS, "and", "or", "unless", "offset", "bool"];
const MATCH_OPERATORS = ["=", "!=", "=~", "!~"];
const OPENING_BRACKETS = ["(", "{", "["];
const CLOSING_BRACKETS = [")", "}", "]"];

/** The end of a string is optional, so that matching never backtracks. */
const TOKEN_KINDS = {
  doubleQuoted: /"(?:[^"\\]|\\[^]?)*(?<doubleEnd>"?)/,
  singleQuoted: /'(?:[^'\\]|\\[^]?)*(?<singleEnd>'?)/,
  raw: /`[^`]*(?<rawEnd>`?)/,
  comment: /#.*/,
  word: /[\w:.]+/,
  sign: /[=!]~|!=|\S/,
};
const TOKEN = new RegExp(Object.values(TOKEN_KINDS).map(({ source }) => source).join("|"), "g");
const WORD = /^[\w:.]+$/;
const NAME_START = /^[\w:]/;
const REGEXP_SYNTAX = /[\\.+*?()|[\]{}^$]/g;
const METRIC = /^[a-zA-Z_:][\w:]*$/;
const LABEL = /^[a-zA-Z_]\w*$/;
const QUOTED = /^["'`]/;

/** The surroundings of the caret. */
interface Place {
  /** The offset of the token that is being typed. */
  readonly from: number;
  /** The part of the name or value that has been typed. */
  readonly typed: string;
  /** The whole tokens before it. */
  readonly before: readonly string[];
  /** The index of the innermost bracket that is open, or -1. */
  readonly bracket: number;
}

function isComment(token: string): boolean {
  return token.startsWith("#");
}

function isClosedString(token: RegExpMatchArray): boolean {
  const { doubleEnd, singleEnd, rawEnd } = token.groups!;
  return Boolean(doubleEnd || singleEnd || rawEnd);
}

function innermostOpenBracket(tokens: readonly string[]): number {
  const open: number[] = [];
  for (const [index, token] of tokens.entries()) {
    if (OPENING_BRACKETS.includes(token)) open.push(index);
    else if (CLOSING_BRACKETS.includes(token)) open.pop();
  }
  return open.at(-1) ?? -1;
}

/** Describes the end of `text`. Returns nothing in a comment, and directly after a string. */
function placeOf(text: string): Place | undefined {
  const tokens = [...text.matchAll(TOKEN)];
  const last = tokens.at(-1);
  let from = text.length;
  let typed = "";

  const touchesCaret = last !== undefined && last.index + last[0].length === text.length;
  if (touchesCaret) {
    const [token] = last;
    if (isComment(token) || isClosedString(last)) return undefined;
    const isString = QUOTED.test(token);
    if (isString || NAME_START.test(token)) {
      tokens.pop();
      from = last.index;
      typed = isString ? token.slice(1) : token;
    }
  }

  const before = tokens.map(([token]) => token).filter((token) => !isComment(token));
  return { from, typed, before, bracket: innermostOpenBracket(before) };
}

/** Writes a label's name as PromQL wants it. */
export function quoteLabel(name: string): string {
  return LABEL.test(name) ? name : JSON.stringify(name);
}

/** Writes a series' labels as the selector that matches it. */
export function selectorOf(
  { __name__: name, ...labels }: Readonly<Record<string, string>>,
): string {
  const parts = Object.entries(labels)
    .map(([label, value]) => `${quoteLabel(label)}=${JSON.stringify(value)}`);
  if (name === undefined) return `{${parts.join(", ")}}`;
  if (!METRIC.test(name)) return `{${[JSON.stringify(name), ...parts].join(", ")}}`;
  return parts.length === 0 ? name : `${name}{${parts.join(", ")}}`;
}

function unquote(token: string): string {
  return QUOTED.test(token) ? token.slice(1, -1).replace(/\\(["'\\])/g, "$1") : token;
}

/** The selector of the metric that braces belong to: `metric{…` or `{"metric", …`. */
function metricOf({ before, bracket }: Place): string | undefined {
  const outside = before[bracket - 1] ?? "";
  if (METRIC.test(outside) && !KEYWORDS.includes(outside)) return outside;

  const first = before[bracket + 1] ?? "";
  const isQuotedName = QUOTED.test(first) && before[bracket + 2] === ",";
  return isQuotedName ? `{${JSON.stringify(unquote(first))}}` : undefined;
}

/** Suggests the names that contain what was typed, in any case. `write` makes the text to insert. */
function suggest(
  place: Place,
  kind: Suggestion["kind"],
  names: readonly string[],
  write: (name: string) => string,
): Suggestion[] {
  const typed = place.typed.toLowerCase();
  return names
    .filter((name) => name.toLowerCase().includes(typed))
    .map((name) => ({ name, kind, insert: write(name) }));
}

function suggestLabels(place: Place, names: readonly string[]): Suggestion[] {
  return suggest(place, "label", names.filter((name) => name !== "__name__"), quoteLabel);
}

/** Suggests labels at the start of a matcher, and values after its operator. */
async function candidatesInBraces(
  db: TimeSeries,
  place: Place,
  startMs: number,
): Promise<Suggestion[]> {
  const selection = { match: metricOf(place), startMs };
  const previous = place.before.at(-1) ?? "";
  if (previous === "{" || previous === ",") {
    return suggestLabels(place, await db.labelNames(selection));
  }

  const label = unquote(place.before.at(-2) ?? "");
  if (!MATCH_OPERATORS.includes(previous) || label === "") return [];

  const isRegexp = previous.endsWith("~");
  const write = (value: string) =>
    JSON.stringify(isRegexp ? value.replace(REGEXP_SYNTAX, "\\$&") : value);
  return suggest(place, "value", await db.labelValues(label, selection), write);
}

function endsOperand(token: string): boolean {
  return CLOSING_BRACKETS.includes(token) || (WORD.test(token) && !KEYWORDS.includes(token));
}

async function candidatesAt(db: TimeSeries, place: Place, startMs: number): Promise<Suggestion[]> {
  const { before, bracket, typed } = place;
  if (before[bracket] === "[") return [];
  if (before[bracket] === "{") return await candidatesInBraces(db, place, startMs);

  const isInGrouping = GROUPINGS.includes(before[bracket - 1] ?? "");
  if (isInGrouping) return suggestLabels(place, await db.labelNames({ startMs }));

  if (endsOperand(before.at(-1) ?? "")) {
    return typed === "" ? [] : suggest(place, "keyword", KEYWORDS, (word) => `${word} `);
  }

  const metrics = await db.labelValues("__name__", { startMs });
  return [
    ...suggest(place, "metric", metrics, (name) => selectorOf({ __name__: name })),
    ...suggest(place, "function", FUNCTION_NAMES, (name) => `${name}(`),
  ];
}

/** Suggests how `text` may go on. Names that begin with what was typed come before those that contain it. */
export async function complete(db: TimeSeries, text: string, nowMs: number): Promise<Completion> {
  const place = placeOf(text);
  if (place === undefined) return { from: text.length, suggestions: [] };

  const rank = ({ name }: Suggestion) => name.startsWith(place.typed) ? 0 : 1;
  const all = await candidatesAt(db, place, nowMs - RECENT_MS);
  const suggestions = all.sort((a, b) => rank(a) - rank(b)).slice(0, MAX_SUGGESTIONS);
  return { from: place.from, suggestions };
}
