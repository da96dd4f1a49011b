/**
 * Formats a text without comments. Each container becomes a string as soon as it closes, since the
 * tree that places comments takes over 50 times the memory of its text.
 */
import { flat } from "./_flat.ts";
import { scanAll } from "./_scan_all.ts";
import {
  BEGIN_ARRAY,
  BEGIN_OBJECT,
  COLON,
  COMMA,
  COMMENT,
  END_ARRAY,
  END_OBJECT,
  KEY,
  Scanner,
  type ScannerOptions,
} from "./_scanner.ts";
import { parse } from "./parse.ts";
import { stringify } from "./stringify.ts";

export interface Layout {
  /** The indentation of one level; empty for a single line. */
  readonly unit: string;
  /** Sorts members by name. Without it, they keep their order. */
  readonly compare: ((a: string, b: string) => number) | undefined;
}

interface Container {
  /** The line break and indentation before each item. */
  readonly newLine: string;
  readonly items: string[];
  /** The name of each item; empty in an array. */
  readonly names: string[];
  /** The printed key of the next item, with its colon. */
  key: string;
}

/** Longer texts stay in pieces, or every level of nesting would copy them again. */
const MAX_FLAT_UNITS = 4096;

/** Rewrites a scalar of JSON5 as plain JSON. */
export function fromJson5(lexeme: string): string {
  return stringify(parse(lexeme, { dialect: "json5", numbers: "source" }));
}

/** Returns the formatted text, or `undefined` if it has a comment. */
export function formatPlain(
  text: string,
  options: ScannerOptions,
  { unit, compare }: Layout,
): string | undefined {
  const isJson5 = options.dialect === "json5";
  const colon = unit === "" ? ":" : ": ";
  const parents: Container[] = [];
  let current = newContainer(unit === "" ? "" : "\n");
  let hasComment = false;

  function onToken(kind: number, start: number, end: number, value: string): void {
    if (kind === COMMENT) hasComment = true;
    if (hasComment || kind === COMMA || kind === COLON) return;

    if (kind === KEY) {
      current.names.push(value);
      current.key = (isJson5 ? stringify(value) : text.slice(start, end)) + colon;
    } else if (kind === BEGIN_OBJECT || kind === BEGIN_ARRAY) {
      parents.push(current);
      current = newContainer(current.newLine + unit);
    } else if (kind === END_OBJECT || kind === END_ARRAY) {
      let body = joinItems(current, compare);
      current = parents.pop()!;
      if (body !== "") body += current.newLine;

      const item = current.key + (kind === END_OBJECT ? `{${body}}` : `[${body}]`);
      current.items.push(item.length <= MAX_FLAT_UNITS ? flat(item) : item);
    } else {
      const lexeme = text.slice(start, end);
      current.items.push(current.key + (isJson5 ? fromJson5(lexeme) : lexeme));
    }
  }

  scanAll(new Scanner({ onToken }, options), text);
  return hasComment ? undefined : `${current.items[0]}\n`;
}

function newContainer(newLine: string): Container {
  return { newLine, items: [], names: [], key: "" };
}

function joinItems({ newLine, items, names }: Container, compare: Layout["compare"]): string {
  const ordered = compare !== undefined && names.length > 1
    ? [...names.keys()].sort((a, b) => compare(names[a]!, names[b]!)).map((index) => items[index]!)
    : items;

  const separator = `,${newLine}`;
  let body = "";
  for (const item of ordered) body += (body === "" ? newLine : separator) + item;
  return body;
}
