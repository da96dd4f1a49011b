import type { Selection } from "./_selection.ts";

/** Elements below this depth are treated as empty. */
const MAX_DEPTH = 256;

const setOf = (names: string): ReadonlySet<string> => new Set(names.split(" "));

const VOID = setOf("area base br col embed hr img input link meta param source track wbr");
const BLOCKS = "address article aside blockquote center dd details dialog div dl dt fieldset " +
  "figcaption figure footer form h1 h2 h3 h4 h5 h6 header hgroup hr li main menu nav ol p pre " +
  "section summary table ul";
const TABLE_SCOPE = setOf("table template");

/** Start tags that end an open element, unless one of `scope` lies between. */
const IMPLIED_ENDS = ([
  [BLOCKS, "p", "button object"],
  ["li", "li", "ul ol menu"],
  ["dd dt", "dd dt", "dl"],
  ["td th", "td th", "tr"],
  ["tr", "tr caption colgroup", ""],
  ["thead tbody tfoot", "thead tbody tfoot caption colgroup", ""],
  ["option optgroup", "option", "select"],
  ["optgroup", "optgroup", "select"],
  ["rt rp", "rt rp", "ruby"],
  ["a", "a", ""],
  [`body ${BLOCKS}`, "head", ""],
] as const).map(([starts, ends, scope]) => ({
  starts: setOf(starts),
  ends: setOf(ends),
  scope: setOf(`table template ${scope}`),
}));

/**
 * Turns tags into balanced elements for selections: void elements, omitted end tags and `tbody`. It
 * does not move misnested content as a browser's tree builder does, which a stream cannot.
 */
export class OpenElements {
  readonly #selections: readonly Selection[];
  readonly #names: string[] = [];

  constructor(selections: readonly Selection[]) {
    this.#selections = selections;
  }

  startTag(name: string, attributes: ReadonlyMap<string, string>, isEmpty: boolean): void {
    for (const { starts, ends, scope } of IMPLIED_ENDS) {
      if (starts.has(name)) this.#closeNearest((open) => ends.has(open), scope);
    }
    if (name === "tr" && this.#names.at(-1) === "table") this.startTag("tbody", new Map(), false);
    if (name === "br") this.text(" ");
    this.#names.push(name);
    for (const selection of this.#selections) selection.open(name, attributes);
    if (isEmpty || VOID.has(name) || this.#names.length > MAX_DEPTH) this.#pop();
  }

  endTag(name: string): void {
    this.#closeNearest((open) => open === name, TABLE_SCOPE);
  }

  text(text: string): void {
    const name = this.#names.at(-1);
    for (const selection of this.#selections) {
      selection.text(text, name === "script" || name === "style");
    }
  }

  #closeNearest(isMeant: (name: string) => boolean, scope: ReadonlySet<string>): void {
    const index = this.#names.findLastIndex((name) => isMeant(name) || scope.has(name));
    if (index < 0 || !isMeant(this.#names[index]!)) return;
    while (this.#names.length > index) this.#pop();
  }

  #pop(): void {
    this.#names.pop();
    for (const selection of this.#selections) selection.close();
  }
}
