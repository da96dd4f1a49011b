/** Completes PromQL: metrics, functions, labels and their values, by what stands before the caret. */
import type { TimeSeries } from "../../../kv/tsdb/mod.ts";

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

export const FUNCTIONS: readonly string[] = `
abs absent absent_over_time acos acosh asin asinh atan atanh avg avg_over_time bottomk ceil changes
clamp clamp_max clamp_min cos cosh count count_over_time count_values day_of_month day_of_week
day_of_year days_in_month deg delta deriv double_exponential_smoothing exp first_over_time floor
group histogram_avg histogram_count histogram_fraction histogram_quantile histogram_stddev
histogram_stdvar histogram_sum hour idelta increase info irate label_join label_replace
last_over_time limit_ratio limitk ln log10 log2 mad_over_time max max_over_time min min_over_time
minute month pi predict_linear present_over_time quantile quantile_over_time rad rate resets round
scalar sgn sin sinh sort sort_by_label sort_by_label_desc sort_desc sqrt stddev stddev_over_time
stdvar stdvar_over_time sum sum_over_time tan tanh time timestamp topk vector year
end histogram_quantiles max_of min_of range start start_timestamp step ts_of_first_over_time
ts_of_last_over_time ts_of_max_over_time ts_of_min_over_time
`.trim().split(/\s+/);
const GROUPINGS = ["by", "without", "on", "ignoring", "group_left", "group_right"];
const KEYWORDS = [...GROUPINGS, "and", "or", "unless", "offset", "bool"];

/** A string (whose end is optional, so that matching never backtracks), a comment, a word or a sign. */
const TOKEN = /"(?:[^"\\]|\\[^]?)*("?)|'(?:[^'\\]|\\[^]?)*('?)|`[^`]*(`?)|#.*|[\w:.]+|[=!]~|!=|\S/g;
const METRIC = /^[a-zA-Z_:][\w:]*$/;
const LABEL = /^[a-zA-Z_]\w*$/;
const QUOTED = /^["'`]/;

interface Place {
  readonly from: number;
  /** The part of the name or value that has been typed. */
  readonly typed: string;
  /** The whole tokens before it. */
  readonly before: readonly string[];
  /** The index of the innermost bracket that is open, or -1. */
  readonly bracket: number;
}

function placeOf(text: string): Place | undefined {
  const tokens = [...text.matchAll(TOKEN)];
  const last = tokens.at(-1);
  let from = text.length, typed = "";
  if (last !== undefined && last.index + last[0].length === text.length) {
    const isString = QUOTED.test(last[0]);
    if (last[0].startsWith("#") || last[1] || last[2] || last[3]) return undefined;
    if (isString || /^[\w:]/.test(last[0])) {
      [from, typed] = [tokens.pop()!.index, last[0].slice(Number(isString))];
    }
  }
  const before = tokens.map(([token]) => token).filter((token) => !token.startsWith("#"));
  const open: number[] = [];
  before.forEach((token, index) => {
    if (/^[({[]$/.test(token)) open.push(index);
    else if (/^[)}\]]$/.test(token)) open.pop();
  });
  return { from, typed, before, bracket: open.at(-1) ?? -1 };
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
  const [outside = "", , first = "", second] = [-1, 0, 1, 2].map((at) => before[bracket + at]);
  if (METRIC.test(outside) && !KEYWORDS.includes(outside)) return outside;
  return QUOTED.test(first) && second === "," ? `{${JSON.stringify(unquote(first))}}` : undefined;
}

async function candidatesAt(db: TimeSeries, place: Place, startMs: number): Promise<Suggestion[]> {
  const { before, bracket, typed } = place, previous = before.at(-1) ?? "";
  const offer = (
    kind: Suggestion["kind"],
    names: readonly string[],
    write = (name: string) => name,
  ) =>
    names.filter((name) => name.toLowerCase().includes(typed.toLowerCase()))
      .map((name) => ({ name, kind, insert: write(name) }));
  const labels = async (match?: string) =>
    offer(
      "label",
      (await db.labelNames({ match, startMs })).filter((name) => name !== "__name__"),
      quoteLabel,
    );
  if (before[bracket] === "[") return [];
  if (before[bracket] === "{") {
    const match = metricOf(place), label = unquote(before.at(-2) ?? "");
    if (previous === "{" || previous === ",") return await labels(match);
    if (!/^(?:=|!=|=~|!~)$/.test(previous) || label === "") return [];
    const escape = (value: string) =>
      previous.endsWith("~") ? value.replace(/[\\.+*?()|[\]{}^$]/g, "\\$&") : value;
    const values = await db.labelValues(label, { match, startMs });
    return offer("value", values, (value) => JSON.stringify(escape(value)));
  }
  if (GROUPINGS.includes(before[bracket - 1] ?? "")) return await labels();
  const followsOperand = /^[)}\]]$|^[\w:.]+$/.test(previous) && !KEYWORDS.includes(previous);
  if (followsOperand) return typed === "" ? [] : offer("keyword", KEYWORDS, (word) => `${word} `);
  const metrics = await db.labelValues("__name__", { startMs });
  return [
    ...offer("metric", metrics, (name) => selectorOf({ __name__: name })),
    ...offer("function", FUNCTIONS, (name) => `${name}(`),
  ];
}

/** Suggests how `text` may go on. Names that begin with what was typed come before those that contain it. */
export async function complete(db: TimeSeries, text: string, nowMs: number): Promise<Completion> {
  const place = placeOf(text);
  if (place === undefined) return { from: text.length, suggestions: [] };
  const rank = ({ name }: Suggestion) => Number(!name.startsWith(place.typed));
  const all = await candidatesAt(db, place, nowMs - RECENT_MS);
  const suggestions = all.sort((a, b) => rank(a) - rank(b)).slice(0, MAX_SUGGESTIONS);
  return { from: place.from, suggestions };
}
