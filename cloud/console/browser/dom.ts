/** Finds and makes elements. Users' text is only ever set as text. */

/** What an element holds. A string becomes text, never markup. */
export type Child = Node | string;

type Properties<Tag extends keyof HTMLElementTagNameMap> = Partial<HTMLElementTagNameMap[Tag]> & {
  [attribute: `${"data" | "aria"}-${string}`]: string;
};

/** The path of this page, such as `/redis`, or `/redis-2` for a second server. */
export const pagePath: string = `/${location.pathname.split("/")[1]}`;

/** Adds parameters to an address. */
export function withQuery(url: string, parameters: Record<string, string>): string {
  return `${url}${url.includes("?") ? "&" : "?"}${new URLSearchParams(parameters)}`;
}

/** Returns an element that the page's template is known to have. */
export function byId<Type extends Element = HTMLElement>(id: string): Type {
  return document.querySelector<Type>(`#${CSS.escape(id)}`)!;
}

/** Returns the elements below a root that match a selector. */
export function findAll<Type extends Element = HTMLElement>(
  root: ParentNode,
  selector: string,
): Type[] {
  return [...root.querySelectorAll<Type>(selector)];
}

/** Leaves equal text alone, so that selections last and screen readers stay quiet. */
export function setText(node: Node, text: string): void {
  if (node.textContent !== text) node.textContent = text;
}

/** Scrolls a list to its current entry. `scrollIntoView()` would also move where the Tab key starts. */
export function centerCurrent(list: Element): void {
  const entry = list.querySelector("[aria-current]")?.getBoundingClientRect();
  if (entry === undefined) return;
  const { left, top, width, height } = list.getBoundingClientRect();
  list.scrollBy(entry.left - left - width / 2, entry.top - top - height / 2);
}

/** Resolves after a time. */
export function delay(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Calls a function again and again while the tab is visible. The frame reports a lost connection. */
export async function keepPolling(
  intervalMs: number,
  refresh: () => Promise<void>,
): Promise<never> {
  for (;;) {
    await delay(intervalMs);
    if (!document.hidden) await refresh().catch(() => {});
  }
}

/** Fetches a page of the console. */
export async function fetchPage(url: string, options?: RequestInit): Promise<Document> {
  const response = await fetch(url, options);
  return new DOMParser().parseFromString(await response.text(), "text/html");
}

/** Yields the JSON lines of a response, in the batches in which they arrive. */
export async function* jsonLines<Line>(response: Response): AsyncGenerator<Line[]> {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let step = await reader.read(); !step.done; step = await reader.read()) {
    const lines = (rest + step.value).split("\n");
    rest = lines.pop()!;
    yield lines.filter(Boolean).map((line) => JSON.parse(line));
  }
}

/** Makes an element. Strings among the children become text, never markup. */
export function element<Tag extends keyof HTMLElementTagNameMap>(
  name: Tag,
  properties: Properties<Tag> = {},
  ...children: Child[]
): HTMLElementTagNameMap[Tag] {
  const node = document.createElement(name);
  for (const [key, value] of Object.entries(properties)) {
    if (key in node) Reflect.set(node, key, value);
    else node.setAttribute(key, String(value));
  }
  node.append(...children);
  return node;
}

/** Makes an element of a drawing. */
export function shape(
  name: string,
  attributes: Record<string, string | number | boolean>,
  ...children: Child[]
): SVGElement {
  const node = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) node.setAttribute(key, String(value));
  node.append(...children);
  return node;
}

/** Reads a preference, or writes it. Where storage is off or full, nothing is remembered. */
export function remembered(key: string, value?: string): string | null {
  try {
    if (value === undefined) return localStorage.getItem(key);
    if (value === "") localStorage.removeItem(key);
    else localStorage.setItem(key, value);
  } catch { /* The page works without it. */ }
  return null;
}

/** Returns the fields of a form without files. */
export function fieldsOf(form: HTMLFormElement, submitter?: HTMLElement | null): URLSearchParams {
  return new URLSearchParams(
    [...new FormData(form, submitter)].map(([name, value]) => [name, String(value)]),
  );
}

/** Returns why a request has failed: the banner of a page, or else the response's text. */
export async function problemOf(response: Response): Promise<Error> {
  const text = await response.text();
  if (!response.headers.get("content-type")?.startsWith("text/html")) return new Error(text);
  const page = new DOMParser().parseFromString(text, "text/html");
  return new Error(
    page.querySelector(".banner:not([hidden])")?.textContent ?? "The service does not run.",
  );
}
