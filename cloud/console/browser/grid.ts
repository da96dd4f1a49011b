/** The data grid: moving through its cells, editing them in place, and choosing rows. */
import { type Choice, type Column, editCell, type Values } from "./cell_editor.ts";
import { byId, element, findAll, problemOf, withQuery } from "./dom.ts";
import { whole } from "./units.ts";

interface Cell {
  text: string;
  isNull: boolean;
  isPartial: boolean;
  link?: string;
}

const PAGE_STEP = 20;

/** Returns the body of a response of the grid's routes, and throws the problem that it reports. */
async function ask<Body>(url: string, options?: RequestInit): Promise<Body> {
  const response = await fetch(url, options);
  if (!response.ok) throw await problemOf(response);
  const body = await response.json();
  if ("problem" in body) throw new Error(body.problem);
  return body;
}

function fill(node: HTMLElement, { text, isNull, isPartial, link }: Cell): void {
  node.replaceChildren(isNull ? element("span", { className: "muted" }, "NULL") : text);
  node.toggleAttribute("data-partial", isPartial);
  if (link === undefined) return;
  const ariaLabel = "Follow the reference";
  node.append(element("a", { className: "follow", href: link, ariaLabel, tabIndex: -1 }));
}

function say(text: string): void {
  byId("grid-status").textContent = text;
}

/** Has the open form of a row follow an edit of its cells, and keep what has been typed into it. */
function followRow(id: string, oldKey: string, newKey: string): void {
  const form = byId<HTMLFormElement>("row");
  const withId = (address: string): string => {
    const url = new URL(address, location.href);
    url.searchParams.set("row", id);
    return url.href;
  };
  form.setAttribute("action", withId(form.getAttribute("action")!));
  for (const link of findAll<HTMLAnchorElement>(form, ".whole")) link.href = withId(link.href);
  history.replaceState(null, "", withId(location.href));

  // The user has seen the row's new cells in the grid.
  const seen = form.querySelector<HTMLInputElement>("[name=seen]")!;
  if (oldKey.startsWith(`${seen.value}=`)) seen.value = newKey.slice(0, newKey.indexOf("="));
}

class Grid {
  readonly #table: HTMLTableElement;
  readonly #rows: HTMLTableRowElement[];
  /** By the index of their cells; the first cell of a row has its controls. */
  readonly #columns: (Column | undefined)[];
  readonly #boxes: HTMLInputElement[];
  /** The one cell that the Tab key stops at. */
  #current: HTMLTableCellElement | undefined;
  #lastChosen: HTMLInputElement | undefined;

  constructor(table: HTMLTableElement) {
    this.#table = table;
    this.#rows = [...table.tBodies[0]!.rows];
    this.#columns = findAll(table, "th").map(({ dataset }) =>
      dataset.column && JSON.parse(dataset.column)
    );
    this.#boxes = findAll(table, "tbody input");
    this.#current = this.#rows[0]?.cells[1];
    if (this.#current) this.#current.tabIndex = 0;

    const body = table.tBodies[0]!;
    const cellOf = ({ target }: Event) => (target as Element).closest("td")!;
    body.onmousedown = (event) => this.#focus(cellOf(event));
    body.ondblclick = (event) => this.#edit(cellOf(event));
    body.onkeydown = (event) => this.#press(cellOf(event), event);
    body.onclick = ({ target, shiftKey }) => {
      if (target instanceof HTMLInputElement) this.#choose(target, shiftKey);
    };
    document.addEventListener("copy", (event) => {
      if (document.activeElement !== this.#current || !getSelection()!.isCollapsed) return;
      event.preventDefault();
      this.#valueOf(this.#current!).then((value) => navigator.clipboard.writeText(value ?? ""))
        .catch((error) => say(error.message));
    });
    for (const all of findAll<HTMLInputElement>(table, "#choose-all")) {
      all.onchange = () => {
        for (const box of this.#boxes) box.checked = all.checked;
        this.#showChosen();
      };
      addEventListener("pageshow", () => this.#showChosen());
      this.#showChosen();
    }
  }

  /** Finds the rows that a foreign key can refer to. */
  async search(column: string, text: string, signal: AbortSignal): Promise<Choice[]> {
    const url = withQuery(this.#table.dataset.choices!, { column, text });
    return (await ask<{ choices: Choice[] }>(url, { signal })).choices;
  }

  #focus(cell: HTMLTableCellElement): void {
    this.#current?.removeAttribute("tabindex");
    this.#current = cell;
    cell.tabIndex = 0;
    cell.focus({ preventScroll: true });
  }

  #move(from: HTMLTableCellElement, down: number, right: number): void {
    const clamp = (index: number, count: number) => Math.max(0, Math.min(count - 1, index));
    const { sectionRowIndex } = from.closest("tr")!;
    const { cells } = this.#rows[clamp(sectionRowIndex + down, this.#rows.length)]!;
    const cell = cells[clamp(from.cellIndex + right, cells.length)]!;
    this.#focus(cell);
    cell.scrollIntoView({ block: "nearest", inline: "nearest" });
  }

  #press(cell: HTMLTableCellElement, event: KeyboardEvent): void {
    const { key, altKey, shiftKey } = event;
    const hasControl = event.ctrlKey || event.metaKey;
    const far = hasControl ? Infinity : 1;
    const moves: Record<string, [down: number, right: number]> = {
      ArrowUp: [-far, 0],
      ArrowDown: [far, 0],
      ArrowLeft: [0, -far],
      ArrowRight: [0, far],
      PageUp: [-PAGE_STEP, 0],
      PageDown: [PAGE_STEP, 0],
      Home: [0, -Infinity],
      End: [0, Infinity],
    };
    const box = cell.parentElement!.querySelector("input");

    if (Object.hasOwn(moves, key) && !altKey) this.#move(cell, ...moves[key]!);
    else if (key === "Enter" && (altKey || cell.cellIndex === 0)) cell.querySelector("a")?.click();
    else if (key === "Enter" || key === "F2") this.#edit(cell);
    else if (key === " " && box) {
      box.checked = !box.checked;
      this.#choose(box, shiftKey);
    } else if (key === "Delete" && this.#boxes.some(({ checked }) => checked)) {
      byId("delete-rows").click();
    } else if (key.length === 1 && !hasControl && !altKey) this.#edit(cell, key);
    else return;
    event.preventDefault();
  }

  /** With Shift, the rows up to the one that was chosen last follow it. */
  #choose(box: HTMLInputElement, isRange: boolean): void {
    const ends = [box, this.#lastChosen ?? box].map((end) => this.#boxes.indexOf(end));
    const range = isRange ? this.#boxes.slice(Math.min(...ends), Math.max(...ends) + 1) : [];
    for (const other of range) other.checked = box.checked;
    this.#lastChosen = box;
    this.#showChosen();
  }

  #showChosen(): void {
    const { length } = this.#boxes.filter(({ checked }) => checked);
    const button = byId("delete-rows");
    button.hidden = length === 0;
    button.textContent = `Delete ${length} ${length === 1 ? "row" : "rows"}`;
    button.dataset.question = `${button.textContent} from ${button.dataset.of}?`;

    const all = byId<HTMLInputElement>("choose-all");
    all.checked = length > 0 && length === this.#boxes.length;
    all.indeterminate = length > 0 && !all.checked;
  }

  async #valueOf(cell: HTMLTableCellElement): Promise<string | null> {
    const { row } = cell.parentElement!.dataset;
    if (cell.querySelector(".muted")) return null;
    if (!("partial" in cell.dataset) || row === undefined) return cell.textContent;
    const column = this.#columns[cell.cellIndex]!.name;
    return (await ask<{ text: string }>(withQuery(this.#table.dataset.cell!, { row, column })))
      .text;
  }

  async #edit(cell: HTMLTableCellElement, typed?: string): Promise<void> {
    const row = cell.closest("tr")!;
    const column = this.#columns[cell.cellIndex];
    if (!column || document.querySelector(".cell-editor")) return;
    if (!column.isEditable || row.dataset.row === undefined) {
      return say("This cell cannot be changed.");
    }

    say("");
    try {
      editCell({
        cell,
        column,
        typed,
        value: await this.#valueOf(cell),
        search: (text, signal) => this.search(column.name, text, signal),
        save: (values) => this.#save(row, values),
        done: (step) => step === undefined || this.#move(cell, 0, step),
      });
    } catch (error) {
      say((error as Error).message);
    }
  }

  /** The row stays in its place, even if it no longer has the order's or passes the filters. */
  async #save(row: HTMLTableRowElement, values: Values): Promise<void> {
    const url = withQuery(this.#table.dataset.cell!, { row: row.dataset.row! });
    const { key, cells, conflict } = await ask<{ key: string; cells: Cell[]; conflict?: string }>(
      url,
      {
        method: "POST",
        body: JSON.stringify(values),
      },
    );
    cells.forEach((cell, at) => fill(row.cells[at + 1]!, cell));

    // A change of the primary key gives the row another ID, as does any change in a table without one.
    const link = row.querySelector("a")!;
    const search = new URLSearchParams(link.search);
    const id = key.slice(key.indexOf("="));
    search.set("row", id);
    link.search = String(search);
    if (row.ariaCurrent) followRow(id, row.dataset.row!, key);
    row.dataset.row = key;
    row.querySelector("input")?.setAttribute("value", key);

    if (conflict !== undefined) throw new Error(conflict);

    // The database may have rounded a value.
    const saved = Object.entries(values).map(([name, typed]) => {
      const stored = cells[this.#columns.findIndex((column) => column?.name === name) - 1]!;
      const isChanged = !stored.isNull && !stored.isPartial && stored.text !== typed;
      return isChanged ? `${name} as ${stored.text}` : name;
    });
    say(`Saved ${saved.join(", ")}.`);
  }
}

/** Offers the rows that a foreign key in the row's form can refer to. */
function offerTargets(grid: Grid, field: HTMLInputElement): void {
  const column = field.dataset.refers!;
  const list = element("datalist", { id: `targets-${field.name}` });
  let searching = new AbortController();
  field.after(list);
  field.setAttribute("list", list.id);
  field.onfocus = field.oninput = async () => {
    searching.abort();
    searching = new AbortController();
    const choices = await grid.search(column, field.value, searching.signal).catch(() => []);
    list.replaceChildren(
      ...choices.map(({ values, label }) => element("option", { value: values[column]!, label })),
    );
  };
}

/** Has a button ask before it deletes rows, and say what that does to other rows. */
function confirmDeletion(button: HTMLButtonElement, url: string, rowsOf: () => unknown[]): void {
  button.onclick = async (event) => {
    event.preventDefault();
    const [rows, question] = [rowsOf(), button.dataset.question!];
    const body = JSON.stringify(rows);
    button.disabled = true;
    const { sentences } = await ask<{ sentences: string[] }>(url, { method: "POST", body })
      .catch(({ message }) => ({ sentences: [`Other rows may be affected: ${message}`] }));
    button.disabled = false;

    // The choice may have changed while the server was counting.
    if (JSON.stringify(rowsOf()) !== body) return;
    if (confirm([question, ...sentences].join("\n\n"))) button.form!.requestSubmit(button);
  };
}

function offerDeletions(url: string): void {
  for (const button of findAll<HTMLButtonElement>(document, "#delete-rows")) {
    confirmDeletion(button, url, () => new FormData(button.form!).getAll("row"));
  }
  for (const button of findAll<HTMLButtonElement>(document, "#row [value=delete]")) {
    confirmDeletion(button, url, () => new URLSearchParams(location.search).getAll("row"));
  }
}

async function countReferrals(): Promise<void> {
  // One after another, since a browser has few connections.
  for (const node of findAll(document, "[data-rows]")) {
    const count = await fetch(node.dataset.rows!).then((response) => response.json()).catch(() =>
      null
    );
    if (count !== null) node.textContent = `${whole.format(count)} ${count === 1 ? "row" : "rows"}`;
  }
}

/** Opening, saving and deleting rows load the page again, which keeps its place among the same rows. */
function keepScroll(sheet: HTMLElement, view: string): void {
  try {
    const [lastView, left, top] = JSON.parse(sessionStorage.getItem("grid") ?? "[]");
    if (lastView === view) sheet.scrollTo(left, top);
    addEventListener("pagehide", () => {
      sessionStorage.setItem("grid", JSON.stringify([view, sheet.scrollLeft, sheet.scrollTop]));
    });
  } catch { /* The page works without storage. */ }
}

for (const table of findAll<HTMLTableElement>(document, "#rows")) {
  const grid = new Grid(table);
  keepScroll(table.parentElement!, table.dataset.cell!);
  offerDeletions(table.dataset.consequences!);
  countReferrals();
  for (const field of findAll<HTMLInputElement>(document, "[data-refers]")) {
    offerTargets(grid, field);
  }

  const pager = byId<HTMLFormElement>("pager");
  pager.querySelector("select")!.onchange = () => {
    pager.querySelector("[name=page]")?.remove();
    pager.submit();
  };
  document.getElementById("row")?.addEventListener("keydown", ({ key }) => {
    if (key === "Escape") byId("close").click();
  });
}
