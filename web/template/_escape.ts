/** Escapers for each context. */
import { plainJsonText } from "../response/json_text.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { canRunCode } from "./_address.ts";
import { type Context, isSafeAttributeName } from "./_context.ts";
import { BLOCKED_CSS, hasCssCode, isCssValue } from "./_css.ts";
import { SafeContent, type SafeKind } from "./safe_content.ts";

/** Returns whether the author has vouched for `value` as `kind`. */
export function isTrusted(value: unknown, kind: SafeKind): value is SafeContent {
  return value instanceof SafeContent && value.kind === kind;
}

/** Turns a value into what is written. */
export type Escaper = (value: unknown) => string;

/** Stands where a URL was refused. */
export const BLOCKED_URL = "about:invalid#blocked";

/** The text of a value, as it is written where nothing is escaped. */
export function toText(value: unknown): string {
  switch (typeof value) {
    case "string":
      return value;
    case "undefined":
      return "";
    case "function":
    case "symbol":
      throw new TypeError(`a ${typeof value} cannot be written`);
    case "object": {
      if (value === null) return "";
      if (value instanceof Promise) throw new TypeError("a promise cannot be written: await it");
      if (value instanceof Date) {
        return Number.isNaN(value.getTime()) ? "Invalid Date" : value.toISOString();
      }
      const { toString } = value as { toString?: unknown };
      if (
        typeof toString === "function" && toString !== Object.prototype.toString &&
        !Array.isArray(value)
      ) return String(value);
      return toJson(value);
    }
    default:
      return String(value);
  }
}

function toJson(value: unknown): string {
  try {
    return plainJsonText(value) ?? "null";
  } catch (error) {
    throw new TypeError(
      `this value has no JSON form: ${messageOf(error)}`,
    );
  }
}

const MARKUP = /[&<>"'`\0]/g;
const REPLACEMENTS: Readonly<Record<number, string>> = {
  0x00: "\ufffd",
  0x22: "&#34;",
  0x26: "&amp;",
  0x27: "&#39;",
  0x3c: "&lt;",
  0x3e: "&gt;",
  0x60: "&#96;",
};

const IS_MARKUP = /* @__PURE__ */ Array.from({ length: 128 }, (_, code) => code in REPLACEMENTS);
const SHORT_TEXT = 12;

/** Escapes text for element content and quoted attribute values alike. */
export function escapeMarkup(text: string): string {
  return text.length <= SHORT_TEXT && isPlain(text) ? text : replaceMarkup(text);
}

/** For a short text, a loop costs less than starting a regular expression. */
function isPlain(text: string): boolean {
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code < IS_MARKUP.length && IS_MARKUP[code] === true) return false;
  }
  return true;
}

function replaceMarkup(text: string): string {
  let escaped = "";
  let start = 0;
  // This is several times cheaper than `replace()`, and most values end at the first test.
  for (MARKUP.lastIndex = 0; MARKUP.test(text); start = MARKUP.lastIndex) {
    const at = MARKUP.lastIndex - 1;
    escaped = escaped + text.slice(start, at) + REPLACEMENTS[text.charCodeAt(at)];
  }
  return start === 0 ? text : escaped + text.slice(start);
}

/** `\uXXXX` for everything that could end a script, a string of any kind, or an attribute. */
function escapeJsString(value: unknown): string {
  return toText(value).replace(
    // deno-lint-ignore no-control-regex
    /[\u0000-\u001f"'`\\/<>&=+${}\u007f\u2028\u2029\ufeff]/g,
    unicodeEscape,
  );
}

function unicodeEscape(char: string): string {
  return "\\u" + char.charCodeAt(0).toString(16).padStart(4, "0");
}

function escapeJsRegexp(value: unknown): string {
  const escaped = toText(value).replace(
    // deno-lint-ignore no-control-regex
    /[\u0000-\u001f"'`\\/<>&=+$(){}[\]^.*?|\-\u007f\u2028\u2029\ufeff]/g,
    unicodeEscape,
  );
  // An empty expression would be read as the start of a line comment.
  return escaped === "" ? "(?:)" : escaped;
}

/** The sign of an exponent, as in `1e+21`, may be outside a string, where an escape is an error. */
const ESCAPED_IN_JSON = /[<>&'`=\u2028\u2029\u007f\ufeff]|\+(?:(?<!\de\+)|(?!\d))/g;

function jsValue(isJson: boolean): Escaper {
  return (value) => {
    if (value instanceof SafeContent) {
      if (value.kind === "js" && !isJson) return value.text;
      value = value.text;
    }
    if (typeof value === "bigint") return ` ${value}${isJson ? "" : "n"} `;
    const json = toJson(value).replace(ESCAPED_IN_JSON, unicodeEscape);
    const first = json.charCodeAt(0);
    // Spaces keep numbers and words from joining what is around them.
    return first === 0x22 || first === 0x5b || first === 0x7b ? json : ` ${json} `;
  };
}

/** All but the characters of ordinary prose. */
const ESCAPED_IN_CSS = /[^\w .,#%!?\-\u0080-\uffff]|[\u2028\u2029]/g;

/** Any character of a CSS string may be written as its code (CSS Syntax Level 3, section 2.1). */
function escapeCssString(value: unknown): string {
  const text = toText(value).replaceAll("\0", "\ufffd");
  return text.replace(ESCAPED_IN_CSS, (char) => `\\${char.charCodeAt(0).toString(16)} `);
}

function filterCss(value: unknown): string {
  const text = toText(value);
  // A `<` could end the element. After a neighbour's `url`, a `)` would count even within quotes.
  const dependsOnPlace = text.includes("<") || (/["']/.test(text) && text.includes(")"));
  return (!dependsOnPlace && isCssValue(text)) || isTrusted(value, "css") ? text : BLOCKED_CSS;
}

/** Filters the declarations that a `style` attribute begins with. */
function filterStyle(value: unknown): string {
  const text = toText(value);
  return !hasCssCode(text) || isTrusted(value, "css") ? text : BLOCKED_CSS;
}

function percentEncode(char: string): string {
  const encoded = encodeURIComponent(char);
  return encoded !== char ? encoded : "%" + char.charCodeAt(0).toString(16).toUpperCase();
}

/** Encodes what may not stand in a URL, and quotes and parentheses; escapes stay as they are. */
function normalizeUrl(text: string): string {
  return text.toWellFormed().replace(
    /%(?![\da-fA-F]{2})|[^\w\-.~:/?#[\]@!$&*+,;=%]/gu,
    percentEncode,
  );
}

function urlStart(value: unknown, element: string): string {
  if (isTrusted(value, "url")) return normalizeUrl(value.text);
  const text = toText(value);
  return canRunCode(text, element) ? BLOCKED_URL : normalizeUrl(text);
}

function urlListStart(value: unknown, element: string): string {
  const isVouchedFor = isTrusted(value, "url");
  const filter = (url: string) => isVouchedFor ? normalizeUrl(url) : urlStart(url, element);
  return toText(value).replace(/[^\t\n\f\r ]+/g, filter);
}

function urlInScheme(value: unknown): string {
  const text = normalizeUrl(toText(value));
  const end = text.search(/[/?#]/);
  if (end < 0) return text.replaceAll(":", "%3A");
  return text.slice(0, end).replaceAll(":", "%3A") + text.slice(end);
}

function urlPath(value: unknown): string {
  return normalizeUrl(toText(value));
}

function urlQuery(value: unknown): string {
  if (isTrusted(value, "url")) return normalizeUrl(value.text);
  return queryEscape(toText(value));
}

/** Percent-encodes everything but unreserved characters (RFC 3986, section 2.3). */
export function queryEscape(text: string): string {
  return encodeURIComponent(text.toWellFormed()).replace(/[!'()*]/g, percentEncode);
}

/**
 * One image of a `srcset` (WHATWG HTML, "Srcset attributes"). Its address runs to the next white
 * space, and only a comma at its end separates it from the next image.
 */
const IMAGE_CANDIDATE =
  /(?<url>[^\t\n\f\r ,](?:[^\t\n\f\r ]*[^\t\n\f\r ,])?)(?<descriptors>[^,]*)/g;

function isSafeImage(url: string, descriptors: string): boolean {
  const isSize = (word: string) => word === "" || /^[\d.]{1,16}[wxh]$/.test(word);
  return !canRunCode(url, "img") && descriptors.split(/[\t\n\f\r ]/).every(isSize);
}

function filterSrcset(value: unknown): string {
  const text = toText(value);
  if (isTrusted(value, "srcset")) return text;
  if (isTrusted(value, "url")) return normalizeUrl(text).replace(/^,|,$/g, "%2C");
  return text.replace(
    IMAGE_CANDIDATE,
    (image, url, descriptors) => isSafeImage(url, descriptors) ? image : BLOCKED_URL,
  );
}

/** HTML's dates and times have neither Temporal's annotations nor more than three decimals. */
function htmlTime(value: unknown): string {
  const text = toText(value);
  return typeof value === "object" ? text.replace(/\[.*|(?<=\.\d{3})\d+/g, "") : text;
}

function filterMetaContent(value: unknown): string {
  const text = toText(value);
  return /url\s*=|^\s*[\d.]+\s*[;,]/i.test(text) ? "blocked" : text;
}

function filterAnimation(value: unknown): string {
  const text = toText(value);
  // deno-lint-ignore no-control-regex
  const bare = text.replace(/[\u0000-\u0020]/g, "");
  return /(?:java|vb|live)script:|data:/i.test(bare) ? BLOCKED_URL : text;
}

function srcdoc(value: unknown): string {
  return isTrusted(value, "html") ? value.text : escapeMarkup(toText(value));
}

function htmlText(value: unknown): string {
  if (typeof value === "string") return escapeMarkup(value);
  if (typeof value === "number") return `${value}`;
  if (isTrusted(value, "html")) return value.text;
  return escapeMarkup(toText(value));
}

function attributeName(element: string): Escaper {
  return (value) => {
    if (isTrusted(value, "attribute")) return value.text;
    const text = toText(value).trim();
    if (text === "" || value === false) return "";
    return isSafeAttributeName(element, text) ? text : "data-blocked";
  };
}

const nothing: Escaper = () => "";
const plainText: Escaper = (value) => escapeMarkup(toText(value));

/**
 * The escaper for an action in `c`, and the context after it; a string is the reason why no value
 * can be written there.
 */
export function escaperFor(c: Context): { escape: Escaper; context: Context } | string {
  switch (c.html) {
    case "text":
      return { escape: htmlText, context: c };
    case "comment":
    case "bogus":
      return { escape: nothing, context: c };
    case "tag":
    case "afterName":
      return {
        escape: attributeName(c.element),
        context: { ...c, html: "dynamicName", attribute: "plain" },
      };
    case "attrName":
    case "dynamicName":
    case "nameEnd":
      return "an action cannot make up a part of an attribute's name";
    case "raw": {
      if (c.content === "text") return { escape: plainText, context: c };
      return codeEscaper(c, c.content);
    }
    default: {
      const inner = valueEscaper(c);
      if (typeof inner === "string") return inner;
      const { escape } = inner;
      return escape === plainText
        ? inner
        : { escape: (value) => escapeMarkup(escape(value)), context: inner.context };
    }
  }
}

function valueEscaper(c: Context): { escape: Escaper; context: Context } | string {
  switch (c.attribute) {
    case "plain":
      return { escape: plainText, context: c };
    case "time":
      return { escape: htmlTime, context: c };
    case "url":
    case "urlList":
      return urlEscaper(c);
    case "js":
      return codeEscaper(c, "js");
    case "css":
      if (c.hasStyleText) return codeEscaper(c, "css");
      return { escape: filterStyle, context: c };
    case "srcset":
      return { escape: filterSrcset, context: c };
    case "metaContent":
      return { escape: filterMetaContent, context: c };
    case "animation":
      return { escape: filterAnimation, context: c };
    case "srcdoc":
      return { escape: srcdoc, context: c };
    case "scriptType":
      return "the type of a script cannot be dynamic";
    case "forbidden":
      return "this attribute changes what others mean and cannot be dynamic";
  }
}

function urlEscaper(c: Context): { escape: Escaper; context: Context } | string {
  switch (c.urlPart) {
    case "start": {
      const filter = c.attribute === "urlList" ? urlListStart : urlStart;
      const element = c.attribute === "css" ? "style" : c.element;
      const escape: Escaper = (value) => filter(value, element);
      return { escape, context: { ...c, urlPart: "scheme", prefix: "" } };
    }
    case "scheme":
      return { escape: urlInScheme, context: { ...c, prefix: "" } };
    case "path":
      return { escape: urlPath, context: c };
    case "query":
      return { escape: urlQuery, context: c };
    case "code":
      return "a value cannot be written into a javascript: URL";
    case "unsettled":
    case "ambiguous":
      return "the part of the URL differs between the branches before";
  }
}

function codeEscaper(
  c: Context,
  content: "js" | "json" | "css",
): { escape: Escaper; context: Context } | string {
  if (content === "css") {
    switch (c.code) {
      case "blockComment":
        return { escape: nothing, context: c };
      case "double":
      case "single":
        return { escape: escapeCssString, context: c };
      case "url":
      case "urlDouble":
      case "urlSingle":
        return urlEscaper(c);
      default:
        return { escape: filterCss, context: c };
    }
  }
  switch (c.code) {
    case "code":
      return { escape: jsValue(content === "json"), context: { ...c, slash: "divide" } };
    case "regexp":
      return { escape: escapeJsRegexp, context: c };
    case "lineComment":
    case "blockComment":
      return { escape: nothing, context: c };
    default:
      return { escape: escapeJsString, context: c };
  }
}
