/** The names, texts and serialized forms of XML nodes. */
import type { XmlNode } from "../../types/xml.ts";

const ESCAPES: Record<string, string> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;" };

export function escapeText(text: string): string {
  return text.replace(/[&<>\r]/g, (one) => ESCAPES[one] ?? "&#x0d;");
}

/** An attribute with a blank before it. */
export function attributeText(name: string, value: string): string {
  const escaped = value.replace(
    /[&<>"\t\n\r]/g,
    (one) => ESCAPES[one] ?? `&#${one.charCodeAt(0)};`,
  );
  return ` ${name}="${escaped}"`;
}

export function isDeclaration({ name }: XmlNode): boolean {
  return name === "xmlns" || name.startsWith("xmlns:");
}

export function localName({ name }: XmlNode): string {
  return name.slice(name.indexOf(":") + 1);
}

/** The attribute that declares the namespace of an element or an attribute. */
function declarationOf(node: XmlNode): XmlNode | undefined {
  const colon = node.name.indexOf(":");
  if (colon < 0 && node.kind !== "element") return undefined;
  const wanted = colon < 0 ? "xmlns" : `xmlns:${node.name.slice(0, colon)}`;
  for (let at: XmlNode | undefined = node; at; at = at.parent) {
    const found = at.attributes.find(({ name }) => name === wanted);
    if (found) return found;
  }
}

export const XML_NAMESPACE = "http://www.w3.org/XML/1998/namespace";

export function namespaceOf(node: XmlNode): string {
  return node.name.startsWith("xml:") ? XML_NAMESPACE : declarationOf(node)?.value ?? "";
}

/** A node and all below it, in document order and without attributes. */
export function subtree(node: XmlNode): XmlNode[] {
  const found = [];
  for (const pending = [node]; pending.length > 0;) {
    const next = pending.pop()!;
    found.push(next);
    for (let i = next.children.length - 1; i >= 0; i--) pending.push(next.children[i]!);
  }
  return found;
}

export function isText({ kind }: XmlNode): boolean {
  return kind === "text" || kind === "cdata";
}

export function stringValue(node: XmlNode): string {
  if (node.children.length === 0) return node.value;
  return subtree(node).filter(isText).map(({ value }) => value).join("");
}

function markup(node: XmlNode, inherited: XmlNode[] = []): string {
  const { kind, name, value, attributes } = node;
  const content = node.children.map((child) => markup(child)).join("");
  if (kind === "root") return `${content}\n`;
  if (kind === "cdata") return `<![CDATA[${value}]]>`;
  if (kind === "comment") return `<!--${value}-->`;
  if (kind === "instruction") return `<?${name}${value && ` ${value}`}?>`;
  if (kind !== "element") return escapeText(value);
  const head = [
    ...attributes.filter(isDeclaration),
    ...inherited,
    ...attributes.filter((one) => !isDeclaration(one)),
  ].map((one) => attributeText(one.name, one.value)).join("");
  return content ? `<${name}${head}>${content}</${name}>` : `<${name}${head}/>`;
}

/** A node as XML of its own, which repeats the declarations that it needs from its ancestors. */
export function serialize(node: XmlNode): string {
  const declarations = subtree(node).flatMap((one) => [one, ...one.attributes])
    .flatMap((one) => declarationOf(one) ?? []).filter(({ order }) => order < node.order);
  return markup(node, [...new Set(declarations)]);
}
