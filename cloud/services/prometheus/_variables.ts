/** Finds the values of a dashboard's variables, and puts them into queries as Grafana does. */
import { type TimeSeries, TimeSeriesError } from "../../../servers/prometheus/mod.ts";
import { Re2, Re2Error } from "../../../parser/regexp/mod.ts";
import type { Variable } from "./_grafana.ts";
import { selectorOf } from "./_promql_completion.ts";

/** The choice of all values, as it stands in Grafana's files and URLs. */
export const ALL = "$__all";
const MAX_OPTIONS = 1_000;
const REFERENCE = /\$(\w+)|\$\{(\w+)(?::(\w+))?\}|\[\[(\w+)(?::(\w+))?\]\]/g;

/** A variable with its values. */
export interface Choice extends Variable {
  readonly options: readonly string[];
  readonly chosen: readonly string[];
  /** The chosen values, or all options. */
  readonly values: readonly string[];
  readonly problem?: string;
}

/** The period of a page. */
export interface Period {
  readonly startMs: number;
  readonly endMs: number;
}

function formatChoice(choice: Choice, format: string | undefined): string {
  const { values, allValue, chosen, isMulti, hasAll } = choice;
  if (format === "text") return chosen.includes(ALL) ? "All" : values.join(" + ");
  if (allValue && chosen.includes(ALL)) return allValue;
  if (format === "pipe") return values.join("|");
  if (format === "csv" || format === "raw") return values.join(",");
  const isPattern = isMulti || hasAll || format === "regex";
  const escaped = values.map((value) =>
    JSON.stringify(isPattern ? Re2.escape(value) : value).slice(1, -1)
  );
  return escaped.length > 1 ? `(${escaped.join("|")})` : escaped[0] ?? "";
}

/** Replaces the references to variables. Others, such as `$1` and `$__interval`, stay. */
export function interpolate(text: string, choices: readonly Choice[], fallback?: string): string {
  return text.replace(REFERENCE, (whole, bare, braced, format, bracketed, oldFormat) => {
    const choice = choices.findLast(({ name }) => name === (bare ?? braced ?? bracketed));
    return choice ? formatChoice(choice, format ?? oldFormat ?? fallback) : whole;
  });
}

async function runQuery(db: TimeSeries, query: string, period: Period): Promise<string[]> {
  const [, name, inner = ""] = /^(\w+)\(([^]*)\)$/.exec(query.trim()) ?? [];
  const comma = inner.lastIndexOf(",");
  switch (name) {
    case "label_values": {
      const match = inner.slice(0, Math.max(0, comma)).trim();
      return await db.labelValues(inner.slice(comma + 1).trim() || "?", { ...period, match });
    }
    case "label_names":
      return await db.labelNames({ ...period, match: inner.trim() });
    case "metrics": {
      const pattern = new Re2(inner);
      return (await db.labelValues("__name__", period)).filter((text) => pattern.test(text));
    }
    case "query_result": {
      const seconds = Math.ceil((period.endMs - period.startMs) / 1_000);
      const text = inner.replace(/\$\{?__range(_s)?\}?/g, (_, bare) => seconds + (bare ? "" : "s"));
      const { type, result } = await db.query(text, { timeMs: period.endMs });
      if (type !== "vector") return [];
      return result.map(({ labels, value }) => `${selectorOf(labels)} ${value} ${period.endMs}`);
    }
    default:
      return (await db.series(query, period)).map(selectorOf);
  }
}

async function optionsOf(
  db: TimeSeries,
  { type, query, regex }: Variable,
  earlier: readonly Choice[],
  period: Period,
): Promise<string[]> {
  if (type === "constant" || type === "textbox") return [query];
  // An option may be written as "text : value".
  if (type !== "query") return query.split(",").map((option) => option.split(" : ").at(-1)!.trim());
  const found = await runQuery(db, interpolate(query, earlier), period);
  if (regex === "") return found;
  const [, source = regex, flags = ""] = /^\/([^]*)\/(\w*)$/.exec(regex) ?? [];
  const pattern = new Re2(
    (flags.includes("i") ? "(?i)" : "") + interpolate(source, earlier, "raw"),
  );
  return found.flatMap((text) => {
    const match = pattern.exec(text);
    return match ? [match.groups["value"] ?? match.captures[1] ?? text] : [];
  });
}

/** Settles the variables in order. A value comes from `var-NAME` in the URL, the file, or the first option. */
export async function chooseValues(
  db: TimeSeries,
  variables: readonly Variable[],
  search: URLSearchParams,
  period: Period,
): Promise<Choice[]> {
  const choices: Choice[] = [];
  for (const variable of variables) {
    const [found, problem] = await optionsOf(db, variable, choices, period).then(
      (all) => [[...new Set(all)], ""] as const,
      (error) => {
        if (!(error instanceof TimeSeriesError || error instanceof Re2Error)) throw error;
        return [[], `${variable.label}: ${error.message}`] as const;
      },
    );
    const options = [...variable.hasAll ? [ALL] : [], ...found.slice(0, MAX_OPTIONS)];
    const isOffered = (value: string): boolean =>
      variable.type === "textbox" || options.includes(value);
    const wishes = [search.getAll(`var-${variable.name}`), variable.current, options.slice(0, 1)];
    const chosen = wishes.map((wish) => wish.filter(isOffered)).find(({ length }) => length) ?? [];
    const values = chosen.includes(ALL) ? found : chosen;
    choices.push({ ...variable, options, chosen, values, problem });
  }
  return choices;
}
