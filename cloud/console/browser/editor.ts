/** Turns a text area into a query editor, with history and completion. */
import { element, pagePath, remembered, withQuery } from "./dom.ts";
import { placeOf } from "./highlight.ts";

interface Completion {
  /** The offset from which a suggestion replaces the text. */
  from: number;
  suggestions: { name: string; kind: string; insert?: string }[];
}

const HISTORY_KEY = `${pagePath.slice(1)}-history`;
const MAX_HISTORY = 50;
/** The characters after the caret that completion looks at. */
const MAX_REST = 1000;

/** Replaces an editor's text. Its `change` event tells those that show or keep it. */
export function setValue(box: HTMLTextAreaElement, text: string): void {
  box.value = text;
  box.dispatchEvent(new Event("change"));
}

/** Returns the texts that were last run on this page, newest first. */
export function loadHistory(): string[] {
  try {
    return JSON.parse(remembered(HISTORY_KEY) ?? "[]").filter((text: unknown) =>
      typeof text === "string"
    );
  } catch {
    return [];
  }
}

/** The history is the browser's own: one person's queries are not shown to another. */
function keepHistory(box: HTMLTextAreaElement): void {
  const list = element("ul", { id: "history-list" });
  const forget = element("button", {
    className: "button plain",
    id: "history-clear",
    type: "button",
    onclick: () => save([]),
  }, "Clear");
  const details = element(
    "details",
    { className: "history", id: "history" },
    element("summary", {}, "History"),
    list,
    forget,
  );

  function save(texts: string[]): void {
    remembered(HISTORY_KEY, JSON.stringify(texts));
    details.hidden = texts.length === 0;
    list.replaceChildren(...texts.map((text) =>
      element(
        "li",
        {},
        element("button", {
          className: "button plain code",
          type: "button",
          onclick() {
            setValue(box, text);
            box.focus();
          },
        }, text.replace(/\s+/g, " ")),
      )
    ));
  }

  const place = document.querySelector("[data-history]");
  details.open = place !== null;
  (place ?? box.form!).append(details);
  box.form!.addEventListener("submit", () => {
    const text = box.value.trim();
    if (text) {
      save([text, ...loadHistory().filter((other) => other !== text)].slice(0, MAX_HISTORY));
    }
  });
  addEventListener("pageshow", () => save(loadHistory()));
  save(loadHistory());
}

/** Puts the caret at an error, and repeats its line below the editor with the place marked. */
export function markError(box: HTMLTextAreaElement, offset = -1): void {
  const frame = box.closest(".source") ?? box;
  frame.parentNode!.querySelector(".mistake")?.remove();
  if (!(offset >= 0)) return;
  const at = Math.min(offset, box.value.length);
  const before = /[^\n]{0,60}$/.exec(box.value.slice(Math.max(0, at - 60), at))![0];
  const { word = "", after = "" } = /^(?<word>\w+|[^\n]?)(?<after>[^\n]{0,60})/u.exec(
    box.value.slice(at),
  )!.groups!;
  frame.after(
    element("p", { className: "mistake code" }, before, element("mark", {}, word || " "), after),
  );
  box.focus();
  // A selection would be all that the next run takes.
  box.setSelectionRange(at, frame === box ? at + word.length : at);
}

/**
 * Gives a text area in a form history, completion and Ctrl+Enter. Its data attributes are "complete" (a URL
 * that answers the text before the caret with { from, suggestions }), "errorAt" and "enterRuns".
 */
export function startEditor(box: HTMLTextAreaElement): void {
  const list = element("ul", {
    className: "suggestions",
    id: "suggestions",
    role: "listbox",
    ariaLabel: "Suggestions",
    hidden: true,
  });
  const NONE: Completion = { from: 0, suggestions: [] };
  let offered = NONE;
  let chosen = -1;
  let asking: AbortController | undefined;

  function choose(index: number): void {
    chosen = index;
    [...list.children].forEach((item, at) => item.ariaSelected = String(at === index));
    if (index < 0) return box.removeAttribute("aria-activedescendant");
    box.setAttribute("aria-activedescendant", list.children[index]!.id);
    list.children[index]!.scrollIntoView({ block: "nearest" });
  }

  function show(completion: Completion): void {
    offered = completion;
    list.replaceChildren(
      ...completion.suggestions.map(({ name, kind }, index) =>
        element(
          "li",
          {
            id: "suggestion-" + index,
            role: "option",
            onclick: () => accept(index),
          },
          element("span", { className: "code" }, name),
          element("span", { className: "muted small" }, kind),
        )
      ),
    );
    list.hidden = completion.suggestions.length === 0;
    choose(-1);

    const place = list.hidden ? undefined : placeOf(box, completion.from);
    if (place === undefined) return;
    const frame = list.offsetParent!.getBoundingClientRect();
    list.style.top = `${place.bottom - frame.top + 4}px`;
    list.style.left = `min(${place.left - frame.left}px, 100% - ${list.offsetWidth}px)`;
  }

  function dismiss(): void {
    asking?.abort();
    show(NONE);
  }

  async function suggest(): Promise<void> {
    if (!box.dataset.complete) return;
    asking?.abort();
    choose(-1);
    asking = new AbortController();
    const { signal } = asking;
    const body = box.value.slice(0, box.selectionStart);
    try {
      const rest = box.value.slice(body.length, body.length + MAX_REST);
      const response = await fetch(withQuery(box.dataset.complete, { rest }), {
        method: "POST",
        body,
        signal,
      });
      show(response.ok ? await response.json() : NONE);
    } catch {
      if (!signal.aborted) dismiss();
    }
  }

  function accept(index: number): void {
    const { name, insert = name, kind } = offered.suggestions[index]!;
    const caret = box.selectionStart;
    // The rest of the word or string that the caret is in is replaced too.
    const isInString = /["']/.test(box.value[offered.from] ?? "") && offered.from < caret;
    const rest = (isInString ? /^[^"',}]*["']/ : /^[\w:]+/).exec(box.value.slice(caret));
    box.setRangeText(insert, offered.from, caret + (rest?.[0].length ?? 0), "end");
    box.dispatchEvent(new Event("change"));
    dismiss();
    if (kind === "function") suggest();
  }

  box.setAttribute("aria-controls", list.id);
  box.ariaAutoComplete = "list";
  (box.closest(".source") ?? box).after(list);
  box.oninput = suggest;
  box.onblur = box.onclick = dismiss;
  list.onmousedown = (event) => event.preventDefault();
  box.onkeydown = (event) => {
    const { key } = event;
    const count = offered.suggestions.length;
    const runs = event.ctrlKey || event.metaKey || ("enterRuns" in box.dataset && !event.shiftKey);
    if (event.isComposing) return;
    if (key === " " && event.ctrlKey) suggest();
    else if (count && key === "ArrowDown") choose((chosen + 1) % count);
    else if (count && key === "ArrowUp") choose((Math.max(chosen, 0) + count - 1) % count);
    else if (count && key === "Tab" && !event.shiftKey) accept(Math.max(chosen, 0));
    else if (key === "Enter" && chosen >= 0) accept(chosen);
    else if (key === "Enter" && runs) {
      box.form!.requestSubmit(box.form!.querySelector<HTMLElement>(".primary"));
    } else return /^(Escape|Arrow.*|Home|End)$/.test(key) ? dismiss() : undefined;
    event.preventDefault();
  };
  box.form!.addEventListener("submit", dismiss);
  box.setSelectionRange(box.value.length, box.value.length);
  markError(box, parseInt(box.dataset.errorAt ?? ""));
  keepHistory(box);
}

/** Keeps an editor's text while the tab shows other pages. */
export function keepDraft(box: HTMLTextAreaElement, name: string): void {
  try {
    box.value ||= sessionStorage.getItem(`draft ${name}`) ?? "";
    addEventListener("pagehide", () => sessionStorage.setItem(`draft ${name}`, box.value));
  } catch { /* The page works without storage. */ }
}
