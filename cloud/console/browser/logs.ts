/** The search for log lines, which follows new ones. */
import { Chart } from "./chart.ts";
import { byId, type Child, delay, element, findAll, jsonLines, pagePath } from "./dom.ts";
import { markError, startEditor } from "./editor.ts";
import { choosePeriod, type Period } from "./period.ts";
import { fetchSeries } from "./series.ts";
import { stamp } from "./time.ts";
import { formatValue, whole } from "./units.ts";

interface Line {
  type: "line";
  id: string;
  timeMs: number;
  source: string;
  line: string;
  labels: Record<string, string>;
  fields?: Record<string, string>;
}

/** A line of the responses that stream. */
type LogEvent = Line | { type: "live"; cursor: string } | {
  type: "end" | "error" | "skipped";
  message?: string;
  lines?: number;
};

interface Facet {
  name: string;
  kind: string;
  lines: number;
  distinct: number;
  values: { value: string; lines: number }[];
}

interface Agent {
  name: string;
  isConnected: boolean;
  lagBytes: number;
  lastSeenMs: number;
  lines: number;
  clockSkewMs: number;
}

type Extras = Record<string, string | number | boolean>;

class RequestError extends Error {
  status = 0;
}

const PAGE_LINES = 100;
const MAX_LINES = 500;
const MAX_SERIES = 50;
const MAX_TEXT = 4000;
const REFRESH_MS = 5000;
const RETRY_MS = 2000;
const SELECTOR = /\{\s*(\}|\w+\s*[=!])/;
/** A function or an operator around a selector. */
const METRIC_QUERY = /^[\s\d.*\/+(-]*\w+\s*(?:(?:by|without)\s*)?\(/;
const LEVEL = /(?<=\blevel"?[:=] ?"?)\w+|\b(?:ERROR|FATAL|PANIC|WARN(?:ING)?)\b/;
const ESCAPES =
  // deno-lint-ignore no-control-regex
  /\x1b(?:\[[0-?]*[ -\/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\))|[\0-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g;

const count = (lines: number) => whole.format(lines) + (lines === 1 ? " line" : " lines");
/** Paths differ at their end, so a name that is too long loses its start. */
const cutAtStart = (className: string, text: string) =>
  element("span", { className, title: text }, element("bdi", {}, text));

/* The address holds the whole search, so that it can be shared and Back undoes a step. */
let view: URLSearchParams;
let period: Period;
let run = new AbortController();
let waiting: { events: LogEvent[]; count: number };
let isPaused = false;
let isChanged = false;
let oldest: string | undefined;

function go(change: (next: URLSearchParams) => void): void {
  const next = new URLSearchParams(view);
  change(next);
  for (const [name, value] of [...next]) if (value === "") next.delete(name);
  history.pushState(null, "", "?" + next);
  load();
}

const isZoomed = () => period.isFixed;

/* A chosen field is "kind name value". */
function filter(): URLSearchParams {
  const text = (view.get("text") ?? "").trim();
  const parameters = new URLSearchParams();
  const fields = view.getAll("field").map((field) =>
    /^(\S*) ?(\S*) ?([^]*)$/.exec(field)!.slice(1)
  );
  const stages = fields.map(([kind, name, value]) =>
    (kind === "json" || kind === "logfmt" ? " | " + kind : "") + " | " + name + "=" +
    JSON.stringify(value)
  );
  const isQuery = SELECTOR.exec(text)?.index === 0;
  if (isQuery || stages.length) parameters.set("query", (isQuery ? text : "{}") + stages.join(""));
  if (/^\/.+\/$/.test(text)) parameters.set("pattern", text.slice(1, -1));
  else if (text && !isQuery) parameters.set("text", text);
  if (text && !isQuery && text === text.toLowerCase()) parameters.set("ignoreCase", "true");
  for (const source of (view.get("source") ?? "").split(/[\s,]+/)) {
    if (source) parameters.append("source", source);
  }

  const { range } = period;
  if (isZoomed()) { for (const name of ["from", "to"]) parameters.set(name, view.get(name)!); }
  else if (range !== "all") parameters.set("from", range + " ago");
  return parameters;
}

async function request(
  path: string,
  parameters: URLSearchParams,
  more: Extras = {},
  signal = run.signal,
): Promise<Response> {
  for (const [name, value] of Object.entries(more)) parameters.set(name, String(value));
  const response = await fetch(pagePath + "/v1/" + path + "?" + parameters, { signal });
  if (response.ok) return response;
  const body = await response.json().catch(() => ({}));
  throw Object.assign(
    new RequestError(body.message ?? "The request failed with status " + response.status),
    { status: response.status },
  );
}

async function ask<Body>(
  path: string,
  parameters: URLSearchParams,
  more: Extras = {},
): Promise<Body> {
  return (await request(path, parameters, more)).json();
}

async function* events(
  path: string,
  parameters: URLSearchParams,
  more: Extras,
  signal?: AbortSignal,
): AsyncGenerator<LogEvent[]> {
  for await (const batch of jsonLines<LogEvent>(await request(path, parameters, more, signal))) {
    for (const event of batch) if (event.type === "error") throw new Error(event.message);
    yield batch;
  }
}

function complain(error: Error): void {
  if (error.name === "AbortError") return;
  byId("problem").textContent = error.message;
  byId("problem").hidden = false;
  const [, line, column] = /parse error at line (\d+), col (\d+)/.exec(error.message) ?? [];
  markError(
    byId("text"),
    byId<HTMLTextAreaElement>("text").value.split("\n").slice(0, Number(line) - 1).reduce(
      (sum, text) => sum + text.length + 1,
      Number(column) - 1,
    ),
  );
}

/* Lines */
function fill(node: HTMLElement, { timeMs, source, line, labels, fields }: Line): HTMLElement {
  const level = fields?.level ?? labels.level ?? LEVEL.exec(line.slice(0, 200))?.[0] ?? "";
  node.dataset.tone = /^(err|fatal|panic|crit|alert|emerg)/i.test(level)
    ? "bad"
    : /^warn/i.test(level)
    ? "warn"
    : "";
  const isToday = stamp(timeMs).slice(0, 10) === stamp(Date.now()).slice(0, 10);
  const text = line.slice(0, MAX_TEXT).replace(ESCAPES, "") +
    (line.length > MAX_TEXT
      ? " … and " + whole.format(line.length - MAX_TEXT) + " more characters"
      : "");
  node.append(
    element("time", { title: stamp(timeMs) }, stamp(timeMs).slice(isToday ? 11 : 0)),
    cutAtStart("from", source),
    element("span", { className: "text" }, text),
  );
  return node;
}

async function showAbout(details: HTMLElement, line: Line): Promise<void> {
  const facts = Object.entries({ ...line.labels, ...line.fields })
    .map(([name, value]) => element("div", {}, element("dt", {}, name), element("dd", {}, value)));
  const context = element("ol", { className: "context", ariaLabel: "The lines around it" });
  details.append(
    element(
      "div",
      { className: "about stack" },
      element("dl", { className: "facts" }, ...facts),
      context,
    ),
  );
  for (
    const other of await ask<Line[]>("context", new URLSearchParams({ id: line.id }), {
      before: 5,
      after: 5,
    })
  ) {
    context.prepend(
      fill(element("li", other.id === line.id ? { ariaCurrent: "true" } : {}), other),
    );
  }
}

function rowOf(event: LogEvent): Child {
  if (event.type === "live") return "";
  if (event.type !== "line") {
    return element(
      "li",
      { className: "note" },
      event.message ?? count(event.lines ?? 0) + " came too fast to be shown",
    );
  }
  const details = element("details", {}, fill(element("summary"), event));
  details.addEventListener("toggle", () => {
    if (!isZoomed()) pause(true);
    showAbout(details, event).catch(complain);
  }, { once: true });
  return element("li", { "data-id": event.id }, details);
}

function settle(hasOlder?: boolean): void {
  oldest = findAll(byId("lines"), ":scope > [data-id]").at(-1)?.dataset.id;
  byId("none").hidden = byId("lines").children.length > 0;
  if (hasOlder !== undefined) byId("pager").hidden = !hasOlder;
}

async function loadOlder(): Promise<void> {
  byId("pager").hidden = true;
  let found = 0;
  for await (
    const batch of events("search", filter(), {
      newestFirst: true,
      limit: PAGE_LINES,
      ...oldest && { cursor: oldest },
    })
  ) {
    const shown = batch.filter(({ type }) => type !== "end");
    found += shown.length;
    byId("lines").append(...shown.map(rowOf));
  }
  settle(found >= PAGE_LINES);
}

function showState(text: string, tone: string): void {
  byId("state").textContent = text;
  byId("state").dataset.tone = tone;
}

function showWaiting(): void {
  byId("pause").textContent = isPaused ? "Resume" : "Pause";
  if (isPaused) {
    return showState(
      waiting.count ? "Paused, " + whole.format(waiting.count) + " new" : "Paused",
      "off",
    );
  }
  showState("Live", "ok");
  const list = byId("lines");
  const isFirst = list.children.length === 0;
  // After a gap, the rows below would seem to follow on.
  if (waiting.count > waiting.events.length) list.replaceChildren();
  list.prepend(...waiting.events.reverse().map(rowOf));

  const isFull = list.children.length >= MAX_LINES || (isFirst && waiting.count >= PAGE_LINES);
  while (waiting.count && list.children.length > MAX_LINES) list.lastChild!.remove();
  waiting = { events: [], count: 0 };
  settle(isFull || undefined);
}

function pause(value: boolean): void {
  isPaused = value;
  showWaiting();
}

async function follow(): Promise<void> {
  const { signal } = run;
  let cursor: string | undefined;
  while (!signal.aborted) {
    let fresh: LogEvent[] = [];
    // A browser has six connections for all tabs, so a hidden one gives its own back.
    while (document.hidden) {
      await new Promise((resolve) =>
        document.addEventListener("visibilitychange", resolve, { once: true })
      );
    }
    const hiding = new AbortController();
    const either = AbortSignal.any([signal, hiding.signal]);
    document.addEventListener("visibilitychange", () => hiding.abort(), { signal: either });
    try {
      const parameters = filter();
      if (cursor) parameters.delete("from");
      for await (
        const batch of events(
          "tail",
          parameters,
          cursor ? { cursor } : { last: PAGE_LINES },
          either,
        )
      ) {
        for (const event of batch) {
          if (event.type !== "live") {
            fresh.push(event);
            continue;
          }
          isChanged ||= cursor !== undefined && fresh.length > 0;
          cursor = event.cursor;
          waiting = {
            events: waiting.events.concat(fresh).slice(-MAX_LINES),
            count: waiting.count + fresh.length,
          };
          fresh = [];
        }
        if (cursor) showWaiting();
      }
    } catch (error) {
      if (signal.aborted) return;
      if (hiding.signal.aborted) continue;
      if (error instanceof RequestError && error.status < 500 && error.status !== 429) {
        showState("Stopped", "bad");
        return complain(error);
      }
    }
    hiding.abort();
    showState("Reconnecting", "warn");
    await delay(RETRY_MS);
  }
}

/* The charts */
const histogram = new Chart(byId("histogram"), { isBars: true, go, empty: "" });

/** The lines behind a metric query are those of its first selector and the stages that follow it. */
function logsOf(search: URLSearchParams): URLSearchParams {
  const text = view.get("text")!;
  const rest = text.slice(SELECTOR.exec(text)!.index);
  search.set(
    "text",
    /^(?:"(?:[^"\\]|\\.)*"|\x60[^\x60]*\x60|(?!\|\s*unwrap\b)[^["\x60])*/.exec(rest)![0].trim(),
  );
  return search;
}

const graph = new Chart(byId("graph"), {
  legend: byId("legend"),
  go,
  logsOf,
  empty: "No series match this query",
});

async function loadGraph(): Promise<void> {
  const found = await fetchSeries(
    `${pagePath}/api/v1`,
    view.get("text")!,
    period,
    false,
    run.signal,
  );
  graph.set({ ...found, series: found.series.slice(0, MAX_SERIES) });
  if (found.series.length > MAX_SERIES) {
    throw new Error("Showing the first " + MAX_SERIES + " of " + found.series.length + " series.");
  }
}

async function loadSummary(): Promise<void> {
  isChanged = false;
  const end: Extras = isZoomed() || view.get("range") === "all" ? {} : { to: "now" };
  const [bars, facets] = await Promise.all([
    ask<{ fromMs: number; stepMs: number; counts: number[] }>("histogram", filter(), end),
    ask<Facet[]>("facets", filter(), { limit: 5 }),
  ]);
  if (!histogram.isDragging) {
    histogram.set({
      startMs: bars.fromMs,
      stepMs: bars.stepMs,
      series: [{ name: "lines", values: bars.counts }],
    });
  }
  byId("total").textContent = count(bars.counts.reduce((a, b) => a + b, 0));
  if (byId("facets").contains(document.activeElement)) return;

  // A field that differs on nearly every line, such as an ID, has no frequent values.
  const useful = facets.filter(({ lines, distinct }) => distinct <= 5 || distinct < lines / 2)
    .slice(0, 12);
  byId("facets").replaceChildren(
    ...useful.map(({ name, kind, values }) =>
      element(
        "div",
        {},
        element("h3", {}, name),
        ...values.map(({ value, lines }) => {
          const field = [kind, name, value].join(" ");
          const onclick = () =>
            view.getAll("field").includes(field) || go((next) => next.append("field", field));
          return element(
            "button",
            { className: "button plain", type: "button", title: value, onclick },
            cutAtStart("name", value || "(empty)"),
            element("span", { className: "num" }, whole.format(lines)),
          );
        }),
      )
    ),
  );
  if (!useful.length) {
    byId("facets").append(element("p", { className: "muted small" }, "No fields."));
  }
}

async function loadAgents(): Promise<void> {
  const agents = await ask<Agent[]>("agents", new URLSearchParams());
  byId("agents").replaceChildren(
    ...agents.map(({ name, isConnected, lagBytes, lastSeenMs, lines, clockSkewMs }) => {
      const [text, tone] = !isConnected
        ? ["Away since " + stamp(lastSeenMs).slice(5, 16), "bad"]
        : lagBytes > 0
        ? [formatValue(lagBytes, "decbytes") + " behind", "warn"]
        : Math.abs(clockSkewMs) > 60000
        ? ["Clock off by " + Math.round(clockSkewMs / 60000) + " min", "warn"]
        : ["Up to date", "ok"];
      const badge = element("span", { className: "badge" }, text);
      badge.dataset.tone = tone;
      return element("li", { title: count(lines) }, cutAtStart("name", name), badge);
    }),
  );
  if (!agents.length) {
    byId("agents").append(element("li", { className: "muted" }, "No agent has connected."));
  }
}

function load(): void {
  run.abort();
  run = new AbortController();
  view = new URLSearchParams(location.search);
  waiting = { events: [], count: 0 };
  oldest = undefined;
  isPaused = isChanged = false;
  for (const name of ["text", "source"]) byId<HTMLInputElement>(name).value = view.get(name) ?? "";
  markError(byId("text"));
  period = choosePeriod(byId("period"), { go: search, hasAll: true });

  const chip = (text: string, remove: (next: URLSearchParams) => void) =>
    element("button", {
      className: "button code",
      type: "button",
      title: "Remove",
      onclick: () => go(remove),
    }, text + " ×");
  byId("chips").replaceChildren(
    ...view.getAll("field").map((field) =>
      chip(field.replace(/^\S* (\S*) /, "$1 = "), (next) => next.delete("field", field))
    ),
  );
  byId("chips").hidden = byId("chips").children.length === 0;
  for (const id of ["problem", "none", "pager"]) byId(id).hidden = true;
  byId("pause").hidden = byId("state").hidden = isZoomed();
  for (const id of ["lines", "facets"]) byId(id).replaceChildren();
  byId("total").textContent = "Lines over time";
  for (const chart of [histogram, graph]) chart.set({ startMs: 0, stepMs: 1, series: [] });

  const text = view.get("text") ?? "";
  const isMetric = METRIC_QUERY.test(text) && SELECTOR.test(text);
  byId("numbers").hidden = !isMetric;
  byId("counts").hidden = byId("found").hidden = byId("source").hidden = isMetric;
  for (
    const work of isMetric
      ? [loadGraph()]
      : [isZoomed() ? loadOlder() : follow(), loadSummary(), loadAgents()]
  ) work.catch(complain);
}

function search(change?: (next: URLSearchParams) => void): void {
  go((next) => {
    for (const name of ["text", "source"]) next.set(name, byId<HTMLInputElement>(name).value);
    change?.(next);
  });
}

startEditor(byId("text"));
byId("search").onsubmit = (event) => {
  event.preventDefault();
  search();
};
byId("pause").onclick = () => pause(!isPaused);
byId("older").onclick = () => {
  if (!isZoomed()) pause(true);
  loadOlder().catch(complain);
};
addEventListener("popstate", load);
setInterval(() => {
  if (document.hidden) return;
  // The badge beside the lines already shows that the server is away.
  for (const work of [loadAgents(), isChanged && !isPaused && loadSummary()]) {
    Promise.resolve(work).catch(() => {});
  }
}, REFRESH_MS);
load();
