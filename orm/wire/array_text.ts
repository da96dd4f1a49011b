/** Reads the text form of arrays, whose quoting ranges and records share. */
import { malformed } from "./bytes.ts";

/** How deep arrays go: PostgreSQL's own limit. */
export const MAX_DIMENSIONS = 6;

/** What ends an element that is not in quotes. */
function plainEnd(text: string, from: number, stops: string): number {
  let at = from;
  while (at < text.length && !stops.includes(text[at]!)) {
    if (text[at] === "\\") at++;
    at++;
  }
  return at;
}

/** Reads what is in quotes from `from`, just past the opening one; gives it and where it ends. */
function readQuoted(text: string, from: number): [string, number] {
  let value = "";
  let at = from;
  let plain = from;
  for (; at < text.length; at++) {
    const unit = text[at];
    if (unit === "\\") {
      value += text.slice(plain, at);
      plain = ++at;
    } else if (unit === '"') {
      value += text.slice(plain, at);
      // Composites and ranges double a quote, arrays escape it.
      if (text[at + 1] !== '"') return [value, at + 1];
      plain = ++at;
    }
  }
  malformed("a quoted element has no end");
}

/** Reads a part that may be in quotes, up to one of `stops`; `null` where there is nothing. */
export function readPart(text: string, from: number, stops: string): [string | null, number] {
  if (text[from] === '"') {
    const [value, end] = readQuoted(text, from + 1);
    if (end < text.length && !stops.includes(text[end]!)) malformed("an element goes on");
    return [value, end];
  }
  const end = plainEnd(text, from, stops);
  if (end === from) return [null, end];
  return [text.slice(from, end).replace(/\\(.)/gs, "$1"), end];
}

/** Reads an array's text form: `{1,NULL,"a b"}`, `{{1},{2}}`, `[0:1]={1,2}`. */
export function readArrayText(
  text: string,
  delimiter: string,
  element: (text: string) => unknown,
): unknown[] {
  let at = text[0] === "[" ? text.indexOf("=") + 1 : 0;
  const open: unknown[][] = [];
  const stops = `${delimiter}}`;
  for (;;) {
    if (text[at] === "{") {
      if (open.length === MAX_DIMENSIONS) malformed("an array has too many dimensions");
      open.push([]);
      at++;
      if (text[at] !== "}") continue;
    } else {
      const current = open.at(-1);
      if (current === undefined) malformed("an array does not begin with a brace");
      const quoted = text[at] === '"';
      const [value, end] = readPart(text, at, stops);
      if (value === null) malformed("an array has an empty element");
      current.push(!quoted && value === "NULL" ? null : element(value));
      at = end;
    }
    while (text[at] === "}") {
      const closed = open.pop();
      if (closed === undefined) malformed("an array has a brace too many");
      at++;
      if (open.length === 0) {
        if (at !== text.length) malformed("an array goes on");
        return closed;
      }
      open.at(-1)!.push(closed);
    }
    if (text[at] !== delimiter) malformed("an array has no end");
    at++;
  }
}
