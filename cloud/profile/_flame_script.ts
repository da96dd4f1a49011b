/** The style and the script inside every flame graph. Neither contains text from a profile. */

export const FLAME_STYLE = `
:root { --bg: #fff; --text: #161b22; --muted: #57606d; background: var(--bg); color-scheme: light dark; outline: none }
@media (prefers-color-scheme: dark) { :root { --bg: #13171d; --text: #e7eaee; --muted: #9aa4b2 } }
text { font: 12px ui-monospace, Menlo, Consolas, monospace; fill: var(--text) }
#heading { font: 600 15px system-ui, sans-serif }
#help, #matches { fill: var(--muted) }
#frames g { cursor: pointer }
#frames rect { stroke: var(--bg); stroke-width: .5 }
#frames text { fill: #111; pointer-events: none }
#frames .above { opacity: .55 }
#frames .match rect { fill: #e58af0 }
#frames .current rect { stroke: var(--text); stroke-width: 2 }
input { box-sizing: border-box; width: 100%; height: 26px; font: 13px system-ui, sans-serif }
`;

export const FLAME_SCRIPT = String.raw`
const byId = (id) => document.getElementById(id);
const search = byId("search");
const path = [];
const frames = [...byId("frames").children].map((element) => {
  const [depth, start, size] = element.dataset.at.split(" ").map(Number);
  const [title, rect, text] = element.children;
  const frame = { element, title, rect, text, depth, start, size, children: [] };
  frame.name = title.textContent.split("\n")[0];
  frame.parent = path[depth - 1];
  frame.parent?.children.push(frame);
  return path[depth] = frame;
});
const ofElement = new Map(frames.map((frame) => [frame.element, frame]));
const root = frames[0];
let zoomed = root, current = root;

function zoom(target) {
  zoomed = target;
  const above = new Set();
  for (let frame = target.parent; frame; frame = frame.parent) above.add(frame);
  const pixels = document.documentElement.getBoundingClientRect().width;
  for (const frame of frames) {
    const isAbove = above.has(frame);
    frame.isInside = frame === target || Boolean(frame.parent?.isInside);
    frame.element.style.display = isAbove || frame.isInside ? "" : "none";
    frame.element.classList.toggle("above", isAbove);
    if (!isAbove && !frame.isInside) continue;
    const x = isAbove ? 0 : (frame.start - target.start) / target.size;
    const width = isAbove ? 1 : frame.size / target.size;
    frame.rect.setAttribute("x", 1 + 98 * x + "%");
    frame.rect.setAttribute("width", 98 * width + "%");
    frame.text.setAttribute("x", 1 + 98 * x + "%");
    const room = Math.floor((width * pixels * .98 - 6) / 7.3);
    frame.text.textContent = room < 3 ? ""
      : frame.name.length <= room ? frame.name : frame.name.slice(0, room - 1) + "…";
  }
}

function describe(frame) {
  byId("details").textContent = frame.title.textContent.replaceAll("\n", " · ");
}

function select(frame) {
  if (!frame) return;
  if (!frame.isInside) zoom(frame);
  current.element.classList.remove("current");
  (current = frame).element.classList.add("current");
  frame.element.scrollIntoView({ block: "nearest" });
  describe(frame);
}

function find() {
  let matches;
  try {
    const pattern = new RegExp(search.value, "i");
    matches = (name) => pattern.test(name);
  } catch {
    matches = (name) => name.toLowerCase().includes(search.value.toLowerCase());
  }
  let share = 0;
  for (const frame of frames) {
    frame.isMatch = search.value !== "" && frame !== root && matches(frame.name);
    frame.element.classList.toggle("match", frame.isMatch);
    if (frame.isMatch && !frame.parent.isCounted) share += frame.size;
    frame.isCounted = frame.isMatch || frame.parent?.isCounted;
  }
  byId("matches").textContent = search.value && "Matched " + (100 * share).toFixed(1) + "%";
}

function beside(step) {
  const row = frames.filter((frame) => frame.isInside && frame.depth === current.depth);
  return row[row.indexOf(current) + step];
}

function nextMatch() {
  const at = frames.indexOf(current);
  return frames.find((frame, index) => frame.isMatch && index > at) ?? frames.find((frame) => frame.isMatch);
}

const KEYS = {
  "/": () => search.focus(),
  n: () => select(nextMatch()),
  ArrowUp: () => select(current.parent),
  ArrowDown: () => select(current.children.toSorted((a, b) => b.size - a.size)[0]),
  ArrowLeft: () => select(beside(-1)),
  ArrowRight: () => select(beside(1)),
  Enter: () => zoom(current),
  Escape() {
    search.value = "";
    find();
    zoom(root);
  },
};
addEventListener("keydown", (event) => {
  const isTyping = event.target === search;
  if (event.ctrlKey || event.metaKey || event.altKey || !Object.hasOwn(KEYS, event.key)) return;
  if (isTyping && event.key !== "Enter" && event.key !== "Escape") return;
  event.preventDefault();
  search.blur();
  KEYS[isTyping && event.key === "Enter" ? "n" : event.key]();
});
byId("frames").addEventListener("click", (event) => {
  const frame = ofElement.get(event.target.closest("g"));
  zoom(frame);
  select(frame);
});
byId("frames").addEventListener("mouseover", (event) => describe(ofElement.get(event.target.closest("g"))));
search.addEventListener("input", find);
addEventListener("resize", () => zoom(zoomed));
zoom(root);
`;
