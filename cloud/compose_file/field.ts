/** The values of a YAML file, read by type, each able to say where it stands. */
import { parseDuration, parseSize } from "../../_internal/cli/units.ts";
import { CodedError } from "../../_internal/coded_error.ts";
import { didYouMean } from "../../_internal/did_you_mean.ts";
import { TextEncodingError } from "../../_internal/decode_text.ts";
import { nodeOf, parseYaml, valueOf, type YamlNode } from "../../servers/common/yaml/parser.ts";
import { YamlError } from "../../servers/common/yaml/scanner.ts";
import { ComposeError, type ComposeErrorCode } from "./compose_error.ts";
import type { Files } from "./files.ts";
import { interpolate, type Scope, VariableError } from "./variables.ts";

interface Document {
  readonly name: string;
  readonly text: string;
  readonly scope: Scope;
  readonly files: Files;
  /** Whether a program has made it, so that it has neither lines nor variables. */
  readonly isLiteral: boolean;
}

/** A value as one file has it. */
interface Layer {
  readonly document: Document;
  readonly path: readonly (string | number)[];
  /** Absent if the file lacks the key. */
  readonly node: YamlNode | undefined;
  /** Where its key or its item is, or else the nearest one above it. */
  readonly offset: number;
}

/** The lists that a later file replaces. It adds to all others. */
const REPLACED = ["command", "entrypoint", "test"];
const DECIMAL = /^-?(?:0|[1-9]\d*)(?:\.\d+)?$/;
const MAX_LISTED_KEYS = 16;

function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split("\n").length;
}

function isNull(node: YamlNode | undefined): boolean {
  return node === undefined || node.kind === "scalar" && valueOf(node) === null;
}

function childOf({ document, path, node }: Layer, key: string | number): Layer | undefined {
  const item = node?.kind === "list" && typeof key === "number" ? node.items[key] : undefined;
  const entry = node?.kind === "mapping"
    ? node.entries.get(String(key))
    : item && { node: item, offset: item.offset };
  return entry && { document, path: [...path, key], ...entry };
}

/**
 * A value of a Compose file, or of several that lie over each other ("Merge" in the Compose specification).
 * Variables are replaced when it is read, so a mistake in a value that nobody reads does no harm.
 */
export class Field {
  /** At least one; the last wins. */
  readonly #layers: readonly Layer[];
  readonly #document: Document;
  readonly #path: Layer["path"];
  readonly #node: YamlNode | undefined;

  private constructor(layers: readonly Layer[]) {
    const { document, path, node } = layers.at(-1)!;
    this.#layers = layers;
    this.#document = document;
    this.#path = path;
    this.#node = node;
  }

  /**
   * Parses a file, which messages call `name`, and whose paths are found among `files`. Each of its documents is
   * laid over those before it.
   */
  static parse(name: string, source: string, scope: Scope, files: Files): Field {
    const text = source.replace(/\r\n?/g, "\n");
    const document = { name, text, scope, files, isLiteral: false };
    try {
      const roots = parseYaml(text).filter((node) => !isNull(node));
      const layerOf = (node: YamlNode | undefined): Layer => ({
        document,
        path: [],
        node,
        offset: 0,
      });
      return new Field(roots.length > 0 ? roots.map(layerOf) : [layerOf(undefined)]);
    } catch (error) {
      if (!(error instanceof YamlError)) throw error;
      throw new ComposeError("invalid_argument", `${name}:${error.lineIn(text)}: ${error.message}`);
    }
  }

  /** Takes a document that a program has made. A dollar sign in it is only that. */
  static of(name: string, value: unknown, files: Files): Field {
    const scope = { get: () => undefined, onUnset() {} };
    const document = { name, text: "", scope, files, isLiteral: true };
    return new Field([{ document, path: [], node: nodeOf(value), offset: 0 }]);
  }

  /** Its key in its mapping. */
  get key(): string {
    return String(this.#path.at(-1));
  }

  /** Whether the file has the key, and a value for it. */
  get isSet(): boolean {
    return !isNull(this.#node);
  }

  get isList(): boolean {
    return this.#node?.kind === "list";
  }

  get isMapping(): boolean {
    return this.#node?.kind === "mapping";
  }

  /** The typed value of a scalar. */
  get #value(): string | number | boolean | null | undefined {
    return this.#node?.kind === "scalar" ? valueOf(this.#node) : undefined;
  }

  /** Whether a program has made its document. */
  get isLiteral(): boolean {
    return this.#document.isLiteral;
  }

  /** The files that its paths name. */
  get files(): Files {
    return this.#document.files;
  }

  /** The variables that it may use. */
  get scope(): Scope {
    return this.#document.scope;
  }

  /** A string as the file has it, with its variables; otherwise empty. */
  get source(): string {
    return typeof this.#value === "string" ? this.#value : "";
  }

  /** Returns its file and line: `compose.yaml:7`. */
  place(): string {
    if (this.#document.isLiteral) return this.#document.name;
    return `${this.#document.name}:${lineAt(this.#document.text, this.#layers.at(-1)!.offset)}`;
  }

  /** Returns a remark after its file, line and key. */
  describe(remark: string): string {
    const key = this.#path.map((step) => typeof step === "number" ? `[${step}]` : `.${step}`)
      .join("").slice(1);
    return `${this.place()}: ${key && `${key}: `}${remark}`;
  }

  /** Throws an error that names file, line and key. */
  fail(reason: string, code: ComposeErrorCode = "invalid_argument"): never {
    throw new ComposeError(code, this.describe(reason));
  }

  /** Runs a step whose mistakes are this field's. */
  blame<Result>(step: () => Result): Result {
    try {
      return step();
    } catch (error) {
      if (error instanceof CodedError) this.fail(error.message, error.code as ComposeErrorCode);
      if (error instanceof VariableError || error instanceof TextEncodingError) {
        this.fail(error.message);
      }
      throw error;
    }
  }

  /** Returns it laid over another value. */
  over(base: Field): Field {
    return new Field([...base.#layers, ...this.#layers]);
  }

  /** Returns the value of each file apart, for a key that one may write as a list and another as a mapping. */
  layers(): Field[] {
    return this.#layers.map((layer) => new Field([layer]));
  }

  /** Returns it with a variable that is not set as a mistake, where Compose would take it for empty. */
  strict(): Field {
    const onUnset = (name: string): never => {
      throw new VariableError(`the variable ${name} is not set; put it in .env, or export it`);
    };
    return new Field(this.#layers.map((layer) => ({
      ...layer,
      document: { ...layer.document, scope: { ...layer.document.scope, onUnset } },
    })));
  }

  /** Returns it with a dollar sign as only that. */
  literal(): Field {
    return new Field(this.#layers.map((layer) => ({
      ...layer,
      document: { ...layer.document, isLiteral: true },
    })));
  }

  /** Reads it if it is set. */
  optional<Result>(read: (field: Field) => Result): Result | undefined {
    return this.isSet ? read(this) : undefined;
  }

  get(key: string | number): Field {
    let layers: Layer[] = [];
    for (const layer of this.#layers) {
      const child = childOf(layer, key);
      if (child === undefined) continue;
      const tag = child.node?.tag;
      if (tag === "!reset" || tag === "!override") layers = [];
      // A key without a value leaves that of an earlier file.
      if (tag !== "!reset" && !(isNull(child.node) && layers.length > 0)) layers.push(child);
    }
    const absent = { ...this.#layers.at(-1)!, path: [...this.#path, key], node: undefined };
    return new Field(layers.length > 0 ? layers : [absent]);
  }

  /** The values of a mapping whose keys the user chooses, but for those that are reset. */
  entries(): Field[] {
    if (!this.isSet) return [];
    if (!this.isMapping) this.fail("expected a mapping");
    const keys = this.#layers.flatMap(({ node }) =>
      node?.kind === "mapping" ? [...node.entries.keys()] : []
    );
    return [...new Set(keys)].map((key) => this.get(key)).filter((field) =>
      field.#node !== undefined
    );
  }

  /** The keys that a mapping's last layer resets. */
  resetKeys(): string[] {
    const entries = this.#node?.kind === "mapping" ? [...this.#node.entries] : [];
    return entries.filter(([, { node }]) => node.tag === "!reset").map(([key]) => key);
  }

  /** The values of a mapping with known keys. Any other is refused, except for other tools' `x-…`. */
  keys<Key extends string>(...known: Key[]): Record<Key, Field> {
    const refusals = this.entries().flatMap((field) => {
      const { key } = field;
      if (known.includes(key as Key)) return [];
      const hint = didYouMean(key, known);
      if (key.startsWith("x-") && !hint.includes("x-platform")) return [];
      const isListed = known.length > 0 && known.length <= MAX_LISTED_KEYS;
      const list = isListed ? ` The keys here are ${known.join(", ")}.` : "";
      return field.describe(`this key is not supported.${hint || list}`);
    });
    if (refusals.length > 0) throw new ComposeError("unsupported", refusals.join("\n"));
    return Object.fromEntries(known.map((key) => [key, this.get(key)])) as Record<Key, Field>;
  }

  items(): Field[] {
    return (REPLACED.includes(this.key) ? this.layers().slice(-1) : this.layers()).flatMap(
      (list) => {
        if (!list.isSet) return [];
        if (list.#node?.kind !== "list") return list.fail("expected a list");
        return list.#node.items.flatMap(({ tag }, index) =>
          tag === "!reset" ? [] : list.get(index)
        );
      },
    );
  }

  /** The items of a list, or the value itself. */
  oneOrMore(): Field[] {
    return this.layers().flatMap((one) => one.isSet && !one.isList ? [one] : one.items());
  }

  text(): string {
    const value = this.#value;
    if (typeof value === "string") {
      if (this.#document.isLiteral) return value;
      return this.blame(() => interpolate(value, this.#document.scope));
    }
    if (typeof value === "boolean") return String(value);
    if (this.#node?.kind !== "scalar" || value === null) {
      this.fail(this.isSet ? "expected a single value" : "needs a value");
    }
    // A number keeps its digits: 1.10 is a version, and an ID may be long.
    if (DECIMAL.test(this.#node.text)) return this.#node.text;
    if (value !== undefined && Math.abs(value) <= Number.MAX_SAFE_INTEGER) return `${value}`;
    this.fail("YAML would change this value; put it in quotes");
  }

  /** The text of one of its keys, if that is set. */
  textAt(key: string): string | undefined {
    return this.get(key).optional((field) => field.text());
  }

  /** A single value with its type. */
  scalar(): string | number | boolean | null {
    if (!this.isSet) return null;
    const value = this.#value;
    return typeof value === "number" || typeof value === "boolean" ? value : this.text();
  }

  /** One of the values that can be honoured. */
  oneOf<Word extends string>(...words: Word[]): Word {
    const text = this.text() as Word;
    if (words.includes(text)) return text;
    this.fail(`"${text}" is not supported; use ${words.join(" or ")}`, "unsupported");
  }

  /** Refuses any value but those that say what is done anyway. */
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
