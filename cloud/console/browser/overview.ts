/** The overview: the states of the services, their traffic and the last requests. */
import { Chart } from "./chart.ts";
import { byId, type Child, element, fetchPage, fieldsOf, findAll } from "./dom.ts";
import { enhance } from "./enhance.ts";
import { timeOfDay } from "./time.ts";
import { whole } from "./units.ts";

type Percentile = "p50" | "p90" | "p99";

interface Point extends Partial<Record<Percentile, number | null>> {
  requests: number;
  errors: number;
}

interface Summary {
  window: Point;
  totalRequests: number;
  totalErrors: number;
}

interface SeenRequest {
  timeMs: number;
  method: string;
  path: string;
  service: string;
  status: number;
  durationMs: number;
}

interface Status {
  uptimeSeconds: number;
  summary: Summary;
  services: { name: string; state: string }[];
}

function formatMs(ms: number | null | undefined): [value: string, unit: string] {
  if (ms === undefined || ms === null) return ["–", ""];
  if (ms < 0.995) return [String(Math.round(ms * 1000)), "µs"];
  if (ms < 9.95) return [ms.toFixed(1), "ms"];
  if (ms < 999.5) return [String(Math.round(ms)), "ms"];
  return [(ms / 1000).toFixed(ms < 9950 ? 1 : 0), "s"];
}

const plainMs = (ms: number | null | undefined) => formatMs(ms).filter(Boolean).join(" ");

function formatRate(rate: number): string {
  return rate >= 9.95 || Number.isInteger(rate) ? whole.format(Math.round(rate)) : rate.toFixed(1);
}

function formatUptime(seconds: number): string {
  const days = Math.floor(seconds / 86400);
  const hours = Math.floor(seconds / 3600) % 24;
  const minutes = Math.floor(seconds / 60) % 60;
  if (days) return days + " d " + hours + " h";
  if (hours) return hours + " h " + minutes + " min";
  if (minutes) return minutes + " min " + seconds % 60 + " s";
  return seconds + " s";
}

function put(id: string, value: string, unit = ""): void {
  const node = byId(id);
  if (!node) return;
  node.textContent = value;
  if (unit) node.append(element("small", {}, unit));
}

let series: Point[] = [];
let seriesLength = 60;

function showSummary(summary: Summary, uptimeSeconds: number): void {
  put("stat-rate", formatRate(series.length ? series.at(-1)!.requests : 0), "req/s");
  put("stat-p50", ...formatMs(summary.window.p50));
  put("stat-p99", ...formatMs(summary.window.p99));
  put("stat-total", whole.format(summary.totalRequests));
  put("stat-errors", whole.format(summary.totalErrors));
  put("uptime", "Up " + formatUptime(uptimeSeconds));
}

/** The names and states that the list of services was last made for. */
let listed: string | undefined;

/** Takes the list and the navigation from a page of the overview. The keyboard stays on its button. */
function replaceServices(page: Document): void {
  const list = page.getElementById("services");
  if (list === null) return;
  const focused = byId("services").contains(document.activeElement) && document.activeElement!.id;
  byId("services").replaceChildren(...list.childNodes);
  for (const group of findAll(byId("pages"), ":scope > :not(#zone)")) group.remove();
  byId("pages").prepend(...findAll(page, "#pages > :not(#zone)"));
  enhance(byId("services"));
  if (focused) document.getElementById(focused)?.focus();
}

function showServices(services: Status["services"]): void {
  const states = JSON.stringify(services.map(({ name, state }) => [name, state]));
  const isShown = services.every(({ name, state }) =>
    (document.getElementById(`state-${name}`)?.textContent ?? state) === state
  );
  if (listed === undefined ? !isShown : listed !== states) {
    fetchPage("/").then(replaceServices, () => listed = "");
  }
  listed = states;
}

byId("services").addEventListener("submit", async (event) => {
  event.preventDefault();
  const button = event.submitter!;
  if (button.ariaDisabled === "true") return;
  button.ariaDisabled = "true";
  document.getElementById("problem")?.remove();

  // Under `up` the console starts anew with its servers. The live connection then brings their states.
  const body = fieldsOf(event.target as HTMLFormElement, button);
  const page = await fetchPage("/services", { method: "POST", body }).catch(() => undefined);
  button.ariaDisabled = "false";
  if (page === undefined) return;
  byId("services").before(page.getElementById("problem") ?? "");
  replaceServices(page);
});

const MAX_ROWS = 50;
let paused = false;
let waiting: SeenRequest[] = [];

function row(request: SeenRequest, isFresh: boolean): HTMLElement {
  const tone = request.status >= 500
    ? "bad"
    : request.status >= 400
    ? "warn"
    : request.status >= 300
    ? "off"
    : "ok";
  const cell = (className: string, content: Child) => element("td", { className }, content);
  return element(
    "tr",
    { className: isFresh ? "fresh" : "" },
    cell("when wide", timeOfDay(request.timeMs)),
    cell("method", request.method),
    element("td", { className: "path", title: request.path }, request.path),
    cell("wide muted", byId("state-" + request.service)?.dataset.name ?? request.service),
    cell("num", element("span", { className: "badge", "data-tone": tone }, String(request.status))),
    cell("num", plainMs(request.durationMs)),
  );
}

function showRequests(requests: SeenRequest[], isFresh: boolean): void {
  const body = byId<HTMLTableSectionElement>("requests");
  if (!body) return;
  if (paused) {
    waiting = waiting.concat(requests).slice(-MAX_ROWS);
    labelPause();
    return;
  }
  const rows = requests.slice(-MAX_ROWS).map((request) => row(request, isFresh)).reverse();
  body.prepend(...rows);
  while (body.rows.length > MAX_ROWS) body.lastElementChild!.remove();
  byId("requests-table").hidden = body.rows.length === 0;
  byId("requests-empty").hidden = body.rows.length > 0;
}

function labelPause(): void {
  const button = byId("pause");
  button.textContent = !paused
    ? "Pause"
    : waiting.length
    ? "Resume (" + waiting.length + " new)"
    : "Resume";
  button.setAttribute("aria-pressed", String(paused));
}

if (byId("pause")) {
  byId("pause").addEventListener("click", () => {
    paused = !paused;
    const held = waiting;
    waiting = [];
    if (!paused) showRequests(held, false);
    labelPause();
  });
}
const charts = [
  new Chart(byId("rate-chart"), {
    isBars: true,
    isStacked: true,
    empty: "No requests in the last minute",
  }),
  new Chart(byId("latency-chart"), { unit: "ms", empty: "No latencies in the last minute" }),
];

function drawAll(): void {
  const period = { startMs: (Math.floor(Date.now() / 1000) - series.length) * 1000, stepMs: 1000 };
  const line = (name: string, className: string, read: (point: Point) => number | null) => ({
    name,
    className,
    values: series.map(read),
  });
  const latency = (name: Percentile, className: string) =>
    line(name, className, (point) => point[name] ?? null);
  const answered = line("answered", "k1", (point) => point.requests - point.errors);
  charts[0]!.set({ ...period, series: [answered, line("failed", "bad", (point) => point.errors)] });
  charts[1]!.set({
    ...period,
    series: [latency("p99", "k3"), latency("p90", "k2"), latency("p50", "k1")],
  });

  const rates = series.map((point) => point.requests);
  const last = series.findLast((point) => typeof point.p50 === "number");
  byId("rate-chart").ariaLabel = "Requests a second over the last minute: now " +
    (rates.at(-1) ?? 0) + ", at most " + Math.max(0, ...rates);
  byId("latency-chart").ariaLabel = "Latency percentiles over the last minute: " +
    (last
      ? "median " + plainMs(last.p50) + ", 99th percentile " + plainMs(last.p99)
      : "no requests");
}

function listen<Data>(name: string, handle: (data: Data) => void): void {
  document.addEventListener(
    `stack:${name}`,
    (event) => handle((event as CustomEvent<Data>).detail),
  );
}

listen<Status & { windowSeconds: number; series: Point[]; recent: SeenRequest[] }>(
  "snapshot",
  (data) => {
    seriesLength = data.windowSeconds;
    series = data.series;
    showServices(data.services);
    showSummary(data.summary, data.uptimeSeconds);
    if (byId("requests")) {
      byId("requests").replaceChildren();
      waiting = [];
      const held = paused;
      paused = false;
      showRequests(data.recent, false);
      paused = held;
      labelPause();
    }
    drawAll();
  },
);
listen<Status & { point: Point }>("second", (data) => {
  series = series.concat([data.point]).slice(-seriesLength);
  showServices(data.services);
  showSummary(data.summary, data.uptimeSeconds);
  drawAll();
});
listen<{ requests: SeenRequest[] }>("requests", (data) => showRequests(data.requests, true));
drawAll();
