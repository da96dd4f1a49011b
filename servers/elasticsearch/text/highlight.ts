/** Marks the words of a query in a hit's texts, and picks the best fragments. */
import { escape } from "@std/html";
import {
  checkOptions,
  either,
  integer,
  oneOf,
  type OptionRules,
} from "../../../_internal/options.ts";
import type { FieldInfo, QueryLeaf } from "../_field_info.ts";
import { RECORD } from "../_json.ts";
import { CHARACTER_BYTES, requireRoom } from "../_room.ts";
import type { TokenSink } from "../analysis/analyzer.ts";
import type { Query } from "../query.ts";
import { requiring } from "./_arguments.ts";
import { cutFragments, type Fragment, scoreOf, wordEdge } from "./_fragments.ts";
import { type Mark, markFinder } from "./_marks.ts";
import type { HighlightOptions, HighlightStyle } from "./highlight_options.ts";

/** A field of one document. */
export interface FieldText {
  values: string[];
  /** Replays the tokens, with offsets into the values joined by `\0`. */
  tokens(sink: TokenSink): void;
}

type Style = Required<Omit<HighlightStyle, "query">> & Pick<HighlightStyle, "query">;

const DEFAULT_STYLE: Style = {
  preTag: "<em>",
  postTag: "</em>",
  escapeHtml: true,
  fragments: 5,
  fragmentLength: 100,
  order: "text",
  noMatchLength: 0,
  requireFieldMatch: true,
};
const STYLE_RULES: OptionRules<HighlightStyle> = {
  preTag: "string",
  postTag: "string",
  escapeHtml: "boolean",
  fragments: integer(0),
  fragmentLength: integer(0),
  order: oneOf("text", "score"),
  noMatchLength: integer(0),
  requireFieldMatch: "boolean",
  query: "object",
};
const RULES: OptionRules<HighlightOptions> = {
  ...STYLE_RULES,
  fields: either("strings", RECORD),
};

function withStyle(base: Style, style: HighlightStyle): Style {
  return {
    ...base,
    ...Object.fromEntries(Object.entries(style).filter(([, value]) => value !== undefined)),
  };
}

const LONGEST_ESCAPE = "&quot;".length;

function format(text: string, { start, end, marks }: Fragment, style: Style): string {
  const plain = (from: number, to: number) =>
    style.escapeHtml ? escape(text.slice(from, to)) : text.slice(from, to);
  const textLength = (end - start) * (style.escapeHtml ? LONGEST_ESCAPE : 1);
  const tagsLength = marks.length * (style.preTag.length + style.postTag.length);
  requireRoom(CHARACTER_BYTES * (textLength + tagsLength));
  let result = "";
  for (const mark of marks) {
    result += plain(start, mark.start) + style.preTag + plain(mark.start, mark.end) + style.postTag;
    start = mark.end;
  }
  return (result + plain(start, end)).trim();
}

function bestFragments(values: string[], marks: Mark[], style: Style): string[] {
  const text = values.join("\0");
  let fragments: Fragment[] = [];
  let start = 0;
  let next = 0;
  for (const { length } of values) {
    const end = start + length;
    const first = next;
    while (next < marks.length && marks[next]!.start < end) next++;
    const inside = marks.slice(first, next);
    if (inside.length > 0 && style.fragments === 0) fragments.push({ start, end, marks: inside });
    else if (inside.length > 0) {
      for (const fragment of cutFragments(text, start, end, inside, style.fragmentLength)) {
        fragments.push(fragment);
      }
    }
    start = end + 1;
  }
  fragments = fragments.map((fragment) => ({ fragment, score: scoreOf(fragment) }))
    .sort((one, other) => other.score - one.score).slice(0, style.fragments || Infinity)
    .map(({ fragment }) => fragment);
  if (style.order === "text") fragments.sort((one, other) => one.start - other.start);
  return fragments.map((fragment) => format(text, fragment, style));
}

function beginning(values: string[], style: Style): string[] {
  const text = values.find((value) => value.trim() !== "");
  if (text === undefined || style.noMatchLength === 0) return [];
  const end = wordEdge(text, Math.min(style.noMatchLength, text.length), 1, text.length);
  return [format(text, { start: 0, end, marks: [] }, style)];
}

/**
 * Checks the options, and returns the function that highlights one hit.
 *
 * @throws {SearchError} `invalid_argument` for a malformed option.
 */
export function createHighlighter(
  options: HighlightOptions,
  leaves: QueryLeaf[],
  matching: (pattern: string) => FieldInfo[],
  leavesOf: (query: Query) => QueryLeaf[],
): (text: (field: FieldInfo) => FieldText) => Record<string, string[]> {
  const { fields = leaves.map(({ field }) => field), ...shared } = checkOptions(
    "highlight",
    options,
    RULES,
    requiring(),
  );
  const base = withStyle(DEFAULT_STYLE, shared);
  const styles = new Map<FieldInfo, Style>();
  const entries = Array.isArray(fields)
    ? fields.map((name) => [name, {}] as const)
    : Object.entries(fields);
  for (const [pattern, own] of entries) {
    const style = withStyle(
      base,
      checkOptions(`the highlight of "${pattern}"`, own ?? {}, STYLE_RULES, requiring()),
    );
    for (const field of matching(pattern)) {
      if (field.type === "text" || field.type === "keyword") styles.set(field, style);
    }
  }
  const plans = [...styles].flatMap(([field, style]) => {
    const own = (style.query ? leavesOf(style.query) : leaves).filter((leaf) =>
      !style.requireFieldMatch || leaf.field === field.name
    );
    return own.length > 0 || style.noMatchLength > 0 ? { field, style, find: markFinder(own) } : [];
  });
  return (textOf) =>
    Object.fromEntries(plans.flatMap(({ field, style, find }) => {
      const text = textOf(field);
      const marks = find((sink) => text.tokens(sink));
      const fragments = marks.length > 0
        ? bestFragments(text.values, marks, style)
        : beginning(text.values, style);
      return fragments.length > 0 ? [[field.name, fragments]] : [];
    }));
}
