/** Follows a crawl while it runs. */
import { delay, fetchPage } from "./dom.ts";

const POLL_MS = 500;

while (document.getElementById("stop")) {
  await delay(POLL_MS);
  const fresh = await fetchPage("/crawl/stats").catch(() => undefined);
  if (!fresh?.querySelector("[data-refreshed]")) continue;

  for (const part of document.querySelectorAll("[data-refreshed]")) {
    const next = fresh.getElementById(part.id);
    if (!part.isEqualNode(next)) part.replaceWith(next ?? "");
  }
}
