/** The values of a YAML file, read by type, each able to say where it stands. */
import { parse } from "@std/yaml";
import { parseDuration } from "../../../_internal/cli/units.ts";
import { didYouMean } from "../../../_internal/did_you_mean.ts";
import { isPlainObject } from "../../../_internal/records.ts";
import { TextEncodingError } from "../../../_internal/text_file.ts";
import { parseSize } from "../../container/internal.ts";
import { PlatformError, type PlatformErrorCode } from "../platform_error.ts";
import { interpolate, type Scope, VariableError } from "./_variables.ts";

type Path = readonly (string | number)[];
interface Document {
  name: string;
  text: string;
  scope: Scope;
  /** The same tree with every value as a string. */
  spellings?: unknown;
}

const DECIMAL = /^-?(?:0|[1-9]\d*)(?:\.\d+)?$/;
/** The parser misreads such a line, or blames another. */
const ODD_INDENT = /^\t\s*[^\s#]|^ +\t\s*(?:- |[\w-]+:(?: |$))|^[ -]*(?:[\w-]+: *)?\u00a0/;
/** The most text that is parsed to find one line. */
const MAX_SEARCH_BYTES = 4_194_304;

function valueAt(tree: unknown, path: Path): unknown {
  return path.reduce<unknown>(
    (value, step) =>
      Object.hasOwn(Object(value), step) ? (value as Record<string, unknown>)[step] : undefined,
    tree,
  );
}

/** Like {@linkcode valueAt}, in a tree whose merge keys have not been resolved. */
function mergedAt(tree: unknown, path: Path): unknown {
  const get = (value: unknown, step: string | number): unknown => {
    const own = valueAt(value, [step]);
    if (own !== undefined || !isPlainObject(value)) return own;
    return [value["<<"]].flat().map((merged) => get(merged, step)).find((found) =>
      found !== undefined
    );
  };
  return path.reduce(get, tree);
}

/** Returns a decimal number as the file spells it. The parser makes 1.1 of 1.10, and rounds long IDs. */
function digitsAt(document: Document, path: Path, value: number): string | undefined {
  try {
    document.spellings ??= parse(document.text, { schema: "failsafe" });
    const text = mergedAt(document.spellings, path);
    return typeof text === "string" && DECIMAL.test(text) && Number(text) === value
      ? text
      : undefined;
  } catch {
    // A tag such as !!int, which only the full schema knows.
    document.spellings ??= {};
  }
}

/**
 * The parser keeps no positions. So each place where the key or the item is spelled is changed in
 * turn, until the change shows at the path. That sees through anchors, merges and flow style.
 */
function lineOf(text: string, path: Path): number {
  const tree = parse(text);
  let budget = MAX_SEARCH_BYTES;
  for (let end = path.length; end > 0; end--) {
    let at = path.slice(0, end);
    const value = valueAt(tree, at);
    if (value === undefined) continue;
    const isItem = typeof at.at(-1) === "number";
    if (isItem && isPlainObject(value)) at = [...at, Object.keys(value)[0] ?? ""];
    const step = at.at(-1)!, isKey = typeof step === "string";
    if (!isKey && typeof value === "object") continue;
    const word = isKey ? step : String(value), before = valueAt(tree, at);
    const marked = isKey ? [...at.slice(0, -1), `_${word}`] : at;
    for (let index = -1; word && (index = text.indexOf(word, index + 1)) >= 0;) {
      if (/[\w/]/.test(text[index - 1] ?? "") || (budget -= text.length) < 0) continue;
      try {
        const after = valueAt(parse(`${text.slice(0, index)}_${text.slice(index)}`), marked);
        // A merged key that the mapping overrides shows too, but with another value.
        const isFound = !isKey
          ? after !== before
          : after === before || typeof after === "object" && typeof before === "object";
        if (isFound) return text.slice(0, index).split("\n").length;
      } catch { /* The word was the name of an anchor. */ }
    }
  }
  return 1;
}

/** A value of a compose file. Variables are replaced when it is read. */
export class Field {
  readonly #document: Document;
  readonly #path: Path;
  readonly #value: unknown;

  private constructor(document: Document, path: Path, value: unknown) {
    this.#document = document;
    this.#path = path;
    this.#value = value;
  }

  /** Parses a file, which messages call `name`. */
  static parse(name: string, source: string, scope: Scope): Field {
    const text = source.replaceAll("\r\n", "\n");
    const refuse = (line: number | string, reason: string) =>
      new PlatformError("invalid_argument", `${name}:${line}: ${reason}`);
    const odd = text.split("\n").findIndex((line) => ODD_INDENT.test(line)) + 1;
    if (odd > 0) throw refuse(odd, "a tab or a no-break space, where YAML needs plain spaces");
    try {
      return new Field({ name, text, scope }, [], parse(text));
    } catch (error) {
      // The rest of the message quotes the line, which may hold a password.
      const [, reason = "Nested too deeply", line = 1] =
        /^(.*?) at line (\d+)/.exec((error as Error).message) ?? [];
      throw refuse(line, reason);
    }
  }

  /** Its key in its mapping. */
  get key(): string {
    return String(this.#path.at(-1));
  }

  /** Whether the file has the key, and a value for it. */
  get isSet(): boolean {
    return this.#value !== undefined && this.#value !== null;
  }

  get isList(): boolean {
    return Array.isArray(this.#value);
  }

  get isMapping(): boolean {
    return isPlainObject(this.#value);
  }

  /** Throws an error that names file, line and key. */
  fail(reason: string, code: PlatformErrorCode = "invalid_argument"): never {
    const { name, text } = this.#document;
    const key = this.#path.map((step) => typeof step === "number" ? `[${step}]` : `.${step}`)
      .join("").slice(1);
    const message = `${name}:${lineOf(text, this.#path)}: ${key && `${key}: `}${reason}`;
    throw new PlatformError(code, message);
  }

  /** Runs a step whose mistakes are this field's. */
  blame<Result>(step: () => Result): Result {
    try {
      return step();
    } catch (error) {
      if (error instanceof PlatformError) this.fail(error.message, error.code);
      if (error instanceof VariableError || error instanceof TextEncodingError) {
        this.fail(error.message);
      }
      throw error;
    }
  }

  /** Reads it if it is set. */
  optional<Result>(read: (field: Field) => Result): Result | undefined {
    return this.isSet ? read(this) : undefined;
  }

  get(key: string | number): Field {
    return new Field(this.#document, [...this.#path, key], valueAt(this.#value, [key]));
  }

  /** The values of a mapping whose keys the user chooses. */
  entries(): Field[] {
    if (!this.isSet) return [];
    if (!isPlainObject(this.#value)) this.fail("expected a mapping");
    return Object.keys(this.#value).map((key) => this.get(key));
  }

  /** The values of a mapping with known keys. Any other is refused, except for other tools' `x-…`. */
  keys<Key extends string>(...known: Key[]): Record<Key, Field> {
    for (const field of this.entries()) {
      const { key } = field;
      if (known.includes(key as Key)) continue;
      const hint = didYouMean(key, known);
      if (key.startsWith("x-") && !hint.includes("x-platform")) continue;
      const list = known.length === 0 ? "" : ` The keys here are ${known.join(", ")}.`;
      field.fail(`this key is not supported.${hint || list}`, "unsupported");
    }
    return Object.fromEntries(known.map((key) => [key, this.get(key)])) as Record<Key, Field>;
  }

  items(): Field[] {
    if (!this.isSet) return [];
    if (!Array.isArray(this.#value)) this.fail("expected a list");
    return this.#value.map((_, index) => this.get(index));
  }

  /** The items of a list, or the value itself. */
  oneOrMore(): Field[] {
    return this.isSet && !this.isList ? [this] : this.items();
  }

  text(): string {
    const value = this.#value;
    if (typeof value === "string") {
      return this.blame(() => interpolate(value, this.#document.scope));
    }
    if (typeof value === "boolean") return String(value);
    const digits = typeof value === "number" && digitsAt(this.#document, this.#path, value);
    if (digits) return digits;
    if (typeof value === "number" && Math.abs(value) <= Number.MAX_SAFE_INTEGER) return `${value}`;
    if (typeof value === "number" || value instanceof Date) {
      this.fail("YAML would change this value; put it in quotes");
    }
    this.fail(this.isSet ? "expected a single value" : "needs a value");
  }

  /** One of the values that the platform can honour. */
  oneOf<Word extends string>(...words: Word[]): Word {
    const text = this.text() as Word;
    if (words.includes(text)) return text;
    this.fail(`"${text}" is not supported; use ${words.join(" or ")}`, "unsupported");
  }

  /** Refuses any value but those that say what the platform does anyway. */
  allow(...words: string[]): void {
    if (this.isSet) this.oneOf(...words);
  }

  boolean(): boolean {
    const text = this.text();
    if (/^(?:true|yes|y|on)$/i.test(text)) return true;
    if (/^(?:false|no|n|off)$/i.test(text)) return false;
    this.fail(`expected true or false, not "${text}"`);
  }

  number(): number {
    const text = this.text();
    if (!/^(?:\d+(?:\.\d*)?|\.\d+)$/.test(text)) this.fail(`expected a number, not "${text}"`);
    return Number(text);
  }

  integer(): number {
    const number = this.number();
    if (!Number.isSafeInteger(number)) this.fail(`expected a whole number, not ${number}`);
    return number;
  }

  bytes(): number {
    const text = this.text(), size = parseSize(text.replace(" ", "")) ?? -1;
    if (size < 0) this.fail(`expected a size such as 512m, not "${text}"`);
    return size;
  }

  durationMs(): number {
    const text = this.text();
    const expected = `expected a duration such as 1m30s, not "${text}"`;
    return Math.round(parseDuration(text) ?? this.fail(expected));
  }
}
