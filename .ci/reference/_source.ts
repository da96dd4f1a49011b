/**
 * Restores from the source what `deno doc --json` leaves out: the labels of a tuple's elements,
 * together with their `?` and `...`, and the quotes of a string that is a default value.
 */
import type { Documented, Parameter, Type } from "./_nodes.ts";
import { printType } from "./_types.ts";

const LABEL = /^\s*(?<label>(?:\.\.\.)?\w+\??):/;

/** Returns the elements of the list that opens at `start`. */
function readElements(source: string, start: number): string[] {
  const elements = [""];
  let depth = 0;
  for (const [token] of source.slice(start + 1).matchAll(/=>|./gs)) {
    if ("([{<".includes(token)) depth++;
    if (")]}>".includes(token) && depth-- === 0) break;

    if (token === "," && depth === 0) elements.push("");
    else elements[elements.length - 1] += token;
  }
  return elements.filter((element) => element.trim() !== "");
}

/** Returns the labels of the first tuple in `source` that has these elements, if it has labels. */
function findLabels(source: string, types: Type[]): string[] | undefined {
  const withoutLayout = (text: string) => text.replace(/[\s;,|]/g, "");
  const wanted = types.map((type) => withoutLayout(printType(type))).join();

  for (const { index } of source.matchAll(/(?<![\w\]>)])\[/g)) {
    const elements = readElements(source, index);
    const found = elements.map((element) => withoutLayout(element.replace(LABEL, ""))).join();
    if (found !== wanted) continue;

    const labels = elements.flatMap((element) => LABEL.exec(element)?.groups?.["label"] ?? []);
    return labels.length === types.length ? labels : undefined;
  }
  return undefined;
}

/** Returns a parameter's default value as the source has it, if that is a literal. */
function findLiteral(source: string, name: string): string | undefined {
  const pattern = new RegExp(String.raw`\b${name}(?::(?:[^=]|=>)*)? =\s+(?<rest>.*)`);
  const rest = pattern.exec(source)?.groups?.["rest"] ?? "";
  return /^(?:"[^"]*"|-?\d[\w.]*|true|false|null|Infinity)(?=[,)]|$)/.exec(rest)?.[0];
}

/** Completes `node` and all that it holds. `source` begins at the declaration around it. */
export function restoreFromSource(node: unknown, source = ""): void {
  if (typeof node !== "object" || node === null) return;

  const { location } = node as Documented;
  if (location?.filename.startsWith("file:")) {
    const lines = Deno.readTextFileSync(new URL(location.filename)).split("\n");
    source = lines.slice(location.line).join("\n");
  }

  const type = node as Type;
  if (type.kind === "tuple") type.labels = findLabels(source, type.value);
  const parameter = node as Parameter;
  if (parameter.left?.name) parameter.literal = findLiteral(source, parameter.left.name);

  for (const child of Object.values(node)) restoreFromSource(child, source);
}
