/** Loads and draws the panels of a dashboard, as they come into view. */
import { Chart } from "./chart.ts";
import { byId, element, findAll, pagePath, shape } from "./dom.ts";
import { choosePeriod, navigate } from "./period.ts";
import { fetchSeries, type Series } from "./series.ts";
import { formatValue } from "./units.ts";

/** How a series is shown, in the terms of Grafana's field configuration. */
interface Look {
  unit?: string;
  decimals?: number | null;
  min?: number | null;
  max?: number | null;
  calculation: string;
  stacking: string;
  isPlain?: boolean;
  color?: { fixedColor?: string };
  thresholds?: { mode: string; steps: { value: number | null; color: string }[] };
  mappings?: Mapping[];
  overrides: { matcher?: Matcher; properties: { id: string; value: unknown }[] }[];
}

type Mapping = { type: "value"; options: Record<string, { text?: string }> } | {
  type: "range" | "special";
  options: { from?: number; to?: number; match: string; result?: { text?: string } };
};

interface Matcher {
  id?: string;
  options?: string;
}

interface Panel {
  kind: string;
  look: Look;
  box: { x: number; w: number; h: number };
  queries: { expr: string; legend: string; isLoki: boolean; isInstant: boolean }[];
}

interface Shown extends Series {
  look: Look;
}

const FULL_SCALES = new Map<string | undefined, number>([["percent", 100], ["percentunit", 1]]);
const MAX_SERIES = 50;
const MAX_ROWS = 500;
const REFRESH_MS = 30000;
const SCRAPE_MS = 15000;
const form = byId<HTMLFormElement>("choices");
const fallback = form.dataset.range!;
const listOf = <Item>(value: Item[] | undefined): Item[] =>
  Array.isArray(value) ? value.filter(Boolean) : [];
let period = choosePeriod(byId("period"), { fallback });
for (const field of findAll(form, "label.variable .field")) field.onchange = () => form.submit();

const sum = (values: number[]) => values.reduce((a, b) => a + b, 0);
const CALCULATIONS = new Map(Object.entries<(values: number[]) => number>({
  first: (values) => values[0]!,
  firstNotNull: (values) => values[0]!,
  mean: (values) => sum(values) / values.length,
  avg: (values) => sum(values) / values.length,
  sum,
  total: sum,
  min: (values) => Math.min(...values),
  max: (values) => Math.max(...values),
  count: (values) => values.length,
  diff: (values) => values.at(-1)! - values[0]!,
  range: (values) => Math.max(...values) - Math.min(...values),
}));

function reduce({ values }: Series, { calculation }: Look): number | null {
  const present = values.filter((value) => value !== null);
  return present.length === 0 ? null : CALCULATIONS.get(calculation)?.(present) ?? present.at(-1)!;
}

/** Replaces the variables that depend on the period. */
function withPeriod(text: string): string {
  const { fromMs, toMs, stepMs } = period;
  const intervalMs = Math.max(stepMs, SCRAPE_MS);
  const rateMs = Math.max(intervalMs + SCRAPE_MS, 4 * SCRAPE_MS);
  return text.replace(
    /\$\{?__(rate_interval|interval|range|auto\w*?)(_ms|_s)?\b\}?/g,
    (_, name, unit) => {
      const ms = name === "range" ? toMs - fromMs : name === "rate_interval" ? rateMs : intervalMs;
      return unit === "_ms" ? String(ms) : Math.ceil(ms / 1000) + (unit ? "" : "s");
    },
  );
}

function matches({ id, options = "" }: Matcher = {}, name: string): boolean {
  if (id !== "byRegexp") return id === "byName" && options === name;
  const [, source = "^(?:" + options + ")$", flags = ""] = /^\/([^]*)\/([gimsu]*)$/.exec(options) ??
    [];
  return new RegExp(source, flags).test(name);
}

/** Names a series by its query's legend, and applies the panel's overrides to it. */
function dress(series: Series, legend: string, look: Look): Shown {
  const name = !legend || legend === "__auto"
    ? series.name
    : legend.replace(/\{\{\s*(.+?)\s*\}\}/g, (_, label) => series.labels?.[label] ?? "");
  const overridden = Object.fromEntries(
    look.overrides.filter(({ matcher }) => matches(matcher, name))
      .flatMap(({ properties }) => listOf(properties).map(({ id, value }) => [id, value])),
  );
  return {
    ...series,
    name: String(overridden.displayName ?? name),
    look: { ...look, ...overridden },
    isNegative: overridden["custom.transform"] === "negative-Y",
    isOwnStack: "custom.stacking" in overridden,
  };
}

function write(value: number | null, { unit, decimals, mappings }: Look): string {
  for (const { type, options } of listOf(mappings)) {
    const isMapped = type === "range"
      ? value !== null && value >= (options.from ?? value) && value <= (options.to ?? value)
      : type === "special" && value === null && /null|nan/.test(options.match);
    const text = (type === "value" ? options[String(value)] : isMapped ? options.result : undefined)
      ?.text;
    if (text) return String(text);
  }
  return value === null
    ? "No data"
    : formatValue(value, String(unit ?? "short"), decimals ?? undefined);
}

/** Chooses the console's colour that is nearest to a threshold's, since only these have enough contrast. */
function toneOf(color = ""): string {
  const channels = /^#/.test(color)
    ? color.match(/\w\w/g)?.map((hex) => parseInt(hex, 16))
    : color.match(/\d+/g);
  const [red = NaN, green = NaN] = channels?.map(Number) ?? [];
  if (/red/.test(color) || green < red * 0.4) return "bad";
  if (/yellow|orange/.test(color) || green < red) return "warn";
  return /green/.test(color) || green > red ? "ok" : "text";
}

function showFigures(series: Shown[], { kind, look: panelLook }: Panel): HTMLElement {
  const all = series.length ? series : [{ name: "", values: [], look: panelLook }];
  const values = all.map((item) => reduce(item, item.look));
  return element(
    "div",
    { className: "figures " + kind },
    ...all.map(({ name, look }, index) => {
      const value = values[index] ?? null;
      const min = look.min ?? 0;
      const max = look.max ?? FULL_SCALES.get(look.unit) ?? Math.max(...values.map(Number));
      const percent = Math.max(0, Math.min(100, (Number(value) - min) / (max - min) * 100 || 0));
      const step = listOf(look.thresholds?.steps).findLast((step) =>
        (look.thresholds!.mode === "percentage" ? percent : Number(value)) >=
          (step.value ?? -Infinity)
      );
      const d = kind === "gauge" ? "M5 52A45 45 0 0 1 95 52" : "M0 2H100";
      const meter = shape(
        "svg",
        {
          viewBox: kind === "gauge" ? "0 0 100 56" : "0 0 100 4",
          preserveAspectRatio: "none",
          "aria-hidden": true,
        },
        shape("path", { d }),
        shape("path", { d, pathLength: 100, "stroke-dasharray": percent + " 100" }),
      );
      const figure = element(
        "div",
        {},
        kind === "stat" ? "" : meter,
        element("strong", {}, write(value, look)),
        all.length > 1 || (kind === "bars" && name) ? element("span", {}, name) : "",
      );
      figure.style.setProperty(
        "--color",
        "var(--" + (value === null
          ? "muted"
          : look.isPlain
          ? "text"
          : toneOf(String(look.color?.fixedColor ?? step?.color))) +
          ")",
      );
      return figure;
    }),
  );
}

/** Makes a row for each set of labels, and a column for each label and each query. */
function showTable(results: Shown[][], { look, queries }: Panel): HTMLElement {
  const rows = new Map<string, { labels: Record<string, string>; values: string[] }>();
  const names = new Set<string>();
  const cells = (tag: "th" | "td", texts: string[]) =>
    element("tr", {}, ...texts.map((text) => element(tag, {}, text)));
  results.forEach((series, column) =>
    series.forEach((item) => {
      const { __name__: _, ...labels } = item.labels ?? {};
      const key = JSON.stringify(labels);
      if (!rows.has(key)) rows.set(key, { labels, values: queries.map(() => "") });
      rows.get(key)!.values[column] = write(reduce(item, look), item.look);
      for (const name in labels) names.add(name);
    })
  );
  const heads = queries.map(({ legend }, index) =>
    /^[^{_]+$/.test(legend) ? legend : queries.length > 1 ? "Value " + (index + 1) : "Value"
  );
  return element(
    "div",
    { className: "table-wrap", tabIndex: 0 },
    element(
      "table",
      {},
      element("thead", {}, cells("th", [...names, ...heads])),
      element(
        "tbody",
        {},
        ...[...rows.values()].slice(0, MAX_ROWS).map(({ labels, values }) =>
          cells("td", [...[...names].map((name) => labels[name] ?? ""), ...values])
        ),
      ),
    ),
  );
}

function sharesOf(series: Series[]): Series[] {
  const totals =
    series[0]?.values.map((_, at) => sum(series.map(({ values }) => values[at] ?? 0))) ?? [];
  return series.map((item) => ({
    ...item,
    values: item.values.map((value, at) => value && value / totals[at]!),
  }));
}

/** Returns the function that loads and shows a panel. */
function prepare(root: HTMLElement, panel: Panel): () => Promise<void> {
  const { kind, look, queries } = panel;
  const header = root.firstElementChild!;
  const limit = kind === "table" ? MAX_ROWS : MAX_SERIES;
  const area = element("div", {
    className: "chart",
    tabIndex: 0,
    role: "group",
    ariaLabel: "Graph of " + header.firstElementChild!.textContent,
  });
  const legend = element("ul", { className: "legend" });
  const number = (value: unknown) => Number.isFinite(value) ? Number(value) : undefined;
  const scale = {
    unit: String(look.unit ?? "short"),
    min: number(look.min),
    max: number(look.max),
  };
  const isShares = look.stacking === "percent";
  const chart = kind === "graph" &&
    new Chart(area, {
      ...isShares ? { unit: "percentunit", max: 1 } : scale,
      isStacked: look.stacking !== "none",
      legend,
      go: navigate,
    });
  return async () => {
    if (root.contains(document.activeElement) && root.children.length > 1) return;
    try {
      const answers = await Promise.all(
        queries.map(({ expr, isLoki, isInstant }) =>
          fetchSeries(
            isLoki ? "/logs/api/v1" : `${pagePath}/api/v1`,
            withPeriod(expr),
            period,
            isInstant && !chart,
          )
        ),
      );
      const results = answers.map(({ series }, index) =>
        series.map((item) => dress(item, queries[index]!.legend, look))
      );
      const all = results.flat();
      const series = all.slice(0, limit);
      const parts = chart
        ? [area, legend]
        : [kind === "table" ? showTable(results, panel) : showFigures(series, panel)];
      root.replaceChildren(
        header,
        ...parts,
        all.length > limit
          ? element(
            "p",
            { className: "muted small" },
            "Only some of " + all.length + " series are shoverridden.",
          )
          : "",
      );
      if (chart) {
        chart.set({
          startMs: 0,
          stepMs: 1,
          ...answers[0],
          series: isShares ? sharesOf(series) : series,
        });
      }
    } catch (error) {
      root.replaceChildren(
        header,
        element("p", { className: "small problem" }, (error as Error).message),
      );
    }
  };
}

const loaders = new Map<Element, () => Promise<void>>();
const visible = new Set<Element>();
const observer = new IntersectionObserver((entries) => {
  for (const { target, isIntersecting } of entries) {
    if (!isIntersecting) visible.delete(target);
    else if (!visible.has(target) && visible.add(target)) loaders.get(target)!();
  }
}, { rootMargin: "600px" });
for (const root of findAll(document, "[data-panel]")) {
  const panel: Panel = JSON.parse(root.dataset.panel!);
  const { x, w, h } = panel.box;
  root.style.setProperty("--column", (x < 0 ? "" : x + 1 + " / ") + "span " + w);
  root.style.setProperty("--lines", String(h));
  root.style.setProperty("--halves", w > 6 || /graph|table/.test(panel.kind) ? "2" : "1");
  if (!panel.kind) continue;
  loaders.set(root, prepare(root, panel));
  observer.observe(root);
}

function refresh(): void {
  setTimeout(refresh, REFRESH_MS);
  if (period.isFixed || document.hidden || form.contains(document.activeElement)) return;
  period = choosePeriod(byId("period"), { fallback });
  for (const root of visible) loaders.get(root)!();
}

setTimeout(refresh, REFRESH_MS);
