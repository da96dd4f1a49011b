/**
 * The parser of all YAML files. It keeps tags, positions and the spelling of scalars, which
 * `@std/yaml` drops. Aliases and `<<` are resolved. As in Go's parser, which Compose and Prometheus
 * use, a key is a scalar, and lines inside brackets or quotes have any indentation.
 */
import { Scanner } from "./scanner.ts";

/** The parts of every node. */
interface Located {
  /** Where it begins in the text. */
  readonly offset: number;
  /** As it is written: `!reset`, `!!str`. */
  readonly tag?: string;
}

/** A single value. Only a plain one can be a number, a Boolean or null. */
export interface YamlScalar extends Located {
  readonly kind: "scalar";
  readonly text: string;
  readonly isPlain: boolean;
}

/** A value of a mapping, with the offset of its key. */
export interface YamlEntry {
  readonly offset: number;
  readonly node: YamlNode;
}

export type YamlNode =
  | YamlScalar
  | Located & { readonly kind: "list"; readonly items: readonly YamlNode[] }
  | Located & { readonly kind: "mapping"; readonly entries: ReadonlyMap<string, YamlEntry> };

/** A node's tag and anchor. */
interface Properties {
  tag?: string;
  anchor?: string;
}

/** The limits hold with all aliases expanded, which can make a small text very large. */
const MAX_DEPTH = 100;
const MAX_NODES = 1_000_000;

const ANCHOR = /[&*](?:[^\s,[\]{}:]|:(?=[^\s,[\]{}]))+/y;
const TAG = /!(?:<[^>\s]*>|[^\s,[\]{}]*)/y;
const SPACES = /[ \t]*/y;
const QUOTED_ON_ONE_LINE = /"(?:[^"\\\n]|\\[^\n])*"|'(?:[^'\n]|'')*'/y;

class Parser {
  readonly #scanner: Scanner;
  readonly #anchors = new Map<string, YamlNode>();
  /** The number of nodes in a collection and its height, with aliases expanded. */
  readonly #sizes = new WeakMap<object, { nodes: number; height: number }>();
  #depth = 0;
  #mergedEntries = 0;

  constructor(text: string) {
    this.#scanner = new Scanner(text);
  }

  documents(): YamlNode[] {
    const scanner = this.#scanner;
    const documents: YamlNode[] = [];
    for (scanner.skipBlanks(); scanner.char !== undefined; scanner.skipBlanks()) {
      if (scanner.column === 0 && scanner.take(/%[^\n]*|\.\.\.(?=[ \t]*(?:#|$))/my)) continue;
      if (scanner.column === 0 && scanner.hasIndicator("...")) {
        scanner.fail("only a comment may follow ...");
      }
      if (scanner.hasIndicator("---")) scanner.at += "---".length;
      documents.push(this.#block(-1));
      scanner.skipBlanks();
      if (!scanner.isAtDocumentEnd) scanner.fail("this does not belong to the value before it");
    }
    return documents;
  }

  /**
   * Reads a node inside the collection at the column `indent`.
   *
   * @param after The indicator before it. A collection may begin on the line of `-` or `?`, and after `:` a list
   * needs no further indentation.
   */
  #block(indent: number, after?: "-" | ":"): YamlNode {
    const scanner = this.#scanner;
    const properties: Properties = {};
    for (let mayBeCompact = after === "-";; mayBeCompact = false) {
      const emptyAt = scanner.at;
      scanner.skipBlanks();
      const { column, isFirstOnLine, at: offset } = scanner;
      const isItem = scanner.hasIndicator("-");
      const isOutside = isFirstOnLine && column + Number(isItem && after === ":") <= indent;
      if (scanner.isAtDocumentEnd || isOutside) return this.#finish(empty(emptyAt), properties);

      if (isFirstOnLine || mayBeCompact) {
        if (isItem) return this.#finish(this.#nested(() => this.#blockList(column)), properties);
        if (this.#isAtKey()) {
          return this.#finish(this.#nested(() => this.#blockMapping(column)), properties);
        }
      }
      if (scanner.char === "|" || scanner.char === ">") {
        return this.#finish(
          { kind: "scalar", offset, text: scanner.block(indent), isPlain: false },
          properties,
        );
      }
      if (!this.#takeProperty(properties)) {
        return this.#finish(this.#inline(indent, false), properties);
      }
    }
  }

  /** Moves on after an entry, and returns whether the next token belongs to the collection at this column. */
  #continues(column: number): boolean {
    const scanner = this.#scanner;
    scanner.skipBlanks();
    if (scanner.isAtDocumentEnd) return false;
    if (!scanner.isFirstOnLine) {
      scanner.fail(
        scanner.char === ":"
          ? 'a value with ": " needs quotes, or a line is indented too far'
          : "expected the end of the line",
      );
    }
    if (scanner.column > column) scanner.fail("this line is not indented like those before it");
    return scanner.column === column;
  }

  #blockList(column: number): YamlNode {
    const scanner = this.#scanner;
    const offset = scanner.at;
    const items: YamlNode[] = [];
    do {
      scanner.at++;
      items.push(this.#block(column, "-"));
    } while (this.#continues(column) && scanner.hasIndicator("-"));
    return this.#list(offset, items);
  }

  #blockMapping(column: number): YamlNode {
    const scanner = this.#scanner;
    const offset = scanner.at;
    const pairs: [YamlNode, YamlNode][] = [];
    do {
      if (!this.#isAtKey()) scanner.failForKey();
      if (scanner.hasIndicator("?")) {
        scanner.at++;
        const key = this.#block(column, "-");
        const hasValue = this.#continues(column) && scanner.hasIndicator(":");
        if (hasValue) scanner.at++;
        pairs.push([key, hasValue ? this.#block(column, "-") : empty(key.offset)]);
      } else {
        const key = this.#key();
        scanner.take(/[ \t]*:/y);
        pairs.push([key, this.#block(column, ":")]);
      }
    } while (this.#continues(column));
    return this.#mapping(offset, pairs);
  }

  /** Looks ahead for a key and its colon, which are on one line. */
  #isAtKey(): boolean {
    const scanner = this.#scanner;
    if (scanner.hasIndicator("?")) return true;
    if (/[[{|>]/.test(scanner.char ?? "") || scanner.hasIndicator("-")) return false;

    const start = scanner.at;
    while (scanner.take(TAG) ?? scanner.take(ANCHOR)) scanner.take(SPACES);
    if (/["'[{]/.test(scanner.char ?? "")) scanner.take(QUOTED_ON_ONE_LINE);
    else scanner.at = scanner.plainEnd(scanner.at, false);
    scanner.take(SPACES);
    const isKey = scanner.hasIndicator(":");
    scanner.at = start;
    return isKey;
  }

  #key(): YamlNode {
    const properties: Properties = {};
    while (this.#takeProperty(properties)) this.#scanner.take(SPACES);
    return this.#finish(this.#inline(Infinity, false), properties);
  }

  #takeProperty(properties: Properties): boolean {
    const scanner = this.#scanner;
    const name = scanner.char === "&" ? "anchor" : scanner.char === "!" ? "tag" : undefined;
    if (name === undefined) return false;
    if (properties[name] !== undefined) scanner.fail(`a value has only one ${name}`);
    properties[name] = scanner.take(name === "tag" ? TAG : ANCHOR) ??
      scanner.fail("an anchor needs a name");
    return true;
  }

  /** Reads an alias, a scalar on the line or in quotes, or a collection in brackets. */
  #inline(indent: number, isInFlow: boolean): YamlNode {
    const scanner = this.#scanner;
    const { char, at: offset } = scanner;
    if (char === "[" || char === "{") return this.#nested(() => this.#flowCollection());
    if (char === '"' || char === "'") {
      return { kind: "scalar", offset, text: scanner.quoted(), isPlain: false };
    }
    if (char !== "*") {
      return { kind: "scalar", offset, text: scanner.plain(indent, isInFlow), isPlain: true };
    }

    const name = scanner.take(ANCHOR)?.slice(1) ?? "";
    return this.#anchors.get(name) ?? scanner.fail("an alias names no anchor before it", offset);
  }

  #flowNode(): YamlNode {
    const scanner = this.#scanner;
    const properties: Properties = {};
    do scanner.skipBlanks(true); while (this.#takeProperty(properties));

    const isEmpty = /[,\]}]/.test(scanner.char ?? ",") || scanner.hasIndicator(":", true);
    const node = isEmpty ? empty(scanner.at) : this.#inline(-1, true);
    scanner.skipBlanks(true);
    return this.#finish(node, properties);
  }

  #flowCollection(): YamlNode {
    const scanner = this.#scanner;
    const offset = scanner.at;
    const closer = scanner.char === "[" ? "]" : "}";
    const items: YamlNode[] = [];
    const pairs: [YamlNode, YamlNode][] = [];
    do {
      scanner.at++;
      scanner.skipBlanks(true);
      if (scanner.char === closer || scanner.isAtDocumentEnd) break;
      if (scanner.char === ",") scanner.fail("expected a value before the comma");

      const isExplicit = scanner.take(/\?(?=\s)/y) !== undefined;
      const first = this.#flowNode();
      const second = scanner.take(/:/y) === undefined ? undefined : this.#flowNode();
      const pair: [YamlNode, YamlNode] = [first, second ?? empty(first.offset)];
      if (closer === "}") pairs.push(pair);
      else items.push(second || isExplicit ? this.#mapping(first.offset, [pair]) : first);
    } while (scanner.char === ",");

    if (scanner.isAtDocumentEnd) scanner.fail(`a bracket is not closed by ${closer}`, offset);
    if (scanner.char !== closer) scanner.fail(`expected a comma or ${closer}`);
    scanner.at++;
    return closer === "]" ? this.#list(offset, items) : this.#mapping(offset, pairs);
  }

  #nested(read: () => YamlNode): YamlNode {
    if (++this.#depth > MAX_DEPTH) this.#scanner.fail("nested too deeply");
    const node = read();
    this.#depth--;
    return node;
  }

  #list(offset: number, items: YamlNode[]): YamlNode {
    return this.#measured({ kind: "list", offset, items }, items);
  }

  /** A mapping's own keys win over merged ones, and of those the first. */
  #mapping(offset: number, pairs: readonly [YamlNode, YamlNode][]): YamlNode {
    const scanner: Scanner = this.#scanner;
    const entries = new Map<string, YamlEntry>();
    const ownKeys = new Set<string>();
    for (const [key, node] of pairs) {
      if (key.kind !== "scalar") scanner.fail("a key must be a single value", key.offset);
      if (ownKeys.has(key.text)) scanner.fail("duplicated key", key.offset);
      ownKeys.add(key.text);
      if (key.text !== "<<" || !key.isPlain) {
        entries.set(key.text, { offset: key.offset, node });
        continue;
      }

      for (const base of node.kind === "list" ? node.items : [node]) {
        if (base.kind !== "mapping") {
          scanner.fail("<< needs a mapping, or a list of them", key.offset);
        }
        this.#mergedEntries += base.entries.size;
        if (this.#mergedEntries > MAX_NODES) {
          scanner.fail("its merges make it too large", key.offset);
        }
        for (const [name, entry] of base.entries) if (!entries.has(name)) entries.set(name, entry);
      }
    }
    return this.#measured({ kind: "mapping", offset, entries }, pairs.map(([, node]) => node));
  }

  #measured(node: YamlNode, children: readonly YamlNode[]): YamlNode {
    const size = { nodes: 1, height: 1 };
    for (const child of children) {
      const { nodes, height } = this.#sizes.get(child) ?? { nodes: 1, height: 0 };
      size.nodes += nodes;
      size.height = Math.max(size.height, height + 1);
    }
    if (size.nodes > MAX_NODES || size.height > MAX_DEPTH) {
      this.#scanner.fail("its aliases make it too large or too deep", node.offset);
    }
    this.#sizes.set(node, size);
    return node;
  }

  #finish(bare: YamlNode, { tag, anchor }: Properties): YamlNode {
    const node = tag === undefined ? bare : { ...bare, tag };
    const size = this.#sizes.get(bare);
    if (size !== undefined) this.#sizes.set(node, size);
    if (anchor !== undefined) this.#anchors.set(anchor.slice(1), node);
    return node;
  }
}

function empty(offset: number): YamlScalar {
  return { kind: "scalar", offset, text: "", isPlain: true };
}

/**
 * Returns the documents of a text whose lines end in `\n`.
 *
 * @throws {YamlError} If it is not YAML.
 */
export function parseYaml(text: string): YamlNode[] {
  return new Parser(text).documents();
}

/** Returns the node of a value that a program has made. */
export function nodeOf(value: unknown): YamlNode {
  if (Array.isArray(value)) return { kind: "list", offset: 0, items: value.map(nodeOf) };
  if (typeof value !== "object" || value === null) {
    return {
      kind: "scalar",
      offset: 0,
      text: String(value ?? null),
      isPlain: typeof value !== "string",
    };
  }
  const entries = Object.entries(value).filter(([, inner]) => inner !== undefined)
    .map(([key, inner]) => [key, { offset: 0, node: nodeOf(inner) }] as const);
  return { kind: "mapping", offset: 0, entries: new Map(entries) };
}

/** Returns the value of a scalar, by the rules of Compose's parser. A date is `undefined`. */
export function valueOf(
  { text, isPlain, tag }: YamlScalar,
): string | number | boolean | null | undefined {
  const isTyped = /^!!(?:int|float|bool|null)$/.test(tag ?? "") ||
    isPlain && tag !== "!!str" && tag !== "!";
  if (!isTyped) return text;
  if (/^(?:~|null|Null|NULL|)$/.test(text)) return null;
  if (/^(?:true|True|TRUE|false|False|FALSE)$/.test(text)) return text.toLowerCase() === "true";
  if (/^\d{4}-\d\d?-\d\d?(?:$|[Tt ]\d\d?:\d\d?:\d\d?)/.test(text)) return undefined;

  const digits = /^[-+]?[\d.]/.test(text) ? text.replace(/^[-+]|_/g, "") : "";
  const sign = text.startsWith("-") ? -1 : 1;
  if (/^0[0-7]+$/.test(digits)) return sign * parseInt(digits, 8);
  const isNumber = /^(?:0x[\da-f]+|0o[0-7]+|0b[01]+|(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?)$/i.test(
    digits,
  );
  return isNumber && Number.isFinite(Number(digits)) ? sign * Number(digits) : text;
}
