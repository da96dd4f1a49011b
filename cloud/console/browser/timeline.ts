/** The script inside every timeline page. It imports nothing, since the file stands alone. */

interface Entry {
  kind: "stall" | "gc" | "span";
  name: string;
  thread: string;
  startMs: number;
  durationMs: number;
  details: string[];
  /** Its place in the chart. */
  y: number;
}

type Box = [x: number, y: number, width: number, height: number];

const byId = (id: string) => document.getElementById(id)!;
const { events, durationMs, dropped }: { events: Entry[]; durationMs: number; dropped: number } =
  JSON.parse(byId("data").textContent);
const KINDS = {
  stall: ["stalls", "#f08c84"],
  gc: ["collections", "#e8b462"],
  span: ["spans", "#6fd0c2"],
} as const;
const LEFT = 150;
const AXIS = 24;
const ROW = 20;
const MAX_ROWS = 24;
const chart = byId("chart") as HTMLCanvasElement;
const pen = chart.getContext("2d")!;
const time = (ms: number) => ms >= 1000 ? (ms / 1000).toFixed(2) + " s" : ms.toFixed(1) + " ms";
const endOf = (event: Entry) => event.startMs + event.durationMs;
const wholeMs = events.reduce((last, event) => Math.max(last, endOf(event)), durationMs || 1);
let fromMs = 0;
let widthMs = wholeMs;
let selected: Entry | undefined;
let height = AXIS;

const lanes: [label: string, y: number][] = [];
for (const thread of [...new Set(events.map((event) => event.thread))].sort()) {
  for (const [kind, [label]] of Object.entries(KINDS)) {
    const rowEnds: number[] = [];
    for (const event of events.filter((entry) => entry.thread === thread && entry.kind === kind)) {
      const free = kind === "span" ? rowEnds.findIndex((end) => end <= event.startMs) : 0;
      const row = free < 0 ? Math.min(rowEnds.length, MAX_ROWS - 1) : free;
      rowEnds[row] = endOf(event);
      event.y = height + 4 + row * ROW;
    }
    if (rowEnds.length === 0) continue;
    lanes.push([thread + ": " + label, height]);
    height += rowEnds.length * ROW + 6;
  }
}

const scale = () => (chart.clientWidth - LEFT) / widthMs;

function boxOf(event: Entry): Box {
  const x = LEFT + (event.startMs - fromMs) * scale();
  const right = Math.min(chart.clientWidth, x + Math.max(2, event.durationMs * scale()));
  return [Math.max(LEFT, x), event.y, right - Math.max(LEFT, x), ROW - 2];
}

function draw(): void {
  const colour = (name: string) => getComputedStyle(document.body).getPropertyValue(name);
  chart.style.height = height + "px";
  chart.width = chart.clientWidth * devicePixelRatio;
  chart.height = height * devicePixelRatio;
  pen.scale(devicePixelRatio, devicePixelRatio);
  pen.font = "12px system-ui, sans-serif";

  const mark = (text: string, x: number, y: number, line: Box) => {
    pen.fillStyle = colour("--line");
    pen.fillRect(...line);
    pen.fillStyle = colour("--muted");
    pen.fillText(text, x, y);
  };
  const least = 90 / scale();
  const power = 10 ** Math.floor(Math.log10(least));
  const stepMs = [1, 2, 5, 10].map((factor) => factor * power).find((step) => step >= least)!;
  for (let step = Math.ceil(fromMs / stepMs); step * stepMs < fromMs + widthMs; step++) {
    const x = LEFT + (step * stepMs - fromMs) * scale();
    mark((step * stepMs).toLocaleString("en-US") + " ms", x + 4, 14, [x, 0, 1, height]);
  }
  for (const [label, y] of lanes) mark(label, 0, y + 17, [0, y, chart.clientWidth, 1]);
  for (const event of events) {
    const box = boxOf(event);
    const room = Math.floor((box[2] - 8) / 7);
    if (box[2] <= 0) continue;
    pen.fillStyle = KINDS[event.kind][1];
    pen.fillRect(...box);
    pen.fillStyle = "#111";
    if (room > 2) pen.fillText(event.name.slice(0, room), box[0] + 4, event.y + 13);
  }
  pen.strokeStyle = colour("--text");
  pen.lineWidth = 2;
  if (selected && boxOf(selected)[2] > 0) pen.strokeRect(...boxOf(selected));
}

function view(from: number, width: number): void {
  widthMs = Math.min(wholeMs, Math.max(0.1, width));
  fromMs = Math.min(wholeMs - widthMs, Math.max(0, from));
  draw();
}

const zoom = (factor: number, share = .5) =>
  view(fromMs + widthMs * share * (1 - factor), widthMs * factor);

function select(event: Entry | undefined, zoomsIn = false): void {
  if (!event) return;
  selected = event;
  byId("selected").textContent = event.name + ": " + time(event.durationMs) + " at " +
    time(event.startMs) + " in " + event.thread;
  byId("details").textContent = event.details.map((line) =>
    event.kind === "stall" ? "at " + line : line
  ).join("\n");
  if (zoomsIn) view(event.startMs - event.durationMs, 3 * event.durationMs);
  else if (boxOf(event)[2] <= 0) view(event.startMs - widthMs / 2, widthMs);
  else draw();
}

const KEYS: Record<string, () => void> = {
  "+": () => zoom(.5),
  "=": () => zoom(.5),
  "-": () => zoom(2),
  ArrowLeft: () => view(fromMs - widthMs / 5, widthMs),
  ArrowRight: () => view(fromMs + widthMs / 5, widthMs),
  n: () => select(events[events.indexOf(selected!) + 1]),
  p: () => select(events[events.indexOf(selected!) - 1]),
  Escape: () => view(0, wholeMs),
};
addEventListener("keydown", (event) => {
  if (!event.ctrlKey && !event.metaKey && Object.hasOwn(KEYS, event.key)) KEYS[event.key]!();
});
chart.addEventListener("wheel", (event) => {
  event.preventDefault();
  zoom(
    Math.exp(event.deltaY / 400),
    Math.max(0, event.offsetX - LEFT) / (chart.clientWidth - LEFT),
  );
}, { passive: false });
chart.addEventListener("pointermove", (event) => {
  if (event.buttons === 1) view(fromMs - event.movementX / scale(), widthMs);
});
chart.addEventListener("click", ({ offsetX, offsetY }) =>
  select(events.findLast((event) => {
    const [x, y, width] = boxOf(event);
    return width > 0 && offsetX >= x - 2 && offsetX <= x + width + 2 && offsetY >= y &&
      offsetY < y + ROW;
  })));
addEventListener("resize", draw);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", draw);

byId("summary").textContent = [
  time(wholeMs),
  ...Object.entries(KINDS).map(([kind, [label]]) => {
    const some = events.filter((event) => event.kind === kind);
    return label + ": " + some.length + " (" + time(some.reduce((sum, event) =>
      sum + event.durationMs, 0)) +
      ")";
  }),
  ...dropped > 0 ? [dropped + " more events did not fit"] : [],
].join(" · ");
const longest = events.toSorted((a, b) => b.durationMs - a.durationMs);
for (
  const event of Object.keys(KINDS).flatMap((kind) =>
    longest.filter((entry) => entry.kind === kind).slice(0, 6)
  )
) {
  const button = byId("longest").appendChild(document.createElement("button"));
  button.textContent = time(event.durationMs).padStart(9) + "  " + event.kind.padEnd(6) +
    event.name;
  button.addEventListener("click", () => select(event, true));
}
draw();
select(longest.find((event) => event.kind === "stall"));
