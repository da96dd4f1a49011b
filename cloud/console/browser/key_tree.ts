/** Redis' keys as a tree, and the deletion of many of them. */
import { byId, element, findAll, jsonLines, pagePath, problemOf, withQuery } from "./dom.ts";
import { whole } from "./units.ts";

interface Entry {
  name: string;
  hex: string;
  size: string;
  sizeBytes: number;
  ttlMs?: number;
}

interface Level {
  branches: (Entry & { count: number })[];
  keys: (Entry & { type: string; ttl: string })[];
  total: number;
  /** The keys that are in none of the two lists. */
  unlisted: number;
  isDone: boolean;
}

interface OpenLevel {
  level?: Level;
  problem?: string;
  loading: AbortController;
}

/** The database and the pattern that the page shows, and for a branch its prefix in hexadecimal. */
export type KeyRange = Record<"db" | "match", string> & { prefix?: string };

const { compare } = new Intl.Collator("en", { numeric: true });
const expiryOf = ({ ttlMs = -1 }: Entry) => ttlMs < 0 ? Number.MAX_SAFE_INTEGER : ttlMs;
const ORDERS: Record<string, (a: Entry, b: Entry) => number> = {
  name: () => 0,
  size: (a, b) => b.sizeBytes - a.sizeBytes,
  ttl: (a, b) => expiryOf(a) - expiryOf(b),
};

const countKeys = (count: number) => `${whole.format(count)} ${count === 1 ? "key" : "keys"}`;

/** Yields the results of a pass over the keys, and throws the problem that it reports. */
async function* pass<Result extends object>(
  route: string,
  range: KeyRange,
  options: RequestInit,
): AsyncGenerator<Result> {
  const response = await fetch(withQuery(pagePath + route, range), options);
  if (!response.ok) throw await problemOf(response);
  for await (const results of jsonLines<Result & { problem?: string }>(response)) {
    const last = results.at(-1);
    if (last?.problem) throw new Error(last.problem);
    if (last) yield last as Result;
  }
}

/** Shows how many keys a range has, and deletes them if the user agrees. Resolves when the dialog closes. */
export async function offerDeletion(range: KeyRange, description: string): Promise<void> {
  const message = element("p", { role: "status" }, "Counting…");
  const examples = element("ul", { className: "code muted" });
  const agree = element(
    "button",
    { className: "button danger", value: "delete", disabled: true },
    "Delete",
  );
  const leave = element("button", { className: "button", onclick: () => dialog.close() }, "Cancel");
  const title = `Delete ${description} in db${range.db}`;
  const buttons = element("div", { className: "row" }, leave, agree);
  const dialog = element(
    "dialog",
    { ariaLabel: title },
    element("div", { className: "stack" }, element("h2", {}, title), message, examples, buttons),
  );
  const closing = new AbortController();
  const { signal } = closing;
  const complain = (error: Error) => message.textContent = error.message;
  /** The number that the user agrees to. Without it, all keys that match are deleted. */
  let counted: { count?: string } = {};

  async function count(): Promise<void> {
    for await (
      const found of pass<{ count: number; examples: string[] }>("/count", range, { signal })
    ) {
      message.textContent = found.count === 0
        ? "No key matches."
        : `${countKeys(found.count)}, such as:`;
      examples.replaceChildren(...found.examples.map((name) => element("li", {}, name)));
      agree.textContent = `Delete ${countKeys(found.count)}`;
      agree.disabled = found.count === 0;
      counted = { count: String(found.count) };
    }
  }

  async function remove(): Promise<void> {
    agree.hidden = examples.hidden = true;
    message.textContent = "Deleting…";
    leave.textContent = "Stop";
    leave.focus();
    type Deletion = { count: number; isRefused?: boolean };
    const init = { method: "POST", signal };
    for await (const result of pass<Deletion>("/delete", { ...range, ...counted }, init)) {
      const keys = countKeys(result.count);
      message.textContent = result.isRefused
        ? `Nothing was deleted: ${keys} match by now.`
        : `Deleted ${keys}.`;
      agree.hidden = !result.isRefused;
    }
    agree.textContent = "Delete all that match";
    counted = {};
    leave.textContent = "Close";
  }

  agree.onclick = () => remove().catch(complain);
  byId("content").append(dialog);
  dialog.showModal();
  count().catch(complain);
  await new Promise((resolve) => dialog.onclose = resolve);
  closing.abort();
  dialog.remove();
}

export class KeyTree {
  /** The number of keys that the last pass has found. */
  total = 0;
  readonly #root = byId("tree");
  readonly #range: KeyRange;
  readonly #onDeletion: () => void;
  /** The root and the branches that are open, by their prefixes. */
  readonly #open = new Map<string, OpenLevel>();
  #chosen = new URLSearchParams(location.search).get("hex");

  constructor(range: KeyRange, onDeletion: () => void) {
    this.#range = range;
    this.#onDeletion = onDeletion;
    byId("tree-order").onchange = () => this.#draw();
    this.#root.onkeydown = (event) => this.#press(event);
    this.#load("");
  }

  /** Reads the open levels again, one after another, since a browser has few connections. */
  async refresh(): Promise<void> {
    for (const prefix of [...this.#open.keys()]) {
      if (this.#open.has(prefix)) await this.#load(prefix);
    }
  }

  choose(hex: string | null): void {
    this.#chosen = hex;
    this.#draw();
  }

  /** Reads the tree again, and opens the branches that lead to a key. */
  async reveal(hex: string): Promise<void> {
    await this.refresh();

    const branchBelow = (prefix: string) =>
      this.#open.get(prefix)?.level?.branches.find((branch) => hex.startsWith(branch.hex));
    for (let branch = branchBelow(""); branch !== undefined; branch = branchBelow(branch.hex)) {
      if (!this.#open.has(branch.hex)) await this.#load(branch.hex);
    }
  }

  async #load(prefix: string): Promise<void> {
    const old = this.#open.get(prefix);
    old?.loading.abort();
    const state: OpenLevel = {
      ...old?.level && { level: old.level },
      loading: new AbortController(),
    };
    this.#open.set(prefix, state);
    this.#draw();
    try {
      for await (
        const level of pass<Level>("/tree", { ...this.#range, prefix }, {
          signal: state.loading.signal,
        })
      ) {
        state.level = level;
        if (prefix === "") {
          this.total = level.total;
          byId("tree-count").textContent = countKeys(level.total) +
            (level.isDone ? "" : " so far…");
        }
        this.#draw();
      }
    } catch (error) {
      state.problem = (error as Error).message;
      this.#draw();
    }
  }

  #toggle(prefix: string): void {
    if (!this.#open.has(prefix)) return void this.#load(prefix);
    for (const [other, { loading }] of this.#open) {
      if (!other.startsWith(prefix)) continue;
      loading.abort();
      this.#open.delete(other);
    }
    this.#draw();
  }

  #draw(): void {
    const focused = this.#root.contains(document.activeElement) && document.activeElement!.id;
    this.#root.replaceChildren(...this.#itemsOf("", ""));
    if (focused) document.getElementById(focused)?.focus({ preventScroll: true });
    // The Tab key stops once in the tree, and the arrow keys move through it.
    (this.#root.querySelector<HTMLElement>(".entry:focus") ?? this.#root.querySelector(".entry"))
      ?.setAttribute("tabindex", "0");
  }

  /** `path` is the prefix as text. */
  #itemsOf(prefix: string, path: string): HTMLElement[] {
    const { level, problem } = this.#open.get(prefix)!;
    const remark = (text: string) => element("li", { className: "remark muted small" }, text);
    if (problem !== undefined || level === undefined) return [remark(problem ?? "Reading…")];

    const order = ORDERS[byId<HTMLSelectElement>("tree-order").value]!;
    const sort = <Item extends Entry>(items: Item[]) =>
      items.toSorted((a, b) => order(a, b) || compare(a.name, b.name));
    const items = [
      ...sort(level.branches).map((branch) => this.#branchOf(branch, path + branch.name)),
      ...sort(level.keys).map((key) => this.#leafOf(key, path + key.name)),
    ];
    if (level.unlisted > 0) {
      items.push(remark(`And ${countKeys(level.unlisted)} more. A pattern finds them.`));
    }
    return items.length > 0 ? items : [remark(level.isDone ? "No keys." : "Reading…")];
  }

  #branchOf({ name, hex, count, size }: Level["branches"][number], path: string): HTMLElement {
    const isOpen = this.#open.has(hex);
    const entry = element(
      "button",
      {
        className: "entry",
        id: `branch-${hex}`,
        title: path,
        tabIndex: -1,
        ariaExpanded: String(isOpen),
        onclick: () => this.#toggle(hex),
      },
      element("span", { className: "name" }, name),
      element("span", { className: "num" }, countKeys(count)),
      element("span", { className: "num" }, size),
    );
    const { match } = this.#range;
    const description = `the keys below ${path}${match && ` that match ${match}`}`;
    const remove = element("button", {
      className: "button plain",
      tabIndex: -1,
      title: `Delete ${description}`,
      ariaLabel: `Delete ${description}`,
      onclick: () =>
        offerDeletion({ ...this.#range, prefix: hex }, description).then(this.#onDeletion),
    }, "×");
    const line = element("div", { className: "line" }, entry, remove);
    return element("li", {}, line, isOpen ? element("ul", {}, ...this.#itemsOf(hex, path)) : "");
  }

  #leafOf({ name, hex, type, size, ttl }: Level["keys"][number], path: string): HTMLElement {
    const entry = element(
      "a",
      {
        className: "entry",
        id: `key-${hex}`,
        title: path,
        tabIndex: -1,
        href: withQuery(pagePath, { ...this.#range, hex }),
        ariaCurrent: hex === this.#chosen ? "true" : null,
      },
      element("span", { className: "name" }, name),
      element("span", { className: "badge" }, type),
      element("span", { className: "num", title: "TTL" }, ttl),
      element("span", { className: "num" }, size),
    );
    return element("li", {}, element("div", { className: "line" }, entry));
  }

  #press(event: KeyboardEvent): void {
    const entries = findAll(this.#root, ".entry");
    const entry = event.target as HTMLElement;
    const at = entries.indexOf(entry);
    const { key } = event;
    if (key === "ArrowDown") entries[at + 1]?.focus();
    else if (key === "ArrowUp") entries[at - 1]?.focus();
    else if (key === "ArrowRight" && entry.ariaExpanded === "false") entry.click();
    else if (key === "ArrowLeft" && entry.ariaExpanded === "true") entry.click();
    else if (key === "ArrowLeft") {
      entry.closest("#tree ul")?.parentElement?.querySelector("button")?.focus();
    } else if (key === "Delete") (entry.nextElementSibling as HTMLElement | null)?.click();
    else return;
    event.preventDefault();
  }
}
