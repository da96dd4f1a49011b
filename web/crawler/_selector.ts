/** The CSS selectors that can be decided at an element's start tag. */

export interface Element {
  readonly name: string;
  readonly attributes: ReadonlyMap<string, string>;
  /** Its place among its parent's elements, from 1. */
  readonly position: number;
}

type Test = (element: Element) => boolean;

/** A compound selector, and how it relates to the one before it; `,` starts an alternative. */
export interface Step {
  readonly combinator: "," | " " | ">" | "+" | "~";
  readonly tests: Test[];
}

export interface Selector {
  readonly steps: readonly Step[];
  /** The attribute to extract in place of the text: `img@src`. */
  readonly attribute: string | undefined;
}

/** Each step is a bit of a 32-bit integer. */
const MAX_STEPS = 30;
const COMBINATOR = /^\s*([,>+~])\s*|^\s+/;

const OPERATORS: Readonly<Record<string, (value: string, wanted: string) => boolean>> = {
  "": () => true,
  "=": (value, wanted) => value === wanted,
  "~=": (value, wanted) => value.includes(wanted) && value.split(/[\t\n\f ]/).includes(wanted),
  "|=": (value, wanted) => `${value}-`.startsWith(`${wanted}-`),
  "^=": (value, wanted) => wanted !== "" && value.startsWith(wanted),
  "$=": (value, wanted) => wanted !== "" && value.endsWith(wanted),
  "*=": (value, wanted) => wanted !== "" && value.includes(wanted),
};

function hasAttribute(name: string, operator: string, wanted: string): Test {
  return ({ attributes }) =>
    attributes.has(name) && OPERATORS[operator]!(attributes.get(name)!, wanted);
}

const SIMPLE_SELECTORS: readonly [RegExp, (...groups: string[]) => Test][] = [
  [/^\*/, () => () => true],
  [/^([a-z][\w-]*)/i, (type) => ({ name }) => name === type.toLowerCase()],
  [/^#([\w\u00a0-\uffff-]+)/, (id) => hasAttribute("id", "=", id)],
  [/^\.([\w\u00a0-\uffff-]+)/, (name) => hasAttribute("class", "~=", name)],
  [
    /^\[\s*([\w:-]+)\s*(?:([~|^$*]?=)\s*(?:"([^"\\]*)"|'([^'\\]*)'|([^\s\]"'\\]+))\s*)?\]/,
    (name, operator = "", ...value) => hasAttribute(name.toLowerCase(), operator, value.join("")),
  ],
  [/^:first-child|^:nth-child\((\d+)\)/, (n = "1") => ({ position }) => position === Number(n)],
  [/^:nth-child\((odd|even)\)/, (kind) => ({ position }) => position % 2 === +(kind === "odd")],
];

/** The simple selector at the start of a text, or `:not()` of one, and the text after it. */
function readSimple(text: string): [Test, rest: string] | undefined {
  const isNegated = text.startsWith(":not(");
  const inner = isNegated ? text.slice(":not(".length) : text;
  for (const [pattern, create] of SIMPLE_SELECTORS) {
    const match = pattern.exec(inner);
    if (match === null) continue;
    const [test, rest] = [create(...match.slice(1)), inner.slice(match[0].length)];
    if (!isNegated) return [test, rest];
    if (rest.startsWith(")")) return [(element) => !test(element), rest.slice(1)];
  }
}

/** @throws {SyntaxError} If the selector is invalid, or needs what comes after a start tag. */
export function parseSelector(source: string): Selector {
  const refuse = (reason: string) =>
    new SyntaxError(`Cannot use the selector "${source}": ${reason}`);
  const attribute = /@([\w:-]+)\s*$/.exec(source);
  const steps: Step[] = [{ combinator: ",", tests: [] }];
  let rest = source.slice(0, attribute?.index).trim();
  while (true) {
    const simple = readSimple(rest);
    if (simple === undefined) {
      throw refuse(rest ? `"${rest}" is not supported` : "it is incomplete");
    }
    steps.at(-1)!.tests.push(simple[0]);
    if (simple[1] === "") return { steps, attribute: attribute?.[1]?.toLowerCase() };
    const match = COMBINATOR.exec(simple[1]);
    if (match) steps.push({ combinator: (match[1] ?? " ") as Step["combinator"], tests: [] });
    if (steps.length > MAX_STEPS) throw refuse(`it has more than ${MAX_STEPS} parts`);
    rest = simple[1].slice(match?.[0].length);
  }
}
