/** The page's script on a document that has just enough for it. The browser test checks what it looks like. */
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { immediate } from "../../../_internal/time.ts";
import { browserCode } from "../../console/internal.ts";

type Child = Element | string | number;

class Element {
  children: Element[] = [];
  dataset: Record<string, string> = {};
  parent: Element | undefined;
  text = "";
  hidden = false;
  href = "";
  ariaCurrent = null;
  scrollTop = 0;
  scrollHeight = 100;
  clientHeight = 100;

  get textContent(): string {
    const tone = this.dataset.tone ? `(${this.dataset.tone})` : "",
      mark = this.ariaCurrent ? "*" : "";
    return this.children.map(({ textContent }) => textContent).join("|") + this.text + tone + mark;
  }
  set textContent(text: string) {
    this.text = text;
  }
  get firstElementChild(): Element {
    return this.children[0]!;
  }
  get lastElementChild(): Element {
    return this.children.at(-1)!;
  }
  append(...children: Child[]): void {
    for (const child of children) {
      if (child instanceof Element) this.children.push(Object.assign(child, { parent: this }));
      else this.text += child;
    }
  }
  replaceChildren(): void {
    this.children = [];
  }
  replaceWith(other: Element): void {
    this.parent!.children[this.parent!.children.indexOf(this)] = Object.assign(other, {
      parent: this.parent,
    });
  }
  remove(): void {
    this.parent!.children.splice(this.parent!.children.indexOf(this), 1);
  }
  isEqualNode(other: Element): boolean {
    return this.textContent === other.textContent;
  }
  setAttribute(): void {}
  matches(): boolean {
    return false;
  }
}

const APP = { name: "shop", ready: 2, wanted: 2, release: 3, domains: ["a"], replicas: [] };
const VIEW = {
  apps: [APP, { ...APP, name: "db", ready: 0, release: 0 }],
  metrics: [{ name: "shop", requestsPerSecond: 1.26, errorsPerSecond: 0, p99Ms: 7 }],
  nodes: [],
  releases: [],
  events: [],
  isStale: false,
};

function load(hash: string, respond: (url: string) => Response) {
  const elements = new Map<string, Element>(), timers: (() => void)[] = [], asked: string[] = [];
  const element = (_: string, properties: object, ...children: Child[]) => {
    const made = Object.assign(new Element(), properties);
    made.append(...children);
    return made;
  };
  const $ = (selector: string): Element => {
    const headings = Array.from(
      { length: selector.endsWith("thead tr") ? 7 : 0 },
      () => new Element(),
    );
    return elements.get(selector) ??
      elements.set(selector, element("", {}, ...headings)).get(selector)!;
  };
  const document = {
    querySelector: $,
    createElement: () => new Element(),
    hidden: false,
    title: "",
  };
  const addresses: string[] = [];
  const globals = {
    document,
    timeOfDay: () => "noon",
    location: { hash, pathname: "/console/" },
    history: { replaceState: (...args: string[]) => addresses.push(args[2]!) },
    sessionStorage: { getItem: () => null, setItem() {} },
    setTimeout: (run: () => void) => timers.push(run),
    addEventListener() {},
    ResizeObserver: class {
      observe(): void {}
    },
    fetch: async (url: string, { headers }: { headers: { authorization: string } }) => {
      asked.push(`${url} ${headers.authorization}`);
      return await respond(url);
    },
  };
  const code = browserCode("dom") + browserCode("platform");
  new Function(...Object.keys(globals), code.replace(/^import [^;]*;|^export /gm, ""))(
    ...Object.values(globals),
  );
  const settle = async () => {
    for (const run of timers.splice(0)) run();
    for (let turn = 0; turn < 5; turn++) await new Promise<void>(immediate);
  };
  const texts = (...selectors: string[]) => selectors.map((one) => $(one).textContent);
  const shown = () =>
    ["#cluster", "#app", "#history", "#banner", "#apps .empty", "#apps .table-wrap"].filter((one) =>
      !$(one).hidden
    );
  return { $, document, addresses, asked, settle, texts, shown };
}

ifAllowed.test("The page lists the cluster, keeps rows that have not changed, and reports a silent node", async () => {
  let respond = () => Response.json(VIEW);
  const { $, document, addresses, asked, settle, texts, shown } = load("#token=t", () => respond());
  await settle();
  assertEquals([asked, addresses, document.title], [
    ["../console-api/view?app= Bearer t"],
    ["#"],
    "Cluster · groundwork",
  ]);
  assertEquals(texts("h1", "#live", "#pages ul", "#apps tbody"), [
    "Cluster",
    "Connected",
    "Cluster*|shop|db",
    "shop|2 of 2(ok)|3|1.3|0|7 ms|a|db|0 of 2(bad)|||||a",
  ]);
  assertEquals(shown(), ["#cluster", "#history", "#apps .table-wrap"]);
  const [row] = $("#apps tbody").children;
  respond = () => Response.json({ ...VIEW, apps: [APP] });
  await settle();
  assertEquals($("#apps tbody").children.map((one) => one === row), [true]);
  respond = () => new Response("away", { status: 503 });
  await settle();
  assertEquals(texts("#live", "#banner"), ["Reconnecting", "The node does not respond: away"]);
  for (const status of [401, 403]) {
    const refused = load("#token=t", () => new Response(null, { status }));
    await refused.settle();
    await refused.settle();
    assertEquals([refused.texts("#live"), refused.asked.length], [["No token"], 1]);
  }
  document.hidden = true;
  await settle();
  assertEquals([asked.length, load("", respond).asked], [3, []]);
});

ifAllowed.test("The page shows an application with its last 1,000 lines, or says that there is none", async () => {
  const lines = Array.from(
    { length: 1_001 },
    (_, text) => `${JSON.stringify({ replica: "shop-1", text })}\n`,
  ).join("");
  const respond = (url: string) =>
    url.includes("/logs") ? new Response(lines) : Response.json(VIEW);
  const { $, settle, texts, shown, addresses } = load("#token=t&app=shop", respond);
  await settle();
  assertEquals([texts("h1", "#pages ul"), addresses], [["shop", "Cluster|shop*|db"], [
    "#app=shop",
  ]]);
  assertEquals(shown(), ["#app", "#history", "#apps .table-wrap"]);
  const { children, scrollTop } = $("#log");
  assertEquals([children.length, children[0]!.textContent, scrollTop], [
    1_000,
    "noon [shop-1] 1",
    100,
  ]);
  const none = load("#token=t&app=none", respond);
  await none.settle();
  assertEquals([none.shown(), none.texts("#banner")], [["#banner", "#apps .table-wrap"], [
    "There is no application of this name.",
  ]]);
});
