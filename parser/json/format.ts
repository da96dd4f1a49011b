import { checkOptions } from "../../_internal/options.ts";
import { POLICY } from "../internal.ts";
import { formatPlain, fromJson5, type Layout } from "./_format_plain.ts";
import { FORMAT } from "./_option_rules.ts";
import type { ParseOptions } from "./parse.ts";
import { stringify, type StringifyOptions } from "./stringify.ts";
import { type JsonToken, tokenize } from "./tokenize.ts";

/**
 * Options for formatting; every field is optional.
 *
 * @category JSON
 */
export interface FormatOptions extends Pick<ParseOptions, "dialect" | "bom"> {
  /**
   * Spaces per level (at most 100), or the text that indents one level; 0 for one line.
   *
   * @default {2}
   */
  indent?: number | string;
  /** Order of members, as for `stringify()`. @default {"insertion"} */
  keyOrder?: StringifyOptions["keyOrder"];
  /** Keep a comma that follows the last member or item, as JSONC and JSON5 allow. @default {false} */
  keepTrailingCommas?: boolean;
}

interface Key {
  readonly name: string;
  readonly text: string;
}

/** A member, an item, or the whole text, with the comments that belong to it. */
interface Item {
  readonly before: string[];
  /** Null outside objects. */
  readonly key: Key | null;
  /** A scalar's text, or an opening bracket. */
  text: string;
  readonly items: Item[];
  /** Comments behind the last item inside. */
  readonly last: string[];
  /** Comments on the line on which it ends. */
  readonly behind: string[];
  /** Whether a comma follows the last item inside. */
  endsWithComma: boolean;
}

/**
 * Reformats a JSON text: every number, string and member as written, and every comment of JSONC and JSON5 kept. One that ends a line
 * stays after its member, others come before what follows them; on one line `// …` becomes a block comment. Apart from comments the
 * result is plain JSON, without trailing commas unless `keepTrailingCommas` is set.
 *
 * @throws {JsonSyntaxError} If the text is malformed.
 *
 * @example
 * ```ts
 * import { format } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * const text = '{"port":80, // for the web\n "hosts":[],}';
 * assertEquals(format(text, { dialect: "jsonc" }), '{\n  "port": 80, // for the web\n  "hosts": []\n}\n');
 * ```
 *
 * @category JSON
 */
export function format(text: string, options: FormatOptions = {}): string {
  options = checkOptions("format()", options, FORMAT, POLICY);
  const { dialect = "json", bom = "skip", indent = 2, keyOrder = "insertion" } = options;
  const layout: Layout = {
    unit: typeof indent === "string" ? indent : " ".repeat(Math.min(100, Math.max(0, indent))),
    compare: keyOrder === "insertion" ? undefined : keyOrder === "sorted" ? byName : keyOrder,
  };

  // Untyped callers may pass bytes, which only `tokenize()` can cut into lexemes.
  const { keepTrailingCommas = false } = options;
  const plain = typeof text === "string" && !keepTrailingCommas
    ? formatPlain(text, { dialect, bom }, layout)
    : undefined;
  if (plain !== undefined) return plain;

  const tokens = tokenize(text, { dialect, comments: true, bom });
  return print(readItems(text, tokens, dialect === "json5"), layout, keepTrailingCommas);
}

function byName(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Nothing but comments is left of the line, or of the container. */
const ENDS_LINE = /^(?:[^\S\r\n]|\/\*(?:[^*\r\n]|\*(?!\/))*\*\/)*(?:[\r\n\]}]|\/\/|$)/;

function newItem(key: Key | null, before: string[]): Item {
  return { before, key, text: "", items: [], last: [], behind: [], endsWithComma: false };
}

/** Reads the tokens into a tree whose one item is the text's value. */
function readItems(text: string, tokens: Iterable<JsonToken>, isJson5: boolean): Item {
  const file = newItem(null, []);
  const open: Item[] = [file];
  /** The parts that wait for the next value. */
  let before: string[] = [];
  let key: Key | null = null;
  /** The item that was completed last, and its position: a comment on its line is about it. */
  let done: Item | undefined;
  let doneAt = 0;
  const finish = (item: Item | undefined, end: number) => {
    done = item;
    doneAt = end;
  };
  for (const { kind, lexeme, value, isKey, offset, end } of tokens) {
    const container = open.at(-1)!;
    if (kind === "COMMENT") {
      const between = text.slice(doneAt, offset);
      const isAlone = lexeme.startsWith("//") || ENDS_LINE.test(text.slice(end, end + 200));
      const about = done && !/[\r\n]/.test(between) && (isAlone || !between.includes(","));
      (about ? done!.behind : before).push(lexeme);
      if (about) doneAt = end;
    } else if (isKey) {
      key = { name: value as string, text: isJson5 ? stringify(value) : lexeme };
      done = undefined;
    } else if (kind === "RIGHT_BRACE" || kind === "RIGHT_BRACKET" || kind === "EOF") {
      container.last.push(...before);
      before = [];
      finish(open.pop(), end);
    } else if (kind === "COMMA") container.endsWithComma = true;
    else if (kind !== "COLON") {
      container.endsWithComma = false;
      const item = newItem(key, before);
      before = [];
      key = null;
      container.items.push(item);
      if (kind === "LEFT_BRACE" || kind === "LEFT_BRACKET") {
        item.text = lexeme;
        open.push(item);
        done = undefined;
      } else {
        item.text = isJson5 ? fromJson5(lexeme) : lexeme;
        finish(item, end);
      }
    }
  }
  return file;
}

function print(file: Item, { unit, compare }: Layout, keepsTrailingCommas: boolean): string {
  const onLines = unit !== "";
  const order = (items: Item[]): Item[] => {
    if (compare === undefined || items[0]?.key === null) return items;
    return items.sort((a, b) => compare(a.key!.name, b.key!.name));
  };
  const inline = (comment: string) =>
    comment.startsWith("//") ? `/*${comment.slice(2).replaceAll("*/", "* /")} */` : comment;
  let out = "";
  /** The containers around the place, and what they still have to print. */
  const open: { item: Item; items: Item[]; next: number }[] = [{
    item: file,
    items: file.items,
    next: 0,
  }];
  while (open.length > 0) {
    const frame = open.at(-1)!;
    const level = open.length - 1;
    const { item: container, items } = frame;
    const isFile = container === file;
    const newLine = onLines ? `\n${unit.repeat(Math.max(0, level))}` : "";
    const lead = isFile && out === "" ? "" : newLine;
    if (frame.next < items.length) {
      const item = items[frame.next]!;
      for (const [i, comment] of item.before.entries()) {
        out += `${i === 0 ? lead : newLine}${onLines ? comment : inline(comment)}`;
      }
      out += item.before.length > 0 ? newLine : lead;
      if (item.key !== null) out += `${item.key.text}${onLines ? ": " : ":"}`;
      out += item.text;
      if (item.text === "{" || item.text === "[") {
        open.push({ item, items: order(item.items), next: 0 });
        continue;
      }
    } else {
      for (const comment of container.last) {
        out += `${newLine}${onLines ? comment : inline(comment)}`;
      }
      open.pop();
      if (isFile) break;
      const isEmpty = items.length === 0 && container.last.length === 0;
      if (!isEmpty && onLines) out += `\n${unit.repeat(level - 1)}`;
      out += container.text === "{" ? "}" : "]";
    }
    // An item is complete, here or at the end of a container.
    const around = open.at(-1)!;
    const item = around.items[around.next++]!;
    const isTrailing = keepsTrailingCommas && around.item.endsWithComma;
    const comma = around.next < around.items.length || isTrailing ? "," : "";
    if (onLines) out += comma + item.behind.map((comment) => ` ${comment}`).join("");
    else out += item.behind.map(inline).join("") + comma;
  }
  return `${out}\n`;
}
