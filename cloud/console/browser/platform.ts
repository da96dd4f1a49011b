/** The page of the platform's cluster. */
import { type Child, delay, element, jsonLines } from "./dom.ts";
import { stamp, timeOfDay, zoneName } from "./time.ts";

interface App {
  name: string;
  ready: number;
  wanted: number;
  isUpdating: boolean;
  release: number;
  domains: string[];
  replicas: {
    name: string;
    state: string;
    release: number;
    node: string;
    address: string;
    failures: number;
    reason: string;
  }[];
}

interface ClusterNode {
  name: string;
  state: string;
  replicas: number;
  reservedMemoryBytes: number;
  memoryBytes: number;
  reservedCpus: number;
  cpus: number;
  url: string;
  isLeader: boolean;
  driver: string;
  problems: string[];
}

interface Traffic {
  name?: string;
  requestsPerSecond?: number;
  errorsPerSecond?: number;
  p99Ms?: number;
}

interface View {
  isStale: boolean;
  apps: App[];
  nodes: ClusterNode[];
  metrics: Traffic[];
  releases: {
    number: number;
    state: string;
    createdMs: number;
    files: string;
    note: string;
    reason: string;
  }[];
  events: { timeMs: number; subject: string; message: string }[];
}

interface LogLine {
  timeMs: number;
  replica?: string;
  text: string;
}

const POLL_MS = 2000;
const MAX_LINES = 1000;
const TONES: Record<string, string> = {
  healthy: "ok",
  ready: "ok",
  current: "ok",
  draining: "warn",
  waiting: "warn",
  starting: "warn",
  deploying: "warn",
  lost: "bad",
  backoff: "bad",
  failed: "bad",
};
const find = (selector: string) => document.querySelector<HTMLElement>(selector)!;
let token = "";
let visit = new AbortController();

function badge(text: string, tone = TONES[text] ?? "off"): HTMLElement {
  const made = element("span", { className: "badge" }, text);
  made.dataset.tone = tone;
  return made;
}

const link = (app: string) =>
  element("a", { href: app ? "#" + new URLSearchParams({ app }) : "#" }, app || "Cluster");
const code = (text: Child) => element("span", { className: "code" }, text);
const date = (timeMs: number) => element("time", { title: zoneName }, stamp(timeMs).slice(0, 19));
const figure = (value: number | undefined, unit = "") =>
  value === undefined ? "" : value.toLocaleString("en", { maximumFractionDigits: 1 }) + unit;
const pause = (signal: AbortSignal) => delay(POLL_MS).then(() => !signal.aborted);

/* Rows that have not changed stay, and with them the focus and the selection. */
function update(parent: Element, children: Element[]): void {
  children.forEach((child, at) => {
    const old = parent.children[at];
    if (!old) parent.append(child);
    else if (!old.isEqualNode(child)) old.replaceWith(child);
  });
  while (parent.children.length > children.length) parent.lastElementChild!.remove();
}

function fill(id: string, rows: (Child | number)[][]): void {
  const headings = find(id + " thead tr").children;
  find(id + " .empty").hidden = rows.length > 0;
  find(id + " .table-wrap").hidden = rows.length === 0;
  update(
    find(id + " tbody"),
    rows.map((cells) =>
      element(
        "tr",
        {},
        ...cells.map((cell, at) =>
          element(
            "td",
            { className: headings[at]!.className },
            typeof cell === "number" ? String(cell) : cell,
          )
        ),
      )
    ),
  );
}

function report(state: string, label: string, problem: string): void {
  find("#live").dataset.state = state;
  if (find("#live").textContent !== label) find("#live").textContent = label;
  if (find("#banner").textContent !== problem) find("#banner").textContent = problem;
  find("#banner").hidden = !problem;
}

function render(view: View, name: string): void {
  const app = view.apps.find((item) => item.name === name);
  update(
    find("#pages ul"),
    ["", ...view.apps.map((item) => item.name)].map((item) =>
      element("li", {}, Object.assign(link(item), { ariaCurrent: item === name ? "page" : null }))
    ),
  );
  find("#cluster").hidden = name !== "";
  find("#app").hidden = !app;
  find("#history").hidden = name !== "" && !app;
  fill(
    "#apps",
    view.apps.map((item) => {
      const traffic = view.metrics.find((metrics) => metrics.name === item.name) ?? {};
      const tone = item.isUpdating
        ? "warn"
        : item.ready >= item.wanted
        ? "ok"
        : item.ready
        ? "warn"
        : "bad";
      return [
        link(item.name),
        badge(item.ready + " of " + item.wanted + (item.isUpdating ? ", updating" : ""), tone),
        item.release || "",
        figure(traffic.requestsPerSecond),
        figure(traffic.errorsPerSecond),
        figure(traffic.p99Ms, " ms"),
        code(item.domains.join(", ")),
      ];
    }),
  );
  fill(
    "#nodes",
    view.nodes.map((node) => [
      node.name,
      badge(node.state),
      node.replicas,
      figure(node.reservedMemoryBytes / 2 ** 30) + " of " +
      figure(node.memoryBytes / 2 ** 30, " GiB"),
      figure(node.reservedCpus) + " of " + figure(node.cpus),
      code(node.url),
      [(node.isLeader ? "Leader, " : "") + node.driver + " driver", ...node.problems].join("\n"),
    ]),
  );
  fill(
    "#replicas",
    (app?.replicas ?? []).map((
      item,
    ) => [
      item.name,
      badge(item.state),
      item.release,
      item.node,
      code(item.address),
      item.failures,
      item.reason,
    ]),
  );
  fill(
    "#releases",
    view.releases.map((
      item,
    ) => [
      item.number,
      badge(item.state),
      date(item.createdMs),
      code(item.files),
      [item.note, item.reason].filter(Boolean).join("\n"),
    ]),
  );
  fill("#events", view.events.map((item) => [code(date(item.timeMs)), item.subject, item.message]));
  report(
    "live",
    "Connected",
    view.isStale
      ? "This node has lost touch with the cluster: what it shows may be old."
      : name && !app
      ? "There is no application of this name."
      : "",
  );
}

function request(path: string, app: string, signal: AbortSignal): Promise<Response> {
  const headers = { authorization: "Bearer " + token };
  return fetch("../console-api/" + path + "?" + new URLSearchParams({ app }), { headers, signal });
}

async function poll(app: string, signal: AbortSignal): Promise<void> {
  do {
    if (document.hidden && find("#pages li")) continue;
    try {
      const response = await request("view", app, signal);
      if (response.status === 401 || response.status === 403) return askForToken();
      if (!response.ok) throw new Error(await response.text());
      render(await response.json(), app);
    } catch (error) {
      if (!signal.aborted) {
        report(
          "reconnecting",
          "Reconnecting",
          "The node does not respond: " + (error as Error).message,
        );
      }
    }
  } while (await pause(signal));
}

function append(lines: LogLine[]): void {
  const log = find("#log");
  const isAtEnd = log.scrollHeight - log.scrollTop - log.clientHeight < 8;
  log.append(
    ...lines.slice(-MAX_LINES).map(({ timeMs, replica, text }) => {
      const origin = replica ? timeOfDay(timeMs) + " [" + replica + "] " : "";
      return element("div", {}, element("span", {}, origin), text);
    }),
  );
  while (log.children.length > MAX_LINES) log.firstElementChild!.remove();
  if (isAtEnd) log.scrollTop = log.scrollHeight;
}

async function follow(app: string, signal: AbortSignal): Promise<void> {
  do {
    try {
      const response = await request("logs", app, signal);
      if (!response.ok) continue;
      // Each connection begins with the last lines.
      find("#log").replaceChildren();
      for await (const lines of jsonLines<LogLine>(response)) {
        if (signal.aborted) break;
        append(lines);
      }
    } catch { /* The banner says that the node is away. */ }
  } while (await pause(signal));
}

function askForToken(): void {
  visit.abort();
  report(
    "offline",
    "No token",
    "This page needs the cluster's token. Open the address that the console command prints.",
  );
}

function open(): void {
  const fragment = new URLSearchParams(location.hash.slice(1));
  const app = fragment.get("app") ?? "";
  token = fragment.get("token") ?? token;
  try {
    if (token) sessionStorage.setItem("token", token);
    else token = sessionStorage.getItem("token") ?? "";
  } catch { /* Storage may be off: the token then lasts as long as the page. */ }
  // The token stays out of the address bar, and so out of bookmarks and screenshots.
  if (fragment.has("token")) history.replaceState(null, "", link(app).href);
  visit.abort();

  const { signal } = visit = new AbortController();
  find("h1").textContent = app || "Cluster";
  document.title = (app || "Cluster") + " · groundwork";
  find("#log").replaceChildren();
  if (find("#pages").matches(":popover-open")) find("#pages").hidePopover();
  if (!token) return askForToken();
  poll(app, signal);
  if (app) follow(app, signal);
}

// The log may have filled while it was hidden.
new ResizeObserver(() => find("#log").scrollTop = find("#log").scrollHeight).observe(find("#log"));
addEventListener("hashchange", open);
open();
