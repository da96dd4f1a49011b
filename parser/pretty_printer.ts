import { checkOptions } from "../_internal/options.ts";
import { POLICY } from "./_options.ts";
import { unicodeWidth } from "@std/cli/unicode-width";

/**
 * A document for {@linkcode printDocument}: text, a line break that may become a space, or documents combined. Made by
 * {@linkcode line}, {@linkcode group}, {@linkcode indent} and {@linkcode join}; a plain string is text, an array is a
 * sequence.
 *
 * @category Formatting
 */
export type Document = string | readonly Document[] | DocumentNode;

/**
 * A combined document; opaque.
 *
 * @category Formatting
 */
export interface DocumentNode {
  /** @ignore */
  readonly type: "line" | "group" | "indent" | "choice" | "suffix" | "suffixBreak" | "freshLine";
  /** @ignore */
  readonly flat?: string;
  /** @ignore */
  readonly hard?: boolean;
  /** @ignore */
  readonly body?: Document;
  /** @ignore */
  readonly otherwise?: Document;
}

/**
 * A line break, or one space where the group around it fits on a line.
 *
 * @category Formatting
 */
export const line: DocumentNode = { type: "line", flat: " " };
/**
 * A line break, or nothing where the group around it fits on a line.
 *
 * @category Formatting
 */
export const softLine: DocumentNode = { type: "line", flat: "" };
/**
 * An unconditional line break; the groups around it break too.
 *
 * @category Formatting
 */
export const hardLine: DocumentNode = { type: "line", hard: true };
/**
 * A line break, unless the current line is still empty; the groups around it break. Put it before a
 * comment that has a line of its own.
 *
 * @category Formatting
 */
export const freshLine: DocumentNode = { type: "freshLine" };

/**
 * Prints on one line if that fits, else breaks every line of its own (not those of inner groups).
 *
 * @see {@linkcode printDocument} for an example.
 *
 * @category Formatting
 */
export function group(...body: Document[]): DocumentNode {
  return { type: "group", body };
}

/**
 * Moves the lines inside one level to the right.
 *
 * @see {@linkcode printDocument} for an example.
 *
 * @category Formatting
 */
export function indent(...body: Document[]): DocumentNode {
  return { type: "indent", body };
}

/**
 * One document where the group around it is broken, another where it is flat (a trailing comma,
 * say).
 *
 * @example
 * ```ts
 * import { group, ifBroken, indent, printDocument, softLine } from "@groundwork/std/parser";
 * import { assertEquals } from "@std/assert";
 *
 * const list = group("[", indent(softLine, "first", ifBroken(",")), softLine, "]");
 * assertEquals(printDocument(list), "[first]");
 * assertEquals(printDocument(list, { width: 4 }), "[\n  first,\n]");
 * ```
 *
 * @category Formatting
 */
export function ifBroken(broken: Document, flat: Document = ""): DocumentNode {
  return { type: "choice", body: broken, otherwise: flat };
}

/**
 * Text for the end of the current line, such as a comment. What follows on that line goes before it, and
 * the groups around it break. A second suffix of a line gets a line of its own.
 *
 * @example
 * ```ts
 * import { hardLine, lineSuffix, printDocument } from "@groundwork/std/parser";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(printDocument(["a", lineSuffix(" // first"), ",", hardLine, "b"]), "a, // first\nb");
 * ```
 *
 * @category Formatting
 */
export function lineSuffix(text: string): DocumentNode {
  return { type: "suffix", flat: text };
}

/**
 * A line break if a {@linkcode lineSuffix} is waiting, and otherwise nothing. Put it before a token or
 * a comment that must stay behind the suffix.
 *
 * @category Formatting
 */
export const suffixBreak: DocumentNode = { type: "suffixBreak" };

/**
 * Puts a separator between documents.
 *
 * @see {@linkcode printDocument} for an example.
 *
 * @category Formatting
 */
export function join(separator: Document, items: readonly Document[]): Document {
  return items.flatMap((item, index) => index === 0 ? [item] : [separator, item]);
}

/**
 * Options of {@linkcode printDocument}.
 *
 * @category Formatting
 */
export interface PrintOptions {
  /** Columns to fit into. Default 80. */
  width?: number;
  /** Text of one level. Default two spaces. */
  indentation?: string;
}

/**
 * Lays a document out (P. Wadler, "A prettier printer", 2003; strict and on a stack of its own, so nesting is limited by
 * memory only). It measures each part once and then prints, in linear time.
 *
 * @example
 * ```ts
 * import { group, indent, join, line, printDocument, softLine } from "@groundwork/std/parser";
 * import { assertEquals } from "@std/assert";
 *
 * const list = (items: string[]) =>
 *   group("[", indent(softLine, join([",", line], items)), softLine, "]");
 * assertEquals(printDocument(list(["one", "two"])), "[one, two]");
 * assertEquals(printDocument(list(["one", "two"]), { width: 8 }), "[\n  one,\n  two\n]");
 * ```
 *
 * @category Formatting
 */
export function printDocument(document: Document, options: PrintOptions = {}): string {
  const { width = 80, indentation = "  " } = checkOptions(
    "printDocument()",
    options,
    { width: "nonNegative", indentation: "string" },
    POLICY,
  );
  const sizes = measure(document);
  const levelColumns = columnsOf(indentation);

  const lines: string[] = [];
  let text = "";
  const suffixes: string[] = [];
  let column = 0;
  const tasks: Task[] = [{ part: document, level: 0, isFlat: false, trailing: 0 }];
  for (let task = tasks.pop(); task !== undefined; task = tasks.pop()) {
    const { part, level, isFlat, trailing } = task;
    if (typeof part === "string") {
      text += part;
      column += sizes.get(part)!.flat;
    } else if (isSequence(part)) {
      let following = trailing;
      for (let i = part.length - 1; i >= 0; i--) {
        tasks.push({ part: part[i]!, level, isFlat, trailing: following });
        const { head, canBreak } = sizes.get(part[i]!)!;
        following = canBreak ? head : head + following;
      }
    } else if (part.type === "group") {
      const fits = isFlat || column + sizes.get(part)!.flat + trailing <= width;
      tasks.push({ part: part.body!, level, isFlat: fits, trailing });
    } else if (part.type === "indent") {
      tasks.push({ part: part.body!, level: level + 1, isFlat, trailing });
    } else if (part.type === "choice") {
      tasks.push({ part: isFlat ? part.otherwise! : part.body!, level, isFlat, trailing });
    } else if (part.type === "suffix") {
      suffixes.push(part.flat!);
    } else if (part.type === "suffixBreak") {
      if (suffixes.length > 0) tasks.push({ ...task, part: hardLine });
    } else if (part.type === "freshLine") {
      if (suffixes.length > 0 || trimBlanks(text) !== "") tasks.push({ ...task, part: hardLine });
    } else if (isFlat && !part.hard) {
      tasks.push({ part: part.flat!, level, isFlat, trailing });
    } else {
      lines.push(endLine(text, suffixes.splice(0)));
      text = indentation.repeat(level);
      column = level * levelColumns;
    }
  }
  return [...lines, endLine(text, suffixes)].join("\n");
}

/** A part of a document that is still to be printed. */
interface Task {
  part: Document;
  level: number;
  /** Whether the group around it is printed on one line. */
  isFlat: boolean;
  /** The columns between its end and the next possible break. */
  trailing: number;
}

/** The room that a part of a document takes. */
interface Size {
  /** Its columns on one line; infinite if it has a hard line or a suffix. */
  flat: number;
  /** Its columns up to the first possible break, or up to its end. */
  head: number;
  canBreak: boolean;
}

function isSequence(part: Document): part is readonly Document[] {
  return Array.isArray(part);
}

function endLine(text: string, [suffix = "", ...others]: readonly string[]): string {
  const trimmed = trimBlanks(text);
  // Alone on its line, a suffix keeps the indentation.
  const first = trimBlanks(trimmed === "" ? text + suffix.trimStart() : trimmed + suffix);
  if (others.length === 0) return first;

  // Behind `//`, the first line of another comment would be swallowed.
  const indentation = text.slice(0, text.length - text.trimStart().length);
  return [first, ...others.map((other) => trimBlanks(indentation + other.trimStart()))].join("\n");
}

/** Removes the spaces and tabs at the end of a line. */
function trimBlanks(text: string): string {
  let end = text.length;
  while (text[end - 1] === " " || text[end - 1] === "\t") end--;
  return text.slice(0, end);
}

function columnsOf(text: string): number {
  return /^[ -~]*$/.test(text) ? text.length : unicodeWidth(text);
}

function childrenOf(part: Document): readonly Document[] {
  if (typeof part === "string") return [];
  if (isSequence(part)) return part;
  if (part.type === "suffix" || part.type === "suffixBreak" || part.type === "freshLine") return [];
  if (part.type === "line") return part.hard ? [] : [part.flat!];
  return part.type === "choice" ? [part.body!, part.otherwise!] : [part.body!];
}

/** Returns the size of every part of a document. */
function measure(document: Document): Map<Document, Size> {
  const sizes = new Map<Document, Size>();
  const waiting = [document];
  while (waiting.length > 0) {
    const part = waiting.at(-1)!;
    const children = childrenOf(part);
    const { length } = waiting;
    for (const child of children) if (!sizes.has(child)) waiting.push(child);
    if (waiting.length > length) continue;

    sizes.set(part, sizeOf(part, children.map((child) => sizes.get(child)!)));
    waiting.pop();
  }
  return sizes;
}

/** Works out the size of a part from those of its children. */
function sizeOf(part: Document, children: readonly Size[]): Size {
  if (typeof part === "string") {
    const columns = columnsOf(part);
    return { flat: columns, head: columns, canBreak: false };
  }

  if (isSequence(part)) {
    const size = { flat: 0, head: 0, canBreak: false };
    for (const { flat, head, canBreak } of children) {
      size.flat += flat;
      if (!size.canBreak) size.head += head;
      size.canBreak ||= canBreak;
    }
    return size;
  }

  if (part.type === "suffix") return { flat: Infinity, head: 0, canBreak: false };
  if (part.type === "suffixBreak") return { flat: 0, head: 0, canBreak: false };
  if (part.type === "freshLine") return { flat: Infinity, head: 0, canBreak: true };
  if (part.type === "line") return { flat: children[0]?.flat ?? Infinity, head: 0, canBreak: true };
  return part.type === "choice" ? { ...children[0]!, flat: children[1]!.flat } : children[0]!;
}
