/** The styles and the script of the Prometheus page. The script sets users' text only as text. */

/** The number of colours for series. They are turns of the console's first one, and so follow the theme. */
export const COLORS = 10;

const HUES = Array.from({ length: COLORS }, (_, index) => {
  const [turn, lighter] = [index * 108 % 360, index % 2 * 0.08];
  return `.c${index} { --color: oklch(from var(--series-1) calc(l + ${lighter}) 0.15 calc(h + ${turn})); }`;
});

export const STYLE: string = `
${HUES.join("\n")}
.editor { position: relative; }
.editor textarea { display: block; field-sizing: content; min-height: 56px; max-height: 40vh; }
#suggestions { position: absolute; z-index: 4; top: calc(100% + 4px); left: 0; width: min(100%, 560px); max-height: 280px; overflow-y: auto; padding: 4px; background: var(--panel); border: 1px solid var(--line-strong); border-radius: 8px; box-shadow: var(--lift); }
#suggestions li { display: flex; justify-content: space-between; gap: 16px; padding: 4px 8px; border-radius: 6px; cursor: pointer; }
#suggestions li:hover, #suggestions [aria-selected="true"] { background: var(--accent-soft); }
#suggestions .code { overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
.row > select.field { flex: none; }
.grid.two { align-items: start; }
.problem { color: var(--bad); }
.source { overflow-wrap: anywhere; }
#graph { height: 320px; }
#graph .line { stroke: var(--color); stroke-width: 1.6; }
#graph .dot { fill: var(--color); }
#graph .tip { max-width: 100%; overflow: hidden; text-overflow: ellipsis; }
#legend { display: grid; gap: 2px; }
#legend button { appearance: none; display: flex; align-items: baseline; gap: 8px; padding: 2px 4px; border: 0; background: none; color: inherit; text-align: left; overflow-wrap: anywhere; cursor: pointer; }
#legend button::before { content: ""; flex: none; width: 10px; height: 10px; border-radius: 3px; background: var(--color); }
#legend:has([aria-pressed="true"]) [aria-pressed="false"] { color: var(--muted); --color: var(--line-strong); }
td.text { width: 99%; min-width: 160px; overflow-wrap: anywhere; }
td.lines { white-space: pre; }
`;

export const SCRIPT: string = String.raw`
const $ = (id) => document.getElementById(id);
function element(name, className, ...children) {
  const node = document.createElement(name);
  node.className = className;
  node.append(...children);
  return node;
}
function shape(name, attributes, ...children) {
  const node = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) node.setAttribute(key, value);
  node.append(...children);
  return node;
}

/* Completion */
const box = $("query"), list = $("suggestions");
let offered = { from: 0, suggestions: [] }, chosen = -1, asking = null;
function choose(index) {
  chosen = index;
  [...list.children].forEach((item, at) => item.setAttribute("aria-selected", at === index));
  if (index < 0) return box.removeAttribute("aria-activedescendant");
  box.setAttribute("aria-activedescendant", list.children[index].id);
  list.children[index].scrollIntoView({ block: "nearest" });
}
function show(completion) {
  offered = completion;
  list.replaceChildren(...completion.suggestions.map(({ name, kind }, index) => {
    const item = element("li", "", element("span", "code", name), element("span", "muted small", kind));
    item.id = "suggestion-" + index;
    item.setAttribute("role", "option");
    item.addEventListener("click", () => accept(index));
    return item;
  }));
  list.hidden = completion.suggestions.length === 0;
  box.setAttribute("aria-expanded", !list.hidden);
  choose(-1);
}
function dismiss() {
  asking?.abort();
  show({ from: 0, suggestions: [] });
}
async function suggest() {
  asking?.abort();
  choose(-1);
  const { signal } = asking = new AbortController();
  const body = box.value.slice(0, box.selectionStart);
  try {
    const response = await fetch("/prometheus/complete", { method: "POST", body, signal });
    if (response.ok) show(await response.json());
    else dismiss();
  } catch {
    if (!signal.aborted) dismiss();
  }
}
function accept(index) {
  const { insert, kind } = offered.suggestions[index], caret = box.selectionStart;
  // The rest of the word or string that the caret is in is replaced too.
  const isInString = /["']/.test(box.value[offered.from] ?? "") && offered.from < caret;
  const rest = (isInString ? /^[^"',}]*["']/ : /^[\w:]+/).exec(box.value.slice(caret));
  box.setRangeText(insert, offered.from, caret + (rest?.[0].length ?? 0), "end");
  dismiss();
  if (kind === "function") suggest();
}
box.addEventListener("input", suggest);
box.addEventListener("blur", dismiss);
box.addEventListener("click", dismiss);
list.addEventListener("mousedown", (event) => event.preventDefault());
box.addEventListener("keydown", (event) => {
  const { key } = event, count = offered.suggestions.length;
  if (event.isComposing) return;
  if (key === " " && event.ctrlKey) suggest();
  else if (count && key === "ArrowDown") choose((chosen + 1) % count);
  else if (count && key === "ArrowUp") choose((Math.max(chosen, 0) + count - 1) % count);
  else if (count && key === "Tab" && !event.shiftKey) accept(Math.max(chosen, 0));
  else if (key === "Enter" && chosen >= 0) accept(chosen);
  else if (key === "Enter" && !event.shiftKey) box.form.requestSubmit();
  else return /^(Escape|Arrow.*|Home|End)$/.test(key) ? dismiss() : undefined;
  event.preventDefault();
});
$("range")?.addEventListener("change", () => box.form.requestSubmit());
box.setSelectionRange(box.value.length, box.value.length);

/* The graph */
const LEFT = 58, RIGHT = 8, TOP = 8, BOTTOM = 24, MINUTE = 60000;
const TICKS = [1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1440, 2880, 5760, 10080, 20160].map((n) => n * MINUTE);
const timeOfDay = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit" });
const day = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" });
const moment = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" });
const UNITS = ["", "k", "M", "G", "T", "P"];
function short(value) {
  const power = Math.max(0, Math.floor(Math.log10(Math.abs(value)) / 3));
  if (power >= UNITS.length || value !== 0 && Math.abs(value) < 1e-4) return value.toExponential(1);
  return Number((value / 1000 ** power).toPrecision(5)) + UNITS[power];
}
/** Round values that enclose all of the series, zero among them. */
function levelsOf(series) {
  let low = 0, high = 0;
  for (const { values } of series) {
    for (const value of values) [low, high] = [Math.min(low, value), Math.max(high, value)];
  }
  const raw = Math.max(high / 4 - low / 4 || 0.25, 1e-300), power = 10 ** Math.floor(Math.log10(raw));
  const step = power * [1, 2, 5, 10].find((lead) => lead >= raw / power - 1e-9);
  const first = Math.floor(low / step), last = Math.max(Math.ceil(high / step), first + 1);
  return Array.from({ length: last - first + 1 }, (_, index) => (first + index) * step);
}
function startGraph(root) {
  const { startMs, stepMs, series } = JSON.parse(root.dataset.graph);
  const count = series[0].values.length, spanMs = (count - 1) * stepMs;
  const svg = shape("svg", { "aria-hidden": "true" }), tip = element("div", "tip");
  const buttons = [...$("legend").querySelectorAll("button")];
  const marks = shape("g", {});
  let shown = series, cursor = -1, x, y;
  root.append(svg, tip);

  function lineOf({ values, color }) {
    const group = shape("g", { class: "c" + color });
    let path = "";
    values.forEach((value, index) => {
      if (value === null) return;
      const isFirst = (values[index - 1] ?? null) === null;
      path += (isFirst ? "M" : "L") + x(index).toFixed(1) + " " + y(value).toFixed(1);
      // A point alone makes no line.
      if (isFirst && (values[index + 1] ?? null) === null) {
        group.append(shape("circle", { class: "dot", cx: x(index), cy: y(value), r: 2.5 }));
      }
    });
    group.append(shape("path", { class: "line", d: path }));
    return group;
  }
  function draw() {
    const width = root.clientWidth, floor = root.clientHeight - BOTTOM, levels = levelsOf(shown);
    const low = levels[0], high = levels.at(-1), parts = [];
    x = (index) => LEFT + index / (count - 1) * (width - LEFT - RIGHT);
    y = (value) => floor - ((value / 2 - low / 2) / (high / 2 - low / 2) || 0) * (floor - TOP);
    for (const level of levels.filter(Number.isFinite)) {
      parts.push(shape("line", { class: "gridline", x1: LEFT, x2: width - RIGHT, y1: y(level), y2: y(level) }));
      parts.push(shape("text", { x: LEFT - 8, y: y(level) + 4, "text-anchor": "end" }, short(level)));
    }
    const tickMs = TICKS.find((ms) => spanMs / ms <= width / 110) ?? TICKS.at(-1);
    const zoneMs = new Date(startMs).getTimezoneOffset() * MINUTE;
    for (let ms = Math.ceil((startMs - zoneMs) / tickMs) * tickMs + zoneMs; ms <= startMs + spanMs; ms += tickMs) {
      const at = x((ms - startMs) / stepMs), format = tickMs >= 1440 * MINUTE ? day : timeOfDay;
      if (at < width - 20) parts.push(shape("text", { x: at, y: floor + 19, "text-anchor": "middle" }, format.format(ms)));
    }
    svg.replaceChildren(...parts, ...shown.map(lineOf), marks);
    point(cursor);
  }
  /** Marks a step, and lists the series that are nearest to the pointer, or else the highest. */
  function point(index, pointerY = 0) {
    cursor = index >= 0 && index < count ? index : -1;
    tip.hidden = cursor < 0;
    if (cursor < 0) return marks.replaceChildren();
    const distance = ({ values }) => Math.abs(y(values[cursor]) - pointerY);
    const near = shown.filter(({ values }) => values[cursor] !== null)
      .sort((a, b) => distance(a) - distance(b)).slice(0, 3);
    marks.replaceChildren(
      shape("line", { class: "cursor", x1: x(cursor), x2: x(cursor), y1: TOP, y2: root.clientHeight - BOTTOM }),
      ...near.map(({ values, color }) => shape("circle", { class: "dot c" + color, cx: x(cursor), cy: y(values[cursor]), r: 4 })),
    );
    const lines = near.map(({ name, values }) => Number(values[cursor].toPrecision(8)) + "  " + name);
    tip.textContent = [moment.format(startMs + cursor * stepMs), ...lines].join("\n");
    tip.style.left = "0";
    const left = x(cursor) - tip.offsetWidth - 12;
    tip.style.left = (left > 0 ? left : Math.min(x(cursor) + 12, root.clientWidth - tip.offsetWidth)) + "px";
  }

  new ResizeObserver(draw).observe(root);
  root.addEventListener("pointermove", (event) => {
    const { left, top, width } = root.getBoundingClientRect();
    point(Math.round((event.clientX - left - LEFT) / (width - LEFT - RIGHT) * (count - 1)), event.clientY - top);
  });
  root.addEventListener("pointerleave", () => point(-1));
  root.addEventListener("blur", () => point(-1));
  root.addEventListener("keydown", (event) => {
    const from = cursor < 0 ? count : cursor;
    const to = { ArrowLeft: Math.max(0, from - 1), ArrowRight: Math.min(count - 1, from + 1), Home: 0, End: count - 1, Escape: -1 }[event.key];
    if (to === undefined) return;
    event.preventDefault();
    point(to);
  });
  buttons.forEach((button, index) => button.addEventListener("click", () => {
    const isAlone = button.getAttribute("aria-pressed") !== "true";
    for (const each of buttons) each.setAttribute("aria-pressed", isAlone && each === button);
    shown = isAlone ? [series[index]] : series;
    draw();
  }));
}
if ($("graph")) startGraph($("graph"));
`;
