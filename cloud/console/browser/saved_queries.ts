/** The queries that the user has named. Like the history, they are the browser's own. */
import { byId, element, pagePath, remembered } from "./dom.ts";
import { setValue } from "./editor.ts";

const STORAGE_KEY = `${pagePath.slice(1)}-saved`;

/** Reads them each time, since another tab may have saved one. */
function load(): Map<string, string> {
  try {
    return new Map(JSON.parse(remembered(STORAGE_KEY) ?? "[]"));
  } catch {
    return new Map();
  }
}

export function startSavedQueries(box: HTMLTextAreaElement): void {
  const form = byId<HTMLFormElement>("save-query");
  const field = form.querySelector("input")!;
  /** The query in the editor, which is saved again without a question. */
  let opened: string | undefined;

  function change(edit: (queries: Map<string, string>) => void): void {
    const queries = load();
    edit(queries);
    remembered(STORAGE_KEY, JSON.stringify([...queries]));
    show();
  }

  function itemOf(name: string, text: string): HTMLElement {
    const open = element("button", { className: "item", title: text }, name);
    open.onclick = () => {
      opened = field.value = name;
      setValue(box, text);
      box.focus();
    };
    const remove = element("button", {
      className: "button plain",
      ariaLabel: `Delete ${name}`,
      "data-confirm": `Delete the saved query ${name}?`,
      onclick: () => change((queries) => queries.delete(name)),
    }, "×");
    return element("li", {}, open, remove);
  }

  function show(): void {
    const queries = [...load()].sort(([a], [b]) => a.localeCompare(b));
    byId("saved").replaceChildren(...queries.map(([name, text]) => itemOf(name, text)));
  }

  form.onsubmit = (event) => {
    event.preventDefault();
    const name = field.value;
    if (name !== opened && load().has(name) && !confirm(`Replace the saved query ${name}?`)) return;
    opened = name;
    change((queries) => queries.set(name, box.value));
  };
  box.addEventListener("keydown", (event) => {
    if (event.key !== "s" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    form.requestSubmit();
  });
  addEventListener("storage", show);
  show();
}
