/** The console's page for Prometheus: queries as a graph or a table, dashboards, rules, targets and cardinality. */
import { format as formatBytes } from "@std/fmt/bytes";
import { parseDuration } from "../../../_internal/cli/units.ts";
import { systemClock } from "../../../_internal/time.ts";
import {
  type ActiveTarget,
  type NativeHistogram,
  type QueryResult,
  type Ranked,
  type RuleGroupStatus,
  type TimeSeries,
  TimeSeriesError,
} from "../../../servers/prometheus/mod.ts";
import { type Context, HttpError } from "../../../web/mod.ts";
import { PROMETHEUS } from "./definition.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { type AlertApi, describeAlerts } from "../../console/alerts_view.ts";
import { checkSeen, markOf } from "../../console/marks.ts";
import { STYLE } from "./_assets.ts";
import { DASHBOARD_STYLE, MAX_IMPORT_BYTES } from "./_dashboard_assets.ts";
import { type Dashboards, describeDashboard } from "./_dashboards.ts";
import type { Period } from "./_variables.ts";
import { TEMPLATE } from "./_template.ts";
import { complete, quoteLabel, selectorOf } from "./_promql_completion.ts";
import { serveModule } from "../../console/assets.ts";
import { pagePathOf } from "../../stack/mounting.ts";

/** The part of a target's status that the page shows. */
export type Target = Omit<
  ActiveTarget,
  "discoveredLabels" | "globalUrl" | "scrapeInterval" | "scrapeTimeout"
>;

/** The running service, as the page sees it. */
export interface OpenPrometheus {
  readonly db: TimeSeries;
  /** Sends a request to the service's HTTP API. */
  readonly api: AlertApi;
  readonly dashboards: Dashboards;
  targets(): readonly Target[];
  ruleGroups(): readonly RuleGroupStatus[];
}

const VIEWS = ["Graph", "Table", "Dashboards", "Alerts", "Rules", "Targets", "Cardinality"];
const DEFAULT_RANGE = "15m";
const NOT_RUNNING = "Prometheus is not running.";
const STEPS = 300;
const MAX_LINES = 50, MAX_ROWS = 1_000, MAX_VALUES = 100, MAX_ALERTS = 20, MAX_RANKED = 15;
/** Queries by the metric that they need. */
const EXAMPLES: Readonly<Record<string, string>> = {
  groundwork_service_up: "groundwork_service_up",
  groundwork_http_requests_total: "sum by (service) (rate(groundwork_http_requests_total[1m]))",
  process_resident_memory_bytes: "process_resident_memory_bytes",
  up: "up",
};
const MAX_EXAMPLES = 3;
/** PromQL's default for how old the latest sample of a series may be. */
const LOOKBACK_MS = 300_000;
const TONES: Readonly<Record<string, string>> = {
  up: "ok",
  ok: "ok",
  pending: "warn",
  down: "bad",
  err: "bad",
  firing: "bad",
};
const whole = new Intl.NumberFormat("en-US");

/** The query string of a view, which keeps the period of `from`. */
function linkTo(view: string, query: string, from = new URLSearchParams()): string {
  const period = [...from].filter(([name]) => ["range", "from", "to"].includes(name));
  return `?${new URLSearchParams([
    ["view", view],
    ...query ? [["query", query]] : [],
    ...period,
  ])}`;
}

/** Reads the period of a URL, as the page's script does. */
function periodOf(search: URLSearchParams, fallback = DEFAULT_RANGE): Period {
  const [startMs, endMs] = ["from", "to"].map((name) => Date.parse(search.get(name) ?? ""));
  if (startMs! < endMs!) return { startMs: startMs!, endMs: endMs! };
  const [range] = /^[1-9]\d{0,3}[smhdwy]$/.exec(search.get("range") ?? "") ?? [fallback];
  const nowMs = systemClock.now();
  return { startMs: Math.max(0, nowMs - parseDuration(range)!), endMs: nowMs };
}

/** Finds the place that an error names by its line and byte. */
function errorOffset(query: string, message: string): number | undefined {
  const [, line, column] = /^(\d+):(\d+): parse error/.exec(message) ?? [];
  if (line === undefined) return undefined;
  const lines = query.split("\n").slice(0, Number(line));
  const last = new TextEncoder().encode(lines.pop()).subarray(0, Number(column) - 1);
  return [...lines, new TextDecoder().decode(last)].join("\n").length;
}

/** Suggests queries whose metrics have recent samples. */
async function examplesOf(db: TimeSeries): Promise<string[]> {
  const names = await db.labelValues("__name__", { startMs: systemClock.now() - LOOKBACK_MS });
  const known = Object.entries(EXAMPLES).filter(([name]) => names.includes(name));
  const others = names.slice(0, MAX_EXAMPLES).map((name) => selectorOf({ __name__: name }));
  return [...new Set([...known.map(([, query]) => query), ...others])].slice(0, MAX_EXAMPLES);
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

async function graphOf(db: TimeSeries, query: string, period: Period, signal: AbortSignal) {
  const stepMs = Math.ceil((period.endMs - period.startMs) / STEPS);
  const { endMs } = period;
  const startMs = endMs - STEPS * stepMs;
  const answer = await db.queryRange(query, { startMs, endMs, stepMs, signal });
  const notes = new Set(cutNote(MAX_LINES, answer.result.length, "series"));
  const series = answer.result.slice(0, MAX_LINES).map(({ labels, timesMs, values }) => {
    const points = Array<number | null>(STEPS + 1).fill(null);
    values.forEach((value, at) => {
      if (typeof value !== "number") {
        notes.add("Histograms are not drawn; use histogram_quantile() or the table.");
      } else if (Number.isFinite(value)) {
        points[Math.round((timesMs[at]! - startMs) / stepMs)] = value;
      }
    });
    return { name: selectorOf(labels), values: points };
  });
  return {
    ...detailsOf(answer, [...notes]),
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

async function tableOf(db: TimeSeries, query: string, timeMs: number, signal: AbortSignal) {
  const answer = await db.query(query, { timeMs, signal });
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
  c: Context,
): Promise<object> {
  const search = c.url.searchParams;
  if (view === "dashboards") {
    const id = search.get("id");
    if (id === null) return { dashboards: open.dashboards.list() };
    const json = open.dashboards.get(id);
    if (json === undefined) return { problem: `There is no dashboard ${id}.` };
    const period = (fallback: string): Period => periodOf(search, fallback);
    const seen = markOf(JSON.stringify(json));
    return { id, seen, dashboard: await describeDashboard(open.db, json, search, period) };
  }
  if (view === "alerts") {
    return await describeAlerts(open.api, c, pagePathOf(c.url) + linkTo(view, ""));
  }
  if (view === "rules") {
    return {
      groups: open.ruleGroups().map((group) => ({ ...group, rules: group.rules.map(ruleOf) })),
    };
  }
  if (view === "targets") return targetsOf(open.targets());
  if (view === "cardinality") return cardinalityOf(open.db);
  if (query === "") {
    const examples = await examplesOf(open.db);
    return {
      isBlank: true,
      examples: examples.map((text) => ({ text, link: linkTo(view, text) })),
    };
  }
  const period = periodOf(search);
  if (view === "table") return await tableOf(open.db, query, period.endMs, c.lazyReq.signal);
  const dashboards = open.dashboards.list();
  return { dashboards, ...await graphOf(open.db, query, period, c.lazyReq.signal) };
}

/** The forms that change dashboards. Each returns the ID of the dashboard to show next. */
const CHANGES: Record<string, (all: Dashboards, form: FormData, id: string) => unknown> = {
  add(all, form) {
    const text = (name: string): string => String(form.get(name) ?? "").trim();
    return all.addGraph(
      text("dashboard") || "Untitled",
      text("title"),
      text("query"),
      text("unit"),
    );
  },
  async import(all, form) {
    const file = form.get("file");
    if (!(file instanceof File)) throw new SyntaxError("Choose a file.");
    return all.import(await file.bytes(), file.name);
  },
  remove(all, form, id) {
    // A dashboard that cannot be read has no page to see, and must still be deletable.
    if (form.has("seen")) {
      checkSeen(form.get("seen"), markOf(JSON.stringify(all.get(id))), "The dashboard");
    }
    if (!form.has("panel")) return all.remove(id);
    all.removePanel(id, Number(form.get("panel")));
    return id;
  },
};

/** The page `/prometheus`. `opened` returns the service while it runs. */
export function prometheusPage(opened: () => OpenPrometheus | undefined): ConsolePage {
  return {
    ...PROMETHEUS.page,
    mount(console) {
      const styles = [console.asset("prometheus.css", STYLE + DASHBOARD_STYLE)];
      const scripts = {
        editor: serveModule(console, "prometheus"),
        dashboard: serveModule(console, "dashboard"),
      };
      console.template(TEMPLATE);
      /** Shows a view with what `read` returns, or with its error. */
      const show = async (
        c: Context,
        view: string,
        read: (open: OpenPrometheus, query: string) => object | Promise<object>,
      ): Promise<Response> => {
        const open = opened();
        const query = c.query("query", "").replaceAll("\r\n", "\n").trim();
        let content: object;
        try {
          content = open === undefined ? { problem: NOT_RUNNING } : await read(open, query);
        } catch (error) {
          const isRefusal = error instanceof TimeSeriesError || error instanceof SyntaxError ||
            error instanceof HttpError;
          if (!isRefusal) throw error;
          content = { problem: error.message, errorAt: errorOffset(query, error.message) };
        }
        if (content instanceof Response) return content;
        const hasEditor = view === "graph" || view === "table";
        const tabs = VIEWS.map((title) => ({
          title,
          link: console.path + linkTo(title.toLowerCase(), query, c.url.searchParams),
          isCurrent: title.toLowerCase() === view,
        }));
        const data = { view, query, hasEditor, is: { [view]: true }, tabs, ...content };
        return console.render(c, data, {
          status: open === undefined ? 503 : 200,
          styles,
          scripts: hasEditor ? [scripts.editor] : "dashboard" in data ? [scripts.dashboard] : [],
        });
      };
      console.get("/", (c) => {
        const views = VIEWS.map((title) => title.toLowerCase());
        const view = views.find((id) => id === c.query("view")) ?? "graph";
        return show(c, view, (open, query) => contentOf(open, view, query, c));
      });
      for (const [name, change] of Object.entries(CHANGES)) {
        const respond = (c: Context): Promise<Response> =>
          show(c, "dashboards", async ({ dashboards }) => {
            const id = await change(dashboards, await c.lazyReq.formData(), c.query("id", ""));
            const search = new URLSearchParams({
              view: "dashboards",
              ...id ? { id: `${id}` } : {},
            });
            return c.redirect(`${console.path}?${search}`, 303);
          });
        console.post(`/${name}`, respond, { maxBodyBytes: MAX_IMPORT_BYTES });
      }
      console.get("/export", (c) =>
        show(c, "dashboards", ({ dashboards }) => {
          const json = dashboards.get(c.query("id", ""));
          return json ? c.json(json) : { problem: "There is no such dashboard." };
        }));
      for (const path of ["/api/v1/query", "/api/v1/query_range"]) {
        console.get(path, (c) => {
          return opened()?.api(path + c.url.search, { signal: c.lazyReq.signal }) ??
            c.text(NOT_RUNNING, 503);
        });
      }
      console.post(
        "/silence",
        (c) => show(c, "alerts", (open) => contentOf(open, "alerts", "", c)),
      );
      console.post("/complete", async (c) => {
        const text = await c.lazyReq.text(), open = opened();
        if (open === undefined) return c.text(NOT_RUNNING, 503);
        return c.json(await complete(open.db, text, systemClock.now()));
      });
    },
  };
}
