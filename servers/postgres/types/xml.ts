/** `xml`, held as its text, and its tree. Input is checked for the shape of tags, their nesting and references. */
import { SqlError } from "../sql_error.ts";
import { identity } from "./identity.ts";
import { Scanner } from "./scanner.ts";
import { stringType } from "./text.ts";
import type { Type } from "./type.ts";

/** A node of the XPath data model. Namespace declarations are among the attributes. */
export interface XmlNode {
  readonly kind: "root" | "element" | "attribute" | "text" | "cdata" | "comment" | "instruction";
  /** The name as written, with its prefix. */
  readonly name: string;
  /** The content of a node without children, with its references resolved. */
  value: string;
  readonly parent: XmlNode | undefined;
  readonly children: XmlNode[];
  readonly attributes: XmlNode[];
  /** The place in document order. */
  readonly order: number;
}

const TEXT = /[^<&]+|&(?:lt|gt|amp|apos|quot|#\d+|#x[\da-fA-F]+);/y;
const OPAQUE = /<!--(.*?)-->|<!\[CDATA\[(.*?)\]\]>|<\?([^\s?]*)\s*(.*?)\?>|<!DOCTYPE[^[>]*>/sy;
const NAME = /[:A-Z_a-z\u00c0-\uffff][\w:.\u00b7\u00c0-\uffff-]*/y;
const ATTRIBUTE_VALUE = /\s*=\s*(?:"([^"<]*)"|'([^'<]*)')/y;
const ENTITIES: Record<string, string> = { lt: "<", gt: ">", amp: "&", apos: "'", quot: '"' };

function resolveReferences(text: string): string {
  return text.replace(/&(?:(lt|gt|amp|apos|quot)|#(\d+|x[\da-fA-F]+));/g, (_, name, digits) => {
    if (name) return ENTITIES[name]!;
    const code = Number(`0${digits}`);
    return code > 0 && code <= 0x10ffff ? String.fromCodePoint(code).toWellFormed() : "\ufffd";
  });
}

function newNode(
  kind: XmlNode["kind"],
  parent: XmlNode | undefined,
  order: number,
  name = "",
  value = "",
): XmlNode {
  const node: XmlNode = { kind, name, value, parent, children: [], attributes: [], order };
  parent?.[kind === "attribute" ? "attributes" : "children"].push(node);
  return node;
}

/** Reads text, a comment, a CDATA section or a declaration, if one comes next. */
function readLeaf(scanner: Scanner, parent: XmlNode): boolean {
  const text = scanner.match(TEXT)?.[0];
  if (text) {
    const last = parent.children.at(-1);
    const node = last?.kind === "text" ? last : newNode("text", parent, scanner.at);
    node.value += resolveReferences(text.replace(/\r\n?/g, "\n"));
    return true;
  }
  const [whole, comment, data, target, content] = scanner.match(OPAQUE) ?? [];
  if (comment !== undefined) newNode("comment", parent, scanner.at, "", comment);
  else if (data !== undefined) newNode("cdata", parent, scanner.at, "", data);
  else if (target && target !== "xml") newNode("instruction", parent, scanner.at, target, content);
  return whole !== undefined;
}

/** The root of the tree, unless the content is not well formed. No entity is ever loaded. */
export function parseXml(text: string): XmlNode | undefined {
  const root = newNode("root", undefined, 0);
  let open = root;
  for (const scanner = new Scanner(text); !scanner.done;) {
    if (readLeaf(scanner, open)) continue;
    const start = scanner.match(/<\/?/y)?.[0];
    const name = start && scanner.match(NAME)?.[0];
    if (!name || start === "</" && open.name !== name) return undefined;
    if (start === "</") open = open.parent!;
    else {
      const element = newNode("element", open, scanner.at, name);
      for (let key; (key = scanner.skipSpace().match(NAME));) {
        const quoted = scanner.match(ATTRIBUTE_VALUE);
        if (!quoted) return undefined;
        const value = resolveReferences((quoted[1] ?? quoted[2]!).replace(/\r\n|[\t\n\r]/g, " "));
        newNode("attribute", element, scanner.at, key[0], value);
      }
      if (!scanner.accept("/")) open = element;
    }
    if (!scanner.skipSpace().accept(">")) return undefined;
  }
  return open === root ? root : undefined;
}

/** Like {@linkcode parseXml}, for content that has one element and no text around it. */
export function parseXmlDocument(text: string): XmlNode | undefined {
  const root = parseXml(text);
  if (!root) return undefined;
  const children = root.children.filter(({ kind, value }) => kind !== "text" || /\S/.test(value));
  const content = children.filter(({ kind }) => kind !== "comment" && kind !== "instruction");
  if (content.length !== 1 || content[0]!.kind !== "element") return undefined;
  root.children.length = 0;
  for (const child of children) root.children.push(child);
  return root;
}

interface Declared {
  version: string | undefined;
  standalone: string | undefined;
  body: string;
}

export function splitDeclaration(text: string): Declared {
  const declaration = /^<\?xml\s[^>]*\?>/.exec(text)?.[0] ?? "";
  return {
    version: /version\s*=\s*["']([^"']*)/.exec(declaration)?.[1],
    standalone: /standalone\s*=\s*["']([^"']*)/.exec(declaration)?.[1],
    body: text.slice(declaration.length),
  };
}

export function withDeclaration({ version = "1.0", standalone, body }: Declared): string {
  if (version === "1.0" && !standalone) return body;
  return `<?xml version="${version}"${standalone ? ` standalone="${standalone}"` : ""}?>${body}`;
}

/** The output has a declaration only if that says more than the defaults, and never names an encoding. */
function formatXml(text: string): string {
  const declared = splitDeclaration(text);
  const result = withDeclaration(declared);
  return result === declared.body ? result.replace(/^\n/, "") : result;
}

function hasRepeatedAttribute(root: XmlNode): boolean {
  for (const waiting = [root]; waiting.length > 0;) {
    const { attributes, children } = waiting.pop()!;
    if (new Set(attributes.map(({ name }) => name)).size < attributes.length) return true;
    for (const child of children) if (child.kind === "element") waiting.push(child);
  }
  return false;
}

const plain = stringType(identity("xml", [142, 143], "U", -1), (text) => {
  const root = parseXml(text);
  if (root && !hasRepeatedAttribute(root)) return text;
  throw new SqlError("2200N", "invalid XML content");
});

export const xml: Type<string> = {
  ...plain,
  parse: (input, context) => context.readsStored ? input : plain.parse(input, context),
  format: (text, context) => context.readsStored ? text : formatXml(text),
  send: (text, context) => plain.send!(formatXml(text), context),
};
