/** Keeps the inbox up to date. On the mail service's own port it runs without the console's frame. */
import { byId, fetchPage, keepPolling } from "./dom.ts";
import "./forms.ts";
import { localizeTimes } from "./time.ts";

const REFRESH_MS = 700;

/** Replaces the list, and leaves the message that is being read. */
async function refresh(): Promise<void> {
  const list = byId("list");
  const response = await fetch(new URL(list.dataset.source!, location.origin));
  if (await response.text() === list.dataset.revision) return;

  const url = new URL(location.pathname + location.search, location.origin);
  const shown = byId("message").querySelector<HTMLInputElement>("[name=id]");
  if (shown) url.searchParams.set("id", shown.value);
  const page = await fetchPage(url.href);
  const fresh = page.getElementById("list");
  if (!fresh) return;
  localizeTimes(page);

  const message = page.getElementById("message")!;
  if (message.querySelector<HTMLInputElement>("[name=id]")?.value !== shown?.value) {
    byId("message").replaceWith(message);
  }

  const scrolled = list.querySelector("ul")?.scrollTop ?? 0;
  list.replaceWith(fresh);
  fresh.querySelector("ul")?.scrollTo(0, scrolled);
}

if (!byId("pages")) {
  addEventListener("submit", (event) => {
    const question = event.submitter?.dataset.confirm;
    if (question && !confirm(question)) event.preventDefault();
  }, true);
}

localizeTimes(document);
document.querySelector(".messages [aria-current]")?.scrollIntoView({ block: "nearest" });
void keepPolling(REFRESH_MS, refresh);
