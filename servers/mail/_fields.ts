/** The values of structured header fields: parameters (RFC 2045, 2231), addresses and dates (RFC 5322). */
import { Buffer } from "node:buffer";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { decodeCharset, decodeWords } from "./_decode.ts";

/** A mailbox of a header field. */
export interface MailAddress {
  /** The display name, decoded; empty if there is none. */
  readonly name: string;
  /** The address, such as `ada@example.com`. */
  readonly address: string;
}

/** A field such as `Content-Type`. */
export interface Parameterized {
  /** The word before the parameters, in lower case. */
  readonly value: string;
  /** The decoded parameters, by their names in lower case. */
  readonly parameters: ReadonlyMap<string, string>;
}

interface Token {
  readonly kind: "word" | "quoted" | "comment" | "space" | "special";
  /** Without its quotes or parentheses, and unescaped. */
  readonly text: string;
  readonly source: string;
}

/** A section of a parameter that is continued or has a character set. */
interface Section {
  readonly number: number;
  readonly isEncoded: boolean;
  readonly text: string;
}

/** A comma in an encoded word is against the rules, but does not end an address. */
const PLAIN_TOKEN =
  /(?<space>\s+)|(?<special>[<>,:;])|=\?[^?\s]+\?[bq]\?[^?\s]*\?=|[^\s"(<>,:;]+/iy;
const SECTION_NAME = /^(?<name>[^*]+)\*(?:(?<number>\d+)(?<star>\*)?)?$/;
const DATE =
  /(?<day>\d{1,2})[\s-]+(?<month>[a-z]{3})[a-z]*[\s-]+(?<year>\d{2,4})\s+(?<hour>\d{1,2}):(?<minute>\d\d?)(?::(?<second>\d\d?))?\s*(?<zone>[+-]\d{4}|[a-z]+)?/i;
const MONTHS = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const ZONE_HOURS: Readonly<Record<string, number>> = {
  EDT: -4,
  EST: -5,
  CDT: -5,
  CST: -6,
  MDT: -6,
  MST: -7,
  PDT: -7,
  PST: -8,
};

/** Reads a quoted string or a comment. One that is not closed reaches to the end. */
function readEnclosed(field: string, start: number): Token {
  const isComment = field[start] === "(";
  let text = "";
  let depth = 1;
  let at = start + 1;

  for (; at < field.length; at++) {
    const char = field[at];
    if (char === "(" && isComment) depth++;
    if (char === (isComment ? ")" : '"') && --depth === 0) break;
    text += char === "\\" ? field[++at] ?? "" : char;
  }
  return { kind: isComment ? "comment" : "quoted", text, source: field.slice(start, at + 1) };
}

function readPlain(field: string, start: number): Token {
  PLAIN_TOKEN.lastIndex = start;
  const { 0: source, groups } = PLAIN_TOKEN.exec(field)!;
  const kind = groups!["space"] ? "space" : groups!["special"] ? "special" : "word";
  return { kind, text: source, source };
}

function* tokensOf(field: string): Generator<Token> {
  for (let at = 0; at < field.length;) {
    const token = '"('.includes(field[at]!) ? readEnclosed(field, at) : readPlain(field, at);
    yield token;
    at += token.source.length;
  }
}

function joinSections(sections: Section[]): string {
  const ordered = sections.toSorted((a, b) => a.number - b.number);
  let charset = "";

  const pieces = ordered.map(({ isEncoded, text }, index) => {
    if (!isEncoded) return Buffer.from(text);
    const label = index === 0 ? /^([^']*)'[^']*'/.exec(text) : null;
    if (label !== null) charset = label[1]!;

    const escaped = Buffer.from(text.slice(label?.[0].length)).toString("latin1");
    const unescape = (_: string, digits: string) => String.fromCharCode(parseInt(digits, 16));
    return Buffer.from(escaped.replace(/%([0-9a-f]{2})/gi, unescape), "latin1");
  });
  return decodeWords(decodeCharset(Buffer.concat(pieces), charset));
}

/** Cuts a field at its semicolons, and drops its comments and quotes. */
function splitParameters(field: string): string[] {
  const items: Token[][] = [[]];
  for (const token of tokensOf(field)) {
    if (token.source === ";") items.push([]);
    else items.at(-1)!.push(token);
  }

  return items.map((tokens) => {
    // Parentheses in the middle belong to a value that lacks its quotes: `name=report(1).pdf`.
    const isContent = ({ kind }: Token) => kind !== "space" && kind !== "comment";
    const inner = tokens.slice(tokens.findIndex(isContent), tokens.findLastIndex(isContent) + 1);
    return inner.map(({ kind, text, source }) => kind === "comment" ? source : text).join("");
  });
}

/** Reads a value with parameters. Of two with one name the first counts, or the one of RFC 2231. */
export function parseParameterized(field = ""): Parameterized {
  const [value = "", ...items] = splitParameters(field);
  const parameters = new Map<string, string>();
  const continued = new Map<string, Section[]>();

  for (const item of items) {
    const equals = item.indexOf("=");
    if (equals < 0) continue;
    const key = item.slice(0, equals).trim().toLowerCase();
    const text = item.slice(equals + 1).trimStart();

    const { name, number, star } = SECTION_NAME.exec(key)?.groups ?? {};
    if (name !== undefined) {
      const isEncoded = number === undefined || star !== undefined;
      getOrInsert(continued, name, () => []).push({ number: Number(number ?? 0), isEncoded, text });
    } else if (!parameters.has(key)) {
      parameters.set(key, key === "boundary" ? text : decodeWords(text));
    }
  }

  for (const [name, sections] of continued) parameters.set(name, joinSections(sections));
  return { value: value.toLowerCase(), parameters };
}

function addressOf(tokens: readonly Token[]): string {
  const words = tokens.filter(({ kind }) => kind !== "space" && kind !== "comment")
    .map(({ source }) => source);
  // White space around a dot or the at sign means nothing. Elsewhere it is a mistake, and stays.
  const isJoint = (index: number) => /[.@]$/.test(words[index - 1]!) || /^[.@]/.test(words[index]!);
  return words.map((word, index) => index === 0 || isJoint(index) ? word : ` ${word}`).join("");
}

function nameOf(tokens: readonly Token[]): string {
  const words = tokens.filter(({ kind }) => kind !== "comment")
    .filter(({ kind }, index, all) => kind !== "space" || all[index - 1]?.kind !== "space");
  return decodeWords(words.map(({ kind, text }) => kind === "space" ? " " : text).join("").trim());
}

/** Reads a list of addresses. The members of a group take its place. */
export function parseAddresses(field: string): MailAddress[] {
  const found: MailAddress[] = [];
  let phrase: Token[] = [];
  let bracketed: Token[] | undefined;
  let isInBrackets = false;

  const finish = () => {
    const address = addressOf(bracketed ?? phrase);
    const name = bracketed === undefined ? "" : nameOf(phrase);
    if (address !== "" || name !== "") found.push({ name, address });
    phrase = [];
    bracketed = undefined;
  };

  for (const token of tokensOf(field)) {
    const { source } = token;
    if (source === "<" || source === ">") {
      isInBrackets = source === "<";
      if (isInBrackets) bracketed = [];
    } else if (isInBrackets) {
      // A colon ends an obsolete route.
      if (source === ":") bracketed = [];
      else bracketed!.push(token);
    } else if (source === "," || source === ";") finish();
    else if (source === ":") phrase = [];
    else if (bracketed === undefined) phrase.push(token);
  }
  finish();
  return found;
}

/** Reads a date. A zone that is missing or unknown counts as UTC. */
export function parseDate(field = ""): { timeMs: number; offsetMinutes: number } | undefined {
  const plain = [...tokensOf(field)].map(({ kind, source }) => kind === "comment" ? " " : source);
  const { day, month = "", year = "", hour, minute, second = "0", zone = "" } =
    DATE.exec(plain.join(""))?.groups ?? {};
  const monthIndex = MONTHS.indexOf(month.toLowerCase());
  if (monthIndex < 0 || Number(day) > 31 || Number(hour) > 23) return undefined;

  const century = year.length === 4 ? 0 : Number(year) < 50 ? 2000 : 1900;
  const digits = Number(zone) || (ZONE_HOURS[zone.toUpperCase()] ?? 0) * 100;
  const offsetMinutes = Math.trunc(digits / 100) * 60 + digits % 100;
  const clock = [day, hour, minute, second].map(Number) as [number, number, number, number];
  const localMs = Date.UTC(century + Number(year), monthIndex, ...clock);
  return { timeMs: localMs - offsetMinutes * 60_000, offsetMinutes };
}
