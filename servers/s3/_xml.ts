/** The XML of S3's requests and responses: elements and text, without DTDs (XML 1.0). */
import { S3Error } from "./s3_error.ts";

const NAMESPACE = "http://s3.amazonaws.com/doc/2006-03-01/";
const WITHOUT_NAMESPACE = ["Error", "PostResponse"];
const DECLARATION = '<?xml version="1.0" encoding="UTF-8"?>\n';
const MAX_DEPTH = 16;
/** Enough for the 10,000 parts of an upload. */
const MAX_ELEMENTS = 100_000;

const ENTITIES = new Map([["lt", "<"], ["gt", ">"], ["amp", "&"], ["quot", '"'], ["apos", "'"]]);
const TOKEN = new RegExp(
  [
    /(?<text>[^<]+)/,
    /<\/(?<end>[\w:.-]+)\s*>/,
    /<(?<start>[\w:.-]+)(?:\s+[\w:.-]+\s*=\s*(?:"[^"<]*"|'[^'<]*')){0,32}\s*(?<slash>\/)?>/,
    /<!\[CDATA\[(?<data>[^]*?)\]\]>/,
    /<!--[^]*?-->|<\?[^]*?\?>/,
  ].map(({ source }) => source).join("|"),
  "y",
);
// deno-lint-ignore no-control-regex
const ESCAPED = /[&<>"\x00-\x1f]/g;

/** An element of a parsed document. */
export class XmlElement {
  /** Its name, without a namespace's prefix. */
  readonly name: string;
  readonly children: XmlElement[] = [];
  text = "";

  constructor(name: string) {
    this.name = name.slice(name.indexOf(":") + 1);
  }

  /** Returns the children of a name. */
  all(name: string): XmlElement[] {
    return this.children.filter((child) => child.name === name);
  }

  /** Returns the first child of a name. */
  child(name: string): XmlElement | undefined {
    return this.children.find((child) => child.name === name);
  }

  /** Returns the text of the first child of a name. */
  textOf(name: string): string | undefined {
    return this.child(name)?.text;
  }

  /** Returns the texts of the children of a name. */
  textsOf(name: string): string[] {
    return this.all(name).map(({ text }) => text);
  }
}

/** Returns the error for a document that is not what its operation takes. */
export function malformedXml(reason: string): S3Error {
  return new S3Error("MalformedXML", `Cannot read the XML: ${reason}.`);
}

function unescape(text: string): string {
  return text.replace(/&(?:(#?\w+);)?/g, (reference, name = "") => {
    const entity = ENTITIES.get(name);
    if (entity !== undefined) return entity;

    const isNumeric = /^#(?:\d+|x[\da-fA-F]+)$/.test(name);
    const codePoint = isNumeric ? Number(`0${name.slice(1)}`) : Infinity;
    if (codePoint > 0x10ffff) throw malformedXml(`${reference.slice(0, 20)} is not a character`);
    return String.fromCodePoint(codePoint);
  });
}

/**
 * Parses a document, and returns its root. Attributes are skipped.
 *
 * @throws {S3Error} `MalformedXML`, also if the root has none of `rootNames`.
 */
export function parseXml(source: string, ...rootNames: string[]): XmlElement {
  const document = new XmlElement("");
  const open = [{ tag: "", element: document }];
  let elements = 0;

  for (TOKEN.lastIndex = 0; TOKEN.lastIndex < source.length;) {
    const offset = TOKEN.lastIndex;
    const token = TOKEN.exec(source)?.groups;
    if (token === undefined) throw malformedXml(`there is invalid markup at offset ${offset}`);

    const { tag, element: parent } = open.at(-1)!;
    if (token.start !== undefined) {
      if (open.length > MAX_DEPTH || ++elements > MAX_ELEMENTS) {
        throw malformedXml("it is too large");
      }
      const element = new XmlElement(token.start);
      parent.children.push(element);
      if (token.slash === undefined) open.push({ tag: token.start, element });
    } else if (token.end !== undefined) {
      if (token.end !== tag) throw malformedXml(`the end tag at offset ${offset} does not match`);
      open.pop();
    } else {
      parent.text += token.data ?? unescape(token.text ?? "");
    }
  }

  const [root, ...others] = document.children;
  const isWhole = open.length === 1 && others.length === 0 && document.text.trim() === "";
  if (root === undefined || !isWhole || !rootNames.includes(root.name)) {
    throw malformedXml(`it must be one element ${rootNames[0]}`);
  }
  return root;
}

/** The contents of an element. A list repeats the element, and `undefined` leaves it out. */
export type XmlValue = string | number | boolean | undefined | XmlFields | readonly XmlValue[];

/**
 * Children by name. A name may be followed by a space and attributes. The empty name adds its contents
 * without an element around them, for a list of elements of several names.
 */
export interface XmlFields {
  readonly [name: string]: XmlValue;
}

function escape(character: string): string {
  if (character === '"') return "&quot;";
  if (character === "&") return "&amp;";
  if (character === "<") return "&lt;";
  return character === ">" ? "&gt;" : `&#x${character.charCodeAt(0).toString(16)};`;
}

function writeElement(tag: string, value: XmlValue): string {
  if (value === undefined) return "";
  if (Array.isArray(value)) return value.map((item) => writeElement(tag, item)).join("");

  let contents = "";
  if (typeof value === "object") {
    for (const name in value) contents += writeElement(name, (value as XmlFields)[name]);
  } else {
    contents = String(value).replace(ESCAPED, escape);
  }
  if (tag === "") return contents;

  const space = tag.indexOf(" ");
  return `<${tag}>${contents}</${space < 0 ? tag : tag.slice(0, space)}>`;
}

/** Writes a document. */
export function writeXml(root: string, value: XmlValue): string {
  const tag = WITHOUT_NAMESPACE.includes(root) ? root : `${root} xmlns="${NAMESPACE}"`;
  return DECLARATION + writeElement(tag, value);
}
