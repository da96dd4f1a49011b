/** The editor that opens over a cell of the grid: a text area, or a picker with a list. */
import { element } from "./dom.ts";

/** New values by the names of their columns. */
export type Values = Record<string, string | null>;

export interface Choice {
  values: Values;
  label: string;
}

export interface Column {
  name: string;
  isEditable: boolean;
  isNullable?: boolean;
  isReference: boolean;
  choices?: string[];
}

export interface Editing {
  cell: HTMLElement;
  column: Column;
  value: string | null;
  /** The character that the user has typed on the cell, which replaces a short text. */
  typed: string | undefined;
  /** Finds the rows that a foreign key can refer to. */
  search(text: string, signal: AbortSignal): Promise<Choice[]>;
  /** Rejects with the reason if the database refuses. */
  save(values: Values): Promise<void>;
  /** Called at the end, with the columns by which the focus moves on; without, the focus is elsewhere. */
  done(step?: number): void;
}

const MIN_WIDTH = 300;
/** A longer value gets a large editor, and is not selected, so that one key cannot replace it. */
const MAX_SHORT_CHARACTERS = 1_000;
const LARGE_WIDTH = 760;
const MARGIN = 8;
const SEARCH_DELAY_MS = 120;

/** A list of choices that a field filters and the arrow keys move through. */
class Picker {
  readonly list = element("ul", {
    className: "suggestions",
    id: "cell-choices",
    role: "listbox",
    ariaLabel: "Choices",
  });
  readonly #field: HTMLElement;
  readonly #editing: Editing;
  readonly #pick: (values: Values) => void;
  #choices: Choice[] = [];
  #at = -1;
  #searching = new AbortController();

  constructor(field: HTMLElement, editing: Editing, pick: (values: Values) => void) {
    this.#field = field;
    this.#editing = editing;
    this.#pick = pick;
    field.role = "combobox";
    field.ariaExpanded = "true";
    field.setAttribute("aria-controls", this.list.id);
  }

  get chosen(): Values | undefined {
    return this.#choices[this.#at]?.values;
  }

  move(step: number): void {
    this.#choose(Math.max(0, Math.min(this.#choices.length - 1, this.#at + step)));
  }

  /** Lists what matches a text. Until the server has answered, Enter takes the text as it is. */
  async filter(text: string): Promise<void> {
    const { column, value, search } = this.#editing;
    const { name, choices } = column;
    this.#searching.abort();
    this.#searching = new AbortController();
    const { signal } = this.#searching;
    this.#choose(-1);
    if (choices === undefined && text !== "") {
      await new Promise((resolve) => setTimeout(resolve, SEARCH_DELAY_MS));
    }

    const startsWith = (choice: string) =>
      Number(choice.toLowerCase().startsWith(text.toLowerCase()));
    const found: Choice[] =
      choices?.filter((choice) => choice.toLowerCase().includes(text.toLowerCase()))
        .sort((a, b) => startsWith(b) - startsWith(a))
        .map((choice) => ({ values: { [name]: choice }, label: "" })) ??
        await search(text, signal).catch(() => []);
    if (signal.aborted) return;
    if (column.isNullable && "null".startsWith(text.toLowerCase())) {
      found.push({ values: { [name]: null }, label: "" });
    }

    this.#choices = found;
    this.list.hidden = found.length === 0;
    this.list.replaceChildren(...found.map(({ values, label }, at) =>
      element(
        "li",
        { id: `choice-${at}`, role: "option", onclick: () => this.#pick(values) },
        element("span", { className: "code" }, values[name] ?? "NULL"),
        element("span", { className: "muted small" }, label),
      )
    ));
    const exact = found.findIndex(({ values }) => values[name] === (text || value));
    // A key that was typed whole may be missing among the first rows that match it.
    const isClear = text !== "" && (choices !== undefined || found.length === 1);
    this.#choose(exact < 0 && isClear ? 0 : exact);
  }

  #choose(index: number): void {
    this.#at = index;
    [...this.list.children].forEach((item, at) => item.ariaSelected = String(at === index));
    const item = this.list.children[index];
    if (item === undefined) return this.#field.removeAttribute("aria-activedescendant");
    this.#field.setAttribute("aria-activedescendant", item.id);
    item.scrollIntoView({ block: "nearest" });
  }
}

/** Keeps a box over a cell and inside the window. */
function place(box: HTMLElement, cell: HTMLElement): void {
  const { left, top, width } = cell.getBoundingClientRect();
  const wanted = box.matches(".large") ? LARGE_WIDTH : Math.max(width, MIN_WIDTH);
  box.style.width = `${Math.min(wanted, innerWidth - 2 * MARGIN)}px`;
  box.style.left = `${Math.max(MARGIN, Math.min(left, innerWidth - box.offsetWidth - MARGIN))}px`;
  box.style.top = `${Math.max(MARGIN, Math.min(top, innerHeight - box.offsetHeight - MARGIN))}px`;
}

export function editCell(editing: Editing): void {
  const { cell, column, value, typed } = editing;
  const hasList = column.isReference || column.choices !== undefined;
  const isLong = !hasList && (value?.length ?? 0) > MAX_SHORT_CHARACTERS;
  const field: HTMLInputElement | HTMLTextAreaElement = element(hasList ? "input" : "textarea", {
    className: "field code",
    ariaLabel: column.name,
    spellcheck: false,
    placeholder: value === null ? "NULL" : hasList ? value : "",
    value: hasList ? "" : value ?? "",
  });
  const untouched = field.value;
  const picker = hasList ? new Picker(field, editing, (values) => finish(values, 0)) : undefined;
  const problem = element("p", { className: "problem small", role: "alert", hidden: true });
  const box = element("div", { className: "cell-editor" }, field, picker?.list ?? "", problem);
  const sizes = new ResizeObserver(() => place(box, cell));
  let isFinishing = false;

  /** Returns nothing if the user has changed nothing. */
  function entered(): Values | undefined {
    if (picker?.chosen) return picker.chosen;
    if (field.value === untouched) return undefined;
    // A text area turns CR LF into LF.
    return {
      [column.name]: value?.includes("\r\n") ? field.value.replaceAll("\n", "\r\n") : field.value,
    };
  }

  async function finish(values: Values | undefined, step?: number): Promise<void> {
    if (isFinishing) return;
    isFinishing = true;
    try {
      const isSame = Object.keys(values ?? {}).length === 1 && values![column.name] === value;
      if (values !== undefined && !isSame) await editing.save(values);
    } catch (error) {
      problem.textContent = (error as Error).message;
      problem.hidden = false;
      isFinishing = false;
      return field.focus();
    }
    sizes.disconnect();
    box.remove();
    editing.done(step);
  }

  if (!hasList) {
    const button = (text: string, values: () => Values | undefined) =>
      element("button", { className: "button", onclick: () => finish(values(), 0) }, text);
    box.append(element(
      "div",
      { className: "row" },
      button("Save", () => entered() ?? { [column.name]: value ?? "" }),
      column.isNullable ? button("Set NULL", () => ({ [column.name]: null })) : "",
      button("Cancel", () => undefined),
      isLong
        ? element("span", { className: "muted small push wide" }, "Shift+Enter adds a line")
        : "",
    ));
  }
  field.oninput = () => picker?.filter(field.value);
  // A click inside must not take the focus, whose loss ends the editor.
  box.onmousedown = (event) => event.target === field || event.preventDefault();
  field.onblur = () => document.hasFocus() && finish(hasList ? undefined : entered());
  field.onkeydown = (event: KeyboardEvent) => {
    const { key, shiftKey } = event;
    if (event.isComposing) return;
    if (key === "Escape") finish(undefined, 0);
    else if (key === "Tab") finish(entered(), shiftKey ? -1 : 1);
    else if (key === "Enter" && !shiftKey) finish(entered(), 0);
    else if (event.altKey && event.code === "KeyN" && column.isNullable) {
      finish({ [column.name]: null }, 0);
    } else if (picker && key === "ArrowDown") picker.move(1);
    else if (picker && key === "ArrowUp") picker.move(-1);
    else return;
    event.preventDefault();
  };

  box.classList.toggle("large", isLong);
  cell.closest(".data-grid")!.append(box);
  place(box, cell);
  sizes.observe(box);
  if (isLong) field.setSelectionRange(0, 0);
  else if (typed !== undefined) field.value = typed;
  field.focus();
  if (typed === undefined && !isLong) field.select();
  picker?.filter(field.value);
}
