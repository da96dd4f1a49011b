/** Writes attributes, each with the escaper that a template would use in its place. */
import {
  type AttributeKind,
  BLOCKED_URL,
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
import { warnOfHandler, warnOfName, warnOfSrcset, warnOfUrl, withWarning } from "./_blocked.ts";
import { escapeCss, isValueWithStrings, withUnit } from "./_css.ts";
import { attributeName } from "./_names.ts";

const NOT_ATTRIBUTES: ReadonlySet<string> = new Set(["children", "key", "ref"]);
/** Also allows the prefixes of front-end libraries, as in `@click` and `:class`. */
const VALID_NAME = /^[a-z_:@][\w:.@-]*$/i;
/** A path on the same site with nothing to encode, which most links are. */
const PLAIN_PATH = /^\/[\w\-.~/?=#]*$/;
const CSS_PROPERTY = /^-{0,2}[a-z][\w-]*$/i;
/** Browsers skip these at the start of an address, and some of them within its scheme. */
// deno-lint-ignore no-control-regex
const SKIPPED_IN_URL = /^[\u0000-\u0020]+|[\t\n\r]/g;
/** Any `data:` but a bitmap can be loaded as a script or a document. */
const RUNS_CODE = /^(?:(?:java|vb|live)script:|data:(?!image\/(?:avif|gif|jpeg|png|webp)[;,]))/i;

/** Writes one attribute of one tag. */
export interface AttributeWriter {
  /** Returns ` name="value"`, ` name` or nothing. */
  readonly write: (value: unknown) => string;
  /** The text before a value, ` name="`. It is empty if the attribute never has a value. */
  readonly start: string;
  /** Returns the text between the quotes. */
  readonly escape: Escaper;
}

/** Returns the writer of an attribute that never has a value. */
function withoutValue(write: AttributeWriter["write"]): AttributeWriter {
  return { write, start: "", escape: toText };
}

/**
 * Returns the writer of a prop on an element, whose name is in lower case.
 *
 * @param isRefresh Whether the element is a `<meta>` whose content can redirect.
 */
export function attributeWriter(element: string, prop: string, isRefresh = false): AttributeWriter {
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
  const escape = valueEscaper(kind === "metaContent" && !isRefresh ? "plain" : kind, place);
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
  return { write, start, escape };
}

/** A spread of parsed JSON could bring this prop, so it does not prove that the author trusts it. */
function refuseInnerHtml(): never {
  throw new TypeError("Cannot write dangerouslySetInnerHTML: pass safeHtml(html) as a child");
}

function templateEscaper(attribute: AttributeKind): Escaper {
  const found = escaperFor({ ...TEXT, html: "value", delimiter: '"', attribute });
  // Templates allow these attributes only as literals, which JSX cannot tell from variables.
  return typeof found === "string" ? (value) => escapeMarkup(toText(value)) : found.escape;
}

function valueEscaper(kind: Kind, place: string): Escaper {
  if (kind === "guess" || kind === "guessedList") {
    return withWarning((value) => escapeGuess(value, kind === "guessedList"), warnOfUrl, place);
  }

  const escape = templateEscaper(kind);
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
      const escapeValue: Escaper = (value) => escapeCss(value, escape, place);
      return (value) =>
        isStyleObject(value) ? declarations(value, escapeValue) : escapeValue(value);
    }
    case "metaContent":
    case "animation":
      // A template's author would write a redirect as a literal.
      return (value) => isTrusted(value, "url") ? escapeMarkup(value.text) : escapeUrl(value);
    default:
      return escape;
  }
}

function escapeGuess(value: unknown, isList: boolean): string {
  const text = toText(value);
  if (isTrusted(value, "url") || (isList && isTrusted(value, "srcset"))) return escapeMarkup(text);

  const urls = isList ? text.split(",") : [text];
  const runsCode = urls.some((url) => RUNS_CODE.test(url.replace(SKIPPED_IN_URL, "")));
  return runsCode ? BLOCKED_URL : escapeMarkup(text);
}

function escapePlain(value: unknown): string {
  if (typeof value === "string") return escapeMarkup(value);
  return typeof value === "number" ? `${value}` : escapeMarkup(toText(value));
}

function isStyleObject(value: unknown): value is object {
  return typeof value === "object" && !(value instanceof SafeContent) && !Array.isArray(value);
}

function declarations(style: object, escape: Escaper): string {
  const written: string[] = [];
  for (const [key, value] of Object.entries(style)) {
    const isAbsent = value === undefined || value === null || value === false || value === "";
    if (isAbsent || !CSS_PROPERTY.test(key)) continue;

    // Custom properties are case-sensitive.
    const isCustom = key.startsWith("--");
    const property = isCustom ? key : key.replace(/[A-Z]/g, "-$&").toLowerCase();
    // A custom property can end up where a string is an address, as in `image-set()`.
    const hasStrings = !isCustom && typeof value === "string" && isValueWithStrings(value);
    const sized = !isCustom && typeof value === "number" ? withUnit(property, value) : value;
    written.push(`${property}:${hasStrings ? escapeMarkup(value) : escape(sized)}`);
  }
  return written.join(";");
}
