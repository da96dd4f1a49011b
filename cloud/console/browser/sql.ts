/** The SQL editor. It posts its form in the tab's session, and takes the results from the page that comes back. */
import { byId, element, findAll, problemOf } from "./dom.ts";
import { keepDraft, markError, startEditor } from "./editor.ts";
import { highlightEditor, SQL } from "./highlight.ts";
import { startSavedQueries } from "./saved_queries.ts";
import { cancelSession, withSession } from "./session.ts";

const CLOCK_MS = 100;

function save(file: Blob, name: string): void {
  const href = URL.createObjectURL(file);
  element("a", { href, download: name }).click();
  URL.revokeObjectURL(href);
}

/** Shows a response. `start` is the place in the editor of the text that was run. */
async function show(response: Response, box: HTMLTextAreaElement, start: number): Promise<void> {
  if (!response.ok) throw await problemOf(response);
  const name = /filename="(?<name>.*)"/.exec(response.headers.get("content-disposition") ?? "")
    ?.groups?.name;
  if (name !== undefined) {
    byId("took").textContent = `Saved as ${name}`;
    return save(await response.blob(), name);
  }

  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  const results = page.getElementById("results");
  if (results === null) {
    throw new Error((page.querySelector("main .banner:not([hidden])") ?? page.body).textContent);
  }
  byId("results").replaceChildren(...results.childNodes);
  byId("took").textContent = page.getElementById("took")!.textContent;
  byId("results").scrollTop = document.getElementById("error") ? byId("results").scrollHeight : 0;
  markError(box, start + parseInt(page.getElementById(box.id)!.dataset.errorAt!));
}

export function startSqlEditor(box: HTMLTextAreaElement, sessionUrl: string): void {
  const form = box.form!;
  const buttons = findAll<HTMLButtonElement>(form, "button[value]");

  function setBusy(isBusy: boolean): void {
    byId("results").ariaBusy = String(isBusy);
    byId("cancel").hidden = !isBusy;
    for (const button of buttons) button.ariaDisabled = String(isBusy);
  }

  async function run(statement: string, action: string, start = NaN): Promise<void> {
    if (byId("results").ariaBusy === "true" || statement.trim() === "") return;
    const startMs = performance.now();
    const clock = setInterval(() => {
      byId("took").textContent = `Running for ${
        ((performance.now() - startMs) / 1000).toFixed(1)
      } s`;
    }, CLOCK_MS);
    setBusy(true);
    try {
      const response = await withSession(sessionUrl, (session) => {
        const body = new URLSearchParams({ statement, session, do: action });
        return fetch(form.getAttribute("action")!, { method: "POST", body });
      }).finally(() => clearInterval(clock));
      await show(response, box, start);
    } catch (error) {
      const banner = { className: "banner", id: "error", role: "alert" };
      byId("results").replaceChildren(element("p", banner, (error as Error).message));
      byId("took").textContent = "";
    }
    setBusy(false);
  }

  keepDraft(box, sessionUrl);
  highlightEditor(box, SQL);
  startEditor(box);
  startSavedQueries(box);
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    const { selectionStart: start, selectionEnd: end, value } = box;
    const action = (event.submitter as HTMLButtonElement | null)?.value ?? "run";
    if (start < end) run(value.slice(start, end), action, start);
    else run(value, action, 0);
  });
  for (const button of findAll<HTMLButtonElement>(byId("ending"), "button")) {
    button.onclick = () => run(button.value, "run");
  }
  byId("cancel").onclick = () => cancelSession(sessionUrl);
  box.focus();
}
