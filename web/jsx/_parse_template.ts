/**
 * Reads the markup that `precompile` has joined back into a tree. The transform's output is
 * regular: every tag but a void one is closed, and every value is in double quotes.
 */
import { VOID_ELEMENTS } from "./_names.ts";

/** The place of one of the template's values. */
export interface Hole {
  readonly index: number;
}

export interface Attribute {
  readonly name: string;
  readonly value: unknown;
}

export interface TagNode {
  readonly name: string;
  readonly attributes: (Attribute | Hole)[];
  readonly children: TemplateNode[];
}

/** Text is unescaped. */
export type TemplateNode = string | Hole | TagNode;

const IN_CONTENT = /<\/[^>]+>|<(?<name>[^ >]+)|(?<text>[^<]+)/y;
const IN_TAG = / +|(?<end>>)|(?<name>[^ =>]+)(?:="(?<value>[^"]*)")?/y;
const ENTITIES: Readonly<Record<string, string>> = {
  "&amp;": "&",
  "&lt;": "<",
  "&gt;": ">",
  "&quot;": '"',
  "&#39;": "'",
};

function unescape(text: string): string {
  return text.replace(/&(?:amp|lt|gt|quot|#39);/g, (entity) => ENTITIES[entity]!);
}

/** Returns the nodes at the top of a template. */
export function parseTemplate(strings: readonly string[]): TemplateNode[] {
  const root: TagNode = { name: "", attributes: [], children: [] };
  const open = [root];
  let isInTag = false;

  for (const [index, source] of strings.entries()) {
    for (let at = 0; at < source.length;) {
      const pattern: RegExp = isInTag ? IN_TAG : IN_CONTENT;
      pattern.lastIndex = at;
      const groups = pattern.exec(source)?.groups;
      const parent = open.at(-1);
      if (groups === undefined || parent === undefined) throw malformed();
      at = pattern.lastIndex;

      const { name, text, value, end } = groups;
      if (end !== undefined) {
        isInTag = false;
        if (VOID_ELEMENTS.has(parent.name)) open.pop();
      } else if (isInTag) {
        if (name === undefined) continue;
        parent.attributes.push({ name, value: value === undefined ? true : unescape(value) });
      } else if (name !== undefined) {
        const tag: TagNode = { name, attributes: [], children: [] };
        parent.children.push(tag);
        open.push(tag);
        isInTag = true;
      } else if (text !== undefined) {
        parent.children.push(unescape(text));
      } else {
        open.pop();
      }
    }

    if (index === strings.length - 1) break;
    open.at(-1)?.[isInTag ? "attributes" : "children"].push({ index });
  }

  if (open.length !== 1) throw malformed();
  return root.children;
}

function malformed(): TypeError {
  return new TypeError("Cannot read the markup: jsxTemplate() takes only the output of precompile");
}
