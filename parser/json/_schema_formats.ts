/**
 * The formats of JSON Schema 2020-12 (validation, section 7.3), of OpenAPI and of Ajv. `idn-email` and
 * `idn-hostname` are absent, since they need the tables of IDNA2008.
 */
import { decimalOf, isNumeric, type Numeric } from "./_decimal.ts";
import { isBase64 } from "./_schema_encodings.ts";

const MINUTES_PER_DAY = 1_440;
const MAX_HOSTNAME_LENGTH = 253;
const IPV6_GROUPS = 8;

const DATE = /^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])$/;
const DAYS_IN_EVERY_MONTH = 28;
/** Most valid values have these forms, which one pattern decides. */
const USUAL_DATE_TIME =
  /^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.\d+)?Z$/;
const USUAL_EMAIL = /^[\w+-]+(?:\.[\w+-]+)*@[a-z\d]+(?:[.-][a-z\d]+)*$/i;
const USUAL_URI = /^https?:\/\/[\w.-]+(?::\d+)?(?:[/?][\w.~!$&'()*+,;=:@/?-]*)?$/;
const TIME =
  /^(?<clock>(?:[01]\d|2[0-3]):[0-5]\d):(?<second>[0-5]\d|60)(?:\.\d+)?(?:Z|(?<sign>[+-])(?<offset>(?:[01]\d|2[0-3]):[0-5]\d))$/i;

// RFC 3339, appendix A.
const DURATION_TIME = String.raw`T(?:\d+H(?:\d+M(?:\d+S)?)?|\d+M(?:\d+S)?|\d+S)`;
const DURATION_DATE = String.raw`(?:\d+Y(?:\d+M(?:\d+D)?)?|\d+M(?:\d+D)?|\d+D)`;
const DURATION = new RegExp(
  String.raw`^P(?:${DURATION_DATE}(?:${DURATION_TIME})?|${DURATION_TIME}|\d+W)$`,
);

const OCTET = /^(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)$/;
const LABEL = /^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/i;
const ATOM = /^[\w!#$%&'*+/=?^`{|}~-]+$/;
const QUOTED_STRING = /^"(?:[ !#-[\]-~]|\\[ -~])*"$/;
/** RFC 5321, section 4.5.3.1.1. */
const MAX_LOCAL_PART_LENGTH = 64;

const URI_PARTS =
  /^(?:(?<scheme>[^:/?#]*):)?(?:\/\/(?<authority>[^/?#]*))?(?<path>[^?#]*)(?:\?(?<query>[^#]*))?(?:#(?<fragment>.*))?$/s;
const AUTHORITY = /^(?:(?<user>[^@]*)@)?(?:\[(?<literal>[^\]]*)\]|(?<host>[^:@]*))(?::\d*)?$/;
const SCHEME = /^[a-z][a-z\d+.-]*$/i;
const FUTURE_ADDRESS = /^v[\da-f]+\.[\w.~!$&'()*+,;=:-]+$/i;
const NOT_IN_URI = /[^\w.~!$&'()*+,;=:@/?%-]|%(?![\dA-Fa-f]{2})/;
/** The characters that RFC 3987 adds to those of a URI, and those that it adds in a query only. */
const INTERNATIONAL = /[^\0-\x9f\p{Cs}\p{Co}\p{Noncharacter_Code_Point}\ufff0-\ufffd]/gu;
const PRIVATE_USE = /\p{Co}/gu;

// RFC 6570, section 2.
const TEMPLATE_EXPRESSION = /\{[+#./;?&=,!@|]?(?<variables>[^{}]*)\}/g;
const TEMPLATE_VARIABLE = /^(?:\w|%[\da-f]{2})(?:\.?(?:\w|%[\da-f]{2}))*(?::[1-9]\d{0,3}|\*)?$/i;
const NOT_IN_TEMPLATE = /[\0- "<>\\^`{|}\x7f-\x9f]|%(?![\da-f]{2})/i;

function isDate(text: string): boolean {
  if (!DATE.test(text)) return false;
  const day = Number(text.slice(8));
  if (day <= DAYS_IN_EVERY_MONTH) return true;

  // A day that does not exist rolls over into the next month.
  const date = new Date(0);
  date.setUTCFullYear(Number(text.slice(0, 4)), Number(text.slice(5, 7)) - 1, day);
  return date.getUTCDate() === day;
}

function minutesOf(clock: string): number {
  return Number(clock.slice(0, 2)) * 60 + Number(clock.slice(3));
}

function isTime(text: string): boolean {
  const parts = TIME.exec(text)?.groups;
  if (parts === undefined) return false;
  if (parts.second !== "60") return true;

  // A leap second ends a day of UTC.
  const offset = minutesOf(parts.offset ?? "00:00") * (parts.sign === "-" ? -1 : 1);
  return (minutesOf(parts.clock!) - offset + 1) % MINUTES_PER_DAY === 0;
}

function isDateTime(text: string): boolean {
  if (USUAL_DATE_TIME.test(text)) return true;
  return isDate(text.slice(0, 10)) && /[Tt]/.test(text.charAt(10)) && isTime(text.slice(11));
}

/** ISO 8601 also allows a local time, which has no offset. */
function withOffset(text: string): string {
  return /(?:Z|[+-]\d\d:\d\d)$/i.test(text) ? text : `${text}Z`;
}

function isIpv4(text: string): boolean {
  const octets = text.split(".", 5);
  return octets.length === 4 && octets.every((octet) => OCTET.test(octet));
}

function isIpv6(text: string): boolean {
  const tailStart = text.lastIndexOf(":") + 1;
  const hexadecimal = isIpv4(text.slice(tailStart)) ? `${text.slice(0, tailStart)}0:0` : text;

  const halves = hexadecimal.split("::", 3);
  const groups = halves.flatMap((half) => half === "" ? [] : half.split(":", IPV6_GROUPS + 1));
  if (halves.length > 2 || !groups.every((group) => /^[\da-f]{1,4}$/i.test(group))) return false;
  return halves.length === 2 ? groups.length < IPV6_GROUPS : groups.length === IPV6_GROUPS;
}

function isHostname(text: string): boolean {
  return text.length <= MAX_HOSTNAME_LENGTH && text.split(".").every((label) => LABEL.test(label));
}

/** RFC 5321, section 4.1.2. */
function isEmail(text: string): boolean {
  if (text.length <= MAX_LOCAL_PART_LENGTH && USUAL_EMAIL.test(text)) return true;

  const at = text.lastIndexOf("@");
  if (at < 0 || at > MAX_LOCAL_PART_LENGTH) return false;

  const local = text.slice(0, at);
  if (!QUOTED_STRING.test(local) && !local.split(".").every((atom) => ATOM.test(atom))) {
    return false;
  }

  const domain = text.slice(at + 1);
  if (!domain.startsWith("[") || !domain.endsWith("]")) return isHostname(domain);
  const address = domain.slice(1, -1);
  return /^IPv6:/i.test(address) ? isIpv6(address.slice("IPv6:".length)) : isIpv4(address);
}

/** RFC 3986, section 4.1. */
function isUriReference(text: string): boolean {
  if (USUAL_URI.test(text)) return true;

  const { scheme, authority = "", path, query, fragment } = URI_PARTS.exec(text)!.groups!;
  if (scheme !== undefined && !SCHEME.test(scheme)) return false;

  const server = AUTHORITY.exec(authority)?.groups;
  if (server === undefined) return false;
  const { user, literal, host } = server;
  if (literal !== undefined && !isIpv6(literal) && !FUTURE_ADDRESS.test(literal)) return false;

  return [user, host, path, query, fragment].every((part = "") => !NOT_IN_URI.test(part));
}

function isUri(text: string): boolean {
  return /^[^:/?#]+:/.test(text) && isUriReference(text);
}

/** Replaces what only an IRI may contain by a character that a URI allows in the same places. */
function asUri(iri: string): string {
  return iri.replace(INTERNATIONAL, "~")
    .replace(/^([^?#]*\?)([^#]*)/, (_, head, query) => head + query.replace(PRIVATE_USE, "~"));
}

function isUriTemplate(text: string): boolean {
  const literals = text.replace(
    TEMPLATE_EXPRESSION,
    (expression, variables: string) =>
      variables.split(",").every((name) => TEMPLATE_VARIABLE.test(name)) ? "~" : expression,
  );
  return !NOT_IN_TEMPLATE.test(literals);
}

function isJsonPointer(text: string): boolean {
  return text === "" || text.startsWith("/") && !/~(?![01])/.test(text);
}

function isPointerFragment(text: string): boolean {
  return text.startsWith("#") && isUriReference(text) && isJsonPointer(text.slice(1));
}

function isRelativeJsonPointer(text: string): boolean {
  const rest = text.replace(/^(?:0|[1-9]\d*)(?:[+-][1-9]\d*)?/, "");
  return rest !== text && (rest === "#" || isJsonPointer(rest));
}

/** Tells whether a text is a regular expression, as `pattern` reads it. */
function isRegex(text: string): boolean {
  try {
    new RegExp(text, "u");
    return true;
  } catch {
    return false;
  }
}

/** The test of each format of JSON Schema, by name. */
export const STANDARD_FORMATS: ReadonlyMap<string, (text: string) => boolean> = new Map([
  ["date-time", isDateTime],
  ["date", isDate],
  ["time", isTime],
  ["duration", (text) => DURATION.test(text)],
  ["email", isEmail],
  ["hostname", isHostname],
  ["ipv4", isIpv4],
  ["ipv6", isIpv6],
  ["uri", isUri],
  ["uri-reference", isUriReference],
  ["iri", (text) => isUri(asUri(text))],
  ["iri-reference", (text) => isUriReference(asUri(text))],
  ["uuid", (text) => /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text)],
  ["uri-template", isUriTemplate],
  ["json-pointer", isJsonPointer],
  ["relative-json-pointer", isRelativeJsonPointer],
  ["regex", isRegex],
]);

/** The test of each format for strings, by name. */
export const FORMATS: ReadonlyMap<string, (text: string) => boolean> = new Map([
  ...STANDARD_FORMATS,
  ["byte", isBase64],
  ["url", (text) => /^(?:https?|ftp):\/\/[^/?#]/i.test(text) && isUri(asUri(text))],
  ["iso-time", (text) => isTime(withOffset(text))],
  ["iso-date-time", (text) => isDateTime(withOffset(text.replace(" ", "T")))],
  ["json-pointer-uri-fragment", isPointerFragment],
]);

function isSignedInteger(value: Numeric, bits: bigint): boolean {
  if (typeof value === "number" && (value | 0) === value) return true;

  const number = decimalOf(value);
  const limit = 2n ** (bits - 1n);
  return number.isInteger && number.compare(decimalOf(-limit)) >= 0 &&
    number.compare(decimalOf(limit)) < 0;
}

/** The test of each format that OpenAPI has for numbers, by name. */
export const NUMBER_FORMATS: ReadonlyMap<string, (value: Numeric) => boolean> = new Map([
  ["int32", (value) => isSignedInteger(value, 32n)],
  ["int64", (value) => isSignedInteger(value, 64n)],
  ["float", (value) => Number.isFinite(Math.fround(Number(value)))],
  ["double", (value) => Number.isFinite(Number(value))],
]);

/** The known formats. Any string is OpenAPI's `password` or `binary`. */
export function formatNames(): string[] {
  return [...FORMATS.keys(), "password", "binary", ...NUMBER_FORMATS.keys()];
}

/** Tells whether a value has a format. An unknown format, or one for another type, admits it. */
export function hasFormat(value: unknown, format: string): boolean {
  if (typeof value === "string") return FORMATS.get(format)?.(value) ?? true;
  return !isNumeric(value) || (NUMBER_FORMATS.get(format)?.(value) ?? true);
}
