/** Reads JSON from byte strings, with the error messages and the kinds of numbers that RedisJSON has. */
import { Buffer, isUtf8 } from "node:buffer";
import { CommandError, toBytes, utf8 } from "../data/values.ts";
import { Members } from "./members.ts";
import { type JsonNode, type JsonObject, needRoom, VALUES_PER_HEAP_CHECK } from "./node.ts";

/** The most levels of arrays and objects in a value of a request. */
export const MAX_VALUE_DEPTH = 127;

const MIN_INTEGER = -(2n ** 63n);
const MAX_INTEGER = 2n ** 64n - 1n;
const MAX_INTEGER_LENGTH = 20;
/** From this length on, V8 makes a slice point into its source, which would keep the whole request alive. */
const SLICED_LENGTH = 13;
const WORDS = new Map<string, boolean | null>([["t", true], ["f", false], ["n", null]]);
const ESCAPES = new Map([
  ['"', '"'],
  ["\\", "\\"],
  ["/", "/"],
  ["b", "\b"],
  ["f", "\f"],
  ["n", "\n"],
  ["r", "\r"],
  ["t", "\t"],
]);
// deno-lint-ignore no-control-regex
const PLAIN_CHARACTERS = /[^"\\\x00-\x1f]*/y;
const DIGITS = /[0-9]*/y;

/** Checks that an argument is text. @throws the reply. */
export function checkUtf8(text: string): string {
  if (!/[\x80-\xff]/.test(text) || isUtf8(toBytes(text))) return text;
  throw new CommandError("Couldn't parse as UTF-8 string");
}

/** Parses a JSON text. @throws the reply, with the line and the column. */
export function parseJson(text: string, maxDepth: number = MAX_VALUE_DEPTH): JsonNode {
  return new Parser(checkUtf8(text), maxDepth).whole();
}

class Parser {
  readonly #text: string;
  readonly #maxDepth: number;
  #at = 0;
  #values = 0;

  constructor(text: string, maxDepth: number) {
    this.#text = text;
    this.#maxDepth = maxDepth;
  }

  whole(): JsonNode {
    const node = this.#value(0);
    if (this.#peek() !== undefined) this.#fail("trailing characters");
    return node;
  }

  /** Throws an error at the current character. */
  #fail(reason: string): never {
    const read = this.#text.slice(0, this.#at + 1);
    const column = read.length - read.lastIndexOf("\n") - 1;
    let line = 1;
    for (let at = read.indexOf("\n"); at >= 0; at = read.indexOf("\n", at + 1)) line++;
    throw new CommandError(`${reason} at line ${line} column ${column}`);
  }

  /** Skips white space, and returns the character after it. */
  #peek(): string | undefined {
    for (;; this.#at++) {
      const next = this.#text[this.#at];
      if (next !== " " && next !== "\n" && next !== "\t" && next !== "\r") return next;
    }
  }

  #peekInside(what: string): string {
    return this.#peek() ?? this.#fail(`EOF while parsing ${what}`);
  }

  /** Steps over what a sticky pattern matches, and returns its length. */
  #skip(pattern: RegExp): number {
    const start = this.#at;
    pattern.lastIndex = start;
    pattern.test(this.#text);
    this.#at = pattern.lastIndex;
    return this.#at - start;
  }

  #take(characters: string): boolean {
    const isThere = this.#at < this.#text.length && characters.includes(this.#text[this.#at]!);
    if (isThere) this.#at++;
    return isThere;
  }

  #value(depth: number): JsonNode {
    if (++this.#values % VALUES_PER_HEAP_CHECK === 0) needRoom();
    const first = this.#peekInside("a value");
    if (first === '"') return this.#string();
    if (first === "-" || (first >= "0" && first <= "9")) return this.#number();
    if (first !== "[" && first !== "{") return this.#word(first);

    if (depth === this.#maxDepth) this.#fail("recursion limit exceeded");
    this.#at++;
    return first === "[" ? this.#array(depth + 1) : this.#object(depth + 1);
  }

  #word(first: string): boolean | null {
    const value = WORDS.get(first);
    if (value === undefined) this.#fail("expected value");
    for (const letter of String(value)) {
      if (this.#at === this.#text.length) this.#fail("EOF while parsing a value");
      if (!this.#take(letter)) this.#fail("expected ident");
    }
    return value;
  }

  /** Steps over the comma before an item, or over the end of its container. */
  #hasItem(isFirst: boolean, end: "]" | "}"): boolean {
    this.#peekInside(end === "]" ? "a list" : "an object");
    if (this.#take(end)) return false;
    if (isFirst) return true;

    if (!this.#take(",")) this.#fail(`expected \`,\` or \`${end}\``);
    if (this.#peekInside("a value") === end) this.#fail("trailing comma");
    return true;
  }

  #array(depth: number): JsonNode[] {
    const items: JsonNode[] = [];
    while (this.#hasItem(items.length === 0, "]")) items.push(this.#value(depth));
    return items;
  }

  #object(depth: number): JsonObject {
    const members = new Members<JsonNode>();
    while (this.#hasItem(members.size === 0, "}")) {
      if (this.#peek() !== '"') this.#fail("key must be a string");
      const name = this.#string();
      this.#peekInside("an object");
      if (!this.#take(":")) this.#fail("expected `:`");
      members.set(name, this.#value(depth));
    }
    return members;
  }

  #number(): bigint | number {
    const start = this.#at;
    this.#take("-");
    if (!this.#take("0")) this.#digits();
    else if (/[0-9]/.test(this.#text[this.#at] ?? "")) this.#fail("invalid number");

    const wholeEnd = this.#at;
    if (this.#take(".")) this.#digits();
    if (this.#take("eE")) {
      this.#take("+-");
      this.#digits();
    }

    const source = this.#text.slice(start, this.#at);
    if (this.#at === wholeEnd && source.length <= MAX_INTEGER_LENGTH && source !== "-0") {
      const integer = BigInt(source);
      if (integer >= MIN_INTEGER && integer <= MAX_INTEGER) return integer;
    }
    const double = Number(source);
    if (Number.isFinite(double)) return double;
    this.#at--;
    return this.#fail("number out of range");
  }

  #digits(): void {
    if (this.#at === this.#text.length) this.#fail("EOF while parsing a value");
    if (this.#skip(DIGITS) === 0) this.#fail("invalid number");
  }

  #string(): string {
    let result = "";
    this.#at++;
    for (;;) {
      const start = this.#at;
      this.#skip(PLAIN_CHARACTERS);
      result += this.#text.slice(start, this.#at);
      if (this.#take('"')) break;

      if (this.#at === this.#text.length) this.#fail("EOF while parsing a string");
      if (!this.#take("\\")) {
        this.#fail("control character (\\u0000-\\u001F) found while parsing a string");
      }
      result += this.#escape();
    }
    const isSlice = result.length >= SLICED_LENGTH && result.length < this.#text.length / 2;
    return isSlice ? Buffer.from(result, "latin1").toString("latin1") : result;
  }

  #escape(): string {
    const letter = this.#text[this.#at] ?? this.#fail("EOF while parsing a string");
    if (letter !== "u") {
      const character = ESCAPES.get(letter) ?? this.#fail("invalid escape");
      this.#at++;
      return character;
    }

    const units = [this.#unit()];
    if (units[0]! >= 0xd800 && units[0]! < 0xdc00) {
      this.#at++;
      if (!this.#take("\\") || this.#text[this.#at] !== "u") {
        this.#fail("unexpected end of hex escape");
      }
      units.push(this.#unit());
    }
    const character = String.fromCharCode(...units);
    if (!character.isWellFormed()) this.#fail("lone leading surrogate in hex escape");
    this.#at++;
    return utf8(character);
  }

  /** Reads the four digits after a `u`, and stays on the last. */
  #unit(): number {
    const digits = this.#text.slice(this.#at + 1, this.#at + 5);
    this.#at += 4;
    if (digits.length < 4) this.#fail("EOF while parsing a string");
    if (!/^[0-9a-f]{4}$/i.test(digits)) this.#fail("invalid escape");
    return parseInt(digits, 16);
  }
}
