// Reads the `jsonb` that most input is: short, valid, and without escapes. It gives up on all else, which is left to
// the parser that has PostgreSQL's diagnostics and takes five times as long.
import { Decimal } from "./decimal.ts";

const MAX_LENGTH = 64 * 1024, MAX_DEPTH = 64;
const TAB = 0x09, LINE_FEED = 0x0a, RETURN = 0x0d, SPACE = 0x20, QUOTE = 0x22, COMMA = 0x2c;
const MINUS = 0x2d, POINT = 0x2e, ZERO = 0x30, NINE = 0x39, COLON = 0x3a, BACKSLASH = 0x5c;
const OPEN_ARRAY = 0x5b,
  CLOSE_ARRAY = 0x5d,
  OPEN_OBJECT = 0x7b,
  CLOSE_OBJECT = 0x7d,
  LAST_ASCII = 0x7f;

/** As in json.ts, where 0 is JSON's null. */
type Jsonb = 0 | boolean | string | Decimal | Jsonb[] | Map<string, Jsonb>;
type MakeObject = (entries: [string, Jsonb][]) => Map<string, Jsonb>;

const WORDS: [string, Jsonb][] = [["true", true], ["false", false], ["null", 0]];

class PlainReader {
  at = 0;
  /** Whether the last string had only ASCII characters. */
  #isAscii = true;

  constructor(readonly text: string, readonly sortedObject: MakeObject) {}

  /** Skips white space, and returns the character after it. */
  peek(): number {
    for (const { text } = this; this.at < text.length; this.at++) {
      const code = text.charCodeAt(this.at);
      if (code !== SPACE && code !== LINE_FEED && code !== TAB && code !== RETURN) return code;
    }
    return -1;
  }

  value(depth: number): Jsonb | undefined {
    const code = this.peek();
    if (code === QUOTE) return this.#string();
    if (code === MINUS || (code >= ZERO && code <= NINE)) return this.#number();
    if (depth > MAX_DEPTH) return undefined;
    if (code === OPEN_OBJECT) return this.#object(depth + 1);
    if (code === OPEN_ARRAY) return this.#array(depth + 1);
    for (const [word, value] of WORDS) {
      if (!this.text.startsWith(word, this.at)) continue;
      this.at += word.length;
      return value;
    }
  }

  #take(code: number): boolean {
    if (this.peek() !== code) return false;
    this.at++;
    return true;
  }

  #string(): string | undefined {
    const { text } = this, start = this.at + 1;
    for (let at = start, union = 0; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (code === BACKSLASH || code < SPACE) return undefined;
      union |= code;
      if (code !== QUOTE) continue;
      this.at = at + 1;
      this.#isAscii = union < LAST_ASCII + 1;
      return text.slice(start, at);
    }
  }

  #digits(): number {
    const { text } = this, start = this.at;
    for (
      let code;
      this.at < text.length && (code = text.charCodeAt(this.at)) >= ZERO && code <= NINE;
    ) this.at++;
    return this.at - start;
  }

  /** The caller finds an exponent in place of what it expects next. */
  #number(): Decimal | undefined {
    const { text } = this, start = this.at;
    if (text.charCodeAt(start) === MINUS) this.at++;
    const count = this.#digits();
    if (count === 0 || (count > 1 && text.charCodeAt(this.at - count) === ZERO)) return undefined;
    if (this.at < text.length && text.charCodeAt(this.at) === POINT) {
      this.at++;
      if (this.#digits() === 0) return undefined;
    }
    return Decimal.parseShort(text, start, this.at);
  }

  #array(depth: number): Jsonb[] | undefined {
    const items: Jsonb[] = [];
    this.at++;
    if (this.#take(CLOSE_ARRAY)) return items;
    do {
      const item = this.value(depth);
      if (item === undefined) return undefined;
      items.push(item);
    } while (this.#take(COMMA));
    return this.#take(CLOSE_ARRAY) ? items : undefined;
  }

  #object(depth: number): Map<string, Jsonb> | undefined {
    const map = new Map<string, Jsonb>();
    this.at++;
    if (this.#take(CLOSE_OBJECT)) return map;
    // The keys in a dump are in order already.
    let last: string | undefined, isSorted = true;
    do {
      const key = this.peek() === QUOTE ? this.#string() : undefined;
      if (key === undefined || !this.#take(COLON)) return undefined;
      isSorted &&= this.#isAscii &&
        (last === undefined || last.length < key.length ||
          (last.length === key.length && last < key));
      const value = this.value(depth);
      if (value === undefined) return undefined;
      map.set(last = key, value);
    } while (this.#take(COMMA));
    if (!this.#take(CLOSE_OBJECT)) return undefined;
    return isSorted ? map : this.sortedObject([...map]);
  }
}

export function readPlainJsonb(text: string, sortedObject: MakeObject): Jsonb | undefined {
  if (text.length > MAX_LENGTH) return undefined;
  const reader = new PlainReader(text, sortedObject);
  const value = reader.value(0);
  return reader.peek() < 0 ? value : undefined;
}
