/** Elasticsearch's page: searching while the user types, and the box for requests. */
import { byId, fetchPage, fieldsOf, findAll, pagePath } from "./dom.ts";
import { keepDraft, startEditor } from "./editor.ts";
import { sendOnce } from "./forms.ts";
import { highlight, highlightEditor, REQUESTS } from "./highlight.ts";

let running = new AbortController();

/** Takes the results from a page. The response to an earlier call is dropped. */
async function loadResults(url: string, options?: RequestInit): Promise<boolean> {
  running.abort();
  running = new AbortController();
  const { signal } = running;
  try {
    const page = await fetchPage(url, { ...options, signal });
    byId("results").replaceChildren(...(page.getElementById("results") ?? page.body).childNodes);
    return true;
  } catch {
    if (!signal.aborted) byId("results").textContent = "The search service cannot be reached.";
    return false;
  }
}

function startSearch(form: HTMLFormElement): void {
  const words = byId<HTMLInputElement>("words");
  words.setSelectionRange(words.value.length, words.value.length);
  form.addEventListener("input", async ({ target }) => {
    if (target !== words) {
      for (const filter of form.querySelectorAll("[name=filter]")) filter.remove();
    }
    const url = `${pagePath}?${fieldsOf(form)}`;
    if (await loadResults(url)) history.replaceState(null, "", url);
  });
}

function startRequests(box: HTMLTextAreaElement): void {
  keepDraft(box, pagePath);
  box.value ||= box.dataset.example!;
  highlightEditor(box, REQUESTS);
  startEditor(box);
  box.form!.addEventListener("submit", async (event) => {
    event.preventDefault();
    const requests = box.value.slice(box.selectionStart, box.selectionEnd) || box.value;
    const body = new URLSearchParams({ requests });
    await sendOnce(box.form, () => loadResults(pagePath, { method: "POST", body }));
    for (const body of findAll(byId("results"), ".value")) highlight(body, REQUESTS);
  });
}

findAll<HTMLFormElement>(document, "#search").forEach(startSearch);
findAll<HTMLTextAreaElement>(document, "#requests").forEach(startRequests);
