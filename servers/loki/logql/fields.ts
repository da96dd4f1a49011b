/**
 * The fields of JSON and logfmt lines. JSON is scanned and not parsed, so that numbers keep their
 * digits: `JSON.parse()` would round a 64-bit ID.
 */

export type Visit = (name: string, value: string) => void;

const MAX_DEPTH = 64;
/** Nested names repeat their prefix, so a line could otherwise grow quadratically. */
const MAX_NAME_LENGTH = 1_024;
const SCALAR = /-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;

/** Makes a label's name of a key: other characters than letters and digits become underscores. */
export function toLabelName(key: string): string {
  if (/^[a-zA-Z_]\w*$/.test(key)) return key;
  return key.trim().replace(/\W/gu, "_").replace(/^\d/, "_$&");
}

/** The offset after the string in double quotes that starts at `start`, or -1. */
function endOfString(text: string, start: number): number {
  for (let i = start + 1; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code === 34) return i + 1;
    if (code === 92) i++;
  }
  return -1;
}

function unquoted(text: string, start: number, end: number): string {
  const body = text.slice(start + 1, end - 1);
  if (!body.includes("\\")) return body;
  return body.replace(/\\(?:u([\da-fA-F]{4})|(["\\/bfnrt]))/g, (_, hex?: string, char?: string) => (
    hex ? String.fromCharCode(parseInt(hex, 16)) : "\b\f\n\r\t"["bfnrt".indexOf(char!)] ?? char!
  )).toWellFormed();
}

/** A reader whose methods return false for malformed text. */
class JsonScanner {
  at = 0;

  constructor(readonly text: string) {}

  /** Skips white space, and returns the next character. */
  peek(): string | undefined {
    while (this.text.charCodeAt(this.at) <= 32) this.at++;
    return this.text[this.at];
  }

  /** Visits the members of the object or array that comes next. `visit` must pass each value. */
  members(depth: number, visit: (key: string | number) => boolean): boolean {
    const close = this.text[this.at++] === "{" ? "}" : "]";
    if (depth > MAX_DEPTH) return false;
    if (this.peek() === close) return ++this.at > 0;
    for (let index = 0;; index++) {
      let key: string | number = index;
      if (close === "}") {
        const end = this.peek() === '"' ? endOfString(this.text, this.at) : -1;
        if (end < 0) return false;
        key = unquoted(this.text, this.at, end);
        this.at = end;
        if (this.peek() !== ":") return false;
        this.at++;
      }
      if (!visit(key)) return false;
      const next = this.peek();
      this.at++;
      if (next !== ",") return next === close;
    }
  }

  skip(depth: number): boolean {
    const first = this.peek();
    if (first === "{" || first === "[") return this.members(depth, () => this.skip(depth + 1));
    if (first === '"') return (this.at = endOfString(this.text, this.at)) >= 0;
    SCALAR.lastIndex = this.at;
    return SCALAR.test(this.text) && (this.at = SCALAR.lastIndex) > 0;
  }

  /** The next value: a string's text, nothing for `null`, and otherwise its JSON. */
  value(depth: number): string | undefined {
    const first = this.peek(), start = this.at;
    if (!this.skip(depth)) return undefined;
    if (first === '"') return unquoted(this.text, start, this.at);
    return first === "n" ? "" : this.text.slice(start, this.at);
  }
}

/**
 * Visits the scalars of an object but `null`, with `_` between nested keys. The array `path` is used
 * again for the next one. Returns whether the text is an object.
 */
export function scanJson(
  text: string,
  visit: (name: string, value: string, path: JsonPath, isString: boolean) => void,
): boolean {
  const scanner = new JsonScanner(text), path: (string | number)[] = [];
  const flatten = (prefix: string, depth: number): boolean =>
    scanner.members(depth, (key) => {
      const name = toLabelName(prefix + key), first = scanner.peek();
      while (path.length > depth) path.pop();
      path.push(key);
      if (first === "[" || first === "n" || name.length > MAX_NAME_LENGTH) {
        return scanner.skip(depth + 1);
      }
      if (first === "{") return flatten(`${name}_`, depth + 1);
      const value = scanner.value(depth);
      if (value !== undefined && name !== "") visit(name, value, path, first === '"');
      return value !== undefined;
    });
  return scanner.peek() === "{" && flatten("", 0);
}

export type JsonPath = readonly (string | number)[];

/** Reads a path such as `servers[0].name` or `headers["User-Agent"]`. */
export function parseJsonPath(source: string): JsonPath {
  const path: (string | number)[] = [],
    step = /\s*(?:(\.?)([\p{L}_][\p{L}\d_-]*)|\[(\d+)\]|\["([^"]*)"\])/uy;
  do {
    const [found, dot, name, index, quoted] = step.exec(source) ?? [];
    if (!found || (name !== undefined && (dot === "") !== (path.length === 0))) {
      throw new Error(`cannot parse expression [${source}]`);
    }
    path.push(name ?? quoted ?? Number(index));
  } while (step.lastIndex < source.length);
  return path;
}

/** The value at a path: empty if there is none, and `undefined` if the text is not JSON. */
export function findInJson(text: string, path: JsonPath): string | undefined {
  const scanner = new JsonScanner(text);
  let found: string | undefined;
  const descend = (depth: number): boolean => {
    if (depth === path.length) return (found = scanner.value(depth)) !== undefined;
    if (!/[{[]/.test(scanner.peek() ?? "")) return depth > 0 && scanner.skip(depth);
    return scanner.members(depth, (key) => (
      key === path[depth] && found === undefined ? descend(depth + 1) : scanner.skip(depth + 1)
    ));
  };
  return descend(0) ? found ?? "" : found;
}

/**
 * Visits the pairs of `key=value key="a value" flag`, with the keys as they are.
 *
 * @returns The first fault. Unless `isStrict`, it goes on after one.
 */
export function scanLogfmt(text: string, isStrict: boolean, visit: Visit): string | undefined {
  let fault: string | undefined;
  const endOfWord = (at: number) => {
    for (let code; (code = text.charCodeAt(at)) > 32 && code !== 61 && code !== 34;) at++;
    return at;
  };
  for (let at = 0; at < text.length; at++) {
    if (text.charCodeAt(at) <= 32) continue;
    const start = at, key = text.slice(start, at = endOfWord(at));
    let value = "";
    if (key !== "" && text[at] === "=") {
      const isQuoted = text[++at] === '"', end = isQuoted ? endOfString(text, at) : endOfWord(at);
      if (end < 0) {
        return fault ?? `logfmt syntax error at pos ${text.length + 1} : unterminated quoted value`;
      }
      value = isQuoted ? unquoted(text, at, end) : text.slice(at, end);
      at = end;
    }
    if (key !== "" && !(text.charCodeAt(at) > 32)) {
      visit(key, value);
      continue;
    }
    fault ??= `logfmt syntax error at pos ${at + 1} : unexpected '${text[at]}'`;
    if (isStrict) break;
    while (text.charCodeAt(at) > 32) at++;
  }
  return fault;
}
