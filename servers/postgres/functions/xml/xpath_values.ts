/** The values of XPath 1.0, with their conversions, operators and core functions (sections 3.4, 3.5 and 4). */
import { SqlError } from "../../sql_error.ts";
import type { XmlNode } from "../../types/xml.ts";
import { localName, namespaceOf, stringValue } from "./nodes.ts";

/** A node set is in document order. */
export type PathValue = XmlNode[] | string | number | boolean;

/** The context of an expression. */
export interface Focus {
  node: XmlNode;
  position: number;
  size: number;
}

export function invalidPath(): SqlError {
  return new SqlError("XX000", "invalid XPath expression");
}

export function asNodes(value: PathValue): XmlNode[] {
  if (Array.isArray(value)) return value;
  throw invalidPath();
}

export function asString(value: PathValue): string {
  if (Array.isArray(value)) return value[0] ? stringValue(value[0]) : "";
  return String(typeof value === "number" ? Number(value.toPrecision(15)) : value);
}

export function asNumber(value: PathValue): number {
  if (typeof value === "number" || typeof value === "boolean") return Number(value);
  const text = asString(value).trim();
  return /^-?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i.test(text) ? Number(text) : NaN;
}

export function asBoolean(value: PathValue): boolean {
  return Array.isArray(value) ? value.length > 0 : Boolean(value);
}

type Operator = (a: PathValue, b: PathValue) => PathValue;

/** A comparison holds if it does for any member of a node set. */
function comparison(test: (a: PathValue, b: PathValue) => boolean): Operator {
  const members = (value: PathValue, other: PathValue): PathValue[] => {
    if (!Array.isArray(value)) return [value];
    return typeof other === "boolean" ? [value.length > 0] : value.map(stringValue);
  };
  return (a, b) => {
    const right = members(b, a);
    return members(a, b).some((x) => right.some((y) => test(x, y)));
  };
}

function equals(a: PathValue, b: PathValue): boolean {
  if (typeof a === "boolean" || typeof b === "boolean") return asBoolean(a) === asBoolean(b);
  return typeof a === typeof b ? a === b : asNumber(a) === asNumber(b);
}

export function inDocumentOrder(nodes: XmlNode[]): XmlNode[] {
  return [...new Set(nodes)].sort((a, b) => a.order - b.order);
}

/** The binary operators, from those that bind least. */
export const OPERATORS: Record<string, Operator>[] = [
  { or: (a, b) => asBoolean(a) || asBoolean(b) },
  { and: (a, b) => asBoolean(a) && asBoolean(b) },
  { "=": comparison(equals), "!=": comparison((a, b) => !equals(a, b)) },
  {
    "<": comparison((a, b) => asNumber(a) < asNumber(b)),
    "<=": comparison((a, b) => asNumber(a) <= asNumber(b)),
    ">": comparison((a, b) => asNumber(a) > asNumber(b)),
    ">=": comparison((a, b) => asNumber(a) >= asNumber(b)),
  },
  { "+": (a, b) => asNumber(a) + asNumber(b), "-": (a, b) => asNumber(a) - asNumber(b) },
  {
    "*": (a, b) => asNumber(a) * asNumber(b),
    div: (a, b) => asNumber(a) / asNumber(b),
    mod: (a, b) => asNumber(a) % asNumber(b),
  },
  { "|": (a, b) => inDocumentOrder(asNodes(a).concat(asNodes(b))) },
];

/** The least and the most arguments, and the code. One whose only argument is left out gets the context node. */
type CoreFunction = [number, number, (focus: Focus, ...args: PathValue[]) => PathValue];

function ofStrings(
  least: number,
  most: number,
  run: (...texts: string[]) => PathValue,
): CoreFunction {
  return [least, most, (_, ...args) => run(...args.map(asString))];
}

function ofNode(run: (node: XmlNode) => string): CoreFunction {
  return [0, 1, (_, nodes) => asNodes(nodes).slice(0, 1).map(run).join()];
}

function ofNumber(run: (value: number) => number): CoreFunction {
  return [1, 1, (_, value) => run(asNumber(value))];
}

function substring(_: Focus, text: PathValue, start: PathValue, length?: PathValue): string {
  const from = Math.round(asNumber(start));
  const to = length === undefined ? Infinity : from + Math.round(asNumber(length));
  return [...asString(text)].filter((_, i) => i + 1 >= from && i + 1 < to).join("");
}

function hasLanguage({ node }: Focus, language: PathValue): boolean {
  for (let at: XmlNode | undefined = node; at; at = at.parent) {
    const own = at.attributes.find(({ name }) => name === "xml:lang")?.value.toLowerCase();
    if (own !== undefined) return `${own}-`.startsWith(`${asString(language).toLowerCase()}-`);
  }
  return false;
}

export const CORE_FUNCTIONS = new Map(Object.entries<CoreFunction>({
  last: [0, 0, ({ size }) => size],
  position: [0, 0, ({ position }) => position],
  count: [1, 1, (_, nodes) => asNodes(nodes).length],
  name: ofNode(({ name }) => name),
  "local-name": ofNode(localName),
  "namespace-uri": ofNode(namespaceOf),
  string: ofStrings(0, 1, (text) => text),
  concat: ofStrings(2, Infinity, (...texts) => texts.join("")),
  "starts-with": ofStrings(2, 2, (text, part) => text.startsWith(part)),
  contains: ofStrings(2, 2, (text, part) => text.includes(part)),
  "substring-before": ofStrings(2, 2, (text, part) => text.substring(0, text.indexOf(part))),
  "substring-after": ofStrings(
    2,
    2,
    (text, part) => text.includes(part) ? text.slice(text.indexOf(part) + part.length) : "",
  ),
  substring: [2, 3, substring],
  "string-length": ofStrings(0, 1, (text) => [...text].length),
  "normalize-space": ofStrings(0, 1, (text) => text.match(/[^ \t\n\r]+/g)?.join(" ") ?? ""),
  translate: ofStrings(3, 3, (text, from, to) => {
    const [sources, targets] = [[...from], [...to]];
    return text.replace(
      /./gsu,
      (one) => sources.includes(one) ? targets[sources.indexOf(one)] ?? "" : one,
    );
  }),
  boolean: [1, 1, (_, value) => asBoolean(value)],
  not: [1, 1, (_, value) => !asBoolean(value)],
  true: [0, 0, () => true],
  false: [0, 0, () => false],
  lang: [1, 1, hasLanguage],
  number: [0, 1, (_, value) => asNumber(value)],
  sum: [1, 1, (_, nodes) => asNodes(nodes).reduce((sum, node) => sum + asNumber([node]), 0)],
  floor: ofNumber(Math.floor),
  ceiling: ofNumber(Math.ceil),
  round: ofNumber(Math.round),
}));
