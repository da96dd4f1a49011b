/** The list of the requests that clients send to a service, as they come. */
import { element } from "./dom.ts";
import { stamp } from "./time.ts";
import { formatValue, whole } from "./units.ts";

const MAX_LIVE_ROWS = 500;
const LIVE_MS = 500;

interface Entry {
  id: number;
  timeMs: number;
  client: string;
  text: string;
  durationMs?: number;
  error?: string;
  /** The number of requests before it that the server no longer had. */
  missed?: number;
}

export function startLive(root: HTMLElement): void {
  const control = (name: string) => root.querySelector<HTMLInputElement>(`[name=${name}]`)!;
  const filter = control("filter");
  const errors = control("errors");
  const pause = control("pause");
  const body = root.querySelector("tbody")!;
  const search = new URLSearchParams(location.search);
  let entries: Entry[] = [];
  let lastId = 0;
  filter.value = search.get("filter") ?? "";
  errors.checked = search.has("errors");

  function rowOf({ timeMs, client, text, durationMs = -1, error, missed = 0 }: Entry): HTMLElement {
    return element(
      "tr",
      {},
      element("td", { className: "when" }, stamp(timeMs).slice(11)),
      element("td", { className: "muted small wide" }, client),
      element(
        "td",
        { className: "code wraps" },
        text,
        error ? element("p", { className: "problem" }, error) : "",
        missed > 0
          ? element(
            "p",
            { className: "muted" },
            whole.format(missed) + " requests before it came too fast to be shown",
          )
          : "",
      ),
      element(
        "td",
        { className: "num" },
        durationMs >= 0 ? formatValue(Number(durationMs.toPrecision(2)), "ms") : "",
      ),
    );
  }

  function show(added: Entry[]): void {
    const wanted = filter.value.toLowerCase();
    const isShown = ({ text, client, error = "" }: Entry) =>
      (error || !errors.checked) && [text, client, error].join(" ").toLowerCase().includes(wanted);
    body.prepend(...added.filter(isShown).slice(-MAX_LIVE_ROWS).reverse().map(rowOf));
    while (body.rows.length > MAX_LIVE_ROWS) body.lastChild!.remove();
    root.querySelector<HTMLElement>(".empty")!.hidden = body.rows.length > 0;
  }

  filter.form!.onsubmit = (event) => event.preventDefault();
  filter.oninput = errors.onchange = () => {
    search.set("filter", filter.value);
    if (errors.checked) search.set("errors", "");
    else search.delete("errors");
    history.replaceState(null, "", "?" + search);
    body.replaceChildren();
    show(entries);
  };
  pause.onclick = () => pause.ariaPressed = String(pause.ariaPressed !== "true");
  (async function poll(): Promise<void> {
    // It goes on in a hidden tab, since the user is then working in the application.
    const added: Entry[] = pause.ariaPressed === "true"
      ? []
      : await fetch(root.dataset.live + "?after=" + lastId).then((response) => response.json())
        .catch(() => []);
    if (added.length > 0) {
      added[0]!.missed = lastId && added[0]!.id - lastId - 1;
      lastId = added.at(-1)!.id;
      entries = entries.concat(added).slice(-10 * MAX_LIVE_ROWS);
      show(added);
    }
    root.dataset.isWatching = "true";
    setTimeout(poll, LIVE_MS);
  })();
}
