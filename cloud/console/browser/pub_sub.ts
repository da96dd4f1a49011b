/** The Pub/Sub tab of Redis' page. */
import { byId, element, fieldsOf, jsonLines, pagePath, problemOf, withQuery } from "./dom.ts";
import { sendOnce } from "./forms.ts";
import { isUtc } from "./time.ts";

const MAX_ROWS = 500;

/** A line of the response. The first is empty, and the last may have a problem. */
type Line = Partial<Record<"channel" | "message" | "problem", string>>;

function show(lines: Line[]): void {
  const rows = byId("messages");
  const time = new Date().toLocaleTimeString("en-GB", isUtc ? { timeZone: "UTC" } : {});
  for (const { channel, message = "" } of lines.slice(-MAX_ROWS)) {
    if (channel === undefined) continue;
    rows.prepend(element(
      "tr",
      {},
      element("td", { className: "muted wide" }, time),
      element("td", { className: "code redis-cell" }, channel),
      element("td", { className: "code redis-cell" }, message),
    ));
  }
  while (rows.childElementCount > MAX_ROWS) rows.lastElementChild!.remove();
}

async function listen(match: string, signal: AbortSignal): Promise<void> {
  const url = withQuery(`${pagePath}/subscribe`, { match });
  const response = await fetch(url, { method: "POST", signal });
  if (!response.ok) throw await problemOf(response);

  byId("subscribed").textContent = "Subscribing…";
  for await (const lines of jsonLines<Line>(response)) {
    show(lines);
    const problem = lines.at(-1)?.problem;
    if (problem !== undefined) throw new Error(problem);
    byId("subscribed").textContent = `Listening to ${match}, as one more subscriber.`;
  }
}

async function publish(form: HTMLFormElement): Promise<string> {
  const response = await fetch(`${pagePath}/publish`, { method: "POST", body: fieldsOf(form) });
  if (!response.ok) throw await problemOf(response);

  const count: number = await response.json();
  return `Sent to ${count} ${count === 1 ? "subscriber" : "subscribers"}.`;
}

export function startPubSub(): void {
  const publisher = byId<HTMLFormElement>("publish");
  publisher.onsubmit = async (event) => {
    event.preventDefault();
    byId("published").textContent = await sendOnce(publisher, () => publish(publisher)).catch((
      error,
    ) => error.message);
  };

  const subscriber = byId<HTMLFormElement>("subscribe");
  const button = subscriber.querySelector("button")!;
  let listening: AbortController | undefined;
  subscriber.onsubmit = async (event) => {
    event.preventDefault();
    if (listening !== undefined) return listening.abort();

    const { signal } = listening = new AbortController();
    button.textContent = "Unsubscribe";
    const reason = await listen(fieldsOf(subscriber).get("pattern")!, signal)
      .then(() => "the console has stopped", (error) => error.message);
    byId("subscribed").textContent = signal.aborted ? "" : `The subscription has ended: ${reason}`;
    button.textContent = "Subscribe";
    listening = undefined;
  };
}
