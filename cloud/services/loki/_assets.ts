/** The template, styles and script of the logs page. The script uses the log server's own API. */

export const TEMPLATE: string = `
<div class="page-head"><h1>Loki</h1><p class="muted small">Times are UTC</p></div>
<form class="panel stack" id="search" role="search">
<div class="row">
<input class="field code" id="text" name="text" aria-label="Text, /pattern/ or LogQL" placeholder='Text, /pattern/ or {source="files"} | status >= 500' autocomplete="off" spellcheck="false">
<input class="field code" id="source" name="source" aria-label="Source" placeholder="Source: web-*" autocomplete="off" spellcheck="false">
<select class="field" id="range" name="range" aria-label="Period">
<option value="15m">Last 15 minutes</option><option value="1h">Last hour</option>
<option value="24h">Last 24 hours</option><option value="7d">Last 7 days</option>
<option value="all">All time</option><option value="zoom" hidden>Chosen period</option>
</select>
<button class="button primary">Search</button>
</div>
<div class="row" id="chips" hidden></div>
<p class="banner" id="problem" role="alert" hidden></p>
</form>
<section class="panel">
<div class="panel-head"><h2 id="total">Lines over time</h2><p class="muted small">Drag to zoom</p></div>
<div class="chart" id="histogram" tabindex="0" role="group" aria-label="Lines over time. The arrow keys choose a bar, and Enter zooms in."></div>
</section>
<div class="logs">
<section class="panel">
<div class="panel-head"><h2>Newest first</h2>
<div class="row"><span class="badge" id="state" role="status"></span>
<button class="button" id="pause" type="button">Pause</button></div></div>
<ol id="lines"></ol>
<div class="empty" id="none" hidden><strong>No line matches</strong>
<p>Choose a longer period, or send a file:</p><code class="code">{{.command}}</code></div>
<div class="pager" id="pager" hidden><button class="button" id="older" type="button">Older lines</button></div>
</section>
<div class="stack">
<section class="panel"><div class="panel-head"><h2>Agents</h2></div><ul id="agents"></ul></section>
<section class="panel"><div class="panel-head"><h2>Fields</h2></div><div class="stack" id="facets"></div></section>
</div>
</div>
<noscript><p class="banner">This page needs JavaScript.</p></noscript>`;

export const STYLE: string = `
#text { flex: 6 1 220px; }
#search .row > select { flex: 0 1 170px; }
#chips .button { max-width: 100%; white-space: normal; overflow-wrap: anywhere; }
#histogram { height: 130px; cursor: crosshair; user-select: none; }
#histogram .chosen { fill: var(--accent); opacity: .22; }
.logs { display: grid; gap: 16px; grid-template-columns: minmax(0, 1fr) 250px; align-items: start; }
#lines { margin: 0 -8px; }
#lines > li { border-top: 1px solid var(--line); }
#lines summary, .context li { display: grid; grid-template-columns: auto 13ch minmax(0, 1fr); gap: 0 12px; margin: 0; padding: 3px 8px; font: 12.5px/1.5 var(--mono); color: var(--text); }
#lines summary:hover, #lines details[open] > summary { background: var(--raised); }
#lines time { color: var(--muted); white-space: nowrap; }
#lines .from { color: var(--accent); overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
#lines .text { white-space: pre-wrap; overflow-wrap: anywhere; }
#lines [data-tone="bad"] > .text { color: var(--bad); }
#lines [data-tone="warn"] > .text { color: var(--warn); }
#lines .about { padding: 10px 8px 14px; }
#lines .note { padding: 4px 8px; font-size: 13px; color: var(--warn); }
#lines .facts dd { overflow-wrap: anywhere; min-width: 0; }
.context { border: 1px solid var(--line); border-radius: 8px; }
.context [aria-current] { background: var(--accent-soft); }
#facets h3 { font-size: 13px; font-weight: 600; overflow-wrap: anywhere; }
#facets button, #agents li { display: flex; width: 100%; justify-content: space-between; gap: 10px; font-size: 13px; }
#facets button { min-height: 24px; padding: 1px 6px; font-weight: 400; }
#agents li { flex-wrap: wrap; gap: 0 10px; padding: 3px 0; }
.logs .name { min-width: 0; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
@media (max-width: 1100px) { .logs { grid-template-columns: minmax(0, 1fr); } }
@media (max-width: 760px) {
  #lines summary, .context li { grid-template-columns: auto minmax(0, 1fr); }
  #lines .text { grid-column: 1 / -1; }
}`;

export const SCRIPT: string = String.raw`
const $ = (id) => document.getElementById(id);
const whole = new Intl.NumberFormat("en-US");
const PAGE_LINES = 100, MAX_LINES = 500, MAX_TEXT = 4000, REFRESH_MS = 5000, RETRY_MS = 2000;
const AXIS = 20;
const LEVEL = /(?<=\blevel"?[:=] ?"?)\w+|\b(?:ERROR|FATAL|PANIC|WARN(?:ING)?)\b/;
const ESCAPES = /\x1b(?:\[[0-?]*[ -\/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\))|[\0-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g;

function element(name, properties, ...children) {
  const node = Object.assign(document.createElement(name), properties);
  node.append(...children);
  return node;
}
function shape(name, attributes, ...children) {
  const node = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) node.setAttribute(key, value);
  node.append(...children);
  return node;
}
const stamp = (ms) => new Date(ms).toISOString().replace("T", " ").slice(0, 23);
const count = (lines) => whole.format(lines) + (lines === 1 ? " line" : " lines");
function size(bytes) {
  const power = Math.min(3, Math.floor(Math.log10(bytes) / 3));
  return Number((bytes / 1000 ** power).toPrecision(3)) + " " + ["B", "kB", "MB", "GB"][power];
}

/* The address holds the whole search, so that it can be shared and Back undoes a step. */
let view, run, waiting, isPaused, isChanged, histogram, oldest;

function go(change) {
  const next = new URLSearchParams(view);
  change(next);
  for (const [name, value] of [...next]) if (value === "") next.delete(name);
  history.pushState(null, "", "?" + next);
  load();
}
const isZoomed = () => view.has("from") && view.has("to");

/* A chosen field is "kind name value". */
function filter() {
  const text = (view.get("text") ?? "").trim(), parameters = new URLSearchParams();
  const fields = view.getAll("field").map((field) => /^(\S*) ?(\S*) ?([^]*)$/.exec(field).slice(1));
  const stages = fields.map(([kind, name, value]) =>
    (kind === "json" || kind === "logfmt" ? " | " + kind : "") + " | " + name + "=" + JSON.stringify(value));
  const isQuery = /^\{\s*(\}|\w+\s*[=!])/.test(text);
  if (isQuery || stages.length) parameters.set("query", (isQuery ? text : "{}") + stages.join(""));
  if (/^\/.+\/$/.test(text)) parameters.set("pattern", text.slice(1, -1));
  else if (text && !isQuery) parameters.set("text", text);
  if (text && !isQuery && text === text.toLowerCase()) parameters.set("ignoreCase", "true");
  for (const source of (view.get("source") ?? "").split(/[\s,]+/)) if (source) parameters.append("source", source);
  const range = view.get("range") ?? "15m";
  if (isZoomed()) for (const name of ["from", "to"]) parameters.set(name, view.get(name));
  else if (range !== "all") parameters.set("from", range + " ago");
  return parameters;
}

async function request(path, parameters, more = {}, signal = run.signal) {
  for (const [name, value] of Object.entries(more)) parameters.set(name, value);
  const response = await fetch("/logs/v1/" + path + "?" + parameters, { signal });
  if (response.ok) return response;
  const body = await response.json().catch(() => ({}));
  throw Object.assign(new Error(body.message ?? "The request failed with status " + response.status), { status: response.status });
}
const ask = async (...parts) => (await request(...parts)).json();
async function* events(...parts) {
  const reader = (await request(...parts)).body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = "", step; !(step = await reader.read()).done;) {
    const lines = (rest + step.value).split("\n");
    rest = lines.pop();
    const batch = lines.filter(Boolean).map((line) => JSON.parse(line));
    const failure = batch.find(({ type }) => type === "error");
    if (failure) throw new Error(failure.message);
    yield batch;
  }
}
function complain(error) {
  if (error.name === "AbortError") return;
  $("problem").textContent = error.message;
  $("problem").hidden = false;
}

/* Lines */
function fill(node, { timeMs, source, line, labels, fields }) {
  const level = fields?.level ?? labels.level ?? LEVEL.exec(line.slice(0, 200))?.[0] ?? "";
  node.dataset.tone = /^(err|fatal|panic|crit|alert|emerg)/i.test(level) ? "bad" : /^warn/i.test(level) ? "warn" : "";
  const isToday = stamp(timeMs).slice(0, 10) === stamp(Date.now()).slice(0, 10);
  const text = line.slice(0, MAX_TEXT).replace(ESCAPES, "") +
    (line.length > MAX_TEXT ? " … and " + whole.format(line.length - MAX_TEXT) + " more characters" : "");
  node.append(
    element("time", { title: stamp(timeMs) }, stamp(timeMs).slice(isToday ? 11 : 0)),
    element("span", { className: "from", title: source }, source),
    element("span", { className: "text" }, text),
  );
  return node;
}
async function showAbout(details, line) {
  const facts = Object.entries({ ...line.labels, ...line.fields })
    .map(([name, value]) => element("div", {}, element("dt", {}, name), element("dd", {}, value)));
  const context = element("ol", { className: "context", ariaLabel: "The lines around it" });
  details.append(element("div", { className: "about stack" }, element("dl", { className: "facts" }, ...facts), context));
  for (const other of await ask("context", new URLSearchParams({ id: line.id, before: 5, after: 5 }))) {
    context.prepend(fill(element("li", other.id === line.id ? { ariaCurrent: "true" } : {}), other));
  }
}
function rowOf(event) {
  if (event.type !== "line") {
    return element("li", { className: "note" }, event.message ?? count(event.lines) + " came too fast to be shown");
  }
  const details = element("details", {}, fill(element("summary"), event));
  details.addEventListener("toggle", () => {
    if (!isZoomed()) pause(true);
    showAbout(details, event).catch(complain);
  }, { once: true });
  return Object.assign(element("li", {}, details), { lineId: event.id });
}
function settle(hasOlder) {
  oldest = [...$("lines").children].findLast((row) => row.lineId)?.lineId;
  $("none").hidden = $("lines").children.length > 0;
  if (hasOlder !== undefined) $("pager").hidden = !hasOlder;
}
async function loadOlder() {
  $("pager").hidden = true;
  let found = 0;
  for await (const batch of events("search", filter(), { newestFirst: true, limit: PAGE_LINES, ...oldest && { cursor: oldest } })) {
    const shown = batch.filter(({ type }) => type !== "end");
    found += shown.length;
    $("lines").append(...shown.map(rowOf));
  }
  settle(found >= PAGE_LINES);
}
function showState(text, tone) {
  $("state").textContent = text;
  $("state").dataset.tone = tone;
}
function showWaiting() {
  $("pause").textContent = isPaused ? "Resume" : "Pause";
  if (isPaused) return showState(waiting.count ? "Paused, " + whole.format(waiting.count) + " new" : "Paused", "off");
  showState("Live", "ok");
  const list = $("lines"), isFirst = list.children.length === 0;
  // After a gap, the rows below would seem to follow on.
  if (waiting.count > waiting.events.length) list.replaceChildren();
  list.prepend(...waiting.events.reverse().map(rowOf));
  const isFull = list.children.length >= MAX_LINES || (isFirst && waiting.count >= PAGE_LINES);
  while (waiting.count && list.children.length > MAX_LINES) list.lastChild.remove();
  waiting = { events: [], count: 0 };
  settle(isFull || undefined);
}
function pause(value) {
  isPaused = value;
  showWaiting();
}
async function follow() {
  const { signal } = run;
  for (let cursor, fresh = []; !signal.aborted; fresh = []) {
    // A browser has six connections for all tabs, so a hidden one gives its own back.
    while (document.hidden) await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
    const hiding = new AbortController(), either = AbortSignal.any([signal, hiding.signal]);
    document.addEventListener("visibilitychange", () => hiding.abort(), { signal: either });
    try {
      const parameters = filter();
      if (cursor) parameters.delete("from");
      for await (const batch of events("tail", parameters, cursor ? { cursor } : { last: PAGE_LINES }, either)) {
        for (const event of batch) {
          if (event.type !== "live") {
            fresh.push(event);
            continue;
          }
          isChanged ||= cursor !== undefined && fresh.length > 0;
          cursor = event.cursor;
          waiting = { events: waiting.events.concat(fresh).slice(-MAX_LINES), count: waiting.count + fresh.length };
          fresh = [];
        }
        if (cursor) showWaiting();
      }
    } catch (error) {
      if (signal.aborted) return;
      if (hiding.signal.aborted) continue;
      if (error.status < 500 && error.status !== 429) {
        showState("Stopped", "bad");
        return complain(error);
      }
    }
    hiding.abort();
    showState("Reconnecting", "warn");
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

/* The histogram */
const chart = $("histogram");
let chosen, isDragging = false;
function draw() {
  if (!histogram) return chart.replaceChildren();
  const { fromMs, stepMs, counts } = histogram, width = chart.clientWidth, height = chart.clientHeight - AXIS;
  const most = Math.max(1, ...counts), step = width / Math.max(1, counts.length), spanMs = stepMs * counts.length;
  const svg = shape("svg", { "aria-hidden": true }, shape("line", { class: "gridline", x1: 0, x2: width, y1: height, y2: height }));
  counts.forEach((lines, i) => {
    const tall = Math.max(2, (height - 6) * lines / most);
    if (lines) svg.append(shape("rect", { class: "bar", x: i * step, width: Math.max(1, step - 1.5), y: height - tall, height: tall, rx: 1 }));
  });
  const [start, end] = spanMs > 864e5 ? [5, 16] : stepMs >= 6e4 ? [11, 16] : stepMs >= 1000 ? [11, 19] : [11, 23];
  for (let i = 0; i < counts.length && i * step < width - 70; i += Math.ceil(120 / step)) {
    svg.append(shape("text", { x: i * step, y: height + 16 }, stamp(fromMs + i * stepMs).slice(start, end)));
  }
  chart.replaceChildren(svg);
  if (!chosen || !counts.length) return;
  const first = Math.min(...chosen), last = Math.max(...chosen);
  svg.append(shape("rect", { class: "chosen", x: first * step, width: (last - first + 1) * step, y: 0, height }));
  const lines = counts.slice(first, last + 1).reduce((a, b) => a + b, 0);
  const tip = element("div", { className: "tip", role: "status" }, count(lines) + " from " + stamp(fromMs + first * stepMs).slice(0, stepMs < 1000 ? 23 : 19));
  chart.append(tip);
  tip.style.left = Math.max(0, Math.min((last + 1) * step + 6, width - tip.offsetWidth)) + "px";
}
const clamp = (bar) => Math.max(0, Math.min(histogram.counts.length - 1, bar));
const barAt = (event) => clamp(Math.floor((event.clientX - chart.getBoundingClientRect().left) / chart.clientWidth * histogram.counts.length));
function choose(bars) {
  chosen = bars;
  draw();
}
function zoom() {
  const { fromMs, stepMs, counts } = histogram, [first, last] = chosen.toSorted((a, b) => a - b);
  if (!counts.length) return;
  go((next) => {
    next.set("from", new Date(fromMs + first * stepMs).toISOString());
    next.set("to", new Date(fromMs + (last + 1) * stepMs).toISOString());
  });
}
chart.onpointerdown = (event) => {
  if (!histogram || event.button !== 0) return;
  chart.setPointerCapture(event.pointerId);
  isDragging = true;
  choose([barAt(event), barAt(event)]);
};
chart.onpointermove = (event) => histogram && choose([isDragging ? chosen[0] : barAt(event), barAt(event)]);
chart.onpointerup = () => isDragging && zoom();
chart.onpointercancel = chart.onpointerleave = chart.onblur = () => {
  isDragging = false;
  choose(undefined);
};
chart.onkeydown = (event) => {
  const move = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
  if (event.key === "Enter" && chosen) zoom();
  if (!move || !histogram) return;
  const bar = clamp((chosen?.[1] ?? histogram.counts.length) + move);
  choose([event.shiftKey && chosen ? chosen[0] : bar, bar]);
};
new ResizeObserver(draw).observe(chart);

async function loadSummary() {
  isChanged = false;
  const end = isZoomed() || view.get("range") === "all" ? {} : { to: "now" };
  const [bars, facets] = await Promise.all([ask("histogram", filter(), end), ask("facets", filter(), { limit: 5 })]);
  if (!isDragging) histogram = bars;
  $("total").textContent = count(bars.counts.reduce((a, b) => a + b, 0));
  draw();
  if ($("facets").contains(document.activeElement)) return;
  // A field that differs on nearly every line, such as an ID, has no frequent values.
  const useful = facets.filter(({ lines, distinct }) => distinct <= 5 || distinct < lines / 2).slice(0, 12);
  $("facets").replaceChildren(...useful.map(({ name, kind, values }) =>
    element("div", {}, element("h3", {}, name), ...values.map(({ value, lines }) => {
      const field = [kind, name, value].join(" ");
      const onclick = () => view.getAll("field").includes(field) || go((next) => next.append("field", field));
      return element("button", { className: "button plain", type: "button", title: value, onclick },
        element("span", { className: "name" }, value || "(empty)"), element("span", { className: "num" }, whole.format(lines)));
    }))));
  if (!useful.length) $("facets").append(element("p", { className: "muted small" }, "No fields."));
}
async function loadAgents() {
  const agents = await ask("agents", new URLSearchParams());
  $("agents").replaceChildren(...agents.map(({ name, isConnected, lagBytes, lastSeenMs, lines, clockSkewMs }) => {
    const [text, tone] = !isConnected ? ["Away since " + stamp(lastSeenMs).slice(5, 16), "bad"]
      : lagBytes > 0 ? [size(lagBytes) + " behind", "warn"]
      : Math.abs(clockSkewMs) > 60000 ? ["Clock off by " + Math.round(clockSkewMs / 60000) + " min", "warn"]
      : ["Up to date", "ok"];
    const badge = element("span", { className: "badge" }, text);
    badge.dataset.tone = tone;
    return element("li", { title: count(lines) }, element("span", { className: "name" }, name), badge);
  }));
  if (!agents.length) $("agents").append(element("li", { className: "muted" }, "No agent has connected."));
}

function load() {
  run?.abort();
  run = new AbortController();
  view = new URLSearchParams(location.search);
  waiting = { events: [], count: 0 };
  histogram = chosen = oldest = undefined;
  isPaused = isDragging = false;
  for (const name of ["text", "source"]) $(name).value = view.get(name) ?? "";
  $("range").value = isZoomed() ? "zoom" : view.get("range") ?? "15m";
  const chip = (text, remove) =>
    element("button", { className: "button code", type: "button", title: "Remove", onclick: () => go(remove) }, text + " ×");
  $("chips").replaceChildren(...view.getAll("field").map((field) =>
    chip(field.replace(/^\S* (\S*) /, "$1 = "), (next) => next.delete("field", field))));
  if (isZoomed()) $("chips").append(chip([view.get("from"), view.get("to")].join(" to ").replace(/T/g, " ").replace(/(\.000)?Z/g, ""), unzoom));
  $("chips").hidden = $("chips").children.length === 0;
  for (const id of ["problem", "none", "pager"]) $(id).hidden = true;
  $("pause").hidden = $("state").hidden = isZoomed();
  for (const id of ["lines", "facets"]) $(id).replaceChildren();
  $("total").textContent = "Lines over time";
  draw();
  for (const work of [isZoomed() ? loadOlder() : follow(), loadSummary(), loadAgents()]) work.catch(complain);
}
function unzoom(next) {
  next.delete("from");
  next.delete("to");
}

$("search").onsubmit = $("range").onchange = (event) => {
  event.preventDefault();
  go((next) => {
    for (const name of ["text", "source"]) next.set(name, $(name).value);
    if ($("range").value === "zoom") return;
    next.set("range", $("range").value);
    unzoom(next);
  });
};
$("pause").onclick = () => pause(!isPaused);
$("older").onclick = () => {
  if (!isZoomed()) pause(true);
  loadOlder().catch(complain);
};
addEventListener("popstate", load);
setInterval(() => {
  if (document.hidden) return;
  // The badge beside the lines already shows that the server is away.
  for (const work of [loadAgents(), isChanged && !isPaused && loadSummary()]) Promise.resolve(work).catch(() => {});
}, REFRESH_MS);
load();
`;
