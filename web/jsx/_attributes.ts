/** Writes attributes, each with the escaper that a template would use in its place. */
import {
  type AttributeKind,
  BLOCKED_URL,
  canRunCode,
  escapeMarkup,
  type Escaper,
  escaperFor,
  isBooleanAttribute,
  isTrusted,
  takesWords,
  TEXT,
  toText,
} from "../template/escaping.ts";
import { SafeContent } from "../template/safe_content.ts";
import { type Kind, kindOf } from "./_attribute_kind.ts";
import {
  warnOfCss,
  warnOfHandler,
  warnOfName,
  warnOfSrcset,
  warnOfUrl,
  withWarning,
} from "./_blocked.ts";
import { writeDeclarations } from "./_css.ts";
import { attributeName } from "./_names.ts";

const NOT_ATTRIBUTES: ReadonlySet<string> = new Set(["children", "key", "ref"]);
/** Also allows the prefixes of front-end libraries, as in `@click` and `:class`. */
const VALID_NAME = /^[a-z_:@][\w:.@-]*$/i;
/** A path on the same site with nothing to encode, which most links are. */
const PLAIN_PATH = /^\/[\w\-.~/?=#]*$/;
/** The start of a `<meta>` content that redirects, up to its address. */
const REFRESH = /^\s*[\d.]+[\s;,]+(?:url\s*=\s*)?["']?/i;

/** Writes one attribute of one tag. */
export interface AttributeWriter {
  /** Returns ` name="value"`, ` name` or nothing. */
  readonly write: (value: unknown) => string;
  /** The text before a value, ` name="`. It is empty if the attribute never has a value. */
  readonly start: string;
  /** `start` after the quote that ends another value. */
  readonly startAfterValue: string;
  /** Returns the text between the quotes. */
  readonly escape: Escaper;
}

/** Returns the writer of an attribute that never has a value. */
function withoutValue(write: AttributeWriter["write"]): AttributeWriter {
  return { write, start: "", startAfterValue: "", escape: toText };
}

/** Returns the writer of a prop on an element, whose name is in lower case. */
export function attributeWriter(element: string, prop: string): AttributeWriter {
  if (NOT_ATTRIBUTES.has(prop)) return withoutValue(() => "");
  if (prop === "dangerouslySetInnerHTML") return withoutValue(refuseInnerHtml);
  if (!VALID_NAME.test(prop)) {
    warnOfName(`<${element}>`);
    return withoutValue(() => " data-blocked");
  }

  const name = attributeName(prop);
  const bare = ` ${name}`;
  const lowerCase = name.toLowerCase();
  if (isBooleanAttribute(element, lowerCase)) return withoutValue((value) => value ? bare : "");

  const start = `${bare}="`;
  const hasWords = takesWords(element, lowerCase);
  const whenTrue = hasWords ? `${start}true"` : bare;
  const whenFalse = hasWords ? `${start}false"` : "";
  const kind = kindOf(element, lowerCase);
  const place = `<${element} ${name}>`;
  const escape = valueEscaper(element, kind, place);
  const write = (value: unknown): string => {
    if (typeof value === "string") return start + escape(value) + '"';
    if (value === undefined || value === null) return "";
    if (typeof value === "boolean") return value ? whenTrue : whenFalse;
    if (typeof value === "function" || value instanceof Promise) {
      const type = value instanceof Promise ? "promise" : "function";
      throw new TypeError(`Cannot write the attribute ${name}: its value is a ${type}`);
    }
    return start + escape(value) + '"';
  };
  return { write, start, startAfterValue: ['"', start].join(""), escape };
}

/** A spread of parsed JSON could bring this prop, so it does not prove that the author trusts it. */
function refuseInnerHtml(): never {
  throw new TypeError("Cannot write dangerouslySetInnerHTML: pass safeHtml(html) as a child");
}

function templateEscaper(element: string, attribute: AttributeKind): Escaper {
  const found = escaperFor({ ...TEXT, html: "value", delimiter: '"', element, attribute });
  // Templates allow these attributes only as literals, which JSX cannot tell from variables.
  return typeof found === "string" ? (value) => escapeMarkup(toText(value)) : found.escape;
}

function valueEscaper(element: string, kind: Kind, place: string): Escaper {
  if (kind === "guess" || kind === "guessedList") {
    return withWarning(
      (value) => escapeGuess(value, element, kind === "guessedList"),
      warnOfUrl,
      place,
    );
  }

  const escape = templateEscaper(element, kind);
  const escapeUrl = withWarning(escape, warnOfUrl, place);
  switch (kind) {
    case "plain":
      return escapePlain;
    case "url":
      return (value) =>
        typeof value === "string" && PLAIN_PATH.test(value) ? value : escapeUrl(value);
    case "urlList":
      return escapeUrl;
    case "srcset":
      return withWarning(escape, warnOfSrcset, place);
    case "js":
      return (value) => {
        if (typeof value === "string") warnOfHandler(place);
        return escape(value);
      };
    case "css": {
      const escapeText = withWarning(escape, warnOfCss, place);
      return (value) => isStyleObject(value) ? writeDeclarations(value, place) : escapeText(value);
    }
    case "metaContent":
      return withWarning(escapeMetaContent, warnOfUrl, place);
    case "animation":
      // A template's author would write such an address as a literal.
      return (value) => isTrusted(value, "url") ? escapeMarkup(value.text) : escapeUrl(value);
    default:
      return escape;
  }
}

function escapeGuess(value: unknown, element: string, isList: boolean): string {
  const text = toText(value);
  if (isTrusted(value, "url") || (isList && isTrusted(value, "srcset"))) return escapeMarkup(text);

  // Each piece keeps its comma, which may be the end of a `data:` address's type.
  const urls = isList ? text.split(/(?<=,)/) : [text];
  return urls.some((url) => canRunCode(url, element)) ? BLOCKED_URL : escapeMarkup(text);
}

function escapeMetaContent(value: unknown): string {
  const text = toText(value);
  const start = REFRESH.exec(text)?.[0];
  const runsCode = start !== undefined && canRunCode(text.slice(start.length), "meta");
  return runsCode && !isTrusted(value, "url") ? BLOCKED_URL : escapeMarkup(text);
}

function escapePlain(value: unknown): string {
  if (typeof value === "string") return escapeMarkup(value);
  return typeof value === "number" ? `${value}` : escapeMarkup(toText(value));
}

function isStyleObject(value: unknown): value is object {
  return typeof value === "object" && !(value instanceof SafeContent) && !Array.isArray(value);
}
