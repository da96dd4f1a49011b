/** The script inside every flame graph. It imports nothing, since the file stands alone. */

interface Frame {
  element: SVGElement;
  title: Element;
  rect: Element;
  text: Element;
  name: string;
  depth: number;
  start: number;
  size: number;
  parent: Frame | undefined;
  children: Frame[];
  isInside?: boolean;
  isMatch?: boolean;
  isCounted?: boolean | undefined;
}

const byId = (id: string) => document.getElementById(id)!;
const search = byId("search") as HTMLInputElement;
const path: Frame[] = [];
const frames = [...byId("frames").querySelectorAll("g")].map((element) => {
  const [depth = 0, start = 0, size = 0] = element.dataset.at!.split(" ").map(Number);
  const [title, rect, text] = [...element.children] as [Element, Element, Element];
  const name = title.textContent.split("\n")[0]!;
  const frame: Frame = {
    element,
    title,
    rect,
    text,
    name,
    depth,
    start,
    size,
    parent: path[depth - 1],
    children: [],
  };
  frame.parent?.children.push(frame);
  return path[depth] = frame;
});
const ofElement = new Map(frames.map((frame) => [frame.element, frame]));
const frameAt = (event: Event) => ofElement.get((event.target as Element).closest("g")!)!;
const root = frames[0]!;
let zoomed = root;
let current = root;

function zoom(target: Frame): void {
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
    frame.text.textContent = room < 3
      ? ""
      : frame.name.length <= room
      ? frame.name
      : frame.name.slice(0, room - 1) + "…";
  }
}

function describe(frame: Frame): void {
  byId("details").textContent = frame.title.textContent.replaceAll("\n", " · ");
}

function select(frame: Frame | undefined): void {
  if (!frame) return;
  if (!frame.isInside) zoom(frame);
  current.element.classList.remove("current");
  current = frame;
  frame.element.classList.add("current");
  frame.element.scrollIntoView({ block: "nearest" });
  describe(frame);
}

function find(): void {
  let matches: (name: string) => boolean;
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
    if (frame.isMatch && !frame.parent!.isCounted) share += frame.size;
    frame.isCounted = frame.isMatch || frame.parent?.isCounted;
  }
  byId("matches").textContent = search.value && "Matched " + (100 * share).toFixed(1) + "%";
}

function beside(step: number): Frame | undefined {
  const row = frames.filter((frame) => frame.isInside && frame.depth === current.depth);
  return row[row.indexOf(current) + step];
}

function nextMatch(): Frame | undefined {
  const at = frames.indexOf(current);
  return frames.find((frame, index) => frame.isMatch && index > at) ??
    frames.find((frame) => frame.isMatch);
}

const KEYS: Record<string, () => void> = {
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
  KEYS[isTyping && event.key === "Enter" ? "n" : event.key]!();
});
byId("frames").addEventListener("click", (event) => {
  const frame = frameAt(event);
  zoom(frame);
  select(frame);
});
byId("frames").addEventListener("mouseover", (event) => describe(frameAt(event)));
search.addEventListener("input", find);
addEventListener("resize", () => zoom(zoomed));
zoom(root);
