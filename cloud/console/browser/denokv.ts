/** The stores and regions of Deno KV's cluster. */
import { byId, delay, findAll, pagePath, setText } from "./dom.ts";

interface Store {
  id: number;
  state: string;
  sizeBytes: number;
  full?: boolean;
}

interface Region {
  id: number;
  start: string;
  sizeBytes: number;
  leader: number;
  voters: number[];
  learners: number[];
  move?: string;
}

interface Status {
  stores: Store[];
  regions: Region[];
  scheduler?: number;
}

const POLL_MS = 400;
const MAX_ROWS = 200;
const TONES: Record<string, string> = { up: "ok", stopped: "bad" };
const part = <Type extends HTMLElement>(id: string) => byId<Type>("shard-" + id);
const size = (bytes: number) =>
  bytes < 1e5 ? Math.round(bytes / 1e3) + " kB" : (bytes / 1e6).toFixed(1) + " MB";
const count = (number: number, noun: string) => number + " " + noun + (number === 1 ? "" : "s");
let known: Status = { stores: [], regions: [] };

function label(node: HTMLElement, text: string | number, tone?: string): void {
  setText(node, String(text));
  if (tone) node.dataset.tone = tone;
}

/** Gives an element one child for each item, and keeps those that it has. */
function showEach<Item>(
  parent: Element,
  items: Item[],
  create: () => HTMLElement,
  show: (node: HTMLElement, item: Item, index: number) => void,
): void {
  while (parent.children.length > items.length) parent.lastElementChild!.remove();
  items.forEach((item, index) =>
    show(parent.children[index] as HTMLElement ?? parent.appendChild(create()), item, index)
  );
}

function showStore(row: HTMLElement, store: Store, isRunning: boolean): void {
  const [name, badge, facts] = findAll(row.firstElementChild!, ":scope > *");
  const track = row.children[1] as HTMLElement;
  const button = row.querySelector("button")!;
  const state = !isRunning ? "stopped" : store.full ? "disk full" : store.state;
  const roles = known.regions.map(({ leader, voters, learners }) =>
    leader === store.id
      ? "leader"
      : voters.includes(store.id)
      ? "follower"
      : learners.includes(store.id)
      ? "learner"
      : ""
  );
  const replicas = count(roles.filter(Boolean).length, "replica");
  row.dataset.stopped = String(!isRunning);
  label(name!, "Store " + store.id);
  label(badge!, state, TONES[state] ?? "warn");
  label(
    facts!,
    replicas + " · " + size(store.sizeBytes) + (store.id === known.scheduler ? " · scheduler" : ""),
  );
  track.setAttribute(
    "aria-label",
    replicas + ", " + count(roles.filter((role) => role === "leader").length, "leader"),
  );
  track.style.gap = known.regions.length > 60 ? "0" : "";
  showEach(track, known.regions, () => document.createElement("i"), (cell, region, index) => {
    cell.dataset.role = roles[index];
    cell.title = "Region " + region.id + " from " + (region.start || "the start") + ", " +
      size(region.sizeBytes);
    cell.style.flexGrow = String(1 + Math.sqrt(region.sizeBytes / 1e5));
  });
  button.value = isRunning ? "stop" : "start";
  button.hidden = isRunning && !location.search.includes("demonstration");
  button.dataset.store = String(store.id);
  button.setAttribute("aria-label", (isRunning ? "Stop" : "Start") + " store " + store.id);
  label(button, isRunning ? "Stop" : "Start");
}

function showRegion(row: HTMLElement, { start, sizeBytes, leader, voters, move }: Region): void {
  const headings = part("regions").parentNode!.querySelectorAll("th");
  const values = [
    start || "(the start)",
    size(sizeBytes),
    leader || "–",
    voters.toSorted().join(", "),
    move ?? "",
  ];
  showEach(row, values, () => document.createElement("td"), (cell, value, index) => {
    cell.className = headings[index]!.className;
    label(cell, value);
  });
}

async function refresh(): Promise<void> {
  const { running, status }: { running: number[]; status?: Status } =
    await (await fetch(pagePath + "/stats" + location.search)).json();
  known = status ?? known;
  // Without a quorum the scheduler is silent, but the stores must still be there to be started.
  const last = Math.max(4, known.stores.length, ...running);
  const stores = Array.from(
    { length: last },
    (_, index) => known.stores[index] ?? { id: index + 1, state: "up", sizeBytes: 0 },
  );
  showEach(
    part("stores"),
    stores,
    () =>
      part<HTMLTemplateElement>("store").content.firstElementChild!.cloneNode(true) as HTMLElement,
    (row, store) => showStore(row, store, running.includes(store.id)),
  );
  showEach(
    part("regions"),
    known.regions.slice(0, MAX_ROWS),
    () => document.createElement("tr"),
    showRegion,
  );

  const moves = known.regions.filter(({ move }) => move).length;
  const short =
    known.regions.filter(({ voters }) => voters.some((id) => !running.includes(id))).length;
  if (!status) label(part("summary"), "No quorum", "bad");
  else if (moves > 0) label(part("summary"), "Moving " + count(moves, "region"), "warn");
  else if (short > 0) {
    label(part("summary"), count(short, "region") + " short of a replica", "warn");
  } else label(part("summary"), count(known.regions.length, "region"), "ok");
}

part("page").addEventListener("click", async ({ target }) => {
  if (!(target instanceof HTMLButtonElement) || !target.value || target.ariaBusy === "true") return;
  target.ariaBusy = "true";
  const body = new URLSearchParams({ action: target.value, store: target.dataset.store ?? "" });
  const problem = await fetch(pagePath + location.search, { method: "POST", body })
    .then((response) => response.ok ? "" : response.text(), () => "The stack does not answer.");
  target.ariaBusy = "false";
  part("problem").hidden = !problem;
  label(part("problem"), problem);
});

for (;;) {
  if (!document.hidden) await refresh().catch(() => label(part("summary"), "Not running", "bad"));
  await delay(POLL_MS);
}
