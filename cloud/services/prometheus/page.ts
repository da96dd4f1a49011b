/** The console's page for Prometheus: queries as a graph or a table, rules, targets and cardinality. */
import { format as formatBytes } from "@std/fmt/bytes";
import { systemClock } from "../../../_internal/time.ts";
import {
  type ActiveTarget,
  type NativeHistogram,
  type QueryResult,
  type Ranked,
  type RuleGroupStatus,
  type TimeSeries,
  TimeSeriesError,
} from "../../../kv/tsdb/mod.ts";
import { PROMETHEUS } from "./definition.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { COLORS, SCRIPT, STYLE } from "./_assets.ts";
import { TEMPLATE } from "./_template.ts";
import { complete, quoteLabel, selectorOf } from "./_promql_completion.ts";

/** The part of a target's status that the page shows. */
export type Target = Omit<
  ActiveTarget,
  "discoveredLabels" | "globalUrl" | "scrapeInterval" | "scrapeTimeout"
>;

/** The running service, as the page sees it. */
export interface OpenPrometheus {
  readonly db: TimeSeries;
  targets(): readonly Target[];
  ruleGroups(): readonly RuleGroupStatus[];
}

const PATH = PROMETHEUS.page.path;
const VIEWS = ["Graph", "Table", "Rules", "Targets", "Cardinality"];
const RANGE_MINUTES = {
  "5m": 5,
  "15m": 15,
  "1h": 60,
  "6h": 360,
  "1d": 1_440,
  "7d": 10_080,
  "30d": 43_200,
};
const DEFAULT_RANGE = "15m";
const STEPS = 300;
const MAX_LINES = 50, MAX_ROWS = 1_000, MAX_VALUES = 100, MAX_ALERTS = 20, MAX_RANKED = 15;
const EXAMPLES = [
  "groundwork_service_up",
  "sum by (service) (rate(groundwork_http_requests_total[1m]))",
  "process_resident_memory_bytes",
];
const TONES: Readonly<Record<string, string>> = {
  up: "ok",
  ok: "ok",
  pending: "warn",
  down: "bad",
  err: "bad",
  firing: "bad",
};
const whole = new Intl.NumberFormat("en-US");

function linkTo(view: string, query: string, range = DEFAULT_RANGE): string {
  const search = new URLSearchParams({
    view,
    ...(query && { query }),
    ...(range !== DEFAULT_RANGE && { range }),
  });
  return `${PATH}?${search}`;
}

function badge(text: string) {
  return { text, tone: TONES[text] ?? "off" };
}

function formatValue(value: number | string | NativeHistogram): string {
  if (typeof value === "object") return `count ${value.count}, sum ${value.sum}`;
  return value === Infinity ? "+Inf" : value === -Infinity ? "-Inf" : String(value);
}

function cutNote(shown: number, all: number, things: string): string[] {
  return all > shown
    ? [`Showing the first ${whole.format(shown)} of ${whole.format(all)} ${things}.`]
    : [];
}

function detailsOf({ warnings, infos, stats }: QueryResult, notes: readonly string[]) {
  return {
    notes: [...warnings, ...infos, ...notes],
    cost: `Read ${whole.format(stats.samples)} samples of ${whole.format(stats.series)} series in ${
      Math.ceil(stats.elapsedMs)
    } ms`,
  };
}

async function graphOf(db: TimeSeries, query: string, minutes: number, signal: AbortSignal) {
  const stepMs = minutes * 60_000 / STEPS,
    endMs = systemClock.now(),
    startMs = endMs - STEPS * stepMs;
  const answer = await db.queryRange(query, { startMs, endMs, stepMs, signal });
  const notes = new Set(cutNote(MAX_LINES, answer.result.length, "series"));
  const series = answer.result.slice(0, MAX_LINES).map(({ labels, timesMs, values }, index) => {
    const points = Array<number | null>(STEPS + 1).fill(null);
    values.forEach((value, at) => {
      if (typeof value !== "number") {
        notes.add("Histograms are not drawn; use histogram_quantile() or the table.");
      } else if (Number.isFinite(value)) {
        points[Math.round((timesMs[at]! - startMs) / stepMs)] = value;
      }
    });
    return { name: selectorOf(labels), color: index % COLORS, values: points };
  });
  return {
    ...detailsOf(answer, [...notes]),
    series,
    graph: series.length > 0 && JSON.stringify({ startMs, stepMs, series }),
  };
}

function rowsOf({ type, result }: QueryResult): { name: string; value: string }[] {
  if (type === "scalar" || type === "string") {
    return [{ name: type, value: formatValue(result.value) }];
  }
  if (type === "vector") {
    return result.slice(0, MAX_ROWS).map(({ labels, value }) => ({
      name: selectorOf(labels),
      value: formatValue(value),
    }));
  }
  return result.slice(0, MAX_ROWS).map(({ labels, timesMs, values }) => {
    const lines = values.slice(0, MAX_VALUES).map((value, at) =>
      `${formatValue(value)} @${timesMs[at]! / 1000}`
    );
    const more = values.length > MAX_VALUES ? [`and ${values.length - MAX_VALUES} more`] : [];
    return { name: selectorOf(labels), value: [...lines, ...more].join("\n") };
  });
}

async function tableOf(db: TimeSeries, query: string, signal: AbortSignal) {
  const answer = await db.query(query, { signal });
  const count = Array.isArray(answer.result) ? answer.result.length : 1;
  return { ...detailsOf(answer, cutNote(MAX_ROWS, count, "series")), rows: rowsOf(answer) };
}

function ruleOf(rule: RuleGroupStatus["rules"][number]) {
  const { name, query, health, lastError } = rule, isAlert = rule.type === "alerting";
  const alerts = isAlert ? rule.alerts : [];
  return {
    name,
    query,
    lastError,
    link: linkTo("graph", query),
    kind: isAlert ? "alert" : "record",
    badge: badge(isAlert && health === "ok" ? rule.state : health),
    alerts: alerts.slice(0, MAX_ALERTS).map(({ labels, annotations, state }) => {
      const { alertname: _, ...own } = labels;
      const summary = annotations["summary"] ?? annotations["description"];
      return { badge: badge(state), name: selectorOf(own), summary };
    }),
    notes: cutNote(MAX_ALERTS, alerts.length, "alerts"),
  };
}

/** Targets that are down come first. */
function targetsOf(all: readonly Target[]) {
  const sorted = all.toSorted((a, b) => Number(b.health === "down") - Number(a.health === "down"));
  const targets = sorted.slice(0, MAX_ROWS).map((target) => {
    const seconds = Math.max(
      0,
      Math.round((systemClock.now() - Date.parse(target.lastScrape)) / 1000),
    );
    const last = `${seconds} s ago, in ${Math.ceil(target.lastScrapeDuration * 1000)} ms`;
    return {
      ...target,
      badge: badge(target.health),
      name: selectorOf(target.labels),
      link: linkTo("table", selectorOf(target.labels)),
      last: target.health === "unknown" ? "not yet" : last,
    };
  });
  return { targets, notes: cutNote(MAX_ROWS, all.length, "targets") };
}

function cardinalityOf(db: TimeSeries) {
  const stats = db.stats(), top = db.cardinality(MAX_RANKED);
  const list = (
    title: string,
    unit: string,
    ranked: Ranked[],
    queryOf?: (name: string) => string,
  ) => ({
    title,
    unit,
    rows: ranked.map(({ name, value }) => ({
      name,
      count: whole.format(value),
      link: queryOf && linkTo("table", queryOf(name)),
    })),
  });
  const byMetric = (label: string) => `count by (__name__) ({${quoteLabel(label)}!=""})`;
  return {
    tiles: [
      { name: "Series in memory", value: whole.format(stats.headSeries) },
      { name: "Label pairs", value: whole.format(top.labelPairs) },
      { name: "Samples in memory", value: formatBytes(stats.headBytes, { binary: true }) },
      { name: "Blocks on disk", value: formatBytes(stats.blockBytes, { binary: true }) },
      { name: "Samples refused", value: whole.format(stats.refusedSamples) },
    ],
    lists: [
      list(
        "Metrics",
        "Series",
        top.seriesCountByMetricName,
        (__name__) => selectorOf({ __name__ }),
      ),
      list("Labels", "Values", top.labelValueCountByLabelName, byMetric),
      list("Label pairs", "Series", top.seriesCountByLabelValuePair),
      list("Labels by size", "Characters", top.memoryInBytesByLabelName, byMetric),
    ],
  };
}

async function contentOf(
  open: OpenPrometheus,
  view: string,
  query: string,
  minutes: number,
  signal: AbortSignal,
): Promise<object> {
  if (view === "rules") {
    return {
      groups: open.ruleGroups().map((group) => ({ ...group, rules: group.rules.map(ruleOf) })),
    };
  }
  if (view === "targets") return targetsOf(open.targets());
  if (view === "cardinality") return cardinalityOf(open.db);
  if (query === "") {
    return { examples: EXAMPLES.map((text) => ({ text, link: linkTo(view, text) })) };
  }
  return await (view === "table"
    ? tableOf(open.db, query, signal)
    : graphOf(open.db, query, minutes, signal));
}

/** The page `/prometheus`. `opened` returns the service while it runs. */
export function prometheusPage(opened: () => OpenPrometheus | undefined): ConsolePage {
  return {
    ...PROMETHEUS.page,
    mount(console) {
      const styles = [console.asset("prometheus.css", STYLE)];
      const script = console.asset("prometheus.js", SCRIPT);
      console.template(TEMPLATE);
      console.get("/", async (c) => {
        const form = c.url.searchParams, open = opened(), query = form.get("query")?.trim() ?? "";
        const view = VIEWS.map((title) =>
          title.toLowerCase()
        ).find((id) => id === form.get("view")) ?? "graph";
        const range = (Object.keys(RANGE_MINUTES).find((id) =>
          id === form.get("range")
        ) ?? DEFAULT_RANGE) as typeof DEFAULT_RANGE;
        const hasEditor = view === "graph" || view === "table";
        const frame = {
          view,
          query,
          range,
          hasEditor,
          is: { [view]: true },
          ranges: Object.keys(RANGE_MINUTES).map((id) => ({ id, isChosen: id === range })),
          tabs: VIEWS.map((title) => ({
            title,
            link: linkTo(title.toLowerCase(), query, range),
            isCurrent: title.toLowerCase() === view,
          })),
        };
        const render = (content: object, status = 200) =>
          console.render(c, { ...frame, ...content }, {
            status,
            styles,
            scripts: hasEditor ? [script] : [],
          });
        if (open === undefined) return render({ problem: "Prometheus is not running." }, 503);
        try {
          return render(await contentOf(open, view, query, RANGE_MINUTES[range], c.req.signal));
        } catch (error) {
          if (!(error instanceof TimeSeriesError)) throw error;
          return render({ problem: error.message });
        }
      });
      console.post("/complete", async (c) => {
        const text = await c.req.text(), open = opened();
        if (open === undefined) return c.text("Prometheus is not running\n", 503);
        return c.json(await complete(open.db, text, systemClock.now()));
      });
    },
  };
}
