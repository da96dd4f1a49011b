import { checkOptions } from "../../_internal/options.ts";
import { POLICY } from "../internal.ts";
import { EDIT } from "./_option_rules.ts";
import { quote } from "./_quote.ts";
import { Replacements } from "./_replacements.ts";
import type { JsonDialect } from "./parse.ts";
import { indexOf, JsonPointer, JsonPointerError } from "./pointer.ts";
import { stringify } from "./stringify.ts";
import { JsonSyntaxError } from "./error.ts";
import { type JsonToken, tokenize } from "./tokenize.ts";

/**
 * Options for editing; every field is optional.
 *
 * @category JSON
 */
export interface EditOptions {
  /** The grammar of the text. JSONC includes plain JSON. @default {"jsonc"} */
  dialect?: JsonDialect;
  /**
   * The number of spaces, or the text, that indents one level of new values. Without it, a text on
   * one line gets its new values on that line.
   *
   * @default {the text's own indentation}
   */
  indent?: number | string;
  /**
   * If the path leads to an item of an array, insert the value before it instead of replacing it.
   *
   * @default {false}
   */
  insert?: boolean;
}

/**
 * One change for `edit()`.
 *
 * @category JSON
 */
export interface Edit {
  /** As the path of `edit()`. */
  path: string | JsonPointer | readonly (string | number)[];
  /** The new value; undefined removes. */
  value: unknown;
  /** As the option `insert`. */
  insert?: boolean;
}

interface Member {
  /** Start of the key, or of an item. */
  start: number;
  valueStart: number;
  valueEnd: number;
  /** The offset of the comma after it, or -1. */
  comma: number;
}

/** An object or array on the way: only the members that an edit has to look at. */
interface Container {
  readonly isObject: boolean;
  readonly start: number;
  /** Offset of the closing bracket. */
  end: number;
  count: number;
  first: Member | undefined;
  last: Member | undefined;
  beforeLast: Member | undefined;
  /** Whether the last comment in it, outside its members, runs to the end of its line. */
  endsWithLineComment: boolean;
  /** The member on the way, of several with its key the last, and its neighbours. */
  found: Member | undefined;
  before: Member | undefined;
  behind: Member | undefined;
}

/** The result of the walk along a path. */
interface Route {
  readonly containers: Container[];
  /** The whole value; undefined in a text of white space and comments. */
  root: { start: number; end: number } | undefined;
}

/**
 * Changes one value in a JSON, JSONC or JSON5 text and leaves every other character as it is: comments, order, spacing, number
 * notation. It needs little memory besides the text; the time grows with the text.
 *
 * @param text The text. One without a value, such as an empty file, gets one.
 * @param path A JSON Pointer, or the keys and indices on the way. The last step may be a new key,
 * or the index after the last item, for which `-` and `-1` stand. A value that is missing on the
 * way is created: an array if the next step is `-` or the number 0 or -1, and otherwise an object.
 * @param value The new value; undefined removes the member (all of a repeated key) or item, with its comma and the comment
 * that ends its line.
 * @returns The changed text.
 * @throws {JsonSyntaxError} If the text is malformed.
 * @throws {JsonPointerError} If the path leads through something that is not an object or array, or
 * nothing is there to remove.
 * @throws {JsonValueError} For a value that the dialect has no notation for: a `Map`, bytes, `NaN` outside JSON5.
 *
 * @example
 * ```ts
 * import { edit } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * const text = '{\n  // the port\n  "port": 80,\n  "hosts": ["a"]\n}\n';
 * assertEquals(edit(text, "/port", 8080), text.replace("80", "8080"));
 * assertEquals(edit(text, ["hosts", "-"], "b"), text.replace('["a"]', '["a", "b"]'));
 * assertEquals(edit(text, "/hosts/0", "b", { insert: true }), text.replace('["a"]', '["b", "a"]'));
 * ```
 *
 * @category JSON
 */
export function edit(
  text: string,
  path: string | JsonPointer | readonly (string | number)[],
  value: unknown,
  options: EditOptions = {},
): string {
  options = checkOptions("edit()", options, EDIT, POLICY);
  if (text.startsWith("\ufeff")) return `\ufeff${edit(text.slice(1), path, value, options)}`;
  return new Editor(text, path, options).change(value);
}

/**
 * Makes several changes, one after the other: each path refers to the text after the earlier
 * changes. A series of changes that replace values takes one pass over the text; any other change
 * takes one of its own.
 *
 * @throws The errors of `edit()`; no change is made in that case.
 *
 * @example
 * ```ts
 * import { editAll } from "@groundwork/std/parser";
 * import { assertEquals } from "@std/assert";
 *
 * const edits = [{ path: "/host", value: "b" }, { path: "/port", value: 443 }];
 * assertEquals(editAll('{ "host": "a", "port": 80 }', edits), '{ "host": "b", "port": 443 }');
 * ```
 *
 * @category JSON
 */
export function editAll(text: string, edits: Iterable<Edit>, options: EditOptions = {}): string {
  const mark = text.startsWith("\ufeff") ? "\ufeff" : "";
  let changed = text.slice(mark.length);
  let series: Series | undefined;
  // The first change checks the text and the options. Each series that gains nothing doubles the wait.
  let wait = 1;
  let singles = 0;
  for (const given of edits) {
    checkOptions("an edit of editAll()", given, EDIT_FIELDS, FIELD_POLICY);
    const { path, value, insert = options.insert ?? false } = given;
    if (value !== undefined && insert === false && singles >= wait) {
      series ??= new Series(changed, options);
      if (series.replace(path, value)) continue;
    }
    if (series !== undefined) {
      changed = series.apply();
      wait = series.count > 1 ? 1 : 2 * wait;
      singles = 0;
      series = undefined;
    }
    changed = edit(changed, path, value, { ...options, insert });
    singles++;
  }
  return mark + (series?.apply() ?? changed);
}

/**
 * Finds the range of a value in a JSON, JSONC or JSON5 text, with an exclusive end; undefined if the path leads to
 * none.
 *
 * @throws {JsonSyntaxError} If the text is malformed.
 *
 * @example
 * ```ts
 * import { locate } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(locate('{"a": [1, 22]}', "/a/1"), { start: 10, end: 12 });
 * ```
 *
 * @category JSON
 */
export function locate(
  text: string,
  path: string | JsonPointer | readonly (string | number)[],
  options: Pick<EditOptions, "dialect"> = {},
): { start: number; end: number } | undefined {
  options = checkOptions("locate()", options, EDIT, POLICY);
  const mark = text.startsWith("\ufeff") ? 1 : 0;
  const span = new Editor(text.slice(mark), path, options).span();
  return span && { start: span.start + mark, end: span.end + mark };
}

const EDIT_FIELDS = { path: "any", value: "any", insert: "boolean" } as const;
const FIELD_POLICY = { ...POLICY, advice: { op: "A JSON Patch goes to applyPatch()." } };

type Step = string | number;
type Path = Edit["path"];

function appends(step: Step): boolean {
  return step === "-" || step === -1;
}

function pointerOf(path: Path): JsonPointer {
  if (typeof path === "string") return new JsonPointer(path);
  return path instanceof JsonPointer ? path : JsonPointer.from(path);
}

/** Replacements of values that are made together. */
class Series {
  count = 0;
  readonly #replacements: Replacements;
  readonly #editor: Editor;

  constructor(text: string, options: EditOptions) {
    const checked = checkOptions("edit()", options, EDIT, POLICY);
    this.#replacements = new Replacements(text, checked.dialect ?? "jsonc");
    this.#editor = new Editor(text, [], checked);
  }

  /** Returns false if the change needs the text that the series has made. */
  replace(path: Path, value: unknown): boolean {
    const write = (start: number) => this.#editor.writeAt(start, value);
    const isAdded = this.#replacements.add(pointerOf(path).tokens, write);
    if (isAdded) this.count++;
    return isAdded;
  }

  apply(): string {
    return this.#replacements.apply();
  }
}

class Editor {
  readonly #text: string;
  readonly #pointer: JsonPointer;
  /** The tokens of the pointer, with numbers where the caller gave them. */
  readonly #steps: readonly Step[];
  readonly #options: EditOptions;
  readonly #dialect: JsonDialect;
  readonly #unit: string;
  readonly #newLine: string;
  readonly #hasLines: boolean;

  constructor(text: string, path: Path, options: EditOptions) {
    this.#text = text;
    this.#pointer = pointerOf(path);
    this.#steps = Array.isArray(path) ? path : this.#pointer.tokens;
    this.#options = options;
    this.#dialect = options.dialect ?? "jsonc";
    const { indent } = options;
    this.#unit = indent === undefined
      ? detectIndent(text)
      : typeof indent === "number"
      ? " ".repeat(indent)
      : indent;
    this.#newLine = text.includes("\r\n") ? "\r\n" : "\n";
    this.#hasLines = text.includes("\n");
  }

  span(): { start: number; end: number } | undefined {
    const { containers, root } = this.#route();
    const { tokens } = this.#pointer;
    if (tokens.length === 0) return root;
    const found = containers[tokens.length - 1]?.found;
    return found && { start: found.valueStart, end: found.valueEnd };
  }

  change(value: unknown): string {
    const { tokens } = this.#pointer;
    const { containers, root } = this.#route();
    if (root === undefined) {
      if (value === undefined) throw this.#notFound();
      const gap = this.#text === "" || this.#text.endsWith("\n") ? "" : this.#newLine;
      return `${this.#text}${gap}${this.#write(wrap(value, this.#steps), "")}${this.#newLine}`;
    }
    let found: Member | undefined;
    for (let step = 0; step < tokens.length; step++) {
      const container = containers[step];
      if (container === undefined) throw this.#notFound();
      found = container.found;
      if (found !== undefined) continue;
      if (value === undefined) throw this.#notFound();
      const name = tokens[step]!;
      if (
        !container.isObject && !appends(this.#steps[step]!) && indexOf(name) !== container.count
      ) {
        throw this.#notFound();
      }
      const made = wrap(value, this.#steps.slice(step + 1));
      return this.#append(container, container.isObject ? name : null, made);
    }
    const container = containers[tokens.length - 1];
    if (value === undefined) {
      if (container === undefined) throw this.#notFound();
      return this.#remove(container);
    }
    if (this.#options.insert && container && !container.isObject) {
      return this.#insert(container, value);
    }
    const start = found?.valueStart ?? root.start;
    const end = found?.valueEnd ?? root.end;
    return this.#text.slice(0, start) + this.writeAt(start, value) + this.#text.slice(end);
  }

  /** The text of a value that replaces the one at an offset. */
  writeAt(start: number, value: unknown): string {
    const mayHaveLines = this.#hasLines && typeof value === "object";
    return this.#write(value, mayHaveLines ? lineIndent(this.#text, start) : "");
  }

  /** Goes over the text once and keeps what lies on the way. */
  #route(): Route {
    const names = this.#pointer.tokens;
    const route: Route = { containers: [], root: undefined };
    const open: Container[] = [];
    let key: { text: string; offset: number } | undefined;
    /** Brackets open inside a value that is not on the way. */
    let depth = 0;
    const complete = (end: number) => {
      const around = open.at(-1);
      if (around) around.last!.valueEnd = end;
      else route.root!.end = end;
    };
    for (const token of this.#tokens(() => route.root === undefined)) {
      const { kind, offset, end } = token;
      const opens = kind === "LEFT_BRACE" || kind === "LEFT_BRACKET";
      const closes = kind === "RIGHT_BRACE" || kind === "RIGHT_BRACKET";
      if (depth > 0) {
        if (opens) depth++;
        else if (closes && --depth === 0) complete(end);
        continue;
      }
      const container = open.at(-1);
      if (kind === "COMMENT") {
        if (container) container.endsWithLineComment = token.lexeme.startsWith("//");
      } else if (token.isKey) key = { text: token.value as string, offset };
      else if (kind === "COMMA") container!.last!.comma = offset;
      else if (closes) {
        container!.end = offset;
        open.pop();
        complete(end);
      } else if (kind !== "COLON" && kind !== "EOF") {
        const level = open.length;
        let onTheWay = true;
        if (container) {
          onTheWay = addMember(container, names[level - 1]!, key?.text, {
            start: key?.offset ?? offset,
            valueStart: offset,
            valueEnd: end,
            comma: -1,
          });
          if (onTheWay) route.containers.length = level;
        } else route.root = { start: offset, end };
        key = undefined;
        if (opens && onTheWay && level < names.length) {
          const inner = newContainer(kind === "LEFT_BRACE", offset);
          open.push(inner);
          route.containers.push(inner);
        } else if (opens) depth = 1;
      }
    }
    return route;
  }

  /** The tokens; a text that ends before its value has begun is not an error here. */
  *#tokens(isEmpty: () => boolean): Generator<JsonToken> {
    try {
      yield* tokenize(this.#text, { dialect: this.#dialect, comments: true });
    } catch (error) {
      const ended = error instanceof JsonSyntaxError && error.code === "unexpected-end";
      if (!ended || !isEmpty()) throw error;
    }
  }

  /** The value's text, its later lines indented like the line that it starts on. */
  #write(value: unknown, base: string): string {
    const nonFinite = this.#dialect === "json5" ? "literal" : "error";
    if (this.#unit === "" || !this.#hasLines) return stringify(value, { nonFinite });
    return stringify(value, { nonFinite, indent: this.#unit }).replaceAll(
      "\n",
      this.#newLine + base,
    );
  }

  /** Puts a member or item behind the last one. */
  #append(into: Container, key: string | null, value: unknown): string {
    const text = this.#text;
    const newLine = this.#newLine;
    const label = key === null ? "" : `${quote(key)}: `;
    const { first, last } = into;
    if (first === undefined || last === undefined) {
      // An empty container, perhaps with comments in it: those stay, before the new member.
      const base = lineIndent(text, into.start);
      const onLines = this.#unit !== "" && text.includes("\n") &&
        (into.isObject || text.slice(into.start, into.end).includes("\n"));
      const body = text.slice(into.start + 1, into.end).trimEnd();
      const content = label + this.#write(value, onLines ? base + this.#unit : base);
      return text.slice(0, into.start + 1) + body +
        (onLines || into.endsWithLineComment
          ? newLine + base + this.#unit + content + newLine + base
          : content) +
        text.slice(into.end);
    }
    const onLines = text.slice(into.start, first.start).includes("\n");
    const base = lineIndent(text, first.start);
    const trailing = last.comma >= 0;
    // After the last member, its comma, and a comment that ends its line.
    const end = this.#endOfLine(trailing ? last.comma + 1 : last.valueEnd, onLines);
    const content = label + this.#write(value, onLines ? base : lineIndent(text, into.start));
    const before = text.slice(0, last.valueEnd) + (trailing ? "" : ",") +
      text.slice(last.valueEnd, end);
    const gap = onLines
      ? newLine + base
      : into.beforeLast
      ? text.slice(into.beforeLast.comma + 1, last.start)
      : " ";
    return before + (/^\s+$/.test(gap) || gap === "" ? gap : " ") + content +
      (trailing ? "," : "") + text.slice(end);
  }

  /** Puts an item before the one on the way, behind what belongs to the item before that. */
  #insert(into: Container, value: unknown): string {
    const text = this.#text;
    const { before, first } = into;
    const onLines = text.slice(into.start, first!.start).includes("\n");
    const base = lineIndent(text, first!.start);
    const at = this.#endOfLine(before ? before.comma + 1 : into.start + 1, onLines);
    const content = this.#write(value, onLines ? base : lineIndent(text, into.start));
    const rest = text.slice(at);
    if (onLines) return `${text.slice(0, at)}${this.#newLine}${base}${content},${rest}`;
    return before
      ? `${text.slice(0, at)} ${content},${rest}`
      : `${text.slice(0, at)}${content},${/^\s/.test(rest) ? "" : " "}${rest}`;
  }

  /** The end of a comment that follows on the same line, or `from`. */
  #endOfLine(from: number, onLines: boolean): number {
    const comment = COMMENT_BEHIND;
    comment.lastIndex = from;
    const found = comment.exec(this.#text);
    return found && (onLines || !found[1]!.startsWith("//")) ? from + found[0].length : from;
  }

  #remove(from: Container): string {
    const text = this.#text;
    const member = from.found!;
    const isLast = from.behind === undefined;
    let { start } = member;
    let end = member.comma >= 0 ? member.comma + 1 : member.valueEnd;
    const lineStart = text.lastIndexOf("\n", start - 1) + 1;
    const ownLine = lineStart > from.start && text.slice(lineStart, start).trim() === "";
    if (ownLine) {
      // A comment that does not end the line is about what follows it.
      const afterComment = this.#endOfLine(end, true);
      const lineEnd = /^[ \t]*\r?\n/.exec(text.slice(afterComment, afterComment + 1000));
      if (lineEnd !== null) {
        start = lineStart;
        end = afterComment + lineEnd[0].length;
      }
    } else if (!isLast) {
      const gap = text.slice(end, from.behind!.start);
      if (gap.trim() === "" && !gap.includes("\n")) end = from.behind!.start;
    }
    let before = text.slice(0, start);
    if (isLast && from.before !== undefined && member.comma < 0) {
      // The member before becomes the last one: its comma goes too.
      const { comma } = from.before;
      const between = before.slice(comma + 1);
      before = before.slice(0, comma) + (ownLine || between.trim() !== "" ? between : "");
    }
    const changed = before + text.slice(end);
    if (!from.isObject) return changed;
    // An older member of the same key would come to light.
    const rest = new Editor(changed, this.#pointer, this.#options);
    return rest.#route().containers[this.#pointer.tokens.length - 1]?.found === undefined
      ? changed
      : rest.change(undefined);
  }

  #notFound(): JsonPointerError {
    return new JsonPointerError(
      "not-found",
      this.#pointer.toString(),
      `Cannot edit the JSON text: "${this.#pointer}" leads to no value`,
    );
  }
}

const COMMENT_BEHIND = /[^\S\r\n]*(\/\/[^\r\n]*|\/\*[^]*?\*\/)/y;

function newContainer(isObject: boolean, start: number): Container {
  return {
    isObject,
    start,
    end: -1,
    count: 0,
    first: undefined,
    last: undefined,
    beforeLast: undefined,
    endsWithLineComment: false,
    found: undefined,
    before: undefined,
    behind: undefined,
  };
}

/** Takes a member in; whether it is the one that `name` means so far. */
function addMember(
  container: Container,
  name: string,
  key: string | undefined,
  member: Member,
): boolean {
  const { last } = container;
  if (container.found !== undefined && container.found === last) container.behind = member;
  const isFound = container.isObject ? key === name : indexOf(name) === container.count;
  if (isFound) {
    container.found = member;
    container.before = last;
    container.behind = undefined;
  }
  container.count++;
  container.first ??= member;
  container.beforeLast = last;
  container.last = member;
  return isFound;
}

/** The value inside the objects and arrays that are missing on the way to it. */
function wrap(value: unknown, steps: readonly Step[]): unknown {
  return steps.reduceRight(
    (inner, step) => step === 0 || appends(step) ? [inner] : { [step]: inner },
    value,
  );
}

/** The white space that the line of `offset` starts with. */
function lineIndent(text: string, offset: number): string {
  const start = text.lastIndexOf("\n", offset - 1) + 1;
  return /^[ \t]*/.exec(text.slice(start, offset))![0];
}

/** The text's first indent, or two spaces. */
function detectIndent(text: string): string {
  return /\n([ \t]+)\S/.exec(text)?.[1] ?? "  ";
}
