/** JSON as a tree whose branches open. */
import { element } from "./dom.ts";

const MAX_BRANCHES = 500;

/** A number with its digits as they were written. */
class Digits {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Makes a node of a tree. Its children are made when it is first opened. */
function branchOf(label: string, value: unknown, isOpen: boolean): HTMLElement {
  if (typeof value !== "object" || value === null || value instanceof Digits) {
    return element(
      "div",
      {},
      element("span", { className: "muted" }, label),
      value instanceof Digits ? value.text : JSON.stringify(value),
    );
  }
  const entries = Object.entries(value);
  const size = Array.isArray(value) ? "[" + entries.length + "]" : "{" + entries.length + "}";
  const node = element("details", { open: isOpen }, element("summary", {}, label + size));
  node.addEventListener("toggle", () =>
    node.append(
      ...entries.slice(0, MAX_BRANCHES).map(([key, inner]) => branchOf(key + ": ", inner, false)),
      entries.length > MAX_BRANCHES ? "and " + (entries.length - MAX_BRANCHES) + " more" : "",
    ), { once: true });
  return node;
}

/** Makes the tree of a JSON text. Numbers keep all their digits. */
export function jsonTree(text: string): HTMLElement {
  const keepDigits = (_: string, value: unknown, context?: { source: string }) =>
    typeof value === "number" ? new Digits(context?.source ?? String(value)) : value;
  return branchOf("", JSON.parse(text, keepDigits), true);
}
