/** Searches while the user types. */
import { byId, fetchPage, fieldsOf } from "./dom.ts";

const form = byId<HTMLFormElement>("search");
const results = byId("results");
const words = byId<HTMLInputElement>("words");
words.setSelectionRange(words.value.length, words.value.length);
let running: AbortController | undefined;
form.addEventListener("input", async ({ target }) => {
  if ((target as HTMLInputElement).name === "index") {
    for (const filter of form.querySelectorAll("[name=filter]")) {
      filter.remove();
    }
  }
  running?.abort();
  const { signal } = running = new AbortController();
  const url = location.pathname + "?" + fieldsOf(form);
  try {
    const page = await fetchPage(url, { signal });
    results.replaceChildren(...page.getElementById("results")!.childNodes);
    history.replaceState(null, "", url);
  } catch {
    if (!signal.aborted) results.textContent = "The search service cannot be reached.";
  }
});
