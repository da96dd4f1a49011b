/** The nodes of etcd's cluster, and the messages between them. */
import { byId, fieldsOf, findAll, pagePath, setText } from "./dom.ts";
import { sendOnce } from "./forms.ts";

interface Member {
  id: number;
  role: string;
  term?: number;
  isPartitioned: boolean;
  [field: string]: Figure | boolean;
}

type Figure = string | number | undefined;

interface Cluster {
  nodes: Member[];
  messages: Record<"links" | "kinds", Record<string, number>>;
  revision: number;
  store?: { events: [revision: number, ...rest: string[]][] };
}

const POLL_MS = 400;
const TONES: Record<string, string> = { leader: "ok", follower: "off", stopped: "bad" };
const isDemonstration = location.search.includes("demonstration");
let links: Record<string, number> = {};
let revision = NaN;

function showValue(node: Node, value: Member[string]): void {
  setText(node, value?.toLocaleString("en") ?? "–");
}

function showSummary(text: string, tone: string): void {
  setText(byId("raft-summary"), text);
  byId("raft-summary").dataset.tone = tone;
}

function showNode(node: Member): void {
  const [form, disc] = [byId("node-" + node.id), byId("disc-" + node.id)];
  for (const field of findAll(form, "[data-field]")) showValue(field, node[field.dataset.field!]);
  disc.dataset.tone = form.querySelector<HTMLElement>(".badge")!.dataset.tone = TONES[node.role] ??
    "warn";
  setText(disc.lastChild!, node.role);

  const [partition, restart, stop] = form.querySelectorAll("button");
  partition!.value = node.isPartitioned ? "reconnect" : "partition";
  setText(partition!, node.isPartitioned ? "Reconnect" : "Partition");
  stop!.disabled = node.role === "stopped";
  setText(restart!, stop!.disabled ? "Start" : "Restart");
  // The real cluster can only be mended here.
  partition!.hidden = !isDemonstration && !node.isPartitioned;
  restart!.hidden = !isDemonstration && !stop!.disabled;
  stop!.hidden = !isDemonstration;
}

function showCluster({ nodes, messages }: Cluster): void {
  nodes.forEach(showNode);
  const connected = nodes.filter((node) => node.role !== "stopped" && !node.isPartitioned);
  const leader = connected.find((node) => node.role === "leader");
  if (connected.length < 2) showSummary("No quorum", "bad");
  else if (leader) showSummary("Node " + leader.id + " leads term " + leader.term, "ok");
  else showSummary("Electing a leader", "warn");
  for (const { dataset } of findAll(document, "[data-link]")) {
    const isCut = dataset.link!.split("-").some((id) => nodes[Number(id) - 1]!.isPartitioned);
    dataset.state = isCut
      ? "cut"
      : messages.links[dataset.link!]! > links[dataset.link!]!
      ? "busy"
      : "idle";
  }
  links = messages.links;
  for (const count of findAll(document, "[data-kinds]")) {
    showValue(
      count,
      count.dataset.kinds!.split(" ").reduce((sum, kind) => sum + (messages.kinds[kind] ?? 0), 0),
    );
  }
}

async function refresh(): Promise<void> {
  const state: Cluster =
    await (await fetch(pagePath + "/stats" + location.search + "&revision=" + revision)).json();
  showCluster(state);
  if (!state.store) return;
  const body = byId<HTMLTableSectionElement>("raft-events");
  const headings = body.parentNode!.querySelectorAll("th");
  body.replaceChildren();
  for (const values of state.store.events) {
    const row = body.insertRow();
    row.classList.toggle("fresh", values[0] > revision);
    values.forEach((value, i) =>
      Object.assign(row.insertCell(), {
        textContent: value,
        title: value,
        className: headings[i]!.className,
      })
    );
  }
  revision = state.revision;
}

document.querySelector("main")!.addEventListener("submit", async (event) => {
  event.preventDefault();
  const body = fieldsOf(event.target as HTMLFormElement, event.submitter);
  const problem = await sendOnce(
    event.target,
    () => fetch(pagePath + location.search, { method: "POST", body }),
  )
    .then((response) => response.text(), () => "The stack cannot be reached.");
  Object.assign(byId("raft-problem"), { textContent: problem, hidden: problem === "" });
});

(async function poll(): Promise<void> {
  if (!document.hidden) await refresh().catch(() => showSummary("Not reachable", "bad"));
  setTimeout(poll, POLL_MS);
})();
